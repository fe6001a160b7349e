// The contract of request handlers. A request is *completed* once its response can be written, and the connection then
// starts the next one (law R15 in docs/laws.md). A Produce request has an earlier stage: it is *accepted* once its
// batches have their place in the log, so that the next Produce request may start. Responses are always sent in request
// order.

import type { BatchSummaries } from '#foundation/records/validate.ts'
import type { Requester } from '#foundation/security/acls/authorizer.ts'
import type { ClientSoftware } from './client-software.ts'
import type { LongPollSlot } from './connection/long-poll.ts'
import type { ResponseAccount } from './connection/response-memory.ts'
import type { SaslLogin } from './login/login.ts'
import type { RequestQuotaCharge } from './quotas/request-charge.ts'
import type { CommandCaller } from '#kafka/controller/command-caller.ts'

/** The request gets no response (acks=0). */
export const NO_REPLY: unique symbol = Symbol('no reply')
/** Closes the connection instead of responding. This is how an acks=0 producer learns of an error. */
export const CLOSE_CONNECTION: unique symbol = Symbol('close connection')

export type HandlerOutcome<Response> = Response | typeof NO_REPLY | typeof CLOSE_CONNECTION

/**
 * Must call `complete` or `fail` exactly once, and never synchronously, because either may start the connection's next
 * request.
 */
type Completion<Response> = (
  complete: (outcome: HandlerOutcome<Response>) => void,
  fail: (error: unknown) => void,
) => void

/** A Produce request that is accepted and will complete later. */
export class AcceptedRequest<Response> {
  readonly onceCompleted: Completion<Response>
  constructor(onceCompleted: Completion<Response>) {
    this.onceCompleted = onceCompleted
  }
}

/**
 * A handler's result. A promise blocks the connection's next request until it resolves, as in Kafka. It may resolve to
 * `AcceptedRequest` if the request has to wait before it can be accepted.
 */
export type SyncOrAsyncHandlerOutcome<Response> =
  | HandlerOutcome<Response>
  | Promise<HandlerOutcome<Response> | AcceptedRequest<Response>>
  | AcceptedRequest<Response>

/** The client, connection and API version of a request. */
export interface RequestContext extends Requester {
  /** The response version. It equals the request's, except for an ApiVersions request of an unknown version. */
  readonly version: number
  /** False only for an ApiVersions request of an unknown version. */
  readonly versionSupported: boolean
  readonly clientId: string | null
  readonly software?: ClientSoftware | undefined
  /** The SASL state. Undefined if the connection needs no authentication or re-authentication. */
  readonly login: SaslLogin | undefined
  /** For `controller.onBehalfOf`. If a node relays an HTTP request, this is the caller of that request. */
  readonly caller: CommandCaller
  /** Tracks the request's quota usage. Undefined if no quotas apply. */
  readonly charge: RequestQuotaCharge | undefined
  /** When the connection was accepted, by the monotonic clock. */
  readonly connectedAtMs: number
  /** True if the client has ignored redirects to another node for seconds. */
  readonly isMisrouted: () => boolean
  /** Reports an acknowledged produce request for several partitions, outside a transaction (`produce-coalescer.ts`). */
  readonly onKeyedProduce?: (() => void) | undefined
  /** What the validation thread has found out about the request's batches (`early-validation.ts`). */
  readonly summaries?: BatchSummaries | undefined
  /** A handler reserves memory here before it reads records. */
  readonly responses: ResponseAccount
  /** A handler that waits for records or an election registers here. */
  readonly longPoll: Pick<LongPollSlot, 'current'>
  /** Monotonic time at which the request arrived, or the earliest of those that it was queued behind. */
  readonly arrivedMs: number
  /** Calls `callback` once if the connection closes. Returns a function that unregisters it. */
  onConnectionClosed(callback: () => void): () => void
}

/** What the Produce handler needs of a request's context. A request of the node's own HTTP API has no connection. */
export type ProduceContext = Requester &
  Pick<RequestContext, 'version' | 'clientId' | 'charge' | 'onKeyedProduce' | 'summaries'> & {
    /** The batches stay as they are while they wait, unlike a frame, but must be copied to be appended. */
    readonly lendsRecords?: true
  }
