// Decides once a second, from this node's symptoms, whether it is demoted, and produces its verdict. A symptom is
// *acute* if the node is slow or failing now, rather than flapping.
//
// Only a minority may be demoted (law R8 in docs/laws.md), so a node asks for one of those places by reporting an
// *urgency* to its peers, which ranks the requests: `RECOVERED` (only finishing a back-off) < `FLAPPING` < `SLOW` <
// `FAILED` (severe). A demotion needs a symptom that persists. It continues for a back-off after the symptom ends,
// because many symptoms vanish as soon as the node leads nothing.

import { assert } from '#foundation/base/assert.ts'
import type { NodeId } from '#foundation/base/brand.ts'
import { Incidents } from './incidents.ts'
import { type DemotionRequest, mayBeDemoted, type Symptom, Urgency, urgencyOf } from './symptoms.ts'
import { type HealthCause, type HealthFinding, HEALTHY, type HealthVerdict } from './verdict.ts'

/**
 * For how many checks a node must ask before it is demoted. By then its peers have seen the request, and their reports
 * show whether the same fault has hit them too.
 */
const CONFIRMING_CHECKS = 3
/** A symptom that persists for this long after the demotion is not caused by the node's leaderships. */
const LASTING_MS = 30_000

type State =
  | { readonly name: 'healthy' }
  /**
   * Asks for a place among the demoted nodes, and keeps its leaderships until the request is confirmed and a place is
   * free.
   */
  | { readonly name: 'asking' }
  /** Demoted for an acute symptom. */
  | { readonly name: 'sick'; readonly sinceMs: number }
  /** Demoted without an acute symptom: it has recovered, or is flapping. */
  | { readonly name: 'backing-off' }
  /** Has lost its place to another node, and may have to wait before it asks again. */
  | { readonly name: 'displaced' }

export type DemotionState = State['name']

/**
 * A demoted node is `asking` again while no node may be demoted. A sick one is `healthy` at once if it was frozen
 * through its back-off.
 */
const TRANSITIONS: Readonly<Record<DemotionState, readonly DemotionState[]>> = {
  healthy: ['asking'],
  asking: ['healthy', 'sick', 'backing-off'],
  sick: ['backing-off', 'displaced', 'asking', 'healthy'],
  'backing-off': ['healthy', 'sick', 'displaced', 'asking'],
  displaced: ['healthy', 'sick', 'backing-off'],
}

const isDemoted = ({ name }: State): boolean => name === 'sick' || name === 'backing-off'
const isAcute = (urgency: number): boolean => urgency >= Urgency.SLOW
const acuteCauses = (symptoms: readonly Symptom[]): HealthCause[] =>
  symptoms.filter((symptom) => isAcute(urgencyOf(symptom))).map(({ cause }) => cause)

/** What one check makes of the symptoms. */
interface Assessment {
  readonly urgency: number
  /** For how many checks the urgency has stayed acute, or has stayed mild. */
  readonly checks: number
  /** What the node reports to its peers: `urgency`, or none while it abstains. */
  readonly askedUrgency: number
}

export interface DemotionInput {
  readonly symptoms: readonly Symptom[]
  /** Whether the newest samples still show the symptom, and those of the peers do not. */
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
  #state: State = { name: 'healthy' }
  #assessment: Assessment = { urgency: Urgency.NONE, checks: 0, askedUrgency: Urgency.NONE }
  #verdict = HEALTHY
  /** The causes of the current or latest demotion for a symptom. */
  #lastCauses: readonly string[] = []

  constructor(nodeId: NodeId) {
    this.#nodeId = nodeId
  }

  get state(): DemotionState {
    return this.#state.name
  }

  get verdict(): HealthVerdict {
    return this.#verdict
  }

  /** How urgently this node asks for a place. */
  get urgency(): number {
    return this.#assessment.askedUrgency
  }

  check(input: DemotionInput): void {
    assert(input.peers.length < input.nodes, 'the nodes include this one and its peers')
    this.#assessment = this.#assess(input)
    const next = this.#nextState(input)
    if (next !== this.state) this.#transitionTo(next, input)
    if (next === 'sick') {
      this.#demotions.prolong(input.nowMs)
      this.#lastCauses = acuteCauses(input.symptoms)
    }
    this.#verdict = this.#verdictOf(input)
    assert(!this.#verdict.isDemoted || this.#verdict.causes.length > 0, 'a demoted node names a cause')
    assert(!this.#verdict.isDemoted || this.urgency !== Urgency.NONE, 'a demoted node asks for its place')
  }

  get #isConfirmed(): boolean {
    return this.#assessment.checks >= CONFIRMING_CHECKS
  }

  #assess({ symptoms, isCurrent, nowMs }: DemotionInput): Assessment {
    // A symptom that is already fading does not begin a demotion. The peers' may have faded a little earlier.
    const counted = symptoms.filter(({ cause }) => this.state === 'sick' || cause === 'flapping' || isCurrent(cause))
    const ofBackOff = this.#demotions.backOffMs(nowMs) > 0 ? Urgency.RECOVERED : Urgency.NONE
    const urgency = Math.max(ofBackOff, ...counted.map(urgencyOf))
    const persists = urgency !== Urgency.NONE && isAcute(urgency) === isAcute(this.#assessment.urgency)
    return {
      urgency,
      checks: persists ? this.#assessment.checks + 1 : 0,
      askedUrgency: this.#abstains(urgency, nowMs) ? Urgency.NONE : urgency,
    }
  }

  #nextState({ peers, nodes, nowMs }: DemotionInput): DemotionState {
    const { urgency, askedUrgency } = this.#assessment
    const request = { nodeId: this.#nodeId, urgency: askedUrgency, isDemoted: isDemoted(this.#state) }
    const hasPlace = peers.length > 0 && mayBeDemoted(request, peers, nodes)
    const isWell = urgency === Urgency.NONE
    const demoted = isAcute(urgency) && this.#isConfirmed ? 'sick' : 'backing-off'
    switch (this.state) {
      case 'healthy':
      case 'asking':
        if (hasPlace && this.#isConfirmed) return demoted
        return isWell ? 'healthy' : 'asking'
      case 'sick':
      case 'backing-off':
        if (hasPlace) return demoted
        if (isWell) return 'healthy'
        return peers.length > 0 ? 'displaced' : 'asking'
      case 'displaced':
        if (hasPlace && this.#isConfirmed) return demoted
        return isWell && this.#displacements.backOffMs(nowMs) === 0 ? 'healthy' : 'displaced'
    }
  }

  #transitionTo(name: DemotionState, input: DemotionInput): void {
    const { peers, nodes, nowMs } = input
    assert(TRANSITIONS[this.state].includes(name), `a node that is ${this.state} cannot become ${name}`)
    const next: State = name === 'sick' ? { name, sinceMs: nowMs } : { name }
    if (isDemoted(next) && !isDemoted(this.#state)) {
      const demoted = 1 + peers.filter((peer) => peer.isDemoted).length
      assert(2 * demoted < nodes, 'the demoted nodes stay a minority (law R8)')
    }
    if (name === 'sick') this.#demotions.add(nowMs)
    if (name === 'displaced' && this.#mustWaitIfDisplaced(input)) this.#displacements.add(nowMs)
    this.#state = next
  }

  #mustWaitIfDisplaced({ symptoms, isCurrent, peers, nowMs }: DemotionInput): boolean {
    const state = this.#state
    const isLasting =
      state.name === 'sick' && nowMs - state.sinceMs >= LASTING_MS && acuteCauses(symptoms).some(isCurrent)
    // A peer with a severe symptom never waits, so this node must.
    return !isLasting || peers.some((peer) => peer.urgency === Urgency.FAILED)
  }

  /**
   * Whether a displaced node holds back its request. Moving thousands of leaderships can make each node of a busy
   * cluster stand out in turn. To end that cycle, a displaced node waits longer each time before it asks again, unless
   * its symptom is severe or lasting. It never asks just to finish a back-off.
   */
  #abstains(urgency: number, nowMs: number): boolean {
    if (this.state !== 'displaced' || urgency === Urgency.FAILED) return false
    return urgency === Urgency.RECOVERED || this.#displacements.backOffMs(nowMs) > 0
  }

  #verdictOf({ symptoms, describe, nowMs }: DemotionInput): HealthVerdict {
    // An outlier is named only once it is confirmed. Until then, the peers may turn out to have the same symptom.
    const shown = symptoms.filter(({ isSevere }) => isSevere || isDemoted(this.#state) || this.#isConfirmed)
    const causes: HealthFinding[] = shown.map((symptom) => ({ cause: symptom.cause, detail: describe(symptom) }))
    const isBackingOff = this.state === 'backing-off'
    const backOffMs = this.#demotions.backOffMs(nowMs)
    if (isBackingOff && backOffMs > 0) {
      const detail = `recovered; it may lead again in ${Math.ceil(backOffMs / 1000)} s`
      const over = this.#lastCauses.filter((cause) => !shown.some((symptom) => symptom.cause === cause))
      causes.push(...over.map((cause) => ({ cause, detail })))
    }
    return { isDemoted: isDemoted(this.#state), isBackingOff, causes }
  }
}
