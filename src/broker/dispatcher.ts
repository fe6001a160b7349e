// From a request's frame to its answer: header, table of served APIs, decode, handle, encode. The table is closed: a key or a
// version that is not in it ends the connection, but for ApiVersions, whose answer tells the client what it may send.

import { assert } from '../base/assert.ts'
import { stackOfError } from '../base/error-text.ts'
import type { Logger } from '../env/env.ts'
import { API_VERSIONS_KEY, carriesRecords, PRODUCE_KEY } from '../protocol/api-keys.ts'
import { ErrorCode } from '../protocol/error-codes.ts'
import { errorFinder } from '../protocol/error-fields.ts'
import { MissingBytes, ProtocolError } from '../protocol/errors.ts'
import { decodeRequestHead, readRequestHeader, type RequestHeader } from '../protocol/headers.ts'
import type { MessageFormat } from '../protocol/message.ts'
import { Reader } from '../protocol/reader.ts'
import { encodeResponse } from '../protocol/requests.ts'
import { allowsOnCluster, type Authorizer } from '../security/authorizer.ts'
import type { Needs } from '../security/rights.ts'
import { Accepted, CLOSE_CONNECTION, NO_REPLY, type Handled, type Outcome, type RequestContext } from './handler.ts'
import type { LimitsOfUser } from './quotas/client-quotas.ts'
import type { RequestCharge } from './quotas/request-charge.ts'
import type { CountedRequest, RequestMetrics } from './request-metrics.ts'
import { isRedirect } from './connection/misrouted-client.ts'

/** What the connection does in the request's turn. */
export interface Answer {
  readonly kind: 'response' | 'none' | 'close'
  readonly chunks: readonly Uint8Array[]
  readonly bytes: number
  /** How long the client is not heard after it, since it has used up a quota. */
  readonly throttleMs: number
  /** Another node has what was asked for, or some of it. */
  readonly redirects?: boolean
  /** To be called once the chunks have left; perhaps never. */
  readonly onSent?: (() => void) | undefined
}

export interface Handling {
  /** Undefined: `respond` is called with it later. */
  readonly answer: Answer | undefined
  /** The next request of the connection may start although this one is not answered. */
  readonly accepted: boolean
}

export interface Started extends Handling {
  /** Undefined where nothing is counted. */
  readonly counted: CountedRequest | undefined
}

interface Listening {
  readonly authorizer: Authorizer
  readonly log: Logger
  readonly respond: (answer: Answer) => void
  readonly onAccepted?: (() => void) | undefined
  /** Told each error in the response. */
  readonly onError: ((code: number) => void) | undefined
}

export interface ApiHandler<Request, Response> {
  /** What clients should know of it, beyond what Kafka says: where it parts from Kafka above all. For docs/reference/compatibility.md. */
  readonly notes: string
  handle(context: RequestContext, request: Request): Handled<Response>
  /** The answer to `request` where handling it failed as a whole. */
  failed(request: Request, error: ErrorCode, context: RequestContext): Response
  /** What is to be called once the response has left, so that nobody reads its memory any more; perhaps never. */
  onceSent?(response: Response): (() => void) | undefined
  /** An estimate of the buffer that the response needs to be encoded in one piece. */
  bufferBytes?(response: Response): number | undefined
}

/** One row of the table, with its types closed over. */
export interface ServedApi {
  readonly key: number
  readonly name: string
  readonly notes: string
  /** Requests below are refused. */
  readonly minVersion: number
  readonly maxVersion: number
  /** As ApiVersions says; below `minVersion` where clients expect to see it. */
  readonly advertisedMinVersion: number
  /** What the requester must be allowed to do. */
  readonly needs: Needs
  /** As `Message.read` of a request of which only the beginning is here. */
  examine(beginning: Reader, version: number): void
  /** `body`: stands behind the request's header. */
  start(context: RequestContext, correlationId: number, body: Reader, listening: Listening): Handling
}

/** What a connection says of itself with each request. */
export interface RequestOrigin extends Pick<
  RequestContext,
  | 'principal'
  | 'listener'
  | 'clientHost'
  | 'connectedAtMs'
  | 'login'
  | 'isMisrouted'
  | 'onKeyedProduce'
  | 'onConnectionClosed'
> {
  /** Called when a request that was not accepted at its start is accepted, ahead of its answer. */
  readonly onAccepted?: (() => void) | undefined
  /** When the request was here, by the monotonic clock. */
  readonly arrivedMs: number
  /** Undefined: it is held to no quotas. */
  readonly limits: LimitsOfUser | undefined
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
 * Only Produce and WriteLinked carry records. The largest of the others name every partition of the cluster (50,000 by default, topic
 * names of up to 249 bytes): a few MB. Decoding makes objects of them, many times their size, so they are bounded here,
 * whatever `socket.request.max.bytes` allows.
 */
const REQUEST_BYTES_MAX_BUT_PRODUCE = 8 * 1024 * 1024

export const NO_ANSWER: Answer = { kind: 'none', chunks: [], bytes: 0, throttleMs: 0 }
const CLOSE: Answer = { ...NO_ANSWER, kind: 'close' }

export function served<Request, Response>(
  api: ApiSchemas<Request, Response>,
  handler: ApiHandler<Request, Response>,
  needs: Needs,
  { minVersion = api.minVersion }: { readonly minVersion?: number } = {},
): ServedApi {
  const needed = typeof needs === 'object' && 'request' in needs ? needs.request : undefined
  const findErrors = errorFinder(api.response.node)
  // Of one response at a time: a function for each would cost more than the looking.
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
    start(context, correlationId, body, { authorizer, log, respond, onAccepted, onError }) {
      const { version, charge } = context
      const request = api.request.read(body, version)
      const encode = (outcome: Outcome<Response>): Answer => {
        if (outcome === NO_REPLY) return NO_ANSWER
        if (outcome === CLOSE_CONNECTION) return CLOSE
        if (errors.length > 0) errors.length = 0
        findErrors(outcome, note)
        if (onError !== undefined) errors.forEach(onError)
        const redirects = errors.some(isRedirect)
        const chunks = encodeResponse(api, version, correlationId, outcome, handler.bufferBytes?.(outcome))
        return response(chunks, redirects, handler.onceSent?.(outcome))
      }
      const fail = (error: unknown): Answer => {
        report(log, api.name, version, error)
        try {
          return encode(handler.failed(request, ErrorCode.UNKNOWN_SERVER_ERROR, context))
        } catch (second) {
          report(log, api.name, version, second)
          return CLOSE
        }
      }
      const answer = (outcome: Outcome<Response>): Answer => {
        try {
          return charge === undefined ? encode(outcome) : charged(charge, outcome, encode)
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
        const accepted = handled instanceof Accepted
        if (!accepted && !(handled instanceof Promise)) {
          return { answer: answer(handled), accepted: true }
        }
        charge?.pause()
        const complete = (outcome: Outcome<Response>): void => respond(answer(outcome))
        const failed = (error: unknown): void => respond(fail(error))
        if (accepted) handled.onceCompleted(complete, failed)
        else {
          void handled.then((late) => {
            if (!(late instanceof Accepted)) return complete(late)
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

/** Tells the client how long to wait, and the connection for how long not to read. */
function charged<Response>(
  charge: RequestCharge,
  outcome: Outcome<Response>,
  encode: (outcome: Outcome<Response>) => Answer,
): Answer {
  if (outcome === CLOSE_CONNECTION) return CLOSE
  charge.resume()
  const throttleMs = charge.settle({ hasResponse: outcome !== NO_REPLY })
  if (outcome === NO_REPLY) return { ...NO_ANSWER, throttleMs }
  // Nearly every response has the field; where one has none, the codec leaves it out.
  const answer = encode(throttleMs === 0 ? outcome : { ...outcome, throttleTimeMs: throttleMs })
  charge.end()
  return throttleMs === 0 ? answer : { ...answer, throttleMs }
}

function report(log: Logger, api: string, version: number, error: unknown): void {
  log.error('a request failed unexpectedly', { api, version, error: stackOfError(error) })
}

function response(chunks: readonly Uint8Array[], redirects: boolean, onSent: (() => void) | undefined): Answer {
  let bytes = 0
  for (const chunk of chunks) bytes += chunk.length
  return { kind: 'response', chunks, bytes, throttleMs: 0, redirects, onSent }
}

/** What a connection gives its requests to. */
export type RequestTaker = Pick<Dispatcher, 'admit' | 'examine' | 'start'>

export class Dispatcher {
  readonly #byKey: ReadonlyMap<number, ServedApi>
  readonly #apiVersions: ServedApi
  readonly #authorizer: Authorizer
  readonly #log: Logger
  readonly #metrics: RequestMetrics | undefined

  constructor(options: {
    readonly apis: readonly ServedApi[]
    readonly authorizer: Authorizer
    readonly log: Logger
    readonly metrics: RequestMetrics | undefined
  }) {
    this.#byKey = new Map(options.apis.map((api) => [api.key, api]))
    assert(this.#byKey.size === options.apis.length, 'an API is served twice')
    const apiVersions = this.#byKey.get(API_VERSIONS_KEY)
    assert(apiVersions !== undefined, 'ApiVersions must be served')
    this.#apiVersions = apiVersions
    this.#authorizer = options.authorizer
    this.#log = options.log
    this.#metrics = options.metrics
  }

  /**
   * Throws ProtocolError where a request of `bytes` that begins so would be refused, before the rest of it is here.
   * `head`: its first REQUEST_HEAD_BYTES, or more.
   */
  admit(head: Uint8Array, bytes: number): void {
    this.#find(decodeRequestHead(head), bytes)
  }

  /** As `admit`, by more of its beginning: random bytes are hardly ever that of a request. */
  examine(beginning: Uint8Array, bytes: number): void {
    const reader = new Reader(beginning, bytes)
    try {
      const header = readRequestHeader(reader)
      this.#find(header, bytes)?.examine(reader, header.apiVersion)
    } catch (error) {
      if (!(error instanceof MissingBytes)) throw error
    }
  }

  /** Throws ProtocolError where the connection is to be closed. `respond`: for an answer that is not there at once. */
  start(frame: Uint8Array, from: RequestOrigin, respond: (answer: Answer) => void): Started {
    const reader = new Reader(frame)
    const header = readRequestHeader(reader)
    const { clientId, correlationId } = header
    const api = this.#find(header, frame.length)
    const known = api !== undefined
    const context = {
      // KIP-511: an ApiVersions request of an unknown version is answered in version 0, whatever it carries.
      version: known ? header.apiVersion : 0,
      versionSupported: known,
      clientId,
      principal: from.principal,
      listener: from.listener,
      clientHost: from.clientHost,
      login: from.login,
      charge: from.limits?.charge(clientId, header.apiKey === PRODUCE_KEY ? frame.length : 0),
      connectedAtMs: from.connectedAtMs,
      onKeyedProduce: from.onKeyedProduce,
      isMisrouted: from.isMisrouted,
      onConnectionClosed: from.onConnectionClosed,
    }
    const served = api ?? this.#apiVersions
    const { arrivedMs } = from
    const counted = this.#metrics?.begin(served.key, { bytes: frame.length, arrivedMs })
    const listening = {
      authorizer: this.#authorizer,
      log: this.#log,
      respond,
      onAccepted: from.onAccepted,
      onError: counted?.onError,
    }
    const { answer, accepted } = served.start(context, correlationId, known ? reader : new Reader(NO_BYTES), listening)
    counted?.accepted()
    return { answer, accepted, counted }
  }

  /** Undefined for ApiVersions in a version that is not served. */
  #find(header: Pick<RequestHeader, 'apiKey' | 'apiVersion'>, bytes: number): ServedApi | undefined {
    const api = this.#byKey.get(header.apiKey)
    if (api === undefined) throw new ProtocolError(`API ${header.apiKey} is not served`)
    if (!carriesRecords(api.key) && bytes > REQUEST_BYTES_MAX_BUT_PRODUCE) {
      throw new ProtocolError(
        `the ${api.name} request has ${bytes} bytes, but at most ${REQUEST_BYTES_MAX_BUT_PRODUCE} are allowed`,
      )
    }
    if (header.apiVersion >= api.minVersion && header.apiVersion <= api.maxVersion) return api
    if (api === this.#apiVersions) return undefined
    throw new ProtocolError(`${api.name} version ${header.apiVersion} is not served`)
  }
}

const NO_BYTES = new Uint8Array(0)
