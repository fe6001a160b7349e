// The caller's identity during one request, and the session cookie that the response must set.

import type { HttpRequest } from '../../env/http.ts'
import { principalText } from '../../security/principal.ts'
import type { CallerIdentity } from '../api/operation.ts'
import type { HttpAuthenticator, IdentifiedCaller } from './callers.ts'

export class RequestIdentity implements CallerIdentity {
  readonly #callers: HttpAuthenticator
  readonly #request: HttpRequest
  readonly #caller: IdentifiedCaller
  #cookie: string | undefined

  constructor(callers: HttpAuthenticator, request: HttpRequest, caller: IdentifiedCaller) {
    this.#callers = callers
    this.#request = request
    this.#caller = caller
  }

  get who(): CallerIdentity['who'] {
    const { principal, by } = this.#caller
    return { principal: principal === undefined ? null : principalText(principal), by, ways: [...this.#callers.ways] }
  }

  get holds(): boolean {
    return this.#caller.holds()
  }

  watchExchange(): AbortSignal | undefined {
    return this.#request.watchExchange?.()
  }

  /** Headers to add to the response. */
  get headers(): Readonly<Record<string, string>> {
    return this.#cookie === undefined ? {} : { 'set-cookie': this.#cookie }
  }

  async logIn(as: Parameters<CallerIdentity['logIn']>[0]): Promise<void> {
    this.#cookie = await this.#callers.logIn(this.#request, as)
  }

  logOut(): void {
    this.#cookie = this.#callers.logOut(this.#request)
  }
}
