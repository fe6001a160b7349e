// One append of a leader as it goes to followers. Those that are at the same place get the same frame, so its batches are read, and
// their checksum is computed, once for all of them.

import type { LogId, NodeId } from '../base/brand.ts'
import { Level } from '../base/format-level.ts'
import { comparePositions, type Position } from '../base/position.ts'
import { payloadCrc } from '../cluster/transport/frames.ts'
import type { SendPlan } from '../raft/events.ts'
import type { Raft } from '../raft/raft.ts'
import { hasTransactionalBatch } from '../records/markers.ts'
import type { StoredBytes } from '../storage/store.ts'
import { encodeGroupMessage, type WireBatch } from './group-codec.ts'
import type { GroupNode } from './group-node.ts'

export type AppendPlan = Extract<SendPlan, { kind: 'append' }>

export class AppendFrame {
  /** A follower that has taken it holds the log up to here. */
  readonly upTo: Position
  /** Its batches have so many bytes. */
  readonly bytes: number
  readonly #node: GroupNode
  readonly #plan: AppendPlan
  readonly #chunks: readonly Uint8Array[]
  readonly #batches: readonly Uint8Array[]
  readonly #crc: number
  readonly #release: (() => void) | undefined
  /** Who made it is one of them until `close`; the others are connections that have not taken its bytes yet. */
  #users = 1

  constructor(
    of: { readonly node: GroupNode; readonly group: LogId; readonly raft: Raft<WireBatch> },
    plan: AppendPlan,
    read: StoredBytes | undefined,
  ) {
    const { prev, starts, probe } = plan
    const { term, commit, logStart, round } = of.raft.appendFields
    const writer = of.node.groupFrame()
    encodeGroupMessage(
      writer,
      of.group,
      { kind: 'append', term, commit, logStart, round, prev, starts, probe, batches: [] },
      read?.chunks,
    )
    this.upTo = { epoch: starts.at(-1)?.epoch ?? prev.epoch, offset: read?.next ?? plan.from }
    this.bytes = read?.bytes ?? 0
    this.#node = of.node
    this.#plan = plan
    this.#chunks = writer.finish()
    this.#batches = read?.chunks ?? []
    this.#crc = payloadCrc(this.#chunks)
    this.#release = read?.release
  }

  /** Both plans must be of one state of the leader: all else that a frame says follows from that. */
  carriesOut({ prev, probe }: AppendPlan): boolean {
    return comparePositions(prev, this.#plan.prev) === 0 && probe === this.#plan.probe
  }

  /** A follower that was restarted with an earlier build must not get transactional batches. */
  isReadableBy(follower: NodeId): boolean {
    if (this.#node.knowsLevel(follower, Level.TRANSACTIONS)) return true
    return !this.#batches.some(hasTransactionalBatch)
  }

  /** False: the lane did not take it. */
  sendTo(follower: NodeId): boolean {
    const onTaken = this.#release && this.close
    const isQueued = this.#node.send(follower, 'data', this.#chunks, { crc: this.#crc, onTaken })
    if (isQueued) this.#users++
    return isQueued
  }

  /** It goes to nobody else. The memory of its batches is given back once the last connection has taken them. */
  readonly close = (): void => {
    if (--this.#users === 0) this.#release?.()
  }
}
