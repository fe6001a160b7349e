// Closes, within a second, the connections of users who were deleted or revoked, or whose password changed. To revoke a
// user is to invalidate the credentials that were issued to that user until then.

import type { Env, Timer } from '#foundation/env/env.ts'
import { principalText } from '#foundation/security/identity/principal.ts'
import type { ClientConnection } from '../connection/client-connection.ts'
import type { ClientListener } from '../connection/client-listener.ts'
import type { RequestDeadlineTimer } from '../deadlines.ts'

/** The delay before scanning the connections, so that a burst of changes costs one scan. */
const SCAN_DELAY_MS = 100
/** How long in-flight requests get to complete. */
const FINISH_MS_MAX = 500
const NAMES_LOGGED_MAX = 10

export class RevokedSessionCloser {
  readonly #env: Pick<Env, 'timers' | 'log'>
  readonly #listeners: readonly ClientListener[]
  readonly #longPolls: RequestDeadlineTimer
  #scanTimer: Timer | undefined
  #closed = false

  constructor(env: Pick<Env, 'timers' | 'log'>, listeners: readonly ClientListener[], longPolls: RequestDeadlineTimer) {
    this.#env = env
    this.#listeners = listeners
    this.#longPolls = longPolls
  }

  usersChanged(): void {
    if (this.#closed) return
    this.#scanTimer ??= this.#env.timers.after(SCAN_DELAY_MS, () => {
      this.#scanTimer = undefined
      this.#closeRevoked()
    })
  }

  close(): void {
    this.#closed = true
    this.#scanTimer?.cancel()
  }

  #closeRevoked(): void {
    const ended: ClientConnection[] = []
    const names = new Set<string>()
    for (const { connections } of this.#listeners) {
      for (const connection of connections) {
        const { revoked } = connection.session
        if (revoked === undefined) continue
        ended.push(connection)
        if (names.size < NAMES_LOGGED_MAX) names.add(principalText(revoked))
      }
    }
    if (ended.length === 0) return
    this.#env.log.info('closing connections whose users were deleted, were revoked or have new passwords', {
      event: 'access',
      principals: [...names].join(),
      connections: ended.length,
    })
    for (const connection of ended) connection.finish()
    // End long polls now, so that the in-flight requests of these connections can complete before they are closed.
    this.#longPolls.expire()
    this.#env.timers.after(FINISH_MS_MAX, () => {
      for (const connection of ended) connection.close()
    })
  }
}
