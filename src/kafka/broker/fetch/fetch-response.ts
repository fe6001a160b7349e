// Builds a Fetch response from the entries that were read.

import { assert } from '#foundation/base/assert.ts'
import type { PartitionFetchResult } from '#kafka/partition/fetch.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { ResponseInputOf } from '#foundation/protocol/message.ts'
import type { fetch } from '#foundation/protocol/messages/fetch.ts'
import { HTTP_RECEIVER_CLIENT_ID } from '#foundation/protocol/share-state-port.ts'
import { isRelayed } from '#foundation/security/acls/authorizer.ts'
import { isNodePrincipal } from '#foundation/security/identity/principal.ts'
import { INLINE_BYTES_MAX } from '#foundation/protocol/writer.ts'
import { countDataRecords } from '#foundation/records/count-records.ts'
import type { Partition } from '#kafka/partition/partition.ts'
import type { LogReadResult } from '#log/storage/store.ts'
import type { ClusterView } from '../cluster-view.ts'
import type { RequestContext } from '../handler.ts'
import { LeaderHints } from '../handlers/leader-hints.ts'
import type { Services } from '../services.ts'
import type { TrafficMeter } from '../traffic/traffic-meter.ts'
import type { FetchEntry } from './fetch-entry.ts'

export type FetchResponse = ResponseInputOf<typeof fetch> & {
  /** Returns the buffers that hold the records to their pool. */
  readonly release?: (() => void) | undefined
  readonly bufferBytes?: number
}
type PartitionData = FetchResponse['responses'][number]['partitions'][number]

const STORAGE_ERROR_SINCE = 6
const PREFERRED_REPLICA_SINCE = 11
const DIVERGING_EPOCH_SINCE = 12
/** KIP-951. */
const CURRENT_LEADER_SINCE = 16
/** Upper estimates of the encoded size, excluding records and topic names. */
const HEADER_BYTES = 32
const PARTITION_BYTES = 44
const NONE: readonly never[] = []

export class FetchResponseBuilder {
  readonly #cluster: ClusterView
  readonly #traffic: TrafficMeter
  readonly #context: RequestContext
  readonly #readCommitted: boolean
  readonly #topics: { topic: string; topicId: string; partitions: PartitionData[] }[] = []
  #releases: (() => void)[] | undefined
  #bufferBytes = HEADER_BYTES
  #leaders: LeaderHints | undefined
  #trafficSlot: number | undefined
  #hasRecords = false
  /**
   * True if a partition has readable records that the response lacks. If the response then had no records at all, some
   * clients would conclude that compaction has removed them, and skip them (law R15.7 in docs/laws.md).
   */
  #withholdsRecords = false

  constructor(
    { cluster, traffic }: Pick<Services, 'cluster' | 'traffic'>,
    context: RequestContext,
    readCommitted: boolean,
  ) {
    this.#cluster = cluster
    this.#traffic = traffic
    this.#context = context
    this.#readCommitted = readCommitted
  }

  add(entry: FetchEntry, answer: PartitionFetchResult): void {
    const { topic, topicId, partition } = entry
    const { records } = answer
    if (records !== undefined && partition !== undefined) {
      if (records.bytes > 0) this.#countTraffic(partition, records)
      if (records.bytes > 0 && !partition.isClosed && entry.fetchOffset === partition.log.logStart)
        partition.activity?.onReadFromStart(partition, this.#context.clientId ?? '')
      if (records.release !== undefined) (this.#releases ??= []).push(records.release)
      for (const { length } of records.chunks) if (length < INLINE_BYTES_MAX) this.#bufferBytes += length
    }
    if (records !== undefined && records.bytes > 0) this.#hasRecords = true
    else if (!this.#hasRecords) this.#withholdsRecords ||= entry.withholdsRecords(answer, this.#readCommitted)
    const data = this.#partitionData(entry, answer)
    this.#bufferBytes += PARTITION_BYTES
    const last = this.#topics.at(-1)
    if (last?.topic === topic && last.topicId === topicId) last.partitions.push(data)
    else {
      this.#topics.push({ topic, topicId, partitions: [data] })
      this.#bufferBytes += HEADER_BYTES + topic.length
    }
  }

  build({ sessionId, throttleTimeMs }: { readonly sessionId: number; readonly throttleTimeMs: number }): FetchResponse {
    assert(this.#hasRecords || !this.#withholdsRecords, 'a Fetch response without records hides no record (law R15.7)')
    const releases = this.#releases
    const leaders = this.#context.version >= CURRENT_LEADER_SINCE ? this.#leaders : undefined
    return {
      errorCode: ErrorCode.NONE,
      sessionId,
      throttleTimeMs,
      responses: this.#topics,
      nodeEndpoints: leaders?.endpoints ?? NONE,
      bufferBytes: this.#bufferBytes,
      release: releases && (() => releases.forEach((release) => release())),
    }
  }

  #countTraffic(partition: Partition, { chunks, bytes }: LogReadResult): void {
    let records = 0
    // An HTTP receiver consumes from a share group over HTTP. A node fetches a whole batch for each receiver, which may
    // get only one record. Those records count when they are acquired.
    const isFromNode = isNodePrincipal(this.#context.principal) || isRelayed(this.#context)
    const isForReceiver = isFromNode && this.#context.clientId === HTTP_RECEIVER_CLIENT_ID
    if (!isForReceiver) for (const chunk of chunks) records += countDataRecords(chunk)
    partition.traffic.fetchedBytes += bytes
    this.#trafficSlot ??= this.#traffic.currentSlot()
    this.#traffic.countFetched(partition, bytes, records, this.#context, this.#trafficSlot)
  }

  #partitionData(entry: FetchEntry, answer: PartitionFetchResult): PartitionData {
    const { version } = this.#context
    const isUnknownError = version < STORAGE_ERROR_SINCE && answer.error === ErrorCode.KAFKA_STORAGE_ERROR
    const errorCode = isUnknownError ? ErrorCode.NOT_LEADER_OR_FOLLOWER : answer.error
    const data: PartitionData = {
      partitionIndex: entry.index,
      errorCode,
      highWatermark: answer.highWatermark,
      lastStableOffset: answer.lastStableOffset,
      logStartOffset: answer.logStart,
      abortedTransactions: this.#readCommitted ? (answer.aborted ?? NONE) : null,
      records: answer.records?.chunks ?? NONE,
    }
    if (answer.diverging !== undefined && version >= DIVERGING_EPOCH_SINCE) {
      return { ...data, divergingEpoch: answer.diverging }
    }
    if (errorCode !== ErrorCode.NONE) return this.#withLeader(entry, data)
    if (answer.preferredReplica === undefined) return data
    return { ...data, preferredReadReplica: answer.preferredReplica }
  }

  #withLeader(entry: FetchEntry, data: PartitionData): PartitionData {
    const context = this.#context
    const leaders = (this.#leaders ??= new LeaderHints(this.#cluster, context))
    const isRedirect = data.errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER
    if (context.version < CURRENT_LEADER_SINCE) {
      // A client is misrouted if it has ignored redirects to another node for seconds.
      if (!isRedirect || !context.isMisrouted() || context.version < PREFERRED_REPLICA_SINCE) return data
      // Name the leader as the preferred read replica. After leader changes, librdkafka may take this follower for its
      // preferred replica, and would keep fetching from it for five minutes unless given another.
      return { ...data, preferredReadReplica: leaders.findOther(entry).leaderId }
    }
    if (isRedirect) return { ...data, currentLeader: leaders.findOther(entry) }
    // For FENCED_LEADER_EPOCH the leader hint may name this node, because it may still be the leader in a newer epoch.
    if (data.errorCode !== ErrorCode.FENCED_LEADER_EPOCH) return data
    return { ...data, currentLeader: leaders.find(entry) }
  }
}
