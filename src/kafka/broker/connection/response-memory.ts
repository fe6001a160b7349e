// Limits the memory of a node's responses, from before their records are read until the OS has taken them (decision
// 0091).
//
//   use of the share   effect
//   any                a response may take an eighth of what is free
//   from 1/2           "pressure": a connection gets one response at a time, a small one unless its client reads promptly
//   from 3/4           only clients that read promptly get records; stalled connections are closed for those that wait
//   from 7/8           only clients that read promptly get descriptions, such as Metadata
//   full               no records and no descriptions
//
// The response that crosses a threshold is admitted, so a batch of any size is delivered.

import { assert } from '#foundation/base/assert.ts'
import type { Clock, Timer, Timers } from '#foundation/env/env.ts'

/** `description` is any response whose size depends on the cluster's state. */
export type ResponseKind = 'records' | 'description'

const PRESSURE_FRACTION = 1 / 2
const ADMISSION_FRACTION: Readonly<Record<ResponseKind, number>> = { records: 3 / 4, description: 7 / 8 }
const FRACTION_OF_FREE = 1 / 8
/**
 * The most that the largest holder counts for, so that one oversized batch on a slow link does not block everyone else.
 */
const OVERSIZED_FRACTION = 1 / 4
const RESPONSE_BYTES_MIN = 64 * 1024

const CHECK_MS = 250
/**
 * For how many checks a connection may send nothing. Counting checks instead of time keeps a pause of this process from
 * counting. The OS reports progress in steps of up to a megabyte, so a slow reader or a large response needs the long
 * limit.
 */
const STALLED_CHECKS_MAX = { short: 2_000 / CHECK_MS, long: 30_000 / CHECK_MS }
/** A client that takes longer to read its responses is not prompt. */
const PROMPT_MS_MAX = 1_000

/**
 * Waiters are served in this order. A client has shown that it reads once it sends a request after its previous
 * response.
 */
const READER_CLASSES = ['prompt', 'slow', 'unproven'] as const
type ReaderClass = (typeof READER_CLASSES)[number]

export interface ResponseSink {
  /** The total bytes that the OS has taken. */
  takenBytes(): number
  /** Closes the connection at once, which releases what its account holds. */
  onStalled(): void
}

export class ResponseMemory {
  readonly bytesMax: number
  readonly #timers: Timers
  #bytes = 0
  /** The accounts that hold completed responses, and those of them that are oversized. */
  readonly #holders = new Set<ResponseAccount>()
  readonly #oversized = new Set<ResponseAccount>()
  readonly #waiting = new Map<() => void, { readonly account: ResponseAccount; readonly kind: ResponseKind }>()
  /** True if a response was denied memory since the last check. */
  #wasDenied = false
  #checkTimer: Timer | undefined
  #wakeTimer: Timer | undefined
  #isClosed = false

  constructor(timers: Timers, bytesMax: number) {
    this.#timers = timers
    this.bytesMax = bytesMax
  }

  /** Reserved for responses, or held by them. */
  get bytes(): number {
    return this.#bytes
  }

  get isUnderPressure(): boolean {
    return this.#countedBytes >= this.bytesMax * PRESSURE_FRACTION
  }

  /** The size to which a response may grow, including the `reservedBytes` that it has already. 0 if it must wait. */
  allowance(account: ResponseAccount, kind: ResponseKind, reservedBytes = 0): number {
    const usedBytes = this.#countedBytes - reservedBytes
    const fairBytes = Math.max(RESPONSE_BYTES_MIN, Math.floor((this.bytesMax - usedBytes) * FRACTION_OF_FREE))
    if (usedBytes < this.bytesMax * PRESSURE_FRACTION) return fairBytes
    if (account.bytes > reservedBytes) return 0
    const isPrompt = account.readerClass === 'prompt'
    if (usedBytes < this.bytesMax * (isPrompt ? 1 : ADMISSION_FRACTION[kind])) {
      return isPrompt ? fairBytes : RESPONSE_BYTES_MIN
    }
    this.#wasDenied = true
    return 0
  }

  /** Calls `resume` once, in a later turn, when the account has an allowance. */
  whenAvailable(account: ResponseAccount, kind: ResponseKind, resume: () => void): void {
    this.#waiting.set(resume, { account, kind })
    // Memory may have been released since the caller was denied.
    this.#wakeSoon()
  }

  forget(resume: () => void): void {
    this.#waiting.delete(resume)
  }

  onChanged(bytes: number): void {
    this.#bytes += bytes
    assert(this.#bytes >= 0, 'response memory was released twice')
    if (bytes > 0) this.#scheduleCheck()
    else if (this.#waiting.size > 0) this.#wakeSoon()
  }

  onHeldChanged(account: ResponseAccount): void {
    if (account.heldBytes > 0) this.#holders.add(account)
    else this.#holders.delete(account)
    if (account.heldBytes > this.bytesMax * OVERSIZED_FRACTION) this.#oversized.add(account)
    else this.#oversized.delete(account)
  }

  close(): void {
    this.#isClosed = true
    this.#checkTimer?.cancel()
    this.#wakeTimer?.cancel()
  }

  get #countedBytes(): number {
    if (this.#oversized.size === 0) return this.#bytes
    const largestBytes = Math.max(...Array.from(this.#oversized, ({ heldBytes }) => heldBytes))
    return this.#bytes - largestBytes + this.bytesMax * OVERSIZED_FRACTION
  }

  #wakeSoon(): void {
    if (!this.#isClosed) this.#wakeTimer ??= this.#timers.soon(this.#wake)
  }

  readonly #wake = (): void => {
    this.#wakeTimer = undefined
    const byClass = Map.groupBy(this.#waiting, ([, { account }]) => account.readerClass)
    for (const readerClass of READER_CLASSES) {
      for (const [resume, { account, kind }] of byClass.get(readerClass) ?? []) {
        if (this.allowance(account, kind) > 0 && this.#waiting.delete(resume)) resume()
      }
    }
  }

  #scheduleCheck(): void {
    if (this.#checkTimer !== undefined || this.#isClosed || !this.isUnderPressure) return
    this.#checkTimer = this.#timers.after(CHECK_MS, this.#check)
  }

  /** Closes stalled connections, the longest stalled first, but only if their memory is needed. */
  readonly #check = (): void => {
    this.#checkTimer = undefined
    const stalled = [...this.#holders].filter((account) => account.checkIsStalled())
    const isNeeded = this.#wasDenied || this.#countedBytes >= this.bytesMax
    this.#wasDenied = false
    for (const account of isNeeded ? stalled.toSorted((a, b) => b.stalledChecks - a.stalledChecks) : []) {
      if (!this.isUnderPressure) break
      account.sink.onStalled()
    }
    // Waiters that are still denied set `#wasDenied` again.
    if (this.#waiting.size > 0) this.#wakeSoon()
    this.#scheduleCheck()
  }
}

/** One connection's use of the response memory, and how its client reads. */
export class ResponseAccount {
  readonly memory: ResponseMemory
  readonly sink: ResponseSink
  readonly #clock: Clock
  #reservedBytes = 0
  #heldBytes = 0
  #heldSinceMs = 0
  #wasHeldUnderPressure = false
  #wasLastReadSlow = false
  #lastWrittenMs: number | undefined
  #lastRequestMs = -Infinity
  /** Undefined until the first check of the current backlog. */
  #checkedTakenBytes: number | undefined
  #stalledChecks = 0
  /** True once the client was seen to read a part of a backlog. */
  #hasProgressed = false

  constructor(memory: ResponseMemory, clock: Clock, sink: ResponseSink) {
    this.memory = memory
    this.#clock = clock
    this.sink = sink
  }

  get bytes(): number {
    return this.#reservedBytes + this.#heldBytes
  }

  /** The completed responses that the OS has not taken yet. */
  get heldBytes(): number {
    return this.#heldBytes
  }

  get stalledChecks(): number {
    return this.#stalledChecks
  }

  get readerClass(): ReaderClass {
    if (this.#lastWrittenMs === undefined || this.#lastRequestMs <= this.#lastWrittenMs) return 'unproven'
    return this.#wasLastReadSlow ? 'slow' : 'prompt'
  }

  onRequest(arrivedMs: number): void {
    this.#lastRequestMs = arrivedMs
  }

  onWritten(nowMs: number): void {
    this.#lastWrittenMs = nowMs
  }

  addReserved(bytes: number): void {
    this.#reservedBytes += bytes
    this.memory.onChanged(bytes)
  }

  setHeld(bytes: number): void {
    const before = this.#heldBytes
    if (bytes === before) return
    if (before === 0) {
      this.#heldSinceMs = this.#clock.monotonicMs()
      this.#wasHeldUnderPressure = this.memory.isUnderPressure
      this.#checkedTakenBytes = undefined
    } else if (bytes === 0) {
      this.#wasLastReadSlow = this.#clock.monotonicMs() - this.#heldSinceMs > PROMPT_MS_MAX
    }
    this.#heldBytes = bytes
    this.memory.onHeldChanged(this)
    this.memory.onChanged(bytes - before)
  }

  /** Samples the connection's progress. Returns true if it has made none for too long. */
  checkIsStalled(): boolean {
    const takenBytes = this.sink.takenBytes()
    const before = this.#checkedTakenBytes
    this.#checkedTakenBytes = takenBytes
    this.#stalledChecks = takenBytes === before ? this.#stalledChecks + 1 : 0
    if (before !== undefined && takenBytes !== before) this.#hasProgressed = true
    const limit = this.#hasProgressed || !this.#wasHeldUnderPressure ? 'long' : 'short'
    return this.#stalledChecks >= STALLED_CHECKS_MAX[limit]
  }
}

/**
 * The memory for the records of one response while they are read. Set it to 0 when the response is complete or
 * abandoned.
 */
export class ResponseReservation {
  readonly #account: ResponseAccount
  #bytes = 0

  constructor(account: ResponseAccount) {
    this.#account = account
  }

  /** The size to which the response may grow now, or 0 if it must take no records. */
  get allowance(): number {
    return this.#account.memory.allowance(this.#account, 'records', this.#bytes)
  }

  get isForPromptReader(): boolean {
    return this.#account.readerClass === 'prompt'
  }

  /** `unknownBytesMax` bounds a batch that is being read and may exceed the allowance. */
  set(bytes: number, unknownBytesMax = 0): void {
    const { bytesMax } = this.#account.memory
    const reserved = Math.max(bytes, Math.min(unknownBytesMax, Math.floor(bytesMax * OVERSIZED_FRACTION)))
    if (reserved === this.#bytes) return
    const change = reserved - this.#bytes
    this.#bytes = reserved
    this.#account.addReserved(change)
  }

  /** Calls `resume` once there is an allowance. Returns a function that cancels that. */
  whenAvailable(resume: () => void): () => void {
    const { memory } = this.#account
    memory.whenAvailable(this.#account, 'records', resume)
    return () => memory.forget(resume)
  }
}
