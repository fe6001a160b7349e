// ListOffsets: the earliest, latest, largest-timestamp and first-at-or-after offsets of partitions this node leads.

import { asOffset } from '#foundation/base/brand.ts'
import { LATEST_TIMESTAMP, type ListOffsetResult, MAX_TIMESTAMP } from '#kafka/partition/list-offsets.ts'
import type { Partition } from '#kafka/partition/partition.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { listOffsets } from '#foundation/protocol/messages/list-offsets.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import type { RequestContext } from '../handler.ts'
import { LoadWaits } from '../load-waits.ts'
import { BrokerHandler } from './broker-handler.ts'
import { findPartition } from './find-partition.ts'
import { withTimeout } from './with-timeout.ts'

type Request = RequestOf<typeof listOffsets>
type Response = ResponseInputOf<typeof listOffsets>
type TopicAsked = Request['topics'][number]
type PartitionAsked = TopicAsked['partitions'][number]
type PartitionAnswer = Response['topics'][number]['partitions'][number]
type Found = ListOffsetResult & { readonly lag?: number }

/** The first version with each special timestamp: -3 (KIP-734), -4 (KIP-405), -5 (KIP-1005), -6 (KIP-1023). */
const SPECIAL_SINCE: ReadonlyMap<number, number> = new Map([
  [-1, 0],
  [-2, 0],
  [-3, 7],
  [-4, 8],
  [-5, 9],
  [-6, 11],
])
const READ_COMMITTED = 1
const LEADER_EPOCH_SINCE = 4
/** Before v5 clients do not know OFFSET_NOT_AVAILABLE. */
const NOT_AVAILABLE_SINCE = 5
const STILL_LOADING: Found = {
  error: ErrorCode.OFFSET_NOT_AVAILABLE,
  offset: asOffset(-1),
  timestampMs: -1,
  leaderEpoch: -1,
}

export class ListOffsetsHandler extends BrokerHandler<Request, Response> {
  readonly notes = [
    'Each special timestamp of ListOffsets (such as earliest or latest) is supported from the API version that ' +
      'introduced it.',
    'For `read_committed` consumers the latest offset is the last stable offset. A partition that is still loading its ' +
      'transactions after 500 ms gets `OFFSET_NOT_AVAILABLE`.',
    'In a Chronik-specific tagged field (10000), a client may ask for the lag of an offset without markers and ' +
      'aborted records.',
    'Chronik serves this API only to clients, not to Kafka brokers.',
  ]
  readonly #loads = new LoadWaits(this.services.deadlines)

  async handle(context: RequestContext, request: Request): Promise<Response> {
    const counts = countPartitions(request)
    const { config } = this.services
    const timeoutMs = request.timeoutMs || config['remote.list.offsets.request.timeout.ms']
    const readCommitted = request.isolationLevel === READ_COMMITTED
    const topics = await Promise.all(
      request.topics.map(async (topic) => ({
        name: topic.name,
        partitions: await Promise.all(
          topic.partitions.map((asked) =>
            this.#answer(context, topic.name, asked, { counts, timeoutMs, readCommitted }),
          ),
        ),
      })),
    )
    return { throttleTimeMs: 0, topics }
  }

  failed(request: Request, error: ErrorCode): Response {
    return {
      throttleTimeMs: 0,
      topics: request.topics.map(({ name, partitions }) => ({
        name,
        partitions: partitions.map(({ partitionIndex }) => failed(partitionIndex, error)),
      })),
    }
  }

  async #answer(
    context: RequestContext,
    topic: string,
    asked: PartitionAsked,
    about: {
      readonly counts: ReadonlyMap<string, number>
      readonly timeoutMs: number
      readonly readCommitted: boolean
    },
  ): Promise<PartitionAnswer> {
    const { partitionIndex, timestamp } = asked
    const name = { topic, topicId: ZERO_UUID, index: partitionIndex }
    const partition = findPartition(this.services, context, AclOperation.describe, name)
    const refused = ErrorCode.TOPIC_AUTHORIZATION_FAILED
    if (partition === refused) return failed(partitionIndex, refused)
    if (about.counts.get(`${topic}/${partitionIndex}`) !== 1) {
      return failed(partitionIndex, ErrorCode.INVALID_REQUEST)
    }
    const since = timestamp < 0 ? (SPECIAL_SINCE.get(timestamp) ?? Infinity) : 0
    if (context.version < since) return failed(partitionIndex, ErrorCode.UNSUPPORTED_VERSION)
    if (typeof partition === 'number') return failed(partitionIndex, partition)
    const found = await withTimeout(
      this.services.deadlines,
      about.timeoutMs,
      this.#lookUpOnceLoaded(partition, asked, about.readCommitted),
      () => undefined,
    )
    if (found === undefined) return failed(partitionIndex, ErrorCode.REQUEST_TIMED_OUT)
    const answer = {
      partitionIndex,
      errorCode: errorFor(context.version, found),
      timestamp: found.timestampMs,
      offset: found.offset,
      lag: found.lag ?? -1,
    }
    const withEpoch = context.version >= LEADER_EPOCH_SINCE
    return withEpoch ? { ...answer, leaderEpoch: found.leaderEpoch } : answer
  }

  /** The partition itself would wait until it knows its last stable offset, however long that takes. */
  async #lookUpOnceLoaded(partition: Partition, asked: PartitionAsked, readCommitted: boolean): Promise<Found> {
    // `stable` tracks the last stable offset. Its `readableEnd` is unknown until the transaction state has loaded.
    const { stable } = partition
    if (readCommitted && needsLogEnd(asked) && partition.isLeader && stable.readableEnd === undefined) {
      await this.#loads.wait(partition, () => stable.load())
      if (stable.readableEnd === undefined && !stable.hasFailed) return STILL_LOADING
    }
    return lookUp(partition, asked, readCommitted)
  }
}

const needsLogEnd = ({ timestamp }: PartitionAsked): boolean =>
  timestamp >= 0 || timestamp === LATEST_TIMESTAMP || timestamp === MAX_TIMESTAMP

async function lookUp(
  partition: Partition,
  { timestamp: timestampMs, currentLeaderEpoch, lagFrom }: PartitionAsked,
  readCommitted: boolean,
): Promise<Found> {
  const found = await partition.listOffset({ timestampMs, currentLeaderEpoch, readCommitted })
  const wantsLag = timestampMs === LATEST_TIMESTAMP && lagFrom >= 0
  if (!wantsLag || found.error !== ErrorCode.NONE) return found
  const undelivered = await partition.countUndelivered(asOffset(lagFrom), found.offset)
  return { ...found, lag: Math.max(0, found.offset - lagFrom - undelivered) }
}

function errorFor(version: number, { error }: ListOffsetResult): ErrorCode {
  return error === ErrorCode.OFFSET_NOT_AVAILABLE && version < NOT_AVAILABLE_SINCE
    ? ErrorCode.LEADER_NOT_AVAILABLE
    : error
}

function failed(partitionIndex: number, errorCode: ErrorCode): PartitionAnswer {
  return { partitionIndex, errorCode }
}

/**
 * Counts how often each partition is requested. As in Kafka, duplicates are rejected because their results would be
 * ambiguous.
 */
function countPartitions(request: Request): Map<string, number> {
  const counts = new Map<string, number>()
  for (const { name, partitions } of request.topics) {
    for (const { partitionIndex } of partitions) {
      const key = `${name}/${partitionIndex}`
      counts.set(key, (counts.get(key) ?? 0) + 1)
    }
  }
  return counts
}
