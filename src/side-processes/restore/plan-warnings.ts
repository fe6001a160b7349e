// Warnings for the operator before a restore creates topics: records that will be missing or expire at once, and
// missing redundancy.

import type { PointInTimeBackupView } from '#side-processes/backup/open-backup.ts'
import { parseCleanupPolicies } from '#foundation/base/config/topic/topic-policy.ts'
import { ICEBERG_MODE_CONFIG } from '#foundation/base/config/topic/iceberg-configs.ts'
import { deadLetterTopicOfQueue } from '#foundation/base/config/topic/queue-configs.ts'
import type { Companion } from '#foundation/base/features/companion-topics.ts'
import { companionTopicsIn } from '#kafka/controller/metadata/companions-of-image.ts'
import {
  type AclBinding,
  aclFilterMatchesPattern,
  PatternType,
  Permission,
} from '#foundation/security/acls/acl-binding.ts'
import { AclResource } from '#foundation/security/acls/acl-operations.ts'
import type { TopicToRestore } from './chosen-topics.ts'
import type { EffectiveConfigs } from './effective-configs.ts'
import type { PartitionSummary } from '#side-processes/backup/partition-history.ts'
import { topicsLackingTombstones } from '#side-processes/backup/topic-cleanup.ts'
import type { MetadataState } from '#kafka/controller/metadata/metadata-state.ts'

export type RestorePlanWarning = { readonly topic: string } & (
  | { readonly kind: 'one-replica' }
  | { readonly kind: 'two-replicas' }
  /** The backup lacks the old cluster's default for a config of the topic, so a safe fallback applies. */
  | { readonly kind: 'unknown-retention' }
  /**
   * At least `bytes` of the topic are already older than `retention.ms`. The configs in `keptBy`, as `name=value`, keep
   * them.
   */
  | { readonly kind: 'expired'; readonly bytes: number; readonly keptBy: readonly string[] }
  /** The restore may bring back deleted keys or aborted records. */
  | { readonly kind: 'lacking-tombstones' }
  /** The target's registry lacks schema ids of the topic's subjects. */
  | { readonly kind: 'missing-schemas' }
  /** Its records begin like a schema id that has another meaning in the target, probably by chance. */
  | { readonly kind: 'doubtful-schemas'; readonly doubt: string }
  /** The two registries could not be compared. */
  | { readonly kind: 'unchecked-schemas'; readonly reason: string }
  /** The topic rejects invalid payloads, and the registry will lack `subject`, or with `unreadable` may lack it. */
  | {
      readonly kind: 'missing-subject'
      readonly field: 'key' | 'value'
      readonly subject: string
      readonly unreadable?: string
    }
  /** The topic's Iceberg table will look for its JSON Schema under the new name. */
  | { readonly kind: 'renamed-table'; readonly formerName: string }
  /** A companion of the topic is not restored. */
  | { readonly kind: 'without-companion'; readonly companion: Companion; readonly isRenamed: boolean }
  /** The topic is renamed, but the share group named after it (a queue's default) keeps the old name. */
  | { readonly kind: 'renamed-group'; readonly formerName: string }
  /** Other ACLs match the new name than the old one. */
  | { readonly kind: 'renamed-acls'; readonly formerName: string }
  /** The queue is renamed, but its failed jobs in `deadLetterTopic` still carry the old name. */
  | { readonly kind: 'renamed-queue'; readonly formerName: string; readonly deadLetterTopic: string }
  /** The old cluster lost records, which the backup as of `atMs` still has. */
  | { readonly kind: 'lost-records'; readonly atMs: number }
)

export async function restorePlanWarnings(facts: {
  readonly backup: Pick<PointInTimeBackupView, 'partitions' | 'restoredBytes' | 'topicDefaults'>
  readonly metadata: Pick<MetadataState, 'topics' | 'topicsById' | 'groupConfigs' | 'brokerConfigs'>
  readonly topics: readonly TopicToRestore[]
  /** The topics that the cluster has already, by their names in the backup. */
  readonly present: ReadonlySet<string>
  /** The ACLs in the backup. */
  readonly acls: readonly AclBinding[]
  /** The share groups with offsets in each renamed topic, by its new name. */
  readonly shareGroups: ReadonlyMap<string, readonly string[]>
  readonly effective: EffectiveConfigs
  readonly nodes: number
  readonly nowMs: number
}): Promise<readonly RestorePlanWarning[]> {
  const { backup, topics, acls, effective, nodes, nowMs } = facts
  const stored = await backup.partitions(new Set(topics.map(({ formerId }) => formerId)))
  const byTopic = Map.groupBy(stored.values(), ({ topicId }) => topicId)
  const lacking = new Set(topicsLackingTombstones(backup, facts.metadata, stored.values()))
  const expiryMs = new Map(topics.map((topic) => [topic.formerId, nowMs - retentionMsOf(topic, effective)]))
  const expired = await backup.restoredBytes(
    [...stored.values()].filter(({ topicId }) => expiryMs.get(topicId)! > 0),
    ({ of, piece }) => piece.maxTimestampMs >= 0 && piece.maxTimestampMs < expiryMs.get(of.topicId)!,
  )
  const companions = companionTopicsIn(facts.metadata)
  const leftOut = Map.groupBy(
    companions.leftOutOf(topics.map(({ formerName }) => formerName)),
    ({ selected }) => selected,
  )
  const newNames = new Map(topics.map(({ formerName, name }) => [formerName, name]))
  const warnings: RestorePlanWarning[] = []
  for (const chosen of topics) {
    const { name: topic } = chosen
    const isRenamed = topic !== chosen.formerName
    const partitions = byTopic.get(chosen.formerId) ?? []
    if (effective.isAssumed(chosen)) warnings.push({ topic, kind: 'unknown-retention' })
    if (lacking.has(chosen.formerName)) warnings.push({ topic, kind: 'lacking-tombstones' })
    const bytes = partitions.reduce((sum, partition) => sum + (expired.get(partition) ?? 0), 0)
    for (const { selected: _, ...companion } of leftOut.get(chosen.formerName) ?? []) {
      if (!facts.present.has(companion.topic)) warnings.push({ topic, kind: 'without-companion', companion, isRenamed })
    }
    const groups = facts.shareGroups.get(topic) ?? []
    if (groups.includes(chosen.formerName) && !groups.includes(topic))
      warnings.push({ topic, kind: 'renamed-group', formerName: chosen.formerName })
    // A queue's retention deletes only finished jobs.
    if (bytes > 0 && deadLetterTopicOfQueue(topic, chosen.configs) === undefined)
      warnings.push({ topic, kind: 'expired', bytes, keptBy: configsThatKeep(chosen, effective) })
    if (chosen.replicationFactor === 1 && nodes > 1) warnings.push({ topic, kind: 'one-replica' })
    if (chosen.replicationFactor === 2) warnings.push({ topic, kind: 'two-replicas' })
    if (topic !== chosen.formerName && chosen.configs[ICEBERG_MODE_CONFIG]?.trim() === 'schema') {
      warnings.push({ topic, kind: 'renamed-table', formerName: chosen.formerName })
    }
    for (const companion of topic === chosen.formerName ? [] : companions.companionsOf(chosen.formerName)) {
      const deadLetterTopic = newNames.get(companion.topic)
      if (companion.role !== 'dead-letter' || companion.owner !== chosen.formerName || deadLetterTopic === undefined)
        continue
      warnings.push({ topic, kind: 'renamed-queue', formerName: chosen.formerName, deadLetterTopic })
    }
    // A Deny on a queue also covers its companions. A renamed companion may lose that protection.
    const isOfOwner = (acl: AclBinding): boolean =>
      acl.permission === Permission.deny &&
      companions.ownersOf(chosen.formerName).some(({ owner }) => matches(acl, owner))
    const differs = (acl: AclBinding): boolean =>
      matches(acl, topic) !== (matches(acl, chosen.formerName) || isOfOwner(acl))
    if (topic !== chosen.formerName && acls.some(differs)) {
      warnings.push({ topic, kind: 'renamed-acls', formerName: chosen.formerName })
    }
    warnings.push(...rollbackWarnings(topic, partitions))
  }
  return warnings
}

export function rollbackWarnings(topic: string, partitions: readonly PartitionSummary[]): RestorePlanWarning[] {
  const losses = partitions.flatMap(({ beforeLosses }) => beforeLosses.map(({ atMs }) => atMs))
  const atMs = losses.reduce((min, loss) => Math.min(min, loss), Infinity)
  return atMs < Infinity ? [{ topic, kind: 'lost-records', atMs }] : []
}

const NAMES_SHOWN = 10

/** Lists the first few names for a warning. */
export function namesOf(names: readonly string[]): string {
  const more = names.length - NAMES_SHOWN
  return `${names.slice(0, NAMES_SHOWN).join(', ')}${more > 0 ? ` and ${more} more` : ''}`
}

const matches = (acl: AclBinding, resourceName: string): boolean =>
  acl.resourceType === AclResource.topic &&
  aclFilterMatchesPattern({ resourceName, patternType: PatternType.match }, acl.patternType, acl.resourceName)

function configsThatKeep(topic: TopicToRestore, effective: EffectiveConfigs): string[] {
  const isCompacted = parseCleanupPolicies(effective.valueOf(topic, 'cleanup.policy')).includes('compact')
  return [
    'retention.ms=-1',
    ...(Number(effective.valueOf(topic, 'retention.bytes')) >= 0 ? ['retention.bytes=-1'] : []),
    ...(isCompacted ? ['cleanup.policy=delete'] : []),
  ]
}

function retentionMsOf(topic: TopicToRestore, effective: EffectiveConfigs): number {
  const retentionMs = Number(effective.valueOf(topic, 'retention.ms'))
  const deletes = parseCleanupPolicies(effective.valueOf(topic, 'cleanup.policy')).includes('delete')
  return deletes && retentionMs >= 0 ? retentionMs : Infinity
}
