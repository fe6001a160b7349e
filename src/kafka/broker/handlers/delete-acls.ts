// DeleteAcls: removes the ACL bindings that match the filters, and returns them.

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { deleteAcls } from '#foundation/protocol/messages/delete-acls.ts'
import { formatAclBinding } from '#foundation/security/acls/acl-binding.ts'
import type { RequestContext } from '../handler.ts'
import { hasAccessControl, NO_AUTHORIZER_MESSAGE, aclFilterOf } from './acl-requests.ts'
import { BrokerHandler } from './broker-handler.ts'
import { auditRequestItems } from './audit-changes.ts'

type Request = RequestOf<typeof deleteAcls>
type Response = ResponseInputOf<typeof deleteAcls>

export class DeleteAclsHandler extends BrokerHandler<Request, Response> {
  readonly notes =
    'A request that matches thousands of ACLs deletes them in several steps. If one step of an ACL deletion fails, the ' +
    'response reports that error for the affected filter.'

  async handle(context: RequestContext, request: Request): Promise<Response> {
    if (!hasAccessControl(this.services)) {
      return refused(request, ErrorCode.SECURITY_DISABLED, NO_AUTHORIZER_MESSAGE)
    }
    const { controller } = this.services
    const filters = request.filters.map(aclFilterOf)
    const results = await controller.onBehalfOf(context.caller).deleteAccessRules(filters)
    // If a deletion failed or timed out, the matching ACLs are unknown, so audit the filter instead.
    const asked = results.flatMap(({ errorCode, rules }, i) => {
      const texts = errorCode === ErrorCode.NONE ? rules.map(formatAclBinding) : [JSON.stringify(filters[i])]
      return texts.map((text) => [text, errorCode] as const)
    })
    auditRequestItems(this.services, context, 'aclsDeleted', asked)
    return {
      throttleTimeMs: 0,
      filterResults: results.map(({ errorCode, errorMessage, rules }) => ({
        errorCode,
        errorMessage,
        matchingAcls: rules.map(({ permission, ...rule }) => ({
          ...rule,
          errorCode: ErrorCode.NONE,
          errorMessage: null,
          permissionType: permission,
        })),
      })),
    }
  }

  failed(request: Request, errorCode: ErrorCode): Response {
    return refused(request, errorCode, null)
  }
}

function refused({ filters }: Request, errorCode: ErrorCode, errorMessage: string | null): Response {
  const result = { errorCode, errorMessage, matchingAcls: [] }
  return { throttleTimeMs: 0, filterResults: filters.map(() => result) }
}
