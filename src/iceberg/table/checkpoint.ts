// The writer's checkpoint, which every commit stores in the table's properties together with the files.

export interface TableCheckpoint {
  readonly clusterId: string
  readonly topicId: string
  /** The generation of the writer that made the commit. It never decreases. */
  readonly generation: number
  /** By partition. A partition that is absent has not been read yet. */
  readonly partitions: ReadonlyMap<number, TablePosition>
}

export interface TablePosition {
  /** The table holds every committed record below this offset, apart from recorded gaps. */
  readonly nextOffset: number
  /** The leader epoch of the batch before `nextOffset`, or -1 if it is unknown. */
  readonly lastEpoch: number
}
