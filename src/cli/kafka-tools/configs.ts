// `kafka-configs` for the configs of topics and the passwords of users, and `kafka-storage`, which start scripts call.

import { Argument, Command, Option } from 'commander'
import { Failure, usageError } from '../../base/failure.ts'
import { alterConfig, describeConfig } from '../../client/admin/configs.ts'
import { setPassword } from '../../client/admin/users.ts'
import type { Cluster } from '../../client/cluster.ts'
import { newUuid } from '../../controller/controller.ts'
import { DiskError } from '../../env/disk.ts'
import type { CliContext } from '../cli-context.ts'
import { collectRepeatedOption, parseNameValueOption } from '../connect/cluster-access.ts'
import { optionAlias } from '../kafka-option-aliases.ts'
import { FORMATTED_USERS_FILE, parseScramArgument } from '../options/kafka-env/scram-arguments.ts'
import {
  addToolConnectionOptions,
  chosenAction,
  printLines,
  type ToolConnectionOptions,
  withToolConnection,
} from './connection.ts'

interface Given extends ToolConnectionOptions {
  readonly alter?: boolean
  readonly describe?: boolean
  readonly entityType?: 'topics' | 'users'
  readonly entityName?: string
  readonly topic?: string
  readonly user?: string
  readonly addConfig?: string
  readonly deleteConfig?: string
}

/** Splits at the commas outside square brackets. */
const listItems = (text = ''): string[] => (text.match(/(?:\[[^\]]*\]|[^,])+/g) ?? []).map((item) => item.trim())

export function configsTool(world: CliContext): Command {
  return addToolConnectionOptions(new Command())
    .option('--alter', 'change configs')
    .option('--describe', "list a topic's own configs")
    .addOption(new Option('--entity-type <type>').choices(['topics', 'users']))
    .option('--entity-name <name>')
    .option('--topic <name>')
    .option('--user <name>')
    .option('--add-config <name=value,...>', 'for a user: SCRAM-SHA-256=[password=…]')
    .option('--delete-config <name,...>')
    .action(async (given: Given) => {
      const action = chosenAction(given, ['alter', 'describe'])
      const name = given.topic ?? given.user ?? (given.entityType && given.entityName)
      if (name === undefined) throw usageError('give --topic, --user, or --entity-type with --entity-name')
      const isUser = given.user !== undefined || given.entityType === 'users'
      if (isUser && (action === 'describe' || given.deleteConfig !== undefined)) {
        throw usageError('for users, this tool only sets passwords; use chronik user')
      }
      await withToolConnection(world, given, async ({ cluster }) => {
        if (action === 'describe') return printLines(world, await topicDescription(cluster, name))
        await (isUser ? setPasswords(cluster, name, given) : alterTopic(cluster, name, given))
        return printLines(world, [`Completed updating config for ${isUser ? 'user' : 'topic'} ${name}.`])
      })
    })
}

async function topicDescription(cluster: Cluster, name: string): Promise<string[]> {
  const own = (await describeConfig(cluster, { type: 'topic', name })).filter(({ source }) => source === 'topic')
  const pairs = own.map((one) => `${one.name}=${one.value}`)
  return [
    `Dynamic configs for topic ${name} are:`,
    ...pairs.map((pair) => `  ${pair} sensitive=false synonyms={DYNAMIC_TOPIC_CONFIG:${pair}}`),
  ]
}

function alterTopic(cluster: Cluster, name: string, { addConfig, deleteConfig }: Given): Promise<void> {
  const changes: Record<string, string | null> = Object.fromEntries([
    ...listItems(addConfig).map((pair) => parseNameValueOption(pair.replace(/=\[(.*)\]$/, '=$1'), '--add-config')),
    ...listItems(deleteConfig).map((key): [string, null] => [key, null]),
  ])
  if (Object.keys(changes).length === 0) throw usageError('--alter needs --add-config or --delete-config')
  return alterConfig(cluster, { type: 'topic', name }, changes)
}

async function setPasswords(cluster: Cluster, name: string, { addConfig }: Given): Promise<void> {
  const credentials = listItems(addConfig).map((text) => parseScramArgument(text, name))
  if (credentials.length === 0) throw usageError('--alter needs --add-config')
  for (const { password, mechanism } of credentials) await setPassword(cluster, name, password, mechanism)
}

export function storageTool(world: CliContext): Command {
  const command = new Command()
    .addArgument(new Argument('<action>').choices(['random-uuid', 'format']))
    .option('-S, --add-scram <credential>', 'a first user: SCRAM-SHA-256=[name=…,password=…]', collectRepeatedOption)
  const unused = [
    '-t, --cluster-id <id>',
    '-c, --config <file>',
    '-g, --ignore-formatted',
    '-s, --standalone',
    '-N, --no-initial-controllers',
  ]
  for (const flags of [
    ...unused,
    '-I, --initial-controllers <list>',
    '-r, --release-version <version>',
    '-f, --feature <level>',
  ]) {
    command.addOption(optionAlias(flags, 'unused'))
  }
  return command.action(async (action: string, { addScram = [] }: { readonly addScram?: readonly string[] }) => {
    if (action === 'random-uuid') return printLines(world, [newUuid(world.env.random)])
    for (const text of addScram) parseScramArgument(text)
    if (addScram.length > 0) {
      await world.writeSecret(FORMATTED_USERS_FILE, addScram.join('\n')).catch((error: unknown) => {
        throw error instanceof DiskError ? new Failure(`--add-scram: ${error.message}`, { cause: error }) : error
      })
    }
    return printLines(world, ['A Chronik node formats its data directory when it first starts.'])
  })
}
