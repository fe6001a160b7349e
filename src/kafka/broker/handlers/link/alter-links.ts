// AlterLinks, Chronik's API for the topics that a cluster link copies from another cluster. A change creates, updates,
// claims or promotes such a topic, or stores its progress. This handler authorizes and audits the changes, and the
// controller decides them.

import type { LinkChange } from '#kafka/controller/alter-links.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import { type alterLinksApi, LinkAction } from '#foundation/protocol/messages/link.ts'
import { allowsOnCluster, withoutDenialLogging } from '#foundation/security/acls/authorizer.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import type { ApiHandler } from '../../dispatcher.ts'
import type { RequestContext } from '../../handler.ts'
import type { Services } from '../../services.ts'
import { topicConfigsDenial } from '../config-authorization.ts'
import { auditRequestItems } from '../audit-changes.ts'

type Request = RequestOf<typeof alterLinksApi>
type Response = ResponseInputOf<typeof alterLinksApi>

const AUDITED = [
  [LinkAction.create, 'linkedTopicsCreated'],
  [LinkAction.update, 'linkedTopicsUpdated'],
  [LinkAction.beginPromotion, 'linkedTopicsPromoted'],
] as const

const DENIED = {
  errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  errorMessage:
    'A link needs the Create and Write ACLs on the topic, and Read to set chronik.iceberg.mode. ' +
    'For a schedule topic or a queue it needs Read too, and Write on its target or dead-letter topic.',
}

export function alterLinksHandler(services: Services): ApiHandler<Request, Response> {
  return {
    notes: 'Needs Write on each topic, and Create for a new one.',
    failed: ({ changes }, errorCode) => ({ results: changes.map(() => ({ errorCode, errorMessage: null })) }),
    async handle(context, { changes }) {
      const allowed = changes.filter((change) => isAllowed(services, context, change))
      const decided =
        allowed.length === 0 ? [] : await services.controller.onBehalfOf(context.caller).alterLinks(allowed)
      const results = new Map(allowed.map((change, i) => [change, decided[i]!]))
      for (const [audited, kind] of AUDITED) {
        const asked = allowed.filter(({ action }) => action === audited)
        auditRequestItems(
          services,
          context,
          kind,
          asked.map((change) => [change.name, results.get(change)?.errorCode]),
        )
      }
      return { results: changes.map((change) => results.get(change) ?? DENIED) }
    },
  }
}

function isAllowed(
  { authorizer, controller }: Services,
  context: RequestContext,
  { action, name, configs }: LinkChange,
): boolean {
  const { write, create } = AclOperation
  if (action === LinkAction.reportProblems) return true
  if (!authorizer.allows(context, write, AclResource.topic, name)) return false
  if (topicConfigsDenial({ authorizer, controller }, context, name, configs) !== undefined) return false
  return (
    action !== LinkAction.create ||
    allowsOnCluster(withoutDenialLogging(authorizer), context, create) ||
    authorizer.allows(context, create, AclResource.topic, name)
  )
}
