// Handles the leader's InstallSnapshot messages on a follower (law R10 in docs/laws.md). Each carries one chunk
// (`piece`) of the snapshot. If an install shows that damaged local records are in tiered storage, the follower
// releases its local copy. A replica creates this object at its first install, because most replicas never get one.

import type { NodeId } from '#foundation/base/brand.ts'
import type { InstallRequest } from '#log/raft/messages.ts'
import { SnapshotReceiver } from '../catch-up/snapshot-receiver.ts'
import { tieredDamageEndOffset } from '../loss/healing.ts'
import type { RaftGroup } from './group.ts'
import type { GroupListener } from './group-listener.ts'
import type { RaftGroupServices } from './group-services.ts'

export interface GroupInstallsOptions {
  readonly node: RaftGroupServices
  readonly group: RaftGroup
  readonly listener: Pick<GroupListener, 'onSnapshot'>
  /** Passes the install to the Raft core. */
  readonly step: (from: NodeId, message: InstallRequest) => void
  /** Asks the leader to send the install again later. */
  readonly refuse: (from: NodeId, term: InstallRequest['term']) => void
}

export class GroupInstalls {
  readonly #options: GroupInstallsOptions
  readonly #snapshots: SnapshotReceiver

  constructor(options: GroupInstallsOptions) {
    const { node, group, listener, refuse } = options
    this.#options = options
    this.#snapshots = new SnapshotReceiver({
      node,
      stored: group.stored,
      refuse,
      install: (from, message) => {
        // The group must learn which peers have come up or gone down before its next Raft step.
        node.deliverPeerEvents(group)
        this.#apply(from, message)
        group.foundSnapshot()
        if (!group.isClosed) listener.onSnapshot()
      },
    })
  }

  receive(from: NodeId, message: InstallRequest, piece: Uint8Array): void {
    if (message.snapshot === undefined) this.#apply(from, message)
    else this.#snapshots.receive(from, message, piece)
  }

  /** Discards a partial snapshot from this leader, whose connection has ended. */
  forget(from: NodeId): void {
    this.#snapshots.forget(from)
  }

  #apply(from: NodeId, message: InstallRequest): void {
    const { node, group, step } = this.#options
    step(from, message)
    if (group.isClosed || group.raft.term !== message.term) return
    const to = tieredDamageEndOffset(group.stored, message)
    if (to === undefined) return
    group.release(to).catch((error: unknown) => node.failed(`the release of ${group.id}`, error))
  }
}
