// A queue's pause and its rate and concurrency limits, which are configs of its topic, and a worker's `limiter`. The brokers enforce
// them.

import { integerArgument, objectArgument } from '#foundation/base/arguments.ts'
import {
  CONCURRENCY_LIMIT_CONFIG,
  formatRateLimit,
  parseRateLimit,
  RATE_DURATION_MS_MAX,
  RATE_JOBS_MAX,
  RATE_LIMIT_CONFIG,
  type RateLimit,
} from '#foundation/base/features/queue-limits.ts'
import { QUEUE_PAUSED_CONFIG } from '#foundation/base/features/queue-terms.ts'
import { alterConfig, describeConfig } from '#clients/client/admin/configs.ts'
import { setQueuePaused } from '#clients/client/admin/jobs.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { retryKafkaRequest } from '#clients/client/retrying.ts'
import { Limiter } from '#foundation/env/limiter.ts'
import { isMissingAcl, needingAcls, QueueError } from './errors.ts'
import type { RateLimitOptions } from './types.ts'

function rateLimitArgument(prefix: string, max: unknown, duration: unknown): RateLimit {
  return {
    max: integerArgument(`${prefix}max`, max, 1, RATE_JOBS_MAX),
    durationMs: integerArgument(`${prefix}duration`, duration, 1, RATE_DURATION_MS_MAX),
  }
}

/** Throws TypeError. */
export function limiterArgument(value: unknown): RateLimit | undefined {
  if (value === undefined) return undefined
  const { max, duration } = objectArgument('limiter', value, ['max', 'duration'])
  return rateLimitArgument('limiter.', max, duration)
}

/** Throws QueueError. */
export function requireLimitSupport(what: string, { isChronik }: { readonly isChronik: boolean }): void {
  if (!isChronik) throw new QueueError('unsupported', `${what} needs Chronik; this cluster can't limit a queue`)
}

/** Its methods reject with TypeError for a bad argument, and otherwise with QueueError. */
export class QueueLimits {
  readonly #cluster: Cluster
  readonly #topic: string
  readonly #ensureTopic: () => Promise<void>
  /** Keeps calls of `pause` and `resume` in order. */
  readonly #pausing = new Limiter(1)

  constructor(cluster: Cluster, topic: string, ensureTopic: () => Promise<void>) {
    this.#cluster = cluster
    this.#topic = topic
    this.#ensureTopic = ensureTopic
  }

  setPaused(isPaused: boolean): Promise<void> {
    return this.#pausing.within(() =>
      this.#onTopic('AlterConfigs', () => setQueuePaused(this.#cluster, this.#topic, isPaused)),
    )
  }

  async isPaused(): Promise<boolean> {
    return (await this.#get(QUEUE_PAUSED_CONFIG)) === 'true'
  }

  async setConcurrency(concurrency: unknown): Promise<void> {
    await this.#set(
      'setGlobalConcurrency',
      CONCURRENCY_LIMIT_CONFIG,
      `${integerArgument('concurrency', concurrency, 1)}`,
    )
  }

  async concurrency(): Promise<number | null> {
    const limit = Number(await this.#get(CONCURRENCY_LIMIT_CONFIG))
    return limit > 0 ? limit : null
  }

  removeConcurrency(): Promise<void> {
    return this.#set('removeGlobalConcurrency', CONCURRENCY_LIMIT_CONFIG, null)
  }

  async setRate(max: unknown, duration: unknown): Promise<void> {
    await this.#set('setGlobalRateLimit', RATE_LIMIT_CONFIG, formatRateLimit(rateLimitArgument('', max, duration)))
  }

  async rate(): Promise<RateLimitOptions | null> {
    const limit = parseRateLimit(await this.#get(RATE_LIMIT_CONFIG))
    return limit === undefined ? null : { max: limit.max, duration: limit.durationMs }
  }

  removeRate(): Promise<void> {
    return this.#set('removeGlobalRateLimit', RATE_LIMIT_CONFIG, null)
  }

  async #get(name: string): Promise<string> {
    const entries = await this.#onTopic('DescribeConfigs', () =>
      this.#retried(() => describeConfig(this.#cluster, { type: 'topic', name: this.#topic })),
    )
    return entries.find((entry) => entry.name === name)?.value ?? ''
  }

  async #set(call: string, name: string, value: string | null): Promise<void> {
    const alter = async (): Promise<void> => {
      requireLimitSupport(call, await this.#retried(() => this.#cluster.anyConnection()))
      await alterConfig(this.#cluster, { type: 'topic', name: this.#topic }, { [name]: value })
    }
    await this.#onTopic('AlterConfigs', alter)
  }

  /**
   * The set-up needs ACLs that the configs of an existing topic don't, so its refusal counts only if the topic is
   * missing.
   */
  async #onTopic<T>(operation: string, request: () => Promise<T>): Promise<T> {
    let refusal: unknown
    await this.#ensureTopic().catch((error: unknown) => {
      if (!isMissingAcl(error)) throw error
      refusal = error
    })
    const requesting = request().catch((error: unknown) => {
      throw error instanceof KafkaError && error.error === 'UNKNOWN_TOPIC_OR_PARTITION' ? (refusal ?? error) : error
    })
    return needingAcls(`${operation} on topic ${this.#topic}`, requesting)
  }

  #retried<T>(request: () => Promise<T>): Promise<T> {
    return retryKafkaRequest(this.#cluster, { timeoutMs: this.#cluster.requestTimeoutMs }, request)
  }
}
