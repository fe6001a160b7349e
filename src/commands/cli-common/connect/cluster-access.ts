// Connects commands to a cluster: finds its address (`--bootstrap`, CHRONIK_BOOTSTRAP, 127.0.0.1:9092), and explains
// connection and request errors to the user. A stored login is the OAuth token that `chronik login` has saved for a
// cluster's addresses.

import { type Command, Option } from 'commander'
import { parsePositiveNumber, type Address, parseAddresses } from '#foundation/base/parse-options.ts'
import { hostPort } from '#foundation/base/hosts.ts'
import { RequestError } from '#clients/client/client-error.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { parsePointInTime } from '#foundation/base/text/point-in-time.ts'
import { localOffsetMs } from '#foundation/env/node/dates.ts'
import { BOOTSTRAP_ENV_VAR, COMMAND_CONFIG_ENV_VAR } from './access-variables.ts'
import { type CommandConfig, EMPTY_COMMAND_CONFIG, readCommandConfig } from './command-config.ts'
import type { CliContext } from '../cli-context.ts'
import { usageError } from '#foundation/base/failure.ts'
import type { ConnectionOptions } from '#clients/client/connection-options.ts'
import { explainClientError } from './cluster-errors.ts'
import { bootstrapServerAlias, brokersAlias } from '../kafka-option-aliases.ts'
import { findClusterLogin, loggedInBootstrapServers, refusePlaintextToRemoteBroker } from '../login/cluster-login.ts'
import { loginTlsOf } from '../login/stored-logins.ts'
import { suggestedCommand } from '../terminal/suggestion.ts'

const DEFAULT_BOOTSTRAP = '127.0.0.1:9092'

export interface KafkaConnectionOptions {
  readonly bootstrap?: string
  /** The path of a client properties file. */
  readonly commandConfig?: string
  /** The timeout in seconds, unparsed. */
  readonly timeout?: string
  readonly rack?: string
}

const TIMEOUT_DEFAULT_S = 30

/** Adds the connection options that all Kafka client commands share. */
export function addKafkaConnectionOptions(command: Command): Command {
  return command
    .option(
      '-b, --bootstrap <host:port>',
      `bootstrap servers, comma-separated; also --bootstrap-server and --brokers (default: $${BOOTSTRAP_ENV_VAR} or ${DEFAULT_BOOTSTRAP})`,
    )
    .addOption(bootstrapServerAlias())
    .addOption(brokersAlias())
    .option(
      '--command-config <file>',
      `client properties for TLS and SASL, as for Kafka's tools (default: $${COMMAND_CONFIG_ENV_VAR})`,
    )
    .option('--profile <name>', 'use this named cluster (see chronik profile)')
    .option('--timeout <seconds>', `time to wait for the cluster (default: ${TIMEOUT_DEFAULT_S})`)
}

/** For the commands that read whole topics. */
export const createRackOption = (flag = '--rack', whose = 'this rack'): Option =>
  new Option(`${flag} <name>`, `read records from the replicas in ${whose} where possible`).argParser((name) => {
    if (name.trim() === '') throw usageError(`${flag}: give the name of a rack, as in broker.rack`)
    return name.trim()
  })

type ClientCliContext = Pick<CliContext, 'environment' | 'env' | 'readFile'>

/** Connects to the cluster and runs `action`. Client errors become a `Failure` that says what to do. */
export function withCluster<T>(
  context: ClientCliContext,
  options: KafkaConnectionOptions,
  action: (cluster: Cluster) => Promise<T>,
): Promise<T> {
  return withUnconnectedCluster(context, options, async (cluster, onConnected) => {
    // Fail at once if no bootstrap server responds. Later requests retry while a node is briefly down.
    await retryOnceIfLost(() => cluster.refresh([]))
    onConnected()
    return action(cluster)
  })
}

/** Repeats a first request whose connection was lost, because another bootstrap server may still respond. */
export function retryOnceIfLost<T>(request: () => Promise<T>): Promise<T> {
  return request().catch((error: unknown) => {
    if (error instanceof RequestError && error.fault === 'lost') return request()
    throw error
  })
}

/**
 * Like `withCluster`, but leaves the first request to `action`. Errors before `onConnected` are blamed on the bootstrap
 * address.
 */
export async function withUnconnectedCluster<T>(
  context: ClientCliContext,
  options: KafkaConnectionOptions & Pick<ConnectionOptions, 'acceptsOlderCluster'>,
  action: (cluster: Cluster, onConnected: () => void) => Promise<T>,
): Promise<T> {
  const config = await commandConfigOf(context, options)
  if (config?.missingLogin !== undefined) throw config.missingLogin
  const bootstrap = resolveBootstrapServers(context, options, config)
  const cluster = new Cluster(context.env, {
    ...config?.connection,
    bootstrap,
    clientId: 'chronik-cli',
    rack: options.rack,
    acceptsOlderCluster: options.acceptsOlderCluster,
    requestTimeoutMs: timeoutMsOf(options),
    connectTimeoutMs: Math.min(timeoutMsOf(options), 10_000),
  })
  let isConnected = false
  try {
    return await action(cluster, () => (isConnected = true))
  } catch (error) {
    throw explainClientError(error, {
      where: bootstrap.map(hostPort).join(', '),
      isConnected,
      usesTls: config?.connection.tls !== undefined,
      usesSasl: config?.connection.login !== undefined,
      usesStoredLogin: config?.storedLogin?.target.cluster !== undefined,
      loggedInTo: isConnected || config?.connection.login !== undefined ? [] : await loggedInBootstrapServers(context),
      suggest: (words) => suggestedCommand(context, options, words),
      configs: 'config' in options && Array.isArray(options.config) ? options.config : undefined,
    })
  } finally {
    cluster.close()
  }
}

export function timeoutMsOf({ timeout }: KafkaConnectionOptions): number {
  return parsePositiveNumber(timeout ?? `${TIMEOUT_DEFAULT_S}`, '--timeout') * 1000
}

/**
 * The client properties file, completed with the stored login for the bootstrap servers. The file's own credentials
 * win.
 */
export async function commandConfigOf(
  context: Pick<CliContext, 'environment' | 'readFile'>,
  options: KafkaConnectionOptions,
): Promise<CommandConfig | undefined> {
  const config = await namedCommandConfig(context, options)
  if (config?.connection.login !== undefined) return config
  const storedLogin = await findClusterLogin(context, 'bootstrap', () =>
    resolveBootstrapServers(context, options, config),
  )
  if (storedLogin === undefined) return config
  // A login that was made with TLS never goes without it.
  const tls = storedLogin.target.usesTls
    ? { ...loginTlsOf(storedLogin.target), ...config?.connection.tls }
    : config?.connection.tls
  const isAllowed =
    tls !== undefined || storedLogin.target.allowsPlaintext === true || config?.protocol === 'SASL_PLAINTEXT'
  const guard = isAllowed ? {} : { checkBroker: refusePlaintextToRemoteBroker }
  return {
    ...(config ?? EMPTY_COMMAND_CONFIG),
    connection: {
      ...(tls && { tls }),
      login: { mechanism: 'OAUTHBEARER', token: storedLogin.token, extensions: [], ...guard },
    },
    protocol: tls === undefined ? 'SASL_PLAINTEXT' : 'SASL_SSL',
    storedLogin,
    missingLogin: undefined,
  }
}

/** Reads the client properties file. Returns undefined if neither the option nor the environment names one. */
export async function namedCommandConfig(
  context: Pick<CliContext, 'environment' | 'readFile'>,
  { commandConfig }: Pick<KafkaConnectionOptions, 'commandConfig'>,
): Promise<CommandConfig | undefined> {
  const path = commandConfig ?? context.environment[COMMAND_CONFIG_ENV_VAR] ?? ''
  if (path === '') return undefined
  return readCommandConfig(path, context.readFile, { mayLackLogin: true })
}

export function resolveBootstrapServers(
  context: Pick<CliContext, 'environment'>,
  { bootstrap }: KafkaConnectionOptions,
  config: CommandConfig | undefined,
): Address[] {
  const fromEnvironment = context.environment[BOOTSTRAP_ENV_VAR]
  const elsewhere = fromEnvironment === undefined ? 'bootstrap.servers' : BOOTSTRAP_ENV_VAR
  const place = bootstrap === undefined ? elsewhere : '--bootstrap'
  const text = bootstrap ?? fromEnvironment ?? config?.bootstrap ?? DEFAULT_BOOTSTRAP
  return parseAddresses(text, place)
}

/**
 * Parses a user-supplied time into Unix milliseconds, or throws a usage error that names the option `place`. The caller
 * should print how the time was interpreted.
 */
export function parseTimeOptionMs(text: string, place: string, { env }: Pick<CliContext, 'env'>): number {
  const found = parsePointInTime(text, { nowMs: env.clock.nowMs(), offsetMs: localOffsetMs })
  if (!found.ok) throw usageError(`${place}: ${found.message}`)
  // Clamp to 0, because negative timestamps have special meanings in Kafka.
  return Math.max(0, found.timeMs)
}

/** Collects an option that may be given several times. */
export function collectRepeatedOption(value: string, before: readonly string[] = []): string[] {
  return [...before, value]
}

/** Splits `name=value`, or throws a usage error that names the option `place`. */
export function parseNameValueOption(text: string, place: string): [string, string] {
  const at = text.indexOf('=')
  if (at <= 0) throw usageError(`${place}: ${text} is not of the form name=value`)
  return [text.slice(0, at), text.slice(at + 1)]
}
