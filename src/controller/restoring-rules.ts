// Validates the configs that mark a topic as being restored. A restore must never write to a topic that other clients write to.

import type { TopicConfigName } from '../base/config/topic-configs.ts'
import { FeatureLevel, CHRONIK_FEATURE_NAME } from '../base/format-level.ts'
import { isTopicIncludedInBackup } from './internal-topics.ts'
import { activeFeatureLevelOf, type MetadataImage, type TopicImage } from './metadata/metadata-image.ts'

const OF_CREATION: readonly TopicConfigName[] = ['chronik.restoring', 'chronik.restored.from']

/** Returns why the configs are not allowed, or undefined if they are. `before` is undefined for a new topic. */
export function restoreConfigProblem(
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
  // The restore command of versions up to 0.3.0 treats a restore's ledger as an ordinary topic, so only internal topics are refused.
  if (topic.isInternal && !isTopicIncludedInBackup(topic)) return `${set}: internal topics cannot be restored`
  if (before !== undefined) {
    return `${set} can only be set when a topic is created, and removed later`
  }
  return activeFeatureLevelOf(state) < FeatureLevel.TIERS ? TOO_EARLY : undefined
}

const TOO_EARLY = `Topics can be restored once ${CHRONIK_FEATURE_NAME} is ${FeatureLevel.TIERS}: run "chronik cluster upgrade"`
