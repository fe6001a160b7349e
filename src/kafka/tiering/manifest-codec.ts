// Encodes manifests and their pages as human-readable JSON: one line per segment, with object names relative to the
// manifest's folder. A final checksum covers all text before it, because a corrupted digit would still be valid JSON.
//
// `setAside` names the old manifests that are kept after data loss.

import type { LeaderEpoch, Offset } from '#foundation/base/brand.ts'
import { ProtocolError } from '#foundation/protocol/errors.ts'
import { json } from '#foundation/protocol/json.ts'
import { crc32cHex, type JsonObjectFormat, readJsonObject } from './json-objects.ts'
import type { Manifest, ManifestPage, TieredSegment } from './manifest.ts'
import { isTierFileName, partitionFolder } from './object-names.ts'

const MANIFEST: JsonObjectFormat = { format: 'chronik-manifest', version: 1 }
const PAGE: JsonObjectFormat = { format: 'chronik-manifest-page', version: 1 }
const UTF8 = new TextEncoder()
const CHECKSUM = /,\n {2}"crc32c": "([0-9a-f]{8})"\n\}\n$/

const offset = json.integerIn<Offset>(0)
const SEGMENT_JSON = json.object({
  from: offset,
  to: offset,
  bytes: json.integerIn(1),
  maxTimestampMs: json.integerIn(-1),
  // Earlier versions wrote whatever negative timestamp a batch from a cluster link had, even beyond the safe integers.
  firstTimestampMs: json.where<number>('an integer', Number.isInteger),
  records: json.string,
  extras: json.string,
  aborted: json.optional(json.object({ transactions: json.integerIn(1), extrasBytes: json.integerIn(1) })),
})
const PAGE_REFERENCE_JSON = json.object({
  name: json.string,
  from: offset,
  to: offset,
  segments: json.integerIn(1),
  bytes: json.integerIn(0),
  maxTimestampMs: json.integerIn(-1),
})
const PAGE_JSON = json.object({ segments: json.array(SEGMENT_JSON) })
const MANIFEST_JSON = json.object({
  clusterId: json.string,
  topic: json.string,
  topicId: json.string,
  partition: json.integerIn(0),
  start: offset,
  end: json.object({ epoch: json.integerIn<LeaderEpoch>(-1), offset }),
  epochs: json.array(json.object({ epoch: json.integerIn<LeaderEpoch>(0), start: offset })),
  pages: json.array(PAGE_REFERENCE_JSON),
  segments: json.array(SEGMENT_JSON),
  garbage: json.array(json.string),
  setAside: json.array(json.string),
})

export function encodeManifest(manifest: Manifest): Uint8Array {
  const problem = problemOf(manifest)
  if (problem !== undefined) throw new Error(`invalid manifest: ${problem}`)
  const folder = partitionFolder(manifest)
  const { clusterId, topic, topicId, partition, start, end, epochs } = manifest
  return encode(MANIFEST, {
    clusterId,
    topic,
    topicId,
    partition,
    start,
    end,
    epochs,
    pages: manifest.pages.map((page) => ({ ...page, name: fileName(folder, page.name) })),
    segments: manifest.segments.map((segment) => shown(folder, segment)),
    garbage: manifest.garbage.map((name) => fileName(folder, name)),
    setAside: manifest.setAside.map((name) => fileName(folder, name)),
  })
}

/**
 * Throws ObjectStoreError: `corrupt`, or `refused` if a later version wrote it. `name` is the manifest's object name.
 */
export function decodeManifest(bytes: Uint8Array, name: string): Manifest {
  return decode(bytes, name, MANIFEST, (value) => {
    const fields = json.check(MANIFEST_JSON, value, '$')
    const { clusterId, topic, topicId, partition, start, end } = fields
    const folder = partitionFolder({ topicId, partition })
    // Reject a manifest of another partition, because this partition would eventually delete that partition's objects.
    if (!name.startsWith(folder)) throw new ProtocolError(`it is of ${folder}`)
    const manifest: Manifest = {
      clusterId,
      topic,
      topicId,
      partition,
      start,
      end: { epoch: end.epoch, offset: end.offset },
      epochs: fields.epochs.map((entry) => ({ epoch: entry.epoch, start: entry.start })),
      pages: fields.pages.map((page) => readPage(folder, page)),
      segments: fields.segments.map((segment) => readSegment(folder, segment)),
      garbage: fields.garbage.map((file) => objectName(folder, file)),
      setAside: fields.setAside.map((file) => objectName(folder, file)),
    }
    const problem = problemOf(manifest)
    if (problem !== undefined) throw new ProtocolError(problem)
    return manifest
  })
}

/** Encodes a page. The segments must be contiguous. */
export function encodeManifestPage(folder: string, segments: readonly TieredSegment[]): Uint8Array {
  return encode(PAGE, { segments: segments.map((segment) => shown(folder, segment)) })
}

/** Decodes a manifest page. Throws the same errors as `decodeManifest`. */
export function decodeManifestPage(bytes: Uint8Array, name: string): readonly TieredSegment[] {
  const folder = name.slice(0, name.lastIndexOf('/') + 1)
  return decode(bytes, name, PAGE, (value) => {
    const segments = json.check(PAGE_JSON, value, '$').segments.map((segment) => readSegment(folder, segment))
    const problem = gapIn(segments)
    if (problem !== undefined) throw new ProtocolError(problem)
    return segments
  })
}

/** Writes one line per field and per list item. */
function encode(format: JsonObjectFormat, fields: Readonly<Record<string, unknown>>): Uint8Array {
  const lines = Object.entries({ ...format, ...fields }).map(([name, value]) => {
    const text =
      Array.isArray(value) && value.length > 0
        ? `[\n${value.map((item) => `    ${JSON.stringify(item)}`).join(',\n')}\n  ]`
        : JSON.stringify(value)
    return `  ${JSON.stringify(name)}: ${text}`
  })
  const text = `{\n${lines.join(',\n')}`
  return UTF8.encode(`${text},\n  "crc32c": "${crc32cHex(UTF8.encode(text))}"\n}\n`)
}

function decode<T>(bytes: Uint8Array, name: string, format: JsonObjectFormat, read: (value: unknown) => T): T {
  const text = new TextDecoder().decode(bytes)
  return readJsonObject(text, name, format, (value) => {
    const said = CHECKSUM.exec(text)
    if (said === null || said[1] !== crc32cHex(UTF8.encode(text.slice(0, said.index)))) {
      throw new ProtocolError('checksum mismatch')
    }
    return read(value)
  })
}

function readPage(folder: string, page: json.Infer<typeof PAGE_REFERENCE_JSON>): ManifestPage {
  const { name, from, to, segments, bytes, maxTimestampMs } = page
  return { name: objectName(folder, name), from, to, segments, bytes, maxTimestampMs }
}

function readSegment(folder: string, segment: json.Infer<typeof SEGMENT_JSON>): TieredSegment {
  const { from, to, bytes, maxTimestampMs, aborted } = segment
  const firstTimestampMs = Math.max(-1, segment.firstTimestampMs)
  const records = objectName(folder, segment.records)
  const read = {
    from,
    to,
    bytes,
    maxTimestampMs,
    firstTimestampMs,
    records,
    extras: objectName(folder, segment.extras),
  }
  if (aborted === undefined) return read
  return { ...read, aborted: { transactions: aborted.transactions, extrasBytes: aborted.extrasBytes } }
}

const shown = (folder: string, segment: TieredSegment): TieredSegment => ({
  from: segment.from,
  to: segment.to,
  bytes: segment.bytes,
  maxTimestampMs: segment.maxTimestampMs,
  firstTimestampMs: segment.firstTimestampMs,
  records: fileName(folder, segment.records),
  extras: fileName(folder, segment.extras),
  ...(segment.aborted === undefined ? {} : { aborted: segment.aborted }),
})

/**
 * Resolves a file name within the manifest's folder. Other names are rejected, so that a manifest can never cause
 * deletions outside its folder.
 */
function objectName(folder: string, file: string): string {
  if (!isTierFileName(file)) throw new ProtocolError(`${JSON.stringify(file)} is not a file in ${folder}`)
  return `${folder}${file}`
}

function fileName(folder: string, name: string): string {
  const file = name.slice(folder.length)
  if (name.startsWith(folder) && isTierFileName(file)) return file
  throw new Error(`${name} is not a file in ${folder}`)
}

/** Returns why the manifest is inconsistent, or undefined if it is valid. */
function problemOf(manifest: Manifest): string | undefined {
  const { start, end, pages, segments, epochs } = manifest
  const all = [...pages, ...segments]
  const gap = gapIn(all)
  if (gap !== undefined) return gap
  const [first] = all
  if (first === undefined ? start !== end.offset : first.from > start || first.to <= start) {
    return `its start offset ${start} is not in its first segment`
  }
  if ((all.at(-1)?.to ?? start) !== end.offset) return `its end offset ${end.offset} is not the end of its last segment`
  for (const [i, { epoch, start: from }] of epochs.entries()) {
    const before = epochs[i - 1]
    if (before !== undefined && (before.epoch >= epoch || before.start > from)) {
      return `epoch ${epoch} comes after epoch ${before.epoch}`
    }
  }
  if ((epochs.at(-1)?.epoch ?? -1) !== end.epoch) return `epoch ${end.epoch} is not its last epoch`
  return undefined
}

interface Range {
  readonly from: Offset
  readonly to: Offset
}

function gapIn(ranges: readonly Range[]): string | undefined {
  for (const [i, { from, to }] of ranges.entries()) {
    if (from >= to) return `a segment from ${from} to ${to}`
    const before = ranges[i - 1]
    if (before !== undefined && before.to !== from) return `${from} comes after ${before.to}`
  }
  return undefined
}
