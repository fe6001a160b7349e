// The footer of every backup object: an index of the object's contents, and a fixed trailer that locates the index.
//
//   … · index (int16 version, fields) · uint32 index length · uint32 index CRC-32C · "CHRONIKB"

import { crc32c } from '#foundation/base/crc32c.ts'
import { type ObjectStore, ObjectStoreError } from '#foundation/objects/object-store.ts'
import { ProtocolError } from '#foundation/protocol/errors.ts'
import { decodeVersioned, type MessageFormat, peekVersion } from '#foundation/protocol/message.ts'

const MAGIC = new TextEncoder().encode('CHRONIKB')
const END_BYTES = 16
/** The size of the first read from the end of an object, which suffices for a small index. */
const READ_FIRST_BYTES = 64 * 1024

/** Builds the trailer that follows the index. */
export function encodeBackupTrailer(index: Uint8Array): Uint8Array {
  const end = new Uint8Array(END_BYTES)
  const view = new DataView(end.buffer)
  view.setUint32(0, index.length)
  view.setUint32(4, crc32c(index))
  end.set(MAGIC, 8)
  return end
}

/** Reads the index from the end of an object that is `bytes` long. Throws ObjectStoreError. */
export async function readIndex(
  store: Pick<ObjectStore, 'get'>,
  { name, bytes }: { readonly name: string; readonly bytes: number },
): Promise<Uint8Array> {
  const from = Math.max(0, bytes - READ_FIRST_BYTES)
  const last = await store.get(name, { from, to: bytes })
  const begin = bytes - END_BYTES - indexBytes(last, name)
  if (begin >= from || begin < 0) return indexFromObjectTail(last, name)
  const first = await store.get(name, { from: begin, to: from })
  return indexFromObjectTail(Buffer.concat([first, last]), name)
}

/** Extracts and checks the index. `last` is the tail of the object and must contain the whole index. */
export function indexFromObjectTail(last: Uint8Array, name: string): Uint8Array {
  const end = last.length - END_BYTES
  const begin = end - indexBytes(last, name)
  if (begin < 0) throw corruptBackupError(name)
  const index = last.subarray(begin, end)
  if (crc32c(index) !== viewOf(last, end).getUint32(4)) throw corruptBackupError(name)
  return index
}

function indexBytes(last: Uint8Array, name: string): number {
  const end = last.length - END_BYTES
  if (end < 0 || MAGIC.some((byte, i) => last[end + 8 + i] !== byte)) throw corruptBackupError(name)
  return viewOf(last, end).getUint32(0)
}

const viewOf = (bytes: Uint8Array, at: number): DataView => new DataView(bytes.buffer, bytes.byteOffset + at)

/** Decodes a part of an object whose checksum has been verified. Throws ObjectStoreError. */
export function decodeBackupPart<Value>(format: MessageFormat<Value, never>, bytes: Uint8Array, name: string): Value {
  if (bytes.length >= 2 && peekVersion(bytes) > format.maxVersion) {
    throw new ObjectStoreError(
      'refused',
      `${name} was written by a later version of Chronik: use that version or a later one`,
    )
  }
  try {
    return decodeVersioned(format, bytes).value
  } catch (error) {
    if (error instanceof ProtocolError) throw corruptBackupError(name)
    throw error
  }
}

export const isDamagedBackupError = (error: unknown): error is ObjectStoreError =>
  error instanceof ObjectStoreError && (error.code === 'not-found' || error.code === 'corrupt')

export const corruptBackupError = (name: string): ObjectStoreError =>
  new ObjectStoreError('corrupt', `${name} is corrupt: it does not contain what the backup wrote`)
