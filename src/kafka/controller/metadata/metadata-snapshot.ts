// Metadata snapshots, which allow the metadata log to be truncated. A snapshot is a list of ordinary metadata records
// that rebuild the state. The snapshot file verifies integrity (`storage/log/snapshots.ts`).
//
//   u8 version (1) · u32 count · count × (u32 length · record)

import { assert } from '#foundation/base/assert.ts'
import type { Offset } from '#foundation/base/brand.ts'
import { SUPPORTED_FEATURE_LEVELS, type FeatureLevelRange } from '#foundation/base/format-level.ts'
import { Reader } from '#foundation/protocol/reader.ts'
import { Writer } from '#foundation/protocol/writer.ts'
import type { MetadataImage, TopicImage } from './metadata-image.ts'
import {
  decodeMetadataRecord,
  encodeRecordOfKind,
  isSecretRecord,
  METADATA_RECORD_KINDS,
  type MetadataRecord,
} from './metadata-records.ts'
import { applyMetadata, EMPTY_METADATA, type MetadataState } from './metadata-state.ts'

const VERSION = 1
const COUNT_AT = 1
const HEADER_BYTES = 5

/**
 * Which records a snapshot holds. The `secret` and `open` parts together equal `all`. The secret records are the SCRAM
 * credentials, the seed for fake ones, and the webhook secrets.
 */
export type MetadataSnapshotScope = 'all' | 'open' | 'secret'

export function encodeMetadataSnapshot(image: MetadataImage, part: MetadataSnapshotScope = 'all'): Uint8Array {
  const all = [...encodedRecords(image)]
  return encodeSnapshotOfRecords(
    part === 'all' ? all : all.filter((record) => isSecretRecord(record) === (part === 'secret')),
  )
}

export function encodeSnapshotOfRecords(records: readonly Uint8Array[]): Uint8Array {
  const writer = new Writer()
  writer.int8(VERSION)
  writer.uint32(records.length)
  for (const record of records) {
    writer.uint32(record.length)
    writer.bytes(record)
  }
  return Buffer.concat(writer.finish())
}

/** Returns a snapshot with the records of both, without decoding them. Both must have the same version. */
export function joinMetadataSnapshots(first: Uint8Array, second: Uint8Array): Uint8Array {
  const joined = Buffer.concat([first, second.subarray(HEADER_BYTES)])
  joined.writeUInt32BE(joined.readUInt32BE(COUNT_AT) + Buffer.from(second).readUInt32BE(COUNT_AT), COUNT_AT)
  return joined
}

/** Throws on anything that this version does not support, because replay must not continue past it. */
export function decodeMetadataSnapshot(
  bytes: Uint8Array,
  offset: Offset,
  known: FeatureLevelRange = SUPPORTED_FEATURE_LEVELS,
): MetadataState {
  return applyMetadata(EMPTY_METADATA, recordsOfSnapshot(bytes, known), offset)
}

/** Throws like `decodeMetadataSnapshot`. */
export function recordsOfSnapshot(
  bytes: Uint8Array,
  known: FeatureLevelRange = SUPPORTED_FEATURE_LEVELS,
): readonly MetadataRecord[] {
  const reader = new Reader(bytes)
  const version = reader.int8()
  if (version !== VERSION) {
    throw new Error(`metadata snapshot of version ${version}: written by a later version of Chronik`)
  }
  const count = reader.uint32()
  const records: MetadataRecord[] = []
  for (let i = 0; i < count; i++) {
    const length = reader.uint32()
    records.push(decodeMetadataRecord(reader.bytes(length), known))
  }
  assert(reader.remaining === 0, () => `${reader.remaining} bytes too many in a metadata snapshot`)
  return records
}

function* encodedRecords(image: MetadataImage): Iterable<Uint8Array> {
  const ofTopics: ((topic: TopicImage) => readonly Uint8Array[])[] = []
  for (const kind of METADATA_RECORD_KINDS) {
    const { snapshot } = kind
    const encoded = (fields: object): Uint8Array => encodeRecordOfKind(kind, fields)
    if (snapshot === 'nothing') continue
    if ('ofCluster' in snapshot) yield* snapshot.ofCluster(image).map(encoded)
    else ofTopics.push((topic) => snapshot.ofTopic(topic, image).map(encoded))
  }
  for (const topic of image.topics.values()) {
    for (const encodedOf of ofTopics) yield* encodedOf(topic)
  }
}
