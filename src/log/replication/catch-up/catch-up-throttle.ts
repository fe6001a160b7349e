// Limits what a node sends to replicas that are catching up. These limits apply to each append:
//
// - a send window of unacknowledged bytes per receiving node, which shrinks while producers write, because their
//   records share the connection and the receiver's disk, and grows with the receiver's distance;
// - `chronik.reassignment.max.bytes.per.second` and `leader.replication.throttled.rate` of this node;
// - `follower.replication.throttled.rate` of the receiving node. Several leaders push to it, so it hands out credit by
//   RPC.
//
// Groups that have to wait are served in FIFO order, one append each, so a small partition is not starved by a large
// one.

import type { LogId, NodeId } from '#foundation/base/brand.ts'
import { defineRpc } from '#log/peers/define-rpc.ts'
import { binaryBody } from '#log/peers/rpc-bodies.ts'
import { CallError, type RpcTransport } from '#log/peers/rpc.ts'
import type { Clock, Timer, Timers } from '#foundation/env/env.ts'
import type { PeerDistances } from '../peer-distances.ts'
import type { SendWindowExtension } from '../send-window-extension.ts'
import { ByteRateLimiter } from './byte-rate-limiter.ts'

const IDLE = { windowBytes: 16 << 20, appendBytes: 1 << 20 }
const BUSY = { windowBytes: 1 << 20, appendBytes: 256 << 10 }
/** The node counts as busy for this long after a producer's write was seen. */
const BUSY_MS = 200
/**
 * It counts as busy for this many round trips more, because a producer that waits for a distant commit writes nothing
 * meanwhile.
 */
const BUSY_ROUND_TRIPS = 4
const POLL_MS = 10
const CREDIT_BYTES_MAX = 8 << 20
/** Unused credit expires after this long, so that a lowered rate takes effect quickly. */
const CREDIT_LIFETIME_MS = 200
const CREDIT_TIMEOUT_MS = 1_000

const byteCount = binaryBody(
  (reader) => reader.uint32(),
  (writer, bytes) => writer.uint32(bytes),
)

/**
 * Asks a throttled follower's node how many bytes may be sent to it. The request reports the bytes sent beyond the last
 * grant. The response is the new grant, or 0 to retry later.
 */
export const CATCH_UP_CREDIT_RPC = defineRpc({ name: 'CATCH_UP_CREDIT', request: byteCount, response: byteCount })

/**
 * Which rate limits apply to a replica. `leader` and `follower` follow Kafka's `leader.` and
 * `follower.replication.throttled.replicas`.
 */
export interface ApplicableThrottles {
  readonly leader: boolean
  readonly follower: boolean
  /** True for a learner, to which the reassignment rate applies. */
  readonly reassignment?: boolean
}

export const UNTHROTTLED: ApplicableThrottles = { leader: false, follower: false }

export interface ThrottleConfig {
  /** In bytes per second. */
  rate(side: keyof ApplicableThrottles): number
  sidesOf(log: LogId, follower: NodeId): ApplicableThrottles
}

/** Permission from the throttle to send one append. */
export interface CatchUpPermit {
  readonly maxBytes: number
  /** Reports the bytes actually sent. A single batch may exceed `maxBytes`. */
  sent(bytes: number): void
  /** Call this when the append was acknowledged, lost or never sent. Idempotent. */
  release(): void
}

export interface CatchUpThrottleOptions {
  readonly env: { readonly clock: Clock; readonly timers: Timers }
  readonly calls: RpcTransport
  readonly distances: PeerDistances
  readonly failed: (what: string, error: unknown) => void
}

type Waiter = () => void

interface Turn {
  readonly waiter: Waiter
  outcome: 'unused' | 'granted' | 'refused'
}

interface Receiver {
  readonly nodeId: NodeId
  inFlightBytes: number
  /** The bytes by which the send window grows for a distant receiver: the bandwidth-delay product. */
  readonly extension: SendWindowExtension
  /** The bytes that the receiver still allows. Negative if more was sent, which the next credit request reports. */
  creditBytes: number
  creditUntilMs: number
  isAskingForCredit: boolean
  readonly waiters: Set<Waiter>
}

export class CatchUpThrottle {
  config: ThrottleConfig = { rate: () => Number.MAX_SAFE_INTEGER, sidesOf: () => UNTHROTTLED }
  /** Set on every append of a producer. The throttle clears it when it checks whether the node is busy. */
  hasProduced = false
  readonly #options: CatchUpThrottleOptions
  readonly #outgoing: ByteRateLimiter
  readonly #toLearners: ByteRateLimiter
  readonly #incoming: ByteRateLimiter
  readonly #receivers = new Map<NodeId, Receiver>()
  /** The waiter whose `retry` callback is running. Its first `acquire` call bypasses the queue. */
  #turn: Turn | undefined
  #busyUntilMs = -Infinity
  #sentBytes = 0
  #polling: Timer | undefined
  #serving: Timer | undefined
  #closed = false

  constructor(options: CatchUpThrottleOptions) {
    this.#options = options
    this.#outgoing = new ByteRateLimiter(options.env.clock, () => this.config.rate('leader'))
    this.#toLearners = new ByteRateLimiter(options.env.clock, () => this.config.rate('reassignment'))
    this.#incoming = new ByteRateLimiter(options.env.clock, () => this.config.rate('follower'))
    CATCH_UP_CREDIT_RPC.serve(options.calls, (overdraft, from) => {
      this.#incoming.charge(overdraft)
      // A leader asks at most once per round trip, so the credit must last that long.
      const credit = Math.min(this.#incoming.available(options.distances.msTo(from)), CREDIT_BYTES_MAX)
      this.#incoming.charge(credit)
      return credit
    })
  }

  /** The bytes sent through this throttle since the process started. */
  get sentBytes(): number {
    return this.#sentBytes
  }

  /**
   * Returns a permit to send. If there is none, returns undefined and calls `retry` later, when the caller may try
   * again. Pass the same `retry` function each time, because it identifies the caller in the queue.
   */
  acquire(to: NodeId, sides: ApplicableThrottles, retry: Waiter): CatchUpPermit | undefined {
    const receiver = this.#receiver(to)
    const turn = this.#turn?.waiter === retry ? this.#turn : undefined
    const isFirst = turn === undefined ? receiver.waiters.size === 0 : turn.outcome === 'unused'
    const permit = isFirst ? this.#permit(receiver, sides) : undefined
    if (turn?.outcome === 'unused') turn.outcome = permit === undefined ? 'refused' : 'granted'
    if (permit === undefined) {
      receiver.waiters.add(retry)
      this.#poll()
    } else {
      receiver.waiters.delete(retry)
    }
    return permit
  }

  close(): void {
    this.#closed = true
    this.#polling?.cancel()
    this.#serving?.cancel()
  }

  #permit(receiver: Receiver, sides: ApplicableThrottles): CatchUpPermit | undefined {
    const { windowBytes, appendBytes } = this.#limits()
    if (receiver.inFlightBytes >= windowBytes + receiver.extension.bytes) return undefined
    let maxBytes = appendBytes
    if (sides.follower) {
      const hasLapsed = this.#options.env.clock.monotonicMs() > receiver.creditUntilMs
      if (hasLapsed) receiver.creditBytes = Math.min(0, receiver.creditBytes)
      if (receiver.creditBytes <= 0) {
        this.#askForCredit(receiver)
        return undefined
      }
      maxBytes = Math.min(maxBytes, receiver.creditBytes)
    }
    const limiters = this.#limitersOf(sides)
    for (const limiter of limiters) maxBytes = Math.min(maxBytes, limiter.available())
    if (maxBytes === 0) return undefined
    for (const limiter of limiters) limiter.charge(maxBytes)
    if (sides.follower) receiver.creditBytes -= maxBytes
    receiver.inFlightBytes += maxBytes
    return this.#track(receiver, sides, maxBytes)
  }

  #track(receiver: Receiver, sides: ApplicableThrottles, maxBytes: number): CatchUpPermit {
    let held = maxBytes
    let state: 'granted' | 'sent' | 'released' = 'granted'
    const settle = (bytes: number): void => {
      for (const limiter of this.#limitersOf(sides)) limiter.charge(bytes - held)
      if (sides.follower) receiver.creditBytes -= bytes - held
      receiver.inFlightBytes += bytes - held
      this.#sentBytes += bytes
      held = bytes
    }
    return {
      maxBytes,
      sent: (bytes) => {
        settle(bytes)
        state = 'sent'
        if (bytes < maxBytes && receiver.waiters.size > 0) this.#serveSoon()
      },
      release: () => {
        if (state === 'released') return
        if (state === 'granted') settle(0)
        state = 'released'
        receiver.inFlightBytes -= held
        receiver.extension.acknowledged(held)
        if (held > 0 && receiver.waiters.size > 0) this.#serveSoon()
      },
    }
  }

  #limitersOf({ leader, reassignment = false }: ApplicableThrottles): readonly ByteRateLimiter[] {
    return [...(leader ? [this.#outgoing] : []), ...(reassignment ? [this.#toLearners] : [])]
  }

  #limits(): typeof IDLE {
    const nowMs = this.#options.env.clock.monotonicMs()
    if (this.hasProduced) this.#busyUntilMs = nowMs + BUSY_MS + BUSY_ROUND_TRIPS * this.#options.distances.farthestMs
    this.hasProduced = false
    return nowMs < this.#busyUntilMs ? BUSY : IDLE
  }

  #askForCredit(receiver: Receiver): void {
    if (receiver.isAskingForCredit) return
    const { env, calls, distances, failed } = this.#options
    const overdraft = -receiver.creditBytes
    receiver.isAskingForCredit = true
    receiver.creditBytes = 0
    CATCH_UP_CREDIT_RPC.call(calls, receiver.nodeId, overdraft, CREDIT_TIMEOUT_MS)
      .then((credit) => {
        receiver.creditBytes += credit
        receiver.creditUntilMs = env.clock.monotonicMs() + CREDIT_LIFETIME_MS + distances.msTo(receiver.nodeId)
        if (receiver.creditBytes > 0) this.#serveSoon()
      })
      .catch((error: unknown) => {
        // A failed RPC is ignored, because the next poll requests credit again.
        if (!(error instanceof CallError)) failed('a request for catch-up credit', error)
      })
      .finally(() => (receiver.isAskingForCredit = false))
  }

  #serveSoon(): void {
    if (this.#closed) return
    this.#serving ??= this.#options.env.timers.soon(() => {
      this.#serving = undefined
      this.#serve()
    })
  }

  /** Polls the waiters, because rate limits refill over time without any event. */
  #poll(): void {
    if (this.#closed) return
    this.#polling ??= this.#options.env.timers.after(POLL_MS, () => {
      this.#polling = undefined
      this.#serve()
    })
  }

  #serve(): void {
    // Move each served receiver to the end of the map, so that receivers take turns at the leader's shared rate limit.
    for (const receiver of [...this.#receivers.values()]) {
      if (!this.#serveQueue(receiver)) continue
      this.#receivers.delete(receiver.nodeId)
      this.#receivers.set(receiver.nodeId, receiver)
      this.#serveSoon()
    }
  }

  /**
   * Lets each waiter retry, and returns true if any got a permit. A refused waiter keeps its place in the queue, and a
   * waiter that no longer calls `acquire` is removed.
   */
  #serveQueue(receiver: Receiver): boolean {
    const { waiters } = receiver
    let hasGranted = false
    for (const waiter of [...waiters]) {
      if (receiver.inFlightBytes >= this.#limits().windowBytes + receiver.extension.bytes) break
      const turn = { waiter, outcome: 'unused' } as Turn
      this.#turn = turn
      waiter()
      this.#turn = undefined
      if (turn.outcome === 'granted') hasGranted = true
      else if (turn.outcome === 'unused') waiters.delete(waiter)
    }
    if (waiters.size > 0) this.#poll()
    return hasGranted
  }

  #receiver(nodeId: NodeId): Receiver {
    return this.#receivers.get(nodeId) ?? this.#addReceiver(nodeId)
  }

  #addReceiver(nodeId: NodeId): Receiver {
    const receiver = {
      nodeId,
      inFlightBytes: 0,
      extension: this.#options.distances.extensionOf(nodeId, 'catchUp'),
      creditBytes: 0,
      creditUntilMs: 0,
      isAskingForCredit: false,
      waiters: new Set<Waiter>(),
    }
    this.#receivers.set(nodeId, receiver)
    return receiver
  }
}
