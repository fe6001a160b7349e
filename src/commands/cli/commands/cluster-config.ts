// `chronik cluster config`: describes, sets and deletes the dynamic broker configs of the whole cluster or of one node.
// It uses the Kafka protocol, which tells a cluster-wide value from a node's own.

import { topicDefaultConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import { Command } from 'commander'
import { configNameHint } from '#foundation/base/config/name-hint.ts'
import { LOG_LEVEL_ADVICE } from '#foundation/base/config/validate.ts'
import { Failure, usageError } from '#foundation/base/failure.ts'
import { ACL_REACH } from '#foundation/base/features/acl-reach.ts'
import { parseWholeNumber } from '#foundation/base/parse-options.ts'
import { fetchAclReach } from '#clients/client/admin/acl-reach-notes.ts'
import { alterConfig, type ConfigOrigin, describeConfigWithSynonyms } from '#clients/client/admin/configs.ts'
import { briefly } from '#clients/client/admin/deletion-amounts.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { retryKafkaRequest } from '#clients/client/retrying.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import {
  addKafkaConnectionOptions,
  type KafkaConnectionOptions,
  parseNameValueOption,
  withCluster,
} from '#commands/cli-common/connect/cluster-access.ts'
import { confirmChange, describeChange } from '../change-consent.ts'
import { suggestedCommand } from '#commands/cli-common/terminal/suggestion.ts'
import { textTable } from '#commands/cli-common/terminal/text-table.ts'

type Context = () => CliContext

interface Flags extends KafkaConnectionOptions {
  readonly node?: string
  readonly all?: boolean
  readonly json?: boolean
  readonly dryRun?: boolean
}

interface Row {
  /** Null for a cluster-wide default. */
  readonly node: number | null
  readonly name: string
  /** Null for a secret. */
  readonly value: string | null
  readonly source: ConfigOrigin
}

const helpEnd = `
A dynamic config takes effect at once, and survives restarts. A node's own value comes before the cluster's default, and both come
before the node's file and flags. A change that deletes records now says how many, and needs confirmation or --yes.

Examples:
  chronik cluster config
  chronik cluster config describe log.retention.ms
  chronik cluster config set log.retention.ms=2592000000
  chronik cluster config set log.retention.ms=86400000 --dry-run
  chronik cluster config delete log.retention.ms --node 2`

export function clusterConfigCommand(context: Context): Command {
  return new Command('config')
    .description('Describes, sets and deletes the dynamic configs of the cluster or of one node.')
    .addCommand(describe(context), { isDefault: true })
    .addCommand(set(context))
    .addCommand(remove(context))
    .addHelpText('after', helpEnd)
}

function describe(context: Context): Command {
  return addKafkaConnectionOptions(new Command('describe'))
    .description('Lists the dynamic configs, or the effective values of the named configs on each node.')
    .argument('[names...]', 'broker configs')
    .option('--node <id>', 'list everything that is set for this node')
    .option('-a, --all', 'list all configs, including built-in defaults')
    .option('--json', 'print JSON lines')
    .action(async (names: string[], options: Flags) => {
      const cliContext = context()
      const node = nodeOf(options)
      const all = await withCluster(cliContext, options, (cluster) => readRows(cliContext, cluster, node))
      const known = [...new Set(all.map(({ name }) => name))]
      const unknown = names.find((name) => !known.includes(name))
      if (unknown === 'logging.level') throw new Failure(LOG_LEVEL_ADVICE)
      if (unknown !== undefined) {
        throw new Failure(`there is no config ${unknown}; ${configNameHint(unknown, known) ?? '--all lists them'}`)
      }
      const rows = all.filter((row) => {
        if (names.length > 0) return names.includes(row.name)
        if (options.all === true) return true
        return node === undefined ? row.node === null || row.source === 'node' : row.source !== 'built in'
      })
      // The reach says what ACLs deny beyond the resources and principals that they name.
      if (names.length > 0 && rows.some(({ name, value }) => name === ACL_REACH && value === 'current')) {
        const reach = await withCluster(cliContext, options, (cluster) => briefly(cluster, fetchAclReach(cluster)))
        if (reach !== undefined)
          cliContext.say(`note: ${ACL_REACH}=current keeps the cluster's reach, which is ${reach}`)
      }
      if (options.json === true) return cliContext.output.write(rows.map((row) => `${JSON.stringify(row)}\n`).join(''))
      if (rows.length === 0) {
        return cliContext.say(
          `no dynamic config is set; ${suggestedCommand(cliContext, options, 'cluster config --all')} lists all`,
        )
      }
      const cells = rows.map((row) => [
        row.name,
        row.node ?? 'all',
        row.value ?? (row.name in topicDefaultConfigs ? '(not set)' : '(hidden)'),
        row.source,
      ])
      return cliContext.output.write(textTable(['config', 'node', 'value', 'source'], cells))
    })
}

/** The effective configs of `node`, or else the cluster's defaults and those of every node that responds. */
async function readRows(context: CliContext, cluster: Cluster, node: number | undefined): Promise<Row[]> {
  const rowsOf = async (id: number | null): Promise<Row[]> => {
    const entries = await describeConfigWithSynonyms(cluster, { type: 'broker', name: String(id ?? '') })
    return entries.map(({ name, value, source }) => ({ node: id, name, value, source }))
  }
  const { nodes } = await retryKafkaRequest(cluster, { timeoutMs: cluster.requestTimeoutMs }, () => cluster.refresh([]))
  const ids = nodes.map(({ id }) => id).toSorted((a, b) => a - b)
  if (node !== undefined) {
    if (!ids.includes(node)) throw new Failure(`node ${node} is down or unknown; the live nodes are ${ids.join(', ')}`)
    return rowsOf(node)
  }
  const defaults = await rowsOf(null)
  // `briefly` resolves with undefined if the request fails or takes long.
  const ofNodes = await Promise.all(ids.map((id) => briefly(cluster, rowsOf(id))))
  for (const [i, id] of ids.entries()) {
    if (ofNodes[i] === undefined) context.say(`warning: node ${id} did not respond, so its own configs are missing`)
  }
  return [...defaults, ...ofNodes.flatMap((rows) => rows ?? [])].toSorted((a, b) => a.name.localeCompare(b.name, 'en'))
}

function addChangeOptions(command: Command): Command {
  return addKafkaConnectionOptions(command)
    .option('--node <id>', "change this node's own value instead of the cluster's default")
    .option('--dry-run', 'only check the change, and say what it would delete')
    .option('-y, --yes', 'confirm a change that deletes records')
}

function set(context: Context): Command {
  return addChangeOptions(new Command('set'))
    .description('Sets dynamic configs, all or none.')
    .argument('<name=value...>', 'broker configs')
    .action((pairs: string[], options: Flags, self: Command) =>
      change(
        context(),
        self,
        // For the hint that converts a value's unit.
        { ...options, config: pairs },
        pairs.map((pair) => parseNameValueOption(pair, 'a config')),
      ),
    )
}

function remove(context: Context): Command {
  return addChangeOptions(new Command('delete'))
    .description('Deletes dynamic configs, so that the next value in the order of precedence applies.')
    .argument('<names...>', 'broker configs')
    .action((names: string[], options: Flags, self: Command) =>
      change(
        context(),
        self,
        options,
        names.map((name) => [name, null]),
      ),
    )
}

async function change(
  context: CliContext,
  command: Command,
  options: Flags & { readonly config?: readonly string[] },
  entries: readonly (readonly [string, string | null])[],
): Promise<void> {
  const repeated = entries.find(([name], i) => entries.findIndex(([other]) => other === name) < i)
  if (repeated !== undefined) throw usageError(`${repeated[0]} is given twice`)
  const node = nodeOf(options)
  const resource = { type: 'broker', name: String(node ?? '') } as const
  const whose = node === undefined ? "the cluster's defaults" : `the configs of node ${node}`
  const changes = Object.fromEntries(entries)
  const validateOnly = options.dryRun === true
  await withCluster(context, options, async (cluster) => {
    const described = await briefly(cluster, describeConfigWithSynonyms(cluster, resource))
    const own: ConfigOrigin = node === undefined ? 'default of all nodes' : 'node'
    // The cluster accepts the deletion of any name, even of a misspelt one.
    const unset = entries.filter(
      ([name, value]) =>
        value === null && described?.some((config) => config.name === name && config.source === own) === false,
    )
    for (const [name] of unset) context.say(`warning: ${name} is not among ${whose}`)
    if (validateOnly) await describeChange(context, cluster, { resource, changes })
    else await confirmChange(context, cluster, { resource, changes }, command)
    await alterConfig(cluster, resource, changes, { validateOnly })
    if (validateOnly) return context.say('the change is valid; nothing was changed')
    return context.say(unset.length === entries.length ? 'nothing was changed' : `altered ${whose}`)
  })
}

const nodeOf = ({ node }: Flags): number | undefined =>
  node === undefined ? undefined : parseWholeNumber(node, '--node')
