// Sends one Raft group's messages to its peers: as entries of a shared, batched frame where possible, and otherwise as
// separate frames.

import type { LogId, NodeId } from '#foundation/base/brand.ts'
import type { Lane } from '#log/peers/transport/transport.ts'
import type { Message } from '#log/raft/messages.ts'
import type { AppendPlan } from '../leader/append-frame.ts'
import * as entry from '../batched/entry-codec.ts'
import { encodeGroupFrame } from './group-codec.ts'
import { encodeGroupId } from './group-id.ts'
import type { RaftGroupServices } from './group-services.ts'

export class GroupSender {
  readonly key: Uint8Array
  readonly #node: RaftGroupServices
  readonly #group: LogId

  constructor(node: RaftGroupServices, group: LogId) {
    this.key = encodeGroupId(group)
    this.#node = node
    this.#group = group
  }

  sendControl(to: NodeId, message: Message): void {
    if (message.kind === 'ack' && entry.isBatchableAck(message)) {
      const space = this.#node.addEntry(to, 'control', entry.ackEntrySize(this.key))
      if (space !== undefined) return entry.putAck(space, this.key, message)
    }
    // Drop the vote while the check for a restored disk snapshot forbids it (law R16 in docs/laws.md). The election
    // will be retried.
    if ((message.kind === 'vote' || message.kind === 'vote-grant') && !this.#node.mayVoteWith(to)) return
    const frame = encodeGroupFrame(this.#group, message)
    this.#node.send(to, 'control', frame)
  }

  /**
   * Copies the append into the shared, batched frame. Returns false if that is not possible, and the caller must then
   * send an `AppendFrame`.
   */
  batchAppend(
    to: NodeId,
    lane: Lane,
    plan: AppendPlan,
    fields: entry.AppendFields,
    run: entry.ContiguousBatches,
  ): boolean {
    if (!entry.isBatchableAppend(plan, fields)) return false
    const space = this.#node.addEntry(to, lane, entry.appendEntrySize(this.key, run.bytes))
    if (space === undefined) return false
    entry.putAppend(space, this.key, fields, run)
    return true
  }
}
