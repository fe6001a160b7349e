// An in-memory S3 server for tests. It is independent of the transport, and validates requests as real servers do.

import { createHash } from 'node:crypto'
import { crc32c } from '#foundation/base/crc32c.ts'
import type { OutgoingAnswer } from '#foundation/env/outgoing-http.ts'
import { isoTimeOf, parseS3Time } from '../iso-time.ts'
import { crc32cText } from '../s3-checksum.ts'
import { sha256, type S3Keys, signS3RequestHeaders, UNSIGNED_PAYLOAD } from '../s3-signature.ts'
import { xmlElements, xmlElementText, xmlRootOf } from '../xml.ts'

export interface TestS3Request {
  readonly method: string
  readonly url: URL
  /** Keyed by lower-case name. Includes `host`. */
  readonly headers: Readonly<Record<string, string | undefined>>
  readonly body: Uint8Array
}

export interface TestS3Options {
  readonly bucket: string
  readonly region: string
  readonly keys: S3Keys
  readonly nowMs: () => number
  /** Rejects bulk deletion, as Google Cloud Storage did for a long time. */
  readonly cantDeleteTogether?: boolean
  /** Ignores `start-after`, so that listings paginate only by continuation token. */
  readonly cantStartAfter?: boolean
}

export interface StoredObject {
  readonly bytes: Uint8Array
  readonly modifiedMs: number
  /** The request headers that are stored with the object. */
  readonly headers: Readonly<Record<string, string>>
}

interface Upload {
  readonly key: string
  readonly headers: Readonly<Record<string, string>>
  readonly hasChecksums: boolean
  readonly begunMs: number
  readonly parts: Map<number, { readonly etag: string; readonly bytes: Uint8Array }>
}

const SKEW_MS_MAX = 15 * 60_000

export class TestS3Error extends Error {
  readonly status: number
  readonly code: string
  readonly more: string
  constructor(status: number, code: string, more = '') {
    super(code)
    this.status = status
    this.code = code
    this.more = more
  }
}

export class TestS3 {
  options: TestS3Options
  readonly objects = new Map<string, StoredObject>()
  readonly uploads = new Map<string, Upload>()
  /** The requests received, such as `PUT a/b`, oldest first. */
  readonly requests: string[] = []
  /** The objects that listings show. A test may replace this to make them lag. */
  listed: () => ReadonlyMap<string, StoredObject> = () => this.objects
  #lastUpload = 0

  constructor(options: TestS3Options) {
    this.options = options
  }

  answer(request: TestS3Request): OutgoingAnswer {
    try {
      this.#checkSignature(request)
      return this.#answer(request)
    } catch (error) {
      if (!(error instanceof TestS3Error)) throw error
      return this.refusal(error)
    }
  }

  refusal({ status, code, more }: TestS3Error): OutgoingAnswer {
    const xml = `<?xml version="1.0" encoding="UTF-8"?>\n<Error><Code>${code}</Code>${more}</Error>`
    return this.#response(status, xml)
  }

  #answer(request: TestS3Request): OutgoingAnswer {
    const { method, url, body } = request
    const [, bucket, key = ''] = /^\/([^/]*)\/?(.*)$/.exec(decodeURIComponent(url.pathname)) ?? []
    const query = url.searchParams
    this.requests.push(`${method} ${key}${[...query.keys()].map((name) => ` ${name}`).join('')}`)
    if (bucket !== this.options.bucket) throw new TestS3Error(404, 'NoSuchBucket')
    if (key === '') {
      if (method === 'GET' && query.get('list-type') === '2') return this.#list(query)
      if (method === 'GET' && query.has('uploads')) return this.#listUploads()
      if (method === 'POST' && query.has('delete')) return this.#deleteAll(request)
      throw new TestS3Error(501, 'NotImplemented')
    }
    const uploadId = query.get('uploadId')
    if (method === 'POST' && query.has('uploads')) return this.#begin(key, request)
    if (uploadId !== null) return this.#uploadPart(uploadId, request)
    switch (method) {
      case 'PUT':
        this.#checkContent(request)
        this.#store(key, body, keptHeaders(request))
        return this.#response(200, '', { etag: etagOf(body) })
      case 'GET':
      case 'HEAD':
        return this.#read(key, request)
      case 'DELETE':
        this.objects.delete(key)
        return this.#response(204, '')
      default:
        throw new TestS3Error(405, 'MethodNotAllowed')
    }
  }

  #read(key: string, { method, headers }: TestS3Request): OutgoingAnswer {
    const found = this.objects.get(key)
    if (found === undefined) throw new TestS3Error(404, 'NoSuchKey')
    const { bytes } = found
    const own = { ...found.headers, etag: etagOf(bytes) }
    const length = { 'content-length': String(bytes.length) }
    if (method === 'HEAD') {
      return { status: 200, headers: { ...own, ...length }, body: new Uint8Array() }
    }
    const range = /^bytes=(\d+)-(\d+)$/.exec(headers['range'] ?? '')
    if (range === null) return { status: 200, headers: { ...own, ...length }, body: bytes }
    const from = Number(range[1])
    if (from >= bytes.length) throw new TestS3Error(416, 'InvalidRange')
    const last = Math.min(Number(range[2]), bytes.length - 1)
    return {
      status: 206,
      headers: { ...own, 'content-range': `bytes ${from}-${last}/${bytes.length}` },
      body: bytes.subarray(from, last + 1),
    }
  }

  #list(query: URLSearchParams): OutgoingAnswer {
    // S3 itself ignores `start-after` then, but other stores do not.
    if (query.has('start-after') && query.has('continuation-token')) throw new TestS3Error(400, 'InvalidArgument')
    const name = this.options.cantStartAfter === true ? null : query.get('start-after')
    const after = query.get('continuation-token') ?? name ?? ''
    const prefix = query.get('prefix') ?? ''
    const all = [...this.listed()]
      .filter(([key]) => key.startsWith(prefix) && key > after)
      .toSorted(([a], [b]) => (a < b ? -1 : 1))
    const page = all.slice(0, Number(query.get('max-keys') ?? 1000))
    const contents = page.map(
      ([key, { bytes, modifiedMs }]) =>
        `<Contents><Key>${key.replaceAll('&', '&amp;')}</Key><LastModified>${isoTimeOf(modifiedMs)}</LastModified>` +
        `<ETag>&quot;x&quot;</ETag><Size>${bytes.length}</Size></Contents>`,
    )
    const next = page.length < all.length ? `<NextContinuationToken>${page.at(-1)![0]}</NextContinuationToken>` : ''
    const isTruncated = `<IsTruncated>${next !== ''}</IsTruncated>`
    return this.#response(
      200,
      `<?xml version="1.0"?><ListBucketResult xmlns="x">${isTruncated}${next}${contents.join('')}</ListBucketResult>`,
    )
  }

  #deleteAll(request: TestS3Request): OutgoingAnswer {
    if (this.options.cantDeleteTogether === true) throw new TestS3Error(400, 'InvalidArgument')
    if (request.headers['content-md5'] === undefined) throw new TestS3Error(400, 'InvalidRequest')
    this.#checkContent(request)
    const xml = xmlRootOf(request.body)
    const keys = xmlElements(xml, 'Object').map((object) => xmlElementText(object, 'Key') ?? '')
    if (keys.length > 1000) throw new TestS3Error(400, 'MalformedXML')
    for (const key of keys) this.objects.delete(key)
    return this.#response(200, '<DeleteResult></DeleteResult>')
  }

  #begin(key: string, request: TestS3Request): OutgoingAnswer {
    const id = `up+load/${++this.#lastUpload}=`
    this.uploads.set(id, {
      key,
      headers: keptHeaders(request),
      hasChecksums: request.headers['x-amz-checksum-algorithm'] === 'CRC32C',
      begunMs: this.options.nowMs(),
      parts: new Map(),
    })
    return this.#response(
      200,
      `<InitiateMultipartUploadResult><UploadId>${id}</UploadId></InitiateMultipartUploadResult>`,
    )
  }

  #listUploads(): OutgoingAnswer {
    const uploads = [...this.uploads].map(
      ([id, { key, begunMs }]) =>
        `<Upload><Key>${key}</Key><UploadId>${id}</UploadId><Initiated>${isoTimeOf(begunMs)}</Initiated></Upload>`,
    )
    return this.#response(200, `<ListMultipartUploadsResult>${uploads.join('')}</ListMultipartUploadsResult>`)
  }

  #uploadPart(id: string, request: TestS3Request): OutgoingAnswer {
    const upload = this.uploads.get(id)
    if (upload === undefined) throw new TestS3Error(404, 'NoSuchUpload')
    const { method, url, body, headers } = request
    if (method === 'DELETE') {
      this.uploads.delete(id)
      return this.#response(204, '')
    }
    if (method === 'POST') return this.#complete(id, upload, Buffer.from(body).toString())
    const isChecked = headers['x-amz-checksum-crc32c'] !== undefined
    if (isChecked !== upload.hasChecksums) throw new TestS3Error(400, 'InvalidRequest')
    this.#checkContent(request)
    const etag = etagOf(body)
    upload.parts.set(Number(url.searchParams.get('partNumber')), { etag, bytes: body })
    return this.#response(200, '', { etag })
  }

  #complete(id: string, upload: Upload, xml: string): OutgoingAnswer {
    const parts = xmlElements(xmlRootOf(Buffer.from(xml)), 'Part').map((part) => {
      const stored = upload.parts.get(Number(xmlElementText(part, 'PartNumber')))
      const isRight = stored !== undefined && xmlElementText(part, 'ETag') === stored.etag
      const sum = xmlElementText(part, 'ChecksumCRC32C')
      const expected = upload.hasChecksums && isRight ? crc32cText(crc32c(stored.bytes)) : undefined
      if (!isRight || sum !== expected) throw new TestS3Error(400, 'InvalidPart')
      return stored.bytes
    })
    this.#store(upload.key, Buffer.concat(parts), upload.headers)
    this.uploads.delete(id)
    return this.#response(200, '<CompleteMultipartUploadResult></CompleteMultipartUploadResult>')
  }

  #store(key: string, bytes: Uint8Array, headers: Readonly<Record<string, string>>): void {
    this.objects.set(key, { bytes: bytes.slice(), modifiedMs: this.options.nowMs(), headers })
  }

  #checkContent({ headers, body }: TestS3Request): void {
    const [md5, crc] = [headers['content-md5'], headers['x-amz-checksum-crc32c']]
    const isRight =
      (md5 === undefined || md5 === createHash('md5').update(body).digest('base64')) &&
      (crc === undefined || crc === crc32cText(crc32c(body)))
    if (!isRight) throw new TestS3Error(400, 'BadDigest')
  }

  #checkSignature({ method, url, headers, body }: TestS3Request): void {
    const { keys, region, nowMs } = this.options
    const told = headers['authorization'] ?? ''
    const [, id, scoped, names = ''] = /Credential=([^/]+)\/\d+\/([^/]+)\/.*SignedHeaders=([^,]+),/.exec(told) ?? []
    if (id !== keys.accessKeyId) throw new TestS3Error(403, 'InvalidAccessKeyId')
    if (scoped !== region) {
      throw new TestS3Error(400, 'AuthorizationHeaderMalformed', `<Region>${region}</Region>`)
    }
    const time = (headers['x-amz-date'] ?? '').replace(
      /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z$/,
      '$1-$2-$3T$4:$5:$6Z',
    )
    const signedMs = parseS3Time(time) ?? 0
    if (Math.abs(signedMs - nowMs()) > SKEW_MS_MAX) throw new TestS3Error(403, 'RequestTimeTooSkewed')
    const payload = headers['x-amz-content-sha256'] ?? ''
    const own = ['host', 'x-amz-content-sha256', 'x-amz-date', 'x-amz-security-token']
    const signed = names.split(';').filter((name) => !own.includes(name))
    const expected = signS3RequestHeaders(
      {
        method,
        payload,
        host: headers['host'] ?? '',
        path: url.pathname,
        query: url.search.slice(1),
        headers: Object.fromEntries(signed.map((name) => [name, headers[name] ?? ''])),
      },
      { keys, region, nowMs: signedMs },
    )
    if (told !== expected['authorization']) throw new TestS3Error(403, 'SignatureDoesNotMatch')
    if (payload !== UNSIGNED_PAYLOAD && payload !== sha256(body)) {
      throw new TestS3Error(400, 'XAmzContentSHA256Mismatch')
    }
  }

  #response(status: number, text: string, headers: Readonly<Record<string, string>> = {}): OutgoingAnswer {
    const date = isoTimeOf(this.options.nowMs())
    return { status, headers: { date, ...headers }, body: new TextEncoder().encode(text) }
  }
}

const etagOf = (bytes: Uint8Array): string => `"${createHash('md5').update(bytes).digest('hex')}"`

function keptHeaders({ headers }: TestS3Request): Readonly<Record<string, string>> {
  const kept = Object.entries(headers).filter(([name]) => /^x-amz-(meta-|server-side|storage)/.test(name))
  return Object.fromEntries(kept.map(([name, value]) => [name, value ?? '']))
}
