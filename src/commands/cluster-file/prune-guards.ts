// Safety checks for `chronik apply --prune`. Removing an effective Deny ACL or the last superuser needs the user's
// consent (`--allow`). A deletion that may only be due to a file that has lost its contents is refused.

import { parseSuperusers } from '#foundation/base/config/security/superusers.ts'
import {
  ACL_OPERATION_ALL,
  ACL_WILDCARD,
  type AclBinding,
  formatAclBinding,
  PatternType,
  Permission,
} from '#foundation/security/acls/acl-binding.ts'
import { type AclIndex, MATCH_ALL_ACL_FILTER } from '#foundation/security/acls/acl-index.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { aclCoversName, EVERY_USER, mayNameSameUser } from '#foundation/security/acls/acl-overlap.ts'
import { brokerSetting, type PlanContext } from './plan-context.ts'
import type { ClusterPlan, PlannedChange } from './plan.ts'
import { type ClusterSpec, PRUNED_SECTIONS } from './spec.ts'

/**
 * A file with only comments is a problem if it may have declared something that the plan prunes. Comments that have
 * sections show what it declared. Without any, it may be the header that a failed generator has left.
 */
export function commentedOutProblems(spec: ClusterSpec, { changes }: ClusterPlan): string[] {
  const pruned = changes.filter(({ action, kind, name }) => {
    if (kind === 'group') return !spec.groups.has(name)
    // A file can also remove a quota by setting its values to null.
    return action === 'delete' && !(kind === 'quota' && spec.quotas.has(name))
  })
  return [...spec.commentedOut].flatMap(([file, text]) => {
    const sections: string[] = PRUNED_SECTIONS.filter((section) => new RegExp(`^[# \\t]*${section}:`, 'm').test(text))
    // A plan's name of an ACL or a quota does not appear in its entry.
    const isDeclared = ({ kind, name }: PlannedChange): boolean =>
      sections.includes(kind === 'subject' ? 'schemas' : `${kind}s`) &&
      (kind === 'acl' || kind === 'quota' || text.includes(name))
    const lost = sections.length === 0 ? pruned[0] : pruned.find(isDeclared)
    if (lost === undefined) return []
    return (
      `${file}:1: the file is empty, except for comments, and ${lost.kind} ${lost.name} would be pruned; ` +
      'if that is intended, write {} in it'
    )
  })
}

/** A removed Deny needs consent, unless another Deny covers it or no Allow overlaps it. */
export function checkRemovedDenies(
  { plan }: PlanContext,
  removed: readonly AclBinding[],
  after: AclIndex,
  mayAllowEveryone: boolean,
): void {
  const denies = removed.filter(({ permission }) => permission === Permission.deny)
  for (const [resourceType, ofType] of Map.groupBy(denies, (deny) => deny.resourceType)) {
    const remaining = (permission: number) => [...after.matching({ ...MATCH_ALL_ACL_FILTER, resourceType, permission })]
    const [allows, others] = [remaining(Permission.allow), remaining(Permission.deny)]
    for (const deny of ofType) {
      if (others.some((other) => covers(other, deny))) continue
      const allow = allows.find((allow) => mayOverlap(allow, deny))
      const lifted = `pruning the Deny "${formatAclBinding(deny)}"`
      if (allow !== undefined)
        plan.needs('deny-removal', `${lifted} may give access through "${formatAclBinding(allow)}"`)
      else if (mayAllowEveryone && !isStillRuled(after, deny)) {
        // The consent to open a resource to everybody, `open-access`, includes those who were denied.
        plan.warnings.add(`${lifted} may give access through allow.everyone.if.no.acl.found`)
      } else plan.warnings.add(`${lifted} gives no access now, but a later Allow will`)
    }
  }
}

/** For a prefix, this tries a name that only the same prefix or a shorter one matches. */
export const isStillRuled = (acls: AclIndex, acl: AclBinding): boolean =>
  acls.hasAclsFor(acl.resourceType, sampleNameOf(acl))

const sampleNameOf = ({ resourceName, patternType }: AclBinding): string =>
  patternType === PatternType.prefixed ? `${resourceName}\0` : resourceName

const coversPattern = (wide: AclBinding, narrow: AclBinding): boolean => aclCoversName(wide, sampleNameOf(narrow))

const covers = (wide: AclBinding, narrow: AclBinding): boolean =>
  [narrow.principal, EVERY_USER].includes(wide.principal) &&
  [narrow.host, ACL_WILDCARD].includes(wide.host) &&
  [narrow.operation, ACL_OPERATION_ALL].includes(wide.operation) &&
  coversPattern(wide, narrow)

/** Only two different IPv4 addresses count as separate hosts. Most Allows imply Describe. */
function mayOverlap(allow: AclBinding, deny: AclBinding): boolean {
  const both = [allow, deny]
  const isImplied =
    deny.operation === AclOperation.describe ||
    (deny.operation === AclOperation.describeConfigs && allow.operation === AclOperation.alterConfigs)
  return (
    mayNameSameUser(allow, deny) &&
    (allow.host === deny.host || both.some(({ host }) => !/^[\d.]+$/.test(host))) &&
    (allow.operation === deny.operation ||
      isImplied ||
      both.some(({ operation }) => operation === ACL_OPERATION_ALL)) &&
    (coversPattern(allow, deny) || coversPattern(deny, allow))
  )
}

/**
 * `remaining` are the SCRAM users after the plan. Nobody can tell whether another principal in `super.users` can still
 * log in.
 */
export function checkDeletedSuperusers(
  context: PlanContext,
  deleted: readonly string[],
  remaining: readonly string[],
): void {
  const { plan, requester } = context
  if (deleted.length === 0) return
  const listed = brokerSetting(context, 'super.users') ?? requester.superusers
  // Chronik tells every requester who may delete users.
  if (listed === undefined)
    return void plan.warnings.add("super.users can't be read; check that --prune users leaves a superuser")
  const superusers = new Set(parseSuperusers(listed))
  const going = deleted.map((user) => `User:${user}`).filter((principal) => superusers.has(principal))
  const staying = [...remaining.map((user) => `User:${user}`), ...(requester.principals ?? [])]
  if (going.length === 0 || staying.some((principal) => superusers.has(principal) && !going.includes(principal))) return
  plan.needs('superuser-deletion', `without ${going.join(' and ')}, no superuser with a password is left`)
}
