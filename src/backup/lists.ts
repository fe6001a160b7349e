// What a folder of a backup lists, page by page.

import type { ListedObject, ObjectStore } from '../objects/object-store.ts'
import { beforeNumber, type ObjectWord, parseWord } from './names.ts'

export interface ListedWord extends ObjectWord {
  readonly bytes: number
}

/** What a backup wrote into the folder, in its order, from a number on. */
export async function listWords(store: Pick<ObjectStore, 'list'>, folder: string, from = 0): Promise<ListedWord[]> {
  const words: ListedWord[] = []
  const after = from === 0 ? '' : `${folder}${beforeNumber(from)}`
  for await (const { name, bytes } of listAll(store, folder, after)) {
    const word = parseWord(name.slice(folder.length))
    // Some stores begin earlier.
    if (word !== undefined && word.number >= from) words.push({ ...word, bytes })
  }
  return words.toSorted((a, b) => (a.word < b.word ? -1 : 1))
}

export async function* listAll(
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

/** Greater than whatever follows a slash in a name. */
const AFTER_ALL = '~'

/** The folders right below this one, with their slashes, in their order: a request for each. */
export async function listFolders(store: Pick<ObjectStore, 'list'>, parent: string): Promise<readonly string[]> {
  const folders = new Set<string>()
  for (let after = ''; ;) {
    const { objects } = await store.list(parent, after)
    const folder = objects.map(({ name }) => folderIn(name, parent)).find((one) => one !== undefined)
    if (folder === undefined) return [...folders]
    // This store goes on after names that it has, and after no others.
    if (folders.has(folder)) return listFoldersByName(store, parent)
    folders.add(folder)
    after = `${folder}${AFTER_ALL}`
  }
}

async function listFoldersByName(store: Pick<ObjectStore, 'list'>, parent: string): Promise<readonly string[]> {
  const folders = new Set<string>()
  for await (const { name } of listAll(store, parent)) {
    const folder = folderIn(name, parent)
    if (folder !== undefined) folders.add(folder)
  }
  return [...folders]
}

function folderIn(name: string, parent: string): string | undefined {
  const end = name.indexOf('/', parent.length)
  return end < 0 ? undefined : name.slice(0, end + 1)
}
