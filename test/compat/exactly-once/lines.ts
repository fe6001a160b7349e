// The input of the exactly-once tests, and the comparison of their output. The first word of every line is its record's key.

const KEYS = 16
const VOCABULARY = 50
const WORDS_PER_LINE = 3
/** Pads each line so that it reaches the topic sooner, because kcat buffers its input in blocks of 1 KiB. */
const PADDING = '.'.repeat(64)

/** Returns a line of the form `key number padding word word word`. */
export function inputLine(number: number): string {
  const words = Array.from({ length: WORDS_PER_LINE }, (_, i) => {
    return `w${(number * (2 * i + 1) + Math.floor(number / 7)) % VOCABULARY}`
  })
  return [`k${number % KEYS}`, number, PADDING, ...words].join(' ')
}

export function keyOf(line: string): string {
  return line.slice(0, line.indexOf(' '))
}

/** Every update of a word count, as `word count`. */
export function wordCounts(lines: readonly string[]): string[] {
  const counts = new Map<string, number>()
  return lines
    .flatMap((line) => line.split(' ').slice(-WORDS_PER_LINE))
    .map((word) => {
      const count = (counts.get(word) ?? 0) + 1
      counts.set(word, count)
      return `${word} ${count}`
    })
}

/** Describes the first mismatch, or returns undefined if both have the same records in the same order per key. */
export function firstDifference(actual: readonly string[], expected: readonly string[]): string | undefined {
  const [found, wanted] = [Map.groupBy(actual, keyOf), Map.groupBy(expected, keyOf)]
  for (const key of new Set([...wanted.keys(), ...found.keys()])) {
    const [got, want] = [found.get(key) ?? [], wanted.get(key) ?? []]
    for (let i = 0; i < Math.max(got.length, want.length); i++) {
      if (got[i] === want[i]) continue
      const totals = `${actual.length} records in all, expected ${expected.length}`
      return `record ${i} of key ${key} is ${got[i] ?? 'missing'}, expected ${want[i] ?? 'none'} (${totals})`
    }
  }
  return undefined
}
