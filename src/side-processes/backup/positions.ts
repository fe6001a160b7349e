// Tracks how far a backup has copied each partition, so that a restarted process can resume. A position is the end of
// the partition's last piece. It includes the anchor, and the progress of a recopy.

import { type ChainTail, decodeChunks } from './chain.ts'
import type { ChunkIndex, ChunkRecordRange, BackupIndexPage } from './chunk-index.ts'
import type { FollowedPosition } from '#side-processes/cluster-reader/followed-partition.ts'

export interface BackupPosition extends FollowedPosition, Pick<ChunkRecordRange, 'anchor' | 'recopy'> {}

export class BackupPositions {
  /** By topic id, then by partition. */
  readonly #topics = new Map<string, Map<number, BackupPosition>>()

  /**
   * Returns the positions after a backup copy's newest object: those in its last index page, advanced by the later
   * objects (chunks).
   */
  static after(tail: ChainTail | undefined): BackupPositions {
    const positions = new BackupPositions()
    for (const { topicId, partitions } of tail?.positions ?? []) {
      for (const { partition, ...position } of partitions) {
        positions.#set(topicId, partition, position)
      }
    }
    for (const { index } of tail === undefined ? [] : decodeChunks(tail.folder, tail.chunks)) positions.add(index)
    return positions
  }

  of(topicId: string, partition: number): BackupPosition | undefined {
    return this.#topics.get(topicId)?.get(partition)
  }

  add({ topics }: Pick<ChunkIndex, 'topics'>): void {
    for (const { topicId, pieces } of topics) {
      for (const piece of pieces) this.addPiece(topicId, piece)
    }
  }

  addPiece(topicId: string, { partition, to, lastEpoch, logStart, lastCrc, anchor, recopy }: ChunkRecordRange): void {
    this.#set(topicId, partition, { next: to, lastEpoch, logStart, lastCrc, anchor, recopy })
  }

  list(): BackupIndexPage['positions'] {
    return Array.from(this.#topics, ([topicId, partitions]) => ({
      topicId,
      partitions: Array.from(partitions, ([partition, position]) => ({ partition, ...position })),
    }))
  }

  /** Forgets the positions of all other topics, which have been deleted. */
  keepOnly(topicIds: ReadonlySet<string>): void {
    for (const topicId of this.#topics.keys()) {
      if (!topicIds.has(topicId)) this.#topics.delete(topicId)
    }
  }

  #set(topicId: string, partition: number, position: BackupPosition): void {
    this.#topics.getOrInsertComputed(topicId, () => new Map<number, BackupPosition>()).set(partition, position)
  }
}
