// Tells other nodes that one of this node's partners is late (`partners.ts`, law R8 in docs/laws.md). Those that are quiet
// with it then test their own link, and so learn of a power cut or a frozen process about as soon as its partners do. A
// report alone makes no node count as down.
//
// LATE_PARTNER: u8 kind, i32 node id.

import { asNodeId, type NodeId } from '#foundation/base/brand.ts'
import type { Clock } from '#foundation/env/env.ts'
import type { Reader } from '#foundation/protocol/reader.ts'
import { Writer } from '#foundation/protocol/writer.ts'
import { FrameKind } from './frame-kinds.ts'
import type { Liveness } from './liveness/liveness.ts'
import type { Partners } from './partners.ts'

/** A partner that keeps being late is reported only this often, because each report makes all nodes probe it. */
const REPORT_INTERVAL_MS = 2_000
/** A node that repeatedly stalls for this long is short of CPU, like its late partners probably, and reports would add to that. */
const OWN_STALL_MS_MAX = 1_000

export interface LatePartnersCluster {
  readonly peers: readonly NodeId[]
  readonly liveness: Pick<Liveness, 'isUp' | 'isQuiet' | 'probe' | 'ownStalls'> | undefined
  readonly partners: Pick<Partners, 'isInCell'>
  send(to: NodeId, lane: 'control', frame: readonly Uint8Array[]): boolean
}

export class LatePartners {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #cluster: LatePartnersCluster
  /** The reports of the last `REPORT_INTERVAL_MS`. `isDue` is set if the partner has been late again since. */
  readonly #recent = new Map<NodeId, { readonly atMs: number; isDue: boolean }>()

  constructor(clock: Pick<Clock, 'monotonicMs'>, cluster: LatePartnersCluster) {
    this.#clock = clock
    this.#cluster = cluster
  }

  report(partner: NodeId): void {
    const { liveness, peers, partners } = this.#cluster
    if (liveness === undefined || liveness.ownStalls.repeatedMs >= OWN_STALL_MS_MAX) return
    const recent = this.#recent.get(partner)
    if (recent !== undefined) {
      recent.isDue = true
      return
    }
    this.#recent.set(partner, { atMs: this.#clock.monotonicMs(), isDue: false })
    // This node's other partners may be quiet with the late one too. Only its cell tells them, because where all nodes are
    // partners, each would otherwise tell all about every shard of a machine.
    const tellsPartners = partners.isInCell(partner)
    const frame = encodeLatePartner(partner)
    for (const peer of peers) {
      const isTold = liveness.isQuiet(peer) || (tellsPartners && liveness.isUp(peer))
      if (isTold && peer !== partner) this.#cluster.send(peer, 'control', frame)
    }
  }

  /** Call in each heartbeat interval. Sends the reports that had to wait. */
  tick(): void {
    for (const [partner, { atMs, isDue }] of this.#recent) {
      if (this.#clock.monotonicMs() - atMs < REPORT_INTERVAL_MS) continue
      this.#recent.delete(partner)
      if (isDue) this.report(partner)
    }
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
