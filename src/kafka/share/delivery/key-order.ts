// Keeps each key's records in order in a share partition's delivery window (decision 0221). A key's first unfinished
// record is its *head*, and its others are *blocked*. Blocked records are set aside, so that the window finds only
// heads and records without a key. A finished head frees its key once a write has made that durable.
//
// Nothing here is stored. Each leader learns the keys again in offset order, and delivers nothing from `knownEnd` on.

import { assert } from '#foundation/base/assert.ts'
import type { PackedBatches } from '../state/packed-batches.ts'
import { DeliveryState, isDeliveryDone, type OffsetSpan } from '../state/share-state.ts'
import { BLOCKED_RECORD_BYTES, BlockedRecords, BlockedStatus, NO_OFFSET } from './blocked-records.ts'
import type { DeliveryRange, DeliveryRanges } from './delivery-ranges.ts'

/** The key of every record in a batch that can't be decoded. It may be any key, so no other has a head beside it. */
export const UNKNOWN_KEY = ''
const KEY_BYTES = 240
const { STRAY, FINISHED } = BlockedStatus

interface KeyQueue {
  readonly key: string
  head: number
  /** 0 until the head has finished. Then the number of the first write that can make that durable. */
  awaitedWrite: number
  /** Its blocked records. Both offsets are `NO_OFFSET` if it has none. */
  first: number
  last: number
  length: number
}

export class KeyOrder {
  readonly #ranges: DeliveryRanges
  readonly #queues = new Map<string, KeyQueue>()
  /** The queues whose head is unfinished, by its offset. */
  readonly #heads = new Map<number, KeyQueue>()
  /** The other queues, in the order of their `awaitedWrite`. */
  #finishing: KeyQueue[] = []
  readonly #blocked = new BlockedRecords()
  /** Invariant: every unfinished record below it is a head, is blocked, or has no key. */
  #knownEnd: number
  #lastKeyedOffset = NO_OFFSET
  /** Writes are numbered from 1. `wanted` frees a blocked record, and no key is learnt before `resuming`. */
  readonly #writes = { begun: 0, durable: 0, wanted: 0, resuming: 0 }

  constructor(ranges: DeliveryRanges, startOffset: number) {
    this.#ranges = ranges
    this.#knownEnd = startOffset
  }

  get knownEnd(): number {
    return this.#knownEnd
  }

  /** Infinity if no record is blocked. */
  get firstBlocked(): number {
    return this.#blocked.firstOffset
  }

  get blockedCount(): number {
    return this.#blocked.size
  }

  get bytes(): number {
    return this.#blocked.size * BLOCKED_RECORD_BYTES + this.#queues.size * KEY_BYTES
  }

  /** True while no key may be learnt, because a record with an unknown key has finished, but not durably. */
  get isPaused(): boolean {
    return this.#writes.resuming > this.#writes.durable
  }

  /** True if a record waits for a write that has not begun. */
  get needsWrite(): boolean {
    return this.#writes.wanted > this.#writes.begun
  }

  /** Whether the next records may be learnt, if their keys are known or if they are not. */
  admits(areKeysKnown: boolean): boolean {
    return this.#queues.has(UNKNOWN_KEY) ? !areKeysKnown : areKeysKnown || this.#queues.size === 0
  }

  /** The delivery count of a record that is set aside. Undefined for any other offset. */
  blockedAt(offset: number): number | undefined {
    const status = this.#blocked.statusOf(offset)
    return status >= 0 ? status : undefined
  }

  /** How many records wait for this one. 0 unless it is a head. */
  countBehind(offset: number): number {
    return this.#heads.get(offset)?.length ?? 0
  }

  /** The head with the most blocked records, and among equals the oldest. Undefined if no key is unfinished. */
  longestQueue(): { readonly head: number; readonly length: number } | undefined {
    let longest: KeyQueue | undefined
    for (const queue of this.#queues.values()) {
      if (longest === undefined || (queue.length - longest.length || longest.head - queue.head) > 0) longest = queue
    }
    return longest
  }

  /**
   * The ascending offsets of up to `countMax` blocked records in the span that are next in line: an equal number for
   * each key whose head is in the span too.
   */
  upcomingIn({ firstOffset, lastOffset }: OffsetSpan, countMax: number): number[] {
    const isInSpan = (offset: number): boolean => offset >= firstOffset && offset <= lastOffset
    const offsets: number[] = []
    let round = [...this.#queues.values().filter(({ head }) => isInSpan(head))].map(({ first }) => first)
    while ((round = round.filter(isInSpan)).length > 0 && offsets.length + round.length <= countMax) {
      for (const offset of round) offsets.push(offset)
      round = round.map((offset) => this.#blocked.nextAfter(offset))
    }
    return offsets.sort((a, b) => a - b)
  }

  /** Law R9.23 in docs/laws.md, for a record that has just been acquired. */
  assertHead(offset: number, key: string | null): void {
    assert(offset < this.#knownEnd, 'a record is acquired while an earlier one has an unknown key (law R9.23)')
    if (key === null) return
    const queue = this.#queues.get(key)
    assert(queue?.head === offset, 'a record is acquired before an earlier one with its key is finished (law R9.23)')
    assert(this.admits(key !== UNKNOWN_KEY), 'a record is acquired beside one with an unknown key (law R9.23)')
  }

  /** The available records below `knownEnd`, which are heads or have no key. */
  countAvailable(): number {
    return this.#ranges.countAvailable({ firstOffset: 0, lastOffset: this.#knownEnd - 1 }, () => true)
  }

  /** Moves `knownEnd` over finished records, which need no reading. `waiting` has the records in a back-off. */
  passFinished(waiting: PackedBatches): void {
    const { firstOffset } = this.#ranges.find(this.#knownEnd, Infinity, ({ state }) => !isDeliveryDone(state))!
    if (firstOffset > this.#knownEnd) this.passTo(Math.min(firstOffset, waiting.firstFrom(this.#knownEnd)))
  }

  /** Moves `knownEnd` over offsets that hold no unfinished record. */
  passTo(offset: number): void {
    assert(!this.isPaused && offset >= this.#knownEnd, 'keys are learnt out of turn')
    this.#knownEnd = offset
  }

  /**
   * Learns the keys from `knownEnd` to `lastOffset`, which all hold records. Stops once `room` of them are blocked or
   * in a back-off. `waiting` has the delivery window's records in a back-off.
   */
  learn(lastOffset: number, keyAt: (offset: number) => string | null, waiting: PackedBatches, room: number): void {
    const backoffs = waiting.within({ firstOffset: this.#knownEnd, lastOffset }).toReversed()
    /** Each holds only blocked records and such as look finished, so that one change of the ranges sets it aside. */
    const runs: { firstOffset: number; lastOffset: number }[] = []
    let [offset, left, isInRun] = [this.#knownEnd, room, false]
    let range: DeliveryRange | undefined
    for (; offset <= lastOffset && left > 0; offset++) {
      if (range === undefined || range.lastOffset < offset) range = this.#ranges.find(offset, offset, () => true)
      if (offset > (backoffs.at(-1)?.lastOffset ?? Infinity)) backoffs.pop()
      const isInBackoff = offset >= (backoffs.at(-1)?.firstOffset ?? Infinity)
      if (!isInBackoff && (range === undefined || isDeliveryDone(range.delivery.state))) continue
      const isAvailable = !isInBackoff && range!.delivery.state === DeliveryState.AVAILABLE
      const isBlocked = this.#enqueue(offset, keyAt(offset), isAvailable ? range!.delivery.count : STRAY)
      if (isBlocked || isInBackoff) left--
      if (isInBackoff) continue
      if (isBlocked && isAvailable && isInRun) runs.at(-1)!.lastOffset = offset
      else if (isBlocked && isAvailable) runs.push({ firstOffset: offset, lastOffset: offset })
      isInRun = isBlocked && isAvailable
    }
    this.passTo(offset)
    for (const run of runs) this.#ranges.setAside(run)
  }

  /** Sets the strays aside that have become available again. */
  blockStrays(): void {
    if (this.#blocked.strayCount === 0) return
    for (const { firstOffset, lastOffset, delivery } of [...this.#ranges.all]) {
      if (delivery.state !== DeliveryState.AVAILABLE) continue
      for (let offset = firstOffset; offset <= Math.min(lastOffset, this.#lastKeyedOffset); offset++) {
        if (this.#blocked.statusOf(offset) !== STRAY) continue
        this.#blocked.setStatus(offset, delivery.count)
        this.#ranges.setAside({ firstOffset: offset, lastOffset: offset })
      }
    }
  }

  /** Finishes the blocked records below this offset, which were deleted, and returns their offsets. */
  dropBelow(endOffset: number): number[] {
    const dropped = Array.from(this.#blocked.setAsideBelow(endOffset), ({ offset }) => offset)
    for (const offset of dropped) this.#blocked.setStatus(offset, FINISHED)
    return dropped
  }

  /** Finishes the record if it is blocked and set aside. */
  drop(offset: number): void {
    if (this.blockedAt(offset) !== undefined) this.#blocked.setStatus(offset, FINISHED)
  }

  /** Call it for all offsets that the delivery window finishes. It leaves the ranges alone. */
  onFinished({ firstOffset, lastOffset }: OffsetSpan): void {
    if (lastOffset >= this.#knownEnd) this.pause()
    for (let offset = firstOffset; offset <= Math.min(lastOffset, this.#lastKeyedOffset); offset++) {
      const queue = this.#heads.get(offset)
      if (queue !== undefined) {
        this.#heads.delete(offset)
        this.#awaitWrite(queue, queue.length > 0)
      } else if (this.#blocked.strayCount > 0 && this.#blocked.statusOf(offset) === STRAY) {
        this.#blocked.setStatus(offset, FINISHED)
      }
    }
  }

  /** Learns no key until everything that has finished so far is durable. */
  pause(): void {
    this.#writes.wanted = this.#writes.resuming = this.#writes.begun + 1
  }

  /** Call it when a write takes the delivery window's changes. Returns the write's number. */
  onWriteBegun(): number {
    return ++this.#writes.begun
  }

  /** Call it once this write and all earlier changes are durable. */
  onDurable(write: number): void {
    this.#writes.durable = Math.max(this.#writes.durable, write)
    const count = this.#finishing.findLastIndex(({ awaitedWrite }) => awaitedWrite <= write) + 1
    for (const queue of this.#finishing.splice(0, count)) this.#advance(queue)
  }

  /** Ends the order, and makes all blocked records available. */
  dissolve(): void {
    this.#finishing = []
    for (const { offset, deliveryCount } of this.#blocked.setAsideBelow(Infinity))
      this.#ranges.bringBack({ firstOffset: offset, lastOffset: offset }, deliveryCount)
  }

  /** Returns whether the record is blocked. */
  #enqueue(offset: number, key: string | null, status: number): boolean {
    if (key === null) return false
    this.#lastKeyedOffset = offset
    const queue = this.#queues.get(key)
    if (queue === undefined) {
      const created = { key, head: offset, awaitedWrite: 0, first: NO_OFFSET, last: NO_OFFSET, length: 0 }
      this.#queues.set(key, created)
      this.#heads.set(offset, created)
      return false
    }
    this.#blocked.add(offset, status, queue.last)
    if (queue.length++ === 0) queue.first = offset
    queue.last = offset
    this.#writes.wanted = Math.max(this.#writes.wanted, queue.awaitedWrite)
    return true
  }

  #awaitWrite(queue: KeyQueue, isUrgent: boolean): void {
    queue.awaitedWrite = this.#writes.begun + 1
    this.#finishing.push(queue)
    if (isUrgent) this.#writes.wanted = queue.awaitedWrite
  }

  /** Makes the key's next record its head. */
  #advance(queue: KeyQueue): void {
    if (queue.length === 0) return void this.#queues.delete(queue.key)
    const status = this.#blocked.statusOf(queue.first)
    do {
      queue.head = queue.first
      queue.first = this.#blocked.take(queue.head)
      if (--queue.length === 0) queue.last = NO_OFFSET
    } while (status === FINISHED && this.#blocked.statusOf(queue.first) === FINISHED)
    // The write that freed the key may have begun before these records finished.
    if (status === FINISHED) return this.#awaitWrite(queue, true)
    queue.awaitedWrite = 0
    this.#heads.set(queue.head, queue)
    if (status !== STRAY) this.#ranges.bringBack({ firstOffset: queue.head, lastOffset: queue.head }, status)
  }
}
