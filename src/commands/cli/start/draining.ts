// Waits until a drained node or machine has transferred all the partition leadership that it can.

import type { ClusterStatus, PartitionRow } from '#node/admin/cluster-status.ts'
import type { AdminClient, AdminCliContext } from '#commands/cli-common/connect/admin-client.ts'
import { plural } from '#commands/cli-common/terminal/amounts.ts'
import { Failure } from '#foundation/base/failure.ts'
import { Deadline, RetryLoop } from '#foundation/env/retry.ts'
import { partitionName } from '#foundation/base/text/partition-name.ts'

const POLL_MS = 500
/** After this long without progress, draining counts as stuck. Until then, another replica may still catch up. */
const STUCK_MS = 5_000
const NAMED_MAX = 5

/** A node, or with shards its whole machine. */
export interface DrainTarget {
  readonly kind: 'node' | 'machine'
  /** Such as `node 2`. */
  readonly name: string
  readonly nodeIds: readonly number[]
}

export function drainTargetOf({ nodes }: ClusterStatus, nodeId: number): DrainTarget {
  const machine = nodes.find((node) => node.nodeId === nodeId)?.machine
  if (machine === undefined) return { kind: 'node', name: `node ${nodeId}`, nodeIds: [nodeId] }
  const nodeIds = nodes.filter((node) => node.machine === machine).map((node) => node.nodeId)
  return { kind: 'machine', name: `machine ${machine}`, nodeIds }
}

/**
 * Returns the partitions that the target still leads because it holds their only replica. Throws on timeout, or if
 * other partitions cannot move because no other replica is in sync.
 */
export async function waitUntilDrained(
  { env, say }: Pick<AdminCliContext, 'env' | 'say'>,
  client: AdminClient,
  {
    target,
    waitMs,
    statusCommand,
  }: { readonly target: DrainTarget; readonly waitMs: number; readonly statusCommand: string },
): Promise<readonly PartitionRow[]> {
  const loop = new RetryLoop(env, { delay: POLL_MS, timeoutMs: waitMs })
  const progress = new Deadline(env.clock, STUCK_MS)
  let leaders = Infinity
  let obstacles = ''
  do {
    const { nodes } = await client.status()
    const before = leaders
    leaders = nodes.filter(({ nodeId }) => target.nodeIds.includes(nodeId)).reduce((sum, node) => sum + node.leaders, 0)
    if (leaders === 0) return []
    if (leaders < before) progress.restart()
    else {
      const isStuck = progress.isExpired
      const left = await ledBy(client, target)
      if (left.every(({ replicas }) => replicas.length === 1)) return left
      if (!isStuck) continue
      refuseStuck(target, left)
      const named = obstacles
      obstacles = unavailableNodesText(target, nodes)
      if (obstacles !== '' && obstacles !== named) say(`waiting for a node that may take the leaderships: ${obstacles}`)
    }
  } while (await loop.again())
  throw new Failure(
    `${target.name} still leads ${plural(leaders, 'partition')}; draining continues (${statusCommand} shows its progress)`,
  )
}

/**
 * Names the other nodes that a drain gives no leadership to. A demoted node has given up its leaderships because it is
 * unhealthy.
 */
function unavailableNodesText({ nodeIds }: DrainTarget, nodes: ClusterStatus['nodes']): string {
  return nodes
    .filter(({ nodeId, draining, health }) => !nodeIds.includes(nodeId) && (draining || health?.isDemoted === true))
    .map(({ nodeId, draining }) => `node ${nodeId} is ${draining ? 'drained' : 'demoted'}`)
    .join(', ')
}

async function ledBy(client: AdminClient, { nodeIds }: DrainTarget): Promise<PartitionRow[]> {
  const rows: PartitionRow[] = []
  for await (const row of client.partitions(undefined)) {
    if (nodeIds.some((id) => id === row.leader)) rows.push(row)
  }
  return rows
}

/** Throws if none of the remaining replicated partitions has an in-sync replica outside the target. */
function refuseStuck({ kind, name, nodeIds }: DrainTarget, left: readonly PartitionRow[]): void {
  const stuck = left.filter(({ isr, replicas }) => {
    return replicas.length > 1 && isr.every((id) => nodeIds.includes(id))
  })
  if (stuck.length === 0 || left.some((row) => row.replicas.length > 1 && !stuck.includes(row))) {
    return
  }
  throw new Failure(
    `${name} still leads ${partitionNamesText(stuck)}: no other replica is in sync, so stopping the ${kind} would take ` +
      `${stuck.length === 1 ? 'it' : 'them'} offline. Bring the other replicas back; draining continues`,
  )
}

export function partitionNamesText(partitions: readonly Pick<PartitionRow, 'topic' | 'partition'>[]): string {
  const names = partitions.map(partitionName)
  const more = names.length - NAMED_MAX
  return more > 0 ? `${names.slice(0, NAMED_MAX).join(', ')} and ${more} more` : names.join(', ')
}
