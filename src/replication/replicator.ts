// The sending side of one group's leader. It asks the core what each follower needs next, reads the bytes, and keeps a bounded window of
// them in flight. Live batches come from memory in the same event loop turn; a follower that is behind is fed from disk.

import type { LeaderEpoch, LogId, NodeId } from '../base/brand.ts'
import { comparePositions, type Position } from '../base/position.ts'
import type { InstallPlan, SendPlan } from '../raft/events.ts'
import type { Raft } from '../raft/raft.ts'
import type { StoredBytes, StoredLog } from '../storage/store.ts'
import { StoreError } from '../storage/store.ts'
import { AppendFrame, type AppendPlan } from './append-frame.ts'
import type { Permit } from './catch-up-throttle.ts'
import type { GroupCatchUp } from './group-catch-up.ts'
import type { WireBatch } from './group-codec.ts'
import type { GroupNode } from './group-node.ts'
import { OutgoingInstalls } from './outgoing-installs.ts'

/** The batches of one append have at most this size, but an append has at least one batch. */
const MESSAGE_BYTES_MAX = 1 << 20
/** Per follower of one group: bytes that were sent and are not durable there yet. */
const WINDOW_BYTES_MAX = 8 << 20

interface InFlight {
  readonly upTo: Position
  readonly bytes: number
  readonly permit: Permit | undefined
}

interface Peer {
  reading: boolean
  inFlightBytes: number
  inFlight: InFlight[]
  /** The follower has lost its snapshot and asked for the leader's. */
  snapshotAsked: boolean
  /** Called when the throttle gives this follower its turn. */
  readonly resume: () => void
}

export interface ReplicatorOptions {
  readonly node: GroupNode
  readonly group: LogId
  readonly stored: StoredLog
  readonly raft: Raft<WireBatch>
  readonly catchUp: GroupCatchUp
  /** Schedules `pump` for a later turn. */
  readonly again: () => void
  /** Schedules `tellCommit` a little later. Undefined: followers are sent each commit at once. */
  readonly commitWaits: (() => void) | undefined
  readonly defer: (to: NodeId) => void
  readonly snapshotWanted: () => boolean
}

export class Replicator {
  readonly #node: GroupNode
  readonly #group: LogId
  readonly #stored: StoredLog
  readonly #raft: Raft<WireBatch>
  readonly #catchUp: GroupCatchUp
  readonly #again: () => void
  readonly #commitWaits: (() => void) | undefined
  readonly #defer: (to: NodeId) => void
  readonly #installs: OutgoingInstalls
  readonly #peers = new Map<NodeId, Peer>()
  /** Built during the current `pump`, in which the core's log and commit don't change. */
  readonly #frames: AppendFrame[] = []
  #promptEpoch: LeaderEpoch | undefined

  constructor(options: ReplicatorOptions) {
    this.#node = options.node
    this.#group = options.group
    this.#stored = options.stored
    this.#raft = options.raft
    this.#catchUp = options.catchUp
    this.#again = options.again
    this.#commitWaits = options.commitWaits
    this.#defer = options.defer
    this.#installs = new OutgoingInstalls({ ...options, ready: options.again })
  }

  pump(): void {
    this.#pumpAll(this.#commitDelay)
  }

  /** Until this leader epoch ends, followers hear of each commit at once, because consumers fetch from them. */
  sendCommitsPromptly(): void {
    if (this.#promptEpoch === this.#raft.term) return
    this.#promptEpoch = this.#raft.term
    this.#again()
  }

  get #commitDelay(): (() => void) | undefined {
    return this.#promptEpoch === this.#raft.term ? undefined : this.#commitWaits
  }

  tellCommit(): void {
    this.#pumpAll(undefined)
  }

  #pumpAll(commitWaits: (() => void) | undefined): void {
    for (const node of this.#raft.followers.keys()) this.#pumpTo(node, commitWaits)
    this.#closeFrames()
  }

  acknowledged(node: NodeId, durable: Position): void {
    const peer = this.#peers.get(node)
    if (peer === undefined) return
    for (;;) {
      const [oldest] = peer.inFlight
      if (oldest === undefined || comparePositions(oldest.upTo, durable) > 0) return
      peer.inFlightBytes -= oldest.bytes
      peer.inFlight.shift()
      if (oldest.permit === undefined) continue
      oldest.permit.release()
      this.#catchUp.acknowledged(node, oldest.bytes)
    }
  }

  /** Whatever is in flight to the node is lost. */
  forget(node: NodeId): void {
    const peer = this.#peers.get(node)
    if (peer !== undefined) clearInFlight(peer)
    this.#peers.delete(node)
    this.#installs.forget(node)
  }

  forgetAll(): void {
    for (const peer of this.#peers.values()) clearInFlight(peer)
    this.#peers.clear()
    this.#installs.forgetAll()
  }

  /** The follower lost its snapshot: it gets this replica's, and keeps its log. */
  sendSnapshot(node: NodeId): void {
    this.#peer(node).snapshotAsked = true
    this.#again()
  }

  #pumpTo(node: NodeId, commitWaits: (() => void) | undefined): void {
    const peer = this.#peer(node)
    if (peer.snapshotAsked) {
      const plan = this.#startPlan
      // A follower whose build can't read the install asks again.
      if (this.#installs.isReadable(node, plan) && !this.#installs.send(node, plan)) return
      peer.snapshotAsked = false
    }
    while (!peer.reading && peer.inFlightBytes < WINDOW_BYTES_MAX) {
      const plan = this.#next(node)
      if (plan === undefined) return
      if (plan.kind === 'install') {
        if (!this.#sendInstall(node, plan)) return
      } else if (commitWaits !== undefined && this.#isCommitAlone(node, plan)) {
        return commitWaits()
      } else if (!this.#throttleAndSend(node, peer, plan)) {
        return
      }
    }
  }

  #isCommitAlone(node: NodeId, { from, below, starts, probe }: AppendPlan): boolean {
    if (from < below || starts.length > 0 || probe) return false
    return this.#raft.followers.get(node)?.logStartSent === this.#raft.appendFields.logStart
  }

  /** False: stop pumping for now. */
  #throttleAndSend(node: NodeId, peer: Peer, plan: AppendPlan): boolean {
    const sides = plan.from < plan.below ? this.#catchUp.throttleOf(node, plan.from) : undefined
    if (sides === undefined) return this.#readAndSend(node, peer, plan, undefined)
    const permit = this.#node.throttle.acquire(node, sides, peer.resume)
    return permit !== undefined && this.#readAndSend(node, peer, plan, permit)
  }

  #readAndSend(node: NodeId, peer: Peer, plan: AppendPlan, permit: Permit | undefined): boolean {
    const made = this.#frames.find((frame) => frame.carriesOut(plan))
    if (made !== undefined) return this.#sendAppend(node, made, permit)
    const { from, below } = plan
    if (from === below) return this.#sendAppend(node, this.#frameOf(plan, undefined), permit)
    const maxBytes = permit?.maxBytes ?? MESSAGE_BYTES_MAX
    const read = () => this.#stored.read({ from, below, maxBytes })
    let bytes: StoredBytes | Promise<StoredBytes>
    try {
      // A read from disk waits for its turn.
      bytes =
        from >= this.#stored.memoryStart
          ? read()
          : this.#node.diskReads.run(this.#raft.end.offset - from, async () => read())
    } catch (error) {
      this.#readFailed(peer, permit, error)
      return false
    }
    if (!(bytes instanceof Promise)) {
      return this.#sendAppend(node, this.#frameOf(plan, bytes), permit)
    }
    peer.reading = true
    const sent = bytes.then((found) => this.#readDone(node, peer, { plan, permit }, found))
    sent.catch((error: unknown) => this.#readFailed(peer, permit, error))
    return false
  }

  #readDone(
    node: NodeId,
    peer: Peer,
    { plan, permit }: { readonly plan: AppendPlan; readonly permit: Permit | undefined },
    bytes: StoredBytes,
  ): void {
    peer.reading = false
    if (this.#peers.get(node) !== peer) return permit?.release()
    // Compaction may have removed tombstones during the read, and then the plan is another (law R10).
    const now = this.#next(node)
    const same = now?.kind === 'append' && comparePositions(now.prev, plan.prev) === 0
    if (!same) permit?.release()
    const frame = same ? this.#frameOf({ ...plan, probe: now.probe }, bytes) : undefined
    if (frame === undefined || this.#sendAppend(node, frame, permit)) {
      this.#pumpTo(node, this.#commitDelay)
    }
    this.#closeFrames()
  }

  /** A log that is closing needs no handling here, and storage reports damage itself. */
  #readFailed(peer: Peer, permit: Permit | undefined, error: unknown): void {
    peer.reading = false
    permit?.release()
    if (!(error instanceof StoreError)) this.#node.failed(`a read of ${this.#group}`, error)
    // The local start has passed the follower during the read, so the core will plan an install.
    if (error.code === 'offset-out-of-range' || error.code === 'not-local') this.#again()
  }

  /** Other followers may share the frame until this `pump` ends. */
  #frameOf(plan: AppendPlan, read: StoredBytes | undefined): AppendFrame {
    const of = { node: this.#node, group: this.#group, raft: this.#raft }
    const frame = new AppendFrame(of, plan, read)
    this.#frames.push(frame)
    return frame
  }

  #closeFrames(): void {
    for (const frame of this.#frames.splice(0)) frame.close()
  }

  #sendAppend(node: NodeId, frame: AppendFrame, permit: Permit | undefined): boolean {
    const isReadable = frame.isReadableBy(node)
    if (!isReadable || !frame.sendTo(node)) {
      permit?.release()
      if (!isReadable) this.#defer(node)
      return false
    }
    const { upTo, bytes } = frame
    this.#raft.sent(node, upTo)
    permit?.sent(bytes)
    const peer = this.#peer(node)
    if (bytes > 0) {
      peer.inFlight.push({ upTo, bytes, permit })
      peer.inFlightBytes += bytes
    }
    return true
  }

  #sendInstall(node: NodeId, plan: InstallPlan): boolean {
    if (!this.#installs.isReadable(node, plan)) {
      this.#defer(node)
      return false
    }
    if (!this.#installs.send(node, plan)) return false
    const epoch = plan.epochs.at(-1)?.epoch ?? this.#raft.term
    this.#raft.sent(node, { epoch, offset: plan.begin })
    // A follower that resets its log never acknowledges what was in flight.
    clearInFlight(this.#peer(node))
    return true
  }

  #next(node: NodeId): SendPlan | undefined {
    const local = this.#catchUp.bytesFor(node)
    return local === undefined ? undefined : this.#raft.nextFor(node, local)
  }

  get #startPlan(): InstallPlan {
    return this.#raft.startPlan(this.#stored)
  }

  #peer(node: NodeId): Peer {
    const known = this.#peers.get(node)
    if (known !== undefined) return known
    const peer: Peer = {
      ...{ reading: false, inFlightBytes: 0, inFlight: [], snapshotAsked: false },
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

function clearInFlight(peer: Peer): void {
  for (const { permit } of peer.inFlight) permit?.release()
  peer.inFlight = []
  peer.inFlightBytes = 0
}
