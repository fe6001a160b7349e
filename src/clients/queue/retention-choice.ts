// Chooses the retention of a job queue's topic, and words the warnings about it (decision 0165). In a queue, retention
// deletes only finished jobs. In an ordinary topic, it deletes waiting jobs too. Programs of different releases expect
// either. Unless the program's `topicConfig` option shows which, the library keeps the jobs and warns.

import { QUEUE_CONFIG } from '#foundation/base/features/queue-terms.ts'

export type TopicConfig = Readonly<Record<string, string>>

/** Without the queue property, retention would delete jobs that are still waiting. */
export const KEEP_RECORDS: TopicConfig = { 'cleanup.policy': 'delete', 'retention.ms': '-1', 'retention.bytes': '-1' }
const RETENTION = ['retention.ms', 'retention.bytes']

const limitsIn = (configs: TopicConfig): string[] => RETENTION.filter((name) => (configs[name] ?? '-1') !== '-1')
const shown = (names: readonly string[], from: TopicConfig): string =>
  names.map((name) => `${name}=${from[name]}`).join(' and ')
const isCompacted = (configs: TopicConfig): boolean => configs['cleanup.policy']?.includes('compact') === true
/** A program that gives any config of a queue knows that its retention applies only to finished jobs. */
const isSettled = (requested: TopicConfig): boolean =>
  Object.keys(requested).some((name) => name.startsWith('chronik.queue.'))

export const allowsQueue = (requested: TopicConfig): boolean =>
  requested[QUEUE_CONFIG] !== 'false' && !isCompacted(requested)

/** `requested` is the program's `topicConfig`, which overrides the result. */
export function newQueueDefaults(requested: TopicConfig): TopicConfig {
  return { ...(isSettled(requested) ? { 'cleanup.policy': 'delete' } : KEEP_RECORDS), [QUEUE_CONFIG]: 'true' }
}

/** A program that repeats the retention of an ordinary topic wants its jobs to expire. */
export function mayBecomeQueue(configs: TopicConfig, requested: TopicConfig): boolean {
  const mayExpire = limitsIn(configs).some((name) => configs[name] === requested[name])
  const isWanted = requested[QUEUE_CONFIG] === 'true' || (allowsQueue(requested) && !mayExpire)
  return isWanted && configs[QUEUE_CONFIG] === undefined && !isCompacted(configs)
}

/** For a queue that this client has created. */
export function newQueueWarning(topic: string, requested: TopicConfig): string | undefined {
  if (isSettled(requested) || 'retention.ms' in requested) return queueWarning(topic, requested)
  const ofSizeLimit = queueWarning(topic, requested)
  if (ofSizeLimit !== undefined) return `${ofSizeLimit}. No job expires by age until you set retention.ms on the topic`
  return (
    `queue ${topic} was created without a retention, so its finished jobs stay until clean deletes them; to delete them after ` +
    `a time, set retention.ms on the topic. For new queues, choose with topicConfig: { '${QUEUE_CONFIG}': true, 'retention.ms': MS or -1 }`
  )
}

/** For a topic that was a queue already. */
export function queueWarning(topic: string, requested: TopicConfig): string | undefined {
  const limits = limitsIn(requested)
  if (limits.length === 0 || (isSettled(requested) && allowsQueue(requested))) return undefined
  return (
    `topic ${topic} is a queue, so ${shown(limits, requested)} in topicConfig deletes only finished jobs, and waiting jobs never expire; ` +
    `confirm that with '${QUEUE_CONFIG}': true in topicConfig, or set ${QUEUE_CONFIG}=false there and on the topic`
  )
}

/** For an existing topic that this client has made a queue. */
export function conversionWarning(topic: string, configs: TopicConfig, requested: TopicConfig): string | undefined {
  const limits = limitsIn(configs)
  if (limits.length === 0 || isSettled(requested)) return undefined
  return (
    `topic ${topic} is now a queue, so ${shown(limits, configs)} deletes only the records that a share group has finished, and ` +
    `none if no share group reads it; to let all records expire again, set ${QUEUE_CONFIG}=false on the topic. ` +
    `For further topics, choose with '${QUEUE_CONFIG}' in topicConfig`
  )
}

/** For an existing topic that is no queue. A value that the program asks for is no surprise. */
export function ordinaryTopicWarning(topic: string, configs: TopicConfig, requested: TopicConfig): string | undefined {
  const lossy = Object.keys(KEEP_RECORDS).filter(
    (name) => configs[name] !== KEEP_RECORDS[name] && configs[name] !== requested[name] && configs[name],
  )
  if (lossy.length === 0) return undefined
  return (
    `topic ${topic} has ${shown(lossy, configs)}, so jobs can be deleted before they have run; ` +
    `set ${shown(lossy, KEEP_RECORDS)} on the topic, or confirm its configs in topicConfig`
  )
}
