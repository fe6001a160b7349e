// What the bucket has of one partition, as an object that is written anew with every change: the metadata names the one in force
// (`base/tier-state.ts`). It also has what a cluster without this one's metadata needs to begin where it ends.

import type { Offset } from '../base/brand.ts'
import type { EpochStart } from '../base/epoch-table.ts'
import type { Position } from '../base/position.ts'

export interface Manifest {
  readonly clusterId: string
  readonly topic: string
  readonly topicId: string
  readonly partition: number
  /** The first offset that readers may ask for; the first segment may begin below it. */
  readonly start: Offset
  readonly end: Position
  /** Of the log, from `start` to `end`. */
  readonly epochs: readonly EpochStart[]
  /** What is before `segments`, oldest first: lists of their own, so that a long one is not written again for each segment. */
  readonly pages: readonly ManifestPage[]
  /** The newest, without a gap between them. */
  readonly segments: readonly TieredSegment[]
  /** Objects that nothing leads to any more, and that may still be there. */
  readonly garbage: readonly string[]
  /**
   * Manifests with records that the cluster lost when somebody accepted a loss, and that it may have other records in the place of. Nobody
   * deletes what they lead to but people, and the end of the topic.
   */
  readonly setAside: readonly string[]
}

/** Speaks of those of its segments that count: the object may list older ones before them, which are gone. */
export interface ManifestPage {
  /** An object that holds a list of segments. */
  readonly name: string
  readonly from: Offset
  /** Exclusive. */
  readonly to: Offset
  readonly segments: number
  readonly bytes: number
  /** Or less, where older segments are gone. */
  readonly maxTimestampMs: number
}

export interface TieredSegment {
  readonly from: Offset
  /** Exclusive. The object goes on above it where the cluster lost the records there: they don't count. */
  readonly to: Offset
  /** Of the whole object with the records. */
  readonly bytes: number
  /** -1 where it holds no timestamp. */
  readonly maxTimestampMs: number
  /** Of its first batch; -1 where that has none. */
  readonly firstTimestampMs: number
  /** An object that holds the record batches, as a segment file of Kafka's does. */
  readonly records: string
  /** An object that holds its indexes and whatever else belongs to it, each part with its name (`segment-extras.ts`). */
  readonly extras: string
  /** Absent where no aborted transaction overlaps it. Otherwise `extras` lists them, and the records are unusable without it. */
  readonly aborted?: {
    readonly transactions: number
    /** The size of the whole `extras` object. */
    readonly extrasBytes: number
  }
}
