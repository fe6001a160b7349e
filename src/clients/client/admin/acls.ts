// Admin client for ACLs: lists, creates and deletes them.

import { apiVersions } from '#foundation/protocol/messages/api-versions.ts'
import { createAcls } from '#foundation/protocol/messages/create-acls.ts'
import { deleteAcls } from '#foundation/protocol/messages/delete-acls.ts'
import { describeAcls } from '#foundation/protocol/messages/describe-acls.ts'
import {
  type AclBinding,
  type AclBindingFilter,
  aclOperationName,
  aclResourceTypeName,
  PatternType,
  Permission,
} from '#foundation/security/acls/acl-binding.ts'
import { isSubnetAcl } from '#foundation/security/acls/subnet-acls.ts'
import { isUserGroupAcl } from '#foundation/security/acls/user-group-acls.ts'
import { MATCH_ALL_ACL_FILTER } from '#foundation/security/acls/acl-index.ts'
import { callController } from './topics.ts'
import { KafkaError, throwIfError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import { type BrokerConnection, CLIENT_SOFTWARE } from '../connection.ts'

export function toAclCreation(acl: AclBinding) {
  const { patternType, permission, ...rule } = acl
  return {
    ...rule,
    resourcePatternType: patternType,
    permissionType: permission,
    // Chronik's extensions, by which the sender confirms that it knows that such an ACL takes effect.
    knowsSubnets: isSubnetAcl(acl),
    knowsUserGroups: isUserGroupAcl(acl),
  }
}

export const toAclRequestFilter = (filter: AclBindingFilter) => ({
  resourceTypeFilter: filter.resourceType,
  resourceNameFilter: filter.resourceName,
  patternTypeFilter: filter.patternType,
  principalFilter: filter.principal,
  hostFilter: filter.host,
  operation: filter.operation,
  permissionType: filter.permission,
})

/** Like every request function in this file, throws KafkaError or RequestError. */
export function findAcls(cluster: Cluster, filter: AclBindingFilter): Promise<AclBinding[]> {
  return callController(cluster, true, (connection) => requestAcls(connection, filter))
}

/** The ACLs that match any of the filters, each once. */
export async function findAclsMatchingAny(
  cluster: Cluster,
  filters: readonly AclBindingFilter[],
): Promise<AclBinding[]> {
  return distinctAcls((await Promise.all(filters.map((filter) => findAcls(cluster, filter)))).flat())
}

export const distinctAcls = (acls: readonly AclBinding[]): AclBinding[] => [
  ...new Map(acls.map((acl) => [aclIdentity(acl), acl])).values(),
]

export function aclIdentity(acl: AclBinding): string {
  const { principal, resourceType, resourceName, patternType, host, permission, operation } = acl
  return JSON.stringify([principal, resourceType, resourceName, patternType, host, permission, operation])
}

/** An ACL as the HTTP API and `chronik acl list --json` show it. */
export const aclAsJson = (acl: AclBinding) => ({
  principal: acl.principal,
  host: acl.host,
  permission: acl.permission === Permission.allow ? ('allow' as const) : ('deny' as const),
  operation: aclOperationName(acl.operation),
  resource: aclResourceTypeName(acl.resourceType),
  name: acl.resourceName,
  prefix: acl.patternType === PatternType.prefixed,
})

/**
 * Also returns the cluster's finalized features. One node reports both, so the ACLs are at least as new as the
 * features.
 */
export function findAclsWithFeatures(
  cluster: Cluster,
  filter: AclBindingFilter,
): Promise<{ readonly acls: AclBinding[]; readonly features: ReadonlyMap<string, number> }> {
  return callController(cluster, true, async (connection) => {
    const { errorCode, finalizedFeatures } = await connection.request(apiVersions, () => CLIENT_SOFTWARE)
    throwIfError(errorCode, 'features of the cluster')
    const features = new Map(finalizedFeatures.map(({ name, maxVersionLevel }) => [name, maxVersionLevel]))
    return { features, acls: await requestAcls(connection, filter) }
  })
}

async function requestAcls(connection: BrokerConnection, filter: AclBindingFilter): Promise<AclBinding[]> {
  const answer = await connection.request(describeAcls, () => toAclRequestFilter(filter))
  throwIfError(answer.errorCode, 'list ACLs', answer.errorMessage)
  return answer.resources.flatMap(({ resourceType, resourceName, patternType, acls }) =>
    acls.map(({ principal, host, operation, permissionType: permission }) => ({
      resourceType,
      resourceName,
      patternType,
      principal,
      host,
      operation,
      permission,
    })),
  )
}

/** Idempotent: ACLs that already exist are unaffected. */
export async function addAcls(cluster: Cluster, rules: readonly AclBinding[]): Promise<void> {
  await callController(cluster, true, async (connection) => {
    const answer = await connection.request(createAcls, () => ({ creations: rules.map(toAclCreation) }))
    for (const { errorCode, errorMessage } of answer.results) {
      throwIfError(errorCode, 'add ACLs', errorMessage)
    }
  })
}

/** Deletes the ACLs that match. An ACL is a filter that matches only itself, and is ignored if it no longer exists. */
export async function removeAcls(cluster: Cluster, rules: readonly AclBindingFilter[]): Promise<void> {
  await callController(cluster, true, async (connection) => {
    const answer = await connection.request(deleteAcls, () => ({ filters: rules.map(toAclRequestFilter) }))
    for (const { errorCode, errorMessage } of answer.filterResults) {
      throwIfError(errorCode, 'remove ACLs', errorMessage)
    }
  })
}

/** Returns all ACLs, or undefined if the cluster has no authorizer. */
export async function readAcls(cluster: Cluster): Promise<AclBinding[] | undefined> {
  try {
    return await findAcls(cluster, MATCH_ALL_ACL_FILTER)
  } catch (error) {
    if (error instanceof KafkaError && error.error === 'SECURITY_DISABLED') return undefined
    throw error
  }
}
