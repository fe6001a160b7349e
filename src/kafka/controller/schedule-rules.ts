// Validates the topic configs of scheduled delivery.

import { scheduleTargetOf } from '#foundation/base/config/topic/schedule-configs.ts'
import { SCHEDULE_TARGET_CONFIG } from '#foundation/base/features/schedule-terms.ts'
import { topicNameProblem } from '#foundation/base/topic-names.ts'
import type { MetadataImage, TopicImage } from './metadata/metadata-image.ts'
import { isTiered } from './tiering-rules.ts'

/** Returns why the configs are not allowed, or undefined if they are. `before` is undefined for a new topic. */
export function scheduleConfigProblem(
  state: Pick<MetadataImage, 'topics'>,
  topic: Pick<TopicImage, 'name' | 'isInternal'>,
  before: ReadonlyMap<string, string> | undefined,
  after: ReadonlyMap<string, string | null>,
): string | undefined {
  const [was, target] = [before && scheduleTargetOf(before), scheduleTargetOf(after)]
  if (target === '' && was !== undefined && was !== '') {
    return `${SCHEDULE_TARGET_CONFIG} can't be removed: set chronik.schedule.paused=true, or delete the topic`
  }
  if (target === '') return undefined
  // The records of an existing topic have passed none of the checks and limits of schedules.
  if (was === '') return `${SCHEDULE_TARGET_CONFIG} can only be set when a topic is created`
  if (isReserved(topic)) return `${SCHEDULE_TARGET_CONFIG}: an internal topic can't be a schedule topic`
  const policies = (after.get('cleanup.policy') ?? '').split(',')
  if (policies.some((policy) => policy.trim() !== 'compact')) {
    return 'A schedule topic needs cleanup.policy=compact, without delete, because retention would delete pending schedules'
  }
  if (isTiered(after)) return "remote.storage.enable: a schedule topic is compacted, so it can't be tiered"
  const problem = target === was ? undefined : targetProblem(state, topic.name, target)
  return problem && `${SCHEDULE_TARGET_CONFIG}: ${problem}`
}

/** The target need not exist yet, because a restore or a link may create it later. */
function targetProblem({ topics }: Pick<MetadataImage, 'topics'>, name: string, target: string): string | undefined {
  const invalid = topicNameProblem(target)
  if (invalid !== undefined) return invalid
  const existing = topics.get(target)
  if (isReserved(existing ?? { name: target, isInternal: false })) return `${target} is reserved for internal topics`
  if (target === name || (existing !== undefined && scheduleTargetOf(existing.configs) !== '')) {
    return `${target} is a schedule topic, so it can't be a target`
  }
  for (const other of topics.values()) {
    if (scheduleTargetOf(other.configs) === name) return `${name} is the target of ${other.name}, so it can't have one`
  }
  return undefined
}

/** The prefix also covers the progress topics of cluster links and restores, and future internal topics. */
const isReserved = ({ name, isInternal }: Pick<TopicImage, 'name' | 'isInternal'>): boolean =>
  isInternal || name.startsWith('__')
