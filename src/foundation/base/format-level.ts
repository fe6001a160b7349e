// Feature levels version the on-disk and inter-node formats, so that different builds can run in one cluster. Every
// format change belongs to a level. A node reads the data of every earlier level and writes nothing above the active one.
// The cluster's active level is stored in the metadata (`controller/levels.ts`), and each data directory also stores
// its own (`storage/directory/identity.ts`).

/** The inclusive range of feature levels at which a build runs. */
export interface FeatureLevelRange {
  readonly min: number
  readonly max: number
}

/**
 * The feature level that introduces each format. A level is frozen once any cluster may have reached it, so a new
 * format needs a new level.
 */
export const FeatureLevel = {
  /** The formats of builds that predate feature levels (commit 4b2af65). */
  FIRST: 1,
  /**
   * The metadata and each data directory record their feature level, so that a build that is too old exits or refuses
   * to start.
   */
  SAID: 2,
  /** Batches of compacted topics carry a delete horizon for their tombstones (KIP-534). */
  DELETE_HORIZONS: 2,
  /** Producer snapshots hold each batch's append time, for the response to a retry. */
  PRODUCERS_APPEND_TIMES: 3,
  /** Any negative `retention.bytes` means unlimited, as in Kafka. */
  RETENTION_BELOW_ZERO: 3,
  /** The metadata holds ACLs. */
  ACCESS_RULES: 3,
  /** The metadata holds SCRAM users. */
  USERS: 3,
  /** The metadata holds delegation tokens. */
  DELEGATION_TOKENS: 4,
  /** The metadata holds client quotas. */
  QUOTAS: 5,
  /** The metadata tracks tiered storage, and a replica's local log may start above the log start offset. */
  TIERS: 6,
  /** The metadata holds the lease on the cluster's prefix in the object store. */
  BUCKET_LEASE: 7,
  /** Record batches may hold timestamps beyond ±2^53. */
  WIDE_TIMESTAMPS: 7,
  /**
   * Logs may hold transactional batches and markers; producer snapshots hold open transactions; `__transaction_state`
   * exists.
   */
  TRANSACTIONS: 8,
  /** `__consumer_offsets` holds groups of the consumer protocol (KIP-848). */
  CONSUMER_GROUPS: 9,
  /** The metadata holds group configs. */
  GROUP_CONFIGS: 9,
  /** `__consumer_offsets` holds share groups (KIP-932); `__share_group_state` exists. */
  SHARE_GROUPS: 10,
  /** The schema registry's internal topic exists; topics may have the configs that validate schema ids. */
  SCHEMA_REGISTRY: 11,
  /**
   * Dynamic membership: nodes can join, epoch starts record the voters, replicas can be added and removed, and the
   * metadata holds members and reassignments.
   */
  MEMBERSHIP: 12,
  /** One frame between two nodes carries the messages of many Raft groups. */
  BATCHED_FRAMES: 13,
  /** Topics may be linked to a source cluster. */
  LINK: 14,
  /**
   * Every build that supports this level trims a segment's offset index before truncating the segment (decision 0056).
   */
  TRIMMED_INDEXES: 14,
  /** The metadata holds what each link process could not copy. */
  LINK_REPORTS: 15,
  /** Commands of the schema registry have more options (`schema-registry/rest/feature-level.ts`). */
  REGISTRY_OPTIONS: 15,
  /** A linked or restored batch keeps a maximum timestamp outside [-1, 2^53) in its header. */
  WIDE_BATCH_HEADERS: 15,
  /**
   * During a record's last delivery attempt, a node can make the other nodes pause their deliveries to the same share
   * group member.
   */
  SHARE_PAUSES: 15,
  /** Topics may have the Iceberg configs; the metadata holds Iceberg tables, their writers and the warehouse lease. */
  ICEBERG: 16,
  /**
   * ACLs may name a subnet. Activating this level deactivates the Allow ACLs for subnets that are already stored
   * (decision 0089).
   */
  SUBNET_ACLS: 17,
  /** Every build that supports this level shortens a log's folder name that is too long (decision 0088). */
  LONG_TOPIC_NAMES: 17,
  /** Producer snapshots may hold packed entries, and the id ranges of evicted producers (decision 0092). */
  PACKED_PRODUCERS: 18,
  /**
   * The metadata holds the warnings of Iceberg tables and the names of dropped ones; a rewrite commits without a claim
   * (decision 0104).
   */
  ICEBERG_WARNINGS: 19,
  /**
   * Commit markers name their decision's position, so that backups and links copy whole transactions (law R13 in
   * docs/laws.md).
   */
  CUTS: 20,
  /** Topics may have the configs of scheduled delivery (law R14). */
  SCHEDULES: 21,
  /**
   * `__transaction_state` may hold the guard of ids that have expired early, and any compacted log expiry fillers (law
   * R12, `records/filler.ts`). The guard is a record that keeps fencing the old producers of such transactional ids.
   */
  EARLY_EXPIRY: 22,
  /**
   * ACLs may name a group of users. Activating this level deactivates the Allow ACLs for groups that are already
   * stored.
   */
  USER_GROUPS: 22,
  /** A topic may be a queue; share state holds waiting retries, and the locks that a leader hands over. */
  QUEUES: 22,
  /** Schedules may repeat, and jobs may be deduplicated. */
  REPEATING_JOBS: 22,
  /** Schema ids may be reserved in all contexts at once. */
  GLOBAL_ID_RESERVATIONS: 22,
  /**
   * Nodes detect a data directory that has gone back in time, and issue ids that a rollback cannot repeat (law R16).
   */
  ROLLBACKS: 23,
  /** Placement keeps a majority out of each rack, and topics may name the racks that should lead them. */
  RACKS: 23,
  /** A topic may be protected against deletion. */
  DELETION_PROTECTION: 24,
  /** A user's sessions, connections and tokens may be revoked, and a logout holds on all nodes. */
  REVOCATIONS: 24,
  /** A console session's cookie may hold the digest of its groups, and the nodes exchange such lists. */
  SESSION_GROUP_LISTS: 24,
  /**
   * A schedule may skip occurrences while its last one waits, yield to a pending one of its id, and end its deduplication window when
   * it is cancelled.
   */
  JOB_RULES: 24,
  /**
   * A topic may record the former sources of its copies, whose Deny ACLs still cover it. For example, a dead-letter
   * topic remembers a deleted queue.
   */
  FORMER_SOURCES: 24,
  /**
   * A job's id may stay unique until the job has finished. A queue's share state and dead letters bound the offsets of
   * failed jobs.
   */
  UNIQUE_JOBS: 25,
  /** A queue may limit the rate and the concurrency of its jobs across partitions. */
  QUEUE_LIMITS: 25,
  /**
   * No format: a node that supports this level refuses a worker's acknowledgement without a lock, whatever level is
   * active.
   */
  CHECKED_LOCKS: 25,
  /** Share state, its copies and a queue's dead letters hold a digest of the failed records (decision 0178). */
  FAILURE_HISTORY: 26,
  /** The metadata reserves eras, and groups' positions name the era in which they were checked (law R17). */
  TRACKED_ERAS: 27,
  /**
   * A node's progress file, which records how far the nodes have written their logs, also holds each replica's commit
   * position (decision 0186).
   */
  STORED_COMMITS: 27,
  /**
   * A record that the leader of a schedule topic has rewritten holds a digest of the record that was sent (decision
   * 0184).
   */
  SENT_DIGESTS: 27,
  /**
   * Every build that supports this level enforces the stored reach of the ACLs, which may now be set (decision 0190).
   * The reach says whether a Deny also covers a topic's copies, and credentials that omit a denied group.
   */
  ACL_REACH: 28,
  /**
   * A config change tells the controller whether deleting the override may lift deletion protection (decision 0193).
   */
  PROTECTION_INTENT: 28,
  /** A build that supports this level serves DescribeGroupProgress. Nothing stored changes (decision 0199). */
  GROUP_PROGRESS: 29,
  /** `__consumer_offsets` holds streams groups, and the metadata holds their configs (decision 0202). */
  STREAMS_GROUPS: 30,
  /** `max.decompressed.message.bytes` may be lower than its default (decision 0206). */
  RECORD_SIZE_LIMIT: 30,
  /**
   * After a loss, a group's position holds its ancestry, `__consumer_offsets` names the members that were running, and
   * an acceptance that loses nothing begins a lossless era (decision 0210).
   */
  ANCESTRIES: 31,
  /** `__consumer_offsets` holds the groups' saved progress, and lag probes tell where consumers jumped (decision 0216). */
  SAVED_PROGRESS: 32,
  /** A topic may have `chronik.share.ordering`, and share partitions report what blocks a key (decision 0221). */
  KEY_ORDER: 33,
  /** The metadata holds topics' webhook secrets (decision 0222). */
  WEBHOOKS: 34,
  /** Topics may validate their payloads, and nodes report what they have found (decision 0225). */
  PAYLOAD_VALIDATION: 35,
  /** Shards that do not depend on each other may be quiet, and a cluster may have 256 members (decision 0226). */
  QUIET_PEERS: 36,
  /**
   * Brokers authorize HTTP callers (decision 0239), topics remember that they need signatures, dead letters name their
   * topic's id (decision 0237), and an inherited reach of ACLs becomes strict (decision 0190).
   */
  SAFE_DEFAULTS: 37,
} as const

/**
 * The level of the last release. New directories and clusters begin at it or above, and a stopped cluster below it is
 * migrated at its start (decision 0247).
 */
export const OLDEST_RUNNING_LEVEL = FeatureLevel.QUIET_PEERS

export const SUPPORTED_FEATURE_LEVELS: FeatureLevelRange = {
  min: OLDEST_RUNNING_LEVEL,
  max: FeatureLevel.SAFE_DEFAULTS,
}

/** The feature name under which Kafka clients and tools see Chronik's feature level. */
export const CHRONIK_FEATURE_NAME = 'chronik.version'

export const isLevelInRange = ({ min, max }: FeatureLevelRange, level: number): boolean => level >= min && level <= max

export const formatLevelRange = ({ min, max }: FeatureLevelRange): string =>
  min === max ? `only level ${min}` : `levels ${min} to ${max}`

export function highestCommonLevel(ranges: readonly FeatureLevelRange[]): number | undefined {
  const level = Math.min(...ranges.map(({ max }) => max))
  return ranges.every((range) => isLevelInRange(range, level)) ? level : undefined
}

/**
 * Returns an error message with advice if `level` is too new for a build that supports `known`. `what` names the subject
 * of the message.
 */
export function unsupportedLevelProblem(known: FeatureLevelRange, level: number, what: string): string | undefined {
  if (level <= known.max) return undefined
  return (
    `${what} is at feature level ${level}, and this version of Chronik supports ${formatLevelRange(known)}: ` +
    'start the node with the version that it ran before, or a later one'
  )
}
