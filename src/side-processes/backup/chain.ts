// Reads the index of a base. Each chunk names its predecessor, so the output of two concurrent writers never mixes: the
// longest chain wins. Pages save a request for each chunk that they cover.

import { type ObjectStore, ObjectStoreError } from '#foundation/objects/object-store.ts'
import { type ChunkIndex, chunkIndex, type BackupIndexPage, backupIndexPage } from './chunk-index.ts'
import { type ListedChunkId, listChunkIds } from './lists.ts'
import { chunkFolder, indexPageFolder, parseChunkId } from './names.ts'
import { corruptBackupError, decodeBackupPart, indexFromObjectTail, readIndex } from './object-footer.ts'

const READ_CONCURRENCY = 16

/** A chunk with its index as it is stored, which takes a fraction of the memory. */
export type EncodedChunk = BackupIndexPage['chunks'][number]

export interface NamedChunk {
  readonly object: string
  /** The last path component of `object`. */
  readonly word: string
  readonly bytes: number
  readonly index: ChunkIndex
}

interface LinkedChunk extends EncodedChunk, Pick<ChunkIndex, 'previous'> {}

/** The newest part of a chain: the list of pages, and the chunks that are not in a page yet. */
export interface ChainTail {
  /** The base's folder, with a trailing slash. */
  readonly folder: string
  /** The ids of all pages, and how far each partition was backed up at the end of the last one. */
  readonly pages: readonly string[]
  readonly positions: BackupIndexPage['positions']
  readonly chunks: readonly EncodedChunk[]
  readonly head: NamedChunk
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
 * Opens the chain as of `atMs`. Returns undefined if it was empty then. Throws ObjectStoreError, with code `corrupt` if
 * a chunk is missing.
 */
export async function openChainTail(
  store: StoreReader,
  folder: string,
  atMs = Infinity,
): Promise<ChainTail | undefined> {
  const pages = await listChunkIds(store, indexPageFolder(folder), 0, atMs)
  // Try the index pages from newest to oldest, because the newest may come from a concurrent writer whose chain was
  // abandoned.
  for (const last of [...pages.toReversed(), undefined]) {
    const from = last === undefined ? 0 : last.number + 1
    const listed = await listChunkIds(store, chunkFolder(folder), from, atMs)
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
    if (head === undefined) return undefined
    const paged = {
      pages: known === undefined ? [] : await pageIdsUpTo(store, folder, last!.word, known),
      positions: known?.positions ?? [],
    }
    return { folder, ...paged, chunks, head: decodeChunk(folder, head) }
  }
  return undefined
}

async function pageIdsUpTo(store: StoreReader, folder: string, word: string, page: BackupIndexPage): Promise<string[]> {
  let ids = [...page.earlier, word]
  for (let [at, { hasMoreEarlier }] = [word, page]; hasMoreEarlier;) {
    if (ids[0]! >= at) throw corruptBackupError(`${indexPageFolder(folder)}${at}`)
    at = ids[0]!
    const older = await readPage(store, folder, at)
    ids = [...older.earlier, ...ids]
    hasMoreEarlier = older.hasMoreEarlier
  }
  return ids
}

export async function* allChunks(store: StoreReader, tail: ChainTail): AsyncGenerator<NamedChunk> {
  for (let number = 0; number <= tail.pages.length; number++) yield* await readSection(store, tail, number)
}

export async function readSection(
  store: StoreReader,
  { folder, pages, chunks }: ChainTail,
  number: number,
): Promise<Iterable<NamedChunk>> {
  const word = pages[number]
  return decodeChunks(folder, word === undefined ? chunks : (await readPage(store, folder, word)).chunks)
}

export function* decodeChunks(folder: string, chunks: readonly EncodedChunk[]): Generator<NamedChunk> {
  for (const chunk of chunks) yield decodeChunk(folder, chunk)
}

function decodeChunk(folder: string, { word, bytes, index }: EncodedChunk): NamedChunk {
  const object = `${chunkFolder(folder)}${word}`
  return { object, word, bytes, index: decodeBackupPart(chunkIndex, index, object) }
}

async function readPage(store: StoreReader, folder: string, word: string): Promise<BackupIndexPage> {
  const name = `${indexPageFolder(folder)}${word}`
  const page = decodeBackupPart(backupIndexPage, indexFromObjectTail(await store.get(name), name), name)
  if (page.chunks.length === 0) throw corruptBackupError(name)
  return page
}

async function readChunks(
  store: StoreReader,
  folder: string,
  listed: readonly ListedChunkId[],
): Promise<LinkedChunk[]> {
  const chunks: LinkedChunk[] = []
  for (let i = 0; i < listed.length; i += READ_CONCURRENCY) {
    const some = listed.slice(i, i + READ_CONCURRENCY).map(async ({ word, bytes }) => {
      const name = `${chunkFolder(folder)}${word}`
      // Copy the index, or it would keep the records in memory that were read with it.
      const index = new Uint8Array(await readIndex(store, { name, bytes }))
      return { word, bytes, index, previous: decodeBackupPart(chunkIndex, index, name).previous }
    })
    chunks.push(...(await Promise.all(some)))
  }
  return chunks
}

/** Returns a predecessor that a chunk names but that is not in `chunks`. Chunks numbered below `from` are in pages. */
function missingFrom(chunks: readonly LinkedChunk[], from: number): string | undefined {
  const there = new Set(chunks.map(({ word }) => word))
  for (const { previous } of chunks) {
    if (previous === null || there.has(previous)) continue
    if ((parseChunkId(previous)?.number ?? 0) >= from) return previous
  }
  return undefined
}

/** Returns the longest chain that follows `before`. `chunks` must be sorted by name. */
function chainAfter(before: string | null, chunks: readonly LinkedChunk[]): readonly LinkedChunk[] {
  const byWord = new Map(chunks.map((chunk) => [chunk.word, chunk]))
  let longest: LinkedChunk[] = []
  for (const last of chunks) {
    const chain: LinkedChunk[] = []
    let word: string | null = last.word
    for (let chunk = byWord.get(word); chunk !== undefined;) {
      chain.push(chunk)
      word = chunk.previous
      chunk = word === null ? undefined : byWord.get(word)
    }
    // If two chains are equally long, the first by name wins. Concurrent writers use the same rule to decide which one
    // stops.
    if (word === before && chain.length > longest.length) longest = chain
  }
  return longest.toReversed()
}
