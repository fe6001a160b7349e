// One partition of a Produce request, from its look-up to its result. The codec reads the partition's response from
// this object.

import { copyOf } from '#foundation/base/copy-bytes.ts'
import { isLinkOrRestoreStateTopic } from '#foundation/base/features/link-status.ts'
import { SCHEMAS_TOPIC } from '#foundation/base/topic-names.ts'
import type { Partition } from '#kafka/partition/partition.ts'
import { ErrorCode, errorMessage } from '#foundation/protocol/error-codes.ts'
import type { RequestOf } from '#foundation/protocol/message.ts'
import type { produce } from '#foundation/protocol/messages/produce.ts'
import type { RecordsSummary } from '#foundation/records/validate.ts'
import { allowsOnCluster } from '#foundation/security/acls/authorizer.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import type { KnownLeader } from '../cluster-view.ts'
import type { ProduceContext } from '../handler.ts'
import { PartitionFinder } from '../handlers/find-partition.ts'
import type { Services } from '../services.ts'

type TopicData = RequestOf<typeof produce>['topicData'][number]
type PartitionData = TopicData['partitionData'][number]

export interface ProduceTopic {
  readonly name: string
  readonly topicId: string
  readonly partitionResponses: readonly ProduceEntry[]
}

interface RecordError {
  readonly batchIndex: number
  readonly batchIndexErrorMessage: string | null
  readonly duplicateOf: number
}

const ADMIN_CLIENT_ID = '__admin_client'
const TOPIC_IDS_SINCE = 13
const NO_RECORD_ERRORS: readonly RecordError[] = []

export class ProduceEntry {
  readonly topic: string
  readonly topicId: string
  readonly index: number
  /** The offset at which a restore from a backup appends this batch; -1 for a producer's batch. */
  readonly restoreAt: number
  /**
   * A view of the request's frame, which is reused once the handler returns. Null once the batch is appended or
   * rejected.
   */
  records: Uint8Array | null
  /** The partition, or the lookup error, from the last `resolveProducePartitions`. */
  target: Partition | ErrorCode = ErrorCode.UNKNOWN_SERVER_ERROR

  /** Set by `LargeBatches` if its thread is to prepare the batch. */
  isLarge = false
  /** Of a compressed batch that is not large, if its records are well-formed. */
  summary: RecordsSummary | undefined

  /** REQUEST_TIMED_OUT until the outcome is known (law R9 in docs/laws.md). */
  errorCode: ErrorCode = ErrorCode.REQUEST_TIMED_OUT
  errorMessage: string | null = null
  recordErrors = NO_RECORD_ERRORS
  baseOffset = -1
  logAppendTimeMs = -1
  logStartOffset = -1
  currentLeader?: KnownLeader
  /** Only sent to a restore. */
  logEnd?: number

  /**
   * Moves the records out of `data`, so that the dispatcher's reference to `data` does not keep them in memory until
   * the response.
   */
  constructor({ name, topicId }: TopicData, data: { -readonly [K in keyof PartitionData]: PartitionData[K] }) {
    this.topic = name
    this.topicId = topicId
    this.index = data.index
    this.restoreAt = data.restoreAt
    this.records = data.records
    data.records = null
  }

  get isRestore(): boolean {
    return this.restoreAt >= 0
  }

  /** Copies the records out of the request's frame. Call it before anything waits with them. */
  ownRecords(): void {
    if (this.records !== null) this.records = copyOf(this.records)
  }

  fail(error: ErrorCode, message: string | null = null): void {
    this.errorCode = error
    this.errorMessage = message ?? errorMessage(error)
    this.baseOffset = -1
    this.logAppendTimeMs = -1
    this.logStartOffset = -1
  }
}

export function produceTopicOf(topic: TopicData): ProduceTopic {
  const partitionResponses = topic.partitionData.map((data) => new ProduceEntry(topic, data))
  return { name: topic.name, topicId: topic.topicId, partitionResponses }
}

/** Looks up and authorizes each topic once. To be repeated after any wait, because the metadata may have changed. */
export function resolveProducePartitions(
  services: Services,
  context: ProduceContext,
  topics: readonly ProduceTopic[],
): void {
  const finder = new PartitionFinder(services, context, AclOperation.write, {
    byId: context.version >= TOPIC_IDS_SINCE,
  })
  for (const { partitionResponses } of topics) {
    let isInternal: boolean | undefined
    for (const batch of partitionResponses) {
      const target = finder.find(batch)
      batch.target = target
      if (typeof target === 'number') continue
      // Writing to a state topic needs Alter on the cluster, because it decides which ACLs a link deletes and a restore
      // adds.
      if (
        isLinkOrRestoreStateTopic(target.topic) &&
        !allowsOnCluster(services.authorizer, context, AclOperation.alter)
      ) {
        batch.target = ErrorCode.TOPIC_AUTHORIZATION_FAILED
      }
      isInternal ??= services.controller.image.topicsById.get(target.topicId)?.isInternal === true
      if (!isInternal) continue
      // Only a restore may write to the schemas topic, because direct writes would bypass subject ACLs and could reuse
      // a schema id.
      const isAllowed = target.topic === SCHEMAS_TOPIC ? batch.isRestore : context.clientId === ADMIN_CLIENT_ID
      if (!isAllowed) batch.target = ErrorCode.INVALID_TOPIC_EXCEPTION
    }
  }
}
