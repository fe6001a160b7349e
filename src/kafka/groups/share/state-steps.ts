// The steps by which the group coordinator changes a share group's state in the share coordinator.
// `ShareStateReconciler` runs them one at a time.
//
// Before each call to the share coordinator, a new group epoch is committed, and the call carries it as its state
// epoch. So a deposed group coordinator can't start a call, and a delayed call is fenced by any later one. Each call
// also names the state that it expects to replace, so it is fenced even if the group was recreated with lower epochs.

import { assert } from '#foundation/base/assert.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type {
  CopiedShareState,
  ShareStatePort,
  ShareStateResult,
  ShareStateSummary,
  ShareTopicPartition,
} from '#foundation/protocol/share-state-port.ts'
import { type GroupWriteBatch, GroupError } from '../group-write-batch.ts'
import { buildAssignmentLookup } from '../heartbeat/assignment.ts'
import type { ShareGroup } from './share-group.ts'
import {
  type NamedTopicPartitions,
  type TopicIdAndName,
  markDeleting,
  markInitialized,
  markInitializing,
  withoutTopics,
} from './state-partitions.ts'

/** Errors by topic id. A topic without an entry succeeded. */
export type TopicErrors = ReadonlyMap<string, GroupError>

export interface ShareStateInitialization {
  readonly topics: readonly NamedTopicPartitions[]
  readonly startOffsetOf: (partition: ShareTopicPartition) => number
  readonly shareStateOf?: (partition: ShareTopicPartition) => CopiedShareState | undefined
  /**
   * True for an offset reset, which overwrites existing state. If false, state left by an interrupted attempt is kept,
   * because that attempt may have been a reset.
   */
  readonly replaces: boolean
  /**
   * Returns an error to abort the operation. Called in the same event loop turn in which the partitions are marked as
   * initializing.
   */
  readonly refusal?: () => GroupError | undefined
  /** Called with the earlier state of each partition that has been initialized. */
  readonly onReplaced?: (earlier: ShareStateSummary) => void
}

/**
 * Returns per-topic errors, or a GroupError if the group coordinator rejected the operation or failed (outcome
 * unknown).
 */
export async function initializeShareState(
  group: ShareGroup,
  { topics: wanted, startOffsetOf, shareStateOf, replaces, refusal, onReplaced }: ShareStateInitialization,
): Promise<TopicErrors | GroupError> {
  const port = portOf(group)
  const summaries = await port.summarize(group.groupId, partitionsOf(wanted))
  const errors = errorsOf(summaries)
  const topics = wanted.filter(({ topicId }) => !errors.has(topicId))
  if (topics.length === 0) return errors
  const wasBegun = buildAssignmentLookup(group.statePartitions.initializingTopics)
  const stateEpoch = await writeRecordsIfGroupCurrent(group, (batch) => {
    const refused = refusal?.()
    if (refused !== undefined) return refused
    // Choose an epoch above every stored state epoch, because a deleted group with the same id may have left state
    // behind.
    const highest = summaries.reduce((max, summary) => Math.max(max, summary.stateEpoch), group.epoch)
    group.setStatePartitions(batch, markInitializing(group.statePartitions, topics), highest + 1)
    return group.epoch
  })
  if (stateEpoch instanceof GroupError) return stateEpoch
  const partitions = summaries
    .filter(({ topicId }) => !errors.has(topicId))
    .filter((summary) => replaces || summary.startOffset < 0 || !wasBegun(summary.topicId, summary.partition))
    .map((observed) => ({ ...observed, startOffset: startOffsetOf(observed), shareState: shareStateOf?.(observed) }))
  const results = await port.initialize(group.groupId, stateEpoch, partitions)
  for (const [topicId, error] of errorsOf(results)) errors.set(topicId, error)
  for (const summary of summaries) if (!errors.has(summary.topicId)) onReplaced?.(summary)
  // Mark a topic as initialized only if all its partitions succeeded. Otherwise the failed ones would later be mistaken
  // for newly added partitions and start at offset 0.
  const done = topics.filter(({ topicId }) => !errors.has(topicId))
  if (done.length === 0) return errors
  return writeRecordsIfGroupCurrent(group, (batch) => {
    group.setStatePartitions(batch, markInitialized(group.statePartitions, done))
    return errors
  })
}

/**
 * Deletes the group's share state for the topics, and returns errors like `initializeShareState`. This node's metadata
 * must be current, because the partition counts come from it.
 */
export async function deleteShareState(
  group: ShareGroup,
  wanted: readonly TopicIdAndName[],
  refusal?: () => GroupError | undefined,
): Promise<TopicErrors | GroupError> {
  const port = portOf(group)
  // The share coordinator removes the state of deleted topics by itself.
  const existing = [...new Set(wanted.map(({ topicId }) => topicId))].flatMap((topicId) => {
    const name = group.host.metadata.topicName(topicId)
    return name === undefined ? [] : allPartitionsOfTopic(group, name)
  })
  const summaries = existing.length === 0 ? [] : await port.summarize(group.groupId, partitionsOf(existing))
  const errors = errorsOf(summaries)
  const topics = wanted.filter(({ topicId }) => !errors.has(topicId))
  const stateEpoch = await writeRecordsIfGroupCurrent(group, (batch) => {
    const refused = refusal?.()
    if (refused !== undefined) return refused
    if (topics.length > 0) group.setStatePartitions(batch, markDeleting(group.statePartitions, topics))
    return group.epoch
  })
  if (stateEpoch instanceof GroupError) return stateEpoch
  if (topics.length === 0) return errors
  const observed = summaries.filter(({ topicId }) => !errors.has(topicId))
  const results = await port.delete(group.groupId, stateEpoch, observed)
  // FENCED_STATE_EPOCH is safe to ignore. Either a delayed call wrote the newer state, which will be overwritten before
  // it is used, or this coordinator is deposed and its next write will fail.
  const failures = results.filter(({ errorCode }) => errorCode !== ErrorCode.FENCED_STATE_EPOCH)
  for (const [topicId, error] of errorsOf(failures)) errors.set(topicId, error)
  const done = topics.filter(({ topicId }) => !errors.has(topicId))
  if (done.length === 0) return errors
  return writeRecordsIfGroupCurrent(group, (batch) => {
    group.setStatePartitions(batch, withoutTopics(group.statePartitions, done))
    return errors
  })
}

/** Returns all partitions of the topic as a one-element list, or an empty list if the topic does not exist. */
export function allPartitionsOfTopic({ host }: ShareGroup, topicName: string): NamedTopicPartitions[] {
  const length = host.metadata.partitionCount(topicName)
  if (length === undefined) return []
  const partitions = Array.from({ length }, (_, partition) => partition)
  return [{ topicId: host.metadata.topicId(topicName), topicName, partitions }]
}

/**
 * Writes only if `group` is still the live instance, that is, it was neither deleted nor reloaded in a later leader
 * epoch.
 */
export function writeRecordsIfGroupCurrent<Response>(
  group: ShareGroup,
  decide: (batch: GroupWriteBatch) => Response | GroupError,
): Promise<Response | GroupError> {
  return group.host.write(group.groupId, (batch) =>
    batch.group === group ? decide(batch) : new GroupError(ErrorCode.COORDINATOR_NOT_AVAILABLE),
  )
}

function portOf({ host }: ShareGroup): ShareStatePort {
  assert(host.shareState !== undefined, 'the group coordinator has no share coordinator')
  return host.shareState()
}

function partitionsOf(topics: readonly NamedTopicPartitions[]): ShareTopicPartition[] {
  return topics.flatMap(({ topicId, partitions }) => partitions.map((partition) => ({ topicId, partition })))
}

function errorsOf(results: readonly ShareStateResult[]): Map<string, GroupError> {
  return new Map(
    results
      .filter(({ errorCode }) => errorCode !== ErrorCode.NONE)
      .map(({ topicId, errorCode, errorMessage }) => [topicId, new GroupError(errorCode, errorMessage)]),
  )
}
