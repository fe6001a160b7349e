// AlterPartitionReassignments: records the targets of partitions, or cancels their reassignments. The replicas move
// after the response.

import { ErrorCode, errorMessage } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { alterPartitionReassignments } from '#foundation/protocol/messages/alter-partition-reassignments.ts'
import type { RequestContext } from '../../handler.ts'
import { BrokerHandler } from '../broker-handler.ts'
import { auditRequestItems } from '../audit-changes.ts'

type Request = RequestOf<typeof alterPartitionReassignments>
type Response = ResponseInputOf<typeof alterPartitionReassignments>

export class AlterPartitionReassignmentsHandler extends BrokerHandler<Request, Response> {
  readonly notes =
    'A partition swaps one replica at a time, and only `chronik.reassignment.partitions.per.node.max` partitions of a node move at once. ' +
    'A cancellation is a reassignment back to the original replicas, and is listed until it is complete. A target must not name a node ' +
    'that is leaving, or two nodes of one machine.'

  async handle(context: RequestContext, request: Request): Promise<Response> {
    const { topics, allowReplicationFactorChange } = request
    const items = topics.flatMap(({ name: topic, partitions }) =>
      partitions.map(({ partitionIndex: partition, replicas }) => ({ topic, partition, replicas })),
    )
    const results = await this.services.controller
      .onBehalfOf(context.caller)
      .alterReassignments(items, { allowReplicationFactorChange })
    const audited = items.map(({ topic, partition, replicas }, i) => {
      const change = replicas === null ? 'cancelled' : `to ${replicas.join(' ')}`
      return [`${topic}-${partition} ${change}`, results[i]!.errorCode] as const
    })
    auditRequestItems(this.services, context, 'partitionsReassigned', audited)
    let next = 0
    const responses = topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, ...results[next++]! })),
    }))
    // Report NOT_CONTROLLER as a top-level error, because only then do clients look for another controller and retry.
    const isRetriable = results.length > 0 && results.every(({ errorCode }) => errorCode === ErrorCode.NOT_CONTROLLER)
    if (isRetriable) return this.failed(request, ErrorCode.NOT_CONTROLLER)
    return { throttleTimeMs: 0, allowReplicationFactorChange, errorCode: ErrorCode.NONE, errorMessage: null, responses }
  }

  failed({ topics, allowReplicationFactorChange }: Request, errorCode: ErrorCode): Response {
    const error = { errorCode, errorMessage: errorMessage(errorCode) }
    const responses = topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, ...error })),
    }))
    return { throttleTimeMs: 0, allowReplicationFactorChange, ...error, responses }
  }
}
