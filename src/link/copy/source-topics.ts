// The source's topics, and whether they are the ones that were linked.

import type { TopicInfo } from '../../client/cluster.ts'
import { ErrorCode } from '../../protocol/error-codes.ts'
import { ZERO_UUID } from '../../protocol/schema.ts'
import { LinkError, type LinkOptions } from '../link-types.ts'

export interface SourceTopics {
  readonly clusterId: string
  /** The chosen ones, by name. */
  readonly topics: ReadonlyMap<string, TopicInfo>
}

export const TOPIC_MISSING = 'the topic was deleted in the source, or is hidden by its ACLs'
export const TOPIC_RECREATED = 'the topic was deleted and created again in the source'

/** Throws LinkError if the source is not the cluster with `expectedId`; KafkaError, RequestError. */
export async function readSourceTopics(
  { source, includesTopic }: Pick<LinkOptions, 'source' | 'includesTopic'>,
  expectedId?: string,
): Promise<SourceTopics> {
  const { clusterId, topics } = await source.refresh('all')
  if (clusterId === null) throw new LinkError('the source does not report a cluster id')
  if (clusterId !== (expectedId ?? clusterId)) {
    throw new LinkError(
      `the source's address now leads to cluster ${clusterId} instead of ${expectedId}`,
    )
  }
  const chosen = topics.filter(
    ({ name, internal, errorCode, partitions }) =>
      errorCode === ErrorCode.NONE && partitions.length > 0 && !internal && includesTopic(name),
  )
  return { clusterId, topics: new Map(chosen.map((topic) => [topic.name, topic])) }
}

/** A topic that was linked without an id gets one when the source is upgraded. */
export const isSameTopic = (linkedId: string, { topicId }: TopicInfo): boolean =>
  linkedId === topicId || linkedId === ZERO_UUID
