// Derives the state and lag of a topic that a cluster link copies from another cluster, as the command line, the HTTP
// API and the metrics show them. The input is the link's last progress report. A topic is `copying` until it first
// catches up, then `following`, and `promoted` once it is writable and no longer copied. This file also names the
// internal topics of links and restores.

import { isLinkStoppedPermanently, reportedLinkLag, LinkPhase, type TopicLink } from './topic-link.ts'

export const LINK_STATES = ['copying', 'following', 'inactive', 'stopped', 'promoting', 'promoted'] as const
export type LinkState = (typeof LINK_STATES)[number]

/** The compacted topic in which links record the ACLs and quotas that they created (decision 0053). */
export const LINK_STATE_TOPIC = '__chronik_link'
/** The compacted topic in which restores record the users, ACLs and quotas that the cluster has had (decision 0105). */
export const RESTORE_STATE_TOPIC = '__chronik_restore'

/**
 * The prefix of the topics in which links store the batches that a failover needs to complete transactions (decision
 * 0109). They hold records of any linked topic.
 */
export const LINK_STAGING_TOPIC_PREFIX = '__chronik_link_cut_'

export const isLinkStagingTopic = (name: string): boolean => name.startsWith(LINK_STAGING_TOPIC_PREFIX)

export const isLinkOrRestoreStateTopic = (name: string | undefined): boolean =>
  name === LINK_STATE_TOPIC || name === RESTORE_STATE_TOPIC

export interface LinkStatus {
  readonly topic: string
  readonly sourceClusterId: string
  readonly state: LinkState
  readonly partitions: number
  /** Offsets still to copy, as of the last report; null while a partition has no report. */
  readonly lagRecords: number | null
  /** Null before the first copy is complete, and after promotion. */
  readonly lagSeconds: number | null
  readonly missedRecords: number
  readonly reportedAtMs: number
  readonly problems: readonly { readonly partition: number; readonly message: string }[]
}

const LACKS_TOMBSTONES =
  'the link lagged by more than delete.retention.ms, so keys that the source deleted may remain here; "chronik link verify" finds them'

export function linkStatusOf(
  link: TopicLink & { readonly name: string; readonly partitionCount: number },
  nowMs: number,
): LinkStatus {
  const { sourceClusterId, reportedAtMs, caughtUpAtMs, partitionCount } = link
  const partitions = [...link.partitions.values()].toSorted((a, b) => a.index - b.index)
  const reported = partitions.filter(({ sourceEnd }) => sourceEnd >= 0)
  const isRunning = nowMs < reportedAtMs + link.leaseMs
  const lagMs = Math.max(0, (isRunning ? reportedAtMs : nowMs) - caughtUpAtMs)
  return {
    topic: link.name,
    sourceClusterId,
    state: stateOf(link, isRunning),
    partitions: partitionCount,
    lagRecords: reported.length < partitionCount ? null : cappedSum(reported.map(reportedLinkLag)),
    lagSeconds: caughtUpAtMs < 0 || link.phase !== LinkPhase.linked ? null : Math.round(lagMs) / 1000,
    missedRecords: cappedSum(partitions.map(({ missed }) => missed)),
    reportedAtMs,
    problems: partitions.flatMap(({ index: partition, stopped, missed, mayLackTombstones }) =>
      [
        ...(stopped === null || link.phase === LinkPhase.promoted ? [] : [stopped]),
        ...(missed === 0 ? [] : [`the source deleted ${missed} offsets before they were copied`]),
        ...(mayLackTombstones ? [LACKS_TOMBSTONES] : []),
      ].map((message) => ({ partition, message })),
    ),
  }
}

/**
 * Sums the values, capping the result at the largest safe integer, because a single source offset may already be close
 * to it.
 */
const cappedSum = (values: readonly number[]): number =>
  values.reduce((sum, value) => Math.min(sum + value, Number.MAX_SAFE_INTEGER), 0)

/**
 * `inactive`: no link process has reported within its lease. `stopped`: a problem keeps a partition from being copied.
 * `promoting`: copying has ended for good, but the topic is not writable yet.
 */
function stateOf({ phase, partitions, caughtUpAtMs }: TopicLink, isRunning: boolean): LinkState {
  if (phase === LinkPhase.promoted) return 'promoted'
  if (phase === LinkPhase.promoting) return 'promoting'
  const stopped = [...partitions.values()].filter((partition) => partition.stopped !== null)
  if (!isRunning && !stopped.some(isLinkStoppedPermanently)) return 'inactive'
  if (stopped.length > 0) return 'stopped'
  return caughtUpAtMs < 0 ? 'copying' : 'following'
}
