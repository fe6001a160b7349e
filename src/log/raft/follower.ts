// The follower role in one term (thesis 3.5; laws R1, R2, R9, R10 in docs/laws.md). It appends what the leader sends,
// truncates only conflicting entries, and acknowledges the prefix that is both verified against this leader and
// durable.
//
// `keptPosition` is the highest position known to be committed, even from before a restart. A leader that would
// truncate below it is reported as a commit conflict, because that can happen only if a disk has lost writes.

import { assert } from '#foundation/base/assert.ts'
import { asOffset, type NodeId, type Offset } from '#foundation/base/brand.ts'
import { epochEraOf } from '#foundation/base/era.ts'
import { comparePositions, type Position } from '#foundation/base/position.ts'
import type { LogResetPoint } from './events.ts'
import type { AppendAck, AppendRequest, BatchOffsetRange, RestoreVotingRequest, InstallRequest } from './messages.ts'
import type { Replica } from './replica.ts'

export class Follower<B extends BatchOffsetRange> {
  readonly #replica: Replica<B>
  /** The leader of this term, to which acknowledgements are sent. It stays set even if that leader goes down. */
  #leader: NodeId | undefined
  /** The end of the prefix verified against this term's leader. The log agrees with the leader's up to here. */
  #verified: Position | undefined
  /** The last acknowledgement sent to this leader. */
  #lastAck: Pick<AppendAck, 'durable' | 'logStart' | 'suspect'> | undefined
  /** True if the leader expects an acknowledgement even if nothing has changed. */
  #ackRequested = false
  #round = 0
  /**
   * The leader's latest `round` when this replica last discarded its log in this term. Used to ignore outdated
   * `RestoreVotingRequest`s.
   */
  #forgotInRound = 0
  /**
   * Set once this leader has reset the log (law R10): the position of the reset, and the install's
   * `tombstonesRemovedBelow`.
   */
  #reset: { readonly at: Position; readonly below: Offset } | undefined

  constructor(replica: Replica<B>) {
    this.#replica = replica
  }

  /** The leader of this term, even if that leader has since gone down. */
  get leader(): NodeId | undefined {
    return this.#leader
  }

  /** Resets the state for a new term, which cancels unsent acknowledgements (law R2). */
  newTerm(): void {
    this.#leader = undefined
    this.#verified = undefined
    this.#lastAck = undefined
    this.#ackRequested = false
    this.#round = 0
    this.#forgotInRound = 0
    this.#reset = undefined
  }

  ledBy(leader: NodeId): void {
    const { term } = this.#replica
    assert(
      this.#leader === undefined || this.#leader === leader,
      () => `${leader} and ${this.#leader} lead epoch ${term}`,
    )
    this.#leader = leader
  }

  append(from: NodeId, message: AppendRequest<B>): void {
    if (!this.#replica.log.holds(message.prev)) {
      this.#mismatch(from, message.prev)
      return
    }
    const upTo = this.#appendEntries(message)
    if (upTo === undefined) return
    this.#verify(upTo)
    this.#commitTo(message.commit)
    this.#replica.advanceLogStart(message.logStart)
    if (message.round > this.#round) this.#round = message.round
    if (message.probe) this.#ackRequested = true
    this.acknowledge()
  }

  /**
   * Appends the entries that the log lacks, truncating only conflicting ones. Returns the end of the prefix that the
   * message verifies, or undefined if the log could not be truncated.
   */
  #appendEntries({ prev, starts, batches }: AppendRequest<B>): Position | undefined {
    const { log } = this.#replica
    let at = prev
    for (const { epoch, start, voters } of starts) {
      assert(epoch > at.epoch && start === at.offset, () => `epoch start (${epoch}, ${start}) out of place`)
      if (!log.hasEpoch(epoch)) {
        if (comparePositions(log.end, at) > 0 && !this.#truncate(at)) return undefined
        log.startEpoch(epoch, voters)
      }
      at = { epoch, offset: start }
    }
    const last = batches.at(-1)
    if (last === undefined) return at
    const ours = log.endOf(at.epoch)
    if (last.nextOffset > ours) {
      // The leader has more records of epoch `at.epoch` than this log. Any later local epoch conflicts with them and
      // must be truncated.
      if (log.end.epoch > at.epoch && !this.#truncate({ epoch: at.epoch, offset: ours })) {
        return undefined
      }
      const areAllNew = batches[0]!.nextOffset > ours
      log.append(areAllNew ? batches : batches.filter((batch) => batch.nextOffset > ours))
    }
    return { epoch: at.epoch, offset: last.nextOffset }
  }

  /** Truncates the log. Returns false if the whole log had to be discarded instead, or if it must be kept (law R16). */
  #truncate(to: Position): boolean {
    if (comparePositions(to, this.#replica.keptPosition) < 0) {
      if (this.#commitPredatesLoss) this.discardLog()
      else this.#replica.out.conflict(this.#leader!)
      return false
    }
    assert(
      this.#verified === undefined || comparePositions(to, this.#verified) >= 0,
      'a truncation of what this leader verified',
    )
    this.#replica.truncate(to)
    return true
  }

  /**
   * True if this replica is damaged and an operator has accepted data loss since its last commit. The group may then
   * have lost entries that this replica knows as committed (law R5).
   */
  get #commitPredatesLoss(): boolean {
    const { suspect, term, keptPosition: commit } = this.#replica
    return suspect && epochEraOf(term) > epochEraOf(commit.epoch)
  }

  /**
   * Handles InstallSnapshot. Unless the log holds the position `keep`, it is emptied and continues at `begin`. The
   * leader's compaction may have removed any tombstone below `tombstonesRemovedBelow`.
   */
  install(from: NodeId, point: InstallRequest): void {
    const { log, keptPosition: commit } = this.#replica
    const { logStart, begin, epochs, keep, tombstonesRemovedBelow } = point
    const last = epochs.at(-1)
    assert(last !== undefined, 'an install without an epoch')
    const at: Position = { epoch: last.epoch, offset: begin }
    const isWhole = log.holds(keep)
    if (!isWhole && (this.#reset?.below !== tombstonesRemovedBelow || !log.holds(at))) {
      if (logStart < log.logStart) {
        // The install is stale, or the leader does not yet know this replica's log start offset.
        this.#mismatch(from, at)
        return
      }
      if (keep.offset < commit.offset && !this.#commitPredatesLoss) return this.#replica.out.conflict(from)
      // The reset discards entries below `keep`, which may include voter changes, so refuse to vote for logs that end
      // before `keep` (law R7).
      if (comparePositions(keep, at) > 0) this.#replica.raiseFloor(keep)
      this.#resetLog({ logStart, begin, epochs, tombstonesRemovedBelow })
    }
    this.#verify(isWhole ? keep : at)
    // Everything below `begin` is committed, but epoch starts at that offset may not be.
    this.#replica.setCommit(log.before(begin))
    this.#replica.advanceLogStart(logStart)
    this.#ackRequested = true
    this.acknowledge()
  }

  /**
   * Discards the log, restarts it at the log start offset and notifies the leader (law R5). The new log ends exactly at
   * the log start offset, which is how `ProgressTracker.mismatched` recognizes an empty log.
   */
  discardLog(): void {
    const { log } = this.#replica
    this.#forgotInRound = this.#round
    const { end, logStart } = log
    const epochs = log.epochs.entries.filter(({ start }) => start <= logStart)
    // Keep `tombstonesRemovedBelow` from an earlier reset by this leader, because the records that the leader resends
    // still lack those tombstones.
    const tombstonesRemovedBelow = this.#reset?.below ?? asOffset(0)
    this.#resetLog({ logStart, begin: logStart, epochs, tombstonesRemovedBelow })
    if (this.#leader !== undefined) this.#mismatch(this.#leader, end)
  }

  /**
   * Resets the log (law R10). This cannot lose committed data: the leader removes tombstones only from entries that a
   * majority holds, and a replica is reset only if it is not part of that majority, because it lacks the `keep`
   * position or is damaged.
   */
  #resetLog(point: LogResetPoint): void {
    const { log } = this.#replica
    this.#replica.resetLog(point)
    this.#verified = undefined
    const below = point.tombstonesRemovedBelow
    this.#reset = below > 0 ? { at: log.end, below } : undefined
  }

  #mismatch(to: NodeId, prev: Position): void {
    const { log, term, out } = this.#replica
    const { end, logStart } = log
    const epochs = log.epochs.entries.slice()
    out.send(to, { kind: 'mismatch', term, prev, end, epochs, logStart })
  }

  #verify(upTo: Position): void {
    if (this.#verified === undefined || comparePositions(upTo, this.#verified) > 0) {
      this.#verified = upTo
    }
  }

  /**
   * Advances the commit position towards the leader's, but only as far as the log is known to match the leader's log.
   * Does nothing until the matching prefix reaches the leader's own epoch (law R9).
   */
  #commitTo(leaders: Position): void {
    const verified = this.#verified
    if (verified === undefined || verified.epoch !== this.#replica.term) return
    this.#replica.setCommit(comparePositions(leaders, verified) < 0 ? leaders : verified)
  }

  /**
   * Sends an acknowledgement if there is progress to report or the leader requested one. Call this whenever more of the
   * log has been matched against the leader or has become durable.
   */
  acknowledge(): void {
    if (this.#verified === undefined || this.#leader === undefined) return
    const { term, durability, out } = this.#replica
    if (!this.#ackRequested && !this.#hasProgress()) return
    const begun = this.#reset
    // After a log reset, send no acknowledgement until the reset is durable, because the leader assumes that a reported
    // reset survives a crash.
    if (begun !== undefined && comparePositions(durability.log, begun.at) < 0) return
    const promised = durability.acknowledgement({
      term,
      accepted: this.#verified,
      round: this.#round,
      begunBelow: begun?.below ?? asOffset(0),
    })
    if (promised === undefined) return
    this.#ackRequested = false
    this.#lastAck = promised
    out.send(this.#leader, promised)
  }

  #hasProgress(): boolean {
    const said = this.#lastAck
    if (said === undefined) return true
    const { term, durability } = this.#replica
    const durable = durability.acknowledgeable(term, this.#verified!)
    return (
      (durable !== undefined && comparePositions(durable, said.durable) > 0) ||
      durability.logStart !== said.logStart ||
      (said.suspect && !durability.suspect)
    )
  }

  /**
   * Clears the `suspect` flag, once the leader has confirmed that this replica has recovered (law R5). The replica also
   * records a vote for the leader, because it may have forgotten a vote in this term. A request is ignored if the
   * replica has discarded its log again since the request's round.
   */
  clear(from: NodeId, { at, round }: RestoreVotingRequest): void {
    const { hardState, suspect, term, durability } = this.#replica
    if (!suspect || this.#verified === undefined || from !== this.#leader) return
    if (round <= this.#forgotInRound) return
    const durable = durability.acknowledgeable(term, this.#verified)
    if (durable === undefined || comparePositions(durable, at) < 0) return
    // No response is sent here. `acknowledge` reports the cleared flag to the leader once the new state is durable.
    this.#replica.saveHardState({ ...hardState, votedFor: from, suspect: false })
  }
}
