// The leader's side of one group's snapshot installs (law R10 in docs/laws.md). A follower that must restart its log at
// the leader's first offset is sent a snapshot of the state below that offset. The chunks use the data lane, so that
// they never delay a heartbeat or a vote.
//
// The snapshot was taken at a committed position. The follower cannot be elected until its log contains that position,
// and from then on the snapshot is valid for its log.
//
// An install's `begin` is the offset at which the follower's log restarts.

import type { LogId, NodeId } from '#foundation/base/brand.ts'
import { comparePositions } from '#foundation/base/position.ts'
import type { NextInstallSnapshot } from '#log/raft/events.ts'
import type { Raft } from '#log/raft/raft.ts'
import type { StoredLog } from '#log/storage/store.ts'
import { encodeGroupFrame, SNAPSHOT_BYTES_MAX, type WireBatch } from '../group/group-codec.ts'
import type { RaftGroupServices } from '../group/group-services.ts'
import type { Snapshot } from '#log/storage/derived-state.ts'

const CHUNK_BYTES = 256 * 1024

interface SnapshotTransfer {
  readonly plan: NextInstallSnapshot
  /** The result of the snapshot lookup, or undefined while that is in progress. */
  found: { readonly snapshot: Snapshot | undefined } | undefined
  sentBytes: number
  /** True while this transfer holds one of the node's install slots. */
  running: boolean
}

export interface SnapshotSenderOptions {
  readonly node: RaftGroupServices
  readonly group: LogId
  readonly stored: StoredLog
  readonly raft: Raft<WireBatch>
  /** Called when there is something to send. */
  readonly ready: () => void
  /** Called when the lane has refused a chunk. */
  readonly awaitDrain: () => void
  /** Pauses replication to the follower for a while. */
  readonly defer: (to: NodeId) => void
  /** Called if there is no snapshot. Returns true if one will be taken, or false if the log needs none. */
  readonly snapshotWanted: () => boolean
}

export class SnapshotSender {
  readonly #options: SnapshotSenderOptions
  readonly #sending = new Map<NodeId, SnapshotTransfer>()

  constructor(options: SnapshotSenderOptions) {
    this.#options = options
  }

  /**
   * Returns true once the whole install is sent. Otherwise call it again after `ready`, or when the lane has drained.
   */
  send(to: NodeId, plan: NextInstallSnapshot): boolean {
    let sending = this.#sending.get(to)
    if (sending === undefined || sending.plan.begin !== plan.begin) {
      this.forget(to)
      sending = this.#begin(to, plan)
    }
    if (sending.found === undefined) return false
    const { snapshot } = sending.found
    do {
      if (!this.#sendPiece(to, sending, snapshot)) return false
    } while (sending.sentBytes < (snapshot?.bytes.length ?? 0))
    this.forget(to)
    return true
  }

  forget(to: NodeId): void {
    const sending = this.#sending.get(to)
    this.#sending.delete(to)
    if (sending?.running === true) this.#options.node.installs.release()
  }

  forgetAll(): void {
    for (const to of [...this.#sending.keys()]) this.forget(to)
  }

  #begin(to: NodeId, plan: NextInstallSnapshot): SnapshotTransfer {
    const { node, group, ready, defer } = this.#options
    const sending: SnapshotTransfer = { plan, found: undefined, sentBytes: 0, running: false }
    this.#sending.set(to, sending)
    if (plan.begin === 0) {
      sending.found = NO_SNAPSHOT
      return sending
    }
    const isCurrent = (): boolean => this.#sending.get(to) === sending
    node.installs.run(() => {
      if (!isCurrent()) return node.installs.release()
      sending.running = true
      const looked = this.find(plan).then((found) => {
        if (!isCurrent()) return
        sending.found = found
        if (found !== undefined) return ready()
        this.forget(to)
        defer(to)
      })
      looked.catch((error: unknown) => node.failed(`the snapshot of ${group}`, error))
    })
    return sending
  }

  /**
   * Finds the newest committed snapshot at or above the follower's first offset. A leader that has just started does
   * not know the commit yet, so it uses the oldest snapshot, which must have been committed before older records were
   * deleted (see `storage/log/snapshots.ts`). Returns undefined if the install must wait for a snapshot.
   */
  async find({ begin }: NextInstallSnapshot): Promise<SnapshotTransfer['found']> {
    const { stored, raft, snapshotWanted } = this.#options
    // `held` lists the positions of the snapshots that lie within this log, ascending.
    const { held, read } = await stored.snapshots.survey()
    const usable = held.filter(({ offset }) => offset >= begin)
    const committed = usable.filter((at) => comparePositions(at, raft.commit) <= 0)
    // Use the oldest snapshot as a fallback only if the follower begins at or below this replica's first offset. A
    // snapshot for a later offset may be uncommitted.
    const oldest = begin <= Math.max(stored.localStart, raft.logStart) ? usable.slice(0, 1) : []
    for (const at of new Set([...committed.toReversed(), ...oldest])) {
      const snapshot = await read(at)
      if (snapshot !== undefined && snapshot.bytes.length <= SNAPSHOT_BYTES_MAX) return { snapshot }
    }
    return snapshotWanted() ? undefined : NO_SNAPSHOT
  }

  #sendPiece(to: NodeId, sending: SnapshotTransfer, snapshot: Snapshot | undefined): boolean {
    const { node, group, raft, awaitDrain } = this.#options
    const { term } = raft
    const from = sending.sentBytes
    const piece = snapshot?.bytes.subarray(from, from + CHUNK_BYTES)
    const part = snapshot === undefined ? undefined : { at: snapshot.at, totalBytes: snapshot.bytes.length, from }
    const frame = encodeGroupFrame(group, { ...sending.plan, term, snapshot: part }, piece === undefined ? [] : [piece])
    if (!node.send(to, 'data', frame)) {
      awaitDrain()
      return false
    }
    sending.sentBytes += piece?.length ?? 0
    return true
  }
}

const NO_SNAPSHOT: SnapshotTransfer['found'] = { snapshot: undefined }
