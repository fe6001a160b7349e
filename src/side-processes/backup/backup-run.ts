// Runs a backup. Replication does not protect against losing the whole cluster or deleting a topic by mistake. So a
// separate process reads the cluster like a consumer, and appends its records, metadata and group offsets to an object
// store. Objects are never rewritten, which lets a restore choose a point in time.
//
// A base only grows. So this class periodically starts a new one, keeps the old one current until the new one is
// complete, and then deletes the surplus bases.
//
// A base is *held back* if unreadable data keeps it from completing. An old base is *held* if it is kept despite
// `keep`, because it may have data that the newer ones lack.

import { messageOfError } from '#foundation/base/error-text.ts'
import { ClientError } from '#clients/client/client-error.ts'
import type { Metrics } from '#foundation/base/metrics/registry.ts'
import { registerBackupCounters } from './backup-counts.ts'
import { BackupIncomplete, type BackupProblem } from './backup-problems.ts'
import { type BackupBaseOptions, BackupBaseRun } from './base-run.ts'
import { backupBaseStatus, listBackupBases } from './bases.ts'
import { hasAnotherKey } from './earlier-runs.ts'
import { baseStartMsOf, newBaseFolder } from './names.ts'
import { StoreRetrier } from './store-retrier.ts'
import { Pruner } from './pruner.ts'
import { Condition } from '#foundation/env/condition.ts'

export interface BackupOptions extends Omit<BackupBaseOptions, 'counts'> {
  /** Starts a new full copy (base) even if one exists. */
  readonly isNewBase: boolean
  /** A new full copy (base) is started when the current one reaches this age. */
  readonly renewMs: number
  /** How many complete bases to keep once a new one completes. Undefined keeps all. */
  readonly keep: number | undefined
  readonly metrics: Metrics
}

interface RunningBase {
  readonly base: BackupBaseRun
  readonly beganMs: number
  readonly over: Promise<void>
  isOver: boolean
}

const RENEW_CHECK_INTERVAL_MS = 60_000
/**
 * How long a one-shot run retries a failing partition. It must give up eventually, so that its exit code can report the
 * problem.
 */
const FETCH_TIMEOUT_MS = 15 * 60_000
const ONE_SHOT = { fetchTimeoutMs: FETCH_TIMEOUT_MS, isOneShot: true }

export class BackupRun {
  readonly #options: BackupOptions
  readonly #baseOptions: BackupBaseOptions
  readonly #changed = new Condition()
  readonly #retrier: StoreRetrier
  /** The current base, followed by its successor while that one is incomplete. */
  #bases: BackupBaseRun[] = []
  #isEnding = false
  #heldBases = 0

  constructor(options: BackupOptions) {
    this.#options = options
    const { metrics, env } = options
    const counts = registerBackupCounters(metrics)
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
      help:
        'Partitions, groups and metadata that the backup cannot read at the moment; the process names them once a ' +
        'minute',
    }
    metrics.read('gauge', problems, () => this.problems.length)
    const cutAge = {
      name: 'chronik_backup_cut_age_seconds',
      help:
        'How much older the last consistent cut is than the newest records in the backup. A restore aborts the ' +
        'transactions after it. Until this process has stored a cut, it counts from its first write to a complete ' +
        'copy. Absent without transactions',
    }
    metrics.read('gauge', cutAge, () => {
      const ageMs = this.#bases[0]?.cutAgeMs
      return ageMs === undefined ? undefined : ageMs / 1000
    })
    const followed = { name: 'chronik_backup_partitions', help: 'Partitions that are being backed up' }
    metrics.read('gauge', followed, () => this.#bases[0]?.partitions ?? 0)
    const held = {
      name: 'chronik_backup_held_copies',
      help: 'Old backup copies kept in excess of --keep, because they may hold data that the newer copies lack',
    }
    metrics.read('gauge', held, () => this.#heldBases)
  }

  /** Every record acknowledged before this wall-clock time is in the store. -1 until the first copy is complete. */
  get upToMs(): number {
    return Math.max(-1, ...this.#bases.map(({ upToMs }) => upToMs))
  }

  /** The bytes of record batches that this run has stored. */
  get recordBytes(): number {
    return this.#baseOptions.counts.recordBytes.value
  }

  /** The current problems of the copy that a restore would use. */
  get problems(): readonly BackupProblem[] {
    return this.#bases[0]?.problems ?? []
  }

  /**
   * Runs until every record acknowledged before the call is in the store, or `end` is called. Throws BackupIncomplete.
   */
  async once(): Promise<void> {
    const { env, store, name } = this.#options
    const startedMs = env.clock.nowMs()
    // Not retried: a store that is unusable at startup must be reported to the operator.
    const bases = await listBackupBases(store, name)
    await this.#checkKey()
    const latest = await this.#retrier.persist(() => this.#baseToContinue(bases.at(-1)))
    const { base } = await this.#open(latest, ONE_SHOT)
    this.#bases = [base]
    // Opening the base has already started its readers, so they must be stopped.
    if (this.#isEnding) return base.end()
    const older = bases.filter((folder) => folder !== latest)
    const runs = await Promise.allSettled([base.run(startedMs), this.#updateWhileHeldBack(base, older, startedMs)])
    for (const run of runs) if (run.status === 'rejected') throw run.reason
    // Delete old copies even if this run started no new one, because an earlier run may have been interrupted before
    // deleting them.
    if (!this.#isEnding) await this.#deleteOld()
  }

  /** The key that the operator keeps for a disaster must decrypt the newest copy, so it never changes by accident. */
  async #checkKey(): Promise<void> {
    const { store, name, sealer, isNewBase } = this.#options
    if (sealer === undefined || isNewBase) return
    if (!(await this.#retrier.persist(() => hasAnotherKey(store, name, sealer)))) return
    throw new ClientError(
      'invalid',
      `--key-file is not the key of backup "${name}". Give that key, or change it with --new-base or another --name`,
    )
  }

  /**
   * If unreadable data keeps `next` from becoming complete, also updates the newest complete base, because a restore
   * would use that one.
   */
  async #updateWhileHeldBack(next: BackupBaseRun, older: readonly string[], untilMs: number): Promise<void> {
    if (older.length === 0 || !(await next.untilHeldBack())) return
    const complete = await this.#retrier.persist(() => this.#newestComplete(older))
    if (complete === undefined) return
    const { base } = await this.#open(complete, ONE_SHOT)
    this.#bases = [next, base]
    if (this.#isEnding) return base.end()
    await base.run(untilMs).catch((error: unknown) => {
      // Ignore BackupIncomplete: `next` reads the same cluster, and reports the same problems.
      if (!(error instanceof BackupIncomplete)) throw error
    })
  }

  async #newestComplete(bases: readonly string[]): Promise<string | undefined> {
    for (const folder of bases.toReversed()) {
      if ((await backupBaseStatus(this.#options.store, folder)) === 'complete') return folder
    }
    return undefined
  }

  /** Returns the base that a one-shot run appends to, or undefined if a new one is due. 'begun' means incomplete. */
  async #baseToContinue(newest: string | undefined): Promise<string | undefined> {
    if (newest === undefined) return undefined
    const { env, store, isNewBase, renewMs } = this.#options
    const nowMs = env.clock.nowMs()
    const isDue = isNewBase || nowMs - (baseStartMsOf(newest) ?? nowMs) >= renewMs
    // Always resume an incomplete copy. Otherwise a job whose time limit is too short for a full copy would never
    // complete one.
    return !isDue || (await backupBaseStatus(store, newest)) === 'begun' ? newest : undefined
  }

  /** Runs until `end` is called. */
  async continuously(): Promise<void> {
    // Not retried: a store that is unusable at startup must be reported to the operator.
    const bases = await listBackupBases(this.#options.store, this.#options.name)
    await this.#checkKey()
    const known = await this.#retrier.persist(() => this.#basesToResume(bases))
    let begun = known.next
    let current = await this.#start(known.current)
    let isDue = begun !== undefined || (this.#options.isNewBase && known.current !== undefined)
    // Delete surplus old copies now, because an earlier process may have been interrupted before deleting them.
    if (!isDue && bases.length > (this.#options.keep ?? Infinity)) await this.#deleteOldOnceCaughtUp(current)
    for (;;) {
      isDue ||= await this.#untilDue(current)
      if (!isDue || this.#isEnding || current.isOver) return current.over
      const next = await this.#start(begun).catch((error: unknown) => this.#backOffAfterFailedStart(current, error))
      if (next === undefined) continue
      begun = undefined
      await Promise.race([next.base.complete(), next.over, current.over])
      // If either base failed, the whole backup fails.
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

  /** Stops the backup once the data already fetched has been written. */
  end(): void {
    this.#isEnding = true
    this.#retrier.setDeadline(0)
    this.#changed.wake()
    for (const base of this.#bases) base.end()
  }

  /** Returns the base to continue, and its incomplete successor if there is one. */
  async #basesToResume(bases: readonly string[]): Promise<{ readonly current?: string; readonly next?: string }> {
    const { store, isNewBase } = this.#options
    const newest = bases.at(-1)
    if (newest === undefined) return {}
    const condition = await backupBaseStatus(store, newest)
    // Do not resume a damaged copy if a new one was requested, because that is how an operator recovers from the
    // damage.
    if (condition === 'damaged' && isNewBase) return {}
    if (condition !== 'begun') return { current: newest }
    const current = await this.#newestComplete(bases.slice(0, -1))
    return current === undefined ? { current: newest } : { current, next: newest }
  }

  /** Opens the base in `folder`, or creates a new base if `folder` is undefined. */
  async #open(
    folder: string | undefined,
    defaults: Pick<BackupBaseOptions, 'fetchTimeoutMs' | 'isOneShot'> = {},
  ): Promise<{ readonly base: BackupBaseRun; readonly beganMs: number }> {
    const nowMs = this.#options.env.clock.nowMs()
    const { persist } = this.#retrier
    const opened = folder ?? (await persist(() => this.#newFolder(nowMs)))
    return {
      base: await persist(() => BackupBaseRun.open({ ...defaults, ...this.#baseOptions }, opened)),
      beganMs: Math.min(baseStartMsOf(opened) ?? nowMs, nowMs),
    }
  }

  /**
   * Returns a folder name that sorts after all existing copies, even if an earlier clock ran ahead. Restore and pruning
   * order copies by name.
   */
  async #newFolder(nowMs: number): Promise<string> {
    const { store, name, env } = this.#options
    const earlierMs = (await listBackupBases(store, name)).map((folder) => baseStartMsOf(folder) ?? 0)
    return newBaseFolder(name, Math.max(nowMs, Math.max(0, ...earlierMs) + 1), env.random)
  }

  async #start(folder: string | undefined): Promise<RunningBase> {
    const { base, beganMs } = await this.#open(folder)
    this.#bases = [...this.#bases, base]
    if (this.#isEnding) base.end()
    const running: RunningBase = { base, beganMs, over: base.run(), isOver: false }
    const over = (): void => {
      running.isOver = true
      this.#changed.wake()
    }
    running.over.then(over, over)
    return running
  }

  /** Logs that a new base could not be started and waits before the retry. The current base keeps running. */
  async #backOffAfterFailedStart(running: RunningBase, error: unknown): Promise<undefined> {
    const { env } = this.#options
    const reason = messageOfError(error)
    env.log.warn('failed to start a new copy of the backup; retrying', { reason })
    await this.#changed.until(() => this.#isEnding || running.isOver, RENEW_CHECK_INTERVAL_MS, env)
  }

  /** Waits until a new base is due. Returns false if the backup ends first. */
  async #untilDue(running: RunningBase): Promise<boolean> {
    const { renewMs, env } = this.#options
    for (;;) {
      await this.#changed.until(() => this.#isEnding || running.isOver, RENEW_CHECK_INTERVAL_MS, env)
      if (this.#isEnding || running.isOver) return false
      if (env.clock.nowMs() - running.beganMs >= renewMs) return true
    }
  }

  /**
   * Deletes old copies once the new copy has caught up. Before that, an old copy may hold records that the new one
   * lacks.
   */
  async #deleteOldOnceCaughtUp(running: RunningBase): Promise<void> {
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
