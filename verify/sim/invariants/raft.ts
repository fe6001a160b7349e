// The Raft invariants, checked across all replicas at every step that any of them takes, in the simulation's total order. Facts about
// dead processes are kept, so the checks span restarts.

import type { LogId } from '#foundation/base/brand.ts'
import type { EpochStart } from '#foundation/base/epoch-table.ts'
import { comparePositions, type Position } from '#foundation/base/position.ts'
import type { MetadataImage } from '#kafka/controller/metadata/metadata-image.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import type { GroupMessage } from '#log/replication/group/group-codec.ts'
import type { GroupObserver, ObservedGroup } from '#log/replication/observer.ts'
import type { Problem, ProblemName } from '../world/problems.ts'

export type Message = GroupMessage['message']

/** Additional invariants that observe the same replica steps and messages. */
export interface ReplicaStepObserver {
  stepped(node: number, group: ObservedGroup): void
  sent?(node: number, group: ObservedGroup, to: number, message: Message): void
}

/** One replica in one process. */
interface Seen {
  readonly incarnation: number
  readonly group: ObservedGroup
  role: string
  term: number
  commit: Position
}

/** A replica's durable term and vote, as storage reported them to its node. */
interface Promised {
  term: number
  votedFor: number | undefined
  /** The node's last process that had them. */
  incarnation: number
}

interface GroupFacts {
  /** The leader of each epoch, as a node and its process incarnation. */
  readonly leaders: Map<number, { readonly node: number; readonly incarnation: number }>
  /** The highest log start offset that any replica ever had. */
  logStart: number
  /** The highest position that any replica has known to be committed. */
  committed: Position
  epochs: EpochStart[]
  readonly seen: Map<number, Seen>
  readonly promised: Map<number, Promised>
  /** By node, once the voters have changed: the last epoch that made it a voter in any log, committed or not. */
  readonly lastEpochsAsVoter: Map<number, number>
}

export const EMPTY_LOG_POSITION: Position = { epoch: -1, offset: 0 } as unknown as Position

export class RaftInvariants {
  readonly #report: (problem: Problem) => void
  readonly #groups = new Map<LogId, GroupFacts>()
  /** By node: its last process that opened a replica as a suspect, and so may have lost any replica or tombstone. */
  readonly #damagedIncarnations = new Map<number, number>()
  readonly watches: ReplicaStepObserver[] = []
  /** The newest metadata that any node of today's build has applied. */
  image: MetadataImage | undefined

  constructor(report: (problem: Problem) => void) {
    this.#report = report
  }

  /** Returns the observer for one process incarnation of a node. */
  observer(node: number, incarnation: number): GroupObserver {
    return {
      stepped: (group) => {
        this.#stepped(node, incarnation, group)
        for (const watch of this.watches) watch.stepped(node, group)
      },
      sent: (group, to, message) => {
        this.#checkPromise(node, group, to, message)
        for (const watch of this.watches) watch.sent?.(node, group, to, message)
      },
      closed: (group) => {
        const { seen } = this.#facts(group.id)
        if (seen.get(node)?.group === group) seen.delete(node)
      },
    }
  }

  follow(metadata: Pick<MetadataView, 'image' | 'onChange'>): void {
    const take = ({ image }: Pick<MetadataView, 'image'>): void => {
      if (image.offset > (this.image?.offset ?? -1)) this.image = image
    }
    take(metadata)
    metadata.onChange(take)
  }

  /** The highest position that any replica has known to be committed. */
  commitOf(group: LogId): Position {
    return this.#groups.get(group)?.committed ?? EMPTY_LOG_POSITION
  }

  /** Returns the group's highest known commit offset. Offsets below it are committed. */
  committedOf(group: LogId): number {
    return this.#groups.get(group)?.committed.offset ?? 0
  }

  /** Returns the leader epoch of the record that was committed at this offset. */
  epochAt(group: LogId, offset: number): number | undefined {
    return this.#groups.get(group)?.epochs.findLast(({ start }) => start <= offset)?.epoch
  }

  /** Returns the nodes whose running process leads at least one group. */
  leaders(alive: (node: number, incarnation: number) => boolean): number[] {
    const found = new Set<number>()
    for (const { seen } of this.#groups.values()) {
      for (const [node, { incarnation, role }] of seen) {
        if (role === 'leader' && alive(node, incarnation)) found.add(node)
      }
    }
    return [...found].toSorted((a, b) => a - b)
  }

  /** Yields each group with its replicas in the processes for which `alive` is true. */
  *replicas(
    alive: (node: number, incarnation: number) => boolean,
  ): Iterable<{
    readonly id: LogId
    readonly committed: Position
    readonly logStart: number
    readonly replicas: readonly { readonly node: number; readonly group: ObservedGroup }[]
  }> {
    for (const [id, { seen, committed, logStart }] of this.#groups) {
      const replicas = [...seen]
        .filter(([node, { incarnation }]) => alive(node, incarnation))
        .map(([node, { group }]) => ({ node, group }))
      yield { id, committed, logStart, replicas }
    }
  }

  #stepped(node: number, incarnation: number, group: ObservedGroup): void {
    const facts = this.#facts(group.id)
    const { raft } = group
    let seen = facts.seen.get(node)
    const isOpening = seen?.group !== group
    if (seen === undefined || isOpening) {
      seen = { incarnation, group, role: '', term: -1, commit: EMPTY_LOG_POSITION }
      facts.seen.set(node, seen)
    }
    if (isOpening && raft.suspect) this.#damagedIncarnations.set(node, incarnation)
    this.#checkPromises(facts, node, seen, isOpening)
    const start = group.stored.epochs.entries.at(-1)
    for (const voter of start?.voters?.nodes ?? [])
      facts.lastEpochsAsVoter.set(voter, Math.max(start!.epoch, facts.lastEpochsAsVoter.get(voter) ?? -1))
    facts.logStart = Math.max(facts.logStart, group.stored.logStart)
    const { role, term, commit } = raft
    if (role !== seen.role || term !== seen.term) {
      if (term < seen.term) {
        this.#fail('term-back', node, group, `went from term ${seen.term} to ${term}`)
      }
      seen.role = role
      seen.term = term
      if (role === 'leader') this.#checkLeader(facts, node, incarnation, group)
    }
    if (comparePositions(commit, seen.commit) !== 0) {
      if (comparePositions(commit, seen.commit) < 0 && !beginsAnew(facts, raft.suspect, seen)) {
        const text = `its commit went from ${formatPosition(seen.commit)} back to ${formatPosition(commit)}`
        this.#fail('commit-back', node, group, text)
      }
      seen.commit = commit
      this.#checkCommit(facts, node, group)
    }
  }

  /** Checks that a durable term or vote is never lost or changed, even across a restart. */
  #checkPromises(facts: GroupFacts, node: number, { group, incarnation }: Seen, isOpening: boolean): void {
    const { term, votedFor } = group.stored.durableHardState
    const before = facts.promised.get(node)
    const mayBeLost = isOpening && (before?.incarnation ?? 0) < (this.#damagedIncarnations.get(node) ?? 0)
    if (before === undefined || (mayBeLost && startsFromRemoval(facts, node, group))) {
      facts.promised.set(node, { term, votedFor, incarnation })
      return
    }
    before.incarnation = incarnation
    if (before.term === term && before.votedFor === votedFor) return
    // Skip replicas that know that they may have lost data, because their earlier votes and terms may be gone (law R5).
    if (!group.raft.suspect) {
      if (term < before.term) {
        const text = `its durable term went from ${before.term} back to ${term}`
        this.#fail('vote-forgotten', node, group, text)
      } else if (
        term === before.term &&
        before.votedFor !== undefined &&
        // A replica that is re-created after deletion records a vote for itself, which is harmless.
        !(isOpening && votedFor === node) &&
        // A repaired replica may record a vote for the term's existing leader, which cannot elect a second one.
        facts.leaders.get(term)?.node !== votedFor
      ) {
        const now = votedFor === undefined ? 'nobody' : `node ${votedFor}`
        const text = `in term ${term} it voted for node ${before.votedFor}, then for ${now}`
        this.#fail('double-vote', node, group, text)
      }
    }
    before.term = term
    before.votedFor = votedFor
  }

  /** Checks law R2: a vote or acknowledgement must be durable before the message that reports it is sent. */
  #checkPromise(node: number, group: ObservedGroup, to: number, message: Message): void {
    const { durable, durableHardState } = group.stored
    const { term, votedFor } = durableHardState
    const vote = votedFor === undefined ? 'no vote' : `a vote for node ${votedFor}`
    if (message.kind === 'vote' || message.kind === 'vote-grant') {
      const candidate = message.kind === 'vote' ? node : to
      if (term === message.term && votedFor === candidate) return
      const text = `says that it votes for node ${candidate} in term ${message.term}, with term ${term} and ${vote} on its disk`
      this.#fail('vote-not-durable', node, group, text)
    } else if (message.kind === 'ack') {
      if (term >= message.term && comparePositions(message.durable, durable) <= 0) return
      const text =
        `acknowledges ${formatPosition(message.durable)} in term ${message.term}, ` +
        `with ${formatPosition(durable)} and term ${term} on its disk`
      this.#fail('ack-not-durable', node, group, text)
    }
  }

  /** Checks that an epoch has one leader in one process, and that this leader holds every committed entry. */
  #checkLeader(facts: GroupFacts, node: number, incarnation: number, group: ObservedGroup): void {
    const { term } = group.raft
    const before = facts.leaders.get(term)
    if (before !== undefined && (before.node !== node || before.incarnation !== incarnation)) {
      const other = `node ${before.node}, start ${before.incarnation}`
      this.#fail('two-leaders', node, group, `leads epoch ${term}, as ${other} did`)
    }
    facts.leaders.set(term, { node, incarnation })
    // Skip a leader of an already superseded epoch. Late votes can elect one, but it can't commit anything.
    if (facts.committed.epoch >= term) return
    const missing = this.#missing(facts, group)
    if (missing !== undefined) {
      const text = `leads epoch ${term} and ends at ${formatPosition(group.raft.end)}: it lacks ${missing}`
      this.#fail('leader-incomplete', node, group, text)
    }
  }

  /** Describes the part of the committed log that the replica lacks, or returns undefined. */
  #missing({ committed, epochs }: GroupFacts, group: ObservedGroup): string | undefined {
    if (committed.epoch < 0) return undefined
    const { stored } = group
    if (!stored.epochs.holds(committed, stored.end.offset)) return `the committed ${formatPosition(committed)}`
    return differing(stored.epochs.entries, epochs, committed)
  }

  /** Checks log matching below the commit position: all replicas have the same epochs, starting at the same offsets. */
  #checkCommit(facts: GroupFacts, node: number, group: ObservedGroup): void {
    const { commit } = group.raft
    const { stored } = group
    if (commit.epoch < 0) return
    if (comparePositions(commit, stored.end) > 0) {
      this.#fail(
        'commit-above-end',
        node,
        group,
        `commits ${formatPosition(commit)} and ends at ${formatPosition(stored.end)}`,
      )
      return
    }
    const below = comparePositions(commit, facts.committed) < 0 ? commit : facts.committed
    const differs = differing(stored.epochs.entries, facts.epochs, below)
    if (differs !== undefined) {
      this.#fail('log-mismatch', node, group, `commits ${formatPosition(commit)} and lacks ${differs}`)
    }
    if (comparePositions(commit, facts.committed) <= 0) return
    facts.committed = commit
    const known = facts.epochs.at(-1)?.epoch ?? -1
    for (const entry of stored.epochs.entries) {
      if (entry.epoch > known && entry.epoch <= commit.epoch) facts.epochs.push(entry)
    }
  }

  #facts(id: LogId): GroupFacts {
    let facts = this.#groups.get(id)
    if (facts === undefined) {
      facts = {
        leaders: new Map(),
        logStart: 0,
        committed: EMPTY_LOG_POSITION,
        epochs: [],
        seen: new Map(),
        promised: new Map(),
        lastEpochsAsVoter: new Map(),
      }
      this.#groups.set(id, facts)
    }
    return facts
  }

  #fail(name: ProblemName, node: number, group: ObservedGroup, text: string): void {
    this.#report({ name, where: `${group.id} on node ${node}`, text })
  }
}

/**
 * Whether the replica is allowed to reset its log: it may have lost data, or it missed tombstones that were since compacted (laws R5
 * and R10).
 */
function beginsAnew(facts: GroupFacts, suspect: boolean, { commit }: Seen): boolean {
  const removed = [...facts.seen.values()].map((one) => one.group.stored.tombstonesRemovedBelow)
  return suspect || commit.offset < Math.max(...removed)
}

/**
 * Whether the replica is empty, and has the term and floor of a committed epoch since which it has been no voter. Once its tombstone is
 * lost, the controller knows of no later term (law R7.22). No vote that it has forgotten can count.
 */
function startsFromRemoval(facts: GroupFacts, node: number, { stored }: ObservedGroup): boolean {
  const { term, floor } = stored.durableHardState
  const isCommitted = facts.epochs.some(({ epoch, voters }) => epoch === term && voters !== undefined)
  return (
    stored.end.epoch < 0 && floor?.epoch === term && isCommitted && (facts.lastEpochsAsVoter.get(node) ?? -1) < term
  )
}

export function formatPosition({ epoch, offset }: Position): string {
  return `(${epoch}, ${offset})`
}

/** Compares the replica's epoch start offsets with the committed ones up to `below`, and describes the first mismatch. */
function differing(mine: readonly EpochStart[], committed: readonly EpochStart[], below: Position): string | undefined {
  const first = mine[0]?.epoch ?? Infinity
  for (const { epoch, start } of committed) {
    if (epoch < first || epoch > below.epoch) continue
    const found = mine.find((entry) => entry.epoch === epoch)
    if (found?.start !== start) {
      return `epoch ${epoch} from offset ${start} on (it has ${found === undefined ? 'none' : `it from ${found.start}`})`
    }
  }
  for (const { epoch, start } of mine) {
    if (epoch > below.epoch || committed.some((entry) => entry.epoch === epoch)) continue
    return `that epoch ${epoch}, from ${start} on, is not one of them`
  }
  return undefined
}
