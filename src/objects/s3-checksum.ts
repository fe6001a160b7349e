// The checksums that go with what is written. The store compares the one that it knows, and refuses what came otherwise; the other is kept
// with the object, and compared by who reads all of it.

import { createHash } from 'node:crypto'
import { crc32c } from '../base/crc32c.ts'
import { readPiece } from './object-body.ts'
import { type ByteRange, type ObjectBody, PIECE_BYTES } from './object-store.ts'
import type { S3Options } from './s3-options.ts'

/** User metadata of an object that was written in one request. A reader of the whole object compares it. */
export const CRC_HEADER = 'x-amz-meta-crc32c'

export interface S3Checksum {
  readonly crc32c: string
  /** What the store is told. */
  readonly headers: Readonly<Record<string, string>>
}

/** Reads all of the range. */
export async function checksumOf(body: ObjectBody, range: ByteRange, kind: S3Options['checksum']): Promise<S3Checksum> {
  const md5 = kind === 'md5' ? createHash('md5') : undefined
  let crc = 0
  for await (const chunk of chunksOf(body, range)) {
    crc = crc32c(chunk, crc)
    md5?.update(chunk)
  }
  const text = crc32cText(crc)
  const headers: Record<string, string> =
    md5 === undefined ? { 'x-amz-checksum-crc32c': text } : { 'content-md5': md5.digest('base64') }
  return { crc32c: text, headers }
}

/** As S3 writes it. */
export function crc32cText(crc: number): string {
  const bytes = Buffer.alloc(4)
  bytes.writeUInt32BE(crc)
  return bytes.toString('base64')
}

/** Piece by piece, so that no more than one is in memory. */
export async function* chunksOf(body: ObjectBody, range: ByteRange): AsyncIterable<Uint8Array> {
  for (let from = range.from; from < range.to; from += PIECE_BYTES) {
    yield* await readPiece(body, { from, to: Math.min(from + PIECE_BYTES, range.to) })
  }
}
