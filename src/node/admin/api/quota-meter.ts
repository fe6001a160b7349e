// Enforces the caller's client quotas on one HTTP request, using the same token buckets as that user's Kafka clients on
// this node.
//
// HTTP has no connection to mute, so a caller over quota is throttled before its next request starts. A short throttle
// time delays the request, and a long one rejects it with status 429 and Retry-After. An operation's kind selects its
// quotas, and `copy` is the kind that produces what it fetches.

import { assert } from '#foundation/base/assert.ts'
import type { ClientQuotas } from '#kafka/broker/quotas/client-quotas.ts'
import type { QuotaUsage } from '#kafka/broker/quotas/quota-usage.ts'
import type { Env } from '#foundation/env/env.ts'
import type { HttpResponse } from '#foundation/env/http.ts'
import type { ClientQuotaName } from '#foundation/security/client-quota.ts'
import { type Principal, principalText } from '#foundation/security/identity/principal.ts'
import { HTTP_CLIENT_ID } from '../api-path.ts'
import { ApiError } from '../errors.ts'
import { Deadline, sleepFor } from '#foundation/env/retry.ts'
import type { QuotaKind } from './operation.ts'

export interface NodeQuotas {
  readonly env: Pick<Env, 'clock' | 'timers'>
  readonly quotas: Pick<ClientQuotas, 'hasQuotas' | 'find' | 'countThrottled'>
}

const QUOTAS_OF: Readonly<Record<QuotaKind, readonly ClientQuotaName[]>> = {
  none: [],
  request: ['request_percentage'],
  produce: ['request_percentage', 'producer_byte_rate'],
  fetch: ['request_percentage', 'consumer_byte_rate'],
  copy: ['request_percentage', 'consumer_byte_rate', 'producer_byte_rate'],
  mutation: ['request_percentage', 'controller_mutation_rate'],
}

/**
 * A request that would have to wait longer is refused, so that throttled callers do not hold the port's few
 * connections.
 */
const DELAY_MS_MAX = 2_000
/**
 * An operation spans many event loop turns and several nodes, so its request time is estimated as this base plus a cost
 * per byte.
 */
const REQUEST_MS = 1
const BYTES_PER_MS = 100_000
const PERCENT_PER_MS = 100 / 1000

interface Debt {
  readonly usage: QuotaUsage
  readonly waitMs: number
}

export class QuotaMeter {
  /** Undefined until the node has loaded the cluster metadata, which holds the quotas. */
  readonly #node: NodeQuotas | undefined
  readonly #user: string
  readonly #kind: QuotaKind
  #mutations: number | undefined

  constructor(node: NodeQuotas | undefined, principal: Principal, kind: QuotaKind) {
    this.#node = node
    // `Token:http` must not share the buckets of a user named `http`.
    this.#user = principal.type === 'User' ? principal.name : principalText(principal)
    this.#kind = kind
  }

  /** Resolves when the request may start, and charges it. Rejects with ApiError if the delay would be too long. */
  async admit(body: string | Uint8Array): Promise<void> {
    let delayedMs = 0
    for (let debt = this.#debt(); debt !== undefined; debt = this.#debt()) {
      delayedMs += debt.waitMs
      if (delayedMs > DELAY_MS_MAX) throw this.#refusal(debt)
      await this.#waitFor(debt)
    }
    // Do not await between the check and the charge, or all requests that waited together would pass the check.
    const bytes = Buffer.byteLength(body)
    this.#add('producer_byte_rate', bytes)
    this.#addTime(REQUEST_MS + bytes / BYTES_PER_MS)
  }

  /** Charges the bytes by which a request's records exceed its body, as after decompression. */
  expanded(bytes: number): void {
    if (bytes <= 0) return
    this.#add('producer_byte_rate', bytes)
    this.#addTime(bytes / BYTES_PER_MS)
  }

  /** Throws ApiError if the fetch quota was exhausted while the request waited for its turn to read records. */
  beginFetch(): void {
    assert(
      QUOTAS_OF[this.#kind].includes('consumer_byte_rate'),
      'an operation that reads records declares a quota for it',
    )
    const debt = this.#debt(['consumer_byte_rate'])
    if (debt !== undefined && debt.waitMs > DELAY_MS_MAX) throw this.#refusal(debt)
  }

  /**
   * Charges bytes read from partitions, including filtered-out records. Returns false if the quota is exhausted and
   * reading must stop.
   */
  fetched(bytes: number): boolean {
    assert(
      QUOTAS_OF[this.#kind].includes('consumer_byte_rate'),
      'an operation that reads records declares a quota for it',
    )
    this.#add('consumer_byte_rate', bytes)
    this.#addTime(bytes / BYTES_PER_MS)
    return this.#debt(['consumer_byte_rate']) === undefined
  }

  /** Charges bytes that were produced without being in the request. Returns false if the quota is exhausted. */
  produced(bytes: number): boolean {
    assert(this.#kind === 'copy', 'an operation that produces what it reads declares the quota "copy"')
    this.#add('producer_byte_rate', bytes)
    return this.#debt(['producer_byte_rate']) === undefined
  }

  /**
   * Charges bytes that a long scan has fetched, and resolves when it may go on or `signal` is aborted. Rejects with
   * ApiError if the throttle time would outlast the deadline.
   */
  async throttleFetch(bytes: number, deadline: Deadline, signal: AbortSignal): Promise<void> {
    this.fetched(bytes)
    for (let debt = this.#debt(); debt !== undefined && !signal.aborted; debt = this.#debt()) {
      if (debt.waitMs > deadline.leftMs) throw this.#refusal(debt)
      await this.#waitFor(debt, signal)
    }
  }

  /**
   * Charges a part of a stream: the bytes that were read for it, and those sent. If a quota is exceeded, it returns a
   * promise that resolves when the stream may go on, or `signal` is aborted.
   */
  streamed(readBytes: number, sentBytes: number, signal: AbortSignal): Promise<void> | undefined {
    this.#add('consumer_byte_rate', readBytes)
    this.#addTime((readBytes + sentBytes) / BYTES_PER_MS)
    if (this.#debt() === undefined) return undefined
    return this.throttleFetch(0, new Deadline(this.#loadedNode.env.clock, Infinity), signal)
  }

  /**
   * Charges the mutation quota for the total number of partitions that the request creates or deletes. A later call
   * corrects the total.
   */
  mutates(partitions: number): void {
    assert(this.#kind === 'mutation', 'an operation on partitions declares the quota "mutation"')
    this.#add('controller_mutation_rate', partitions - (this.#mutations ?? 0))
    this.#mutations = partitions
  }

  /** Refunds the mutation quota of a request that was rejected without changing anything. */
  refund(): void {
    if (this.#mutations !== undefined) this.mutates(0)
  }

  /** Charges for the response. A streamed response is slowed down while the request quota is exhausted. */
  charged(response: HttpResponse): HttpResponse {
    const { body } = response
    if (typeof body !== 'string' && !(body instanceof Uint8Array)) {
      return { ...response, body: this.#paced(body) }
    }
    this.#addTime(body.length / BYTES_PER_MS)
    return response
  }

  async *#paced(pieces: AsyncIterable<string | Uint8Array>): AsyncIterable<string | Uint8Array> {
    for await (const piece of pieces) {
      const debt = this.#debt(['request_percentage'])
      if (debt !== undefined) await this.#waitFor(debt)
      this.#addTime(piece.length / BYTES_PER_MS)
      yield piece
    }
  }

  /**
   * Looks up the token bucket on every use, because quotas can change and idle buckets can be dropped during a stream.
   */
  #usage(name: ClientQuotaName): QuotaUsage | undefined {
    const quotas = this.#node?.quotas
    if (quotas?.hasQuotas !== true || !QUOTAS_OF[this.#kind].includes(name)) return undefined
    return quotas.find(this.#user, HTTP_CLIENT_ID)?.[name]
  }

  #add(name: ClientQuotaName, amount: number): void {
    this.#usage(name)?.add(amount, this.#nowMs())
  }

  #addTime(ms: number): void {
    this.#add('request_percentage', ms * PERCENT_PER_MS)
  }

  /** Returns the exceeded quota with the longest throttle time, if any. */
  #debt(names: readonly ClientQuotaName[] = QUOTAS_OF[this.#kind]): Debt | undefined {
    if (this.#node?.quotas.hasQuotas !== true) return undefined
    return names
      .flatMap((name) => this.#usage(name) ?? [])
      .map((usage) => ({ usage, waitMs: usage.waitMs(this.#nowMs()) }))
      .toSorted((a, b) => b.waitMs - a.waitMs)
      .find(({ waitMs }) => waitMs > 0)
  }

  #waitFor({ usage, waitMs }: Debt, signal?: AbortSignal): Promise<void> {
    const { env, quotas } = this.#loadedNode
    const delayMs = Math.min(waitMs, DELAY_MS_MAX)
    quotas.countThrottled(usage, delayMs)
    return sleepFor(env.timers, delayMs, signal)
  }

  #refusal({ usage, waitMs }: Debt): ApiError {
    this.#loadedNode.quotas.countThrottled(usage, waitMs)
    const seconds = Math.ceil(waitMs / 1000)
    return new ApiError(
      'THROTTLING_QUOTA_EXCEEDED',
      `the quota ${usage.name}=${usage.limit} is exceeded; retry in ${seconds} s`,
      { more: { quota: usage.name, throttleTimeMs: waitMs }, headers: { 'retry-after': String(seconds) } },
    )
  }

  #nowMs(): number {
    return this.#loadedNode.env.clock.monotonicMs()
  }

  get #loadedNode(): NodeQuotas {
    assert(this.#node !== undefined, 'only a node that knows its quotas applies one')
    return this.#node
  }
}
