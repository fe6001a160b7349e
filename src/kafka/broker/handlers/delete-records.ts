// DeleteRecords: advances the log start offset of partitions, deleting the records below it.

import { ProtectedCompanions } from '#kafka/controller/topic-rules/protected-companions.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { deleteRecords } from '#foundation/protocol/messages/delete-records.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import type { RequestContext } from '../handler.ts'
import { BrokerHandler } from './broker-handler.ts'
import { findPartition, type RequestedPartition } from './find-partition.ts'
import { type AuditedItem, auditRequestItems } from './audit-changes.ts'
import { localCommitTimeoutMs, withTimeout } from './with-timeout.ts'

type Request = RequestOf<typeof deleteRecords>
type Response = ResponseInputOf<typeof deleteRecords>
type PartitionAnswer = Response['topics'][number]['partitions'][number]

interface Deletion {
  readonly answer: PartitionAnswer
  readonly changes: readonly AuditedItem[]
}

export class DeleteRecordsHandler extends BrokerHandler<Request, Response> {
  readonly notes =
    'The DeleteRecords response is sent when a majority of the replicas has the new log start offset, or after ' +
    '`timeoutMs`. With one replica there is no follower to wait for, so DeleteRecords succeeds even with a timeout of 0. ' +
    'In a DeleteRecords request, offset -1 means the high watermark.'

  async handle(context: RequestContext, request: Request): Promise<Response> {
    const deletions: Promise<Deletion>[] = []
    const { controller } = this.services
    const companions = new ProtectedCompanions(controller.image, controller.brokerConfigLayers().staticBroker)
    const topics = request.topics.map(async ({ name, partitions }) => ({
      name,
      partitions: await Promise.all(
        partitions.map(({ partitionIndex: index, offset }) => {
          const of = { topic: name, topicId: ZERO_UUID, index }
          const deletion = this.#delete(context, of, offset, companions)
          deletions.push(deletion)
          return withTimeout(
            this.services.deadlines,
            this.#hasFollowers(of) ? request.timeoutMs : localCommitTimeoutMs(request.timeoutMs),
            deletion.then(({ answer }) => answer),
            () => refused(index, ErrorCode.REQUEST_TIMED_OUT),
          )
        }),
      ),
    }))
    // Audit the deletions when they end, which may be after the request has timed out. Exceptions are ignored here; the
    // response reports them.
    void Promise.allSettled(deletions).then((ends) => {
      const changes = ends.flatMap((end) => (end.status === 'fulfilled' ? end.value.changes : []))
      auditRequestItems(this.services, context, 'recordsDeleted', changes)
    })
    return { throttleTimeMs: 0, topics: await Promise.all(topics) }
  }

  failed(request: Request, error: ErrorCode): Response {
    return {
      throttleTimeMs: 0,
      topics: request.topics.map(({ name, partitions }) => ({
        name,
        partitions: partitions.map(({ partitionIndex }) => refused(partitionIndex, error)),
      })),
    }
  }

  #hasFollowers({ topic, index }: RequestedPartition): boolean {
    const replicas = this.services.controller.image.topics.get(topic)?.partitions[index]?.replicas
    return replicas !== undefined && replicas.length > 1
  }

  async #delete(
    context: RequestContext,
    of: RequestedPartition,
    offset: number,
    companions: ProtectedCompanions,
  ): Promise<Deletion> {
    const { topic, index } = of
    const partition = findPartition(this.services, context, AclOperation.delete, of)
    if (typeof partition === 'number') return { answer: refused(index, partition), changes: [] }
    // Users must not delete the state that an internal topic holds.
    if (this.services.controller.image.topics.get(topic)?.isInternal === true) {
      return { answer: refused(index, ErrorCode.INVALID_TOPIC_EXCEPTION), changes: [] }
    }
    if (companions.reasonOf(topic) !== undefined)
      return { answer: refused(index, ErrorCode.POLICY_VIOLATION), changes: [] }
    const before = partition.log.logStart
    const { error, logStart } = await partition.deleteRecords(offset)
    const answer = { partitionIndex: index, lowWatermark: logStart, errorCode: error }
    // Do not audit no-ops: Kafka Streams sends this request repeatedly, even if there is nothing to delete.
    if (logStart === before) return { answer, changes: [] }
    const text = `${topic}-${index} before ${error === ErrorCode.NONE ? logStart : offset}`
    return { answer, changes: [[text, error]] }
  }
}

function refused(partitionIndex: number, errorCode: ErrorCode): PartitionAnswer {
  return { partitionIndex, lowWatermark: -1, errorCode }
}
