// The object store as all of tiered storage uses it. Every write and deletion must pass the bucket fence, every upload
// is verified by a read, and every deletion is checked against the metadata again.

import {
  type ByteRange,
  type ObjectBody,
  type ObjectList,
  type ObjectStore,
  ObjectStoreError,
} from '#foundation/objects/object-store.ts'
import { assert } from '#foundation/base/assert.ts'
import type { DeletionGuard } from './clean/deletion-guard.ts'
import type { BucketFence } from './fence/bucket-fence.ts'
import { parseTierObjectName } from './clean/orphan-names.ts'
import { findObjectProblem } from './verify-object.ts'

/** How many bytes at the end of an upload are read back and compared. */
const TAIL_BYTES = 256

export interface FencedObjectStoreOptions {
  readonly store: ObjectStore
  readonly fence: Pick<BucketFence, 'admit'>
  readonly deletions: Pick<DeletionGuard, 'approve'>
}

export class FencedObjectStore implements ObjectStore {
  readonly #options: FencedObjectStoreOptions

  constructor(options: FencedObjectStoreOptions) {
    this.#options = options
  }

  /** Also fails with `corrupt` if the store reported success but does not have the object. */
  async put(name: string, body: ObjectBody): Promise<void> {
    const { store, fence } = this.#options
    assert(parseTierObjectName(name) !== undefined, () => `${name} is no name of a partition's object`)
    await fence.admit('write')
    const { bytes } = body
    let tail: Uint8Array | undefined
    const read = async (range: ByteRange): Promise<readonly Uint8Array[]> => {
      const chunks = await body.read(range)
      const last = range.to === bytes ? chunks.findLast(({ length }) => length > 0) : undefined
      if (last !== undefined) tail = Uint8Array.from(last.subarray(-TAIL_BYTES))
      return chunks
    }
    await store.put(name, { bytes, read })
    const problem = await findObjectProblem(store, { name, bytes, tail })
    if (problem === undefined) return
    const text = `the object store acknowledged the upload of ${name}, but the object ${problem}`
    throw new ObjectStoreError('corrupt', text)
  }

  /** Skips the objects that the deletion guard does not approve. */
  async delete(names: readonly string[]): Promise<void> {
    const { store, fence, deletions } = this.#options
    if (names.length === 0) return
    const approved = await deletions.approve(names)
    // Check the fence last, so that no slow step lies between the lease check and the deletion.
    await fence.admit('delete')
    if (approved.length > 0) await store.delete(approved)
  }

  get(name: string, range?: ByteRange): Promise<Uint8Array> {
    return this.#options.store.get(name, range)
  }

  list(prefix: string, after?: string): Promise<ObjectList> {
    return this.#options.store.list(prefix, after)
  }
}
