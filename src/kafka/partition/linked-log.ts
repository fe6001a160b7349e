// The leader's side of a cluster link for one partition (decision 0052). It appends the copied batches unchanged,
// at their original offsets, and fences the writes of earlier generations.
//
// Promotion seals the log, which means writing a marker for each open transaction of the source's producers. The state
// of those producers is then dropped.

import { asOffset, type LeaderEpoch } from '#foundation/base/brand.ts'
import {
  isLinked,
  linkedTopicReadOnlyMessage,
  LinkPhase,
  type TopicLink,
  LOG_END_QUERY_SENTINEL,
} from '#foundation/base/features/topic-link.ts'
import type { Clock, Logger } from '#foundation/env/env.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import {
  BATCH_HEADER_BYTES,
  baseOffsetAt,
  batchBytesAt,
  batchPositionsIn,
  nextOffsetAt,
  producerIdAt,
} from '#foundation/records/batch-header.ts'
import { copiedBatchesProblem } from '#foundation/records/copied-batches.ts'
import { fillerBatch, isFillerAt } from '#foundation/records/filler.ts'
import { buildMarker } from '#foundation/records/markers.ts'
import { appendCopiedBatches, type CopiedBatchTarget } from './append-restored.ts'
import { readBarrierErrorCode, commitErrorCode } from './errors.ts'
import type { ProduceRefused, ProduceTarget } from './produce.ts'

export interface LinkedWrite {
  readonly generation: number
  /**
   * The base offset of `records`. They are skipped if the log already extends past it. `LOG_END_QUERY_SENTINEL` only
   * asks for the log end, without sealing.
   */
  readonly at: number
  /** The source's log start offset. This log adopts it, up to its own end offset. */
  readonly logStart: number
  /**
   * Complete, contiguous batches; the callee takes ownership. Null only queries the log end, or during promotion aborts
   * open transactions.
   */
  readonly records: Uint8Array | null
  /** The open transactions that sealing commits. They belong to the cut that a failover keeps (decision 0109). */
  readonly commits?: readonly SourceCommit[]
}

interface SourceCommit {
  readonly producerId: number
  /** The epoch of the source's marker. With transaction version 2 it is one above that of the records. */
  readonly producerEpoch: number
}

export interface LinkedWriteResult {
  readonly errorCode: ErrorCode
  readonly errorMessage: string | null
  readonly logStart: number
  /**
   * The committed log end offset, from which the link continues even if it has sent more. A link process of an earlier
   * generation can no longer append after it.
   */
  readonly end: number
}

interface LinkedLogOptions extends CopiedBatchTarget, Pick<ProduceTarget, 'producers'> {
  readonly topic: string
  readonly index: number
  readonly clock: Clock
  readonly logger: Pick<Logger, 'warn'>
  /** From this node's current metadata. */
  readonly link: () => TopicLink | undefined
  /** Resolves once a majority has that log start offset, also if this replica had it before. */
  readonly advanceLogStart: (to: number) => Promise<ErrorCode>
}

export class LinkedLog {
  readonly #options: LinkedLogOptions
  /** The leader epoch in which this node's metadata was last brought up to date. */
  #syncedEpoch: LeaderEpoch | undefined

  constructor(options: LinkedLogOptions) {
    this.#options = options
  }

  get isLinked(): boolean {
    return isLinked(this.#options.link())
  }

  /** Returns the error for a producer's write to a linked topic, or undefined if producers may write. */
  refusal(records: Uint8Array | null): ProduceRefused | undefined {
    const { link, log, producers, topic } = this.#options
    if (!this.isLinked || log.role.kind !== 'leader') return undefined
    const refused = { kind: 'refused', recordErrors: [] } as const
    if (link()?.phase === LinkPhase.linked) {
      return { ...refused, error: ErrorCode.POLICY_VIOLATION, message: linkedTopicReadOnlyMessage(topic) }
    }
    // Return a retriable error, because the promotion may already have finished even though this node's metadata does
    // not show it yet.
    const error = ErrorCode.NOT_ENOUGH_REPLICAS
    if (records !== null && records.length >= BATCH_HEADER_BYTES) producers.sequences.onRejected(records, error)
    const message = `topic ${topic} is being promoted; if "chronik link promote" or "chronik link failover" was interrupted, run it again`
    return { ...refused, error, message }
  }

  /**
   * After promotion, drops the state of the source cluster's producers. Call this before any sequence check, or a local
   * producer with the same id could have its batches acknowledged as duplicates.
   */
  forgetCopiedProducers(): void {
    const { link, index, log, producers } = this.#options
    const state = link()
    if (state?.phase !== LinkPhase.promoted || !producers.isLoaded) return
    const end = state.partitions.get(index)?.end ?? 0
    if (log.logEnd.offset >= end) producers.state.forgetBelow(end)
  }

  /** `catchUp` refreshes this node's metadata, and resolves to false on failure. */
  async write(
    write: LinkedWrite,
    catchUp: () => Promise<boolean>,
    hasTimedOut: () => boolean,
  ): Promise<LinkedWriteResult> {
    const { log, producers } = this.#options
    const { epoch } = log.role
    const unready = await this.#prepare(write, catchUp)
    if (unready !== ErrorCode.NONE) return failedLinkedWrite(unready)
    if (hasTimedOut()) return failedLinkedWrite(ErrorCode.REQUEST_TIMED_OUT)
    if (log.role.kind !== 'leader' || log.role.epoch !== epoch || log.handsOver || !producers.isLoaded) {
      return failedLinkedWrite(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    }
    if (this.isFenced(write)) return failedLinkedWrite(ErrorCode.FENCED_STATE_EPOCH)
    const isSealing = this.#options.link()?.phase === LinkPhase.promoting && write.at !== LOG_END_QUERY_SENTINEL
    const failure = isSealing ? this.seal(write.commits) : this.#append(write)
    if (failure !== undefined) return failure
    const end = log.logEnd
    let errorCode = commitErrorCode(await log.whenCommitted(end))
    const logStart = Math.min(write.logStart, end.offset)
    if (errorCode === ErrorCode.NONE && logStart > 0) {
      errorCode = await this.#options.advanceLogStart(logStart)
    }
    return { errorCode, errorMessage: null, logStart: log.logStart, end: end.offset }
  }

  isFenced({ generation, records }: LinkedWrite): boolean {
    const link = this.#options.link()
    if (link?.generation !== generation || link.phase === LinkPhase.promoted) return true
    return link.phase === LinkPhase.promoting && records !== null
  }

  /** Ends the open transactions, whose markers will never be copied. It aborts all but `commits`. */
  seal(commits: readonly SourceCommit[] = []): LinkedWriteResult | undefined {
    const { log, producers } = this.#options
    const markers = this.#closingMarkers(commits)
    const failure = markers.length === 0 ? undefined : this.#appendBytes(Buffer.concat(markers))
    if (failure === undefined) producers.state.forgetBelow(log.logEnd.offset)
    return failure
  }

  async #prepare(write: LinkedWrite, catchUp: () => Promise<boolean>): Promise<ErrorCode> {
    const { log, link, producers } = this.#options
    const { kind, epoch } = log.role
    if (kind !== 'leader') return ErrorCode.NOT_LEADER_OR_FOLLOWER
    // Refresh metadata in each new leader epoch, or this node could accept a link generation that the previous leader
    // had fenced.
    if (this.#syncedEpoch !== epoch || write.generation > (link()?.generation ?? -1)) {
      if (!(await catchUp())) return ErrorCode.REQUEST_TIMED_OUT
      this.#syncedEpoch = epoch
    }
    if (!producers.isLoaded) await producers.settled()
    // If nothing will be appended, confirm leadership explicitly, or a deposed leader could report a stale log end (law
    // R9 in docs/laws.md).
    const appends = write.records !== null && write.at === log.logEnd.offset
    return appends ? ErrorCode.NONE : readBarrierErrorCode(await log.readBarrier())
  }

  #append({ records, at, logStart }: LinkedWrite): LinkedWriteResult | undefined {
    const end = this.#options.log.logEnd.offset
    if (end < at) return failedLinkedWrite(ErrorCode.OFFSET_OUT_OF_RANGE, `the log ends at offset ${end}`)
    if (records === null || end > at) return undefined
    const problem = copiedBatchesProblem(records, at)
    if (problem !== undefined) return failedLinkedWrite(ErrorCode.INVALID_RECORD, problem)
    for (const run of splitBeforeDeletedGaps(records, logStart)) {
      const failure = this.#appendBytes(this.#withMissedMarkers(run, logStart))
      if (failure !== undefined) return failure
      // The next gap aborts the open transactions. End the write here, so that their records are deleted before a
      // consumer can skip them.
      if (this.#options.producers.state.transactionIndex.openCount > 0) break
    }
    return undefined
  }

  /**
   * If `records` begins with a filler for offsets that the source has deleted, puts abort markers for the open
   * transactions into that gap. Their real markers may have been deleted, and without any the last stable offset would
   * never advance.
   */
  #withMissedMarkers(records: Uint8Array, logStart: number): Uint8Array {
    const { logEnd, role } = this.#options.log
    const gapEnd = nextOffsetAt(records, 0)
    if (!isFillerAt(records, 0) || logStart <= logEnd.offset) return records
    const batches = this.#abortMarkers(Math.min(gapEnd, logStart) - logEnd.offset, records)
    if (batches.length === 0) return records
    const next = asOffset(logEnd.offset + batches.length)
    if (next < gapEnd) batches.push(fillerBatch(next, asOffset(gapEnd - 1), role.epoch))
    return Buffer.concat([...batches, records.subarray(batchBytesAt(records, 0))])
  }

  /**
   * At most `count` markers. A producer with a batch in `following` comes last, because its next marker will be copied.
   */
  #abortMarkers(count: number, following: Uint8Array): Uint8Array[] {
    const all = this.#closingMarkers([])
    if (all.length <= count) return all
    const continuing = new Set(Array.from(batchPositionsIn(following), (at) => producerIdAt(following, at)))
    const needed = all.filter((marker) => !continuing.has(producerIdAt(marker, 0)))
    if (needed.length > count) {
      this.#options.logger.warn(
        "the source may have deleted a transaction's marker before it was copied; " +
          "read_committed consumers wait for its producer's next marker or the promotion",
        { transactions: needed.length - count, producerId: producerIdAt(needed[count]!, 0) },
      )
    }
    return [...new Set([...needed, ...all])].slice(0, count)
  }

  #closingMarkers(commits: readonly SourceCommit[]): Uint8Array[] {
    const { producers, clock } = this.#options
    const epochs = new Map(commits.map(({ producerId, producerEpoch }) => [producerId, producerEpoch]))
    return Array.from(producers.state.transactionIndex.allOpen(), ({ producerId, producerEpoch }) => {
      const committed = [producerEpoch, producerEpoch + 1].includes(epochs.get(producerId) ?? -1)
      return buildMarker({ producerId, producerEpoch, coordinatorEpoch: 0, committed }, clock.nowMs())
    })
  }

  #appendBytes(batches: Uint8Array): LinkedWriteResult | undefined {
    const result = appendCopiedBatches(this.#options, batches)
    return result.kind === 'refused' ? failedLinkedWrite(result.error) : undefined
  }
}

/** Splits the batches before each filler that begins below the source's log start offset. */
function splitBeforeDeletedGaps(batches: Uint8Array, logStart: number): Uint8Array[] {
  const starts = [0]
  for (const at of batchPositionsIn(batches)) {
    if (baseOffsetAt(batches, at) >= logStart) break
    if (at > 0 && isFillerAt(batches, at)) starts.push(at)
  }
  return starts.map((start, i) => batches.subarray(start, starts[i + 1]))
}

export function failedLinkedWrite(errorCode: ErrorCode, errorMessage: string | null = null): LinkedWriteResult {
  return { errorCode, errorMessage, logStart: -1, end: -1 }
}
