// CreateAcls: adds ACL bindings.

import { principalWarningsAt } from '#kafka/controller/metadata/principal-warnings.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { createAcls } from '#foundation/protocol/messages/create-acls.ts'
import { type AclBinding, formatAclBinding, Permission } from '#foundation/security/acls/acl-binding.ts'
import { storedAclHost } from '#foundation/security/acls/acl-host.ts'
import { inactiveAclOf, isCopiedAsInactive } from '#foundation/security/acls/subnet-acls.ts'
import { unmatchableAclProblem } from '#foundation/security/acls/unmatchable-acl.ts'
import { isUserGroupAcl, isUserGroupAllow } from '#foundation/security/acls/user-group-acls.ts'
import type { RequestContext } from '../handler.ts'
import { hasAccessControl, NO_AUTHORIZER_MESSAGE } from './acl-requests.ts'
import { BrokerHandler } from './broker-handler.ts'
import { auditRequestItems } from './audit-changes.ts'

type Request = RequestOf<typeof createAcls>
type Response = ResponseInputOf<typeof createAcls>

/** The client id of `chronik link` and `chronik restore`. */
const CLI_CLIENT_ID = 'chronik-cli'

export class CreateAclsHandler extends BrokerHandler<Request, Response> {
  readonly notes =
    'A principal that does not have the form `Type:name` is rejected. The host may be a subnet (KIP-1276), and the ' +
    'principal may be a group of users, `Group:name`.'

  async handle(context: RequestContext, request: Request): Promise<Response> {
    if (!hasAccessControl(this.services)) {
      return refused(request, ErrorCode.SECURITY_DISABLED, NO_AUTHORIZER_MESSAGE)
    }
    const rules = request.creations.map((creation) => aclToStore(creation, context))
    const results = await this.services.controller.onBehalfOf(context.caller).createAccessRules(rules)
    const asked = rules.map((rule, i) => [formatAclBinding(rule), results[i]?.errorCode] as const)
    auditRequestItems(this.services, context, 'aclsCreated', asked)
    this.#warnOfUnmatchable(rules.filter((_, i) => results[i]?.errorCode === ErrorCode.NONE))
    return { throttleTimeMs: 0, results }
  }

  /** Kafka stores such ACLs too, so tools that copy or reconcile ACLs must not get an error. */
  #warnOfUnmatchable(stored: readonly AclBinding[]): void {
    const warningOf = principalWarningsAt(this.services.controller)
    for (const rule of stored) {
      // Tools often create a user's Allow ACLs before the user.
      const isChecked = isUserGroupAcl(rule) || rule.permission === Permission.deny
      const reason = unmatchableAclProblem(rule) ?? (isChecked ? warningOf(rule.principal) : undefined)
      if (reason === undefined) continue
      // With `principals`, the console shows the event only to those who may alter ACLs.
      const fields = { principals: rule.principal, acl: formatAclBinding(rule), reason }
      this.services.env.log.warn('an ACL was stored that neither allows nor denies anything', fields)
    }
  }

  failed(request: Request, errorCode: ErrorCode): Response {
    return refused(request, errorCode, null)
  }
}

/**
 * Returns the ACL as requested, or an inactive form of it. A client sets the tagged fields `knowsSubnets` and
 * `knowsUserGroups` to show that it knows such ACLs to take effect.
 */
function aclToStore(creation: Request['creations'][number], { clientId }: RequestContext): AclBinding {
  const {
    resourcePatternType: patternType,
    permissionType: permission,
    knowsSubnets,
    knowsUserGroups,
    host,
    ...rest
  } = creation
  const acl = { ...rest, host: storedAclHost(host), patternType, permission }
  // The links and restores of earlier versions copy an Allow for a subnet or a group in the belief that it matches no
  // client.
  const isBlindCopy = (!knowsSubnets && isCopiedAsInactive(acl, false)) || (!knowsUserGroups && isUserGroupAllow(acl))
  return clientId === CLI_CLIENT_ID && isBlindCopy ? inactiveAclOf(acl) : acl
}

function refused({ creations }: Request, errorCode: ErrorCode, errorMessage: string | null): Response {
  return { throttleTimeMs: 0, results: creations.map(() => ({ errorCode, errorMessage })) }
}
