// DescribeIceberg, Chronik's own API: lists the topics that should have Iceberg tables, the tables, and the live
// writers. The warehouse lease and `isCopy` let a writer notice that its cluster is a clone, which must not touch the
// original's files.

import { warehouseUrlOf } from '#foundation/base/config/topic/iceberg-configs.ts'
import { icebergOffsetsOf, liveWriterIds, withoutProblemMessage } from '#foundation/base/features/iceberg-table.ts'
import { isReadyForIceberg } from '#kafka/controller/iceberg/iceberg-rules.ts'
import type { TopicImage } from '#kafka/controller/metadata/metadata-image.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { describeIcebergApi } from '#foundation/protocol/messages/iceberg.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { allowsOnCluster, withoutDenialLogging } from '#foundation/security/acls/authorizer.ts'
import type { ApiHandler } from '../../dispatcher.ts'
import type { Services } from '../../services.ts'

type Request = RequestOf<typeof describeIcebergApi>
type Response = ResponseInputOf<typeof describeIcebergApi>

const NOTHING = {
  clusterId: '',
  warehouse: null,
  topics: [],
  tables: [],
  writers: [],
  warehouseLease: null,
  isCopy: false,
}

export function describeIcebergHandler(
  services: Services,
  catchUp: () => Promise<boolean>,
  runsOnCopy: () => Promise<boolean>,
): ApiHandler<Request, Response> {
  const failed = (_request: Request, errorCode: ErrorCode): Response => ({ ...NOTHING, errorCode })
  return {
    notes:
      'A linearizable read of the topics that the client may describe. Tables of deleted topics need Alter on the ' +
      'cluster.',
    failed,
    async handle(context, request) {
      if (!(await catchUp())) return failed(request, ErrorCode.REQUEST_TIMED_OUT)
      const isCopy = await runsOnCopy()
      const { image } = services.controller
      const authorizer = withoutDenialLogging(services.authorizer)
      const mayDescribe = (topic: string): boolean =>
        authorizer.allows(context, AclOperation.describe, AclResource.topic, topic)
      const mayRead = (topic: string): boolean =>
        authorizer.allows(context, AclOperation.read, AclResource.topic, topic)
      const seesDeleted = allowsOnCluster(authorizer, context, AclOperation.alter)
      const isDetailed = request.topicId !== ZERO_UUID
      const asked = <T extends object>(byTopicId: ReadonlyMap<string, T>): T[] =>
        isDetailed ? [byTopicId.get(request.topicId)].filter((table) => table !== undefined) : [...byTopicId.values()]
      return {
        errorCode: ErrorCode.NONE,
        clusterId: image.clusterId,
        warehouse: warehouseUrlOf(services.config['chronik.iceberg.warehouse']) ?? null,
        topics: asked(image.topicsById)
          .filter((topic) => isReadyForIceberg(topic) && mayDescribe(topic.name))
          .map((topic) => describeTopic(services, topic)),
        tables: asked(image.icebergTables)
          .filter(({ topic, topicId }) => (image.topicsById.has(topicId) ? mayDescribe(topic) : seesDeleted))
          .map((table) => {
            const { problem, warnings } = table.report
            const isShown = (problem === null && warnings.length === 0) || mayRead(table.topic)
            const report = isShown ? table.report : withoutProblemMessage(table.report)
            return {
              ...table,
              offsets: isDetailed ? icebergOffsetsOf(table) : [],
              report: isDetailed ? report : { ...report, gaps: [], warnings: [] },
            }
          }),
        writers: liveWriterIds(image.icebergWriters, services.env.clock.nowMs()),
        warehouseLease: image.warehouseLease ?? null,
        isCopy,
      }
    },
  }
}

function describeTopic({ controller }: Services, topic: TopicImage): Response['topics'][number] {
  const config = controller.topicConfigs(topic)
  return {
    name: topic.name,
    topicId: topic.id,
    partitionCount: topic.partitions.length,
    mode: config['chronik.iceberg.mode'],
    commitMs: config['chronik.iceberg.commit.ms'],
    snapshotRetentionMs: config['chronik.iceberg.snapshot.retention.ms'],
    retentionMs: config['chronik.iceberg.retention.ms'],
    deleteRetentionMs: Math.min(config['delete.retention.ms'], Number.MAX_SAFE_INTEGER),
  }
}
