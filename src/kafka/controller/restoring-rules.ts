// Validates the configs that mark a topic as being restored. A restore must never write to a topic that other clients
// write to.

import type { TopicConfigName } from '#foundation/base/config/topic/topic-configs.ts'
import { isTopicIncludedInBackup } from './internal-topics.ts'
import type { TopicImage } from './metadata/metadata-image.ts'

/**
 * `chronik restore` sets both when it creates a topic. `chronik.restoring` keeps other clients from writing, and
 * `chronik.restored.from` names the original topic, so that a resumed restore finds its topics.
 */
const OF_CREATION: readonly TopicConfigName[] = ['chronik.restoring', 'chronik.restored.from']

/** Returns why the configs are not allowed, or undefined if they are. `before` is undefined for a new topic. */
export function restoreConfigProblem(
  topic: Pick<TopicImage, 'name' | 'isInternal'>,
  before: ReadonlyMap<string, string> | undefined,
  after: ReadonlyMap<string, string | null>,
): string | undefined {
  const set = OF_CREATION.find((name) => {
    const value = after.get(name) ?? null
    return value !== null && value !== before?.get(name)
  })
  if (set === undefined) return undefined
  if (topic.isInternal && !isTopicIncludedInBackup(topic)) return `${set}: internal topics cannot be restored`
  return before === undefined ? undefined : `${set} can only be set when a topic is created, and removed later`
}
