// Test support: an in-memory Store whose durability the test controls. It outlives the "process" that uses it: `crash`
// discards what was not durable and leaves the logs for the next process.

import { assert } from '#foundation/base/assert.ts'
import {
  asOffset,
  type LeaderEpoch,
  type LocalLogStartOffset,
  type LogId,
  type Offset,
} from '#foundation/base/brand.ts'
import { NO_EPOCH } from '#foundation/base/epoch-table.ts'
import { SUPPORTED_FEATURE_LEVELS } from '#foundation/base/format-level.ts'
import { comparePositions, type Position } from '#foundation/base/position.ts'
import type { VoterSet } from '#foundation/base/voter-set.ts'
import type { BatchSummary } from '#foundation/records/batch-header.ts'
import { previousLogPosition } from '../log/previous-position.ts'
import {
  type CreateLogOptions,
  type DamagedRange,
  LOG_DESCRIPTOR_BYTES_MAX,
  type StoredHardState,
  type LogInstallState,
  type LogConfig,
  type ReadRequest,
  type SegmentInfo,
  type Store,
  type LogReadResult,
  type StoredLog,
  StoreError,
} from '../store.ts'
import { mergeReplicaTombstones } from '../journal/tombstone.ts'
import { MemoryLog } from './memory-log.ts'

export class MemoryStore implements Store {
  readonly directoryId = 'memory'
  readonly advertisedId = 'memory'
  readonly replacedDirectories = { all: [], current: (voter: string) => voter, accept: () => Promise.resolve() }

  replaceLostDirectory(): Promise<void> {
    return Promise.reject(new Error('a store in memory replaces no directory'))
  }

  readonly levelAge = { ms: 0, persistIfDue: () => Promise.resolve() }
  generation = 1
  full = false
  nearlyFull = false

  admits(): boolean {
    return !this.full
  }

  /** If false, nothing becomes durable, and `flush` waits, until `sync` is called. */
  autoSync = true
  readonly #logs = new Map<LogId, MemoryStoredLog>()
  #flushes: (() => void)[] = []
  #syncs = 0

  readonly durableLsn = 0
  readonly recoveredLsn = 0
  readonly suspect = false
  level = SUPPORTED_FEATURE_LEVELS.max

  raiseLevel(level: number): Promise<void> {
    this.level = level
    return Promise.resolve()
  }

  writeBackTails(): void {}

  distrust(): Promise<void> {
    return Promise.reject(new Error('a store in memory is never suspect'))
  }

  trust(): Promise<void> {
    return Promise.resolve()
  }

  logs(): Iterable<StoredLog> {
    return this.#logs.values()
  }

  get(id: LogId): MemoryStoredLog | undefined {
    return this.#logs.get(id)
  }

  create(id: LogId, options: CreateLogOptions): MemoryStoredLog {
    if (this.#logs.has(id)) throw new StoreError('exists', id)
    if (this.full) throw new StoreError('storage-full', options.directory)
    const log = new MemoryStoredLog(id, this, options.descriptor)
    const tombstone = mergeReplicaTombstones(this.tombstones.get(id), options.tombstone)
    if (tombstone !== undefined) log.saveHardState(tombstone)
    this.tombstones.delete(id)
    this.#logs.set(id, log)
    return log
  }

  readonly tombstones = new Map<LogId, StoredHardState>()

  removeTombstone(id: LogId): void {
    this.tombstones.delete(id)
  }

  drop(id: LogId, tombstone?: StoredHardState): void {
    assert(this.#logs.delete(id), `drop of unknown log ${id}`)
    if (tombstone !== undefined) this.tombstones.set(id, tombstone)
  }

  probe(): Promise<void> {
    return this.flush()
  }

  measureSpace(): Promise<void> {
    return Promise.resolve()
  }

  flush(): Promise<void> {
    const flushed = new Promise<void>((resolve) => this.#flushes.push(resolve))
    if (this.autoSync) void Promise.resolve().then(() => this.sync())
    return flushed
  }

  /** Makes everything accepted so far durable. */
  sync(): void {
    this.#syncs++
    for (const log of this.#logs.values()) log.sync()
    const flushes = this.#flushes
    this.#flushes = []
    for (const resolve of flushes) resolve()
  }

  /** Simulates a power failure: discards what was not durable, and drops listeners and pending flushes. */
  crash(): void {
    this.generation++
    this.#flushes = []
    for (const log of this.#logs.values()) log.crash()
  }

  accepted(): void {
    if (this.autoSync) void Promise.resolve().then(() => this.sync())
  }

  stats(): ReturnType<Store['stats']> {
    return { journalBytes: 0, tailCacheBytes: 0, openFiles: 0, syncs: this.#syncs, freeBytes: Number.MAX_SAFE_INTEGER }
  }

  async close(): Promise<void> {
    await this.flush()
  }
}

/** One log of a MemoryStore. `harm` simulates disk corruption. */
export class MemoryStoredLog implements StoredLog {
  readonly priority = 'records'
  readonly id: LogId
  readonly incarnation = 1
  memoryStart = asOffset(0)
  readonly descriptor: Uint8Array
  readonly #store: MemoryStore
  #log = new MemoryLog()
  /**
   * A copy of the durable log, kept while an unsynced truncation, install or log start change has removed parts of it.
   */
  #durableLog: MemoryLog | undefined
  damage: DamagedRange | undefined
  isUnreadable = false
  #repairedTo = asOffset(0)
  #damageListeners: ((damage: DamagedRange) => void)[] = []
  #listeners: ((durable: Position) => void)[] = []
  durable: Position = this.#log.end
  hardState: StoredHardState = { term: 0, votedFor: undefined, suspect: false }
  durableHardState: StoredHardState = this.hardState

  constructor(id: LogId, store: MemoryStore, descriptor: Uint8Array = new Uint8Array(0)) {
    assert(descriptor.length <= LOG_DESCRIPTOR_BYTES_MAX, `descriptor of ${descriptor.length} bytes`)
    this.id = id
    this.#store = store
    this.descriptor = descriptor.slice()
  }

  get logStart(): Offset {
    return this.#log.logStart
  }

  get localStart(): LocalLogStartOffset {
    return this.#log.localStart
  }

  get end(): Position {
    return this.#log.end
  }

  get epochs(): MemoryLog['epochs'] {
    return this.#log.epochs
  }

  get bytes(): number {
    return this.#log.bytes
  }

  get cleanerFiles(): MemoryLog['cleanerFiles'] {
    return this.#log.cleanerFiles
  }

  get txnIndex(): MemoryLog['txnIndex'] {
    return this.#log.txnIndex
  }

  get snapshots(): MemoryLog['snapshots'] {
    return this.#log.snapshots
  }

  /** The last value passed to `configure`. */
  config: LogConfig | undefined

  configure(config: LogConfig): void {
    this.config = config
  }

  saveHardState(state: StoredHardState): void {
    this.hardState = state
    this.#store.accepted()
  }

  startEpoch(epoch: LeaderEpoch, voters?: VoterSet): void {
    this.#log.startEpoch(epoch, voters)
    this.#store.accepted()
  }

  append(batches: Uint8Array, summary: readonly BatchSummary[]): void {
    if (this.#store.full) throw new StoreError('storage-full', this.id)
    this.#log.append(batches, summary)
    this.#store.accepted()
  }

  settled(): Promise<void> {
    return this.#store.flush()
  }

  truncate(to: Position): void {
    this.#keepDurable()
    this.#log.truncate(to)
    const { damage } = this
    if (damage !== undefined && damage.to > to.offset) {
      this.damage = damage.from < to.offset ? { from: damage.from, to: to.offset } : undefined
    }
    const below = previousLogPosition(this.#log.epochs, this.end)
    if (comparePositions(this.durable, below) > 0) this.durable = below
    this.#store.accepted()
  }

  install(to: LogInstallState): void {
    this.#keepDurable()
    this.#log.install(to)
    this.tombstonesRemovedBelow = to.tombstonesRemovedBelow ?? asOffset(0)
    this.damage = undefined
    this.durable = { epoch: NO_EPOCH, offset: asOffset(0) }
    this.#store.accepted()
  }

  advanceLogStart(offset: Offset): void {
    this.#keepDurable()
    this.#log.advanceLogStart(offset)
    if (this.damage !== undefined && this.damage.to <= offset) this.damage = undefined
    this.#store.accepted()
  }

  release(to: Offset): void {
    this.#keepDurable()
    this.#log.release(to)
    if (this.damage !== undefined && this.damage.to <= to) this.damage = undefined
    this.#store.accepted()
  }

  get damagedRanges(): readonly DamagedRange[] {
    return this.damage === undefined ? [] : [this.damage]
  }

  verify(): Promise<boolean> {
    return Promise.resolve(this.damage === undefined)
  }

  get damagedTo(): Offset {
    return this.damage?.to ?? asOffset(0)
  }

  /** Changes nothing: a test ends an outage by resetting `damage` and `isUnreadable`. */
  reread(): Promise<void> {
    return Promise.resolve()
  }

  onDamage(listener: (damage: DamagedRange) => void): void {
    this.#damageListeners.push(listener)
  }

  /** Simulates corruption: reads in the range fail until it is repaired. The range must lie on batch boundaries. */
  harm(damage: DamagedRange): void {
    this.damage = damage
    this.#repairedTo = damage.from
    for (const listener of this.#damageListeners) listener(damage)
  }

  async repair(batches: Uint8Array, summary: readonly BatchSummary[]): Promise<Offset> {
    const damage = this.damage
    assert(damage !== undefined, `nothing to repair in ${this.id}`)
    const from = summary[0]?.baseOffset
    assert(from === this.#repairedTo || from === Math.max(damage.from, this.localStart), `repair from ${from}`)
    this.#repairedTo = this.#log.replace(batches, summary)
    assert(this.#repairedTo <= damage.to, `repair beyond ${damage.to}`)
    if (this.#repairedTo === damage.to) this.damage = undefined
    return this.#repairedTo
  }

  tombstonesRemovedBelow = asOffset(0)

  rewriteSegments(): Promise<undefined> {
    return Promise.resolve(undefined)
  }

  onDurable(listener: (durable: Position) => void): void {
    this.#listeners.push(listener)
  }

  read(request: ReadRequest): LogReadResult | Promise<LogReadResult> {
    return this.readNow(request)
  }

  readNow(request: ReadRequest): LogReadResult {
    const { damage } = this
    if (damage === undefined || request.from >= damage.to) return this.#log.read(request)
    if (request.from >= damage.from) {
      throw new StoreError('corrupt', `offsets ${damage.from} … ${damage.to} of ${this.id}`)
    }
    const below = request.below < damage.from ? request.below : damage.from
    return this.#log.read({ ...request, below })
  }

  seekTimestamp(timestampMs: number, below: Offset): Promise<Offset | undefined> {
    return Promise.resolve(this.#log.seekTimestamp(timestampMs, below))
  }

  segments(): readonly SegmentInfo[] {
    return this.#log.segments()
  }

  roll(): void {
    this.#log.roll(this.end.offset)
  }

  sync(): void {
    const voted = this.durableHardState !== this.hardState
    this.durableHardState = this.hardState
    this.#durableLog = undefined
    if (!voted && this.durable.epoch === this.end.epoch && this.durable.offset === this.end.offset) return
    this.durable = this.end
    for (const listener of this.#listeners) listener(this.durable)
  }

  crash(): void {
    this.#listeners = []
    this.#damageListeners = []
    this.hardState = this.durableHardState
    if (this.#durableLog === undefined) {
      this.#log.truncate(this.durable)
      return
    }
    this.#log = this.#durableLog
    this.#durableLog = undefined
    this.durable = this.#log.end
  }

  /** Saves a copy of the durable log before the first destructive change since the last sync. */
  #keepDurable(): void {
    if (this.#durableLog !== undefined) return
    this.#durableLog = this.#log.copy()
    this.#durableLog.truncate(this.durable)
  }
}
