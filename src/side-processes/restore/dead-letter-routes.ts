// Restores dead-letter routes (decision 0179). A restore of selected topics copies no other group configs, and a rename
// changes the names in a route, so both need this step. A queue also has a default dead-letter topic of its own.

import { deadLetterListOf, deadLetterTopicOfQueue } from '#foundation/base/config/topic/queue-configs.ts'
import {
  addDeadLetterRoutes,
  type DeadLetterRoute,
  GROUP_DEAD_LETTER_TOPIC_CONFIG,
  type SuggestGroupCommand,
} from '#clients/client/admin/dead-letter-routes.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { TopicToRestore } from './chosen-topics.ts'
import { shareGroupsByTopic } from './group-offsets.ts'
import { forEachPipelined } from './pipelined.ts'
import type { RestorePlan } from './restore-plan.ts'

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
  const hasGroupWide = [...metadata.groupConfigs.values()].some((configs) =>
    configs.has(GROUP_DEAD_LETTER_TOPIC_CONFIG),
  )
  const readers = hasGroupWide && !hasGroupConfigs ? await shareGroupsByTopic(backup, restored) : undefined
  const leftOut: string[] = []
  await forEachPipelined(metadata.groupConfigs, async ([group, configs]) => {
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
      if (hasGroupConfigs && topic === source && deadLetterTopic === target) return []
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
