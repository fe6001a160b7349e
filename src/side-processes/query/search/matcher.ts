// Finds a pattern in UTF-8 text, with one table look-up for each byte. The table is a deterministic automaton, whose
// states are built when the text first leads to them.
//
// JavaScript's own expressions would backtrack: a pattern has several spellings for most parts, so a near miss could
// take exponential time. re2js does not, but is 20 times slower than this table.

import type { TextPattern } from './pattern.ts'

/** A state of the nondeterministic automaton. Without `character`, it leads on without consuming one. */
interface Step {
  readonly character: RegExp | undefined
  readonly next: number[]
}

interface State {
  /** The steps that wait for a character, in ascending order. */
  readonly steps: readonly number[]
  /** The bytes of an incomplete character. */
  readonly pending: readonly number[]
}

const LAST_STEP = 0
const ROW_LENGTH = 256
/** The table is emptied when it has this many states, or its states have this many steps in all. */
const STATES_MAX = 4096
const STEPS_MAX = 1_000_000
const SPACE = /\s/u

/** A state is the position of its row in the table. An entry that was not needed yet is 0. */
export const MATCH_START = ROW_LENGTH
export const MATCH_FOUND = -1

export class TextMatcher {
  readonly #steps: Step[] = [{ character: undefined, next: [] }]
  readonly #firstStep: number
  readonly #expressions = new Map<string, RegExp>()
  readonly #table = new Int32Array((STATES_MAX + 1) * ROW_LENGTH)
  readonly #statesByKey = new Map<string, number>()
  #states: State[] = []
  #stepCount = 0

  /** The pattern must not match the empty text. */
  constructor(pattern: TextPattern) {
    this.#firstStep = this.#compile(pattern, LAST_STEP)
    this.#clear()
  }

  /**
   * Reads valid UTF-8, and returns the next state, which is MATCH_FOUND once the pattern has occurred. A text begins
   * with MATCH_START, and may be read in parts. Only the last state that was returned is valid.
   */
  read(state: number, bytes: Uint8Array, at: number, end: number): number {
    const table = this.#table
    while (at < end && state !== MATCH_FOUND) {
      // Most bytes begin no match. These look-ups do not wait for each other.
      if (state === MATCH_START) {
        while (at + 4 < end) {
          const two = (table[MATCH_START + bytes[at]!]! ^ state) | (table[MATCH_START + bytes[at + 1]!]! ^ state)
          const more = (table[MATCH_START + bytes[at + 2]!]! ^ state) | (table[MATCH_START + bytes[at + 3]!]! ^ state)
          if ((two | more) !== 0) break
          at += 4
        }
      }
      for (const stop = Math.min(end, at + 4); at < stop && state !== MATCH_FOUND; at++) {
        const next = table[state + bytes[at]!]!
        state = next === 0 ? this.#learn(state, bytes[at]!) : next
      }
    }
    return state
  }

  /** Returns the pattern's first step. `next` follows its last. */
  #compile(pattern: TextPattern, next: number): number {
    const add = (character: RegExp | undefined, after: number[]): number =>
      this.#steps.push({ character, next: after }) - 1
    switch (pattern.kind) {
      case 'character':
        return add(this.#expressions.getOrInsertComputed(pattern.character, inAnyCase), [next])
      case 'space':
        return add(SPACE, [next])
      case 'sequence':
        return pattern.parts.reduceRight((after, part) => this.#compile(part, after), next)
      case 'choice':
        return add(
          undefined,
          pattern.parts.map((part) => this.#compile(part, next)),
        )
      case 'repeat': {
        const loop = add(undefined, [next])
        const first = this.#compile(pattern.part, loop)
        this.#steps[loop]!.next.push(first)
        return pattern.isOptional ? loop : first
      }
    }
  }

  #learn(state: number, byte: number): number {
    const { steps, pending } = this.#states[state / ROW_LENGTH - 1]!
    if (this.#states.length >= STATES_MAX || this.#stepCount >= STEPS_MAX) {
      this.#clear()
      state = this.#stateOf({ steps, pending })
    }
    const bytes = [...pending, byte]
    // The leading ones of a first byte count the bytes of its character.
    const isComplete = bytes.length >= Math.clz32(~bytes[0]! << 24)
    if (!isComplete) return (this.#table[state + byte] = this.#stateOf({ steps, pending: bytes }))
    const character = Buffer.from(bytes).toString()
    const taken = steps.map((step) => this.#steps[step]!).filter((step) => step.character!.test(character))
    return (this.#table[state + byte] = this.#stateAt(taken.flatMap(({ next }) => next)))
  }

  /** A match may begin at any character, so the first step is part of every state. */
  #stateAt(steps: readonly number[]): number {
    const reached = new Set([this.#firstStep, ...steps])
    for (const step of reached) {
      const { character, next } = this.#steps[step]!
      if (character === undefined) for (const following of next) reached.add(following)
    }
    if (reached.has(LAST_STEP)) return MATCH_FOUND
    const waiting = [...reached].filter((step) => this.#steps[step]!.character !== undefined)
    return this.#stateOf({ steps: waiting.toSorted((a, b) => a - b), pending: [] })
  }

  #stateOf(state: State): number {
    return this.#statesByKey.getOrInsertComputed(`${state.steps.join()} ${state.pending.join()}`, () => {
      this.#stepCount += state.steps.length
      return this.#states.push(state) * ROW_LENGTH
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

const inAnyCase = (character: string): RegExp => new RegExp(`\\u{${character.codePointAt(0)!.toString(16)}}`, 'iu')
