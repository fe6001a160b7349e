// What the cluster's metadata knows about Iceberg tables and their writers (decision 0076).
//
// A topic whose `chronik.iceberg.mode` is on gets a table in the warehouse, a bucket or directory. A writer is a
// separate process that copies records into tables. It first claims a table from the controller. The table's catalog is
// an external one or the built-in one, for which the controller stores the name of the current metadata file.
//
// A writer resumes from the offsets in the table's own properties. The offsets here are a copy, which the status shows,
// and by which retention waits for records that the table does not have yet.

export const ICEBERG_NAMESPACE = 'chronik'
/** The namespace of the tables whose topics were deleted. */
export const ICEBERG_DELETED_NAMESPACE = 'chronik_deleted'

/** Includes the tables of deleted topics. */
export const ICEBERG_TABLES_MAX = 10_000
export const ICEBERG_WRITERS_MAX = 64
export const ICEBERG_LEASE_MS_MIN = 1000
export const ICEBERG_LEASE_MS_MAX = 600_000
/** The most gaps that a report lists. It counts the others. */
export const ICEBERG_GAPS_MAX = 256
export const ICEBERG_WARNINGS_MAX = 16
/** The generation of a commit that is made without a claim, as by `chronik iceberg rewrite`. Claims start at 1. */
export const ICEBERG_UNCLAIMED = 0
/** The longest message, remedy, URL or location. */
export const ICEBERG_TEXT_LENGTH_MAX = 1000
/** The longest writer id or kind of problem. */
export const ICEBERG_ID_LENGTH_MAX = 128
/** The largest metadata file that the built-in catalog serves. */
export const ICEBERG_METADATA_BYTES_MAX = 16 * 1024 * 1024
/**
 * The built-in catalog serves a metadata file only if the table's location appears within this many bytes from its
 * start.
 */
export const ICEBERG_METADATA_HEAD_BYTES = 4096

/**
 * The problem kind of a topic that was restored from a backup or promoted from a cluster link, and whose original has a
 * table. It lasts until an operator chooses between continuing that table and starting a new one.
 */
export const ICEBERG_EARLIER_TABLE = 'earlier-table'

export const ICEBERG_STATES = ['running', 'waiting', 'blocked', 'stopped', 'off', 'topic-deleted'] as const

export interface IcebergTableRecord {
  /** Assigned by the controller. A table that is dropped and created again gets another id. */
  readonly tableId: string
  readonly topicId: string
  /** The topic's name, which the table keeps when the topic is deleted. */
  readonly topic: string
  /** The URL of the external catalog that has the table, or null for the built-in one. */
  readonly catalog: string | null
  /** `s3://bucket[/prefix]` or `file:///path`, without a trailing slash. It never changes. */
  readonly warehouse: string
  /** The table's folder in the warehouse, without a trailing slash. */
  readonly folder: string
  /** Grows with every claim, and fences the earlier writers. */
  readonly generation: number
  /** The writer that made the latest claim, or null if it has released the table. */
  readonly writerId: string | null
  /** The current metadata file, relative to `folder`. Null before the first commit, and with an external catalog. */
  readonly metadata: string | null
  readonly createdAtMs: number
  /** When the latest commit was recorded, or -1. */
  readonly committedAtMs: number
}

export interface IcebergOffset {
  readonly partition: number
  /** The first offset that the table does not cover yet. */
  readonly offset: number
}

/** Offsets that were deleted before the writer read them. */
export interface IcebergGap {
  readonly partition: number
  readonly from: number
  /** Exclusive. */
  readonly to: number
}

/**
 * The `from` of a late start: an entry which says that the log already started at `to` when the table was created. The
 * earlier records may have been deleted before the mode was turned on, so it does not count as a gap.
 */
export const ICEBERG_LATE_START = -1

export const isLateStart = ({ from }: IcebergGap): boolean => from === ICEBERG_LATE_START

export interface IcebergProblem {
  /** True if the table needs an operator, and false if the writer keeps trying. */
  readonly isStopped: boolean
  /** A stable word for programs, such as `diverged`. */
  readonly kind: string
  readonly message: string
  readonly remedy: string
}

/** What a table's readers should know, although the table is running. */
export interface IcebergWarning extends Omit<IcebergProblem, 'isStopped'> {
  /** True if it is no fault, so that it does not fail `status --strict`. */
  readonly isNote: boolean
}

/** A writer's account of one table. The counts cover the table's whole life. */
export interface IcebergReport {
  readonly problem: IcebergProblem | null
  readonly undecodableRecords: number
  /** The late starts, and then the latest gaps, oldest first. */
  readonly gaps: readonly IcebergGap[]
  readonly gapCount: number
  /** The total length of all gaps. */
  readonly missedOffsets: number
  /** Where an external catalog keeps the table. It is only displayed. */
  readonly externalLocation: string | null
  readonly warnings: readonly IcebergWarning[]
}

export const EMPTY_ICEBERG_REPORT: IcebergReport = {
  problem: null,
  undecodableRecords: 0,
  gaps: [],
  gapCount: 0,
  missedOffsets: 0,
  externalLocation: null,
  warnings: [],
}

/**
 * A writer's message may quote a column or a value, so a caller who may not read the topic gets only the kind and the
 * remedy.
 */
export function withoutProblemMessage(report: IcebergReport): IcebergReport {
  const hidden = <Text extends { readonly kind: string }>(text: Text): Text => ({
    ...text,
    message: `the writer reports "${text.kind}"; its message needs the Read ACL on the topic`,
  })
  return { ...report, problem: report.problem && hidden(report.problem), warnings: report.warnings.map(hidden) }
}

export interface IcebergTableState extends IcebergTableRecord {
  /**
   * The first offset that the table does not cover yet, by partition. A partition that is missing has not been read.
   */
  readonly offsets: ReadonlyMap<number, number>
  readonly report: IcebergReport
}

/** One lease covers all of a writer's tables, so an idle table adds nothing to the metadata log. */
export interface IcebergWriterLease {
  readonly writerId: string
  /** The controller's wall clock. */
  readonly renewedAtMs: number
  readonly leaseMs: number
}

/**
 * A lease that was renewed in the far future counts as expired too. Otherwise, after the clock was set back, a dead
 * writer would keep its tables.
 */
export const isWriterLive = (lease: IcebergWriterLease | undefined, nowMs: number): boolean =>
  lease !== undefined && Math.abs(nowMs - lease.renewedAtMs) < lease.leaseMs

export const icebergLocationOf = ({ warehouse, folder }: Pick<IcebergTableRecord, 'warehouse' | 'folder'>): string =>
  `${warehouse}/${folder}`

/**
 * Escapes the topic names that can't be folders. An object name can't begin with a dot, and the folder `lease` records
 * which copy of the cluster owns the warehouse.
 */
export const icebergTopicFolderOf = (topic: string): string =>
  topic.startsWith('.') || topic === 'lease' ? `_${topic}` : topic

/**
 * The folder of a new table. The topic's name is there for people and bucket policies, and the table's id makes it
 * unique. `originId` is the id of the topic that this one was restored or copied from.
 */
export function icebergFolderOf(ids: {
  readonly clusterId: string
  readonly topic: string
  readonly tableId: string
  readonly originId?: string | undefined
}): string {
  const origin = ids.originId === undefined ? '' : `.from.${ids.originId}`
  return `${ids.clusterId}/${icebergTopicFolderOf(ids.topic)}/${ids.tableId}${origin}`
}

export const icebergOriginOf = ({ folder }: Pick<IcebergTableRecord, 'folder'>): string | undefined =>
  /\.from\.([\w-]+)$/.exec(folder)?.[1]

export const isIcebergMetadataName = (name: string): boolean => /^metadata\/\w[\w.-]{0,200}\.metadata\.json$/.test(name)

export function liveWriterIds(writers: ReadonlyMap<string, IcebergWriterLease>, nowMs: number): string[] {
  return [...writers.keys()].filter((writerId) => isWriterLive(writers.get(writerId), nowMs)).toSorted()
}

export function icebergOffsetsOf({ offsets }: Pick<IcebergTableState, 'offsets'>): IcebergOffset[] {
  return Array.from(offsets, ([partition, offset]) => ({ partition, offset }))
}
