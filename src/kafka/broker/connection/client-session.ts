// The client of a connection as request handlers see it: its principal, its SASL authentication and its quotas.

import { Bag } from '#foundation/base/collections/bag.ts'
import type { Principal } from '#foundation/security/identity/principal.ts'
import { unknownSoftware } from '../client-software.ts'
import type { ConnectionReply, RequestOrigin, RequestDispatcher, DispatchResult } from '../dispatcher.ts'
import type { SaslLogin } from '../login/login.ts'
import type { ClientConnectionOptions } from './connection-options.ts'

export interface ClientSessionCallbacks extends Pick<
  RequestOrigin,
  'onAccepted' | 'responses' | 'longPoll' | 'isMisrouted' | 'onKeyedProduce' | 'summaries'
> {
  readonly onAuthenticationFailed: () => void
}

export class ClientSession {
  readonly #options: ClientConnectionOptions
  readonly #login: SaslLogin | undefined
  readonly #origin: { -readonly [K in keyof RequestOrigin]: RequestOrigin[K] }
  readonly #closeListeners = new Bag<() => void>()
  #dispatcher: RequestDispatcher

  constructor(options: ClientConnectionOptions, hooks: ClientSessionCallbacks) {
    const { listener, principal } = options
    const clientHost = options.connection.remote.host
    const sasl = options.beginLogin?.({
      listener,
      clientHost,
      onDone: (authenticated) => this.#onAuthenticated(authenticated),
      onRefused: hooks.onAuthenticationFailed,
    })
    const connectedAtMs = options.clock.monotonicMs()
    this.#options = options
    this.#login = sasl?.login
    this.#dispatcher = sasl?.gate ?? options.dispatcher
    this.#origin = {
      principal,
      listener,
      clientHost,
      connectedAtMs,
      // ApiVersions fills this in: whether the client is Chronik's own, and recent enough to know deletion protection.
      software: unknownSoftware(),
      arrivedMs: connectedAtMs,
      login: sasl?.login,
      caller: options.caller ?? this.#callerAs(principal),
      limits: sasl === undefined ? options.quotas?.of(principal) : undefined,
      onAccepted: hooks.onAccepted,
      onKeyedProduce: hooks.onKeyedProduce,
      summaries: hooks.summaries,
      isMisrouted: hooks.isMisrouted,
      responses: hooks.responses,
      longPoll: hooks.longPoll,
      onConnectionClosed: (callback) => {
        const placed = this.#closeListeners.add(callback)
        return () => this.#closeListeners.remove(placed)
      },
    }
  }

  /**
   * The dispatcher for the next request. While the client may still have to (re-)authenticate, this is the SASL gate.
   */
  get dispatcher(): Pick<RequestDispatcher, 'admit' | 'examine'> {
    return this.#dispatcher
  }

  /** Also true on a listener without SASL. */
  get isAuthenticated(): boolean {
    return this.#login === undefined || this.#login.isDone
  }

  /** Monotonic time at which the client connected; undefined once it has authenticated. */
  get unauthenticatedSinceMs(): number | undefined {
    return this.isAuthenticated ? undefined : this.#origin.connectedAtMs
  }

  /** The principal, if its credentials are no longer valid. */
  get revoked(): Principal | undefined {
    if (this.#login !== undefined) return this.#login.revoked
    return this.#options.isRevoked?.() === true ? this.#options.principal : undefined
  }

  /** See `Dispatcher.start`. */
  dispatch(frame: Uint8Array, arrivedMs: number, respond: (answer: ConnectionReply) => void): DispatchResult {
    this.#origin.arrivedMs = arrivedMs
    return this.#dispatcher.start(frame, this.#origin, respond)
  }

  /** Tells the in-flight requests that nobody will read their responses. */
  close(): void {
    this.#closeListeners.forEach((callback) => callback())
  }

  #callerAs(principal: Principal): RequestOrigin['caller'] {
    return { principal, holds: () => this.revoked === undefined }
  }

  #onAuthenticated(principal: Principal): void {
    const expires = this.#login?.hasExpiry === true
    if (!expires) this.#dispatcher = this.#options.dispatcher
    this.#origin.principal = principal
    this.#origin.caller = this.#callerAs(principal)
    this.#origin.login = expires ? this.#login : undefined
    this.#origin.limits = this.#options.quotas?.of(principal)
  }
}
