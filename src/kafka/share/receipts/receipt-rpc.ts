// The RPCs with which a node acquires and acknowledges records for its HTTP callers at a partition's leader (decision
// 0113).
//
// The RPCs carry offsets and never records, and none is a long poll, because they share a connection with heartbeats.
// Calls to this node itself bypass the network.

import type { NodeId } from '#foundation/base/brand.ts'
import { Limiter } from '#foundation/env/limiter.ts'
import { defineRpc, type RpcDefinition, type RpcRequestOf, type RpcResponseOf } from '#log/peers/define-rpc.ts'
import { emptyBody, structBody } from '#log/peers/rpc-bodies.ts'
import {
  array,
  bool,
  field,
  int8,
  int16,
  int32,
  int64,
  nullable,
  string,
  struct,
  uuid,
} from '#foundation/protocol/schema.ts'
import type { ShareTopicPartition } from '#foundation/protocol/share-state-port.ts'
import type { ShareCluster } from '../ports.ts'

/** In these RPCs, a queue is one topic as one share group reads it. */
const QUEUE_FIELDS = [field('groupId', string), field('topicId', uuid)] as const
const STATUS_FIELDS = [field('errorCode', int16), field('errorMessage', nullable(string))] as const

export const ACQUIRE_RPC = defineRpc({
  name: 'SHARE_RECEIPTS',
  kind: 0,
  request: structBody('AcquireRequest', [
    ...QUEUE_FIELDS,
    // In the order in which they are tried.
    field('partitions', array(int32)),
    field('holder', string),
    // Changes whenever the calling node has joined the group again, because the offsets may have been reset in between.
    field('membership', string),
    field('maxRecords', int32),
    field('maxBytes', int32),
    // Overrides `share.auto.offset.reset` for a partition that has no start offset yet.
    field('startsAtEarliest', bool),
  ]),
  response: structBody('AcquireResponse', [
    field(
      'acquired',
      array(
        struct([
          field('partition', int32),
          field('leaderEpoch', int32),
          // The size of the record batches that hold the records.
          field('bytes', int32),
          field(
            'spans',
            array(struct([field('firstOffset', int64), field('lastOffset', int64), field('deliveryCount', int32)])),
          ),
        ]),
      ),
    ),
    field('unavailable', array(struct([field('partition', int32), ...STATUS_FIELDS]))),
  ]),
})

export const ACKNOWLEDGE_RPC = defineRpc({
  name: 'SHARE_RECEIPTS',
  kind: 1,
  request: structBody('AcknowledgeRequest', [
    field('groupId', string),
    field(
      'records',
      array(
        struct([
          field('topicId', uuid),
          field('partition', int32),
          field('offset', int64),
          field('leaderEpoch', int32),
          field('holder', string),
          field('type', int8),
          // `error` says why the record failed, and `isUnattempted` releases it without counting the delivery.
          field('error', string, { tag: 0 }),
          field('isUnattempted', bool, { tag: 1 }),
          // Only in a queue with results.
          field('result', string, { tag: 2 }),
        ]),
      ),
    ),
  ]),
  // For each record: NONE, INVALID_RECORD_STATE if it is not held, NOT_LEADER_OR_FOLLOWER, or REQUEST_TIMED_OUT if the
  // outcome is unknown.
  response: structBody('AcknowledgeResponse', [field('results', array(struct(STATUS_FIELDS)))]),
})

/** Undoes the acquisition of records that were never sent to the caller: the holder's locks from `fromOffset` on. */
export const UNDO_ACQUIRE_RPC = defineRpc({
  name: 'SHARE_RECEIPTS',
  kind: 2,
  request: structBody('UndoAcquireRequest', [
    ...QUEUE_FIELDS,
    field('holder', string),
    field('partitions', array(struct([field('partition', int32), field('fromOffset', int64)]))),
  ]),
  response: emptyBody,
})

/** Tells a node whose last acquisition got nothing that records are available. It is only a hint. */
export const RECORDS_AVAILABLE_RPC = defineRpc({
  name: 'SHARE_RECEIPTS',
  kind: 3,
  request: structBody('RecordsAvailableRequest', QUEUE_FIELDS),
  response: emptyBody,
})

export type AcquireRequest = RpcRequestOf<typeof ACQUIRE_RPC>
export type AcquireResponse = RpcResponseOf<typeof ACQUIRE_RPC>
export type AcknowledgeRequest = RpcRequestOf<typeof ACKNOWLEDGE_RPC>
export type AcknowledgeResponse = RpcResponseOf<typeof ACKNOWLEDGE_RPC>
export type UndoAcquireRequest = RpcRequestOf<typeof UNDO_ACQUIRE_RPC>
export type QueueId = RpcRequestOf<typeof RECORDS_AVAILABLE_RPC>

export interface ReceiptLockService {
  acquire(request: AcquireRequest, from: NodeId): Promise<AcquireResponse>
  acknowledge(request: AcknowledgeRequest): Promise<AcknowledgeResponse>
  undoAcquire(request: UndoAcquireRequest): null
}

const CALL_TIMEOUT_MS = 3_000
const ACKNOWLEDGE_TIMEOUT_MS = 15_000
/** A quarter of the calls that a node handles for one peer, so that HTTP callers can't crowd out the others. */
const CALLS_PER_NODE_MAX = 64

/** Each call resolves with undefined if its outcome is unknown. */
export class ReceiptRpc {
  onRecordsAvailable: ((queue: QueueId) => void) | undefined
  readonly #cluster: ShareCluster
  readonly #locks: ReceiptLockService
  readonly #limiters = new Map<NodeId, Limiter>()

  constructor(cluster: ShareCluster, locks: ReceiptLockService) {
    this.#cluster = cluster
    this.#locks = locks
    ACQUIRE_RPC.serve(cluster.calls, (request, from) => locks.acquire(request, from))
    ACKNOWLEDGE_RPC.serve(cluster.calls, (request) => locks.acknowledge(request))
    UNDO_ACQUIRE_RPC.serve(cluster.calls, (request) => locks.undoAcquire(request))
    RECORDS_AVAILABLE_RPC.serve(cluster.calls, (queue) => this.#recordsAvailable(queue))
  }

  /** Undefined unless this node reaches the leader. */
  leaderOf(partition: ShareTopicPartition): NodeId | undefined {
    const leader = this.#cluster.leaderOf(partition)
    return leader !== undefined && this.#cluster.isUp(leader) ? leader : undefined
  }

  acquire(node: NodeId, request: AcquireRequest): Promise<AcquireResponse | undefined> {
    return this.#call(ACQUIRE_RPC, node, request, () => this.#locks.acquire(request, node))
  }

  acknowledge(node: NodeId, request: AcknowledgeRequest): Promise<AcknowledgeResponse | undefined> {
    return this.#call(ACKNOWLEDGE_RPC, node, request, () => this.#locks.acknowledge(request), ACKNOWLEDGE_TIMEOUT_MS)
  }

  undoAcquire(node: NodeId, request: UndoAcquireRequest): Promise<null | undefined> {
    return this.#call(UNDO_ACQUIRE_RPC, node, request, () => this.#locks.undoAcquire(request))
  }

  announceRecords(node: NodeId, queue: QueueId): void {
    void this.#call(RECORDS_AVAILABLE_RPC, node, queue, () => this.#recordsAvailable(queue))
  }

  #recordsAvailable(queue: QueueId): null {
    this.onRecordsAvailable?.(queue)
    return null
  }

  async #call<Request, Response>(
    rpc: RpcDefinition<Request, Response>,
    node: NodeId,
    request: Request,
    serveHere: () => Response | Promise<Response>,
    timeoutMs = CALL_TIMEOUT_MS,
  ): Promise<Response | undefined> {
    const { calls, nodeId } = this.#cluster
    if (node === nodeId || calls === undefined) return serveHere()
    return this.#limiters
      .getOrInsertComputed(node, () => new Limiter(CALLS_PER_NODE_MAX))
      .within(() => rpc.tryCall(calls, node, request, timeoutMs))
  }
}
