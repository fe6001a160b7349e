// Builds and parses the few S3 XML documents that the object store needs. Object names contain no special characters
// (base/object-name.ts), so only the quotes around an ETag need escaping.

import { parseS3Time } from './iso-time.ts'
import type { ListedObject } from './object-store.ts'
import { type XmlElement, xmlElements, xmlElementText } from './xml.ts'

export interface S3ListPage {
  readonly objects: readonly ListedObject[]
  /** The continuation token for the next page, or undefined on the last page. */
  readonly next: string | undefined
}

export interface S3Part {
  readonly number: number
  readonly etag: string
  readonly crc32c?: string | undefined
}

/**
 * Parses a ListBucketResult, or returns its defect. Incomplete entries are rejected, because callers delete objects by
 * their age.
 */
export function readListPage(xml: XmlElement | undefined, prefix: string): S3ListPage | { readonly defect: string } {
  const objects: ListedObject[] = []
  for (const content of xmlElements(xml, 'Contents')) {
    const [name, size] = [xmlElementText(content, 'Key'), xmlElementText(content, 'Size') ?? '']
    const modifiedMs = parseS3Time(xmlElementText(content, 'LastModified'))
    if (name === undefined || !/^\d+$/.test(size) || modifiedMs === undefined) {
      return { defect: 'an entry has no valid Key, Size or LastModified' }
    }
    if (!name.startsWith(prefix)) return { defect: `it lists ${name}, which is outside ${prefix}` }
    objects.push({ name, bytes: Number(size), modifiedMs })
  }
  if (objects.length === 0 && Number(xmlElementText(xml, 'KeyCount')) > 0) {
    return { defect: 'it has none of the entries that its KeyCount announces' }
  }
  const token = xmlElementText(xml, 'NextContinuationToken') ?? ''
  // Some stores leave IsTruncated out when it is false.
  const isTruncated = xmlElementText(xml, 'IsTruncated') ?? String(token !== '')
  return { objects, next: isTruncated === 'false' ? undefined : token }
}

export function deleteObjectsXml(names: readonly string[]): string {
  const objects = names.map((name) => `<Object><Key>${name}</Key></Object>`)
  return `<Delete xmlns="${NAMESPACE}"><Quiet>true</Quiet>${objects.join('')}</Delete>`
}

export function completeMultipartUploadXml(parts: readonly S3Part[]): string {
  const listed = parts.map(
    ({ number, etag, crc32c }) =>
      `<Part><PartNumber>${number}</PartNumber><ETag>${etag.replaceAll('"', '&quot;')}</ETag>` +
      `${crc32c === undefined ? '' : `<ChecksumCRC32C>${crc32c}</ChecksumCRC32C>`}</Part>`,
  )
  return `<CompleteMultipartUpload xmlns="${NAMESPACE}">${listed.join('')}</CompleteMultipartUpload>`
}

const NAMESPACE = 'http://s3.amazonaws.com/doc/2006-03-01/'
