// Schedules the connection attempts for one lane to a peer. It makes one attempt at a time: at once if there is reason
// to expect success, and otherwise with exponential backoff.

import type { Timer } from '#foundation/env/env.ts'
import { backoffMs, wideJitter } from '#foundation/env/retry.ts'
import { OutgoingLink, type OutgoingLinkOwner } from './outgoing-link.ts'
import type { TransportContext } from './transport-context.ts'
import type { Lane, PeerAddress } from './transport.ts'

const PAUSE_MS_MIN = 20
const PAUSE_MS_MAX = 500
/** For a peer that this node does not depend on. Such a peer dials this node when it starts. */
const LEISURELY_PAUSE_MS = { min: 200, max: 4_000 }
/** The minimum time given to an encrypted attempt, which needs two round trips to connect. */
const ENCRYPTING_MS_MIN = 100
/** A connected attempt without a handshake response after this long is considered hung. */
const HANGING_MS_MIN = 1_000
/**
 * An attempt is checked again after this long. Even a distant node would have responded by then, unless its machine was
 * briefly down.
 */
const LOST_MS = 2_000

export class Dialler {
  readonly #context: TransportContext
  readonly #to: PeerAddress
  readonly #lane: Lane
  readonly #owner: OutgoingLinkOwner
  #attempt: OutgoingLink | undefined
  #timer: Timer | undefined
  #recheckTimer: Timer | undefined
  #failures = 0

  constructor(
    context: TransportContext,
    options: { readonly to: PeerAddress; readonly lane: Lane; readonly owner: OutgoingLinkOwner },
  ) {
    this.#context = context
    this.#to = options.to
    this.#lane = options.lane
    this.#owner = options.owner
  }

  /**
   * Dials at once, because the peer is likely reachable now. An earlier attempt that hangs, for example after a lost
   * SYN, is abandoned.
   */
  now(): void {
    const attempt = this.#attempt
    if (attempt !== undefined) {
      if (!this.#hangs(attempt)) return this.#scheduleRecheck(attempt)
      attempt.destroy()
    }
    this.#timer?.cancel()
    this.#timer = undefined
    this.#begin()
  }

  /** Dials after a backoff, unless an attempt is in progress. */
  later({ isLeisurely = false } = {}): void {
    if (this.#attempt !== undefined || this.#timer !== undefined) return
    const { random, timers } = this.#context.env
    const { min, max } = isLeisurely ? LEISURELY_PAUSE_MS : { min: PAUSE_MS_MIN, max: PAUSE_MS_MAX }
    const backoff = { firstMs: min, maxMs: max, jitter: wideJitter(random) }
    this.#timer = timers.after(backoffMs(backoff, ++this.#failures), () => {
      this.#timer = undefined
      this.#begin()
    })
  }

  stop(): void {
    this.#recheckTimer?.cancel()
    this.#attempt?.destroy()
    this.#attempt = undefined
    this.#timer?.cancel()
    this.#timer = undefined
  }

  resetBackoff(): void {
    this.#failures = 0
  }

  /** Records that the attempt has ended. Returns false if `link` is not the current attempt. */
  settled(link: OutgoingLink): boolean {
    if (this.#attempt !== link) return false
    this.#attempt = undefined
    return true
  }

  /**
   * Whether the attempt is old enough to abandon. Younger attempts are kept, so that nodes that start together do not
   * abort dials that are about to succeed.
   */
  #hangs(attempt: OutgoingLink): boolean {
    const ageMs = this.#context.env.clock.monotonicMs() - attempt.waitsSinceMs
    // A node of a large cluster makes hundreds of attempts at once, so they are slow, and repeating them makes that worse.
    const patienceMs = this.#context.patienceMs()
    if (patienceMs !== undefined) return ageMs >= HANGING_MS_MIN + 2 * patienceMs
    if (attempt.isConnected) return ageMs >= HANGING_MS_MIN
    return ageMs >= (attempt.isEncrypted ? ENCRYPTING_MS_MIN : PAUSE_MS_MIN)
  }

  /**
   * Checks later whether the attempt hangs. The peer has already connected and is waiting for this node, so nothing
   * else may trigger another dial.
   */
  #scheduleRecheck(attempt: OutgoingLink): void {
    this.#recheckTimer?.cancel()
    this.#recheckTimer = this.#context.env.timers.after(LOST_MS, () => {
      if (this.#attempt === attempt) this.now()
    })
  }

  #begin(): void {
    const to = this.#to
    this.#attempt = new OutgoingLink({ context: this.#context, to, lane: this.#lane, owner: this.#owner })
  }
}
