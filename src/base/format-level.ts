// What nodes write down and send each other has formats, and formats change. Nodes of two builds work in one cluster since every
// change belongs to a level: a node reads all levels that it knows, and writes nothing of a later one than is in force. Which one is,
// the metadata says to all (`controller/levels.ts`), and a data directory says for itself (`storage/directory/identity.ts`).

/** The levels that a build knows, from the first to the last. */
export interface LevelRange {
  readonly min: number
  readonly max: number
}

/** What begins at which level. A level that any cluster may have reached never changes: the next format takes the next one. */
export const Level = {
  /** Everything that builds without levels write (commit 4b2af65). */
  FIRST: 1,
  /** The metadata and each data directory say their level, so that a build which is too old ends, or does not start. */
  SAID: 2,
  /** Batches of compacted topics say when their tombstones go (KIP-534). */
  DELETE_HORIZONS: 2,
  /** Snapshots of producers say when a batch was appended, for the answer to its retry. */
  PRODUCERS_APPEND_TIMES: 3,
  /** A limit of retention by size may be any number below 0, as in Kafka, for none. */
  RETENTION_BELOW_ZERO: 3,
  /** The metadata holds access rules. */
  ACCESS_RULES: 3,
  /** The metadata knows users, who log in. */
  USERS: 3,
  /** The metadata knows delegation tokens. */
  DELEGATION_TOKENS: 4,
  /** The metadata holds quotas of clients. */
  QUOTAS: 5,
  /** The metadata says what is in the bucket, and the log of a replica may begin above the log start. */
  TIERS: 6,
  /** The metadata holds the lease on the cluster's folder in the bucket. */
  BUCKET_LEASE: 7,
  /** Record batches may hold timestamps beyond ±2^53. */
  WIDE_TIMESTAMPS: 7,
  /** Logs may hold transactional batches and markers; producer snapshots hold open transactions; `__transaction_state` exists. */
  TRANSACTIONS: 8,
  /** `__consumer_offsets` holds groups of the consumer protocol (KIP-848). */
  CONSUMER_GROUPS: 9,
  /** The metadata holds group configs. */
  GROUP_CONFIGS: 9,
  /** `__consumer_offsets` holds share groups (KIP-932); `__share_group_state` exists. */
  SHARE_GROUPS: 10,
  /** The schema registry's internal topic exists; topics may have the configs that validate schema ids. */
  SCHEMA_REGISTRY: 11,
  /** Epoch starts carry voters; replicas have floors and tombstones; the metadata holds members and reassignments; nodes join. */
  MEMBERSHIP: 12,
  /** One frame between two nodes carries the messages of many Raft groups. */
  BATCHED_FRAMES: 13,
  /** Topics may be linked to a source cluster. */
  LINK: 14,
  /** Every version that can open the directory trims an offset index before it cuts the segment (decision 0056). */
  TRIMMED_INDEXES: 14,
  /** The metadata holds what each link process could not copy. */
  LINK_REPORTS: 15,
  /** Commands of the schema registry have more options (`schema-registry/rest/feature-level.ts`). */
  REGISTRY_OPTIONS: 15,
  /** A linked or restored batch keeps a maximum timestamp outside [-1, 2^53) in its header. */
  WIDE_BATCH_HEADERS: 15,
  /** A node pauses the other nodes' deliveries to a member of a share group during a record's last attempt. */
  SHARE_PAUSES: 15,
} as const

export const KNOWN_LEVELS: LevelRange = { min: Level.FIRST, max: Level.LINK_REPORTS }

/** As Kafka's clients and tools see it, among the cluster's features. */
export const LEVEL_FEATURE = 'chronik.version'

export const isKnown = ({ min, max }: LevelRange, level: number): boolean => level >= min && level <= max

export const rangeText = ({ min, max }: LevelRange): string =>
  min === max ? `only level ${min}` : `levels ${min} to ${max}`

/** The last one that all of them know; undefined: there is none. */
export function highestCommon(ranges: readonly LevelRange[]): number | undefined {
  const level = Math.min(...ranges.map(({ max }) => max))
  return ranges.every((range) => isKnown(range, level)) ? level : undefined
}

/** Why a build can't work with what is at this level, and what to do; undefined: it can. */
export function levelProblem(known: LevelRange, level: number, what: string): string | undefined {
  if (isKnown(known, level)) return undefined
  const these = `this version of Chronik supports ${rangeText(known)}`
  if (level > known.max) {
    return `${what} is at feature level ${level}, and ${these}: start the node with the version that it ran before, or a later one`
  }
  return (
    `${what} is at feature level ${level}, and ${these}: start all nodes with a version that ` +
    'supports both levels, run "chronik cluster upgrade", and then install this version'
  )
}
