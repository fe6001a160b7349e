// Admin client for scheduled delivery: finds and creates schedule topics, and lists their pending schedules. The
// functions retry transient failures, and throw KafkaError, RequestError or ClientError.

import {
  parseDeliverAt,
  REPEAT_COUNT_HEADER,
  REPEAT_HEADERS,
  type RepeatRule,
  SCHEDULE_LIST_MAX,
  SCHEDULE_TARGET_CONFIG,
  type SchedulePartitionState,
  type ScheduleState,
  scheduleTopicOf,
} from '#foundation/base/features/schedule-terms.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestInputOf } from '#foundation/protocol/message.ts'
import { describeSchedulesApi, listScheduleTopicsApi } from '#foundation/protocol/messages/schedules.ts'
import { partitionOfKey } from '#foundation/records/partitioner.ts'
import { ClientError, KafkaError, throwIfError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import type { BrokerConnection } from '../connection.ts'
import { groupByLeader } from '../partition-offsets.ts'
import { retryKafkaRequest } from '../retrying.ts'
import { callController, createTopic } from './topics.ts'

export interface ScheduleTopic {
  readonly topic: string
  readonly target: string
  readonly partitions: number
  readonly isPaused: boolean
}

/** A place in the due order of a topic's schedules. */
export interface ScheduleCursor {
  readonly dueMs: number
  readonly partition: number
  readonly offset: number
}

export interface PendingSchedule extends ScheduleCursor {
  readonly id: Uint8Array
  readonly state: ScheduleState
  /** Why the schedule is `retrying`. */
  readonly reason: string | null
  /** Cut to `SCHEDULE_ID_BYTES_MAX`. */
  readonly targetKey: Uint8Array | null
  readonly valueBytes: number
  /** Present if the schedule repeats. `count` is the number of the pending delivery, from 1. */
  readonly repeat?: RepeatRule & { readonly count: number }
}

export interface ScheduleCounts {
  readonly pending: number
  readonly overdue: number
  readonly retrying: number
  readonly repeating: number
}

export interface SchedulePartitionStatus extends ScheduleCounts {
  readonly partition: number
  readonly state: SchedulePartitionState
  readonly oldestDueMs: number | null
  /**
   * Where the oldest open transaction begins. The schedules in the `heldBackOffsets` from there on are not counted or
   * listed yet.
   */
  readonly heldBackFrom: number | null
  readonly heldBackOffsets: number
  /** The latest failure, while any delivery is being retried. */
  readonly problem: string | null
}

export interface ScheduleList extends ScheduleCounts {
  readonly topic: string
  readonly target: string
  readonly partitions: readonly SchedulePartitionStatus[]
  readonly schedules: readonly PendingSchedule[]
  /** The `after` of the next page. Undefined on the last page. */
  readonly next: ScheduleCursor | undefined
}

export interface ListSchedulesOptions {
  /** At most `SCHEDULE_LIST_MAX`. 0 asks for the counts alone, which needs Describe on the topic instead of Read. */
  readonly limit?: number | undefined
  readonly after?: ScheduleCursor | undefined
  /** Lists only the schedule with this id. */
  readonly id?: Uint8Array | undefined
  readonly onlyRepeating?: boolean | undefined
}

const LIMIT_DEFAULT = 100
/** Only closed segments are compacted, and a restarting replica reads the whole log. */
const SEGMENT_BYTES = 64 * 1024 * 1024
/** A restore or a failover needs the records of the last delivered schedules. */
const COMPACTION_LAG_MS = 3_600_000

/** The schedule topics that the caller may describe, sorted by name; only those of `target` if it is given. */
export async function listScheduleTopics(cluster: Cluster, target?: string): Promise<ScheduleTopic[]> {
  const topics = await requestScheduleTopics(cluster, null)
  return topics
    .filter((topic) => target === undefined || topic.target === target)
    .toSorted((a, b) => (a.topic < b.topic ? -1 : 1))
}

/** The conventional schedule topic of `target`, or undefined if it does not exist. */
export async function findScheduleTopic(cluster: Cluster, target: string): Promise<string | undefined> {
  return (await describeScheduleTopicOf(cluster, target))?.topic
}

/** Like `findScheduleTopic`, with what is known of the topic. */
export async function describeScheduleTopicOf(cluster: Cluster, target: string): Promise<ScheduleTopic | undefined> {
  const name = scheduleTopicOf(target)
  try {
    const found = await describeScheduleTopic(cluster, name)
    if (found.target === target) return found
    throw new ClientError('invalid', `topic ${name} delivers to ${found.target}, not to ${target}`)
  } catch (error) {
    if (error instanceof KafkaError && error.error === 'UNKNOWN_TOPIC_OR_PARTITION') return undefined
    throw error
  }
}

/** Undefined unless `topic` is a schedule topic. It must exist. */
export async function findScheduleTarget(cluster: Cluster, topic: string): Promise<string | undefined> {
  return (await requestScheduleTopics(cluster, topic))[0]?.target
}

/**
 * Returns the conventional schedule topic of `target`, and creates it if it does not exist. It does not create
 * `target`.
 */
export async function ensureScheduleTopic(
  cluster: Cluster,
  target: string,
  configsIfNew: Readonly<Record<string, string>> = {},
): Promise<string> {
  const found = await findScheduleTopic(cluster, target)
  if (found !== undefined) return found
  const name = scheduleTopicOf(target)
  const configs = {
    ...configsIfNew,
    'cleanup.policy': 'compact',
    'segment.bytes': String(SEGMENT_BYTES),
    'min.compaction.lag.ms': String(COMPACTION_LAG_MS),
    [SCHEDULE_TARGET_CONFIG]: target,
  }
  try {
    // With `repeat`, a request whose outcome is unknown is retried.
    await createTopic(cluster, { name, partitions: 1, configs }, { repeat: true })
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error
    // Once another client has created the schedule topic, a Deny on the target also applies to it.
    if (error.error === 'TOPIC_AUTHORIZATION_FAILED' && (await findScheduleTopic(cluster, target)) !== undefined)
      return name
    if (error.error === 'TOPIC_AUTHORIZATION_FAILED') {
      const needs = `this needs the Create and Read ACLs on it, and the Write ACL on topic ${target}`
      throw new KafkaError(error.code, `create topic ${name}`, needs)
    }
    // Another client may have created it meanwhile.
    if (error.error !== 'TOPIC_ALREADY_EXISTS' || (await findScheduleTopic(cluster, target)) === undefined) throw error
  }
  return name
}

/** One page of a topic's pending schedules, in due order. */
export async function listSchedules(
  cluster: Cluster,
  topic: string,
  options: ListSchedulesOptions = {},
): Promise<ScheduleList> {
  const { limit = LIMIT_DEFAULT } = options
  if (!Number.isInteger(limit) || limit < 0 || limit > SCHEDULE_LIST_MAX) {
    throw new ClientError('invalid', `the limit must be a whole number from 0 to ${SCHEDULE_LIST_MAX}, not ${limit}`)
  }
  const described = await describeScheduleTopic(cluster, topic)
  const partitions: SchedulePartitionStatus[] = []
  let schedules: PendingSchedule[] = []
  let hasMore = false
  for (let partition = 0; partition < described.partitions; partition++) {
    const page = await listPartition(cluster, { topic, partition }, { ...options, limit })
    partitions.push(page.status)
    const merged = [...schedules, ...page.schedules].toSorted(inDueOrder)
    hasMore ||= page.hasMore || merged.length > limit
    schedules = merged.slice(0, limit)
  }
  const sum = (count: keyof ScheduleCounts): number =>
    partitions.reduce((total, partition) => total + partition[count], 0)
  const last = hasMore ? schedules.at(-1) : undefined
  return {
    topic,
    target: described.target,
    pending: sum('pending'),
    overdue: sum('overdue'),
    retrying: sum('retrying'),
    repeating: sum('repeating'),
    partitions,
    schedules,
    next: last && { dueMs: last.dueMs, partition: last.partition, offset: last.offset },
  }
}

const inDueOrder = (a: ScheduleCursor, b: ScheduleCursor): number =>
  a.dueMs - b.dueMs || a.partition - b.partition || a.offset - b.offset

async function listPartition(
  cluster: Cluster,
  { topic, partition }: { readonly topic: string; readonly partition: number },
  { limit, after, id, onlyRepeating = false }: ListSchedulesOptions & { readonly limit: number },
): Promise<{ status: SchedulePartitionStatus; schedules: PendingSchedule[]; hasMore: boolean }> {
  const request = {
    topic,
    partition,
    limit,
    afterDueMs: after?.dueMs ?? -1,
    afterOffset: offsetAfter(after, partition),
    id: id ?? null,
    onlyRepeating,
  }
  const response = await describeAtLeader(cluster, request)
  const { pending, overdue, retrying, oldestDueMs, heldBackFrom, heldBackOffsets, problem, hasMore } = response
  const status = {
    partition,
    state: response.state as SchedulePartitionState,
    pending,
    overdue,
    retrying,
    repeating: response.repeating,
    oldestDueMs: oldestDueMs < 0 ? null : oldestDueMs,
    heldBackFrom: heldBackFrom < 0 ? null : heldBackFrom,
    heldBackOffsets,
    problem,
  }
  // An older leader ignores `onlyRepeating`.
  if (onlyRepeating && response.repeating === 0) return { status, schedules: [], hasMore: false }
  const schedules = response.schedules.map(({ repeatHeaders, ...schedule }) => ({
    ...schedule,
    partition,
    state: schedule.state as ScheduleState,
    ...(repeatHeaders.length > 0 && { repeat: repeatOf(repeatHeaders) }),
  }))
  return { status, schedules, hasMore }
}

function describeAtLeader(cluster: Cluster, request: RequestInputOf<typeof describeSchedulesApi>) {
  const { topic, partition } = request
  return retryKafkaRequest(cluster, { timeoutMs: cluster.requestTimeoutMs }, async () => {
    await cluster.refresh([topic])
    const [leader] = (await groupByLeader(cluster, [request])).keys()
    const connection = requireSupport(await cluster.connectionTo(leader!))
    const answer = await connection.request(describeSchedulesApi, () => request)
    throwIfError(answer.errorCode, `schedules of ${topic}-${partition}`, answer.errorMessage)
    return answer
  })
}

/**
 * Returns the form of a scheduler, which is the queue library's name for a repeating schedule. The form is the bits of
 * `SchedulerForm`: two details that versions 0.5.0 and 0.6.0 of the library store differently. It needs only the Write
 * ACL.
 */
export async function fetchSchedulerForm(cluster: Cluster, topic: string, id: Uint8Array): Promise<number> {
  const { partitions } = await describeScheduleTopic(cluster, topic)
  const request = { topic, id, limit: 0, afterDueMs: -1, afterOffset: -1, includeSchedulerForm: true }
  const { schedulerForm } = await describeAtLeader(cluster, { ...request, partition: partitionOfKey(id, partitions) })
  return schedulerForm
}

function repeatOf(
  headers: readonly { readonly name: string; readonly value: string }[],
): NonNullable<PendingSchedule['repeat']> {
  const fields = Object.entries({ ...REPEAT_HEADERS, count: REPEAT_COUNT_HEADER }).flatMap(
    ([field, header]): [string, unknown][] => {
      const text = headers.find(({ name }) => name === header)?.value
      if (text === undefined) return []
      if (field === 'pattern' || field === 'tz') return [[field, text]]
      if (field === 'skipIfWaiting') return [[field, text === 'true']]
      const time = parseDeliverAt(text)
      return [[field, time.ok ? time.timeMs : Number(text)]]
    },
  )
  return { count: 1, ...Object.fromEntries(fields) }
}

/** Schedules with the cursor's due time are ordered by partition, and then by offset. */
function offsetAfter(after: ScheduleCursor | undefined, partition: number): number {
  if (after === undefined || partition > after.partition) return -1
  return partition === after.partition ? after.offset : Number.MAX_SAFE_INTEGER
}

export async function describeScheduleTopic(cluster: Cluster, topic: string): Promise<ScheduleTopic> {
  const [found] = await requestScheduleTopics(cluster, topic)
  if (found !== undefined) return found
  const problem = `it has no ${SCHEDULE_TARGET_CONFIG}, and delivers nothing`
  const advice =
    'If a producer created it automatically, delete it, and schedule its records again. ' +
    'If it is a queue of its own, one of the two queues needs another name'
  throw new ClientError('invalid', `topic ${topic} is not a schedule topic: ${problem}. ${advice}`)
}

function requestScheduleTopics(cluster: Cluster, topic: string | null): Promise<readonly ScheduleTopic[]> {
  return callController(cluster, true, async (connection) => {
    const { errorCode, topics } = await requireSupport(connection).request(listScheduleTopicsApi, () => ({ topic }))
    const needs = errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED ? 'this needs the Describe ACL on it' : null
    throwIfError(errorCode, topic === null ? 'schedule topics' : `schedule topic ${topic}`, needs)
    return topics
  })
}

function requireSupport(connection: BrokerConnection): BrokerConnection {
  if (connection.isChronik) return connection
  const problem = 'only Chronik supports it, and this is another kind of Kafka cluster'
  throw new KafkaError(ErrorCode.UNSUPPORTED_VERSION, 'scheduled delivery', problem)
}
