// How the commands reach a cluster: where it is (`--bootstrap`, CHRONIK_BOOTSTRAP, 127.0.0.1:9092), and what to tell
// a person when it can't be reached or refuses.

import type { Command } from 'commander'
import { positive, type Address, parseAddresses } from '../../base/given-values.ts'
import { hostPort } from '../../base/hosts.ts'
import { RequestError } from '../../client/client-error.ts'
import { Cluster } from '../../client/cluster.ts'
import { parsePointInTime } from '../../base/point-in-time.ts'
import { localOffsetMs } from '../../env/node/dates.ts'
import { BOOTSTRAP_ENVIRONMENT, COMMAND_CONFIG_ENVIRONMENT } from './access-variables.ts'
import { type CommandConfig, readCommandConfig } from './command-config.ts'
import type { DataWorld } from '../data-world.ts'
import { usage } from '../../base/failure.ts'
import { explained } from './cluster-errors.ts'
import { bootstrapServer } from '../kafka-spellings.ts'
import { suggested } from '../terminal/suggestion.ts'

const DEFAULT_BOOTSTRAP = '127.0.0.1:9092'

export interface AccessOptions {
  readonly bootstrap?: string
  /** Path of a file. */
  readonly commandConfig?: string
  /** Seconds, as text. */
  readonly timeout?: string
}

const TIMEOUT_DEFAULT_S = 30

/** Adds the options that every command here has. */
export function withAccess(command: Command): Command {
  return command
    .option(
      '-b, --bootstrap <host:port>',
      `bootstrap servers, comma-separated; also --bootstrap-server (default: $${BOOTSTRAP_ENVIRONMENT} or ${DEFAULT_BOOTSTRAP})`,
    )
    .addOption(bootstrapServer())
    .option(
      '--command-config <file>',
      `client properties for TLS and SASL, as for Kafka's tools (default: $${COMMAND_CONFIG_ENVIRONMENT})`,
    )
    .option('--profile <name>', 'use this named cluster (see chronik profile)')
    .option('--timeout <seconds>', `time to wait for the cluster (default: ${TIMEOUT_DEFAULT_S})`)
}

/** Runs `action` with a cluster that is known to answer; what goes wrong becomes a Failure that says what to do. */
export async function withCluster<T>(
  world: DataWorld,
  options: AccessOptions,
  action: (cluster: Cluster) => Promise<T>,
): Promise<T> {
  const config = await commandConfigOf(world, options)
  const bootstrap = givenBootstrap(world, options, config)
  const cluster = new Cluster(world.env, {
    ...config?.connection,
    bootstrap,
    clientId: 'chronik-cli',
    requestTimeoutMs: timeoutMsOf(options),
    connectTimeoutMs: Math.min(timeoutMsOf(options), 10_000),
  })
  let isConnected = false
  try {
    // Fails at once where nothing answers; from here on, a node that is away for a moment is waited for.
    await cluster.refresh([]).catch((error: unknown) => {
      // The node may have died with this request, and another bootstrap address may respond.
      if (error instanceof RequestError && error.fault === 'lost') return cluster.refresh([])
      throw error
    })
    isConnected = true
    return await action(cluster)
  } catch (error) {
    throw explained(error, {
      where: bootstrap.map(hostPort).join(', '),
      isConnected,
      usesTls: config?.connection.tls !== undefined,
      usesSasl: config?.connection.login !== undefined,
      suggest: (words) => suggested(world, options, words),
    })
  } finally {
    cluster.close()
  }
}

export function timeoutMsOf({ timeout }: AccessOptions): number {
  return positive(timeout ?? `${TIMEOUT_DEFAULT_S}`, '--timeout') * 1000
}

/** Undefined where there is none. */
export async function commandConfigOf(
  world: Pick<DataWorld, 'environment' | 'readFile'>,
  { commandConfig }: Pick<AccessOptions, 'commandConfig'>,
): Promise<CommandConfig | undefined> {
  const path = commandConfig ?? world.environment[COMMAND_CONFIG_ENVIRONMENT] ?? ''
  if (path === '') return undefined
  return readCommandConfig(path, world.readFile)
}

export function givenBootstrap(
  world: DataWorld,
  { bootstrap }: AccessOptions,
  config: CommandConfig | undefined,
): Address[] {
  const fromEnvironment = world.environment[BOOTSTRAP_ENVIRONMENT]
  const elsewhere = fromEnvironment === undefined ? 'bootstrap.servers' : BOOTSTRAP_ENVIRONMENT
  const place = bootstrap === undefined ? elsewhere : '--bootstrap'
  const text = bootstrap ?? fromEnvironment ?? config?.bootstrap ?? DEFAULT_BOOTSTRAP
  return parseAddresses(text, place)
}

/**
 * Milliseconds since 1970 of a time as people write it, or a usage failure that names the place. Who calls says how it was understood.
 */
export function timeMs(text: string, place: string, { env }: Pick<DataWorld, 'env'>): number {
  const found = parsePointInTime(text, { nowMs: env.clock.nowMs(), offsetMs: localOffsetMs })
  if (!found.ok) throw usage(`${place}: ${found.message}`)
  // Below 0, times mean something else to Kafka.
  return Math.max(0, found.timeMs)
}

/** Collects an option that may be given several times. */
export function collect(value: string, before: readonly string[] = []): string[] {
  return [...before, value]
}

/** `name=value`, or a usage failure that names the place. */
export function assignment(text: string, place: string): [string, string] {
  const at = text.indexOf('=')
  if (at <= 0) throw usage(`${place}: ${text} is not of the form name=value`)
  return [text.slice(0, at), text.slice(at + 1)]
}
