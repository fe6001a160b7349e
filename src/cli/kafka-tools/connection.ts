// Connects Kafka's tools to a cluster. Like Kafka's clients, they wait for a broker that is still starting, and init containers rely
// on that.

import { type Command, Option } from 'commander'
import { usageError } from '../../base/failure.ts'
import { hostPort } from '../../base/hosts.ts'
import { parseAddresses } from '../../base/parse-options.ts'
import { RequestError } from '../../client/client-error.ts'
import { Cluster } from '../../client/cluster.ts'
import { retry } from '../../env/retry.ts'
import type { CliContext } from '../cli-context.ts'
import { collectRepeatedOption } from '../connect/cluster-access.ts'
import { explainClientError } from '../connect/cluster-errors.ts'
import { readCommandConfig } from '../connect/command-config.ts'
import { optionAlias } from '../kafka-option-aliases.ts'

/** Kafka's default.api.timeout.ms. */
const WAIT_MS = 60_000
const RETRY_MS = 250
/** The name in messages if the properties come from no file. */
const NO_FILE = 'the client properties'

export interface ToolConnectionOptions {
  readonly bootstrapServer?: string
  readonly zookeeper?: string
  readonly commandConfig?: string
  readonly commandProperty?: readonly string[]
}

/** `aliases` are the tool's other names for --command-config and --command-property. */
export function addToolConnectionOptions(
  command: Command,
  aliases: { readonly config?: string; readonly property?: string } = {},
): Command {
  command
    .option('--bootstrap-server <host:port>', 'the brokers to connect to')
    .addOption(optionAlias('--broker-list <host:port>', 'bootstrapServer'))
    .option('--zookeeper <host:port>', "connect to this container's node instead")
    .option('--command-config <file>', 'client properties')
    .addOption(new Option('--command-property <name=value>', 'a client property').argParser(collectRepeatedOption))
    .showHelpAfterError(
      '(this image has the common options of this tool; --help lists them, and chronik does the rest)',
    )
  if (aliases.config) command.addOption(optionAlias(`${aliases.config} <file>`, 'commandConfig'))
  if (aliases.property) {
    command.addOption(
      optionAlias(`${aliases.property} <name=value>`, 'commandProperty').argParser(collectRepeatedOption),
    )
  }
  return command
}

export interface ToolConnection {
  readonly cluster: Cluster
  /** The addresses without listener names. */
  readonly bootstrap: string
  /** Looks up a client property. An unset one is empty. */
  readonly property: (name: string) => string
  /** The name under which `readFile` returns all client properties. */
  readonly propertiesFile: string
  readonly readFile: CliContext['readFile']
}

/** Waits up to `waitMs` for a broker, and runs `action`. Client errors become a `Failure` that says what to do. */
export async function withToolConnection<T>(
  world: CliContext,
  options: ToolConnectionOptions & { readonly waitMs?: number },
  action: (connection: ToolConnection) => Promise<T>,
): Promise<T> {
  const { commandConfig, commandProperty = [] } = options
  const propertiesFile = commandConfig ?? NO_FILE
  const inFile = commandConfig === undefined ? [] : [await world.readFile(commandConfig)]
  const properties = Buffer.concat([...inFile, Buffer.from(['', ...commandProperty].join('\n'))])
  const readFile = async (path: string) => (path === propertiesFile ? properties : world.readFile(path))
  const config = await readCommandConfig(propertiesFile, readFile)
  const isLocal = options.bootstrapServer === undefined && options.zookeeper !== undefined
  const given = isLocal ? localBroker(world) : (options.bootstrapServer ?? config.bootstrap)
  if (given === undefined) throw usageError('--bootstrap-server is required')
  // For Kafka's clients, an address without a host is on this machine.
  const bare = given.replaceAll(/[\w-]+:\/\//g, '').replaceAll(/(?<=^|,)\s*(?=:\d+\s*(,|$))/g, '127.0.0.1')
  const addresses = parseAddresses(bare, '--bootstrap-server')
  const bootstrap = addresses.map(hostPort).join()
  // The bootstrap address comes first, because an address that is advertised to the host may be unreachable in a container.
  const cluster = new Cluster(world.env, {
    ...config.connection,
    bootstrap: addresses,
    clientId: 'chronik-cli',
    homeFirst: true,
  })
  let isConnected = false
  try {
    // With --zookeeper, a script may run before the node of its own container starts, so waiting would not help.
    const timeoutMs = options.waitMs ?? (isLocal ? 0 : WAIT_MS)
    const isRetriable = (error: unknown): boolean => error instanceof RequestError
    await retry(world.env, { delay: RETRY_MS, timeoutMs, isRetriable }, () => cluster.refresh([]))
    isConnected = true
    return await action({ cluster, bootstrap, property: config.text, propertiesFile, readFile })
  } catch (error) {
    if (isLocal && !isConnected) {
      throw usageError(
        `there is no ZooKeeper, and no node answers in this container at ${bootstrap}; use --bootstrap-server`,
      )
    }
    const [usesTls, usesSasl] = [config.connection.tls !== undefined, config.connection.login !== undefined]
    throw explainClientError(error, {
      where: bootstrap,
      isConnected,
      usesTls,
      usesSasl,
      suggest: (words) => `chronik ${words}`,
    })
  } finally {
    cluster.close()
  }
}

/** The first listener without authentication that this container's variables configure. */
function localBroker({ environment }: CliContext): string {
  const setting = (name: string): string | undefined => environment[`KAFKA_CFG_${name}`] ?? environment[`KAFKA_${name}`]
  const bound = setting('LISTENERS')
  const protocols = setting('LISTENER_SECURITY_PROTOCOL_MAP') ?? 'PLAINTEXT:PLAINTEXT'
  const open = [...(bound ?? setting('ADVERTISED_LISTENERS') ?? '').matchAll(/([\w-]+):\/\/([^,]*):(\d+)/g)].find(
    ([, name]) => name !== 'CONTROLLER' && protocols.split(/\s*,\s*/).includes(`${name}:PLAINTEXT`),
  )
  const [, , host = '', port = /^\d+$/.exec(setting('PORT') ?? '')?.[0] ?? '9092'] = open ?? []
  return `${bound === undefined || ['', '0.0.0.0'].includes(host) ? '127.0.0.1' : host}:${port}`
}

export const printLines = (world: CliContext, lines: readonly string[]): Promise<void> =>
  world.output.write(lines.map((line) => `${line}\n`).join(''))

/** Returns the one of `actions` that is given. */
export function chosenAction<Action extends string>(
  given: Partial<Record<Action, unknown>>,
  actions: readonly Action[],
): Action {
  const [first, second] = actions.filter((action) => given[action] !== undefined)
  if (first !== undefined && second === undefined) return first
  throw usageError(`give exactly one of ${actions.map((action) => `--${action}`).join(', ')}`)
}
