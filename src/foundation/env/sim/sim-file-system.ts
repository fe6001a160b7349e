// The directory structure of a simulated disk: the tree that processes see, the durable tree, and the unsynced changes
// between the two. It survives process restarts and knows nothing of time or faults. File contents are in
// `sim-inode.ts`.

import { assert } from '#foundation/base/assert.ts'
import { DiskError, type DirectoryEntry, type EntryKind, FILE_NAME_BYTES_MAX, PATH_BYTES_MAX } from '../disk.ts'
import type { Prng } from './prng.ts'
import { SimInode, type CutMode } from './sim-inode.ts'

export class SimDirectory {
  readonly kind = 'directory'
  readonly id: number
  readonly entries = new Map<string, SimNode>()
  readonly durable = new Map<string, SimNode>()

  constructor(id: number) {
    this.id = id
  }
}

export type SimNode = SimInode | SimDirectory

/** An atomic change to the namespace. */
interface NameChange {
  readonly id: number
  readonly node: SimNode
  readonly edits: readonly NameEdit[]
}

interface NameEdit {
  readonly directory: SimDirectory
  readonly name: string
  readonly node: SimNode | undefined
}

/** The contents of a disk that has been removed from its machine. */
export interface RemovedDisk {
  readonly entries: ReadonlyMap<string, SimNode>
  readonly durable: ReadonlyMap<string, SimNode>
  readonly changes: readonly NameChange[]
  readonly usedBytes: number
}

export class SimFileSystem {
  readonly #root = new SimDirectory(0)
  readonly #paths = new Map<string, readonly string[]>()
  #changes: NameChange[] = []
  #nextId = 1
  /** The total size of all files that have not been unlinked. */
  usedBytes = 0
  capacityBytes = Number.MAX_SAFE_INTEGER

  /** Replaces the disk with an empty one, and returns the old one for `putBack`. */
  takeOut(): RemovedDisk {
    const { entries, durable } = this.#root
    const removed = {
      entries: new Map(entries),
      durable: new Map(durable),
      changes: this.#changes,
      usedBytes: this.usedBytes,
    }
    this.clear()
    return removed
  }

  /** Copies the disk as processes see it, with its inode numbers. `putBack` restores the copy, once. */
  snapshot(): RemovedDisk {
    const { entries, durable } = copyDirectory(this.#root)
    return { entries, durable, changes: [], usedBytes: this.usedBytes }
  }

  putBack({ entries, durable, changes, usedBytes }: RemovedDisk): void {
    this.clear()
    for (const [name, node] of entries) this.#root.entries.set(name, node)
    for (const [name, node] of durable) this.#root.durable.set(name, node)
    this.#changes = [...changes]
    this.usedBytes = usedBytes
  }

  clear(): void {
    this.#root.entries.clear()
    this.#root.durable.clear()
    this.#changes = []
    this.usedBytes = 0
  }

  get freeBytes(): number {
    return Math.max(0, this.capacityBytes - this.usedBytes)
  }

  /** Returns undefined if the path does not exist or one of its parents is a file. */
  find(path: string): SimNode | undefined {
    let node: SimNode | undefined = this.#root
    for (const name of this.#namesOf(path, 'stat')) {
      if (node?.kind !== 'directory') return undefined
      node = node.entries.get(name)
    }
    return node
  }

  directory(path: string, operation: string): SimDirectory {
    const names = this.#namesOf(path, operation)
    return this.#directory(path, operation, names, names.length)
  }

  #directory(path: string, operation: string, names: readonly string[], depth: number): SimDirectory {
    let node: SimNode = this.#root
    for (let i = 0; i < depth; i++) {
      if (node.kind !== 'directory') throw new DiskError('ENOTDIR', operation, path)
      const next = node.entries.get(names[i] ?? '')
      if (next === undefined) throw new DiskError('ENOENT', operation, path)
      node = next
    }
    if (node.kind !== 'directory') throw new DiskError('ENOTDIR', operation, path)
    return node
  }

  file(path: string, operation: string): SimInode {
    const { directory, name } = this.#place(path, operation)
    const node = directory.entries.get(name)
    if (node === undefined) throw new DiskError('ENOENT', operation, path)
    if (node.kind === 'directory') throw new DiskError('OTHER', operation, path, 'is a directory')
    return node
  }

  createFile(path: string, operation: string): SimInode {
    const { directory, name } = this.#place(path, operation)
    if (directory.entries.has(name)) throw new DiskError('EEXIST', operation, path)
    const node = new SimInode(this.#nextId++)
    this.#change(node, [{ directory, name, node }])
    return node
  }

  makeDirectory(path: string): void {
    let directory = this.#root
    for (const name of this.#namesOf(path, 'makeDirectory')) {
      let node = directory.entries.get(name)
      if (node === undefined) {
        node = new SimDirectory(this.#nextId++)
        this.#change(node, [{ directory, name, node }])
      }
      if (node.kind !== 'directory') throw new DiskError('ENOTDIR', 'makeDirectory', path)
      directory = node
    }
  }

  list(path: string): DirectoryEntry[] {
    return [...this.directory(path, 'list').entries]
      .map(([name, node]): { name: string; kind: EntryKind } => ({ name, kind: node.kind }))
      .sort((a, b) => (a.name < b.name ? -1 : 1))
  }

  rename(from: string, to: string): void {
    const source = this.#place(from, 'rename')
    const target = this.#place(to, 'rename')
    const node = source.directory.entries.get(source.name)
    if (node === undefined) throw new DiskError('ENOENT', 'rename', from)
    const replaced = target.directory.entries.get(target.name)
    if (replaced === node) return
    if (replaced?.kind === 'directory') throw new DiskError('EEXIST', 'rename', to)
    if (replaced !== undefined) this.#unname(replaced)
    this.#change(node, [
      { ...source, node: undefined },
      { ...target, node },
    ])
  }

  unlink(path: string): void {
    const node = this.file(path, 'unlink')
    this.#unname(node)
    this.#change(node, [{ ...this.#place(path, 'unlink'), node: undefined }])
  }

  removeDirectory(path: string): void {
    const node = this.directory(path, 'removeDirectory')
    if (node.entries.size > 0) throw new DiskError('ENOTEMPTY', 'removeDirectory', path)
    this.#change(node, [{ ...this.#place(path, 'removeDirectory'), node: undefined }])
  }

  /** The id of the latest change. Pass it to `syncDirectory` to sync everything up to now. */
  mark(): number {
    return this.#nextId - 1
  }

  /** Makes this directory's changes up to `mark` durable, along with the changes that they depend on. */
  syncDirectory(directory: SimDirectory, mark: number): void {
    const nodes = new Set<SimNode>()
    const kept: NameChange[] = []
    for (const change of this.#changes.toReversed()) {
      const touches = change.edits.some((edit) => edit.directory === directory)
      if (nodes.has(change.node) || (touches && change.id <= mark)) {
        nodes.add(change.node)
        kept.unshift(change)
      }
    }
    for (const change of kept) makeDurable(change)
    this.#changes = this.#changes.filter((change) => !kept.includes(change))
  }

  /**
   * Simulates a power cut. Names and contents revert to their durable state plus any part of the unsynced changes.
   * `mode` says whether to `lose` all of those, `keep` all, or keep a random `mix`.
   */
  cutPower(mode: CutMode, chance: Prng): void {
    const inOrder = chance.chance(0.5)
    const share = mode === 'lose' ? 0 : mode === 'keep' ? 1 : chance.float()
    const lost = new Set<SimNode>()
    let stopped = false
    for (const change of this.#changes) {
      const keep = share === 1 || (share > 0 && chance.chance(share))
      // Once a change to a file or directory is lost, drop its later changes too, so that it cannot end up with two
      // names.
      if (stopped || lost.has(change.node) || !keep) {
        lost.add(change.node)
        stopped = inOrder
      } else {
        makeDurable(change)
      }
    }
    this.#changes = []
    this.usedBytes = 0
    this.#restore(this.#root, mode, chance)
  }

  files(): { readonly path: string; readonly file: SimInode }[] {
    const found: { path: string; file: SimInode }[] = []
    const walk = (directory: SimDirectory, path: string): void => {
      for (const [name, node] of directory.entries) {
        if (node.kind === 'file') found.push({ path: `${path}/${name}`, file: node })
        else walk(node, `${path}/${name}`)
      }
    }
    walk(this.#root, '')
    return found.sort((a, b) => (a.path < b.path ? -1 : 1))
  }

  #restore(directory: SimDirectory, mode: CutMode, chance: Prng): void {
    directory.entries.clear()
    for (const [name, node] of directory.durable) {
      directory.entries.set(name, node)
      if (node.kind === 'directory') {
        this.#restore(node, mode, chance)
      } else {
        node.cutPower(mode, chance)
        node.named = true
        this.usedBytes += node.bytes
      }
    }
  }

  grew(file: SimInode, bytes: number): void {
    if (file.named) this.usedBytes += bytes
  }

  #unname(file: SimInode): void {
    file.named = false
    this.usedBytes -= file.bytes
  }

  #change(node: SimNode, edits: readonly NameEdit[]): void {
    for (const edit of edits) applyEdit(edit, edit.directory.entries)
    this.#changes.push({ id: this.#nextId++, node, edits })
  }

  #place(path: string, operation: string): { directory: SimDirectory; name: string } {
    const names = this.#namesOf(path, operation)
    const name = names.at(-1)
    assert(name !== undefined, () => `${operation} needs a name: ${path}`)
    return { directory: this.#directory(path, operation, names, names.length - 1), name }
  }

  /** Splits a path into components. The result is cached, because the same paths recur constantly. */
  #namesOf(path: string, operation: string): readonly string[] {
    let names = this.#paths.get(path)
    if (names === undefined) {
      names = split(path, operation)
      this.#paths.set(path, names)
    }
    return names
  }
}

function makeDurable(change: NameChange): void {
  for (const edit of change.edits) applyEdit(edit, edit.directory.durable)
}

function applyEdit(edit: NameEdit, entries: Map<string, SimNode>): void {
  if (edit.node === undefined) entries.delete(edit.name)
  else entries.set(edit.name, edit.node)
}

function split(path: string, operation: string): string[] {
  assert(path === '' || path.startsWith('/'), () => `not an absolute path: ${path}`)
  const names = path.split('/').filter((name) => name !== '')
  if (Buffer.byteLength(path) > PATH_BYTES_MAX || names.some((name) => Buffer.byteLength(name) > FILE_NAME_BYTES_MAX)) {
    throw new DiskError('ENAMETOOLONG', operation, path)
  }
  return names
}

function copyDirectory(directory: SimDirectory): SimDirectory {
  const copy = new SimDirectory(directory.id)
  for (const [name, node] of directory.entries) {
    const child = node.kind === 'file' ? copyFile(node) : copyDirectory(node)
    copy.entries.set(name, child)
    copy.durable.set(name, child)
  }
  return copy
}

function copyFile(file: SimInode): SimInode {
  const copy = new SimInode(file.id)
  const bytes = new Uint8Array(file.bytes)
  file.read(bytes, 0)
  copy.sync(copy.write(bytes, 0))
  copy.modifiedMs = file.modifiedMs
  return copy
}
