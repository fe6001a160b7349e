// Prevents a user from gaining access to dead letters by a config change (decision 0157). A user who is denied them
// only through their tie to the source topic must not change the configs that make the tie. The Kafka protocol and the
// HTTP API both use this check.

import type { BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import { deadLetterListOf, deadLetterTopicOfQueue } from '#foundation/base/config/topic/queue-configs.ts'
import { CompanionTopics } from '#foundation/base/features/companion-topics.ts'
import { TAKES_JOB_EVENTS_CONFIG } from '#foundation/base/features/job-events.ts'
import {
  DEAD_LETTER_PREFIX_CONFIG,
  FORMER_SOURCES_CONFIG,
  TAKES_DEAD_LETTERS_CONFIG,
} from '#foundation/base/features/queue-terms.ts'
import { ConfigOperation } from '../commands.ts'
import type { MetadataImage } from '../metadata/metadata-image.ts'

type Overrides = ReadonlyMap<string, string | null>

export interface OverridesChange {
  readonly type: 'topic' | 'group'
  readonly name: string
  /** A null value removes the override. The default operation is `set`. */
  readonly configs: readonly {
    readonly name: string
    readonly value: string | null
    readonly configOperation?: number
  }[]
  /** Whether the overrides that `configs` omits are removed. */
  readonly replacesAll: boolean
}

interface Metadata {
  readonly image: Pick<MetadataImage, 'topics' | 'groupConfigs'>
  brokerConfigs(): Pick<BrokerConfigs, typeof DEAD_LETTER_PREFIX_CONFIG>
}

/**
 * Returns the error message if the change could open a dead-letter topic to its requester. See
 * `Authorizer.isDeniedAsCopy`.
 */
export function untiedCopyDenial(
  metadata: Metadata,
  change: OverridesChange,
  isDeniedAsCopy: (topic: string) => boolean,
): string | undefined {
  const denied = untiedTopics(metadata, change).find(isDeniedAsCopy)
  return (
    denied &&
    `This change needs the Read ACL on ${denied}, because the Deny ACLs of its source topic would no longer cover it.`
  )
}

/** The topics that the change unties. Ties by other configs are ignored: a concurrent change could remove them. */
function untiedTopics(metadata: Metadata, change: OverridesChange): string[] {
  const { topics, groupConfigs } = metadata.image
  const { type, name } = change
  const before = type === 'topic' ? topics.get(name)?.configs : groupConfigs.get(name)
  if (before === undefined) return []
  const after = overridesAfter(before, change)
  const deadLetterPrefix = metadata.brokerConfigs()[DEAD_LETTER_PREFIX_CONFIG]
  const tiesOf = (overrides: Overrides): ReadonlyMap<string, string | undefined> =>
    type === 'group'
      ? deadLetterListOf(overrides)
      : new Map([[name, deadLetterTopicOfQueue(name, Object.fromEntries(overrides), deadLetterPrefix)]])
  // A dead-letter topic that is named after its source stays tied without the source's configs.
  const isTiedByName = (source: string, letters: string): boolean => {
    const alone = new Map([[letters, { configs: topics.get(letters)?.configs }]])
    const owners = new CompanionTopics({ topics: alone, deadLetterPrefix }).ownersOf(letters)
    return owners.some(({ owner }) => owner === source)
  }
  const kept = tiesOf(after)
  const untied = [...tiesOf(before)].flatMap(([source, letters]) =>
    !letters || kept.get(source) === letters || isTiedByName(source, letters) ? [] : [letters],
  )
  // These configs let share groups write their dead letters or their outcomes to the topic.
  const optsOut = [TAKES_DEAD_LETTERS_CONFIG, TAKES_JOB_EVENTS_CONFIG].some((optIn) => {
    const [was, now] = [before, after].map((configs) => configs.get(optIn)?.trim().toLowerCase())
    return type === 'topic' && was !== undefined && now !== was && now !== 'true'
  })
  const editsSources = type === 'topic' && change.configs.some((config) => config.name === FORMER_SOURCES_CONFIG)
  return optsOut || editsSources ? [name, ...untied] : untied
}

export function overridesAfter(before: Overrides, { configs, replacesAll }: OverridesChange): Overrides {
  const after = new Map(replacesAll ? [] : before)
  const itemsOf = (list: string | null | undefined): string[] => list?.split(',').map((item) => item.trim()) ?? []
  for (const { name, value, configOperation = ConfigOperation.set } of configs) {
    if (value === null || configOperation === ConfigOperation.delete) after.delete(name)
    else if (configOperation === ConfigOperation.set) after.set(name, value)
    else {
      const [old, requested] = [itemsOf(after.get(name)), itemsOf(value)]
      const removed = new Set(configOperation === ConfigOperation.subtract ? requested : [])
      after.set(name, [...new Set([...old, ...requested])].filter((item) => !removed.has(item)).join())
    }
  }
  return after
}
