// Deletion protection (decision 0156): refuses the config changes that would let the cluster delete more of a protected
// topic. A topic asks for protection with `chronik.deletion.protection=true`, and is protected from then on, except
// while it is being restored.

import {
  asksForProtection,
  formatProtectedDefaults,
  isProtected,
  PROTECTED_DEFAULTS_CONFIG,
  PROTECTION_CONFIG,
  protectedDefaultsOf,
  protectedTopicMessage,
} from '#foundation/base/config/topic/deletion-protection.ts'
import { DELETION_DEFAULTS, deletionRisks, deletionRiskText } from '#foundation/base/config/topic/deletion-risks.ts'
import { type RawConfigValues, topicConfigTextsIn, withChanges } from '#foundation/base/config/resolve.ts'
import { cleanupPoliciesOf, type TopicConfigTexts } from '#foundation/base/config/topic/topic-policy.ts'
import { DEAD_LETTER_PREFIX_CONFIG } from '#foundation/base/features/queue-terms.ts'
import { type CommandResult, commandError } from '../commands.ts'
import { companionTopicsIn } from '../metadata/companions-of-image.ts'
import type { MetadataImage, TopicImage } from '../metadata/metadata-image.ts'

type BrokerConfigs = MetadataImage['brokerConfigs']
/** Null removes an override. */
type Changes = ReadonlyMap<string, string | null>

/** What a topic's effective configs depend on, besides each node's static configs. */
interface Sources {
  readonly topic: RawConfigValues
  readonly brokers: BrokerConfigs
}

interface Owned {
  /** Set if the topic is protected as the companion of a protected topic. */
  readonly ownersReason?: string | undefined
}

const NONE: ReadonlyMap<string, string> = new Map()

/** Why a client may not delete the override. */
export const PROTECTION_KEPT = `the topic stays protected; to remove the protection, set ${PROTECTION_CONFIG}=false`

/**
 * Refuses a deletion of the override that may be unintended. With `keepsProtection`, the sender may be deleting every override
 * that it does not know (decision 0193).
 */
export function checkProtectionDeletion(
  current: RawConfigValues,
  wanted: Changes,
  keepsProtection: boolean,
): CommandResult | undefined {
  const isKept = keepsProtection && wanted.get(PROTECTION_CONFIG) === null && asksForProtection(current)
  return isKept ? commandError('POLICY_VIOLATION', PROTECTION_KEPT) : undefined
}

/** `changes` has only the overrides that change. */
export function checkProtectedTopicChange(
  { brokerConfigs: brokers }: Pick<MetadataImage, 'brokerConfigs'>,
  { name, configs }: Pick<TopicImage, 'name' | 'configs'>,
  { changes, ownersReason }: Owned & { readonly changes: Changes },
  staticBroker: RawConfigValues,
): CommandResult | undefined {
  if (!isProtected(configs) && ownersReason === undefined) return undefined
  const after = withChanges(configs, changes)
  if (isProtected(configs) && !isProtected(after)) {
    return changes.size === 1 ? undefined : refusal('The request also changes other configs', name)
  }
  const risk = riskOnAnyNode({ topic: configs, brokers }, { topic: after, brokers }, staticBroker)
  if (risk === undefined) return undefined
  return ownersReason === undefined
    ? refusal(risk, name)
    : commandError('POLICY_VIOLATION', `${risk}, but ${ownersReason}.`)
}

/** `broker` is a node id, or empty for the cluster's defaults. */
export function checkProtectedDefaultsChange(
  { brokerConfigs: brokers }: Pick<MetadataImage, 'brokerConfigs'>,
  topics: Iterable<Pick<TopicImage, 'name' | 'configs'> & Owned>,
  { broker, changes }: { readonly broker: string; readonly changes: Changes },
  staticBroker: RawConfigValues,
): CommandResult | undefined {
  if (![...changes.keys()].some((name) => DELETION_DEFAULTS.has(name))) return undefined
  const after = new Map(brokers).set(broker, withChanges(brokers.get(broker) ?? NONE, changes))
  // Most topics have the same overrides as many others.
  const checked = new Set<string>()
  for (const { name, configs: topic, ownersReason } of topics) {
    if (!isProtected(topic) && ownersReason === undefined) continue
    const key = JSON.stringify([...topic])
    if (checked.has(key)) continue
    checked.add(key)
    const risk = riskOnAnyNode({ topic, brokers }, { topic, brokers: after }, staticBroker)
    if (risk === undefined) continue
    const why = `${ownersReason === undefined ? '' : 'its owner has '}${PROTECTION_CONFIG}=true`
    const text = `${risk}, and topic ${name} inherits that while ${why}: first give the topic a value of its own.`
    return commandError('POLICY_VIOLATION', text)
  }
  return undefined
}

/**
 * The change of `PROTECTED_DEFAULTS_CONFIG` that must accompany a change of the topic's overrides, if any. That config
 * records the controller's static retention defaults when a topic becomes protected.
 */
export function protectedDefaultsChange(
  before: RawConfigValues,
  after: Changes,
  staticBroker: RawConfigValues,
): Changes {
  if (asksForProtection(before) === asksForProtection(after)) return new Map()
  const recorded = asksForProtection(after) ? [...staticBroker].filter(([name]) => DELETION_DEFAULTS.has(name)) : []
  const value = formatProtectedDefaults(recorded) || null
  return new Map(value === (before.get(PROTECTED_DEFAULTS_CONFIG) ?? null) ? [] : [[PROTECTED_DEFAULTS_CONFIG, value]])
}

/** Those of the topics that are protected queues, and whose finished jobs expire on some node. */
export function expiringProtectedQueues(
  image: MetadataImage,
  topics: readonly TopicImage[],
  own: RawConfigValues,
): TopicImage[] {
  const companions = companionTopicsIn(image, own.get(DEAD_LETTER_PREFIX_CONFIG)?.trim())
  const brokers = image.brokerConfigs
  const expires = (configs: TopicConfigTexts): boolean =>
    cleanupPoliciesOf(configs).includes('delete') &&
    (Number(configs('retention.ms')) >= 0 || Number(configs('retention.bytes')) >= 0)
  return topics.filter(
    ({ name, configs: topic }) =>
      companions.isQueue(name) &&
      companions.protectionOf(name) !== undefined &&
      possibleLeaders(brokers.keys(), topic, own).some((leader) => expires(configsOn(leader, { topic, brokers }))),
  )
}

function riskOnAnyNode(before: Sources, after: Sources, own: RawConfigValues): string | undefined {
  for (const leader of possibleLeaders([...before.brokers.keys(), ...after.brokers.keys()], before.topic, own)) {
    const [risk] = deletionRisks(configsOn(leader, before), configsOn(leader, after))
    if (risk !== undefined) return `${deletionRiskText(risk)}${leader.node === '' ? '' : ` on node ${leader.node}`}`
  }
  return undefined
}

interface PossibleLeader {
  /** Empty for a node without dynamic configs of its own. */
  readonly node: string
  readonly staticBroker: RawConfigValues
}

/**
 * The configs under which any node might lead the topic, including one that joins later. The static configs of other
 * nodes are unknown here. The defaults that were recorded when the topic was protected stand in for them, because no
 * node deletes more than those allow.
 */
function possibleLeaders(nodes: Iterable<string>, topic: RawConfigValues, own: RawConfigValues): PossibleLeader[] {
  const statics = [own, protectedDefaultsOf(topic)]
  return [...new Set(['', ...nodes])].flatMap((node) => statics.map((staticBroker) => ({ node, staticBroker })))
}

function configsOn({ node, staticBroker }: PossibleLeader, { topic, brokers }: Sources): TopicConfigTexts {
  const [dynamicBroker, dynamicDefaultBroker] = [brokers.get(node) ?? NONE, brokers.get('') ?? NONE]
  return topicConfigTextsIn({ topic, dynamicBroker, dynamicDefaultBroker, staticBroker })
}

const refusal = (reason: string, topic: string): CommandResult =>
  commandError('POLICY_VIOLATION', `${reason}, but ${protectedTopicMessage(topic)}.`)
