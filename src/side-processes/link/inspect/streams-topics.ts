// Finds the internal topics of Kafka Streams applications that a cluster link's topic selection leaves out.

import { listTopics } from '#clients/client/admin/topics.ts'
import { readAllSourceGroupOffsets } from '../copy/source-groups.ts'
import type { LinkScope } from '../metadata/scope.ts'
import type { SelectionProblem } from '../topic-selection.ts'

/** Kafka Streams names its internal topics `APPLICATION_ID-…-changelog` and `APPLICATION_ID-…-repartition`. */
const STREAMS_INTERNAL_TOPIC = /-(changelog|repartition)$/

/**
 * The unselected internal topics of the Kafka Streams applications that read a selected topic. Such an application
 * would resume at its offsets with empty state. The link does not select them itself, because they may hold data of
 * other topics. Throws the client's errors.
 */
export async function findUnselectedStreamsTopics(
  { source, includesTopic, topicSelection }: LinkScope,
  promoted: readonly string[] = [],
): Promise<SelectionProblem[]> {
  const unselected = (await listTopics(source))
    .map(({ name }) => name)
    .filter((name) => STREAMS_INTERNAL_TOPIC.test(name) && !includesTopic(name))
    .filter((name) => !promoted.includes(name) && topicSelection?.isExcluded(name) !== true)
  if (unselected.length === 0) return []
  const { committed } = await readAllSourceGroupOffsets(source)
  // One application's id may begin with another's, and the longer one owns the topic.
  const groups = committed.toSorted((a, b) => b.group.length - a.group.length)
  return unselected.flatMap((topic) => {
    const owner = groups.find(({ group }) => topic.startsWith(`${group}-`))
    if (owner?.topics.some(({ name }) => includesTopic(name)) !== true) return []
    const { group } = owner
    return { topic, message: `it has the state of Kafka Streams application ${group}; add --topic '${group}-*'` }
  })
}
