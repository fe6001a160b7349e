// The jobs with a priority that wait for their first delivery (decision 0244). The leader reads a queue in offset order,
// and sets each such job aside here. They are delivered, best first, once no job without a priority waits.
//
// Nothing here is stored. To the share coordinator these jobs were never delivered, so the next leader reads them again.

import { binarySearchBoundary } from '#foundation/base/collections/binary-search.ts'
import { Heap } from '#foundation/base/collections/heap.ts'
import { PRIORITY_RUNS_MAX } from '#foundation/base/features/queue-terms.ts'
import { DeliveryState, isDeliveryDone, type OffsetSpan, spanSize } from '../state/share-state.ts'
import type { DeliveryRanges, RecordDelivery } from './delivery-ranges.ts'
import type { JobSpan } from './job-spans.ts'

/** Consecutive jobs with one priority. It shrinks from its first offset, and is empty once that is beyond its last. */
interface Run {
  readonly priority: number
  firstOffset: number
  lastOffset: number
}

/** A run, in two arrays that may also hold as many empty ones. */
const RUN_BYTES = 160

const isUndelivered = ({ state, count }: RecordDelivery): boolean => state === DeliveryState.AVAILABLE && count === 0
const isUnfinished = ({ state }: RecordDelivery): boolean => !isDeliveryDone(state)
const isEmpty = (run: Run): boolean => run.firstOffset > run.lastOffset
const goesBefore = (a: Run, b: Run): boolean => (a.priority - b.priority || a.lastOffset - b.lastOffset) < 0

export class PriorityBacklog {
  /** The limit on runs that the node's memory allows. */
  runsMax = PRIORITY_RUNS_MAX
  readonly #ranges: DeliveryRanges
  /** Invariant: they ascend by `lastOffset`, and those before `#first` are empty. */
  #runs: Run[] = []
  #first = 0
  #heap = new Heap(goesBefore)
  /** These leave the empty runs out. */
  #runCount = 0
  #jobCount = 0
  /** The latest jobs, which the ranges still show as available. Every other offset in it looks finished. */
  #unsettled: OffsetSpan | undefined

  constructor(ranges: DeliveryRanges) {
    this.#ranges = ranges
  }

  get runCount(): number {
    return this.#runCount
  }

  get jobCount(): number {
    return this.#jobCount
  }

  get bytes(): number {
    return this.#runCount * RUN_BYTES
  }

  /** True if no further batch may be read for new jobs. */
  get isFull(): boolean {
    return this.#runCount > 0 && this.#runCount >= Math.min(this.runsMax, PRIORITY_RUNS_MAX)
  }

  /** Infinity if there is no job. */
  get firstOffset(): number {
    while (this.#first < this.#runs.length && isEmpty(this.#runs[this.#first]!)) this.#first++
    return this.#runs[this.#first]?.firstOffset ?? Infinity
  }

  /** The oldest job with the lowest priority number. Infinity if there is no job. */
  get bestOffset(): number {
    return this.#best?.firstOffset ?? Infinity
  }

  has(offset: number): boolean {
    return this.#runWith(offset) !== undefined
  }

  /**
   * Takes over the span's available jobs that were never delivered. They leave the ranges by `settle`, and until then
   * only later spans may be set aside or acquired.
   */
  setAside(span: OffsetSpan, priority: number): void {
    for (let at = span.firstOffset; at <= span.lastOffset;) {
      const range = this.#ranges.find(at, span.lastOffset, isUndelivered)
      if (range === undefined) return
      const [firstOffset, lastOffset] = [Math.max(at, range.firstOffset), Math.min(span.lastOffset, range.lastOffset)]
      const gapFrom = (this.#unsettled?.lastOffset ?? firstOffset) + 1
      if (gapFrom < firstOffset && this.#ranges.find(gapFrom, firstOffset - 1, isUnfinished) !== undefined)
        this.settle()
      this.#unsettled = { firstOffset: this.#unsettled?.firstOffset ?? firstOffset, lastOffset }
      this.#add({ priority, firstOffset, lastOffset })
      at = lastOffset + 1
    }
  }

  /** A new leader has a range for each run. Removing them one by one would take time that is quadratic in their number. */
  settle(): void {
    if (this.#unsettled !== undefined) this.#ranges.setAside(this.#unsettled)
    this.#unsettled = undefined
  }

  /**
   * Makes the best jobs available, as long as they are in `spans`, which describe one batch, and their offsets ascend.
   * Returns their spans.
   */
  bringBackBest(spans: readonly JobSpan[], countMax: number): JobSpan[] {
    const taken: JobSpan[] = []
    for (let [left, run] = [countMax, this.#best]; run !== undefined && left > 0; run = this.#best) {
      const { firstOffset, priority } = run
      const span = spans[binarySearchBoundary(spans.length, (i) => spans[i]!.lastOffset < firstOffset)]
      if (span === undefined || span.firstOffset > firstOffset || firstOffset < (taken.at(-1)?.lastOffset ?? 0)) break
      const lastOffset = Math.min(run.lastOffset, span.lastOffset, firstOffset + left - 1)
      const part = { firstOffset, lastOffset, retry: span.retry, priority }
      this.#shrink(run, lastOffset + 1)
      this.#ranges.bringBack(part, 0)
      left -= spanSize(part)
      taken.push(part)
    }
    return taken
  }

  /** Forgets a job, which stays set aside. */
  drop(offset: number): void {
    const run = this.#runWith(offset)
    if (run === undefined) return
    const before = { ...run, lastOffset: offset - 1 }
    this.#shrink(run, offset + 1)
    if (!isEmpty(before)) this.#add(before)
  }

  /** Forgets the jobs below this offset, which stay set aside, and returns them. */
  dropBelow(endOffset: number): OffsetSpan[] {
    const dropped: OffsetSpan[] = []
    while (this.firstOffset < endOffset) {
      const run = this.#runs[this.#first]!
      dropped.push({ firstOffset: run.firstOffset, lastOffset: Math.min(run.lastOffset, endOffset - 1) })
      this.#shrink(run, dropped.at(-1)!.lastOffset + 1)
    }
    return dropped
  }

  /** Makes all jobs available, so that they are read again. */
  dissolve(): void {
    for (const span of this.dropBelow(Infinity)) this.#ranges.bringBack(span, 0)
  }

  get #best(): Run | undefined {
    while (this.#heap.first !== undefined && isEmpty(this.#heap.first)) this.#heap.pop()
    return this.#heap.first
  }

  #add(run: Run): void {
    const runs = this.#runs
    const last = runs.at(-1)
    this.#jobCount += spanSize(run)
    if (last?.priority === run.priority && last.lastOffset + 1 === run.firstOffset && !isEmpty(last)) {
      // It stays the last of its priority, so the heap stays in order.
      last.lastOffset = run.lastOffset
      return
    }
    const i = this.#indexOf(run.lastOffset)
    runs.splice(i, 0, run)
    this.#first = Math.min(this.#first, i)
    this.#heap.push(run)
    this.#runCount++
  }

  #shrink(run: Run, firstOffset: number): void {
    this.#jobCount -= firstOffset - run.firstOffset
    run.firstOffset = firstOffset
    if (!isEmpty(run) || 2 * --this.#runCount >= this.#runs.length) return
    this.#runs = this.#runs.filter((other) => !isEmpty(other))
    this.#first = 0
    this.#heap = new Heap(goesBefore)
    for (const kept of this.#runs) this.#heap.push(kept)
  }

  #runWith(offset: number): Run | undefined {
    let i = Math.max(this.#first, this.#indexOf(offset))
    while (i < this.#runs.length && isEmpty(this.#runs[i]!)) i++
    const run = this.#runs[i]
    return run !== undefined && run.firstOffset <= offset ? run : undefined
  }

  #indexOf(offset: number): number {
    return binarySearchBoundary(this.#runs.length, (i) => this.#runs[i]!.lastOffset < offset)
  }
}
