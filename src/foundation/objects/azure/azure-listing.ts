// Lists the blobs of a container, page by page.
// A defect is what is wrong with a response despite its success status. The client then retries the request.

import { assert } from '#foundation/base/assert.ts'
import { isObjectName } from '#foundation/base/object-name.ts'
import { parseS3Time } from '../iso-time.ts'
import { type ListedObject, type ObjectList, ObjectStoreError } from '../object-store.ts'
import type { AzureClient } from './azure-client.ts'
import { type XmlElement, xmlElements, xmlElementText } from '../xml.ts'

const LIST_BYTES_MAX = 16 * 1024 * 1024
const HIERARCHICAL =
  'list objects: the storage account has a hierarchical namespace (Data Lake Storage), which is not supported; use one without'

interface Page {
  readonly objects: readonly ListedObject[]
  /** Empty on the last page. */
  readonly marker: string
}

export async function listBlobs(client: AzureClient, prefix: string, after: string): Promise<ObjectList> {
  const { prefix: own, pageObjects } = client.options
  const query = {
    restype: 'container',
    comp: 'list',
    // One more, because the blob that `startFrom` names is listed too.
    maxresults: String(pageObjects + 1),
    ...(`${own}${prefix}` !== '' && { prefix: `${own}${prefix}` }),
    ...(after > prefix && { startFrom: `${own}${after}` }),
  }
  const objects: ListedObject[] = []
  let marker = ''
  // Azure may end a page early, even before its first blob.
  do {
    const page = await readPage(client, marker === '' ? query : { ...query, marker })
    const named = page.objects.map((object) => ({ ...object, name: object.name.slice(own.length) }))
    objects.push(...named.filter(({ name }) => name > after && isObjectName(name)))
    marker = page.marker
  } while (marker !== '' && objects.length < pageObjects)
  return { objects: objects.slice(0, pageObjects), more: marker !== '' || objects.length > pageObjects }
}

async function readPage(client: AzureClient, query: Readonly<Record<string, string>>): Promise<Page> {
  let page: Page | undefined
  await client.send({
    doing: 'list objects',
    method: 'GET',
    query,
    bytesMax: LIST_BYTES_MAX,
    result: 'EnumerationResults',
    defectOf: (answer, xml) => {
      const read = parsePage(xml, query['prefix'] ?? '', client.clockSkewMsOf(answer))
      if ('defect' in read) return read.defect
      page = read
      return read.marker === query['marker'] ? 'it repeats the marker' : undefined
    },
  })
  assert(page !== undefined, 'an accepted listing was parsed')
  return page
}

function parsePage(xml: XmlElement | undefined, prefix: string, skewMs: number): Page | { readonly defect: string } {
  // Only such accounts have this element. They list directories as blobs, and in another order.
  if (xmlElementText(xml, 'ResourceType') !== undefined) throw new ObjectStoreError('refused', HIERARCHICAL)
  const objects: ListedObject[] = []
  for (const blob of xmlElements(xml, 'Blob')) {
    // None of our names needs encoding.
    if (xmlElements(blob, 'Name')[0]?.attributes['Encoded'] === 'true') continue
    const [name, size] = [xmlElementText(blob, 'Name'), xmlElementText(blob, 'Content-Length') ?? '']
    const modifiedMs = parseS3Time(xmlElementText(blob, 'Last-Modified'))
    if (name?.startsWith(prefix) !== true || !/^\d{1,15}$/.test(size) || modifiedMs === undefined) {
      return { defect: 'an entry has no valid Name, Content-Length or Last-Modified' }
    }
    objects.push({ name, bytes: Number(size), modifiedMs: modifiedMs - skewMs })
  }
  return { objects, marker: xmlElementText(xml, 'NextMarker') ?? '' }
}
