// The judge of one reader. It compares what the reader has received and reported with the model of the log, under its row's cells.

import { dataRecordsIn } from '#foundation/records/read.ts'
import type { Problem } from '../../world/problems.ts'
import { textOf } from './fetch.ts'
import type { LogModel, PlacedValue } from './log-model.ts'
import type { Cells, TopicEvent } from './row.ts'

export type Verdict = Pick<Problem, 'name' | 'text'>

interface Delivery extends PlacedValue {
  readonly atMs: number
  /** Set while a second delivery would be a fault. */
  isFinal: boolean
}

interface OffsetRange {
  readonly partition: number
  readonly from: number
  readonly to: number
}

/** The key of a stop that concerns every partition. */
export const WHOLE_TOPIC = -1
const SHOWN_MAX = 12

const placesOf = (records: readonly PlacedValue[]): string =>
  records
    .slice(0, SHOWN_MAX)
    .map(({ partition, offset }) => `${partition}:${offset}`)
    .join(' ') + (records.length > SHOWN_MAX ? ` and ${records.length - SHOWN_MAX} more` : '')

export class Account {
  readonly #model: LogModel
  readonly #cells: Cells
  readonly #clock: { readonly nowMs: number }
  /** The last delivery of each value. */
  readonly #deliveries = new Map<string, Delivery>()
  readonly #passed = new Set<string>()
  readonly #repeats: PlacedValue[] = []
  /** The present contents, for a reader that keeps a copy. */
  #copy: ReadonlySet<string> | undefined
  /** By partition: the offset of a loss that the running reader has yet to get over. */
  readonly #openLosses = new Map<number, number>()
  /** The partitions in which an event has given cause for a stop. */
  readonly #mayStop = new Set<number>()
  #stops: ReadonlyMap<number, string> = new Map()
  #contradiction: string | undefined
  #startsAtLogStart = false
  #repeatsUntrimmed = false
  #missed = 0
  /** Since the last judgement. */
  #doubts: OffsetRange[] = []
  readonly #doubted = new Set<string>()
  #toldMs = -Infinity
  #hasCauseToTell = false

  constructor(model: LogModel, cells: Cells, clock: { readonly nowMs: number }) {
    this.#model = model
    this.#cells = cells
    this.#clock = clock
  }

  get isStopped(): boolean {
    return this.#stops.size > 0
  }

  /** Until they are confirmed, the records may come again, because delivery is at least once. */
  receive(records: readonly PlacedValue[]): void {
    for (const record of records) {
      if (this.#deliveries.get(record.value)?.isFinal === true) this.#repeats.push(record)
      this.#deliveries.set(record.value, { ...record, atMs: this.#clock.nowMs, isFinal: false })
    }
  }

  /** The reader's position has passed the records for good, as by an acknowledged commit. */
  confirm(records: readonly PlacedValue[]): void {
    for (const { partition, offset, value } of records)
      this.#deliveries.get(value)!.isFinal = offset < (this.#openLosses.get(partition) ?? Infinity)
  }

  /** For a reader whose position moves with each record. */
  receiveOnce(records: readonly PlacedValue[]): void {
    for (const record of records) {
      this.receive([record])
      this.confirm([record])
    }
  }

  /** For a reader that keeps a copy: all that it has now. */
  holds(records: readonly PlacedValue[]): void {
    const isNew = ({ value }: PlacedValue): boolean => this.#copy?.has(value) !== true
    for (const [, [, again]] of Map.groupBy(records, ({ value }) => value)) if (again) this.#repeats.push(again)
    this.receive(records.filter(isNew))
    this.#copy = new Set(records.map(({ value }) => value))
  }

  /** For a reader that keeps a copy: it has stored these batches, so it has not missed them if they are trimmed. */
  passedThrough(batches: Uint8Array): void {
    for (const { value } of dataRecordsIn(batches)) this.#passed.add(textOf(value))
  }

  /** The reader has reported this many more records as deleted unread. */
  missed(count: number): void {
    this.#missed += count
    if (count > 0) this.toldOfChange()
  }

  /** For a group, which starts where the log does if it has no offset in a partition, as `auto.offset.reset` says. */
  startsAtLogStart(): void {
    this.#startsAtLogStart = true
  }

  /** For a reader that repeats in doubt: it may get a trimmed record again if a snapshot brings it back. */
  repeatsUntrimmed(): void {
    this.#repeatsUntrimmed = true
  }

  /** Returns a function that takes the readings of a counter of missed records. */
  missedCounter(): (total: number) => void {
    let last = 0
    return (total) => {
      this.missed(Math.max(0, total - last))
      last = total
    }
  }

  /** The reader has reported a loss, after which it can't tell whether it has read what these offsets hold now. */
  mayHaveMissed(range: OffsetRange): void {
    this.#doubts.push(range)
    this.toldOfChange()
  }

  /** The reader has reported that the log was cut or replaced. */
  toldOfChange(): void {
    this.#toldMs = this.#clock.nowMs
  }

  contradictsItself(text: string): void {
    this.#contradiction ??= text
  }

  /** The reasons that the reader gives now, by partition or `WHOLE_TOPIC`. */
  stopped(reasons: ReadonlyMap<number, string>): void {
    this.#stops = reasons
  }

  onTrim(): void {
    if (this.#cells.trimmed === 'stops') this.#mayStop.add(WHOLE_TOPIC)
    this.#hasCauseToTell = true
  }

  /**
   * The event has replaced the partition's history from `offset` on, which explains one repeat of each record there. A reader whose
   * process is alive may also read new records before it is moved back.
   */
  onReplaced(event: TopicEvent, { partition, offset }: Omit<PlacedValue, 'value'>, isAlive: boolean): void {
    this.#hasCauseToTell = true
    if (this.#cells[event] === 'stops') this.#mayStop.add(partition).add(WHOLE_TOPIC)
    if (event === 'recreated') return
    const trimmedBelow = this.#repeatsUntrimmed ? this.#model.logStartOf(partition) : 0
    for (const delivery of this.#deliveries.values())
      if (delivery.partition === partition && (delivery.offset >= offset || delivery.offset < trimmedBelow))
        delivery.isFinal = false
    if (isAlive) this.#openLosses.set(partition, Math.min(offset, this.#openLosses.get(partition) ?? offset))
  }

  /** Called when the reader has satisfied the judge. No earlier loss explains a repeat of what it reads from now on. */
  settle(): void {
    this.#openLosses.clear()
    for (const record of this.#model.records) if (this.#isDoubted(record)) this.#doubted.add(record.value)
    this.#doubts = []
  }

  /** Returns a fault that waiting can't mend. */
  findFault(): Verdict | undefined {
    if (this.#contradiction !== undefined) return { name: 'gap-unreported', text: this.#contradiction }
    if (this.#repeats.length > 0) return { name: 'record-repeated', text: `got ${placesOf(this.#repeats)} again` }
    for (const [partition, why] of this.#stops)
      if (!this.#mayStop.has(partition)) return { name: 'reader-stopped', text: why }
    if (this.#toldMs > -Infinity && !this.#hasCauseToTell)
      return { name: 'reader-stopped', text: 'reported missing records, although the log has lost none' }
    return undefined
  }

  /** Returns what the reader has yet to receive or report. */
  findDebt(): Verdict | undefined {
    const goesOn = ({ partition }: PlacedValue): boolean => !this.#stops.has(partition) && !this.#stops.has(WHOLE_TOPIC)
    const tellsOfTrims = this.#cells.trimmed !== 'exact'
    const unread = this.#model.records
      .filter(goesOn)
      .filter((record) => !(this.#copy ?? this.#deliveries).has(record.value) && !this.#isDoubted(record))
    const isExcused = ({ value }: PlacedValue): boolean => tellsOfTrims && this.#model.wasTrimmed(value)
    const skipped = unread.filter((record) => !record.isTrimmed && !isExcused(record))
    if (skipped.length > 0) return { name: 'record-skipped', text: `lacks ${placesOf(skipped)}` }
    const missed = unread.filter((record) => isExcused(record) && this.#hasMissed(record))
    const counted = missed.filter((record) => !this.#isReportedWithLoss(record))
    if (counted.length > this.#missed)
      return { name: 'gap-unreported', text: `reported ${this.#missed} missed records, but lacks ${placesOf(missed)}` }
    const unreported = [...this.#deliveries.values()].filter(goesOn).filter((delivery) => this.#isUnreported(delivery))
    if (unreported.length === 0) return undefined
    return { name: 'gap-unreported', text: `went on without a word, although ${placesOf(unreported)} are gone` }
  }

  #hasMissed({ partition, offset, value }: PlacedValue): boolean {
    if (this.#deliveries.has(value) || this.#passed.has(value)) return false
    const isEarlier = (record: PlacedValue): boolean => record.partition === partition && record.offset < offset
    return (
      !this.#startsAtLogStart ||
      this.#model.records.some((record) => isEarlier(record) && this.#deliveries.has(record.value))
    )
  }

  /**
   * A record at an offset that the reader had passed before a loss needs a report, but no count. The trim has removed the only
   * evidence of where the log was cut.
   */
  #isReportedWithLoss({ partition, offset }: PlacedValue): boolean {
    return [...this.#deliveries.values()].some((lost) => {
      const removal =
        lost.partition === partition && lost.offset === offset ? this.#model.removalOf(lost.value) : undefined
      return removal !== undefined && removal.event !== 'recreated' && this.#toldMs >= removal.atMs
    })
  }

  #isDoubted({ partition, offset, value }: PlacedValue): boolean {
    const isWithin = (range: OffsetRange) => range.partition === partition && range.from <= offset && offset < range.to
    return this.#doubted.has(value) || this.#doubts.some(isWithin)
  }

  #isUnreported({ partition, offset, value, atMs }: Delivery): boolean {
    const removal = this.#model.removalOf(value)
    if (removal === undefined) return false
    const cell = this.#cells[removal.event]
    // A trim beyond the record has removed the evidence of its loss, and the reader has reported that gap.
    const isInGap = removal.event !== 'recreated' && offset < this.#model.logStartOf(partition)
    if (cell === 'stops') return (this.#copy?.has(value) ?? true) && !(isInGap && this.#toldMs >= removal.atMs)
    return cell === 'tells' && this.#toldMs < Math.min(atMs, removal.atMs)
  }
}
