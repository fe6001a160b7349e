// The chunks of one base in their order. Each names the one that it follows, so what two processes wrote at the same time never mixes:
// the longest chain counts, and each chain is whole by itself.

import { type ObjectStore, ObjectStoreError } from '../objects/object-store.ts'
import { type ChunkIndex, chunkIndex, type BackupPage, backupPage } from './chunk-index.ts'
import { type ListedWord, listWords } from './lists.ts'
import { chunkFolder, pageFolder, parseWord } from './names.ts'
import { damaged, decodePart, indexIn, readIndex } from './object-end.ts'

const READ_AT_ONCE = 16

export interface KnownChunk {
  /** The last one of its name. */
  readonly word: string
  readonly bytes: number
  readonly index: ChunkIndex
}

export interface ReadPage extends Omit<BackupPage, 'chunks'> {
  /** At least one. */
  readonly chunks: readonly KnownChunk[]
}

/** The newest part of a chain: the last page, and the chunks that are in none yet. */
export interface ChainTail {
  /** Of the base, with its slash. */
  readonly folder: string
  readonly page: ReadPage | undefined
  readonly chunks: readonly KnownChunk[]
  /** The last of all. */
  readonly head: KnownChunk
}

/** The copy cannot be opened as of this chunk's time or later. */
export class MissingChunk extends ObjectStoreError {
  /** When the chunk was written; undefined: its name does not say. */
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

/** As of a time; undefined: nothing was there yet. Throws ObjectStoreError: `corrupt` where a chunk is missing. */
export async function openTail(store: Reading, folder: string, atMs = Infinity): Promise<ChainTail | undefined> {
  const pages = await wordsUpTo(store, pageFolder(folder), 0, atMs)
  // Where two processes wrote, the last page may be of the chain that does not count.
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

/** From the first to the head. */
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

/** One that another follows, and that should be among them; those before `from` are in pages. */
function missingFrom(chunks: readonly KnownChunk[], from: number): string | undefined {
  const there = new Set(chunks.map(({ word }) => word))
  for (const { index } of chunks) {
    const { previous } = index
    if (previous === null || there.has(previous)) continue
    if ((parseWord(previous)?.number ?? 0) >= from) return previous
  }
  return undefined
}

/** The longest chain that follows `before`. `chunks` in the order of their names. */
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
    // Of two that are as long, the first counts, as it does for who writes them.
    if (word === before && chain.length > longest.length) longest = chain
  }
  return longest.toReversed()
}
