// Computes the feature level that a restore needs in the target cluster. The restore must check it itself: 0.2.0 nodes,
// for example, would accept transactional batches and expose aborted records.

import type { PointInTimeBackupView } from '#side-processes/backup/open-backup.ts'
import { SHARE_ORDERING_CONFIG } from '#foundation/base/config/topic/ordering-configs.ts'
import { deadLetterTopicOfQueue } from '#foundation/base/config/topic/queue-configs.ts'
import { topicPolicyOf } from '#foundation/base/config/topic/topic-policy.ts'
import { groupTypeOfConfig } from '#foundation/base/features/group-config-types.ts'
import { isLimitConfig } from '#foundation/base/features/queue-limits.ts'
import { FeatureLevel } from '#foundation/base/format-level.ts'
import type { AclBinding } from '#foundation/security/acls/acl-binding.ts'
import { isSubnetAcl } from '#foundation/security/acls/subnet-acls.ts'
import { isUserGroupAcl } from '#foundation/security/acls/user-group-acls.ts'
import type { TopicToRestore } from './chosen-topics.ts'
import { readBackedUpGroupOffsets } from './group-offsets.ts'

export interface FeatureLevelRequirement {
  readonly level: number
  /** What needs the level, as a plural noun phrase for error messages. */
  readonly what: string
}

export const transactionsLevelRequirement = (topic: string): FeatureLevelRequirement => ({
  level: FeatureLevel.TRANSACTIONS,
  what: `the transactional records of topic ${topic}`,
})

export const int64TimestampLevelRequirement = (topic: string): FeatureLevelRequirement => ({
  level: FeatureLevel.WIDE_TIMESTAMPS,
  what: `the timestamps beyond ±2^53 of topic ${topic}`,
})

export const aclLevelRequirements = (acls: readonly AclBinding[]): FeatureLevelRequirement[] => [
  ...(acls.some(isSubnetAcl) ? [{ level: FeatureLevel.SUBNET_ACLS, what: 'ACLs for subnets' }] : []),
  ...(acls.some(isUserGroupAcl) ? [{ level: FeatureLevel.USER_GROUPS, what: 'ACLs for user groups' }] : []),
]

/** Without the revocations, the restored ACLs would admit the revoked users' tokens and certificates again. */
export const REVOCATIONS_LEVEL_REQUIREMENT: FeatureLevelRequirement = {
  level: FeatureLevel.REVOCATIONS,
  what: 'revocations of users',
}

/**
 * A repeating schedule is a record that the broker delivers periodically. Only its records show whether a topic has
 * any, so a restore and a link warn instead of refusing.
 */
export const REPEATING_SCHEDULES_WARNING =
  `below feature level ${FeatureLevel.REPEATING_JOBS}, a node of version 0.4.0 ends a repeating schedule after one delivery, and ` +
  'ignores deduplication; if the topic has such schedules, upgrade all nodes and run "chronik cluster upgrade" before they are due'

/** `groupConfigs`: the configs to restore, one map for each group. Throws ObjectStoreError. */
export async function restoreLevelRequirements(
  backup: Pick<PointInTimeBackupView, 'partitions' | 'committedOffsets'>,
  topics: readonly TopicToRestore[],
  groupConfigs: readonly ReadonlyMap<string, string>[],
): Promise<readonly FeatureLevelRequirement[]> {
  const partitions = await backup.partitions(new Set(topics.map(({ formerId }) => formerId)))
  const transactional = new Set<string>()
  for (const { topicId, isTransactional } of partitions.values()) {
    if (isTransactional) transactional.add(topicId)
  }
  const shareGroups = new Set<string>()
  for await (const { group, isShareGroup } of readBackedUpGroupOffsets(backup, topics)) {
    if (isShareGroup) shareGroups.add(group)
  }
  return [
    ...topics
      .filter(({ formerId }) => transactional.has(formerId))
      .map(({ formerName }) => transactionsLevelRequirement(formerName)),
    ...topics
      .filter(({ name, configs }) => deadLetterTopicOfQueue(name, configs) !== undefined)
      .map(({ formerName }) => ({ level: FeatureLevel.QUEUES, what: `the jobs of queue ${formerName}` })),
    ...topics
      .filter(({ configs }) => Object.keys(configs).some(isLimitConfig))
      .map(({ formerName }) => ({ level: FeatureLevel.QUEUE_LIMITS, what: `the limits of queue ${formerName}` })),
    ...topics
      .filter(({ configs }) => SHARE_ORDERING_CONFIG in configs)
      .map(({ formerName }) => ({ level: FeatureLevel.KEY_ORDER, what: `the ordered keys of topic ${formerName}` })),
    ...topics
      .filter(({ configs }) =>
        Object.keys(configs).some((name) => topicPolicyOf(name)?.level === FeatureLevel.PAYLOAD_VALIDATION),
      )
      .map(({ formerName }) => ({
        level: FeatureLevel.PAYLOAD_VALIDATION,
        what: `the validated payloads of topic ${formerName}`,
      })),
    ...(groupConfigs.length === 0 ? [] : [{ level: FeatureLevel.GROUP_CONFIGS, what: 'group configs' }]),
    ...(groupConfigs.some((configs) => [...configs.keys()].map(groupTypeOfConfig).includes('streams'))
      ? [{ level: FeatureLevel.STREAMS_GROUPS, what: 'the configs of streams groups' }]
      : []),
    ...Array.from(shareGroups, (group) => ({
      level: FeatureLevel.SHARE_GROUPS,
      what: `the offsets of share group ${group}`,
    })),
  ]
}

/**
 * Returns one line for each requirement that a cluster at `level` does not meet, followed by advice. Empty if all are
 * met.
 */
export function describeUnmetFeatureLevels(requirements: readonly FeatureLevelRequirement[], level: number): string[] {
  const unmet = requirements.filter((requirement) => requirement.level > level)
  if (unmet.length === 0) return []
  return [
    ...unmet.map((requirement) => `${requirement.what} need feature level ${requirement.level}`),
    `this cluster is at feature level ${level}: upgrade all its nodes, run "chronik cluster upgrade", and restore again`,
  ]
}
