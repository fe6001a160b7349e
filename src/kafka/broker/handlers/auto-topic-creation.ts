// Creates the missing topics of Metadata requests in the background. Clients repeat their lookup on a connection that
// also carries their other topics, so all lookups of a topic share one attempt and one short wait for it (decision
// 0163).

import { stackOfError } from '#foundation/base/error-text.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { CONTROLLER_WAIT_MS_MAX } from '../controller-waits.ts'
import type { RequestContext } from '../handler.ts'
import type { Services } from '../services.ts'
import { auditRequestItems } from './audit-changes.ts'
import { waitForPartitionsOpen } from './wait-for-partitions.ts'
import { withTimeout } from './with-timeout.ts'

/** How many topics a node creates at a time. The others are created when their clients repeat the lookup. */
export const CREATING_TOPICS_MAX = 10_000
/** The limit without a controller, for which each attempt polls. */
export const CREATING_TOPICS_WITHOUT_CONTROLLER_MAX = 100

interface Attempt {
  /** Never rejects. */
  readonly ended: Promise<void>
  /** Monotonic time after which no request waits for it. */
  readonly overdueAtMs: number
  /** By topic name, once the controller has responded. */
  readonly errors: Map<string, ErrorCode>
}

export class AutoTopicCreation {
  readonly #services: Services
  readonly #attempts = new Map<string, Attempt>()

  constructor(services: Services) {
    this.#services = services
  }

  /** Resolves with the error to report for each of the topics, in case it still does not exist. */
  async create(context: RequestContext, names: readonly string[]): Promise<ReadonlyMap<string, ErrorCode>> {
    const { controller, deadlines, env } = this.#services
    const hasController = (): boolean => controller.controllerId !== undefined
    const limit = hasController() ? CREATING_TOPICS_MAX : CREATING_TOPICS_WITHOUT_CONTROLLER_MAX
    const added = names.filter((name) => !this.#attempts.has(name)).slice(0, Math.max(0, limit - this.#attempts.size))
    if (added.length > 0) this.#begin(context, added)
    const attempts = names.map((name) => this.#attempts.get(name))
    const nowMs = env.clock.monotonicMs()
    const awaited = [...new Set(attempts)].flatMap((attempt) =>
      attempt !== undefined && attempt.overdueAtMs > nowMs ? [attempt] : [],
    )
    // Count from the request's arrival, so that the waits of pipelined lookups of different topics don't add up.
    const waitMs = context.arrivedMs + CONTROLLER_WAIT_MS_MAX - nowMs
    if (hasController() && awaited.length > 0 && waitMs > 0) {
      await withTimeout(deadlines, waitMs, Promise.all(awaited.map(({ ended }) => ended)), () => undefined)
    }
    // kafkajs repeats a lookup only after LEADER_NOT_AVAILABLE.
    const pending = hasController() ? ErrorCode.LEADER_NOT_AVAILABLE : ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    return new Map(names.map((name, i) => [name, attempts[i]?.errors.get(name) ?? pending]))
  }

  #begin(context: RequestContext, names: readonly string[]): void {
    const { config, env } = this.#services
    context.charge?.mayMutatePartitions(names.length * config['num.partitions'], { refusable: false })
    const errors = new Map<string, ErrorCode>()
    const ended = this.#run(context, names, errors)
      .catch((error: unknown) => env.log.error('topics could not be created on demand', { error: stackOfError(error) }))
      .finally(() => names.forEach((name) => this.#attempts.delete(name)))
    const attempt = { ended, errors, overdueAtMs: env.clock.monotonicMs() + CONTROLLER_WAIT_MS_MAX }
    for (const name of names) this.#attempts.set(name, attempt)
  }

  async #run(context: RequestContext, names: readonly string[], errors: Map<string, ErrorCode>): Promise<void> {
    const results = await this.#services.controller.onBehalfOf(context.caller).autoCreateTopics(names)
    const asked = results.filter(({ existed }) => !existed).map(({ name, errorCode }) => [name, errorCode] as const)
    auditRequestItems(this.#services, context, 'topicsAutoCreated', asked)
    for (const { name, errorCode } of results) {
      // Any other failure may be transient, so it gets an error that clients retry.
      errors.set(
        name,
        errorCode === ErrorCode.INVALID_TOPIC_EXCEPTION ? errorCode : ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
      )
    }
    await waitForPartitionsOpen(this.#services, names)
  }
}
