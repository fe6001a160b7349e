// Decides where a command sends its HTTP requests: to the addresses that the user named, to those that the bootstrap
// servers report, or to the default ones. Each route is a list of such addresses, with an `entry` that has the TLS
// settings and credentials. A stored login is the OAuth token that `chronik login` has saved.

import { isLoopback } from '#foundation/base/hosts.ts'
import { type Address, parsePositiveNumber } from '#foundation/base/parse-options.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { findClusterLogin } from '../login/cluster-login.ts'
import type { ClusterLogin } from '../login/stored-logins.ts'
import { BOOTSTRAP_ENV_VAR, CLUSTER_HTTP_ENV_VAR, TOKEN_FILE_ENV_VAR } from './access-variables.ts'
import type { AdminCliContext, AdminConnectionOptions } from './admin-client.ts'
import { parseHttpAddresses, resolveHttpCredentials } from './admin-credentials.ts'
import { commandConfigOf, resolveBootstrapServers } from './cluster-access.ts'
import { type CommandConfig, HTTP_ADDRESSES_PROPERTY } from './command-config.ts'
import { HttpDiscovery } from './http-discovery.ts'
import { DEFAULT_HTTP_ADDRESSES, type HttpTarget } from './http-route.ts'

export const TIMEOUT_DEFAULT_S = 10
/** Requests are retried for this multiple of `--timeout`, which is longer than an election or a node restart takes. */
export const TIMEOUTS_TO_RETRY = 3
/** Shorter than other timeouts, because a firewall may drop the probes of a command that then goes on without HTTP. */
const PROBE_TIMEOUT_MS = 3000
/** The Kafka ports of the development cluster that has the default HTTP addresses. */
const DEFAULT_KAFKA_PORTS = [9092, 9093, 9094]

const isDefaultDevelopmentCluster = (bootstrap: readonly Address[]): boolean =>
  bootstrap.every(({ host, port }) => isLoopback(host) && DEFAULT_KAFKA_PORTS.includes(port))

export interface HttpTargetOptions {
  /** The command's open client, if it has one. */
  readonly cluster?: Cluster | undefined
  readonly probeTimeoutMs?: number | undefined
}

/** The HTTP addresses that the options, the environment or the --command-config file name, unparsed. */
export const namedHttpAddresses = (
  { environment }: Pick<AdminCliContext, 'environment'>,
  access: AdminConnectionOptions,
  config: CommandConfig | undefined,
): string | undefined => access.http ?? environment[CLUSTER_HTTP_ENV_VAR] ?? config?.http

/** Checks the options and reads the credentials. Sends nothing. */
export async function resolveHttpTarget(
  context: AdminCliContext,
  access: AdminConnectionOptions,
  { cluster, probeTimeoutMs }: HttpTargetOptions = {},
): Promise<HttpTarget> {
  const { environment } = context
  const timeout = access.timeout ?? `${TIMEOUT_DEFAULT_S}`
  const timeoutMs = parsePositiveNumber(timeout, '--timeout') * 1000
  const config = await commandConfigOf(context, access)
  const text = namedHttpAddresses(context, access, config)
  const elsewhere = environment[CLUSTER_HTTP_ENV_VAR] === undefined ? HTTP_ADDRESSES_PROPERTY : CLUSTER_HTTP_ENV_VAR
  const named =
    text === undefined ? undefined : parseHttpAddresses(text, access.http === undefined ? elsewhere : '--http')
  // In a command that uses only HTTP, --bootstrap overrides an HTTP address from the environment or the properties
  // file, which may belong to another cluster.
  const prefersBootstrap = access.prefersBootstrap === true && access.http === undefined
  const hasBootstrap = (access.bootstrap ?? environment[BOOTSTRAP_ENV_VAR] ?? config?.bootstrap) !== undefined
  if (!prefersBootstrap && (named !== undefined || !hasBootstrap)) {
    const storedLogin =
      named === undefined ? config?.storedLogin : await storedLoginFor(context, access, config, named.addresses)
    const scheme = named && (named.scheme ?? storedLogin?.target.httpScheme)
    const entry = await resolveHttpCredentials(context, access, { scheme, config, storedLogin })
    const route = { addresses: named?.addresses ?? DEFAULT_HTTP_ADDRESSES, entry }
    return { timeoutMs, locate: () => Promise.resolve(route) }
  }
  const bootstrap = resolveBootstrapServers(context, access, config)
  // A token in the environment belongs to the environment's cluster or to this machine's node, and --bootstrap may name
  // any other.
  const isElsewhere =
    ![undefined, environment[BOOTSTRAP_ENV_VAR]].includes(access.bootstrap) &&
    !bootstrap.every(({ host }) => isLoopback(host))
  const trusted = isElsewhere
    ? { ...context, environment: { ...environment, [TOKEN_FILE_ENV_VAR]: undefined } }
    : context
  const entry = await resolveHttpCredentials(trusted, access, {
    scheme: undefined,
    config,
    storedLogin: config?.storedLogin,
  })
  const usesDefaults = !prefersBootstrap && isDefaultDevelopmentCluster(bootstrap)
  const discovery = new HttpDiscovery(context, {
    access: { ...access, timeout },
    config,
    entry,
    bootstrap,
    configured: named?.addresses ?? [],
    fallback: usesDefaults ? { addresses: DEFAULT_HTTP_ADDRESSES, entry } : undefined,
    probeTimeoutMs: probeTimeoutMs ?? (access.timeout === undefined ? PROBE_TIMEOUT_MS : timeoutMs),
    cluster,
  })
  return { timeoutMs, locate: () => discovery.locate() }
}

/**
 * The login for these HTTP addresses, or else that for the command's bootstrap servers, if the addresses are on the
 * same hosts.
 */
async function storedLoginFor(
  context: AdminCliContext,
  access: AdminConnectionOptions,
  config: CommandConfig | undefined,
  addresses: readonly Address[],
): Promise<ClusterLogin | undefined> {
  if (config?.connection.login !== undefined && config.storedLogin === undefined) return undefined
  const own = await findClusterLogin(context, 'http', () => addresses)
  if (own !== undefined || config?.storedLogin === undefined) return own
  const hosts = resolveBootstrapServers(context, access, config).map(({ host }) => host)
  return addresses.every(({ host }) => hosts.includes(host)) ? config.storedLogin : undefined
}
