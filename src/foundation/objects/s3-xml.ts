// Builds and parses the few S3 XML documents that the object store needs. Object names contain no special characters
// (base/object-name.ts), so only the quotes around an ETag need escaping.

import { parseS3Time } from './iso-time.ts'
import type { ListedObject } from './object-store.ts'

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

export function xmlElementText(xml: string, name: string): string | undefined {
  const found = new RegExp(`<${name}>([^<]*)</${name}>`).exec(xml)?.[1]
  return found === undefined ? undefined : unescaped(found)
}

/**
 * Returns the content of every element with this name; they must not be nested. Runs in linear time even with unclosed
 * tags.
 */
export function xmlElements(xml: string, name: string): readonly string[] {
  const [begin, end] = [`<${name}>`, `</${name}>`]
  const found: string[] = []
  for (let at = 0; ;) {
    const from = xml.indexOf(begin, at)
    const to = from < 0 ? -1 : xml.indexOf(end, from)
    if (to < 0) return found
    found.push(xml.slice(from + begin.length, to))
    at = to + end.length
  }
}

/** The name of the root element; undefined if the text does not begin as XML does. */
export function xmlRootName(xml: string): string | undefined {
  return /^\s*(?:<\?xml[^>]*>\s*)?<(\w+)[\s/>]/.exec(xml)?.[1]
}

/** Whether the text is a document with this root element, and is not cut off. */
export function isCompleteXmlDocument(xml: string, root: string): boolean {
  if (xmlRootName(xml) !== root) return false
  const lastTag = xml.slice(xml.lastIndexOf('<')).trimEnd()
  return lastTag === `</${root}>` || (xmlRootName(lastTag) === root && lastTag.endsWith('/>'))
}

/**
 * Parses a ListBucketResult, or returns its defect. Incomplete entries are rejected, because callers delete objects by
 * their age.
 */
export function readListPage(xml: string, prefix: string): S3ListPage | { readonly defect: string } {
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
const ENTITIES: ReadonlyMap<string, string> = new Map([
  ['amp', '&'],
  ['lt', '<'],
  ['gt', '>'],
  ['quot', '"'],
  ['apos', "'"],
])
const CODE_POINT_MAX = 0x10ffff

/** Decodes XML entities. Unknown or invalid ones are left unchanged. */
function unescaped(text: string): string {
  return text.replaceAll(/&(?:#(\d+)|#x([0-9a-f]+)|(\w+));/gi, (all, decimal, hex, name) => {
    if (name !== undefined) return ENTITIES.get(name) ?? all
    const code = decimal === undefined ? parseInt(hex, 16) : Number(decimal)
    return code <= CODE_POINT_MAX ? String.fromCodePoint(code) : all
  })
}
