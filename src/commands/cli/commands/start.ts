// `chronik start`: runs a node until it receives a stop signal.

import { Command, Option } from 'commander'
import { hostPort, isLoopback } from '#foundation/base/hosts.ts'
import type { Env } from '#foundation/env/env.ts'
import { formatStartupBanner, ICEBERG_WRITER_NEEDED, kafkaReadyLine, type BannerInfo } from '../start/banner.ts'
import { usageError } from '#foundation/base/failure.ts'
import { loadClusterOptionsWithSecret } from '../options/cluster-secret.ts'
import {
  HTTP_TOKEN_SECRET_KIND,
  readSecret,
  readInitialUserCredentials,
  type SecretReader,
} from '#commands/cli-common/secret.ts'
import { checkKeyFiles } from '../options/key-files.ts'
import { type ParsedConfigFile, parseConfigFile } from '../options/file.ts'
import { absolutePath } from '#commands/cli-common/paths.ts'
import {
  gatherStartSettings,
  type StartSettingsWithDefaults,
  type StartSettingsContext,
} from '../options/start-settings.ts'
import type { Address } from '#foundation/base/parse-options.ts'
import { type NodeOptions, type StartOptions, startOptionsFromSettings } from '../options/start.ts'
import type { ApplyingNode } from '../apply/at-start.ts'
import {
  APPLY_ENV_VAR,
  CONFIG_FILE_ENV_VAR,
  DEFAULT_DATA_DIR_ENV_VAR,
  DEFAULT_HTTP_ENV_VAR,
  KAFKA_ENV_SWITCH,
  settings,
} from '../options/options.ts'
import { realStartCliContext } from '../start/real-start-context.ts'
import { authenticatesClients, isUnauthenticatedListener } from '#node/server/security/unauthenticated-listeners.ts'
import { isSecurityFilePathConfig } from '#node/server/security/security-problems.ts'
import {
  directoryHoldsNodeData,
  directoryEntryNames,
  throwIfDevClusterDirectory,
  resetData,
  SHARD_DIRECTORY,
} from '../start/reset.ts'
import type { Container } from '../start/container.ts'
import { chooseDataDirectory } from '../start/data-directory.ts'
import { startOnFreeHttpPort } from '../start/free-http-port.ts'
import { explainStartFailure, startFailureRootCause } from '../start/start-failures.ts'
import type { SystemdNotifier } from '../start/supervisor-notifications.ts'
import { type ProcessExitFunction, runUntilStopped, type Signals } from '../start/stopping.ts'

/** The part of a running node that `chronik start` uses. */
export interface RunningNode extends Pick<BannerInfo, 'shards' | 'registryAddress'> {
  readonly nodeId: number
  /** Resolves when the node has been removed from its cluster. */
  readonly removed?: Promise<void>
  /** Resolves once a topic needs an Iceberg writer. */
  whenIcebergWriterNeeded?(): Promise<void>
  /** The advertised listeners, with the ports that were actually bound. */
  readonly listeners: BannerInfo['listeners']
  readonly http: Address | undefined
  /** Absent if the node runs as several shards. */
  readonly inProcess?: ApplyingNode
  countReplicas?(): number
  leave?(): Promise<void>
  stop(): Promise<void>
  stopFailure?(): Error | undefined
}

/** The command's I/O dependencies, which tests replace. */
export interface StartCliContext extends Pick<StartSettingsContext, 'hostName' | 'hostAddress' | 'readText'> {
  readonly environment: Readonly<Record<string, string | undefined>>
  readonly workingDirectory: string
  /** The container that this process runs in. Undefined outside a container. */
  readonly container: Container | undefined
  /** `environment` does not tell, because the notifier removes systemd's variables. */
  readonly isUnderSystemd?: boolean | undefined
  readonly makeEnv: (log: StartOptions['log']) => Promise<Env>
  readonly readSecret: SecretReader
  /**
   * Takes the memory budget (`chronik.memory.bytes`), and may start the command again in a process with another heap
   * limit.
   */
  readonly ensureHeapLimit?: (configuredBytes: number) => void
  readonly startNode: (options: NodeOptions, env: Env, signs?: SystemdNotifier) => Promise<RunningNode>
  /** Creates the liveness notifier for the supervisor that started this process. Absent if there is no supervisor. */
  readonly lifeSigns?: ((env: Env) => Promise<SystemdNotifier | undefined>) | undefined
  readonly signals: Signals
  /** Delivers the end of standard input as if it were a signal. */
  readonly inputEnd: Signals
  readonly exitNow: ProcessExitFunction
  /** Ends the process if abandoned work, such as a request to a silent object store, keeps it alive. */
  readonly exitSoon?: () => void
  readonly print: (text: string) => void
  /** Prints a message for the user at the terminal, separately from the log. */
  readonly say: (text: string) => void
  /** Asks the user a yes/no question. Undefined if there is no terminal. */
  readonly ask: ((question: string) => Promise<boolean>) | undefined
}

const helpEnd = `
Flags override environment variables, which override the config file.
With ${KAFKA_ENV_SWITCH}=true, the node also reads the KAFKA_ variables of Kafka's container images.
It then also applies the cluster file in ${APPLY_ENV_VAR} when it starts (docs/guides/cluster-file.md).
A listener named SSL uses TLS, with the certificate and key in ssl.keystore.location. One named SASL_SSL or SASL_PLAINTEXT
requires authentication; --first-user-file creates the first user. Without authorizer.class.name there are no ACLs, and
every client can do anything. Read docs/operations/security.md before you bind an address other than 127.0.0.1.

Examples:
  chronik start --data-dir ./node-data
  chronik start --shards auto
  chronik start --kafka 127.0.0.1:9092 --kafka LAN://0.0.0.0:29092 --advertised-kafka LAN://192.168.1.7:29092
  chronik start --node-id 1 --peers 1@10.0.0.1:9192,2@10.0.0.2:9192,3@10.0.0.3:9192 --cluster-secret-file secret
  chronik start --join 10.0.0.1:9192 --kafka 10.0.0.4:9092 --cluster-secret-file secret
  chronik start --kafka SSL://127.0.0.1:9093 --set ssl.keystore.location=node.pem
  chronik start --set num.partitions=4 --set log.retention.hours=24
  chronik start --config server.properties`

interface Given {
  readonly config?: string
  readonly set: readonly string[]
  readonly hints?: boolean
  readonly stopWithStdin?: boolean
  /** Set if a machine's supervisor process has started this one as one of its shards. */
  readonly asShard?: string
  readonly reset?: boolean
  readonly yes?: boolean
  /** The values of the settings' flags, keyed by the flag's camel-case name. */
  readonly [flag: string]: unknown
}

export function command(): Command {
  return startCommand(realStartCliContext())
}

export function startCommand(context: StartCliContext): Command {
  const command = new Command('start')
    .description('Runs a node until Ctrl-C or SIGTERM.')
    .option('--config <file>', `configuration file, TOML or Kafka's server.properties (${CONFIG_FILE_ENV_VAR})`)
  for (const { flag, definition, environment } of settings) {
    if (flag === undefined) continue
    const fallback = definition.defaultText === '' ? '' : `default ${definition.defaultText}; `
    const text = `${flag.help} (${fallback}${environment})`
    command.addOption(new Option(`${flag.name} ${flag.value}`, text).argParser(collect))
  }
  return command
    .addOption(
      new Option('--set <name=value>', 'set any config from docs/reference/configuration.md').argParser(collect),
    )
    .option('--hints', 'print example commands for several clients')
    .option('--stop-with-stdin', 'stop when standard input closes, for example when the parent process exits')
    .option('--reset', 'delete all data of the node first; asks for confirmation')
    .option('--yes', 'with --reset: do not ask for confirmation')
    .addOption(new Option('--as-shard <index>').hideHelp())
    .addHelpText('after', helpEnd)
    .allowExcessArguments(false)
    .action((options: Given) => start(options, context))
}

/** Collects every value of a repeated option. The `settings` table decides whether repetition is allowed. */
function collect(value: string, before: readonly string[] | undefined): readonly string[] {
  return [...(before ?? []), value]
}

async function start(flags: Given, context: StartCliContext): Promise<void> {
  if (flags.asShard !== undefined) return (await import('../shards/run-shard.ts')).runShard(context.signals)
  if (flags.yes === true && flags.reset !== true) throw usageError('--yes needs --reset')
  const { asked, imageDataDir, readsKafkaEnv, isHttpPortOptional } = await readOptions(flags, context)
  // These are the YAML files of `chronik apply`, which declare topics, ACLs and so on.
  const applyFiles = context.environment[APPLY_ENV_VAR]
    ? await (await import('../apply/at-start.ts')).prepareNodeApply(context.say, readsKafkaEnv)
    : undefined
  const env = await context.makeEnv(asked.log)
  const choice = { configured: asked.dataDir, ofImage: imageDataDir, willReset: flags.reset === true }
  const explain = (error: unknown): never => {
    throw explainStartFailure(error, asked, context.container, context.isUnderSystemd)
  }
  const options = { ...asked, dataDir: await chooseDataDirectory(choice, env.disk, context).catch(explain) }
  const kept = await prepare(flags, options, env, context).catch(explain)
  warnOfOpenListeners(options, context)
  const isPart = flags.stopWithStdin === true
  const signals = isPart ? both(context.signals, context.inputEnd) : context.signals
  // With --stop-with-stdin this is a child process. Skip systemd notifications, because systemd expects them only from
  // the parent.
  const signs = isPart ? undefined : await context.lifeSigns?.(env)
  const off = signs && signals.on(() => signs.stopping())
  await runUntilStopped({ ...context, signals }, env, async () => {
    const startWith = (chosen: NodeOptions): Promise<RunningNode> => startNodes(chosen, env, context, signs)
    const starting = isHttpPortOptional ? startOnFreeHttpPort(options, startWith, context.say) : startWith(options)
    const node = await starting.catch(async (error: unknown) => {
      throw explainStartFailure(
        await startFailureRootCause(error, options, env),
        options,
        context.container,
        context.isUnderSystemd,
      )
    })
    const { dataDir, cluster } = options
    const nodeCount = cluster?.peers?.length ?? 1
    // `lostDirectory` is set when an empty data directory replaces a lost one in an existing cluster.
    const isNewCluster = !kept && !cluster?.join?.length && cluster?.lostDirectory === undefined
    await applyFiles?.(node.inProcess, { nodeCount, isNewCluster }).catch(async (error: unknown) => {
      await node.stop()
      throw error
    })
    const httpsOnly = options.httpEncryption === 'required'
    const facts = { ...node, dataDir, cluster, kept, httpsOnly }
    context.print(formatStartupBanner({ ...facts, hints: flags.hints === true }))
    if (readsKafkaEnv) context.print(kafkaReadyLine(node.nodeId))
    // Keep running after removal. If the process exited, a supervisor would restart it, and --join would add the node
    // to the cluster again.
    void node.removed?.then(() =>
      context.say(`node ${node.nodeId} was removed from its cluster and can be switched off`),
    )
    if (isPart) void node.whenIcebergWriterNeeded?.().then(() => context.print(ICEBERG_WRITER_NEEDED))
    return node
  }).finally(() => {
    off?.()
    signs?.close()
  })
  context.say('stopped')
  context.exitSoon?.()
}

/** Starts a single node, or one node per shard if the options or the data directory call for several shards. */
async function startNodes(
  options: NodeOptions,
  env: Env,
  context: StartCliContext,
  signs: SystemdNotifier | undefined,
): Promise<RunningNode> {
  const names = await directoryEntryNames(options.dataDir, env.disk)
  if ((options.shards ?? 1) !== 1 || names.some((name) => SHARD_DIRECTORY.test(name))) {
    const { planShardStartup, startShardSupervisor } = await import('../shards/start-machine.ts')
    const plan = await planShardStartup(options, env, context)
    if (plan !== undefined) return startShardSupervisor(plan, env, signs)
  }
  return context.startNode(options, env, signs)
}

/** Resets the data directory if --reset is given, and returns whether it holds data. */
async function prepare(
  commandLine: Given,
  { dataDir }: NodeOptions,
  { disk }: Env,
  context: StartCliContext,
): Promise<boolean> {
  await throwIfDevClusterDirectory(dataDir, disk)
  if (commandLine.reset === true) await resetData(dataDir, disk, { ...context, sure: commandLine.yes === true })
  return directoryHoldsNodeData(dataDir, disk)
}

async function readFile(path: string, context: StartCliContext): Promise<ParsedConfigFile> {
  const { disk } = await context.makeEnv({ level: 'warn', json: false })
  return parseConfigFile(path, disk)
}

interface ReadOptions {
  readonly asked: NodeOptions
  readonly imageDataDir: string | undefined
  readonly readsKafkaEnv: boolean
  readonly isHttpPortOptional: boolean
}

async function readOptions(commandLine: Given, context: StartCliContext): Promise<ReadOptions> {
  const flags = settings.flatMap(({ flag }) => {
    const values = flag === undefined ? undefined : commandLine[camelCase(flag.name)]
    return flag === undefined || values === undefined ? [] : [[flag.name, values] as const]
  })
  const path = commandLine.config ?? context.environment[CONFIG_FILE_ENV_VAR]
  const configPath = path === undefined ? undefined : absolutePath(path, context)
  const file = configPath === undefined ? undefined : await readFile(configPath, context)
  const sources = {
    flags: Object.fromEntries(flags) as Record<string, readonly string[]>,
    sets: commandLine.set ?? [],
    environment: context.environment,
    file,
  }
  const inContainer = context.container !== undefined
  const { merged, kafka, isHttpPortOptional } = await gatherSettingsAndSizeHeap(sources, path, context)
  const { httpTokenFile, firstUserFile, ...options } = startOptionsFromSettings(merged, inContainer)
  const { nodeId, dataDir, chaosReportsDir } = options
  const cluster = options.cluster && { ...options.cluster, ...(kafka?.secret && { secret: kafka.secret }) }
  // A container has no other users, and a mounted file's mode does not show who can read it on the host. Only the images
  // set these variables, which show a container even if an init process runs before the node.
  const isInImage = [DEFAULT_DATA_DIR_ENV_VAR, DEFAULT_HTTP_ENV_VAR].some((name) => context.environment[name])
  const secrets = {
    ...context,
    configPath,
    ifWorldReadable: inContainer || isInImage ? 'accept' : 'refuse',
    absolute: (path: string) => absolutePath(path, context),
  } as const
  await checkKeyFiles(options.config, secrets)
  // Kafka's variables get no secret only if they leave the traffic between nodes open.
  const guardsPeers =
    kafka === undefined && authenticatesClients(options.listeners, new Map(Object.entries(options.config)))
  const read: NodeOptions = {
    ...options,
    ...(kafka && { initialUsers: kafka.scramUsers, initialTopics: kafka.topics }),
    listeners: options.listeners.map((listener) => {
      const plainUsers = kafka?.plainUsers.get(listener.name)
      return plainUsers === undefined ? listener : { ...listener, plainUsers }
    }),
    dataDir: absolutePath(dataDir, context),
    config: withAbsolutePaths(options.config, context),
    chaosReportsDir: chaosReportsDir === undefined ? undefined : absolutePath(chaosReportsDir, context),
    httpToken:
      httpTokenFile === undefined ? undefined : await readSecret(httpTokenFile, HTTP_TOKEN_SECRET_KIND, secrets),
    firstUser: firstUserFile === undefined ? undefined : await readInitialUserCredentials(firstUserFile, secrets),
    cluster:
      cluster === undefined ? undefined : await loadClusterOptionsWithSecret(nodeId, cluster, secrets, guardsPeers),
  }
  const ofImage = merged.has('log.dirs') ? undefined : context.environment[DEFAULT_DATA_DIR_ENV_VAR]
  const imageDataDir = ofImage ? absolutePath(ofImage, context) : undefined
  return { asked: read, imageDataDir, readsKafkaEnv: kafka !== undefined, isHttpPortOptional }
}

/** The heap is sized before anything is printed, and before the secrets are read, because they may come from a pipe. */
async function gatherSettingsAndSizeHeap(
  sources: Parameters<typeof gatherStartSettings>[0],
  configPath: string | undefined,
  context: StartCliContext,
): Promise<StartSettingsWithDefaults> {
  const notes: string[] = []
  try {
    const say = (text: string): void => void notes.push(text)
    const gathered = await gatherStartSettings(sources, {
      ...context,
      say,
      inContainer: context.container !== undefined,
    })
    const texts = [configPath ?? '', ...Array.from(gathered.merged.values(), ({ text }) => text)]
    // A new process would not inherit such a file.
    const readsDescriptor = texts.some((text) => /^\/(dev|proc\/self)\/fd\//.test(text))
    if (!readsDescriptor) context.ensureHeapLimit?.(Number(gathered.merged.get('chronik.memory.bytes')?.text ?? -1))
    return gathered
  } finally {
    for (const note of notes) context.say(note)
  }
}

function withAbsolutePaths(config: NodeOptions['config'], context: StartCliContext): NodeOptions['config'] {
  return Object.fromEntries(
    Object.entries(config).map(([name, text]) => {
      const isPath = text !== '' && isSecurityFilePathConfig(name)
      return [name, isPath ? absolutePath(text, context) : text]
    }),
  )
}

function both(source: Signals, other: Signals): Signals {
  return {
    on: (listener) => {
      const offs = [source.on(listener), other.on(listener)]
      return () => offs.forEach((off) => off())
    },
  }
}

function warnOfOpenListeners(options: NodeOptions, context: StartCliContext): void {
  const { http, httpApi, httpToken, listeners } = options
  const config = new Map(Object.entries(options.config))
  const open: Address[] = listeners.filter(
    (listener) => isUnauthenticatedListener(listener, config) && !isLoopback(listener.host),
  )
  // If a Kafka listener allows unauthenticated clients, the HTTP API allows them too.
  const isHttpOpen = httpApi === 'all' && httpToken === undefined && open.length > 0
  if (http !== undefined && isHttpOpen && !isLoopback(http.host)) open.push(http)
  if (open.length === 0) return
  context.say(
    `warning: ${open.map(hostPort).join(' and ')} can be reached from outside this machine, and clients are not authenticated: ` +
      'anyone who connects can read, write and delete everything',
  )
}

/** Converts a flag to commander's property name: `--data-dir` becomes `dataDir`. */
function camelCase(flag: string): string {
  return flag.slice(2).replaceAll(/-(\w)/g, (_, letter: string) => letter.toUpperCase())
}
