// Deleting a topic also discards the schedules that are pending for it, or a new topic of that name would get them
// (decision 0237). Each of its schedule topics is replaced with an empty one, so that producers can go on using it, and
// tools that manage topics by name still find it.

import { scheduleTargetOf } from '#foundation/base/config/topic/schedule-configs.ts'
import { isTransientConfig } from '#foundation/base/config/topic/topic-policy.ts'
import { isLinked } from '#foundation/base/features/topic-link.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { BatchCommandContext } from '../batch-command.ts'
import { type CommandResult, commandError } from '../commands.ts'
import { decideCreateTopics } from '../create-topics.ts'
import type { MetadataImage, TopicImage } from '../metadata/metadata-image.ts'
import type { MetadataRecord } from '../metadata/metadata-records.ts'
import { applyRecord, type MetadataState } from '../metadata/metadata-state.ts'
import { replicationFactorOf } from '../reassignment/membership.ts'

/** A link or a restore deletes and creates its topics again, and decides their contents itself. */
const isBeingCopied = (state: MetadataImage, { id, configs }: TopicImage): boolean =>
  isLinked(state.links.get(id)) || configs.get('chronik.restoring') === 'true'

/** Returns a lookup of the schedule topics that the deletion of a topic empties. */
export function scheduleTopicsIn(state: MetadataImage): (target: TopicImage) => TopicImage[] {
  const byTarget = Map.groupBy(state.topics.values(), ({ configs }) => scheduleTargetOf(configs))
  return (target) =>
    isBeingCopied(state, target)
      ? []
      : (byTarget.get(target.name) ?? []).filter((topic) => !isBeingCopied(state, topic))
}

/** `state` is that after the deletion of their target. Returns an error if one of them can't be created again. */
export function emptiedTopicRecords(
  state: MetadataState,
  topics: readonly TopicImage[],
  context: BatchCommandContext,
): MetadataRecord[] | CommandResult {
  const deletions = topics.map(({ id }): MetadataRecord => ({ type: 'topicDeleted', topicId: id }))
  const specs = topics.map(({ name, partitions, configs }) => ({
    name,
    numPartitions: partitions.length,
    replicationFactor: replicationFactorOf(partitions[0]!),
    assignments: [],
    configs: [...configs]
      .filter(([config]) => !isTransientConfig(config))
      .map(([config, value]) => ({ name: config, value })),
  }))
  const after = deletions.reduce(applyRecord, state)
  const { changes, response } = decideCreateTopics(after, specs, { ...context, twice: new Set() })
  const refused = response.find(({ errorCode }) => errorCode !== ErrorCode.NONE)
  if (refused === undefined) return [...deletions, ...changes]
  const problem = `the schedule topic '${refused.name}' can't be replaced with an empty one; delete it first`
  return commandError('POLICY_VIOLATION', `Nothing was deleted, because ${problem}. ${refused.errorMessage}`)
}
