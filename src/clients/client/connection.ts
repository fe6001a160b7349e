// One connection to one broker. Requests are pipelined and responses arrive in request order. API versions are
// negotiated on open. A timeout measures lack of progress: only the oldest request's timeout runs, and it restarts
// whenever bytes arrive. A request that times out closes the connection, because every later response would queue
// behind it.

import { messageOfError } from '#foundation/base/error-text.ts'
import { CHRONIK_FEATURE_NAME, FeatureLevel, OLDEST_RUNNING_LEVEL } from '#foundation/base/format-level.ts'
import type { Connection, NetAddress } from '#foundation/env/network.ts'
import type { Timer } from '#foundation/env/env.ts'
import { VERSION } from '#foundation/base/version.ts'
import { ErrorCode, errorMessage, errorName } from '#foundation/protocol/error-codes.ts'
import { FrameSplitter } from '#foundation/protocol/frames.ts'
import { peekCorrelationId } from '#foundation/protocol/headers.ts'
import type { Api } from '#foundation/protocol/message.ts'
import { apiVersions } from '#foundation/protocol/messages/api-versions.ts'
import { decodeResponse, encodeRequest } from '#foundation/protocol/requests.ts'
import type { ClientEnv } from './client-env.ts'
import { ClientError, CLOSED_BY_BROKER, RequestError, OlderClusterError } from './client-error.ts'
import { authenticateWithSasl } from './login.ts'
import { UNLISTED_APIS } from './unlisted-apis.ts'
import type { ConnectionOptions, RequestOptions } from './connection-options.ts'

interface VersionRange {
  readonly min: number
  readonly max: number
}

interface Pending {
  readonly correlationId: number
  readonly chunks: readonly Uint8Array[]
  /** False for a request that gets no response (Produce with acks=0). */
  readonly answered: boolean
  readonly isSasl: boolean
  readonly apiName: string
  readonly timeoutMs: number
  /** The monotonic time at which the request was submitted, updated when it is written to the connection. */
  sinceMs: number
  /**
   * The time that the request's bytes may need to reach the broker. It is added to the timeout once the request is
   * written.
   */
  uploadMs: number
  settle(answer: Uint8Array | RequestError): void
}

export const CLIENT_SOFTWARE = { clientSoftwareName: 'chronik', clientSoftwareVersion: VERSION }
/**
 * The ApiVersions version to try first. A broker that does not support it responds in version 0 with the versions that
 * it does.
 */
const API_VERSIONS_VERSION = 3
/** The fraction of a SASL session's lifetime after which the client re-authenticates before its next request. */
const REAUTHENTICATE_FRACTION = 0.8
/**
 * The slowest upload rate assumed (256 kbit/s). A request's timeout is extended by its upload time at this rate,
 * because socket buffers hide upload progress.
 */
const UPLOAD_BYTES_PER_MS_MIN = 32
/**
 * The last part of a timeout has its own timer, so that it still passes in full after a pause, which may have held the
 * request back.
 */
const GRACE_MS_MAX = 1000
const FETCH_API_NAMES: readonly string[] = ['Fetch', 'ShareFetch']

/** A response of a usual size gets its whole buffer at once, so that the socket can read into it. */
const WHOLE_FRAME_BYTES_MAX = 32 * 1024 * 1024
const wholeFrameBuffer = (_: number, size: number): Uint8Array | undefined =>
  size <= WHOLE_FRAME_BYTES_MAX ? Buffer.allocUnsafeSlow(size) : undefined

export class BrokerConnection {
  readonly address: NetAddress
  readonly #env: ClientEnv
  readonly #options: ConnectionOptions
  readonly #connection: Connection
  readonly #frames: FrameSplitter
  #versions: ReadonlyMap<number, VersionRange> = new Map()
  #nextCorrelationId = 1
  /** The requests written to the connection and awaiting a response, oldest first. */
  #inFlight: Pending[] = []
  /** The requests not yet written, because too many are in flight or the socket applies backpressure. */
  #waiting: Pending[] = []
  #blocked = false
  /** Set while the broker throttles this client for exceeding a quota (KIP-219). Nothing is sent meanwhile. */
  #throttled: Timer | undefined
  /** The monotonic time at which the latest throttle ends. */
  #throttledUntilMs = -Infinity
  /** The monotonic time since which a response has been outstanding with no bytes arriving. */
  #silentSinceMs: number | undefined
  /** The monotonic time at which bytes last arrived. */
  #receivedMs = -Infinity
  /** The one running timeout, which belongs to the oldest request. */
  #deadline: { readonly of: Pending; readonly timer: Timer } | undefined
  /** The monotonic time by which the acks=0 requests written so far are assumed to have reached the broker. */
  #uploadedAtMs = -Infinity
  /** The monotonic time at which a request was last written. */
  #sentMs = -Infinity
  /** The monotonic time after which the SASL session must be renewed. */
  #reauthenticateAtMs = Infinity
  /** The highest feature level that the node's build supports. 0 for other brokers. */
  levelMax = 0
  /** The cluster's feature level when this connection was made, which may have risen since. 0 for Kafka. */
  levelAtHandshake = 0
  /** While true, only SASL requests are sent. */
  #isAuthenticating = false
  #closed: RequestError | undefined
  readonly #closeListeners: (() => void)[] = []

  private constructor(env: ClientEnv, address: NetAddress, options: ConnectionOptions, connection: Connection) {
    this.address = address
    this.#env = env
    this.#options = options
    this.#connection = connection
    this.#frames = new FrameSplitter({ frameBytesMax: options.responseBytesMax, bufferFor: wholeFrameBuffer })
    connection.start({
      onData: (chunk) => this.#receive(chunk),
      room: (bytesMin) => this.#frames.lendFrameBuffer(bytesMin),
      // A broker that closes a connection with unread requests resets it.
      onClose: (error) =>
        this.#end(error === undefined || error.code === 'ECONNRESET' ? CLOSED_BY_BROKER : error.message),
      onDrain: () => {
        this.#blocked = false
        this.#flush()
      },
    })
  }

  /**
   * Connects, negotiates API versions and authenticates. Throws RequestError, or ClientError if authentication is
   * refused. No other request has been sent in that case. `signal` abandons the attempt.
   */
  static async open(
    env: ClientEnv,
    address: NetAddress,
    options: ConnectionOptions,
    signal?: AbortSignal,
  ): Promise<BrokerConnection> {
    let connection: Connection
    try {
      const { connectTimeoutMs: timeoutMs, tls } = options
      const how = tls === undefined ? { timeoutMs, signal } : { timeoutMs, signal, tls }
      connection = await env.network.connect(address, how)
    } catch (error) {
      const why = messageOfError(error)
      throw new RequestError('not-sent', why, { cause: error })
    }
    const opened = new BrokerConnection(env, address, options, connection)
    const abandon = (): void => {
      connection.destroy()
      opened.#end('the connection was closed')
    }
    if (signal?.aborted === true) abandon()
    signal?.addEventListener('abort', abandon)
    try {
      await opened.#negotiate()
      await opened.#authenticate()
    } catch (error) {
      opened.close()
      if (error instanceof OlderClusterError) throw error
      if (error instanceof ClientError) {
        throw new ClientError(error.code, `${formatBrokerAddress(address)}: ${error.message}`)
      }
      throw new RequestError('not-sent', `${formatBrokerAddress(address)}: ${messageOfError(error)}`, { cause: error })
    } finally {
      signal?.removeEventListener('abort', abandon)
    }
    return opened
  }

  /** False for Apache Kafka and other brokers. */
  get isChronik(): boolean {
    return this.levelMax > 0
  }

  get pendingCount(): number {
    return this.#inFlight.length + this.#waiting.length
  }

  get isClosed(): boolean {
    return this.#closed !== undefined
  }

  /** How long a response has been outstanding with no bytes arriving. 0 if none is outstanding. */
  get silentMs(): number {
    return this.#silentSinceMs === undefined ? 0 : this.#env.clock.monotonicMs() - this.#silentSinceMs
  }

  /** Whether a response has begun to arrive and is not complete yet. */
  get isReceiving(): boolean {
    return this.#closed === undefined && this.#frames.bufferedBytes > 0
  }

  /** Adds a listener that is called once when the connection closes, for any reason. */
  onClosed(listener: () => void): void {
    if (this.#closed === undefined) this.#closeListeners.push(listener)
    else listener()
  }

  /** The version that a request would use, or undefined if the broker and this client share none. */
  versionOf(
    api: { readonly key: number; readonly minVersion: number; readonly maxVersion: number },
    versionMax = Infinity,
  ): number | undefined {
    const theirs = this.#versions.get(api.key)
    if (theirs === undefined) return undefined
    const version = Math.min(theirs.max, api.maxVersion, versionMax)
    return version < Math.max(theirs.min, api.minVersion) ? undefined : version
  }

  /**
   * Sends a request and returns its response. `body` builds the request for the negotiated version. Throws
   * RequestError, or EncodeError if the body cannot be encoded.
   */
  async request<Request, Input, Response, ResponseInput>(
    api: Api<Request, Input, Response, ResponseInput>,
    body: (version: number) => Input,
    options: RequestOptions = {},
  ): Promise<Response> {
    const version = this.#negotiatedVersion(api, options)
    const frame = await this.#exchange(api, version, body(version), options)
    const answer = this.#decoded(() => decodeResponse(api, version, frame).body)
    const { throttleTimeMs: waitMs = 0 } = answer as { readonly throttleTimeMs?: number }
    if (waitMs > 0) this.#throttle(waitMs)
    return answer
  }

  /**
   * Sends a request that gets no response. Resolves when its bytes are written to the connection. Throws RequestError.
   */
  async send<Request, Input, Response, ResponseInput>(
    api: Api<Request, Input, Response, ResponseInput>,
    body: (version: number) => Input,
    options: RequestOptions = {},
  ): Promise<void> {
    const version = this.#negotiatedVersion(api, options)
    await this.#submit(api, version, body(version), { answered: false, ...options })
  }

  /**
   * Closes the connection. Outstanding responses are lost, but written bytes are still sent, since acks=0 counts them
   * as delivered.
   */
  close(): void {
    if (this.#closed === undefined) this.#connection.close()
    this.#end('the connection was closed')
  }

  #negotiatedVersion<Request, Input, Response, ResponseInput>(
    api: Api<Request, Input, Response, ResponseInput>,
    options: RequestOptions,
  ): number {
    const version = this.versionOf(api, options.versionMax)
    if (version !== undefined) return version
    throw new RequestError(
      'unsupported',
      `${formatBrokerAddress(this.address)} offers no version of ${api.name} that this client supports`,
    )
  }

  async #negotiate(): Promise<void> {
    let version = API_VERSIONS_VERSION
    let frame = await this.#exchange(apiVersions, version, CLIENT_SOFTWARE)
    // The error code directly follows the correlation id in every version.
    const refused = frame.length >= 6 && frame[4] === 0 && frame[5] === ErrorCode.UNSUPPORTED_VERSION
    if (refused) {
      version = 0
      frame = await this.#exchange(apiVersions, version, {})
    }
    const { body } = this.#decoded(() => decodeResponse(apiVersions, version, frame))
    if (body.errorCode !== 0) {
      throw new Error(`ApiVersions: ${errorName(body.errorCode)}: ${errorMessage(body.errorCode)}`)
    }
    const level = body.finalizedFeatures.find(({ name }) => name === CHRONIK_FEATURE_NAME)?.maxVersionLevel
    if (level !== undefined && level < OLDEST_RUNNING_LEVEL && this.#options.acceptsOlderCluster !== true)
      throw new OlderClusterError(formatBrokerAddress(this.address), level)
    const levels = body.supportedFeatures.find(({ name }) => name === CHRONIK_FEATURE_NAME)
    this.levelAtHandshake = level ?? 0
    this.levelMax = levels?.maxVersion ?? 0
    this.#versions = new Map<number, { min: number; max: number }>([
      ...body.apiKeys.map((api) => [api.apiKey, { min: api.minVersion, max: api.maxVersion }] as const),
      ...(this.isChronik ? UNLISTED_APIS : []).map(({ key }) => [key, { min: 0, max: 0 }] as const),
    ])
  }

  async #authenticate(): Promise<void> {
    const { login } = this.#options
    if (login === undefined) return
    this.#isAuthenticating = true
    const startMs = this.#env.clock.monotonicMs()
    const lifetimeMs = await authenticateWithSasl(this, login, this.#env.random)
    this.#reauthenticateAtMs = lifetimeMs > 0 ? startMs + lifetimeMs * REAUTHENTICATE_FRACTION : Infinity
    this.#isAuthenticating = false
    this.#flush()
  }

  /**
   * Re-authenticates shortly before the SASL session expires, because the broker would otherwise close the connection
   * (KIP-368).
   */
  #reauthenticateIfDue(): void {
    if (this.#isAuthenticating || this.#env.clock.monotonicMs() < this.#reauthenticateAtMs) return
    this.#authenticate().catch((error: Error) => {
      if (this.#closed === undefined) this.#connection.close()
      this.#end(`${formatBrokerAddress(this.address)}: re-authentication failed: ${error.message}`)
    })
  }

  #exchange<Request, Input, Response, ResponseInput>(
    api: Api<Request, Input, Response, ResponseInput>,
    version: number,
    body: Input,
    options?: RequestOptions,
  ): Promise<Uint8Array> {
    return this.#submit(api, version, body, { answered: true, ...options })
  }

  #submit<Request, Input, Response, ResponseInput>(
    api: Api<Request, Input, Response, ResponseInput>,
    version: number,
    body: Input,
    options: RequestOptions & { readonly answered: boolean },
  ): Promise<Uint8Array> {
    const correlationId = this.#nextCorrelationId
    this.#nextCorrelationId = correlationId === 0x7fff_ffff ? 1 : correlationId + 1
    const onBehalfOf =
      this.levelMax >= FeatureLevel.SAFE_DEFAULTS ? (options.onBehalfOf ?? this.#options.onBehalfOf) : undefined
    const header = { correlationId, clientId: this.#options.clientId, onBehalfOf }
    const chunks = encodeRequest(api, version, header, body)
    return new Promise((resolve, reject) => {
      const pending: Pending = {
        correlationId,
        chunks,
        answered: options.answered,
        isSasl: api.name.startsWith('Sasl'),
        apiName: api.name,
        timeoutMs: options.timeoutMs ?? this.#options.requestTimeoutMs,
        sinceMs: this.#env.clock.monotonicMs(),
        uploadMs: 0,
        settle(answer) {
          if (answer instanceof RequestError) reject(answer)
          else resolve(answer)
        },
      }
      if (this.#closed !== undefined) {
        pending.settle(new RequestError('not-sent', this.#closed.message))
        return
      }
      if (pending.isSasl) this.#waiting.unshift(pending)
      else this.#waiting.push(pending)
      this.#reauthenticateIfDue()
      this.#flush()
    })
  }

  /**
   * Pauses sending for the throttle time, because requests sent earlier would sit unread at the broker and time out.
   */
  #throttle(waitMs: number): void {
    if (this.#closed !== undefined) return
    this.#throttledUntilMs = this.#env.clock.monotonicMs() + waitMs
    this.#throttled?.cancel()
    this.#throttled = this.#env.timers.after(waitMs, () => {
      this.#throttled = undefined
      this.#flush()
    })
  }

  #flush(): void {
    while (
      !this.#blocked &&
      this.#throttled === undefined &&
      this.#closed === undefined &&
      this.#inFlight.length < this.#options.inFlightMax
    ) {
      const [next] = this.#waiting
      if (next === undefined || (this.#isAuthenticating && !next.isSasl)) break
      this.#waiting.shift()
      this.#write(next)
    }
    if (this.#deadline?.of !== this.#oldest) this.#startDeadline()
  }

  #write(pending: Pending): void {
    const bytes = pending.chunks.reduce((sum, chunk) => sum + chunk.length, 0)
    this.#sentMs = this.#env.clock.monotonicMs()
    // Earlier acks=0 requests at most double the timeout. Nothing confirms their arrival, so on a fast network the
    // estimate would grow without bound, and hide a dead connection.
    const queuedMs = Math.min(Math.max(0, this.#uploadedAtMs - this.#sentMs), pending.timeoutMs)
    const uploadMs = queuedMs + bytes / UPLOAD_BYTES_PER_MS_MIN
    this.#uploadedAtMs = pending.answered ? -Infinity : this.#sentMs + uploadMs
    if (pending.answered) {
      pending.sinceMs = this.#sentMs
      pending.uploadMs = Math.floor(uploadMs)
      this.#inFlight.push(pending)
      this.#silentSinceMs ??= this.#sentMs
    }
    if (!this.#connection.write(pending.chunks)) this.#blocked = true
    if (!pending.answered) pending.settle(new Uint8Array(0))
  }

  get #oldest(): Pending | undefined {
    return this.#inFlight[0] ?? this.#waiting[0]
  }

  /** The time until the oldest request times out if there is no further progress. */
  #leftMs(oldest: Pending): number {
    const sentMs = this.#inFlight.length === 0 ? this.#sentMs : -Infinity
    // One large response can earn a throttle far longer than a fetch's timeout. Other requests keep to their callers'
    // time limits.
    const waitsOutThrottle = oldest.isSasl || FETCH_API_NAMES.includes(oldest.apiName)
    const throttledUntilMs = waitsOutThrottle ? this.#throttledUntilMs : -Infinity
    const progressMs = Math.max(oldest.sinceMs, this.#receivedMs, sentMs, throttledUntilMs)
    return progressMs + oldest.timeoutMs + oldest.uploadMs - this.#env.clock.monotonicMs()
  }

  #startDeadline(): void {
    this.#deadline?.timer.cancel()
    this.#deadline = undefined
    const oldest = this.#oldest
    if (oldest === undefined) return
    const { timers } = this.#env
    const graceMs = Math.min(GRACE_MS_MAX, oldest.timeoutMs / 2)
    const wait = (timer: Timer): void => void (this.#deadline = { of: oldest, timer })
    const expire = (): void => {
      if (this.#leftMs(oldest) < 1) this.#expire(oldest)
      this.#startDeadline()
    }
    // Timers run before sockets are read, so after a pause of this process, a response may be waiting unread.
    const expireAfterReading = (): void => wait(timers.soon(expire))
    const leftMs = this.#leftMs(oldest)
    if (leftMs <= graceMs) return wait(timers.after(Math.max(0, leftMs), expireAfterReading))
    const startGrace = (): void => {
      if (this.#leftMs(oldest) >= graceMs + 1) this.#startDeadline()
      else wait(timers.after(graceMs, expireAfterReading))
    }
    wait(timers.after(leftMs - graceMs, startGrace))
  }

  #receive(chunk: Uint8Array): void {
    let frames: Uint8Array[]
    try {
      frames = this.#frames.push(chunk)
    } catch (error) {
      this.#end(`malformed response: ${String(error)}`, 'malformed')
      return
    }
    for (const frame of frames) {
      const oldest = this.#inFlight.shift()
      if (oldest === undefined || frame.length < 4 || peekCorrelationId(frame) !== oldest.correlationId) {
        if (oldest !== undefined) this.#inFlight.unshift(oldest)
        this.#end('received a response without a matching request', 'malformed')
        return
      }
      oldest.settle(frame)
    }
    this.#receivedMs = this.#env.clock.monotonicMs()
    this.#silentSinceMs = this.#inFlight.length === 0 ? undefined : this.#receivedMs
    this.#flush()
  }

  #expire(pending: Pending): void {
    const { apiName, timeoutMs } = pending
    const message = `${formatBrokerAddress(this.address)}: no response to ${apiName} within ${timeoutMs} ms`
    const at = this.#waiting.indexOf(pending)
    if (at >= 0) {
      this.#waiting.splice(at, 1)
      pending.settle(new RequestError('not-sent', message))
    } else {
      this.#end(message, 'timed-out')
    }
  }

  #decoded<T>(decode: () => T): T {
    try {
      return decode()
    } catch (error) {
      const message = `${formatBrokerAddress(this.address)}: ${messageOfError(error)}`
      this.#end(message, 'malformed')
      throw new RequestError('malformed', message, { cause: error })
    }
  }

  #end(message: string, fault: 'lost' | 'timed-out' | 'malformed' = 'lost'): void {
    if (this.#closed !== undefined) return
    this.#closed = new RequestError(fault, message)
    this.#throttled?.cancel()
    this.#deadline?.timer.cancel()
    if (fault !== 'lost') this.#connection.destroy()
    const [inFlight, waiting] = [this.#inFlight, this.#waiting]
    this.#inFlight = []
    this.#waiting = []
    for (const pending of inFlight) pending.settle(new RequestError(fault, message))
    for (const pending of waiting) pending.settle(new RequestError('not-sent', message))
    for (const listener of this.#closeListeners.splice(0)) listener()
  }
}

export function formatBrokerAddress(address: NetAddress): string {
  return address.host.includes(':') ? `[${address.host}]:${address.port}` : `${address.host}:${address.port}`
}
