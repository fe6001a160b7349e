// What the cluster's metadata holds about a topic that a cluster link copies, or has copied (decision 0052). The link process keeps
// nothing itself.

/** `promoting`: copying has ended for good, and the topic is not writable yet. The numbers are stored. */
export const LinkPhase = { linked: 0, promoting: 1, promoted: 2 } as const

export interface TopicLink {
  readonly sourceClusterId: string
  /** The zero id if the source has no topic ids. */
  readonly sourceTopicId: string
  /** Rises whenever a process takes the topic over. Writes of an earlier generation are refused. */
  readonly generation: number
  /** Orders the reports and updates of one generation. */
  readonly sequence: number
  /** A `LinkPhase`. */
  readonly phase: number
  readonly createdAtMs: number
  /** When the current generation last reported, by the controller's clock. */
  readonly reportedAtMs: number
  /** Its next report is due within this time; 0 once it has released the topic. */
  readonly leaseMs: number
  /** Every record that the source had acknowledged by then is here, except in stopped partitions; -1: the first copy is not complete. */
  readonly caughtUpAtMs: number
  /** By index. Partitions without a report are missing. */
  readonly partitions: ReadonlyMap<number, PartitionLink>
}

export interface PartitionLink {
  readonly index: number
  /** The log end offset here at the last report. Once the topic is promoted: the offset at which this cluster's own records begin. */
  readonly end: number
  /** The first offset that was not copied. Only a failover's abort markers lie between it and `end`. -1 until a promotion has stored it. */
  readonly copiedEnd: number
  /** The source's high watermark at the last report; -1: not known. */
  readonly sourceEnd: number
  /** Offsets that the source deleted before they were copied. */
  readonly missed: number
  /** The source compacted records that had waited longer than `delete.retention.ms`, so tombstones or markers may be missing here. */
  readonly mayLackTombstones: boolean
  /** Why copying has stopped. */
  readonly stopped: string | null
  /** The source's leader epochs around the log end, ascending. Each is stored before its first batch is appended. */
  readonly epochs: readonly SourceEpoch[]
  /** A copied batch, by which the source's log is recognized. */
  readonly anchor: BatchAnchor | null
}

export interface SourceEpoch {
  readonly epoch: number
  readonly startOffset: number
}

export interface BatchAnchor {
  readonly offset: number
  readonly crc: number
  readonly recordCount: number
}

/** As the offset of a write during a promotion: it asks for the log end, and does not seal the log. */
export const WITHOUT_SEALING = -1

export const SOURCE_EPOCHS_MAX = 64
export const STOP_REASON_LENGTH_MAX = 500

/** Begins a stop reason that clears automatically. */
export const WAITING = 'waiting: '

export const isStoppedForGood = ({ stopped }: PartitionLink): boolean =>
  stopped !== null && !stopped.startsWith(WAITING)

export const unreportedPartition = (index: number): PartitionLink => ({
  index,
  end: 0,
  copiedEnd: -1,
  sourceEnd: -1,
  missed: 0,
  mayLackTombstones: false,
  stopped: null,
  epochs: [],
  anchor: null,
})

/** The source's offsets beyond the copy, as of the last report. */
export const knownLagOf = ({ sourceEnd, end, copiedEnd }: PartitionLink): number =>
  Math.max(0, sourceEnd - (copiedEnd < 0 ? end : copiedEnd))

/** Only the link writes to the topic. */
export const isLinked = (link: Pick<TopicLink, 'phase'> | undefined): boolean =>
  link !== undefined && link.phase !== LinkPhase.promoted

/** Configs of how this cluster stores a topic. A link sets them only at creation, and operators may change them. */
export const isLocalConfig = (name: string): boolean =>
  /^(chronik\.|remote\.|local\.retention\.)|\.throttled\.replicas$|^min\.insync\.replicas$/.test(name)

export const linkedTopicMessage = (topic: string): string =>
  `topic ${topic} is a read-only copy that a cluster link maintains: use the source cluster, or run "chronik link promote" first`
