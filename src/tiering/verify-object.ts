// Proof that the store has an object, from a read and not from the response to its upload: one ranged GET of its last bytes, which asks
// for one byte more than there should be.

import { type ObjectStore, ObjectStoreError } from '../objects/object-store.ts'
import type { TieredSegment } from './manifest.ts'
import { decodeExtrasOf } from './segment-extras.ts'

export interface ExpectedObject {
  readonly name: string
  /** Absent where the manifest does not record it: then the object must not be empty. */
  readonly bytes?: number
  /** Its last bytes, where they are known. */
  readonly tail?: Uint8Array | undefined
}

/** What is wrong with the object, as the end of a sentence; undefined: nothing. Fails with ObjectStoreError where the store can't tell. */
export async function objectProblem(
  store: Pick<ObjectStore, 'get'>,
  { name, bytes, tail }: ExpectedObject,
): Promise<string | undefined> {
  const from = bytes === undefined ? 0 : Math.max(0, bytes - (tail?.length ?? 1))
  let found: Uint8Array
  try {
    found = await store.get(name, { from, to: (bytes ?? 0) + 1 })
  } catch (error) {
    if (error instanceof ObjectStoreError && error.code === 'not-found') return 'is missing'
    throw error
  }
  if (bytes === undefined) return found.length === 0 ? 'is empty' : undefined
  if (from + found.length < bytes) return `is shorter than ${bytes} bytes`
  if (from + found.length > bytes) return `is longer than ${bytes} bytes`
  const isSame = tail === undefined || Buffer.compare(found, tail) === 0
  return isSame ? undefined : 'does not end with the bytes that were uploaded'
}

export const expectedObjects = (segment: TieredSegment): readonly ExpectedObject[] => [
  { name: segment.records, bytes: segment.bytes },
  { name: segment.extras, ...(segment.aborted && { bytes: segment.aborted.extrasBytes }) },
]

/**
 * Reads the segment's whole list of aborted transactions, if it has one. Unlike an offset index, the list can't be rebuilt from the
 * segment. Fails with ObjectStoreError: `corrupt` or `not-found` where the list is damaged.
 */
export async function verifyAbortedList(store: Pick<ObjectStore, 'get'>, segment: TieredSegment): Promise<void> {
  if (segment.aborted !== undefined) decodeExtrasOf(segment, await store.get(segment.extras))
}
