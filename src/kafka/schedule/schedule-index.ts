// An in-memory priority queue of one partition's pending schedules. Each id is a row of 56 bytes in one buffer, without
// its key and value. The rows form a 4-ary min-heap by the time of their next attempt, and a hash table with linear
// probing finds them by their key's digest.
//
// Every replica *applies* the records below the last stable offset. The leader also *notes* each later record, so that
// it never delivers a schedule that is being replaced or cancelled.
//
// A second instance of this class holds the deduplication windows, which are due when they end.

import { assert } from '#foundation/base/assert.ts'
import { KEY_DIGEST_WORDS } from '#foundation/records/key-digest.ts'
import type { ListedSchedule, ScheduleTotals } from './listed-schedule.ts'
import type { ScheduleRef } from './schedule-ref.ts'

const FLOATS = 7
const INTS = 2 * FLOATS
/** When the schedule is next attempted. Infinity while it is in flight or has a newer record. */
const WAKE = 0
const DUE = 1
/** The offset of the id's applied schedule, or NONE if it has only unapplied records. */
const OFFSET = 2
/** The offset of the id's newest record. Only a leader knows records above `OFFSET`. */
const NEWEST = 3
const DIGEST = 8
const BUCKET = 12
/** The error code of the last attempt in the low 16 bits, the number of failures in the next 8, and the flags. */
const STATUS = 13
const FAILURES_SHIFT = 16
const FAILURES_MAX = 0xff
const IN_FLIGHT = 1 << 24
/** The id's newest record is an unapplied tombstone outside any transaction. */
const ENDING = 1 << 25
/** The applied schedule repeats. */
const REPEATS = 1 << 26
/** `take` returns the applied schedule twice: at once, to save its deduplication window, and again when it is due. */
const HOLDS_WINDOW = 1 << 27
/** The id's newest record was noted within a transaction. It means nothing once that record is applied or skipped. */
const TENTATIVE = 1 << 28
/** The id's newest record was noted, and repeats. */
const NOTED_REPEATS = 1 << 29
const NOTED = TENTATIVE | NOTED_REPEATS
const KINDS = { plain: 0, repeating: REPEATS, 'holds-window': HOLDS_WINDOW }

export type ScheduleKind = keyof typeof KINDS

const NONE = -1
const ARITY = 4
const ROWS_MIN = 16
const GROWTH = 1.25
const LOAD_MAX = 0.6

export class ScheduleIndex {
  readonly #seed: number
  /** The rows of all of a node's indexes. */
  readonly #node: { rows: number }
  /** The last row is a scratch row for `#sift`. */
  #floats = new Float64Array((ROWS_MIN + 1) * FLOATS)
  #ints = new Int32Array(this.#floats.buffer)
  /** Row number plus one, or 0 for a free bucket. */
  #buckets = new Int32Array(bucketsFor(ROWS_MIN))
  #size = 0
  #ending = 0
  /** Leader only. By digest, the due times of unapplied newest records whose row holds that of an earlier one. */
  readonly #notedDueMs = new Map<string, number>()
  readonly #wakeMsOf: (dueMs: number) => number

  /**
   * A random `seed` keeps clients from choosing ids that collide. `wakeMsOf` gives the time at which a row is first
   * taken.
   */
  constructor(seed: number, node: { rows: number }, wakeMsOf = (dueMs: number): number => dueMs) {
    this.#wakeMsOf = wakeMsOf
    this.#seed = seed
    this.#node = node
  }

  get size(): number {
    return this.#size
  }

  /** The ids that count towards the partition's limit. */
  get liveCount(): number {
    return this.#size - this.#ending
  }

  get bytes(): number {
    return this.#floats.byteLength + this.#buckets.byteLength
  }

  get nextWakeMs(): number {
    return this.#size === 0 ? Infinity : this.#floats[WAKE]!
  }

  isLive(digest: Int32Array): boolean {
    const row = this.#find(digest)
    return row !== NONE && (this.#ints[row * INTS + STATUS]! & ENDING) === 0
  }

  /** The id's newest record, applied or not. Undefined unless the id is live. */
  newestOf(digest: Int32Array): { readonly offset: number; readonly dueMs: number } | undefined {
    if (!this.isLive(digest)) return undefined
    const at = this.#find(digest) * FLOATS
    const notedMs = this.#notedDueMs.size > 0 ? this.#notedDueMs.get(digest.join()) : undefined
    return { offset: this.#floats[at + NEWEST]!, dueMs: notedMs ?? this.#floats[at + DUE]! }
  }

  /** Whether the id's newest record is in a transaction that may have aborted, or may still abort. */
  isTentative(digest: Int32Array): boolean {
    const row = this.#find(digest)
    return row !== NONE && !this.#isApplied(row) && (this.#ints[row * INTS + STATUS]! & TENTATIVE) !== 0
  }

  /** Whether the id's newest record repeats, applied or not. */
  repeats(digest: Int32Array): boolean {
    const row = this.#find(digest)
    return row !== NONE && (this.#ints[row * INTS + STATUS]! & (this.#isApplied(row) ? REPEATS : NOTED_REPEATS)) !== 0
  }

  /** The offset of the id's applied schedule, or -1. */
  appliedOffsetOf(digest: Int32Array): number {
    const row = this.#find(digest)
    return row === NONE ? NONE : this.#floats[row * FLOATS + OFFSET]!
  }

  /** Applies a committed record. `dueMs` is undefined for a tombstone. */
  apply(digest: Int32Array, offset: number, dueMs: number | undefined, kind: ScheduleKind = 'plain'): void {
    let row = this.#find(digest)
    const wasNoted = this.#notedDueMs.size > 0 && row !== NONE && this.#floats[row * FLOATS + NEWEST] === offset
    if (wasNoted) this.#notedDueMs.delete(digest.join())
    if (dueMs === undefined) {
      if (row === NONE) return
      if (this.#floats[row * FLOATS + NEWEST]! <= offset) return this.#remove(row)
    } else if (row === NONE) row = this.#add(digest)
    const at = row * FLOATS
    this.#floats[at + OFFSET] = dueMs === undefined ? NONE : offset
    this.#floats[at + NEWEST] = Math.max(this.#floats[at + NEWEST]!, offset)
    if (dueMs !== undefined) this.#floats[at + DUE] = dueMs
    this.#ints[row * INTS + STATUS]! &= ENDING | NOTED
    this.#ints[row * INTS + STATUS]! |= KINDS[kind]
    this.#arm(row)
  }

  /** Passes over a record of an aborted transaction. */
  skip(digest: Int32Array, offset: number): void {
    const row = this.#find(digest)
    if (row === NONE || this.#floats[row * FLOATS + NEWEST] !== offset) return
    this.#notedDueMs.delete(digest.join())
    const applied = this.#floats[row * FLOATS + OFFSET]!
    if (applied === NONE) return this.#remove(row)
    this.#floats[row * FLOATS + NEWEST] = applied
    this.#arm(row)
  }

  /**
   * Leader only. Notes a record that is not applied yet, which keeps its id from being delivered until it is (law R14
   * in docs/laws.md).
   */
  note(digest: Int32Array, offset: number, dueMs: number | undefined, isTentative: boolean, kind?: ScheduleKind): void {
    let row = this.#find(digest)
    if (row === NONE) {
      if (dueMs === undefined) return
      row = this.#add(digest)
      this.#floats[row * FLOATS + DUE] = dueMs
    } else if (dueMs !== undefined) this.#notedDueMs.set(digest.join(), dueMs)
    else if (this.#notedDueMs.size > 0) this.#notedDueMs.delete(digest.join())
    this.#floats[row * FLOATS + NEWEST] = offset
    this.#ints[row * INTS + STATUS]! &= ~NOTED
    this.#ints[row * INTS + STATUS]! |= (isTentative ? TENTATIVE : 0) | (kind === 'repeating' ? NOTED_REPEATS : 0)
    this.#setEnding(row, dueMs === undefined && !isTentative)
    this.#arm(row)
  }

  /**
   * Marks the next schedule as in flight if its time has come. It stays so until `release`, or until a newer record is
   * applied.
   */
  take(nowMs: number): ScheduleRef | undefined {
    if (this.nextWakeMs > nowMs) return undefined
    const taken = {
      digest: this.#ints.slice(DIGEST, DIGEST + KEY_DIGEST_WORDS),
      offset: this.#floats[OFFSET]!,
      dueMs: this.#floats[DUE]!,
      failures: (this.#ints[STATUS]! >> FAILURES_SHIFT) & FAILURES_MAX,
      holdsWindow: (this.#ints[STATUS]! & HOLDS_WINDOW) !== 0,
    }
    this.#ints[STATUS]! |= IN_FLIGHT
    this.#arm(0)
    return taken
  }

  isNewest({ digest, offset }: ScheduleRef): boolean {
    const row = this.#find(digest)
    return row !== NONE && this.#floats[row * FLOATS + NEWEST] === offset
  }

  /** Ends an attempt that left the schedule pending. */
  release(ref: ScheduleRef, failure?: { readonly errorCode: number; readonly retryAtMs: number }): void {
    const row = this.#find(ref.digest)
    if (row === NONE || this.#floats[row * FLOATS + OFFSET] !== ref.offset) return
    const at = row * INTS + STATUS
    this.#ints[at]! &= ~IN_FLIGHT
    if (failure !== undefined) {
      const failures = Math.min(ref.failures + 1, FAILURES_MAX)
      this.#ints[at] =
        (this.#ints[at]! & (ENDING | NOTED | REPEATS)) | (failures << FAILURES_SHIFT) | (failure.errorCode & 0xffff)
    }
    this.#arm(row, failure?.retryAtMs)
  }

  /** From its release on, the schedule waits for its due time. */
  onWindowSaved({ digest, offset }: ScheduleRef): void {
    const row = this.#find(digest)
    if (row !== NONE && this.#floats[row * FLOATS + OFFSET] === offset)
      this.#ints[row * INTS + STATUS]! &= ~HOLDS_WINDOW
  }

  /** Ends every back-off. */
  retryAll(): void {
    for (let at = 0; at < this.#size * FLOATS; at += FLOATS) {
      if (this.#floats[at + WAKE] !== Infinity) this.#floats[at + WAKE] = this.#readyMs(at / FLOATS)
    }
    this.#heapify()
  }

  /** Leaves only what the applied records say, as on a follower. */
  forgetLeaderState(): void {
    let kept = 0
    for (let row = 0; row < this.#size; row++) {
      if (this.#floats[row * FLOATS + OFFSET] === NONE) continue
      this.#ints.copyWithin(kept * INTS, row * INTS, (row + 1) * INTS)
      const at = kept * FLOATS
      this.#floats[at + WAKE] = this.#readyMs(kept)
      this.#floats[at + NEWEST] = this.#floats[at + OFFSET]!
      this.#ints[kept++ * INTS + STATUS]! &= REPEATS | HOLDS_WINDOW
    }
    this.#notedDueMs.clear()
    this.#ending = 0
    this.#setSize(kept)
    this.#rehash(this.#buckets.length)
    this.#heapify()
  }

  clear(): void {
    this.#notedDueMs.clear()
    this.#ending = 0
    this.#setSize(0)
    this.#resize()
    this.#buckets.fill(0)
  }

  totals(nowMs: number): ScheduleTotals {
    const totals = { pending: 0, overdue: 0, retrying: 0, repeating: 0, oldestDueMs: Infinity }
    for (let row = 0; row < this.#size; row++) {
      const status = this.#ints[row * INTS + STATUS]!
      if ((status & ENDING) !== 0) continue
      const dueMs = this.#floats[row * FLOATS + DUE]!
      if (dueMs < totals.oldestDueMs) totals.oldestDueMs = dueMs
      if (this.#floats[row * FLOATS + OFFSET] === NONE) continue
      totals.pending++
      if (dueMs <= nowMs) totals.overdue++
      if ((status & 0xffff) !== 0) totals.retrying++
      if ((status & REPEATS) !== 0) totals.repeating++
    }
    return totals
  }

  get(digest: Int32Array): ListedSchedule | undefined {
    const row = this.#find(digest)
    return row !== NONE && this.#isPending(row) ? this.#listed(row) : undefined
  }

  /** The first `limit` pending schedules after `after`, by due time and offset. */
  list(
    after: { readonly dueMs: number; readonly offset: number },
    limit: number,
    onlyRepeating = false,
  ): ListedSchedule[] {
    const floats = this.#floats
    const compare = (row: number, dueMs: number, offset: number): number =>
      floats[row * FLOATS + DUE]! - dueMs || floats[row * FLOATS + OFFSET]! - offset
    const inOrder = (a: number, b: number): number =>
      compare(a, floats[b * FLOATS + DUE]!, floats[b * FLOATS + OFFSET]!)
    let rows: number[] = []
    let last = NONE
    for (let row = 0; row < this.#size; row++) {
      if (onlyRepeating && (this.#ints[row * INTS + STATUS]! & REPEATS) === 0) continue
      if (last !== NONE && inOrder(row, last) > 0) continue
      if (compare(row, after.dueMs, after.offset) <= 0 || !this.#isPending(row)) continue
      if (rows.push(row) < 2 * limit) continue
      rows = rows.toSorted(inOrder).slice(0, limit)
      last = rows.at(-1) ?? NONE
    }
    return rows
      .toSorted(inOrder)
      .slice(0, limit)
      .map((row) => this.#listed(row))
  }

  #isApplied(row: number): boolean {
    return this.#floats[row * FLOATS + NEWEST] === this.#floats[row * FLOATS + OFFSET]
  }

  #isPending(row: number): boolean {
    return this.#floats[row * FLOATS + OFFSET] !== NONE && (this.#ints[row * INTS + STATUS]! & ENDING) === 0
  }

  #listed(row: number): ListedSchedule {
    const status = this.#ints[row * INTS + STATUS]!
    return {
      offset: this.#floats[row * FLOATS + OFFSET]!,
      dueMs: this.#floats[row * FLOATS + DUE]!,
      isInFlight: (status & IN_FLIGHT) !== 0,
      hasNewerRecord: !this.#isApplied(row),
      errorCode: (status << 16) >> 16,
    }
  }

  #readyMs(row: number): number {
    if ((this.#ints[row * INTS + STATUS]! & HOLDS_WINDOW) !== 0) return 0
    return this.#wakeMsOf(this.#floats[row * FLOATS + DUE]!)
  }

  /** Sets the row's wake time from its state, and moves it to its place in the heap. */
  #arm(row: number, notBeforeMs = 0): void {
    const isReady = this.#isApplied(row) && (this.#ints[row * INTS + STATUS]! & IN_FLIGHT) === 0
    this.#floats[row * FLOATS + WAKE] = isReady ? Math.max(this.#readyMs(row), notBeforeMs) : Infinity
    this.#sift(row)
  }

  #setEnding(row: number, isEnding: boolean): void {
    const at = row * INTS + STATUS
    if (((this.#ints[at]! & ENDING) !== 0) === isEnding) return
    this.#ints[at]! ^= ENDING
    this.#ending += isEnding ? 1 : -1
  }

  #setSize(size: number): void {
    this.#node.rows += size - this.#size
    this.#size = size
  }

  get #capacity(): number {
    return this.#floats.length / FLOATS - 1
  }

  /** Appends a row, which the caller must `#arm`. */
  #add(digest: Int32Array): number {
    if (this.#size === this.#capacity) this.#resize()
    const row = this.#size
    this.#setSize(row + 1)
    this.#floats[row * FLOATS + OFFSET] = NONE
    this.#floats[row * FLOATS + NEWEST] = NONE
    this.#ints.set(digest, row * INTS + DIGEST)
    this.#ints[row * INTS + STATUS] = 0
    this.#link(row)
    return row
  }

  #remove(row: number): void {
    this.#setEnding(row, false)
    this.#unlink(row)
    this.#setSize(this.#size - 1)
    if (row < this.#size) {
      this.#move(this.#size, row)
      this.#sift(row)
    }
    if (this.#size < this.#capacity / GROWTH ** 2 && this.#capacity > ROWS_MIN) this.#resize()
  }

  /** `transfer` frees the old memory at once, without waiting for the garbage collector. */
  #resize(): void {
    const capacity = Math.max(ROWS_MIN, Math.ceil(this.#size * GROWTH))
    this.#floats = new Float64Array(this.#floats.buffer.transfer((capacity + 1) * FLOATS * 8))
    this.#ints = new Int32Array(this.#floats.buffer)
    const count = bucketsFor(capacity)
    if (count > this.#buckets.length || 2 * count < this.#buckets.length) this.#rehash(count)
  }

  // ── The heap ───────────────────────────────────────────────────────────────────────────────────────────────────────

  #isBefore(a: number, b: number): boolean {
    const floats = this.#floats
    const [aWakeMs, bWakeMs] = [floats[a * FLOATS + WAKE]!, floats[b * FLOATS + WAKE]!]
    if (aWakeMs !== bWakeMs) return aWakeMs < bWakeMs
    return aWakeMs !== Infinity && floats[a * FLOATS + OFFSET]! < floats[b * FLOATS + OFFSET]!
  }

  #move(from: number, to: number): void {
    const ints = this.#ints
    for (let i = 0; i < INTS; i++) ints[to * INTS + i] = ints[from * INTS + i]!
    this.#buckets[ints[to * INTS + BUCKET]!] = to + 1
  }

  #sift(row: number, mayRise = true): void {
    const held = this.#capacity
    this.#move(row, held)
    let at = row
    while (at > 0) {
      const parent = Math.floor((at - 1) / ARITY)
      if (!mayRise || !this.#isBefore(held, parent)) break
      this.#move(parent, at)
      at = parent
    }
    for (let first = at * ARITY + 1; first < this.#size; first = at * ARITY + 1) {
      let least = first
      const end = Math.min(first + ARITY, this.#size)
      for (let child = first + 1; child < end; child++) if (this.#isBefore(child, least)) least = child
      if (!this.#isBefore(least, held)) break
      this.#move(least, at)
      at = least
    }
    this.#move(held, at)
  }

  #heapify(): void {
    for (let row = Math.floor((this.#size - 2) / ARITY); row >= 0; row--) this.#sift(row, false)
  }

  // ── The hash table ─────────────────────────────────────────────────────────────────────────────────────────────────

  /** The digest of a short key is the key itself, so it has to be mixed. */
  #homeOf(words: Int32Array, at: number): number {
    let hash = this.#seed
    for (let i = 0; i < KEY_DIGEST_WORDS; i++) {
      hash = Math.imul(hash ^ words[at + i]!, 0x85eb_ca6b)
      hash = Math.imul(hash ^ (hash >>> 15), 0xc2b2_ae35)
      hash ^= hash >>> 16
    }
    return hash & (this.#buckets.length - 1)
  }

  #find(digest: Int32Array): number {
    const ints = this.#ints
    const mask = this.#buckets.length - 1
    for (let bucket = this.#homeOf(digest, 0); ; bucket = (bucket + 1) & mask) {
      const row = this.#buckets[bucket]! - 1
      if (row === NONE) return NONE
      const at = row * INTS + DIGEST
      let same = 0
      while (same < KEY_DIGEST_WORDS && ints[at + same] === digest[same]) same++
      if (same === KEY_DIGEST_WORDS) return row
    }
  }

  #link(row: number): void {
    const mask = this.#buckets.length - 1
    let bucket = this.#homeOf(this.#ints, row * INTS + DIGEST)
    while (this.#buckets[bucket] !== 0) bucket = (bucket + 1) & mask
    this.#buckets[bucket] = row + 1
    this.#ints[row * INTS + BUCKET] = bucket
  }

  /** Frees the row's bucket, and moves up the rows that had probed past it. */
  #unlink(row: number): void {
    const buckets = this.#buckets
    const mask = buckets.length - 1
    let free = this.#ints[row * INTS + BUCKET]!
    assert(buckets[free] === row + 1, 'a schedule is not in its bucket')
    for (let bucket = (free + 1) & mask; buckets[bucket] !== 0; bucket = (bucket + 1) & mask) {
      const other = buckets[bucket]! - 1
      const home = this.#homeOf(this.#ints, other * INTS + DIGEST)
      if (((bucket - home) & mask) < ((bucket - free) & mask)) continue
      buckets[free] = other + 1
      this.#ints[other * INTS + BUCKET] = free
      free = bucket
    }
    buckets[free] = 0
  }

  #rehash(count: number): void {
    this.#buckets = new Int32Array(this.#buckets.buffer.transfer(count * 4)).fill(0)
    for (let row = 0; row < this.#size; row++) this.#link(row)
  }
}

function bucketsFor(rows: number): number {
  return 2 ** Math.ceil(Math.log2(rows / LOAD_MAX))
}
