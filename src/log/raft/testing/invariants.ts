// The safety invariants of a group, checked after every step (thesis figure 3.2, and the laws). The checker observes
// all replicas from outside.

import type { LeaderEpoch, NodeId, Offset } from '#foundation/base/brand.ts'
import { EpochTable, NO_EPOCH } from '#foundation/base/epoch-table.ts'
import { epochEraOf } from '#foundation/base/era.ts'
import { comparePositions, type Position } from '#foundation/base/position.ts'
import type { VoterSet } from '#foundation/base/voter-set.ts'
import { EMPTY_LOG_POSITION } from '../durability.ts'
import type { LogResetPoint } from '../events.ts'
import type { Message } from '../messages.ts'
import type { Raft } from '../raft.ts'
import type { JournalOp, StoredReplica, TestBatch } from './disk-model.ts'

export class Violation extends Error {
  override readonly name = 'Violation'
}

export interface ObservedReplica {
  readonly id: NodeId
  readonly accepted: StoredReplica
  readonly durable: StoredReplica
  /** True if the replica has ever been damaged. */
  readonly damaged: boolean
}

export class Invariants {
  readonly #voters: () => readonly ObservedReplica[]
  /** The leader of each epoch and its log end when it was elected, used to check election safety. */
  readonly #leaders = new Map<LeaderEpoch, { readonly node: NodeId; readonly after: Position }>()
  /** The batch that each epoch's leader wrote at each offset, used to check log matching. */
  readonly #batches = new Map<string, string>()
  /** The highest commit position of any leader. The next fields describe the committed log. */
  #commit: Position = EMPTY_LOG_POSITION
  #committedEpochs = new EpochTable()
  #committedEnd: Offset = 0 as Offset
  readonly #committed = new Map<Offset, TestBatch>()
  /** The highest log start offset that was ever requested. */
  #deletedTo: Offset = 0 as Offset
  readonly #commits = new Map<NodeId, Position>()
  /** The committed log at the time when loss was accepted. It is kept until a leader is elected. */
  #beforeLoss:
    | { readonly commit: Position; readonly epochs: EpochTable; readonly batches: readonly TestBatch[] }
    | undefined

  /** The configuration of each epoch, as its leader began it. */
  readonly #configurations = new Map<LeaderEpoch, VoterSet>()
  /** The highest log start offset that any leader has seen stored on a majority, with that leader's epoch. */
  #deletionAnswered = { offset: 0 as Offset, epoch: NO_EPOCH }
  voterChanges = 0
  /** The number of losses that were accepted while a log ended in a joint epoch. */
  jointLosses = 0
  /** The acceptances that were judged to keep every committed record. */
  losslessAcceptances = 0

  constructor(voters: () => readonly ObservedReplica[], initialVoters: VoterSet) {
    this.#voters = voters
    this.#configurations.set(NO_EPOCH, initialVoters)
  }

  /**
   * Checks laws R7 and R10 for a newly elected leader. Its log start offset is read from the core, because storage does
   * not have it yet.
   */
  epochBegun({ id }: ObservedReplica, { term, voters, logStart }: Raft<TestBatch>): void {
    check(voters.has(id), () => `${id} begins epoch ${term} with the voters ${voters.toString()}`)
    this.#configurations.set(term, voters)
    const { offset, epoch } = this.#deletionAnswered
    check(term < epoch || logStart >= offset, () => `${id} serves deleted records, from ${logStart} to ${offset}`)
  }

  /** Records an epoch that an accepted loss begins without an election (law R5.14). */
  epochRestored({ id, accepted }: ObservedReplica, epoch: LeaderEpoch, voters: VoterSet): void {
    // An earlier attempt may have used the term, if a crash has left no trace of it.
    const other = this.#voters().find((replica) => replica.accepted.end.epoch >= epoch)
    check(other === undefined, () => `${id} begins epoch ${epoch}, which ${other!.id} has reached`)
    this.#leaders.set(epoch, { node: id, after: accepted.end })
    this.#configurations.set(epoch, voters)
  }

  deletionAnswered(offset: Offset, epoch: LeaderEpoch): void {
    if (offset > this.#deletionAnswered.offset) this.#deletionAnswered = { offset, epoch }
  }

  /**
   * Whether `holders` form a quorum. This does not use `VoterSet.hasQuorum`, so that a bug there cannot go unnoticed.
   */
  #isQuorum(holders: readonly ObservedReplica[], epoch: LeaderEpoch): boolean {
    const { sets } = this.#configurations.get(epoch)!
    return sets.every((set) => holders.filter(({ id }) => set.includes(id)).length > set.length / 2)
  }

  get commit(): Position {
    return this.#commit
  }

  get committed(): ReadonlyMap<Offset, TestBatch> {
    return this.#committed
  }

  /** Records a request to the leader to delete the records below `to`. */
  deleted(to: Offset): void {
    if (to > this.#deletedTo) this.#deletedTo = to
  }

  /** Checks that the log start offset is not above any requested deletion, regardless of the local start (law R10). */
  #checkLogStart(id: NodeId, logStart: Offset): void {
    check(
      logStart <= this.#deletedTo,
      () => `${id} begins at ${logStart} for readers, and nobody deleted more than ${this.#deletedTo}`,
    )
  }

  leaderElected(node: ObservedReplica, epoch: LeaderEpoch, after: Position): void {
    const other = this.#leaders.get(epoch)
    check(other === undefined, () => `${other!.node} and ${node.id} lead epoch ${epoch}`)
    this.#leaders.set(epoch, { node: node.id, after })
    this.#beforeLoss = undefined
    // Check leader completeness only for epochs after the commit. A leader elected late in an older epoch may lack
    // newer commits, but cannot commit anything.
    if (epoch > this.#commit.epoch) this.#complete(node)
  }

  /** Leader completeness (thesis 3.6.3): what is committed is in every later leader's log. */
  #complete(node: ObservedReplica): void {
    check(
      holdsOrOnceHeldPosition(node.accepted, this.#commit),
      () => `${node.id} leads without the committed ${showLogPosition(this.#commit)}`,
    )
  }

  ownAppend(batch: TestBatch): void {
    this.#batches.set(`${batch.epoch}:${batch.baseOffset}`, batch.value)
  }

  /** Checks an operation before the replica's storage accepts it. */
  operation({ id, accepted }: ObservedReplica, op: JournalOp): void {
    switch (op.kind) {
      case 'start-epoch': {
        const leader = this.#leaders.get(op.epoch)
        check(
          leader !== undefined && comparePositions(leader.after, accepted.end) === 0,
          () =>
            `${id} puts M${op.epoch} after ${showLogPosition(accepted.end)}, its leader after ${showLogPosition(leader?.after)}`,
        )
        return
      }
      case 'append':
        for (const { epoch, baseOffset, value } of op.batches) {
          const decided = this.#batches.get(`${epoch}:${baseOffset}`)
          check(decided === value, () => `${id} has ${value} at (${epoch}, ${baseOffset}), not ${decided}`)
        }
        return
      case 'truncate':
        check(
          !holdsOrOnceHeldPosition(accepted, this.#commit) || comparePositions(op.to, this.#commit) >= 0,
          () => `${id} truncates to ${showLogPosition(op.to)}, below the committed ${showLogPosition(this.#commit)}`,
        )
        return
      case 'advance-log-start':
        check(op.offset <= this.#commit.offset, () => `${id} moves its log start above the commit`)
        this.#checkLogStart(id, op.offset)
        return
      case 'release':
        check(op.to <= this.#commit.offset, () => `${id} lets go of what is not committed`)
        return
      case 'install':
        check(
          op.begin <= this.#commit.offset || op.begin === accepted.logStart,
          () => `${id} installs above the commit`,
        )
        this.#checkLogStart(id, op.logStart)
        // An install that starts above the commit position cannot discard committed entries, so it needs no further
        // check.
        if (isBelow(this.#commit, op)) this.#commits.delete(id)
        else this.#checkLogReset(id, accepted)
        return
      case 'hard-state':
        return
    }
  }

  /**
   * Checks that the committed entries survive when this replica resets its log (law R10). A damaged replica may always
   * reset (law R5).
   */
  #checkLogReset(id: NodeId, accepted: StoredReplica): void {
    const commit = this.#commit
    check(
      accepted.hardState.suspect ||
        comparePositions(commit, EMPTY_LOG_POSITION) === 0 ||
        !holdsOrOnceHeldPosition(accepted, commit),
      () => `${id} begins anew, though it holds the committed ${showLogPosition(commit)}`,
    )
    const voters = this.#voters()
    const holders = voters.filter(
      (voter) => voter.damaged || (voter.id !== id && holdsOrOnceHeldPosition(voter.durable, commit)),
    )
    check(
      comparePositions(commit, EMPTY_LOG_POSITION) === 0 || this.#isQuorum(holders, commit.epoch),
      () => `${id} begins anew, and ${showLogPosition(commit)} is on ${holders.length} alone`,
    )
    this.#commits.delete(id)
  }

  /** Checks a message as it is sent (law R2). */
  sent({ id, durable, accepted }: ObservedReplica, to: NodeId, message: Message<TestBatch>): void {
    const { hardState } = durable
    const voted = (candidate: NodeId): boolean => hardState.term === message.term && hardState.votedFor === candidate
    switch (message.kind) {
      case 'vote':
        check(voted(id), () => `${id} asks for votes in ${message.term} before its own is durable`)
        return
      case 'vote-grant':
        check(voted(to), () => `${id} grants ${to} its vote in ${message.term} before that is durable`)
        return
      case 'append': {
        if (this.#configurations.get(message.term)?.has(to) !== false) return
        const { prev, starts, batches, commit } = message
        if (starts.length + batches.length === 0) return
        const epoch = starts.at(-1)?.epoch ?? prev.epoch
        const end = { epoch, offset: batches.at(-1)?.nextOffset ?? prev.offset }
        check(
          comparePositions(end, commit) <= 0,
          () => `${id} sends the learner ${to} the uncommitted ${showLogPosition(end)}`,
        )
        return
      }
      case 'ack':
        check(hardState.term >= message.term, () => `${id} acknowledges in a term that is not durable`)
        check(
          accepted.hardState.term === message.term,
          () => `${id} acknowledges in ${message.term}, out of ${accepted.hardState.term}`,
        )
        check(
          comparePositions(message.durable, EMPTY_LOG_POSITION) === 0 ||
            holdsOrOnceHeldPosition(durable, message.durable),
          () => `${id} acknowledges ${showLogPosition(message.durable)}, which is not durable`,
        )
        check(
          comparePositions(message.durable, message.accepted) <= 0,
          () => `${id} acknowledges beyond what is verified`,
        )
        return
      default:
        return
    }
  }

  commitKnown(node: ObservedReplica, commit: Position, asLeader: boolean): void {
    const { id } = node
    const known = this.#commits.get(id) ?? EMPTY_LOG_POSITION
    check(comparePositions(commit, known) > 0, () => `the commit of ${id} moves back`)
    this.#commits.set(id, commit)
    this.commitCounted(node, commit, asLeader)
  }

  commitCounted(node: ObservedReplica, commit: Position, asLeader: boolean): void {
    const { id } = node
    check(
      holdsOrOnceHeldPosition(node.accepted, commit),
      () => `${id} commits ${showLogPosition(commit)}, which it lacks`,
    )
    if (asLeader && comparePositions(commit, this.#commit) > 0) this.#decide(node, commit)
    check(
      comparePositions(commit, this.#beforeLoss?.commit ?? this.#commit) <= 0,
      () => `${id} commits ${showLogPosition(commit)}, above ${showLogPosition(this.#commit)}, which its leader did`,
    )
    check(
      commit.epoch === NO_EPOCH || this.#decidedHolds(commit),
      () => `${id} commits ${showLogPosition(commit)}, which is not on the committed log`,
    )
  }

  #decidedHolds(position: Position): boolean {
    const epochs = this.#beforeLoss?.epochs ?? this.#committedEpochs
    const end = this.#beforeLoss?.commit.offset ?? this.#committedEnd
    const [first] = epochs.entries
    // A position older than the first recorded epoch has been deleted and cannot be checked, so accept it.
    if (first === undefined || position.epoch < first.epoch) return true
    return epochs.holds(position, end)
  }

  #decide(node: ObservedReplica, commit: Position): void {
    this.#complete(node)
    const voters = this.#voters()
    const durable = voters.filter((voter) => voter.damaged || holdsOrOnceHeldPosition(voter.durable, commit))
    check(
      this.#isQuorum(durable, commit.epoch),
      () => `${node.id} commits ${showLogPosition(commit)}, durable on ${durable.map(({ id }) => id).join(', ')} alone`,
    )
    const isJoint = ({ epoch }: Position): boolean => this.#configurations.get(epoch)!.isJoint
    if (isJoint(this.#commit) && !isJoint(commit)) this.voterChanges++
    this.#commit = commit
    this.#committedEnd = commit.offset
    // Keep the epochs that the leader has deleted, because the longest log after a loss may end in one of them.
    const held = node.accepted.epochs.entries.filter(({ epoch }) => epoch <= commit.epoch)
    const deleted = this.#committedEpochs.entries.filter(({ epoch }) => epoch < held[0]!.epoch)
    this.#committedEpochs = new EpochTable([...deleted, ...held])
    const { batches } = node.accepted
    for (let i = batches.length - 1; i >= 0; i--) {
      const batch = batches[i]!
      if (batch.nextOffset > commit.offset) continue
      const other = this.#committed.get(batch.baseOffset)
      if (other !== undefined) {
        check(other.value === batch.value, () => `${batch.value} committed over ${other.value}`)
        return
      }
      this.#committed.set(batch.baseOffset, batch)
    }
  }

  /**
   * Records accepted data loss (decision 0023) by lowering the expected commit to the end of what the longest log in
   * `voting` holds. The original commit is remembered until a leader is elected, because other replicas may still bring
   * the entries back. Returns whether committed records are lost, and no later era in that log says so yet.
   */
  lossAccepted(voting: readonly ObservedReplica[]): boolean {
    this.#deletionAnswered = { offset: 0 as Offset, epoch: NO_EPOCH }
    this.#beforeLoss ??= {
      commit: this.#commit,
      epochs: new EpochTable(this.#committedEpochs.entries),
      batches: [...this.#committed.values()],
    }
    const { commit, epochs, batches } = this.#beforeLoss
    const [longest] = voting.map(({ accepted }) => accepted).toSorted((a, b) => comparePositions(b.end, a.end))
    if (longest === undefined) return true
    const left = holdsOrOnceHeldPosition(longest, commit) ? commit : heldOf(longest, epochs, commit)
    this.#commit = left
    this.#committedEnd = left.offset
    this.#committedEpochs = new EpochTable(epochs.entries)
    this.#committedEpochs.truncate(left)
    this.#committed.clear()
    for (const batch of batches) {
      if (batch.nextOffset <= left.offset) this.#committed.set(batch.baseOffset, batch)
    }
    return left.offset < commit.offset && epochEraOf(longest.end.epoch) <= epochEraOf(commit.epoch)
  }

  /** Records a restart, after which the replica knows no commit beyond its log start offset. */
  restarted(id: NodeId): void {
    this.#commits.delete(id)
  }
}

/** Returns the end of the log's common prefix with the committed log. */
function heldOf({ epochs, end }: StoredReplica, committed: EpochTable, commit: Position): Position {
  const theirs = committed.entries
  for (let i = theirs.length - 1; i >= 0; i--) {
    const { epoch } = theirs[i]!
    const at = epochs.entries.findIndex((entry) => entry.epoch === epoch)
    if (at < 0) continue
    const committedEnd = theirs[i + 1]?.start ?? commit.offset
    const ownEnd = epochs.entries[at + 1]?.start ?? end.offset
    return { epoch, offset: committedEnd < ownEnd ? committedEnd : ownEnd }
  }
  return EMPTY_LOG_POSITION
}

function isBelow(position: Position, { begin, epochs }: LogResetPoint): boolean {
  const start = { epoch: epochs.at(-1)?.epoch ?? NO_EPOCH, offset: begin }
  return position.offset <= begin && comparePositions(position, start) <= 0
}

export function holdsOrOnceHeldPosition(log: StoredReplica, position: Position): boolean {
  if (comparePositions(position, EMPTY_LOG_POSITION) === 0) return true
  if (position.offset <= log.logStart) {
    const [first] = log.epochs.entries
    if (first !== undefined && position.epoch <= first.epoch) return true
  }
  return log.holds(position)
}

export function showLogPosition(position: Position | undefined): string {
  return position === undefined ? 'nowhere' : `(${position.epoch}, ${position.offset})`
}

function check(condition: boolean, what: () => string): void {
  if (!condition) throw new Violation(what())
}
