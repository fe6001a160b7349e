// What commands say about the reach of a cluster's ACLs (`base/features/acl-reach.ts`). The reach is what ACLs deny
// beyond the resources and principals that they name: nothing with `direct`, and `ADDED_DENIALS` with the wider
// reaches.

import { ACL_REACH, ACL_REACHES, type AclReach, aclReachOf } from '#foundation/base/features/acl-reach.ts'
import {
  ACL_OPERATION_ALL,
  type AclBindingFilter,
  formatAclBinding,
  PatternType,
  Permission,
} from '#foundation/security/acls/acl-binding.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { aclCoversName } from '#foundation/security/acls/acl-overlap.ts'
import type { Cluster } from '../cluster.ts'
import { findAcls } from './acls.ts'
import { readCompanionTopics } from './companions.ts'
import { fetchClusterFeatures } from './feature-level.ts'

/** What each of `ACL_REACHES` after the first adds to the one before it. */
const ADDED_DENIALS = [
  'the copies of a topic or subject that they may not read, such as dead-letter and schedule topics',
  "what a group's Deny names, if their credentials leave that group out",
]

export const fetchAclReach = async (cluster: Cluster): Promise<AclReach> =>
  aclReachOf(await fetchClusterFeatures(cluster))

/** Says what a change of the cluster-wide configs opens or closes. */
export async function aclReachChangeWarnings(
  cluster: Cluster,
  changes: ReadonlyMap<string, string | null>,
): Promise<string[]> {
  const wanted = ACL_REACHES.find((reach) => reach === changes.get(ACL_REACH)?.trim().toLowerCase())
  if (wanted === undefined) return []
  const present = await fetchAclReach(cluster)
  const [from, to] = [ACL_REACHES.indexOf(present), ACL_REACHES.indexOf(wanted)]
  return ADDED_DENIALS.slice(Math.min(from, to), Math.max(from, to)).map(
    (what) => `${ACL_REACH} ${present} -> ${wanted}: users may ${to < from ? 'gain' : 'lose'} access to ${what}`,
  )
}

/** For a filter that names a topic: the Deny ACLs that cover it because it has copies of another topic. */
export async function coveringDenyNotes(cluster: Cluster, filter: AclBindingFilter): Promise<string[]> {
  const { resourceType, resourceName: topic } = filter
  if (resourceType !== AclResource.topic || topic === null || (await fetchAclReach(cluster)) === 'direct') return []
  const notes: string[] = []
  for (const source of (await readCompanionTopics(cluster, [topic])).sourcesOf(topic)) {
    for (const acl of await findAcls(cluster, { ...filter, resourceName: source, patternType: PatternType.match })) {
      const isOfReading = acl.operation === AclOperation.read || acl.operation === ACL_OPERATION_ALL
      if (acl.permission !== Permission.deny || !isOfReading || aclCoversName(acl, topic)) continue
      notes.push(
        `"${formatAclBinding(acl)}" also covers the copies in ${topic}, unless an Allow matches ${topic} but not ${source} (${ACL_REACH})`,
      )
    }
  }
  return notes
}
