// The broker's periodic tasks: retention, compaction, producer id expiry, producer state snapshots, and freeing space
// on a full disk.

import type { BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import { stackOfError } from '#foundation/base/error-text.ts'
import { type Env, type Timer, TIMER_MS_MAX } from '#foundation/env/env.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import { filterInTurns } from '#foundation/env/turns.ts'
import { COMPACTION_READ_BYTES } from '#kafka/partition/compaction/pass.ts'
import type { Partition } from '#kafka/partition/partition.ts'
import type { FinishedJobsSource } from '#kafka/partition/retention/holds.ts'
import type { ReplicatedLogHost } from '#log/replicated-log/replicated-log.ts'
import { CompactionBacklog } from './compaction-backlog.ts'

const SNAPSHOT_CHECK_MS = 30_000
/**
 * How often to try to free space on a full disk: soon, because clients are blocked, but late enough for the last
 * attempt to take effect.
 */
const DISK_FULL_CHECK_MS = 10_000
/** The lower bound for `log.cleaner.backoff.ms`. */
const COMPACTION_CHECK_MS_MIN = 10
/**
 * The pause after an idle partition's snapshot. A topic's partitions go idle together, and their fsyncs would delay
 * commits.
 */
const SNAPSHOT_PAUSE_MS = 20
/**
 * How long to wait for one partition before moving on. Advancing a log start offset needs a majority, so full follower
 * disks can stall it.
 */
const DONE_WAIT_MS_MAX = 1_000
/** Most partitions have nothing to do and finish at once, so yield to the event loop after this many. */
const PARTITIONS_PER_TURN = 200

/**
 * The parts of a partition that housekeeping uses. `heldMs` is set while records are kept only because their Iceberg
 * table lacks them. Only a coordinator's log has `earlyRoll`, which rolls its segments early for compaction.
 */
type MaintainedPartition = Pick<
  Partition,
  'applyRetention' | 'checkpoint' | 'compact' | 'compactionDueBytes' | 'isCompacted' | 'freeDiskSpace' | 'heldMs'
> & { readonly producers: Pick<Partition['producers'], 'expire'>; readonly earlyRoll?: Partition['earlyRoll'] }

interface HousekeepingServices {
  readonly env: Pick<Env, 'clock' | 'timers' | 'log'> & { readonly scheduler: Pick<Env['scheduler'], 'pace'> }
  /** The active configs, some of which can change at runtime. */
  readonly config: Pick<
    BrokerConfigs,
    | 'log.cleaner.backoff.ms'
    | 'log.retention.check.interval.ms'
    | 'producer.id.expiration.ms'
    | 'producer.id.expiration.check.interval.ms'
  >
  readonly partitions: { all(): Iterable<MaintainedPartition> }
  /** Tells which jobs are finished and hold no id. Retention deletes no others from a queue topic. */
  readonly deletableJobs?: FinishedJobsSource
  readonly host: Pick<ReplicatedLogHost, 'storageFull' | 'peerStorageFull' | 'isShortOfDisk'>
}

interface PeriodicTask {
  readonly intervalMs: () => number
  readonly run: () => Promise<void>
  /** The timer for the next run; undefined while the task is running. */
  next: { readonly timer: Timer; readonly intervalMs: number } | undefined
}

export class Housekeeping {
  readonly compactionBacklog: CompactionBacklog<MaintainedPartition>
  readonly #services: HousekeepingServices
  readonly #compactionBytesMax: number | undefined
  readonly #chores: readonly PeriodicTask[]
  readonly #timers = new Set<Timer>()
  /** Partitions whose retention is in progress. */
  readonly #retaining = new Set<MaintainedPartition>()
  readonly #freeingSpace = new Set<MaintainedPartition>()
  #closed = false

  /** `compactionBytesMax` limits the memory of a compaction. */
  constructor(services: HousekeepingServices, compactionBytesMax?: number) {
    this.#compactionBytesMax = compactionBytesMax
    this.#services = services
    this.compactionBacklog = new CompactionBacklog(services.env.clock)
    const chore = (intervalMs: () => number, run: () => Promise<void>): PeriodicTask => ({
      intervalMs,
      run,
      next: undefined,
    })
    this.#chores = [
      chore(
        () => services.config['log.retention.check.interval.ms'],
        () => this.#applyRetention(),
      ),
      chore(
        () => DISK_FULL_CHECK_MS,
        () => this.#freeDiskSpace(),
      ),
      chore(
        () => services.config['producer.id.expiration.check.interval.ms'],
        () => this.#expireProducers(),
      ),
      chore(
        () => SNAPSHOT_CHECK_MS,
        () => this.#saveSnapshots(),
      ),
      chore(
        () => Math.max(services.config['log.cleaner.backoff.ms'], COMPACTION_CHECK_MS_MIN),
        () => this.#compact(),
      ),
    ]
  }

  start(): void {
    for (const chore of this.#chores) this.#schedule(chore)
  }

  /** Call after a config change, so that a new interval applies at once instead of after the old one has elapsed. */
  configsChanged(): void {
    for (const chore of this.#chores) {
      const { next } = chore
      if (next === undefined || next.intervalMs === chore.intervalMs()) continue
      next.timer.cancel()
      this.#schedule(chore)
    }
  }

  close(): void {
    this.#closed = true
    for (const { next } of this.#chores) next?.timer.cancel()
    for (const timer of this.#timers) timer.cancel()
    this.#timers.clear()
  }

  /** Schedules the task's next run. Each run schedules its successor when it ends, so runs never overlap. */
  #schedule(chore: PeriodicTask): void {
    const intervalMs = chore.intervalMs()
    const timer = this.#services.env.timers.after(Math.min(intervalMs, TIMER_MS_MAX), () => {
      chore.next = undefined
      chore
        .run()
        .catch((error: unknown) => {
          if (this.#closed) return
          this.#services.env.log.error('housekeeping failed and will be tried again', { error: stackOfError(error) })
        })
        .finally(() => {
          if (!this.#closed) this.#schedule(chore)
        })
    })
    chore.next = { timer, intervalMs }
  }

  #applyRetention(): Promise<void> {
    return this.#forEachPartition(this.#retaining, (partition) =>
      partition.applyRetention(this.#services.deletableJobs),
    )
  }

  async #freeDiskSpace(): Promise<void> {
    const { storageFull, peerStorageFull } = this.#services.host
    if (storageFull) await this.#forEachPartition(this.#freeingSpace, (partition) => partition.freeDiskSpace())
    // Apply retention even if only a peer's disk is full, because a follower frees space only when its leader applies
    // retention.
    if (storageFull || peerStorageFull) return this.#applyRetention()
    // Records that wait for an Iceberg table must go before the disk is full, which may be long before the next
    // retention check.
    if (!this.#services.host.isShortOfDisk([])) return
    await this.#forEachPartition(this.#retaining, async (partition) => {
      if (partition.heldMs !== undefined) await partition.applyRetention(this.#services.deletableJobs)
    })
  }

  /**
   * Runs `act` on each partition in sequence. A slow partition delays the next only briefly, and a failure does not
   * stop the rest.
   */
  async #forEachPartition(
    underWay: Set<MaintainedPartition>,
    act: (partition: MaintainedPartition) => Promise<unknown>,
  ): Promise<void> {
    const failures: unknown[] = []
    await this.#visit((partition) => {
      if (underWay.has(partition)) return undefined
      const done = act(partition)
        .catch((error: unknown) => void failures.push(error))
        .finally(() => underWay.delete(partition))
      underWay.add(partition)
      return this.#waitAtMost(done, DONE_WAIT_MS_MAX)
    })
    if (failures.length > 0) throw failures[0]
  }

  /**
   * Visits the partitions in sequence, yielding to the event loop regularly, and stops on close. `visit` returns a
   * promise only if it has work to wait for, so that an idle partition allocates nothing.
   */
  async #visit(visit: (partition: MaintainedPartition) => Promise<void> | undefined): Promise<void> {
    const { env, partitions } = this.#services
    let seen = 0
    for (const partition of await filterInTurns(env, partitions.all(), () => true)) {
      if (++seen % PARTITIONS_PER_TURN === 0) await new Promise<void>((resolve) => void env.timers.soon(resolve))
      if (this.#closed) return
      const work = visit(partition)
      if (work !== undefined) await work
    }
  }

  async #waitAtMost(done: Promise<unknown>, ms: number): Promise<void> {
    const { promise: late, resolve } = Promise.withResolvers<void>()
    const timer = this.#services.env.timers.after(ms, resolve)
    this.#timers.add(timer)
    await Promise.race([done, late])
    timer.cancel()
    this.#timers.delete(timer)
  }

  /** Compacts one log at a time. A failure does not stop the others. */
  async #compact(): Promise<void> {
    const failures: unknown[] = []
    const backlog = this.compactionBacklog
    const fail = (error: unknown): void => {
      failures.push(error)
      backlog.onFailure()
    }
    const due = new Map<MaintainedPartition, number>()
    const measure = async (partition: MaintainedPartition): Promise<void> => {
      const bytes = await partition.compactionDueBytes()
      if (bytes > 0) due.set(partition, bytes)
    }
    await this.#visit((partition) => (partition.isCompacted ? measure(partition).catch(fail) : undefined))
    backlog.begin(due)
    const { scheduler } = this.#services.env
    const pause = (): Promise<void> =>
      this.#unlessClosed(scheduler.pace('compaction', COMPACTION_READ_BYTES, backlog.share))
    // The coordinators' logs go first, because their length decides how long a restart takes.
    const rank = ({ earlyRoll }: MaintainedPartition): number => (earlyRoll === undefined ? 1 : 0)
    for (const partition of [...due.keys()].toSorted((a, b) => rank(a) - rank(b))) {
      if (this.#closed) return
      // The next pass may be far off, so this one should know of every producer that has expired.
      partition.producers.expire(this.#services.config['producer.id.expiration.ms'])
      await partition
        .compact(pause, this.#compactionBytesMax)
        .then((result) => backlog.onResult(partition, result), fail)
    }
    if (failures.length > 0) throw failures[0]
  }

  async #unlessClosed(wait: Promise<unknown>): Promise<void> {
    await wait
    if (this.#closed) throw new Error('the broker was closed')
  }

  async #expireProducers(): Promise<void> {
    const expirationMs = this.#services.config['producer.id.expiration.ms']
    await this.#visit((partition) => {
      partition.producers.expire(expirationMs)
      return undefined
    })
  }

  async #saveSnapshots(): Promise<void> {
    const pause = (): Promise<void> => this.#unlessClosed(sleepFor(this.#services.env.timers, SNAPSHOT_PAUSE_MS))
    await this.#visit((partition) => (partition.checkpoint() ? pause() : undefined))
  }
}
