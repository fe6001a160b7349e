// Turns a request frame into a response: parses the header, looks up the API, decodes, handles and encodes. An
// unsupported API key or version closes the connection, except for ApiVersions, whose response lists what the client
// may send.

import { assert } from '#foundation/base/assert.ts'
import { stackOfError } from '#foundation/base/error-text.ts'
import type { BoundLog } from '#foundation/env/bound-log.ts'
import type { Logger } from '#foundation/env/env.ts'
import { API_KEYS, API_VERSIONS_KEY, carriesRecords, PRODUCE_KEY } from '#foundation/protocol/api-keys.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { compileErrorCodeFinder } from '#foundation/protocol/error-fields.ts'
import { MessageTooLargeError, MissingBytes, ProtocolError } from '#foundation/protocol/errors.ts'
import { decodeApiKeyAndVersion, readRequestHeader, type RequestHeader } from '#foundation/protocol/headers.ts'
import type { MessageFormat } from '#foundation/protocol/message.ts'
import { Reader } from '#foundation/protocol/reader.ts'
import { encodeResponse } from '#foundation/protocol/requests.ts'
import { allowsOnCluster, type Authorizer, type Requester } from '#foundation/security/acls/authorizer.ts'
import { decodeRequester } from '#foundation/security/acls/relayed-requester.ts'
import { isNodePrincipal } from '#foundation/security/identity/principal.ts'
import type { RequiredPermissions } from '#foundation/security/acls/acl-operations.ts'
import { withExplainedDenials } from './explained-denials.ts'
import {
  AcceptedRequest,
  CLOSE_CONNECTION,
  NO_REPLY,
  type SyncOrAsyncHandlerOutcome,
  type HandlerOutcome,
  type RequestContext,
} from './handler.ts'
import type { ConnectionQuotas } from './quotas/client-quotas.ts'
import type { RequestQuotaCharge } from './quotas/request-charge.ts'
import { type RepeatedNames, withoutRepeatedNames } from './repeated-names.ts'
import type { RequestMetricsRecorder, RequestMetrics } from './request-metrics.ts'
import { isWrongBrokerError } from './connection/misrouted-client.ts'

/** What the connection does once all earlier responses have been written. */
export interface ConnectionReply {
  readonly kind: 'response' | 'none' | 'close'
  readonly chunks: readonly Uint8Array[]
  readonly bytes: number
  /** How long the connection stays muted afterwards because the client exceeded a quota. */
  readonly throttleMs: number
  /** True if the response redirects the client to another node, for some or all of the request. */
  readonly redirects?: boolean
  /** True if the connection closes once this response and the others in flight have been sent. */
  readonly isLast?: boolean
  /** Called once the chunks have been sent. May never be called. */
  readonly onSent?: (() => void) | undefined
}

export interface HandlerResult {
  /** Undefined if the response is delivered later, through `respond`. */
  readonly answer: ConnectionReply | undefined
  /** True if the connection's next Produce request may start before this one completes. */
  readonly accepted: boolean
}

export interface DispatchResult extends HandlerResult {
  readonly elements: number
  /** Undefined if metrics are disabled. */
  readonly counted: RequestMetricsRecorder | undefined
}

/** What one request may cost, whatever its size. */
export interface RequestCostLimits {
  /** Array elements in a request. A request with more closes its connection. */
  readonly elementsMax: number
  /** The size of a response without its records. A larger one is replaced by INVALID_REQUEST. */
  readonly responseBytesMax: number
  readonly log: BoundLog
}

interface DispatchHooks {
  readonly limits: RequestCostLimits
  readonly authorizer: Authorizer
  readonly log: Logger
  readonly respond: (answer: ConnectionReply) => void
  readonly onAccepted?: (() => void) | undefined
  readonly onError: ((code: number) => void) | undefined
}

/** Markdown for src/kafka/broker/api-notes.md: a paragraph, or the items of a list. Links start from docs/reference. */
export type ApiNotes = string | readonly string[]

export interface ApiHandler<Request, Response> {
  /** Notes for client authors, mainly on differences from Kafka. */
  readonly notes: ApiNotes
  handle(context: RequestContext, request: Request): SyncOrAsyncHandlerOutcome<Response>
  /** Builds the error response for a request that failed as a whole. */
  failed(request: Request, error: ErrorCode, context: RequestContext): Response
  /** Returns a callback that releases the response's memory once it has been sent. The callback may never be called. */
  onceSent?(response: Response): (() => void) | undefined
  /** An estimate of the buffer that the response needs to be encoded in one piece. */
  bufferBytes?(response: Response): number | undefined
}

/** One row of the API table, with its request and response types erased. */
export interface ServedApi {
  readonly key: number
  readonly name: string
  readonly notes: ApiNotes
  /** Requests of lower versions are rejected. */
  readonly minVersion: number
  readonly maxVersion: number
  /** The minimum that ApiVersions reports. It is below `minVersion` if clients expect to see a lower one. */
  readonly advertisedMinVersion: number
  /** The ACL operations that the API checks. */
  readonly needs: RequiredPermissions
  /** Validates a partly received request by decoding as much of it as has arrived. */
  examine(beginning: Reader, version: number): void
  /** Decodes and handles a request. `body` is positioned after the request header. */
  start(context: RequestContext, correlationId: number, body: Reader, listening: DispatchHooks): HandlerResult
}

/** The connection's state, passed with each request. */
export interface RequestOrigin extends Pick<
  RequestContext,
  | 'principal'
  | 'listener'
  | 'clientHost'
  | 'connectedAtMs'
  | 'software'
  | 'login'
  | 'caller'
  | 'isMisrouted'
  | 'onKeyedProduce'
  | 'summaries'
  | 'responses'
  | 'longPoll'
  | 'arrivedMs'
  | 'onConnectionClosed'
> {
  /** Called when a request that was not accepted immediately becomes accepted, before it completes. */
  readonly onAccepted?: (() => void) | undefined
  /** Undefined if no quotas apply. */
  readonly limits: ConnectionQuotas | undefined
}

interface ApiSchemas<Request, Response> {
  readonly key: number
  readonly name: string
  readonly minVersion: number
  readonly maxVersion: number
  readonly request: MessageFormat<Request, unknown>
  readonly response: MessageFormat<unknown, Response>
}

/**
 * The size limit for all APIs except Produce and WriteLinked, which carry records. The largest other requests list
 * every partition of the cluster (50,000 by default, topic names of up to 249 bytes) and take a few MB. Decoding
 * multiplies their size in memory, so this limit applies regardless of `socket.request.max.bytes`. WriteLinked is
 * Chronik's API for writing the records that a link copies from another cluster.
 */
const NON_PRODUCE_REQUEST_BYTES_MAX = 8 * 1024 * 1024

/**
 * What a client needs in order to find another node. While the metadata is stale, any other request closes the
 * connection.
 */
const SERVED_WHILE_STALE: ReadonlySet<number> = new Set(
  [
    API_KEYS.ApiVersions,
    API_KEYS.SaslHandshake,
    API_KEYS.SaslAuthenticate,
    API_KEYS.Metadata,
    API_KEYS.DescribeCluster,
  ].map(({ key }) => key),
)

export const EMPTY_CONNECTION_REPLY: ConnectionReply = { kind: 'none', chunks: [], bytes: 0, throttleMs: 0 }
const CLOSE: ConnectionReply = { ...EMPTY_CONNECTION_REPLY, kind: 'close' }

/**
 * Builds a row of the API table. With `drop-repeats`, the handler sees each name in a request only once. If `needs` has
 * a `request` operation, it is checked here against the cluster resource. The handler checks any others.
 */
export function defineServedApi<Request, Response>(
  api: ApiSchemas<Request, Response>,
  repeatedNames: RepeatedNames,
  handler: ApiHandler<Request, Response>,
  needs: RequiredPermissions,
  { minVersion = api.minVersion }: { readonly minVersion?: number } = {},
): ServedApi {
  const needed = typeof needs === 'object' && 'request' in needs ? needs.request : undefined
  const dropsRepeats = repeatedNames === 'drop-repeats'
  const findErrors = compileErrorCodeFinder(api.response.node)
  // The array and its callback are shared by all responses, because allocating them per response would cost more than
  // finding the errors.
  const errors: number[] = []
  const note = (code: number): void => void errors.push(code)
  return {
    key: api.key,
    name: api.name,
    notes: handler.notes,
    minVersion,
    maxVersion: api.maxVersion,
    advertisedMinVersion: api.minVersion,
    needs,
    examine: (beginning, version) => void api.request.read(beginning, version),
    start(context, correlationId, body, { authorizer, limits, log, respond, onAccepted, onError }) {
      const { version, charge } = context
      const decoded = api.request.read(body, version)
      const request = dropsRepeats ? withoutRepeatedNames(decoded) : decoded
      const encode = (outcome: HandlerOutcome<Response>): ConnectionReply => {
        if (outcome === NO_REPLY) return EMPTY_CONNECTION_REPLY
        if (outcome === CLOSE_CONNECTION) return CLOSE
        if (errors.length > 0) errors.length = 0
        findErrors(outcome, note)
        if (onError !== undefined) errors.forEach(onError)
        const redirects = errors.some(isWrongBrokerError)
        const bufferBytes = handler.bufferBytes?.(outcome)
        const bytesMax = limits.responseBytesMax + (bufferBytes ?? 0)
        const { denials } = context
        const explained =
          denials === undefined ? outcome : withExplainedDenials(api.response.node, outcome, { version, denials })
        const chunks = encodeResponse(api, version, correlationId, explained, bufferBytes, bytesMax)
        return response(chunks, redirects, handler.onceSent?.(outcome))
      }
      const fail = (error: unknown): ConnectionReply => {
        try {
          return encode(handler.failed(request, report({ log, limits }, api.name, version, error), context))
        } catch (second) {
          report({ log, limits }, api.name, version, second)
          return CLOSE
        }
      }
      const answer = (outcome: HandlerOutcome<Response>): ConnectionReply => {
        try {
          return charge === undefined ? encode(outcome) : encodeWithThrottle(charge, outcome, encode)
        } catch (error) {
          return fail(error)
        }
      }
      try {
        if (needed !== undefined && !allowsOnCluster(authorizer, context, needed)) {
          const refused = ErrorCode.CLUSTER_AUTHORIZATION_FAILED
          return { answer: answer(handler.failed(request, refused, context)), accepted: true }
        }
        const handled = handler.handle(context, request)
        const accepted = handled instanceof AcceptedRequest
        if (!accepted && !(handled instanceof Promise)) {
          return { answer: answer(handled), accepted: true }
        }
        charge?.pause()
        const complete = (outcome: HandlerOutcome<Response>): void => respond(answer(outcome))
        const failed = (error: unknown): void => respond(fail(error))
        if (accepted) handled.onceCompleted(complete, failed)
        else {
          void handled.then((late) => {
            if (!(late instanceof AcceptedRequest)) return complete(late)
            late.onceCompleted(complete, failed)
            return onAccepted?.()
          }, failed)
        }
        return { answer: undefined, accepted }
      } catch (error) {
        return { answer: fail(error), accepted: true }
      }
    },
  }
}

/** Applies quotas: sets the throttle time in the response, and tells the connection how long to stay muted. */
function encodeWithThrottle<Response>(
  charge: RequestQuotaCharge,
  outcome: HandlerOutcome<Response>,
  encode: (outcome: HandlerOutcome<Response>) => ConnectionReply,
): ConnectionReply {
  if (outcome === CLOSE_CONNECTION) return CLOSE
  charge.resume()
  const throttleMs = charge.settle({ hasResponse: outcome !== NO_REPLY })
  if (outcome === NO_REPLY) return { ...EMPTY_CONNECTION_REPLY, throttleMs }
  // Nearly every response has `throttleTimeMs`; the codec ignores it in the others.
  const answer = encode(throttleMs === 0 ? outcome : { ...outcome, throttleTimeMs: throttleMs })
  charge.end()
  return throttleMs === 0 ? answer : { ...answer, throttleMs }
}

/** Logs the failure, and returns the error code for the client. */
function report(
  { log, limits }: Pick<DispatchHooks, 'log' | 'limits'>,
  api: string,
  version: number,
  error: unknown,
): ErrorCode {
  if (error instanceof MessageTooLargeError) {
    limits.log.refused('a request with a very large response', 'chronik.memory.bytes', limits.responseBytesMax, { api })
    return ErrorCode.INVALID_REQUEST
  }
  log.error('a request failed unexpectedly', { api, version, error: stackOfError(error) })
  return ErrorCode.UNKNOWN_SERVER_ERROR
}

function response(
  chunks: readonly Uint8Array[],
  redirects: boolean,
  onSent: (() => void) | undefined,
): ConnectionReply {
  let bytes = 0
  for (const chunk of chunks) bytes += chunk.length
  return { kind: 'response', chunks, bytes, throttleMs: 0, redirects, onSent }
}

/** The interface through which a connection dispatches its requests. */
export type RequestDispatcher = Pick<Dispatcher, 'admit' | 'examine' | 'start'>

export class Dispatcher {
  readonly #byKey: ReadonlyMap<number, ServedApi>
  readonly #apiVersions: ServedApi
  readonly #authorizer: Authorizer
  readonly #limits: RequestCostLimits
  readonly #log: Logger
  readonly #metrics: RequestMetrics | undefined
  readonly #isStale: () => boolean
  /** Successive requests are often for the same caller, which may have hundreds of groups. */
  #lastRelayed: { readonly text: string; readonly requester: Requester } | undefined

  constructor(options: {
    readonly apis: readonly ServedApi[]
    readonly authorizer: Authorizer
    readonly limits: RequestCostLimits
    readonly log: Logger
    readonly metrics: RequestMetrics | undefined
    /** True while this node's metadata may be too old to authorize or answer requests. */
    readonly isStale: () => boolean
  }) {
    this.#isStale = options.isStale
    this.#byKey = new Map(options.apis.map((api) => [api.key, api]))
    assert(this.#byKey.size === options.apis.length, 'an API is served twice')
    const apiVersions = this.#byKey.get(API_VERSIONS_KEY)
    assert(apiVersions !== undefined, 'ApiVersions must be served')
    this.#apiVersions = apiVersions
    this.#authorizer = options.authorizer
    this.#limits = options.limits
    this.#log = options.log
    this.#metrics = options.metrics
  }

  /**
   * Checks a request of size `bytes` before it has fully arrived, and throws ProtocolError if it would be rejected.
   * `head` must hold at least the request's API key and version.
   */
  admit(head: Uint8Array, bytes: number): void {
    this.#find(decodeApiKeyAndVersion(head), bytes)
  }

  /**
   * Like `admit`, but also decodes the part of the body that has arrived, so that garbage is almost always rejected
   * early.
   */
  examine(beginning: Uint8Array, bytes: number): void {
    const reader = new Reader(beginning, bytes).limitAsRequest(this.#limits.elementsMax)
    try {
      const header = readRequestHeader(reader)
      this.#find(header, bytes)?.examine(reader, header.apiVersion)
    } catch (error) {
      if (!(error instanceof MissingBytes)) throw error
    }
  }

  /**
   * Throws ProtocolError if the connection must be closed. `respond` is called only for an asynchronous response. The
   * frame of a Produce request is valid only during this call (connection/frame-pool.ts).
   */
  start(frame: Uint8Array, from: RequestOrigin, respond: (answer: ConnectionReply) => void): DispatchResult {
    const reader = new Reader(frame).limitAsRequest(this.#limits.elementsMax)
    const header = readRequestHeader(reader)
    const { clientId, correlationId } = header
    const api = this.#find(header, frame.length)
    const isStale = this.#isStale()
    if (isStale && !SERVED_WHILE_STALE.has(header.apiKey)) {
      return { answer: CLOSE, accepted: true, counted: undefined, elements: 0 }
    }
    const known = api !== undefined
    const relayed = this.#relayedRequester(header, from)
    const context = {
      // KIP-511: an ApiVersions request of an unknown version gets a version 0 response, whatever its body.
      version: known ? header.apiVersion : 0,
      versionSupported: known,
      clientId,
      principal: (relayed ?? from).principal,
      listener: from.listener,
      clientHost: (relayed ?? from).clientHost,
      via: relayed?.via,
      login: from.login,
      caller: from.caller,
      charge: from.limits?.charge(clientId, header.apiKey === PRODUCE_KEY ? frame.length : 0),
      connectedAtMs: from.connectedAtMs,
      software: from.software,
      onKeyedProduce: from.onKeyedProduce,
      summaries: from.summaries,
      isMisrouted: from.isMisrouted,
      responses: from.responses,
      longPoll: from.longPoll,
      arrivedMs: from.arrivedMs,
      onConnectionClosed: from.onConnectionClosed,
    }
    const served = api ?? this.#apiVersions
    const { arrivedMs } = from
    const counted = this.#metrics?.begin(served.key, { bytes: frame.length, arrivedMs })
    const listening = {
      authorizer: this.#authorizer,
      limits: this.#limits,
      log: this.#log,
      respond,
      onAccepted: from.onAccepted,
      onError: counted?.onError,
    }
    const { answer, accepted } = served.start(context, correlationId, known ? reader : new Reader(NO_BYTES), listening)
    counted?.accepted()
    // Clients prefer an open connection for their next Metadata request, so they would never ask another node.
    const isLast = isStale && header.apiKey === API_KEYS.Metadata.key && answer !== undefined
    return { answer: isLast ? { ...answer, isLast } : answer, accepted, counted, elements: reader.elements }
  }

  /** The caller for whom a node makes the request (law R19 in docs/laws.md). Any other client acts only as itself. */
  #relayedRequester({ onBehalfOf: text }: RequestHeader, { principal }: RequestOrigin): Requester | undefined {
    if (text === undefined || !isNodePrincipal(principal)) return undefined
    if (this.#lastRelayed?.text !== text) this.#lastRelayed = { text, requester: decodeRequester(text) }
    return this.#lastRelayed.requester
  }

  /** Undefined for ApiVersions in a version that is not served. */
  #find(header: Pick<RequestHeader, 'apiKey' | 'apiVersion'>, bytes: number): ServedApi | undefined {
    const api = this.#byKey.get(header.apiKey)
    if (api === undefined) throw new ProtocolError(`API ${header.apiKey} is not served`)
    if (!carriesRecords(api.key) && bytes > NON_PRODUCE_REQUEST_BYTES_MAX) {
      throw new ProtocolError(
        `the ${api.name} request has ${bytes} bytes, but at most ${NON_PRODUCE_REQUEST_BYTES_MAX} are allowed`,
      )
    }
    if (header.apiVersion >= api.minVersion && header.apiVersion <= api.maxVersion) return api
    if (api === this.#apiVersions) return undefined
    throw new ProtocolError(`${api.name} version ${header.apiVersion} is not served`)
  }
}

const NO_BYTES = new Uint8Array(0)
