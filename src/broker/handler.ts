// What a request handler is. It has two stages: it is *accepted* when its place in the order of things is taken, so that the
// connection may start the next request, and *completed* when its response may be written. Responses leave in request order
// either way.

import type { Requester } from '../security/authorizer.ts'
import type { Login } from './login/login.ts'
import type { RequestCharge } from './quotas/request-charge.ts'

/** The request wants no response (acks=0). */
export const NO_REPLY: unique symbol = Symbol('no reply')
/** The connection is closed instead of answering: how an acks=0 producer learns of an error. */
export const CLOSE_CONNECTION: unique symbol = Symbol('close connection')

export type Outcome<Response> = Response | typeof NO_REPLY | typeof CLOSE_CONNECTION

/** Calls one of the two once, later, in a turn of its own: the connection's next request may begin with it. */
type Completion<Response> = (complete: (outcome: Outcome<Response>) => void, fail: (error: unknown) => void) => void

/** Accepted already, completed later: the next request of the connection may start. */
export class Accepted<Response> {
  readonly onceCompleted: Completion<Response>
  constructor(onceCompleted: Completion<Response>) {
    this.onceCompleted = onceCompleted
  }
}

/**
 * A promise is accepted only when it resolves, as Kafka handles the requests of one connection. It may resolve with `Accepted`, for a
 * request that has to wait before it takes its place.
 */
export type Handled<Response> = Outcome<Response> | Promise<Outcome<Response> | Accepted<Response>> | Accepted<Response>

/** Who asks, and how. */
export interface RequestContext extends Requester {
  /** The version that the answer is written in: that of the request, but for an ApiVersions request of an unknown one. */
  readonly version: number
  /** False only for such an ApiVersions request. */
  readonly versionSupported: boolean
  readonly clientId: string | null
  /** Undefined where the connection takes no login, or none again. */
  readonly login: Login | undefined
  /** What it uses of the client's quotas; undefined where it has none. */
  readonly charge: RequestCharge | undefined
  /** When the connection was accepted, by the monotonic clock. */
  readonly connectedAtMs: number
  /** True if the client has ignored redirects to another node for seconds. */
  readonly isMisrouted: () => boolean
  /** Reports an acknowledged produce request for several partitions, outside a transaction (`produce-coalescer.ts`). */
  readonly onKeyedProduce?: (() => void) | undefined
  /** Calls back once if the connection closes; returns the function that takes the callback off again. */
  onConnectionClosed(callback: () => void): () => void
}
