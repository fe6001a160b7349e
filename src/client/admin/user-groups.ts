// Asks a cluster which user groups its listeners can recognize.

import { GROUPS_CLAIM_CONFIG } from '../../base/config/authentication-configs.ts'
import type { AclBinding } from '../../security/acl-binding.ts'
import { isUserGroupAcl } from '../../security/user-group-acls.ts'
import { type UserGroupNames, userGroupNamesOf } from '../../security/user-group-names.ts'
import { KafkaError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import { describeConfig } from './configs.ts'

/** Returns undefined for Kafka and for earlier versions. Throws KafkaError, RequestError. */
export async function describeUserGroupNames(cluster: Cluster): Promise<UserGroupNames | undefined> {
  const { controllerId, nodes } = await cluster.refresh([])
  const entries = await describeConfig(cluster, {
    type: 'broker',
    name: String(controllerId < 0 ? nodes[0]!.id : controllerId),
  })
  const texts = new Map(entries.map(({ name, value }) => [name, value ?? '']))
  return texts.has(GROUPS_CLAIM_CONFIG) ? userGroupNamesOf(texts) : undefined
}

/** One line for each group of these ACLs that no user of the cluster can be in. Throws RequestError. */
export async function unmatchedUserGroupWarnings(cluster: Cluster, acls: readonly AclBinding[]): Promise<string[]> {
  const groups = new Set(acls.filter(isUserGroupAcl).map(({ principal }) => principal))
  if (groups.size === 0) return []
  try {
    const names = await describeUserGroupNames(cluster)
    return [...groups].flatMap((group) => {
      const problem = names?.problemOf(group)
      return problem === undefined ? [] : `${group} matches nobody: ${problem}`
    })
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error
    return [`the groups' names could not be compared with the cluster's configs: ${error.message}`]
  }
}
