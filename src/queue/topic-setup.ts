// Creates a queue's topics if they are missing, and warns of configs of existing ones that would lose jobs.

import { describeConfig } from '../client/admin/configs.ts'
import { noDeliveryWarning } from '../client/admin/schedule-warnings.ts'
import { describeScheduleTopic, ensureScheduleTopic } from '../client/admin/schedules.ts'
import { createTopic, describeTopics } from '../client/admin/topics.ts'
import { KafkaError } from '../client/client-error.ts'
import type { Cluster } from '../client/cluster.ts'
import { retryKafkaRequest } from '../client/retrying.ts'
import { isMissingAcl, needingAcls } from './errors.ts'
import type { CommonQueueSettings } from './options.ts'

export interface QueueSetupContext {
  readonly cluster: Cluster
  readonly warn: (message: string) => void
}

type Configs = Readonly<Record<string, string>>

/** Retention would delete jobs that are still waiting. */
const KEEP_RECORDS: Configs = { 'cleanup.policy': 'delete', 'retention.ms': '-1', 'retention.bytes': '-1' }
const TAKES_DEAD_LETTERS = 'errors.deadletterqueue.group.enable'

/** `operation` is the ACL that the client needs on the topic anyway. Throws QueueError. */
export async function ensureJobTopic(
  context: QueueSetupContext,
  { topic, topicConfig }: CommonQueueSettings,
  operation: 'Read' | 'Write',
): Promise<void> {
  if (await createIfMissing(context.cluster, topic, { ...KEEP_RECORDS, ...topicConfig }, operation)) return
  const configs = await topicConfigsOf(context.cluster, topic)
  if (configs === undefined) {
    const risk = `can't check that the retention of topic ${topic} keeps waiting jobs`
    return context.warn(`${risk}; this needs the ACL DescribeConfigs on the topic`)
  }
  // A value that the program asks for is no surprise.
  const lossy = Object.keys(KEEP_RECORDS).filter(
    (name) => configs[name] !== KEEP_RECORDS[name] && configs[name] !== topicConfig[name] && configs[name],
  )
  if (lossy.length === 0) return
  const settings = (from: Configs): string => lossy.map((name) => `${name}=${from[name]}`).join(' and ')
  context.warn(
    `topic ${topic} has ${settings(configs)}, so jobs can be deleted before they have run; ` +
      `set ${settings(KEEP_RECORDS)} on the topic, or confirm its configs in topicConfig`,
  )
}

/** Throws QueueError. */
export async function ensureDeadLetterTopic({ cluster, warn }: QueueSetupContext, topic: string): Promise<void> {
  if (await createIfMissing(cluster, topic, { ...KEEP_RECORDS, [TAKES_DEAD_LETTERS]: 'true' }, 'Write')) return
  if ((await topicConfigsOf(cluster, topic))?.[TAKES_DEAD_LETTERS] !== 'false') return
  warn(`topic ${topic} takes no dead letters, which can stop the queue; set ${TAKES_DEAD_LETTERS}=true on it`)
}

export function topicExists(cluster: Cluster, name: string): Promise<boolean> {
  return succeedsUnless('UNKNOWN_TOPIC_OR_PARTITION', describeTopics(cluster, [name]))
}

/** Creates the schedule topic of `target` if it is missing, and caches its metadata. */
export async function ensureScheduledJobTopic({ cluster, warn }: QueueSetupContext, target: string): Promise<void> {
  const topic = await ensureScheduleTopic(cluster, target)
  await retryKafkaRequest(cluster, { timeoutMs: cluster.requestTimeoutMs }, () => describeTopics(cluster, [topic]))
  const scheduleTopic = await describeScheduleTopic(cluster, topic)
  if (scheduleTopic.isPaused) warn(noDeliveryWarning(topic, 'paused'))
}

/** Returns whether this call created the topic. Its metadata is then cached. */
async function createIfMissing(cluster: Cluster, name: string, configs: Configs, operation: string): Promise<boolean> {
  const describe = () => describeTopics(cluster, [name])
  const acl = `${operation} on topic ${name}`
  if (await needingAcls(acl, topicExists(cluster, name))) return false
  // One partition, because all workers then share all jobs. With more, a partition's jobs wait for the workers that it is assigned to.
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

/** Undefined if the client may not describe them. */
async function topicConfigsOf(cluster: Cluster, name: string): Promise<Configs | undefined> {
  try {
    // Retry, because the responding node may not know a new topic yet.
    const limits = { timeoutMs: cluster.requestTimeoutMs }
    const entries = await retryKafkaRequest(cluster, limits, () => describeConfig(cluster, { type: 'topic', name }))
    return Object.fromEntries(entries.map((entry) => [entry.name, entry.value ?? '']))
  } catch (error) {
    if (isMissingAcl(error)) return undefined
    throw error
  }
}
