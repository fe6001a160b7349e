// The rule by which every reader keeps its position valid through a loss (KIP-320, law R17). The reader remembers the
// eras of the log that it has read, and compares them with the leader's epochs as a Raft follower does. Its last epoch
// alone is not enough: a newer snapshot may lack the reader's era, and the logs then diverge where that era began.

import { asLeaderEpoch } from '#foundation/base/brand.ts'
import { epochEraOf, firstEpochOfEra } from '#foundation/base/era.ts'

export interface HistoryEra {
  /**
   * The epochs that are known to belong to this history. The era's number proves less, because a cluster that is rolled
   * back as a whole begins the same era again.
   */
  readonly firstEpoch: number
  readonly lastEpoch: number
  /** Undefined if the reader knows neither where the era began nor what came before it. */
  readonly startOffset: number | undefined
}

/** A partition's leader, as far as its epochs go. */
export interface EpochSource {
  readonly epoch: number
  /** OffsetForLeaderEpoch: the highest epoch of the log that is at most `epoch`, and its end offset. */
  endOf(epoch: number): Promise<EpochEnd>
}

export interface EpochEnd {
  readonly epoch: number
  readonly endOffset: number
}

export interface CheckedPosition {
  /** Where to go on reading. Below the reader's position if records that it has read were lost. */
  readonly offset: number
  /** Present if the records from here up to `offset` may differ from those that the reader has passed. */
  readonly uncertainFrom?: number
  readonly history: LogHistory
}

/** How many eras a reader remembers. A divergence before them is reported as uncertain. */
export const HISTORY_ERAS_MAX = 4

const eraOf = (epoch: number): number => epochEraOf(asLeaderEpoch(epoch))

/** Era 0 has only one history, so its readers need not tell its epochs apart. */
const FIRST_ERA: HistoryEra = { firstEpoch: 0, lastEpoch: firstEpochOfEra(1) - 1, startOffset: 0 }

export class LogHistory {
  /** The history of a log that has never lost records. */
  static readonly INTACT = new LogHistory([FIRST_ERA])

  /** Newest first. Invariant: the last one is era 0 or has no `startOffset`. */
  readonly eras: readonly HistoryEra[]

  constructor(eras: readonly HistoryEra[]) {
    const kept = eras.slice(0, HISTORY_ERAS_MAX)
    const oldest = kept.pop()!
    this.eras = [...kept, eraOf(oldest.lastEpoch) === 0 ? FIRST_ERA : { ...oldest, startOffset: undefined }]
  }

  /** The history of the leader's log. It takes one request for each loss, and so none for an ordinary log. */
  static async learn(leader: EpochSource): Promise<LogHistory> {
    if (LogHistory.INTACT.covers(leader.epoch)) return LogHistory.INTACT
    const eras: HistoryEra[] = []
    for (let epoch = leader.epoch; eras.length < HISTORY_ERAS_MAX;) {
      if (eraOf(epoch) === 0) return new LogHistory([...eras, FIRST_ERA])
      const before = firstEpochOfEra(eraOf(epoch)) - 1
      const end = await leader.endOf(before)
      eras.push({ firstEpoch: epoch, lastEpoch: epoch, startOffset: end.endOffset })
      // A leader repeats the requested epoch if it has no earlier one. Unless the log begins here, they were deleted.
      if (end.epoch === before && end.endOffset > 0) break
      epoch = end.epoch === before ? 0 : end.epoch
    }
    return new LogHistory(eras)
  }

  /** Whether a position is valid under this leader without a check. An unknown epoch, -1, proves no loss. */
  covers(leaderEpoch: number): boolean {
    const { firstEpoch, lastEpoch } = this.eras[0]!
    return leaderEpoch < 0 || (leaderEpoch >= firstEpoch && leaderEpoch <= lastEpoch)
  }

  /** Finds out how much of what a reader at `position` has passed is in the leader's log. */
  async check(position: number, leader: EpochSource): Promise<CheckedPosition> {
    if (this.covers(leader.epoch)) return { offset: position, history: this }
    const theirs = await LogHistory.learn(leader)
    let offset = position
    for (const [i, era] of this.eras.entries()) {
      const end = await leader.endOf(Math.min(era.lastEpoch, leader.epoch))
      const shared = Math.min(offset, end.endOffset)
      const isSameEra = eraOf(end.epoch) === eraOf(era.lastEpoch)
      const their = theirs.eras.find(({ lastEpoch }) => eraOf(lastEpoch) === eraOf(era.lastEpoch))
      if (isSameEra && end.epoch >= era.firstEpoch) {
        // The leader no longer has this era's epochs, so the loss offset may lie anywhere before its first one.
        if (their === undefined) return uncertain(shared, era.startOffset, theirs)
        const mayLackStart = their !== FIRST_ERA && (their.startOffset ?? 0) === 0
        if (mayLackStart && (await isDeleted(end, leader))) {
          return shared < position ? uncertain(shared, era.startOffset, theirs) : { offset: shared, history: theirs }
        }
        const newer = theirs.eras.slice(0, theirs.eras.indexOf(their))
        const common = { ...era, lastEpoch: their.lastEpoch }
        return { offset: shared, history: new LogHistory([...newer, common, ...this.eras.slice(i + 1)]) }
      }
      if (era.startOffset === undefined) return uncertain(shared, undefined, theirs)
      // Either the snapshot is older than the reader's first epoch, or it is from another rollback to the same offset.
      if (isSameEra && (their?.startOffset ?? era.startOffset) === era.startOffset) {
        return uncertain(shared, era.startOffset, theirs)
      }
      offset = this.beforeEra(offset, era.startOffset)
    }
    return uncertain(offset, undefined, theirs)
  }

  /** The leader's log lacks an era of the reader, so nothing that the reader has read in that era counts. */
  beforeEra(offset: number, eraStart: number): number {
    return Math.min(offset, eraStart)
  }
}

/** Whether the leader has only repeated the epoch, which proves nothing about the history that it belonged to. */
async function isDeleted({ epoch, endOffset }: EpochEnd, leader: EpochSource): Promise<boolean> {
  const before = firstEpochOfEra(eraOf(epoch)) - 1
  const first = await leader.endOf(before)
  return first.epoch === before && endOffset <= first.endOffset
}

function uncertain(offset: number, from: number | undefined = 0, history: LogHistory): CheckedPosition {
  return from < offset ? { offset, uncertainFrom: from, history } : { offset, history }
}
