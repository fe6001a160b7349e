// The status of a queue for one share group: the number of jobs in each state, the settings that apply, the blocked keys,
// and the jobs of one state. The command line, the HTTP API and the console all show this (decision 0255).
//
// A part that can't be read, as for lack of an ACL or a leader, is null or empty, and has a warning. The topic need not
// be a queue.

import type { ShareSetting } from '#foundation/base/config/topic/share-settings.ts'
import { messageOfError } from '#foundation/base/error-text.ts'
import { jobEventsTopicOf } from '#foundation/base/features/job-events.ts'
import { deadLetterWarning, type QueueState, unfinishedCountsOf } from '#foundation/base/features/queue-states.ts'
import { describeShareSettings, listStartedJobs, type StartedJobsResponse } from '#clients/client/admin/job-actions.ts'
import { scheduleWarnings } from '#clients/client/admin/schedule-warnings.ts'
import { listSchedules, listScheduleTopics } from '#clients/client/admin/schedules.ts'
import { describeTopics } from '#clients/client/admin/topics.ts'
import { isRequestFailure } from '#clients/client/client-error.ts'
import { consumerLagAtPosition, findOffsets } from '#clients/client/partition-offsets.ts'
import { countPendingDeadLetters, type PendingDeadLetters } from '#clients/client/redrive/pending-dead-letters.ts'
import { Limiter } from '#foundation/env/limiter.ts'
import { QueueError } from '../errors.ts'
import { deadLetterTopicIn, groupProgressOf, type QueueOfGroup } from '../job-counts.ts'
import type { StatusJob } from './status-job.ts'
import {
  deadJobOf,
  type PlacedJob,
  readCompletedJobs,
  readNextScheduledJobs,
  readStartedJobs,
  readWaitingJobs,
  withProgress,
} from './status-lists.ts'

export interface QueueStatus {
  readonly topic: string
  readonly group: string
  readonly isQueue: boolean | null
  readonly paused: boolean | null
  /** False until the group has read the topic. */
  readonly hasStarted: boolean | null
  /** A `failing` job waits for its dead letter. `dead` leaves out the jobs that were redriven. */
  readonly counts: Readonly<Record<Exclude<QueueState, 'completed'> | 'failing' | 'blockedKeys', number | null>>
  /** False if `scanLetters` has ended the count of dead jobs. */
  readonly hasCountedAllDead: boolean
  /** Null until it exists. */
  readonly deadLetterTopic: string | null
  readonly settings: readonly ShareSetting[]
  /** The first job of each blocked key, those with the most jobs behind them first. */
  readonly blocking: readonly StatusJob[]
  /** False if more keys may be blocked, and more jobs may be behind them. */
  readonly hasReadAllKeys: boolean
  /** Null unless they were asked for, and could be read. */
  readonly jobs: readonly StatusJob[] | null
  readonly warnings: readonly string[]
}

/** `onRead` gets the size of each response, and returns whether to go on. */
type LetterScan = (onRead: (bytes: number) => boolean) => Promise<PendingDeadLetters>

export interface QueueStatusOptions {
  /** The state whose jobs are listed. */
  readonly jobs?: QueueState | undefined
  /** The most jobs in each list, up to `STATUS_JOBS_MAX`. */
  readonly limit: number
  /** Lists only the scheduled or repeating job with this id. */
  readonly id?: string | undefined
  /** Runs the count of the dead letters in a topic, and can limit it. */
  readonly scanLetters?: (topic: string, scan: LetterScan) => ReturnType<LetterScan>
  /** For a client with more permissions than its user: returns why the user may not do that with the topic. */
  readonly denial?: (topic: string, access: 'describe' | 'read' | 'read dead letters') => string | undefined
}

type Progress = Awaited<ReturnType<typeof groupProgressOf>>
type PartitionJobs = StartedJobsResponse & { readonly partition: number }

const CONCURRENT_PARTITIONS = 8

const sumOf = <T>(items: readonly T[] | undefined, count: (item: T) => number): number | null =>
  items?.reduce((sum, item) => sum + count(item), 0) ?? null

/** Throws an error of the client if the topic does not exist. */
export function describeQueue(of: QueueOfGroup, options: QueueStatusOptions): Promise<QueueStatus> {
  return new StatusReader(of, options).read()
}

class StatusReader {
  readonly #of: QueueOfGroup
  readonly #options: QueueStatusOptions
  readonly #warnings = new Set<string>()

  constructor(of: QueueOfGroup, options: QueueStatusOptions) {
    this.#of = of
    this.#options = options
  }

  async read(): Promise<QueueStatus> {
    const { cluster, topic, group } = this.#of
    const { partitions } = (await describeTopics(cluster, [topic]))[0]!
    // In the order in which a job moves, so that one that moves meanwhile is counted twice rather than missed.
    const [described, schedules] = await Promise.all([
      this.#part('The settings', () => describeShareSettings(cluster, topic, group)),
      this.#part('The scheduled jobs', () => this.#schedules()),
    ])
    const progress = await this.#part("The group's jobs", () => groupProgressOf(this.#of))
    const started = progress && (await this.#part('The started jobs', () => this.#startedJobs(progress)))
    const unfinished =
      progress &&
      (await this.#part("The group's jobs", () => this.#unfinished(partitions.length, progress, started ?? [])))
    const dead = await this.#part('The dead jobs', () => this.#deadJobs(progress ?? []))
    const placed = (list: 'active' | 'retrying' | 'blocking'): PlacedJob[] | undefined =>
      started?.flatMap(({ partition, ...lists }) => lists[list].map((job) => ({ ...job, partition })))
    const waiting = sumOf(unfinished, (counts) => counts.waiting)
    const { jobs: state, limit } = this.#options
    const lists: Record<QueueState, () => Promise<readonly StatusJob[] | undefined>> = {
      waiting: () => this.#readable(topic, () => readWaitingJobs(this.#of, Math.min(limit, waiting ?? limit))),
      active: async () => this.#withProgress(await this.#readStarted(placed('active'))),
      retrying: () => this.#readStarted(placed('retrying')),
      scheduled: async () => schedules && this.#scheduledJobs(schedules),
      repeating: async () => schedules && this.#scheduledJobs(schedules),
      dead: async () => dead?.jobs,
      completed: () =>
        this.#readable(topic, () => this.#readable(jobEventsTopicOf(topic), () => readCompletedJobs(this.#of, limit))),
    }
    const blocking = placed('blocking')?.sort((a, b) => b.behind - a.behind)
    return {
      topic,
      group,
      isQueue: described?.isQueue ?? null,
      paused: described?.isPaused ?? null,
      hasStarted: progress?.some(({ startOffset }) => startOffset >= 0) ?? null,
      counts: {
        waiting,
        active: sumOf(unfinished, (counts) => counts.active),
        retrying: sumOf(unfinished, (counts) => counts.retrying),
        failing: sumOf(started, (jobs) => jobs.failingCount),
        scheduled: sumOf(schedules, (list) => list.pending),
        repeating: sumOf(schedules, (list) => list.repeating),
        dead: dead?.count ?? null,
        blockedKeys: sumOf(started, (jobs) => jobs.blockedKeyCount),
      },
      hasCountedAllDead: dead?.isComplete ?? true,
      deadLetterTopic: dead?.topic ?? null,
      settings: described?.settings ?? [],
      blocking: (await this.#part('The blocked keys', () => this.#readStarted(blocking))) ?? [],
      hasReadAllKeys: started?.every((jobs) => jobs.hasReadAllKeys) ?? false,
      jobs: (state && (await this.#part(`The ${state} jobs`, lists[state]))) ?? null,
      warnings: [...this.#warnings],
    }
  }

  /** Undefined if the cluster can't or won't tell. */
  async #part<T>(what: string, read: () => Promise<T>): Promise<T | undefined> {
    try {
      return await read()
    } catch (error) {
      if (!(error instanceof QueueError) && !isRequestFailure(error)) throw error
      this.#warnings.add(`${what} are unknown: ${messageOfError(error)}`)
      return undefined
    }
  }

  #authorize(topic: string, access: Parameters<NonNullable<QueueStatusOptions['denial']>>[1]): void {
    const denial = this.#options.denial?.(topic, access)
    if (denial !== undefined) throw new QueueError('unauthorized', denial)
  }

  #readable<T>(topic: string, read: () => Promise<T>): Promise<T> {
    this.#authorize(topic, 'read')
    return read()
  }

  async #schedules() {
    const { cluster, topic: target } = this.#of
    const lists = []
    for (const { topic } of await listScheduleTopics(cluster, target)) {
      this.#authorize(topic, 'describe')
      lists.push(await listSchedules(cluster, topic, { limit: 0 }))
    }
    for (const warning of lists.flatMap(scheduleWarnings)) this.#warnings.add(warning)
    return lists
  }

  async #scheduledJobs(schedules: readonly { readonly topic: string }[]): Promise<StatusJob[]> {
    const { jobs, limit, id } = this.#options
    const page = { limit, id, onlyRepeating: jobs === 'repeating' }
    const lists = schedules.map(async ({ topic }) =>
      this.#readable(topic, () => readNextScheduledJobs(this.#of, topic, page)),
    )
    return (await Promise.all(lists))
      .flat()
      .sort((a, b) => a.timeMs - b.timeMs)
      .slice(0, limit)
  }

  /** Asks only the leaders that have such jobs. */
  #startedJobs(progress: Progress): Promise<PartitionJobs[]> {
    const { cluster, topic, group: groupId } = this.#of
    for (const { deadLetterError } of progress)
      if (deadLetterError) this.#warnings.add(deadLetterWarning(groupId, deadLetterError))
    const busy = progress.filter((own) => own.inFlight > 0 || own.retrying > 0 || own.deadLetterError)
    if (busy.length > 0) this.#authorize(topic, 'read')
    const requests = new Limiter(CONCURRENT_PARTITIONS)
    const list = async (partition: number): Promise<PartitionJobs> => ({
      ...(await listStartedJobs(cluster, { topic, partition, groupId, limit: this.#options.limit })),
      partition,
    })
    return Promise.all(busy.map(({ partitionIndex }) => requests.within(() => list(partitionIndex))))
  }

  /** Every job of a partition waits while the group has not begun to read it. */
  async #unfinished(partitionCount: number, progress: Progress, started: readonly PartitionJobs[]) {
    const { cluster, topic } = this.#of
    const begun = new Map(progress.filter((own) => own.startOffset >= 0).map((own) => [own.partitionIndex, own]))
    const failing = new Map(started.map(({ partition, failingCount }) => [partition, failingCount]))
    const counts = Array.from(begun, ([partition, { lag, inFlight, retrying }]) => {
      if (lag < 0 || inFlight < 0)
        throw new QueueError('unavailable', `the leader of partition ${partition} did not respond`)
      return unfinishedCountsOf({
        lag,
        active: inFlight,
        retrying: Math.max(0, retrying),
        failing: failing.get(partition) ?? 0,
      })
    })
    const unread = Array.from({ length: partitionCount }, (_, partition) => ({ topic, partition })).filter(
      ({ partition }) => !begun.has(partition),
    )
    if (unread.length === 0) return counts
    const starts = await findOffsets(
      cluster,
      unread.map((place) => ({ ...place, at: 'beginning' })),
    )
    const ends = await findOffsets(
      cluster,
      unread.map((place, i) => ({ ...place, at: 'end', lagFrom: starts[i]!.offset })),
    )
    const lags = ends.map((end, i) => consumerLagAtPosition(end, starts[i]!.offset))
    return [...counts, ...lags.map((lag) => unfinishedCountsOf({ lag, active: 0, retrying: 0, failing: 0 }))]
  }

  async #readStarted(jobs: readonly PlacedJob[] | undefined): Promise<StatusJob[] | undefined> {
    return jobs && readStartedJobs(this.#of, jobs.slice(0, this.#options.limit))
  }

  async #withProgress(jobs: readonly StatusJob[] | undefined): Promise<readonly StatusJob[] | undefined> {
    const authorize = () => this.#authorize(jobEventsTopicOf(this.#of.topic), 'read')
    return (
      jobs && ((await this.#part('The reports of progress', () => withProgress(this.#of, jobs, authorize))) ?? jobs)
    )
  }

  /** Several topics may share the dead-letter topic. */
  async #deadJobs(progress: Progress) {
    const { cluster, topic: source, group: groupId } = this.#of
    const { limit, scanLetters } = this.#options
    const topic = await deadLetterTopicIn(this.#of, progress)
    const dead = { topic, count: 0, isComplete: true, jobs: [] as StatusJob[] }
    if (topic === undefined) return dead
    this.#authorize(topic, 'read dead letters')
    const scan: LetterScan = (onRead) =>
      countPendingDeadLetters(
        cluster,
        { groupId, topic },
        {
          onRead,
          onLetter: (_partition, letter) => {
            if (letter.origin?.topic === source && dead.count++ < limit)
              dead.jobs.push(deadJobOf(letter, letter.origin))
          },
        },
      )
    const { isComplete } = await (scanLetters?.(topic, scan) ?? scan(() => true))
    return { ...dead, isComplete }
  }
}
