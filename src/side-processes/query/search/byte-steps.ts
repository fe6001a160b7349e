// Compiles a pattern into a nondeterministic automaton over the bytes of UTF-8.

import type { TextPattern } from './pattern.ts'

interface Step {
  /** The byte that it consumes. Without one, it leads on at once. */
  readonly byte: number | undefined
  readonly next: number[]
}

/** The step at which the pattern has occurred. */
export const LAST_STEP = 0

const SPACES =
  '\t\n\v\f\r \u00a0\u1680\u2000\u2001\u2002\u2003\u2004\u2005\u2006\u2007\u2008\u2009\u200a\u2028\u2029\u202f\u205f\u3000\ufeff'
/** The long s and the Kelvin sign are the only other characters that are a case of an ASCII letter. */
const CASES_OF_ASCII = 'abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ\u017f\u212a'
const HAS_CASES = /\p{Changes_When_Casemapped}/gu
/** Only Unicode's first two planes have such characters. */
const CASED_BLOCKS = { count: 32, length: 0x1000 }

export class ByteSteps {
  readonly first: number
  readonly #steps: Step[] = [{ byte: undefined, next: [] }]
  #casedCharacters: string | undefined

  constructor(pattern: TextPattern) {
    this.first = this.#compile(pattern, LAST_STEP)
  }

  /** Returns the steps, in ascending order, that wait for a byte once these are reached. LAST_STEP counts as one. */
  reachedFrom(steps: Iterable<number>): number[] {
    const reached = new Set(steps)
    for (const step of reached) {
      const { byte, next } = this.#steps[step]!
      if (byte === undefined) for (const following of next) reached.add(following)
    }
    return [...reached].filter((step) => step === LAST_STEP || this.byteOf(step) !== undefined).sort((a, b) => a - b)
  }

  byteOf(step: number): number | undefined {
    return this.#steps[step]!.byte
  }

  /** Returns the steps that follow if each of these consumes its byte. */
  after(steps: readonly number[]): number[] {
    return steps.flatMap((step) => this.#steps[step]!.next)
  }

  /** Returns the pattern's first step. `next` follows its last. */
  #compile(pattern: TextPattern, next: number): number {
    switch (pattern.kind) {
      case 'character':
        return this.#anyOf(this.#casesOf(pattern.character), next)
      case 'space':
        return this.#anyOf(SPACES, next)
      case 'sequence':
        return pattern.parts.reduceRight((after, part) => this.#compile(part, after), next)
      case 'choice':
        return this.#add(
          undefined,
          pattern.parts.map((part) => this.#compile(part, next)),
        )
      case 'repeat': {
        const loop = this.#add(undefined, [next])
        const first = this.#compile(pattern.part, loop)
        this.#steps[loop]!.next.push(first)
        return pattern.isOptional ? loop : first
      }
    }
  }

  #add(byte: number | undefined, next: number[]): number {
    return this.#steps.push({ byte, next }) - 1
  }

  #anyOf(characters: Iterable<string>, next: number): number {
    const spell = (character: string): number =>
      Buffer.from(character).reduceRight((after, byte) => this.#add(byte, [after]), next)
    return this.#add(undefined, Array.from(characters, spell))
  }

  /** Returns the characters that equal this one under Unicode's simple case folding, as in RE2. */
  #casesOf(character: string): string[] {
    const isAscii = character < '\x80'
    if (!isAscii && character.search(HAS_CASES) < 0) return [character]
    const candidates = isAscii ? CASES_OF_ASCII : (this.#casedCharacters ??= casedCharacters())
    return candidates.match(new RegExp(RegExp.escape(character), 'giu')) ?? [character]
  }
}

function casedCharacters(): string {
  const { count, length } = CASED_BLOCKS
  const points = new Uint32Array(length)
  return Array.from({ length: count }, (_, block) => {
    for (let i = 0; i < length; i++) points[i] = block * length + i
    return (Reflect.apply(String.fromCodePoint, String, points) as string).match(HAS_CASES)?.join('') ?? ''
  }).join('')
}
