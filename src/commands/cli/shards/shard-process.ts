// One shard as its supervisor sees it: its process, its last status, and when it may be restarted.

import type { Env, Logger, Timer } from '#foundation/env/env.ts'
import type { ChildExit } from '#foundation/env/node/processes/child-process.ts'
import type { LinkedEvents, LinkedProcess } from '#foundation/env/node/processes/linked-process.ts'
import { backoffMs } from '#foundation/env/retry.ts'
import {
  type MessageFromShard,
  notReady,
  type ShardReadiness,
  type ShardSpec,
  type ShardStatus,
  type MessageToShard,
} from './messages.ts'

export interface ShardSupervisorContext {
  readonly env: Pick<Env, 'timers' | 'log' | 'host'>
  readonly spawn: (index: number, events: LinkedEvents<MessageFromShard>) => LinkedProcess<MessageToShard>
}

export interface ShardEvents {
  onChange(): void
  onMetrics(message: Exclude<MessageFromShard, { kind: 'status' }>): void
}

const BACKOFF = { firstMs: 100, maxMs: 10_000 }
/**
 * A shard counts as unresponsive after this many one-second ticks without a message. Counting ticks avoids false alarms
 * when the whole machine is paused.
 */
const UNRESPONSIVE_TICKS = 5
const HUNG_TICKS = 60
/** After a shard has served for this many ticks, its restart backoff is reset. */
const STABLE_TICKS = 30

export class ShardProcess {
  readonly index: number
  readonly #context: ShardSupervisorContext
  readonly #events: ShardEvents
  readonly #log: Logger
  #process: LinkedProcess<MessageToShard> | undefined
  #spec: ShardSpec | undefined
  #status: ShardStatus = { readiness: notReady('it is waiting for shard 0') }
  #nodeId: number | undefined
  #hasServed = false
  #isRetired = false
  #failure: ShardStatus['failure']
  #starts = 0
  #silentTicks = 0
  #servedTicks = 0
  #exits = 0
  #backoff: Timer | undefined

  constructor(
    context: ShardSupervisorContext,
    shard: { readonly index: number; readonly nodeId: number | undefined },
    events: ShardEvents,
  ) {
    this.index = shard.index
    this.#nodeId = shard.nodeId
    this.#context = context
    this.#events = events
    this.#log = context.env.log.child({ shard: shard.index })
  }

  /** Undefined until the shard has joined the cluster. */
  get nodeId(): number | undefined {
    return this.#nodeId
  }

  get status(): ShardStatus {
    return this.#status
  }

  /** The spec of the running process. Undefined if no process is running. */
  get spec(): ShardSpec | undefined {
    return this.#process && this.#spec
  }

  /** Why the shard's last process failed to start, or exited with an error while stopping. */
  get failure(): ShardStatus['failure'] {
    return this.#failure
  }

  get isDue(): boolean {
    return this.#process === undefined && this.#backoff === undefined && !this.#isRetired
  }

  get isRetired(): boolean {
    return this.#isRetired
  }

  get isUp(): boolean {
    return this.#status.serving !== undefined && this.#silentTicks < UNRESPONSIVE_TICKS
  }

  get restarts(): number {
    return Math.max(0, this.#starts - 1)
  }

  get readiness(): ShardReadiness {
    return this.#silentTicks < UNRESPONSIVE_TICKS ? this.#status.readiness : notReady('it does not respond')
  }

  start(spec: ShardSpec): void {
    this.#starts++
    this.#spec = spec
    this.#failure = undefined
    this.#status = { readiness: notReady('it is starting') }
    this.#process = this.#context.spawn(this.index, {
      onMessage: (message) =>
        message.kind === 'status' ? this.#onStatus(message.status) : this.#events.onMetrics(message),
      onExit: (how) => this.#onExit(how),
    })
    this.#log.info('started a shard', { pid: this.#process.pid ?? null })
    this.send({ kind: 'start', spec })
  }

  send(message: MessageToShard): void {
    this.#process?.send(message)
  }

  /** Stops the shard for good: cleanly if it is serving, and otherwise by killing it. */
  retire(): void {
    if (this.#isRetired) return
    this.#isRetired = true
    this.#backoff?.cancel()
    if (this.isUp) this.send({ kind: 'stop' })
    else this.#process?.kill()
  }

  tick(): void {
    if (this.#process === undefined) return
    if (this.isUp && ++this.#servedTicks >= STABLE_TICKS) this.#exits = 0
    if (++this.#silentTicks !== HUNG_TICKS) return
    this.#log.error('killing a shard that does not respond', { silentSeconds: HUNG_TICKS })
    this.#process.kill()
  }

  #onStatus(status: ShardStatus): void {
    this.#silentTicks = 0
    this.#status = status
    this.#nodeId = status.nodeId ?? this.#nodeId
    this.#hasServed ||= status.serving !== undefined
    // Handle the removal of a shard other than shard 0, which must keep serving HTTP. If the shard was removed while
    // running, stop it. If it was removed before it started, clear its id so that it rejoins as a new node.
    if (status.isRemoved === true && this.index > 0) {
      if (this.#hasServed) this.retire()
      else this.#nodeId = undefined
    }
    this.#events.onChange()
  }

  #onExit({ code, signal, error }: ChildExit): void {
    const { failure, isRemoved = false } = this.#status
    const reason = failure?.message ?? error ?? signal ?? `exit status ${code}`
    const isError = code !== 0 && signal === null && !(isRemoved && this.index > 0)
    this.#failure = isError ? (failure ?? { message: reason, exitCode: 1 }) : undefined
    this.#process = undefined
    this.#silentTicks = 0
    this.#servedTicks = 0
    this.#status = { readiness: notReady('it has exited and will be restarted') }
    const delayMs = backoffMs(BACKOFF, ++this.#exits)
    if (!this.#isRetired) {
      this.#backoff = this.#context.env.timers.after(delayMs, () => {
        this.#backoff = undefined
        this.#events.onChange()
      })
    }
    this.#events.onChange()
    if (!this.#isRetired) this.#log.error('a shard has exited and will be restarted', { reason, delayMs })
  }
}
