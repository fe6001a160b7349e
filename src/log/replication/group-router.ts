// Routes incoming frames to the Raft groups that they name, and defers the senders of frames for groups that are not
// open yet.
//
// `GROUP` carries one Raft message, and `GROUP_BATCH` those of many groups. `GROUP_HERE` says that the sender has now
// opened its replica.

import type { LogId, NodeId } from '#foundation/base/brand.ts'
import { originalDirectoryId } from '#foundation/base/directory-id.ts'
import type { ClusterNode } from '#log/peers/cluster-node.ts'
import { FrameKind } from '#log/peers/frame-kinds.ts'
import type { NodeIdentity } from '#log/peers/transport/transport.ts'
import type { Reader } from '#foundation/protocol/reader.ts'
import { readEntry } from './batched/entry-codec.ts'
import { GroupIndex } from './batched/group-index.ts'
import type { RaftGroup } from './group/group.ts'
import { decodeGroupMessage, type GroupMessage } from './group/group-codec.ts'
import { decodeGroupId, readGroupId } from './group/group-id.ts'
import { UncreatedRaftGroupTracker } from './unknown-groups.ts'

export class GroupRouter {
  readonly #groups: ReadonlyMap<LogId, RaftGroup>
  readonly #cluster: Pick<ClusterNode, 'isUp'>
  readonly #index = new GroupIndex<RaftGroup>()
  readonly #unknown: UncreatedRaftGroupTracker

  constructor(groups: ReadonlyMap<LogId, RaftGroup>, cluster: Pick<ClusterNode, 'isUp' | 'send'>) {
    this.#groups = groups
    this.#cluster = cluster
    this.#unknown = new UncreatedRaftGroupTracker((to, frame) => cluster.send(to, 'control', frame))
  }

  add(group: RaftGroup): void {
    this.#index.add(group)
  }

  delete(group: RaftGroup): void {
    this.#index.delete(group)
    const { leader, self, term } = group.raft
    if (leader !== undefined && leader !== self) this.#unknown.closed(group.id, leader, term)
  }

  /** Notifies the peers whose messages arrived too early that the group is now open. */
  announce(id: LogId): void {
    this.#unknown.opened(id)
  }

  /** Returns false if the frame is not addressed to a group. Throws ProtocolError. */
  onFrame(from: NodeIdentity, kind: number, reader: Reader): boolean {
    switch (kind) {
      case FrameKind.GROUP:
        this.#deliver(from, decodeGroupMessage(reader))
        return true
      case FrameKind.GROUP_BATCH:
        this.#onBatchedFrame(from, reader.rest())
        return true
      case FrameKind.GROUP_HERE:
        // Ignore the frame if the peer is not up yet, because all groups are notified anyway when it comes up.
        if (this.#cluster.isUp(from.nodeId)) this.#onGroupHere(from.nodeId, readGroupId(reader))
        return true
      default:
        return false
    }
  }

  #onGroupHere(from: NodeId, id: LogId): void {
    const group = this.#groups.get(id)
    group?.peerOpened(from)
  }

  #onBatchedFrame(from: NodeIdentity, frame: Uint8Array): void {
    // Groups know a voter by the id of its first data directory, even after that disk was replaced.
    const voter = originalDirectoryId(from.directoryId)
    for (let at = 0; at < frame.length;) {
      const entry = readEntry(frame, at)
      const { keyAt, keyEnd } = entry
      const group = this.#index.find(frame, keyAt, keyEnd)
      if (group === undefined) {
        this.#deliver(from, { ...entry, group: decodeGroupId(frame.subarray(keyAt, keyEnd)) })
      } else if (group.peers.admits(from.nodeId, voter)) {
        group.receive(from.nodeId, entry)
      }
      at = entry.end
    }
  }

  #deliver(from: NodeIdentity, message: GroupMessage): void {
    const group = this.#groups.get(message.group)
    if (group === undefined) {
      this.#unknown.onMessage(from.nodeId, message.group, message.message)
      return
    }
    if (!group.peers.admits(from.nodeId, originalDirectoryId(from.directoryId))) return
    group.receive(from.nodeId, message)
  }
}
