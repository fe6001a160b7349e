// The storage formats: journal files, frames and records, the checkpoint, snapshots and indexes.

import { asLeaderEpoch, asLogId, asNodeId, asOffset } from '#foundation/base/brand.ts'
import type { Position } from '#foundation/base/position.ts'
import { summarizeBatch } from '#foundation/records/batch-header.ts'
import { buildBatch, type RecordToAppend } from '#foundation/records/build.ts'
import { fillerBatch } from '#foundation/records/filler.ts'
import { recordsOf } from '#foundation/records/read.ts'
import { ByteReader, ByteWriter } from '#log/storage/byte-io.ts'
import { decodeCheckpoint, encodeCheckpoint } from '#log/storage/journal/checkpoint.ts'
import {
  decodeJournalFrameHeader,
  decodeSlotHeader,
  encodeJournalFrameHeader,
  encodeSlotHeader,
  frameCrc,
  type JournalFrameHeader,
  type SlotHeader,
} from '#log/storage/journal/journal-frame.ts'
import { decodeJournalRecord, encodeJournalRecord, type JournalRecord } from '#log/storage/journal/journal-record.ts'
import { JournaledNodeState } from '#log/storage/journal/node-state.ts'
import type { TailAppend } from '#log/storage/cache/tail-append.ts'
import { SegmentIndex } from '#log/storage/indexes/segment-index.ts'
import { decodeSnapshot, encodeSnapshot } from '#log/storage/log/snapshots.ts'
import { type Format, format } from './format.ts'

/** A sample value that does not fit in 32 bits. */
const LARGE = 2 ** 40 + 77
const generation = { number: 7, salt: 0xdead_beef }
const epochs = [
  { epoch: asLeaderEpoch(2), start: asOffset(0) },
  { epoch: asLeaderEpoch(5), start: asOffset(LARGE) },
]
const config = { segmentBytes: LARGE, segmentMs: 604_800_000, indexIntervalBytes: 4096 }

const log = { incarnation: LARGE }
const bytesOf = { base: asOffset(LARGE), end: asOffset(LARGE + 3), maxTimestampMs: -1 }
const blob = { bytes: 0xffff_0001, crc: 0xffff_fffe }

/** Samples keyed by record type, so that the compiler reports a missing one. */
const journalRecords: {
  readonly [Type in JournalRecord['type']]: readonly (JournalRecord & { readonly type: Type })[]
} = {
  create: [
    {
      ...log,
      type: 'create',
      id: asLogId('Grüße-0'),
      directory: 'Grüße-0.12',
      config,
      descriptor: Uint8Array.of(1, 2, 255),
    },
  ],
  drop: [{ ...log, type: 'drop' }],
  'hard-state': [
    { ...log, type: 'hard-state', hardState: { term: 9, votedFor: asNodeId(3), suspect: true } },
    { ...log, type: 'hard-state', hardState: { term: 0, votedFor: undefined, suspect: false } },
  ],
  'epoch-start': [{ ...log, type: 'epoch-start', epoch: asLeaderEpoch(2 ** 31 - 1), start: asOffset(LARGE) }],
  append: [{ ...log, ...bytesOf, ...blob, type: 'append' }],
  copy: [{ ...log, ...bytesOf, ...blob, type: 'copy' }],
  extent: [
    {
      ...log,
      ...bytesOf,
      type: 'extent',
      epoch: asLeaderEpoch(4),
      segment: asOffset(5),
      position: LARGE + 1,
      bytes: LARGE + 2,
      crc: 6,
      firstTimestampMs: LARGE + 3,
    },
  ],
  truncate: [{ ...log, type: 'truncate', epoch: asLeaderEpoch(-1), offset: asOffset(LARGE), keptBytes: LARGE + 1 }],
  install: [{ ...log, type: 'install', logStart: asOffset(LARGE), tombstonesRemovedBelow: asOffset(8), epochs }],
  replace: [
    {
      ...log,
      ...bytesOf,
      type: 'replace',
      revision: LARGE + 1,
      bytes: LARGE + 2,
      crc: 7,
      tombstonesRemovedBelow: asOffset(LARGE + 3),
    },
  ],
  'log-start': [{ ...log, type: 'log-start', offset: asOffset(LARGE) }],
  // The fixtures of the releases hold these two.
  release: [],
  tombstone: [],
}

const slotHead = format<SlotHeader>({
  name: 'head of a journal file',
  values: [{ generation, sequence: LARGE, capacity: LARGE + 1, firstLsn: LARGE + 2 }],
  write: encodeSlotHeader,
  read: decodeSlotHeader,
})

const META = Uint8Array.of(3, 1, 4, 1, 5)

const frameHead = format<Omit<JournalFrameHeader, 'crc' | 'metaBytes'>>({
  name: 'head of a journal frame',
  values: [{ dataBytes: 0xffff_0000, records: 3, generation, lsn: LARGE, previousCrc: 5 }],
  write: (head) => Buffer.concat([encodeJournalFrameHeader(head, META).bytes, META]),
  read: (bytes) => {
    const head = decodeJournalFrameHeader(bytes, 0)
    if (head?.crc !== frameCrc(bytes, 0, head!)) return 'a wrong CRC'
    const { crc: _, metaBytes: _length, ...rest } = head
    return rest
  },
})

const journalRecord = format<JournalRecord>({
  name: 'journal record',
  values: Object.values(journalRecords).flat(),
  write: (record) => {
    const out = new ByteWriter()
    encodeJournalRecord(out, record)
    return out.view()
  },
  read: (bytes) => decodeJournalRecord(new ByteReader(bytes)),
})

const cursor = { generation, nextLsn: LARGE, previousCrc: 3, sequence: LARGE + 1, position: 64 }

/** The checkpoint of a log with an epoch, a vote, a rewritten segment, an active segment, and a tail in the journal. */
const checkpoint = format<readonly JournalRecord[]>({
  name: 'checkpoint',
  values: [
    [],
    [
      ...journalRecords.create,
      ...journalRecords['hard-state'].slice(0, 1),
      { ...log, type: 'epoch-start', epoch: asLeaderEpoch(4), start: asOffset(0) },
      extentOf(0, 10, 0),
      extentOf(10, 20, 10),
      {
        ...log,
        type: 'replace',
        base: asOffset(0),
        end: asOffset(10),
        revision: 3,
        bytes: 50,
        crc: 1,
        maxTimestampMs: 5,
        tombstonesRemovedBelow: asOffset(9),
      },
      { ...log, type: 'append', base: asOffset(20), end: asOffset(LARGE), maxTimestampMs: LARGE, ...blob },
      { ...log, type: 'log-start', offset: asOffset(2) },
    ],
  ],
  write: (records) => encodeCheckpoint({ cursor, state: stateAfter(records) }),
  read: (bytes) => viewOf(decodeCheckpoint(bytes)),
  means: (records) => viewOf({ cursor, state: stateAfter(records) }),
})

function extentOf(base: number, end: number, segment: number): JournalRecord {
  return {
    ...log,
    type: 'extent',
    epoch: asLeaderEpoch(4),
    crc: 1,
    base: asOffset(base),
    end: asOffset(end),
    segment: asOffset(segment),
    position: 0,
    bytes: 100,
    maxTimestampMs: LARGE,
    firstTimestampMs: 4,
  }
}

function stateAfter(records: readonly JournalRecord[]): JournaledNodeState {
  const state = new JournaledNodeState()
  for (const record of records) {
    if (record.type !== 'append') {
      state.apply(record)
      continue
    }
    const { base, end, bytes, maxTimestampMs, crc } = record
    const place = { sequence: LARGE, position: 640, blobBytes: bytes, blobCrc: crc }
    const piece = { ...place, base, end, bytes, maxTimestampMs, memory: new Uint8Array(0), at: 0 }
    state.apply(record, piece)
  }
  return state
}

function viewOfPiece({
  base,
  end,
  bytes,
  maxTimestampMs,
  sequence,
  position,
  blobBytes,
  blobCrc,
}: TailAppend): unknown {
  return { base, end, bytes, maxTimestampMs, sequence, position, blobBytes, blobCrc }
}

function viewOf({ cursor: at, state }: ReturnType<typeof decodeCheckpoint>): unknown {
  const logs = [...state.logs.values()].map((stored) => ({
    ...stored,
    epochs: stored.epochs.entries,
    tail: stored.tail.map(viewOfPiece),
  }))
  return { cursor: at, nextIncarnation: state.nextIncarnation, logs }
}

const at: Position = { epoch: asLeaderEpoch(3), offset: asOffset(LARGE) }

const snapshot = format<Uint8Array>({
  name: 'snapshot file',
  values: [new Uint8Array(0), Uint8Array.of(1, 2, 3)],
  write: (body) => encodeSnapshot(at, body),
  read: (bytes) => decodeSnapshot(bytes, at),
})

const records: readonly RecordToAppend[] = [
  { key: null, value: Uint8Array.of(1), timestampMs: LARGE, headers: [] },
  { key: Uint8Array.of(2), value: null, timestampMs: LARGE - 500, headers: [{ key: Uint8Array.of(3), value: null }] },
]

/** A record batch, as both state machines and producers write it. */
const batch = format<readonly RecordToAppend[]>({
  name: 'record batch',
  values: [records],
  write: (given) => buildBatch(given, { producer: { producerId: LARGE, producerEpoch: 3, baseSequence: 4 } }),
  read: (bytes) => [...recordsOf(bytes, 0)].map(({ offset: _, ...record }) => record),
})

const filler = format<number>({
  name: 'batch that stands for removed records',
  values: [1, 5_000],
  write: (count) => fillerBatch(at.offset, asOffset(at.offset + count - 1), at.epoch),
  read: (bytes) => {
    const { baseOffset, lastOffset } = summarizeBatch(bytes, 0)
    return lastOffset - baseOffset + 1
  },
})

const BATCHES = 5
const BATCH_BYTES = 100

/** The offset index, followed by the time index. */
const indexes = format<number>({
  name: 'segment indexes',
  values: [LARGE],
  write: (timestampMs) => {
    const index = new SegmentIndex(asOffset(1000), BATCH_BYTES)
    for (let i = 0; i < BATCHES; i++) {
      const [baseOffset, lastOffset] = [asOffset(1000 + 2 * i), asOffset(1001 + 2 * i)]
      const summary = { baseOffset, lastOffset, bytes: BATCH_BYTES, maxTimestampMs: timestampMs + i }
      index.add(summary, i * BATCH_BYTES)
    }
    index.seal()
    const offsets = index.pendingOffsets()
    return Buffer.concat([Uint8Array.of(offsets.length), offsets, index.pendingTimes()])
  },
  read: (bytes) => {
    const index = new SegmentIndex(asOffset(1000), BATCH_BYTES)
    const end = 1 + bytes[0]!
    index.load(bytes.subarray(1, end), bytes.subarray(end), BATCHES * BATCH_BYTES)
    return index.lookup(asOffset(1005))
  },
  means: () => ({ position: 200, lastOffset: 1005 }),
})

export const stored: readonly Format[] = [
  slotHead,
  frameHead,
  journalRecord,
  checkpoint,
  snapshot,
  batch,
  filler,
  indexes,
]
