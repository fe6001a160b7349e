// The view of the metadata that a backup receives. A backup process is upgraded separately from the nodes, and stores
// the whole copy whenever it changes.

import type { TopicConfigName } from '#foundation/base/config/topic/topic-configs.ts'
import { ACL_REACH, ACL_REACH_CODES, aclReachOf } from '#foundation/base/features/acl-reach.ts'
import { FeatureLevel, CHRONIK_FEATURE_NAME } from '#foundation/base/format-level.ts'
import type { MetadataImage, TopicImage } from './metadata-image.ts'
import { encodeMetadataRecord } from './metadata-records.ts'
import { encodeMetadataSnapshot, encodeSnapshotOfRecords } from './metadata-snapshot.ts'
import { nodeIdsOf, targetVotersOf } from '../reassignment/membership.ts'

/**
 * The level in a backup tells a restore whether ACLs for subnets and user groups were in effect. This is the lowest
 * that says both, so that a backup process goes on reading the metadata after the cluster's level is raised.
 */
const BACKUP_LEVEL = FeatureLevel.USER_GROUPS

/** These configs refer to this cluster's nodes and racks, so they are meaningless after a restore. */
const LOCAL_CONFIGS: ReadonlySet<string> = new Set<TopicConfigName>([
  'leader.replication.throttled.replicas',
  'follower.replication.throttled.replicas',
  'chronik.leader.racks',
])

/**
 * `ACL_REACH` is sent as a feature instead, so that a restore does not copy the config into a cluster in use.
 */
const withoutLocalConfigs = (configs: ReadonlyMap<string, string>): ReadonlyMap<string, string> =>
  new Map([...configs].filter(([name]) => !LOCAL_CONFIGS.has(name) && name !== ACL_REACH))

/**
 * Strips what a restore does not need: the lease on the tiered storage bucket
 * (which changes every few seconds), the members and the reassignments. A moving partition appears with its target,
 * from which a restore takes the replication factor.
 */
export function metadataImageForBackup(image: MetadataImage, aclReach = aclReachOf(image.features)): MetadataImage {
  const topics = Array.from(image.topics.values(), atTarget)
  return {
    ...image,
    topics: new Map(topics.map((topic) => [topic.name, topic])),
    topicsById: new Map(topics.map((topic) => [topic.id, topic])),
    brokerConfigs: new Map(
      Array.from(image.brokerConfigs, ([broker, configs]) => [broker, withoutLocalConfigs(configs)]),
    ),
    reassignments: new Map(),
    metadataGroup: undefined,
    members: new Map(),
    removedMembers: new Map(),
    bucketLease: undefined,
    reservedEra: 0,
    // See `revocationsForBackup`.
    revocations: new Map(),
    // Another cluster accepts none of these sessions, and learns groups from the tokens that it sees.
    logouts: new Map(),
    deniedGroups: new Map(),
    // A linked topic is restored as an ordinary topic.
    links: new Map(),
    linkReports: new Map(),
    // A restored topic has another id, and may reuse offsets, so it continues the table only if an operator asks for
    // that.
    icebergTables: new Map(),
    icebergWriters: new Map(),
    icebergRetiredNames: [],
    warehouseLease: undefined,
    features: new Map([
      ...image.features,
      [CHRONIK_FEATURE_NAME, BACKUP_LEVEL],
      [ACL_REACH, ACL_REACH_CODES[aclReach]],
    ]),
  }
}

/**
 * The credentials that a backup may store. Webhook secrets stay behind: unlike a password's hash, they would let
 * whoever reads the backup write to this cluster.
 */
export const secretsForBackup = (image: MetadataImage): Uint8Array =>
  encodeMetadataSnapshot({ ...image, webhooks: new Map() }, 'secret')

/** A snapshot of only the revocations, if there are any. A backup stores it apart from the other metadata. */
export function revocationsForBackup({ revocations }: MetadataImage): Uint8Array | undefined {
  if (revocations.size === 0) return undefined
  return encodeSnapshotOfRecords(
    Array.from(revocations, ([user, revocation]) => encodeMetadataRecord({ type: 'revocation', user, revocation })),
  )
}

function atTarget(topic: TopicImage): TopicImage {
  const partitions = topic.partitions.map((partition) => {
    if (partition.membership === undefined) return partition
    const target = targetVotersOf(partition.membership)
    const directories = target.map(({ directoryId }) => directoryId)
    return { index: partition.index, replicas: nodeIdsOf(target), directories }
  })
  return { ...topic, partitions, configs: withoutLocalConfigs(topic.configs) }
}
