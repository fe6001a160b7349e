// Reads the records of a topic page by page, forwards or backwards, and follows new ones as they arrive.

import { ApiError, type Api, type GetRequestParams } from '../api/client.ts'
import type { RecordPage, RecordRow } from '../api/types.ts'
import type { PrimitiveFormat } from '#foundation/base/text/primitive-formats.ts'
import { EMPTY_SCAN_COUNTS, type ScanCounts, addScanCounts } from './scan-counts.ts'
import { parseLocalTime } from '../words/when.ts'
import { Observable } from './observable.ts'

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
  readonly error: ApiError | undefined
  /** True if following is paused. No records are added, so the rows do not move while the user reads. */
  readonly paused: boolean
  /** The number of new records that are not shown yet because `hold` has frozen the list. */
  readonly waiting: number
  /** The latest gaps that the node has reported, oldest first. */
  readonly gaps: readonly RecordGap[]
}

export type RecordGap = NonNullable<RecordPage['gaps']>[number]

type Start = Omit<GetRequestParams<'/topics/{name}/records'>, 'name'>

/** A contiguous run of the newest records. `older` is the cursor below which more may exist. */
interface Tail {
  readonly records: readonly RecordRow[]
  readonly older: string | null
}

const PAGE_ROWS = 50
/** How many of the newest records to scan when a filter is set. */
const FILTERED_ROWS = 500
const FOLLOWED_ROWS = 200
const ROWS_KEPT = 500
const GAPS_KEPT = 5
const FOLLOW_MS = 1000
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
    ...EMPTY_SCAN_COUNTS,
    error: undefined,
    paused: false,
    waiting: 0,
    gaps: [],
  })
  readonly #api: Pick<Api, 'get'>
  readonly #search: RecordSearch
  readonly #gone = new AbortController()
  #next: string | undefined
  #held = false
  /**
   * The newest records, if the search starts at the newest. While `hold` freezes the list, this includes records not
   * yet shown.
   */
  #tail: Tail | undefined

  constructor(api: Pick<Api, 'get'>, search: RecordSearch) {
    this.#api = api
    this.#search = search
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

  pause(paused: boolean): void {
    this.#change({ paused })
  }

  /** Freezes the list so that no row moves under the pointer. Records that arrive meanwhile are shown on release. */
  hold(held: boolean): void {
    this.#held = held
    if (!held && this.#tail !== undefined) this.#show(this.#tail)
  }

  /** Polls each second until stopped, except while `hidden`. */
  async follow(hidden: () => boolean): Promise<void> {
    while (!this.#gone.signal.aborted) {
      if (!hidden()) await this.poll()
      await new Promise((resolve) => setTimeout(resolve, FOLLOW_MS))
    }
  }

  /**
   * Adds new records. If more arrived than one page holds, the list restarts at the newest, so that it never has a gap.
   * So it does if the listed records are gone, and their offsets may now be those of others.
   */
  async poll(): Promise<void> {
    const isResting = (): boolean => this.state.value.paused || this.state.value.busy
    if (isResting()) return
    await this.#reporting(async () => {
      const tail = this.#tail
      const fresh = tail && (await this.#ask({ from: this.#next, limit: FOLLOWED_ROWS }))
      const page = fresh?.atEnd === true && !replacesRecords(fresh) ? fresh : await this.#askNewest()
      // Discard the page if the list was paused or replaced meanwhile. The cursor has not advanced, so a later poll
      // rereads it.
      if (isResting() || tail !== this.#tail) return
      if (fresh !== undefined) this.#noteGaps(fresh)
      if (tail === undefined || page !== fresh) return this.#restart(page)
      this.#next = page.next
      this.#count(page)
      if (page.records.length > 0) this.#keep(withNewer(tail, page.records))
    })
  }

  async #readForwards(): Promise<void> {
    for (;;) {
      const start = this.#next === undefined ? this.#firstStart() : { from: this.#next }
      const page = await this.#ask({ ...start, limit: PAGE_ROWS })
      this.#next = page.next
      this.#count(page)
      this.#noteGaps(page)
      this.#change({ records: [...stillStored(this.state.value.records, page), ...page.records], hasMore: !page.atEnd })
      if (page.atEnd || page.records.length > 0) return
    }
  }

  #firstStart(): Start {
    const { partition, from, at } = this.#search
    if (from === 'offset' && at !== '') return { partition, offset: at }
    const time = from === 'time' ? parseLocalTime(at) : undefined
    if (time?.ok === true) return { partition, time: Math.max(0, time.timeMs) }
    return { partition, offset: 0 }
  }

  /**
   * Appends older records to the list. Pauses live updates first, because new records would push the older ones out
   * again.
   */
  async #readOlder(start: Tail): Promise<void> {
    this.pause(true)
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
   * Fetches the newest records. If the node's scan stops before reaching the newest record, retries with a smaller
   * count.
   */
  async #askNewest(before?: string): Promise<RecordPage> {
    const place = before === undefined ? { partition: this.#search.partition } : { before }
    let latest = isFiltered(this.#search) ? FILTERED_ROWS : PAGE_ROWS
    for (;;) {
      const page = await this.#ask({ ...place, latest })
      if (page.atEnd || latest === 1) return page
      latest = Math.ceil(latest / SHRINK_FACTOR)
    }
  }

  #restart(page: RecordPage): void {
    this.#next = page.next
    this.#change({ ...addScanCounts(EMPTY_SCAN_COUNTS, page), error: undefined })
    this.#keep({ records: page.records.toReversed(), older: page.older })
    if (!page.atEnd) throw new ApiError(0, 'INCOMPLETE', INCOMPLETE)
  }

  #keep(tail: Tail): void {
    this.#tail = tail
    const shown = this.state.value.records
    if (!this.#held || shown.length === 0) this.#show(tail)
    else this.#change({ waiting: unseen(tail.records, shown).length })
  }

  #show({ records, older }: Tail): void {
    this.#change({ records, hasMore: older !== null, waiting: 0 })
  }

  #noteGaps({ gaps }: RecordPage): void {
    if (gaps !== undefined) this.#change({ gaps: [...this.state.value.gaps, ...gaps].slice(-GAPS_KEPT) })
  }

  #count(page: RecordPage): void {
    this.#change({ ...addScanCounts(this.state.value, page), error: undefined })
  }

  #ask(start: Start): Promise<RecordPage> {
    const { topic: name, isolation, jsonIn, keyFormat, valueFormat, valueSchema, valueMessage } = this.#search
    const formats = { ...(keyFormat && { keyFormat }), ...(valueFormat && { valueFormat }) }
    const unframed = valueSchema ? { valueSchema, ...(valueMessage && { valueMessage }) } : {}
    const asked = { name, ...start, ...filtersOf(this.#search), ...(isolation && { isolation }) }
    return this.#api.get(
      '/topics/{name}/records',
      { ...asked, ...formats, ...unframed, ...(jsonIn && { jsonIn }), decode: 'true' },
      this.#gone.signal,
    )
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

function replacesRecords({ gaps = [] }: RecordPage): boolean {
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
