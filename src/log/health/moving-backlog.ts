// Keeps leaderships from moving in circles when all network links are too slow for the load. A node with a backlog is
// demoted. Its links then look healthy, and the next leader gets the backlog. This class recognizes such a backlog from
// the peers' health verdicts, so that this node is not demoted in turn. `link-capacity.ts` usually prevents the first
// demotion by a bandwidth test, but a traffic shaper may let that short test pass.

import { type HealthVerdict, isSick } from './verdict.ts'

/** The time that the peer needs to transfer its leaderships, and this node to measure a sustained backlog. */
const MOVE_MS = 20_000

const isSickWithBacklog = (verdict: HealthVerdict): boolean =>
  isSick(verdict) && verdict.causes.some(({ cause }) => cause === 'link-backlog')

export interface BacklogObservation {
  readonly hasBacklog: boolean
  readonly own: HealthVerdict
  readonly peers: readonly HealthVerdict[]
  readonly nowMs: number
}

export class MovingBacklog {
  #sickPeers = 0
  #peerDemotedMs = -Infinity
  #hadBacklog = false
  #hasMovedHere = false

  /** Must be called once per check. True if the load explains this node's backlog, so that it is no symptom. */
  check({ hasBacklog, own, peers, nowMs }: BacklogObservation): boolean {
    const sickPeers = peers.filter(isSickWithBacklog).length
    if (sickPeers > this.#sickPeers) this.#peerDemotedMs = nowMs
    this.#sickPeers = sickPeers
    if (!hasBacklog || isSickWithBacklog(own)) this.#hasMovedHere = false
    else if (!this.#hadBacklog) this.#hasMovedHere = nowMs - this.#peerDemotedMs <= MOVE_MS
    this.#hadBacklog = hasBacklog
    // While the peer still has its backlog, this one has not moved, and may be a second fault.
    return this.#hasMovedHere && sickPeers === 0
  }
}
