// Keeps the health monitor from blaming this node for stalls that all nodes have (law R8 in docs/laws.md). If all disks
// or links stall now and then, one node's stalls sometimes fall close together by chance. The usual ten seconds of
// samples are too few to tell that from a fault. So this class keeps a minute of the peers' signals.

import type { NodeId } from '#foundation/base/brand.ts'
import { type HealthSignals, type SignalLimit, upperMedian } from './symptoms.ts'
import type { HealthCause } from './verdict.ts'

/** Reports are added once a second. */
const REPORTS_KEPT = 60

export class PeerStalls {
  #history: ReadonlyMap<NodeId, readonly HealthSignals[]> = new Map()

  /** Adds the newest samples of the peers that have reported, and forgets the other peers. */
  add(peers: readonly { readonly nodeId: NodeId; readonly current?: HealthSignals | undefined }[]): void {
    this.#history = new Map(
      peers.map(({ nodeId, current = {} }) => [
        nodeId,
        [...(this.#history.get(nodeId) ?? []), current].slice(-REPORTS_KEPT),
      ]),
    )
  }

  /**
   * Whether the peers explain this node's bad signal: it is intermittent and not severe, and the median peer has had a
   * second that was about as bad. `floor` is the value from which a signal counts as bad. `uninterrupted` holds the
   * values that all of the newest samples have reached.
   */
  explain(
    cause: HealthCause,
    own: { readonly signals: HealthSignals; readonly uninterrupted: HealthSignals },
    { floor, severe, factor }: SignalLimit,
  ): boolean {
    const value = own.signals[cause] ?? 0
    if (value >= severe || (own.uninterrupted[cause] ?? 0) >= floor) return false
    const worst = [...this.#history.values()].map((reports) => Math.max(...reports.map((report) => report[cause] ?? 0)))
    const typical = upperMedian(worst) ?? 0
    return typical >= floor && value < factor * typical
  }
}
