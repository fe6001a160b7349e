// Verifies that the store has an object by reading it, instead of trusting the upload's response. One ranged GET
// fetches the object's last bytes, and asks for one extra byte to detect an object that is too long.

import { type ObjectStore, ObjectStoreError } from '#foundation/objects/object-store.ts'
import type { TieredSegment } from './manifest.ts'
import { decodeAndCheckSegmentExtras } from './segment-extras.ts'

export interface ExpectedObject {
  readonly name: string
  /**
   * The expected size. Absent if the manifest does not record it, in which case the object must merely not be empty.
   */
  readonly bytes?: number
  /** The object's last bytes, if they are known. */
  readonly tail?: Uint8Array | undefined
}

/**
 * Returns what is wrong with the object, such as "is missing", or undefined if it is intact. Throws ObjectStoreError if
 * the store cannot tell.
 */
export async function findObjectProblem(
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
 * Reads the segment's whole list of aborted transactions, if it has one. Unlike an offset index, the list cannot be
 * rebuilt from the segment. Throws ObjectStoreError, with code `corrupt` or `not-found` if the list is damaged.
 */
export async function verifyAbortedTxnIndex(store: Pick<ObjectStore, 'get'>, segment: TieredSegment): Promise<void> {
  if (segment.aborted !== undefined) decodeAndCheckSegmentExtras(segment, await store.get(segment.extras))
}
