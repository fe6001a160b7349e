// Compares the cluster's ACLs with the `acls` section of a cluster file. No Kafka request validates an ACL without
// storing it, so this repeats the cluster's checks.

import { readAcls, aclIdentity } from '#clients/client/admin/acls.ts'
import {
  ACL_OPERATION_ALL,
  ACL_WILDCARD,
  type AclBinding,
  aclOperationName,
  aclResourceTypeName,
  formatAclBinding,
  PatternType,
  Permission,
} from '#foundation/security/acls/acl-binding.ts'
import { storedAclHost } from '#foundation/security/acls/acl-host.ts'
import { AclIndex } from '#foundation/security/acls/acl-index.ts'
import { ACL_OPERATIONS_BY_RESOURCE, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { INACTIVE_HOST_PREFIX, isSubnetAcl } from '#foundation/security/acls/subnet-acls.ts'
import { unmatchableAclProblem } from '#foundation/security/acls/unmatchable-acl.ts'
import { isUserGroupAcl } from '#foundation/security/acls/user-group-acls.ts'
import { reviewNewAcls } from '#clients/client/admin/acl-review.ts'
import { aclResourceOf } from './acl-entries.ts'
import { type AclDifference, aclIndexAfter } from './acl-order.ts'
import { possibleAllowEveryone } from './caller-access.ts'
import { brokerSetting, type PlanContext, requireWithinBrokerLimit } from './plan-context.ts'
import { checkRemovedDenies, isStillRuled } from './prune-guards.ts'
import type { DeclaredAcl } from './spec.ts'

const NO_DIFFERENCE: AclDifference = {
  before: AclIndex.EMPTY,
  after: AclIndex.EMPTY,
  added: [],
  removed: [],
  mayAllowEveryone: false,
}

export async function planAcls(context: PlanContext, deletedTopics: ReadonlySet<string>): Promise<AclDifference> {
  const { cluster, spec, prune, plan, isDevelopment } = context
  if (spec.acls.size === 0 && !prune.has('acls')) return NO_DIFFERENCE
  const existing = await readAcls(cluster)
  if (existing === undefined) {
    const [first] = spec.acls.values()
    if (first === undefined) return NO_DIFFERENCE
    const cause = 'this cluster has no authorizer (authorizer.class.name), so every client may do everything'
    // `isDevelopment` (`--dev`) fits the files to a development cluster, which may have no authorizer.
    if (isDevelopment) plan.warnings.add(`the ACLs are skipped: ${cause}`)
    else plan.problems.push(`${first.at}: ACLs can't be enforced: ${cause}`)
    return NO_DIFFERENCE
  }
  const present = new Set(existing.map(aclIdentity))
  const wanted = new Map<string, DeclaredAcl>()
  for (const [identity, { at, acl }] of spec.acls) {
    const stored = present.has(identity) ? acl : { ...acl, host: storedAclHost(acl.host) }
    wanted.set(aclIdentity(stored), { at, acl: stored })
  }
  const missing = [...wanted].filter(([identity]) => !present.has(identity)).map(([, declared]) => declared)
  const added = missing.map(({ acl }) => acl)
  const removed = existing.filter((acl) => prune.coversAcl(acl) && !wanted.has(aclIdentity(acl)))
  if (added.length + removed.length === 0) return NO_DIFFERENCE
  for (const acl of added) plan.add('create', 'acl', formatAclBinding(acl))
  for (const acl of removed) plan.add('delete', 'acl', formatAclBinding(acl))
  checkAdditions(context, missing)
  // The old ACLs are removed only after the new ones are added.
  if (added.length > 0) requireWithinBrokerLimit(context, 'chronik.acls.max', existing.length + added.length)
  const before = aclIndexAfter(AclIndex.EMPTY, { action: 'add', acls: existing })
  const after = aclIndexAfter(aclIndexAfter(before, { action: 'add', acls: added }), {
    action: 'remove',
    acls: removed,
  })
  const mayAllowEveryone = possibleAllowEveryone(context).includes(true)
  const review = await reviewNewAcls(cluster, added, { newUsers: [...spec.users.keys()], after: [...after] })
  for (const warning of review.warnings) plan.warnings.add(warning)
  for (const risk of review.risks) plan.needs('open-access', risk)
  checkRemovedDenies(context, removed, after, mayAllowEveryone)
  const staysDeleted = brokerSetting(context, 'auto.create.topics.enable') === 'false'
  const isOfDeletedTopic = ({ resourceType, patternType, resourceName }: AclBinding): boolean =>
    staysDeleted &&
    resourceType === AclResource.topic &&
    patternType === PatternType.literal &&
    deletedTopics.has(resourceName)
  // A resource is still ruled if some ACL applies to it. Opening one needs the user's consent (`--allow`).
  const opened = removed.filter((acl) => mayAllowEveryone && !isOfDeletedTopic(acl) && !isStillRuled(after, acl))
  for (const resource of new Set(opened.map(resourceText))) {
    plan.needs(
      'open-access',
      `${resource} loses its last ACL, so allow.everyone.if.no.acl.found=true opens it to everybody`,
    )
  }
  return { before, after, added, removed, mayAllowEveryone }
}

const resourceText = ({ resourceType, resourceName, patternType }: AclBinding): string =>
  `${aclResourceTypeName(resourceType)} ${resourceName}${patternType === PatternType.prefixed ? '…' : ''}`

/** An inactive ACL, which an upgrade has disabled (`security/subnet-acls.ts`), is meant to match nothing. */
export function declaredAclProblems({ at, acl }: DeclaredAcl): string[] {
  const [key, name] = aclResourceOf(acl)
  if (key === 'subject' && name.endsWith(ACL_WILDCARD)) {
    return [`${at}: * in ${name} is not a wildcard; use "prefix: true" with a name without *`]
  }
  const problem = acl.host.startsWith(INACTIVE_HOST_PREFIX) ? undefined : unmatchableAclProblem(acl)
  return problem === undefined ? [] : [`${at}: ${problem}`]
}

function checkAdditions({ requester, plan }: PlanContext, additions: readonly DeclaredAcl[]): void {
  for (const { at, acl } of additions) {
    plan.problems.push(...declaredAclProblems({ at, acl }))
    if (isSubnetAcl(acl) && !requester.isChronik) plan.warnings.add('Kafka before 4.4 matches no client with a subnet')
    const doubt = likelyMistakeIn(acl, requester.isChronik)
    if (doubt === undefined) continue
    // An Allow that matches nothing is noticed as soon as a client needs it. A Deny is not.
    if (acl.permission === Permission.deny) plan.needs('open-access', `${at}: this Deny may not apply: ${doubt}`)
    else plan.warnings.add(`${at}: ${doubt}`)
  }
}

function likelyMistakeIn(acl: AclBinding, isChronik: boolean): string | undefined {
  const { principal, resourceType, resourceName, patternType, operation } = acl
  if (isUserGroupAcl(acl) && !isChronik) return "Kafka's standard authorizer matches no client with a Group: principal"
  if (/[^:]\*|:\s|,\s*(User|Group):/.test(principal)) return `"${principal}" matches only a client of exactly that name`
  if (/\$\{|\{\{/.test(principal + resourceName))
    return 'a cluster file expands no variables, so this name is taken as it is'
  if (resourceName.includes(ACL_WILDCARD) && (resourceName !== ACL_WILDCARD || patternType === PatternType.prefixed)) {
    return `* in ${resourceName} is not a wildcard; use "prefix: true" with a name without *`
  }
  const operations: readonly number[] = [ACL_OPERATION_ALL, ...ACL_OPERATIONS_BY_RESOURCE[resourceType as AclResource]]
  if (operations.includes(operation)) return undefined
  return `${aclOperationName(operation)} has no effect on a ${aclResourceTypeName(resourceType)}`
}
