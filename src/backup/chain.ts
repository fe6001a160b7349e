// Reads the chunks of one base in order. Each chunk names its predecessor, so the output of two concurrent writers never mixes: the
// longest chain wins, and each chain is self-contained.

import { type ObjectStore, ObjectStoreError } from '../objects/object-store.ts'
import { type ChunkIndex, chunkIndex, type BackupIndexPage, backupIndexPage } from './chunk-index.ts'
import { type ListedChunkId, listChunkIds } from './lists.ts'
import { chunkFolder, indexPageFolder, parseChunkId } from './names.ts'
import { corruptBackupError, decodeBackupPart, indexFromObjectTail, readIndex } from './object-footer.ts'

const READ_CONCURRENCY = 16

export interface IndexedChunk {
  /** The last path component of the chunk's object name. */
  readonly word: string
  readonly bytes: number
  readonly index: ChunkIndex
}

export interface DecodedIndexPage extends Omit<BackupIndexPage, 'chunks'> {
  /** Never empty. */
  readonly chunks: readonly IndexedChunk[]
}

/** The newest part of a chain: the last page, and the chunks that are not in a page yet. */
export interface ChainTail {
  /** The base's folder, with a trailing slash. */
  readonly folder: string
  readonly page: DecodedIndexPage | undefined
  readonly chunks: readonly IndexedChunk[]
  /** The newest chunk of the chain. */
  readonly head: IndexedChunk
}

/** Thrown when a chunk is missing. The backup copy can then be opened only as of a time before that chunk. */
export class MissingChunkError extends ObjectStoreError {
  /** When the chunk was written, or undefined if its name cannot be parsed. */
  readonly writtenMs: number | undefined

  constructor(folder: string, word: string) {
    super(
      'corrupt',
      `${chunkFolder(folder)}${word} is missing, and the later objects of this backup copy depend on it: ` +
        'make a new copy with "chronik backup --new-base"',
    )
    this.writtenMs = parseChunkId(word)?.timeMs
  }
}

type StoreReader = Pick<ObjectStore, 'get' | 'list'>

/**
 * Opens the chain as of `atMs`. Returns undefined if it was empty then. Throws ObjectStoreError, with code `corrupt` if a chunk is
 * missing.
 */
export async function openChainTail(
  store: StoreReader,
  folder: string,
  atMs = Infinity,
): Promise<ChainTail | undefined> {
  const pages = await wordsUpTo(store, indexPageFolder(folder), 0, atMs)
  // Try the index pages from newest to oldest, because the newest may come from a concurrent writer whose chain was abandoned.
  for (const last of [...pages.toReversed(), undefined]) {
    const from = last === undefined ? 0 : last.number + 1
    const listed = await wordsUpTo(store, chunkFolder(folder), from, atMs)
    const read = await readChunks(store, folder, listed)
    const missing = missingFrom(read, from)
    if (missing !== undefined) {
      throw new MissingChunkError(folder, missing)
    }
    const chunks = chainAfter(last?.word ?? null, read)
    const isOvertaken = listed.some(({ number }) => number >= from + chunks.length)
    if (isOvertaken) continue
    const known = last === undefined ? undefined : await readPage(store, folder, last.word)
    const head = chunks.at(-1) ?? known?.chunks.at(-1)
    return head === undefined ? undefined : { folder, page: known, chunks, head }
  }
  return undefined
}

/** Yields every chunk of the chain, from the first to the head. */
export async function* allChunks(store: StoreReader, tail: ChainTail): AsyncGenerator<IndexedChunk> {
  for (const word of tail.page?.earlier ?? []) {
    yield* (await readPage(store, tail.folder, word)).chunks
  }
  yield* tail.page?.chunks ?? []
  yield* tail.chunks
}

async function wordsUpTo(
  store: StoreReader,
  folder: string,
  from: number,
  atMs: number,
): Promise<readonly ListedChunkId[]> {
  const words = await listChunkIds(store, folder, from)
  return words.filter(({ timeMs }) => timeMs <= atMs)
}

async function readPage(store: StoreReader, folder: string, word: string): Promise<DecodedIndexPage> {
  const name = `${indexPageFolder(folder)}${word}`
  const { chunks, ...rest } = decodeBackupPart(backupIndexPage, indexFromObjectTail(await store.get(name), name), name)
  if (chunks.length === 0) throw corruptBackupError(name)
  const known = chunks.map(({ index, ...chunk }) => ({ ...chunk, index: decodeBackupPart(chunkIndex, index, name) }))
  return { ...rest, chunks: known }
}

async function readChunks(
  store: StoreReader,
  folder: string,
  listed: readonly ListedChunkId[],
): Promise<IndexedChunk[]> {
  const chunks: IndexedChunk[] = []
  for (let i = 0; i < listed.length; i += READ_CONCURRENCY) {
    const some = listed.slice(i, i + READ_CONCURRENCY).map(async ({ word, bytes }) => {
      const name = `${chunkFolder(folder)}${word}`
      const index = decodeBackupPart(chunkIndex, await readIndex(store, { name, bytes }), name)
      return { word, bytes, index }
    })
    chunks.push(...(await Promise.all(some)))
  }
  return chunks
}

/** Returns a predecessor that a chunk names but that is not in `chunks`. Chunks numbered below `from` are in pages. */
function missingFrom(chunks: readonly IndexedChunk[], from: number): string | undefined {
  const there = new Set(chunks.map(({ word }) => word))
  for (const { index } of chunks) {
    const { previous } = index
    if (previous === null || there.has(previous)) continue
    if ((parseChunkId(previous)?.number ?? 0) >= from) return previous
  }
  return undefined
}

/** Returns the longest chain that follows `before`. `chunks` must be sorted by name. */
function chainAfter(before: string | null, chunks: readonly IndexedChunk[]): readonly IndexedChunk[] {
  const byWord = new Map(chunks.map((chunk) => [chunk.word, chunk]))
  let longest: IndexedChunk[] = []
  for (const last of chunks) {
    const chain: IndexedChunk[] = []
    let word: string | null = last.word
    for (let chunk = byWord.get(word); chunk !== undefined;) {
      chain.push(chunk)
      word = chunk.index.previous
      chunk = word === null ? undefined : byWord.get(word)
    }
    // If two chains are equally long, the first by name wins. Concurrent writers use the same rule to decide which one stops.
    if (word === before && chain.length > longest.length) longest = chain
  }
  return longest.toReversed()
}
