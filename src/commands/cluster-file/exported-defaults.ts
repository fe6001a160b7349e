// Lets `chronik apply` copy an export to another cluster that can't take its defaults, because they would shorten that
// cluster's topics or the caller may not change them. The new topics get those values as overrides instead. A caller who
// may not read the defaults skips them too. In every other case, a default that differs is drift, and is changed or
// refused (decision 0220).

import { deadLetterDefaultOf, takesDeadLetters } from '#foundation/base/config/topic/dead-letter-retention.ts'
import { topicConfigTexts } from '#foundation/base/config/topic/deletion-risks.ts'
import { cleanupPoliciesOf, topicPolicyOf } from '#foundation/base/config/topic/topic-policy.ts'
import { ACL_REACH } from '#foundation/base/features/acl-reach.ts'
import { INHERITING_CONFIGS } from './cluster-configs.ts'
import type { PlanContext } from './plan-context.ts'
import type { ClusterPlan } from './plan.ts'
import { inheritedValue } from './retention.ts'
import type { ClusterSpec, DeclaredConfigs } from './spec.ts'

/** The lists of broker configs that a plan may skip, the shortest first. */
export function skippableDefaults({ exportedDefaults }: ClusterSpec, plan: ClusterPlan): string[][] {
  // A dynamic default was set in this very cluster, and such drift is what a file is meant to undo.
  if (plan.replacesDynamicDefault) return []
  // No export has this security setting, so somebody has added it.
  const all = [...exportedDefaults].filter((name) => name !== ACL_REACH)
  const inherited = all.filter((name) => INHERITING_CONFIGS.has(name))
  return [inherited, ...(all.length > inherited.length ? [all] : [])].filter((names) => names.length > 0)
}

/** Whether the export is another cluster's: the plan creates its topics, or an earlier run has. */
export const copiesExport = ({ changes, hasCopiedTopics }: ClusterPlan): boolean =>
  hasCopiedTopics || changes.some(({ action, kind }) => action === 'create' && kind === 'topic')

/**
 * Adds the skipped defaults that decide which records a topic accepts and keeps. `overrides` are those of an existing
 * topic, which only keeps what an earlier run has given it.
 */
export function withSkippedDefaults(
  { spec, plan, brokers, skippedDefaults = [] }: PlanContext,
  declared: DeclaredConfigs,
  overrides?: ReadonlyMap<string, string>,
): DeclaredConfigs {
  const configs = new Map(declared)
  const values = new Map(Array.from(declared, ([name, { value }]) => [name, value]))
  for (const brokerConfig of skippedDefaults) {
    const name = INHERITING_CONFIGS.get(brokerConfig)
    if (name === undefined || (declared.get(name)?.value ?? null) !== null) continue
    // This selects the configs that can lose data (`safer`), and that a copy of the topic in another cluster must share
    // (`link`).
    const { safer, link } = topicPolicyOf(name)!
    const { at, value: text } = spec.cluster.get(brokerConfig)!
    if (text === null || safer === undefined || link !== 'always') continue
    if (takesDeadLetters(values) && deadLetterDefaultOf(name, text) !== text) continue
    // A queue or a tiered topic ignores `compact` as a default, but refuses it as an override.
    const inSource = topicConfigTexts((key) => (key === name ? text : declared.get(key)?.value))
    const value = name === 'cleanup.policy' ? cleanupPoliciesOf(inSource).join() : text
    const isInherited = brokers.length > 0 && brokers.every((broker) => inheritedValue(name, broker) === value)
    if (overrides === undefined ? isInherited : overrides.get(name) !== value) continue
    configs.set(name, { at, value })
    if (overrides !== undefined) plan.hasCopiedTopics = true
  }
  return configs
}
