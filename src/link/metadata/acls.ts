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

/** Whether applications that have moved here may depend on it. */
const concernsPromoted = (acl: AccessRule, promoted: readonly string[]): boolean =>
  promoted.some(
    (resourceName) =>
      !isOnTopics(acl) ||
      takesPattern(
        { resourceName, patternType: PatternType.match },
        acl.patternType,
        acl.resourceName,
      ),
  )

function whyUnenforceable(acl: AccessRule): string | undefined {
  if (acl.host.includes('/')) return 'address ranges are not supported'
  return (
    ruleProblem(acl) ??
    (/^(User|Token):/.test(acl.principal) ? undefined : 'no client has this type of principal')
  )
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
  const changeable = (acls: readonly AccessRule[], difference: string): AccessRule[] =>
    acls.filter((acl) => {
      if (!concernsPromoted(acl, promoted)) return true
      notes.push(
        `ACL "${ruleText(acl)}" ${difference}; it may concern promoted topics, so the link leaves that to you`,
      )
      return false
    })
  const missing = wanted.filter((acl) => !here.has(keyOf(acl)))
  const added = changeable(missing, 'is only in the source')
  const revoked = present.filter((acl) => !there.has(keyOf(acl)) && ledger.has(keyOf(acl)))
  const removed = changeable(revoked, 'was removed in the source')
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

function wantedOf(
  source: readonly AccessRule[],
  { includesTopic }: LinkScope,
): { wanted: AccessRule[]; notes: string[] } {
  const notes: string[] = []
  const wanted = source.filter((acl) => {
    const isOneTopic =
      isOnTopics(acl) && acl.patternType === PatternType.literal && acl.resourceName !== WILDCARD
    if (isOneTopic && !includesTopic(acl.resourceName)) return false
    const problem = whyUnenforceable(acl)
    if (problem !== undefined && isDeny(acl)) {
      throw new LinkError(`the source's ACL "${ruleText(acl)}" can't be enforced here: ${problem}`)
    }
    const reason = isWriteFence(acl) ? 'it would stop the producers here too' : problem
    if (reason !== undefined) notes.push(`ACL "${ruleText(acl)}" is not copied: ${reason}`)
    return reason === undefined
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
