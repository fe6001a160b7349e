// Finds a pattern in UTF-8 text, in linear time. It probes every few bytes for a *gram*: up to three bytes that can occur
// near the start of a match. Only around those does it run a deterministic automaton, whose states are built when the
// text first leads to them.
//
// JavaScript's own expressions would backtrack: a pattern has several spellings for most parts, so a near miss could
// take exponential time. re2js does not, but is many times slower.

import { ByteSteps, LAST_STEP } from './byte-steps.ts'
import type { TextPattern } from './pattern.ts'

const ROW_LENGTH = 256
/** The table is emptied when it has this many states, or its states have this many steps in all. */
const STATES_MAX = 1024
const STEPS_MAX = 1_000_000
const GRAM_BYTES_MAX = 3
const STRIDE_MAX = 16
const GRAM_HASH_BITS = 15

/** A state is the position of its row in the table. An entry that was not needed yet is 0. */
export const MATCH_START = ROW_LENGTH
export const MATCH_FOUND = -1

const hashOf = (gram: number): number => Math.imul(gram, 0x2545f491) >>> (32 - GRAM_HASH_BITS)

export class TextMatcher {
  readonly #steps: ByteSteps
  readonly #table = new Int32Array((STATES_MAX + 1) * ROW_LENGTH)
  readonly #statesByKey = new Map<string, number>()
  /** The steps of each state. */
  #states: (readonly number[])[] = []
  #stepCount = 0
  /** 1 at the hash of each gram that can begin in the first `#stride` bytes of a match. */
  readonly #grams = new Uint8Array(2 ** GRAM_HASH_BITS)
  readonly #gramMask: number
  readonly #stride: number

  /** The pattern must not match the empty text. */
  constructor(pattern: TextPattern) {
    const steps = (this.#steps = new ByteSteps(pattern))
    // The steps that wait for each of a match's first bytes, as far as the shortest match reaches.
    const levels: number[][] = []
    let level = steps.reachedFrom([steps.first])
    while (level[0] !== LAST_STEP && levels.length < STRIDE_MAX + GRAM_BYTES_MAX - 1) {
      levels.push(level)
      level = steps.reachedFrom(steps.after(level))
    }
    const gramBytes = Math.min(GRAM_BYTES_MAX, levels.length)
    this.#gramMask = 2 ** (8 * gramBytes) - 1
    this.#stride = levels.length - gramBytes + 1
    this.#addGrams([...new Set(levels.slice(0, this.#stride).flat())], 0, 0, gramBytes)
    this.#clear()
  }

  /**
   * Reads a text, and returns the next state, which is MATCH_FOUND once the pattern has occurred. A text begins with
   * MATCH_START, and may be read in parts. Only the last state that was returned is valid.
   */
  read(state: number, words: DataView, at: number, end: number): number {
    const table = this.#table
    const grams = this.#grams
    const mask = this.#gramMask
    const stride = this.#stride
    while (at < end && state !== MATCH_FOUND) {
      let probe = at
      if (state === MATCH_START) {
        // A probe rules out the matches that begin in the `stride` bytes which end with it.
        probe += stride - 1
        while (probe + 4 <= end && grams[hashOf(words.getInt32(probe, true) & mask)] === 0) probe += stride
        at = probe - stride + 1
      }
      for (; at < end && state !== MATCH_FOUND && (at <= probe || state !== MATCH_START); at++) {
        const byte = words.getUint8(at)
        const next = table[state + byte]!
        state = next === 0 ? this.#learn(state, byte) : next
      }
    }
    return state
  }

  /** `gram` has the `length` bytes that have led to the steps. */
  #addGrams(waiting: readonly number[], gram: number, length: number, gramBytes: number): void {
    const steps = this.#steps
    for (const [byte, taken] of Map.groupBy(waiting, (step) => steps.byteOf(step)!)) {
      const longer = gram | (byte << (8 * length))
      if (length + 1 === gramBytes) this.#grams[hashOf(longer)] = 1
      else
        this.#addGrams(
          steps.reachedFrom(steps.after(taken)).filter((step) => step !== LAST_STEP),
          longer,
          length + 1,
          gramBytes,
        )
    }
  }

  #learn(state: number, byte: number): number {
    const waiting = this.#states[state / ROW_LENGTH - 1]!
    const isFull = this.#states.length >= STATES_MAX || this.#stepCount >= STEPS_MAX
    if (isFull) this.#clear()
    const next = this.#stateAt(this.#steps.after(waiting.filter((step) => this.#steps.byteOf(step) === byte)))
    if (!isFull) this.#table[state + byte] = next
    return next
  }

  /** A match may begin at any byte, so the first step is part of every state. */
  #stateAt(steps: readonly number[]): number {
    const waiting = this.#steps.reachedFrom([this.#steps.first, ...steps])
    if (waiting[0] === LAST_STEP) return MATCH_FOUND
    return this.#statesByKey.getOrInsertComputed(waiting.join(), () => {
      this.#stepCount += waiting.length
      return this.#states.push(waiting) * ROW_LENGTH
    })
  }

  #clear(): void {
    this.#table.fill(0, 0, (this.#states.length + 1) * ROW_LENGTH)
    this.#statesByKey.clear()
    this.#states = []
    this.#stepCount = 0
    this.#stateAt([])
  }
}
