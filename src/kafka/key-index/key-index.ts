// One replica's index from keys to the offsets of their latest records (law R21 in docs/laws.md). It follows what a
// `read_committed` consumer would read. The newest entries are in memory, and the older ones in runs on disk:
//
//   log start ≥ │ run │ run │ run │ table being written │ table │ ← indexedTo
//
// The index only reads the log. Whatever casts doubt on a part of it discards that part and all later ones, which are
// then read from the log again.

import { asLeaderEpoch, asOffset } from '#foundation/base/brand.ts'
import { epochEraOf } from '#foundation/base/era.ts'
import { messageOfError, stackOfError } from '#foundation/base/error-text.ts'
import { Condition } from '#foundation/env/condition.ts'
import type { Timer } from '#foundation/env/env.ts'
import type { Deadline } from '#foundation/env/retry.ts'
import { Turns } from '#foundation/env/turns.ts'
import { type KeySink, scanIndexKeys } from './key-scan.ts'
import { KeyTable } from './key-table.ts'
import type { IndexedReplica, KeyIndexDefinition, KeyIndexServices } from './ports.ts'
import type { RunDirectory } from './runs/run-directory.ts'
import { DamagedRunError, type RunSpan } from './runs/run-format.ts'
import { RunSet } from './runs/run-set.ts'
import { UnstableKeys } from './unstable-keys.ts'

const READ_BYTES = { following: 64 * 1024, building: 512 * 1024 }
/** The delay before a failed step is repeated, which gives a repair time to finish. */
const RETRY_MS = 500
/** With this many runs, the index waits for a merge before it adds another. */
const RUNS_MAX = 64

export interface KeyIndexOptions {
  readonly services: KeyIndexServices
  readonly replica: IndexedReplica
  readonly definition: KeyIndexDefinition
  readonly directory: RunDirectory
  /** Resolves when no earlier index uses the directory. */
  readonly isDirectoryFree: Promise<void>
}

export class KeyIndex {
  readonly services: KeyIndexServices
  readonly replica: IndexedReplica
  readonly definition: KeyIndexDefinition
  /** Increases whenever entries are discarded. */
  generation = 0
  /** Increases with `generation`, and whenever the index reads offsets whose records compaction has removed. */
  revision = 0
  /** The end of the last batch whose records could not be decoded, or 0. */
  undecodableTo = 0
  /** Why the index's last step failed, until one succeeds. */
  problem: string | undefined
  readonly #runs: RunSet
  readonly #isDirectoryFree: Promise<void>
  readonly #progress = new Condition()
  readonly #stopObserving: () => void
  #table: KeyTable
  #tableFrom: number
  #tableLogBytes = 0
  /** The previous table, until its run is written. */
  #frozen: { readonly table: KeyTable; readonly span: RunSpan } | undefined
  #unstable: UnstableKeys | undefined
  #indexedTo: number
  #era: number
  #isLoaded = false
  #isFreezeDue = false
  #isPurgeDue = false
  #isFarBehind = true
  #isFollowing = false
  #followTimer: Timer | undefined
  #isClosed = false

  constructor({ services, replica, definition, directory, isDirectoryFree }: KeyIndexOptions) {
    const { log } = replica
    this.services = services
    this.replica = replica
    this.definition = definition
    this.#isDirectoryFree = isDirectoryFree
    this.#runs = new RunSet({
      ...services.limiters,
      directory,
      log,
      onChanged: () => this.#progress.wake(),
      onFailure: (error) => (error instanceof DamagedRunError ? this.#discardDamaged(error) : this.#warn(error)),
    })
    this.#table = new KeyTable(services.tableMemory, services.limits.tableKeys)
    this.#tableFrom = this.#indexedTo = log.logStart
    this.#era = epochEraOf(log.epochs.last)
    this.#stopObserving = log.observe({ onTruncated: ({ offset }) => this.onTruncated(offset) })
    this.#follow()
  }

  /** The index has the latest committed record of every key below this offset. */
  get indexedTo(): number {
    return this.#indexedTo
  }

  /** The offset up to which the index follows the log. Undefined while the transactions are being loaded. */
  get end(): number | undefined {
    const { log, stable } = this.replica
    return this.definition.ignoresTransactions ? log.highWatermark : stable.readableEnd
  }

  get isEmpty(): boolean {
    const inMemory = this.#table.size + (this.#frozen?.table.size ?? 0)
    return inMemory === 0 && this.#runs.runs.every(({ facts }) => facts.entries === 0)
  }

  get diskBytes(): number {
    return this.#runs.runs.reduce((sum, { bytes }) => sum + bytes, 0)
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  /** Call it whenever the replica's last stable offset, log start offset or role may have changed. */
  onProgress(): void {
    this.#progress.wake()
    if (this.#isFollowing || this.#isClosed) return
    this.#followTimer ??= this.services.env.timers.after(this.definition.followDelayMs, () => this.#follow())
  }

  onTruncated(offset: number): void {
    this.#closeUnstable()
    if (offset < this.#indexedTo) this.#discardAbove(offset)
  }

  hasReached(offset: number): boolean {
    return this.#isLoaded && this.#indexedTo >= offset
  }

  /** Resolves once the index has reached `offset`, or once `isOver` returns true or the deadline has passed. */
  async reach(offset: () => number, isOver: () => boolean, deadline: Deadline): Promise<void> {
    const isDone = (): boolean => {
      this.#checkAgainstLog()
      if (this.hasReached(offset()) || this.#isClosed || isOver()) return true
      this.#follow()
      return false
    }
    if (!isDone()) await this.#progress.until(isDone, deadline.leftMs, this.services.env)
  }

  /** See `UnstableKeys.endOf`. Call it once the index has reached the last stable offset. */
  async unstableEndOf(digest: Int32Array, end: number, deadline: Deadline): Promise<number> {
    const { services, replica, definition, generation } = this
    while (generation === this.generation && this.#indexedTo < end) {
      if (this.#unstable?.isOutdated(this.#indexedTo)) this.#closeUnstable()
      const from = this.#indexedTo
      this.#unstable ??= new UnstableKeys({ services, replica, definition, from, onGap: () => this.onGap() })
      const keyEnd = await this.#unstable.endOf(digest, end, deadline)
      if (keyEnd !== 'closed') return keyEnd
    }
    return end
  }

  /**
   * The offset of the key's latest record as of this call. Resolves to `retry` if a run was merged away or found damaged in the meantime.
   * Throws DiskError.
   */
  async find(digest: Int32Array): Promise<number | 'retry' | undefined> {
    const inMemory = this.#table.find(digest) ?? this.#frozen?.table.find(digest)
    const { runs } = this.#runs
    if (inMemory !== undefined || runs.length === 0) return inMemory
    return this.services.limiters.localReads.within(async () => {
      for (const run of runs.toReversed()) {
        try {
          const offset = await run.find(digest)
          if (offset !== undefined) return offset
        } catch (error) {
          if (!(error instanceof DamagedRunError)) throw error
          this.#discardDamaged(error)
          return 'retry'
        }
      }
      return undefined
    })
  }

  /** True only if the index has no entry for the key. It asks only what is in memory. */
  lacks(digest: Int32Array): boolean {
    if ((this.#table.find(digest) ?? this.#frozen?.table.find(digest)) !== undefined) return false
    for (const run of this.#runs.runs) if (!run.lacks(digest)) return false
    return true
  }

  /** Discards all entries, because one of them disagrees with the log. */
  rebuild(reason: string): void {
    this.#reportRebuild(reason)
    this.#discardAbove(-1)
  }

  /** Writes the entries in memory to a run, and then removes those of deleted keys from the runs. */
  purge(): void {
    this.#isPurgeDue = true
    this.#isFreezeDue ||= this.#table.size > 0
    this.#follow()
  }

  /** Keeps the runs for the next start. Resolves when the directory is no longer used. */
  close(): Promise<void> {
    this.#isClosed = true
    this.#stopObserving()
    this.#followTimer?.cancel()
    const closed = this.#runs.close()
    this.#discardAbove(-1)
    return closed
  }

  #follow(): void {
    this.#followTimer?.cancel()
    this.#followTimer = undefined
    if (this.#isFollowing || this.#isClosed) return
    this.#isFollowing = true
    // Begin in a microtask, because the log calls its observers in the middle of an update.
    void Promise.resolve().then(() => this.#takeSteps())
  }

  async #takeSteps(): Promise<void> {
    const turns = new Turns(this.services.env.timers)
    for (let step = this.#nextStep(turns); step !== undefined; step = this.#nextStep(turns)) {
      const { generation } = this
      try {
        await step()
      } catch (error) {
        if (generation === this.generation) await this.#pauseAfter(error)
      }
      this.#progress.wake()
    }
    this.#isFollowing = false
  }

  #nextStep(turns: Turns): (() => Promise<void>) | undefined {
    if (this.#isClosed) return undefined
    if (!this.#isLoaded) return () => this.#load()
    this.#checkAgainstLog()
    if (this.#isFreezeDue) return () => this.#freeze()
    if (this.#isPurgeDue && this.#frozen === undefined) {
      this.#isPurgeDue = false
      this.#runs.purge()
    }
    const end = this.end
    if (end === undefined) return () => this.#loadTransactions()
    if (this.#indexedTo >= end) return undefined
    const scan = (): Promise<void> => this.#scan(turns)
    return this.#isFarBehind ? () => this.services.limiters.builds.within(scan) : scan
  }

  async #load(): Promise<void> {
    await this.#isDirectoryFree
    if (this.#isClosed) return
    await this.#runs.load(
      (span) => this.isInLog(span),
      (path, error) => this.#reportRebuild(`${path}: ${error.message}`),
    )
    const { log } = this.replica
    // The log may have changed since the runs were chosen.
    const invalid = this.#runs.runs.find(({ facts }) => !this.isInLog(facts))
    this.#era = epochEraOf(log.epochs.last)
    this.#discardAbove(invalid?.facts.from ?? Infinity)
    this.#isLoaded = true
    this.problem = undefined
    this.#runs.mergeIfDue()
  }

  /** Whether the log has the history from which a run was made. */
  isInLog({ epoch, to, era }: RunSpan): boolean {
    const { epochs, logEnd } = this.replica.log
    return (
      era === epochEraOf(epochs.last) &&
      epochs.holds({ epoch: asLeaderEpoch(epoch), offset: asOffset(to) }, logEnd.offset)
    )
  }

  /** Follows the changes of the log that no truncation announces. */
  #checkAgainstLog(): void {
    if (!this.#isLoaded) return
    const { logStart, epochs } = this.replica.log
    const from = this.#runs.runs[0]?.facts.from ?? this.#frozen?.span.from ?? this.#tableFrom
    if (epochEraOf(epochs.last) !== this.#era || logStart < from || logStart > this.#indexedTo) this.#discardAbove(-1)
    this.#era = epochEraOf(epochs.last)
    this.#runs.keep(({ facts }) => facts.to > logStart)
  }

  async #loadTransactions(): Promise<void> {
    const { stable } = this.replica
    await stable.load()
    if (stable.readableEnd === undefined) await this.#pause()
  }

  async #scan(turns: Turns): Promise<void> {
    const { replica, definition, generation } = this
    const [from, below] = [this.#indexedTo, this.end ?? 0]
    if (this.#isClosed || from >= below || from < replica.log.logStart) return
    const sink: KeySink = {
      skipsAborted: true,
      isCurrent: () => generation === this.generation,
      put: (entry) => this.#table.put(entry),
      onGap: () => this.onGap(),
      onUndecodable: (to) => void (this.undecodableTo = to),
      onProgress: (to, bytes) => {
        this.#indexedTo = to
        this.#tableLogBytes += bytes
      },
    }
    const maxBytes = READ_BYTES[this.#isFarBehind ? 'building' : 'following']
    const outcome = await scanIndexKeys({ replica, definition, from, below, maxBytes, turns }, sink)
    if (!sink.isCurrent()) return
    if (this.#frozen === undefined) this.problem = undefined
    this.#isFarBehind = this.#indexedTo < below
    this.#isFreezeDue ||= outcome === 'full' || this.#tableLogBytes >= this.services.limits.tableLogBytes
    if (this.#unstable?.isOutdated(this.#indexedTo)) this.#closeUnstable()
  }

  onGap(): void {
    this.revision++
  }

  /** Begins a new table, and writes the old one in the background, so that lookups don't wait for an fsync. */
  async #freeze(): Promise<void> {
    const { services, generation, undecodableTo } = this
    const isObsolete = (): boolean => generation !== this.generation
    if (this.#runs.runs.length >= RUNS_MAX) {
      this.#runs.mergeIfDue()
      return this.#pause()
    }
    await this.#progress.until(() => this.#frozen === undefined || isObsolete())
    if (isObsolete()) return
    const [from, to] = [this.#tableFrom, this.#indexedTo]
    const epoch = this.replica.log.epochs.epochAt(asOffset(to - 1))
    const frozen = { table: this.#table, span: { from, to, epoch, era: this.#era, undecodableTo } }
    this.#frozen = frozen
    this.#table = new KeyTable(services.tableMemory, services.limits.tableKeys)
    this.#tableFrom = to
    this.#tableLogBytes = 0
    this.#isFreezeDue = false
    void this.#flush(frozen)
  }

  async #flush(frozen: { readonly table: KeyTable; readonly span: RunSpan }): Promise<void> {
    const { table, span } = frozen
    const isWanted = (): boolean => this.#frozen === frozen
    const onAdded = (): void => {
      this.#frozen = this.problem = undefined
      table.clear()
    }
    while (isWanted())
      await this.#runs.append({ span, table, isWanted, onAdded }).catch((error: unknown) => this.#pauseAfter(error))
    this.#runs.mergeIfDue()
    this.#follow()
  }

  #discardDamaged(error: DamagedRunError): void {
    const { runs } = this.#runs
    const damaged = runs.findIndex(({ isDamaged }) => isDamaged)
    if (damaged < 0) return
    this.#reportRebuild(`${runs[damaged]!.path}: ${error.message}`)
    this.#discardAbove(runs[damaged - 1]?.facts.to ?? -1)
  }

  /** Discards the entries in memory, and the runs that end above `offset`. */
  #discardAbove(offset: number): void {
    this.generation++
    this.revision++
    this.#runs.keep(({ facts }) => facts.to <= offset)
    this.#frozen?.table.clear()
    this.#frozen = undefined
    this.#table.clear()
    this.#closeUnstable()
    const newest = this.#runs.runs.at(-1)?.facts
    this.#tableFrom = this.#indexedTo = newest?.to ?? this.replica.log.logStart
    this.undecodableTo = newest?.undecodableTo ?? 0
    this.#tableLogBytes = 0
    this.#isFreezeDue = false
    this.#isFarBehind = true
    this.onProgress()
  }

  #closeUnstable(): void {
    this.#unstable?.close()
    this.#unstable = undefined
  }

  #pause(): Promise<void> {
    return this.#progress.until(() => this.#isClosed, RETRY_MS, this.services.env)
  }

  #pauseAfter(error: unknown): Promise<void> {
    this.problem = messageOfError(error)
    this.#warn(error)
    return this.#pause()
  }

  #warn(error: unknown): void {
    if (this.#isClosed) return
    const { topic, index: partition } = this.replica
    this.services.log.warn('a key index could not be updated; retrying', {
      topic,
      partition,
      error: stackOfError(error),
    })
  }

  #reportRebuild(reason: string): void {
    const { topic, index: partition } = this.replica
    this.services.counts.rebuilds++
    this.services.log.warn('a key index is damaged, and is rebuilt from the log', { topic, partition, reason })
  }
}
