// A follower in one term (thesis 3.5; laws R1, R2, R9, R10): takes what the leader sends, cuts only what conflicts, and
// acknowledges what is verified against this leader and durable.

import { assert } from '../base/assert.ts'
import { asOffset, type NodeId, type Offset } from '../base/brand.ts'
import { eraOf } from '../base/era.ts'
import { comparePositions, type Position } from '../base/position.ts'
import type { InstallPoint } from './events.ts'
import type { AppendAck, AppendRequest, BatchRef, ClearRequest, InstallRequest } from './messages.ts'
import type { Replica } from './replica.ts'

export class Follower<B extends BatchRef> {
  readonly #replica: Replica<B>
  /** Who leads this term, alive or not: acknowledgements go there. */
  #leader: NodeId | undefined
  /** The end of the prefix verified against this term's leader. The log agrees with the leader's up to here. */
  #verified: Position | undefined
  /** What this leader was told last. */
  #said: Pick<AppendAck, 'durable' | 'logStart' | 'suspect'> | undefined
  /** The leader wants an answer even without news. */
  #owed = false
  #round = 0
  /** The last one before this process forgot the log, in this term. */
  #forgotInRound = 0
  /** Law R10: this leader had the log begun anew, from there on and with that `tombstonesRemovedBelow`. */
  #begun: { readonly at: Position; readonly below: Offset } | undefined

  constructor(replica: Replica<B>) {
    this.#replica = replica
  }

  /** Who leads this term, alive or not. */
  get leader(): NodeId | undefined {
    return this.#leader
  }

  /** A change of term cancels what was not said yet (law R2). */
  newTerm(): void {
    this.#leader = undefined
    this.#verified = undefined
    this.#said = undefined
    this.#owed = false
    this.#round = 0
    this.#forgotInRound = 0
    this.#begun = undefined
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
    const upTo = this.#take(message)
    if (upTo === undefined) return
    this.#verify(upTo)
    this.#commitTo(message.commit)
    this.#replica.advanceLogStart(message.logStart)
    if (message.round > this.#round) this.#round = message.round
    if (message.probe) this.#owed = true
    this.acknowledge()
  }

  /**
   * Takes what the log does not hold yet, cutting only what conflicts. The end of what the message verifies; undefined: the log
   * began anew instead.
   */
  #take({ prev, starts, batches }: AppendRequest<B>): Position | undefined {
    const { log } = this.#replica
    let at = prev
    for (const { epoch, start, voters } of starts) {
      assert(epoch > at.epoch && start === at.offset, () => `epoch start (${epoch}, ${start}) out of place`)
      if (!log.hasEpoch(epoch)) {
        if (comparePositions(log.end, at) > 0 && !this.#cut(at)) return undefined
        log.startEpoch(epoch, voters)
      }
      at = { epoch, offset: start }
    }
    const last = batches.at(-1)
    if (last === undefined) return at
    const ours = log.endOf(at.epoch)
    if (last.nextOffset > ours) {
      // A later epoch here begins where the leader's epoch goes on.
      if (log.end.epoch > at.epoch && !this.#cut({ epoch: at.epoch, offset: ours })) {
        return undefined
      }
      const areAllNew = batches[0]!.nextOffset > ours
      log.append(areAllNew ? batches : batches.filter((batch) => batch.nextOffset > ours))
    }
    return { epoch: at.epoch, offset: last.nextOffset }
  }

  /** False: the log began anew instead. */
  #cut(to: Position): boolean {
    if (this.#isOutlived && comparePositions(to, this.#replica.commit) < 0) {
      this.forgetLog()
      return false
    }
    assert(
      this.#verified === undefined || comparePositions(to, this.#verified) >= 0,
      'a truncation of what this leader verified',
    )
    this.#replica.cut(to)
    return true
  }

  /** Law R5: loss was accepted since. What this suspect knows to be committed may be among what is lost. */
  get #isOutlived(): boolean {
    const { suspect, term, commit } = this.#replica
    return suspect && eraOf(term) > eraOf(commit.epoch)
  }

  install(from: NodeId, point: InstallRequest): void {
    const { log, commit } = this.#replica
    const { logStart, begin, epochs, keep, tombstonesRemovedBelow } = point
    const last = epochs.at(-1)
    assert(last !== undefined, 'an install without an epoch')
    const at: Position = { epoch: last.epoch, offset: begin }
    const isWhole = log.holds(keep)
    if (!isWhole && (this.#begun?.below !== tombstonesRemovedBelow || !log.holds(at))) {
      if (logStart < log.logStart) {
        // Out of date, or the leader is yet to hear of this start.
        this.#mismatch(from, at)
        return
      }
      assert(keep.offset >= commit.offset || this.#isOutlived, 'an install in place of what is committed')
      // Law R7: the log may have held configurations between the two positions, which the reset forgets.
      if (comparePositions(keep, at) > 0) this.#replica.raiseFloor(keep)
      this.#beginAnew({ logStart, begin, epochs, tombstonesRemovedBelow })
    }
    this.#verify(isWhole ? keep : at)
    // What lies below is committed; epoch starts at it need not be.
    this.#replica.setCommit(log.before(begin))
    this.#replica.advanceLogStart(logStart)
    this.#owed = true
    this.acknowledge()
  }

  /**
   * Law R5: the log begins anew where readers may begin, and the leader hears of it. It is empty from there on, also where this replica's
   * bytes began later, and that is how the leader knows (`ProgressTracker.mismatched`).
   */
  forgetLog(): void {
    const { log } = this.#replica
    this.#forgotInRound = this.#round
    const { end, logStart } = log
    const epochs = log.epochs.entries.filter(({ start }) => start <= logStart)
    // Where this leader had it begun anew before, what it sends still lacks the same tombstones.
    const tombstonesRemovedBelow = this.#begun?.below ?? asOffset(0)
    this.#beginAnew({ logStart, begin: logStart, epochs, tombstonesRemovedBelow })
    if (this.#leader !== undefined) this.#mismatch(this.#leader, end)
  }

  /**
   * Law R10. What goes is nothing that this replica is needed for: the leader's tombstones went below a commit that is on a
   * majority, and a log without the position that is to be kept was none of that; nor is a suspect's.
   */
  #beginAnew(point: InstallPoint): void {
    const { log } = this.#replica
    this.#replica.beginAnew(point)
    this.#verified = undefined
    const below = point.tombstonesRemovedBelow
    this.#begun = below > 0 ? { at: log.end, below } : undefined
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

  /** Law R9: never by the log end, and only with an entry of this leader's epoch. */
  #commitTo(leaders: Position): void {
    const verified = this.#verified
    if (verified === undefined || verified.epoch !== this.#replica.term) return
    this.#replica.setCommit(comparePositions(leaders, verified) < 0 ? leaders : verified)
  }

  /** Whenever something was verified or became durable: says it, if it is news or was asked for. */
  acknowledge(): void {
    if (this.#verified === undefined || this.#leader === undefined) return
    const { term, durability, out } = this.#replica
    if (!this.#owed && !this.#hasNews()) return
    const begun = this.#begun
    // The leader goes by it from then on, also where this process ends before it is durable.
    if (begun !== undefined && comparePositions(durability.log, begun.at) < 0) return
    const promised = durability.acknowledgement({
      term,
      accepted: this.#verified,
      round: this.#round,
      begunBelow: begun?.below ?? asOffset(0),
    })
    if (promised === undefined) return
    this.#owed = false
    this.#said = promised
    out.send(this.#leader, promised)
  }

  #hasNews(): boolean {
    const said = this.#said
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
   * Law R5. Its vote in this term is spent on the leader: it may have given one that it forgot. What was said of an earlier return may
   * come late, after the replica was counted and forgot what it was counted for.
   */
  clear(from: NodeId, { at, round }: ClearRequest): void {
    const { hardState, suspect, term, durability } = this.#replica
    if (!suspect || this.#verified === undefined || from !== this.#leader) return
    if (round <= this.#forgotInRound) return
    const durable = durability.acknowledgeable(term, this.#verified)
    if (durable === undefined || comparePositions(durable, at) < 0) return
    // News for the leader once it is durable, whatever is said until then.
    this.#replica.saveHardState({ ...hardState, votedFor: from, suspect: false })
  }
}
