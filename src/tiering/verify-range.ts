// The proof that a replica needs before it deletes local segments: its own object store has, now, every object that reading those offsets
// takes. Uploads are verified too, but days may lie between the two, and this node may be configured with another store than the leader.

import { asOffset, type Offset } from '../base/brand.ts'
import type { TierState } from '../base/tier-state.ts'
import { type ObjectStore, ObjectStoreError } from '../objects/object-store.ts'
import type { TierList } from './tier-list.ts'
import { type ExpectedObject, expectedObjects, objectProblem, verifyAbortedList } from './verify-object.ts'

export interface VerifiedRange {
  /** Everything from the start of the range to here is in the store. */
  readonly upTo: Offset
  /** Why it is not the whole range. */
  readonly failure: string | undefined
  /** The store has said that an object is missing or wrong, unlike a store that does not respond. */
  readonly isDamaged?: boolean
}

interface Bucket {
  readonly store: Pick<ObjectStore, 'get'>
  readonly lists: { open(manifest: string): Promise<TierList> }
}

export async function verifyRange(
  { store, lists }: Bucket,
  state: TierState,
  { from, to }: { readonly from: Offset; readonly to: Offset },
): Promise<VerifiedRange> {
  const verify = async (objects: readonly ExpectedObject[]): Promise<void> => {
    const problems = await Promise.all(objects.map((object) => objectProblem(store, object)))
    const at = problems.findIndex((problem) => problem !== undefined)
    if (at >= 0) throw new ObjectStoreError('corrupt', `${objects[at]!.name} ${problems[at]}`)
  }
  let upTo = from
  try {
    // The list may come from the cache, so its own objects are verified as well.
    const list = await lists.open(state.manifest)
    const pages = list.manifest.pages.filter((page) => page.to > from && page.from < to)
    await verify([{ name: state.manifest }, ...pages.map(({ name }) => ({ name }))])
    for await (const segment of list.from(from)) {
      if (upTo >= to || segment.from > upTo) break
      await verify(expectedObjects(segment))
      await verifyAbortedList(store, segment)
      upTo = asOffset(Math.min(segment.to, to))
    }
  } catch (error) {
    if (!(error instanceof ObjectStoreError)) throw error
    return { upTo, failure: error.message, isDamaged: error.code === 'corrupt' }
  }
  return { upTo, failure: upTo < to ? `${state.manifest} does not list offset ${upTo}` : undefined }
}
