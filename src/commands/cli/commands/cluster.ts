// `chronik cluster`: inspects a cluster, moves partitions and their leadership, and removes nodes, over the HTTP API.
// Draining a node moves all leaderships off it. A suspect replica may have forgotten a vote or records, so it does not
// count towards a majority.

import { Command } from 'commander'
import type { ClusterStatus, PartitionRow } from '#node/admin/cluster-status.ts'
import {
  type AdminConnectionOptions,
  AdminClient,
  type AdminCliContext,
  addAdminConnectionOptions,
} from '#commands/cli-common/connect/admin-client.ts'
import { plural } from '#commands/cli-common/terminal/amounts.ts'
import type { PayloadReport } from '#foundation/base/features/payload-findings.ts'
import { parsePositiveNumber, parseWholeNumber } from '#foundation/base/parse-options.ts'
import { clusterText, partitionsText } from '../notes/cluster-text.ts'
import { clusterPayloadLines } from '../notes/payload-text.ts'
import { scrubProblems } from '../notes/scrub-text.ts'
import { drainTargetOf, partitionNamesText, waitUntilDrained } from '../start/draining.ts'
import { Failure } from '#foundation/base/failure.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import { realCliContext } from '../real-cli-context.ts'
import { realAdminCliContext } from '../real-admin-context.ts'
import { suggestedCommand } from '#commands/cli-common/terminal/suggestion.ts'
import { acceptLossSubcommand } from './cluster-accept-loss.ts'
import { clusterBalanceCommand } from './cluster-balance.ts'
import { clusterConfigCommand } from './cluster-config.ts'
import { clusterReassignCommand, clusterReassignmentsCommand } from './cluster-reassign.ts'
import { clusterRemoveCommand } from './cluster-remove.ts'
import { clusterScrubCommand } from './cluster-scrub.ts'
import { clusterUpgradeCommand } from './cluster-upgrade.ts'
import { clusterWaitCommand } from './cluster-wait.ts'
import { clusterWhatIfCommand } from './cluster-what-if.ts'

type Context = () => AdminCliContext

export function command(
  context: Context = realAdminCliContext,
  kafkaContext: () => CliContext = realCliContext,
): Command {
  return new Command('cluster')
    .description(
      'Shows cluster status, changes configs, moves partitions and leaders, removes nodes, and supports rolling restarts and upgrades.',
    )
    .addCommand(status(context))
    .addCommand(clusterWhatIfCommand(context))
    .addCommand(clusterConfigCommand(kafkaContext))
    .addCommand(transferLeader(context))
    .addCommand(drain(context))
    .addCommand(clusterBalanceCommand(context))
    .addCommand(clusterReassignCommand(context))
    .addCommand(clusterReassignmentsCommand(context))
    .addCommand(clusterRemoveCommand(context))
    .addCommand(clusterScrubCommand(context))
    .addCommand(clusterWaitCommand(context))
    .addCommand(clusterUpgradeCommand(context))
    .addCommand(acceptLossSubcommand(context))
}

interface StatusFlags extends AdminConnectionOptions {
  readonly json?: boolean
  readonly shards?: boolean
  readonly partitions?: boolean
  readonly topic?: string
  readonly failOnUnrepairable?: boolean
}

function status(context: Context): Command {
  return addAdminConnectionOptions(new Command('status'))
    .description('Shows the nodes, the controller, the health of the partitions, and what the cluster survives.')
    .option('--json', 'print one JSON object')
    .option('--shards', 'list every shard instead of every machine')
    .option('--partitions', 'also list every partition')
    .option('--topic <name>', 'list the partitions of this topic')
    .option(
      '--fail-on-unrepairable',
      'exit with 1 if a node has damage that no replica can repair, or if that cannot be ruled out',
    )
    .action(async (options: StatusFlags) => {
      const { output, ...rest } = context()
      const client = await AdminClient.open({ output, ...rest }, options)
      const whole = await client.status()
      const rows: PartitionRow[] = []
      const listed = options.partitions === true || options.topic !== undefined
      if (listed) for await (const row of client.partitions(options.topic)) rows.push(row)
      if (options.topic !== undefined && rows.length === 0) {
        throw new Failure(`there is no topic ${options.topic}`)
      }
      const payloads = await payloadReportOf(client, whole)
      const lines = payloads === undefined ? [] : clusterPayloadLines(payloads, rest.env.clock.nowMs())
      const findings = lines.map((line) => `${line}\n`).join('')
      const page = listed ? { partitions: rows, next: null } : undefined
      const text =
        options.json === true
          ? `${JSON.stringify({ ...whole, payloads, page })}\n`
          : `${clusterText(whole, { listsShards: options.shards })}${findings}${listed ? `\n${partitionsText(rows)}` : ''}`
      await output.write(text)
      if (options.failOnUnrepairable === true) await failOnUnrepairable(client, whole)
    })
}

/** Undefined unless a topic validates its payloads. The status must not fail for the lack of this part. */
async function payloadReportOf(client: AdminClient, status: ClusterStatus): Promise<PayloadReport | undefined> {
  if (status.validatesPayloads !== true) return undefined
  try {
    return await client.query('payloads', {}, { once: true })
  } catch (error) {
    if (!(error instanceof Failure)) throw error
    return { topics: [], nodes: [], missingNodes: [], warnings: [`The payload findings are unknown: ${error.message}`] }
  }
}

/**
 * Every node reports its damaged ranges to its peers, but its suspect replicas only in its own status, and the damage
 * from before a restart only in its scrub status.
 */
async function failOnUnrepairable(client: AdminClient, { nodes, partitions }: ClusterStatus): Promise<void> {
  const scrubs = await client.query('scrub', {})
  const statuses = await client.everyStatus()
  // By default only the local node answers over HTTP. That is enough while every replica is in sync with a leader.
  const mayHaveSuspects = partitions.offline + partitions.underReplicated > 0
  const problems: string[] = []
  for (const { nodeId, damage } of nodes) {
    const own = statuses.find((status) => status.nodeId === nodeId)
    const [doubt] = scrubs.nodes.filter((node) => node.nodeId === nodeId).flatMap(scrubProblems)
    const ranges = (own?.nodes.find((node) => node.nodeId === nodeId)?.damage ?? damage)?.ranges ?? []
    if (ranges.some(({ state }) => state === 'unrepairable')) problems.push(`node ${nodeId} has unrepairable damage`)
    else if (doubt !== undefined || (own === undefined && mayHaveSuspects)) {
      problems.push(
        `${doubt ?? `node ${nodeId} does not respond over HTTP`}, so unrepairable damage cannot be ruled out`,
      )
    }
    const stuck = own?.suspects?.stuck ?? 0
    if (stuck > 0) problems.push(`node ${nodeId} has ${plural(stuck, 'replica')} that cannot recover`)
  }
  if (problems.length === 0) return
  throw new Failure(`${problems.join('; ')}; see docs/operations/alerts.md#chronikscrubfounddamage`)
}

interface TransferFlags extends AdminConnectionOptions {
  readonly to?: string
  readonly json?: boolean
}

function transferLeader(context: Context): Command {
  return addAdminConnectionOptions(new Command('transfer-leader'))
    .description('Transfers the leadership of one partition to another replica.')
    .argument('<topic>')
    .argument('<partition>')
    .option('--to <node>', 'the new leader (default: the preferred replica)')
    .option('--json', 'print one JSON object')
    .action(async (topic: string, partitionText: string, options: TransferFlags) => {
      const cliContext = context()
      const partition = parseWholeNumber(partitionText, '<partition>')
      const to = options.to === undefined ? {} : { to: parseWholeNumber(options.to, '--to') }
      const client = await AdminClient.open(cliContext, options)
      // Without --to the request is not idempotent: a retry would transfer leadership again.
      const isRepeatable = options.to !== undefined
      const request = { topic, partition, ...to }
      const done = await client.change('transfer-leader', request, { isRepeatable })
      if (options.json === true) return cliContext.output.write(`${JSON.stringify(done)}\n`)
      cliContext.say(`node ${done.leader} leads ${topic}-${partition} in epoch ${done.leaderEpoch}`)
    })
}

interface DrainFlags extends AdminConnectionOptions {
  readonly undo?: boolean
  /** False if --no-wait is given. */
  readonly wait: boolean
  readonly waitSeconds?: string
  readonly json?: boolean
}

const WAIT_DEFAULT_S = 120

const drainHelpEnd = `
A drained node keeps its replicas but leads no partitions until you run --undo, so you can stop it without making clients wait for
an election. It gets a new replica only if a partition would otherwise have fewer replicas, live replicas or racks.
The node stays drained across restarts. With shards, all nodes of its machine are drained.`

function drain(context: Context): Command {
  return addAdminConnectionOptions(new Command('drain'))
    .description('Moves all partition leadership off a node, and keeps it off.')
    .argument('<node>')
    .option('--undo', 'let the node lead again')
    .option('--no-wait', 'do not wait for leadership to move')
    .option('--wait-seconds <seconds>', `maximum time to wait (default: ${WAIT_DEFAULT_S})`)
    .option('--json', 'print one JSON object')
    .addHelpText('after', drainHelpEnd)
    .action(async (nodeText: string, options: DrainFlags) => {
      const cliContext = context()
      const node = parseWholeNumber(nodeText, '<node>')
      const undo = options.undo === true
      const waitMs = parsePositiveNumber(options.waitSeconds ?? `${WAIT_DEFAULT_S}`, '--wait-seconds') * 1000
      const client = await AdminClient.open(cliContext, options)
      const { leaderships, warnings = [] } = await client.change('drain', { node, undo })
      for (const warning of warnings) cliContext.say(`warning: ${warning}`)
      const whole = await client.status()
      client.addFallbacks(whole)
      const target = drainTargetOf(whole, node)
      const drained = { target, waitMs, statusCommand: suggestedCommand(cliContext, options, 'cluster status') }
      const alone = undo || !options.wait ? [] : await waitUntilDrained(cliContext, client, drained)
      const left = undo || !options.wait ? leaderships : alone.length
      if (options.json === true) {
        await cliContext.output.write(`${JSON.stringify({ node, draining: !undo, leaderships: left })}\n`)
      } else if (undo) {
        cliContext.say(`${target.name} may lead again; leadership moves back to it gradually`)
      } else if (alone.length > 0) {
        cliContext.say(
          `${target.name} is drained except for ${partitionNamesText(alone)}: ` +
            `this ${target.kind} holds the only replica, which is offline while the ${target.kind} is down`,
        )
      } else if (options.wait) {
        cliContext.say(`${target.name} is drained`)
      } else {
        cliContext.say(`${target.name} is being drained; it leads ${plural(left, 'partition')}`)
      }
    })
}
