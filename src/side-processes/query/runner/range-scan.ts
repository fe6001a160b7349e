// One pass of an SQL query over a topic's offset ranges. It returns pieces, and reads ahead, so that fetching overlaps
// with the work of the engine.

import { Condition } from '#foundation/env/condition.ts'
import { type FetchedPiece, isInTail, type RangeCursor } from './committed-batches.ts'
import type { RangeFetcher } from './range-fetcher.ts'

export interface RangeToScan extends Pick<RangeCursor, 'tail' | 'fillsTail'> {
  readonly partition: number
  readonly start: number
  readonly end: number
  /** For a sample, from which columns are inferred: the range also ends after this many records or bytes. */
  readonly budget?: { readonly records: number; readonly bytes: number }
}

const PARTITIONS_PER_FETCH_MAX = 64
const READ_AHEAD_FETCHES_MAX = 2

export class RangeScan {
  readonly #fetcher: RangeFetcher
  readonly #topic: string
  /** The cursors that have not reached their end. */
  #cursors: RangeCursor[]
  readonly #fetching = new Set<RangeCursor>()
  /** The results of fetches that the engine has not taken. Each partition's pieces are in offset order. */
  readonly #ready: FetchedPiece[][] = []
  readonly #changed = new Condition()
  /** The number of fetches that are in flight or in `#ready`. */
  #outstanding = 0
  #deliveries = 0
  #failure: { readonly error: unknown } | undefined

  constructor(fetcher: RangeFetcher, topic: string, ranges: readonly RangeToScan[]) {
    this.#fetcher = fetcher
    this.#topic = topic
    this.#cursors = ranges
      .filter(({ start, end }) => start < end)
      .map(({ start, budget, ...range }) => ({ ...range, next: start, budget: budget && { ...budget } }))
  }

  /** Resolves to the next pieces, or to none once every range has been read to its end. */
  async next(): Promise<FetchedPiece[]> {
    if (this.#outstanding === 0 && this.#failure === undefined && !this.#startFetch()) return []
    await this.#changed.until(() => this.#ready.length > 0 || this.#failure !== undefined)
    if (this.#failure !== undefined) throw this.#failure.error
    this.#outstanding--
    this.#fetcher.outstanding--
    this.#deliveries++
    this.#readAhead()
    return this.#ready.shift()!
  }

  /** Starts no more fetches, and leaves the read-ahead to other scans. */
  abandon(): void {
    this.#cursors = []
    this.#fetcher.outstanding -= this.#outstanding
    this.#outstanding = 0
  }

  /** A small `LIMIT` is often met by the first fetch, so reading ahead begins after the second. */
  #readAhead(): void {
    if (this.#deliveries < 2 || this.#failure !== undefined) return
    while (this.#outstanding < READ_AHEAD_FETCHES_MAX && this.#fetcher.mayReadAhead) {
      if (!this.#startFetch()) return
    }
  }

  /** Fetches for the first idle cursor, and for others with the same leader and isolation level. Returns false if no cursor is idle. */
  #startFetch(): boolean {
    const idle = this.#cursors.filter((cursor) => !this.#fetching.has(cursor))
    if (idle.length === 0) return false
    const leader = this.#fetcher.leaderId(this.#topic, idle[0]!.partition)
    // A request may name a partition once, and a sample has several ranges in each.
    const group = new Map<number, RangeCursor>()
    for (const cursor of idle) {
      if (group.size === PARTITIONS_PER_FETCH_MAX) break
      if (group.has(cursor.partition) || this.#fetcher.leaderId(this.#topic, cursor.partition) !== leader) continue
      if (isInTail(cursor) !== isInTail(idle[0]!)) continue
      group.set(cursor.partition, cursor)
      this.#fetching.add(cursor)
    }
    this.#outstanding++
    this.#fetcher.outstanding++
    void this.#fetch([...group.values()])
    return true
  }

  /** Reads each tail for its markers, once for all scans. */
  async #fillTails(cursors: readonly RangeCursor[]): Promise<void> {
    const unread = cursors.flatMap(({ partition, tail }) =>
      tail!.filling === undefined ? { partition, tail, start: tail!.start, end: tail!.end, fillsTail: true } : [],
    )
    const scan = new RangeScan(this.#fetcher, this.#topic, unread)
    const filling = (async () => {
      while ((await scan.next()).length > 0);
    })()
    await Promise.all(cursors.map(({ tail }) => (tail!.filling ??= filling)))
  }

  async #fetch(cursors: readonly RangeCursor[]): Promise<void> {
    try {
      if (cursors.some((cursor) => isInTail(cursor) && cursor.fillsTail !== true)) await this.#fillTails(cursors)
      this.#ready.push(await this.#fetcher.fetch(this.#topic, cursors))
      for (const cursor of cursors) this.#fetching.delete(cursor)
      this.#cursors = this.#cursors.filter((cursor) => cursor.next < cursor.end || this.#fetching.has(cursor))
      this.#readAhead()
    } catch (error) {
      this.#failure ??= { error }
    }
    this.#changed.wake()
  }
}
