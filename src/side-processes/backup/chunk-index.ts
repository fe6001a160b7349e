// The format of the index at the end of each chunk. The index lists the chunk's pieces, and says where the cluster
// state is stored. Chunks are never rewritten, so this format must stay readable forever.
//
// Index version 1 is written only for data that Chronik 0.2.0 would restore incorrectly: transactional batches (it
// would expose aborted records) and share group offsets. Chronik 0.2.0 rejects index version 1 before it changes
// anything.
//
// Index version 2 is written only if a chunk leaves a recopy unfinished. Versions up to 0.4.0 would restore only part
// of that partition.

import {
  encodeVersioned,
  type EncodableMessageOf,
  type DecodedMessageOf,
  defineVersionedRecord,
} from '#foundation/protocol/message.ts'
import {
  array,
  bool,
  bytes,
  field,
  int32,
  int64,
  nullable,
  string,
  struct,
  uint32,
  uuid,
  ZERO_UUID,
} from '#foundation/protocol/schema.ts'
import { copiedShareState } from '#foundation/protocol/share-state-port.ts'

/** A byte range in this chunk or an earlier one. */
const place = struct([
  /** The last path component of that chunk's object name. */
  field('chunk', string),
  field('at', int64),
  field('bytes', uint32),
  /** CRC-32C. */
  field('crc', uint32),
])

/**
 * The last copied batch with records. The backup refetches it to check that the log still continues the copy. The
 * offset is -1 if no batch can prove that.
 */
const anchor = struct([field('offset', int64), field('crc', uint32)])

/**
 * A recopy reads a partition again from its log start offset, and replaces the earlier pieces once it is whole
 * (`continuity.ts`).
 */
const recopy = struct([
  /** From 1. */
  field('attempt', int32),
  /** Where the pieces end that the recopy will replace. */
  field('replacedEnd', int64),
  /**
   * `digest` is a checksum of this attempt's batches so far. `digestAtHole` is its value at the last hole, or 0 without
   * a hole. `previousDigest` is the previous attempt's `digestAtHole`.
   */
  field('digest', uint32),
  field('digestAtHole', uint32),
  field('previousDigest', uint32),
])

export const RecopyPart = { NONE: 0, FIRST: 1, LATER: 2 } as const

const piece = struct([
  field('partition', int32),
  /**
   * The first offset that the piece covers. If it is below the end of the previous piece, it replaces the records from
   * there on.
   */
  field('from', int64),
  /** Exclusive. */
  field('to', int64),
  /** How many offsets before `from` were removed by retention or DeleteRecords before the backup read them. */
  field('missed', int64),
  /** The partition's log start offset at the time of the fetch. */
  field('logStart', int64),
  /** The leader epoch of the last batch before `to`, or -1 if there is none. */
  field('lastEpoch', int32),
  /** -1: no timestamp. */
  field('maxTimestampMs', int64),
  field('at', int64),
  /** 0 if only the log start offset moved. */
  field('bytes', uint32),
  field('crc', uint32),
  /** True if the piece has transactional batches or transaction markers. */
  field('isTransactional', bool, { since: 1, default: false }),
  /** See `BatchTraits`. Versions up to 0.3.0 write neither these tags nor the next one. */
  field('isCompacted', bool, { tag: 0, default: false }),
  field('hasOnlyTransactions', bool, { tag: 1, default: false }),
  /** The CRC of the last batch before `to`, or 0 if it is unknown or compaction has changed that batch. */
  field('lastCrc', uint32, { tag: 2, default: 0 }),
  /** Versions up to 0.4.0 write none of the following tags. */
  field('anchor', nullable(anchor), { tag: 3, default: null }),
  field('recopyPart', int32, { tag: 4, default: RecopyPart.NONE }),
  /** Null unless the piece leaves a recopy unfinished. */
  field('recopy', nullable(recopy), { tag: 5, default: null }),
  /** True if the piece ends a recopy that may lack tombstones. */
  field('isUnproven', bool, { tag: 6, default: false }),
])

/** How current each part of the backup is. */
const coverage = struct([
  /** Like `upToMs`, for the partitions that are not in `staleTopics`. -1 until the copy can be restored. */
  field('recordsUpToMs', int64),
  field(
    'staleTopics',
    array(
      struct([
        field('topicId', uuid),
        field('partitions', array(struct([field('partition', int32), field('upToMs', int64)]))),
      ]),
    ),
  ),
  /** When the index's `offsets` were read. */
  field('safeOffsetsMs', int64),
  /** Describes the index's `latestOffsets`, or its `offsets` if those are the latest. */
  field(
    'latestOffsets',
    struct([
      field('readMs', int64),
      /** When all coordinators last listed their groups. */
      field('listedMs', int64),
      /** The groups that keep the offsets of an earlier reading. */
      field('staleGroups', array(struct([field('group', string), field('readMs', int64)]))),
    ]),
  ),
])

/** A consistent set of committed transactions, which a restore keeps while it aborts all others. See `BackupCut`. */
const cut = struct([
  field('atMs', int64),
  field('closedAtMs', int64),
  /** True if some partitions could not be read at the time, and may lack records of the cut's transactions. */
  field('isPartial', bool),
  /** A `storedCut`. */
  field('body', place),
])

export const chunkIndex = defineVersionedRecord({
  name: 'ChunkIndex',
  versions: [0, 2],
  flexibleSince: 0,
  fields: [
    field('clusterId', string),
    /** The last path component of the previous chunk's name, or null for the first chunk. */
    field('previous', nullable(string)),
    field('writtenMs', int64),
    /**
     * Every record acknowledged before this time is in this chunk or an earlier one. -1 until the first copy is
     * complete.
     */
    field('upToMs', int64),
    /**
     * The locations of the current state. Null only until the first copy is complete; `secrets` also if they are not
     * backed up.
     */
    field('metadata', nullable(place)),
    field('secrets', nullable(place)),
    field('offsets', nullable(place)),
    field('topics', array(struct([field('topicId', uuid), field('pieces', array(piece))]))),
    /** True if this chunk stores group offsets that include a share group. */
    field('hasShareGroups', bool, { since: 1, default: false }),
    /** See `topic-defaults.ts`. Null: unknown. Version 0.2.0 does not write the tag, and skips it when reading. */
    field('topicDefaults', nullable(array(struct([field('name', string), field('value', string)]))), {
      tag: 0,
      default: null,
    }),
    /**
     * Ids of topics that the cluster reported as deleted since the chunk before. Versions before 0.3.0 skip the tag.
     */
    field('deletedTopics', array(uuid), { tag: 1 }),
    /**
     * The running processes of the nodes (`restarts.ts`). Empty if they are unchanged, or if the writer does not record
     * them.
     */
    field('bootIds', array(struct([field('nodeId', int32), field('bootId', string)])), { tag: 2 }),
    /**
     * Null if the writer does not record it. Versions that skip this tag and the next one restore `offsets` from a
     * complete copy.
     */
    field('coverage', nullable(coverage), { tag: 3, default: null }),
    /** Offsets that may be ahead of the records of the stale partitions. Null if `offsets` are the latest. */
    field('latestOffsets', nullable(place), { tag: 4, default: null }),
    /** A cut whose records are in this chunk and earlier ones. Null if the chunk adds none. */
    field('cut', nullable(cut), { tag: 5, default: null }),
    /** The reading of the offsets on which the last cut is based. It often shares its bytes with `offsets`. */
    field('cutOffsets', nullable(place), { tag: 6, default: null }),
    /**
     * True if the writer knew that the cluster supports cuts. The backed-up metadata does not show that, because it is
     * stored with the lowest feature level that can hold it.
     */
    field('expectsCuts', bool, { tag: 7, default: false }),
  ],
})

export type ChunkIndex = DecodedMessageOf<typeof chunkIndex>
export type ChunkRecordRange = ChunkIndex['topics'][number]['pieces'][number]
export type Anchor = NonNullable<ChunkRecordRange['anchor']>
export type RecopyProgress = NonNullable<ChunkRecordRange['recopy']>
export type ChunkByteRange = NonNullable<ChunkIndex['metadata']>

/** Encodes the index in the oldest version that can represent it. */
export function encodeChunkIndex(index: ChunkIndex): Uint8Array {
  if (index.topics.some(({ pieces }) => pieces.some((piece) => piece.recopy !== null)))
    return encodeVersioned(chunkIndex, 2, index)
  const isTransactional = index.topics.some(({ pieces }) => pieces.some((piece) => piece.isTransactional))
  return encodeVersioned(chunkIndex, isTransactional || index.hasShareGroups ? 1 : 0, index)
}

/** The position of one partition, stored so that a resuming writer need not scan all earlier chunks. */
const position = struct([
  field('partition', int32),
  field('next', int64),
  field('lastEpoch', int32),
  field('logStart', int64),
  field('lastCrc', uint32, { tag: 0, default: 0 }),
  field('anchor', nullable(anchor), { tag: 1, default: null }),
  field('recopy', nullable(recopy), { tag: 2, default: null }),
])

/** The indexes of many chunks in one object, so that a backup of months is opened with few requests. */
export const backupIndexPage = defineVersionedRecord({
  name: 'BackupPage',
  // Version 1 has the same fields. It keeps versions up to 0.4.0 from resuming at a position within a recopy.
  // Version 2 is written only if `hasMoreEarlier` is true.
  versions: [0, 2],
  flexibleSince: 0,
  fields: [
    /** The ids (last path components) of the earlier pages, in order. A page has the same id as its last chunk. */
    field('earlier', array(string)),
    // `word` is the chunk's id.
    field('chunks', array(struct([field('word', string), field('bytes', int64), field('index', bytes)]))),
    /** The partitions' positions after the page's last chunk. */
    field('positions', array(struct([field('topicId', uuid), field('partitions', array(position))]))),
    /** True if `earlier` is only the end of the list. Its first page then lists those before it. */
    field('hasMoreEarlier', bool, { since: 2, default: false }),
  ],
})

export type BackupIndexPage = DecodedMessageOf<typeof backupIndexPage>
export type EncodableBackupIndexPage = EncodableMessageOf<typeof backupIndexPage>

/**
 * The committed offsets of one consumer group, or the start offsets of one share group. A chunk stores a sequence of
 * these.
 */
export const offsetsOfGroup = defineVersionedRecord({
  name: 'OffsetsOfGroup',
  versions: [0, 1],
  flexibleSince: 0,
  fields: [
    field('group', string),
    /** Only share groups are written in version 1. */
    field('isShareGroup', bool, { since: 1, default: false }),
    field(
      'topics',
      array(
        struct([
          field('name', string),
          field(
            'partitions',
            array(
              struct([
                field('partition', int32),
                field('offset', int64),
                /** -1: not known. */
                field('leaderEpoch', int32),
                /** The metadata string of the offset commit. */
                field('metadata', nullable(string)),
                /** Versions up to 0.4.0 skip the tag, and restore only the start offset. */
                field('shareState', copiedShareState, { tag: 0 }),
              ]),
            ),
          ),
          /**
           * The id of the topic that had this name when the offsets were read, or zero if unknown. Version 0.2.0 skips
           * the tag.
           */
          field('topicId', uuid, { tag: 0, default: ZERO_UUID }),
        ]),
      ),
    ),
  ],
})
