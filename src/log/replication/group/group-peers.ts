// Tracks the other nodes that one replica deals with, and drives the leader's part of a reassignment. The controller
// names the next voter set (a step). The leader replicates to the new members as learners, and asks the Raft core for
// the change once they have nearly caught up.

import type { LeaderEpoch, NodeId, Offset } from '#foundation/base/brand.ts'
import type { Voter } from '#foundation/base/voter.ts'
import { VoterSet, voterSetProblem } from '#foundation/base/voter-set.ts'
import type { RaftEvent } from '#log/raft/events.ts'
import type { Raft } from '#log/raft/raft.ts'
import type { StoredLog } from '#log/storage/store.ts'
import type { FollowerTracker } from '../leader/followers.ts'
import type { WireBatch } from './group-codec.ts'
import type { RaftGroupServices } from './group-services.ts'

/**
 * The most that a new member may lag when a voter change starts, because appends pause until the new voters have the
 * whole log.
 */
const LAG_MS_MAX = 200

export interface TargetVoterSet {
  readonly voters: readonly Voter[]
  /** Increases with each step of a reassignment. */
  readonly id: number
}

/** A committed epoch whose configuration is a single voter set. */
export interface CommittedConfiguration {
  readonly epoch: LeaderEpoch
  readonly startOffset: Offset
  readonly voters: readonly Voter[]
}

export interface GroupPeersOptions {
  readonly node: Pick<RaftGroupServices, 'nodeId' | 'clock' | 'isUp' | 'peerEventCount' | 'addPartner'>
  readonly stored: Pick<StoredLog, 'epochs'>
  readonly raft: Raft<WireBatch>
  readonly followers: FollowerTracker
  readonly step: (event: RaftEvent<WireBatch>) => void
  /** Called when a node is no longer a learner. */
  readonly forget: (learner: NodeId) => void
}

const NONE: readonly never[] = []

export class GroupPeers {
  /** How many of the node's peer events (a peer came up or went down) this group has seen. `PeerEvents` advances it. */
  eventsSeen: number
  readonly #options: GroupPeersOptions
  /**
   * The peers whose up and down events are passed to this group's Raft core. Passing every node's events to every group
   * would not scale.
   */
  #tracked: readonly NodeId[] = NONE
  /** Learners that are independent of any reassignment. They are replicated to whenever this replica leads. */
  #permanentLearners: readonly Voter[] = NONE
  /**
   * The voter set that the controller wants next. It is forgotten, along with its learners, when this leadership ends.
   */
  #step: TargetVoterSet | undefined
  #learners: readonly Voter[] = NONE

  constructor(options: GroupPeersOptions) {
    this.#options = options
    this.eventsSeen = options.node.peerEventCount
  }

  /** Leader only. The followers that are in neither voter set. */
  get learners(): readonly Voter[] {
    const { voters } = this.#options.raft
    return this.#learners.filter(({ nodeId }) => !voters.has(nodeId))
  }

  /** The current configuration, if this leader has committed in its epoch and no voter change is in progress. */
  get committed(): CommittedConfiguration | undefined {
    const { raft, stored } = this.#options
    if (!raft.established || raft.voters.isJoint || raft.changingVoters) return undefined
    const { epoch, start } = stored.epochs.entries.at(-1)!
    return { epoch, startOffset: start, voters: raft.voters.current }
  }

  /**
   * The nodes whose failure this replica must notice at once (law R8.17 in docs/laws.md). A learner needs none: its leader
   * watches it during a reassignment, and nothing waits for the learners of the metadata log.
   */
  get partners(): readonly NodeId[] {
    const { raft } = this.#options
    const voters = raft.isVoter ? raft.voters.nodes : NONE
    return this.#step === undefined ? voters : [...voters, ...this.#step.voters.map(({ nodeId }) => nodeId)]
  }

  /** Call at the start, and whenever the voters have changed. */
  trackVoters(): void {
    for (const voter of this.#options.raft.voters.nodes) this.track(voter)
    this.#addPartners()
  }

  #addPartners(): void {
    for (const peer of this.partners) this.#options.node.addPartner(peer)
  }

  isTracked(peer: NodeId): boolean {
    return this.#tracked.includes(peer)
  }

  /**
   * Starts passing the peer's up and down events to the Raft core. Call this before the core sees the peer as a voter,
   * learner, leader or candidate.
   */
  track(peer: NodeId): void {
    if (this.#tracked.includes(peer)) return
    const { node, step } = this.#options
    this.#tracked = this.#tracked.concat(peer)
    if (node.isUp(peer)) step({ kind: 'peer-up', peer, nowMs: node.clock.monotonicMs() })
  }

  /**
   * Whether to accept messages from this peer. A known node with a different data directory is rejected, because it is
   * a different replica (law R6 in docs/laws.md). An unknown node is accepted, because it may be in a configuration
   * that this replica has not received yet; the Raft core never counts such a node towards a quorum.
   */
  admits(peer: NodeId, directoryId: string): boolean {
    const known =
      this.#options.raft.voters.directoryOf(peer) ?? this.#learners.find(({ nodeId }) => nodeId === peer)?.directoryId
    return known === undefined || known === directoryId
  }

  /** Sets the permanent learners. The metadata log uses them to reach the nodes that are not its voters. */
  setStandingLearners(learners: readonly Voter[]): void {
    this.#permanentLearners = learners
    this.#updateLearners()
  }

  /**
   * Leader only. Sets the voter set to move to in this epoch. A target with a lower id than the current one is ignored.
   */
  setStep(step: TargetVoterSet | undefined): void {
    if (step !== undefined && step.id < (this.#step?.id ?? 0)) return
    this.#step = step
    this.#addPartners()
    this.#updateLearners()
    this.changeIfReady()
  }

  /** Forgets the target voter set, because the next leader reads it from the current metadata. */
  leadershipEnded(): void {
    if (this.#step !== undefined) this.setStep(undefined)
  }

  changeIfReady(): void {
    const to = this.#step?.voters
    const { node, raft, step } = this.#options
    if (to === undefined || !raft.canChangeVoters(to) || !this.#isReady(to)) return
    step({ kind: 'change-voters', to, nowMs: node.clock.monotonicMs() })
  }

  #isReady(to: readonly Voter[]): boolean {
    const { node, raft, followers } = this.#options
    const { voters } = raft
    const isReached = to.length === voters.current.length && to.every((voter) => voters.includes(voter))
    if (isReached || voterSetProblem(voters.current, to) !== undefined) return false
    const joint = new VoterSet(voters.current, to)
    const isCaughtUp = (peer: NodeId): boolean => peer === node.nodeId || followers.isCaughtUp(peer, LAG_MS_MAX)
    return joint.nodes.every((peer) => voters.has(peer) || isCaughtUp(peer)) && joint.hasQuorum(isCaughtUp)
  }

  #updateLearners(): void {
    const { node, raft, step, forget } = this.#options
    const wanted = new Map<NodeId, Voter>()
    for (const voter of [...(this.#step?.voters ?? []), ...this.#permanentLearners]) wanted.set(voter.nodeId, voter)
    wanted.delete(node.nodeId)
    const gone = this.#learners.filter(({ nodeId }) => !wanted.has(nodeId))
    const isSame = gone.length === 0 && wanted.size === this.#learners.length
    this.#learners = [...wanted.values()]
    if (isSame) return
    for (const peer of wanted.keys()) this.track(peer)
    step({ kind: 'learners', nodes: [...wanted.keys()] })
    for (const { nodeId } of gone) if (!raft.voters.has(nodeId)) forget(nodeId)
  }
}
