// Reads from a cluster's configs which topics are companions of which (`base/features/companion-topics.ts`).

import { deadLetterListOf, deadLetterTopicOfQueue } from '#foundation/base/config/topic/queue-configs.ts'
import { CompanionTopics } from '#foundation/base/features/companion-topics.ts'
import { jobEventsTopicOf } from '#foundation/base/features/job-events.ts'
import {
  DEAD_LETTER_PREFIX_CONFIG,
  defaultDeadLetterTopic,
  REDRIVE_TOPIC_SUFFIX,
  TAKES_DEAD_LETTERS_CONFIG,
} from '#foundation/base/features/queue-terms.ts'
import { SCHEDULE_TARGET_CONFIG } from '#foundation/base/features/schedule-terms.ts'
import { KafkaError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import { type ConfigEntry, configsOfResources, describeOneBroker, listConfiguredGroups } from './configs.ts'
import { listScheduleTopics } from './schedules.ts'
import { callController, listTopics } from './topics.ts'

type Overrides = ReadonlyMap<string, string>

const NO_OVERRIDES: ReadonlyMap<string, string> = new Map()

/**
 * The result is complete for the companions and owners of `topics`, as far as the caller may describe them. It reads
 * the configs of few other topics. Throws KafkaError, RequestError.
 */
export async function readCompanionTopics(cluster: Cluster, topics: readonly string[]): Promise<CompanionTopics> {
  const known = new Map<string, { readonly configs: Overrides | undefined }>()
  for (const { name } of await listTopics(cluster)) known.set(name, { configs: NO_OVERRIDES })
  const unread = new Set(known.keys())
  const read = async (names: readonly string[]): Promise<void> => {
    const wanted = names.filter((name) => unread.delete(name))
    for (const [name, entries] of await configsOfResources(cluster, 'topic', wanted)) {
      known.set(name, { configs: overridesOf(entries) })
    }
  }
  const isChronik = await callController(cluster, true, async (connection) => connection.isChronik)
  const { deadLetterPrefix, groupConfigs } = isChronik ? await readDeadLetterSettings(cluster) : {}
  const redriven = topics.filter((name) => name.endsWith(REDRIVE_TOPIC_SUFFIX))
  const asked = [...topics, ...redriven.map((name) => name.slice(0, -REDRIVE_TOPIC_SUFFIX.length))]
  await read(asked)
  // Any queue may name a dead-letter topic.
  if (asked.some((name) => known.get(name)?.configs?.has(TAKES_DEAD_LETTERS_CONFIG))) await read([...unread])
  const listed = [...(groupConfigs?.values() ?? [])].flatMap((overrides) => [...deadLetterListOf(overrides).values()])
  // A dead-letter topic may be a queue itself.
  for (let owners = topics; owners.length > 0;) {
    const letters = owners.flatMap((name) => [
      defaultDeadLetterTopic(name),
      defaultDeadLetterTopic(name, deadLetterPrefix),
      deadLetterTopicOfQueue(name, Object.fromEntries(known.get(name)?.configs ?? []), deadLetterPrefix) ?? name,
    ])
    owners = [...letters, ...listed, ...owners.map(jobEventsTopicOf)].filter((name) => unread.has(name))
    await read(owners)
  }
  for (const { topic, target } of (isChronik && (await unlessRefused(listScheduleTopics(cluster)))) || []) {
    known.set(topic, { configs: new Map([...(known.get(topic)?.configs ?? []), [SCHEDULE_TARGET_CONFIG, target]]) })
  }
  return new CompanionTopics({ topics: known, groupConfigs, deadLetterPrefix })
}

/**
 * Like `readCompanionTopics` for one topic. It also finds its companions' other owners, and whether its own owners have
 * `chronik.deletion.protection`, which covers their companions too.
 */
export async function readFamilyOf(cluster: Cluster, topic: string): Promise<CompanionTopics> {
  const first = await readCompanionTopics(cluster, [topic])
  const relatives = [
    ...first.companionsOf(topic).map((companion) => companion.topic),
    ...first.ownersOf(topic).map(({ owner }) => owner),
  ]
  return relatives.length === 0 ? first : readCompanionTopics(cluster, [topic, ...relatives])
}

/** Empty without DescribeConfigs on the cluster. */
async function readDeadLetterSettings(
  cluster: Cluster,
): Promise<{ deadLetterPrefix?: string | undefined; groupConfigs?: ReadonlyMap<string, Overrides> }> {
  const groups = await unlessRefused(listConfiguredGroups(cluster))
  if (groups === undefined) return {}
  const broker = await unlessRefused(describeOneBroker(cluster))
  const described = await configsOfResources(cluster, 'group', groups)
  return {
    deadLetterPrefix: broker?.find(({ name }) => name === DEAD_LETTER_PREFIX_CONFIG)?.value?.trim(),
    groupConfigs: new Map(Array.from(described, ([name, entries]) => [name, overridesOf(entries) ?? NO_OVERRIDES])),
  }
}

function overridesOf(entries: readonly ConfigEntry[] | KafkaError): Overrides | undefined {
  if (entries instanceof KafkaError) return undefined
  return new Map(entries.flatMap(({ name, value, isDefault }) => (isDefault || value === null ? [] : [[name, value]])))
}

/** Resolves with undefined if the caller lacks the ACL, or the cluster the API. */
function unlessRefused<T>(request: Promise<T>): Promise<T | undefined> {
  return request.catch((error: unknown) => {
    if (error instanceof KafkaError && /_AUTHORIZATION_FAILED$|^UNSUPPORTED_VERSION$/.test(error.error))
      return undefined
    throw error
  })
}
