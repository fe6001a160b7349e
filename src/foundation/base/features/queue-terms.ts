// The configs, limits and header syntax of queues, which brokers and clients share (docs/guides/queues.md). The broker
// retries a failed job after a back-off, and after its last attempt copies it to a dead-letter topic.

import { derivedTopicName } from '../derived-topic-name.ts'
import { CHRONIK_FEATURE_NAME, FeatureLevel } from '../format-level.ts'

export const QUEUE_CONFIG = 'chronik.queue.enable'
export const QUEUE_PAUSED_CONFIG = 'chronik.queue.paused'
export const QUEUE_DEAD_LETTER_TOPIC_CONFIG = 'chronik.queue.dead.letter.topic'
/** A topic config that allows share groups to write dead letters to the topic. */
export const TAKES_DEAD_LETTERS_CONFIG = 'errors.deadletterqueue.group.enable'
/** On a dead-letter topic: the topics whose dead letters it used to get. Their Deny ACLs still cover it. */
export const FORMER_SOURCES_CONFIG = 'chronik.former.sources'
/** A broker config. */
export const DEAD_LETTER_PREFIX_CONFIG = 'errors.deadletterqueue.topic.name.prefix'
export const DEAD_LETTER_PREFIX_DEFAULT = 'dlq.'
/** A group config: a list of `topic:deadLetterTopic`. */
export const DEAD_LETTER_TOPICS_CONFIG = 'chronik.share.dead.letter.topics'

/** On a job: how often it may fail. */
export const ATTEMPTS_HEADER = 'chronik-attempts'
/** On a job: how long it waits after a failure. */
export const BACKOFF_HEADER = 'chronik-backoff'
/** On a job: how long a `Worker` lets one attempt run. */
export const TIMEOUT_HEADER = 'chronik-timeout'
/** On a job: as in BullMQ, jobs without one or with 0 go first, and then the lowest numbers. */
export const PRIORITY_HEADER = 'chronik-priority'

export const JOB_TIMEOUT_MS_MAX = 30 * 24 * 60 * 60 * 1000
export const JOB_ATTEMPTS_MAX = 1000
/** The longest wait for one retry. An exponential back-off stops growing here. */
export const JOB_BACKOFF_MS_MAX = 30 * 24 * 60 * 60 * 1000
/** The broker cuts a longer error. */
export const JOB_ERROR_BYTES_MAX = 1024
export const JOB_PRIORITY_MAX = 2 ** 21
/** A leader stops reading ahead at this many runs of consecutive waiting jobs with equal priority. */
export const PRIORITY_RUNS_MAX = 100_000
/** Removing a waiting job is refused if it would split a partition's backlog into more parts. */
export const REMOVAL_GAPS_MAX = 25_000
/** How many cancelled jobs of a partition a group can tell apart from completed ones. */
export const CANCELLED_JOBS_KEPT = 1000
/** The broker's refusal of a cancelled job's acknowledgement or renewal. Workers compare it. */
export const JOB_CANCELLED_MESSAGE = 'The job was cancelled.'

/**
 * A `cancelled` job is never delivered to the group again, and may have been cancelled before. An `active` one was left
 * running, and a `finished` one had completed or failed.
 */
export type CancelOutcome = 'cancelled' | 'active' | 'finished' | 'not-found'

export interface JobBackoff {
  /** An exponential back-off doubles with each failure. */
  readonly type: 'fixed' | 'exponential'
  readonly delayMs: number
  /** From 0 to 1: up to this part of each wait is left out at random. */
  readonly jitter: number
}

const BACKOFF = /^(fixed|exponential):(\d{1,10})(?::([01](?:\.\d{1,20})?))?$/

/** Returns undefined unless the text is a valid value of `ATTEMPTS_HEADER`. */
export function parseAttempts(text: string): number | undefined {
  return /^[1-9]\d{0,3}$/.test(text) && Number(text) <= JOB_ATTEMPTS_MAX ? Number(text) : undefined
}

/** Returns undefined unless the text is a valid value of `BACKOFF_HEADER`. */
export function parseBackoff(text: string): JobBackoff | undefined {
  const [, type, delay, part = 0] = BACKOFF.exec(text) ?? []
  const [delayMs, jitter] = [Number(delay), Number(part)]
  if (type === undefined || delayMs > JOB_BACKOFF_MS_MAX || jitter > 1) return undefined
  return { type: type as JobBackoff['type'], delayMs, jitter }
}

export function formatBackoff({ type, delayMs, jitter }: JobBackoff): string {
  return `${type}:${delayMs}${jitter === 0 ? '' : `:${Number(jitter.toFixed(6))}`}`
}

/** Returns why the header's value is invalid. Undefined if it is valid, or if the header is no option of a job. */
export function retryHeaderProblem(name: string, text: string): string | undefined {
  if (name === ATTEMPTS_HEADER && parseAttempts(text) === undefined) {
    return `${name} must be a whole number from 1 to ${JOB_ATTEMPTS_MAX}, as text`
  }
  if (name === TIMEOUT_HEADER && !(/^[1-9]\d*$/.test(text) && Number(text) <= JOB_TIMEOUT_MS_MAX)) {
    return `${name} must be a number of milliseconds from 1 to ${JOB_TIMEOUT_MS_MAX}, as text`
  }
  if (name === PRIORITY_HEADER && !(/^(0|[1-9]\d*)$/.test(text) && Number(text) <= JOB_PRIORITY_MAX)) {
    return `${name} must be a whole number from 0 to ${JOB_PRIORITY_MAX}, as text`
  }
  if (name !== BACKOFF_HEADER || parseBackoff(text) !== undefined) return undefined
  return (
    `${name} must be fixed:MS or exponential:MS with at most ${JOB_BACKOFF_MS_MAX} ms (30 days), ` +
    'and may end in a jitter from 0 to 1, as in exponential:1000:0.5'
  )
}

/** Why the leaders of a topic would ignore a job's priority. Undefined if they obey it. */
export function priorityProblem(isQueue: boolean, isOrdered: boolean, level = Infinity): string | undefined {
  if (!isQueue) return `needs a topic with ${QUEUE_CONFIG}=true`
  if (isOrdered) return "can't be used in a queue that is ordered by key"
  return level < FeatureLevel.KEYS_AND_JOBS ? NEEDS_JOBS_LEVEL : undefined
}

export const NEEDS_JOBS_LEVEL = `needs ${CHRONIK_FEATURE_NAME} ${FeatureLevel.KEYS_AND_JOBS}: run "chronik cluster upgrade"`

/** `prefix` is the brokers' `errors.deadletterqueue.topic.name.prefix`. */
export const defaultDeadLetterTopic = (queue: string, prefix = ''): string =>
  derivedTopicName((prefix || DEAD_LETTER_PREFIX_DEFAULT) + queue, '')

/** On a redriven record: `topic/partition/offset` of its dead letter. */
export const REDRIVEN_FROM_HEADER = 'chronik-redriven-from'

/** Limits a batch of dead letters, because batches share the inter-node connection that carries Raft votes. */
export const DEAD_LETTER_BYTES_MAX = 8 * 1024 * 1024

/**
 * What a queue's dead-letter topic is created with. It has the only copies of failed jobs, so it keeps them for ever.
 */
export const QUEUE_DEAD_LETTER_TOPIC_CONFIGS: Readonly<Record<string, string>> = {
  [TAKES_DEAD_LETTERS_CONFIG]: 'true',
  'cleanup.policy': 'delete',
  'retention.ms': '-1',
  'retention.bytes': '-1',
  // A dead letter is larger than its job, and not compressed.
  'max.message.bytes': String(DEAD_LETTER_BYTES_MAX),
}

export const REDRIVE_TOPIC_SUFFIX = '-redriven'

/** The topic that records which dead letters were sent back. */
export const redriveTopicOf = (deadLetterTopic: string): string =>
  derivedTopicName(deadLetterTopic, REDRIVE_TOPIC_SUFFIX)
