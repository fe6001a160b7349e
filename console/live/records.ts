// Reads the records of a topic page by page, forwards or backwards, and follows new ones as they arrive.

import { ApiError, type Api, type GetRequestParams } from '../api/client.ts'
import type { RecordPage, RecordRow } from '../api/types.ts'
import type { PrimitiveFormat } from '#foundation/base/text/primitive-formats.ts'
import { EMPTY_SCAN_COUNTS, type ScanCounts, addScanCounts } from './scan-counts.ts'
import { parseLocalTime } from '../words/when.ts'
import { Observable } from './observable.ts'
import { readTail, TAIL_TICK_MS, type TailUpdate } from './tail.ts'

/** The filter names, as used in the API and in the page's URL. */
export const RECORD_FILTERS = ['key', 'contains', 'headerKey', 'headerValue', 'jsonPath', 'jsonValue'] as const

/** An empty filter is not applied. */
export interface RecordSearch extends Readonly<Record<(typeof RECORD_FILTERS)[number], string>> {
  readonly topic: string
  /** Empty for all partitions. */
  readonly partition: string
  readonly from: 'newest' | 'oldest' | 'offset' | 'time'
  /** The offset or time to start at, depending on `from`. */
  readonly at: string
  /** Empty means `read_committed`. */
  readonly isolation: '' | 'read_uncommitted'
  /** The part of the record that `jsonPath` applies to. Empty means the value. */
  readonly jsonIn: '' | 'key'
  /** How to decode keys. Empty means as text, or with the registry schema whose id the key carries. */
  readonly keyFormat: '' | PrimitiveFormat
  readonly valueFormat: '' | PrimitiveFormat
  /** The subject and message of Protobuf values that have no schema id. Empty or absent means none, and the first. */
  readonly valueSchema?: string
  readonly valueMessage?: string
}

export interface RecordListState extends ScanCounts {
  /** In the order of the search: newest first, or oldest first. */
  readonly records: readonly RecordRow[]
  readonly busy: boolean
  /** The topic has records beyond the end of the list, which `more` reads. */
  readonly hasMore: boolean
  /** A list that starts at a time may have records before it, which `earlier` reads. */
  readonly hasEarlier: boolean
  /** True once the list has jumped to the newest records because too many arrived, until older ones are read. */
  readonly hasSkipped: boolean
  readonly error: ApiError | undefined
  /** True if following is paused. No records are added, so the rows do not move while the user reads. */
  readonly paused: boolean
  /** The number of new records that are not shown yet because `hold` has frozen the list. */
  readonly waiting: number
  /** Whether more than `waiting` may have arrived, because the newest records no longer reach the listed ones. */
  readonly isWaitingPartial: boolean
  /** The latest gaps that the node has reported, oldest first. */
  readonly gaps: readonly RecordGap[]
}

export type RecordGap = NonNullable<RecordPage['gaps']>[number]

interface PageState {
  readonly hidden: boolean
  hasFocus(): boolean
}

type Start = Omit<GetRequestParams<'/topics/{name}/records'>, 'name'>

/** A contiguous run of the newest records. `older` is the cursor below which more may exist. */
interface Tail {
  readonly records: readonly RecordRow[]
  readonly older: string | null
}

const PAGE_ROWS = 50
/** How many of the newest records to scan when a filter is set. */
const FILTERED_ROWS = 500
const ROWS_KEPT = 500
/** Beyond this many records a second, the list skips to the newest instead of reading them all. */
const FOLLOWED_MAX = { rows: ROWS_KEPT, scanned: 20_000 }
const GAPS_KEPT = 5
const SECOND_MS = 1000
/**
 * A browser has six connections to a node for all its windows, and each window that follows a topic holds two. So one
 * without the focus gives up its tail this often, which lets the waiting requests through.
 */
const UNFOCUSED_MS_MAX = 2000
/** The divisor applied to the requested record count when the node cannot scan that many in one request. */
const SHRINK_FACTOR = 5

export function isFiltered(search: RecordSearch): boolean {
  return Object.keys(filtersOf(search)).length > 0
}

function filtersOf(search: RecordSearch): Start {
  const activeFilters = RECORD_FILTERS.filter((name) => search[name] !== '')
  // Ignore `jsonValue` without a path, because users often type the value first.
  const usable = activeFilters.filter((name) => name !== 'jsonValue' || search.jsonPath !== '')
  return Object.fromEntries(usable.map((name) => [name, search[name]]))
}

export class RecordReader {
  readonly state = new Observable<RecordListState>({
    records: [],
    busy: true,
    hasMore: false,
    hasEarlier: false,
    hasSkipped: false,
    ...EMPTY_SCAN_COUNTS,
    error: undefined,
    paused: false,
    waiting: 0,
    isWaitingPartial: false,
    gaps: [],
  })
  readonly #api: Pick<Api, 'get' | 'stream'>
  readonly #search: RecordSearch
  readonly #start: Start
  readonly #gone = new AbortController()
  #next: string | undefined
  /** The cursor of the records before a list that starts at a time, once some of them have been read. */
  #earlier: string | undefined
  #held = false
  #mustRestart = false
  /**
   * The newest records, if the search starts at the newest. While `hold` freezes the list, this includes records not
   * yet shown.
   */
  #tail: Tail | undefined

  constructor(api: Pick<Api, 'get' | 'stream'>, search: RecordSearch) {
    this.#api = api
    this.#search = search
    this.#start = startOf(search)
    this.#change({ hasEarlier: this.#start.time !== undefined })
  }

  stop(): void {
    this.#gone.abort()
  }

  /**
   * Reads the first page, or extends the list at its end. With a filter, finding the next record can take many
   * requests.
   */
  async more(): Promise<void> {
    this.#change({ busy: true, error: undefined })
    await this.#reporting(async () => {
      if (this.#search.from !== 'newest') await this.#readForwards()
      else if (this.#tail === undefined) this.#restart(await this.#askNewest())
      else await this.#readOlder(this.#tail)
    })
    this.#change({ busy: false })
  }

  /** Extends a list that starts at a time at its beginning. */
  async earlier(): Promise<void> {
    this.#change({ busy: true, error: undefined })
    await this.#reporting(async () => {
      for (let isDone = false; !isDone;) {
        const page = await this.#askNewest(this.#earlier)
        if (!page.atEnd) throw new ApiError(0, 'INCOMPLETE', INCOMPLETE)
        this.#earlier = page.older ?? undefined
        this.#count(page)
        this.#noteGaps(page)
        const { records } = this.state.value
        this.#change({ records: [...unseen(page.records, records), ...records], hasEarlier: page.older !== null })
        isDone = page.older === null || page.records.length > 0
      }
    })
    this.#change({ busy: false })
  }

  pause(paused: boolean): void {
    this.#change({ paused })
  }

  /** Freezes the list so that no row moves under the pointer. Records that arrive meanwhile are shown on release. */
  hold(held: boolean): void {
    this.#held = held
    if (!held && this.#tail !== undefined) this.#show(this.#tail)
  }

  /** Follows the topic's tail until stopped, except while the page is hidden. */
  async follow(page: PageState): Promise<void> {
    while (!this.#gone.signal.aborted) {
      const delayMs = await this.listen(page)
      await new Promise((resolve) => setTimeout(resolve, delayMs))
    }
  }

  /**
   * Adds new records for as long as one connection lasts, and returns the delay before the next one. If too many arrive,
   * the list restarts at the newest, so that it never has a gap. So it does if the listed records are gone, and their
   * offsets may now be those of others.
   */
  async listen(page: PageState): Promise<number> {
    const isResting = (): boolean => page.hidden || this.state.value.paused || this.state.value.busy
    if (isResting()) return TAIL_TICK_MS
    let delayMs = SECOND_MS
    await this.#reporting(async () => {
      if (this.#tail === undefined || this.#mustRestart) {
        const before = this.#tail
        const newest = await this.#askNewest()
        if (isResting() || before !== this.#tail) return
        this.#restart(newest)
      }
      let from = this.#next
      let rate = { second: 0, rows: 0, scanned: 0 }
      const take = (updates: readonly TailUpdate[], openMs: number): boolean => {
        // Discard the updates if the list was paused or replaced meanwhile. The cursor has not advanced, so they come again.
        if (isResting() || from !== this.#next) return false
        const second = Math.floor(openMs / SECOND_MS)
        if (second !== rate.second) rate = { second, rows: 0, scanned: 0 }
        for (const update of updates) {
          if (update.type === 'message') {
            rate.rows += update.page.records.length
            rate.scanned += update.page.scanned
            this.#mustRestart = rate.rows > FOLLOWED_MAX.rows || rate.scanned > FOLLOWED_MAX.scanned
            if (this.#mustRestart) this.#change({ hasSkipped: true })
          }
          if (!this.#mustRestart) this.#apply(update)
          if (this.#mustRestart) return false
        }
        from = this.#next
        return openMs < UNFOCUSED_MS_MAX || page.hasFocus()
      }
      const isClosed = await readTail(this.#api, { ...this.#selection(), from }, { take }, this.#gone.signal)
      if (isClosed && !this.#mustRestart) delayMs = 0
    })
    return delayMs
  }

  #apply(update: TailUpdate): void {
    this.#next = update.id ?? this.#next
    if (update.type === 'ready') this.#change({ error: undefined })
    else if (update.type === 'problem') this.#change({ error: update.error })
    else if (update.type === 'gaps') {
      this.#noteGaps(update.page)
      this.#mustRestart = replacesRecords(update.page)
    } else {
      this.#change(addScanCounts(this.state.value, update.page))
      if (update.page.records.length > 0) this.#keep(withNewer(this.#tail!, update.page.records))
    }
  }

  async #readForwards(): Promise<void> {
    for (;;) {
      const start = this.#next === undefined ? this.#start : { from: this.#next }
      const page = await this.#ask({ ...start, limit: PAGE_ROWS })
      this.#next = page.next
      this.#count(page)
      this.#noteGaps(page)
      this.#change({ records: [...stillStored(this.state.value.records, page), ...page.records], hasMore: !page.atEnd })
      if (page.atEnd || page.records.length > 0) return
    }
  }

  /**
   * Appends older records to the list. Pauses live updates first, because new records would push the older ones out
   * again.
   */
  async #readOlder(start: Tail): Promise<void> {
    this.#change({ paused: true, hasSkipped: false })
    let tail = start
    while (tail.older !== null && tail.records.length === start.records.length) {
      const page = await this.#askNewest(tail.older)
      this.#noteGaps(page)
      if (replacesRecords(page)) return this.#restart(await this.#askNewest())
      const records = [...tail.records, ...unseen(page.records, tail.records).toReversed()]
      tail = { records, older: page.older }
      this.#count(page)
      this.#tail = tail
      this.#show(tail)
      if (!page.atEnd) throw new ApiError(0, 'INCOMPLETE', INCOMPLETE)
    }
  }

  /**
   * Fetches the newest records, or those before a cursor or the search's time. If the node's scan stops before reaching
   * the newest record, retries with a smaller count.
   */
  async #askNewest(before?: string): Promise<RecordPage> {
    const { time } = this.#start
    const place =
      before === undefined
        ? { partition: this.#search.partition, ...(time !== undefined && { until: time }) }
        : { before }
    let latest = isFiltered(this.#search) ? FILTERED_ROWS : PAGE_ROWS
    for (;;) {
      const page = await this.#ask({ ...place, latest })
      if (page.atEnd || latest === 1) return page
      latest = Math.ceil(latest / SHRINK_FACTOR)
    }
  }

  #restart(page: RecordPage): void {
    this.#mustRestart = false
    this.#next = page.next
    this.#change({ ...addScanCounts(EMPTY_SCAN_COUNTS, page), error: undefined })
    this.#keep({ records: page.records.toReversed(), older: page.older })
    if (!page.atEnd) throw new ApiError(0, 'INCOMPLETE', INCOMPLETE)
  }

  #keep(tail: Tail): void {
    this.#tail = tail
    const shown = this.state.value.records
    if (!this.#held || shown.length === 0) return this.#show(tail)
    const waiting = unseen(tail.records, shown).length
    this.#change({ waiting, isWaitingPartial: waiting === tail.records.length && tail.older !== null })
  }

  #show({ records, older }: Tail): void {
    this.#change({ records, hasMore: older !== null, waiting: 0 })
  }

  #noteGaps({ gaps }: Pick<RecordPage, 'gaps'>): void {
    if (gaps !== undefined) this.#change({ gaps: [...this.state.value.gaps, ...gaps].slice(-GAPS_KEPT) })
  }

  #count(page: RecordPage): void {
    this.#change({ ...addScanCounts(this.state.value, page), error: undefined })
  }

  #ask(start: Start): Promise<RecordPage> {
    return this.#api.get('/topics/{name}/records', { ...start, ...this.#selection() }, this.#gone.signal)
  }

  /** The parameters that pages and the tail share. */
  #selection() {
    const { topic: name, isolation, jsonIn, keyFormat, valueFormat, valueSchema, valueMessage } = this.#search
    const formats = { ...(keyFormat && { keyFormat }), ...(valueFormat && { valueFormat }) }
    const unframed = valueSchema ? { valueSchema, ...(valueMessage && { valueMessage }) } : {}
    const asked = { name, ...filtersOf(this.#search), ...(isolation && { isolation }) }
    return { ...asked, ...formats, ...unframed, ...(jsonIn && { jsonIn }), decode: 'true' }
  }

  async #reporting(read: () => Promise<void>): Promise<void> {
    try {
      await read()
    } catch (error) {
      if (this.#gone.signal.aborted) return
      if (!(error instanceof ApiError)) throw error
      this.#change({ error })
    }
  }

  #change(some: Partial<RecordListState>): void {
    this.state.set({ ...this.state.value, ...some })
  }
}

/** Where a list that is read forwards begins. */
function startOf({ partition, from, at }: RecordSearch): Start {
  if (from === 'offset' && at !== '') return { partition, offset: at }
  const time = from === 'time' ? parseLocalTime(at) : undefined
  if (time?.ok === true) return { partition, time: Math.max(0, time.timeMs) }
  return { partition, offset: 0 }
}

const INCOMPLETE = 'Not every partition could be read in time. Try again, or select one partition.'

/** Prepends `newer` to the list and trims it to `ROWS_KEPT`. Trimmed records can be fetched again through `older`. */
function withNewer(tail: Tail, newer: readonly RecordRow[]): Tail {
  const records = [...unseen(newer, tail.records).toReversed(), ...tail.records]
  if (records.length <= ROWS_KEPT) return { records, older: tail.older }
  const older = new Map(offsetsOf(tail.older))
  for (const { partition, offset } of records.splice(ROWS_KEPT)) {
    older.set(partition, Math.max(older.get(partition) ?? 0, offset + 1))
  }
  return { records, older: [...older].map((position) => position.join(':')).join(',') }
}

const isReplacement = ({ reason }: RecordGap): boolean => reason === 'recreated' || reason === 'lost'

function replacesRecords({ gaps = [] }: Pick<RecordPage, 'gaps'>): boolean {
  return gaps.some(isReplacement)
}

/** Leaves out the records whose offsets the page's gaps have freed for others. */
function stillStored(records: readonly RecordRow[], { gaps = [] }: RecordPage): readonly RecordRow[] {
  const ends = new Map(gaps.filter(isReplacement).map(({ partition, resumedAt }) => [partition, resumedAt ?? 0]))
  return records.filter(({ partition, offset }) => offset < (ends.get(partition) ?? Infinity))
}

function offsetsOf(cursor: string | null): ReadonlyMap<number, number> {
  const pairs = cursor?.split(',').map((position) => position.split(':').map(Number) as [number, number])
  return new Map(pairs)
}

function unseen(records: readonly RecordRow[], seen: readonly RecordRow[]): readonly RecordRow[] {
  const ids = new Set(seen.map(({ partition, offset }) => `${partition}:${offset}`))
  return records.filter(({ partition, offset }) => !ids.has(`${partition}:${offset}`))
}
