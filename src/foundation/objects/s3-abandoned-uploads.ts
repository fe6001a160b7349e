// Multipart uploads whose node died before it completed or aborted them. Their parts are billed, and no listing of
// objects shows them.

import { isObjectName } from '#foundation/base/object-name.ts'
import { parseS3Time } from './iso-time.ts'
import type { S3Client } from './s3-client.ts'
import { xmlElements, xmlElementText, xmlRootOf } from './xml.ts'

/**
 * The age at which an upload counts as abandoned. Aborting a live upload by mistake is safe, because its put fails and
 * is retried.
 */
const AGE_MS_MIN = 24 * 3_600_000
const LIST_BYTES_MAX = 4 * 1024 * 1024
/** Listing pages per sweep. The next sweep handles the rest. */
const PAGES_MAX = 10

/**
 * Aborts the uploads in `folder` (which ends with a slash) that are a day old by the store's own clock, and returns
 * their number. Other programs may use the bucket, so the folder must be one that only Chronik writes to. Fails with
 * ObjectStoreError.
 */
export async function abortAbandonedUploads(client: S3Client, folder: string): Promise<number> {
  const { prefix: root } = client.options
  const prefix = `${root}${folder}`
  let markers = {}
  let aborted = 0
  for (let page = 0; page < PAGES_MAX; page++) {
    const { headers, body } = await client.send({
      doing: 'list multipart uploads',
      method: 'GET',
      bytesMax: LIST_BYTES_MAX,
      query: { uploads: '', prefix, ...markers },
      result: 'ListMultipartUploadsResult',
    })
    const xml = xmlRootOf(body)
    const nowMs = parseS3Time(headers['date']) ?? -Infinity
    for (const upload of xmlElements(xml, 'Upload')) {
      const [key = '', uploadId] = [xmlElementText(upload, 'Key'), xmlElementText(upload, 'UploadId')]
      const name = key.slice(root.length)
      const isOld = (parseS3Time(xmlElementText(upload, 'Initiated')) ?? Infinity) <= nowMs - AGE_MS_MIN
      // Skip an entry without an upload id, because the DELETE would then remove the object itself.
      if (!isOld || !uploadId || !key.startsWith(prefix) || !isObjectName(name)) continue
      const doing = `abort the multipart upload of ${name}`
      const outcome = await client.trySend({ doing, method: 'DELETE', name, query: { uploadId } })
      if ('status' in outcome) aborted++
      // Another node may have aborted the upload first.
      else if (!['NoSuchUpload', 'NoSuchKey'].includes(outcome.reason)) throw outcome.error
    }
    if (xmlElementText(xml, 'IsTruncated') !== 'true') break
    markers = {
      'key-marker': xmlElementText(xml, 'NextKeyMarker') ?? '',
      'upload-id-marker': xmlElementText(xml, 'NextUploadIdMarker') ?? '',
    }
  }
  return aborted
}
