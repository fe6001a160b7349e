// Orders the user changes of `chronik apply` around its ACL changes. An old password must never work together with a
// new grant, nor a new password with a grant that is being revoked. So old passwords are deleted before the ACLs
// change, and new ones are set afterwards (decision 0140). A lockout is a change that takes away the caller's own
// access. `plan.needs` makes the run depend on a consent.
//
// `isDevelopment` is set if the files are fitted to a development cluster.

import { isPasswordLogin } from '#clients/client/login.ts'
import { addAcls, removeAcls } from '#clients/client/admin/acls.ts'
import { removeCredentials, setPassword } from '#clients/client/admin/users.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import { type AclBinding, formatAclBinding, Permission } from '#foundation/security/acls/acl-binding.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { aclCoversName, EVERY_USER } from '#foundation/security/acls/acl-overlap.ts'
import { SCRAM_MECHANISMS } from '#foundation/security/sasl/scram-credential.ts'
import { type AclDifference, type AclOrder, type AclPhase, isSharedAcl, orderAclChanges } from './acl-order.ts'
import { CallerAccess, callerPermissionText, mayBeHiddenSuperuser, presumedPrincipals } from './caller-access.ts'
import { planAcls } from './plan-acls.ts'
import { type PlanContext, requireClusterOperation } from './plan-context.ts'
import { type CredentialChange, planUsers } from './plan-users.ts'
import type { ApplyStep } from './plan.ts'

export interface AccessSteps {
  /** Each is safe only if all before it have succeeded. */
  readonly ordered: readonly ApplyStep[]
  /** After these, the caller may be unable to do anything. */
  readonly locking: readonly ApplyStep[]
}

interface ResourceChanges {
  readonly deletedTopics: ReadonlySet<string>
  /** The new topics and subjects, as names of topic resources. */
  readonly created: readonly string[]
}

const ACLS_PER_REQUEST = 1_000
/** A Chronik node closes the connections of a revoked password within this time. */
const REVOCATION_MS = 1_000

export async function planUsersAndAcls(
  context: PlanContext,
  { deletedTopics, created }: ResourceChanges,
): Promise<AccessSteps> {
  const { cluster, plan, spec, requester, isDevelopment } = context
  const acls = await planAcls(context, deletedTopics)
  const grantsTo = grantTest(acls)
  const users = await planUsers(context, grantsTo)
  const changesAcls = acls.added.length + acls.removed.length > 0
  if (users.length === 0 && !changesAcls) return { ordered: [], locking: [] }
  requireClusterOperation(context, AclOperation.alter, 'users and ACLs')
  const order = orderAclChanges(acls, new CallerAccess(context, acls.before, acls.added))
  const own = users.filter((change) => mayRevokeCaller(context, change))
  const others = users.filter((change) => !own.includes(change))
  const unlessSuperuser = mayBeHiddenSuperuser(context) ? '; if you are in super.users, add --superuser' : ''
  const [lost] = order.lost
  if (lost !== undefined) {
    const who = presumedPrincipals(context)?.[0] ?? 'your principal'
    const more = order.lost.length > 1 ? ` and ${order.lost.length - 1} more permissions` : ''
    const verb = requester.principals === undefined ? 'may lose' : 'lose'
    plan.needs('lockout', `you (${who}) ${verb} ${callerPermissionText(lost)}${more}${unlessSuperuser}`)
  }
  for (const { user } of own) plan.needs('lockout', `the credentials of ${user}, which this command uses, stop working`)
  const obstacle = order.obstacle ?? lockoutObstacle(order, acls, { own, others, created })
  if (obstacle !== undefined) {
    plan.problems.push(
      `this plan is a lockout that has no safe order: ${obstacle}; ` +
        `apply it as another administrator, or in two steps${unlessSuperuser}`,
    )
  }
  const [early, late]: [ApplyStep[], ApplyStep[]] = [[], []]
  for (const change of others) {
    const { user, revoked, set } = change
    const mustRevokeEarly = revoked.length > 0 && (set.length === 0 || grantsTo(user))
    if (mustRevokeEarly) early.push(() => removeCredentials(cluster, user, revoked))
    // A run that is killed between the two leaves a user without a password, which the next run adds.
    if (set.length > 0) late.push(() => changeCredentials(cluster, change))
    if (mustRevokeEarly && grantsTo(user) && !requester.isChronik) {
      plan.warnings.add(
        `Kafka keeps the open connections of ${user} until they re-authenticate, and the new ACLs apply to them`,
      )
    }
  }
  // This also waits if no password is revoked now, because a run that was just killed may have revoked one.
  const waits = changesAcls && spec.sections.has('users') && requester.isChronik && !isDevelopment
  if (waits) early.push(() => sleepFor(cluster.env.timers, REVOCATION_MS))
  const aclSteps = (phases: readonly AclPhase[]) => phases.map((phase) => () => changeAcls(cluster, phase))
  return {
    ordered: [...early, ...aclSteps(order.phases), ...late],
    locking: [...aclSteps(order.lockingPhases), ...own.map((change) => () => changeCredentials(cluster, change))],
  }
}

function mayRevokeCaller(context: PlanContext, { user, revoked, set }: CredentialChange): boolean {
  const { login } = context.cluster.connectionOptions
  if (!isPasswordLogin(login)) return false
  if (login.isToken === true) return revoked.length > 0 && presumedPrincipals(context)?.[0] === `User:${user}`
  if (login.user !== user) return false
  // PLAIN is checked against whichever SCRAM password the user has.
  return login.mechanism === 'PLAIN' ? revoked.length + set.length > 0 : revoked.includes(login.mechanism)
}

/** Returns a test of whether the changes may allow a user something new. */
function grantTest({ added, removed, mayAllowEveryone }: AclDifference): (user: string) => boolean {
  const grants = [
    ...added.filter(({ permission }) => permission === Permission.allow),
    ...removed.filter(({ permission }) => permission === Permission.deny),
  ]
  const principals = new Set(grants.map(({ principal }) => principal))
  const isForAll = principals.has(EVERY_USER) || (mayAllowEveryone && removed.length > 0)
  return (user) => isForAll || principals.has(`User:${user}`)
}

/**
 * The ACL changes that lock out the caller come last, so they can't protect a new topic or restrict a new password in
 * time. A *shared* ACL is one that may apply to several users: its principal is the wildcard or a user group.
 */
function lockoutObstacle(
  { lockingPhases, lost }: AclOrder,
  { mayAllowEveryone }: AclDifference,
  { own, others, created }: Pick<ResourceChanges, 'created'> & Record<'own' | 'others', readonly CredentialChange[]>,
): string | undefined {
  const losesAlter = lost.some(
    (access) => access.resourceType === AclResource.cluster && access.operation === AclOperation.alter,
  )
  if (own.length > 0 && losesAlter)
    return 'you would lose both your password and your ACLs, and each change needs the other'
  const addsPassword = others.some(({ set }) => set.length > 0)
  const isNeededEarlier = (acl: AclBinding): boolean =>
    addsPassword || (acl.resourceType === AclResource.topic && created.some((name) => aclCoversName(acl, name)))
  const late = lockingPhases
    .flatMap(({ action, acls }) => acls.filter((acl) => isSharedAcl(acl) || (mayAllowEveryone && action === 'add')))
    .find(isNeededEarlier)
  return (
    late &&
    `the change of "${formatAclBinding(late)}" locks you out, but must precede new passwords, topics and subjects`
  )
}

async function changeCredentials(cluster: Cluster, { user, revoked, set, password }: CredentialChange): Promise<void> {
  if (password === undefined) return removeCredentials(cluster, user, revoked)
  // One request is atomic on Chronik. For Kafka, it is split in the order of SCRAM_MECHANISMS.
  if (set.join() === Object.keys(SCRAM_MECHANISMS).join()) return setPassword(cluster, user, password)
  for (const mechanism of set) await setPassword(cluster, user, password, mechanism)
}

async function changeAcls(cluster: Cluster, { action, acls }: AclPhase): Promise<void> {
  for (let at = 0; at < acls.length; at += ACLS_PER_REQUEST) {
    await (action === 'add' ? addAcls : removeAcls)(cluster, acls.slice(at, at + ACLS_PER_REQUEST))
  }
}
