// The heartbeat state for one peer: what this node has received from it and sent to it. A pairing ends when the
// connection closes, either process exits, or heartbeats time out, and all state is then sent again. A frame applies
// only to the pairing that it names, so that stale frames are never mistaken for current ones.
//
// Each side sends two versioned lists as deltas: its claims, and its objections to the other side's claims.

import { assert } from '#foundation/base/assert.ts'
import type { LeaderEpoch, LogId, NodeId } from '#foundation/base/brand.ts'
import {
  CLAIM_DELTA_BYTES_MAX,
  leaderClaimBytesMax,
  OBJECTION_DELTA_BYTES_MAX,
  CLAIM_OBJECTION_BYTES_MAX,
  type LeaderClaimChange,
  type Heartbeat,
  type ListDelta,
  type ClaimObjectionChange,
} from './heartbeat.ts'
import { VersionedList } from './versioned-list.ts'

/** A peer's claim to lead a group. */
export interface PeerLeaderClaim {
  readonly epoch: LeaderEpoch
  /** The claim's version in the peer's list of claims. */
  readonly version: number
}

/** A node's report on its disk health, which is opaque here. */
export interface VersionedNodeStatus {
  readonly version: number
  readonly bytes: Uint8Array
}

/** The state that this node sends to all its peers. */
export interface LocalHeartbeatState {
  readonly bootId: string
  readonly claims: VersionedList<LogId, LeaderEpoch>
  readonly status: VersionedNodeStatus
  /** The latest ReadIndex round that has begun. */
  readonly round: number
}

class Pairing {
  // State received from the peer.
  readonly claims = new Map<LogId, PeerLeaderClaim>()
  /** The version of the peer's list that this node has applied, as are `objectionsTaken` and `statusTaken`. */
  claimsTaken = 0
  /** The leadership claims of this node, by version, for which the peer does not count towards a read quorum. */
  readonly uncounted = new Set<number>()
  /**
   * Maps the version of one of this node's leadership claims to the higher epoch that the peer has reported for that
   * group.
   */
  readonly contested = new Map<number, LeaderEpoch>()
  objectionsTaken = 0
  statusTaken = 0
  /** The peer's latest ReadIndex round, which the next frame acknowledges. */
  roundSeen = 0
  /**
   * The peer's latest acknowledgement: the ReadIndex round, and the versions of this node's claim list and of the
   * peer's objection list at that time.
   */
  answer = { round: 0, claims: 0, objections: 0 }

  // State sent to the peer. `sent` is at most one frame ahead of what the peer has acknowledged.
  readonly objections = new VersionedList<number, LeaderEpoch | 'unknown'>()
  readonly sent = { claims: 0, objections: 0, status: 0 }
  claimsConfirmed = 0
  /**
   * The sequence number of the last frame that carried a delta. No further delta is sent until the peer acknowledges
   * that frame.
   */
  newsSeq = 0
  /** The round that the peer should acknowledge, and the last round that was requested from it. */
  roundWanted = 0
  roundAsked = 0
  /** Whether the last frame in each direction has offered to be quiet. */
  readonly quiet = { sent: false, received: false }
  /** The sequence number of the last frame that asked for a reply. */
  urgentSeq = 0

  /**
   * Recomputes the objection to a peer's leadership claim from this node's epoch of the group (undefined if unknown).
   * Returns true if the objection changed.
   */
  updateObjection(claim: PeerLeaderClaim, epoch: LeaderEpoch | undefined): boolean {
    const objection = epoch === undefined ? 'unknown' : epoch > claim.epoch ? epoch : undefined
    if (this.objections.get(claim.version)?.value === objection) return false
    if (objection === undefined) this.objections.remove(claim.version)
    else this.objections.set(claim.version, objection)
    return true
  }

  /** Drops the peer's objections to a leadership claim that this node has withdrawn or replaced. */
  forgetClaim(version: number): void {
    this.uncounted.delete(version)
    this.contested.delete(version)
  }

  /**
   * Whether the peer has acknowledged ReadIndex round `round`, or a later one, without objecting to the leadership
   * claim with version `claim`.
   */
  supports(round: number, claim: number): boolean {
    const { answer, objectionsTaken, uncounted, contested } = this
    return (
      answer.round >= round &&
      answer.claims >= claim &&
      objectionsTaken >= answer.objections &&
      !uncounted.has(claim) &&
      !contested.has(claim)
    )
  }
}

/**
 * Multiplies the timeout of a peer that was declared down but turned out to be merely slow. Kept small, so that a hung
 * peer is still detected soon.
 */
const SLOW_PEER_TIMEOUT_FACTOR = 1.8
/** How long the extended timeout applies. */
const SLOW_PEER_GRACE_MS = 60_000

export class PeerHeartbeatState {
  readonly nodeId: NodeId
  /** The boot id of the peer's process, or undefined while it is not connected. */
  boot: string | undefined
  /** This node's session id with the peer. Never reused within one process. */
  session = 0
  /** The peer's session id, or 0 until a frame has arrived. */
  remoteSession = 0
  up = false
  pairing = new Pairing()
  /** The sequence number of the last frame to the peer. */
  seq = 0
  /** The last sequence number that the peer has acknowledged, and when that acknowledgement arrived. */
  answeredSeq = 0
  answeredMs = 0
  /** The number of heartbeat intervals since the last acknowledgement. */
  unanswered = 0
  /** When this node last began to expect a frame from a quiet peer. */
  expectedSinceMs = 0
  /** Whether a call to the peer was pending in the last interval. */
  wasAwaited = false
  /** Since when the peer has exceeded its timeout, without an acknowledgement meanwhile. */
  overdueSinceMs: number | undefined
  /** The time of the last acknowledgement before the peer timed out on this connection. */
  #silentSinceMs = -Infinity
  #graceUntilMs = -Infinity
  /** The sequence number of the last frame received. */
  #receivedSeq = 0

  constructor(nodeId: NodeId) {
    this.nodeId = nodeId
  }

  connect(boot: string, session: number): void {
    this.boot = boot
    this.session = session
    this.remoteSession = 0
    this.#receivedSeq = 0
    this.#newPairing()
  }

  disconnect(): void {
    this.#silentSinceMs = -Infinity
    this.boot = undefined
    this.#newPairing()
  }

  /** Ends the pairing after a heartbeat timeout, while the connection is still open. */
  fellSilent(): void {
    this.#silentSinceMs = this.answeredMs
    this.#newPairing()
  }

  #newPairing(): void {
    this.up = false
    this.pairing = new Pairing()
  }

  /** Whether neither side sends regular heartbeats. Implies `up`, because offers are made and applied only then. */
  get isQuiet(): boolean {
    const { quiet } = this.pairing
    return quiet.sent && quiet.received
  }

  get awaitsReply(): boolean {
    return this.pairing.urgentSeq > this.answeredSeq
  }

  /** For how long the peer has been expected to send, and has not. */
  silenceMs(nowMs: number): number {
    return this.isQuiet && !this.awaitsReply ? 0 : nowMs - Math.max(this.answeredMs, this.expectedSinceMs)
  }

  /** Records the frame's sequence number. Returns false if the frame is stale or from an old session. */
  received({ session, seq }: Heartbeat): boolean {
    if (session < this.remoteSession || seq <= this.#receivedSeq) return false
    this.#receivedSeq = seq
    return true
  }

  /** Records the frame's acknowledgement. Returns true if it covers a frame that was not acknowledged before. */
  answered({ receipt }: Heartbeat, nowMs: number): boolean {
    if (receipt.seq <= this.answeredSeq || receipt.seq > this.seq) return false
    this.answeredSeq = receipt.seq
    this.answeredMs = nowMs
    this.unanswered = 0
    this.overdueSinceMs = undefined
    return true
  }

  /**
   * Called when the peer comes up. If its last silence only slightly exceeded the timeout, the peer is merely slow and
   * gets a longer timeout for a while.
   */
  cameBack(electionTimeoutMs: number, nowMs: number): void {
    const silentMs = nowMs - this.#silentSinceMs
    if (silentMs <= SLOW_PEER_TIMEOUT_FACTOR * electionTimeoutMs) this.#graceUntilMs = nowMs + SLOW_PEER_GRACE_MS
  }

  /** The number of election timeouts of silence after which the peer is down. */
  timeoutFactor(nowMs: number): number {
    return nowMs < this.#graceUntilMs ? SLOW_PEER_TIMEOUT_FACTOR : 1
  }

  /**
   * Rewinds the sent versions to those that the peer acknowledges, so that changes in a lost frame are resent. Call
   * after `answered`.
   */
  confirmed({ receipt }: Heartbeat): void {
    const { pairing } = this
    if (this.answeredSeq < pairing.newsSeq) return
    const { sent } = pairing
    sent.claims = Math.min(sent.claims, receipt.claims)
    sent.objections = Math.min(sent.objections, receipt.objections)
    sent.status = Math.min(sent.status, receipt.status)
    pairing.claimsConfirmed = sent.claims
    pairing.objections.prune(sent.objections)
  }

  /** Whether there are changes to send at once. A status change waits for the next heartbeat. */
  hasUnsentChanges(own: LocalHeartbeatState): boolean {
    const { sent, objections } = this.pairing
    if (!this.#maySendDelta) return false
    return sent.claims < own.claims.version || sent.objections < objections.version
  }

  /** Whether nothing is waiting to be sent or acknowledged. */
  isIdle(own: LocalHeartbeatState): boolean {
    if (!this.#maySendDelta || this.awaitsRound || this.hasUnsentChanges(own)) return false
    return this.pairing.sent.status >= own.status.version
  }

  get #maySendDelta(): boolean {
    return this.up && this.pairing.newsSeq <= this.answeredSeq
  }

  /** Whether a round should be requested from the peer now. At most one request is in flight. */
  get shouldAsk(): boolean {
    const { roundWanted, roundAsked, answer } = this.pairing
    return roundWanted > answer.round && roundAsked <= answer.round
  }

  get awaitsRound(): boolean {
    return this.pairing.roundWanted > this.pairing.answer.round
  }

  /** Builds the next frame. `urgent` requests an immediate reply even if the frame has no changes to acknowledge. */
  compose(own: LocalHeartbeatState, urgent: boolean, quiet = false): Heartbeat {
    assert(this.boot !== undefined, () => `node ${this.nodeId} is not connected`)
    const { pairing } = this
    const { sent } = pairing
    const claims = this.#claimDelta(own)
    const objections = this.#objectionDelta()
    const status = this.#maySendDelta && sent.status < own.status.version ? { ...own.status } : undefined
    const news = claims !== undefined || objections !== undefined || status !== undefined
    this.seq += 1
    const frame = {
      fromBoot: own.bootId,
      toBoot: this.boot,
      session: this.session,
      echoSession: this.remoteSession,
      seq: this.seq,
      urgent: urgent || news || this.awaitsRound || quiet !== pairing.quiet.sent,
      round: own.round,
      receipt: {
        seq: this.#receivedSeq,
        claims: pairing.claimsTaken,
        objections: pairing.objectionsTaken,
        status: pairing.statusTaken,
        round: pairing.roundSeen,
      },
      objectionsVersion: pairing.objections.version,
      claims,
      objections,
      status,
    }
    return quiet ? { ...frame, quiet } : frame
  }

  /** Records that the transport has accepted the frame. */
  didSend(frame: Heartbeat): void {
    const { pairing } = this
    const { claims, objections, status, round } = frame
    pairing.quiet.sent = frame.quiet === true
    if (frame.urgent) {
      pairing.roundAsked = round
      pairing.urgentSeq = frame.seq
    }
    if (claims === undefined && objections === undefined && status === undefined) return
    pairing.newsSeq = frame.seq
    if (claims !== undefined) pairing.sent.claims = claims.through
    if (objections !== undefined) pairing.sent.objections = objections.through
    if (status !== undefined) pairing.sent.status = status.version
  }

  #claimDelta({ claims }: LocalHeartbeatState): ListDelta<LeaderClaimChange> | undefined {
    const after = this.pairing.sent.claims
    if (!this.#maySendDelta || after >= claims.version) return undefined
    const { through, entries } = claims.after(after, CLAIM_DELTA_BYTES_MAX, leaderClaimBytesMax)
    return {
      after,
      through,
      entries: entries.map(({ version, key, value }) => ({ version, group: key, epoch: value })),
    }
  }

  #objectionDelta(): ListDelta<ClaimObjectionChange> | undefined {
    const { sent, objections } = this.pairing
    const after = sent.objections
    if (!this.#maySendDelta || after >= objections.version) return undefined
    const cost = (): number => CLAIM_OBJECTION_BYTES_MAX
    const { through, entries } = objections.after(after, OBJECTION_DELTA_BYTES_MAX, cost)
    return {
      after,
      through,
      entries: entries.map(({ version, key, value }) => ({ version, claim: key, objection: value ?? 'withdrawn' })),
    }
  }
}
