// The register of tiers is the metadata. Many partitions of a node change at once, and each command costs a commit: what is asked for in
// one turn goes into one.

import { assert } from '../../base/assert.ts'
import type { LogId } from '../../base/brand.ts'
import type { TierChange, TierState } from '../../base/tier-state.ts'
import { ErrorCode } from '../../protocol/error-codes.ts'
import { type CommandResult, isUndecided } from '../commands.ts'
import type { SeenTierChange } from '../change-tiers.ts'
import type { Env } from '../../env/env.ts'
import { RetryLoop } from '../../env/retry.ts'
import type { MetadataView } from './metadata-view.ts'

export interface MetadataTiersOptions {
  readonly controller: Pick<MetadataView, 'image' | 'changeTiers'>
  readonly env: Pick<Env, 'clock' | 'timers'>
}

interface Asked {
  readonly change: SeenTierChange
  readonly answer: (result: CommandResult) => void
}

/** Of one command: some 100 KB between nodes. */
const CHANGES_MAX = 250
/** Each may look for a controller for some seconds. */
const ATTEMPTS_MAX = 3
const RETRY_MS = 500

/** What copies, trims and deletes objects knows it as the register of tiers (`tiering/tier-register.ts`). */
export class MetadataTiers {
  readonly #controller: MetadataTiersOptions['controller']
  readonly #env: Pick<Env, 'clock' | 'timers'>
  #asked: Asked[] = []

  constructor({ controller, env }: MetadataTiersOptions) {
    this.#controller = controller
    this.#env = env
  }

  /** As applied on this node; undefined: nothing of this log is in the bucket. */
  stateOf(log: LogId): TierState | undefined {
    return this.#controller.image.tiers.get(log)
  }

  /**
   * `done`: it is in force, and applied on this node. `refused`: it has never been in force and never will be. `unknown`: it may have been,
   * or may be yet; it may be asked for again as it is, but what was uploaded for it has to stay until another committed state shows that
   * nothing leads there. Never rejects.
   */
  async change(asked: TierChange): Promise<'done' | 'refused' | 'unknown'> {
    const former = this.#controller.image.formerManifests.get(asked.log) ?? null
    const change = { ...asked, former }
    let mayBeDone = false
    const loop = new RetryLoop(this.#env, { delay: RETRY_MS, attemptsMax: ATTEMPTS_MAX })
    do {
      const result = await this.#submit(change)
      if (result.errorCode === ErrorCode.NONE) return 'done'
      // Where an earlier attempt was done after all, another change may have built on it before this one was refused.
      if (!isUndecided(result)) return mayBeDone ? 'unknown' : 'refused'
      mayBeDone ||= result.errorCode === ErrorCode.REQUEST_TIMED_OUT
    } while (await loop.again())
    return 'unknown'
  }

  #submit(change: SeenTierChange): Promise<CommandResult> {
    return new Promise((answer) => {
      if (this.#asked.length === 0) this.#env.timers.soon(() => this.#flush())
      this.#asked.push({ change, answer })
    })
  }

  #flush(): void {
    const all = this.#asked
    this.#asked = []
    for (let at = 0; at < all.length; at += CHANGES_MAX) {
      void this.#command(all.slice(at, at + CHANGES_MAX))
    }
  }

  async #command(asked: readonly Asked[]): Promise<void> {
    const results = await this.#controller.changeTiers(asked.map(({ change }) => change))
    assert(results.length === asked.length, 'a change of a tier without its answer')
    for (const [i, { answer }] of asked.entries()) answer(results[i]!)
  }
}
