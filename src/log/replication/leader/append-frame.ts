// The encoded frame of one append from a leader. Followers at the same position share it, so its batches are read and
// checksummed once.
//
// The Raft core plans the append. The plan's `starts` are the leader epochs that begin after `prev`, and `probe`
// demands a response.

import type { LogId, NodeId } from '#foundation/base/brand.ts'
import { comparePositions, type Position } from '#foundation/base/position.ts'
import { payloadCrc } from '#log/peers/transport/frames.ts'
import type { NextReplicationMessage } from '#log/raft/events.ts'
import type { Lane } from '#log/peers/transport/transport.ts'
import type { Raft } from '#log/raft/raft.ts'
import type { LogReadResult } from '#log/storage/store.ts'
import { encodeGroupFrame, type WireBatch } from '../group/group-codec.ts'
import type { RaftGroupServices } from '../group/group-services.ts'

export type AppendPlan = Extract<NextReplicationMessage, { kind: 'append' }>

export class AppendFrame {
  /** The follower's log end after it has accepted this append. */
  readonly upTo: Position
  /** The total size of the batches. */
  readonly bytes: number
  readonly #node: RaftGroupServices
  readonly #plan: AppendPlan
  readonly #chunks: readonly Uint8Array[]
  readonly #crc: number
  readonly #release: (() => void) | undefined
  /**
   * A reference count: one for the creator until `close`, plus one for each connection that has not consumed the frame
   * yet.
   */
  #refCount = 1

  constructor(
    of: { readonly node: RaftGroupServices; readonly group: LogId; readonly raft: Raft<WireBatch> },
    plan: AppendPlan,
    read: LogReadResult | undefined,
  ) {
    const { prev, starts, probe } = plan
    const { term, commit, logStart, round } = of.raft.appendFields
    this.#chunks = encodeGroupFrame(
      of.group,
      { kind: 'append', term, commit, logStart, round, prev, starts, probe, batches: [] },
      read?.chunks,
    )
    this.upTo = { epoch: starts.at(-1)?.epoch ?? prev.epoch, offset: read?.next ?? plan.from }
    this.bytes = read?.bytes ?? 0
    this.#node = of.node
    this.#plan = plan
    this.#crc = payloadCrc(this.#chunks)
    this.#release = read?.release
  }

  /**
   * Whether this frame can also be sent for another follower's plan, made from the same leader state. The end offsets
   * are compared too, because a learner is sent only committed records.
   */
  carriesOut({ prev, starts, below, probe }: AppendPlan): boolean {
    const own = this.#plan
    if (comparePositions(prev, own.prev) !== 0 || probe !== own.probe) return false
    return below === own.below && starts.length === own.starts.length
  }

  /** Returns false if the lane refused the frame. */
  sendTo(follower: NodeId, lane: Lane): boolean {
    const onTaken = this.#release && this.close
    const isQueued = this.#node.send(follower, lane, this.#chunks, { crc: this.#crc, onTaken })
    if (isQueued) this.#refCount++
    return isQueued
  }

  /** Drops one reference. The batches' memory is released once the last connection has consumed them. */
  readonly close = (): void => {
    if (--this.#refCount === 0) this.#release?.()
  }
}
