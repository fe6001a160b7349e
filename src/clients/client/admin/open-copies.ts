// Warns if a new Deny ACL on a topic leaves its records readable in a topic that holds copies of them, such as a
// dead-letter topic (`security/copied-topics.ts`).

import { aclReachOf } from '#foundation/base/features/acl-reach.ts'
import { companionContents } from '#foundation/base/features/companion-topics.ts'
import {
  ACL_OPERATION_ALL,
  type AclBinding,
  formatAclBinding,
  Permission,
} from '#foundation/security/acls/acl-binding.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { aclCoversName, mayNameSameUser } from '#foundation/security/acls/acl-overlap.ts'
import { KafkaError, RequestError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import { deadLetterTopicsBySource } from '../redrive/dead-letter-topics.ts'
import { readAcls } from './acls.ts'
import { readCompanionTopics } from './companions.ts'
import { configsOfResources, listConfiguredGroups } from './configs.ts'
import { fetchClusterFeatures } from './feature-level.ts'
import { listTopics } from './topics.ts'

const isOfReading = ({ resourceType, operation }: AclBinding): boolean =>
  resourceType === AclResource.topic && (operation === AclOperation.read || operation === ACL_OPERATION_ALL)

/** `added` are about to be stored, and `all` are the ACLs afterwards, by default the cluster's. */
export async function openCopyWarnings(
  cluster: Cluster,
  added: readonly AclBinding[],
  all?: readonly AclBinding[],
): Promise<string[]> {
  const denies = added.filter((acl) => acl.permission === Permission.deny && isOfReading(acl))
  if (denies.length === 0) return []
  try {
    const names = (await listTopics(cluster)).map(({ name }) => name)
    const denied = names.filter((name) => denies.some((deny) => aclCoversName(deny, name)))
    if (denied.length === 0) return []
    const acls = (all ?? [...((await readAcls(cluster)) ?? []), ...added]).filter(isOfReading)
    // Companions are the topics that hold a topic's data. One with the role `redrive` holds no copies: it only records
    // which dead letters were sent back.
    const companions = await readCompanionTopics(cluster, denied)
    // Unless the reach of the ACLs is `direct`, a Deny on a topic also covers the copies in its companions.
    const coversCopies = aclReachOf(await fetchClusterFeatures(cluster)) !== 'direct'
    const ofGroups = await groupDeadLetterTopics(cluster)
    return denied.flatMap((topic) => {
      const own = companions.companionsOf(topic)
      const copies = [
        ...own
          .filter(({ role }) => role !== 'redrive')
          .map((companion) => ({ name: companion.topic, has: companionContents(companion), isCovered: coversCopies })),
        ...ofGroups
          .filter(({ source, name }) => source === topic && !own.some((companion) => companion.topic === name))
          .map(({ name, group }) => ({
            name,
            has: `the records of ${topic} that failed in group ${group}`,
            isCovered: false,
          })),
      ]
      const ofTopic = denies.filter((deny) => aclCoversName(deny, topic))
      return copies.flatMap(({ name, has, isCovered }) => {
        const ofCopy = acls.filter((acl) => aclCoversName(acl, name))
        const isDenied = (deny: AclBinding): boolean =>
          ofCopy.some(({ permission, principal }) => permission === Permission.deny && principal === deny.principal)
        const allow = ofCopy.find(
          (acl) =>
            acl.permission === Permission.allow &&
            !(isCovered && aclCoversName(acl, topic)) &&
            ofTopic.some((deny) => mayNameSameUser(acl, deny) && !isDenied(deny)),
        )
        if (allow === undefined) return []
        return `${name} has ${has}, and may stay readable through "${formatAclBinding(allow)}"; to close it, deny it too`
      })
    })
  } catch (error) {
    // A warning must not keep the Deny from being stored.
    if (!(error instanceof KafkaError || error instanceof RequestError)) throw error
    return [`the topics that have copies of the denied ones could not be checked: ${error.message}`]
  }
}

/** No metadata ties a group's own dead-letter topic to the topics that the group reads. */
export async function groupDeadLetterTopics(
  cluster: Cluster,
): Promise<{ group: string; source: string; name: string }[]> {
  const listed = await listConfiguredGroups(cluster).catch((error: unknown) => {
    if (error instanceof KafkaError && error.error === 'CLUSTER_AUTHORIZATION_FAILED') return undefined
    throw error
  })
  const found: { group: string; source: string; name: string }[] = []
  for (const [group, entries] of await configsOfResources(cluster, 'group', listed ?? [])) {
    if (entries instanceof KafkaError) continue
    if (!entries.some(({ name, value }) => name === 'errors.deadletterqueue.topic.name' && value?.trim())) continue
    const bySource = await deadLetterTopicsBySource(cluster, group).catch((error: unknown) => {
      if (error instanceof KafkaError && error.error === 'GROUP_ID_NOT_FOUND') return []
      throw error
    })
    for (const [source, name] of bySource) found.push({ group, source, name })
  }
  return found
}
