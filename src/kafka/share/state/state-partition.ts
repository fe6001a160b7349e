// The share coordinator of one partition of `__share_group_state`. Every replica applies the committed records. The
// leader decides commands against its pending writes as well, and prunes the log, which is never compacted.
//
// When a topic's partition begins a new era, the leader *mends* the states of that partition: it discards what they say
// about the lost records. A state's *checked era* is the latest one whose loss offset it already takes into account.

import { assert } from '#foundation/base/assert.ts'
import { asOffset } from '#foundation/base/brand.ts'
import type { Env } from '#foundation/env/env.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { CoordinatorPartition } from '#log/replicated-log/coordinator-partition.ts'
import { MendingLoop } from '#log/replicated-log/position-mending.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import { type ShareCluster, type SharePartitionId, sharePartitionKey } from '../ports.ts'
import {
  decideStateCommand,
  stateNeedsMending,
  nextShareSnapshotRecord,
  stateAfterLosses,
  type StateDecision,
} from './decide-state.ts'
import {
  emptyStateResult,
  type StateCommand,
  StateCommandKind,
  type StateCommandResult,
  stateWeightOf,
} from './state-commands.ts'
import { decodeShareStateRecord, encodeShareStateRecord, type ShareStateRecord } from './state-records.ts'
import { applyShareStateRecord, ShareStateTable, type StoredShareState } from './state-table.ts'

export interface ShareStatePartitionOptions {
  readonly env: Pick<Env, 'clock' | 'timers' | 'host' | 'log'>
  readonly log: ReplicatedLog
  readonly cluster: Pick<ShareCluster, 'brokerConfigs' | 'topicById' | 'catchUp' | 'losses'>
  readonly hasRoom: () => boolean
  /**
   * Called periodically with the share partitions that have unwritten dead letters. Their leaders must be reminded,
   * because a newly elected leader does not know about them.
   */
  readonly onDeadLettersOwed: (ids: readonly SharePartitionId[]) => void
}

/** The limit of records plus state batches in one record batch. */
const BATCH_WEIGHT_MAX = 10_000
const REMINDER_INTERVAL_MS = 10_000
/**
 * A log with this many records, and this many for each share partition, is pruned before its interval ends (decision
 * 0128).
 */
const LONG_LOG = { records: 1_000, recordsPerPartition: 4 }
/** Limits the rate of early pruning, and lets followers read the records first. */
const EARLY_PRUNE_DELAY_MS = 10_000
const { INITIALIZE, SUMMARIZE, LIST, LIST_READERS, EXPORT } = StateCommandKind
const REPORT_KINDS: ReadonlySet<number> = new Set([SUMMARIZE, LIST, LIST_READERS, EXPORT])

export class ShareStatePartition {
  readonly #options: ShareStatePartitionOptions
  readonly #partition: CoordinatorPartition<ShareStateRecord>
  readonly #mending: MendingLoop
  readonly #stopListening: (() => void) | undefined
  #committed = new ShareStateTable()
  /** The offset after the last record in `#committed`. */
  #appliedTo = 0
  /** The committed state plus pending writes. Undefined unless this node is the active coordinator. */
  #latest: ShareStateTable | undefined
  /** The share partitions in `#committed` that have archiving records, by `sharePartitionKey`. */
  readonly #withPendingDeadLetters = new Map<string, SharePartitionId>()
  #isReminderSet = false
  #isPruningEarly = false

  constructor(options: ShareStatePartitionOptions) {
    this.#options = options
    this.#partition = new CoordinatorPartition<ShareStateRecord>({
      env: options.env,
      log: options.log,
      commitTimeoutMs: () => options.cluster.brokerConfigs()['share.coordinator.write.timeout.ms'],
      state: {
        encode: encodeShareStateRecord,
        decode: decodeShareStateRecord,
        apply: (record, { offset }) => this.#apply(record, offset),
        clear: () => {
          this.#committed = new ShareStateTable()
          this.#withPendingDeadLetters.clear()
          this.#appliedTo = 0
        },
        serve: () => this.#serve(),
        resign: () => (this.#latest = undefined),
      },
    })
    this.#mending = new MendingLoop({ env: options.env, partition: this.#partition, mend: () => this.#mendAll() })
    this.#stopListening = options.cluster.losses?.onNewEra(() => this.#mending.request())
    this.#partition.start()
  }

  get isLoading(): boolean {
    return this.#partition.isLoading
  }

  close(): void {
    this.#stopListening?.()
    this.#partition.close()
  }

  /** The number of share partitions that this node coordinates here. */
  get size(): number {
    return this.#latest?.size ?? 0
  }

  /** The number of share partitions in this replica, whether or not it leads. */
  get storedCount(): number {
    return (this.#latest ?? this.#committed).size
  }

  get batchBytes(): number {
    return this.#committed.batchBytes + (this.#latest?.batchBytes ?? 0)
  }

  /** The committed states, if this node coordinates them. */
  coordinated(): Iterable<StoredShareState> {
    return this.#latest === undefined ? [] : this.#committed.all()
  }

  /**
   * Decides the commands in order and appends their records together. Resolves once all state that they read is
   * committed.
   */
  async execute(commands: readonly StateCommand[]): Promise<StateCommandResult[]> {
    const { env, cluster, hasRoom } = this.#options
    // A summary must not count lost records as finished, so it waits for the mend. Deliveries need not wait, because
    // the partition's leader sends the loss offsets with its READ.
    const mending = commands.every(({ kind }) => REPORT_KINDS.has(kind)) ? this.#mending.settled : undefined
    if (mending !== undefined) await mending
    const context = {
      nowMs: env.clock.nowMs(),
      updatesPerSnapshot: cluster.brokerConfigs()['share.coordinator.snapshot.update.records.per.snapshot'],
      hasRoom,
      isQueue: (topicId: string) => cluster.topicById(topicId)?.queue !== undefined,
      checkedEraOf: (id: SharePartitionId) => cluster.losses?.checkedEraOf(id) ?? 0,
    }
    const results: StateCommandResult[] = []
    const written = this.#write(commands, (tip, command) => {
      const decision = decideStateCommand(tip, command, context)
      results.push(decision.result)
      return decision.record
    })
    if (commands.some((command) => command.kind === INITIALIZE && this.#needsMending(command))) this.#mending.request()
    // If records were written, their commit confirms the leadership and all earlier writes. Otherwise confirm both
    // explicitly.
    const errorCode = await (written ?? this.#confirm())
    return errorCode === ErrorCode.NONE ? results : commands.map(() => emptyStateResult(errorCode))
  }

  async removeDeletedTopics(): Promise<void> {
    const { cluster } = this.#options
    const isUnknown = ({ id }: StoredShareState): boolean => cluster.topicById(id.topicId) === undefined
    const unknown = [...(this.#latest?.all() ?? [])].filter(isUnknown)
    // Refresh the metadata first, because a topic may be unknown only because this node lags. If it is still unknown
    // afterwards, it was deleted.
    if (unknown.length === 0 || !(await cluster.catchUp())) return
    await this.#write(unknown.filter(isUnknown), (tip, { id }) =>
      tip.get(id) === undefined ? undefined : { id, type: 'tombstone' },
    )
  }

  /**
   * Discards what the states say about lost records (law R17 in docs/laws.md). Resolves with false if a partition's
   * leader did not respond.
   */
  async #mendAll(): Promise<boolean> {
    const { env, cluster } = this.#options
    const findStale = (): SharePartitionId[] =>
      [...(this.#latest?.all() ?? [])].flatMap(({ id }) => (this.#needsMending(id) ? [id] : []))
    const stale = findStale()
    if (stale.length === 0 || cluster.losses === undefined) return true
    const erasOf = await cluster.losses.readEras(stale)
    await this.#write(stale, (tip, id) => {
      const [stored, logEras] = [tip.get(id), erasOf(id)]
      const kept = stored && logEras && stateAfterLosses(stored.state, logEras.eraStarts)
      return kept && nextShareSnapshotRecord(id, kept, env.clock.nowMs())
    })
    return findStale().length === 0
  }

  #needsMending(id: SharePartitionId): boolean {
    const { losses } = this.#options.cluster
    const [stored, era] = [this.#latest?.get(id), losses?.eraOf(id)]
    return stored !== undefined && era !== undefined && stateNeedsMending(stored.state, era)
  }

  /**
   * Waits for pending writes and confirms the leadership. Needed for commands that wrote nothing, whose results could
   * otherwise be uncommitted or stale.
   */
  async #confirm(): Promise<ErrorCode> {
    const [flushed, confirmed] = await Promise.all([this.#partition.flushed(), this.#partition.confirm()])
    return flushed === ErrorCode.NONE ? confirmed : flushed
  }

  #apply(record: ShareStateRecord, offset: number): void {
    const { id } = record
    const stored = applyShareStateRecord(this.#committed.get(id), record, offset)
    this.#committed.set(id, stored)
    this.#appliedTo = offset + 1
    this.#pruneEarlyIfLong()
    const batches = stored?.state.stateBatches
    if (batches !== undefined && batches.archivingCount + batches.publishingCount > 0) {
      this.#withPendingDeadLetters.set(sharePartitionKey(id), id)
      this.#setReminder()
    } else if (this.#withPendingDeadLetters.size > 0) {
      this.#withPendingDeadLetters.delete(sharePartitionKey(id))
    }
  }

  #setReminder(): void {
    if (this.#isReminderSet || this.#latest === undefined || this.#withPendingDeadLetters.size === 0) return
    this.#isReminderSet = true
    this.#partition.after(REMINDER_INTERVAL_MS, () => {
      this.#isReminderSet = false
      this.#options.onDeadLettersOwed([...this.#withPendingDeadLetters.values()])
      this.#setReminder()
    })
  }

  #serve(): void {
    const { cluster } = this.#options
    this.#latest = this.#committed.copy()
    this.#isPruningEarly = false
    this.#pruneEarlyIfLong()
    this.#isReminderSet = false
    this.#setReminder()
    if (cluster.losses?.hasLosses === true) this.#mending.request()
    this.#partition.every(
      () => cluster.brokerConfigs()['share.coordinator.state.topic.prune.interval.ms'],
      () => void this.#prune(),
    )
  }

  /**
   * Appends the records that `decide` returns; each call sees the records before it. Returns the outcome of the last
   * append, which commits after the others, or undefined if there was nothing to append.
   */
  #write<Item>(
    items: readonly Item[],
    decide: (tip: ShareStateTable, item: Item) => StateDecision['record'],
  ): Promise<ErrorCode> | undefined {
    let settled: Promise<ErrorCode> | undefined
    for (let next = 0; next < items.length;) {
      const tip = this.#latest
      if (tip === undefined) return Promise.resolve(this.#partition.unavailable || ErrorCode.NOT_COORDINATOR)
      const records: ShareStateRecord[] = []
      const before: (StoredShareState | undefined)[] = []
      for (let weight = 0; next < items.length && weight < BATCH_WEIGHT_MAX; next++) {
        const record = decide(tip, items[next]!)
        if (record === undefined) continue
        const offset = this.#options.log.logEnd.offset + records.length
        before.push(tip.get(record.id))
        tip.set(record.id, applyShareStateRecord(before.at(-1), record, offset))
        records.push(record)
        weight += 1 + (record.type === 'tombstone' ? 0 : stateWeightOf(record.value))
      }
      if (records.length === 0) break
      const write = this.#partition.append(records)
      settled = write.settled
      if (write.accepted) continue
      for (let i = records.length - 1; i >= 0; i--) tip.set(records[i]!.id, before[i])
      break
    }
    return settled
  }

  #pruneEarlyIfLong(): void {
    if (this.#isPruningEarly || this.#latest === undefined) return
    const recordsMax = Math.max(LONG_LOG.records, LONG_LOG.recordsPerPartition * this.#committed.size)
    if (this.#appliedTo - this.#options.log.logStart < recordsMax) return
    this.#isPruningEarly = true
    this.#partition.after(EARLY_PRUNE_DELAY_MS, () => {
      const end = this.#appliedTo
      void this.#snapshotColdPartitions(0)
      this.#partition.after(EARLY_PRUNE_DELAY_MS, () => void this.#finishEarlyPrune(end))
    })
  }

  async #finishEarlyPrune(end: number): Promise<void> {
    const epoch = this.#partition.serving
    await this.#pruneBelow(end)
    if (this.#partition.serving !== epoch) return
    this.#isPruningEarly = false
    this.#pruneEarlyIfLong()
  }

  /** Prunes the log. If a step fails, more of the log is kept until the next round. */
  async #prune(): Promise<void> {
    await this.removeDeletedTopics()
    const configs = this.#options.cluster.brokerConfigs()
    await this.#snapshotColdPartitions(configs['share.coordinator.cold.partition.snapshot.interval.ms'])
    await this.#pruneBelow(Infinity)
  }

  async #pruneBelow(end: number): Promise<void> {
    const { log } = this.#options
    if (this.#latest === undefined) return
    const offset = Math.min(end, this.#oldestNeededOffset())
    if (offset <= log.logStart) return
    assert(offset <= log.highWatermark, 'only a committed snapshot replaces earlier records')
    await log.advanceLogStart(asOffset(offset))
  }

  /**
   * The offset below which the log can be pruned: every share partition has a committed snapshot at or above it, or a
   * committed tombstone.
   */
  #oldestNeededOffset(): number {
    let oldest = this.#appliedTo
    for (const { snapshotOffset } of this.#committed.all()) oldest = Math.min(oldest, snapshotOffset)
    return oldest
  }

  /**
   * Writes new snapshots of rarely updated share partitions so that the log can be pruned. Does nothing unless most of
   * the log is obsolete, so an idle coordinator writes nothing.
   */
  #snapshotColdPartitions(ageMs: number): Promise<ErrorCode> | undefined {
    const { env } = this.#options
    if (this.#appliedTo - this.#oldestNeededOffset() <= 2 * this.#committed.size) return undefined
    const nowMs = env.clock.nowMs()
    return this.#write([...(this.#latest?.all() ?? [])], (_tip, { id, state }) =>
      Math.abs(nowMs - state.writeTimestamp) >= ageMs ? nextShareSnapshotRecord(id, state, nowMs) : undefined,
    )
  }
}
