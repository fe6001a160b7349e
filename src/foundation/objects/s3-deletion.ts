// Deletes objects in bulk (DeleteObjects) if the store supports it, and one by one otherwise.

import { createHash } from 'node:crypto'
import type { S3Client } from './s3-client.ts'
import { BAD_RESPONSE } from './store-failure.ts'
import { deleteObjectsXml } from './s3-xml.ts'
import { xmlElements, xmlElementText, xmlRootOf } from './xml.ts'

/** S3's limit on keys per DeleteObjects request. */
const BULK_KEYS_MAX = 1000
const SINGLE_AT_A_TIME = 8

export class S3ObjectDeleter {
  readonly #client: S3Client
  /** Whether the store supports bulk deletion. Undefined until it has been tried. */
  #supportsBulk: boolean | undefined

  constructor(client: S3Client) {
    this.#client = client
  }

  async delete(names: readonly string[]): Promise<void> {
    for (let from = 0; from < names.length; from += BULK_KEYS_MAX) {
      const some = names.slice(from, from + BULK_KEYS_MAX)
      const left = some.length > 1 ? await this.#deleteInBulk(some) : some
      await this.#deleteSingly(left)
      // The bulk request was rejected but single deletions worked, so the store lacks bulk deletion.
      if (left === some && some.length > 1) this.#supportsBulk ??= false
    }
  }

  /** Tries a bulk deletion, and returns the names that still have to be deleted. */
  async #deleteInBulk(names: readonly string[]): Promise<readonly string[]> {
    if (this.#supportsBulk === false) return names
    const { prefix } = this.#client.options
    const body = deleteObjectsXml(names.map((name) => `${prefix}${name}`))
    const outcome = await this.#client.trySend({
      doing: `delete ${names.length} objects`,
      method: 'POST',
      query: { delete: '' },
      body,
      // Most stores require Content-MD5 here, even if they support other checksums.
      headers: { 'content-md5': createHash('md5').update(body).digest('base64') },
      bytesMax: 1024 * BULK_KEYS_MAX,
      result: 'DeleteResult',
    })
    if (!('status' in outcome)) {
      if (outcome.error.code === 'refused' || outcome.reason === BAD_RESPONSE) return names
      throw outcome.error
    }
    this.#supportsBulk = true
    // The response lists the keys that failed. Each is retried singly, which either succeeds or reports the reason.
    const refused = xmlElements(xmlRootOf(outcome.body), 'Error')
    const keys = new Set(refused.map((error) => xmlElementText(error, 'Key')))
    const left = names.filter((name) => keys.has(`${prefix}${name}`))
    // If an error does not match any requested key, retry all keys, because it is unknown which one failed.
    return left.length < keys.size ? names : left
  }

  async #deleteSingly(names: readonly string[]): Promise<void> {
    for (let from = 0; from < names.length; from += SINGLE_AT_A_TIME) {
      const some = names.slice(from, from + SINGLE_AT_A_TIME)
      await Promise.all(some.map((name) => this.#deleteOne(name)))
    }
  }

  async #deleteOne(name: string): Promise<void> {
    const outcome = await this.#client.trySend({
      doing: `delete ${name}`,
      method: 'DELETE',
      name,
      defectOf: ({ body }) => (body.length === 0 ? undefined : 'it has a body, which S3 does not send'),
    })
    if (!('status' in outcome) && outcome.error.code !== 'not-found') throw outcome.error
  }
}
