// Sends requests to an object store over HTTP, and retries transient failures. A subclass signs them, and interprets
// the store's errors.

import type { Env } from '#foundation/env/env.ts'
import { NetError } from '#foundation/env/network.ts'
import type { OutgoingAnswer, OutgoingBody, OutgoingRequest } from '#foundation/env/outgoing-http.ts'
import { backoffMs, Deadline, sleepFor, wideJitter } from '#foundation/env/retry.ts'
import { parseS3Time } from './iso-time.ts'
import type { ByteRange } from './object-store.ts'
import type { CredentialsProvider } from './credentials.ts'
import { failureOfBadResponse, failureOfNetError, type StoreEndpoint, type StoreFailure } from './store-failure.ts'
import { type XmlElement, xmlRootOf } from './xml.ts'

export interface StoreRequest {
  /** Describes the operation in error messages, for example `read a/b`. */
  readonly doing: string
  readonly method: NonNullable<OutgoingRequest['method']>
  /** The object name without the configured prefix. If absent, the request addresses the bucket itself. */
  readonly name?: string
  readonly query?: Readonly<Record<string, string>>
  /** Keyed by lower-case header name. */
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: string | OutgoingBody
  readonly range?: ByteRange
  readonly bytesMax?: number
  /** The XML root element that a successful response must contain, including its closing tag. */
  readonly result?: string
  /**
   * Validates a success response further. Returns a clause that describes the defect, if any; the request is then
   * retried.
   */
  readonly defectOf?: (
    answer: OutgoingAnswer,
    xml: XmlElement | undefined,
  ) => Promise<string | undefined> | string | undefined
  /** Idle timeout: the longest time without progress from the store. */
  readonly pauseMs?: number
  /** Disables retries. */
  readonly isTriedOnce?: boolean
}

export interface StoreConnection extends StoreEndpoint {
  /** Trusted CA certificates, in PEM format. */
  readonly authorities: Uint8Array | undefined
  readonly usesProxy?: boolean
}

export type SignedRequest = Required<Pick<OutgoingRequest, 'url' | 'headers'>>

export type StoreClientEnv = Pick<Env, 'clock' | 'timers' | 'random' | 'outgoingHttp'>

const IDLE_TIMEOUT_MS = 15_000
/** The slowest upload rate (256 kbit/s) that timeouts allow for. */
const UPLOAD_BYTES_PER_MS_MIN = 32
const ERROR_BYTES_MAX = 64 * 1024
const TRIES_MAX = 8
/**
 * Clock differences below this are ignored, because the Date header has whole seconds and a response takes time to
 * arrive.
 */
const CLOCK_SKEW_TOLERANCE_MS = 10_000
/**
 * No retry starts after this time, but `TRIES_MIN` attempts are always made, because one lost response can use up most
 * of the time.
 */
const RETRY_DEADLINE_MS = 60_000
const TRIES_MIN = 3
const BACKOFF_MS = { soon: 100, slowly: 500 }
const BACKOFF_MS_MAX = 20_000
/**
 * Uploads of at least this size send `Expect: 100-continue`, so that the store can reject them before the body is sent.
 */
const EXPECT_CONTINUE_BYTES_MIN = 1024 * 1024

/**
 * Whether the response holds the whole object. Also checks Content-Range, because `rclone serve s3` sends ranges with
 * status 200.
 */
export const isWholeObjectResponse = ({ status, headers }: OutgoingAnswer): boolean =>
  status === 200 && headers['content-range'] === undefined

export abstract class StoreClient<Keys = unknown> {
  /** The metadata header with the CRC32C of an object that was written in one request. */
  abstract readonly crcHeader: string
  /** True once the store has answered a range request with the whole object. */
  hasIgnoredRange = false
  readonly #env: StoreClientEnv
  readonly #keys: CredentialsProvider<Keys>
  readonly #connection: StoreConnection
  /** How far the store's clock is ahead of ours. Stays 0 until the store rejects a request for clock skew. */
  #skewMs = 0
  /**
   * The idle timeout for uploads. Socket buffers and proxies can hide megabytes of progress, so the timeout doubles
   * whenever an upload times out. It is reset when a large upload completes quickly.
   */
  #uploadIdleTimeoutMs = IDLE_TIMEOUT_MS

  constructor(connection: StoreConnection, keys: CredentialsProvider<Keys>, env: StoreClientEnv) {
    this.#connection = connection
    this.#env = env
    this.#keys = keys
  }

  protected abstract sign(request: StoreRequest, keys: Keys): SignedRequest

  /** Classifies a response whose status or body indicates an error. */
  protected abstract failureOfResponse(answer: OutgoingAnswer, request: StoreRequest): StoreFailure

  /** The current time by the store's clock, as far as its skew is known. */
  get nowMs(): number {
    return this.#env.clock.nowMs() + this.#skewMs
  }

  /**
   * How far the store's clock is ahead of ours, going by a fresh response's Date header. 0 if the clocks agree or there
   * is no header.
   */
  clockSkewMsOf({ headers }: OutgoingAnswer): number {
    const nowMs = this.#env.clock.nowMs()
    const aheadMs = (parseS3Time(headers['date']) ?? nowMs) - nowMs
    return Math.abs(aheadMs) < CLOCK_SKEW_TOLERANCE_MS ? 0 : aheadMs
  }

  /** Resolves with a success response. Fails with ObjectStoreError, or with any error from reading the body. */
  async send(request: StoreRequest): Promise<OutgoingAnswer> {
    const outcome = await this.trySend(request)
    if ('status' in outcome) return outcome
    throw outcome.error
  }

  /** Like `send`, but returns a failure instead of throwing it. */
  async trySend(request: StoreRequest): Promise<OutgoingAnswer | StoreFailure> {
    const deadline = new Deadline(this.#env.clock, RETRY_DEADLINE_MS)
    for (let tries = 1; ; tries++) {
      const keys = await this.#keys.current()
      const outcome = await this.#sendOnce(request, keys)
      if ('status' in outcome || request.isTriedOnce === true || tries === TRIES_MAX) return outcome
      const waitMs = await this.#waitMs(outcome, keys, tries)
      if (waitMs === undefined || (tries >= TRIES_MIN && waitMs >= deadline.leftMs)) return outcome
      await sleepFor(this.#env.timers, waitMs)
    }
  }

  async #sendOnce(request: StoreRequest, keys: Keys): Promise<OutgoingAnswer | StoreFailure> {
    const { doing, method, body, range } = request
    const headers = { ...request.headers, ...(range && { range: `bytes=${range.from}-${range.to - 1}` }) }
    const { authorities, usesProxy = false } = this.#connection
    const signed = this.sign({ ...request, headers }, keys)
    const asks = typeof body === 'object' && body.bytes >= EXPECT_CONTINUE_BYTES_MIN
    const uploadMs = typeof body === 'object' ? Math.floor(body.bytes / UPLOAD_BYTES_PER_MS_MIN) : 0
    const timeoutMs = request.pauseMs ?? Math.min(this.#uploadIdleTimeoutMs, IDLE_TIMEOUT_MS + uploadMs)
    const startMs = this.#env.clock.monotonicMs()
    try {
      const answer = await this.#env.outgoingHttp.send({
        url: signed.url,
        method,
        headers: { ...signed.headers, ...(asks ? { expect: '100-continue' } : {}) },
        ...(body === undefined ? {} : { body }),
        timeoutMs,
        // This makes `timeoutMs` an idle timeout, which restarts whenever bytes move.
        timesPauses: true,
        keepsConnection: true,
        usesProxy,
        bytesMax: Math.max(request.bytesMax ?? 0, ERROR_BYTES_MAX),
        ...(authorities === undefined ? {} : { authorities }),
        ...(range && { rangeOfWhole: range }),
      })
      const isQuick = this.#env.clock.monotonicMs() - startMs < IDLE_TIMEOUT_MS / 2
      if (asks && isQuick && answer.status < 300) this.#uploadIdleTimeoutMs = IDLE_TIMEOUT_MS
      if (range !== undefined && isWholeObjectResponse(answer) && answer.body.length > 0) this.hasIgnoredRange = true
      return (await this.#failureOf(answer, request)) ?? answer
    } catch (error) {
      if (!(error instanceof NetError)) throw error
      if (uploadMs > 0 && error.code === 'ETIMEDOUT') {
        this.#uploadIdleTimeoutMs = Math.max(this.#uploadIdleTimeoutMs, 2 * timeoutMs)
      }
      return failureOfNetError(error, doing, this.#connection)
    }
  }

  /**
   * Returns the failure in a response, if any. Checks the body too, because S3 may send status 200 followed by an error
   * or a partial result.
   */
  async #failureOf(answer: OutgoingAnswer, request: StoreRequest): Promise<StoreFailure | undefined> {
    const { doing, method, name, result } = request
    const { status } = answer
    // Do not look for an error document in an object's content, which is arbitrary and might resemble one.
    const isObject = method === 'GET' && name !== undefined
    const xml = isObject ? undefined : xmlRootOf(answer.body)
    if (status < 200 || status >= 300 || xml?.name === 'Error') {
      return this.failureOfResponse(answer, request)
    }
    const defect =
      result === undefined || xml?.name === result
        ? await request.defectOf?.(answer, xml)
        : `its ${answer.body.length} bytes are not a complete ${result}`
    return defect === undefined ? undefined : failureOfBadResponse(status, defect, doing)
  }

  /** Returns the delay before the next attempt, or undefined if a retry would not help. */
  async #waitMs(refusal: StoreFailure, keys: Keys, tries: number): Promise<number | undefined> {
    const { retry, afterMs, storeTimeMs, isAboutKeys } = refusal
    if (isAboutKeys === true) return (await this.#keys.renew(keys)) ? 0 : undefined
    if (retry === 'at-once') {
      const skewMs = (storeTimeMs ?? 0) - this.#env.clock.nowMs()
      if (storeTimeMs === undefined || Math.abs(skewMs - this.#skewMs) < 60_000) return undefined
      this.#skewMs = skewMs
      return 0
    }
    if (retry === 'never') return undefined
    const backoff = { firstMs: BACKOFF_MS[retry], maxMs: BACKOFF_MS_MAX, jitter: wideJitter(this.#env.random) }
    return Math.max(afterMs ?? 0, backoffMs(backoff, tries))
  }
}
