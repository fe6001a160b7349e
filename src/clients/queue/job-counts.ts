// Implements `Queue.getJobCounts` and `Queue.retryJobs` for one share group. The counts come from three places: the
// schedule topic, the group's progress in the queue's topic, and the dead-letter topic. `retryJobs` runs a redrive.
// Throws QueueError, or an error of the client.

import { refuseArgument } from '#foundation/base/arguments.ts'
import { unfinishedCountsOf } from '#foundation/base/features/queue-states.ts'
import { scheduleTopicOf } from '#foundation/base/features/schedule-terms.ts'
import { findScheduleTopic, listSchedules } from '#clients/client/admin/schedules.ts'
import { describeTopics } from '#clients/client/admin/topics.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { consumerLagAtPosition, findOffsets } from '#clients/client/partition-offsets.ts'
import { deadLetterTopicOfSource } from '#clients/client/redrive/dead-letter-topics.ts'
import { countPendingDeadLetters } from '#clients/client/redrive/pending-dead-letters.ts'
import { Redrive, transactionalIdOf } from '#clients/client/redrive/redrive.ts'
import { TransactionError } from '#clients/client/transactions/transaction-error.ts'
import { progressOf } from './clean.ts'
import { needingAcls, QueueError, toQueueError } from './errors.ts'
import type { MarkerWatch } from './marker-watch.ts'
import { topicExists } from './topic-setup.ts'
import type { CountedState, JobState } from './types.ts'

export interface QueueOfGroup {
  readonly cluster: Cluster
  readonly topic: string
  readonly group: string
  /** Called at each step of a search through a topic. It may throw, to end the search. */
  readonly onSearch?: () => void
}

interface PartitionProgress {
  readonly startOffset: number
  readonly lag: number
  readonly inFlight: number
  readonly retrying: number
}

const STATES: readonly JobState[] = ['waiting', 'active', 'delayed', 'failed']
/** Adds three states of BullMQ that no job has in Chronik, so their counts are 0. */
const COUNTED: readonly CountedState[] = [...STATES, 'paused', 'prioritized', 'waiting-children']

/** All states if none is given. Throws TypeError. */
export function jobStatesArgument(requested: readonly unknown[]): readonly CountedState[] {
  // No exact count exists: a group stores only its position, and a reset, a restore or a failover restarts its count of
  // failures.
  if (requested.includes('completed'))
    throw new TypeError("completed jobs are not counted; count the Worker's completed events, or ask getJobState(id)")
  const states = requested.map(
    (state) =>
      COUNTED.find((known) => known === state) ?? refuseArgument('a state', state, `one of ${STATES.join(', ')}`),
  )
  return states.length === 0 ? STATES : states
}

/** `stored` is the number of jobs in the partition, all of which wait while the group has not begun to read it. */
export function unfinishedJobsOf(
  progress: PartitionProgress | undefined,
  stored: number,
): Record<'waiting' | 'active' | 'delayed', number> {
  if (progress === undefined || progress.startOffset < 0) return { waiting: stored, active: 0, delayed: 0 }
  const { lag, inFlight: active, retrying } = progress
  if (lag < 0 || active < 0) throw new QueueError('unavailable', "a partition's leader did not report its jobs")
  const counts = unfinishedCountsOf({ lag, active, retrying: Math.max(0, retrying), failing: 0 })
  return { waiting: counts.waiting, active, delayed: counts.retrying }
}

/** `markers` warns if transaction markers and aborted records may have inflated the count of waiting jobs. */
export async function countJobs(
  of: QueueOfGroup,
  states: readonly CountedState[],
  markers: MarkerWatch,
): Promise<Record<CountedState, number>> {
  const { cluster, topic, group } = of
  const counts = { waiting: 0, active: 0, delayed: 0, failed: 0, paused: 0, prioritized: 0, 'waiting-children': 0 }
  // In the order in which a job moves, so that one that moves meanwhile is counted twice rather than missed.
  if (states.includes('delayed') || states.includes('waiting')) {
    const acl = `Describe on topic ${scheduleTopicOf(topic)}`
    const name = await needingAcls(acl, findScheduleTopic(cluster, topic))
    const list = name === undefined ? undefined : await needingAcls(acl, listSchedules(cluster, name, { limit: 0 }))
    counts.waiting = list?.overdue ?? 0
    counts.delayed = (list?.pending ?? 0) - counts.waiting
  }
  const progress = await groupProgressOf(of)
  for (const unfinished of await countUnfinished(of, progress, states.includes('waiting') ? markers : undefined))
    for (const state of ['waiting', 'active', 'delayed'] as const) counts[state] += unfinished[state]
  const letters = states.includes('failed') ? await deadLetterTopicIn(of, progress) : undefined
  if (letters !== undefined) {
    const counting = countPendingDeadLetters(
      cluster,
      { groupId: group, topic: letters },
      { onRead: () => true, onLetter: (_, { origin }) => void (origin?.topic === topic && counts.failed++) },
    )
    await needingAcls(`Read on topic ${letters} and on the topic of its redrives`, counting)
  }
  return Object.fromEntries(states.map((state) => [state, counts[state]])) as Record<CountedState, number>
}

/** Whether the queue's topic has a job that is due, and that no worker of the group has received. */
export async function hasWaitingJobs(of: QueueOfGroup): Promise<boolean> {
  return (await countUnfinished(of, await groupProgressOf(of), undefined)).some(({ waiting }) => waiting > 0)
}

/** By partition. Without `markers`, `waiting` may include transaction markers and aborted records. */
async function countUnfinished(
  { cluster, topic }: QueueOfGroup,
  progress: readonly (PartitionProgress & { readonly partitionIndex: number })[],
  markers: MarkerWatch | undefined,
): Promise<ReturnType<typeof unfinishedJobsOf>[]> {
  const { partitions } = (await describeTopics(cluster, [topic]))[0]!
  const starts = await findOffsets(
    cluster,
    partitions.map(({ partition }) => ({ topic, partition, at: 'beginning' })),
  )
  const places = starts.map(({ partition, offset }) => {
    const own = progress.find(
      (partitionProgress) => partitionProgress.partitionIndex === partition && partitionProgress.startOffset >= 0,
    )
    return { partition, own, from: Math.max(offset, own?.startOffset ?? 0) }
  })
  const ends = await findOffsets(
    cluster,
    places.map(({ partition, from }) => ({ topic, partition, at: 'end', lagFrom: markers && from })),
  )
  const ranges = places.map((place, i) => {
    const [offsets, records] = [Math.max(0, ends[i]!.offset - place.from), consumerLagAtPosition(ends[i]!, place.from)]
    return { ...place, offsets, records, hasMarkers: records < offsets }
  })
  // Where the group has begun to read, its lag leaves out what it skips.
  const skipsAborted =
    ranges.some(({ own, hasMarkers }) => own === undefined && hasMarkers) && (await markers?.willSkipAborted())
  const counts = ranges.map(({ own, offsets, records }) => unfinishedJobsOf(own, skipsAborted ? records : offsets))
  await markers?.check(ranges.map((range) => ({ ...range, unfinished: range.own?.lag ?? range.records })))
  return counts
}

/** Resolves with the number of jobs that are in the queue again. */
export async function retryFailedJobs(of: QueueOfGroup, allGroups: boolean): Promise<number> {
  const { cluster, topic, group } = of
  const letters = await deadLetterTopicIn(of, await groupProgressOf(of))
  if (letters === undefined) return 0
  const left: { count: number; reason?: string | undefined } = { count: 0 }
  const redrive = new Redrive(cluster, {
    groupId: group,
    deadLetterTopic: letters,
    allGroups,
    execute: true,
    // The group's other queues may share the dead-letter topic.
    matches: (_, origin) => origin.topic === topic,
    onResult: ({ outcome, letter, message }) => {
      if (outcome !== 'failed' || letter.origin?.topic !== topic) return
      left.count++
      left.reason ??= message
    },
  })
  const retried = (): number => redrive.summary.original + redrive.summary.copy
  try {
    await redrive.run()
  } catch (thrown) {
    const isOfTransaction = thrown instanceof TransactionError
    const acls = `Write on transactional id ${transactionalIdOf(letters)}, and those of a redrive`
    const error = toQueueError(isOfTransaction ? thrown.cause : thrown, acls)
    const code = isOfTransaction && thrown.kind === 'unknown' ? 'unknown-outcome' : error.code
    throw new QueueError(
      code,
      `${error.message}; ${retried()} jobs were retried, and another call retries none twice`,
      { cause: thrown },
    )
  }
  if (left.count === 0) return retried()
  throw new QueueError('refused', `${retried()} jobs were retried, but ${left.count} stay failed: ${left.reason}`)
}

export function groupProgressOf({ cluster, topic, group }: QueueOfGroup): ReturnType<typeof progressOf> {
  return progressOf(cluster, group, topic).catch((error: unknown) => {
    if (error instanceof KafkaError && error.error === 'GROUP_ID_NOT_FOUND') return []
    throw toQueueError(error, `Describe on group ${group}`)
  })
}

/** Undefined unless the group has one for the queue, and it exists. Dead letters outlast the group's offsets. */
export async function deadLetterTopicIn(
  of: QueueOfGroup,
  progress: readonly { readonly deadLetterTopic: string }[],
): Promise<string | undefined> {
  const { cluster, topic, group } = of
  const name =
    progress[0]?.deadLetterTopic ??
    (await needingAcls(`Describe on group ${group}`, deadLetterTopicOfSource(cluster, group, topic)))
  return name !== '' && (await needingAcls(`Read on topic ${name}`, topicExists(cluster, name))) ? name : undefined
}
