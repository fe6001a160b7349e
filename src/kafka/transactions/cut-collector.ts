// Takes a cut (law R13 in docs/laws.md). A backup or a cluster link copies partitions independently, so it may have a
// transaction's commit marker in one partition and not in another. A cut tells a restore or a failover which
// transactions to keep. It contains the commits that were decided below its positions.
//
// The first round of RPCs collects the positions. Each coordinator also begins a hold: it delays the commit markers of
// later decisions, so that no transaction in the cut can have read the output of one outside it. The second round ends
// the holds, confirms that none had expired, and waits for the markers of all commits in the cut. The cut is then
// closed, and may be used.

import { assert } from '#foundation/base/assert.ts'
import type { NodeId } from '#foundation/base/brand.ts'
import { Condition } from '#foundation/env/condition.ts'
import type { Env } from '#foundation/env/env.ts'
import { ErrorCode, errorName } from '#foundation/protocol/error-codes.ts'
import type { Cut, CutPosition } from '#foundation/records/cut.ts'
import { type CutHolds, HOLD_MS_MAX } from './cut-holds.ts'
import type { MarkerTarget } from './marker-sender.ts'
import type { BatchedRpcs, BatchedRpcSender } from './rpc/batched-rpc.ts'
import {
  CLOSE_CUT_RPC,
  type CloseCutRequest,
  type CloseCutResult,
  HOLD_RPC,
  type HoldRequest,
  type HoldResult,
} from './rpc/messages.ts'
import type { TransactionCluster } from './transaction-cluster.ts'
import type { TransactionMetrics } from './transaction-metrics.ts'

export type CutResult =
  | { readonly kind: 'closed'; readonly cut: Cut }
  | { readonly kind: 'failed' | 'expired'; readonly reason: string }
  /** A committed transaction still lacks its marker in this partition. */
  | { readonly kind: 'unmarked'; readonly waitsFor: MarkerTarget }

export interface CutCollectorOptions {
  readonly env: Pick<Env, 'clock' | 'timers'>
  readonly cluster: Pick<
    TransactionCluster,
    'clusterId' | 'caughtUp' | 'stateTopicId' | 'statePartitionCount' | 'coordinatorOf'
  >
  readonly rpcs: Pick<BatchedRpcs, 'open'>
  readonly holds: CutHolds
  readonly metrics: TransactionMetrics['cuts']
}

/**
 * A hold expires after this time, or later if the coordinators were slow in the last attempt. It normally ends sooner,
 * after one round trip.
 */
const HOLD_MS_MIN = 100
/**
 * An attempt starts at least this many hold limits after the previous one, so that callers can't keep the markers held.
 */
const HOLD_LIMITS_PER_ATTEMPT = 2.5

export class CutCollector {
  readonly #options: CutCollectorOptions
  readonly #hold: BatchedRpcSender<HoldRequest, HoldResult>
  readonly #closeCut: BatchedRpcSender<CloseCutRequest, CloseCutResult>
  readonly #closing = new Condition()
  #holdMs = HOLD_MS_MIN
  #nextAttemptMs = -Infinity
  #isClosed = false

  constructor(options: CutCollectorOptions) {
    const { rpcs, holds } = options
    this.#options = options
    this.#hold = rpcs.open(HOLD_RPC, (items) => items.map((item) => Promise.resolve(holds.begin(item))))
    this.#closeCut = rpcs.open(CLOSE_CUT_RPC, (items) => items.map((item) => holds.closeCut(item)))
  }

  close(): void {
    this.#isClosed = true
    this.#closing.wake()
  }

  /** Call again only after the result. */
  async take(): Promise<CutResult> {
    const { env, metrics } = this.#options
    const startedMs = env.clock.monotonicMs()
    let result = await this.#attempt()
    // The first attempt has measured how long the holds must last.
    if (result.kind === 'expired') result = await this.#attempt()
    if (result.kind === 'closed') metrics.seconds.observe((env.clock.monotonicMs() - startedMs) / 1000)
    else metrics.failures.add()
    return result
  }

  async #attempt(): Promise<CutResult> {
    const { env, cluster } = this.#options
    const waitMs = Math.ceil(this.#nextAttemptMs - env.clock.monotonicMs())
    if (waitMs > 0) await this.#closing.until(() => this.#isClosed, waitMs, env)
    this.#nextAttemptMs = env.clock.monotonicMs() + HOLD_LIMITS_PER_ATTEMPT * this.#holdMs
    if (!(await cluster.caughtUp())) return { kind: 'failed', reason: 'the controller does not respond' }
    const [clusterId, stateTopicId = null] = [cluster.clusterId(), cluster.stateTopicId()]
    const partitionsByNode = new Map<NodeId, number[]>()
    for (let partition = 0; partition < (cluster.statePartitionCount() ?? 0); partition++) {
      const node = cluster.coordinatorOf(partition)
      if (node === undefined) return { kind: 'failed', reason: `__transaction_state-${partition} has no leader` }
      partitionsByNode.getOrInsertComputed(node, () => []).push(partition)
    }
    const positions = await this.#closedPositions(partitionsByNode)
    return Array.isArray(positions) ? { kind: 'closed', cut: { clusterId, stateTopicId, positions } } : positions
  }

  async #closedPositions(partitionsByNode: ReadonlyMap<NodeId, number[]>): Promise<CutPosition[] | CutResult> {
    const { clock } = this.#options.env
    const [holdMs, startedMs] = [this.#holdMs, clock.monotonicMs()]
    this.#holdMs = HOLD_MS_MIN
    const held = await Promise.all(
      Array.from(partitionsByNode, async ([node, partitions]) => {
        const result = await this.#hold(node, { partitions, holdMs })
        return { ...result, node, partitions }
      }),
    )
    // If one coordinator refuses, give up. The holds of the others expire by themselves.
    const refused = held.find(({ errorCode }) => errorCode !== ErrorCode.NONE)
    if (refused !== undefined) return failureOf(refused.node, { errorCode: refused.errorCode, waitsFor: null })
    const neededMs = Math.ceil(3 * (clock.monotonicMs() - startedMs))
    this.#holdMs = Math.min(Math.max(HOLD_MS_MIN, neededMs), HOLD_MS_MAX)
    const closed = await Promise.all(
      held.map(({ node, holdId, positions }) => this.#closeCut(node, { holdId, positions })),
    )
    const failed = closed.findIndex(({ errorCode }) => errorCode !== ErrorCode.NONE)
    if (failed >= 0) return failureOf(held[failed]!.node, closed[failed]!)
    const all: CutPosition[] = []
    for (const { partitions, positions } of held) {
      assert(positions.length === partitions.length, 'a cut lacks the position of a partition (law R13.3)')
      for (const [i, partition] of partitions.entries()) all[partition] = positions[i]!
    }
    return all
  }
}

function failureOf(node: NodeId, { errorCode, waitsFor }: CloseCutResult): CutResult {
  if (waitsFor !== null) return { kind: 'unmarked', waitsFor }
  if (errorCode === ErrorCode.INVALID_TXN_STATE) {
    return { kind: 'expired', reason: `the transaction coordinators responded too slowly for the hold on node ${node}` }
  }
  const reason =
    errorCode === ErrorCode.TRANSACTION_COORDINATOR_FENCED
      ? `a partition refused a commit marker of node ${node}, because __transaction_state has lost data`
      : `the transaction coordinator on node ${node} is unavailable (${errorName(errorCode)})`
  return { kind: 'failed', reason }
}
