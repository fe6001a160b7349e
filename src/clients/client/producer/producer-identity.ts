// Obtains producer ids for an idempotent producer, one request at a time, retrying indefinitely.

import { initProducerId } from '#foundation/protocol/messages/init-producer-id.ts'
import { isTransient, throwIfError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import { backoffMs, type BackoffPolicy } from '#foundation/env/retry.ts'
import type { ProducerIdentity } from './produce-batch.ts'
import { type ProducerOptions, retryBackoffOf } from './producer-options.ts'

/** InitProducerId requires this field, but brokers ignore it without a transactional id. */
const TRANSACTION_TIMEOUT_MS = 60_000
const PRODUCER_EPOCH_MAX = 32_766

export interface ProducerIdEvents {
  /** Called when an id was obtained, or when it is time to retry. */
  changed(): void
  /** Called when InitProducerId fails with a non-retriable error. */
  refused(error: unknown): void
}

export class ProducerIdSource {
  readonly #cluster: Cluster
  readonly #events: ProducerIdEvents
  readonly #backoff: BackoffPolicy
  #failures = 0
  #current: ProducerIdentity | undefined
  #asking = false

  constructor(cluster: Cluster, options: ProducerOptions, events: ProducerIdEvents) {
    this.#cluster = cluster
    this.#events = events
    this.#backoff = retryBackoffOf(options, cluster.env.random)
  }

  /** The producer id and epoch for new batches. If there is none, returns undefined and requests one. */
  current(): ProducerIdentity | undefined {
    if (this.#current === undefined) this.#obtain()
    return this.#current
  }

  /** Discards the identity if it is the current one, because its sequence has a gap or the broker rejected it. */
  invalidate(identity: ProducerIdentity | undefined): void {
    if (identity !== undefined && identity === this.#current) this.#current = undefined
  }

  /** Like `invalidate`, but goes on with the next epoch (KIP-360), which needs no request and no new state in a broker. */
  bumpEpoch(identity: ProducerIdentity | undefined): void {
    if (identity === undefined || identity !== this.#current) return
    const producerEpoch = identity.producerEpoch + 1
    this.#current = producerEpoch > PRODUCER_EPOCH_MAX ? undefined : { ...identity, producerEpoch }
  }

  isBumped(identity: ProducerIdentity | undefined): boolean {
    return identity !== undefined && identity !== this.#current && identity.producerId === this.#current?.producerId
  }

  /** Discards the identity, so that every partition begins at sequence 0 again. */
  renew(): void {
    this.#current = undefined
  }

  #obtain(): void {
    if (this.#asking) return
    this.#asking = true
    this.#ask().then(
      (identity) => this.#take(identity),
      (error: unknown) => {
        if (!isTransient(error)) this.#events.refused(error)
        this.#cluster.env.timers.after(backoffMs(this.#backoff, ++this.#failures), () => this.#take(undefined))
      },
    )
  }

  #take(identity: ProducerIdentity | undefined): void {
    this.#asking = false
    this.#current = identity
    this.#events.changed()
  }

  async #ask(): Promise<ProducerIdentity> {
    const connection = await this.#cluster.anyConnection()
    const answer = await connection.request(initProducerId, () => ({
      transactionalId: null,
      transactionTimeoutMs: TRANSACTION_TIMEOUT_MS,
    }))
    throwIfError(answer.errorCode, 'InitProducerId')
    this.#failures = 0
    return { producerId: answer.producerId, producerEpoch: answer.producerEpoch }
  }
}
