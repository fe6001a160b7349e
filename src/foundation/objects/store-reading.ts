// Reads objects and ranges. A status of success alone proves nothing: each response must show that it holds all the
// bytes that were asked for, and no others.

import { crc32c } from '#foundation/base/crc32c.ts'
import type { OutgoingAnswer } from '#foundation/env/outgoing-http.ts'
import { checkObjectName } from './checked-name.ts'
import { type ByteRange, GET_BYTES_MAX, ObjectStoreError } from './object-store.ts'
import { crc32cText } from './s3-checksum.ts'
import { isWholeObjectResponse, type StoreClient } from './store-client.ts'

export interface ObjectHead {
  readonly bytes: number
  /** Undefined for multipart objects, and where the store drops user metadata. */
  readonly crc32c: string | undefined
}

export async function getObject(client: StoreClient, name: string, range?: ByteRange): Promise<Uint8Array> {
  checkObjectName(name)
  if (range === undefined) return getWhole(client, name)
  return range.to <= range.from ? new Uint8Array() : getRange(client, name, range)
}

/**
 * Checks that the store holds the object as written, because callers then delete their local data. Returns the
 * mismatch, if any.
 */
export async function defectOfStored(
  client: StoreClient,
  name: string,
  written: { readonly bytes: number; readonly crc32c?: string },
): Promise<string | undefined> {
  const head = await headObject(client, name, `confirm the write of ${name}`)
  if (head === undefined) return 'the object does not exist afterwards'
  if (head.bytes !== written.bytes) {
    return `the stored object has ${head.bytes} bytes instead of ${written.bytes}`
  }
  const isOther = head.crc32c !== undefined && head.crc32c !== written.crc32c
  return isOther ? 'the stored object has another checksum' : undefined
}

export async function headObject(client: StoreClient, name: string, doing: string): Promise<ObjectHead | undefined> {
  const outcome = await client.trySend({
    doing,
    method: 'HEAD',
    name,
    defectOf: (answer) => (lengthOf(answer) === undefined ? 'it has no Content-Length' : undefined),
  })
  if ('status' in outcome) return { bytes: lengthOf(outcome)!, crc32c: outcome.headers[client.crcHeader] }
  if (outcome.error.code === 'not-found') return undefined
  throw outcome.error
}

async function getWhole(client: StoreClient, name: string): Promise<Uint8Array> {
  const doing = `read ${name}`
  const { body } = await client.send({
    doing,
    method: 'GET',
    name,
    bytesMax: GET_BYTES_MAX,
    defectOf: async (answer) => {
      const actual = crc32cText(crc32c(answer.body))
      if (answer.headers[client.crcHeader] === actual) return undefined
      // The checksum is missing or wrong. Compare sizes to tell a truncated response, which is retried, from a damaged
      // object.
      const head = await existingHead(client, name, doing)
      if (head.bytes !== answer.body.length) {
        return `it has ${answer.body.length} of the object's ${head.bytes} bytes`
      }
      if ((answer.headers[client.crcHeader] ?? head.crc32c ?? actual) === actual) return undefined
      throw new ObjectStoreError('corrupt', `${doing}: the object does not match its checksum`)
    },
  })
  return body
}

/** Reads a byte range of an object. `range` must not be empty. */
async function getRange(client: StoreClient, name: string, range: ByteRange): Promise<Uint8Array> {
  const doing = `read ${name}`
  const outcome = await client.trySend({
    doing,
    method: 'GET',
    name,
    range,
    bytesMax: range.to - range.from,
    defectOf: async (answer) =>
      isWholeObjectResponse(answer)
        ? defectOfWhole(answer, range, await existingHead(client, name, doing))
        : defectOfPart(answer, range),
  })
  if ('status' in outcome) return outcome.body
  // The range begins at or beyond the end of the object.
  if (outcome.reason === 'InvalidRange') return new Uint8Array()
  throw outcome.error
}

/**
 * Validates a range response, which may be shorter than requested only at the end of the object. Returns the defect, if
 * any.
 */
function defectOfPart({ headers, body }: OutgoingAnswer, range: ByteRange): string | undefined {
  const told = /^bytes (\d+)-(\d+)\/(\d+)$/.exec(headers['content-range'] ?? '')
  const [from, last, total = 0] = (told ?? []).slice(1).map(Number)
  const to = Math.min(range.to, total)
  if (from === range.from && last === to - 1 && body.length === to - from) return undefined
  return (
    `bytes ${range.from}-${range.to - 1} were requested, and ${body.length} bytes came ` +
    `with Content-Range ${headers['content-range'] ?? 'missing'}`
  )
}

/**
 * Validates a response from a server that ignored Range. The HTTP client has already cut the range out of the whole
 * object.
 */
function defectOfWhole(answer: OutgoingAnswer, { from, to }: ByteRange, { bytes }: ObjectHead): string | undefined {
  const expected = Math.max(0, Math.min(to, bytes) - from)
  if (lengthOf(answer) === bytes && answer.body.length === expected) return undefined
  return `bytes ${from}-${to - 1} were requested, and it has neither a Content-Range nor the whole object`
}

async function existingHead(client: StoreClient, name: string, doing: string): Promise<ObjectHead> {
  const head = await headObject(client, name, doing)
  if (head !== undefined) return head
  // The object may just have been deleted. Report a retriable error; the next attempt then finds it missing.
  throw new ObjectStoreError('unavailable', `${doing}: GET finds the object, but HEAD does not`)
}

function lengthOf({ headers }: OutgoingAnswer): number | undefined {
  const text = headers['content-length'] ?? ''
  return /^\d{1,15}$/.test(text) ? Number(text) : undefined
}
