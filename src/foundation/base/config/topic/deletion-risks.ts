// Decides whether a change of a topic's configs lets the cluster delete data that it would otherwise keep. It compares
// effective values, because removing an override or changing a default shortens retention just as editing an override
// does.

import { canonicalConfigText } from '../parse.ts'
import { type TopicConfigName, topicConfigs } from './topic-configs.ts'
import { cleanupPoliciesOf, type DeletionRule, type TopicConfigTexts, topicPolicies } from './topic-policy.ts'

export interface DeletionRisk {
  readonly name: TopicConfigName
  readonly before: string
  readonly after: string
  readonly effect: string
  /** Which data would be deleted, such as `expired` records, or those `superseded` by a newer one with their key. */
  readonly takes: DeletionRule['takes']
}

export const DELETION_RULES: ReadonlyMap<TopicConfigName, DeletionRule> = new Map(
  Object.entries(topicPolicies).flatMap(([name, { deletion }]) =>
    deletion === null ? [] : [[name as TopicConfigName, deletion] as const],
  ),
)

export const INHERITED_DELETION_CONFIGS: readonly TopicConfigName[] = [...DELETION_RULES.keys()].filter(
  (name) => topicConfigs[name].synonyms.length > 0,
)

export const DELETION_DEFAULTS: ReadonlySet<string> = new Set(
  INHERITED_DELETION_CONFIGS.flatMap((name) => topicConfigs[name].synonyms.map((synonym) => synonym.name)),
)

/** `textOf` returns valid effective values. A config that it lacks has its built-in default. */
export const topicConfigTexts =
  (textOf: (name: TopicConfigName) => string | null | undefined): TopicConfigTexts =>
  (name) =>
    canonicalConfigText(topicConfigs[name], textOf(name) ?? topicConfigs[name].defaultText)

/**
 * What a broker's default cleanup policy means for a topic with these overrides. A copy of the topic must get this, since
 * a topic that ignores `compact` as a default refuses it as an override.
 */
export function inheritedCleanupPolicy(defaultText: string, overrideOf: (name: string) => string | undefined): string {
  const policies = cleanupPoliciesOf(
    topicConfigTexts((name) => (name === 'cleanup.policy' ? defaultText : overrideOf(name))),
  )
  return policies.includes('compact') || !defaultText.includes('compact') ? defaultText : policies.join()
}

export function deletionRisks(was: TopicConfigTexts, willBe: TopicConfigTexts): DeletionRisk[] {
  return [...DELETION_RULES].flatMap(([name, { effect, takes, deletes, appliesTo }]) => {
    const [before, after] = [valueInEffect(was, name), valueInEffect(willBe, name)]
    if (!deletes(before, after) || appliesTo?.(willBe) === false) return []
    const gainsCompaction = name === 'cleanup.policy' && after.includes('compact') && !before.includes('compact')
    return { name, before, after, effect, takes: gainsCompaction ? ('superseded' as const) : takes }
  })
}

const valueInEffect = (topic: TopicConfigTexts, name: TopicConfigName): string =>
  name === 'cleanup.policy' ? cleanupPoliciesOf(topic).join() : topic(name)

/** For example, "retention.ms 604800000 -> 30 deletes records sooner". */
export const deletionRiskText = ({ name, before, after, effect }: DeletionRisk): string =>
  `${name} ${before || "''"} -> ${after} ${effect}`
