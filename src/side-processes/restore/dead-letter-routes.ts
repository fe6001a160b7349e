// Restores dead-letter routes (decision 0179). A group has them all in one config, to which a restore adds those of its
// topics, under their new names. A queue also has a default dead-letter topic of its own.

import { deadLetterListOf, deadLetterTopicOfQueue } from '#foundation/base/config/topic/queue-configs.ts'
import {
  addDeadLetterRoutes,
  type DeadLetterRoute,
  GROUP_DEAD_LETTER_TOPIC_CONFIG,
  type SuggestGroupCommand,
} from '#clients/client/admin/dead-letter-routes.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { TopicToRestore } from './chosen-topics.ts'
import { configsOfRenamedDefaultGroups } from './group-configs.ts'
import { shareGroupsByTopic } from './group-offsets.ts'
import { forEachPipelined } from './pipelined.ts'
import type { RestorePlan } from './restore-plan.ts'

/**
 * The dead-letter topics that the share groups of the topics `names` have for all their topics. Throws
 * ObjectStoreError.
 */
export async function groupWideDeadLetterTopics(
  { backup, metadata }: Pick<RestorePlan, 'backup' | 'metadata'>,
  names: readonly string[],
): Promise<string[]> {
  const { topics, groupConfigs } = metadata
  if (!hasGroupWideRoute(metadata)) return []
  const named = names.flatMap((name) =>
    topics.has(name) ? { name, formerName: name, formerId: topics.get(name)!.id } : [],
  )
  return [...(await shareGroupsByTopic(backup, named)).values()]
    .flat()
    .map((group) => groupConfigs.get(group)?.get(GROUP_DEAD_LETTER_TOPIC_CONFIG)?.trim() ?? '')
    .filter((name) => topics.has(name))
}

const hasGroupWideRoute = ({ groupConfigs }: RestorePlan['metadata']): boolean =>
  [...groupConfigs.values()].some((configs) => configs.has(GROUP_DEAD_LETTER_TOPIC_CONFIG))

/**
 * `restored` are the topics of this restore, including those of its earlier runs. With `hasGroupConfigs`, all configs
 * of the groups have been restored, under the topics' old names. Returns what it left out. Throws ObjectStoreError,
 * KafkaError, RequestError.
 */
export async function restoreDeadLetterRoutes(
  options: { readonly cluster: Cluster; readonly suggest?: SuggestGroupCommand | undefined },
  { backup, metadata }: Pick<RestorePlan, 'backup' | 'metadata'>,
  restored: readonly TopicToRestore[],
  hasGroupConfigs: boolean,
): Promise<string[]> {
  const byFormerName = new Map(restored.map((topic) => [topic.formerName, topic]))
  const readers =
    hasGroupWideRoute(metadata) && !hasGroupConfigs ? await shareGroupsByTopic(backup, restored) : undefined
  const groups = [...metadata.groupConfigs, ...configsOfRenamedDefaultGroups(metadata.groupConfigs, restored)]
  const leftOut: string[] = []
  await forEachPipelined(groups, async ([group, configs]) => {
    const groupWide = configs.get(GROUP_DEAD_LETTER_TOPIC_CONFIG)?.trim()
    const read = groupWide === undefined ? [] : restored.filter(({ name }) => readers?.get(name)?.includes(group))
    const former = new Map([
      ...read.map((topic) => [topic.formerName, groupWide!] as const),
      ...deadLetterListOf(configs),
    ])
    const routes = [...former].flatMap(([source, target]): DeadLetterRoute[] => {
      const [queue, letters] = [byFormerName.get(source), byFormerName.get(target)]
      // An empty name drops failed jobs, which only a worker or an operator may choose.
      if (target === '' || !metadata.topics.has(source) || (queue === undefined && letters === undefined)) return []
      const [topic, deadLetterTopic] = [queue?.name ?? source, letters?.name ?? target]
      const topicConfigs = queue?.configs ?? Object.fromEntries(metadata.topics.get(source)?.configs ?? [])
      const own = deadLetterTopicOfQueue(topic, topicConfigs)
      const absent = queue === undefined ? source : letters === undefined ? target : undefined
      const obstacle = absent && `${absent} is not part of this restore`
      return [{ topic, deadLetterTopic, isQueue: own !== undefined, isDefault: own === deadLetterTopic, obstacle }]
    })
    if (routes.length === 0) return
    const note = await addDeadLetterRoutes(options.cluster, group, routes, options.suggest)
    if (note !== undefined) leftOut.push(note)
  })
  return leftOut.toSorted()
}
