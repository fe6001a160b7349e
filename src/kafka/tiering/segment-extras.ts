// A tiered segment's extras: one object with everything besides its records. A line of JSON lists the parts and their
// lengths, and the parts follow. Indexes are in Kafka's format and named after its file extensions. Readers skip
// unknown parts, so new ones can be added.
//
// The manifest names this object and counts its aborted transactions.

import type { LeaderEpoch, Offset } from '#foundation/base/brand.ts'
import type { Position } from '#foundation/base/position.ts'
import { ObjectStoreError } from '#foundation/objects/object-store.ts'
import { ProtocolError } from '#foundation/protocol/errors.ts'
import { json } from '#foundation/protocol/json.ts'
import { TXNINDEX_ENTRY_BYTES } from '#log/storage/indexes/txnindex-format.ts'
import { crc32cHex, type JsonObjectFormat, readJsonObject } from './json-objects.ts'
import type { TieredSegment } from './manifest.ts'
import type { Snapshot } from '#log/storage/derived-state.ts'

const EXTRAS: JsonObjectFormat = { format: 'chronik-segment-extras', version: 1 }
const LINE_END = 10

const HEAD_JSON = json.object({
  parts: json.array(json.object({ name: json.string, bytes: json.integerIn(0), crc32c: json.string })),
})
const PRODUCERS_JSON = json.object({ epoch: json.integerIn<LeaderEpoch>(-1), offset: json.integerIn<Offset>(0) })

export interface SegmentExtras {
  /**
   * As in a `.index` file, relative to the segment's first offset, with an entry for about each `INDEX_INTERVAL_BYTES`.
   */
  readonly offsetIndex: Uint8Array
  /** As in a `.timeindex` file. */
  readonly timeIndex: Uint8Array
  /** A snapshot of the partition's producer state, as of a position in this segment or at its end. */
  readonly producers: Snapshot | undefined
  /**
   * See `aborted-index.ts`. Empty if no aborted transaction overlaps the segment, as always before the cluster supports
   * transactions.
   */
  readonly abortedIndex: Uint8Array
}

/**
 * The bytes between two index entries. Readers fetch several MB at once, so a denser index would not save any requests.
 */
export const INDEX_INTERVAL_BYTES = 64 * 1024

/**
 * Encodes a segment's extras. Pads the JSON line with spaces up to a total of `bytesMin`, so that a repaired object has
 * the size that its manifest records.
 */
export function encodeSegmentExtras(extras: SegmentExtras, bytesMin = 0): Uint8Array {
  const { offsetIndex, timeIndex, producers, abortedIndex } = extras
  const parts: { readonly name: string; readonly at?: Position; readonly content: Uint8Array }[] = [
    { name: 'index', content: offsetIndex },
    { name: 'timeindex', content: timeIndex },
  ]
  if (producers !== undefined) {
    parts.push({ name: 'producers', at: producers.at, content: producers.bytes })
  }
  if (abortedIndex.length > 0) parts.push({ name: 'txnindex', content: abortedIndex })
  const said = parts.map(({ name, at, content }) => ({
    name,
    ...at,
    bytes: content.length,
    crc32c: crc32cHex(content),
  }))
  const partsBytes = parts.reduce((sum, { content }) => sum + content.length, 0)
  const head = `${JSON.stringify({ ...EXTRAS, parts: said }).padEnd(bytesMin - partsBytes - 1)}\n`
  return Buffer.concat([Buffer.from(head), ...parts.map(({ content }) => content)])
}

/**
 * Decodes a segment's extras, or throws ObjectStoreError like `readJsonObject`. `name` identifies the object in error
 * messages.
 */
export function decodeSegmentExtras(bytes: Uint8Array, name: string): SegmentExtras {
  const headBytes = bytes.indexOf(LINE_END) + 1
  const head = new TextDecoder().decode(bytes.subarray(0, headBytes))
  return readJsonObject(head, name, EXTRAS, (value) => {
    const parts = partsOf(value, bytes.subarray(headBytes))
    const offsetIndex = parts.get('index')?.content
    const timeIndex = parts.get('timeindex')?.content
    if (offsetIndex === undefined || timeIndex === undefined) {
      throw new ProtocolError('it has no index')
    }
    const abortedIndex = parts.get('txnindex')?.content ?? new Uint8Array(0)
    return { offsetIndex, timeIndex, producers: producersOf(parts.get('producers')), abortedIndex }
  })
}

/**
 * As `decodeSegmentExtras`, and fails with `corrupt` unless the object lists as many aborted transactions as the
 * manifest says.
 */
export function decodeAndCheckSegmentExtras(segment: TieredSegment, bytes: Uint8Array): SegmentExtras {
  const extras = decodeSegmentExtras(bytes, segment.extras)
  const listed = extras.abortedIndex.length / TXNINDEX_ENTRY_BYTES
  const expected = segment.aborted?.transactions ?? 0
  if (listed === expected) return extras
  throw new ObjectStoreError(
    'corrupt',
    `${segment.extras} lists ${listed} aborted transactions, but its manifest says ${expected}`,
  )
}

interface Part {
  readonly fields: unknown
  readonly content: Uint8Array
}

function partsOf(head: unknown, content: Uint8Array): ReadonlyMap<string, Part> {
  const parts = new Map<string, Part>()
  let at = 0
  for (const fields of json.check(HEAD_JSON, head, '$').parts) {
    const { name, bytes, crc32c } = fields
    const part = content.subarray(at, at + bytes)
    if (part.length !== bytes || crc32cHex(part) !== crc32c) {
      throw new ProtocolError(`checksum mismatch in its part ${name}`)
    }
    parts.set(name, { fields, content: part })
    at += bytes
  }
  return parts
}

function producersOf(part: Part | undefined): Snapshot | undefined {
  if (part === undefined) return undefined
  const { epoch, offset } = json.check(PRODUCERS_JSON, part.fields, 'producers')
  return { at: { epoch, offset }, bytes: part.content }
}
