// Finds out whether a topic would delete copied records that their source keeps. The user may delete the source once the
// copy is made.

import type { TopicConfigName } from '#foundation/base/config/topic/topic-configs.ts'
import { cleanupPoliciesOf, type TopicConfigTexts } from '#foundation/base/config/topic/topic-policy.ts'

const LIMITS = ['retention.ms', 'retention.bytes'] as const
const RETENTION_CONFIGS: readonly TopicConfigName[] = ['cleanup.policy', ...LIMITS, 'chronik.queue.enable']

export const hasCompaction = (topic: TopicConfigTexts): boolean => cleanupPoliciesOf(topic).includes('compact')

/** Infinity if the limit deletes nothing. A queue keeps its jobs until they are finished. */
export function retentionLimitOf(topic: TopicConfigTexts, name: (typeof LIMITS)[number]): number {
  const limit = Number(topic(name))
  const applies = limit >= 0 && cleanupPoliciesOf(topic).includes('delete') && topic('chronik.queue.enable') !== 'true'
  return applies ? limit : Infinity
}

/** The configs of the source, as `name=value`, that the target needs. Empty if it keeps at least as much. */
export function missingRetentionConfigs(source: TopicConfigTexts, target: TopicConfigTexts): string[] {
  const keepsLess =
    LIMITS.some((name) => retentionLimitOf(target, name) < retentionLimitOf(source, name)) ||
    (hasCompaction(target) && !hasCompaction(source))
  if (!keepsLess) return []
  return RETENTION_CONFIGS.filter((name) => source(name) !== target(name)).map((name) => `${name}=${source(name)}`)
}
