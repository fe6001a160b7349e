// The caller's identity during one request, and the cookies that the response must set.

import type { HttpRequest } from '#foundation/env/http.ts'
import { principalText, USER_GROUP_PREFIX } from '#foundation/security/identity/principal.ts'
import type { CallerIdentity, OidcLoginOptions } from '../api/operation.ts'
import type { HttpAuthenticator, IdentifiedCaller } from './callers.ts'

export class RequestIdentity implements CallerIdentity {
  readonly #callers: HttpAuthenticator
  readonly #request: HttpRequest
  readonly #caller: IdentifiedCaller
  #cookies: readonly string[] | undefined

  constructor(callers: HttpAuthenticator, request: HttpRequest, caller: IdentifiedCaller) {
    this.#callers = callers
    this.#request = request
    this.#caller = caller
  }

  /** `by` is how the caller has authenticated, and `ways` are the login methods that the node offers. */
  get who(): CallerIdentity['who'] {
    const { principal, by, expiresMs } = this.#caller
    return {
      principal: principal === undefined ? null : principalText(principal),
      by,
      ways: [...this.#callers.ways],
      ...(principal?.groups && { groups: principal.groups.map((name) => USER_GROUP_PREFIX + name) }),
      ...(expiresMs === undefined ? {} : { expiresMs }),
    }
  }

  /** Whether the caller's authentication is still valid. */
  get holds(): boolean {
    return this.#caller.holds()
  }

  /** Returns a signal that is aborted when the caller disconnects, its authentication ends, or the response is sent. */
  watchExchange(): AbortSignal | undefined {
    return this.#callers.watchExchange(this.#request, this.#caller)
  }

  /** The cookies that the response must set. */
  get cookies(): readonly string[] | undefined {
    return this.#cookies
  }

  async logIn(as: Parameters<CallerIdentity['logIn']>[0]): Promise<void> {
    this.#cookies = await this.#callers.logIn(this.#request, as)
  }

  async beginOidcLogin(options: OidcLoginOptions): Promise<string> {
    const { url, cookies } = await this.#callers.consoleLogin().begin(this.#request, options)
    this.#cookies = cookies
    return url
  }

  async logOut(): Promise<void> {
    this.#cookies = await this.#callers.logOut(this.#request)
  }
}
