// Compares the cluster's SCRAM users with the `users` section of a cluster file. A cluster never reveals a credential,
// so a password is compared by authenticating.
//
// `passwords` says how to treat a password that can't be compared. `set` treats it as changed, and `keep` as unchanged.
// With `compare`, the plan fails, because an old password must not stay valid unnoticed. With `skip`, no password is compared.
// `isDevelopment` fits the files to a development cluster.

import { checkPassword, listUsers } from '#clients/client/admin/users.ts'
import type { ScramMechanism } from '#foundation/security/sasl/scram-credential.ts'
import { mapFewAtOnce, type PlanContext, requireWithinBrokerLimit } from './plan-context.ts'
import { checkDeletedSuperusers } from './prune-guards.ts'
import { userNameProblem } from '#foundation/security/user-names.ts'
import type { DeclaredUser } from './spec.ts'

export interface CredentialChange {
  readonly user: string
  /** The mechanisms whose present password stops working. */
  readonly revoked: readonly ScramMechanism[]
  /** The mechanisms that get `password`, in order. Empty for a deletion. */
  readonly set: readonly ScramMechanism[]
  readonly password: string | undefined
}

export async function planUsers(
  context: PlanContext,
  gainsAccess: (user: string) => boolean,
): Promise<CredentialChange[]> {
  const { cluster, spec, prune, plan } = context
  if (spec.users.size === 0 && !prune.has('users')) return []
  const existing = new Map((await listUsers(cluster)).map(({ name, mechanisms }) => [name, mechanisms]))
  const compared = await mapFewAtOnce([...spec.users], ([user, declared]) =>
    compare(context, user, declared, existing.get(user)),
  )
  const uncompared = [...spec.users].filter((_, i) => compared[i] === 'uncompared')
  for (const [user, { at }] of uncompared) {
    const text = `${at}: the password of ${user} can't be compared without SCRAM on this listener`
    if (context.passwords === 'compare') plan.problems.push(`${text}; add --set-passwords or --keep-passwords`)
    else plan.warnings.add(`${text}, so it is left as it is; --set-passwords sets it`)
  }
  const changes = compared.filter((change) => typeof change === 'object')
  let count = existing.size
  for (const { user, revoked, set } of changes) {
    const problem = existing.has(user) ? undefined : userNameProblem(user)
    if (problem !== undefined) plan.problems.push(`${spec.users.get(user)!.at}: ${problem}`)
    const other = existing.get(user)?.find((mechanism) => !spec.users.get(user)!.mechanisms.includes(mechanism))
    if (other !== undefined)
      plan.warnings.add(`${user} keeps its old password for ${other}, which its mechanisms do not name`)
    if (revoked.length === existing.get(user)?.length && gainsAccess(user) && !context.isDevelopment) {
      plan.warnings.add(
        `${user} gets a new password and new access, so it is deleted first, which on Chronik revokes its delegation tokens`,
      )
    }
    plan.add(existing.has(user) ? 'update' : 'create', 'user', user, [`password for ${set.toSorted().join(', ')}`])
    if (!existing.has(user)) count++
  }
  for (const [user, revoked] of existing) {
    if (spec.users.has(user) || !prune.covers('users', user)) continue
    plan.add('delete', 'user', user)
    changes.push({ user, revoked, set: [], password: undefined })
    count--
  }
  const deleted = changes.filter(({ set }) => set.length === 0).map(({ user }) => user)
  const remaining = [...existing.keys(), ...changes.map(({ user }) => user)].filter((user) => !deleted.includes(user))
  checkDeletedSuperusers(context, deleted, remaining)
  if (count > existing.size) requireWithinBrokerLimit(context, 'chronik.users.max', count)
  return changes
}

async function compare(
  { cluster, plan, passwords, isDevelopment }: PlanContext,
  user: string,
  { at, password, mechanisms }: DeclaredUser,
  present: readonly ScramMechanism[] = [],
): Promise<CredentialChange | 'uncompared' | undefined> {
  if (password === undefined) {
    if (present.length > 0) return undefined
    if (isDevelopment) plan.warnings.add(`${at}: user ${user} is skipped, because it has no password`)
    else plan.problems.push(`${at}: user ${user} does not exist, so it needs passwordFile or passwordEnv`)
    return undefined
  }
  const found: Record<'missing' | 'matches' | 'differs' | 'unknown', ScramMechanism[]> = {
    missing: [],
    matches: [],
    differs: [],
    unknown: [],
  }
  for (const mechanism of mechanisms) {
    if (!present.includes(mechanism)) found.missing.push(mechanism)
    else if (passwords !== 'skip') found[await checkPassword(cluster, { user, password, mechanism })].push(mechanism)
  }
  const { missing, matches, differs, unknown } = found
  const isUncompared = unknown.length > 0 && matches.length + differs.length + missing.length === 0
  if (isUncompared && passwords !== 'set') return 'uncompared'
  if (!isUncompared && differs.length + missing.length === 0) return undefined
  // The mechanisms whose password can't be compared go first, so that a run that is killed in between leaves a
  // difference that the next one sees.
  const revoked = [...unknown, ...differs]
  return { user, revoked, set: [...revoked, ...missing], password }
}
