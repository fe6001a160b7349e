// The dependencies and limits of a client connection.

import type { Clock, Timers } from '#foundation/env/env.ts'
import type { Connection } from '#foundation/env/network.ts'
import type { QuietLog } from '#foundation/env/quiet-log.ts'
import type { LoopScheduler } from '#foundation/env/scheduler/loop-scheduler.ts'
import type { Principal } from '#foundation/security/identity/principal.ts'
import type { ClientConnection } from './client-connection.ts'
import type { ClientMemory, EvictionReason } from './client-memory.ts'
import type { Dispatcher } from '../dispatcher.ts'
import type { LoginFactory } from '../login/logins.ts'
import type { ClientQuotas } from '../quotas/client-quotas.ts'
import type { ValidationThread } from './validation-thread.ts'
import type { CommandCaller } from '#kafka/controller/command-caller.ts'

export interface ConnectionLimits {
  /** socket.request.max.bytes */
  readonly requestBytesMax: number
  /** In-flight requests, per connection. */
  readonly inFlightRequestsMax: number
  /** Bytes of in-flight requests, per connection. */
  readonly inFlightBytesMax: number
  /** Bytes of responses that wait for an earlier one, per connection. */
  readonly heldBytesMax: number
  /**
   * chronik.produce.coalesce.ms: how long a small produce request may wait for the earlier ones of its connection, so
   * that it can share fsyncs with the next ones.
   */
  readonly coalesceMsMax: number
}

export interface ClientConnectionOptions {
  readonly connection: Connection
  readonly listener: string
  /** If `beginLogin` is set, this applies only until the client has authenticated. */
  readonly principal: Principal
  /** Whether the client certificate that `principal` comes from has been revoked. Absent: there is none. */
  readonly isRevoked?: (() => boolean) | undefined
  /** The HTTP caller for whom this node has opened the connection to itself. */
  readonly caller?: CommandCaller | undefined
  /** Absent: the listener has no SASL. */
  readonly beginLogin?: LoginFactory | undefined
  readonly dispatcher: Dispatcher
  readonly limits: ConnectionLimits
  readonly memory: ClientMemory
  readonly isEncrypted: boolean
  /** Absent: no quotas apply. */
  readonly quotas?: ClientQuotas | undefined
  readonly clock: Clock
  readonly timers: Timers
  /** Shares the event loop among the connections, by deciding whose request starts next. */
  readonly scheduler: LoopScheduler
  readonly validationThread: ValidationThread
  /** A rate-limited logger, for lines that clients can trigger. */
  readonly quietLog: QuietLog
  /** Reports how long a memory limit kept the socket paused. */
  readonly onThrottled: (ms: number) => void
  readonly onAuthenticationFailed: () => void
  /** Called before the connection is closed to free memory. */
  readonly onEvicted: (connection: ClientConnection, reason: EvictionReason) => void
  readonly onClosed: (connection: ClientConnection) => void
}
