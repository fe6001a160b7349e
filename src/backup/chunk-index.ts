// What a chunk of a backup holds, as it says itself at its end: which records of which partitions, where in it each piece lies, and where
// the cluster's state is. Chunks are never written anew, so this format is read for ever.
//
// A chunk has version 1 only if it holds something that a restore of version 0.2.0 would get wrong: transactional batches, whose aborted
// records it would expose, or offsets of share groups. That version reads every index before it changes anything, and refuses version 1.

import { encodeVersioned, type InputOf, type ValueOf, versioned } from '../protocol/message.ts'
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
} from '../protocol/schema.ts'

/** Part of a chunk, perhaps of an earlier one. */
const place = struct([
  /** The last word of its name. */
  field('chunk', string),
  field('at', int64),
  field('bytes', uint32),
  /** CRC-32C. */
  field('crc', uint32),
])

const piece = struct([
  field('partition', int32),
  /** The first offset that it stands for; below the end of the piece before, it takes the place of what that held from there on. */
  field('from', int64),
  /** Exclusive. */
  field('to', int64),
  /** So many offsets before `from` went, by retention or by hand, before they were read. */
  field('missed', int64),
  /** Of the log, when it was read. */
  field('logStart', int64),
  /** Of the last batch up to `to`; -1: there is none. */
  field('lastEpoch', int32),
  /** -1: no timestamp. */
  field('maxTimestampMs', int64),
  field('at', int64),
  /** 0: only the log start moved. */
  field('bytes', uint32),
  field('crc', uint32),
  /** It has transactional batches or markers. */
  field('isTransactional', bool, { since: 1, default: false }),
])

export const chunkIndex = versioned({
  name: 'ChunkIndex',
  versions: [0, 1],
  flexibleSince: 0,
  fields: [
    field('clusterId', string),
    /** The last word of the name of the chunk that it follows; null: it is the first. */
    field('previous', nullable(string)),
    field('writtenMs', int64),
    /** Everything that was acknowledged before is here or in earlier chunks; -1: the first copy is not complete. */
    field('upToMs', int64),
    /** Those in force. Null only before the first copy is complete; `secrets` also where they are not kept. */
    field('metadata', nullable(place)),
    field('secrets', nullable(place)),
    field('offsets', nullable(place)),
    field('topics', array(struct([field('topicId', uuid), field('pieces', array(piece))]))),
    /** This chunk itself stores `offsets`, and they include a share group's. */
    field('hasShareGroups', bool, { since: 1, default: false }),
    /** See `topic-defaults.ts`. Null: unknown. Version 0.2.0 does not write the tag, and skips it when reading. */
    field('topicDefaults', nullable(array(struct([field('name', string), field('value', string)]))), {
      tag: 0,
      default: null,
    }),
    /** Ids of topics that the cluster reported as deleted since the chunk before. Versions before 0.3.0 skip the tag. */
    field('deletedTopics', array(uuid), { tag: 1 }),
  ],
})

export type ChunkIndex = ValueOf<typeof chunkIndex>
export type RecordPiece = ChunkIndex['topics'][number]['pieces'][number]
export type PartPlace = NonNullable<ChunkIndex['metadata']>

/** In the oldest version that can hold it. */
export function encodeChunkIndex(index: ChunkIndex): Uint8Array {
  const isTransactional = index.topics.some(({ pieces }) => pieces.some((one) => one.isTransactional))
  return encodeVersioned(chunkIndex, isTransactional || index.hasShareGroups ? 1 : 0, index)
}

/** How far each partition is, so that whoever goes on need not look through all that came before. */
const position = struct([
  field('partition', int32),
  field('next', int64),
  field('lastEpoch', int32),
  field('logStart', int64),
])

/** The indexes of many chunks in one object, so that a backup of months is opened with few requests. */
export const backupPage = versioned({
  name: 'BackupPage',
  versions: [0, 0],
  flexibleSince: 0,
  fields: [
    /** All pages before it in their order, by the last words of their names. A page is called as its last chunk is. */
    field('earlier', array(string)),
    field('chunks', array(struct([field('word', string), field('bytes', int64), field('index', bytes)]))),
    /** After the last of them. */
    field('positions', array(struct([field('topicId', uuid), field('partitions', array(position))]))),
  ],
})

export type BackupPage = ValueOf<typeof backupPage>
export type BackupPageInput = InputOf<typeof backupPage>

/** The committed offsets of one consumer group, or the start offsets of one share group; a chunk holds one after the other. */
export const offsetsOfGroup = versioned({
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
                /** What the committer noted beside it. */
                field('metadata', nullable(string)),
              ]),
            ),
          ),
          /** Of the topic that had the name when the offsets were read. Zero: unknown. Version 0.2.0 skips the tag. */
          field('topicId', uuid, { tag: 0, default: ZERO_UUID }),
        ]),
      ),
    ),
  ],
})

export type OffsetsOfGroup = ValueOf<typeof offsetsOfGroup>
