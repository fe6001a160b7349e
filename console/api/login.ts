// The login state of the console. Users have different permissions, so the page reloads when the user changes.

import { CONTINUE_LOGIN_PARAMETER } from '#node/admin/api-path.ts'
import { Observable } from '../live/observable.ts'
import { ApiError, type Api } from './client.ts'
import type { ConsoleSession } from './types.ts'

/** Set by a logout, so that the provider's own session doesn't let the next person in as the same user. */
const LOGGED_OUT_KEY = 'chronik.loggedOut'
const RETRY_MS = 2000

export class Login {
  /** The current session. Undefined until the node has reported it. */
  readonly who = new Observable<ConsoleSession | undefined>(undefined)
  readonly #api: Api
  /** The principal whose data the page shows. */
  #shown: string | undefined

  constructor(api: Api) {
    this.#api = api
  }

  /** Loads the session however long the node takes. A refusal is ignored, because the next request shows it too. */
  async awaitSession(): Promise<void> {
    for (;;) {
      try {
        return await this.#loadSession()
      } catch (error) {
        if (!(error instanceof ApiError)) throw error
        if (!error.isOutage) return undefined
      }
      await new Promise((resolve) => setTimeout(resolve, RETRY_MS))
    }
  }

  /** Throws `ApiError`. */
  async #loadSession(): Promise<void> {
    try {
      const who = await this.#api.get('/session', {})
      this.who.set(who)
      if (who.by === 'session') localStorage.removeItem(LOGGED_OUT_KEY)
      this.#shown ??= who.principal ?? undefined
      this.#api.locked.set(who.principal === null)
    } catch (error) {
      if (!(error instanceof ApiError && error.status === 401 && this.#api.hasToken)) throw error
      this.#api.forgetToken()
      await this.#loadSession()
    }
  }

  /** Throws `ApiError` if the login fails. */
  async logIn(user: string, password: string): Promise<void> {
    this.#api.forgetToken()
    await this.#api.send('POST', '/session', { user, password })
    if (this.#shown !== undefined && this.#shown !== `User:${user}`) location.reload()
    else await this.#loadSession()
  }

  /** Leaves the page for the identity provider, which sends the browser back to the same view. Throws `ApiError`. */
  async logInWithProvider(): Promise<void> {
    this.#api.forgetToken()
    const reauthenticate = localStorage.getItem(LOGGED_OUT_KEY) !== null
    const { url } = await this.#api.send('POST', '/session/oidc', { returnTo: `/${location.hash}`, reauthenticate })
    location.assign(url)
  }

  async logOut(): Promise<void> {
    this.#api.forgetToken()
    await this.#api.send('DELETE', '/session', {})
    localStorage.setItem(LOGGED_OUT_KEY, '1')
    location.reload()
  }

  async useToken(token: string): Promise<void> {
    this.#api.useToken(token)
    await this.#loadSession()
  }
}

/**
 * Whether the user chose single sign-on at another address of the console, and was sent here. Removes that mark from
 * the URL.
 */
export function takeContinuedLogin(): boolean {
  if (!new URLSearchParams(location.search).has(CONTINUE_LOGIN_PARAMETER)) return false
  history.replaceState(null, '', `${location.pathname}${location.hash}`)
  return true
}

/** The display name of the user: `User:alice` is shown as `alice`. */
export function userDisplayName({ principal, by }: ConsoleSession): string {
  if (by === 'token') return 'Authenticated by token'
  return principal === null || by === 'nothing' ? 'Not logged in' : principal.replace(/^User:/, '')
}
