// What a node tells the supervisor that started it, so that a unit of systemd may be of Type=notify.
//
// It is ready when it serves: `systemctl restart` ends then. While it waits for other nodes it is called ready after some seconds too,
// since whoever starts one machine after the other would never come to the next.
//
// It lives as long as its event loop turns. A disk that does not answer is no reason to be killed: the node has handed over what it led
// (peers/disk-health.ts), and another process would wait for the same disk. A failed sync ends the process anyway.

import type { Readiness } from '../../admin/cluster-admin.ts'
import type { Clock, Logger, Timer, Timers } from '../../env/env.ts'
import { type Supervisor, takeSupervisor } from '../../env/node/supervisor.ts'

/** A start is to be seen when it is over. */
const STARTING_LOOK_MS = 100
const LOOK_MS = 1_000
/** What others need to take a node back that was restarted, several times over. */
const WAIT_MS_MAX = 10_000
/** However long a start or a stop may take that makes progress: so often it asks for so much more time. */
const ASK_MS = 20_000
const ASKED_MS = 60_000

type Phase = 'starting' | 'running' | 'stopping'

export class LifeSigns {
  readonly #world: { readonly clock: Clock; readonly timers: Timers }
  readonly #supervisor: Supervisor
  #readiness: () => Readiness = () => ({ ready: false, reason: 'starting' })
  #phase: Phase = 'starting'
  #waitsSinceMs: number | undefined
  /** What a stop has to wait for. */
  #stopsAfter: string | undefined
  #status: string | undefined
  #statusAtMs = -Infinity
  #lastBeatMs = -Infinity
  #timer: Timer | undefined

  constructor(world: { readonly clock: Clock; readonly timers: Timers }, supervisor: Supervisor) {
    this.#world = world
    this.#supervisor = supervisor
    this.#look()
  }

  /** From now on this says how the node is. */
  readonly follow = (readiness: () => Readiness): void => {
    this.#readiness = readiness
  }

  stopping(): void {
    if (this.#phase === 'stopping') return
    this.#phase = 'stopping'
    this.#lastBeatMs = -Infinity
    this.#look('STOPPING=1')
  }

  /** The node serves until others can do without it; `reason` is why they can't. */
  readonly stoppingAfter = (reason: string): void => {
    this.#stopsAfter = reason
  }

  close(): void {
    this.#timer?.cancel()
  }

  #look(...news: string[]): void {
    const { clock, timers } = this.#world
    const nowMs = clock.monotonicMs()
    const readiness = this.#readiness()
    if (this.#phase === 'starting' && this.#isStarted(readiness, nowMs)) {
      this.#phase = 'running'
      news.push('READY=1')
    }
    const status = this.#describe(readiness)
    // Nobody reads what a start does for the blink of an eye.
    const isDue = news.length > 0 || nowMs - this.#statusAtMs >= LOOK_MS
    if (isDue && status !== this.#status) {
      this.#status = status
      this.#statusAtMs = nowMs
      news.push(`STATUS=${status}`)
    }
    if (nowMs - this.#lastBeatMs >= this.#beatMs) {
      this.#lastBeatMs = nowMs
      news.push('WATCHDOG=1')
      if (this.#phase !== 'running') news.push(`EXTEND_TIMEOUT_USEC=${ASKED_MS * 1000}`)
    }
    if (news.length > 0) this.#supervisor.tell(...news)
    this.#timer?.cancel()
    const lookMs = this.#phase === 'starting' ? STARTING_LOOK_MS : LOOK_MS
    this.#timer = timers.after(Math.min(lookMs, this.#beatMs / 4), () => this.#look())
  }

  /** Half of what the supervisor bears: one message may be late. */
  get #beatMs(): number {
    const { silenceMsMax = Infinity } = this.#supervisor
    return Math.min(silenceMsMax / 2, this.#phase === 'running' ? Infinity : ASK_MS)
  }

  #isStarted(readiness: Readiness, nowMs: number): boolean {
    if (readiness.ready) return true
    if (readiness.waitsForNodes !== true) this.#waitsSinceMs = undefined
    else this.#waitsSinceMs ??= nowMs
    return this.#waitsSinceMs !== undefined && nowMs - this.#waitsSinceMs >= WAIT_MS_MAX
  }

  #describe(readiness: Readiness): string {
    if (this.#phase === 'stopping') {
      const { ready } = readiness
      return ready && this.#stopsAfter !== undefined
        ? `shutdown is delayed, because the node is still needed: ${this.#stopsAfter}`
        : 'stopping'
    }
    return readiness.ready ? 'serving' : `not ready: ${readiness.reason}`
  }
}

/** Undefined where nobody supervises this process. */
export function lifeSigns(
  environment: Record<string, string | undefined>,
  env: { readonly clock: Clock; readonly timers: Timers; readonly log: Logger },
): LifeSigns | undefined {
  const supervisor = takeSupervisor(environment, env.log)
  return supervisor && new LifeSigns(env, supervisor)
}
