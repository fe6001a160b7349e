// The topics of one query: who may read them, whether they are still the same topics, and what a failed request for
// them means.

import { assert } from '#foundation/base/assert.ts'
import { ClientError, isRequestFailure, KafkaError, throwIfError } from '#clients/client/client-error.ts'
import type { TopicInfo } from '#clients/client/cluster.ts'
import type { Isolation } from '#clients/client/consumer/consumer-options.ts'
import { findOffsets, type FoundOffset } from '#clients/client/partition-offsets.ts'
import { retryKafkaRequest } from '#clients/client/retrying.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { listOffsets } from '#foundation/protocol/messages/list-offsets.ts'
import type { UnknownTopic } from '../engine-messages.ts'
import type { QueryContext } from '../query.ts'
import { QueryError } from '../result.ts'

const TOPICS_MAX = 64
const LEGAL_NAME = /^[\w.-]{1,249}$/
const NAME_CHARACTERS_MAX = 300
/** The version of ListOffsets that can find the record with the highest timestamp (KIP-734). */
const MAX_TIMESTAMP_SINCE = 7

export class QueryTopics {
  readonly #context: QueryContext
  readonly #signal: AbortSignal
  readonly #topics = new Map<string, TopicInfo>()
  #isResolved = false

  constructor(context: QueryContext, signal: AbortSignal) {
    this.#context = context
    this.#signal = signal
  }

  /** Returns the first topic that does not exist, or null. */
  async resolve(names: readonly string[]): Promise<UnknownTopic | null> {
    assert(!this.#isResolved, 'the topics are named once')
    this.#isResolved = true
    if (names.length > TOPICS_MAX || names.some(({ length }) => length > NAME_CHARACTERS_MAX)) {
      throw new QueryError(
        'invalid-query',
        `A query may read ${TOPICS_MAX} topics, with names of up to 249 characters.`,
      )
    }
    this.#context.onTopics?.(names)
    // Authorization comes first, so that the error does not reveal whether the topic exists.
    for (const name of names) this.#authorize(name)
    const found = await this.#lookUp(names.filter((name) => LEGAL_NAME.test(name)))
    for (const name of names) {
      const info = found.get(name)
      if (info === undefined) return { name, readable: await this.readable() }
      this.#topics.set(name, info)
    }
    return null
  }

  /** The names of all topics that the caller may read, without the internal ones. */
  async readable(): Promise<string[]> {
    const { cluster, mayRead = () => true } = this.#context
    const { topics } = await this.request('the list of topics', () => cluster.refresh('all'))
    const names = topics.filter(({ internal }) => !internal).map(({ name }) => name)
    return names.filter((name) => mayRead(name)).toSorted()
  }

  /** Returns the topic as it was when the query began. Throws unless the caller may read it now. */
  authorized(name: string): TopicInfo {
    const info = this.#topics.get(name)
    assert(info !== undefined, 'the statement names the topic')
    this.#authorize(name)
    return info
  }

  /** Throws if one of the topics has been deleted or replaced. */
  async confirm(names: readonly string[] = [...this.#topics.keys()]): Promise<void> {
    const found = await this.#lookUp(names)
    for (const name of names) {
      if (found.get(name)?.topicId === this.#topics.get(name)?.topicId) continue
      throw new QueryError('data-changed', `The topic ${name} was deleted during the query.`)
    }
  }

  async offsets(
    topic: string,
    partitions: readonly number[],
    at: 'beginning' | 'end' | { readonly timestampMs: number },
    isolation: Isolation = 'read_committed',
  ): Promise<FoundOffset[]> {
    const { cluster } = this.#context
    this.authorized(topic)
    const wanted = partitions.map((partition) => ({ topic, partition, at }))
    try {
      return await findOffsets(cluster, wanted, cluster.requestTimeoutMs, isolation)
    } catch (error) {
      throw asQueryError(error, `the topic ${topic}`)
    }
  }

  /** Ends early if the query does. */
  pause(delayMs: number): Promise<void> {
    return sleepFor(this.#context.cluster.env.timers, delayMs, this.#signal)
  }

  async canFindMaxTimestamp(): Promise<boolean> {
    const connection = await this.request("the brokers' versions", () => this.#context.cluster.anyConnection())
    return (connection.versionOf(listOffsets) ?? 0) >= MAX_TIMESTAMP_SINCE
  }

  /** Retries `attempt` over transient failures, and turns the client's errors into the query's. */
  async request<T>(what: string, attempt: () => Promise<T>): Promise<T> {
    const { cluster } = this.#context
    try {
      return await retryKafkaRequest(cluster, { timeoutMs: cluster.requestTimeoutMs, signal: this.#signal }, attempt)
    } catch (error) {
      throw asQueryError(error, what)
    }
  }

  #authorize(name: string): void {
    if (this.#context.mayRead?.(name) === false) throw forbidden(`the topic ${name}`)
  }

  /** Topics that do not exist are absent from the result. */
  async #lookUp(names: readonly string[]): Promise<Map<string, TopicInfo>> {
    if (names.length === 0) return new Map()
    return this.request(`the topic ${names.join(', ')}`, async () => {
      const absent: number[] = [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.INVALID_TOPIC_EXCEPTION]
      const { topics } = await this.#context.cluster.refresh(names)
      const present = topics.filter(({ errorCode }) => !absent.includes(errorCode))
      for (const { name, errorCode } of present) {
        if (errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED) throw forbidden(`the topic ${name}`)
        throwIfError(errorCode, name)
      }
      return new Map(present.map((info) => [info.name, info]))
    })
  }
}

function forbidden(what: string): QueryError {
  return new QueryError(
    'forbidden',
    `You are not authorized to read ${what}. A query needs the Read ACL on its topics, and no Deny that covers them.`,
  )
}

function asQueryError(error: unknown, what: string): unknown {
  if (error instanceof KafkaError && error.error === 'TOPIC_AUTHORIZATION_FAILED') return forbidden(what)
  if (!isRequestFailure(error)) return error
  const code = error instanceof ClientError && error.code === 'refused' ? 'forbidden' : 'unavailable'
  return new QueryError(code, `Could not read ${what}: ${error.message}`, { cause: error })
}
