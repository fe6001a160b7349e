// One partition of a coordinator's state topic, such as `__consumer_offsets`. Every replica applies the committed
// records. The leader also serves requests, writes records and runs timers. The `CoordinatorState` defines what the
// records mean.

import type { Env } from '#foundation/env/env.ts'
import { TIMER_MS_MAX, type Timer } from '#foundation/env/env.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { ProtocolError } from '#foundation/protocol/errors.ts'
import { NO_PRODUCER_ID, NO_SEQUENCE } from '#foundation/records/batch-header.ts'
import { type BatchOptions, buildBatch } from '#foundation/records/build.ts'
import type { LogRecord } from '#foundation/records/read.ts'
import { LogApplier } from './log-applier.ts'
import { CommitDeadlines } from './commit-deadlines.ts'
import { outcomeErrorCode, coordinatorRejectionCode, unknownOutcomeErrorCode } from './coordinator-errors.ts'
import { readRecordBatches, type RecordBatch } from './record-batches.ts'
import type { CommitOutcome, ReplicatedLog } from './replicated-log.ts'

/** The log metadata of the record that an entry came from. */
export interface CoordinatorRecordMetadata {
  readonly offset: number
  readonly timestampMs: number
  /** The producer whose transaction the record belongs to; -1 outside transactions. */
  readonly producerId: number
}

export interface TransactionEnd {
  readonly producerId: number
  readonly committed: boolean
}

/** The state machine of one coordinator partition. No method may throw, except `decode`. */
export interface CoordinatorState<Entry> {
  encode(entry: Entry): { readonly key: Uint8Array | null; readonly value: Uint8Array | null }
  /** Returns undefined for an unknown record type. Throws ProtocolError if the record is malformed. */
  decode(record: LogRecord): Entry | undefined
  /** Applies a committed entry. Called on every replica. */
  apply(entry: Entry, context: CoordinatorRecordMetadata): void
  /** Applies a committed transaction marker, which ends the producer's open transaction if it has one. */
  endTransaction?(end: TransactionEnd): void
  /** Discards all applied state, because the log will be replayed from its start. */
  clear(): void
  /** Called when this node becomes the coordinator. Everything that earlier leaders committed has been applied. */
  serve(): void
  /** Called when this node stops being the coordinator. Must drop leader-only state and notify any waiting requests. */
  resign(): void
}

export interface CoordinatorPartitionOptions<Entry> {
  readonly env: Pick<Env, 'clock' | 'timers' | 'host' | 'log'>
  readonly log: ReplicatedLog
  readonly state: CoordinatorState<Entry>
  /** How long a client request waits for its write to commit. */
  readonly commitTimeoutMs: () => number
}

export interface CoordinatorWriteOptions {
  /** The error if the entries exceed one batch. Defaults to UNKNOWN_SERVER_ERROR. */
  readonly tooLargeError?: ErrorCode
  /** What the entries belong to, such as a group id; see `flushed`. */
  readonly key?: string
  /** The entries are part of this producer's transaction. */
  readonly transaction?: {
    readonly producerId: number
    readonly producerEpoch: number
    /** Appends the batch to the partition's log, and opens the transaction in its producer state. */
    readonly writer: Pick<ReplicatedLog, 'append'>
  }
}

export interface CoordinatorWrite {
  readonly accepted: boolean
  /** The offset of the first entry, in the leader epoch `serving`. -1 if the write was rejected. */
  readonly baseOffset: number
  /** The error code for the client. Resolves within the commit timeout. */
  readonly settled: Promise<ErrorCode>
  /** Resolves when the entries are applied, or their outcome has become unknown to this node. */
  readonly ended: Promise<void>
}

type Replayed<Entry> = (CoordinatorRecordMetadata & { readonly entry: Entry }) | TransactionEnd

interface PendingWrite {
  readonly committed: Promise<CommitOutcome>
  readonly ended: Promise<void>
}

/**
 * The batch size limit. It is large because a consumer group's metadata, with all subscriptions and assignments, is a
 * single record, as in Kafka.
 */
const BATCH_BYTES_MAX = 16 * 1024 * 1024
/** The most entries in one background batch, so that it does not delay client writes. */
const BACKGROUND_BATCH_ENTRIES_MAX = 1000
/** A replay of fewer offsets ends before a client would notice. */
const LOADING_OFFSETS_MIN = 1_000
/**
 * A replica learns its commit offset from a leader. One that has none after this time is waiting for other nodes, and
 * not loading.
 */
const LEADER_WAIT_MS = 30_000

export class CoordinatorPartition<Entry> {
  readonly #options: CoordinatorPartitionOptions<Entry>
  readonly #applied: LogApplier<Replayed<Entry>>
  readonly #deadlines: CommitDeadlines
  readonly #openedMs: number
  readonly #timers = new Set<Timer>()
  /**
   * The last pending write per key, and for the whole partition. Earlier writes need no tracking, because writes commit
   * in order.
   */
  readonly #lastWrites = new Map<string, PendingWrite>()
  #lastWrite: PendingWrite | undefined

  constructor(options: CoordinatorPartitionOptions<Entry>) {
    const { env, log, state } = options
    this.#options = options
    this.#openedMs = env.clock.monotonicMs()
    this.#deadlines = new CommitDeadlines(env.clock, env.timers)
    this.#applied = new LogApplier<Replayed<Entry>>({
      log,
      env,
      handlers: {
        decode: (batches) =>
          readRecordBatches(batches).map((batch) => ({ entries: this.#decodeBatch(batch), next: batch.next })),
        apply: (entries) => {
          for (const replayed of entries) {
            if ('entry' in replayed) state.apply(replayed.entry, replayed)
            else state.endTransaction?.(replayed)
          }
        },
        // The log will be replayed from its start, because it was reset or has lost records that were not applied yet.
        onBegunAnew: () => state.clear(),
        onServing: () => state.serve(),
        onResigned: () => {
          for (const timer of this.#timers) timer.cancel()
          this.#timers.clear()
          this.#lastWrites.clear()
          this.#lastWrite = undefined
          state.resign()
        },
      },
    })
  }

  /**
   * Starts applying the log. Separate from the constructor, so that `state` is not called before its owner is fully
   * constructed.
   */
  start(): void {
    this.#applied.start()
  }

  close(): void {
    this.#applied.close()
    this.#deadlines.close()
  }

  /** The epoch in which this node serves as coordinator, or undefined if it does not. */
  get serving(): LogApplier<Entry>['serving'] {
    return this.#applied.serving
  }

  /** True while this replica, whatever its role, replays the log that it had at startup. */
  get isLoading(): boolean {
    const { env, log } = this.#options
    if (this.#applied.startupBacklog < LOADING_OFFSETS_MIN) return false
    return this.#applied.appliedTo < log.highWatermark || env.clock.monotonicMs() - this.#openedMs < LEADER_WAIT_MS
  }

  /** NONE while this node serves as coordinator, otherwise the error code for clients. */
  get unavailable(): ErrorCode {
    if (this.serving !== undefined) return ErrorCode.NONE
    return this.#options.log.role.kind === 'leader' ? ErrorCode.COORDINATOR_LOAD_IN_PROGRESS : ErrorCode.NOT_COORDINATOR
  }

  /** Like `unavailable`, but first confirms that no other node has taken over (law R9 in docs/laws.md). */
  async confirm(): Promise<ErrorCode> {
    if (this.unavailable !== ErrorCode.NONE) return this.unavailable
    const confirmed = await this.#options.log.readBarrier()
    if (confirmed.kind !== 'committed') return unknownOutcomeErrorCode(confirmed.reason)
    return (await this.#applied.caughtUp()) ? this.unavailable : ErrorCode.NOT_COORDINATOR
  }

  /** Writes the entries atomically. They are applied before the client sees success. */
  append(entries: readonly Entry[], options: CoordinatorWriteOptions = {}): CoordinatorWrite {
    return this.#appendIfFits(entries, options) ?? refused(options.tooLargeError ?? ErrorCode.UNKNOWN_SERVER_ERROR)
  }

  /**
   * Like `append`, but entries that exceed one batch are written as several, so a failure may leave only the first ones
   * written. Returns the last write, whose success implies that of the others. For deletions, which must work whatever
   * their size.
   */
  appendSplitting(entries: readonly Entry[], options: Pick<CoordinatorWriteOptions, 'key'> = {}): CoordinatorWrite {
    const whole = this.#appendIfFits(entries, options)
    if (whole !== undefined || entries.length === 1) return whole ?? refused(ErrorCode.UNKNOWN_SERVER_ERROR)
    const half = entries.length >> 1
    const first = this.appendSplitting(entries.slice(0, half), options)
    return first.accepted ? this.appendSplitting(entries.slice(half), options) : first
  }

  /** Returns undefined, and writes nothing, if the entries exceed one batch. */
  #appendIfFits(entries: readonly Entry[], options: CoordinatorWriteOptions): CoordinatorWrite | undefined {
    const { env, log, state } = this.#options
    const timestampMs = env.clock.nowMs()
    const records = []
    let bytes = 0
    for (const entry of entries) {
      const record = { ...state.encode(entry), timestampMs }
      bytes += (record.key?.length ?? 0) + (record.value?.length ?? 0)
      // Stop early. Every key repeats the group id, so the records of a small request could otherwise take gigabytes.
      if (bytes > BATCH_BYTES_MAX) return undefined
      records.push(record)
    }
    const batch = buildBatch(records, batchOptionsOf(options))
    if (batch.length > BATCH_BYTES_MAX) return undefined
    // Compute the offsets first, because the append may commit and apply the batch at once.
    const baseOffset = log.logEnd.offset
    const producerId = options.transaction?.producerId ?? NO_PRODUCER_ID
    const result = this.#applied.propose(
      entries.map((entry, i) => ({ entry, offset: baseOffset + i, timestampMs, producerId })),
      batch,
      options.transaction?.writer,
    )
    if (result.kind === 'rejected') return refused(coordinatorRejectionCode(result.reason))
    const { ended } = this.#track(result.committed, options.key)
    return { accepted: true, baseOffset, settled: this.#errorCodeWithinTimeout(result.committed), ended }
  }

  /**
   * Resolves with NONE when all writes so far (of the key, if one is given) are committed and applied. A response that
   * was based on pending writes must wait for this, even if its request wrote nothing.
   */
  flushed(key?: string): Promise<ErrorCode> {
    const last = key === undefined ? this.#lastWrite : this.#lastWrites.get(key)
    return last === undefined ? Promise.resolve(this.unavailable) : this.#errorCodeWithinTimeout(last.committed)
  }

  #errorCodeWithinTimeout(committed: Promise<CommitOutcome>): Promise<ErrorCode> {
    return this.#deadlines.within(committed, this.#options.commitTimeoutMs()).then(outcomeErrorCode)
  }

  #track(committed: Promise<CommitOutcome>, key: string | undefined): PendingWrite {
    const ended = committed.then(() => {
      if (this.#lastWrite === write) this.#lastWrite = undefined
      if (key !== undefined && this.#lastWrites.get(key) === write) this.#lastWrites.delete(key)
    })
    const write: PendingWrite = { committed, ended }
    this.#lastWrite = write
    if (key !== undefined) this.#lastWrites.set(key, write)
    return write
  }

  /**
   * Appends background entries in bounded batches. Returns false if a batch was rejected; the caller must retry the
   * rest later.
   */
  appendInBatches(entries: readonly Entry[]): boolean {
    const { env, log } = this.#options
    for (let i = 0; i < entries.length; i += BACKGROUND_BATCH_ENTRIES_MAX) {
      const { accepted, settled } = this.appendSplitting(entries.slice(i, i + BACKGROUND_BATCH_ENTRIES_MAX))
      void settled.then((error) => {
        if (error === ErrorCode.NONE) return
        env.log.warn('a cleanup record of the coordinator could not be written', { log: log.id, error })
      })
      if (!accepted) return false
    }
    return true
  }

  /** Calls `run` once after the delay, unless this node resigns first. */
  after(delayMs: number, run: () => void): void {
    if (this.serving === undefined) return
    const timer = this.#options.env.timers.after(Math.min(delayMs, TIMER_MS_MAX), () => {
      this.#timers.delete(timer)
      run()
    })
    this.#timers.add(timer)
  }

  /** Calls `run` periodically until this node resigns. */
  every(intervalMs: () => number, run: () => void): void {
    const epoch = this.serving
    this.after(intervalMs(), () => {
      run()
      if (this.serving === epoch) this.every(intervalMs, run)
    })
  }

  #decodeBatch({ records, producerId, marker }: RecordBatch): Replayed<Entry>[] {
    if (marker !== undefined) return [{ producerId, committed: marker === 'commit' }]
    return records.flatMap((record) => {
      const entry = this.#decode(record)
      const { offset, timestampMs } = record
      return entry === undefined ? [] : [{ entry, offset, timestampMs, producerId }]
    })
  }

  /**
   * Skips malformed records. Clients can write to these topics (Kafka lets its admin client do so), so such a record is
   * not local corruption and must not stop the node from serving.
   */
  #decode(record: LogRecord): Entry | undefined {
    const { env, log, state } = this.#options
    try {
      return state.decode(record)
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error
      const { offset } = record
      const { message } = error
      env.log.error('skipped an unknown record in the log of the coordinator', { log: log.id, offset, message })
      return undefined
    }
  }
}

function refused(errorCode: ErrorCode): CoordinatorWrite {
  const settled = Promise.resolve(errorCode)
  return { accepted: false, baseOffset: -1, settled, ended: Promise.resolve() }
}

/**
 * As in Kafka, a coordinator's transactional batch has no sequence number, because the coordinator never retries it.
 */
function batchOptionsOf({ transaction }: CoordinatorWriteOptions): BatchOptions {
  if (transaction === undefined) return {}
  const { producerId, producerEpoch } = transaction
  return { transactional: true, producer: { producerId, producerEpoch, baseSequence: NO_SEQUENCE } }
}
