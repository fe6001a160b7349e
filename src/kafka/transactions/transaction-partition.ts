// One partition of `__transaction_state` on this node. While the node leads it, it handles the requests of its
// transactional ids, completes decided transactions, aborts those that time out, and expires unused ids.

import { asOffset } from '#foundation/base/brand.ts'
import type { BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import { epochEraOf } from '#foundation/base/era.ts'
import type { BoundLog } from '#foundation/env/bound-log.ts'
import type { Env } from '#foundation/env/env.ts'
import type { SeldomLog } from '#foundation/env/seldom-log.ts'
import { Turns } from '#foundation/env/turns.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { CoordinatorPartition } from '#log/replicated-log/coordinator-partition.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import { truncateForAudit } from '#foundation/security/audit.ts'
import { type EarlyExpiry, expireIdleIds, expireUnlessChanged } from './early-expiry.ts'
import { MarkerGate, type MarkerGateOptions, type MarkerHold } from './marker-gate.ts'
import type { PendingTransactionMarkers, MarkerSender } from './marker-sender.ts'
import { packPartitions, unpackPartitions } from './partition-set.ts'
import type { SharedBackoffTimer } from './shared-backoff-timer.ts'
import { isPrepared, isUnfinished, type TransactionMetadata } from './transaction-metadata.ts'
import type { TransactionCounts, TransactionMetrics } from './transaction-metrics.ts'
import { decodeTransactionRecord, encodeTransactionRecord, type TransactionRecord } from './transaction-records.ts'
import { type TransactionRow, TransactionTable, transactionalIdWeight } from './transaction-table.ts'
import { type DecideTransition, TransitionQueue, type TransitionResult } from './transition-queue.ts'
import {
  type AddPartitionsCommand,
  decideAddPartitions,
  decideCompleteTransaction,
  decideEndTxn,
  decideFenceAfterLoss,
  decideForcedAbort,
  decideInitProducerId,
  decideVerifyPartition,
  type EndTxnCommand,
  willWriteMarkerFor,
  type InitProducerIdCommand,
  type ProducerInPartition,
  responseOnlyTransition,
  type VerifyPartitionCommand,
} from './transitions.ts'

export interface TransactionPartitionOptions {
  readonly env: Pick<Env, 'clock' | 'timers' | 'host' | 'log'>
  readonly log: ReplicatedLog
  readonly cluster: MarkerGateOptions['cluster']
  readonly configs: () => BrokerConfigs
  readonly markers: Pick<MarkerSender, 'send'>
  readonly retries: SharedBackoffTimer
  readonly metrics: TransactionMetrics
  readonly bounds: BoundLog
  readonly seldomLog: SeldomLog
  /** The number of transactional ids on this node, which is limited by `idsMax`. A long id counts more than once. */
  readonly totalWeight: () => number
  readonly idsMax: () => number
  readonly nextProducerId: () => Promise<number | undefined>
}

export interface EndTransactionResult extends TransitionResult {
  /**
   * True if the request came over an older connection than the one that added the partitions, and may be meant for an
   * earlier transaction.
   */
  readonly isStale?: boolean
}

const COMMIT_TIMEOUT_MS = 5_000
/** The cost of scanning one row, in the steps that `Turns` counts to decide when to yield to the event loop. */
const STEPS_PER_ROW = 0.05

export class TransactionPartition {
  readonly #options: TransactionPartitionOptions
  readonly #table: TransactionTable
  readonly #partition: CoordinatorPartition<TransactionRecord>
  readonly #queue: TransitionQueue
  /** Applies `holdMarkers`, and stamps the commit markers. */
  readonly #gate: MarkerGate
  /** The prepared transactions that this node is completing, by transactional id. */
  readonly #rounds = new Map<string, PendingTransactionMarkers>()
  /**
   * For each Ongoing transaction, when the newest connection that added partitions was accepted. Kept only on the
   * leader.
   */
  readonly #connectedAtMs = new Map<string, number>()
  /** When this node last completed each scan, or first became the coordinator. */
  readonly #scannedMs: { timeouts?: number; expiry?: number } = {}

  constructor(options: TransactionPartitionOptions) {
    const { env, log, cluster, nextProducerId } = options
    this.#options = options
    this.#table = new TransactionTable(env.clock)
    this.#partition = new CoordinatorPartition<TransactionRecord>({
      env,
      log,
      commitTimeoutMs: () => COMMIT_TIMEOUT_MS,
      state: {
        encode: encodeTransactionRecord,
        decode: decodeTransactionRecord,
        apply: (record, { offset }) => this.#apply(record, offset),
        clear: () => this.#table.clear(),
        serve: () => this.#serve(),
        resign: () => {
          this.#queue.resign()
          this.#rounds.clear()
          this.#connectedAtMs.clear()
          this.#gate.resign()
        },
      },
    })
    const parts = { coordinatorPartition: this.#partition, table: this.#table }
    this.#queue = new TransitionQueue({ clock: env.clock, log, nextProducerId, ...parts })
    const rounds = () => this.#rounds.values()
    this.#gate = new MarkerGate({ env, log, cluster, coordinator: this.#partition, rounds })
    this.#partition.start()
  }

  get isLoading(): boolean {
    return this.#partition.isLoading
  }

  close(): void {
    this.#partition.close()
  }

  get unavailable(): ErrorCode {
    return this.#partition.unavailable
  }

  /** NONE if this node is the coordinator and its table is not stale (law R9 in docs/laws.md). */
  confirm(): Promise<ErrorCode> {
    return this.#partition.confirm()
  }

  /**
   * Delays the commit markers of new decisions while a backup or a cluster link determines a consistent set of commits
   * (a cut, law R13). This node must be the coordinator.
   */
  holdMarkers(): MarkerHold {
    return this.#gate.hold()
  }

  get weight(): number {
    return this.#table.weight
  }

  rows(): Iterable<TransactionRow> {
    return this.#table.ofClients()
  }

  /**
   * Expires the longest idle ids ahead of time to make room, and resolves with their number. It first writes an *expiry
   * guard*, a row that makes `init` fence any running producer whose id is unknown.
   */
  async expireEarly(expiry: EarlyExpiry): Promise<number> {
    const { env, metrics } = this.#options
    const count = await expireIdleIds({ table: this.#table, queue: this.#queue, timers: env.timers }, expiry)
    metrics.expiredEarly.add(count)
    return count
  }

  /** Whether the id is new, and would exceed the node's limit. */
  lacksRoomFor(id: string): boolean {
    const { idsMax, totalWeight } = this.#options
    return this.#table.get(id) === undefined && totalWeight() + transactionalIdWeight(id) > idsMax()
  }

  counts(): TransactionCounts {
    let open = 0
    let oldestOpenMs = 0
    const ageOf = this.#ageReader()
    for (const row of this.#table.unfinished()) {
      open++
      oldestOpenMs = Math.max(oldestOpenMs, ageOf(row))
    }
    return { ids: this.#table.size - Number(this.#table.hasExpiryGuard), open, oldestOpenMs }
  }

  /** As in Kafka, a prepared transaction lists only the partitions that still need a marker. */
  describe(id: string): TransactionMetadata | undefined {
    const metadata = this.#table.get(id)?.metadata
    const round = this.#rounds.get(id)
    if (metadata === undefined || round === undefined) return metadata
    const remaining = Array.from(round.remaining, ({ topic, partition }) => [topic, [partition]] as const)
    return { ...metadata, partitions: packPartitions(remaining) }
  }

  init(id: string, request: InitProducerIdCommand): Promise<TransitionResult> {
    const { idsMax, bounds, metrics } = this.#options
    return this.#submit(id, (current, context) => {
      if (current === undefined && request.expected !== undefined && this.#table.hasExpiryGuard) {
        const message = 'fenced a producer whose transactional id may have expired early; create the producer again'
        this.#options.seldomLog.write('warn', id, message, { transactionalId: truncateForAudit(id) })
        return responseOnlyTransition(ErrorCode.PRODUCER_FENCED)
      }
      if (current === undefined && this.lacksRoomFor(id)) {
        bounds.refused('a transactional id', 'chronik.transactional.ids.max', idsMax(), { transactionalId: id })
        return responseOnlyTransition(ErrorCode.POLICY_VIOLATION)
      }
      const transition = decideInitProducerId(current, request, context)
      if (transition.kind === 'wait' && transition.next !== undefined) {
        metrics.forcedAborts.fenced.add()
      }
      return transition
    })
  }

  /**
   * `connectedAtMs` is when the client's connection was accepted. It is absent if a partition's leader sent the
   * request.
   */
  add(id: string, request: AddPartitionsCommand, connectedAtMs?: number): Promise<TransitionResult> {
    const partitionsMax = this.#options.configs()['chronik.transaction.partitions.max']
    return this.#submit(id, (current, { nowMs }) => {
      const transition = decideAddPartitions(current, request, { nowMs, partitionsMax })
      if (transition.kind !== 'respond') return transition
      if (transition.errorCode === ErrorCode.POLICY_VIOLATION) {
        const setting = 'chronik.transaction.partitions.max'
        this.#options.bounds.refused('a partition of a transaction', setting, partitionsMax, { transactionalId: id })
      }
      if (transition.errorCode === ErrorCode.NONE && connectedAtMs !== undefined) {
        const newest = Math.max(connectedAtMs, this.#connectedAtMs.get(id) ?? connectedAtMs)
        this.#connectedAtMs.set(id, newest)
      }
      return transition
    })
  }

  verify(id: string, request: VerifyPartitionCommand): Promise<TransitionResult> {
    const partitionsMax = this.#options.configs()['chronik.transaction.partitions.max']
    return this.#submit(id, (current) => decideVerifyPartition(current, request, partitionsMax))
  }

  async end(id: string, request: EndTxnCommand, connectedAtMs: number): Promise<EndTransactionResult> {
    let isStale = false
    const result = await this.#submit(id, (current, context) => {
      const transition = decideEndTxn(current, request, context)
      // With transaction version 1, the epoch does not change between transactions, so a delayed EndTxn could end the
      // next one (KAFKA-17754). Reject it if its connection is older than the one that added the partitions.
      isStale =
        request.clientVersion !== 2 &&
        transition.kind === 'respond' &&
        transition.next !== undefined &&
        connectedAtMs < (this.#connectedAtMs.get(id) ?? connectedAtMs)
      return isStale ? responseOnlyTransition(ErrorCode.CONCURRENT_TRANSACTIONS) : transition
    })
    return { ...result, isStale }
  }

  /**
   * Returns NONE if this partition holds the transaction, INVALID_PRODUCER_EPOCH if it holds only a later one of that
   * producer, and TRANSACTIONAL_ID_NOT_FOUND otherwise. The caller must have called `confirm`.
   */
  inquire(open: ProducerInPartition): ErrorCode {
    return verdictOn(this.#table.unfinishedOf(open.producerId)?.metadata, open)
  }

  /**
   * Aborts a transaction on an operator's request. Returns NONE once the abort is decided, INVALID_TXN_STATE if a
   * commit is already decided, and otherwise the same errors as `inquire`.
   */
  async abort(open: ProducerInPartition): Promise<ErrorCode> {
    const row = this.#table.unfinishedOf(open.producerId)
    if (row === undefined) return ErrorCode.TRANSACTIONAL_ID_NOT_FOUND
    if (row.metadata.state === 'Ongoing' && this.#predatesLoss(row.offset)) {
      return (await this.#submit(row.transactionalId, () => responseOnlyTransition(ErrorCode.NONE))).errorCode
    }
    const { errorCode, wrote } = await this.#submit(row.transactionalId, (current, context) => {
      const verdict = verdictOn(current, open)
      if (current === undefined || verdict !== ErrorCode.NONE) return responseOnlyTransition(verdict)
      if (current.state === 'PrepareCommit') return responseOnlyTransition(ErrorCode.INVALID_TXN_STATE)
      if (current.state === 'PrepareAbort') return responseOnlyTransition(ErrorCode.NONE)
      if (current.producerEpoch === open.producerEpoch) return decideForcedAbort(current, true, context)
      // The request names a later producer epoch. Don't report the transaction as unknown, because the caller would
      // then write an abort marker directly.
      return responseOnlyTransition(ErrorCode.INVALID_TXN_STATE)
    })
    if (wrote === true) this.#options.metrics.forcedAborts.operator.add()
    return errorCode
  }

  /** Whether the log has lost records since the one at this offset was written. */
  #predatesLoss(offset: number): boolean {
    const { role, epochs } = this.#options.log
    const era = epochEraOf(role.epoch)
    return era > 0 && epochEraOf(epochs.epochAt(asOffset(offset))) < era
  }

  /**
   * Queues a transition. If the log has lost records since the id's state was written, that state may be outdated, so
   * the id's producers are fenced first (law R9.20).
   */
  #submit(id: string, decide: DecideTransition): Promise<TransitionResult> {
    return this.#queue.submit(id, (current, context) => {
      const row = this.#table.get(id)
      if (current === undefined || current !== row?.metadata || !this.#predatesLoss(row.offset))
        return decide(current, context)
      if (isPrepared(current)) return { kind: 'wait' }
      const message = 'fenced the producers of a transactional id, because its coordinator has lost data; restart them'
      this.#options.seldomLog.write('warn', id, message, { transactionalId: truncateForAudit(id) })
      return decideFenceAfterLoss(current, context)
    })
  }

  #apply(record: TransactionRecord, offset: number): void {
    const row = this.#table.apply(record, offset)
    if (this.#partition.serving === undefined) return
    const id = record.transactionalId
    this.#rounds.delete(id)
    if (row === undefined || isPrepared(row.metadata)) this.#connectedAtMs.delete(id)
    if (row === undefined || !isPrepared(row.metadata)) return
    const { committed, aborted } = this.#options.metrics
    const counter = row.metadata.state === 'PrepareCommit' ? committed : aborted
    counter.add()
    void this.#complete(row)
  }

  #serve(): void {
    const { configs } = this.#options
    // Resend the markers of all prepared transactions, even to partitions that already have them, because that fences
    // the previous coordinator there.
    for (const row of this.#table.unfinished()) {
      if (isPrepared(row.metadata)) void this.#complete(row)
    }
    this.#scanEvery(
      'timeouts',
      () => configs()['transaction.abort.timed.out.transaction.cleanup.interval.ms'],
      () => this.#table.unfinished(),
      (row) => this.#abortIfTimedOut(row),
    )
    this.#scanEvery(
      'expiry',
      () => configs()['transaction.remove.expired.transaction.cleanup.interval.ms'],
      () => this.#table.all(),
      (row) => this.#expireIfUnused(row),
    )
  }

  async #complete({ transactionalId, metadata, offset }: TransactionRow): Promise<void> {
    const { env, markers, retries, metrics } = this.#options
    const startedMs = env.clock.monotonicMs()
    const targets = unpackPartitions(metadata.partitions).flatMap(([topic, indexes]) =>
      indexes.map((partition) => ({ topic, partition })),
    )
    const round: PendingTransactionMarkers = {
      transactionalId,
      marker: {
        producerId: metadata.producerId,
        producerEpoch: metadata.producerEpoch,
        committed: metadata.state === 'PrepareCommit',
        transactionVersion: metadata.clientVersion === 2 ? 2 : 1,
        position: { coordinatorEpoch: this.#partition.serving ?? -1, offset },
      },
      stamp: null,
      topicIds: metadata.topicIds,
      remaining: new Set(targets),
      isCurrent: () => this.#rounds.get(transactionalId) === round,
      confirm: async () => (await this.confirm()) === ErrorCode.NONE && round.isCurrent(),
      onSkipped: () => this.#gate.noteSkipped(),
    }
    this.#rounds.set(transactionalId, round)
    if (round.marker.committed) round.stamp = await this.#gate.admit(offset)
    await markers.send(round)
    this.#gate.noteMarked()
    if (!round.isCurrent()) return
    metrics.markerSeconds.observe((env.clock.monotonicMs() - startedMs) / 1000)
    // Write the Complete record, retrying until it is applied. It goes to the front of the queue, so that a waiting
    // request to add partitions can share the write.
    for (let attempt = 0; round.isCurrent(); attempt++) {
      await this.#queue.submit(
        transactionalId,
        (current, context) => {
          if (current !== metadata) return responseOnlyTransition(ErrorCode.NONE)
          return this.#predatesLoss(offset)
            ? decideFenceAfterLoss(current, context)
            : decideCompleteTransaction(current, context.nowMs)
        },
        true,
      )
      if (round.isCurrent()) await retries.after(attempt)
    }
  }

  /** Scans rows periodically. `visit` returns a promise if it started a write, which counts as a whole `Turns` step. */
  #scanEvery(
    name: 'timeouts' | 'expiry',
    intervalMs: () => number,
    rows: () => Iterable<TransactionRow>,
    visit: (row: TransactionRow) => Promise<unknown> | undefined,
  ): void {
    const { clock } = this.#options.env
    const epoch = this.#partition.serving
    const scan = async (): Promise<void> => {
      const turns = new Turns(this.#options.env.timers)
      let steps = 0
      // Iterate over a copy, because a rewritten row moves to the end of its map.
      for (const row of Array.from(rows())) {
        steps += visit(row) === undefined ? STEPS_PER_ROW : 1
        if (steps < 1) continue
        await turns.take(steps)
        steps = 0
        if (this.#partition.serving !== epoch) return
      }
      this.#scannedMs[name] = clock.monotonicMs()
      this.#partition.after(intervalMs(), () => void scan())
    }
    // The interval runs on while another node is the coordinator. Otherwise no scan would be due if the coordinator
    // kept moving.
    const sinceMs = (this.#scannedMs[name] ??= clock.monotonicMs())
    this.#partition.after(Math.max(0, Math.ceil(sinceMs + intervalMs() - clock.monotonicMs())), () => void scan())
  }

  #abortIfTimedOut(row: TransactionRow): Promise<void> | undefined {
    const { transactionalId, metadata } = row
    const { producerId, producerEpoch, timeoutMs, startMs } = metadata
    if (metadata.state !== 'Ongoing' || this.#ageReader()(row) <= timeoutMs) return undefined
    const aborted = this.#submit(transactionalId, (current, context) =>
      current?.state === 'Ongoing' && current.startMs === startMs
        ? decideForcedAbort(current, false, context)
        : responseOnlyTransition(ErrorCode.NONE),
    )
    return aborted.then(({ wrote }) => {
      if (wrote !== true) return undefined
      const { metrics, seldomLog } = this.#options
      metrics.forcedAborts.timeout.add()
      const id = truncateForAudit(transactionalId)
      const fields = { transactionalId: id, producerId, producerEpoch, timeoutMs }
      return seldomLog.write('info', id, 'aborted a transaction that timed out', fields)
    })
  }

  #expireIfUnused(row: TransactionRow): Promise<unknown> | undefined {
    const { env, configs } = this.#options
    const { metadata } = row
    const expiresMs = metadata.updatedMs + configs()['transactional.id.expiration.ms']
    if (isUnfinished(metadata) || env.clock.nowMs() < expiresMs) return undefined
    return expireUnlessChanged(this.#queue, row)
  }

  /**
   * Returns a function that computes a transaction's age. The age is at least the time since this replica first saw the
   * transaction, so one whose start time is in the future still times out.
   */
  #ageReader(): (row: TransactionRow) => number {
    const { clock } = this.#options.env
    const [nowMs, monotonicMs] = [clock.nowMs(), clock.monotonicMs()]
    return ({ metadata, seenAtMs }) => Math.max(nowMs - metadata.startMs, monotonicMs - seenAtMs)
  }
}

function verdictOn(current: TransactionMetadata | undefined, open: ProducerInPartition): ErrorCode {
  if (current?.producerId !== open.producerId) return ErrorCode.TRANSACTIONAL_ID_NOT_FOUND
  if (willWriteMarkerFor(current, open)) return ErrorCode.NONE
  return current.producerEpoch > open.producerEpoch
    ? ErrorCode.INVALID_PRODUCER_EPOCH
    : ErrorCode.TRANSACTIONAL_ID_NOT_FOUND
}
