// The quota usage of one request, and the resulting throttle time (KIP-219). The response is sent at once with that
// time, and the connection is muted until it has elapsed.
//
// Request time is the time that the shared event loop spends on the request: decoding, the handler's synchronous part
// and encoding, and the check of its payloads. Waiting for disks or other nodes does not count, because it delays no
// other client.

import { type Clock, TIMER_MS_MAX } from '#foundation/env/env.ts'
import type { ClientQuotaUsages } from './client-quotas.ts'
import type { QuotaUsage } from './quota-usage.ts'
import type { QuotaClient, ThrottleMetrics } from './throttle-metrics.ts'

export interface RequestQuotaChargeOptions {
  readonly limits: ClientQuotaUsages
  readonly clock: Clock
  readonly client: QuotaClient
  readonly counts: ThrottleMetrics
  /** The size of a Produce request; 0 for other APIs. */
  readonly producedBytes: number
  /** The longest wait for `request_percentage`. */
  readonly timeWaitMsMax: number
}

const PERCENT_PER_MS = 100 / 1000

export class RequestQuotaCharge {
  readonly #options: RequestQuotaChargeOptions
  /** When the event loop started working on this request. Undefined while paused, or without a request time quota. */
  #busySinceMs: number | undefined
  #busyMs = 0
  #waitMs = 0
  /** The quota that causes the longest throttle time. */
  #exceeded: QuotaUsage | undefined
  /**
   * True if the mutation quota throttles this request: a mutation was rejected, or the client is too old to understand
   * a rejection.
   */
  #isMutationThrottled = false
  #fetchedTopicIds: Set<string> | undefined

  constructor(options: RequestQuotaChargeOptions) {
    this.#options = options
    this.resume()
  }

  get countsTime(): boolean {
    return this.#options.limits.request_percentage !== undefined
  }

  /** Stops counting request time until `resume`. */
  pause(): void {
    if (this.#busySinceMs === undefined) return
    this.#busyMs += this.#nowMs() - this.#busySinceMs
    this.#busySinceMs = undefined
  }

  resume(): void {
    if (this.countsTime) this.#busySinceMs ??= this.#nowMs()
  }

  /** Counts the time that a shared thread has spent on this request, possibly after the response. */
  addThreadTime(ms: number): void {
    this.#options.limits.request_percentage?.add(ms * PERCENT_PER_MS, this.#nowMs())
  }

  /**
   * Whether `bytes` of records may be sent now. If not, the response is sent without them and the client fetches again.
   * A batch larger than the maximum burst is sent, and the client is throttled afterwards for the excess.
   */
  mayFetch(bytes: number): boolean {
    const { consumer_byte_rate: quota } = this.#options.limits
    if (quota === undefined || bytes === 0) return true
    const nowMs = this.#nowMs()
    const waitMs = quota.waitMs(nowMs, bytes)
    if (waitMs === 0) quota.add(bytes, nowMs)
    this.#throttleFor(quota, waitMs === 0 ? quota.waitMs(nowMs) : waitMs)
    return waitMs === 0
  }

  /** Notes a topic that the request reads, so that throttling can explain the lag of a group there. */
  noteFetched(topicId: string): void {
    ;(this.#fetchedTopicIds ??= new Set()).add(topicId)
  }

  /** Returns bytes that `mayFetch` has charged, but that the response does not carry. */
  refundFetch(bytes: number): void {
    this.#options.limits.consumer_byte_rate?.add(-bytes, this.#nowMs())
  }

  /**
   * Whether this many partitions may be created or deleted (KIP-599). A client too old to know the error (`refusable`
   * is false) is allowed, and throttled afterwards.
   */
  mayMutatePartitions(partitions: number, { refusable }: { readonly refusable: boolean }): boolean {
    const { controller_mutation_rate: quota } = this.#options.limits
    if (quota === undefined || partitions === 0) return true
    const nowMs = this.#nowMs()
    const isRefused = refusable && quota.waitMs(nowMs) > 0
    if (!isRefused) quota.add(partitions, nowMs)
    if (isRefused || !refusable) this.#isMutationThrottled = true
    return !isRefused
  }

  /** Call once the response is known. Returns the throttle time in whole milliseconds. */
  settle({ hasResponse }: { readonly hasResponse: boolean }): number {
    const { limits, producedBytes, timeWaitMsMax, counts, client } = this.#options
    const nowMs = this.#nowMs()
    const { producer_byte_rate: produced, controller_mutation_rate: changes } = limits
    if (produced !== undefined && producedBytes > 0) {
      produced.add(producedBytes, nowMs)
      this.#throttleFor(produced, produced.waitMs(nowMs))
    }
    if (changes !== undefined && this.#isMutationThrottled) this.#throttleFor(changes, changes.waitMs(nowMs))
    const { request_percentage: time } = limits
    if (time !== undefined && hasResponse) {
      this.#addTime(time)
      this.#throttleFor(time, Math.min(timeWaitMsMax, time.waitMs(nowMs)))
    }
    if (this.#exceeded === undefined) return this.#waitMs
    counts.add(this.#exceeded, this.#waitMs)
    for (const topicId of this.#fetchedTopicIds ?? [])
      counts.noteConsumer({ ...client, topicId, quota: this.#exceeded.name }, this.#waitMs)
    return this.#waitMs
  }

  /** Call once the response is encoded. The encoding time counts towards the next request's throttle time. */
  end(): void {
    const { request_percentage: time } = this.#options.limits
    if (time !== undefined) this.#addTime(time)
  }

  #addTime(quota: QuotaUsage): void {
    this.pause()
    quota.add(this.#busyMs * PERCENT_PER_MS, this.#nowMs())
    this.#busyMs = 0
    this.resume()
  }

  #throttleFor(quota: QuotaUsage, ms: number): void {
    const waitMs = Math.min(ms, TIMER_MS_MAX)
    if (waitMs <= this.#waitMs) return
    this.#waitMs = waitMs
    this.#exceeded = quota
  }

  #nowMs(): number {
    return this.#options.clock.monotonicMs()
  }
}
