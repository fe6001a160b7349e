// Scans one partition of a dead-letter topic for a redrive, which sends dead letters back to their topics. A dead
// letter is pending until the group has redriven it, and done afterwards. A leader change can write two dead letters
// for one failure, so the scan also recognizes duplicates.

import type { LogRecord } from '#foundation/records/read.ts'
import type { Cluster } from '../cluster.ts'
import type { TopicPartition } from '../partition-offsets.ts'
import { readCommittedPage } from './committed-records.ts'
import { type DeadLetterOrigin, failureIdOf } from './dead-letter.ts'
import type { RedriveProgress, ScannedOffset } from './redrive-progress.ts'
import { RenamedQueueCheck } from './renamed-queue.ts'

export interface DeadLetterRange extends TopicPartition {
  readonly start: number
  readonly end: number
}

export interface DeadLetter extends ScannedOffset {
  /** Undefined if the record's headers name no original. */
  readonly origin: DeadLetterOrigin | undefined
}

export interface DeadLetterPage {
  readonly letters: readonly DeadLetter[]
  /** The dead letters of other groups that share the topic. */
  readonly foreign: readonly ScannedOffset[]
  readonly bytes: number
}

/**
 * How far apart two dead letters of one failure may be. It exceeds the records that a share partition can have pending
 * by default.
 */
const DUPLICATE_DISTANCE_MAX = 5_000

export class DeadLetterScan {
  readonly range: DeadLetterRange
  readonly #cluster: Cluster
  readonly #groupId: string
  readonly #progress: RedriveProgress
  readonly #renamed: RenamedQueueCheck
  /** The recently redriven failures, each with the offset below which another dead letter of it is a duplicate. */
  readonly #redriven = new Map<string, number>()

  constructor(cluster: Cluster, groupId: string, progress: RedriveProgress, range: DeadLetterRange) {
    this.#cluster = cluster
    this.#groupId = groupId
    this.#progress = progress
    this.range = range
    this.#renamed = new RenamedQueueCheck(cluster, { groupId, deadLetterTopic: range.topic })
  }

  async *pages(): AsyncGenerator<DeadLetterPage, void, void> {
    const { partition, start, end } = this.range
    for (let at = start; ;) {
      const pending = this.#progress.skipDone(partition, at)
      if (pending >= end) return
      // Also read the done records just before, because a pending one may be a duplicate of them.
      at = Math.max(at, pending - DUPLICATE_DISTANCE_MAX)
      const { records, next, bytes } = await readCommittedPage(this.#cluster, this.range, at, end)
      yield { ...(await this.#classify(records, at)), bytes }
      at = next
    }
  }

  /**
   * Whether the same failure was redriven by a redrive that had both dead letters in its range. A later dead letter is
   * a new failure, as after an offset reset.
   */
  isDuplicate({ offset, origin }: DeadLetter): boolean {
    return origin !== undefined && offset < (this.#redriven.get(failureIdOf(origin)) ?? 0)
  }

  noteRedriven(origin: DeadLetterOrigin, end = this.range.end): void {
    this.#redriven.set(failureIdOf(origin), end)
    if (this.#redriven.size > 2 * DUPLICATE_DISTANCE_MAX) this.#redriven.delete(this.#redriven.keys().next().value!)
  }

  /** Takes back `noteRedriven`, after the record was refused. */
  noteRefused(origin: DeadLetterOrigin): void {
    this.#redriven.delete(failureIdOf(origin))
  }

  async #classify(records: readonly LogRecord[], from: number): Promise<Omit<DeadLetterPage, 'bytes'>> {
    const { partition } = this.range
    const letters: DeadLetter[] = []
    const foreign: ScannedOffset[] = []
    for (const [i, record] of records.entries()) {
      const { offset, timestampMs } = record
      const scanned = { from: i === 0 ? from : records[i - 1]!.offset + 1, offset, timestampMs }
      const origin = await this.#renamed.originOf(partition, record)
      const isForeign = origin !== undefined && origin.groups.length > 0 && !origin.groups.includes(this.#groupId)
      if (this.#progress.skipDone(partition, offset) > offset) {
        if (origin !== undefined && !isForeign) this.noteRedriven(origin, this.#progress.endSeenAt(partition, offset))
      } else if (isForeign) foreign.push(scanned)
      else letters.push({ ...scanned, origin })
    }
    return { letters, foreign }
  }
}
