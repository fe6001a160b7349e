// Creates the authorizer that the node's configs specify.

import type { BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import { parseSuperusers } from '#foundation/base/config/security/superusers.ts'
import type { CompanionTopics } from '#foundation/base/features/companion-topics.ts'
import { DEAD_LETTER_PREFIX_CONFIG } from '#foundation/base/features/queue-terms.ts'
import { companionTopicsIn } from '#kafka/controller/metadata/companions-of-image.ts'
import type { MetadataImage } from '#kafka/controller/metadata/metadata-image.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import { isMigrationDue } from '#kafka/controller/migration.ts'
import type { Env } from '#foundation/env/env.ts'
import { SeldomLog } from '#foundation/env/seldom-log.ts'
import { aclOperationName, aclResourceTypeName, formatAclBinding } from '#foundation/security/acls/acl-binding.ts'
import { auditActorLogFields, truncateForAudit } from '#foundation/security/audit.ts'
import { ALLOWS_ALL, type Authorizer } from '#foundation/security/acls/authorizer.ts'
import { principalText } from '#foundation/security/identity/principal.ts'
import { type AuthorizationDenial, AclAuthorizer } from '#foundation/security/acls/acl-authorizer.ts'

/** `metadata` returns undefined until the node has loaded the metadata. */
export function createAuthorizer(
  config: BrokerConfigs,
  env: Pick<Env, 'clock' | 'log'>,
  metadata: () => Pick<MetadataView, 'image' | 'aclReach' | 'knownLevels'> | undefined,
): Authorizer {
  if (config['authorizer.class.name'] === '') return ALLOWS_ALL
  const log = new SeldomLog(env)
  // Until the migration, the ACLs count as not loaded: they may hold Allows that their version never enforced, and that the
  // migration deactivates.
  const image = (): MetadataImage | undefined => {
    const view = metadata()
    return view === undefined || isMigrationDue(view.image, view.knownLevels) ? undefined : view.image
  }
  // Companions are the topics that hold another topic's data, such as its dead letters. The `reach` of the ACLs says
  // whether a Deny on that topic covers them too.
  let cached: { readonly of: MetadataImage; readonly companions: CompanionTopics } | undefined
  const companions = (): CompanionTopics | undefined => {
    const of = image()
    if (of !== cached?.of) cached = of && { of, companions: companionTopicsIn(of, config[DEAD_LETTER_PREFIX_CONFIG]) }
    return cached?.companions
  }
  return new AclAuthorizer({
    rules: () => image()?.accessRules,
    companions,
    reach: () => metadata()?.aclReach,
    // The groups in which the user was last seen, so that their Deny can cover credentials that name no groups.
    seenGroupsOf: (user) => image()?.deniedGroups.get(user),
    superusers: new Set(parseSuperusers(config['super.users'])),
    allowsUnruled: config['allow.everyone.if.no.acl.found'],
    onRefused: (refusal) => writeRefusal(log, refusal),
  })
}

/**
 * A group is assumed if nothing shows that the user is in it. An ACL is closing if it does not deny the request, but
 * keeps `allow.everyone.if.no.acl.found` from allowing it. `source` is set if the topic holds copies of another
 * resource, whose ACLs caused the denial.
 */
function writeRefusal(log: SeldomLog, { requester, operation, resource, ...asked }: AuthorizationDenial): void {
  const name = truncateForAudit(asked.name ?? '*')
  const principal = principalText(requester.principal)
  log.write('info', `${operation} ${resource} ${name} ${principal}`, 'authorization denied', {
    ...auditActorLogFields({ ...requester, allowedThrough: undefined }),
    ...(asked.group === undefined
      ? {}
      : { [asked.isAssumed === true ? 'assumedGroup' : 'decidingGroup']: asked.group }),
    ...(asked.source === undefined ? {} : { copyOf: truncateForAudit(asked.source.replace('\0', '*')) }),
    ...(asked.reason === undefined ? {} : { reason: asked.reason }),
    ...(asked.cause && { [asked.cause.isClosing ? 'closedBy' : 'acl']: formatAclBinding(asked.cause.acl) }),
    action: 'authorize',
    outcome: 'denied',
    principal,
    operation: aclOperationName(operation),
    resource: aclResourceTypeName(resource),
    name,
  })
}
