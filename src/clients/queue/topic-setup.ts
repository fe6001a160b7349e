// Creates the topics of a job queue if they are missing, and warns of configs that would lose jobs. There are three:
// the topic of the jobs, its dead-letter topic, and its schedule topic. Where it can, it makes the first one a queue.
// The brokers then retry failed jobs with a back-off, and retention spares unfinished ones.

import { PROTECTION_CONFIG } from '#foundation/base/config/topic/deletion-protection.ts'
import { SHARE_ORDERING_CONFIG } from '#foundation/base/config/topic/ordering-configs.ts'
import { CHRONIK_FEATURE_NAME, FeatureLevel } from '#foundation/base/format-level.ts'
import {
  defaultDeadLetterTopic,
  QUEUE_CONFIG,
  QUEUE_DEAD_LETTER_TOPIC_CONFIG,
  QUEUE_DEAD_LETTER_TOPIC_CONFIGS,
  TAKES_DEAD_LETTERS_CONFIG,
} from '#foundation/base/features/queue-terms.ts'
import { SCHEDULE_TARGET_CONFIG } from '#foundation/base/features/schedule-terms.ts'
import { alterConfig, type ConfigEntry, describeConfig, describeConfigAt } from '#clients/client/admin/configs.ts'
import { fetchClusterFeatureLevel } from '#clients/client/admin/feature-level.ts'
import { noDeliveryWarning } from '#clients/client/admin/schedule-warnings.ts'
import { describeScheduleTopic, ensureScheduleTopic } from '#clients/client/admin/schedules.ts'
import { createTopic, describeTopics } from '#clients/client/admin/topics.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { groupByLeader } from '#clients/client/partition-offsets.ts'
import { retryKafkaRequest } from '#clients/client/retrying.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { isMissingAcl, needingAcls, QueueError } from './errors.ts'
import type { JobFeature } from './job-record.ts'
import { collisionWarning, isRedriveTopic, refuseCompanionTopic } from './name-collisions.ts'
import type { CommonQueueSettings } from './options.ts'
import {
  allowsQueue,
  conversionWarning,
  KEEP_RECORDS,
  mayBecomeQueue,
  newQueueDefaults,
  newQueueWarning,
  ordinaryTopicWarning,
  queueWarning,
  type TopicConfig,
} from './retention-choice.ts'

export interface QueueSetupContext {
  readonly cluster: Cluster
  readonly warn: (message: string) => void
}

export interface JobTopic {
  /** The cluster's feature level. 0 unless it is Chronik. */
  readonly level: number
  /** Whether the topic has the queue property. Undefined if this client may not know. */
  readonly isQueue: boolean | undefined
  /** Whether the topic is known to have deletion protection. */
  readonly isProtected?: boolean
  /** The topic's `max.message.bytes`, as far as this client knows. */
  readonly jobBytesMax: number | undefined
}

const ORDERED = { [SHARE_ORDERING_CONFIG]: 'key' }
const JOB_BYTES_CONFIG = 'max.message.bytes'
const JOB_BYTES_DEFAULT = 1_048_588
const jobBytesMaxIn = (configs: TopicConfig): number | undefined => Number(configs[JOB_BYTES_CONFIG]) || undefined

/** The feature level from which the brokers support each job option. `QUEUES` also introduces the queue property. */
const FEATURE_LEVELS: Readonly<Record<JobFeature, number>> = {
  retries: FeatureLevel.QUEUES,
  ordering: FeatureLevel.KEY_ORDER,
  repeat: FeatureLevel.REPEATING_JOBS,
  deduplication: FeatureLevel.REPEATING_JOBS,
  skipIfWaiting: FeatureLevel.JOB_RULES,
  'a repeating job that is added only once': FeatureLevel.JOB_RULES,
  'a unique jobId': FeatureLevel.UNIQUE_JOBS,
  'deduplication without a ttl': FeatureLevel.UNIQUE_JOBS,
}

/** `operation` is the ACL that the client needs on the topic anyway. Throws QueueError. */
export async function ensureJobTopic(
  context: QueueSetupContext,
  { topic, topicConfig, isOrdered }: CommonQueueSettings,
  operation: 'Read' | 'Write',
): Promise<JobTopic> {
  const { cluster } = context
  const { isChronik } = await retryKafkaRequest(cluster, { timeoutMs: cluster.requestTimeoutMs }, () =>
    cluster.anyConnection(),
  )
  const level = isChronik ? await fetchClusterFeatureLevel(cluster) : 0
  const warn = (message: string | undefined): void => void (message !== undefined && context.warn(message))
  const levelProblem = isOrdered ? unsupportedFeatureProblem(topic, { level }, 'ordering') : undefined
  if (levelProblem !== undefined) throw new QueueError('unsupported', levelProblem)
  const wantsQueue = level >= FeatureLevel.QUEUES && allowsQueue(topicConfig)
  // The reader of another queue's dead letters may start before that queue's workers.
  const letters = topic.startsWith('dlq.') && QUEUE_DEAD_LETTER_TOPIC_CONFIGS
  const defaults = wantsQueue ? { ...newQueueDefaults(topicConfig), ...letters } : KEEP_RECORDS
  if (await createIfMissing(cluster, topic, { ...defaults, ...topicConfig, ...(isOrdered && ORDERED) }, operation)) {
    warn(collisionWarning(topic, operation, topicConfig))
    if (wantsQueue) warn((letters ? queueWarning : newQueueWarning)(topic, topicConfig))
    return {
      level,
      isQueue: wantsQueue,
      isProtected: topicConfig[PROTECTION_CONFIG] === 'true',
      jobBytesMax: jobBytesMaxIn(topicConfig),
    }
  }
  const configs = await topicConfigsOf(cluster, topic)
  await refuseCompanionTopic(cluster, topic, level, configs)
  warn(collisionWarning(topic, operation, topicConfig, configs))
  if (isOrdered) await ensureOrdered(context, topic, configs)
  if (configs === undefined) {
    const risk = `can't check that the retention of topic ${topic} keeps waiting jobs`
    context.warn(`${risk}; this needs the ACL DescribeConfigs on the topic`)
    return { level, isQueue: level >= FeatureLevel.QUEUES ? undefined : false, jobBytesMax: jobBytesMaxIn(topicConfig) }
  }
  let isQueue = configs[QUEUE_CONFIG] === 'true'
  if (isQueue) warn(queueWarning(topic, topicConfig))
  else {
    isQueue = wantsQueue && mayBecomeQueue(configs, topicConfig) && (await makeQueue(context, topic))
    warn((isQueue ? conversionWarning : ordinaryTopicWarning)(topic, configs, topicConfig))
  }
  if (isQueue && operation === 'Read') {
    await untilLeadersAgree(
      cluster,
      topic,
      { type: 'topic', name: topic },
      ({ name, value }) => name === QUEUE_CONFIG && value !== 'true',
    )
  }
  return { level, isQueue, isProtected: configs[PROTECTION_CONFIG] === 'true', jobBytesMax: jobBytesMaxIn(configs) }
}

/** Why a job with this feature would not be treated as its options say. */
export function unsupportedFeatureProblem(
  topic: string,
  { level, isQueue }: Pick<JobTopic, 'level'> & Partial<JobTopic>,
  feature: JobFeature,
): string | undefined {
  const what = feature === 'retries' ? "a job's attempts and backoff need" : `${feature} needs`
  const needed = FEATURE_LEVELS[feature]
  if (level === 0 && feature === 'ordering') return `${what} Chronik; this cluster's share groups have no order`
  if (level === 0) return `${what} Chronik; with this cluster, only the Worker's attempts apply`
  if (level < needed)
    return `${what} ${CHRONIK_FEATURE_NAME} ${needed}: upgrade all nodes, and run "chronik cluster upgrade"`
  return feature === 'retries' && isQueue === false ? `${what} ${QUEUE_CONFIG}=true on topic ${topic}` : undefined
}

/**
 * Waits until the topic's leaders have a config change. A leader chooses a group's start offset by its own copy of the
 * configs, which may lag.
 */
export async function untilLeadersAgree(
  cluster: Cluster,
  topic: string,
  resource: { readonly type: 'topic' | 'group'; readonly name: string },
  isStale: (entry: ConfigEntry) => boolean,
): Promise<void> {
  await retryKafkaRequest(cluster, { timeoutMs: cluster.requestTimeoutMs }, async () => {
    await cluster.refresh([topic])
    const partitions = cluster.topic(topic)?.partitions.map(({ partition }) => ({ topic, partition })) ?? []
    for (const [node] of await groupByLeader(cluster, partitions)) {
      const stale = (await describeConfigAt(await cluster.connectionTo(node), resource)).find(isStale)
      if (stale === undefined) continue
      const reason = `node ${node.id} has not applied ${stale.name} yet`
      throw new KafkaError(ErrorCode.REQUEST_TIMED_OUT, `configs of ${resource.type} ${resource.name}`, reason)
    }
  })
}

/** A worker that started first may have created the topic, so an existing one gets the config too. Throws QueueError. */
async function ensureOrdered(
  { cluster, warn }: QueueSetupContext,
  topic: string,
  configs: TopicConfig | undefined,
): Promise<void> {
  if (configs === undefined)
    return warn(`can't check that topic ${topic} is ordered by key; this needs the ACL DescribeConfigs on the topic`)
  const resource = { type: 'topic', name: topic } as const
  if (configs[SHARE_ORDERING_CONFIG] === 'none') {
    const advice = `set it to key with "chronik topic alter", or leave out the option ordering`
    throw new QueueError('refused', `topic ${topic} has ${SHARE_ORDERING_CONFIG}=none; ${advice}`)
  }
  if (configs[SHARE_ORDERING_CONFIG] === undefined)
    await needingAcls(`AlterConfigs on topic ${topic}, to order it by key`, alterConfig(cluster, resource, ORDERED))
  await untilLeadersAgree(
    cluster,
    topic,
    resource,
    ({ name, value }) => name === SHARE_ORDERING_CONFIG && value !== 'key',
  )
}

async function makeQueue({ cluster, warn }: QueueSetupContext, topic: string): Promise<boolean> {
  try {
    await alterConfig(cluster, { type: 'topic', name: topic }, { [QUEUE_CONFIG]: 'true' })
    return true
  } catch (error) {
    if (!(error instanceof KafkaError) || error.retriable) throw error
    const reason = isMissingAcl(error) ? 'this client lacks an ACL for that' : error.message
    warn(
      `topic ${topic} is not a queue, so other kinds of workers can skip or drop its jobs; set ${QUEUE_CONFIG}=true on it (${reason})`,
    )
    return false
  }
}

/**
 * The broker would create it at the first dead letter, but a consumer that comes earlier would create an ordinary
 * topic.
 */
export async function ensureDefaultDeadLetterTopic(context: QueueSetupContext, queue: string): Promise<void> {
  const configs = await topicConfigsOf(context.cluster, queue)
  const name = configs?.[QUEUE_DEAD_LETTER_TOPIC_CONFIG] || defaultDeadLetterTopic(queue)
  await ensureDeadLetterTopic(context, name).catch((error: unknown) => {
    if (!isMissingAcl(error)) throw error
  })
}

/** Throws QueueError. */
export async function ensureDeadLetterTopic({ cluster, warn }: QueueSetupContext, topic: string): Promise<void> {
  if (await createIfMissing(cluster, topic, QUEUE_DEAD_LETTER_TOPIC_CONFIGS, 'Write')) return
  const configs = await topicConfigsOf(cluster, topic)
  if (configs?.[TAKES_DEAD_LETTERS_CONFIG] !== 'false') return
  const advice =
    isRedriveTopic(topic, configs) || configs[SCHEDULE_TARGET_CONFIG]
      ? 'it is a companion of another topic, so choose another deadLetterTopic'
      : `set ${TAKES_DEAD_LETTERS_CONFIG}=true on it`
  warn(`topic ${topic} takes no dead letters, which can stop the queue; ${advice}`)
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
async function createIfMissing(
  cluster: Cluster,
  name: string,
  configs: TopicConfig,
  operation: string,
): Promise<boolean> {
  const describe = () => describeTopics(cluster, [name])
  const acl = `${operation} on topic ${name}`
  if (await needingAcls(acl, topicExists(cluster, name))) return false
  // One partition, because all workers then share all jobs. With more, a partition's jobs wait for the workers that it
  // is assigned to.
  const creating = createTopic(cluster, { name, partitions: 1, configs }, { repeat: true })
  const isCreated = await needingAcls(`Create on topic ${name}`, succeedsUnless('TOPIC_ALREADY_EXISTS', creating))
  await needingAcls(acl, retryKafkaRequest(cluster, { timeoutMs: cluster.requestTimeoutMs }, describe))
  return isCreated
}

async function succeedsUnless(expected: KafkaError['error'], work: Promise<unknown>): Promise<boolean> {
  try {
    await work
    return true
  } catch (error) {
    if (error instanceof KafkaError && error.error === expected) return false
    throw error
  }
}

/** Undefined if the client may not describe them. The queue property and the ordering are left out unless they are set. */
async function topicConfigsOf(cluster: Cluster, name: string): Promise<TopicConfig | undefined> {
  try {
    // Retry, because the responding node may not know a new topic yet.
    const limits = { timeoutMs: cluster.requestTimeoutMs }
    const entries = await retryKafkaRequest(cluster, limits, () => describeConfig(cluster, { type: 'topic', name }))
    return Object.fromEntries(
      entries
        .filter(({ name, isDefault }) => !isDefault || (name !== QUEUE_CONFIG && name !== SHARE_ORDERING_CONFIG))
        .map((entry) => [entry.name, entry.value ?? '']),
    )
  } catch (error) {
    if (isMissingAcl(error)) return undefined
    throw error
  }
}
