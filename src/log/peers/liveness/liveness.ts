// Tracks which nodes are up and which groups they lead (law R8 in docs/laws.md), with one heartbeat per pair of nodes
// and interval, however many groups they share. A heartbeat carries the changes to the sender's leadership claims, its
// objections to the receiver's claims, and the ReadIndex rounds of law R9. There is no per-group cost while nothing
// changes.
//
// Claims, objections and round acknowledgements are versioned, so that their order is known. An acknowledgement counts
// for a claim only if the peer had applied the claim before acknowledging, and only once this node has applied all
// objections that the peer had by then. This requires the replication layer to call `claim` and `unclaim` in the event
// loop turn in which the role changes, and `termChanged` in the turn in which a group's epoch changes, before any
// resulting vote or response leaves this node.

import { assert } from '#foundation/base/assert.ts'
import type { LeaderEpoch, LogId, NodeId } from '#foundation/base/brand.ts'
import type { VoterSet } from '#foundation/base/voter-set.ts'
import type { Timer } from '#foundation/env/env.ts'
import { ClaimIndex } from './claim-index.ts'
import {
  decodeHeartbeat,
  encodeHeartbeat,
  GROUP_ID_BYTES_MAX,
  isBootId,
  HEARTBEAT_STATUS_BYTES_MAX,
  type LeaderClaimChange,
  type Heartbeat,
  type ListDelta,
  type ClaimObjectionChange,
} from './heartbeat.ts'
import type { DownReason, LivenessOptions, NodeIncarnation } from './liveness-options.ts'
import { OwnStalls, type RecentStalls } from './own-stalls.ts'
import { hasTimedOut, LATE_SHARE, needsProbe, paceInterval, skipsIdlePeers } from './pacing.ts'
import { PeerHeartbeatState, type LocalHeartbeatState, type PeerLeaderClaim, type VersionedNodeStatus } from './peer.ts'
import { ReadIndexBatcher } from './read-index-batcher.ts'
import { VersionedList } from './versioned-list.ts'

const NO_CLAIMS: ReadonlyMap<LogId, PeerLeaderClaim> = new Map()

export class Liveness {
  readonly #options: LivenessOptions
  readonly #intervalMs: number
  readonly #electionTimeoutMs: number
  readonly #peers: Map<NodeId, PeerHeartbeatState>
  readonly #claims = new VersionedList<LogId, LeaderEpoch>()
  readonly #claimants = new ClaimIndex()
  readonly #rounds: ReadIndexBatcher
  readonly #ownStalls: OwnStalls
  #status: VersionedNodeStatus = { version: 0, bytes: new Uint8Array() }
  #sessions = 0
  #ticks = 0
  #tick: Timer | undefined
  #flush: Timer | undefined
  #closed = false

  constructor(options: LivenessOptions) {
    const { env, self, peers, intervalMs = 100, electionTimeoutMs = 1_000 } = options
    assert(isBootId(self.bootId), 'a boot id has 1 to 64 bytes')
    assert(!peers.includes(self.nodeId), 'a node is no peer of itself')
    assert(electionTimeoutMs >= 3 * intervalMs, 'an election timeout of three intervals at least')
    this.#options = options
    this.#intervalMs = intervalMs
    this.#electionTimeoutMs = electionTimeoutMs
    this.#ownStalls = new OwnStalls(intervalMs)
    this.#peers = new Map(peers.map((node) => [node, new PeerHeartbeatState(node)]))
    this.#rounds = new ReadIndexBatcher({
      env,
      self: self.nodeId,
      timeoutMs: options.confirmTimeoutMs ?? 2 * electionTimeoutMs,
      ask: (round, nodes) => this.#requestRound(round, nodes),
      supports: (node, round, claim) => this.#supportsRound(node, round, claim),
    })
  }

  start(): void {
    assert(this.#tick === undefined && !this.#closed, 'started once')
    // Add jitter, so that nodes that start together do not send at the same moments.
    this.#schedule(this.#options.env.random.float() * this.#intervalMs)
  }

  /** Stops sending and calling handlers. Pending confirmations resolve to false. */
  close(): void {
    this.#closed = true
    this.#tick?.cancel()
    this.#flush?.cancel()
    this.#rounds.close()
    for (const peer of this.#peers.values()) peer.disconnect()
  }

  // ── Queries ───────────────────────────────────────────────────────────────────────────────────────────────────────

  /** How late this node's own heartbeats were in the last 30 to 60 s. */
  get ownStalls(): RecentStalls {
    return this.#ownStalls
  }

  isUp(node: NodeId): boolean {
    return node === this.#options.self.nodeId || this.#peers.get(node)?.up === true
  }

  /** Whether the peer has exceeded its timeout, but still counts as up for a while to avoid mass elections. */
  isOverdue(node: NodeId): boolean {
    const peer = this.#peers.get(node)
    return peer?.up === true && peer.overdueSinceMs !== undefined
  }

  /** Whether the peer is up, and neither side sends regular heartbeats. */
  isQuiet(node: NodeId): boolean {
    return this.#peers.get(node)?.isQuiet === true
  }

  /** The longest time for which a peer that is up has owed this node a heartbeat. */
  get longestSilenceMs(): number {
    const nowMs = this.#nowMs
    return Math.max(0, ...[...this.#peers.values()].filter(({ up }) => up).map((peer) => peer.silenceMs(nowMs)))
  }

  /** The groups that the node claims to lead. Empty while it is down. */
  claimsOf(node: NodeId): ReadonlyMap<LogId, PeerLeaderClaim> {
    return this.#peers.get(node)?.pairing.claims ?? NO_CLAIMS
  }

  /** The peers whose `claimsOf` have the group. */
  claimantsOf(group: LogId): readonly NodeId[] {
    return this.#claimants.of(group)
  }

  /** Identifies the state of `claimsOf`, on whichever node has received it. Undefined while the node is down. */
  claimsVersionOf(node: NodeId): string | undefined {
    const peer = this.#peers.get(node)
    return peer?.up === true ? `${peer.boot} ${peer.pairing.claimsTaken}` : undefined
  }

  /** Changes whenever the claims of this node do. */
  get ownClaimsVersion(): number {
    return this.#claims.version
  }

  /**
   * How many groups the node claims to lead. For this node, a withdrawn claim counts until the peers have acknowledged
   * that.
   */
  claimCountOf(node: NodeId): number {
    return node === this.#options.self.nodeId ? this.#claims.size : this.claimsOf(node).size
  }

  // ── Calls from the Raft driver ────────────────────────────────────────────────────────────────────────────────────

  /** Replaces the set of peers. A removed peer is reported down first. */
  setPeers(nodes: readonly NodeId[]): void {
    assert(!nodes.includes(this.#options.self.nodeId), 'a node is no peer of itself')
    const listed = new Set(nodes)
    for (const node of [...this.#peers.keys()].filter((known) => !listed.has(known))) {
      this.transportDown(node)
      this.#peers.delete(node)
    }
    for (const node of nodes) if (!this.#peers.has(node)) this.#peers.set(node, new PeerHeartbeatState(node))
  }

  /**
   * Announces that this node leads the group in `epoch`, which must be higher than the epoch of its previous
   * announcement.
   */
  claim(group: LogId, epoch: LeaderEpoch): void {
    const before = this.#claims.get(group)
    const bytes = Buffer.byteLength(group)
    assert(bytes > 0 && bytes <= GROUP_ID_BYTES_MAX, () => `a group id of ${bytes} bytes`)
    assert(before === undefined || before.value < epoch, () => `${group}: epochs only rise`)
    this.#voidClaim(group)
    this.#claims.set(group, epoch)
    this.#flushSoon()
  }

  unclaim(group: LogId): void {
    if (this.#claims.get(group) === undefined) return
    this.#voidClaim(group)
    this.#claims.remove(group)
    this.#pruneClaims()
    this.#flushSoon()
  }

  /** Must be called when the result of `epochOf(group)` has risen, become known or become unknown. */
  termChanged(group: LogId): void {
    for (const peer of this.#peers.values()) {
      const claim = peer.pairing.claims.get(group)
      if (claim !== undefined && this.#updateObjection(peer, group, claim)) this.#flushSoon()
    }
    const own = this.#claims.get(group)?.value
    const epoch = this.#options.handlers.epochOf(group)
    if (own !== undefined && (epoch === undefined || epoch > own)) this.#rounds.fail(group)
  }

  /**
   * Called when the driver has opened the group. Calls `termChanged`, and redelivers the leadership claims that arrived
   * for the group earlier.
   */
  opened(group: LogId): void {
    this.termChanged(group)
    for (const { nodeId, pairing } of this.#peers.values()) {
      const claim = pairing.claims.get(group)
      if (claim !== undefined) this.#options.handlers.onClaim(group, nodeId, claim.epoch)
    }
  }

  /** Sets the status that is sent to all peers, at most 1 KiB. */
  setStatus(bytes: Uint8Array): void {
    assert(bytes.length <= HEARTBEAT_STATUS_BYTES_MAX, () => `a status of ${bytes.length} bytes`)
    if (Buffer.compare(bytes, this.#status.bytes) === 0) return
    this.#status = { version: this.#status.version + 1, bytes: bytes.slice() }
  }

  /**
   * Confirms leadership for a read (law R9). Resolves to true once a majority of each voter set, including this node,
   * has acknowledged in a round that began after this call that it knows the claim and no higher epoch. Resolves to
   * false if the claim does not exist, is withdrawn or contested, or the timeout expires. Calls for one group share a
   * round.
   */
  confirm(group: LogId, voters: VoterSet, epoch: LeaderEpoch): Promise<boolean> {
    const claim = this.#claims.get(group)
    // Like any other voter, this node supports the read only if its own epoch is known and not higher than `epoch`.
    const own = this.#options.handlers.epochOf(group)
    const stands = claim?.value === epoch && own !== undefined && own <= epoch
    if (this.#closed || !stands) return Promise.resolve(false)
    return this.#rounds.confirm(group, claim.version, voters)
  }

  /** Tests the link to a quiet peer now, because there is a reason to doubt it. */
  probe(node: NodeId): void {
    const peer = this.#peers.get(node)
    if (peer !== undefined && needsProbe(peer, this.#nowMs)) this.#send(peer, true)
  }

  // ── Events from the transport ─────────────────────────────────────────────────────────────────────────────────────

  transportUp({ nodeId, bootId }: NodeIncarnation): void {
    if (this.#closed) return
    const peer = this.#peers.get(nodeId)
    assert(peer !== undefined, () => `node ${nodeId} is no peer`)
    assert(isBootId(bootId), 'a boot id has 1 to 64 bytes')
    if (peer.boot !== undefined) this.transportDown(nodeId)
    peer.connect(bootId, this.#newSession())
    this.#send(peer, true)
  }

  transportDown(nodeId: NodeId): void {
    const peer = this.#peers.get(nodeId)
    if (peer?.boot === undefined) return
    const { up: wasUp, pairing } = peer
    peer.disconnect()
    if (wasUp) this.#wentDown(peer, 'lost', pairing.claims)
  }

  receive(from: NodeIncarnation, bytes: Uint8Array): void {
    const peer = this.#peers.get(from.nodeId)
    if (peer === undefined || peer.boot !== from.bootId) return
    const frame = decodeHeartbeat(bytes)
    if (frame === undefined || frame.fromBoot !== peer.boot) {
      this.#options.env.log.warn('a malformed heartbeat was received', { node: peer.nodeId })
      return
    }
    if (frame.toBoot !== this.#options.self.bootId) return
    if (!peer.received(frame)) return
    if (frame.session > peer.remoteSession) {
      // The peer timed out and started a new session, which discards all state that it had received from this node.
      if (peer.remoteSession !== 0) this.#fellSilent(peer)
      if (peer.boot !== frame.fromBoot) return
      peer.remoteSession = frame.session
    }
    if (frame.echoSession === peer.session) this.#applyFrame(peer, frame)
    if (peer.boot !== frame.fromBoot) return
    if (frame.urgent || peer.hasUnsentChanges(this.#own) || peer.shouldAsk) this.#send(peer, false)
  }

  // ── Applying frames ───────────────────────────────────────────────────────────────────────────────────────────────
  // Any handler may disconnect the peer or close this object. That replaces the pairing, and the rest of the frame is
  // then ignored.

  #applyFrame(peer: PeerHeartbeatState, frame: Heartbeat): void {
    if (peer.answered(frame, this.#nowMs) && !peer.up) this.#wentUp(peer)
    const { pairing } = peer
    // Ignore the frame's content until the peer is up. Before that, this node would not detect the peer's failure, and
    // could keep stale leadership claims.
    if (!peer.up) return
    if (peer.isQuiet && frame.quiet !== true) peer.expectedSinceMs = this.#nowMs
    pairing.quiet.received = frame.quiet === true
    peer.confirmed(frame)
    this.#pruneClaims()
    pairing.roundSeen = frame.round
    if (frame.objections !== undefined) this.#applyObjections(peer, frame.objections)
    if (peer.pairing !== pairing) return
    const { receipt, objectionsVersion } = frame
    pairing.answer = { round: receipt.round, claims: receipt.claims, objections: objectionsVersion }
    this.#rounds.advanced(peer.nodeId)
    if (frame.claims !== undefined) this.#applyClaims(peer, frame.claims)
    if (peer.pairing !== pairing) return
    if (frame.status === undefined || frame.status.version <= pairing.statusTaken) return
    pairing.statusTaken = frame.status.version
    this.#options.handlers.onStatus(peer.nodeId, frame.status.bytes.slice())
  }

  #applyClaims(peer: PeerHeartbeatState, news: ListDelta<LeaderClaimChange>): void {
    const { pairing } = peer
    const { handlers } = this.#options
    // Skip a delta that leaves a gap. This node's next acknowledgement tells the peer from which version to resend.
    if (news.after > pairing.claimsTaken) return
    for (const { version, group, epoch } of news.entries) {
      if (version <= pairing.claimsTaken) continue
      const before = pairing.claims.get(group)
      if (before !== undefined) pairing.objections.forget(before.version)
      if (epoch === undefined) {
        pairing.claims.delete(group)
        this.#claimants.delete(group, peer.nodeId)
        handlers.onClaimGone(group, peer.nodeId)
      } else {
        const claim = { epoch, version }
        pairing.claims.set(group, claim)
        this.#claimants.add(group, peer.nodeId)
        this.#updateObjection(peer, group, claim)
        handlers.onClaim(group, peer.nodeId, epoch)
      }
      if (peer.pairing !== pairing) return
    }
    pairing.claimsTaken = Math.max(pairing.claimsTaken, news.through)
  }

  /**
   * Recomputes whether this node rejects the peer's leadership claim, for example because it knows a higher epoch.
   * Returns true if the peer must be sent a change.
   */
  #updateObjection(peer: PeerHeartbeatState, group: LogId, claim: PeerLeaderClaim): boolean {
    return peer.pairing.updateObjection(claim, this.#options.handlers.epochOf(group))
  }

  #applyObjections(peer: PeerHeartbeatState, news: ListDelta<ClaimObjectionChange>): void {
    const { pairing } = peer
    if (news.after > pairing.objectionsTaken) return
    for (const { version, claim, objection } of news.entries) {
      if (version <= pairing.objectionsTaken) continue
      pairing.uncounted.delete(claim)
      pairing.contested.delete(claim)
      const own = this.#claims.at(claim)
      if (own === undefined || objection === 'withdrawn') continue
      if (objection === 'unknown' || objection <= own.value) {
        pairing.uncounted.add(claim)
      } else {
        pairing.contested.set(claim, objection)
        this.#contest(peer, own.key, objection)
      }
      if (peer.pairing !== pairing) return
    }
    pairing.objectionsTaken = Math.max(pairing.objectionsTaken, news.through)
  }

  #contest(peer: PeerHeartbeatState, group: LogId, epoch: LeaderEpoch): void {
    this.#rounds.fail(group)
    this.#options.handlers.onHigherEpoch(group, epoch, peer.nodeId)
  }

  // ── Up and down ───────────────────────────────────────────────────────────────────────────────────────────────────

  #wentUp(peer: PeerHeartbeatState): void {
    peer.cameBack(this.#electionTimeoutMs, this.#nowMs)
    peer.up = true
    // Send a heartbeat first, so that the peer sees this node as up before receiving any frame that `onPeerUp` sends.
    this.#send(peer, false)
    this.#options.env.log.info('node is up', { event: 'node', node: peer.nodeId })
    this.#options.handlers.onPeerUp(peer.nodeId)
  }

  #wentDown(peer: PeerHeartbeatState, reason: DownReason, claims: ReadonlyMap<LogId, PeerLeaderClaim>): void {
    this.#claimants.deletePeer(peer.nodeId, claims.keys())
    this.#pruneClaims()
    const { log } = this.#options.env
    const fields = { event: 'node', node: peer.nodeId, reason }
    // Peers drop a node that was frozen for about their timeout, which says nothing about their own health.
    const frozenMs = Math.round(this.#ownStalls.justEndedMs(this.#nowMs, this.#electionTimeoutMs / 2))
    if (frozenMs < this.#electionTimeoutMs - 2 * this.#intervalMs) log.warn('node is down', fields)
    else log.warn('this node was frozen, and lost contact with a peer', { ...fields, frozenMs })
    this.#options.handlers.onPeerDown(peer.nodeId, reason, claims)
  }

  /** Marks a peer as down after a heartbeat timeout, although its connection is still open. */
  #fellSilent(peer: PeerHeartbeatState): void {
    const { up: wasUp, pairing } = peer
    peer.fellSilent()
    if (wasUp) this.#wentDown(peer, 'silent', pairing.claims)
  }

  #newSession(): number {
    this.#sessions += 1
    return this.#sessions
  }

  // ── Heartbeats ────────────────────────────────────────────────────────────────────────────────────────────────────

  #schedule(delayMs: number): void {
    const { timers } = this.#options.env
    this.#tick = timers.after(delayMs, () => {
      // Defer by one turn, so that after a process pause the replies waiting in the sockets are read first.
      this.#tick = timers.soon(() => this.#onTick())
    })
  }

  #onTick(): void {
    this.#schedule(this.#intervalMs)
    this.#ticks += 1
    this.#ownStalls.tick(this.#nowMs)
    this.#options.onInterval?.()
    const { quiet, graceMsOf, overdueMsOf } = this.#options
    const timeouts = { intervalMs: this.#intervalMs, timeoutMs: this.#electionTimeoutMs, graceMsOf, overdueMsOf }
    const interval = { own: this.#own, nowMs: this.#nowMs, skipsIdle: skipsIdlePeers(this.#peers.size, this.#ticks) }
    const lateIntervals = Math.round((LATE_SHARE * this.#electionTimeoutMs) / this.#intervalMs)
    for (const peer of this.#peers.values()) {
      if (peer.up && hasTimedOut(peer, timeouts, this.#options.env.clock)) {
        peer.session = this.#newSession()
        this.#fellSilent(peer)
      }
      const { nodeId, isQuiet } = peer
      const kind = paceInterval(peer, interval, quiet)
      if (peer.boot !== undefined && kind !== undefined) this.#send(peer, kind === 'urgent')
      if (peer.up && !isQuiet && peer.unanswered === lateIntervals) quiet?.onLate(nodeId)
    }
    this.#remindOfContests()
    this.#rounds.expire()
  }

  #remindOfContests(): void {
    for (const peer of this.#peers.values()) {
      const { pairing } = peer
      if (pairing.contested.size === 0) continue
      for (const [claim, epoch] of pairing.contested) {
        const own = this.#claims.at(claim)
        if (own !== undefined && peer.pairing === pairing) this.#contest(peer, own.key, epoch)
      }
    }
  }

  #send(peer: PeerHeartbeatState, urgent: boolean): void {
    if (peer.isQuiet && !peer.awaitsReply) peer.expectedSinceMs = this.#nowMs
    const frame = peer.compose(this.#own, urgent, peer.up && this.#options.quiet?.mayBeQuiet(peer.nodeId))
    if (this.#options.send(peer.nodeId, [encodeHeartbeat(frame)])) peer.didSend(frame)
  }

  /** Sends pending changes in a later event loop turn, so that simultaneous changes share a frame. */
  #flushSoon(): void {
    this.#flush ??= this.#options.env.timers.soon(() => {
      this.#flush = undefined
      const own = this.#own
      for (const peer of this.#peers.values()) if (peer.hasUnsentChanges(own)) this.#send(peer, false)
    })
  }

  // ── Claims and rounds ─────────────────────────────────────────────────────────────────────────────────────────────

  #voidClaim(group: LogId): void {
    const claim = this.#claims.get(group)
    if (claim === undefined) return
    this.#rounds.fail(group)
    for (const { pairing } of this.#peers.values()) pairing.forgetClaim(claim.version)
  }

  /**
   * Forgets the withdrawn leadership claims that all live peers have acknowledged. A peer that is down does not need
   * them, because it gets the full list when it returns.
   */
  #pruneClaims(): void {
    if (!this.#claims.hasRemovals) return
    let through = this.#claims.version
    for (const { up, pairing } of this.#peers.values()) {
      if (up) through = Math.min(through, pairing.claimsConfirmed)
    }
    this.#claims.prune(through)
  }

  #requestRound(round: number, nodes: ReadonlySet<NodeId>): void {
    for (const node of nodes) {
      const peer = this.#peers.get(node)
      if (peer === undefined || !peer.up) continue
      peer.pairing.roundWanted = round
      if (peer.shouldAsk) this.#send(peer, false)
    }
  }

  #supportsRound(node: NodeId, round: number, claim: number): boolean {
    return this.#peers.get(node)?.pairing.supports(round, claim) ?? false
  }

  get #nowMs(): number {
    return this.#options.env.clock.monotonicMs()
  }

  get #own(): LocalHeartbeatState {
    return { bootId: this.#options.self.bootId, claims: this.#claims, status: this.#status, round: this.#rounds.round }
  }
}
