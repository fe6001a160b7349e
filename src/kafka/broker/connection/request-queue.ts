// A connection's requests from their first byte until they start, and their share of the node's memory budgets. A large
// frame is charged in full while it arrives; a small one is charged when it starts.
//
// Authenticated clients share the `main` budget, and the others the `unauthenticated` one. The `small` budget admits
// small requests while their usual budget is exhausted, so that heartbeats do not wait for producers.

import { PRODUCE_KEY } from '#foundation/protocol/api-keys.ts'
import { FrameSplitter } from '#foundation/protocol/frames.ts'
import { API_KEY_AND_VERSION_BYTES } from '#foundation/protocol/headers.ts'
import type { ClientSession } from './client-session.ts'
import type { ClientConnectionOptions } from './connection-options.ts'
import type { FramePool } from './frame-pool.ts'
import type { RequestBudget, RequestBudgets } from './request-budget.ts'

/**
 * A frame is large once this much of it has arrived. Until then the frame splitter allocates only for what has arrived.
 */
const LARGE_BYTES_MIN = 32 * 1024
/** The memory of a queued frame's view. */
const FRAME_OVERHEAD_BYTES = 100

interface Reservation {
  readonly budget: RequestBudget
  readonly bytes: number
  /** Undefined until the frame has fully arrived. */
  frame: Uint8Array | undefined
}

export class RequestQueue {
  readonly #budgets: RequestBudgets
  readonly #session: ClientSession
  readonly #splitter: FrameSplitter
  readonly #pool: FramePool
  /** The pool's memory behind each frame that is arriving, queued or starting. Created on first use. */
  #borrowed: Map<Uint8Array, Uint8Array> | undefined
  /** The frame between `dequeue` and `release`, which a handler may be reading. */
  #starting: Uint8Array | undefined
  /** Complete frames; those before `#head` have started. */
  #frames: (Uint8Array | undefined)[] = []
  #head = 0
  /** The memory of the frames from `#head` on. */
  #queuedBytes = 0
  #arrivedMs = 0
  /** The frames that arrived later than the one before them, oldest first. */
  #laterArrivals: { readonly frame: Uint8Array; readonly atMs: number }[] = []
  #reservation: Reservation | undefined
  /** True once this client has sent a valid large request. Later ones are not examined before they are complete. */
  #isTrusted = false

  constructor({ memory: { budgets, framePool }, limits }: ClientConnectionOptions, session: ClientSession) {
    this.#budgets = budgets
    this.#session = session
    this.#pool = framePool
    this.#splitter = new FrameSplitter({ frameBytesMax: limits.requestBytesMax, bufferFor: this.#borrow })
  }

  get next(): Uint8Array | undefined {
    return this.#head < this.#frames.length ? this.#frames[this.#head] : undefined
  }

  get queued(): Uint8Array[] {
    return this.#frames.filter((frame) => frame !== undefined)
  }

  /** When the oldest queued frame was complete, by the monotonic clock. */
  get arrivedMs(): number {
    return this.#arrivedMs
  }

  /** The memory of the input that no request budget covers yet. */
  get unbudgetedBytes(): number {
    const reservation = this.#reservation
    if (reservation === undefined) return this.#queuedBytes + this.#arrivingBytes
    return reservation.frame === undefined
      ? this.#queuedBytes
      : this.#queuedBytes - reservation.bytes + this.#arrivingBytes
  }

  /** A buffer grows by doubling. The rest of a larger one is limited by the frame pool, or was never touched. */
  get #arrivingBytes(): number {
    return Math.min(this.#splitter.allocatedBytes, 2 * this.#splitter.bufferedBytes)
  }

  get hasReservation(): boolean {
    return this.#reservation !== undefined
  }

  get isReceivingLargeFrame(): boolean {
    return this.#reservation !== undefined && this.#reservation.frame === undefined
  }

  /**
   * Returns the frame's buffer for the socket to read into directly. Lent buffers cannot be freed promptly, so a client
   * gets one only after it has sent a valid large request.
   */
  lendBuffer(bytesMin: number): Uint8Array | undefined {
    return this.#isTrusted ? this.#splitter.lendFrameBuffer(bytesMin) : undefined
  }

  /** Throws ProtocolError as soon as a frame is known to be invalid. */
  push(chunk: Uint8Array, nowMs: number, isBorrowed: boolean): void {
    const frames = this.#splitter.push(chunk, isBorrowed)
    this.#examineArriving()
    if (this.#reservation !== undefined) this.#reservation.frame ??= frames[0]
    for (const frame of frames) this.#queuedBytes += queuedBytesOf(frame)
    const isEmpty = this.next === undefined
    if (isEmpty) this.#arrivedMs = nowMs
    else if (frames[0] !== undefined) this.#laterArrivals.push({ frame: frames[0], atMs: nowMs })
    this.#frames = isEmpty ? frames : this.queued.concat(frames)
    this.#head = 0
  }

  /**
   * Removes the next frame and charges it to a budget, which the caller must refund. Undefined: no budget admits it
   * now.
   */
  dequeue(frame: Uint8Array): RequestBudget | undefined {
    const budget = this.#charge(frame)
    if (budget === undefined) return undefined
    this.#frames[this.#head++] = undefined
    this.#queuedBytes -= queuedBytesOf(frame)
    this.#starting = frame
    return budget
  }

  /** Call once the request of a dequeued frame has started. The frame's memory may then be reused. */
  release(frame: Uint8Array): void {
    this.#starting = undefined
    const later = this.#laterArrivals
    if (later.length > 0 && later[0]!.frame === this.next) this.#arrivedMs = later.shift()!.atMs
    const memory = this.#borrowed?.get(frame)
    if (memory === undefined) return
    this.#borrowed?.delete(frame)
    this.#pool.recycle(memory)
  }

  /** Reserves budget for a large frame that is arriving, if any. Returns false if the budget does not admit it now. */
  reserveArriving(): boolean {
    const { bufferedBytes, announcedBytes: bytes } = this.#splitter
    if (this.#reservation !== undefined || bufferedBytes < LARGE_BYTES_MIN) return true
    const budget = this.#budget
    if (!budget.admits(bytes, this.#isTrusted)) return false
    this.#reservation = { budget, bytes, frame: undefined }
    budget.take(bytes)
    if (!this.#isTrusted) budget.countUntrusted(bytes, 1)
    return true
  }

  /** If the queue is blocked by a memory budget, calls `resume` once that budget may have space. */
  awaitBudget(resume: () => void): void {
    const { small } = this.#budgets
    const { next } = this
    if (!this.#budget.admits(this.#splitter.announcedBytes, this.#isTrusted)) this.#budget.whenAvailable(resume)
    if (small.exhausted && next !== undefined && isSmall(next)) small.whenAvailable(resume)
  }

  /** After the socket has closed, drops the incomplete frame and all queued frames except `frames`. */
  retain(frames: Uint8Array[]): void {
    this.#frames = frames
    this.#laterArrivals = []
    this.#queuedBytes = frames.reduce((sum, frame) => sum + queuedBytesOf(frame), 0)
    this.#head = 0
    this.#returnBorrowedExcept(new Set([...frames, this.#starting]))
    this.#splitter.discard()
    const reservation = this.#reservation
    if (reservation === undefined || frames.some((frame) => frame === reservation.frame)) return
    this.#endReservation(reservation)
    reservation.budget.refund(reservation.bytes)
  }

  /**
   * Recycles what it can, or a client could make the node allocate a large buffer with a few bytes and a disconnect,
   * again and again.
   */
  #returnBorrowedExcept(kept: ReadonlySet<Uint8Array | undefined>): void {
    for (const [frame, memory] of this.#borrowed ?? []) {
      if (kept.has(frame)) continue
      this.#borrowed?.delete(frame)
      if (frame === this.#splitter.lentBuffer) this.#pool.abandon(memory)
      else this.#pool.recycle(memory)
    }
  }

  readonly #borrow = (apiKey: number, size: number): Uint8Array | undefined => {
    const memory = this.#session.isAuthenticated ? this.#pool.take(apiKey, size) : undefined
    if (memory === undefined) return undefined
    const frame = memory.subarray(0, size)
    this.#borrowed ??= new Map()
    this.#borrowed.set(frame, memory)
    return frame
  }

  get #budget(): RequestBudget {
    return this.#session.isAuthenticated ? this.#budgets.main : this.#budgets.unauthenticated
  }

  #charge(frame: Uint8Array): RequestBudget | undefined {
    const reservation = this.#reservation
    if (reservation?.frame === frame) {
      this.#endReservation(reservation)
      // The client can be trusted before this request is validated, because an invalid request closes the connection
      // anyway.
      this.#isTrusted = true
      return reservation.budget
    }
    const usual = this.#budget
    const budget = usual.exhausted && isSmall(frame) ? this.#budgets.small : usual
    if (budget.exhausted) return undefined
    budget.take(frame.length)
    return budget
  }

  #endReservation({ budget, bytes }: Reservation): void {
    this.#reservation = undefined
    if (!this.#isTrusted) budget.countUntrusted(bytes, -1)
  }

  #examineArriving(): void {
    const head = this.#splitter.receivedPrefix(API_KEY_AND_VERSION_BYTES)
    if (head === undefined) return
    const { announcedBytes } = this.#splitter
    const { dispatcher } = this.#session
    dispatcher.admit(head, announcedBytes)
    const isAboutToReserve = this.#reservation === undefined && head.length >= LARGE_BYTES_MIN
    if (isAboutToReserve && !this.#isTrusted) dispatcher.examine(head, announcedBytes)
  }
}

const queuedBytesOf = (frame: Uint8Array): number => frame.length + FRAME_OVERHEAD_BYTES

export const apiKeyOf = (frame: Uint8Array): number => ((frame[0] ?? 0) << 8) | (frame[1] ?? 0)

export const isProduce = (frame: Uint8Array): boolean => apiKeyOf(frame) === PRODUCE_KEY

/** True for requests such as heartbeats, fetches and offset commits. */
export function isSmall(frame: Uint8Array): boolean {
  return frame.length < LARGE_BYTES_MIN && !isProduce(frame)
}
