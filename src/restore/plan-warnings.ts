// Warnings for the operator before a restore creates topics: records that will be missing or expire at once, and missing redundancy.

import type { PointInTimeBackupView, PartitionRecordRanges } from '../backup/open-backup.ts'
import { parseCleanupPolicies } from '../backup/topic-defaults.ts'
import { ICEBERG_MODE_CONFIG } from '../base/config/iceberg-configs.ts'
import { type AclBinding, aclFilterMatchesPattern, PatternType } from '../security/acl-binding.ts'
import { AclResource } from '../security/acl-operations.ts'
import type { TopicToRestore } from './chosen-topics.ts'
import type { EffectiveConfigs } from './effective-configs.ts'

export type RestorePlanWarning = { readonly topic: string } & (
  | { readonly kind: 'unknown-retention' }
  /** At least `bytes` of the topic are already older than `retention.ms`. */
  | { readonly kind: 'expired'; readonly bytes: number }
  | { readonly kind: 'one-replica' }
  | { readonly kind: 'two-replicas' }
  /** The topic's Iceberg table will look for its JSON Schema under the new name. */
  | { readonly kind: 'renamed-table'; readonly formerName: string }
  /** Other ACLs match the new name than the old one. */
  | { readonly kind: 'renamed-acls'; readonly formerName: string }
  /** The old cluster lost records, which the backup as of `atMs` still has. */
  | { readonly kind: 'lost-records'; readonly atMs: number }
)

export async function restorePlanWarnings(facts: {
  readonly backup: Pick<PointInTimeBackupView, 'pieces'>
  readonly topics: readonly TopicToRestore[]
  /** The ACLs in the backup. */
  readonly acls: readonly AclBinding[]
  readonly effective: EffectiveConfigs
  readonly nodes: number
  readonly nowMs: number
}): Promise<readonly RestorePlanWarning[]> {
  const { backup, topics, acls, effective, nodes, nowMs } = facts
  const pieces = await backup.pieces(new Set(topics.map(({ formerId }) => formerId)))
  const byTopic = Map.groupBy(pieces.values(), ({ topicId }) => topicId)
  const warnings: RestorePlanWarning[] = []
  for (const chosen of topics) {
    const { name: topic } = chosen
    const partitions = byTopic.get(chosen.formerId) ?? []
    if (effective.isAssumed(chosen)) warnings.push({ topic, kind: 'unknown-retention' })
    const retentionMs = Number(effective.valueOf(chosen, 'retention.ms'))
    const deletes = parseCleanupPolicies(effective.valueOf(chosen, 'cleanup.policy')).includes('delete')
    const bytes = deletes && retentionMs >= 0 ? bytesBefore(partitions, nowMs - retentionMs) : 0
    if (bytes > 0) warnings.push({ topic, kind: 'expired', bytes })
    if (chosen.replicationFactor === 1 && nodes > 1) warnings.push({ topic, kind: 'one-replica' })
    if (chosen.replicationFactor === 2) warnings.push({ topic, kind: 'two-replicas' })
    if (topic !== chosen.formerName && chosen.configs[ICEBERG_MODE_CONFIG]?.trim() === 'schema') {
      warnings.push({ topic, kind: 'renamed-table', formerName: chosen.formerName })
    }
    if (topic !== chosen.formerName && acls.some((acl) => matches(acl, topic) !== matches(acl, chosen.formerName))) {
      warnings.push({ topic, kind: 'renamed-acls', formerName: chosen.formerName })
    }
    const losses = partitions.flatMap(({ beforeLosses }) => beforeLosses.map(({ atMs }) => atMs))
    const atMs = losses.reduce((min, one) => Math.min(min, one), Infinity)
    if (atMs < Infinity) warnings.push({ topic, kind: 'lost-records', atMs })
  }
  return warnings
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

function bytesBefore(partitions: readonly PartitionRecordRanges[], timeMs: number): number {
  return partitions
    .flatMap(({ pieces }) => pieces)
    .filter(({ maxTimestampMs }) => maxTimestampMs >= 0 && maxTimestampMs < timeMs)
    .reduce((sum, { bytes }) => sum + bytes, 0)
}
