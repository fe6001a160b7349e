// The handlers that list, add and remove revocations of users.

import { type CommandResult, isCommandOutcomeUnknown } from '#kafka/controller/commands.ts'
import { reinstateAnotherUser, revokeAndReport, sortedRevocationsOf } from '#kafka/controller/revoke-user.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import { listRevocationsApi, reinstateUserApi, revokeUserApi } from '#foundation/protocol/messages/revocations.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { auditChange, truncateForAudit } from '#foundation/security/audit.ts'
import { principalText } from '#foundation/security/identity/principal.ts'
import { coalesceCalls } from '../controller-waits.ts'
import { type ApiHandler, defineServedApi, type ServedApi } from '../dispatcher.ts'
import type { RequestContext } from '../handler.ts'
import type { Services } from '../services.ts'

type HandlerOf<Api extends typeof listRevocationsApi | typeof revokeUserApi | typeof reinstateUserApi> = ApiHandler<
  RequestOf<Api>,
  ResponseInputOf<Api>
>

export function revocationApis(services: Services): readonly ServedApi[] {
  const { describe, alter } = AclOperation
  return [
    defineServedApi(listRevocationsApi, 'keep-repeats', listHandler(services), { request: describe }),
    defineServedApi(revokeUserApi, 'keep-repeats', revokeHandler(services), { request: alter }),
    defineServedApi(reinstateUserApi, 'keep-repeats', reinstateHandler(services), { request: alter }),
  ]
}

function listHandler({ controller }: Services): HandlerOf<typeof listRevocationsApi> {
  const catchUp = coalesceCalls(() => controller.catchUp())
  return {
    notes: 'A linearizable read of the revoked users.',
    failed: (_request, errorCode) => ({ errorCode, errorMessage: null, revocations: [] }),
    async handle() {
      const { errorCode, errorMessage } = await catchUp()
      const revocations = errorCode === ErrorCode.NONE ? sortedRevocationsOf(controller.image) : []
      return { errorCode, errorMessage, revocations }
    },
  }
}

function revokeHandler(services: Services): HandlerOf<typeof revokeUserApi> {
  const { controller, cluster } = services
  return {
    notes: "Ends a user's sessions, connections and credentials on all nodes.",
    failed: (_request, errorCode) => ({ errorCode, errorMessage: null, report: null }),
    async handle(context, { user, notBeforeMs, refusesUnknown }) {
      const request = {
        user,
        by: principalText(context.principal),
        refusesUnknown,
        ...(notBeforeMs >= 0 && { notBeforeMs }),
      }
      const result = await revokeAndReport(controller.onBehalfOf(context.caller), request, (node) => cluster.isUp(node))
      audit(services, context, { action: 'user.revoke', user }, result)
      return result
    },
  }
}

function reinstateHandler(services: Services): HandlerOf<typeof reinstateUserApi> {
  return {
    notes: "Removes a user's revocation.",
    failed: (_request, errorCode) => ({ errorCode, errorMessage: null }),
    async handle(context, { user }) {
      const controller = services.controller.onBehalfOf(context.caller)
      const result = await reinstateAnotherUser(controller, { user, by: principalText(context.principal) })
      audit(services, context, { action: 'user.reinstate', user }, result)
      return result
    },
  }
}

const MESSAGES = { 'user.revoke': 'a user was revoked', 'user.reinstate': 'a user was reinstated' } as const

function audit(
  { env }: Services,
  context: RequestContext,
  { action, user }: { readonly action: keyof typeof MESSAGES; readonly user: string },
  result: CommandResult,
): void {
  const isDone = result.errorCode === ErrorCode.NONE
  if (!isDone && !isCommandOutcomeUnknown(result)) return
  const message = isDone ? MESSAGES[action] : "a change of a user's revocation has an unknown outcome"
  const fields = { user: truncateForAudit(user) }
  auditChange(env.log, context, { action, message, outcome: isDone ? 'done' : 'unknown', fields })
}
