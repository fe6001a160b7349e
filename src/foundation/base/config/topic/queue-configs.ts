// The configs of a topic that is a queue, and the group configs that follow from them (decision 0132).

import {
  DEAD_LETTER_TOPICS_CONFIG,
  defaultDeadLetterTopic,
  JOB_ATTEMPTS_MAX,
  JOB_BACKOFF_MS_MAX,
  QUEUE_CONFIG,
  QUEUE_DEAD_LETTER_TOPIC_CONFIG,
} from '../../features/queue-terms.ts'
import { booleanConfig, type ConfigValues, intConfig, longConfig, stringConfig } from '../definition.ts'
import type { GroupConfigs } from '../group/group-configs.ts'
import type { TopicLimits } from './limit-configs.ts'

export const queueTopicConfigs = {
  'chronik.queue.enable': booleanConfig({
    default: false,
    documentation:
      'Whether the topic is a job queue. Its share groups then get retries and dead letters, and retention keeps ' +
      'unfinished jobs.',
  }),
  'chronik.queue.paused': booleanConfig({
    default: false,
    documentation: 'While this is true, no share group gets a job of this queue.',
  }),
  'chronik.queue.results': booleanConfig({
    default: false,
    documentation:
      "Whether this queue stores each job's result or failure reason, in the topic that has its name followed by " +
      '-job-events. The broker creates that topic.',
  }),
  'chronik.queue.attempts': intConfig({
    default: 5,
    min: 1,
    max: JOB_ATTEMPTS_MAX,
    documentation: 'A job of this queue that is released on this delivery, or a later one, becomes a dead letter.',
  }),
  'chronik.queue.backoff.ms': longConfig({
    default: 500,
    min: 0,
    max: JOB_BACKOFF_MS_MAX,
    documentation:
      'How long a job of this queue waits before its second attempt. The wait doubles with each further one.',
  }),
  'chronik.queue.backoff.max.ms': longConfig({
    default: 60_000,
    min: 0,
    max: JOB_BACKOFF_MS_MAX,
    documentation: 'The wait at which the back-off of this queue stops doubling. It never shortens the first wait.',
  }),
  'chronik.queue.dead.letter.topic': stringConfig({
    default: '',
    documentation:
      'The dead-letter topic of this queue, by default errors.deadletterqueue.topic.name.prefix followed by the ' +
      "queue's name. Setting it needs Read on the queue, and Write on that topic.",
  }),
}

export const jobEventsOptInConfigs = {
  'chronik.job.events.enable': booleanConfig({
    default: false,
    documentation:
      'Whether a topic named QUEUE-job-events takes the outcomes of that queue, and is its companion. The broker ' +
      'sets it.',
  }),
}

export interface QueueTopicSettings {
  readonly hasResults: boolean
  readonly isPaused: boolean
  readonly attempts: number
  readonly backoffMs: number
  readonly backoffMaxMs: number
  readonly deadLetterTopic: string
}

/** A share group's configs in one topic. */
export interface ShareConfigs extends GroupConfigs {
  /** Undefined unless the topic is a queue. */
  readonly queue: QueueTopicSettings | undefined
  /** The queue's attempts. Undefined if `share.delivery.count.limit` applies instead. */
  readonly attempts: number | undefined
  /** The topic's limits on a group's delivery rate, and on the records that it may hold at once. */
  readonly limits: TopicLimits | undefined
  /** Whether the topic has `chronik.share.ordering=key`. */
  readonly isOrdered: boolean
  /**
   * Whether a failed record counts as finished although it has no dead letter. The group must ask for that with an
   * empty entry for this very topic, which must not be protected.
   */
  readonly discardsFailures: boolean
}

export function queueTopicSettingsOf(
  topic: string,
  config: ConfigValues<typeof queueTopicConfigs>,
  deadLetterPrefix: string,
): QueueTopicSettings | undefined {
  if (!config['chronik.queue.enable']) return undefined
  return {
    hasResults: config['chronik.queue.results'],
    isPaused: config['chronik.queue.paused'],
    attempts: config['chronik.queue.attempts'],
    backoffMs: config['chronik.queue.backoff.ms'],
    backoffMaxMs: Math.max(config['chronik.queue.backoff.ms'], config['chronik.queue.backoff.max.ms']),
    deadLetterTopic: config['chronik.queue.dead.letter.topic'] || defaultDeadLetterTopic(topic, deadLetterPrefix),
  }
}

/** A queue replaces the defaults of the configs that the group has not set. */
export function shareConfigsOf(
  group: GroupConfigs,
  isSet: (name: string) => boolean,
  topic: ({ readonly name: string } & Pick<ShareConfigs, 'queue' | 'limits' | 'isOrdered'>) | undefined,
  isProtected: (topic: string) => boolean,
): ShareConfigs {
  const entry = topic && group[DEAD_LETTER_TOPICS_CONFIG].findLast((route) => route.startsWith(`${topic.name}:`))
  const listed = entry !== undefined && { 'errors.deadletterqueue.topic.name': entry.split(':')[1]! }
  const [queue, limits, isOrdered] = [topic?.queue, topic?.limits, topic?.isOrdered === true]
  const discardsFailures = topic !== undefined && entry === `${topic.name}:` && !isProtected(topic.name)
  if (queue === undefined)
    return { ...group, ...listed, queue, limits, isOrdered, discardsFailures, attempts: undefined }
  const defaults: Partial<GroupConfigs> = {
    'share.auto.offset.reset': 'earliest',
    'share.isolation.level': 'read_committed',
    'chronik.share.retry.backoff.ms': queue.backoffMs,
    'chronik.share.retry.backoff.max.ms': queue.backoffMaxMs,
    'errors.deadletterqueue.topic.name': queue.deadLetterTopic,
    'errors.deadletterqueue.copy.record.enable': true,
  }
  const derived = Object.fromEntries(Object.entries(defaults).filter(([name]) => !isSet(name)))
  return {
    ...group,
    ...derived,
    ...listed,
    queue,
    limits,
    isOrdered,
    discardsFailures,
    attempts: isSet('share.delivery.count.limit') ? undefined : queue.attempts,
  }
}

export function deadLetterTopicsIn(
  configs: readonly { readonly name: string; readonly value: string | null }[],
): string[] {
  const names = configs.flatMap(({ name, value }) => {
    if (name === DEAD_LETTER_TOPICS_CONFIG) return value?.split(',').map((entry) => entry.split(':')[1]) ?? []
    return name === QUEUE_DEAD_LETTER_TOPIC_CONFIG || name === 'errors.deadletterqueue.topic.name' ? [value] : []
  })
  return names.flatMap((name) => name?.trim() || [])
}

/** A group's dead-letter topics by source topic. An empty name turns dead letters off. */
export function deadLetterListOf(overrides: ReadonlyMap<string, string | null>): Map<string, string> {
  const entries = (overrides.get(DEAD_LETTER_TOPICS_CONFIG) ?? '').matchAll(/([\w.-]+):([\w.-]*)/g)
  return new Map([...entries].map(([, source, target]) => [source!, target!]))
}

/** The dead-letter topic of a topic with these overrides. Undefined unless they make it a queue. */
export function deadLetterTopicOfQueue(
  topic: string,
  overrides: Readonly<Record<string, string | null>>,
  prefix?: string,
): string | undefined {
  if (overrides[QUEUE_CONFIG]?.trim().toLowerCase() !== 'true') return undefined
  return overrides[QUEUE_DEAD_LETTER_TOPIC_CONFIG]?.trim() || defaultDeadLetterTopic(topic, prefix)
}
