// Counts how often each peer goes down without having announced a shutdown. After repeated outages, the peer must not
// lead until a back-off has passed. A node can't count its own outages, because a crash erases its count.

import type { NodeId } from '#foundation/base/brand.ts'
import { Incidents } from './incidents.ts'
import { minorityOf } from './symptoms.ts'

/** An outage is counted after this long, when it is clear whether this node was the cause. */
const SETTLE_MS = 2_000
/** A peer that was up for less than this was still reconnecting after its previous outage. */
const RECONNECTING_MS = 500

interface Outage {
  readonly peer: NodeId
  readonly atMs: number
  isSettled: boolean
}

export class PeerOutages {
  readonly #incidents = new Map<NodeId, Incidents>()
  #recent: Outage[] = []
  #pausedAtMs = -Infinity

  wentDown(peer: NodeId, { upForMs, nowMs }: { readonly upForMs: number; readonly nowMs: number }): void {
    if (upForMs < RECONNECTING_MS || this.#recent.some((outage) => outage.peer === peer)) return
    this.#recent.push({ peer, atMs: nowMs, isSettled: false })
  }

  /** This node's own process was paused until now, which makes all peers time out. */
  paused(nowMs: number): void {
    this.#pausedAtMs = nowMs
  }

  /**
   * Counts the outages that are old enough. If this node lost more than a minority at once, the fault was probably its
   * own.
   */
  settle(nowMs: number, nodes: number): void {
    for (const outage of this.#recent) {
      if (outage.isSettled || nowMs - outage.atMs < SETTLE_MS) continue
      outage.isSettled = true
      const together = this.#recent.filter(({ atMs }) => Math.abs(atMs - outage.atMs) <= SETTLE_MS)
      if (together.length > minorityOf(nodes) || this.#pausedAtMs >= outage.atMs - SETTLE_MS) continue
      this.#incidents.getOrInsertComputed(outage.peer, () => new Incidents(1)).add(nowMs)
    }
    this.#recent = this.#recent.filter(({ atMs }) => nowMs - atMs <= 2 * SETTLE_MS)
  }

  /** The peer's back-off begins when it is up again. */
  stillDown(peer: NodeId, nowMs: number): void {
    const incidents = this.#incidents.get(peer)
    if (incidents !== undefined && incidents.backOffMs(nowMs) > 0) incidents.prolong(nowMs)
  }

  of(peer: NodeId, nowMs: number): { readonly count: number; readonly backOffMs: number } {
    const incidents = this.#incidents.get(peer)
    return { count: incidents?.count(nowMs) ?? 0, backOffMs: Math.ceil(incidents?.backOffMs(nowMs) ?? 0) }
  }

  /** Whether the peer is backing off, or will be if its latest outage is counted. */
  isSuspected(peer: NodeId, nowMs: number): boolean {
    const { count, backOffMs } = this.of(peer, nowMs)
    return backOffMs > 0 || (count > 0 && this.#recent.some((outage) => outage.peer === peer && !outage.isSettled))
  }
}
