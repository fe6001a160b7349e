// Asks coordinators for their groups' lag in time and status. Apache Kafka reports none.
// Progress only adds to other results, so a failed or late request makes it unknown instead of failing the caller.

import { isDefect } from '#foundation/base/assert.ts'
import {
  type GroupProgress,
  type PartitionProgress,
  PROGRESS_STATUSES,
} from '#foundation/base/features/group-progress.ts'
import type { NetAddress } from '#foundation/env/network.ts'
import { raceTimeout } from '#foundation/env/retry.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { ResponseOf } from '#foundation/protocol/message.ts'
import { describeGroupProgressApi } from '#foundation/protocol/messages/group-progress.ts'
import type { Cluster, ConnectionPoolKey } from '../cluster.ts'
import type { BrokerConnection } from '../connection.ts'
import { Coordinator } from '../coordinator.ts'

/** A node answers for fewer if they have many partitions. */
const GROUPS_PER_REQUEST = 200
const WAIT_MS_MAX = 3_000

/** Leaves out the groups that the node does not coordinate or report, and those that the user may not describe. */
async function groupProgressAtCoordinator(
  connection: BrokerConnection,
  ids: readonly string[],
  includeHistory = false,
): Promise<Map<string, GroupProgress>> {
  const found = new Map<string, GroupProgress>()
  if (connection.versionOf(describeGroupProgressApi) === undefined) return found
  for (let first = 0; first < ids.length;) {
    const groupIds = ids.slice(first, first + GROUPS_PER_REQUEST)
    const { groups } = await connection.request(describeGroupProgressApi, () => ({ groupIds, includeHistory }))
    first += Math.max(1, groups.length)
    for (const { groupId, errorCode, partitions, history } of groups) {
      if (errorCode !== ErrorCode.NONE) continue
      found.set(groupId, {
        partitions: partitions.map(decodePartition),
        history: history.map(({ topic, lags }) => ({ topic, lags: lags.map(nullIfUnknown) })),
      })
    }
  }
  return found
}

function unlessUnavailable<Result>(
  cluster: Cluster,
  work: Promise<Result>,
  timeoutMs = WAIT_MS_MAX,
): Promise<Result | undefined> {
  return raceTimeout(cluster.env.timers, work, timeoutMs).catch((error: unknown) => {
    if (isDefect(error)) throw error
    return undefined
  })
}

/** A late response delays the other requests of its lane, so pass `progress` as the lane if there may be any. */
export function fetchGroupProgress(
  cluster: Cluster,
  groupId: string,
  { lane, includeHistory }: { readonly lane?: ConnectionPoolKey; readonly includeHistory?: boolean } = {},
): Promise<GroupProgress | undefined> {
  const asked = new Coordinator(cluster, groupId, lane).call({ timeoutMs: WAIT_MS_MAX }, async (connection) =>
    (await groupProgressAtCoordinator(connection, [groupId], includeHistory)).get(groupId),
  )
  return unlessUnavailable(cluster, asked)
}

export async function fetchProgressAtNode(
  cluster: Cluster,
  node: NetAddress,
  ids: readonly string[],
  { lane, timeoutMs }: { readonly lane?: ConnectionPoolKey; readonly timeoutMs?: number | undefined },
): Promise<Map<string, GroupProgress>> {
  const asked = cluster.connectionTo(node, lane).then((connection) => groupProgressAtCoordinator(connection, ids))
  return (await unlessUnavailable(cluster, asked, timeoutMs)) ?? new Map()
}

/** Asks every node, which is cheaper than finding the coordinator of each group. */
export async function fetchProgressOfGroups(
  cluster: Cluster,
  ids: readonly string[],
  timeoutMs?: number,
): Promise<Map<string, GroupProgress>> {
  const nodes = (await unlessUnavailable(cluster, cluster.refresh([]), timeoutMs))?.nodes ?? []
  const asked = nodes.map((node) => fetchProgressAtNode(cluster, node, ids, { timeoutMs }))
  return new Map((await Promise.all(asked)).flatMap((found) => [...found]))
}

const nullIfUnknown = (value: number): number | null => (value < 0 ? null : value)

function decodePartition(
  row: ResponseOf<typeof describeGroupProgressApi>['groups'][number]['partitions'][number],
): PartitionProgress {
  const { cause, retentionRisk, skipped } = row
  return {
    ...row,
    status: PROGRESS_STATUSES.find((status) => status === row.status) ?? 'unknown',
    lagSeconds: nullIfUnknown(row.lagSeconds),
    lastAdvancedMs: nullIfUnknown(row.lastAdvancedMs),
    oldestUnreadOffset: nullIfUnknown(row.oldestUnreadOffset),
    cause: cause?.memberId === '' ? { kind: cause.kind, message: cause.message } : cause,
    skipped: skipped && {
      ...skipped,
      by: skipped.by === 'reset' ? 'reset' : 'auto.offset.reset',
      fromOffset: nullIfUnknown(skipped.fromOffset),
    },
    retentionRisk: retentionRisk && { ...retentionRisk, by: retentionRisk.by === 'size' ? 'size' : 'age' },
  }
}
