// The format in which a backup stores a cut and its group offsets, as part of a chunk. Chunks are never rewritten, so
// this format must stay readable forever.

import { defineVersionedRecord } from '#foundation/protocol/message.ts'
import { CUT_FIELDS } from '#foundation/protocol/messages/take-cut.ts'
import { array, bool, field, int32, int64, nullable, string, struct, uuid } from '#foundation/protocol/schema.ts'

export const storedCut = defineVersionedRecord({
  name: 'BackupCut',
  versions: [0, 0],
  flexibleSince: 0,
  fields: [
    field('cut', struct(CUT_FIELDS)),
    /**
     * Corrections that make the group offsets match the cut (`OffsetChange`). They apply to the chunk's `cutOffsets`,
     * the offsets as they were read before the cut.
     */
    field(
      'changes',
      array(
        struct([
          field('group', string),
          field('topic', string),
          field('topicId', uuid),
          field('partition', int32),
          field('offset', int64),
          field('leaderEpoch', int32),
          field('metadata', nullable(string)),
        ]),
      ),
    ),
    /** The partitions that transactions have consumed. */
    field('inputs', array(struct([field('topicId', uuid), field('partitions', array(int32))]))),
    /**
     * What happened in each partition from the request for the cut to the end of the chunk that stores it
     * (`PartitionSinceCut`). `hasHole` means that records were deleted or compacted before the backup read them.
     * `hasLoss` means that the cluster lost records that the backup had read.
     */
    field(
      'since',
      array(
        struct([
          field('topicId', uuid),
          field('partition', int32),
          field('logStart', int64),
          field('hasTransactions', bool),
          field('hasHole', bool),
          field('hasLoss', bool),
        ]),
      ),
    ),
  ],
})
