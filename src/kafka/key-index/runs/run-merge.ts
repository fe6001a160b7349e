// Merges sorted streams of entries into the sections of one run. Of a key's entries, only the newest stream's counts.

import { compareDigests, entryOffsetAt, INDEX_ENTRY_WORDS, isTombstoneEntryAt } from '../entry.ts'
import type { RunBuilder } from './run-builder.ts'

/** Yields entries in order. An empty chunk ends it. */
export type SortedEntries = AsyncIterator<Int32Array, undefined> | Iterator<Int32Array, undefined>

/** Which entries a merge leaves out, because the log has removed their records. */
export interface RemovedOffsets {
  readonly recordsBelow: number
  /** 0 unless no older run remains, because a tombstone's entry hides the older entries of its key. */
  readonly tombstonesBelow: number
}

interface Input {
  readonly chunks: SortedEntries
  words: Int32Array
  at: number
}

/** So many entries take about a millisecond. */
const STEP_ENTRIES = 16_384

/** Yields the bytes of each section. A step that completes none yields no bytes, so that the caller can pause. */
export async function* mergeIntoSections(
  oldestFirst: readonly SortedEntries[],
  removed: RemovedOffsets,
  builder: RunBuilder,
): AsyncGenerator<Uint8Array> {
  let inputs: Input[] = oldestFirst.map((chunks) => ({ chunks, words: new Int32Array(0), at: 0 }))
  for (let steps = 0; ;) {
    for (const input of inputs) {
      if (input.at < input.words.length) continue
      input.words = (await input.chunks.next()).value ?? new Int32Array(0)
      input.at = 0
    }
    inputs = inputs.filter(({ words }) => words.length > 0)
    if (inputs.length === 0) return yield builder.takeSection()
    steps += mergeChunks(inputs, removed, builder)
    if (!builder.isFull && steps < STEP_ENTRIES) continue
    steps = 0
    yield builder.isFull ? builder.takeSection() : new Uint8Array(0)
  }
}

/** Merges until a chunk is used up or the section is full. Returns the number of keys that it has passed. */
function mergeChunks(inputs: readonly Input[], removed: RemovedOffsets, builder: RunBuilder): number {
  let keys = 0
  for (let isUsedUp = false; !isUsedUp && !builder.isFull; keys++) {
    let lowest = inputs[0]!
    let isRepeated = false
    for (let i = 1; i < inputs.length; i++) {
      const input = inputs[i]!
      const order = compareDigests(input.words, input.at, lowest.words, lowest.at)
      if (order > 0) continue
      lowest = input
      isRepeated = order === 0
    }
    const { words, at } = lowest
    const offset = entryOffsetAt(words, at)
    const isRemoved =
      offset < removed.recordsBelow || (offset < removed.tombstonesBelow && isTombstoneEntryAt(words, at))
    if (!isRemoved) builder.add(words, at)
    for (let i = 0; isRepeated && inputs[i] !== lowest; i++) {
      const older = inputs[i]!
      if (compareDigests(older.words, older.at, words, at) !== 0) continue
      older.at += INDEX_ENTRY_WORDS
      isUsedUp ||= older.at === older.words.length
    }
    lowest.at += INDEX_ENTRY_WORDS
    isUsedUp ||= lowest.at === words.length
  }
  return keys
}
