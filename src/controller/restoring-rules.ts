// When a topic may say that it is being restored: what a restore writes must never get into a topic that others write to.

import type { TopicConfigName } from '../base/config/topic-configs.ts'
import { Level, LEVEL_FEATURE } from '../base/format-level.ts'
import { isBackedUp } from './internal-topics.ts'
import { levelOf, type MetadataImage, type TopicImage } from './metadata/metadata-image.ts'

const OF_CREATION: readonly TopicConfigName[] = ['chronik.restoring', 'chronik.restored.from']

/** Undefined: nothing is against it. `before` undefined: the topic is new. */
export function restoringProblem(
  state: Pick<MetadataImage, 'features'>,
  topic: Pick<TopicImage, 'name' | 'isInternal'>,
  before: ReadonlyMap<string, string> | undefined,
  after: ReadonlyMap<string, string | null>,
): string | undefined {
  const set = OF_CREATION.find((name) => {
    const value = after.get(name) ?? null
    return value !== null && value !== before?.get(name)
  })
  if (set === undefined) return undefined
  if (!isBackedUp(topic)) return `${set}: internal topics cannot be restored`
  if (before !== undefined) {
    return `${set} can only be set when a topic is created, and removed later`
  }
  return levelOf(state) < Level.TIERS ? TOO_EARLY : undefined
}

const TOO_EARLY = `Topics can be restored once ${LEVEL_FEATURE} is ${Level.TIERS}: run "chronik cluster upgrade"`
