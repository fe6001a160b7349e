// Keeps the ACLs that a link created equal to the source's (decision 0053).

import { addAccessRules, findAccessRules, removeAccessRules } from '../../client/admin-access.ts'
import { KafkaError } from '../../client/client-error.ts'
import type { Cluster } from '../../client/cluster.ts'
import {
  type AccessRule,
  ANYTHING,
  PatternType,
  Permission,
  ruleProblem,
  ruleText,
  takesPattern,
  WILDCARD,
} from '../../security/access-rule.ts'
import { AclOperation, AclResource, SUBJECT_RESOURCE_PREFIX } from '../../security/rights.ts'
import { ruleHost } from '../../security/rule-host.ts'
import { LinkError } from '../link-types.ts'
import { Ledger } from './ledger.ts'
import { type LinkScope, needing, type SyncOptions, type SyncResult } from './scope.ts'

const ACLS_AT_ONCE = 500
const EVERY_ACL = {
  ...{ resourceType: ANYTHING, resourceName: null, patternType: ANYTHING },
  ...{ principal: null, host: null, operation: ANYTHING, permission: ANYTHING },
}

/** Stored in the ledger. */
const keyOf = (acl: AccessRule): string =>
  JSON.stringify([
    [acl.resourceType, acl.patternType, acl.resourceName],
    [acl.principal, ruleHost(acl.host), acl.operation, acl.permission],
  ])

const isDeny = ({ permission }: AccessRule): boolean => permission === Permission.deny
const isAllow = (acl: AccessRule): boolean => !isDeny(acl)
const isOnTopics = ({ resourceType, resourceName }: AccessRule): boolean =>
  resourceType === AclResource.topic && !resourceName.startsWith(SUBJECT_RESOURCE_PREFIX)

/** The ACL with which an operator stops the source's producers before a promotion. */
const isWriteFence = (acl: AccessRule): boolean =>
  isDeny(acl) &&
  isOnTopics(acl) &&
  acl.operation === AclOperation.write &&
  acl.principal === 'User:*' &&
  acl.host === WILDCARD

const isOnOneTopic = (acl: AccessRule): boolean =>
  isOnTopics(acl) && acl.patternType === PatternType.literal && acl.resourceName !== WILDCARD

const covers = (acl: AccessRule, resourceName: string): boolean =>
  takesPattern({ resourceName, patternType: PatternType.match }, acl.patternType, acl.resourceName)

/** Whether some resource falls under both. */
const overlap = (a: AccessRule, b: AccessRule): boolean =>
  a.resourceType === b.resourceType && (covers(a, b.resourceName) || covers(b, a.resourceName))

function whyMatchesNobody({ host, principal }: AccessRule): string | undefined {
  if (host.includes('/')) return 'address ranges are not supported'
  return /^(User|Token):/.test(principal) ? undefined : 'no client has this type of principal'
}

/** Undefined: the cluster has no authorizer. */
export async function readAcls(cluster: Cluster): Promise<AccessRule[] | undefined> {
  try {
    return await findAccessRules(cluster, EVERY_ACL)
  } catch (error) {
    if (error instanceof KafkaError && error.error === 'SECURITY_DISABLED') return undefined
    throw error
  }
}

/** Throws LinkError where the copies would be less protected than the source's topics, and the client's errors. */
export async function syncAcls(
  scope: LinkScope,
  { promoted, dryRun }: SyncOptions,
): Promise<SyncResult> {
  const { destination } = scope
  const source = await needing('Describe on the source cluster', readAcls(scope.source))
  // A source whose authorizer was switched off has not revoked anything.
  if (source === undefined) return { count: 0, notes: [] }
  const { wanted, notes } = wantedOf(source, scope)
  const present = await needing('Describe on this cluster', readAcls(destination))
  if (present === undefined) {
    if (wanted.length === 0) return { count: 0, notes }
    throw new LinkError(
      'the source has ACLs and this cluster has no authorizer, so every client could read the copies; ' +
        'set authorizer.class.name here (docs/acls.md)',
    )
  }
  const ledger = await Ledger.read(scope, 'acl')
  const [there, here] = [new Set(source.map(keyOf)), new Set(present.map(keyOf))]
  const missing = wanted.filter((acl) => !here.has(keyOf(acl)))
  const revoked = present.filter((acl) => !there.has(keyOf(acl)) && ledger.has(keyOf(acl)))
  const withheld = withheldOf({ missing, revoked }, promoted)
  for (const acl of withheld) {
    const difference = there.has(keyOf(acl)) ? 'is only in the source' : 'was removed in the source'
    notes.push(
      `ACL "${ruleText(acl)}" ${difference}; since topics are promoted, the link leaves that to you`,
    )
  }
  const added = missing.filter((acl) => !withheld.has(acl))
  const removed = revoked.filter((acl) => !withheld.has(acl))
  if (!dryRun) {
    await ledger.add(added.map(keyOf))
    // In this order, no request is allowed meanwhile that both the old and the new ACLs deny.
    await change(destination, addAccessRules, added.filter(isDeny))
    await change(destination, addAccessRules, added.filter(isAllow))
    await change(destination, removeAccessRules, removed.filter(isAllow))
    await change(destination, removeAccessRules, removed.filter(isDeny))
    for (const acl of removed) here.delete(keyOf(acl))
    await ledger.keepOnly([...there, ...here])
  }
  return { count: wanted.length - missing.length + added.length, notes }
}

/** The changes that could affect applications which have moved here, and those that would grant too much without them. */
function withheldOf(
  { missing, revoked }: Record<'missing' | 'revoked', readonly AccessRule[]>,
  promoted: readonly string[],
): ReadonlySet<AccessRule> {
  const concernsPromoted = (acl: AccessRule): boolean =>
    promoted.some((topic) => !isOnTopics(acl) || covers(acl, topic))
  const restrictions = [...missing.filter(isDeny), ...revoked.filter(isAllow)].filter(
    concernsPromoted,
  )
  const grants = [...missing.filter(isAllow), ...revoked.filter(isDeny)].filter(
    (acl) => concernsPromoted(acl) || restrictions.some((other) => overlap(acl, other)),
  )
  return new Set([...restrictions, ...grants])
}

function wantedOf(
  source: readonly AccessRule[],
  { includesTopic }: LinkScope,
): { wanted: AccessRule[]; notes: string[] } {
  const notes: string[] = []
  const wideAllows = source.filter((acl) => isAllow(acl) && !isOnOneTopic(acl))
  const wanted = source.filter((acl) => {
    const isException = (): boolean =>
      isDeny(acl) && wideAllows.some((allow) => overlap(acl, allow))
    if (isOnOneTopic(acl) && !includesTopic(acl.resourceName) && !isException()) return false
    const name = `ACL "${ruleText(acl)}"`
    const unmatched = whyMatchesNobody(acl)
    const problem = ruleProblem(acl) ?? (isDeny(acl) ? unmatched : undefined)
    if (problem !== undefined)
      throw new LinkError(`the source's ${name} can't be enforced here: ${problem}`)
    // It is copied all the same, because allow.everyone.if.no.acl.found would open a resource without ACLs.
    if (unmatched !== undefined) notes.push(`${name} allows nobody here: ${unmatched}`)
    if (isWriteFence(acl)) notes.push(`${name} is not copied: it would stop the producers here too`)
    return !isWriteFence(acl)
  })
  return { wanted, notes }
}

async function change(
  cluster: Cluster,
  send: typeof addAccessRules,
  acls: readonly AccessRule[],
): Promise<void> {
  for (let at = 0; at < acls.length; at += ACLS_AT_ONCE) {
    await needing('Alter on this cluster', send(cluster, acls.slice(at, at + ACLS_AT_ONCE)))
  }
}
