// Creates the topics of a job queue if they are missing, and refuses configs that would lose jobs. There are three:
// the topic of the jobs, its dead-letter topic, and its schedule topic. Where it can, it makes the first one a queue.
// The brokers then retry failed jobs with a back-off, and retention spares unfinished ones.

import { PROTECTION_CONFIG } from '#foundation/base/config/topic/deletion-protection.ts'
import { SHARE_ORDERING_CONFIG } from '#foundation/base/config/topic/ordering-configs.ts'
import { QUEUE_RESULTS_CONFIG } from '#foundation/base/features/job-events.ts'
import {
  defaultDeadLetterTopic,
  NEEDS_JOBS_LEVEL,
  priorityProblem,
  QUEUE_CONFIG,
  QUEUE_DEAD_LETTER_TOPIC_CONFIG,
  QUEUE_DEAD_LETTER_TOPIC_CONFIGS,
  TAKES_DEAD_LETTERS_CONFIG,
} from '#foundation/base/features/queue-terms.ts'
import { SCHEDULE_TARGET_CONFIG } from '#foundation/base/features/schedule-terms.ts'
import { alterConfig, type ConfigEntry, describeConfig } from '#clients/client/admin/configs.ts'
import { hasJobControls } from '#clients/client/admin/jobs.ts'
import { untilLeadersAgree } from '#clients/client/admin/leader-configs.ts'
import { noDeliveryWarning } from '#clients/client/admin/schedule-warnings.ts'
import { describeScheduleTopic, ensureScheduleTopic } from '#clients/client/admin/schedules.ts'
import { findTopicReaders } from '#clients/client/admin/topic-readers.ts'
import { createTopic, describeTopics } from '#clients/client/admin/topics.ts'
import { succeedsUnless } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { retryKafkaRequest } from '#clients/client/retrying.ts'
import { isMissingAcl, needingAcls, QueueError } from './errors.ts'
import { isRedriveTopic, refuseCompanionName, refuseCompanionTopic } from './name-collisions.ts'
import type { CommonQueueSettings } from './options.ts'
import {
  allowsQueue,
  contradictionsOf,
  KEEP_RECORDS,
  lossyConfigsOf,
  missingConfigsOf,
  newTopicConfig,
  shownConfigs,
  type StoredTopicConfig,
  type TopicConfig,
  unconfirmedLimitsOf,
} from './topic-config.ts'

export interface QueueSetupContext {
  readonly cluster: Cluster
  readonly warn: (message: string) => void
}

export interface JobTopic {
  /** False for Apache Kafka, which has no queues. */
  readonly isChronik: boolean
  /** Whether the topic has the queue property. Undefined if this client may not know. */
  readonly isQueue: boolean | undefined
  /** Whether the topic is known to have deletion protection. */
  readonly isProtected?: boolean
  /** False if the topic is known not to be ordered by key. */
  readonly mayBeOrdered: boolean
  /** The topic's `max.message.bytes`, as far as this client knows. */
  readonly jobBytesMax: number | undefined
}

const JOB_BYTES_CONFIG = 'max.message.bytes'
const JOB_BYTES_DEFAULT = 1_048_588

/** `operation` is the ACL that the client needs on the topic anyway. Throws QueueError. */
export async function ensureJobTopic(
  context: QueueSetupContext,
  { topic, topicConfig }: CommonQueueSettings,
  operation: 'Read' | 'Write',
): Promise<JobTopic> {
  const { cluster } = context
  const { isChronik } = await retryKafkaRequest(cluster, { timeoutMs: cluster.requestTimeoutMs }, () =>
    cluster.anyConnection(),
  )
  const isOrdered = topicConfig[SHARE_ORDERING_CONFIG] === 'key'
  if (isOrdered && !isChronik)
    throw new QueueError('unsupported', "ordering needs Chronik; this cluster's share groups have no order")
  const hasResults = topicConfig[QUEUE_RESULTS_CONFIG] === 'true'
  if (hasResults && !(await hasJobControls(cluster)))
    throw new QueueError('unsupported', `results needs Chronik, and ${NEEDS_JOBS_LEVEL}`)
  const wantsQueue = isChronik && allowsQueue(topicConfig)
  const newConfigs = (): TopicConfig => {
    refuseCompanionName(topic)
    // The reader of another queue's dead letters may start before that queue's workers.
    const letters = wantsQueue && topic.startsWith('dlq.') && QUEUE_DEAD_LETTER_TOPIC_CONFIGS
    return { ...newTopicConfig(topicConfig, wantsQueue), ...letters, ...topicConfig }
  }
  if (await createIfMissing(cluster, topic, newConfigs, operation))
    return jobTopicOf(isChronik, { ...topicConfig, [QUEUE_CONFIG]: String(wantsQueue) })
  const stored = await topicConfigsOf(cluster, topic)
  await refuseCompanionTopic(cluster, topic, isChronik, stored?.values)
  if (stored === undefined) {
    const requested = Object.keys(topicConfig)
    const need = 'this needs the ACL DescribeConfigs on the topic'
    if (requested.length > 0) {
      const problem = `can't check that topic ${topic} has ${shownConfigs(requested, topicConfig)}`
      throw new QueueError('unauthorized', `${problem}; ${need}, or leave out topicConfig, ordering and results`)
    }
    context.warn(`can't check that the retention of topic ${topic} keeps waiting jobs; ${need}`)
    return { isChronik, isQueue: isChronik ? undefined : false, mayBeOrdered: isChronik, jobBytesMax: undefined }
  }
  const changes = await configureTopic(context, { topic, wantsQueue, operation }, stored, topicConfig)
  const jobTopic = jobTopicOf(isChronik, { ...stored.values, ...changes })
  // Leaders apply a topic's configs by their own copies, which may lag.
  const awaited = Object.keys(changes)
  if (isOrdered) awaited.push(SHARE_ORDERING_CONFIG)
  if (hasResults) awaited.push(QUEUE_RESULTS_CONFIG)
  if (jobTopic.isQueue === true && operation === 'Read' && QUEUE_CONFIG in stored.overrides) awaited.push(QUEUE_CONFIG)
  const isStale = ({ source }: ConfigEntry): boolean => source !== 'topic'
  if (awaited.length > 0) await untilLeadersAgree(cluster, topic, { type: 'topic', name: topic }, awaited, isStale)
  return jobTopic
}

function jobTopicOf(isChronik: boolean, configs: TopicConfig): JobTopic {
  return {
    isChronik,
    isQueue: configs[QUEUE_CONFIG] === 'true',
    isProtected: configs[PROTECTION_CONFIG] === 'true',
    mayBeOrdered: configs[SHARE_ORDERING_CONFIG] === 'key',
    jobBytesMax: Number(configs[JOB_BYTES_CONFIG]) || undefined,
  }
}

interface TopicUse {
  readonly topic: string
  readonly wantsQueue: boolean
  readonly operation: 'Read' | 'Write'
}

/**
 * Gives an existing topic the requested configs, and makes it a queue if it may become one. Returns the configs that it
 * has set. Throws QueueError.
 */
async function configureTopic(
  { cluster, warn }: QueueSetupContext,
  { topic, wantsQueue, operation }: TopicUse,
  stored: StoredTopicConfig,
  requested: TopicConfig,
): Promise<TopicConfig> {
  const contradicted = contradictionsOf(stored, requested)
  if (contradicted.length > 0) {
    const [actual, wanted] = [stored.values, requested].map((configs) => shownConfigs(contradicted, configs))
    const advice = 'change the topic with "chronik topic alter", or change the options topicConfig and ordering'
    throw new QueueError('refused', `topic ${topic} has ${actual}, but this client asks for ${wanted}; ${advice}`)
  }
  const alter = (changes: Record<string, string | null>): Promise<void> =>
    needingAcls(
      `AlterConfigs on topic ${topic}, to set ${shownConfigs(Object.keys(withoutNulls(changes)), changes)}`,
      alterConfig(cluster, { type: 'topic', name: topic }, changes),
    )
  const isQueue = stored.values[QUEUE_CONFIG] === 'true'
  const becomesQueue =
    wantsQueue && !isQueue && allowsQueue({ ...stored.overrides, 'cleanup.policy': stored.values['cleanup.policy']! })
  if (becomesQueue && operation === 'Write') await refuseToStopRetention(cluster, topic, stored, requested)
  const asQueue = becomesQueue ? { [QUEUE_CONFIG]: 'true' } : {}
  const missing = missingConfigsOf(stored, requested)
  const changes = { ...asQueue, ...missing }
  let refusal = ''
  try {
    if (Object.keys(changes).length > 0) await alter(changes)
    if (isQueue || becomesQueue) return withoutNulls(changes)
  } catch (error) {
    // Jobs also run in an ordinary topic.
    const mayGoOn = error instanceof QueueError && ['unauthorized', 'refused'].includes(error.code)
    if (!mayGoOn || Object.keys(missing).length > 0) throw error
    refusal = ` (it can't become a queue: ${error.message})`
  }
  const lossy = lossyConfigsOf(stored, requested)
  if (lossy.length === 0) return withoutNulls(missing)
  const problem =
    `topic ${topic} has ${shownConfigs(lossy, stored.values)}, so jobs can be deleted before they have run; ` +
    `set ${shownConfigs(lossy, KEEP_RECORDS)} on the topic, or confirm its configs in topicConfig${refusal}`
  if (operation === 'Write') throw new QueueError('refused', problem)
  // A worker that stopped here would only let more jobs expire.
  warn(problem)
  return withoutNulls(missing)
}

/** A queue keeps its records until a share group has finished them. The topic may be a log of events that none reads. */
async function refuseToStopRetention(
  cluster: Cluster,
  topic: string,
  stored: StoredTopicConfig,
  requested: TopicConfig,
): Promise<void> {
  const limits = unconfirmedLimitsOf(stored, requested)
  if (limits.length === 0) return
  const { visible: readers } = await findTopicReaders(cluster, topic)
  if (readers.some(({ isShareGroup }) => isShareGroup)) return
  // With the cluster's retention and no reader, it was probably created for these jobs.
  if (readers.length === 0 && !limits.some((name) => name in stored.overrides)) return
  const problem = `topic ${topic} has ${shownConfigs(limits, stored.values)} and no workers, so as a queue, its retention would stop`
  const advice = `set ${QUEUE_CONFIG} on the topic or in topicConfig: true to keep waiting jobs, or false to let them expire`
  throw new QueueError('refused', `${problem}; ${advice}`)
}

const withoutNulls = (changes: Record<string, string | null>): TopicConfig =>
  Object.fromEntries(Object.entries(changes).filter((entry): entry is [string, string] => entry[1] !== null))

/** Why the brokers would ignore a job's own attempts and back-off. */
export function jobRetriesProblem(topic: string, { isChronik, isQueue }: JobTopic): string | undefined {
  const what = "a job's attempts and backoff need"
  if (!isChronik) return `${what} Chronik; with this cluster, only the Worker's attempts apply`
  return isQueue === false ? `${what} ${QUEUE_CONFIG}=true on topic ${topic}` : undefined
}

/** Why the brokers would ignore a job's priority. Those that obey it refuse it in an ordered queue themselves. */
export async function jobPriorityProblem(
  cluster: Cluster,
  { isChronik, isQueue }: JobTopic,
): Promise<string | undefined> {
  if (!isChronik) return 'priority needs Chronik'
  if (isQueue === false) return `priority ${priorityProblem(false, false)}`
  return (await hasJobControls(cluster)) ? undefined : `priority ${NEEDS_JOBS_LEVEL}`
}

/**
 * The broker would create it at the first dead letter, but a consumer that comes earlier would create an ordinary
 * topic.
 */
export async function ensureDefaultDeadLetterTopic(context: QueueSetupContext, queue: string): Promise<void> {
  const stored = await topicConfigsOf(context.cluster, queue)
  const name = stored?.values[QUEUE_DEAD_LETTER_TOPIC_CONFIG] || defaultDeadLetterTopic(queue)
  await ensureDeadLetterTopic(context, name).catch((error: unknown) => {
    if (!isMissingAcl(error)) throw error
  })
}

/** Throws QueueError. */
export async function ensureDeadLetterTopic({ cluster }: QueueSetupContext, topic: string): Promise<void> {
  if (await createIfMissing(cluster, topic, () => QUEUE_DEAD_LETTER_TOPIC_CONFIGS, 'Write')) return
  const configs = (await topicConfigsOf(cluster, topic))?.values
  if (configs?.[TAKES_DEAD_LETTERS_CONFIG] !== 'false') return
  const advice =
    isRedriveTopic(topic, configs) || configs[SCHEDULE_TARGET_CONFIG]
      ? 'it is a companion of another topic, so choose another deadLetterTopic'
      : `set ${TAKES_DEAD_LETTERS_CONFIG}=true on it`
  throw new QueueError('refused', `topic ${topic} takes no dead letters, which would stop the queue; ${advice}`)
}

export function topicExists(cluster: Cluster, name: string): Promise<boolean> {
  return succeedsUnless('UNKNOWN_TOPIC_OR_PARTITION', describeTopics(cluster, [name]))
}

/** Creates the schedule topic of `target` if it is missing, and caches its metadata. */
export async function ensureScheduledJobTopic(
  { cluster, warn }: QueueSetupContext,
  target: string,
  { jobBytesMax = 0 }: JobTopic,
): Promise<void> {
  const configs = jobBytesMax > JOB_BYTES_DEFAULT ? { [JOB_BYTES_CONFIG]: String(jobBytesMax) } : {}
  const topic = await ensureScheduleTopic(cluster, target, configs)
  await retryKafkaRequest(cluster, { timeoutMs: cluster.requestTimeoutMs }, () => describeTopics(cluster, [topic]))
  const scheduleTopic = await describeScheduleTopic(cluster, topic)
  if (scheduleTopic.isPaused) warn(noDeliveryWarning(topic, 'paused'))
}

/** Returns whether this call created the topic. Its metadata is then cached. */
export async function createIfMissing(
  cluster: Cluster,
  name: string,
  configsOf: () => TopicConfig,
  operation: string,
): Promise<boolean> {
  const describe = () => describeTopics(cluster, [name])
  const acl = `${operation} on topic ${name}`
  if (await needingAcls(acl, topicExists(cluster, name))) return false
  // One partition, because all workers then share all jobs. With more, a partition's jobs wait for the workers that it
  // is assigned to.
  const creating = createTopic(cluster, { name, partitions: 1, configs: configsOf() }, { repeat: true })
  const isCreated = await needingAcls(`Create on topic ${name}`, succeedsUnless('TOPIC_ALREADY_EXISTS', creating))
  await needingAcls(acl, retryKafkaRequest(cluster, { timeoutMs: cluster.requestTimeoutMs }, describe))
  return isCreated
}

/** Undefined if the client may not describe them. */
export async function topicConfigsOf(cluster: Cluster, name: string): Promise<StoredTopicConfig | undefined> {
  try {
    // Retry, because the responding node may not know a new topic yet.
    const limits = { timeoutMs: cluster.requestTimeoutMs }
    const entries = await retryKafkaRequest(cluster, limits, () => describeConfig(cluster, { type: 'topic', name }))
    const configsOf = (some: ConfigEntry[]): TopicConfig =>
      Object.fromEntries(some.map((entry) => [entry.name, entry.value ?? '']))
    return { values: configsOf(entries), overrides: configsOf(entries.filter(({ source }) => source === 'topic')) }
  } catch (error) {
    if (isMissingAcl(error)) return undefined
    throw error
  }
}
