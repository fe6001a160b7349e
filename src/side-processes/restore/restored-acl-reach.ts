// Gives the target cluster of a restore the reach of the backed-up ACLs (`base/features/acl-reach.ts`). A target that
// is in use or has ACLs keeps its own. So does one with a wider reach, because a backup does not show whether anybody
// chose the narrower one.

import {
  ACL_REACH,
  ACL_REACHES,
  aclReachDifference,
  aclReachOf,
  storedAclReachOf,
} from '#foundation/base/features/acl-reach.ts'
import { readAcls } from '#clients/client/admin/acls.ts'
import { alterConfig } from '#clients/client/admin/configs.ts'
import { fetchClusterFeatures } from '#clients/client/admin/feature-level.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { MetadataImage } from '#kafka/controller/metadata/metadata-image.ts'
import { Permission } from '#foundation/security/acls/acl-binding.ts'

/** Call it before the ACLs are restored. Returns descriptions of what is left out. Throws KafkaError, RequestError. */
export async function restoreAclReach(
  cluster: Cluster,
  { accessRules, features }: Pick<MetadataImage, 'accessRules' | 'features'>,
  { isInUse }: { readonly isInUse: boolean },
): Promise<string[]> {
  if (accessRules.size === 0) return []
  const source = storedAclReachOf(features)
  const target = aclReachOf(await fetchClusterFeatures(cluster))
  if (source === target) return []
  // The backups of 0.5.0 and 0.6.0 look alike, and a guess could open the copies of a denied topic.
  if (source === undefined) {
    if (target === 'strict' && ![...accessRules].some(({ permission }) => permission === Permission.deny)) return []
    return [
      `${ACL_REACH}, which this backup does not record; it is ${target} in this cluster, ` +
        'and was direct up to version 0.5.0 and strict in 0.6.0',
    ]
  }
  const difference = `${ACL_REACH}: ${aclReachDifference({ source, target })}`
  try {
    const present = await readAcls(cluster)
    // Without an authorizer, the ACLs themselves are reported as left out.
    if (present === undefined) return []
    const narrows = ACL_REACHES.indexOf(source) < ACL_REACHES.indexOf(target)
    if (isInUse || present.length > 0 || narrows) return [difference]
    await alterConfig(cluster, { type: 'broker', name: '' }, { [ACL_REACH]: source })
    return []
  } catch (error) {
    if (!(error instanceof KafkaError) || error.retriable) throw error
    return [`${difference}: ${error.explanation}`]
  }
}
