// What stores and their callers need of the bytes of an object that is written.

import { assert } from '../base/assert.ts'
import type { ByteRange, ObjectBody } from './object-store.ts'

/** Of a small object that is in memory. */
export function objectBody(bytes: Uint8Array): ObjectBody {
  return { bytes: bytes.length, read: ({ from, to }) => Promise.resolve([bytes.subarray(from, to)]) }
}

/** Asserts that the body gives what it was asked for: an object that is shorter than its manifest says must not come into being. */
export async function readPiece(body: ObjectBody, range: ByteRange): Promise<readonly Uint8Array[]> {
  const chunks = await body.read(range)
  const bytes = chunks.reduce((sum, chunk) => sum + chunk.length, 0)
  assert(bytes === range.to - range.from, () => `${bytes} bytes for ${range.from} to ${range.to}`)
  return chunks
}
