// Lists what is in a bucket, page by page.
// A defect is what is wrong with a response despite its success status. The client then retries the request.

import { assert } from '#foundation/base/assert.ts'
import { isObjectName } from '#foundation/base/object-name.ts'
import { type ObjectList, ObjectStoreError } from './object-store.ts'
import type { S3Client } from './s3-client.ts'
import { readListPage, type S3ListPage } from './s3-xml.ts'

const LIST_BYTES_MAX = 16 * 1024 * 1024
/** The most continuation tokens that are cached, one for each listing that may still be in progress. */
const TOKENS_MAX = 100

export class S3BucketLister {
  readonly #client: S3Client
  /**
   * Continuation tokens, keyed by the prefix and the last name of the previous page. Every store paginates correctly
   * with its own token, but not all do with `start-after`.
   */
  readonly #tokens = new Map<string, string>()

  constructor(client: S3Client) {
    this.#client = client
  }

  async list(prefix: string, after: string): Promise<ObjectList> {
    const { prefix: own, pageObjects } = this.#client.options
    const query = { 'list-type': '2', 'max-keys': String(pageObjects), prefix: `${own}${prefix}` }
    const start = after === '' ? {} : { 'start-after': `${own}${after}` }
    const place = `${prefix} ${after}`
    let token = this.#tokens.get(place)
    for (;;) {
      // Some stores refuse a request with both.
      const position = token === undefined ? start : { 'continuation-token': token }
      const page = await this.#page({ ...query, ...position }).catch((error: unknown) => {
        // Forget the continuation token if the request was refused, because the token may have expired.
        if (error instanceof ObjectStoreError && error.code === 'refused') this.#tokens.delete(place)
        throw error
      })
      const objects = page.objects
        .map((object) => ({ ...object, name: object.name.slice(own.length) }))
        // Skip the placeholder objects that web consoles create for folders.
        .filter(({ name }) => isObjectName(name))
      token = page.next
      if (token === undefined) return { objects, more: false }
      const last = objects.at(-1)
      // An empty page gives the caller no name to continue from, so fetch the next one.
      if (last === undefined) continue
      this.#remember(`${prefix} ${last.name}`, token)
      return { objects, more: true }
    }
  }

  #remember(place: string, token: string): void {
    const [oldest] = this.#tokens.keys()
    if (oldest !== undefined && this.#tokens.size === TOKENS_MAX) this.#tokens.delete(oldest)
    this.#tokens.set(place, token)
  }

  async #page(query: Readonly<Record<string, string>>): Promise<S3ListPage> {
    let page: S3ListPage | undefined
    const answer = await this.#client.send({
      doing: 'list objects',
      method: 'GET',
      query,
      bytesMax: LIST_BYTES_MAX,
      result: 'ListBucketResult',
      defectOf: (_, xml) => {
        const read = readListPage(xml, query['prefix'] ?? '')
        if ('defect' in read) return read.defect
        page = read
        const isStuck = read.next !== undefined && read.next === query['continuation-token']
        return isStuck ? 'it repeats the continuation token' : undefined
      },
    })
    assert(page !== undefined, 'an accepted listing was parsed')
    // A truncated page without a continuation token means that the store supports only ListObjects v1, and would repeat
    // this page for ever.
    if (page.next === '') {
      const { endpoint } = this.#client.options
      throw new ObjectStoreError('refused', `list objects: ${endpoint} does not support ListObjectsV2`)
    }
    const aheadMs = this.#client.clockSkewMsOf(answer)
    const objects = page.objects.map((object) => ({ ...object, modifiedMs: object.modifiedMs - aheadMs }))
    return { ...page, objects }
  }
}
