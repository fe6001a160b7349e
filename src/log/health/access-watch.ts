// Finds the logs' files that the node's user may not write, as after a restore by root. Their bytes are intact, so they
// must not count as damage, which a repair would replace. Only an operator can help, so the status names the remedy.

import { type Disk, DiskError } from '#foundation/env/disk.ts'
import type { Env } from '#foundation/env/env.ts'
import { poll } from '#foundation/env/retry.ts'
import { deniedAccessText, isDenied } from '#log/storage/files.ts'
import type { ServiceFinding } from './verdict.ts'

const RECHECK_MS = 2_000

export class AccessWatch {
  readonly #env: Pick<Env, 'clock' | 'timers' | 'disk' | 'log'>
  readonly #closed = new AbortController()
  /** What to tell the operator, by path. */
  readonly #denied = new Map<string, string>()

  constructor(env: Pick<Env, 'clock' | 'timers' | 'disk' | 'log'>) {
    this.#env = env
  }

  get findings(): readonly ServiceFinding[] {
    const [detail] = this.#denied.values()
    return detail === undefined ? [] : [{ cause: 'permissions', detail }]
  }

  /** Checks folders that the node may not touch for a long time. */
  async check(paths: readonly string[]): Promise<void> {
    for (const path of paths) {
      if (this.#closed.signal.aborted) return
      this.note(await denialOf(this.#env.disk, path))
    }
  }

  /** Ignores any error but a denied access. */
  note(error: unknown): void {
    if (!isDenied(error)) return
    const isFirst = this.#denied.size === 0
    const problem = deniedAccessText(error)
    this.#denied.set(error.path, problem)
    if (!isFirst) return
    this.#env.log.error(problem, { event: 'disk' })
    void poll(this.#env, { delay: RECHECK_MS, signal: this.#closed.signal }, () => this.#recheck())
  }

  close(): void {
    this.#closed.abort()
  }

  /** Returns undefined while a path is still denied. */
  async #recheck(): Promise<true | undefined> {
    for (const path of this.#denied.keys()) {
      if ((await denialOf(this.#env.disk, path)) !== undefined) return undefined
      this.#denied.delete(path)
    }
    this.#env.log.info('this user may write to the files of all logs again', { event: 'disk' })
    return true
  }
}

/** A log may have no folder yet, and a failing disk has its own health causes. */
async function denialOf(disk: Disk, path: string): Promise<DiskError | undefined> {
  try {
    await disk.checkWritable(path)
  } catch (error) {
    if (isDenied(error)) return error
    if (!(error instanceof DiskError)) throw error
  }
  return undefined
}
