// An object store backed by a bucket of S3 or of an S3-compatible service.

import { checkObjectName } from './checked-name.ts'
import { type ByteRange, type ObjectBody, type ObjectList, type ObjectStore, ObjectStoreError } from './object-store.ts'
import { checksumOf, chunksOf, CRC_HEADER } from './s3-checksum.ts'
import type { S3Client } from './s3-client.ts'
import { S3ObjectDeleter } from './s3-deletion.ts'
import { S3BucketLister } from './s3-listing.ts'
import { putMultipartObject } from './s3-multipart.ts'
import { headObject, getObject, getObjectRange } from './s3-reading.ts'

export class S3Store implements ObjectStore {
  readonly #client: S3Client
  readonly #deletion: S3ObjectDeleter
  readonly #listing: S3BucketLister

  constructor(client: S3Client) {
    this.#client = client
    this.#deletion = new S3ObjectDeleter(client)
    this.#listing = new S3BucketLister(client)
  }

  async put(name: string, body: ObjectBody): Promise<void> {
    checkObjectName(name)
    if (body.bytes <= this.#client.options.partBytes) return this.#putWhole(name, body)
    await putMultipartObject(this.#client, name, body)
    const defect = await this.#defectOfStored(name, { bytes: body.bytes })
    if (defect === undefined) return
    throw new ObjectStoreError('unavailable', `write ${name}: the store completed the multipart upload, but ${defect}`)
  }

  async get(name: string, range?: ByteRange): Promise<Uint8Array> {
    checkObjectName(name)
    if (range === undefined) return getObject(this.#client, name)
    return range.to <= range.from ? new Uint8Array() : getObjectRange(this.#client, name, range)
  }

  async delete(names: readonly string[]): Promise<void> {
    names.forEach(checkObjectName)
    await this.#deletion.delete(names)
  }

  list(prefix: string, after = ''): Promise<ObjectList> {
    return this.#listing.list(prefix, after)
  }

  async #putWhole(name: string, body: ObjectBody): Promise<void> {
    const { checksum, headers } = this.#client.options
    const range = { from: 0, to: body.bytes }
    const sum = await checksumOf(body, range, checksum)
    await this.#client.send({
      doing: `write ${name}`,
      method: 'PUT',
      name,
      headers: { ...headers, ...sum.headers, [CRC_HEADER]: sum.crc32c },
      body: { bytes: body.bytes, pieces: () => chunksOf(body, range) },
      // Confirm the write with a HEAD request, because an empty success response might come from a proxy rather than the store.
      defectOf: () => this.#defectOfStored(name, { bytes: body.bytes, crc32c: sum.crc32c }),
    })
  }

  /** Checks that the store holds the object as written, because callers then delete their local data. Returns the mismatch, if any. */
  async #defectOfStored(
    name: string,
    written: { readonly bytes: number; readonly crc32c?: string },
  ): Promise<string | undefined> {
    const head = await headObject(this.#client, name, `confirm the write of ${name}`)
    if (head === undefined) return 'the object does not exist afterwards'
    if (head.bytes !== written.bytes) {
      return `the stored object has ${head.bytes} bytes instead of ${written.bytes}`
    }
    const isOther = head.crc32c !== undefined && head.crc32c !== written.crc32c
    return isOther ? 'the stored object has another checksum' : undefined
  }
}
