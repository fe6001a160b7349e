// Ensures that a record on its last delivery attempt is the only record that its member holds in the whole cluster. A
// client merges the responses of all nodes into one poll, so if another record crashed the client, this record would be
// archived unprocessed.
//
// The node that has the record reserves the member. A reservation goes through these phases:
//
//   asking ──▶ waiting ──▶ granted ──▶ delivered
//      └───────────────────────▲
//
// During a reservation, all nodes pause other deliveries to the member. The reservation is granted once the member
// holds no locks anywhere. Pauses are leases, so they expire if the reserving node fails. If two nodes reserve the same
// member, the lower node id wins.

import { assert } from '#foundation/base/assert.ts'
import type { NodeId } from '#foundation/base/brand.ts'
import type { Env, Timer } from '#foundation/env/env.ts'
import type { SharePartition } from '../delivery/share-partition.ts'
import type { ShareCluster } from '../ports.ts'
import { SharePauseRpc, type SharePauseRpcRequest } from './pause-rpc.ts'
import { sessionKey, type ShareSession, type ShareSessions } from './share-sessions.ts'

export interface LastAttemptIsolationOptions {
  readonly env: Pick<Env, 'clock' | 'timers'>
  readonly cluster: Pick<ShareCluster, 'nodeId' | 'calls' | 'livePeers' | 'groupConfigs'>
  readonly sessions: Pick<ShareSessions, 'get'>
}

/** A partition of a session whose next record has one attempt left. */
export interface LastAttemptPartition {
  /** Its `topicPartitionKey`. */
  readonly key: string
  readonly partition: SharePartition
}

/**
 * What a fetch may acquire:
 * - `free`: anything except a last attempt.
 * - `asking`: nothing yet. The fetch is woken within one RPC.
 * - `paused`: nothing. The fetch is interrupted when the pause ends.
 * - a `LastAttemptPartition`: only that record.
 */
export type ShareFetchPermit = 'free' | 'asking' | 'paused' | LastAttemptPartition

interface Reservation extends LastAttemptPartition {
  readonly session: ShareSession
  phase: 'asking' | 'waiting' | 'granted' | 'delivered'
  /** The deadline of the current phase, on the monotonic clock. */
  untilMs: number
  timer: Timer | undefined
}

const PAUSE_LEASE_MS = 3_000
const WAITING_INTERVAL_MS = 100
const RENEWAL_INTERVAL_MS = 500
/**
 * How long a granted reservation waits for the member's fetch. A member that fetches from one node at a time may need a
 * while to reach this node again.
 */
const GRANT_MS = 5_000

export function isLastAttemptNext({ records }: SharePartition, { retry }: ShareSession): boolean {
  return records?.isLastAttemptNext(retry) === true
}

export class LastAttemptIsolation {
  readonly #options: LastAttemptIsolationOptions
  readonly #calls: SharePauseRpc
  /** This map and `#pauses` are keyed by `sessionKey`. */
  readonly #reservations = new Map<string, Reservation>()
  /** The pause leases held by other nodes. A member may be paused before it has a session here. */
  readonly #pauses = new Map<string, Map<NodeId, Timer>>()

  constructor(options: LastAttemptIsolationOptions) {
    this.#options = options
    this.#calls = new SharePauseRpc(options.cluster.calls, (from, request) => this.#onPause(from, request))
  }

  /**
   * Decides what a fetch may acquire. `next` is a record on its last delivery attempt that the fetch could take; if
   * given, the member is reserved for that record unless it already has a reservation.
   */
  permit(session: ShareSession, next: LastAttemptPartition | undefined): ShareFetchPermit {
    const key = sessionKey(session)
    if (this.#pauses.has(key)) return 'paused'
    const reservation = this.#reservations.get(key) ?? (next && this.#reserve(session, next))
    if (reservation === undefined) return 'free'
    // Check again that the record is still available, because another member may have taken it since the reservation
    // was granted.
    if (reservation.phase === 'granted' && isLastAttemptNext(reservation.partition, session)) return reservation
    return reservation.phase === 'asking' ? 'asking' : 'paused'
  }

  onDelivered(session: ShareSession): void {
    const reservation = this.#reservations.get(sessionKey(session))
    assert(reservation?.phase === 'granted', 'a last attempt was delivered without a grant')
    this.#enter(reservation, 'delivered', this.#lockMs(session))
  }

  /**
   * Ends the member's reservation at once if it is obsolete. Call it after a request has changed the session or its
   * locks.
   */
  endReservationIfObsolete(session: ShareSession): void {
    const reservation = this.#reservations.get(sessionKey(session))
    if (reservation !== undefined && this.#isObsolete(reservation)) this.#end(reservation)
  }

  close(): void {
    for (const reservation of this.#reservations.values()) this.#end(reservation)
    for (const leases of this.#pauses.values()) for (const timer of leases.values()) timer.cancel()
    this.#pauses.clear()
  }

  #reserve(session: ShareSession, { key, partition }: LastAttemptPartition): Reservation {
    const reservation: Reservation = {
      session,
      key,
      partition,
      phase: 'asking',
      // Set a deadline for the member to release its locks. A member that keeps renewing them would otherwise stay
      // paused forever.
      untilMs: this.#options.env.clock.monotonicMs() + this.#lockMs(session),
      timer: undefined,
    }
    this.#reservations.set(sessionKey(session), reservation)
    if (this.#options.cluster.livePeers().length === 0) this.#advance(reservation, true)
    else void this.#renew(reservation)
    return reservation
  }

  async #renew(reservation: Reservation): Promise<void> {
    const { session, phase } = reservation
    const isIdleElsewhere = await this.#pauseElsewhere(session, PAUSE_LEASE_MS)
    if (this.#reservations.get(sessionKey(session)) !== reservation) return
    if (this.#isObsolete(reservation)) return this.#end(reservation)
    this.#advance(reservation, isIdleElsewhere)
    if (phase === 'asking') session.fetch?.wake()
    // End the waiting fetch without records. The member may have crashed since sending it, so only a new fetch gets the
    // last attempt.
    else if (phase === 'waiting' && reservation.phase === 'granted') session.fetch?.interrupt()
  }

  #advance(reservation: Reservation, isIdleElsewhere: boolean): void {
    const { clock, timers } = this.#options.env
    if (reservation.phase === 'asking' || reservation.phase === 'waiting') {
      const isIdle = isIdleElsewhere && !reservation.session.hasLocks
      if (isIdle || clock.monotonicMs() >= reservation.untilMs) {
        this.#enter(reservation, 'granted', GRANT_MS)
      } else {
        reservation.phase = 'waiting'
      }
    }
    const delayMs = reservation.phase === 'waiting' ? WAITING_INTERVAL_MS : RENEWAL_INTERVAL_MS
    reservation.timer = timers.after(delayMs, () => void this.#renew(reservation))
  }

  #enter(reservation: Reservation, phase: 'granted' | 'delivered', forMs: number): void {
    reservation.phase = phase
    reservation.untilMs = this.#options.env.clock.monotonicMs() + forMs
  }

  #isObsolete({ session, key, partition, phase, untilMs }: Reservation): boolean {
    const { env, sessions } = this.#options
    if (sessions.get(session) !== session) return true
    const hasExpired = env.clock.monotonicMs() >= untilMs
    if (phase === 'delivered') return hasExpired || !partition.hasLocksOf(session.memberId)
    if (phase === 'granted' && hasExpired) return true
    return !session.partitions.has(key) || !isLastAttemptNext(partition, session)
  }

  #end({ session, timer, phase }: Reservation): void {
    timer?.cancel()
    this.#reservations.delete(sessionKey(session))
    void this.#pauseElsewhere(session, 0)
    if (phase === 'asking') session.fetch?.wake()
    else session.fetch?.interrupt()
  }

  #pauseElsewhere({ groupId, memberId }: ShareSession, durationMs: number): Promise<boolean> {
    return this.#calls.send(this.#options.cluster.livePeers(), { groupId, memberId, durationMs })
  }

  /** Handles another node's pause request. Returns whether the member is paused here and holds no locks. */
  #onPause(from: NodeId, request: SharePauseRpcRequest): boolean {
    const { env, cluster, sessions } = this.#options
    if (request.durationMs <= 0) {
      this.#resume(from, request)
      return false
    }
    const key = sessionKey(request)
    const own = this.#reservations.get(key)
    if (own !== undefined && (own.phase === 'delivered' || cluster.nodeId < from)) return false
    const leases = this.#pauses.getOrInsertComputed(key, () => new Map<NodeId, Timer>())
    leases.get(from)?.cancel()
    leases.set(
      from,
      env.timers.after(request.durationMs, () => this.#resume(from, request)),
    )
    if (own !== undefined) this.#end(own)
    return sessions.get(request)?.hasLocks !== true
  }

  #resume(from: NodeId, member: SharePauseRpcRequest): void {
    const key = sessionKey(member)
    const leases = this.#pauses.get(key)
    leases?.get(from)?.cancel()
    if (leases?.delete(from) !== true || leases.size > 0) return
    this.#pauses.delete(key)
    // End the waiting fetch without records. The record that the other node delivered may have crashed the member, and
    // a dead member must not acquire more records.
    this.#options.sessions.get(member)?.fetch?.interrupt()
  }

  #lockMs({ groupId }: ShareSession): number {
    return this.#options.cluster.groupConfigs(groupId)['share.record.lock.duration.ms']
  }
}
