// Replication metrics: catch-up bytes, follower lag in the groups that this node leads, and suspect replicas.

import type { NodeId } from '#foundation/base/brand.ts'
import type { Metrics, ScrapeYieldPoint } from '#foundation/base/metrics/registry.ts'
import { comparePositions } from '#foundation/base/position.ts'
import { EMPTY_LOG_POSITION } from '#log/raft/durability.ts'
import type { RaftGroup } from './group/group.ts'
import type { MultiRaft } from './multiraft.ts'

/** The number of groups examined before yielding to the event loop. */
const GROUPS_PER_TURN = 500

export function declareReplicationMetrics(
  metrics: Metrics,
  node: Pick<MultiRaft, 'groups'> & { readonly services: { readonly throttle: { readonly sentBytes: number } } },
): void {
  metrics.read(
    'counter',
    {
      name: 'chronik_catch_up_bytes_total',
      help: 'Bytes that this node has sent to new replicas, and to throttled replicas that were catching up',
    },
    () => node.services.throttle.sentBytes,
  )
  metrics.readEach(
    'gauge',
    {
      name: 'chronik_follower_lag_records',
      help: 'Replication lag of a follower node in records, summed over the partitions that this node leads',
      labels: ['node'],
    },
    function* () {
      const lags = new Map<NodeId, number>()
      for (const group of inTurns(node.groups())) {
        if (group === undefined) yield undefined
        else addLags(group, lags)
      }
      for (const [nodeId, value] of lags) yield { labels: [String(nodeId)], value }
    },
  )
  metrics.readEach(
    'gauge',
    {
      name: 'chronik_suspect_replicas',
      help: 'Replicas on this node that may have lost data, and cannot vote until they have recovered',
      labels: [],
    },
    function* () {
      let value = 0
      for (const group of inTurns(node.groups())) {
        if (group === undefined) yield undefined
        else if (group.raft.suspect) value++
      }
      yield { labels: [], value }
    },
  )
}

/** Adds each follower's lag in this group to its node's total. Adds nothing unless this replica leads. */
function addLags({ raft, stored }: RaftGroup, lags: Map<NodeId, number>): void {
  // A follower that has not acknowledged in this epoch is assumed to have all earlier records.
  const epochStart = stored.epochs.entries.at(-1)?.start ?? 0
  for (const [nodeId, { match }] of raft.followers) {
    // Skip learners, which are expected to lag.
    if (!raft.voters.has(nodeId)) continue
    const lag = raft.end.offset - (comparePositions(match, EMPTY_LOG_POSITION) > 0 ? match.offset : epochStart)
    lags.set(nodeId, (lags.get(nodeId) ?? 0) + lag)
  }
}

/** Yields undefined (`ScrapeYieldPoint`) now and then, where the caller may yield to the event loop. */
function* inTurns(groups: Iterable<RaftGroup>): Iterable<RaftGroup | ScrapeYieldPoint> {
  let seen = 0
  for (const group of groups) {
    yield group
    if (++seen % GROUPS_PER_TURN === 0) yield undefined
  }
}
