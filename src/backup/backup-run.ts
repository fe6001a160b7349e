// A backup: one base that is kept up to date, and now and then a new one, which takes over once it is complete.

import { messageOfError } from '../base/error-text.ts'
import type { Metrics } from '../base/metrics/registry.ts'
import { backupCounts } from './backup-counts.ts'
import type { BackupProblem } from './backup-problems.ts'
import { type BaseOptions, BaseRun } from './base-run.ts'
import { conditionOf, listBases } from './bases.ts'
import { beganMsOf, newBase } from './names.ts'
import { StoreRetrier } from './store-retrier.ts'
import { Pruner } from './pruner.ts'
import { Condition } from '../env/condition.ts'

export interface BackupOptions extends Omit<BaseOptions, 'counts'> {
  /** Even where there is one. */
  readonly isNewBase: boolean
  /** A new base begins when one is as old. */
  readonly renewMs: number
  /** So many complete bases stay when a new one is; undefined: all. */
  readonly keep: number | undefined
  readonly metrics: Metrics
}

interface Running {
  readonly base: BaseRun
  readonly beganMs: number
  readonly over: Promise<void>
  isOver: boolean
}

const LOOK_MS = 60_000
/** Of a single run: a scheduled job reports trouble only by its exit code. */
const FETCH_TIMEOUT_MS = 15 * 60_000

export class BackupRun {
  readonly #options: BackupOptions
  readonly #baseOptions: BaseOptions
  readonly #changed = new Condition()
  readonly #retrier: StoreRetrier
  /** One, or two while a new one is not complete. */
  #bases: BaseRun[] = []
  #isEnding = false
  #heldBases = 0

  constructor(options: BackupOptions) {
    this.#options = options
    const { metrics, env } = options
    const counts = backupCounts(metrics)
    this.#baseOptions = { ...options, counts }
    this.#retrier = new StoreRetrier(env, () => counts.storeFailures.add())
    const behind = {
      name: 'chronik_backup_behind_seconds',
      help:
        'Backup lag: every record acknowledged longer ago is in the backup. ' +
        'Also rises while committed offsets cannot be read. Absent until the first copy is complete',
    }
    metrics.read('gauge', behind, () => {
      const { upToMs } = this
      const offsetsMs = this.#bases[0]?.offsetsFailingMs ?? 0
      return upToMs < 0 ? undefined : Math.max(offsetsMs, env.clock.nowMs() - upToMs) / 1000
    })
    const problems = {
      name: 'chronik_backup_problems',
      help: 'Partitions, groups and metadata that the backup cannot read at the moment; the process names them once a minute',
    }
    metrics.read('gauge', problems, () => this.problems.length)
    const followed = { name: 'chronik_backup_partitions', help: 'Partitions that are being backed up' }
    metrics.read('gauge', followed, () => this.#bases[0]?.partitions ?? 0)
    const held = {
      name: 'chronik_backup_held_copies',
      help: 'Old backup copies kept in excess of --keep, because they may hold data that the newer copies lack',
    }
    metrics.read('gauge', held, () => this.#heldBases)
  }

  /** By the wall clock: everything that was acknowledged before is in the store; -1 until the first copy is complete. */
  get upToMs(): number {
    return Math.max(-1, ...this.#bases.map(({ upToMs }) => upToMs))
  }

  /** What the copy that a restore would use is not getting at the moment. */
  get problems(): readonly BackupProblem[] {
    return this.#bases[0]?.problems ?? []
  }

  /** Until everything is in the store that was acknowledged before, or `end` is called. Throws BackupIncomplete. */
  async once(): Promise<void> {
    const { env, store, name } = this.#options
    const startedMs = env.clock.nowMs()
    // Where the store can't be used from the start, a person must know.
    const bases = await listBases(store, name)
    const latest = await this.#retrier.persist(() => this.#toContinue(bases.at(-1)))
    const { base } = await this.#open(latest, { fetchTimeoutMs: FETCH_TIMEOUT_MS })
    this.#bases = [base]
    // Opening it has already started its readers.
    if (this.#isEnding) return base.end()
    await base.run(startedMs)
    // Also without a new base: the run that made it may have been interrupted before it had deleted the old ones.
    if (!this.#isEnding) await this.#deleteOld()
  }

  /** The base that a single run adds to; undefined: a new one is due. */
  async #toContinue(newest: string | undefined): Promise<string | undefined> {
    if (newest === undefined) return undefined
    const { env, store, isNewBase, renewMs } = this.#options
    const nowMs = env.clock.nowMs()
    const isDue = isNewBase || nowMs - (beganMsOf(newest) ?? nowMs) >= renewMs
    // Otherwise a job whose time limit is shorter than a full copy takes would never complete one.
    return !isDue || (await conditionOf(store, newest)) === 'begun' ? newest : undefined
  }

  /** Until `end` is called. */
  async continuously(): Promise<void> {
    // Where the store can't be used from the start, a person must know.
    const bases = await listBases(this.#options.store, this.#options.name)
    const known = await this.#retrier.persist(() => this.#known(bases))
    let begun = known.next
    let current = await this.#start(known.current)
    let isDue = begun !== undefined || (this.#options.isNewBase && known.current !== undefined)
    // An earlier process may have been interrupted before it had deleted the old bases.
    if (!isDue && bases.length > (this.#options.keep ?? Infinity)) await this.#deleteOldOnceCaughtUp(current)
    for (;;) {
      isDue ||= await this.#untilDue(current)
      if (!isDue || this.#isEnding || current.isOver) return current.over
      const next = await this.#start(begun).catch((error: unknown) => this.#later(current, error))
      if (next === undefined) continue
      begun = undefined
      await Promise.race([next.base.complete(), next.over, current.over])
      // Where one of them failed, so does the backup.
      if (this.#isEnding || next.isOver || current.isOver) {
        this.end()
        await Promise.all([next.over, current.over])
        return
      }
      current.base.end()
      await current.over
      current = next
      this.#bases = [next.base]
      isDue = false
      await this.#deleteOldOnceCaughtUp(next)
    }
  }

  /** What was read is still written, and then it is over. */
  end(): void {
    this.#isEnding = true
    this.#retrier.hurry(0)
    this.#changed.wake()
    for (const base of this.#bases) base.end()
  }

  /** The base to go on with, and one that was to take over and is not complete yet. */
  async #known(bases: readonly string[]): Promise<{ readonly current?: string; readonly next?: string }> {
    const { store, isNewBase } = this.#options
    const [newest, ...older] = bases.toReversed()
    if (newest === undefined) return {}
    const condition = await conditionOf(store, newest)
    // A new one is the way out of a damaged one.
    if (condition === 'damaged' && isNewBase) return {}
    if (condition !== 'begun') return { current: newest }
    for (const current of older) {
      if ((await conditionOf(store, current)) === 'complete') return { current, next: newest }
    }
    return { current: newest }
  }

  /** A new one where there is no folder. */
  async #open(
    folder: string | undefined,
    defaults: Pick<BaseOptions, 'fetchTimeoutMs'> = {},
  ): Promise<{ readonly base: BaseRun; readonly beganMs: number }> {
    const nowMs = this.#options.env.clock.nowMs()
    const { persist } = this.#retrier
    const opened = folder ?? (await persist(() => this.#newFolder(nowMs)))
    return {
      base: await persist(() => BaseRun.open({ ...defaults, ...this.#baseOptions }, opened)),
      beganMs: Math.min(beganMsOf(opened) ?? nowMs, nowMs),
    }
  }

  /** Restores and pruning order bases by name, so it sorts last even where an earlier base was named by a clock in the future. */
  async #newFolder(nowMs: number): Promise<string> {
    const { store, name, env } = this.#options
    const earlierMs = (await listBases(store, name)).map((folder) => beganMsOf(folder) ?? 0)
    return newBase(name, Math.max(nowMs, Math.max(0, ...earlierMs) + 1), env.random)
  }

  async #start(folder: string | undefined): Promise<Running> {
    const { base, beganMs } = await this.#open(folder)
    this.#bases = [...this.#bases, base]
    if (this.#isEnding) base.end()
    const running: Running = { base, beganMs, over: base.run(), isOver: false }
    const over = (): void => {
      running.isOver = true
      this.#changed.wake()
    }
    running.over.then(over, over)
    return running
  }

  /** The present one goes on without a new one for a while. */
  async #later(running: Running, error: unknown): Promise<undefined> {
    const { env } = this.#options
    const reason = messageOfError(error)
    env.log.warn('failed to start a new copy of the backup; retrying', { reason })
    await this.#changed.until(() => this.#isEnding || running.isOver, LOOK_MS, env)
  }

  /** False: it is over. */
  async #untilDue(running: Running): Promise<boolean> {
    const { renewMs, env } = this.#options
    for (;;) {
      await this.#changed.until(() => this.#isEnding || running.isOver, LOOK_MS, env)
      if (this.#isEnding || running.isOver) return false
      if (env.clock.nowMs() - running.beganMs >= renewMs) return true
    }
  }

  /** An old base may have read further than the new one, which would then not replace it. */
  async #deleteOldOnceCaughtUp(running: Running): Promise<void> {
    await running.base.complete(this.#options.env.clock.nowMs())
    if (!running.isOver) await this.#deleteOld()
  }

  async #deleteOld(): Promise<void> {
    const { store, name, keep, env } = this.#options
    if (keep === undefined) return
    const lacking = this.problems.find(({ isLasting }) => isLasting)
    if (lacking !== undefined) {
      const message = 'old copies of the backup are kept despite --keep, because the newest one is incomplete'
      return env.log.warn(message, { reason: lacking.text })
    }
    const { persist } = this.#retrier
    const pruner = new Pruner({ store, name, keep, persist, isEnding: () => this.#isEnding })
    const { deleted, held } = await pruner.prune()
    this.#heldBases = held.length
    for (const copy of deleted) env.log.info('deleted an old copy of the backup', { copy })
    for (const { copy, reason } of held) {
      const message = 'kept an old copy of the backup despite --keep; "chronik backup delete --copy" deletes it'
      env.log.warn(message, { copy, reason })
    }
  }
}
