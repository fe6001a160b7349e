// `chronik cluster what-if`: predicts what the loss of nodes or racks would do.

import { Command } from 'commander'
import type { Consequence, WhatIfReport } from '#node/admin/survival/what-if.ts'
import { nodeListText, type NodeOnMachine } from '#foundation/base/features/machine-text.ts'
import { uncountedSentences } from '#foundation/base/features/survival-text.ts'
import { Failure, usageError } from '#foundation/base/failure.ts'
import { parseWholeNumber } from '#foundation/base/parse-options.ts'
import {
  type AdminConnectionOptions,
  AdminClient,
  type AdminCliContext,
  addAdminConnectionOptions,
} from '#commands/cli-common/connect/admin-client.ts'
import { collectRepeatedOption } from '#commands/cli-common/connect/cluster-access.ts'
import { plural } from '#commands/cli-common/terminal/amounts.ts'

interface WhatIfFlags extends Omit<AdminConnectionOptions, 'rack'> {
  readonly node?: readonly string[]
  readonly rack?: readonly string[]
  readonly machine?: boolean
  readonly json?: boolean
}

const helpEnd = `
Changes nothing. Exits with 1 if a partition would be offline, if there would be no controller, or if that is not known.
Replicas that are down, out of sync or damaged, or on a full or hung disk, do not count. See docs/operations/zones.md.`

const SHARD_NOTE = 'note: --node names a single shard; add --machine to lose its whole machine'

export function clusterWhatIfCommand(getContext: () => AdminCliContext): Command {
  return addAdminConnectionOptions(new Command('what-if'))
    .description('Lists what the loss of nodes or racks would take offline, and what could be lost with their disks.')
    .option('--node <id>', 'assume that this node is lost; may be repeated', collectRepeatedOption)
    .option('--rack <name>', 'assume that all nodes of this rack are lost; may be repeated', collectRepeatedOption)
    .option('--machine', "with --node, include all shards of the node's machine")
    .option('--json', 'print one JSON object')
    .addHelpText('after', helpEnd)
    .action(async (options: WhatIfFlags) => {
      const nodes = options.node?.map((text) => parseWholeNumber(text, '--node')).join()
      const racks = options.rack?.join()
      if (nodes === undefined && racks === undefined) throw usageError('give at least one --node or --rack')
      const context = getContext()
      // In this command, --rack names a rack to lose, and not the client's own rack.
      const { rack: _lost, ...connection } = options
      const client = await AdminClient.open(context, connection)
      const report = await client.query('what-if', { nodes, racks, machine: options.machine })
      await context.output.write(`${options.json === true ? JSON.stringify(report) : linesOf(report).join('\n')}\n`)
      for (const warning of report.warnings) context.say(`warning: ${warning}`)
      if (options.json !== true && splitsMachine(report)) context.say(SHARD_NOTE)
      if (report.staysOnline) return
      const verdict = isOutageCertain(report) ? 'the cluster does not survive' : 'the cluster is not known to survive'
      throw new Failure(`${verdict} the loss of ${nodeListText(report.nodes, nodesOnMachines(report))}`)
    })
}

const nodesOnMachines = ({ machines = [] }: WhatIfReport): NodeOnMachine[] =>
  machines.flatMap(({ machine, nodes }) => nodes.map((nodeId) => ({ nodeId, machine })))

const splitsMachine = ({ machines = [], nodes: lost }: WhatIfReport): boolean =>
  machines.some(({ nodes }) => nodes.some((id) => lost.includes(id)) && !nodes.every((id) => lost.includes(id)))

/** The consequences that include the partitions of another. */
const INCLUDED: Partial<Record<Consequence, Consequence>> = {
  offline: 'unknownAvailability',
  mayLoseRecords: 'unknownRecords',
}

const isOutageCertain = ({ metadata, partitions }: WhatIfReport): boolean =>
  (metadata.offline && !metadata.unknownAvailability) || partitions.alreadyOffline + countOf(partitions, 'offline') > 0

function countOf(partitions: WhatIfReport['partitions'], consequence: Consequence): number {
  const included = INCLUDED[consequence]
  return partitions[consequence] - (included === undefined ? 0 : partitions[included])
}

function indexesOf(topic: WhatIfReport['topics'][number], consequence: Consequence): readonly number[] {
  const included = INCLUDED[consequence]
  const leftOut = new Set(included && topic[included])
  return topic[consequence].filter((index) => !leftOut.has(index))
}

function linesOf(report: WhatIfReport): string[] {
  const { nodes, down, metadata, partitions } = report
  const all = nodesOnMachines(report)
  const nodesText = (ids: readonly number[]): string => nodeListText(ids, all)
  const noController = metadata.unknownAvailability
    ? 'It is not known whether there would be a controller.'
    : 'There would be no controller: no topic could change, and nodes that enforce ACLs could refuse all requests.'
  const outage = [
    ...(report.staysOnline ? ['Nothing would go offline.'] : []),
    ...(metadata.offline ? [noController] : []),
    ...section(report, 'offline', 'would go offline'),
    ...section(report, 'unknownAvailability', 'may go offline; that is not known'),
    ...section(report, 'alreadyOffline', 'would stay offline'),
    ...section(report, 'underMinInSync', 'would refuse acks=all, because of min.insync.replicas'),
  ]
  const metadataLoss = metadata.unknownRecords
    ? 'It is not known whether another node has all changes of the metadata.'
    : 'Changes of the metadata could be lost.'
  const loss = [
    ...(metadata.mayLoseRecords ? [metadataLoss] : []),
    ...section(report, 'losesAllReplicas', 'would lose every replica'),
    ...section(report, 'mayLoseRecords', 'could lose acknowledged records'),
    ...section(
      report,
      'unknownRecords',
      'may lose acknowledged records; it is not known whether another node has them',
    ),
  ]
  const moving = `The answer may change for ${plural(partitions.reassigning, 'moving partition')}.`
  return [
    `Without ${nodesText(nodes)}${down.length === 0 ? '' : `, and with ${nodesText(down)} still down`}:`,
    ...outage.map((line) => `  ${line}`),
    `If the data on ${nodesText(nodes)} is lost too:`,
    ...(loss.length === 0 ? ['No acknowledged record would be lost.'] : loss).map((line) => `  ${line}`),
    ...uncountedSentences(report.uncounted, all),
    ...(partitions.reassigning > 0 ? [moving] : []),
  ]
}

function section({ partitions, topics }: WhatIfReport, consequence: Consequence, what: string): string[] {
  const count = countOf(partitions, consequence)
  if (count === 0) return []
  const listed = topics
    .map((topic) => ({ name: topic.topic, indexes: indexesOf(topic, consequence) }))
    .filter(({ indexes }) => indexes.length > 0)
  const hidden = listed.reduce((left, { indexes }) => left - indexes.length, count)
  return [
    `${plural(count, 'partition')} ${what}:`,
    ...listed.map(({ name, indexes }) => `  ${name}: ${rangesText(indexes)}`).sort(),
    ...(hidden > 0 ? [`  ${hidden} in topics that you may not describe`] : []),
  ]
}

/** Such as `0-3, 7`. */
function rangesText(ascending: readonly number[]): string {
  const firsts = ascending.filter((index, at) => ascending[at - 1] !== index - 1)
  const lasts = ascending.filter((index, at) => ascending[at + 1] !== index + 1)
  return firsts.map((first, at) => (first === lasts[at] ? first : `${first}-${lasts[at]}`)).join(', ')
}
