// The costliest payloads within the documented limits, for `costs.suite.ts`.

import { createHmac } from 'node:crypto'
import { constants, gzipSync, zstdCompressSync } from 'node:zlib'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { BATCH_HEADER_BYTES } from '#foundation/records/batch-header.ts'
import { assembleBatchWithCrc, buildBatch } from '#foundation/records/build.ts'
import { type Codec, compress, CHECKED_UNCOMPRESSED_BYTES_MAX } from '#foundation/records/codecs.ts'
import { recompressBatch } from '#foundation/records/rewrite.ts'

const MIB = 1024 * 1024
const NEAR_LIMIT_BYTES = 63 * MIB
const CHECKED_NEAR_LIMIT_BYTES = CHECKED_UNCOMPRESSED_BYTES_MAX - 1024
const CODECS = ['gzip', 'snappy', 'lz4', 'zstd'] as const
export const GITHUB_SECRET = 'a secret of this test'

/** The schemas of the topics that validate their payloads, in the order of their ids. */
export const SCHEMAS = {
  json: { schemaType: 'JSON', schema: '{"type":["array","string"]}' },
  avro: { schemaType: 'AVRO', schema: '{"type":"array","items":"string"}' },
  protobuf: { schemaType: 'PROTOBUF', schema: 'syntax = "proto3"; message M { repeated string a = 1; }' },
}

export interface Batch {
  readonly topic: string
  readonly bytes: Uint8Array
  readonly expected: ErrorCode
}

export interface Post {
  readonly topic: string
  readonly body: Buffer<ArrayBuffer>
  readonly headers: Readonly<Record<string, string>>
  readonly expected: number
}

const plainBatchOf = (values: readonly Uint8Array[]): Uint8Array =>
  buildBatch(values.map((value) => ({ key: null, value, timestampMs: Date.now() })))
const copies = (value: Uint8Array, bytes: number): Uint8Array[] =>
  Array.from({ length: Math.floor(bytes / (value.length + 12)) }, () => value)

function batchesOf(topic: string, values: Uint8Array[], expected: ErrorCode, codecs: readonly Codec[] = CODECS) {
  const plain = plainBatchOf(values)
  const payload = plain.subarray(BATCH_HEADER_BYTES)
  return codecs.map((codec): Batch => ({ topic, bytes: recompressBatch(plain, payload, { codec }), expected }))
}

/** The records of one large value, compressed by `encode` under the header of `codec`. */
function unusualBatch(codec: Codec, encode: (records: Uint8Array) => Uint8Array): Batch {
  const plain = plainBatchOf([Buffer.alloc(NEAR_LIMIT_BYTES, 'x')])
  const head = recompressBatch(plain, new Uint8Array(1), { codec }).subarray(0, BATCH_HEADER_BYTES)
  const bytes = assembleBatchWithCrc(head, encode(plain.subarray(BATCH_HEADER_BYTES)))
  return { topic: 'plain', bytes, expected: ErrorCode.NONE }
}

const jsonString = (bytes: number) => Buffer.from(JSON.stringify('x'.repeat(bytes)))
const denseJson = (bytes: number) => Buffer.from(`[${'{},'.repeat(bytes / 3)}{}]`)
const framed = (id: number, ...parts: Uint8Array[]): Buffer => Buffer.concat([Uint8Array.of(0, 0, 0, 0, id), ...parts])
/** `item` repeated to nearly the limit. */
const filled = (item: Uint8Array): Buffer => Buffer.alloc(NEAR_LIMIT_BYTES - (NEAR_LIMIT_BYTES % item.length), item)

function githubPost(topic: string, body: Buffer<ArrayBuffer>, expected: number): Post {
  const signature = `sha256=${createHmac('sha256', GITHUB_SECRET).update(body).digest('hex')}`
  const headers = { 'content-type': 'application/json', 'x-hub-signature-256': signature, 'x-github-delivery': '1' }
  return { topic, body, headers, expected }
}

function linePosts(topic: string, line: Buffer, expected: number): Post[] {
  const body = Buffer.from(`${line.toString()}\n`.repeat(Math.min(10_000, (16 * MIB) / (line.length + 1))))
  const headers = { 'content-type': 'application/x-ndjson' }
  return [
    { topic, body, headers, expected },
    { topic, body: gzipSync(body), headers: { ...headers, 'content-encoding': 'gzip' }, expected },
  ]
}

function cloudEventsPost(data: Buffer): Post {
  const event = `{"specversion":"1.0","id":"1","source":"/s","type":"t","data":${data.toString()}}`
  const events = Array.from({ length: Math.min(10_000, (16 * MIB - 2) / (event.length + 1)) }, () => event)
  const headers = { 'content-type': 'application/cloudevents-batch+json' }
  return { topic: 'plain', body: Buffer.from(`[${events.join()}]`), headers, expected: 201 }
}

export const LOADS: Readonly<Record<string, () => readonly (Batch | Post)[]>> = {
  'one large value in each codec': () => batchesOf('plain', [Buffer.alloc(NEAR_LIMIT_BYTES, 'x')], ErrorCode.NONE),
  'millions of records': () =>
    [7, 24].flatMap((mib) => batchesOf('plain', copies(new Uint8Array(0), mib * MIB), ErrorCode.NONE, ['zstd'])),
  'batches beyond the limit': () => batchesOf('plain', [Buffer.alloc(80 * MIB, 'x')], ErrorCode.MESSAGE_TOO_LARGE),
  'unusual streams': () => [
    unusualBatch('zstd', (records) => zstdCompressSync(records, { params: { [constants.ZSTD_c_windowLog]: 27 } })),
    unusualBatch('gzip', (records) =>
      Buffer.concat([gzipSync(records.subarray(0, -1)), gzipSync(records.subarray(-1))]),
    ),
    ...(['gzip', 'lz4'] as const).map((codec) =>
      unusualBatch(codec, (records) => Buffer.concat([compress(codec, records), Uint8Array.of(1, 2, 3)])),
    ),
  ],
  'JSON Schema': () => [
    ...batchesOf('json', [jsonString(NEAR_LIMIT_BYTES)], ErrorCode.INVALID_RECORD),
    ...batchesOf('json', copies(jsonString(20 * MIB), NEAR_LIMIT_BYTES), ErrorCode.NONE, ['zstd']),
    ...batchesOf('json', copies(denseJson(MIB), 12 * MIB), ErrorCode.NONE, ['gzip']),
    ...batchesOf('json', [denseJson(NEAR_LIMIT_BYTES)], ErrorCode.INVALID_RECORD, ['gzip']),
  ],
  'Avro and Protobuf': () => {
    const text = Buffer.alloc(60, 'x')
    const avro = framed(2, filled(Buffer.concat([Uint8Array.of(2, 120), text])), Uint8Array.of(0))
    const protobuf = framed(3, Uint8Array.of(0), filled(Buffer.concat([Uint8Array.of(0x0a, 60), text])))
    return [
      ...batchesOf('avro', [avro], ErrorCode.NONE, ['gzip', 'lz4']),
      ...batchesOf('protobuf', [protobuf], ErrorCode.NONE, ['snappy', 'zstd']),
    ]
  },
  NDJSON: () => [...linePosts('plain', jsonString(1600), 201), ...linePosts('json', jsonString(900_000), 201)],
  'batches of CloudEvents': () => [cloudEventsPost(jsonString(1600)), cloudEventsPost(denseJson(900_000))],
  'webhooks of 25 MB': () => [
    githubPost('github', jsonString(25_000_000), 201),
    githubPost('checked-github', jsonString(25_000_000), 201),
    githubPost('checked-github', denseJson(25_000_000), 400),
  ],
}

/** For topics whose records the event loop reads before their append. */
export const CHECKED_LOADS: typeof LOADS = {
  'a queue, which checks and indexes ids': () => [
    ...batchesOf('queue', [Buffer.alloc(NEAR_LIMIT_BYTES, 'x')], ErrorCode.MESSAGE_TOO_LARGE, ['gzip', 'zstd']),
    ...batchesOf('queue', [Buffer.alloc(CHECKED_NEAR_LIMIT_BYTES, 'x')], ErrorCode.NONE),
    ...batchesOf('queue', copies(new Uint8Array(0), CHECKED_NEAR_LIMIT_BYTES), ErrorCode.NONE, ['zstd']),
  ],
  'schema ids': () => [
    ...batchesOf('ids', [Buffer.alloc(NEAR_LIMIT_BYTES, 'x')], ErrorCode.MESSAGE_TOO_LARGE, ['gzip', 'zstd']),
    ...batchesOf('ids', [framed(1, Buffer.alloc(CHECKED_NEAR_LIMIT_BYTES))], ErrorCode.NONE),
    ...batchesOf('ids', copies(framed(1), CHECKED_NEAR_LIMIT_BYTES), ErrorCode.NONE, ['zstd']),
  ],
}
