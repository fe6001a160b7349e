// Reads the chunks of one base in order. Each chunk names its predecessor, so the output of two concurrent writers never mixes: the
// longest chain wins, and each chain is self-contained.

import { type ObjectStore, ObjectStoreError } from '../objects/object-store.ts'
import { type ChunkIndex, chunkIndex, type BackupPage, backupPage } from './chunk-index.ts'
import { type ListedWord, listWords } from './lists.ts'
import { chunkFolder, pageFolder, parseWord } from './names.ts'
import { damaged, decodePart, indexIn, readIndex } from './object-end.ts'

const READ_AT_ONCE = 16

export interface KnownChunk {
  /** The last path component of the chunk's object name. */
  readonly word: string
  readonly bytes: number
  readonly index: ChunkIndex
}

export interface ReadPage extends Omit<BackupPage, 'chunks'> {
  /** Never empty. */
  readonly chunks: readonly KnownChunk[]
}

/** The newest part of a chain: the last page, and the chunks that are not in a page yet. */
export interface ChainTail {
  /** The base's folder, with a trailing slash. */
  readonly folder: string
  readonly page: ReadPage | undefined
  readonly chunks: readonly KnownChunk[]
  /** The newest chunk of the chain. */
  readonly head: KnownChunk
}

/** The copy cannot be opened as of this chunk's time or later. */
export class MissingChunk extends ObjectStoreError {
  /** When the chunk was written, or undefined if its name cannot be parsed. */
  readonly writtenMs: number | undefined

  constructor(folder: string, word: string) {
    super(
      'corrupt',
      `${chunkFolder(folder)}${word} is missing, and the later objects of this backup copy depend on it: ` +
        'make a new copy with "chronik backup --new-base"',
    )
    this.writtenMs = parseWord(word)?.timeMs
  }
}

type Reading = Pick<ObjectStore, 'get' | 'list'>

/**
 * Opens the chain as of `atMs`. Returns undefined if it was empty then. Throws ObjectStoreError, with code `corrupt` if a chunk is
 * missing.
 */
export async function openTail(store: Reading, folder: string, atMs = Infinity): Promise<ChainTail | undefined> {
  const pages = await wordsUpTo(store, pageFolder(folder), 0, atMs)
  // After concurrent writers, the last page may belong to the losing chain.
  for (const last of [...pages.toReversed(), undefined]) {
    const from = last === undefined ? 0 : last.number + 1
    const listed = await wordsUpTo(store, chunkFolder(folder), from, atMs)
    const read = await readChunks(store, folder, listed)
    const missing = missingFrom(read, from)
    if (missing !== undefined) {
      throw new MissingChunk(folder, missing)
    }
    const chunks = chainAfter(last?.word ?? null, read)
    if (listed.length > 0 && chunks.length === 0) continue
    const known = last === undefined ? undefined : await readPage(store, folder, last.word)
    const head = chunks.at(-1) ?? known?.chunks.at(-1)
    return head === undefined ? undefined : { folder, page: known, chunks, head }
  }
  return undefined
}

/** Yields every chunk of the chain, from the first to the head. */
export async function* allChunks(store: Reading, tail: ChainTail): AsyncGenerator<KnownChunk> {
  for (const word of tail.page?.earlier ?? []) {
    yield* (await readPage(store, tail.folder, word)).chunks
  }
  yield* tail.page?.chunks ?? []
  yield* tail.chunks
}

async function wordsUpTo(store: Reading, folder: string, from: number, atMs: number): Promise<readonly ListedWord[]> {
  const words = await listWords(store, folder, from)
  return words.filter(({ timeMs }) => timeMs <= atMs)
}

async function readPage(store: Reading, folder: string, word: string): Promise<ReadPage> {
  const name = `${pageFolder(folder)}${word}`
  const { chunks, ...rest } = decodePart(backupPage, indexIn(await store.get(name), name), name)
  if (chunks.length === 0) throw damaged(name)
  const known = chunks.map(({ index, ...chunk }) => ({ ...chunk, index: decodePart(chunkIndex, index, name) }))
  return { ...rest, chunks: known }
}

async function readChunks(store: Reading, folder: string, listed: readonly ListedWord[]): Promise<KnownChunk[]> {
  const chunks: KnownChunk[] = []
  for (let i = 0; i < listed.length; i += READ_AT_ONCE) {
    const some = listed.slice(i, i + READ_AT_ONCE).map(async ({ word, bytes }) => {
      const name = `${chunkFolder(folder)}${word}`
      const index = decodePart(chunkIndex, await readIndex(store, { name, bytes }), name)
      return { word, bytes, index }
    })
    chunks.push(...(await Promise.all(some)))
  }
  return chunks
}

/** Returns a predecessor that a chunk names but that is not in `chunks`. Chunks numbered below `from` are in pages. */
function missingFrom(chunks: readonly KnownChunk[], from: number): string | undefined {
  const there = new Set(chunks.map(({ word }) => word))
  for (const { index } of chunks) {
    const { previous } = index
    if (previous === null || there.has(previous)) continue
    if ((parseWord(previous)?.number ?? 0) >= from) return previous
  }
  return undefined
}

/** Returns the longest chain that follows `before`. `chunks` must be sorted by name. */
function chainAfter(before: string | null, chunks: readonly KnownChunk[]): readonly KnownChunk[] {
  const byWord = new Map(chunks.map((chunk) => [chunk.word, chunk]))
  let longest: KnownChunk[] = []
  for (const last of chunks) {
    const chain: KnownChunk[] = []
    let word: string | null = last.word
    for (let chunk = byWord.get(word); chunk !== undefined;) {
      chain.push(chunk)
      word = chunk.index.previous
      chunk = word === null ? undefined : byWord.get(word)
    }
    // On a tie the first chain wins, which is the rule that the writers apply too.
    if (word === before && chain.length > longest.length) longest = chain
  }
  return longest.toReversed()
}
