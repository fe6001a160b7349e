// `chronik cluster wait`: waits until the cluster is healthy, so that a rolling restart script can move on to the next
// node.

import { Command } from 'commander'
import type { ClusterStatus, PartitionRow } from '#node/admin/cluster-status.ts'
import {
  type AdminConnectionOptions,
  AdminClient,
  type AdminCliContext,
  NoNodeAvailable,
  addAdminConnectionOptions,
} from '#commands/cli-common/connect/admin-client.ts'
import { TIMEOUT_DEFAULT_S } from '#commands/cli-common/connect/http-target.ts'
import { plural } from '#commands/cli-common/terminal/amounts.ts'
import { uncountedSentences } from '#foundation/base/features/survival-text.ts'
import { parsePositiveNumber } from '#foundation/base/parse-options.ts'
import { partitionNamesText } from '../start/draining.ts'
import { suggestedCommand } from '#commands/cli-common/terminal/suggestion.ts'
import { Failure } from '#foundation/base/failure.ts'
import { nodeListText } from '#foundation/base/features/machine-text.ts'
import { poll } from '#foundation/env/retry.ts'
import { clusterReplicationWarnings } from '../notes/replication-warnings.ts'

interface WaitFlags extends AdminConnectionOptions {
  readonly waitSeconds?: string
}

const WAIT_DEFAULT_S = 120
const POLL_MS = 500
/**
 * The replicas of a node that has just started are in the ISR a moment before they count towards a majority. The status
 * lists such replicas as `survival.uncounted`. After this many polls, the command only warns of them, because the cause
 * may last.
 */
const UNCOUNTED_POLLS_MAX = 6

const helpEnd = `
Exits with 0 when every node is up, a controller is elected, and every partition has a leader and a full ISR.
It warns of replicas that are in the ISR but do not count, as on a full disk.
It does not wait for reassignments; "chronik cluster reassignments --wait" does.
On timeout, it reports what is missing and exits with 1.`

export function clusterWaitCommand(getContext: () => AdminCliContext): Command {
  return addAdminConnectionOptions(new Command('wait'))
    .description('Waits until every node is up and every replica is in sync.')
    .option('--wait-seconds <seconds>', `maximum time to wait (default: ${WAIT_DEFAULT_S})`)
    .addHelpText('after', helpEnd)
    .action(async (options: WaitFlags) => {
      const context = getContext()
      const waitMs = parsePositiveNumber(options.waitSeconds ?? `${WAIT_DEFAULT_S}`, '--wait-seconds') * 1000
      // A silent node must not hold up the command beyond its wait.
      const timeout = options.timeout ?? `${Math.min(TIMEOUT_DEFAULT_S, Math.max(1, waitMs / 1000))}`
      const { nodes, partitions, survival } = await waitUntilHealthy(
        context,
        await AdminClient.open(context, { ...options, timeout }),
        waitMs,
        suggestedCommand(context, options, 'cluster accept-loss'),
      )
      const all = `${plural(nodes.length, 'node')} up`
      context.say(`${all}, ${plural(partitions.total, 'partition')} in sync`)
      const warnings = [...clusterReplicationWarnings(partitions), ...uncountedSentences(survival?.uncounted, nodes)]
      for (const warning of warnings) context.say(`warning: ${warning}`)
    })
}

async function waitUntilHealthy(
  { env }: AdminCliContext,
  client: AdminClient,
  waitMs: number,
  acceptLossCommand: string,
): Promise<ClusterStatus> {
  let healthyPolls = 0
  const until = (seen: ClusterStatus | string): boolean => {
    if (typeof seen === 'string' || healthProblemsText(seen) !== '') return false
    return seen.survival?.uncounted === undefined || ++healthyPolls > UNCOUNTED_POLLS_MAX
  }
  const seen = await poll(env, { delay: POLL_MS, timeoutMs: waitMs, until }, () => tryFetchStatus(client))
  if (typeof seen === 'string') throw new Failure(seen)
  const missing = healthProblemsText(seen)
  if (missing === '') return seen
  if (seen.partitions.offline === 0) throw new Failure(missing)
  throw new Failure(`${missing}. ${await aboutLeaderless(client, acceptLossCommand)}`)
}

/** Returns the status, or the error message if no node responds, since the nodes may still be starting. */
async function tryFetchStatus(client: AdminClient): Promise<ClusterStatus | string> {
  try {
    return await client.status({ once: true })
  } catch (error) {
    if (error instanceof NoNodeAvailable) return error.message
    throw error
  }
}

/** Describes which partitions have no leader, and whether waiting longer can help. */
async function aboutLeaderless(client: AdminClient, acceptLossCommand: string): Promise<string> {
  const leaderless: PartitionRow[] = []
  for await (const row of client.partitions(undefined)) if (row.leader === null) leaderless.push(row)
  // A suspect replica may have lost data, and does not vote. It is stuck if too few intact replicas remain to recover
  // it.
  const stuck = (await client.everyStatus()).filter(({ suspects }) => (suspects?.stuck ?? 0) > 0)
  const named = `Without a leader: ${partitionNamesText(leaderless)}`
  if (stuck.length === 0) return named
  const nodes = stuck.map(({ nodeId }) => nodeId).join(', ')
  return (
    `${named}. Node ${nodes} holds replicas of partitions that cannot elect a leader, because a majority of their replicas lost data. ` +
    `${acceptLossCommand} shows the surviving data; add --yes to accept the loss and bring the partitions back online`
  )
}

/** Describes what is unhealthy in the cluster. Returns an empty string if it is healthy. */
function healthProblemsText({ nodes, controller, partitions }: ClusterStatus): string {
  const down = nodes.filter(({ up }) => !up).map(({ nodeId }) => nodeId)
  return [
    down.length === 0 ? '' : `down: ${nodeListText(down, nodes, { isPluralized: false })}`,
    controller.leader === null ? 'no controller is known' : '',
    partitions.offline === 0 ? '' : `${plural(partitions.offline, 'partition')} without a leader`,
    partitions.underReplicated === 0
      ? ''
      : `${plural(partitions.underReplicated, 'partition')} with a replica that is not in sync`,
  ]
    .filter((text) => text !== '')
    .join('; ')
}
