// Decides whether a change of configs lets the cluster delete data that it would otherwise keep. It compares effective values, because
// adding or removing an override shortens retention just as editing one does.

import { topicConfigs } from '../../base/config/topic-configs.ts'
import { configDefinitionOf } from '../../base/config/validate.ts'
import type { ConfigEntry } from '../../client/admin/configs.ts'
import { canonicalConfigText, DEAD_LETTER_LIST_CONFIG, deadLetterListOf } from './config-values.ts'
import type { BrokerConfigEntries } from './plan-context.ts'

interface Rule {
  readonly effect: string
  readonly deletes: (before: string, after: string) => boolean
  readonly onlyIfCompacted?: true
}

/** A negative limit is none. */
const isLower = (before: string, after: string): boolean =>
  BigInt(after) >= 0n && (BigInt(before) < 0n || BigInt(after) < BigInt(before))
const isTurnedOff = (before: string, after: string): boolean => before === 'true' && after !== 'true'
const gainsPolicy = (before: string, after: string): boolean => after.split(',').some((one) => !before.includes(one))

const COMPACTS_SOONER: Rule = {
  effect: "removes a key's older records sooner",
  deletes: isLower,
  onlyIfCompacted: true,
}
const RULES: ReadonlyMap<string, Rule> = new Map([
  ['retention.ms', { effect: 'deletes records sooner', deletes: isLower }],
  ['retention.bytes', { effect: 'deletes records sooner', deletes: isLower }],
  ['cleanup.policy', { effect: 'deletes records that the topic keeps now', deletes: gainsPolicy }],
  ['delete.retention.ms', { ...COMPACTS_SOONER, effect: 'removes tombstones sooner' }],
  ['min.compaction.lag.ms', COMPACTS_SOONER],
  ['max.compaction.lag.ms', COMPACTS_SOONER],
  [
    'message.timestamp.type',
    {
      effect: "expires new records by their producers' timestamps",
      deletes: (before, after) => before !== after && after === 'CreateTime',
    },
  ],
  ['remote.storage.enable', { effect: 'deletes the records in tiered storage', deletes: isTurnedOff }],
  ['chronik.queue.enable', { effect: 'lets retention delete unfinished jobs', deletes: isTurnedOff }],
  ['chronik.iceberg.retention.ms', { effect: 'drops rows of the Iceberg table sooner', deletes: isLower }],
  [
    'chronik.iceberg.snapshot.retention.ms',
    { effect: 'expires snapshots of the Iceberg table sooner', deletes: isLower },
  ],
  ['chronik.iceberg.hold.ms', { effect: 'deletes records that the Iceberg table lacks sooner', deletes: isLower }],
  [
    'chronik.iceberg.mode',
    {
      effect: 'lets retention delete records that the Iceberg table lacks',
      deletes: (before, after) => before !== after && after === 'off',
    },
  ],
])

/** Returns a reason for each change that deletes data, or may. A null in `changes` removes the override. */
export function topicRetentionRisks(
  entries: readonly ConfigEntry[],
  changes: ReadonlyMap<string, string | null>,
  brokers: readonly BrokerConfigEntries[],
): string[] {
  const entryOf = (name: string) => entries.find((entry) => entry.name === name)
  const policy = changes.has('cleanup.policy') ? changes.get('cleanup.policy') : entryOf('cleanup.policy')?.value
  const mayBeCompacted = policy?.includes('compact') ?? true
  return [...changes].flatMap(([name, value]) => {
    const [rule, definition] = [RULES.get(name), configDefinitionOf(topicConfigs, name)]
    if (rule === undefined || definition === undefined || (rule.onlyIfCompacted && !mayBeCompacted)) return []
    const canonical = (text: string): string => canonicalConfigText(definition, text)
    const before = canonical(entryOf(name)?.value ?? definition.defaultText)
    const candidates = value === null ? inheritedValues(name, brokers) : [value]
    if (candidates.length === 0)
      return `${name} falls back to a default that you may not read, which perhaps ${rule.effect}`
    const after = candidates.map(canonical).find((one) => rule.deletes(before, one))
    if (after === undefined) return []
    return `${name} ${before || "''"} -> ${after}${value === null ? ' (default)' : ''} ${rule.effect}`
  })
}

/** The value that a topic without the override has on each broker. */
function inheritedValues(name: string, brokers: readonly BrokerConfigEntries[]): string[] {
  const { synonyms, defaultText } = configDefinitionOf(topicConfigs, name)!
  if (synonyms.length === 0) return [defaultText]
  return brokers.map((broker) => {
    for (const synonym of synonyms) {
      const { value = null, source } = broker.get(synonym.name) ?? {}
      if (value === null || source === 'built in') continue
      return synonym.scale === 1 ? value : String(BigInt(value) * BigInt(synonym.scale))
    }
    return defaultText
  })
}

/** Without a dead letter that has its key and value, a failed record is gone once its topic deletes it. */
export function groupRetentionRisks(
  overrides: ReadonlyMap<string, string>,
  changes: ReadonlyMap<string, string | null>,
): string[] {
  const offValues = [
    ['errors.deadletterqueue.topic.name', ''],
    ['errors.deadletterqueue.copy.record.enable', 'false'],
  ] as const
  const [before, after] = [deadLetterListOf(overrides), deadLetterListOf(new Map([...overrides, ...changes]))]
  const sources = [...new Set([...before.keys(), ...after.keys()])].filter(
    (one) => before.get(one) !== '' && !after.get(one),
  )
  const turnedOff = offValues.flatMap(([name, off]) => {
    // A group without the override may inherit dead letters from a queue.
    const mayBeOn = overrides.get(name)?.trim().toLowerCase() !== off
    const isOff = changes.has(name) && (changes.get(name) ?? off) === off
    return mayBeOn && isOff ? name : []
  })
  return [...turnedOff, ...sources.map((source) => `a topic for ${source} in ${DEAD_LETTER_LIST_CONFIG}`)].map(
    (what) => `without ${what}, failed records may no longer be copied to a dead-letter topic`,
  )
}
