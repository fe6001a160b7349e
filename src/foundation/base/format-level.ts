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
 * format needs a new level. Below the oldest running level, only those are named that change the meaning of stored data.
 */
export const FeatureLevel = {
  /** The formats of builds that predate feature levels (commit 4b2af65). */
  FIRST: 1,
  /**
   * Dynamic membership: nodes can join, epoch starts record the voters, replicas can be added and removed, and the
   * metadata holds members and reassignments.
   */
  MEMBERSHIP: 12,
  /** Topics may be linked to a source cluster. */
  LINK: 14,
  /**
   * Every build that supports this level trims a segment's offset index before truncating the segment (decision 0056).
   */
  TRIMMED_INDEXES: 14,
  /**
   * ACLs may name a subnet. Activating this level deactivates the Allow ACLs for subnets that are already stored
   * (decision 0089).
   */
  SUBNET_ACLS: 17,
  /**
   * Commit markers name their decision's position, so that backups and links copy whole transactions (law R13 in
   * docs/laws.md).
   */
  CUTS: 20,
  /**
   * ACLs may name a group of users. Activating this level deactivates the Allow ACLs for groups that are already
   * stored.
   */
  USER_GROUPS: 22,
  /** A user's sessions, connections and tokens may be revoked, and a logout holds on all nodes. */
  REVOCATIONS: 24,
  /** The metadata holds topics' webhook secrets (decision 0222). */
  WEBHOOKS: 34,
  /** Shards that do not depend on each other may be quiet, and a cluster may have 256 members (decision 0226). */
  QUIET_PEERS: 36,
  /**
   * Brokers authorize HTTP callers (decision 0239), topics remember that they need signatures, dead letters name their
   * topic's id (decision 0237), and an inherited reach of ACLs becomes strict (decision 0190).
   */
  SAFE_DEFAULTS: 37,
  /** Topics may have a key index, and queues store more of a job's life cycle. */
  KEYS_AND_JOBS: 38,
  /**
   * Operators can end a job's back-off, or give the job up (decision 0255). A release can name its wait (decision 0250), and
   * a queue's leaders check ids (decision 0252).
   */
  JOB_ACTIONS: 39,
} as const

/**
 * The level of the last release. New directories and clusters begin at it or above, and a stopped cluster below it is
 * migrated at its start (decision 0247).
 */
export const OLDEST_RUNNING_LEVEL = FeatureLevel.QUIET_PEERS

export const SUPPORTED_FEATURE_LEVELS: FeatureLevelRange = { min: OLDEST_RUNNING_LEVEL, max: FeatureLevel.JOB_ACTIONS }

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
