// The invariants of voter changes (law R7), checked at every step and message of every replica.

import type { LogId } from '#foundation/base/brand.ts'
import { comparePositions, type Position } from '#foundation/base/position.ts'
import type { VoterSet } from '#foundation/base/voter-set.ts'
import type { ObservedGroup } from '#log/replication/observer.ts'
import { formatPosition, type Message, EMPTY_LOG_POSITION, type ReplicaStepObserver } from '../../invariants/raft.ts'
import type { ProblemName } from '../../world/problems.ts'
import type { World } from '../../world/world.ts'
import type { ReassignmentStepName } from './plan.ts'
import {
  hasQuorum,
  isMember,
  areVoterSetsEqual,
  sortVoterSets,
  formatVoterSets,
  VoterHistory,
} from './voter-history.ts'

/**
 * What the checker knows about one node's replica of one Raft group. The record of votes and acknowledgements survives restarts and
 * replica deletion.
 */
interface ReplicaFacts {
  readonly node: number
  group: ObservedGroup
  voters: VoterSet | undefined
  end: Position
  commit: Position
  /** The highest committed position that this replica has stored durably as a voter. */
  held: Position
  /** The highest log start offset that this replica has acknowledged. */
  logStart: number
  /** This replica's last acknowledgement in each term. */
  readonly acks: Map<number, { readonly durable: Position; readonly round: number }>
  /** The candidate that this replica voted for in each term. */
  readonly votes: Map<number, number>
}

interface GroupFacts {
  readonly history: VoterHistory
  readonly replicas: Map<number, ReplicaFacts>
}

export type ReassignmentStepListener = (step: ReassignmentStepName, node: number, group: LogId) => void

const isBefore = (a: Position, b: Position): boolean => comparePositions(a, b) < 0

export class QuorumInvariantChecker implements ReplicaStepObserver {
  readonly #world: World
  readonly #groups = new Map<LogId, GroupFacts>()
  readonly listeners: ReassignmentStepListener[] = []

  constructor(world: World) {
    this.#world = world
  }

  historyOf(id: LogId): VoterHistory | undefined {
    return this.#groups.get(id)?.history
  }

  /** Returns the log end of the node's latest replica of the group. */
  endOf(id: LogId, node: number): Position {
    return this.#groups.get(id)?.replicas.get(node)?.end ?? EMPTY_LOG_POSITION
  }

  /**
   * Checks a confirmed DeleteRecords. A majority of each voter set must have the new log start offset, or deleted records could
   * reappear.
   */
  logStartConfirmed(group: ObservedGroup, epoch: number, offset: number): void {
    const facts = this.#groups.get(group.id)
    const leader = [...(facts?.replicas.values() ?? [])].find((one) => one.group === group)
    if (facts?.history.hasChanged !== true || leader === undefined) return
    const sets = facts.history.setsOf(epoch)
    const has = (id: number): boolean => id === leader.node || (facts.replicas.get(id)?.logStart ?? 0) >= offset
    this.#world.count('trims after a voter change')
    if (hasQuorum(sets, has)) return
    const text = `confirms the log start ${offset} without a quorum of ${formatVoterSets(sets)}`
    this.#fail('no-quorum', leader, text)
  }

  stepped(node: number, group: ObservedGroup): void {
    const { raft } = group
    const facts = this.#factsOf(group)
    const replica = this.#replicaOf(facts, node, group)
    if (raft.role === 'leader' && !facts.history.epochs.has(raft.term)) this.#elected(facts, replica)
    if (raft.voters !== replica.voters || raft.end.epoch !== replica.end.epoch) {
      this.#checkVoters(facts, replica)
    }
    if (isBefore(replica.end, raft.end) && raft.role !== 'leader') this.#received(facts, replica)
    if (raft.role === 'leader' && isBefore(replica.commit, raft.commit)) this.#committed(facts, replica)
    this.#checkFloor(facts, replica)
    replica.end = raft.end
    replica.commit = raft.commit
    replica.voters = raft.voters
  }

  sent(node: number, group: ObservedGroup, to: number, message: Message): void {
    const facts = this.#groups.get(group.id)
    const replica = facts?.replicas.get(node)
    if (facts === undefined || replica?.group !== group) return
    if (message.kind === 'ack') {
      const before = replica.acks.get(message.term)?.durable ?? EMPTY_LOG_POSITION
      const isNews = !message.suspect && isBefore(before, message.durable)
      replica.acks.set(message.term, { durable: isNews ? message.durable : before, round: message.round })
      replica.logStart = Math.max(replica.logStart, message.logStart)
    } else if (message.kind === 'vote-grant') {
      replica.votes.set(message.term, to)
    } else if (message.kind === 'vote' || message.kind === 'pre-vote') {
      this.#checkCandidate(facts, replica, message.end)
    } else if (message.kind === 'clear') {
      this.#checkHealing(facts, replica, to, message.round)
    }
  }

  #factsOf(group: ObservedGroup): GroupFacts {
    let facts = this.#groups.get(group.id)
    if (facts === undefined) {
      const history = new VoterHistory(group.id, sortVoterSets(group.raft.voters.sets))
      facts = { history, replicas: new Map() }
      this.#groups.set(group.id, facts)
    }
    return facts
  }

  #replicaOf({ history, replicas }: GroupFacts, node: number, group: ObservedGroup): ReplicaFacts {
    const before = replicas.get(node)
    if (before?.group === group) return before
    const { end, commit, voters } = group.raft
    const replica: ReplicaFacts = {
      held: EMPTY_LOG_POSITION,
      logStart: 0,
      acks: new Map(),
      votes: new Map(),
      ...before,
      node,
      group,
      end,
      commit,
      voters: undefined,
    }
    replicas.set(node, replica)
    if (end.offset === 0 && (history.hasChanged || !isMember(voters.sets, node))) {
      this.#reach('learner created', replica)
    }
    return replica
  }

  /**
   * Checks that a new leader won a majority of each voter set in its last configuration, and that its new configuration is a valid
   * next step.
   */
  #elected(facts: GroupFacts, leader: ReplicaFacts): void {
    const { history, replicas } = facts
    const { node, end: parent } = leader
    const { term, voters, end: start } = leader.group.raft
    const [before, sets] = [history.setsOf(parent.epoch), sortVoterSets(voters.sets)]
    const voted = (id: number): boolean => id === node || replicas.get(id)?.votes.get(term) === node
    if (!hasQuorum(before, voted)) {
      this.#fail('no-quorum', leader, `won term ${term} without a quorum of ${formatVoterSets(before)}`)
    }
    const obstacle = this.#obstacleOf(history, leader, sets)
    if (obstacle !== undefined) {
      const change = `from ${formatVoterSets(before)} to ${formatVoterSets(sets)}`
      this.#fail('illegal-change', leader, `began epoch ${term}, ${change}: ${obstacle}`)
    }
    history.begin(term, { sets, parent, start })
    if (before.length > 1 && sets.length > 1) this.#world.count('repeated joint epochs')
    if (areVoterSetsEqual(before, sets)) return
    this.#world.note(`${history.id}: node ${node} begins epoch ${term} with ${formatVoterSets(sets)}`)
    this.#reach(sets.length > 1 ? 'joint epoch begun' : 'final epoch begun', leader)
  }

  #obstacleOf(history: VoterHistory, leader: ReplicaFacts, sets: VoterHistory['initial']): string | undefined {
    const { node, end: parent } = leader
    const before = history.setsOf(parent.epoch)
    const commit = this.#world.invariants.commitOf(history.id)
    if (!isMember(sets, node)) return 'it is no voter'
    if (areVoterSetsEqual(before, sets)) return undefined
    if (before.length === 1) {
      if (sets.length === 1 || !areVoterSetsEqual(before, sets.slice(0, 1))) return 'no joint epoch leads there'
      return isBefore(commit, parent) ? `${formatPosition(parent)} is not committed` : undefined
    }
    if (!areVoterSetsEqual(before.slice(1), sets)) return 'only the incoming set may follow a joint epoch'
    for (const epoch of history.lineage(parent.epoch)) {
      if (!areVoterSetsEqual(epoch.sets, before)) break
      if (!isBefore(commit, epoch.start)) return undefined
    }
    return 'the joint epoch is not committed'
  }

  #checkVoters({ history }: GroupFacts, replica: ReplicaFacts): void {
    const { end, voters } = replica.group.raft
    const [own, wanted] = [sortVoterSets(voters.sets), history.setsOf(end.epoch)]
    if (areVoterSetsEqual(own, wanted)) return
    const text = `ends at ${formatPosition(end)} with the voters ${formatVoterSets(own)}, not ${formatVoterSets(wanted)}`
    this.#fail('wrong-voters', replica, text)
  }

  #received({ history }: GroupFacts, replica: ReplicaFacts): void {
    const { term, end } = replica.group.raft
    const [before, sets] = [history.setsOf(replica.end.epoch), history.setsOf(end.epoch)]
    if (isMember(history.setsOf(term), replica.node)) {
      if (areVoterSetsEqual(before, sets) || end.epoch !== term) return
      return this.#reach(sets.length > 1 ? 'joint epoch accepted' : 'final epoch accepted', replica)
    }
    const commit = this.#world.invariants.commitOf(history.id)
    if (isBefore(commit, end)) {
      this.#fail('learner-ahead', replica, `holds ${formatPosition(end)}, and ${formatPosition(commit)} is committed`)
    } else if (!isBefore(end, commit)) {
      this.#reach('learner caught up', replica)
    }
  }

  #committed({ history, replicas }: GroupFacts, leader: ReplicaFacts): void {
    const { raft, stored } = leader.group
    const { term, commit } = raft
    if (commit.epoch !== term) return
    const sets = history.setsOf(term)
    const durableOn = (id: number): Position =>
      id === leader.node ? stored.durable : (replicas.get(id)?.acks.get(term)?.durable ?? EMPTY_LOG_POSITION)
    if (!hasQuorum(sets, (id) => !isBefore(durableOn(id), commit))) {
      this.#fail('no-quorum', leader, `commits ${formatPosition(commit)} without a quorum of ${formatVoterSets(sets)}`)
    }
    if (areVoterSetsEqual(history.setsOf(leader.commit.epoch), sets) || !history.hasChanged) return
    if (sets.length === 1) this.#world.count('voter changes')
    this.#reach(sets.length > 1 ? 'joint epoch committed' : 'final epoch committed', leader)
  }

  /**
   * Checks that a replica whose log was reset, deleted or damaged can't vote for a leader that lacks entries that the replica had
   * stored before.
   */
  #checkFloor({ history }: GroupFacts, replica: ReplicaFacts): void {
    const { raft, stored } = replica.group
    if (raft.suspect) {
      replica.held = EMPTY_LOG_POSITION
      return
    }
    const { held } = replica
    if (isBefore(raft.end, held) && isBefore(raft.floor ?? EMPTY_LOG_POSITION, held)) {
      const floor = raft.floor === undefined ? 'no floor' : `the floor ${formatPosition(raft.floor)}`
      this.#fail(
        'floor-lost',
        replica,
        `held ${formatPosition(held)}, and ends at ${formatPosition(raft.end)} with ${floor}`,
      )
    }
    if (isBefore(raft.end, held) && !isBefore(replica.end, held)) {
      this.#world.count('log resets below a held commit')
    }
    const holds = isBefore(stored.durable, raft.commit) ? held : raft.commit
    if (isBefore(held, holds) && isMember(history.setsOf(holds.epoch), replica.node)) {
      replica.held = holds
    }
  }

  #checkCandidate({ history }: GroupFacts, replica: ReplicaFacts, end: Position): void {
    const sets = history.setsOf(end.epoch)
    if (!isMember(sets, replica.node)) {
      this.#fail('learner-campaigned', replica, `campaigns under the voters ${formatVoterSets(sets)}`)
    } else if (isBefore(end, replica.held)) {
      this.#fail('floor-lost', replica, `held ${formatPosition(replica.held)}, and campaigns at ${formatPosition(end)}`)
    }
  }

  #checkHealing(facts: GroupFacts, leader: ReplicaFacts, suspect: number, round: number): void {
    const { term } = leader.group.raft
    const sets = facts.history.setsOf(term)
    const unseen = [...new Set(sets.flat())].filter((id) => {
      const seenIn = facts.replicas.get(id)?.acks.get(term)?.round ?? -1
      return id !== leader.node && id !== suspect && seenIn < round
    })
    if (facts.history.hasChanged) this.#world.count('healings after a voter change')
    if (unseen.length === 0) return
    const text = `heals node ${suspect} under ${formatVoterSets(sets)} without node ${unseen.join(', ')}`
    this.#fail('healed-too-early', leader, text)
  }

  #reach(step: ReassignmentStepName, { node, group }: ReplicaFacts): void {
    for (const listener of this.listeners) listener(step, node, group.id)
  }

  #fail(name: ProblemName, { node, group }: ReplicaFacts, text: string): void {
    this.#world.report({ name, where: `${group.id} on node ${node}`, text })
  }
}
