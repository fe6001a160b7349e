// Writes a large object as a multipart upload, so that a failure resends only one part.
// `defectOf` says what is wrong with a response despite its success status, which makes the client retry.

import type { OutgoingAnswer } from '#foundation/env/outgoing-http.ts'
import type { ObjectBody } from './object-store.ts'
import { checksumOf, chunksOf } from './s3-checksum.ts'
import type { S3Client } from './s3-client.ts'
import { headObject } from './store-reading.ts'
import { completeMultipartUploadXml, type S3Part } from './s3-xml.ts'
import { xmlElementText, xmlRootOf } from './xml.ts'

/** Base timeout for completing an upload. Some stores copy all parts before they respond. */
const COMPLETION_TIMEOUT_MS = 60_000
const COPIED_BYTES_PER_MS_MIN = 5_000

/** The object becomes visible only when the upload is completed. The caller confirms that it exists. */
export async function putMultipartObject(client: S3Client, name: string, body: ObjectBody): Promise<void> {
  const { checksum, headers, partBytes } = client.options
  const doing = `write ${name}`
  const begun = await client.send({
    doing,
    method: 'POST',
    name,
    query: { uploads: '' },
    headers: { ...headers, ...(checksum === 'crc32c' ? { 'x-amz-checksum-algorithm': 'CRC32C' } : {}) },
    defectOf: (answer) => (uploadIdOf(answer) === '' ? 'it is not a complete result with an UploadId' : undefined),
  })
  const uploadId = uploadIdOf(begun)
  try {
    const parts: S3Part[] = []
    for (let from = 0; from < body.bytes; from += partBytes) {
      const range = { from, to: Math.min(from + partBytes, body.bytes) }
      const sum = await checksumOf(body, range, checksum)
      const number = parts.length + 1
      const answer = await client.send({
        doing,
        method: 'PUT',
        name,
        headers: sum.headers,
        defectOf: (part) => (part.headers['etag'] ? undefined : 'it has no ETag'),
        query: { partNumber: String(number), uploadId },
        body: { bytes: range.to - range.from, pieces: () => chunksOf(body, range) },
      })
      const etag = answer.headers['etag']!
      parts.push({ number, etag, crc32c: checksum === 'crc32c' ? sum.crc32c : undefined })
    }
    await complete(client, { name, bytes: body.bytes, uploadId, parts })
  } catch (error) {
    // Abort, because orphaned parts are invisible but billed. If that fails too, they are left to the bucket's
    // lifecycle rules.
    await client.trySend({ doing, method: 'DELETE', name, query: { uploadId }, isTriedOnce: true })
    throw error
  }
}

async function complete(
  client: S3Client,
  upload: {
    readonly name: string
    readonly bytes: number
    readonly uploadId: string
    readonly parts: readonly S3Part[]
  },
): Promise<void> {
  const { name, bytes, uploadId, parts } = upload
  const doing = `write ${name}`
  const outcome = await client.trySend({
    doing,
    method: 'POST',
    name,
    query: { uploadId },
    pauseMs: COMPLETION_TIMEOUT_MS + Math.floor(bytes / COPIED_BYTES_PER_MS_MIN),
    body: completeMultipartUploadXml(parts),
    result: 'CompleteMultipartUploadResult',
  })
  if ('status' in outcome) return
  // Check whether the object exists before failing, because an earlier attempt may have completed the upload but lost
  // its response.
  if (outcome.error.code !== 'unavailable') throw outcome.error
  if ((await headObject(client, name, doing))?.bytes !== bytes) throw outcome.error
}

function uploadIdOf({ body }: OutgoingAnswer): string {
  const xml = xmlRootOf(body)
  // `rclone serve s3` names the root element `InitiateMultipartUpload`, without `Result`.
  const roots = ['InitiateMultipartUploadResult', 'InitiateMultipartUpload']
  return roots.includes(xml?.name ?? '') ? (xmlElementText(xml, 'UploadId') ?? '') : ''
}
