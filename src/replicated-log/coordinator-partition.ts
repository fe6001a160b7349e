// One partition of a topic in which a coordinator keeps its state, as `__consumer_offsets`. Each replica applies what is committed; the
// one that leads also answers for it, writes, and does what falls due. What the records mean is their `CoordinatorState`'s business.

import type { Env } from '../env/env.ts'
import { TIMER_MS_MAX, type Timer } from '../env/env.ts'
import { ErrorCode } from '../protocol/error-codes.ts'
import { ProtocolError } from '../protocol/errors.ts'
import { NO_PRODUCER_ID, NO_SEQUENCE } from '../records/batch-header.ts'
import { type BatchOptions, buildBatch } from '../records/build.ts'
import type { LogRecord } from '../records/read.ts'
import { AppliedLog } from './applied-log.ts'
import { CommitDeadlines } from './commit-deadlines.ts'
import { outcomeErrorCode, coordinatorRejectionCode, unknownErrorCode } from './coordinator-errors.ts'
import { readRecordBatches, type RecordBatch } from './record-batches.ts'
import type { CommitOutcome, ReplicatedLog } from './replicated-log.ts'

/** Where an entry lies in the log. */
export interface RecordContext {
  readonly offset: number
  readonly timestampMs: number
  /** The producer whose transaction the record belongs to; -1 outside transactions. */
  readonly producerId: number
}

export interface TransactionEnd {
  readonly producerId: number
  readonly committed: boolean
}

/** None of these may throw, but for `decode`. */
export interface CoordinatorState<Entry> {
  encode(entry: Entry): { readonly key: Uint8Array | null; readonly value: Uint8Array | null }
  /** Undefined: a kind that is not known here. Throws ProtocolError where the record makes no sense. */
  decode(record: LogRecord): Entry | undefined
  /** The entry is committed. This happens on every replica alike. */
  apply(entry: Entry, context: RecordContext): void
  /** A transaction marker is committed. It ends whatever its producer has open, which may be nothing. */
  endTransaction?(end: TransactionEnd): void
  /** Everything that was applied is to be forgotten: the log is read again from its start. */
  clear(): void
  /** This node answers for the state from now on. Everything that earlier leaders committed is applied. */
  serve(): void
  /** It no longer does. What only the leader knew goes, and whoever waits for it is told. */
  resign(): void
}

export interface CoordinatorPartitionOptions<Entry> {
  readonly env: Pick<Env, 'clock' | 'timers' | 'host' | 'log'>
  readonly log: ReplicatedLog
  readonly state: CoordinatorState<Entry>
  /** How long a client waits for its write. */
  readonly commitTimeoutMs: () => number
}

export interface CoordinatorWriteOptions {
  /** What the entries belong to, such as a group id; see `pendingWrite` and `flushed`. */
  readonly key?: string
  /** The entries are part of this producer's transaction. */
  readonly transaction?: {
    readonly producerId: number
    readonly producerEpoch: number
    /** Appends the batch to the shard's log, and opens the transaction in the partition's producer state. */
    readonly writer: Pick<ReplicatedLog, 'append'>
  }
}

export interface CoordinatorWrite {
  readonly accepted: boolean
  /** Of the first entry, in the leader epoch `serving`; -1 if the write was refused. */
  readonly baseOffset: number
  /** What the client is told, in time. */
  readonly settled: Promise<ErrorCode>
  /** Resolves when the entries are applied, or this node no longer knows whether they will be. */
  readonly ended: Promise<void>
}

type Replayed<Entry> = (RecordContext & { readonly entry: Entry }) | TransactionEnd

interface PendingWrite {
  readonly committed: Promise<CommitOutcome>
  readonly ended: Promise<void>
}

/** A generation of a group, with all its subscriptions and assignments, is one record. Kafka has such a bound, too. */
const BATCH_BYTES_MAX = 16 * 1024 * 1024
/** In a batch that nobody waits for, so that it does not hold up those of clients. */
const PIECE_ENTRIES_MAX = 1000

export class CoordinatorPartition<Entry> {
  readonly #options: CoordinatorPartitionOptions<Entry>
  readonly #applied: AppliedLog<Replayed<Entry>>
  readonly #deadlines: CommitDeadlines
  readonly #timers = new Set<Timer>()
  /** The last write of each key, and of the shard, until it has ended. Writes commit in order. */
  readonly #lastWrites = new Map<string, PendingWrite>()
  #lastWrite: PendingWrite | undefined

  constructor(options: CoordinatorPartitionOptions<Entry>) {
    const { env, log, state } = options
    this.#options = options
    this.#deadlines = new CommitDeadlines(env.clock, env.timers)
    this.#applied = new AppliedLog<Replayed<Entry>>({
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

  /** Begins to follow the log. Separate from the constructor, so that the state's owner is complete before its first call. */
  start(): void {
    this.#applied.start()
  }

  close(): void {
    this.#applied.close()
    this.#deadlines.close()
  }

  /** The epoch in which this node answers for the state, if it does. */
  get serving(): AppliedLog<Entry>['serving'] {
    return this.#applied.serving
  }

  /** 0 while this node answers for the state, otherwise what clients are told. */
  get unavailable(): ErrorCode {
    if (this.serving !== undefined) return ErrorCode.NONE
    return this.#options.log.role.kind === 'leader' ? ErrorCode.COORDINATOR_LOAD_IN_PROGRESS : ErrorCode.NOT_COORDINATOR
  }

  /** As `unavailable`, after making sure that no other node has taken over (law R9). */
  async confirm(): Promise<ErrorCode> {
    if (this.unavailable !== ErrorCode.NONE) return this.unavailable
    const confirmed = await this.#options.log.readBarrier()
    if (confirmed.kind !== 'committed') return unknownErrorCode(confirmed.reason)
    return (await this.#applied.caughtUp()) ? this.unavailable : ErrorCode.NOT_COORDINATOR
  }

  /** Writes all of the entries or none. They are applied before a client hears of success. */
  append(entries: readonly Entry[], options: CoordinatorWriteOptions = {}): CoordinatorWrite {
    const { env, log, state } = this.#options
    const timestampMs = env.clock.nowMs()
    const records = entries.map((entry) => ({ ...state.encode(entry), timestampMs }))
    const batch = buildBatch(records, batchOptionsOf(options))
    if (batch.length > BATCH_BYTES_MAX) return refused(ErrorCode.UNKNOWN_SERVER_ERROR)
    // Known before the append, which may commit and apply the batch at once.
    const baseOffset = log.logEnd.offset
    const producerId = options.transaction?.producerId ?? NO_PRODUCER_ID
    const result = this.#applied.propose(
      entries.map((entry, i) => ({ entry, offset: baseOffset + i, timestampMs, producerId })),
      batch,
      options.transaction?.writer,
    )
    if (result.kind === 'rejected') return refused(coordinatorRejectionCode(result.reason))
    const { ended } = this.#track(result.committed, options.key)
    return { accepted: true, baseOffset, settled: this.#inTime(result.committed), ended }
  }

  /** Resolves when the key's writes have ended; undefined if it has none. Another waiter may write first, so ask again afterwards. */
  pendingWrite(key: string): Promise<void> | undefined {
    return this.#lastWrites.get(key)?.ended
  }

  /**
   * Resolves with 0 when all writes so far (of the key, if one is given) are committed and applied. A response that was decided against
   * pending writes must wait for this, even if it wrote nothing itself.
   */
  flushed(key?: string): Promise<ErrorCode> {
    const last = key === undefined ? this.#lastWrite : this.#lastWrites.get(key)
    return last === undefined ? Promise.resolve(this.unavailable) : this.#inTime(last.committed)
  }

  #inTime(committed: Promise<CommitOutcome>): Promise<ErrorCode> {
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

  /** For what no client waits for. False when not all were accepted: the caller is to find what is left again later. */
  appendInPieces(entries: readonly Entry[]): boolean {
    const { env, log } = this.#options
    for (let i = 0; i < entries.length; i += PIECE_ENTRIES_MAX) {
      const { accepted, settled } = this.append(entries.slice(i, i + PIECE_ENTRIES_MAX))
      void settled.then((error) => {
        if (error === ErrorCode.NONE) return
        env.log.warn('a cleanup record of the coordinator could not be written', { log: log.id, error })
      })
      if (!accepted) return false
    }
    return true
  }

  /** Calls `run` once, unless this node resigns before. */
  after(delayMs: number, run: () => void): void {
    if (this.serving === undefined) return
    const timer = this.#options.env.timers.after(Math.min(delayMs, TIMER_MS_MAX), () => {
      this.#timers.delete(timer)
      run()
    })
    this.#timers.add(timer)
  }

  /** Calls `run` again and again until this node resigns. */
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
   * Clients may write to these topics as to any other (Kafka lets its admin client do so), so a record that makes no sense is
   * no damage of the node's own, and must not keep it from serving all the others.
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

/** As in Kafka, a coordinator's transactional batch has no sequence: the coordinator never sends it twice. */
function batchOptionsOf({ transaction }: CoordinatorWriteOptions): BatchOptions {
  if (transaction === undefined) return {}
  const { producerId, producerEpoch } = transaction
  return { transactional: true, producer: { producerId, producerEpoch, baseSequence: NO_SEQUENCE } }
}
