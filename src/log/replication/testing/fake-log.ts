// Test support: an in-memory stored log that the test controls. Nothing is durable until the test syncs it, simulated
// disk reads wait for the test, and every change to the log is reported in order.

import { assert } from '#foundation/base/assert.ts'
import { asLeaderEpoch, asLogId, asOffset, type LeaderEpoch, type Offset } from '#foundation/base/brand.ts'
import type { Position } from '#foundation/base/position.ts'
import type { VoterSet } from '#foundation/base/voter-set.ts'
import {
  type BatchSummary,
  batchPositionsIn,
  leaderEpochAt,
  summarizeBatches,
} from '#foundation/records/batch-header.ts'
import { MemoryStore, MemoryStoredLog } from '#log/storage/testing/memory-store.ts'
import type { ReadRequest, LogReadResult, StoredHardState, LogInstallState } from '#log/storage/store.ts'
import { testBatch } from '#log/storage/testing/batches.ts'
import type { Snapshot, LogSnapshotStore } from '#log/storage/derived-state.ts'

export const at = (epoch: number, offset: number): Position => ({
  epoch: asLeaderEpoch(epoch),
  offset: asOffset(offset),
})

export const formatLogPosition = ({ epoch, offset }: Position): string => `(${epoch}, ${offset})`

export const buildSingleRecordBatch = (epoch: number, offset: number, payloadBytes = 20): Uint8Array =>
  testBatch({ epoch, baseOffset: offset, payloadBytes, seed: offset })

interface Read {
  readonly request: ReadRequest
  readonly found: LogReadResult
  readonly resolve: (found: LogReadResult) => void
  readonly reject: (error: unknown) => void
}

export interface FakeLogOptions {
  /** The log end. Epoch 1 spans from 0 to here, with one batch per record. */
  readonly end?: number
  readonly logStart?: number
  readonly suspect?: boolean
  /** A damaged range that exists before any listener is registered. */
  readonly damage?: readonly [from: number, to: number]
}

export class FakeLog extends MemoryStoredLog {
  /** The number of upcoming `repair` calls that make no progress, as if the log had changed meanwhile. */
  changesOnRepair = 0
  /** While set, appends throw this error. */
  failure: Error | undefined
  /** Reads below `memoryStart` that wait for the test. */
  readonly reads: Read[] = []
  /** The number of read results whose `release` has not been called yet. */
  lent = 0
  /** All stored snapshots. A snapshot passed to `adopt` is added only when the test calls `adopted`. */
  readonly saved: Snapshot[] = []
  /** Completes the pending `adopt` call. */
  adopted: ((durable: boolean) => void) | undefined
  readonly #store: MemoryStore
  readonly #tell: (what: string) => void

  constructor({ end = 6, logStart = 0, suspect = false, damage }: FakeLogOptions, tell: (what: string) => void) {
    const store = Object.assign(new MemoryStore(), { autoSync: false })
    super(asLogId('fake'), store)
    this.#store = store
    this.#tell = tell
    super.startEpoch(asLeaderEpoch(1))
    for (let offset = 0; offset < end; offset++) {
      const batch = buildSingleRecordBatch(1, offset)
      super.append(batch, summarizeBatches(batch))
    }
    super.advanceLogStart(asOffset(logStart))
    super.saveHardState({ term: 1, votedFor: undefined, suspect })
    this.memoryStart = this.logStart
    this.sync()
    if (damage !== undefined) this.damaged(...damage)
  }

  override sync(): void {
    this.#store.sync()
    super.sync()
  }

  damaged(from: number, to: number): void {
    this.harm({ from: asOffset(from), to: asOffset(to) })
  }

  /** Completes the oldest pending read. */
  answerRead(): void {
    const read = this.reads.shift()
    assert(read !== undefined, 'a read waits')
    read.resolve(this.#lend(read.found))
  }

  failRead(error: unknown): void {
    const read = this.reads.shift()
    assert(read !== undefined, 'a read waits')
    read.reject(error)
  }

  override saveHardState(state: StoredHardState): void {
    this.#tell(`save term ${state.term}, vote ${state.votedFor}${state.suspect ? ', suspect' : ''}`)
    super.saveHardState(state)
  }

  override startEpoch(epoch: LeaderEpoch, voters?: VoterSet): void {
    this.#tell(`start epoch ${epoch}`)
    super.startEpoch(epoch, voters)
  }

  override append(batches: Uint8Array, summary: readonly BatchSummary[]): void {
    if (this.failure !== undefined) throw this.failure
    this.#tell(`append ${summary.map(({ baseOffset }) => baseOffset).join(' ')}`)
    for (const start of batchPositionsIn(batches)) {
      assert(leaderEpochAt(batches, start) === this.end.epoch, `a batch of another epoch in ${this.end.epoch}`)
    }
    super.append(batches, summary)
  }

  override truncate(to: Position): void {
    this.#tell(`truncate to ${formatLogPosition(to)}`)
    super.truncate(to)
  }

  override install(point: LogInstallState): void {
    const { logStart, begin = logStart } = point
    this.#tell(`install at ${begin}${begin > logStart ? `, log start ${logStart}` : ''}`)
    super.install(point)
  }

  override advanceLogStart(offset: Offset): void {
    this.#tell(`store log start ${offset}`)
    super.advanceLogStart(offset)
  }

  override release(to: Offset): void {
    this.#tell(`release up to ${to}`)
    super.release(to)
  }

  override read(request: ReadRequest): LogReadResult | Promise<LogReadResult> {
    const found = this.readNow(request)
    if (request.from >= this.memoryStart) return this.#lend(found)
    return new Promise((resolve, reject) => this.reads.push({ request, found, resolve, reject }))
  }

  override repair(batches: Uint8Array, summary: readonly BatchSummary[]): Promise<Offset> {
    assert(this.damage !== undefined && summary.length > 0, 'damage, and batches')
    this.#tell(`repair ${summary[0]!.baseOffset} to ${summary.at(-1)!.lastOffset + 1}`)
    if (this.changesOnRepair === 0) return super.repair(batches, summary)
    this.changesOnRepair--
    return Promise.resolve(this.damage.from)
  }

  override get snapshots(): LogSnapshotStore {
    const keep = (at: Position, bytes: Uint8Array): void => void this.saved.push({ at, bytes })
    return {
      save: (at, bytes) => Promise.resolve(keep(at, bytes)).then(() => true),
      adopt: (at, bytes) =>
        new Promise((resolve) => {
          this.adopted = (durable) => {
            if (durable) keep(at, bytes)
            resolve(durable)
          }
        }),
      settled: () => {},
      latest: () => Promise.reject(new Error('a scripted log has no latest snapshot')),
      survey: () =>
        Promise.resolve({
          held: this.saved.map(({ at }) => at),
          ahead: [],
          read: (at) => Promise.resolve(this.saved.find((snapshot) => snapshot.at === at)),
        }),
    }
  }

  #lend(found: LogReadResult): LogReadResult {
    this.lent++
    return { ...found, release: () => void this.lent-- }
  }
}
