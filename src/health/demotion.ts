// Turns a node's symptoms into its verdict, once a second. A demotion needs a symptom that persists, and outlasts it by a back-off,
// because many symptoms vanish as soon as the node leads nothing.

import type { NodeId } from '../base/brand.ts'
import { Incidents } from './incidents.ts'
import { type DemotionRequest, mayBeDemoted, type Symptom, Urgency, urgencyOf } from './judge.ts'
import { type HealthCause, type HealthFinding, HEALTHY, type HealthVerdict } from './verdict.ts'

/**
 * For how many checks a node must have asked before it is demoted. By then it has the reports that its peers made after the same
 * onset, and they have its request.
 */
const CONFIRMING_CHECKS = 3
/** A symptom that persists for this long after the demotion is not caused by the node's leaderships. */
const LASTING_MS = 30_000

export interface DemotionInput {
  readonly symptoms: readonly Symptom[]
  /** Whether the newest samples still show the symptom. */
  readonly isCurrent: (cause: HealthCause) => boolean
  readonly describe: (symptom: Symptom) => string
  /** The peers that have reported. Empty if no node may be demoted. */
  readonly peers: readonly DemotionRequest[]
  readonly nodes: number
  readonly nowMs: number
}

export class Demotion {
  readonly #nodeId: NodeId
  readonly #demotions = new Incidents(0)
  /** The times that this node had to give its place among the demoted nodes to another one. */
  readonly #displacements = new Incidents(0)
  #isDisplaced = false
  #sickSinceMs = 0
  #verdict = HEALTHY
  #urgency: number = Urgency.NONE
  #askedUrgency: number = Urgency.NONE
  #checks = 0
  /** The causes of the current or latest demotion for a symptom. */
  #lastCauses: readonly string[] = []

  constructor(nodeId: NodeId) {
    this.#nodeId = nodeId
  }

  get verdict(): HealthVerdict {
    return this.#verdict
  }

  /** How urgently this node asks for a place. */
  get urgency(): number {
    return this.#askedUrgency
  }

  check({ symptoms, isCurrent, describe, peers, nodes, nowMs }: DemotionInput): void {
    const { isDemoted: wasDemoted, isBackingOff: wasBackingOff } = this.#verdict
    const wasSick = wasDemoted && !wasBackingOff
    const backOffMs = this.#demotions.backOffMs(nowMs)
    const acute = symptoms.filter((symptom) => urgencyOf(symptom) >= Urgency.SLOW)
    // A symptom that is already fading does not begin a demotion. The peers' may have faded a little earlier.
    const counted = symptoms.filter(({ cause }) => wasSick || cause === 'flapping' || isCurrent(cause))
    const urgency = Math.max(backOffMs > 0 ? Urgency.RECOVERED : Urgency.NONE, ...counted.map(urgencyOf))
    this.#checks = urgency === Urgency.NONE || isAcute(urgency) !== isAcute(this.#urgency) ? 0 : this.#checks + 1
    this.#urgency = urgency
    const isConfirmed = this.#checks >= CONFIRMING_CHECKS
    this.#askedUrgency = this.#abstains(nowMs) ? Urgency.NONE : urgency
    const request = { nodeId: this.#nodeId, urgency: this.#askedUrgency, isDemoted: wasDemoted }
    const isDemoted = (wasDemoted || isConfirmed) && peers.length > 0 && mayBeDemoted(request, peers, nodes)
    if (isDemoted) this.#isDisplaced = false
    else if (wasDemoted && urgency !== Urgency.NONE && peers.length > 0) {
      this.#isDisplaced = true
      const isLasting =
        wasSick && nowMs - this.#sickSinceMs >= LASTING_MS && acute.some(({ cause }) => isCurrent(cause))
      // A peer with a severe symptom never waits, so this node must.
      if (!isLasting || peers.some((peer) => peer.urgency === Urgency.FAILED)) this.#displacements.add(nowMs)
    }
    const isSick = isDemoted && isAcute(urgency) && (wasSick || isConfirmed)
    if (isSick) {
      if (wasSick) this.#demotions.prolong(nowMs)
      else {
        this.#demotions.add(nowMs)
        this.#sickSinceMs = nowMs
      }
      this.#lastCauses = acute.map(({ cause }) => cause)
    }
    // An outlier is named only once it is confirmed. Until then, the peers may turn out to have the same symptom.
    const shown = symptoms.filter(({ isSevere }) => isSevere || isDemoted || isConfirmed)
    const causes: HealthFinding[] = shown.map((symptom) => ({ cause: symptom.cause, detail: describe(symptom) }))
    if (isDemoted && !isSick && backOffMs > 0) {
      const detail = `recovered; it may lead again in ${Math.ceil(backOffMs / 1000)} s`
      const over = this.#lastCauses.filter((cause) => !shown.some((symptom) => symptom.cause === cause))
      causes.push(...over.map((cause) => ({ cause, detail })))
    }
    this.#verdict = { isDemoted, isBackingOff: isDemoted && !isSick, causes }
  }

  /**
   * Moving thousands of leaderships can make each node of a busy cluster stand out in turn. So that they do not move for ever, a
   * displaced node waits longer each time before it asks again, unless its symptom is severe or lasting. A mere back-off is no reason
   * to ask.
   */
  #abstains(nowMs: number): boolean {
    if (!this.#isDisplaced || this.#urgency === Urgency.FAILED) return false
    return this.#urgency === Urgency.RECOVERED || this.#displacements.backOffMs(nowMs) > 0
  }
}

const isAcute = (urgency: number): boolean => urgency >= Urgency.SLOW
