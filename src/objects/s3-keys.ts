// Sources of S3 credentials: configs, a file that is rotated externally, or a credentials endpoint such as instance metadata. Only
// configured sources are used; there is no automatic discovery.

import type { Clock } from '../env/env.ts'
import type { S3Keys } from './s3-signature.ts'

export interface S3CredentialsProvider {
  /** Returns keys that are valid at least for the next request. Fails with ObjectStoreError. */
  current(): Promise<S3Keys>
  /** Called when the store has rejected `keys`. Returns true if different keys are now available. */
  renew(keys: S3Keys): Promise<boolean>
}

export interface ExpiringS3Keys {
  readonly keys: S3Keys
  /** Undefined if the expiry time is unknown. */
  readonly expiresMs: number | undefined
}

export function staticS3CredentialsProvider(keys: S3Keys): S3CredentialsProvider {
  return { current: () => Promise.resolve(keys), renew: () => Promise.resolve(false) }
}

/** Refresh interval for keys without a known expiry time. */
const REREAD_MS = 60_000
/** Keys are refreshed this long before they expire. AWS issues new ones ahead of expiry. */
const AHEAD_MS = 5 * 60_000
/** Minimum time between refreshes after one failed or the store rejected its keys. */
const PAUSE_MS = 5_000

/** Caches keys and refreshes them before they expire. If a refresh fails, the cached keys are used while they are valid. */
export class RefreshingS3CredentialsProvider implements S3CredentialsProvider {
  readonly #read: () => Promise<ExpiringS3Keys>
  readonly #clock: Clock
  #known: ExpiringS3Keys | undefined
  #readAtMs = -Infinity
  #renewAtMs = -Infinity
  #reading: Promise<S3Keys> | undefined

  constructor(read: () => Promise<ExpiringS3Keys>, clock: Clock) {
    this.#read = read
    this.#clock = clock
  }

  async current(): Promise<S3Keys> {
    const known = this.#known
    if (known !== undefined && this.#clock.monotonicMs() < this.#renewAtMs) return known.keys
    try {
      return await this.#readOnce()
    } catch (error) {
      const isGood = known !== undefined && (known.expiresMs ?? Infinity) > this.#clock.nowMs()
      if (isGood) return known.keys
      throw error
    }
  }

  async renew(refused: S3Keys): Promise<boolean> {
    // Compare all fields, not only the key id: a file read in the middle of a rewrite may have had the right id but a truncated secret.
    const isNew = (): boolean => JSON.stringify(this.#known?.keys) !== JSON.stringify(refused)
    if (!isNew() && this.#clock.monotonicMs() >= this.#readAtMs + PAUSE_MS) await this.#readOnce()
    return isNew()
  }

  #readOnce(): Promise<S3Keys> {
    this.#reading ??= this.#readNow().finally(() => (this.#reading = undefined))
    return this.#reading
  }

  async #readNow(): Promise<S3Keys> {
    this.#readAtMs = this.#clock.monotonicMs()
    this.#renewAtMs = this.#readAtMs + PAUSE_MS
    const read = await this.#read()
    this.#known = read
    this.#renewAtMs = this.#readAtMs + this.#refreshDelayMs(read)
    return read.keys
  }

  /** Returns the time until the next refresh. Keys that expire soon are refreshed after half their remaining lifetime. */
  #refreshDelayMs({ expiresMs }: ExpiringS3Keys): number {
    if (expiresMs === undefined) return REREAD_MS
    const leftMs = Math.max(0, expiresMs - this.#clock.nowMs())
    return Math.max(leftMs - AHEAD_MS, leftMs / 2)
  }
}
