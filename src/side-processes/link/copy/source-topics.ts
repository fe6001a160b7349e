// Lists the topics that a cluster link selects in its source cluster, and detects those that were re-created since the
// link began to copy them.

import { listTopics } from '#clients/client/admin/topics.ts'
import type { Cluster, TopicInfo } from '#clients/client/cluster.ts'
import { narrowJitter, poll } from '#foundation/env/retry.ts'
import { ErrorCode, errorName, isRetriable } from '#foundation/protocol/error-codes.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { LinkError, type LinkOptions } from '../link-types.ts'

export interface SourceTopics {
  readonly clusterId: string
  /** The topics that the link selects, by name. */
  readonly topics: ReadonlyMap<string, TopicInfo>
  /** Selected topics whose metadata came with an error, mapped to the reason. */
  readonly unreadable: ReadonlyMap<string, string>
}

/** How long to wait for leaders. Longer than an election takes. */
const ELECTION_MS = 10_000

export const SOURCE_TOPIC_MISSING_MESSAGE = 'the topic was deleted in the source, or is hidden by its ACLs'
export const SOURCE_PARTITION_MISSING_MESSAGE = 'the source no longer has this partition, as after a rollback'
export const SOURCE_TOPIC_RECREATED_MESSAGE = 'the topic was deleted and created again in the source'

/** Throws LinkError if the source is not the cluster with `expectedId`; KafkaError, RequestError. */
export async function readSourceTopics(
  { source, includesTopic }: Pick<LinkOptions, 'source' | 'includesTopic'>,
  expectedId?: string,
): Promise<SourceTopics> {
  const { clusterId, topics } = await source.refresh('all')
  if (clusterId === null) throw new LinkError('the source does not report a cluster id')
  if (clusterId !== (expectedId ?? clusterId)) {
    throw new LinkError(`the source's address now leads to cluster ${clusterId} instead of ${expectedId}`)
  }
  const chosen = new Map<string, TopicInfo>()
  const unreadable = new Map<string, string>()
  for (const topic of topics) {
    const { name, internal, errorCode, partitions } = topic
    if (internal || !includesTopic(name)) continue
    if (errorCode === ErrorCode.NONE && partitions.length > 0) chosen.set(name, topic)
    else if (errorCode !== ErrorCode.NONE && errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
      unreadable.set(name, `the source does not describe it (${errorName(errorCode)})`)
  }
  return { clusterId, topics: chosen, unreadable }
}

/**
 * Lists the selected topics, waiting up to `ELECTION_MS` for all their partitions to have leaders. Throws KafkaError,
 * RequestError.
 */
export function listTopicsAwaitingLeaders(
  source: Cluster,
  includesTopic: (name: string) => boolean,
): Promise<TopicInfo[]> {
  const delay = { firstMs: 100, maxMs: 1_000, jitter: narrowJitter(source.env.random) }
  const isLed = ({ errorCode, partitions }: TopicInfo): boolean =>
    !isRetriable(errorCode) && partitions.every(({ leader }) => leader >= 0)
  return poll(
    source.env,
    { delay, timeoutMs: ELECTION_MS, timeoutFrom: 'first-failure', until: (topics) => topics.every(isLed) },
    async () => (await listTopics(source)).filter(({ name, internal }) => !internal && includesTopic(name)),
  )
}

/**
 * Whether the source topic is the linked one. A topic linked without an id always matches, because an upgrade of the
 * source assigns an id.
 */
export const isSameTopic = (linkedId: string, { topicId }: TopicInfo): boolean =>
  linkedId === topicId || linkedId === ZERO_UUID
