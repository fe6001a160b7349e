// The journal's records, which describe every change to every log on the node (law R3 in docs/laws.md). A record
// identifies its log by incarnation, so that replay skips dropped logs (law R10). Batch bytes are stored as blobs in
// the frame's data section, in record order, and the record carries its blob's length and CRC.
//
// Record layout (big-endian): type u8, incarnation i64, then the fields in the order of the interfaces below. The
// format version is in each journal file's header. A type's layout never changes. A record that needs different fields
// gets a new type, and the old type stays readable.

import { asLeaderEpoch, asLogId, asOffset } from '#foundation/base/brand.ts'
import type { LeaderEpoch, LogId, Offset } from '#foundation/base/brand.ts'
import type { EpochStart } from '#foundation/base/epoch-table.ts'
import type { VoterSet } from '#foundation/base/voter-set.ts'
import { NewerFormatError, type ByteReader, type ByteWriter } from '../byte-io.ts'
import {
  decodeEpochs,
  decodeHardState,
  decodeVoters,
  encodeEpochs,
  encodeHardState,
  encodeVoters,
  hasVoters,
} from './raft-fields.ts'
import type { StoredHardState, LogConfig } from '../store.ts'

export interface CreateLogRecord {
  readonly type: 'create'
  readonly incarnation: number
  readonly id: LogId
  /** The folder name under `logs/`, which includes the incarnation. */
  readonly directory: string
  readonly config: LogConfig
  readonly descriptor: Uint8Array
}

export interface DropLogRecord {
  readonly type: 'drop'
  readonly incarnation: number
}

/**
 * The hard state that a removed replica leaves behind (law R7). It directly precedes the drop in the same frame.
 * Recreating the log clears it.
 */
export interface ReplicaTombstoneRecord {
  readonly type: 'tombstone'
  readonly incarnation: number
  readonly hardState: StoredHardState
}

export interface HardStateRecord {
  readonly type: 'hard-state'
  readonly incarnation: number
  readonly hardState: StoredHardState
}

/** The start of a leader epoch: the marker M(epoch, start) of law R1. */
export interface EpochStartRecord {
  readonly type: 'epoch-start'
  readonly incarnation: number
  readonly epoch: LeaderEpoch
  readonly start: Offset
  readonly voters?: VoterSet
}

/**
 * `append`: whole batches at the log end. `copy`: the same bytes again, so that an older journal file can be recycled.
 */
export interface JournalDataRecord {
  readonly type: 'append' | 'copy'
  readonly incarnation: number
  readonly base: Offset
  /** Exclusive. */
  readonly end: Offset
  readonly maxTimestampMs: number
  readonly bytes: number
  readonly crc: number
}

/**
 * Records that offsets `base` to `end` are fsynced in a segment file. They are either new data, or a tail that was
 * journaled earlier.
 */
export interface SegmentExtentRecord {
  readonly type: 'extent'
  readonly incarnation: number
  /** The leader epoch at the end of the extent. */
  readonly epoch: LeaderEpoch
  readonly base: Offset
  readonly end: Offset
  /** Base offset of the segment. */
  readonly segment: Offset
  /** The byte position in the segment file. 0 starts a new segment. */
  readonly position: number
  readonly bytes: number
  readonly crc: number
  readonly maxTimestampMs: number
  /** The timestamp of the extent's first batch, which determines a new segment's age. */
  readonly firstTimestampMs: number
}

/** Truncates the log to the position (epoch, offset); see law R1. */
export interface TruncateRecord {
  readonly type: 'truncate'
  readonly incarnation: number
  readonly epoch: LeaderEpoch
  readonly offset: Offset
  /**
   * If the offset falls inside a segment file or a journaled append, the number of bytes of that file or append that
   * remain. Otherwise 0.
   */
  readonly keptBytes: number
}

/** Replaces the whole log with an empty one whose end offset is `begin`. */
export interface SnapshotInstallRecord {
  readonly type: 'install'
  readonly incarnation: number
  readonly logStart: Offset
  /** The first local offset, if it is above the log start offset. Defaults to `logStart`. */
  readonly begin?: Offset
  readonly tombstonesRemovedBelow: Offset
  readonly epochs: readonly EpochStart[]
}

/**
 * `log-start`: data below the offset is deleted. `release`: it is deleted only locally, and stays readable from tiered
 * storage.
 */
export interface StartOffsetRecord {
  readonly type: 'log-start' | 'release'
  readonly incarnation: number
  readonly offset: Offset
}

/**
 * Replaces the segments from `base` to `end` with a single one, whose bytes are already fsynced in the swap file of
 * that revision.
 */
export interface ReplaceSegmentsRecord {
  readonly type: 'replace'
  readonly incarnation: number
  readonly base: Offset
  /** Exclusive. */
  readonly end: Offset
  /** The segment's new revision, which is part of the swap file's name. */
  readonly revision: number
  readonly bytes: number
  readonly crc: number
  readonly maxTimestampMs: number
  /** Tombstones and transaction markers below this offset may have been removed (law R10). */
  readonly tombstonesRemovedBelow: Offset
}

export type JournalRecord =
  | CreateLogRecord
  | DropLogRecord
  | ReplicaTombstoneRecord
  | HardStateRecord
  | EpochStartRecord
  | JournalDataRecord
  | SegmentExtentRecord
  | TruncateRecord
  | SnapshotInstallRecord
  | ReplaceSegmentsRecord
  | StartOffsetRecord

const TYPES: { readonly [K in JournalRecord['type']]: number } = {
  create: 10,
  drop: 2,
  'hard-state': 11,
  'epoch-start': 4,
  append: 5,
  copy: 6,
  extent: 7,
  truncate: 8,
  'log-start': 9,
  install: 12,
  replace: 13,
  release: 14,
  tombstone: 19,
}
/**
 * The type of an install whose local start is above its log start (feature level 6). Other installs keep the original
 * type.
 */
const INSTALL_ABOVE = 15
/**
 * Record types since feature level 12, used only if the hard state has a `floor` or an epoch start has voters.
 * `INSTALL_WITH_VOTERS` always includes `begin`.
 */
const HARD_STATE_WITH_FLOOR = 16
const EPOCH_START_WITH_VOTERS = 17
const INSTALL_WITH_VOTERS = 18
/** The record types of journal version 1, which have no descriptor and no `suspect` flag. */
const OLD_CREATE = 1
const OLD_HARD_STATE = 3

/** Upper bound of a record's encoded size without its id, directory, descriptor, epochs and voters. */
export const JOURNAL_RECORD_BYTES_MAX = 128

function typeOf(record: JournalRecord): number {
  if (record.type === 'hard-state' && record.hardState.floor !== undefined) return HARD_STATE_WITH_FLOOR
  if (record.type === 'epoch-start' && record.voters !== undefined) return EPOCH_START_WITH_VOTERS
  if (record.type === 'install' && hasVoters(record.epochs)) return INSTALL_WITH_VOTERS
  if (record.type === 'install' && record.begin !== undefined) return INSTALL_ABOVE
  return TYPES[record.type]
}

/** Encodes an append or copy. It is separate from `encodeJournalRecord` so that this hot path stays monomorphic. */
export function encodeJournalDataRecord(out: ByteWriter, record: JournalDataRecord): void {
  out.u8(record.type === 'append' ? TYPES.append : TYPES.copy)
  out.i64(record.incarnation)
  out.i64(record.base)
  out.i64(record.end)
  out.i64(record.maxTimestampMs)
  out.u32(record.bytes)
  out.u32(record.crc)
}

export function encodeJournalRecord(out: ByteWriter, record: JournalRecord): void {
  if (record.type === 'append' || record.type === 'copy') return encodeJournalDataRecord(out, record)
  const type = typeOf(record)
  out.u8(type)
  out.i64(record.incarnation)
  switch (record.type) {
    case 'create':
      out.string(record.id)
      out.string(record.directory)
      encodeConfig(out, record.config)
      writeLogDescriptor(out, record.descriptor)
      return
    case 'drop':
      return
    case 'hard-state':
    case 'tombstone':
      encodeHardState(out, record.hardState)
      return
    case 'epoch-start':
      out.i32(record.epoch)
      out.i64(record.start)
      if (record.voters !== undefined) encodeVoters(out, record.voters)
      return
    case 'extent':
      out.i32(record.epoch)
      out.i64(record.base)
      out.i64(record.end)
      out.i64(record.segment)
      out.i64(record.position)
      out.i64(record.bytes)
      out.u32(record.crc)
      out.i64(record.maxTimestampMs)
      out.i64(record.firstTimestampMs)
      return
    case 'truncate':
      out.i32(record.epoch)
      out.i64(record.offset)
      out.i64(record.keptBytes)
      return
    case 'install':
      out.i64(record.logStart)
      if (type !== TYPES.install) out.i64(record.begin ?? record.logStart)
      out.i64(record.tombstonesRemovedBelow)
      encodeEpochs(out, record.epochs, type === INSTALL_WITH_VOTERS)
      return
    case 'replace':
      out.i64(record.base)
      out.i64(record.end)
      out.i64(record.revision)
      out.i64(record.bytes)
      out.u32(record.crc)
      out.i64(record.maxTimestampMs)
      out.i64(record.tombstonesRemovedBelow)
      return
    case 'log-start':
    case 'release':
      out.i64(record.offset)
  }
}

/** Throws FormatError on anything that `encodeJournalRecord` could not have written. */
export function decodeJournalRecord(input: ByteReader): JournalRecord {
  const type = input.u8()
  const incarnation = input.i64()
  switch (type) {
    case TYPES.create:
    case OLD_CREATE:
      return {
        type: 'create',
        incarnation,
        id: asLogId(input.string()),
        directory: input.string(),
        config: decodeConfig(input),
        descriptor: type === OLD_CREATE ? EMPTY_LOG_DESCRIPTOR : readLogDescriptor(input),
      }
    case TYPES.drop:
      return { type: 'drop', incarnation }
    case TYPES['hard-state']:
    case HARD_STATE_WITH_FLOOR:
    case OLD_HARD_STATE: {
      const withFlags = type !== OLD_HARD_STATE
      return { type: 'hard-state', incarnation, hardState: decodeHardState(input, withFlags) }
    }
    case TYPES.tombstone:
      return { type: 'tombstone', incarnation, hardState: decodeHardState(input, true) }
    case TYPES['epoch-start']:
    case EPOCH_START_WITH_VOTERS:
      return {
        type: 'epoch-start',
        incarnation,
        epoch: asLeaderEpoch(input.i32()),
        start: asOffset(input.i64()),
        ...(type === EPOCH_START_WITH_VOTERS ? decodeVoters(input) : {}),
      }
    case TYPES.append:
    case TYPES.copy:
      return decodeBytes(input, type === TYPES.append ? 'append' : 'copy', incarnation)
    case TYPES.extent:
      return decodeExtent(input, incarnation)
    case TYPES.truncate:
      return {
        type: 'truncate',
        incarnation,
        epoch: asLeaderEpoch(input.i32()),
        offset: asOffset(input.i64()),
        keptBytes: input.i64(),
      }
    case TYPES.install:
    case INSTALL_ABOVE:
    case INSTALL_WITH_VOTERS:
      return decodeInstall(input, type, incarnation)
    case TYPES.replace:
      return decodeReplace(input, incarnation)
    case TYPES['log-start']:
      return { type: 'log-start', incarnation, offset: asOffset(input.i64()) }
    case TYPES.release:
      return { type: 'release', incarnation, offset: asOffset(input.i64()) }
    default:
      throw new NewerFormatError(`unknown journal record type ${type}`)
  }
}

function decodeInstall(input: ByteReader, type: number, incarnation: number): SnapshotInstallRecord {
  const logStart = asOffset(input.i64())
  const begin = type === TYPES.install ? logStart : asOffset(input.i64())
  return {
    type: 'install',
    incarnation,
    logStart,
    ...(begin === logStart ? {} : { begin }),
    tombstonesRemovedBelow: asOffset(input.i64()),
    epochs: decodeEpochs(input, type === INSTALL_WITH_VOTERS),
  }
}

function decodeBytes(input: ByteReader, type: JournalDataRecord['type'], incarnation: number): JournalDataRecord {
  return {
    type,
    incarnation,
    base: asOffset(input.i64()),
    end: asOffset(input.i64()),
    maxTimestampMs: input.i64(),
    bytes: input.u32(),
    crc: input.u32(),
  }
}

function decodeExtent(input: ByteReader, incarnation: number): SegmentExtentRecord {
  return {
    type: 'extent',
    incarnation,
    epoch: asLeaderEpoch(input.i32()),
    base: asOffset(input.i64()),
    end: asOffset(input.i64()),
    segment: asOffset(input.i64()),
    position: input.i64(),
    bytes: input.i64(),
    crc: input.u32(),
    maxTimestampMs: input.i64(),
    firstTimestampMs: input.i64(),
  }
}

function decodeReplace(input: ByteReader, incarnation: number): ReplaceSegmentsRecord {
  return {
    type: 'replace',
    incarnation,
    base: asOffset(input.i64()),
    end: asOffset(input.i64()),
    revision: input.i64(),
    bytes: input.i64(),
    crc: input.u32(),
    maxTimestampMs: input.i64(),
    tombstonesRemovedBelow: asOffset(input.i64()),
  }
}

/** The descriptor of logs that were created before descriptors existed. */
export const EMPTY_LOG_DESCRIPTOR = new Uint8Array(0)

export function writeLogDescriptor(out: ByteWriter, descriptor: Uint8Array): void {
  out.u32(descriptor.length)
  out.bytes(descriptor)
}

export function readLogDescriptor(input: ByteReader): Uint8Array {
  return new Uint8Array(input.bytes(input.u32()))
}

export function encodeConfig(out: ByteWriter, config: LogConfig): void {
  out.i64(config.segmentBytes)
  out.i64(config.segmentMs)
  out.i64(config.indexIntervalBytes)
}

export function decodeConfig(input: ByteReader): LogConfig {
  return { segmentBytes: input.i64(), segmentMs: input.i64(), indexIntervalBytes: input.i64() }
}
