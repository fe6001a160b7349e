// Checksums sent with uploads. The store verifies the kind that it supports and rejects a mismatch. A CRC32C is also
// stored with the object, and verified when the whole object is read.

import { createHash } from 'node:crypto'
import { crc32c } from '#foundation/base/crc32c.ts'
import { readBodyRange } from './object-body.ts'
import { type ByteRange, type ObjectBody, BODY_READ_BYTES_MAX } from './object-store.ts'
import type { S3Options } from './s3-options.ts'

/** The metadata header with the CRC32C of an object written in one request. Reads of the whole object verify it. */
export const CRC_HEADER = 'x-amz-meta-crc32c'

export interface S3Checksum {
  readonly crc32c: string
  /** The request headers that carry the checksum to the store. */
  readonly headers: Readonly<Record<string, string>>
}

/** Computes the checksums of a range, which requires reading all of it. */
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

/** Formats a CRC32C as S3 expects it: big-endian, in base64. */
export function crc32cText(crc: number): string {
  const bytes = Buffer.alloc(4)
  bytes.writeUInt32BE(crc)
  return bytes.toString('base64')
}

export async function* chunksOf(body: ObjectBody, range: ByteRange): AsyncIterable<Uint8Array> {
  for (let from = range.from; from < range.to; from += BODY_READ_BYTES_MAX) {
    yield* await readBodyRange(body, { from, to: Math.min(from + BODY_READ_BYTES_MAX, range.to) })
  }
}
