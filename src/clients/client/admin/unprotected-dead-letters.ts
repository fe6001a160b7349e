// Warns when a group sends the failed records of a topic with deletion protection to a dead-letter topic without it. A
// group's `errors.deadletterqueue.topic.name` names no source topic, so that topic does not inherit the protection
// (decision 0157).
//
// The lookups run through `briefly`, which resolves with undefined if a request fails or takes long.

import { asksForProtection, PROTECTION_CONFIG } from '#foundation/base/config/topic/deletion-protection.ts'
import { QUEUE_CONFIG, TAKES_DEAD_LETTERS_CONFIG } from '#foundation/base/features/queue-terms.ts'
import type { Cluster } from '../cluster.ts'
import { findShareOffsets } from '../share/admin-share-offsets.ts'
import { readCompanionTopics } from './companions.ts'
import { configsOfTopics } from './configs.ts'
import { briefly } from './deletion-amounts.ts'
import { groupDeadLetterTopics } from './open-copies.ts'
import { listTopics } from './topics.ts'

type Overrides = ReadonlyMap<string, string | null>

/**
 * `changes` are those of the group's configs. `planned` has the overrides that a cluster file is about to give topics.
 * There is no warning about what the caller may not read.
 */
export async function unprotectedDeadLetterWarnings(
  cluster: Cluster,
  groupId: string,
  changes: Overrides,
  planned: ReadonlyMap<string, Overrides | undefined> = new Map(),
): Promise<string[]> {
  const target = changes.get('errors.deadletterqueue.topic.name')?.trim() ?? ''
  if (target === '') return []
  const offsets = (await briefly(cluster, findShareOffsets(cluster, groupId))) ?? []
  const hasStarted = offsets.length > 0
  // A group without offsets may come to read any queue.
  const sources = new Set(
    hasStarted
      ? offsets.map(({ topic }) => topic)
      : [...((await briefly(cluster, listTopics(cluster))) ?? []).map(({ name }) => name), ...planned.keys()],
  )
  const topics = await briefly(cluster, readCompanionTopics(cluster, [target, ...sources]))
  const isProtected = (topic: string): boolean =>
    topics?.protectionOf(topic) !== undefined || asksForProtection(planned.get(topic) ?? new Map())
  const isQueue = (topic: string): boolean =>
    topics?.isQueue(topic) === true || planned.get(topic)?.get(QUEUE_CONFIG) === 'true'
  if (isProtected(target) || ![...sources].some((topic) => isProtected(topic) && (hasStarted || isQueue(topic))))
    return []
  const reader = hasStarted
    ? `group ${groupId} reads a protected topic, but`
    : `if group ${groupId} reads a protected queue,`
  return [`${reader} its failed records in ${target} are not protected: set ${PROTECTION_CONFIG}=true on ${target}`]
}

/** Call this before the topics `deleted` are deleted. */
export async function deadLetterDeletionWarnings(
  cluster: Cluster,
  deleted: readonly string[],
  isVisible: (topic: string) => boolean = () => true,
): Promise<string[]> {
  const find = async (): Promise<string[]> => {
    const takesDeadLetters = [...(await configsOfTopics(cluster, deleted)).values()].some(
      (entries) =>
        Array.isArray(entries) &&
        entries.some(({ name, isDefault }) => name === TAKES_DEAD_LETTERS_CONFIG && !isDefault),
    )
    if (!takesDeadLetters) return []
    const routes = (await groupDeadLetterTopics(cluster)).filter(
      ({ name, source }) => deleted.includes(name) && isVisible(source),
    )
    if (routes.length === 0) return []
    const topics = await readCompanionTopics(
      cluster,
      routes.map(({ source }) => source),
    )
    return routes
      .filter(({ source }) => topics.protectionOf(source) !== undefined)
      .map(
        ({ name, source }) =>
          `deleting ${name} loses the failed jobs that a group sent there from the protected topic ${source}, ` +
          `whose ${PROTECTION_CONFIG} does not cover a group's own dead-letter topic`,
      )
  }
  return [...new Set(await briefly(cluster, find()))]
}
