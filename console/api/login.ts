// The login state of the console. Users have different permissions, so the page reloads when the user changes.

import { Observable } from '../live/observable.ts'
import { ApiError, type Api } from './client.ts'
import type { ConsoleSession } from './types.ts'

export class Login {
  /** The current session. Undefined until the node has reported it. */
  readonly who = new Observable<ConsoleSession | undefined>(undefined)
  readonly #api: Api
  /** The principal whose data the page shows. */
  #shown: string | undefined

  constructor(api: Api) {
    this.#api = api
  }

  /** Loads the current session. Ignores a node that does not respond, because the next API request will show the error. */
  async loadSession(): Promise<void> {
    try {
      const who = await this.#api.get('/session', {}, AbortSignal.timeout(2000))
      this.who.set(who)
      this.#shown ??= who.principal ?? undefined
      this.#api.locked.set(who.principal === null)
    } catch (error) {
      if (error instanceof ApiError && error.status === 401 && this.#api.hasToken) {
        this.#api.forgetToken()
        return this.loadSession()
      }
      if (!(error instanceof ApiError) && !(error instanceof DOMException)) throw error
    }
  }

  /** Throws `ApiError` if the login fails. */
  async logIn(user: string, password: string): Promise<void> {
    this.#api.forgetToken()
    await this.#api.send('POST', '/session', { user, password })
    if (this.#shown !== undefined && this.#shown !== `User:${user}`) location.reload()
    else await this.loadSession()
  }

  async logOut(): Promise<void> {
    await this.#api.send('DELETE', '/session', {})
    location.reload()
  }

  async useToken(token: string): Promise<void> {
    this.#api.useToken(token)
    await this.loadSession()
  }
}

/** The display name of the user: `User:alice` is shown as `alice`. */
export function userDisplayName({ principal, by }: ConsoleSession): string {
  if (by === 'token') return 'Authenticated by token'
  return principal === null || by === 'nothing' ? 'Not logged in' : principal.replace(/^User:/, '')
}
