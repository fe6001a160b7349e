// One named listener: accepts clients within the connection limits, and closes connections that are idle or stalled.

import { assert } from '../../base/assert.ts'
import type { Clock, Timer, Timers } from '../../env/env.ts'
import type { Connection, NetAddress, NetListener, Network } from '../../env/network.ts'
import type { QuietLog } from '../../env/quiet-log.ts'
import { failedLoginFields } from '../../security/audit.ts'
import { ANONYMOUS, type Principal } from '../../security/principal.ts'
import { ClientConnection } from './client-connection.ts'
import { ClosedConnectionBacklog } from './closed-connection-backlog.ts'
import type { ConnectionLimits } from './connection-options.ts'
import type { Dispatcher } from '../dispatcher.ts'
import type { ListenerEncryption } from '../listener-encryption.ts'
import type { LoginFactory } from '../login/logins.ts'
import type { ClientQuotas } from '../quotas/client-quotas.ts'
import type { ConnectionRateLimiter } from '../quotas/connection-rate-limiter.ts'
import type { FramePool } from './frame-pool.ts'
import type { RequestBudgets } from './request-budget.ts'

/** The longest interval between checks for idle and stalled connections. */
const IDLE_CHECK_MS_MAX = 5_000
/** How long in-flight requests may take to be answered when the listener closes. */
const FINISH_MS_MAX = 1_000
/** How long a large request may stall while the request budget is exhausted. */
const STALL_MS_MAX = 5_000

/** How long a client may take to authenticate. */
const AUTHENTICATION_MS_MAX = 60_000

export interface ConnectionCounts {
  /** Over all listeners. */
  total: number
  readonly byHost: Map<string, number>
}

export interface ClientListenerOptions {
  readonly name: string
  /** Absent: the listener binds no port, and gets its connections through `accept`. */
  readonly bind?: NetAddress
  /** Absent: the listener has no TLS. */
  readonly encryption?: ListenerEncryption | undefined
  readonly network: Network
  readonly clock: Clock
  readonly timers: Timers
  readonly dispatcher: Dispatcher
  /** Absent: the listener has no SASL. */
  readonly beginLogin?: LoginFactory | undefined
  readonly limits: ConnectionLimits
  readonly budgets: RequestBudgets
  readonly framePool: FramePool
  readonly quietLog: QuietLog
  /** Shared by the listeners of a node. */
  readonly counts: ConnectionCounts
  /** Called for each new connection, because the limits can change at runtime. */
  readonly connectionLimits: () => { readonly connectionsMax: number; readonly connectionsPerHostMax: number }
  /** Absent: no quotas apply. */
  readonly quotas?: ClientQuotas
  /** Absent: the connection creation rate is unlimited. */
  readonly rates?: ConnectionRateLimiter
  /** connections.max.idle.ms; negative: never. */
  readonly idleMsMax: number
}

export class ClientListener {
  readonly name: string
  readonly #options: ClientListenerOptions
  readonly #connections = new Set<ClientConnection>()
  readonly #backlog = new ClosedConnectionBacklog()
  #listener: NetListener | undefined
  #watchTimer: Timer | undefined
  #serving = false
  #closed = false
  #refused = 0
  #handshakesFailed = 0
  #loginsRefused = 0
  #throttledMs = 0
  /** Called when the last connection of a closing listener is gone. */
  #onEmpty: (() => void) | undefined

  constructor(options: ClientListenerOptions) {
    this.name = options.name
    this.#options = options
  }

  get connections(): Iterable<ClientConnection> {
    return this.#connections
  }

  get connectionCount(): number {
    return this.#connections.size
  }

  /** Connections refused because of a connection limit. */
  get refused(): number {
    return this.#refused
  }

  /** Failed TLS handshakes. */
  get handshakesFailed(): number {
    return this.#handshakesFailed
  }

  /** Failed SASL authentications. */
  get loginsRefused(): number {
    return this.#loginsRefused
  }

  /** Total time for which a memory limit paused reading from this listener's connections. */
  get throttledMs(): number {
    return this.#throttledMs
  }

  /** Binds the port. Connections are accepted from now on, but their requests wait for `serve`. */
  async bind(): Promise<NetAddress> {
    const { network, bind, encryption } = this.#options
    assert(bind !== undefined, 'it has an address')
    if (encryption === undefined) {
      this.#listener = await network.listen(bind, (one) => this.accept(one, ANONYMOUS))
      return this.#listener.address
    }
    const onRefused = (client: string, reason: string): void => this.#onHandshakeFailed(client, reason)
    const accept = (connection: Connection): void => {
      const { peerCertificate: shown } = connection
      const principal = shown === undefined ? ANONYMOUS : encryption.principalOf(shown)
      if (principal !== undefined) return this.accept(connection, principal)
      this.#onHandshakeFailed(connection.remote.host, 'no rule of ssl.principal.mapping.rules matches its certificate')
      connection.destroy()
    }
    this.#listener = await network.listen(bind, accept, { tls: { ...encryption.tls, onRefused } })
    encryption.onListening(this.#listener)
    return this.#listener.address
  }

  #onHandshakeFailed(client: string, reason: string): void {
    this.#handshakesFailed++
    // The OS no longer reports the remote address of a closed connection.
    const from = client === '' ? {} : { client }
    const failed = { host: client, listener: this.name, mechanism: 'TLS', reason }
    const message = 'a TLS handshake with a client failed'
    this.#options.quietLog.warn(message, { ...from, ...failedLoginFields(failed) })
  }

  /** Starts processing requests. */
  serve(): void {
    this.#serving = true
    for (const connection of this.#connections) connection.serve()
    this.#scheduleIdleCheck()
  }

  /** Stops accepting, gives in-flight requests a moment to complete, and closes the connections. */
  async close(): Promise<void> {
    this.#closed = true
    this.#watchTimer?.cancel()
    for (const connection of [...this.#connections]) connection.finish()
    await this.#listener?.close()
    if (this.#connections.size === 0) return
    await new Promise<void>((resolve) => {
      const timer = this.#options.timers.after(FINISH_MS_MAX, resolve)
      this.#onEmpty = () => {
        timer.cancel()
        resolve()
      }
    })
    for (const connection of this.#connections) connection.close()
  }

  /** Accepts a connection as `principal`, unless a connection limit is reached. */
  accept(connection: Connection, principal: Principal): void {
    const { counts, connectionLimits, quietLog, rates } = this.#options
    const { connectionsMax, connectionsPerHostMax } = connectionLimits()
    const { host } = connection.remote
    const ofHost = counts.byHost.get(host) ?? 0
    if (this.#closed || counts.total >= connectionsMax || ofHost >= connectionsPerHostMax) {
      if (!this.#closed) {
        this.#refused++
        quietLog.warn('a connection was refused: the connection limit is reached', {
          client: host,
          listener: this.name,
          setting: ofHost >= connectionsPerHostMax ? 'max.connections.per.ip' : 'max.connections',
          connections: counts.total,
          ofThisClient: ofHost,
        })
      }
      connection.destroy()
      return
    }
    if (rates?.admits(connection) === false) return
    counts.total++
    counts.byHost.set(host, ofHost + 1)
    const client = new ClientConnection({
      ...this.#options,
      connection,
      listener: this.name,
      principal,
      backlog: this.#backlog,
      onThrottled: (ms) => (this.#throttledMs += ms),
      onAuthenticationFailed: () => this.#loginsRefused++,
      onClosed: (closed) => this.#forget(closed),
    })
    this.#connections.add(client)
    if (!this.#serving) return
    if (rates === undefined) client.serve()
    else rates.serveOrQueue(client)
  }

  #forget(connection: ClientConnection): void {
    if (!this.#connections.delete(connection)) return
    if (this.#connections.size === 0) this.#onEmpty?.()
    const { counts, rates } = this.#options
    rates?.forget(connection)
    const { remoteHost } = connection
    const left = (counts.byHost.get(remoteHost) ?? 1) - 1
    counts.total--
    if (left === 0) counts.byHost.delete(remoteHost)
    else counts.byHost.set(remoteHost, left)
  }

  #scheduleIdleCheck(): void {
    const { idleMsMax, timers } = this.#options
    if (this.#closed) return
    const quarterMs = idleMsMax < 0 ? IDLE_CHECK_MS_MAX : Math.ceil(idleMsMax / 4)
    this.#watchTimer = timers.after(Math.max(1, Math.min(IDLE_CHECK_MS_MAX, quarterMs)), () => {
      this.#closeIdle()
      this.#scheduleIdleCheck()
    })
  }

  #closeIdle(): void {
    const { idleMsMax, clock, budgets, quietLog } = this.#options
    const nowMs = clock.monotonicMs()
    for (const connection of this.#connections) {
      const idleSinceMs = connection.idleSinceMs
      if (idleMsMax >= 0 && idleSinceMs !== undefined && nowMs - idleSinceMs > idleMsMax) {
        connection.close()
        continue
      }
      const { unauthenticatedSinceMs } = connection.session
      if (unauthenticatedSinceMs !== undefined && nowMs - unauthenticatedSinceMs > AUTHENTICATION_MS_MAX) {
        connection.close()
        continue
      }
      // A stalled request must not hold its reservation while others wait for the budget.
      const arrivingSinceMs = connection.arrivingSinceMs
      if (arrivingSinceMs === undefined) continue
      if (!budgets.main.exhausted && !budgets.main.hugeShareTaken) continue
      if (nowMs - arrivingSinceMs <= STALL_MS_MAX) continue
      quietLog.warn(
        'a connection was closed: the client stalled in the middle of a request while other requests were waiting',
        { client: connection.remoteHost, listener: this.name },
      )
      connection.close()
    }
  }
}
