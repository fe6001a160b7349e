// The sending side of one group's leader. It asks the core what each follower needs next, reads the bytes, and keeps a
// bounded send window of them in flight. Live batches come from memory in the same event loop turn; a follower that is
// behind is fed from disk.

import type { LogId, NodeId, Offset } from '#foundation/base/brand.ts'
import { comparePositions, type Position } from '#foundation/base/position.ts'
import type { NextInstallSnapshot, NextReplicationMessage } from '#log/raft/events.ts'
import type { Raft } from '#log/raft/raft.ts'
import type { LogReadResult, StoredLog } from '#log/storage/store.ts'
import { StoreError, UnreadableError } from '#log/storage/store.ts'
import { AppendFrame, type AppendPlan } from './append-frame.ts'
import { UnsentBatches } from '../batched/unsent-batches.ts'
import type { CatchUpPermit } from '../catch-up/catch-up-throttle.ts'
import type { GroupCatchUp } from '../group/group-catch-up.ts'
import type { WireBatch } from '../group/group-codec.ts'
import type { RaftGroupServices } from '../group/group-services.ts'
import type { GroupSender } from '../group/group-sender.ts'
import { SnapshotSender } from '../catch-up/snapshot-sender.ts'
import { EXPRESS_APPEND_BYTES_MAX } from './express-budget.ts'
import { FollowerLane } from './follower-lane.ts'
import { SendWindow } from './send-window.ts'

/** The size limit of one append. A single batch that exceeds it is still sent. */
const MESSAGE_BYTES_MAX = 1 << 20
/**
 * While a lane has a backlog, a group with this much in flight waits for an acknowledgement. Its records then queue in
 * its own log, and not ahead of other groups' small appends.
 */
const BACKLOGGED_WINDOW_BYTES = 128 << 10

interface Peer {
  reading: boolean
  readonly window: SendWindow
  readonly lane: FollowerLane
  /** The follower has lost its snapshot and asked for the leader's. */
  snapshotAsked: boolean
  /** Called when the throttle gives this follower its turn. */
  readonly resume: () => void
}

export interface ReplicatorOptions {
  readonly node: RaftGroupServices
  readonly group: LogId
  readonly stored: StoredLog
  readonly raft: Raft<WireBatch>
  readonly sender: GroupSender
  readonly catchUp: GroupCatchUp
  /** Schedules `pump` for a later turn. */
  readonly again: () => void
  /** Schedules a delayed `tellCommit`. If undefined, each commit is sent to the followers at once. */
  readonly commitWaits: (() => void) | undefined
  /** Schedules `pump` for when a full lane has room again. */
  readonly awaitDrain: () => void
  /** Pauses replication to the follower for a while. */
  readonly defer: (to: NodeId) => void
  /** Asks the state machine for a snapshot. Returns false if the log needs none. */
  readonly snapshotWanted: () => boolean
}

/** Lives for one leadership. */
export class Replicator {
  readonly catchUp: GroupCatchUp
  readonly #options: ReplicatorOptions
  readonly #node: RaftGroupServices
  readonly #group: LogId
  readonly #stored: StoredLog
  readonly #raft: Raft<WireBatch>
  readonly #sender: GroupSender
  readonly #schedulePump: () => void
  readonly #commitWaits: (() => void) | undefined
  #snapshotSender: SnapshotSender | undefined
  readonly #peers = new Map<NodeId, Peer>()
  /**
   * The frames built during the current `pump`. Followers can share them, because the log and the commit do not change
   * during that call.
   */
  readonly #frames: AppendFrame[] = []
  /** The batches that were appended since the last `pump`. */
  #fresh: UnsentBatches | undefined
  /** True if the followers had been sent everything before `#fresh`. */
  #isOnlyFreshUnsent = false
  /** From this offset on, the log has only small appends of quiet clients. */
  #quietFrom = Infinity
  #sendsCommitsPromptly = false

  constructor(options: ReplicatorOptions) {
    this.#options = options
    this.#node = options.node
    this.#group = options.group
    this.#stored = options.stored
    this.#raft = options.raft
    this.#sender = options.sender
    this.catchUp = options.catchUp
    this.#schedulePump = options.again
    this.#commitWaits = options.commitWaits
  }

  get #installs(): SnapshotSender {
    return (this.#snapshotSender ??= new SnapshotSender({ ...this.#options, ready: this.#schedulePump }))
  }

  /**
   * Keeps the batches that the leader has just appended until the next `pump`, so that they can be sent without reading
   * the log.
   */
  appended(batches: Uint8Array, from: Offset, end: Position): void {
    const isQuiet = this.#node.isClientQuiet() && batches.length <= EXPRESS_APPEND_BYTES_MAX
    this.#quietFrom = isQuiet ? Math.min(this.#quietFrom, from) : Infinity
    this.catchUp.appended(batches.length)
    if (this.#fresh !== undefined) this.#fresh.add(batches, end)
    else if (this.#raft.followers.size > 0) {
      this.#fresh = new UnsentBatches(batches, from, end)
      this.#isOnlyFreshUnsent = this.#raft.hasSentAllButCommit
    }
    if (this.#awaitsOwnPump) this.#schedulePump()
  }

  /**
   * True if the unsent appends have already scheduled a `pump`. Acknowledgements then schedule no earlier one, which
   * would split those batches into many small messages.
   */
  get #awaitsOwnPump(): boolean {
    return this.#fresh !== undefined && this.#isOnlyFreshUnsent && this.#commitDelay !== undefined
  }

  /**
   * Schedules sending to the followers. If only the commit is new and it may be delayed, schedules a delayed commit
   * instead of a `pump`.
   */
  wake(): void {
    if (this.#awaitsOwnPump) return
    // Never skip the `pump` while `#fresh` holds batches, because only a `pump` frees them, even if every follower is
    // down.
    const commitWaits = this.#fresh === undefined ? this.#commitDelay : undefined
    if (commitWaits !== undefined && this.#raft.hasSentAllButCommit) commitWaits()
    else this.#schedulePump()
  }

  pump(): void {
    this.#pumpAll(this.#commitDelay)
  }

  /** Sends each commit at once for the rest of this leader epoch, because consumers fetch from followers. */
  sendCommitsPromptly(): void {
    if (this.#sendsCommitsPromptly) return
    this.#sendsCommitsPromptly = true
    this.#schedulePump()
  }

  get #commitDelay(): (() => void) | undefined {
    return this.#sendsCommitsPromptly ? undefined : this.#commitWaits
  }

  tellCommit(): void {
    this.#pumpAll(undefined)
  }

  #pumpAll(commitWaits: (() => void) | undefined): void {
    for (const node of this.#raft.followers.keys()) {
      // `gains` tells the health monitor whether each node's lag grows or shrinks.
      this.#node.gains.appended(node, this.#fresh?.bytes ?? 0)
      this.#pumpTo(node, commitWaits)
    }
    this.#fresh = undefined
    this.#closeFrames()
  }

  acknowledged(node: NodeId, durable: Position): void {
    const window = this.#peers.get(node)?.window
    if (window === undefined) return
    const inFlightBytes = window.bytes
    const throttledBytes = window.acknowledge(durable)
    this.#node.gains.acknowledged(node, inFlightBytes - window.bytes)
    if (throttledBytes > 0) this.catchUp.acknowledged(node, throttledBytes)
  }

  /** Forgets the appends and installs in flight to the node, because they will never be acknowledged. */
  forget(node: NodeId): void {
    this.#peers.get(node)?.window.clear()
    this.#peers.delete(node)
    this.#snapshotSender?.forget(node)
  }

  forgetAll(): void {
    for (const peer of this.#peers.values()) peer.window.clear()
    this.#fresh = undefined
    this.#peers.clear()
    this.#snapshotSender?.forgetAll()
    this.catchUp.forgetAll()
  }

  /** Sends this replica's snapshot to a follower that lost its own. The follower keeps its log. */
  sendSnapshot(node: NodeId): void {
    this.#peer(node).snapshotAsked = true
    this.#schedulePump()
  }

  #pumpTo(node: NodeId, commitWaits: (() => void) | undefined): void {
    const peer = this.#peer(node)
    if (peer.snapshotAsked) {
      if (!this.#installs.send(node, this.#startPlan)) return
      peer.snapshotAsked = false
    }
    while (!peer.reading && !peer.window.isFull) {
      if (peer.window.bytes >= BACKLOGGED_WINDOW_BYTES && this.#node.hasBacklog(node)) return
      const plan = this.#next(node)
      if (plan === undefined) return
      if (plan.kind === 'install') {
        if (this.#risksLastCopy(node, plan) || !this.#sendInstall(node, plan)) return
      } else if (commitWaits !== undefined && this.#isCommitAlone(node, plan)) {
        return commitWaits()
      } else if (!this.#throttleAndSend(node, peer, plan)) {
        return
      }
    }
  }

  /**
   * Whether the install would reset a voter for missed tombstones while this log is damaged (law R5 in docs/laws.md).
   * The voter may hold the last intact copy of the damaged range, and could not replicate past that range anyway.
   */
  #risksLastCopy(node: NodeId, { keep, begin }: NextInstallSnapshot): boolean {
    return this.#stored.damage !== undefined && keep.offset > begin && this.#raft.voters.has(node)
  }

  #isCommitAlone(node: NodeId, { from, below, starts, probe }: AppendPlan): boolean {
    if (from < below || starts.length > 0 || probe) return false
    return this.#raft.followers.get(node)?.logStartSent === this.#raft.appendFields.logStart
  }

  /**
   * Sends one append if the throttle allows it. Returns false if nothing more should be sent to this follower for now.
   */
  #throttleAndSend(node: NodeId, peer: Peer, plan: AppendPlan): boolean {
    // The rate limits that apply. Undefined if the append is not throttled.
    const sides = plan.from < plan.below ? this.catchUp.throttleOf(node, plan.from) : undefined
    if (!this.#chooseLane(node, peer, plan, sides !== undefined)) return false
    if (sides === undefined) {
      return !this.#sendBatched(node, peer, plan) && this.#readAndSend(node, peer, plan, undefined)
    }
    const permit = this.#node.throttle.acquire(node, sides, peer.resume)
    return permit !== undefined && this.#readAndSend(node, peer, plan, permit)
  }

  /** Returns false if the append waits to change lanes. */
  #chooseLane(node: NodeId, { lane, window }: Peer, { from, below, probe }: AppendPlan, isThrottled: boolean): boolean {
    if (from === below && !probe) return true
    if (lane.current === 'data' && this.#quietFrom >= below) return true
    const { match, logStartSent } = this.#raft.followers.get(node)!
    const { commit, logStart } = this.#raft.appendFields
    const isLive = !isThrottled && !probe && from >= this.#stored.memoryStart
    // A follower that stops acknowledging, as a damaged one does, must not use up the budget of all groups.
    const hasRoom = window.bytes < EXPRESS_APPEND_BYTES_MAX && this.#node.express.hasRoom(node)
    const chosen = lane.choose({
      isExpress: this.#quietFrom <= match.offset && isLive && hasRoom,
      hasInFlight: window.bytes > 0,
      mayWait: commit.offset <= from && logStartSent === logStart,
      nowMs: this.#node.clock.monotonicMs(),
    })
    return chosen !== 'wait'
  }

  #addInFlight(node: NodeId, peer: Peer, upTo: Position, bytes: number, permit?: CatchUpPermit): void {
    peer.window.add(
      upTo,
      bytes,
      permit,
      peer.lane.current === 'control' ? this.#node.express.take(node, bytes) : undefined,
    )
  }

  /**
   * Sends the newly appended batches, or just the commit, in the shared batched frame. Returns true on success, after
   * which the follower needs nothing more.
   */
  #sendBatched(node: NodeId, peer: Peer, plan: AppendPlan): boolean {
    const fresh = this.#fresh?.canServe(plan) === true ? this.#fresh : undefined
    if (fresh === undefined && plan.from < plan.below) return false
    const run = fresh ?? { from: plan.from, chunks: [], bytes: 0 }
    if (!this.#sender.batchAppend(node, peer.lane.current, plan, this.#raft.appendFields, run)) return false
    this.#raft.sent(node, fresh?.end ?? plan.prev)
    if (fresh !== undefined) this.#addInFlight(node, peer, fresh.end, fresh.bytes)
    return true
  }

  #readAndSend(node: NodeId, peer: Peer, plan: AppendPlan, permit: CatchUpPermit | undefined): boolean {
    const isExpress = peer.lane.current === 'control'
    const made = this.#frames.find(
      (frame) => frame.carriesOut(plan) && (!isExpress || frame.bytes <= EXPRESS_APPEND_BYTES_MAX),
    )
    if (made !== undefined) return this.#sendAppend(node, made, permit)
    const { from, below } = plan
    if (from === below) return this.#sendAppend(node, this.#frameOf(plan, undefined), permit)
    // Thousands of groups may wait for one lane, and each would otherwise read its records again whenever the lane
    // drains.
    if (!isExpress && !this.#node.hasRoom(node)) {
      permit?.release()
      this.#options.awaitDrain()
      return false
    }
    const bulkBytesMax = this.#node.hasBacklog(node) ? BACKLOGGED_WINDOW_BYTES : MESSAGE_BYTES_MAX
    const maxBytes = permit?.maxBytes ?? (isExpress ? EXPRESS_APPEND_BYTES_MAX : bulkBytesMax)
    const read = () => this.#stored.read({ from, below, maxBytes })
    let bytes: LogReadResult | Promise<LogReadResult>
    try {
      // Reads from disk are queued in the node's scheduler.
      bytes =
        from >= this.#stored.memoryStart
          ? read()
          : this.#node.diskReads.run(this.#raft.end.offset - from, async () => read())
    } catch (error) {
      this.#readFailed(node, peer, permit, error)
      return false
    }
    if (!(bytes instanceof Promise)) {
      return this.#sendAppend(node, this.#frameOf(plan, bytes), permit)
    }
    peer.reading = true
    const sent = bytes.then((found) => this.#readDone(node, peer, { plan, permit }, found))
    sent.catch((error: unknown) => this.#readFailed(node, peer, permit, error))
    return false
  }

  #readDone(
    node: NodeId,
    peer: Peer,
    { plan, permit }: { readonly plan: AppendPlan; readonly permit: CatchUpPermit | undefined },
    bytes: LogReadResult,
  ): void {
    peer.reading = false
    if (this.#peers.get(node) !== peer) return permit?.release()
    // Plan again, because compaction may have removed tombstones during the read (law R10).
    const now = this.#next(node)
    const same = now?.kind === 'append' && comparePositions(now.prev, plan.prev) === 0
    if (!same) permit?.release()
    const frame = same ? this.#frameOf({ ...plan, probe: now.probe }, bytes) : undefined
    if (frame === undefined || this.#sendAppend(node, frame, permit)) {
      this.#pumpTo(node, this.#commitDelay)
    }
    this.#closeFrames()
  }

  /**
   * Handles a failed log read. A StoreError is not fatal: either the log is closing, or storage reports the damage
   * itself.
   */
  #readFailed(node: NodeId, peer: Peer, permit: CatchUpPermit | undefined, error: unknown): void {
    peer.reading = false
    permit?.release()
    if (!(error instanceof StoreError)) return this.#node.failed(`a read of ${this.#group}`, error)
    // The records were deleted during the read. Schedule another `pump`, which will send the follower a snapshot
    // install instead.
    if (error.code === 'offset-out-of-range' || error.code === 'not-local') this.#schedulePump()
    // If the disk has failed only this read, storage reports no damage, and nothing else would resume the follower.
    if (error instanceof UnreadableError) this.#options.defer(node)
  }

  /** Builds an append frame, and keeps it for other followers until the current `pump` ends. */
  #frameOf(plan: AppendPlan, read: LogReadResult | undefined): AppendFrame {
    const of = { node: this.#node, group: this.#group, raft: this.#raft }
    const frame = new AppendFrame(of, plan, read)
    this.#frames.push(frame)
    return frame
  }

  #closeFrames(): void {
    while (this.#frames.length > 0) this.#frames.pop()?.close()
  }

  #sendAppend(node: NodeId, frame: AppendFrame, permit: CatchUpPermit | undefined): boolean {
    const peer = this.#peer(node)
    if (!frame.sendTo(node, peer.lane.current)) {
      permit?.release()
      this.#options.awaitDrain()
      return false
    }
    const { upTo, bytes } = frame
    this.#raft.sent(node, upTo)
    permit?.sent(bytes)
    if (bytes > 0) this.#addInFlight(node, peer, upTo, bytes, permit)
    return true
  }

  #sendInstall(node: NodeId, plan: NextInstallSnapshot): boolean {
    if (!this.#installs.send(node, plan)) return false
    const epoch = plan.epochs.at(-1)?.epoch ?? this.#raft.term
    this.#raft.sent(node, { epoch, offset: plan.begin })
    // Clear the send window, because a follower that resets its log never acknowledges the appends in flight.
    this.#peer(node).window.clear()
    return true
  }

  #next(node: NodeId): NextReplicationMessage | undefined {
    const local = this.catchUp.bytesFor(node)
    return local === undefined ? undefined : this.#raft.nextFor(node, local)
  }

  get #startPlan(): NextInstallSnapshot {
    return this.#raft.startPlan(this.#stored)
  }

  #peer(node: NodeId): Peer {
    return this.#peers.get(node) ?? this.#addPeer(node)
  }

  #addPeer(node: NodeId): Peer {
    const peer: Peer = {
      reading: false,
      window: new SendWindow(this.#node.distances.extensionOf(node, 'send')),
      lane: new FollowerLane(),
      snapshotAsked: false,
      resume: () => {
        if (this.#peers.get(node) !== peer) return
        this.#pumpTo(node, this.#commitDelay)
        this.#closeFrames()
      },
    }
    this.#peers.set(node, peer)
    return peer
  }
}
