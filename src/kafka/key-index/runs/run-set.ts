// The runs of one index, which together cover a range of offsets without a gap. It merges them in the background, so
// that their number grows with the logarithm of the number of keys.

import type { Limiter } from '#foundation/env/limiter.ts'
import type { KeyTable } from '../key-table.ts'
import type { RunDirectory } from './run-directory.ts'
import { DamagedRunError, type RunSpan } from './run-format.ts'
import type { RemovedOffsets } from './run-merge.ts'
import type { IndexRun } from './run.ts'

/** A run is merged with all newer ones once they have this many times its entries. */
const MERGE_RATIO = 2
const MERGE_INPUTS_MAX = 16
const NOTHING_REMOVED: RemovedOffsets = { recordsBelow: 0, tombstonesBelow: 0 }

export interface RunSetOptions {
  readonly directory: RunDirectory
  /** These limit the node's writes of new runs, and its merges. */
  readonly flushes: Limiter
  readonly merges: Limiter
  readonly log: { readonly logStart: number; readonly tombstonesRemovedBelow: number }
  readonly onChanged: () => void
  /** A merge has failed, or a file could not be deleted. */
  readonly onFailure: (error: unknown) => void
}

export interface TableFlush {
  readonly span: RunSpan
  readonly table: KeyTable
  /** False once the table has been discarded, and so no longer has the entries of its span. */
  isWanted(this: void): boolean
  /** Called in the same step in which the run is added. */
  onAdded(this: void): void
}

export class RunSet {
  /** Oldest first. The array is replaced on every change, so a lookup can keep it. */
  runs: readonly IndexRun[] = []
  readonly #options: RunSetOptions
  readonly #merging = new Set<IndexRun>()
  readonly #tasks = new Set<Promise<unknown>>()
  #isClosed = false

  constructor(options: RunSetOptions) {
    this.#options = options
  }

  /** Takes the stored runs that `isValid` accepts and that continue the log start offset, and deletes the others. */
  load(isValid: (span: RunSpan) => boolean, onDamaged: (path: string, error: DamagedRunError) => void): Promise<void> {
    const { directory, log } = this.#options
    return this.#track(async () => {
      const stored = await directory.load(onDamaged)
      if (this.#isClosed) return
      // A crash may have left the inputs of a merge beside its output, so the run that reaches furthest is preferred.
      const valid = stored.filter(({ facts }) => isValid(facts)).toSorted((a, b) => b.facts.to - a.facts.to)
      const nextAfter = (end: number) => valid.find(({ facts }) => facts.from <= end && end < facts.to)
      const chain: IndexRun[] = []
      for (let run = nextAfter(log.logStart); run !== undefined; run = nextAfter(run.facts.to)) chain.push(run)
      this.runs = stored
      this.#replace(chain)
    })
  }

  /** Writes the table as the newest run. */
  append({ span, table, isWanted, onAdded }: TableFlush): Promise<void> {
    const { directory, flushes } = this.#options
    const write = async (): Promise<void> => {
      if (!isWanted()) return
      const inputs = [[table.sorted()].values()]
      const run = await directory.write({ span, inputs, entriesMax: table.size, removed: NOTHING_REMOVED, isWanted })
      if (run === undefined || this.#isClosed) return
      if (!isWanted()) return this.#delete(run)
      onAdded()
      this.#replace([...this.runs, run])
    }
    return this.#track(() => flushes.within(write))
  }

  /** Deletes the runs for which `isKept` returns false. */
  keep(isKept: (run: IndexRun, index: number) => boolean): void {
    if (!this.runs.every(isKept)) this.#replace(this.runs.filter(isKept))
  }

  /** Starts a merge if one is due. Small runs are merged while a long merge of older ones is under way. */
  mergeIfDue(): void {
    const idle = this.runs.slice(this.runs.findLastIndex((run) => this.#merging.has(run)) + 1).slice(-MERGE_INPUTS_MAX)
    let newerEntries = idle.reduce((sum, { facts }) => sum + facts.entries + 1, 0)
    const first = idle.findIndex(
      ({ facts }) => (newerEntries -= facts.entries + 1) >= MERGE_RATIO * (facts.entries + 1),
    )
    if (first >= 0) this.#merge(idle.slice(first))
  }

  /** Rewrites the runs that may hold keys whose records the log has removed, because a digest may reveal its key. */
  purge(): void {
    const { logStart, tombstonesRemovedBelow } = this.#options.log
    const last = this.runs.findLastIndex(
      ({ facts }) => facts.from < logStart || facts.firstTombstone < tombstonesRemovedBelow,
    )
    const inputs = this.runs.slice(0, last + 1)
    if (inputs.length > 0 && !inputs.some((run) => this.#merging.has(run))) this.#merge(inputs)
  }

  /** Keeps the files. Resolves when nothing more is written or deleted. */
  async close(): Promise<void> {
    this.#isClosed = true
    const { runs } = this
    this.runs = []
    await Promise.all(runs.map((run) => run.close()))
    while (this.#tasks.size > 0) await Promise.allSettled(this.#tasks)
  }

  #merge(inputs: readonly IndexRun[]): void {
    for (const run of inputs) this.#merging.add(run)
    const merge = async (): Promise<void> => {
      try {
        await this.#options.merges.within(() => this.#writeMerged(inputs))
      } catch (error) {
        // An input that was deleted meanwhile is closed, and its reads fail.
        if (!(error instanceof DamagedRunError) || this.#hasAll(inputs)) return this.#options.onFailure(error)
      } finally {
        for (const run of inputs) this.#merging.delete(run)
      }
      this.mergeIfDue()
    }
    void this.#track(merge)
  }

  async #writeMerged(inputs: readonly IndexRun[]): Promise<void> {
    const { directory, log } = this.#options
    const isWanted = (): boolean => this.#hasAll(inputs)
    if (!isWanted()) return
    const newest = inputs.at(-1)!.facts
    const merged = await directory.write({
      span: { ...newest, from: Math.min(newest.to, Math.max(inputs[0]!.facts.from, log.logStart)) },
      inputs: inputs.map((run) => run.chunks()),
      entriesMax: inputs.reduce((sum, { facts }) => sum + facts.entries, 0),
      removed: {
        recordsBelow: log.logStart,
        tombstonesBelow: inputs[0] === this.runs[0] ? log.tombstonesRemovedBelow : 0,
      },
      isWanted,
    })
    if (merged === undefined || this.#isClosed) return
    if (isWanted()) this.#replace(this.runs.toSpliced(this.runs.indexOf(inputs[0]!), inputs.length, merged))
    else this.#delete(merged)
  }

  #hasAll(runs: readonly IndexRun[]): boolean {
    return runs.every((run) => this.runs.includes(run))
  }

  #replace(runs: readonly IndexRun[]): void {
    for (const run of this.runs) if (!runs.includes(run)) this.#delete(run)
    this.runs = runs
    this.#options.onChanged()
  }

  #delete(run: IndexRun): void {
    void this.#track(() => this.#options.directory.delete(run).catch(this.#options.onFailure))
  }

  #track(work: () => Promise<void>): Promise<void> {
    const task = work().finally(() => this.#tasks.delete(task))
    this.#tasks.add(task)
    return task
  }
}
