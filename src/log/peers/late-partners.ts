// Tells a node's quiet peers that one of its partners is late (`partners.ts`, law R8 in docs/laws.md). They then test
// their own link to it, and so learn of a power cut or a frozen process about as soon as its partners do. A report alone
// makes no node count as down.
//
// LATE_PARTNER: u8 kind, i32 node id.

import { asNodeId, type NodeId } from '#foundation/base/brand.ts'
import type { Clock } from '#foundation/env/env.ts'
import type { Reader } from '#foundation/protocol/reader.ts'
import { Writer } from '#foundation/protocol/writer.ts'
import { FrameKind } from './frame-kinds.ts'
import type { Liveness } from './liveness/liveness.ts'

/** A partner that keeps being late is reported only this often, because each report makes all nodes probe it. */
const REPORT_INTERVAL_MS = 2_000
/** A node that stalls for this long is short of CPU, like its late partners probably, and reports would add to that. */
const OWN_STALL_MS_MAX = 1_000

export interface LatePartnersCluster {
  readonly peers: readonly NodeId[]
  readonly liveness: Pick<Liveness, 'isQuiet' | 'probe' | 'ownStallMs'> | undefined
  send(to: NodeId, lane: 'control', frame: readonly Uint8Array[]): boolean
}

export class LatePartners {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #cluster: LatePartnersCluster
  readonly #reportedMs = new Map<NodeId, number>()

  constructor(clock: Pick<Clock, 'monotonicMs'>, cluster: LatePartnersCluster) {
    this.#clock = clock
    this.#cluster = cluster
  }

  report(partner: NodeId): void {
    const { liveness, peers } = this.#cluster
    const nowMs = this.#clock.monotonicMs()
    for (const [peer, atMs] of this.#reportedMs) if (nowMs - atMs >= REPORT_INTERVAL_MS) this.#reportedMs.delete(peer)
    if (liveness === undefined || liveness.ownStallMs >= OWN_STALL_MS_MAX || this.#reportedMs.has(partner)) return
    this.#reportedMs.set(partner, nowMs)
    const frame = encodeLatePartner(partner)
    for (const peer of peers) if (liveness.isQuiet(peer)) this.#cluster.send(peer, 'control', frame)
  }

  /** `reader` is past the kind byte. Throws ProtocolError. */
  receive(reader: Reader): void {
    this.#cluster.liveness?.probe(asNodeId(reader.int32()))
  }
}

export function encodeLatePartner(partner: NodeId): readonly Uint8Array[] {
  const writer = new Writer(8)
  writer.int8(FrameKind.LATE_PARTNER)
  writer.int32(partner)
  return writer.finish()
}
