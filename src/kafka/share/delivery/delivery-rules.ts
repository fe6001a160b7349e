// Decides how often a share group delivers a record, and how long the record waits between deliveries. In a queue, the
// retry options in a job's headers override those in the worker's fetch, which override the configs of the group and
// the queue.

import type { ShareConfigs } from '#foundation/base/config/topic/queue-configs.ts'
import { InternPool } from '#foundation/base/collections/intern-pool.ts'
import { JOB_BACKOFF_MS_MAX, type JobBackoff, parseBackoff } from '#foundation/base/features/queue-terms.ts'
import { backoffMs } from '#foundation/env/retry.ts'

export interface ShareDeliveryConfig {
  readonly lockMs: number
  /** The queue's attempts, which replace `deliveryLimit`; 0 if it has none. */
  readonly attempts: number
  readonly deliveryLimit: number
  /** No new record is delivered while this many are unfinished, apart from those in a back-off. */
  readonly locksMax: number
  readonly mayRenew: boolean
  readonly hasDeadLetterTopic: boolean
  /** Whether each finished job's outcome is published. */
  readonly hasResults: boolean
  /** See `ShareConfigs`. */
  readonly discardsFailures: boolean
  /** The initial redelivery back-off; 0 disables it. */
  readonly backoffMs: number
  readonly backoffMaxMs: number
  readonly isQueue: boolean
  /** No record is delivered meanwhile. */
  readonly isPaused: boolean
  /** Whether each key's records are delivered in order (`key-order.ts`). */
  readonly isOrdered: boolean
}

/** The options of a job or a worker. Equal ones are usually the same object. */
export interface RetryOptions {
  /** 0 if not given. */
  readonly attempts: number
  /**
   * In the syntax of a job's back-off header; empty if not given. A worker may also give plain milliseconds, which
   * double with each delivery up to the configured maximum.
   */
  readonly backoff: string
  readonly parsedBackoff: OwnBackoff | undefined
}

interface OwnBackoff extends JobBackoff {
  readonly hasConfiguredMax?: true
}

/** Thresholds for a record's delivery count. */
export interface DeliveryLimits {
  /** From here on, a release is final. */
  readonly attempts: number
  /** From here on, an expired lock or a lost session is final too. */
  readonly deliveryLimit: number
  /** From here on, the record is suspected of crashing its consumer. */
  readonly suspectFrom: number
}

/**
 * A crash interrupts all jobs of a worker, not only the job that caused it. Interrupted jobs get this many deliveries
 * beyond their attempts, in ever smaller portions, so that only the guilty job fails.
 */
const DELIVERIES_AFTER_CRASHES = 3
const pool = new InternPool<RetryOptions>()

export function retryOptionsOf(attempts: number, backoff: string): RetryOptions {
  return pool.get(`${attempts} ${backoff}`, () => ({ attempts, backoff, parsedBackoff: parseOwnBackoff(backoff) }))
}

/** Returns undefined if the text is empty or malformed. */
export function parseOwnBackoff(text: string): OwnBackoff | undefined {
  const ofNumber = /^\d+$/.test(text) ? parseBackoff(`exponential:${text}`) : undefined
  return ofNumber === undefined ? parseBackoff(text) : { ...ofNumber, hasConfiguredMax: true }
}

export const NO_RETRY_OPTIONS = retryOptionsOf(0, '')

export function combineRetryOptions(job: RetryOptions | undefined, worker: RetryOptions): RetryOptions {
  return job === undefined ? worker : retryOptionsOf(job.attempts || worker.attempts, job.backoff || worker.backoff)
}

export function deliveryRulesOf(configs: ShareConfigs): ShareDeliveryConfig {
  return {
    lockMs: configs['share.record.lock.duration.ms'],
    attempts: configs.attempts ?? 0,
    deliveryLimit: configs['share.delivery.count.limit'],
    locksMax: configs['share.partition.max.record.locks'],
    mayRenew: configs['share.renew.acknowledge.enable'],
    hasDeadLetterTopic: configs['errors.deadletterqueue.topic.name'] !== '',
    hasResults: configs.queue?.hasResults === true,
    discardsFailures: configs.discardsFailures,
    backoffMs: configs['chronik.share.retry.backoff.ms'],
    backoffMaxMs: configs['chronik.share.retry.backoff.max.ms'],
    isQueue: configs.queue !== undefined,
    isPaused: configs.queue?.isPaused === true,
    isOrdered: configs.isOrdered,
  }
}

export function deliveryLimitsOf(rules: ShareDeliveryConfig, options: RetryOptions): DeliveryLimits {
  const attempts = options.attempts || rules.attempts
  if (attempts > 0) {
    return { attempts, deliveryLimit: attempts + DELIVERIES_AFTER_CRASHES, suspectFrom: Math.max(2, attempts) }
  }
  // As in Kafka: half the limit and at least 2. But no later than the last attempt.
  const { deliveryLimit } = rules
  const suspectFrom = Math.min(Math.max(2, Math.ceil(deliveryLimit / 2)), deliveryLimit - 1)
  return { attempts: deliveryLimit, deliveryLimit, suspectFrom }
}

export function configuredWaitMs(rules: ShareDeliveryConfig, deliveryCount: number): number {
  return backoffMs({ firstMs: rules.backoffMs, maxMs: rules.backoffMaxMs }, deliveryCount)
}

/**
 * The wait under a job's or worker's own back-off. Consecutive values of `seed` spread evenly over the jitter's range.
 */
export function ownWaitMsOf(rules: ShareDeliveryConfig, own: OwnBackoff, deliveryCount: number, seed: number): number {
  const { type, delayMs, jitter } = own
  const maxMs = ownWaitMaxMsOf(rules, own)
  const waitMs = type === 'fixed' ? delayMs : backoffMs({ firstMs: delayMs, maxMs }, deliveryCount)
  const fraction = (Math.imul(seed, 0x9e37_79b1) >>> 0) / 2 ** 32
  return Math.ceil(waitMs * (1 - jitter * fraction))
}

/** The wait at which a job's or worker's own back-off stops doubling. */
export function ownWaitMaxMsOf(rules: ShareDeliveryConfig, { type, delayMs, hasConfiguredMax }: OwnBackoff): number {
  if (type === 'fixed') return delayMs
  return hasConfiguredMax ? Math.max(delayMs, rules.backoffMaxMs) : JOB_BACKOFF_MS_MAX
}

export const isReadCommittedGroup = (configs: ShareConfigs): boolean =>
  configs['share.isolation.level'] === 'read_committed'
