// The options of a node. The CLI and embedding programs use the same options and the same validation.

import type { FeatureLevelRange } from '#foundation/base/format-level.ts'
import type { RawConfigValues } from '#foundation/base/config/resolve.ts'
import { hostPort } from '#foundation/base/hosts.ts'
import { validateBrokerConfigs } from '#foundation/base/config/validate.ts'
import type { Readiness } from '#node/admin/cluster-admin.ts'
import { staticAclReachProblem } from '#kafka/controller/acl-reach.ts'
import type { Env } from '#foundation/env/env.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import type { GroupObserver } from '#log/replication/observer.ts'
import type { Authorizer } from '#foundation/security/acls/authorizer.ts'
import type { PlainLogin } from '#foundation/security/sasl/plain.ts'
import type { ScramMechanism } from '#foundation/security/sasl/scram-credential.ts'
import type { SecurityProtocol } from '#foundation/security/security-protocol.ts'
import type { StoreOptions } from '#log/storage/options.ts'
import type { TieringOverrides } from '#kafka/tiering/tier-intervals.ts'
import { type ClusterOptions, clusterOptionsProblem } from './members/cluster-options.ts'
import { securityConfigProblems } from './security/security-problems.ts'
import type { ShardContext } from './host/shard.ts'

export interface ListenerOptions {
  /**
   * The listener name, as in Kafka's `listeners`. Clients get the addresses of the listeners with the same name on all
   * nodes.
   */
  readonly name: string
  /** Defaults to PLAINTEXT. Required if `name` is the name of another security protocol. */
  readonly securityProtocol?: SecurityProtocol
  readonly host: string
  /** 0 picks a free port. */
  readonly port: number
  /**
   * Also listens on ::1 beside 127.0.0.1, or on :: beside 0.0.0.0, if possible. The default is true for 127.0.0.1 and
   * `localhost`.
   */
  readonly dualStack?: boolean
  /** The address that is advertised to clients. Defaults to the bound address. */
  readonly advertisedHost?: string
  readonly advertisedPort?: number
  /**
   * If given, SASL/PLAIN on this listener accepts exactly these users, like the `user_…` options of Kafka's
   * PlainLoginModule.
   */
  readonly plainUsers?: readonly PlainLogin[]
}

export interface InitialUser {
  readonly name: string
  readonly password: string
  /** Defaults to all SCRAM mechanisms. */
  readonly mechanism?: ScramMechanism
}

export interface InitialTopic {
  readonly name: string
  /** -1 means `num.partitions`. */
  readonly partitions: number
  /** -1 means `default.replication.factor`. */
  readonly replicationFactor: number
  readonly configs: Readonly<Record<string, string>>
}

export interface ChronikOptions {
  /** Kafka's `node.id`. Defaults to the id stored in the data directory, the id assigned on joining a cluster, or 1. */
  readonly nodeId?: number
  /** Created if missing. Defaults to a temporary directory that is deleted when the node stops. */
  readonly dataDir?: string
  /** Defaults to one listener named PLAINTEXT on a free port of 127.0.0.1 and ::1. */
  readonly listeners?: readonly ListenerOptions[]
  /** How to found or join a cluster. If absent, the node is standalone. */
  readonly cluster?: ClusterOptions
  /** Kafka's `broker.rack`: nodes of one rack fail together, so replicas are spread over racks. */
  readonly rack?: string
  /**
   * Nodes with the same value share a machine, and never hold replicas of the same partition. Defaults to the node id.
   */
  readonly machine?: string
  /** Internal: set by the supervisor of `chronik start --shards`. */
  readonly shard?: ShardContext
  /** The address that serves `/livez`, `/readyz`, `/metrics` and `/api/v1`. If absent, HTTP is off. */
  readonly http?: { readonly host: string; readonly port: number; readonly dualStack?: boolean }
  /** Who may use `/api/v1`: local callers (the default), or anyone who can reach the port. */
  readonly httpApi?: 'loopback' | 'all'
  /**
   * The token that callers of `/api/v1` must send as `Authorization: Bearer …`, unless they authenticate otherwise.
   * None by default.
   */
  readonly httpToken?: string
  /**
   * `offered` (the default) serves HTTPS in addition to HTTP if the node has a certificate, and callers on other
   * machines must then authenticate over HTTPS. `required` serves only HTTPS.
   */
  readonly httpEncryption?: 'offered' | 'required'
  /**
   * Who may read `/metrics`: anyone who can reach the port (`all`), or only callers with Describe on the cluster
   * (`rights`). `auto`, the default, is `rights` on a node with ACLs or any authentication.
   */
  readonly httpMetrics?: 'auto' | 'all' | 'rights'
  /**
   * The initial user, which is created only if the cluster has never had a user. It lets someone connect when every
   * listener requires authentication.
   */
  readonly firstUser?: { readonly name: string; readonly password: string }
  /**
   * Further users that are created together with `firstUser`, and likewise only in a cluster that has never had a user.
   */
  readonly initialUsers?: readonly InitialUser[]
  /** Topics that the node creates before it serves, unless they exist. */
  readonly initialTopics?: readonly InitialTopic[]
  /** The absolute path of a directory of `chronik chaos` reports, which `/api/v1/chaos` serves. None by default. */
  readonly chaosReportsDir?: string
  /** Broker configs by Kafka's names: `{ 'num.partitions': 4 }`. */
  readonly config?: Readonly<Record<string, string | number | boolean>>
  /** Called as startup begins, with a function that returns the node's current readiness, as `/readyz` does. */
  readonly onReadiness?: (readiness: () => Readiness) => void
  /** The environment to run in. Defaults to the real one. */
  readonly env?: Env
  /** Internal storage limits that have no broker config. Tests lower them in order to reach them. */
  readonly storage?: Partial<Omit<StoreOptions, 'directory'>>
  /** Tiered storage limits that have no config. */
  readonly tiering?: TieringOverrides
  /** Overrides the feature levels that the node supports, for tests of mixed-version clusters. */
  readonly levels?: FeatureLevelRange
  /** Replaces the authorizer that the configs specify. For tests. */
  readonly authorizer?: Authorizer
  /** Observes the node's internals. For tests. */
  readonly observer?: NodeObserver
}

/** An observer must not modify anything, and must not throw. */
export interface NodeObserver extends GroupObserver {
  /** Called once, with the metadata that the node follows from then on. */
  follows?(metadata: Pick<MetadataView, 'image' | 'onChange'>): void
}

/** The options can't be used; the message says why and what to do. */
export class OptionsError extends Error {
  override readonly name = 'OptionsError'
}

/** Configs that must be given through their dedicated option. */
const HELD_BY_OPTIONS: Readonly<Record<string, keyof ChronikOptions>> = {
  'node.id': 'nodeId',
  'log.dirs': 'dataDir',
  listeners: 'listeners',
  'advertised.listeners': 'listeners',
  'listener.security.protocol.map': 'listeners',
  'broker.rack': 'rack',
}

export const DEFAULT_LISTENERS: readonly ListenerOptions[] = [{ name: 'PLAINTEXT', host: '127.0.0.1', port: 0 }]

type BindAddress = Pick<ListenerOptions, 'host' | 'port' | 'dualStack'>

/** Two listeners may share a port if one has an IPv4 and the other an IPv6 address (KIP-797). Each then keeps to its own. */
export function bindAddressOf({ host, port, dualStack }: BindAddress, all: readonly BindAddress[]): BindAddress {
  if (port !== 0 && all.some((other) => other.port === port && other.host !== host))
    return { host, port, dualStack: false }
  return dualStack === undefined ? { host, port } : { host, port, dualStack }
}

/** Throws OptionsError for an unknown or invalid config, duplicate listeners or an invalid peer list. */
export function checkOptions({
  nodeId,
  listeners = DEFAULT_LISTENERS,
  http,
  httpToken,
  cluster,
  config = {},
}: ChronikOptions): RawConfigValues {
  if (nodeId !== undefined && (!Number.isInteger(nodeId) || nodeId < 0 || nodeId > 2 ** 31 - 1)) {
    throw new OptionsError(`nodeId ${nodeId}: give an integer from 0 to 2147483647`)
  }
  if (listeners.length === 0) throw new OptionsError('listeners: give at least one')
  if (httpToken !== undefined && !/^[\x21-\x7e]{1,1000}$/.test(httpToken)) {
    throw new OptionsError('httpToken: give visible ASCII characters without spaces')
  }
  const names = new Set(listeners.map(({ name }) => name))
  if (names.size < listeners.length) throw new OptionsError('listeners: two have the same name')
  const problem =
    sharedAddress({ listeners, http, cluster }) ??
    (cluster === undefined ? undefined : clusterOptionsProblem(nodeId, cluster))
  if (problem !== undefined) throw new OptionsError(problem)
  for (const [name, option] of Object.entries(HELD_BY_OPTIONS)) {
    if (Object.hasOwn(config, name)) throw new OptionsError(`config ${name}: give it as ${option}`)
  }
  const texts = new Map(Object.entries(config).map(([name, value]) => [name, String(value)]))
  const refused =
    validateBrokerConfigs(texts) ??
    staticAclReachProblem(texts) ??
    securityConfigProblems(listeners, texts)[0] ??
    clusterEncryptionProblem(cluster, texts)
  if (refused !== undefined) throw new OptionsError(refused)
  return texts
}

function clusterEncryptionProblem(cluster: ClusterOptions | undefined, texts: RawConfigValues): string | undefined {
  if (cluster === undefined || cluster.secret !== undefined) return undefined
  if (texts.get('chronik.cluster.encryption') !== 'required') return undefined
  return (
    'config chronik.cluster.encryption: TLS between nodes needs a cluster secret, ' +
    'and there is none; give all nodes the same secret (--cluster-secret-file)'
  )
}

/** Detects two of this node's ports with the same address, which would otherwise fail with just "address in use". */
function sharedAddress({
  listeners,
  http,
  cluster,
}: {
  readonly listeners: readonly ListenerOptions[]
  readonly http: ChronikOptions['http'] | undefined
  readonly cluster: ClusterOptions | undefined
}): string | undefined {
  const uses = [
    ...listeners.map(({ name, host, port }) => ({ what: `listener ${name}`, host, port })),
    ...(http === undefined ? [] : [{ what: 'HTTP', ...http }]),
    ...(cluster === undefined ? [] : [{ what: 'Raft', ...cluster.raft }]),
  ]
  const seen = new Map<string, string>()
  for (const { what, host, port } of uses) {
    const address = hostPort({ host: host.toLowerCase(), port })
    const other = seen.get(address)
    if (other !== undefined && port !== 0) return `${other} and ${what} can't both have ${address}`
    seen.set(address, what)
  }
  return undefined
}

/**
 * The static configs as DescribeConfigs reports them: `staticConfigs`, plus the configs derived from the node's
 * options.
 */
export function staticConfigTexts(
  staticConfigs: RawConfigValues,
  node: {
    readonly nodeId: number
    readonly dataDir: string
    readonly listeners: readonly ListenerOptions[]
    readonly rack?: string | undefined
  },
): RawConfigValues {
  const advertised = node.listeners.filter(({ advertisedHost }) => advertisedHost !== undefined)
  return new Map([
    ...staticConfigs,
    ['node.id', String(node.nodeId)],
    ['log.dirs', node.dataDir],
    ['listeners', node.listeners.map(({ name, host, port }) => addressText(name, host, port)).join()],
    [
      'advertised.listeners',
      advertised
        .map(({ name, host, port, advertisedHost, advertisedPort }) =>
          addressText(name, advertisedHost ?? host, advertisedPort ?? port),
        )
        .join(),
    ],
    [
      'listener.security.protocol.map',
      node.listeners.map(({ name, securityProtocol = 'PLAINTEXT' }) => `${name}:${securityProtocol}`).join(),
    ],
    ...(node.rack === undefined ? [] : ([['broker.rack', node.rack]] as const)),
  ])
}

function addressText(name: string, host: string, port: number): string {
  return `${name}://${hostPort({ host, port })}`
}
