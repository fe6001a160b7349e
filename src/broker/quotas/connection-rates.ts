// How fast clients may connect (KIP-612). An address that does so too often is turned away, after a while, so that it does not try again at
// once. What is too much for the node waits for its turn.

import type { MetadataImage } from '../../controller/metadata/metadata-image.ts'
import type { Clock, Timer, Timers } from '../../env/env.ts'
import type { Connection } from '../../env/network.ts'
import { CONNECTION_RATE, quotaAddress } from '../../security/client-quota.ts'
import type { ThrottleCounts } from './throttle-counts.ts'
import { type BurstSeconds, TokenBucket } from './token-bucket.ts'

export interface ConnectionRatesOptions {
  readonly clock: Clock
  readonly timers: Timers
  readonly image: () => Pick<MetadataImage, 'clientQuotas'>
  /** In force now, of the whole node, a second. */
  readonly nodeRate: () => number
  readonly burstSeconds: BurstSeconds
  /** Until a connection that came too early is closed, at most. */
  readonly waitMsMax: number
  readonly counts: ThrottleCounts
}

/** Stands for no limit, as in Kafka. */
const UNLIMITED = 2 ** 31 - 1
/** Connections that are turned away after a while, and not at once. */
const HELD_MAX = 100
/** Addresses that are measured at a time; beyond this, who came first begins anew. */
const ADDRESSES_MAX = 10_000

/** By address; undefined: what all others may do. */
type AddressQuotas = ReadonlyMap<string | undefined, number>

/** A connection that is to be served. */
interface Arrival {
  serve(): void
}

export class ConnectionRates {
  readonly #options: ConnectionRatesOptions
  /** Undefined: to be looked up with the next connection. */
  #quotas: AddressQuotas | undefined
  readonly #byAddress = new Map<string, TokenBucket>()
  readonly #ofNode: TokenBucket
  #held = 0
  /** For room in the rate of the node, in the order in which they came. */
  readonly #waiting = new Set<Arrival>()
  #timer: Timer | undefined

  constructor(options: ConnectionRatesOptions) {
    this.#options = options
    this.#ofNode = new TokenBucket(options.burstSeconds)
  }

  /** The metadata has other quotas. */
  changed(): void {
    this.#quotas = undefined
  }

  #lookUp(): AddressQuotas {
    const quotas = new Map<string | undefined, number>()
    for (const { entity, values } of this.#options.image().clientQuotas.values()) {
      const rate = values.get(CONNECTION_RATE)
      if (entity.ip === undefined || rate === undefined) continue
      quotas.set(entity.ip === null ? undefined : quotaAddress(entity.ip), rate)
    }
    if (quotas.size === 0) this.#byAddress.clear()
    return quotas
  }

  /** False: it is closed, when its address may come again. */
  admits(connection: Connection): boolean {
    const quotas = (this.#quotas ??= this.#lookUp())
    if (quotas.size === 0) return true
    const address = quotaAddress(connection.remote.host)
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
    const exceeded = { name: CONNECTION_RATE, entity: { ip }, sharedBy: { ip: address } }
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

  /** At once, but for a node that has taken too many. */
  serveInTurn(arrival: Arrival): void {
    if (this.#waiting.size === 0 && this.#options.nodeRate() >= UNLIMITED) return arrival.serve()
    this.#waiting.add(arrival)
    if (this.#timer === undefined) this.#serveNext()
  }

  /** It has ended, served or not. */
  forget(arrival: Arrival): void {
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
      const waitMs = this.#ofNode.waitMs(rate, nowMs, 1)
      if (waitMs > 0) {
        this.#timer = timers.after(waitMs, () => this.#serveNext())
        break
      }
      this.#ofNode.take(1, rate, nowMs)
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
