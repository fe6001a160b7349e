// Orders the ACL changes of `chronik apply` so that no state in between allows an operation that neither the old nor
// the new ACLs allow (decision 0140).
//
// The order is: add Denies, add Allows, remove Allows, remove Denies. While Allows change, the Denies of both states
// hold, so whatever an Allow grants, its own state grants too. All additions precede all removals, so what both states
// allow stays allowed, and a resource that has ACLs in both states is never open under allow.everyone.if.no.acl.found.

import { type AclBinding, formatAclBinding, Permission } from '#foundation/security/acls/acl-binding.ts'
import type { AclIndex } from '#foundation/security/acls/acl-index.ts'
import { AclOperation, AclResource, CLUSTER_RESOURCE_NAME } from '#foundation/security/acls/acl-operations.ts'
import { aclCoversName, EVERY_USER } from '#foundation/security/acls/acl-overlap.ts'
import { USER_GROUP_PREFIX } from '#foundation/security/identity/principal.ts'
import { type CallerAccess, type CallerPermission, callerPermissionText, onCluster } from './caller-access.ts'

export interface AclPhase {
  readonly action: 'add' | 'remove'
  readonly acls: readonly AclBinding[]
}

export interface AclDifference {
  readonly before: AclIndex
  readonly after: AclIndex
  readonly added: readonly AclBinding[]
  readonly removed: readonly AclBinding[]
  /** Whether a resource without ACLs may be open to everybody. */
  readonly mayAllowEveryone: boolean
}

export interface AclOrder {
  readonly phases: readonly AclPhase[]
  /** The changes that lock out the caller, which must follow everything else. */
  readonly lockingPhases: readonly AclPhase[]
  readonly lost: readonly CallerPermission[]
  /** Why the caller can't make these changes in a safe order. */
  readonly obstacle: string | undefined
}

const isAllow = ({ permission }: AclBinding): boolean => permission === Permission.allow
const isDeny = (acl: AclBinding): boolean => !isAllow(acl)
const isOnCluster = ({ resourceType }: AclBinding): boolean => resourceType === AclResource.cluster

/** Whether the ACL may apply to more than one user. */
export const isSharedAcl = ({ principal }: AclBinding): boolean =>
  principal === EVERY_USER || principal.startsWith(USER_GROUP_PREFIX)

const shareResource = (a: AclBinding, b: AclBinding): boolean =>
  a.resourceType === b.resourceType && (aclCoversName(a, b.resourceName) || aclCoversName(b, a.resourceName))

const shareClient = (a: AclBinding, b: AclBinding): boolean =>
  a.principal === b.principal || isSharedAcl(a) || isSharedAcl(b)

/** Whether one of the two is a Deny that may override the other. */
const interact = (a: AclBinding, b: AclBinding): boolean =>
  isAllow(a) !== isAllow(b) && shareClient(a, b) && shareResource(a, b)

export function aclIndexAfter(index: AclIndex, { action, acls }: AclPhase): AclIndex {
  return acls.reduce((result, acl) => (action === 'add' ? result.with(acl) : result.without(acl)), index)
}

export function orderAclChanges(difference: AclDifference, caller: CallerAccess): AclOrder {
  const { before, after, added, removed, mayAllowEveryone } = difference
  const lost = caller.lostUnder(after)
  const takes = (acl: AclBinding, some: readonly CallerPermission[]): boolean =>
    some.some(({ resourceType, name }) => acl.resourceType === resourceType && aclCoversName(acl, name))
  // Permissions that the caller has only because the resource has no ACL yet.
  const lostByClosing = lost.filter(({ resourceType, name }) => !before.hasAclsFor(resourceType, name))
  const locking = new Set([
    ...added.filter((acl) => takes(acl, isDeny(acl) && caller.isNamedBy(acl) ? lost : lostByClosing)),
    ...removed.filter((acl) => isAllow(acl) && caller.isNamedBy(acl) && takes(acl, lost)),
  ])
  const [adding, removing] = [added.filter((acl) => !locking.has(acl)), removed.filter((acl) => !locking.has(acl))]
  // Under allow.everyone.if.no.acl.found, a resource's first ACL closes it to everybody else. So the caller's own
  // Allows are added first and removed last.
  const ownAllows = (acls: readonly AclBinding[], otherState: AclIndex): Set<AclBinding> => {
    const denies = acls.filter(isDeny)
    const isClusterOpen = !otherState.hasAclsFor(AclResource.cluster, CLUSTER_RESOURCE_NAME)
    const isFree = (acl: AclBinding): boolean =>
      (isOnCluster(acl) && isClusterOpen) || !denies.some((deny) => interact(acl, deny))
    return new Set(acls.filter((acl) => mayAllowEveryone && isAllow(acl) && caller.isNamedBy(acl) && isFree(acl)))
  }
  const [first, last] = [ownAllows(adding, before), ownAllows(removing, after)]
  const phases = nonEmpty([
    { action: 'add', acls: [...first] },
    { action: 'add', acls: adding.filter(isDeny) },
    { action: 'add', acls: adding.filter((acl) => isAllow(acl) && !first.has(acl)) },
    { action: 'remove', acls: removing.filter((acl) => isAllow(acl) && !last.has(acl)) },
    { action: 'remove', acls: removing.filter(isDeny) },
    { action: 'remove', acls: [...last] },
  ])
  // The ACLs of the cluster go last of all, because changing ACLs needs them.
  const lockingOf = (acls: readonly AclBinding[]) => acls.filter((acl) => locking.has(acl))
  const lockingPhases = nonEmpty([
    { action: 'add', acls: lockingOf(added).filter((acl) => !isOnCluster(acl) && isDeny(acl)) },
    { action: 'add', acls: lockingOf(added).filter((acl) => !isOnCluster(acl) && isAllow(acl)) },
    { action: 'remove', acls: lockingOf(removed).filter((acl) => !isOnCluster(acl)) },
    { action: 'add', acls: lockingOf(added).filter(isOnCluster) },
    { action: 'remove', acls: lockingOf(removed).filter(isOnCluster) },
  ])
  // A postponed change must not be what keeps an earlier one from granting too much.
  const unsafe =
    lockingOf(added).find(
      (acl) =>
        (isDeny(acl) && adding.some((other) => interact(acl, other))) ||
        removing.some(
          (other) => shareResource(acl, other) && (mayAllowEveryone || (isDeny(other) && shareClient(acl, other))),
        ),
    ) ?? lockingOf(removed).find((acl) => removing.some((other) => interact(acl, other)))
  const obstacle =
    unsafe === undefined
      ? interruptionOf(before, { phases, lockingPhases }, caller)
      : `the change of "${formatAclBinding(unsafe)}" locks you out, but other changes are safe only after it`
  return { phases, lockingPhases, lost, obstacle }
}

const nonEmpty = (phases: readonly AclPhase[]): AclPhase[] => phases.filter(({ acls }) => acls.length > 0)

/** Finds a state in between in which the caller could neither continue nor repeat the run. */
function interruptionOf(
  before: AclIndex,
  { phases, lockingPhases }: Pick<AclOrder, 'phases' | 'lockingPhases'>,
  caller: CallerAccess,
): string | undefined {
  let index = before
  for (const phase of [...phases, ...lockingPhases.slice(0, -1)]) {
    index = aclIndexAfter(index, phase)
    const [lost] = caller.lostUnder(index, phases.includes(phase) ? undefined : [onCluster(AclOperation.alter)])
    if (lost !== undefined) return `you would lose ${callerPermissionText(lost)} before the last change`
  }
  return undefined
}
