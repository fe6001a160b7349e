// OffsetForLeaderEpoch: returns the end offset of a leader epoch, so that a client can detect log truncation (KIP-320).

import type { Partition } from '#kafka/partition/partition.ts'
import type { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { offsetForLeaderEpoch } from '#foundation/protocol/messages/offset-for-leader-epoch.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { allowsOnCluster, withoutDenialLogging } from '#foundation/security/acls/authorizer.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import type { RequestContext } from '../handler.ts'
import { BrokerHandler } from './broker-handler.ts'
import { findPartition, type RequestedPartition } from './find-partition.ts'

type Request = RequestOf<typeof offsetForLeaderEpoch>
type Response = ResponseInputOf<typeof offsetForLeaderEpoch>
type Asked = Request['topics'][number]['partitions'][number]
type PartitionAnswer = Response['topics'][number]['partitions'][number]

export class OffsetForLeaderEpochHandler extends BrokerHandler<Request, Response> {
  readonly notes = [
    'Chronik serves this API only to clients, not to Kafka brokers.',
    'For librdkafka and the clients built on it, an epoch of the log ends where records were next lost, or else at ' +
      'the log end offset. They could otherwise infer a truncation after a leader change, and skip records.',
  ]

  async handle(context: RequestContext, request: Request): Promise<Response> {
    // Kafka brokers send this request too, so ClusterAction on the cluster replaces Describe on each topic.
    const isNode = allowsOnCluster(withoutDenialLogging(this.services.authorizer), context, AclOperation.clusterAction)
    const find = (name: RequestedPartition) =>
      findPartition(this.services, context, isNode ? undefined : AclOperation.describe, name)
    const reportsOnlyLosses = context.software?.isLibrdkafka === true
    const topics = request.topics.map(async ({ topic, partitions }) => ({
      topic,
      partitions: await Promise.all(
        partitions.map((asked) =>
          answer(find({ topic, topicId: ZERO_UUID, index: asked.partition }), { ...asked, reportsOnlyLosses }),
        ),
      ),
    }))
    return { throttleTimeMs: 0, topics: await Promise.all(topics) }
  }

  failed(request: Request, error: ErrorCode): Response {
    return {
      throttleTimeMs: 0,
      topics: request.topics.map(({ topic, partitions }) => ({
        topic,
        partitions: partitions.map(({ partition }) => ({ partition, errorCode: error })),
      })),
    }
  }
}

async function answer(
  partition: Partition | ErrorCode,
  asked: Asked & { reportsOnlyLosses: boolean },
): Promise<PartitionAnswer> {
  const index = asked.partition
  if (typeof partition === 'number') return { partition: index, errorCode: partition }
  const { error, leaderEpoch, endOffset } = await partition.endOfEpoch(asked)
  return { partition: index, errorCode: error, leaderEpoch, endOffset }
}
