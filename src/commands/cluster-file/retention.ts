// Finds the changes of `chronik apply` that let the cluster delete data, and so need the user's consent (`--allow`). A
// topic with deletion protection records the defaults that it inherits, so that a later change of them can't delete its
// records. An endangered topic is one whose new configs will delete more.

import { topicsWithWebhook, webhookDeletionWarning } from '#clients/client/admin/webhook-warnings.ts'
import { isProtected, liftsProtection, PROTECTION_CONFIG } from '#foundation/base/config/topic/deletion-protection.ts'
import {
  DELETION_RULES,
  deletionRisks,
  deletionRiskText,
  INHERITED_DELETION_CONFIGS,
  topicConfigTexts,
} from '#foundation/base/config/topic/deletion-risks.ts'
import { takesDeadLetters } from '#foundation/base/config/topic/dead-letter-retention.ts'
import { defaultsOfTopic, hasOwnDefaults, withChanges } from '#foundation/base/config/resolve.ts'
import { type TopicConfigName, topicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import type { ConfigEntry } from '#clients/client/admin/configs.ts'
import {
  describeTopicContents,
  type EndangeredTopic,
  measureEndangered,
} from '#clients/client/admin/deletion-preview.ts'
import { overridesIn } from './config-values.ts'
import type { BrokerConfigEntries, PlanContext } from './plan-context.ts'

/**
 * Returns a reason for each change that deletes data, or may, and the certain ones as risks. A null in `changes`
 * removes the override.
 */
export function topicRetentionRisks(
  entries: readonly ConfigEntry[],
  asked: ReadonlyMap<string, string | null>,
  brokers: readonly BrokerConfigEntries[],
): Omit<EndangeredTopic, 'topic'> & { readonly reasons: readonly string[] } {
  const changes = new Map([...endedDefaults(entries, asked), ...asked])
  const before = topicConfigTexts((name) => entries.find((entry) => entry.name === name)?.value)
  const onBrokers = (brokers.length === 0 ? [undefined] : brokers).map((broker) => {
    const held = broker && heldDefaultsOn(broker, withChanges(overridesIn(entries), asked))
    const after = topicConfigTexts((name) => {
      const value = changes.get(name)
      return (value === null ? (held?.get(name) ?? inheritedValue(name, broker)) : value) ?? before(name)
    })
    return { after, risks: changes.size === 0 ? [] : deletionRisks(before, after) }
  })
  const reasons = [...DELETION_RULES].flatMap(([name, { effect, appliesTo }]) => {
    const isReset = changes.get(name) === null
    const risk = onBrokers.flatMap(({ risks }) => risks).find((risk) => risk.name === name)
    if (risk !== undefined) return deletionRiskText(isReset ? { ...risk, after: `${risk.after} (default)` } : risk)
    const isUnknown = isReset && inheritedValue(name, brokers[0]) === undefined
    const mayApply = changes.has('cleanup.policy') || appliesTo?.(before) !== false
    return isUnknown && mayApply ? `${name} falls back to a default that you may not read, which perhaps ${effect}` : []
  })
  return { ...(onBrokers.find(({ risks }) => risks.length > 0) ?? onBrokers[0]!), reasons }
}

/**
 * The first step that would delete more, if the defaults that keep more change first, then the topic's `own` configs,
 * and then the other defaults. `inherited` has a null for each default that changes, and that the topic inherits now.
 */
export function riskBetweenSteps(
  entries: readonly ConfigEntry[],
  { inherited, own }: Record<'inherited' | 'own', ReadonlyMap<string, string | null>>,
  { between, after }: Record<'between' | 'after', readonly BrokerConfigEntries[]>,
): string | undefined {
  const all = new Map([...inherited, ...own])
  const [risk] = between.flatMap((broker, i) => {
    const first = topicRetentionRisks(entries, inherited, [broker]).after
    const second = topicRetentionRisks(entries, all, [broker]).after
    const third = topicRetentionRisks(entries, all, [after[i]!]).after
    return [...deletionRisks(first, second), ...deletionRisks(second, third)]
  })
  return risk && deletionRiskText(risk)
}

/** A topic that loses its protection, or stops taking dead letters, inherits the nodes' own defaults again. */
function endedDefaults(entries: readonly ConfigEntry[], changes: ReadonlyMap<string, string | null>): [string, null][] {
  const isOwn = (name: string): boolean => entries.some((entry) => entry.name === name && entry.source === 'topic')
  const overrides = overridesIn(entries)
  const optsOut = takesDeadLetters(overrides) && !takesDeadLetters(withChanges(overrides, changes))
  if (!optsOut && (!liftsProtection(changes) || !isOwn(PROTECTION_CONFIG))) return []
  return [...DELETION_RULES.keys()].filter((name) => !isOwn(name)).map((name) => [name, null])
}

/** The defaults that a topic with these overrides has in place of the broker's. */
function heldDefaultsOn(broker: BrokerConfigEntries, overrides: ReadonlyMap<string, string>): Map<string, string> {
  if (!hasOwnDefaults(overrides)) return new Map()
  const layer = (origin: ConfigEntry['source']) =>
    new Map(
      [...broker.values()].flatMap(({ name, value, source }) =>
        source === origin && value !== null ? [[name, value] as const] : [],
      ),
    )
  const textOf = topicConfigTexts((name) => inheritedValue(name, broker))
  const ofBroker = new Map<string, string>(INHERITED_DELETION_CONFIGS.map((name) => [name, textOf(name)]))
  const dynamic = { dynamicBroker: layer('node'), dynamicDefaultBroker: layer('default of all nodes') }
  return new Map(
    [...defaultsOfTopic(overrides, ofBroker, dynamic)].filter(([name, value]) => value !== ofBroker.get(name)),
  )
}

/**
 * The values that a topic has only through the defaults that its protection recorded. A file can't hold those, so an
 * export has the values as overrides, and `apply` counts them as present. Brokers that could not be read count as
 * having the built-in defaults.
 */
export function valuesHeldByProtection(
  entries: readonly ConfigEntry[],
  brokers: readonly BrokerConfigEntries[],
): Map<string, string> {
  const overrides = overridesIn(entries)
  if (!isProtected(overrides)) return new Map()
  const held = (brokers.length === 0 ? [new Map()] : brokers).flatMap((broker) => [
    ...heldDefaultsOn(broker, overrides),
  ])
  const isStatic = (name: string): boolean =>
    entries.some((entry) => entry.name === name && (entry.source === 'file or flags' || entry.source === 'built in'))
  return new Map(held.filter(([name]) => isStatic(name)))
}

export async function warnOfDeletedRecords(
  { cluster, plan }: Pick<PlanContext, 'cluster' | 'plan'>,
  deleted: readonly string[],
  endangered: readonly EndangeredTopic[],
): Promise<void> {
  for (const [i, contents] of (await describeTopicContents(cluster, deleted)).entries()) {
    if (contents !== undefined) plan.warnings.add(`topic ${deleted[i]} is deleted with ${contents}`)
  }
  for (const topic of await topicsWithWebhook(cluster, deleted)) plan.warnings.add(webhookDeletionWarning(topic))
  for (const { topic, amount, text } of await measureEndangered(cluster, endangered)) {
    if (amount.totalRecords !== 0) plan.warnings.add(`topic ${topic}: ${text}`)
  }
}

/**
 * The value that a topic without the override has on the broker. Undefined if that depends on configs that could not be
 * read.
 */
export function inheritedValue(name: TopicConfigName, broker: BrokerConfigEntries | undefined): string | undefined {
  const { synonyms, defaultText } = topicConfigs[name]
  for (const synonym of synonyms) {
    if (broker === undefined) return undefined
    const { value = null, source } = broker.get(synonym.name) ?? {}
    if (value === null || source === 'built in') continue
    return synonym.scale === 1 ? value : String(BigInt(value) * BigInt(synonym.scale))
  }
  return defaultText
}
