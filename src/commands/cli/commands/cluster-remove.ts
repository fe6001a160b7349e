// `chronik cluster remove`: moves everything off a node and takes it out of the cluster. The controller does the work;
// the command starts it and watches.

import { Command } from 'commander'
import type { ClusterStatus } from '#node/admin/cluster-status.ts'
import type { RemovalReport } from '#node/admin/scaling/scaling-admin.ts'
import { Failure } from '#foundation/base/failure.ts'
import { parseWholeNumber } from '#foundation/base/parse-options.ts'
import {
  AdminClient,
  type AdminCliContext,
  NoNodeAvailable,
  addAdminConnectionOptions,
} from '#commands/cli-common/connect/admin-client.ts'
import { plural } from '#commands/cli-common/terminal/amounts.ts'
import { confirm } from '#commands/cli-common/terminal/confirm.ts'
import { progressText, formatNodeRemovalReport } from '../scaling/moves-text.ts'
import {
  LIST_ALL_PARTITIONS_HELP,
  listingLimitOf,
  ReassignmentWatcher,
  type ReassignmentCommandOptions,
  addReassignmentOptions,
} from '../scaling/reassignment-watcher.ts'
import { suggestedCommand } from '#commands/cli-common/terminal/suggestion.ts'

interface RemoveFlags extends ReassignmentCommandOptions {
  readonly yes?: boolean
  readonly dryRun?: boolean
  readonly undo?: boolean
  readonly machine?: true
}

const helpEnd = `
Shows what will move, moves the node's replicas to the other nodes, and returns when the node can be switched off. The node may be down.
The cluster carries out the removal, so you can interrupt the command and run it again. Until the node is removed, --undo keeps it;
afterwards its id can never be used again. See docs/operations/scaling.md.

Example:
  chronik cluster remove 5 --yes`

export function clusterRemoveCommand(getContext: () => AdminCliContext): Command {
  return addReassignmentOptions(addAdminConnectionOptions(new Command('remove')))
    .description('Moves all replicas off a node and removes it from the cluster.')
    .argument('<node>')
    .option('-y, --yes', 'do not ask for confirmation')
    .option('--machine', 'remove all shards of the machine whose first shard is this node')
    .option('--dry-run', 'only show what would move')
    .option('--undo', 'cancel a removal that has not finished')
    .option('--no-wait', 'do not wait for the removal to finish')
    .option('--all', LIST_ALL_PARTITIONS_HELP)
    .addHelpText('after', helpEnd)
    .action(async (nodeText: string, options: RemoveFlags, command: Command) => {
      const context = getContext()
      const node = parseWholeNumber(nodeText, '<node>')
      const subject = subjectOf(node, options)
      const client = await AdminClient.open(context, options)
      const moving = new ReassignmentWatcher(context, client, options)
      const isText = options.json !== true
      const print = (value: unknown): Promise<void> => context.output.write(`${JSON.stringify(value)}\n`)
      if (options.undo === true && options.dryRun !== true) {
        const done = await client.change('remove', { node, machine: options.machine, undo: true })
        if (!isText) return print({ node, ...done })
        return context.say(
          `${subject} stays in the cluster; replicas that have moved stay where they are, and moves away from a node that is down continue`,
        )
      }
      const found = await client.query('removal', {
        node,
        machine: options.machine?.toString(),
        limit: listingLimitOf(options),
      })
      if (options.undo === true) {
        if (found.state === 'removed') throw new Failure(`${subject} has been removed`)
        moving.checkAuthorized(found, { setsThrottle: false })
        const effect = found.state === 'leaving' ? 'would stay in the cluster' : 'is not leaving'
        return isText ? context.say(`${subject} ${effect}; nothing was changed`) : print(found)
      }
      if (found.state === 'member' && found.obstacles.length > 0) {
        throw new Failure(found.obstacles.join('\n'))
      }
      if (isText && found.state === 'member')
        await context.output.write(formatNodeRemovalReport(found, options.machine === true))
      for (const warning of found.warnings ?? []) context.say(`warning: ${warning}`)
      if (options.dryRun === true) {
        if (!isText) await print(found)
        if (found.state !== 'removed') moving.checkAuthorized(found)
        if (isText) context.say(stateText(subject, found.state))
        return
      }
      if (found.state === 'member' && options.yes !== true) {
        const question = `Remove ${subject} from the cluster?`
        const asking = { ask: context.ask, environment: context.environment }
        await confirm(asking, { question, command, nothing: 'nothing was changed' })
      }
      // Fetch the status first to learn the other nodes' addresses, because we may be connected to the node being
      // removed.
      const status = found.state === 'removed' ? undefined : await client.status()
      const state =
        status === undefined ? 'removed' : await carryOut({ context, client, moving, options, status }, found)
      if (isText) context.say(stateText(subject, state, status && remainingMachine(status, node)))
      else await print({ node, state, bytes: found.bytes, moves: found.moves })
    })
}

const subjectOf = (node: number, { machine }: RemoveFlags): string => `${machine === true ? 'machine' : 'node'} ${node}`

/**
 * Returns the machine that keeps running after this node (one of its shards) is removed. Undefined for a machine's
 * first shard.
 */
function remainingMachine({ nodes }: ClusterStatus, node: number): string | undefined {
  const machine = nodes.find(({ nodeId }) => nodeId === node)?.machine
  return machine === String(node) ? undefined : machine
}

function stateText(subject: string, state: RemovalReport['state'], machine?: string): string {
  if (state === 'member') return 'nothing was changed'
  if (state === 'leaving') return `${subject} is being removed; keep it running until that is done`
  if (machine === undefined) return `${subject} is removed and can be switched off`
  return `${subject} is removed; keep machine ${machine} running. The shard rejoins at the next start if --shards includes it`
}

interface Run {
  readonly context: AdminCliContext
  readonly client: AdminClient
  readonly moving: ReassignmentWatcher
  readonly options: RemoveFlags
  /** The cluster's status before the removal. */
  readonly status: ClusterStatus
}

/**
 * The long-poll time of a progress request. Long polling lets the removed node report its removal before it stops
 * serving.
 */
const REQUEST_WAIT_MS = 1_000
/**
 * The removal counts as cancelled only after this many consecutive polls show the node as a member, because the
 * responding node may have stale metadata.
 */
const CANCELLED_AFTER_POLLS = 5

async function carryOut(run: Run, found: RemovalReport): Promise<RemovalReport['state']> {
  const { context, client, moving, options, status } = run
  const { node, clusterId } = found
  const subject = subjectOf(node, options)
  client.addFallbacks(status)
  await moving.applyThrottle()
  const { state } = await client.change('remove', { node, machine: options.machine })
  if (state === 'removed' || options.wait !== true) return state
  const undo = suggestedCommand(
    context,
    options,
    `cluster remove --undo${options.machine === true ? ' --machine' : ''}`,
    `${node}`,
  )
  context.say(`removing ${subject}; the removal continues if you interrupt this command, and ${undo} cancels it`)
  let pollsAsMember = 0
  const check = async (): Promise<string | undefined> => {
    const now = await client.query(
      'removal',
      { node, machine: options.machine?.toString(), waitMs: REQUEST_WAIT_MS, limit: 0 },
      { once: true },
    )
    if (now.clusterId !== clusterId) {
      throw new Failure(`a node of another cluster responded; check ${subject} with another --http address`)
    }
    if (now.state === 'removed') return undefined
    pollsAsMember = now.state === 'member' ? pollsAsMember + 1 : 0
    if (pollsAsMember >= CANCELLED_AFTER_POLLS) throw new Failure(`the removal of ${subject} was cancelled`)
    if (now.state === 'member') throw new NoNodeAvailable(`${subject} is not marked as leaving`)
    return leftText(subject, now)
  }
  await moving.poll(check, 0)
  return 'removed'
}

function leftText(subject: string, { replicas, metadataVoter, obstacles, progress }: RemovalReport): string {
  const held = `${subject} holds ${plural(replicas, 'replica')}${metadataVoter ? ' and votes on the metadata' : ''}`
  return [held, ...(progress.partitions > 0 ? [progressText(progress)] : []), ...obstacles].join('; ')
}
