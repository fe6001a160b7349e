// DescribeAcls: returns the ACL bindings that match a filter.

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { describeAcls } from '#foundation/protocol/messages/describe-acls.ts'
import { type AclBinding, aclFilterProblem } from '#foundation/security/acls/acl-binding.ts'
import type { RequestContext } from '../handler.ts'
import { hasAccessControl, NO_AUTHORIZER_MESSAGE, aclFilterOf } from './acl-requests.ts'
import { BrokerHandler } from './broker-handler.ts'

type Request = RequestOf<typeof describeAcls>
type Response = ResponseInputOf<typeof describeAcls>
type Resource = Response['resources'][number]

export class DescribeAclsHandler extends BrokerHandler<Request, Response> {
  readonly notes = 'ACLs for two-phase commit are stored, but no operation checks them.'

  handle(_context: RequestContext, request: Request): Response {
    if (!hasAccessControl(this.services)) {
      return refused(ErrorCode.SECURITY_DISABLED, NO_AUTHORIZER_MESSAGE)
    }
    const filter = aclFilterOf(request)
    const problem = aclFilterProblem(filter)
    if (problem !== undefined) return refused(ErrorCode.INVALID_REQUEST, `${problem}.`)
    const { accessRules } = this.services.controller.image
    const resources = byResource(accessRules.matching(filter))
    return { throttleTimeMs: 0, errorCode: ErrorCode.NONE, errorMessage: null, resources }
  }

  failed(_request: Request, errorCode: ErrorCode): Response {
    return refused(errorCode, null)
  }
}

function refused(errorCode: ErrorCode, errorMessage: string | null): Response {
  return { throttleTimeMs: 0, errorCode, errorMessage, resources: [] }
}

function byResource(rules: Iterable<AclBinding>): Resource[] {
  const resources = new Map<string, Resource & { readonly acls: object[] }>()
  for (const rule of rules) {
    const { resourceType, resourceName, patternType, principal, host, operation } = rule
    const key = `${resourceType} ${patternType} ${resourceName}`
    const resource = resources.getOrInsertComputed(key, () => ({ resourceType, resourceName, patternType, acls: [] }))
    resource.acls.push({ principal, host, operation, permissionType: rule.permission })
  }
  return [...resources.values()]
}
