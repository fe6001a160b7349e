// Connection creation rate quotas (KIP-612). A connection over its IP quota is closed after a delay, so that the client
// does not retry at once. Connections over the node-wide rate are queued.

import type { MetadataImage } from '#kafka/controller/metadata/metadata-image.ts'
import type { Clock, Timer, Timers } from '#foundation/env/env.ts'
import type { Connection } from '#foundation/env/network.ts'
import { CONNECTION_RATE_QUOTA, normalizeQuotaAddress } from '#foundation/security/client-quota.ts'
import type { ThrottleMetrics } from './throttle-metrics.ts'
import { type BurstSeconds, TokenBucket } from './token-bucket.ts'

export interface ConnectionRateLimiterOptions {
  readonly clock: Clock
  readonly timers: Timers
  readonly image: () => Pick<MetadataImage, 'clientQuotas'>
  /** The active node-wide limit, in connections per second. */
  readonly nodeRate: () => number
  readonly burstSeconds: BurstSeconds
  /** The longest delay before a connection over its IP quota is closed. */
  readonly waitMsMax: number
  readonly counts: ThrottleMetrics
}

/** Means no limit, as in Kafka. */
const UNLIMITED = 2 ** 31 - 1
/** How many rejected connections may be held open for the delay. Further ones are closed at once. */
const HELD_MAX = 100
/** How many addresses are tracked. Beyond this, the oldest is evicted. */
const ADDRESSES_MAX = 10_000

/** Connections per second by address. The key undefined holds the default. */
type AddressQuotas = ReadonlyMap<string | undefined, number>

interface PendingConnection {
  serve(): void
}

export class ConnectionRateLimiter {
  readonly #options: ConnectionRateLimiterOptions
  /** Cached from the metadata. Undefined until the next connection reloads it. */
  #quotas: AddressQuotas | undefined
  readonly #byAddress = new Map<string, TokenBucket>()
  readonly #nodeBucket: TokenBucket
  #held = 0
  /** Connections waiting for the node-wide rate, in arrival order. */
  readonly #waiting = new Set<PendingConnection>()
  #timer: Timer | undefined

  constructor(options: ConnectionRateLimiterOptions) {
    this.#options = options
    this.#nodeBucket = new TokenBucket(options.burstSeconds)
  }

  /** Call when the quotas in the metadata have changed. */
  changed(): void {
    this.#quotas = undefined
  }

  #lookUp(): AddressQuotas {
    const quotas = new Map<string | undefined, number>()
    for (const { entity, values } of this.#options.image().clientQuotas.values()) {
      const rate = values.get(CONNECTION_RATE_QUOTA)
      if (entity.ip === undefined || rate === undefined) continue
      quotas.set(entity.ip === null ? undefined : normalizeQuotaAddress(entity.ip), rate)
    }
    if (quotas.size === 0) this.#byAddress.clear()
    return quotas
  }

  /** Returns false if the address is over its quota. The connection is then closed after the throttle time. */
  admits(connection: Connection): boolean {
    const quotas = (this.#quotas ??= this.#lookUp())
    if (quotas.size === 0) return true
    const address = normalizeQuotaAddress(connection.remote.host)
    const limit = quotas.get(address) ?? quotas.get(undefined)
    if (limit === undefined) return true
    const { clock, waitMsMax, counts, timers } = this.#options
    const nowMs = clock.monotonicMs()
    const bucket = this.#bucketOf(address, limit, nowMs)
    const waitMs = Math.min(bucket.waitMs(limit, nowMs, 1), waitMsMax)
    if (waitMs === 0) {
      bucket.take(1, limit, nowMs)
      return true
    }
    const ip = quotas.has(address) ? address : null
    const exceeded = { name: CONNECTION_RATE_QUOTA, entity: { ip }, sharedBy: { ip: address } }
    counts.add(exceeded, waitMs)
    const timer = timers.after(this.#held < HELD_MAX ? waitMs : 0, () => connection.destroy())
    const onClose = (): void => {
      timer.cancel()
      this.#held--
    }
    this.#held++
    connection.start({ onData: () => {}, onClose })
    connection.pause()
    return false
  }

  serveOrQueue(arrival: PendingConnection): void {
    if (this.#waiting.size === 0 && this.#options.nodeRate() >= UNLIMITED) return arrival.serve()
    this.#waiting.add(arrival)
    if (this.#timer === undefined) this.#serveNext()
  }

  /** Call when the connection has closed, whether or not it was served. */
  forget(arrival: PendingConnection): void {
    this.#waiting.delete(arrival)
  }

  close(): void {
    this.#timer?.cancel()
    this.#waiting.clear()
  }

  #serveNext(): void {
    const { clock, timers, nodeRate } = this.#options
    this.#timer = undefined
    const nowMs = clock.monotonicMs()
    const rate = Math.max(1, nodeRate())
    for (const arrival of this.#waiting) {
      const waitMs = this.#nodeBucket.waitMs(rate, nowMs, 1)
      if (waitMs > 0) {
        this.#timer = timers.after(waitMs, () => this.#serveNext())
        break
      }
      this.#nodeBucket.take(1, rate, nowMs)
      this.#waiting.delete(arrival)
      arrival.serve()
    }
  }

  #bucketOf(address: string, limit: number, nowMs: number): TokenBucket {
    const known = this.#byAddress.get(address)
    if (known !== undefined) return known
    for (const [other, bucket] of this.#byAddress) {
      if (this.#byAddress.size < ADDRESSES_MAX && !bucket.isFull(limit, nowMs)) break
      this.#byAddress.delete(other)
    }
    const bucket = new TokenBucket(this.#options.burstSeconds)
    this.#byAddress.set(address, bucket)
    return bucket
  }
}
