// CreateAcls: adds ACL bindings.

import { ErrorCode } from '../../protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '../../protocol/message.ts'
import type { createAcls } from '../../protocol/messages/create-acls.ts'
import { formatAclBinding } from '../../security/acl-binding.ts'
import { normalizeAclHost } from '../../security/acl-host.ts'
import type { RequestContext } from '../handler.ts'
import { hasAccessControl, NO_AUTHORIZER_MESSAGE } from './acl-requests.ts'
import { BrokerHandler } from './broker-handler.ts'
import { auditRequestItems } from './log-change.ts'

type Request = RequestOf<typeof createAcls>
type Response = ResponseInputOf<typeof createAcls>

export class CreateAclsHandler extends BrokerHandler<Request, Response> {
  readonly notes = 'A principal that does not have the form `Type:name` is rejected.'

  async handle(context: RequestContext, request: Request): Promise<Response> {
    if (!hasAccessControl(this.services)) {
      return refused(request, ErrorCode.SECURITY_DISABLED, NO_AUTHORIZER_MESSAGE)
    }
    const rules = request.creations.map(({ resourcePatternType, permissionType, ...rule }) => ({
      ...rule,
      host: normalizeAclHost(rule.host),
      patternType: resourcePatternType,
      permission: permissionType,
    }))
    const results = await this.services.controller.createAccessRules(rules)
    const asked = rules.map((rule, i) => [formatAclBinding(rule), results[i]?.errorCode] as const)
    auditRequestItems(this.services, context, 'aclsCreated', asked)
    return { throttleTimeMs: 0, results }
  }

  failed(request: Request, errorCode: ErrorCode): Response {
    return refused(request, errorCode, null)
  }
}

function refused({ creations }: Request, errorCode: ErrorCode, errorMessage: string | null): Response {
  return { throttleTimeMs: 0, results: creations.map(() => ({ errorCode, errorMessage })) }
}
