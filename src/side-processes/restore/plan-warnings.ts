// Warnings for the operator about what a restore can't change, such as records that the old cluster had lost, and about
// the redundancy and retention that it chose. What would lose or expose records is refused instead (restore-plan.ts).

import type { PointInTimeBackupView } from '#side-processes/backup/open-backup.ts'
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
  /** The restore may bring back deleted keys or aborted records, and the operator has accepted that. */
  | { readonly kind: 'lacking-tombstones' }
  /** Its records begin like a schema id that has another meaning in the target, probably by chance. */
  | { readonly kind: 'doubtful-schemas'; readonly doubt: string }
  /** The topic rejects invalid payloads, and the registry will lack `subject`, or with `unreadable` may lack it. */
  | {
      readonly kind: 'missing-subject'
      readonly field: 'key' | 'value'
      readonly subject: string
      readonly unreadable?: string
    }
  /** The old cluster lost records, which the backup as of `atMs` still has. */
  | { readonly kind: 'lost-records'; readonly atMs: number }
)

export async function restorePlanWarnings(facts: {
  readonly backup: Pick<PointInTimeBackupView, 'partitions' | 'topicDefaults'>
  readonly metadata: Pick<MetadataState, 'topics' | 'topicsById' | 'groupConfigs' | 'brokerConfigs'>
  readonly topics: readonly TopicToRestore[]
  readonly effective: Pick<EffectiveConfigs, 'isAssumed'>
  readonly nodes: number
}): Promise<readonly RestorePlanWarning[]> {
  const { backup, topics, effective, nodes } = facts
  const stored = await backup.partitions(new Set(topics.map(({ formerId }) => formerId)))
  const byTopic = Map.groupBy(stored.values(), ({ topicId }) => topicId)
  const lacking = new Set(topicsLackingTombstones(backup, facts.metadata, stored.values()))
  const warnings: RestorePlanWarning[] = []
  for (const chosen of topics) {
    const { name: topic, formerName } = chosen
    if (effective.isAssumed(chosen)) warnings.push({ topic, kind: 'unknown-retention' })
    if (lacking.has(formerName)) warnings.push({ topic, kind: 'lacking-tombstones' })
    if (chosen.replicationFactor === 1 && nodes > 1) warnings.push({ topic, kind: 'one-replica' })
    if (chosen.replicationFactor === 2) warnings.push({ topic, kind: 'two-replicas' })
    warnings.push(...rollbackWarnings(topic, byTopic.get(chosen.formerId) ?? []))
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
