// CreatePartitions: increases the partition count of topics, and responds once the new partitions are usable on this
// node.

import type { CreatePartitionsResult } from '#kafka/controller/delete-topics.ts'
import { ErrorCode, errorMessage } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { createPartitions } from '#foundation/protocol/messages/create-partitions.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import type { RequestContext } from '../handler.ts'
import { BrokerHandler } from './broker-handler.ts'
import { auditRequestItems } from './audit-changes.ts'
import { handleAuthorizedItems } from './authorized-items.ts'
import { waitForPartitionsOpen } from './wait-for-partitions.ts'

type Request = RequestOf<typeof createPartitions>
type Response = ResponseInputOf<typeof createPartitions>

/** Clients of earlier versions do not know THROTTLING_QUOTA_EXCEEDED. */
const QUOTA_ERROR_SINCE = 3

export class CreatePartitionsHandler extends BrokerHandler<Request, Response> {
  readonly notes =
    'Manual assignments and `validateOnly` are supported. The response is sent once the new partitions are usable.'

  async handle(context: RequestContext, request: Request): Promise<Response> {
    const { authorizer, controller } = this.services
    const { topics, timeoutMs, validateOnly } = request
    const { alter } = AclOperation
    const results = await handleAuthorizedItems(topics, {
      refusalOf: ({ name, count }) => {
        if (!authorizer.allows(context, alter, AclResource.topic, name)) {
          return refused(name, ErrorCode.TOPIC_AUTHORIZATION_FAILED)
        }
        const before = controller.image.topics.get(name)?.partitions.length ?? count
        const further = Math.max(0, count - before)
        const refusable = context.version >= QUOTA_ERROR_SINCE
        return validateOnly || context.charge?.mayMutatePartitions(further, { refusable }) !== false
          ? undefined
          : refused(name, ErrorCode.THROTTLING_QUOTA_EXCEEDED)
      },
      act: (allowed) => controller.onBehalfOf(context.caller).createPartitions(allowed, { validateOnly }),
    })
    const grown = results.filter(({ errorCode }) => errorCode === ErrorCode.NONE)
    const names = grown.map(({ name }) => name)
    if (!validateOnly) {
      const totals = new Map(topics.map(({ name, count }) => [name, count]))
      const asked = results.map(({ name, errorCode }) => [`${name} to ${totals.get(name)}`, errorCode] as const)
      auditRequestItems(this.services, context, 'partitionsAdded', asked)
      await waitForPartitionsOpen(this.services, names, timeoutMs)
    }
    return {
      throttleTimeMs: 0,
      results: results.map(({ name, errorCode, errorMessage }) => ({ name, errorCode, errorMessage })),
    }
  }

  failed(request: Request, error: ErrorCode): Response {
    return { throttleTimeMs: 0, results: request.topics.map(({ name }) => refused(name, error)) }
  }
}

function refused(name: string, errorCode: ErrorCode): CreatePartitionsResult {
  return { name, errorCode, errorMessage: errorMessage(errorCode) }
}
