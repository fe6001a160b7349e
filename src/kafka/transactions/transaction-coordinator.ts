// The transaction coordinator of one node, and the RPC client through which its partitions reach all coordinators
// (docs/guides/transactions.md, decision 0036).
//
// Beyond Kafka's coordinator, it aborts orphans (hanging transactions, which are open in a partition but unknown to
// every coordinator), and expires idle transactional ids early when the node nears its limit on ids.

import type { BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import type { Metrics } from '#foundation/base/metrics/registry.ts'
import { BoundLog } from '#foundation/env/bound-log.ts'
import type { Env } from '#foundation/env/env.ts'
import { SeldomLog } from '#foundation/env/seldom-log.ts'
import { nextTurn } from '#foundation/env/turns.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import {
  type CoordinatorLookup,
  type CoordinatorRoute,
  CoordinatorRouter,
} from '#log/replicated-log/coordinator-router.ts'
import type {
  AddPartitionToTxn,
  AddPartitionToTxnPort,
  AddPartitionToTxnResult,
} from '#log/replicated-log/transaction-ports.ts'
import { CutHolds } from './cut-holds.ts'
import { type CutResult, CutCollector } from './cut-collector.ts'
import { MarkerSender } from './marker-sender.ts'
import { OrphanTransactionAborter } from './orphan-aborter.ts'
import { SharedBackoffTimer } from './shared-backoff-timer.ts'
import { BatchedRpcs, type BatchedRpcsOptions, type BatchedRpcSender } from './rpc/batched-rpc.ts'
import { ORPHAN_CHECK_RPC } from './rpc/messages.ts'
import type { TransactionCluster } from './transaction-cluster.ts'
import { isOrphanTransactionCode, TransactionLookupRpc } from './transaction-lookup-rpc.ts'
import { AddPartitionToTxnRpc } from './add-partition-rpc.ts'
import type { TransactionMetadata } from './transaction-metadata.ts'
import { declareTransactionMetrics } from './transaction-metrics.ts'
import { isValidTransactionalId } from './transaction-records.ts'
import { type EndTransactionResult, TransactionPartition } from './transaction-partition.ts'
import type { TransactionRow } from './transaction-table.ts'
import type { TransitionResult } from './transition-queue.ts'
import type { AddPartitionsCommand, EndTxnCommand, InitProducerIdCommand, ProducerInPartition } from './transitions.ts'

export interface TransactionCoordinatorOptions {
  readonly env: Pick<Env, 'clock' | 'timers' | 'host' | 'log'>
  readonly configs: () => BrokerConfigs
  /** `chronik.transactional.ids.max`, or less if the memory budget lowers it. */
  readonly idsMax: () => number
  readonly cluster: TransactionCluster
  readonly calls: BatchedRpcsOptions['calls']
  readonly metrics: Metrics
}

/** Early expiry starts at 90% of the id limit, and stops at 85%. */
const EARLY_EXPIRY_FILL = { from: 0.9, to: 0.85 }
/** A flood of refused ids makes the node search for idle ones at most this often. */
const FUTILE_EXPIRY_INTERVAL_MS = 1_000

export class TransactionCoordinator implements AddPartitionToTxnPort {
  readonly #options: TransactionCoordinatorOptions
  readonly #router: CoordinatorRouter<TransactionPartition>
  readonly #rpcs: BatchedRpcs
  readonly #retries: SharedBackoffTimer
  readonly #bounds: BoundLog
  readonly #joins: AddPartitionToTxnRpc
  readonly #inquiries: TransactionLookupRpc
  readonly #orphans: OrphanTransactionAborter
  /** Briefly delays this node's commit markers during `takeCut`. */
  readonly #holds: CutHolds
  readonly #cuts: CutCollector
  readonly #sendOrphanCheck: BatchedRpcSender<number, boolean>
  /** The running round of early expiry. */
  #expiring: Promise<void> | undefined
  /** Monotonic time at which a round last expired nothing. */
  #futileExpiryMs = -Infinity

  constructor(options: TransactionCoordinatorOptions) {
    const { env, configs, cluster, calls } = options
    this.#options = options
    const rpcs = (this.#rpcs = new BatchedRpcs({ env, nodeId: cluster.nodeId, calls }))
    const retries = (this.#retries = new SharedBackoffTimer(env.timers))
    const bounds = (this.#bounds = new BoundLog(env))
    const metrics = declareTransactionMetrics(options.metrics, () =>
      this.#serving().map((statePartition) => statePartition.counts()),
    )
    const shared = {
      env,
      configs,
      cluster,
      retries,
      metrics,
      bounds,
      seldomLog: new SeldomLog(env),
      markers: new MarkerSender({ env, cluster, rpcs, retries }),
      totalWeight: () => this.weight,
      idsMax: options.idsMax,
      nextProducerId: () => cluster.nextProducerId(),
    }
    this.#router = new CoordinatorRouter({
      log: env.log,
      open: (log) => new TransactionPartition({ ...shared, log }),
      topic: {
        description: 'the transaction state topic',
        partitionCount: () => cluster.statePartitionCount(),
        create: () => cluster.createStateTopic(),
        partitionOf: (id, count) => cluster.statePartitionOf(id, count),
      },
    })
    this.#joins = new AddPartitionToTxnRpc({ cluster, rpcs, route: (id) => this.#route(id) })
    const partitionAt = (partition: number) => this.#router.at(partition)
    const inquiries = (this.#inquiries = new TransactionLookupRpc({ cluster, rpcs, partitionAt }))
    const holds = (this.#holds = new CutHolds({ timers: env.timers, partitionAt }))
    this.#cuts = new CutCollector({ env, cluster, rpcs, holds, metrics: metrics.cuts })
    const aborts = metrics.forcedAborts.orphan
    const askAfterMs = configs()['chronik.transaction.orphan.check.ms']
    this.#orphans = new OrphanTransactionAborter({ env, cluster, inquiries, aborts, askAfterMs })
    this.#sendOrphanCheck = rpcs.open(ORPHAN_CHECK_RPC, (senders) => {
      this.#orphans.checkNow()
      return senders.map(() => Promise.resolve(true))
    })
  }

  start(): void {
    this.#orphans.start()
  }

  get isLoading(): boolean {
    return [...this.#router.all()].some(({ isLoading }) => isLoading)
  }

  close(): void {
    this.#orphans.close()
    this.#router.close()
    this.#cuts.close()
    this.#holds.close()
    this.#retries.close()
    this.#rpcs.close()
  }

  /** The number of transactional ids in all replicas on this node. A long id counts more than once. */
  get weight(): number {
    return [...this.#router.all()].reduce((sum, { weight }) => sum + weight, 0)
  }

  /** The used fraction of the id limit. */
  get fill(): number {
    return this.weight / this.#options.idsMax()
  }

  /** Call periodically. Expires the longest idle ids of the partitions that this node leads, if its limit is near. */
  expireIfNearLimit(): Promise<void> {
    return (this.#expiring ??= this.#expireEarly().finally(() => (this.#expiring = undefined)))
  }

  async #expireEarly(): Promise<void> {
    const { env, configs } = this.#options
    const { fill } = this
    if (fill < EARLY_EXPIRY_FILL.from) return
    const usedBeforeMs = env.clock.nowMs() - configs()['chronik.transactional.id.expiration.min.ms']
    // The partitions commit side by side, so that a round waits for the slowest and not for each in turn.
    const counts: Promise<number>[] = []
    for (const statePartition of this.#serving()) {
      counts.push(statePartition.expireEarly({ fraction: 1 - EARLY_EXPIRY_FILL.to / fill, usedBeforeMs }))
      await nextTurn(env.timers)
    }
    if ((await Promise.all(counts)).every((count) => count === 0)) this.#futileExpiryMs = env.clock.monotonicMs()
  }

  /** A burst of new ids can reach the limit between two periodic rounds of expiry. */
  #shouldMakeRoom(statePartition: TransactionPartition, id: string): boolean {
    const sinceMs = this.#options.env.clock.monotonicMs() - this.#futileExpiryMs
    return sinceMs >= FUTILE_EXPIRY_INTERVAL_MS && statePartition.lacksRoomFor(id)
  }

  /** Starts following a partition of `__transaction_state` that now has a replica on this node. */
  addPartition(partition: number, log: ReplicatedLog): void {
    this.#router.add(partition, log)
  }

  removePartition(partition: number): void {
    this.#router.remove(partition)
  }

  /** The partition of `__transaction_state` that holds the id. Creates the topic if it is missing. */
  findCoordinator(transactionalId: string): Promise<CoordinatorLookup> {
    return this.#router.find(transactionalId)
  }

  join(join: AddPartitionToTxn): Promise<AddPartitionToTxnResult> {
    return this.#joins.join(join)
  }

  async init(id: string, request: InitProducerIdCommand): Promise<TransitionResult> {
    const { timeoutMs } = request
    const max = this.#options.configs()['transaction.max.timeout.ms']
    if (timeoutMs > max) {
      const fields = { transactionalId: id, timeoutMs }
      this.#bounds.refused('a transaction timeout', 'transaction.max.timeout.ms', max, fields)
    }
    if (timeoutMs > max || timeoutMs <= 0) return { errorCode: ErrorCode.INVALID_TRANSACTION_TIMEOUT }
    const { coordinatorPartition: statePartition, errorCode } = this.#route(id)
    if (statePartition === undefined) return { errorCode }
    if (this.#shouldMakeRoom(statePartition, id)) await this.expireIfNearLimit()
    return statePartition.init(id, request)
  }

  /** `connectedAtMs` is when the client's connection was accepted. */
  async add(id: string, request: AddPartitionsCommand, connectedAtMs: number): Promise<TransitionResult> {
    const { coordinatorPartition: statePartition, errorCode } = this.#route(id)
    return statePartition?.add(id, request, connectedAtMs) ?? { errorCode }
  }

  async verify(id: string, request: ProducerInPartition): Promise<TransitionResult> {
    const { coordinatorPartition: statePartition, errorCode } = this.#route(id)
    return statePartition?.verify(id, request) ?? { errorCode }
  }

  async end(id: string, request: EndTxnCommand, connectedAtMs: number): Promise<EndTransactionResult> {
    const { coordinatorPartition: statePartition, errorCode } = this.#route(id)
    return statePartition?.end(id, request, connectedAtMs) ?? { errorCode }
  }

  async describe(id: string): Promise<TransactionMetadata | ErrorCode> {
    const { coordinatorPartition: statePartition, errorCode } = this.#route(id)
    if (statePartition === undefined) return errorCode
    const error = (await statePartition.confirm()) || statePartition.unavailable
    if (error !== ErrorCode.NONE) return error
    return statePartition.describe(id) ?? ErrorCode.TRANSACTIONAL_ID_NOT_FOUND
  }

  /**
   * Lists the ids that this node coordinates. Returns an error if a partition is loading or has just moved, as the list
   * would be incomplete.
   */
  async list(): Promise<TransactionRow[] | ErrorCode> {
    const led = [...this.#router.all()].filter(({ unavailable }) => unavailable !== ErrorCode.NOT_COORDINATOR)
    const confirmed = await Promise.all(led.map((statePartition) => statePartition.confirm()))
    const errors = [...confirmed, ...led.map(({ unavailable }) => unavailable)]
    // Admin clients retry ListTransactions on this error only.
    if (errors.some((error) => error !== ErrorCode.NONE)) return ErrorCode.COORDINATOR_LOAD_IN_PROGRESS
    return led.flatMap((statePartition) => [...statePartition.rows()])
  }

  /**
   * Aborts a producer's open transaction in a partition, on an operator's request. If a coordinator holds it, that
   * coordinator aborts the whole transaction and fences the producer, unless a commit is already decided
   * (INVALID_TXN_STATE). Only an orphan gets a marker directly, and only on the partition's leader.
   */
  async abort(open: ProducerInPartition): Promise<ErrorCode> {
    const { cluster } = this.#options
    const located = cluster.locate(open.topic, open.partition)
    const participant = located && cluster.participant(located.topicId, open.partition)
    // Look up the transaction before asking the coordinators, so that their answer can't be applied to a later
    // transaction of this producer.
    const transaction = participant?.transactions
      .unendedTransactions()
      .find(({ producerId }) => producerId === open.producerId)
    const [verdict] = await this.#inquiries.ask([open], true)
    if (verdict === ErrorCode.NONE || verdict === ErrorCode.INVALID_TXN_STATE) return verdict
    if (verdict === undefined || !isOrphanTransactionCode(verdict)) return ErrorCode.REQUEST_TIMED_OUT
    if (transaction?.producerEpoch === open.producerEpoch && participant?.isReadOnly === false) {
      return this.#orphans.abort(participant, transaction)
    }
    const hasOtherEpoch = transaction !== undefined && transaction.producerEpoch !== open.producerEpoch
    if (hasOtherEpoch || verdict === ErrorCode.INVALID_PRODUCER_EPOCH) {
      return ErrorCode.INVALID_PRODUCER_EPOCH
    }
    if (located === undefined) return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    return participant?.isLeader === true ? ErrorCode.INVALID_TXN_STATE : ErrorCode.NOT_LEADER_OR_FOLLOWER
  }

  /** Takes a cut for a backup or a cluster link (law R13 in docs/laws.md). Calls must not overlap. */
  takeCut(): Promise<CutResult> {
    return this.#cuts.take()
  }

  /**
   * Makes every node look for orphaned transactions now. Call it after an operator has accepted a data loss, before a
   * producer's next commit marker commits an orphan's records too.
   */
  checkOrphans(): void {
    const { cluster } = this.#options
    // A node that can't be reached finds its orphans with its periodic scan.
    for (const node of cluster.nodes()) void this.#sendOrphanCheck(node, cluster.nodeId)
  }

  /** Like `checkOrphans`, but only for the partitions that this node leads. */
  checkLocalOrphans(): void {
    this.#orphans.checkNow()
  }

  #route(id: string): CoordinatorRoute<TransactionPartition> {
    if (isValidTransactionalId(id)) return this.#router.route(id)
    return { coordinatorPartition: undefined, errorCode: ErrorCode.INVALID_REQUEST }
  }

  #serving(): TransactionPartition[] {
    return [...this.#router.all()].filter(({ unavailable }) => unavailable === ErrorCode.NONE)
  }
}
