// The caller's identity during one request, and the session cookie that the response must set.

import type { HttpRequest } from '../../env/http.ts'
import { principalText } from '../../security/principal.ts'
import type { Visit } from '../api/operation.ts'
import type { Callers, KnownCaller } from './callers.ts'

export class CallerVisit implements Visit {
  readonly #callers: Callers
  readonly #request: HttpRequest
  readonly #caller: KnownCaller
  #cookie: string | undefined

  constructor(callers: Callers, request: HttpRequest, caller: KnownCaller) {
    this.#callers = callers
    this.#request = request
    this.#caller = caller
  }

  get who(): Visit['who'] {
    const { principal, by } = this.#caller
    return { principal: principal === undefined ? null : principalText(principal), by, ways: [...this.#callers.ways] }
  }

  get holds(): boolean {
    return this.#caller.holds()
  }

  /** Headers to add to the response. */
  get headers(): Readonly<Record<string, string>> {
    return this.#cookie === undefined ? {} : { 'set-cookie': this.#cookie }
  }

  async logIn(as: Parameters<Visit['logIn']>[0]): Promise<void> {
    this.#cookie = await this.#callers.logIn(this.#request, as)
  }

  logOut(): void {
    this.#cookie = this.#callers.logOut(this.#request)
  }
}
