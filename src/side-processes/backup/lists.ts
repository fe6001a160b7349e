// Lists the objects and folders of a backup, following the store's pagination.

import type { ListedObject, ObjectStore } from '#foundation/objects/object-store.ts'
import { listKeyBeforeChunk, type ParsedChunkId, parseChunkId } from './names.ts'

export interface ListedChunkId extends ParsedChunkId {
  readonly bytes: number
}

/** Lists the chunks or pages in `folder` in order, starting at sequence number `from`. */
export async function listChunkIds(
  store: Pick<ObjectStore, 'list'>,
  folder: string,
  from = 0,
  untilMs = Infinity,
): Promise<ListedChunkId[]> {
  const words: ListedChunkId[] = []
  const after = from === 0 ? '' : `${folder}${listKeyBeforeChunk(from)}`
  for await (const { name, bytes } of listAllObjects(store, folder, after)) {
    const word = parseChunkId(name.slice(folder.length))
    // Filter by number again, because some object stores start the listing earlier than requested.
    if (word !== undefined && word.number >= from && word.timeMs <= untilMs) words.push({ ...word, bytes })
  }
  return words.toSorted((a, b) => (a.word < b.word ? -1 : 1))
}

export async function* listAllObjects(
  store: Pick<ObjectStore, 'list'>,
  prefix: string,
  after = '',
): AsyncGenerator<ListedObject> {
  for (let from = after; ;) {
    const { objects, more } = await store.list(prefix, from)
    yield* objects
    const last = objects.at(-1)
    if (!more || last === undefined) return
    from = last.name
  }
}

/** Sorts after every character that can follow a slash in an object name. */
const AFTER_ALL = '~'

/** Lists the direct subfolders of `parent` in order, with trailing slashes. Takes one request per folder. */
export async function listFolders(store: Pick<ObjectStore, 'list'>, parent: string): Promise<readonly string[]> {
  const folders = new Set<string>()
  for (let after = ''; ;) {
    const { objects } = await store.list(parent, after)
    const folder = objects.map(({ name }) => folderIn(name, parent)).find((folder) => folder !== undefined)
    if (folder === undefined) return [...folders]
    // This store can only resume a listing after an existing name, so fall back to listing every object.
    if (folders.has(folder)) return listFoldersByName(store, parent)
    folders.add(folder)
    after = `${folder}${AFTER_ALL}`
  }
}

async function listFoldersByName(store: Pick<ObjectStore, 'list'>, parent: string): Promise<readonly string[]> {
  const folders = new Set<string>()
  for await (const { name } of listAllObjects(store, parent)) {
    const folder = folderIn(name, parent)
    if (folder !== undefined) folders.add(folder)
  }
  return [...folders]
}

function folderIn(name: string, parent: string): string | undefined {
  const end = name.indexOf('/', parent.length)
  return end < 0 ? undefined : name.slice(0, end + 1)
}
