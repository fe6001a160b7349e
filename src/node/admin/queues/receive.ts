// Serves one receive: an HTTP request for records of a share group. It joins the group, and tries to acquire records at
// one leader after another. If there are none, it waits behind the node's earlier callers until a leader announces new
// ones. It then reads the acquired records and responds.
//
// Nothing is locked while the caller waits. A record may miss the response because the caller has gone, it does not
// fit, or the read failed. Its lock is then undone without counting a delivery attempt.

import type { NodeId } from '#foundation/base/brand.ts'
import { messageOfError } from '#foundation/base/error-text.ts'
import type { Cluster, ConnectionPoolKey } from '#clients/client/cluster.ts'
import { readRecordsAt, type RecordAtOffset } from '#clients/client/consumer/records-at.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import type { Limiter } from '#foundation/env/limiter.ts'
import type { NetAddress } from '#foundation/env/network.ts'
import { Deadline } from '#foundation/env/retry.ts'
import { errorMessage } from '#foundation/protocol/error-codes.ts'
import { AcknowledgeType } from '#foundation/protocol/messages/share-acknowledge.ts'
import { contentBytes } from '#foundation/records/content-bytes.ts'
import { idempotencyKeyOf } from '#foundation/records/idempotency-key.ts'
import type { AcquireResponse, ReceiptRpc } from '#kafka/share/receipts/receipt-rpc.ts'
import { type RecordJson, recordJson } from '../api/record-json.ts'
import { ApiError } from '../errors.ts'
import type { AcknowledgedReceipt } from './acknowledge.ts'
import { RECEIVE_BYTES_MAX } from './limits.ts'
import type { Requester } from '#foundation/security/acls/authorizer.ts'
import { encodeRequester } from '#foundation/security/acls/relayed-requester.ts'
import { isRequestFailure } from '#clients/client/client-error.ts'
import { clusterOnBehalfOf } from '../api/caller-cluster.ts'
import type { QueueMembership } from './queue-membership.ts'
import { encodeReceipt, newHolder } from './receipt.ts'

export interface ReceiveRequest {
  readonly groupId: string
  readonly topic: string
  readonly limit: number
  readonly waitMs: number
  /** Must be aborted when the caller has gone, and otherwise once the response is sent. */
  readonly signal: AbortSignal
  /** Called before each acquisition. It throws if the caller may no longer receive. */
  readonly admit: () => void
  /** The brokers authorize the reading of the records with its ACLs. Absent only in tests. */
  readonly requester?: Requester | undefined
}

export interface ReceivedRecord extends RecordJson {
  /** The token with which the caller acknowledges the record. */
  readonly receipt: string
  readonly deliveryCount: number
  readonly idempotencyKey: string
}

export interface ReceiveResult {
  readonly records: readonly ReceivedRecord[]
  /** The size of the records' keys, values and headers. */
  readonly bytes: number
  /** Why some partitions or records could not be delivered. */
  readonly warnings: readonly string[]
}

export interface ReceiveServices {
  readonly cluster: Cluster
  /** The set of connections on which records are read. */
  readonly lane: ConnectionPoolKey
  readonly controller: Pick<MetadataView, 'image'>
  readonly leaders: ReceiptRpc
  readonly addressOf: (nodeId: number) => NetAddress | undefined
  /** Limits the concurrent reads from one leader, each of which holds a fetch response and a decompressed batch. */
  readonly readsAt: (leader: NodeId) => Limiter
  /** Reserves memory for a record of the response, until the exchange is over. */
  readonly reserve: (bytes: number) => boolean
}

interface Acquired {
  readonly leader: NodeId
  /** A random id that owns the locks in place of a member id. */
  readonly holder: string
  readonly partitions: AcquireResponse['acquired']
}

/** Leaders announce new records. Polling covers lost announcements and new leaders. */
const POLL_MS = 1_000
const POLL_AFTER_PROBLEM_MS = 200
const WARNINGS_MAX = 10
/** The memory that a header takes in a response, even if it is empty. */
const HEADER_OVERHEAD_BYTES = 32

export class Receive {
  readonly #services: ReceiveServices
  readonly #membership: QueueMembership
  readonly #request: ReceiveRequest
  readonly #records: ReceivedRecord[] = []
  #bytes = 0
  #heldBytes = 0
  /** The partitions that delivered nothing in the latest round, and why. */
  readonly #problems = new Map<number, string>()
  readonly #unreadable: string[] = []
  #partitionCount = 0
  #hasFailedRead = false

  constructor(services: ReceiveServices, membership: QueueMembership, request: ReceiveRequest) {
    this.#services = services
    this.#membership = membership
    this.#request = request
  }

  /** Throws ApiError if no partition is available, and the errors of `QueueMembership.join`. */
  async run(): Promise<ReceiveResult> {
    const { signal, waitMs, topic } = this.#request
    const deadline = new Deadline(this.#services.cluster.env.clock, waitMs)
    let acquired = await this.#acquire()
    for (;;) {
      if (acquired !== undefined) await this.#deliver(acquired)
      // If the acquired records have all left the log, others may follow them, so the queue is not known to be empty.
      const isUndecided = acquired !== undefined && this.#problems.size === 0
      // Also respond after releasing an unreadable record, or this receive would use up all of its attempts.
      if (this.#records.length + this.#unreadable.length > 0 || signal.aborted || (deadline.isExpired && !isUndecided))
        break
      acquired = await (isUndecided
        ? this.#acquire()
        : this.#membership.inLine(deadline, signal, () => this.#poll(deadline)))
    }
    const problems = Array.from(this.#problems, ([partition, problem]) => `${topic}-${partition}: ${problem}`)
    const isUnavailable = this.#hasFailedRead || this.#problems.size === this.#partitionCount
    if (this.#records.length === 0 && problems.length > 0 && isUnavailable) {
      throw new ApiError('NOT_READY', `no record can be received now; ${problems[0]}`)
    }
    const warnings = [...this.#unreadable, ...problems].slice(0, WARNINGS_MAX)
    return { records: this.#records, bytes: this.#bytes, warnings }
  }

  async #poll(deadline: Deadline): Promise<Acquired | undefined> {
    const membership = this.#membership
    const { signal } = this.#request
    // Undoing an acquisition makes its records available again, so a read that keeps failing would otherwise spin.
    if (this.#hasFailedRead)
      await membership.wait(() => false, Math.min(POLL_AFTER_PROBLEM_MS, deadline.leftMs), signal)
    while (!deadline.isExpired && !signal.aborted) {
      const { announcements } = membership
      const acquired = await this.#acquire()
      if (acquired !== undefined) return acquired
      const pollMs = this.#problems.size > 0 ? POLL_AFTER_PROBLEM_MS : POLL_MS
      await membership.wait(() => membership.announcements > announcements, Math.min(pollMs, deadline.leftMs), signal)
    }
    return undefined
  }

  /**
   * Stops at the first leader that has records, so that a record on its last delivery attempt is alone in its response.
   */
  async #acquire(): Promise<Acquired | undefined> {
    const { cluster, controller, leaders } = this.#services
    const { signal, admit, limit } = this.#request
    const { groupId, topicId } = this.#membership.queue
    await this.#membership.join()
    this.#problems.clear()
    this.#hasFailedRead = false
    for (const [leader, partitions] of this.#partitionsByLeader()) {
      if (signal.aborted) return undefined
      admit()
      if (leader === undefined) {
        for (const partition of partitions) this.#problems.set(partition, 'it has no leader')
        continue
      }
      const holder = newHolder(cluster.env.random)
      const response = await leaders.acquire(leader, {
        groupId,
        topicId,
        partitions,
        holder,
        membership: this.#membership.id,
        maxRecords: limit,
        maxBytes: RECEIVE_BYTES_MAX,
        // The leader's copy of the group's configs may lag.
        startsAtEarliest:
          (controller.image.groupConfigs.get(groupId)?.get('share.auto.offset.reset') ?? 'earliest') === 'earliest',
      })
      if (response === undefined) {
        void this.#undo({ leader, holder }, new Map(partitions.map((partition) => [partition, 0])))
        for (const partition of partitions) this.#problems.set(partition, `its leader, node ${leader}, did not respond`)
        continue
      }
      for (const failure of response.unavailable) {
        this.#problems.set(failure.partition, failure.errorMessage ?? errorMessage(failure.errorCode))
      }
      if (response.acquired.length > 0) return { leader, holder, partitions: response.acquired }
    }
    return undefined
  }

  #partitionsByLeader(): Map<NodeId | undefined, number[]> {
    const { controller, leaders } = this.#services
    const { topicId, topic } = this.#membership.queue
    const count = controller.image.topicsById.get(topicId)?.partitions.length
    if (count === undefined) throw new ApiError('UNKNOWN_TOPIC_OR_PARTITION', `topic ${topic} was deleted`)
    this.#partitionCount = count
    const first = this.#membership.turn++
    const rotated = Array.from({ length: count }, (_, i) => (first + i) % count)
    return Map.groupBy(rotated, (partition) => leaders.leaderOf({ topicId, partition }))
  }

  async #deliver(acquired: Acquired): Promise<void> {
    const { leaders, readsAt } = this.#services
    const { signal, groupId } = this.#request
    const { leader, partitions } = acquired
    const all = new Map(partitions.map(({ partition, spans }) => [partition, spans[0]!.firstOffset]))
    const unsent = new Map(all)
    const skipped: AcknowledgedReceipt[] = []
    await readsAt(leader).within(() => this.#read(acquired, unsent, skipped))
    if (skipped.length > 0) {
      const records = skipped.map((record) => ({ ...record, error: '', result: '', isUnattempted: false }))
      const response = await leaders.acknowledge(leader, { groupId, records })
      if (response === undefined)
        this.#problems.set(skipped[0]!.partition, `its leader, node ${leader}, did not respond`)
    }
    if (unsent.size > 0) await this.#undo(acquired, unsent)
    if (!signal.aborted) return
    this.#records.length = this.#bytes = 0
    await this.#undo(acquired, all)
  }

  /**
   * Adds records to the response until it is full. `unsent` is left with the first offset of each partition that was
   * not reached.
   */
  async #read(acquired: Acquired, unsent: Map<number, number>, skipped: AcknowledgedReceipt[]): Promise<void> {
    const { lane, addressOf } = this.#services
    const { requester } = this.#request
    const shared = this.#services.cluster
    const cluster = requester === undefined ? shared : clusterOnBehalfOf(shared, encodeRequester(requester))
    const { topic, topicId } = this.#membership.queue
    const { leader, holder } = acquired
    for (const { partition, leaderEpoch, bytes: fetchBytes, spans } of acquired.partitions) {
      const node = addressOf(leader)
      if (this.#request.signal.aborted) return
      if (node === undefined) return this.#failRead(partition, `its leader, node ${leader}, is down`)
      const counts = new Map<number, number>()
      for (const { firstOffset, lastOffset, deliveryCount } of spans) {
        for (let offset = firstOffset; offset <= lastOffset; offset++) counts.set(offset, deliveryCount)
      }
      const source = { topic, topicId, partition, node, leaderEpoch, lane, fetchBytes }
      try {
        for await (const read of readRecordsAt(cluster, source, [...counts.keys()])) {
          const { offset } = read
          const lock = { topicId, partition, offset, leaderEpoch, holder }
          if (read.kind !== 'found') skipped.push({ ...lock, type: this.#skip(partition, read) })
          else if (!this.#add(partition, read, { receipt: encodeReceipt(lock), deliveryCount: counts.get(offset)! }))
            return
          unsent.set(partition, offset + 1)
        }
        unsent.delete(partition)
      } catch (error) {
        if (!isRequestFailure(error)) throw error
        this.#failRead(partition, messageOfError(error))
      }
    }
  }

  /** Returns false if the record does not fit into the response. */
  #add(
    partition: number,
    { record, compression }: RecordAtOffset & { readonly kind: 'found' },
    delivery: Pick<ReceivedRecord, 'receipt' | 'deliveryCount'>,
  ): boolean {
    const bytes = contentBytes(record)
    const heldBytes = bytes + record.headers.length * HEADER_OVERHEAD_BYTES
    const isFirst = this.#records.length === 0
    if (!isFirst && this.#heldBytes + heldBytes > RECEIVE_BYTES_MAX) return false
    if (!this.#services.reserve(heldBytes)) {
      if (isFirst) this.#failRead(partition, 'too many large responses are being sent')
      return false
    }
    this.#bytes += bytes
    this.#heldBytes += heldBytes
    const idempotencyKey = idempotencyKeyOf(partition, record)
    this.#records.push({ ...delivery, idempotencyKey, ...recordJson({ ...record, partition, compression }) })
    return true
  }

  /**
   * Returns the acknowledge type for an offset without a readable record. As in a Kafka client, an unreadable one uses
   * up an attempt.
   */
  #skip(partition: number, read: RecordAtOffset): number {
    if (read.kind !== 'unreadable') return AcknowledgeType.GAP
    if (this.#unreadable.length < WARNINGS_MAX) {
      this.#unreadable.push(`${this.#request.topic}-${partition}: offset ${read.offset} was released: ${read.problem}`)
    }
    return AcknowledgeType.RELEASE
  }

  #failRead(partition: number, problem: string): void {
    this.#hasFailedRead = true
    this.#problems.set(partition, problem)
  }

  /** If the leader can't be reached, the locks expire. */
  async #undo({ leader, holder }: Omit<Acquired, 'partitions'>, from: ReadonlyMap<number, number>): Promise<void> {
    const { groupId, topicId } = this.#membership.queue
    const partitions = Array.from(from, ([partition, fromOffset]) => ({ partition, fromOffset }))
    await this.#services.leaders.undoAcquire(leader, { groupId, topicId, holder, partitions })
  }
}
