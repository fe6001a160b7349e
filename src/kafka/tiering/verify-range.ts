// The check that a replica runs before it deletes local segments: its own object store must now have every object
// needed to read those offsets. Uploads are verified too, but that may have been days ago, and this node may be
// configured with a different store than the leader.
//
// Those objects are the segments, the manifest and its pages.

import { asOffset, type Offset } from '#foundation/base/brand.ts'
import type { TierState } from '#foundation/base/features/tier-state.ts'
import { type ObjectStore, ObjectStoreError } from '#foundation/objects/object-store.ts'
import { differsFromLog, type LocalRecords } from './shared-history.ts'
import type { TieredSegmentList } from './tiered-segment-list.ts'
import { type ExpectedObject, expectedObjects, findObjectProblem, verifyAbortedTxnIndex } from './verify-object.ts'

export interface TierVerificationResult {
  /** Everything from the start of the range up to this offset is in the store. */
  readonly upTo: Offset
  /** Why verification stopped early, or undefined if the whole range is verified. */
  readonly failure: string | undefined
  /** True if the store reported an object as missing or wrong, as opposed to not responding. */
  readonly isDamaged?: boolean
}

interface Bucket {
  readonly store: Pick<ObjectStore, 'get'>
  readonly lists: { open(manifest: string): Promise<TieredSegmentList> }
}

/** `state` is the partition's entry in the cluster metadata, which names its current manifest. */
export async function verifyTieredRange(
  { store, lists }: Bucket,
  log: LocalRecords,
  state: TierState,
  { from, to }: { readonly from: Offset; readonly to: Offset },
): Promise<TierVerificationResult> {
  const verify = async (objects: readonly ExpectedObject[]): Promise<void> => {
    const problems = await Promise.all(objects.map((object) => findObjectProblem(store, object)))
    const at = problems.findIndex((problem) => problem !== undefined)
    if (at >= 0) throw new ObjectStoreError('corrupt', `${objects[at]!.name} ${problems[at]}`)
  }
  let upTo = from
  try {
    // Also verify that the manifest and its pages are in the store, because `lists` may have served them from its
    // cache.
    const list = await lists.open(state.manifest)
    const pages = list.manifest.pages.filter((page) => page.to > from && page.from < to)
    await verify([{ name: state.manifest }, ...pages.map(({ name }) => ({ name }))])
    for await (const segment of list.from(from)) {
      if (upTo >= to || segment.from > upTo) break
      await verify(expectedObjects(segment))
      await verifyAbortedTxnIndex(store, segment)
      if (await differsFromLog(store, log, segment))
        return { upTo, failure: `${segment.records} has other records than this disk` }
      upTo = asOffset(Math.min(segment.to, to))
    }
  } catch (error) {
    if (!(error instanceof ObjectStoreError)) throw error
    return { upTo, failure: error.message, isDamaged: error.code === 'corrupt' }
  }
  return { upTo, failure: upTo < to ? `${state.manifest} does not list offset ${upTo}` : undefined }
}
