// Asks a cluster which users and user groups (those of an identity provider) its listeners can recognize, in order to
// warn of ACLs that match nobody.

import { GROUPS_CLAIM_CONFIG } from '#foundation/base/config/security/authentication-configs.ts'
import { type AclBinding, Permission } from '#foundation/security/acls/acl-binding.ts'
import { type KnownPrincipals, riskyAclProblem } from '#foundation/security/acls/risky-acl.ts'
import { INACTIVE_HOST_PREFIX } from '#foundation/security/acls/subnet-acls.ts'
import { isUserGroupAcl } from '#foundation/security/acls/user-group-acls.ts'
import {
  principalWarning,
  type UserGroupNames,
  userGroupNamesOf,
} from '#foundation/security/identity/user-group-names.ts'
import { KafkaError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import { describeConfig } from './configs.ts'
import { listUsers } from './users.ts'

/** Returns undefined for Kafka. Throws KafkaError, RequestError. */
export async function describeUserGroupNames(cluster: Cluster): Promise<UserGroupNames | undefined> {
  const { controllerId, nodes } = await cluster.refresh([])
  const entries = await describeConfig(cluster, {
    type: 'broker',
    name: String(controllerId < 0 ? nodes[0]!.id : controllerId),
  })
  const texts = new Map(entries.map(({ name, value }) => [name, value ?? '']))
  return texts.has(GROUPS_CLAIM_CONFIG) ? userGroupNamesOf(texts) : undefined
}

/**
 * One line for each principal of these ACLs that probably misses whom it is meant for (`principalWarning`). `newUsers`
 * are the SCRAM users that the caller is about to create. Throws RequestError.
 */
export async function aclPrincipalWarnings(
  cluster: Cluster,
  acls: readonly AclBinding[],
  newUsers: Iterable<string> = [],
): Promise<string[]> {
  // An ACL whose host has this prefix is stored, but matches no client.
  const active = acls.filter(({ host }) => !host.startsWith(INACTIVE_HOST_PREFIX))
  const principals = [...new Set(active.map(({ principal }) => principal))]
  if (principals.length === 0) return []
  try {
    const names = await describeUserGroupNames(cluster)
    if (names === undefined) return []
    const users = new Set(newUsers)
    const warnings = (): string[] =>
      principals.flatMap((principal) => principalWarning(names, principal, (user) => users.has(user)) ?? [])
    if (warnings().length === 0) return []
    for (const { name } of await listUsers(cluster)) users.add(name)
    return warnings()
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error
    // Most clusters have no provider, so a caller who may not read the configs is told only if the ACLs suggest one.
    if (!active.some(isUserGroupAcl)) return []
    return [`the groups' names could not be compared with the cluster's configs: ${error.message}`]
  }
}

/** The distinct results of `riskyAclProblem`. `newUsers` are as for `aclPrincipalWarnings`. Throws RequestError. */
export async function riskyAclProblems(
  cluster: Cluster,
  acls: readonly AclBinding[],
  newUsers: Iterable<string> = [],
): Promise<string[]> {
  const hasDeny = acls.some(({ permission }) => permission === Permission.deny)
  const known = hasDeny ? await describeKnownPrincipals(cluster, newUsers) : undefined
  return [...new Set(acls.flatMap((acl) => riskyAclProblem(acl, known) ?? []))]
}

async function describeKnownPrincipals(
  cluster: Cluster,
  newUsers: Iterable<string>,
): Promise<KnownPrincipals | undefined> {
  try {
    const names = await describeUserGroupNames(cluster)
    if (names === undefined) return undefined
    const users = new Set([...newUsers, ...(await listUsers(cluster)).map(({ name }) => name)])
    return { names, hasPassword: (user) => users.has(user) }
  } catch (error) {
    // A caller who may add ACLs need not be allowed to read the configs. `aclPrincipalWarnings` reports that.
    if (error instanceof KafkaError) return undefined
    throw error
  }
}

/** Like `aclPrincipalWarnings`, for the ACLs of groups only. */
export const unmatchedUserGroupWarnings = (cluster: Cluster, acls: readonly AclBinding[]): Promise<string[]> =>
  aclPrincipalWarnings(cluster, acls.filter(isUserGroupAcl))
