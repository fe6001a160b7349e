// One named listener: accepts clients within the connection limits, and closes connections that are idle or stalled.

import { assert } from '#foundation/base/assert.ts'
import type { Clock, Timer, Timers } from '#foundation/env/env.ts'
import type { Connection, NetAddress, NetListener, Network } from '#foundation/env/network.ts'
import type { QuietLog } from '#foundation/env/quiet-log.ts'
import type { LoopScheduler } from '#foundation/env/scheduler/loop-scheduler.ts'
import { failedLoginFields } from '#foundation/security/audit.ts'
import { ANONYMOUS, type Principal } from '#foundation/security/identity/principal.ts'
import { CREDENTIAL_REVOKED, isCertificateRevoked, type Revocations } from '#foundation/security/identity/revocation.ts'
import { ClientConnection } from './client-connection.ts'
import { type ClientMemory, CONNECTION_BYTES, type EvictionReason } from './client-memory.ts'
import type { ClientConnectionOptions, ConnectionLimits } from './connection-options.ts'
import type { ValidationThread } from './validation-thread.ts'
import type { Dispatcher } from '../dispatcher.ts'
import type { ListenerEncryption } from '../listener-encryption.ts'
import type { LoginFactory } from '../login/logins.ts'
import type { ClientQuotas } from '../quotas/client-quotas.ts'
import type { ConnectionRateLimiter } from '../quotas/connection-rate-limiter.ts'

/** The longest interval between checks for idle and stalled connections. */
const IDLE_CHECK_MS_MAX = 5_000
/** How long in-flight requests may take to be answered when the listener closes. */
const FINISH_MS_MAX = 1_000
/** The interval while requests wait for memory. */
const CONTENDED_CHECK_MS = 1_000
/** How long a large request may stall while others wait for the request budget. */
const STALL_MS_MAX = 5_000
/** A connection that was active more recently is not replaced by a new one. */
const REPLACEABLE_IDLE_MS_MIN = 10_000

const EVICTION_MESSAGES: Readonly<Record<EvictionReason, string>> = {
  unread_responses: 'a connection was closed: the client did not read its responses while memory was short',
  incomplete_request:
    'a connection was closed: the client stalled in the middle of a request while other requests were waiting',
  idle: 'a connection was closed: it had been idle for longest, and a new connection needed its memory',
}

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
  /** Shares the event loop among the connections, by deciding whose request starts next. */
  readonly scheduler: LoopScheduler
  readonly validationThread: ValidationThread
  readonly dispatcher: Dispatcher
  /** Absent: the listener has no SASL. */
  readonly beginLogin?: LoginFactory | undefined
  /** By user, the time before which that user's credentials are no longer accepted. */
  readonly revocations: () => Revocations
  readonly limits: ConnectionLimits
  readonly memory: ClientMemory
  /** Makes all waiting fetches of the node respond. */
  readonly endLongPolls: () => void
  /** A rate-limited logger, for lines that clients can trigger. */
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
  readonly #evictions = new Map<EvictionReason, number>()
  readonly #connectionBytes: number
  /**
   * The connections that were idle at `atMs`, the longest idle last. Reused, because sorting for each new connection is
   * too slow.
   */
  #replaceable = { atMs: -Infinity, connections: [] as ClientConnection[] }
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
    this.#connectionBytes = CONNECTION_BYTES[options.encryption === undefined ? 'plaintext' : 'tls']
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

  /** Connections closed to free memory. */
  evictions(reason: EvictionReason): number {
    return this.#evictions.get(reason) ?? 0
  }

  /** Binds the port. Connections are accepted from now on, but their requests wait for `serve`. */
  async bind(): Promise<NetAddress> {
    const { network, bind, encryption } = this.#options
    assert(bind !== undefined, 'it has an address')
    if (encryption === undefined) {
      this.#listener = await network.listen(bind, (connection) => this.accept(connection, ANONYMOUS))
      return this.#listener.address
    }
    const onRefused = (client: string, reason: string): void => this.#onHandshakeFailed(client, reason)
    const accept = (connection: Connection): void => this.#acceptEncrypted(connection, encryption)
    this.#listener = await network.listen(bind, accept, { tls: { ...encryption.tls, onRefused } })
    encryption.onListening(this.#listener)
    return this.#listener.address
  }

  #acceptEncrypted(connection: Connection, encryption: ListenerEncryption): void {
    const { beginLogin, revocations } = this.#options
    const refuse = (reason: string, user?: string): void => {
      this.#onHandshakeFailed(connection.remote.host, reason, user)
      connection.destroy()
    }
    const { peerCertificate: shown } = connection
    if (shown === undefined) return this.accept(connection, ANONYMOUS)
    const principal = encryption.principalOf(shown)
    if (principal === undefined) return refuse('no rule of ssl.principal.mapping.rules matches its certificate')
    // With SASL, the certificate does not name the user.
    if (beginLogin !== undefined) return this.accept(connection, principal)
    const isRevoked = (): boolean => isCertificateRevoked(revocations(), principal, shown)
    if (isRevoked()) return refuse(CREDENTIAL_REVOKED, principal.name)
    this.accept(connection, principal, { isRevoked })
  }

  #onHandshakeFailed(client: string, reason: string, user?: string): void {
    this.#handshakesFailed++
    // The OS no longer reports the remote address of a closed connection.
    const from = client === '' ? {} : { client }
    const failed = { host: client, listener: this.name, mechanism: 'TLS', user, reason }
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
  accept(
    connection: Connection,
    principal: Principal,
    { isRevoked, caller }: Pick<ClientConnectionOptions, 'isRevoked' | 'caller'> = {},
  ): void {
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
    if (!this.#makeSpaceFor(host)) return connection.destroy()
    this.#options.memory.countConnection(this.#connectionBytes)
    counts.total++
    counts.byHost.set(host, (counts.byHost.get(host) ?? 0) + 1)
    const client = new ClientConnection({
      ...this.#options,
      connection,
      listener: this.name,
      principal,
      isRevoked,
      caller,
      isEncrypted: this.#options.encryption !== undefined,
      onEvicted: this.#onEvicted,
      onThrottled: (ms) => (this.#throttledMs += ms),
      onAuthenticationFailed: () => this.#loginsRefused++,
      onClosed: (closed) => this.#forget(closed),
    })
    this.#connections.add(client)
    if (!this.#serving) return
    if (rates === undefined) client.serve()
    else rates.serveOrQueue(client)
  }

  /**
   * Closes the longest idle connection if memory is short. Returns false if none is idle. Connections of nodes always
   * fit.
   */
  #makeSpaceFor(host: string): boolean {
    const { memory, bind, quietLog } = this.#options
    if (bind === undefined || memory.fitsConnection) return true
    const replaced = this.#longestIdle()
    replaced?.evict('idle')
    if (replaced !== undefined) return true
    this.#refused++
    const fields = { client: host, listener: this.name, setting: 'chronik.memory.bytes' }
    quietLog.warn('a connection was refused: the memory budget is used up', fields)
    return false
  }

  #longestIdle(): ClientConnection | undefined {
    const nowMs = this.#options.clock.monotonicMs()
    const isIdle = (connection: ClientConnection): boolean =>
      this.#connections.has(connection) && nowMs - (connection.idleSinceMs ?? nowMs) >= REPLACEABLE_IDLE_MS_MIN
    if (nowMs - this.#replaceable.atMs >= CONTENDED_CHECK_MS) {
      const connections = [...this.#connections].filter(isIdle).toSorted((a, b) => b.idleSinceMs! - a.idleSinceMs!)
      this.#replaceable = { atMs: nowMs, connections }
    }
    for (;;) {
      const oldest = this.#replaceable.connections.pop()
      if (oldest === undefined || isIdle(oldest)) return oldest
    }
  }

  readonly #onEvicted = ({ remoteHost }: ClientConnection, reason: EvictionReason): void => {
    this.#evictions.set(reason, this.evictions(reason) + 1)
    const fields = { client: remoteHost, listener: this.name, setting: 'chronik.memory.bytes' }
    this.#options.quietLog.warn(EVICTION_MESSAGES[reason], fields)
  }

  #forget(connection: ClientConnection): void {
    if (!this.#connections.delete(connection)) return
    this.#options.memory.countConnection(-this.#connectionBytes)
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
    const { idleMsMax, timers, memory } = this.#options
    if (this.#closed) return
    const quarterMs = idleMsMax < 0 ? IDLE_CHECK_MS_MAX : Math.ceil(idleMsMax / 4)
    // `budgets.main` limits the bytes of requests, and `decoded` limits the memory of their decoded form.
    const isContended = memory.budgets.main.isContended || memory.decoded.exhausted
    const delayMs = Math.min(isContended ? CONTENDED_CHECK_MS : IDLE_CHECK_MS_MAX, quarterMs)
    this.#watchTimer = timers.after(Math.max(1, delayMs), () => {
      // A fetch may wait for any time, and must not keep its memory from other requests meanwhile.
      if (memory.decoded.exhausted) this.#options.endLongPolls()
      this.#closeIdle()
      this.#scheduleIdleCheck()
    })
  }

  #closeIdle(): void {
    const { idleMsMax, clock, memory } = this.#options
    const nowMs = clock.monotonicMs()
    const stalled: ClientConnection[] = []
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
      if (arrivingSinceMs !== undefined && nowMs - arrivingSinceMs > STALL_MS_MAX) stalled.push(connection)
    }
    // Close them only now, because their reservations pass to connections that were silent only while they were paused.
    if (memory.budgets.main.isContended) for (const connection of stalled) connection.evict('incomplete_request')
  }
}
