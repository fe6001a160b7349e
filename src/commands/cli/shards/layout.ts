// Derives each shard's options, and checks their ports. The given options are those of shard 0. The founders are the
// nodes in `--peers`, which form the cluster.

import { usageError } from '#foundation/base/failure.ts'
import type { Address } from '#foundation/base/parse-options.ts'
import { hostPort, isWildcardAddress, parseListenHostPort } from '#foundation/base/hosts.ts'
import { isSameAddress } from '#log/peers/membership/member-list.ts'
import { type ClusterOptions, raftAddressOf } from '#node/server/members/cluster-options.ts'
import { RAFT_PORT } from '../options/cluster.ts'
import type { NodeOptions } from '../options/start.ts'
import { shardDirectory, type StoredShards } from './directories.ts'

/**
 * The options of a machine with shards. `cluster` is required, because the shards form a cluster even on a single
 * machine.
 */
export type ShardedMachineOptions = NodeOptions & { readonly cluster: ClusterOptions }

/** The distance from the Kafka port to the Raft port, as between the defaults 9092 and 9192. */
const RAFT_PORT_OFFSET = 100
const STANDALONE_HOST = '127.0.0.1'
const PORT_MAX = 65_535
const REGISTRY_ADDRESS = 'chronik.schema.registry.address'

/**
 * Returns the validated options for a machine with shards. On a standalone machine, the shards use Raft over loopback
 * and authenticate each other with `secret`. Throws Failure if the options are invalid.
 */
export function toShardedMachineOptions(
  flags: NodeOptions,
  { count, stored, secret }: { readonly count: number; readonly stored: StoredShards; readonly secret: string },
): ShardedMachineOptions {
  const { dataDir, listeners } = flags
  const kafkaPort = listeners[0]?.port ?? 0
  const raft = { host: STANDALONE_HOST, port: kafkaPort === 0 ? RAFT_PORT : kafkaPort + RAFT_PORT_OFFSET }
  const cluster: ClusterOptions = flags.cluster ?? { raft }
  const founders = cluster.peers?.length ?? 0
  const isSoleFounder = otherMachines({ ...flags, cluster }).length === 0
  if (isSoleFounder && stored.nodeIds.size > 0 && !stored.nodeIds.has(0)) {
    throw usageError(
      `${dataDir} holds further shards, but the data of shard 0 is missing, and it would found a new cluster. ` +
        'Restore the directory, or add --join with the Raft address of another machine',
    )
  }
  if (flags.cluster === undefined) checkStandalone(stored, dataDir)
  const isStandalone = flags.cluster === undefined || (founders === 1 && cluster.join === undefined)
  const options = {
    ...flags,
    http: httpAddressOf(flags, count),
    cluster: isStandalone ? { secret, ...cluster } : cluster,
  }
  checkPorts(options, count)
  return options
}

/** `--port-base` puts HTTP on the port after Kafka's. If a shard needs that port, HTTP follows the last shard. */
function httpAddressOf({ http, isHttpDerived, listeners }: NodeOptions, count: number): Address | undefined {
  if (http === undefined || isHttpDerived !== true) return http
  const kafka = listeners.find((listener) => overlap({ ...listener, count }, { ...http, count: 1 }))
  return kafka === undefined ? http : { ...http, port: kafka.port + count }
}

/** Returns the Raft addresses in `--join` and `--peers`, excluding this machine's own. */
function otherMachines({ nodeId, cluster }: ShardedMachineOptions): Address[] {
  const own = raftAddressOf(nodeId, cluster)
  return [...(cluster.join ?? []), ...(cluster.peers ?? [])].filter((address) => !isSameAddress(address, own))
}

function checkStandalone({ file, nodeIds }: StoredShards, dataDir: string): void {
  const local = new Set(nodeIds.values())
  // Look for a member on another machine. An unknown member on loopback is probably a local shard that joined but has
  // not stored its id yet.
  const remote = file?.list.members.find(
    ({ nodeId, host }) => !local.has(nodeId) && (host !== STANDALONE_HOST || file.peers.length > 1),
  )
  if (remote === undefined) return
  throw usageError(
    `${dataDir} belongs to a cluster with other machines, such as node ${remote.nodeId} at ${hostPort(remote)}; ` +
      'start it with its --peers, --join or --raft, and its --cluster-secret-file',
  )
}

/** Derives the options of a shard other than shard 0. Such a shard joins the cluster and has no HTTP port. */
export function shardOptions(
  first: ShardedMachineOptions,
  { index, nodeId, machine }: { readonly index: number; readonly nodeId: number | undefined; readonly machine: string },
): NodeOptions {
  const shifted = <T extends Address>(at: T): T => ({ ...at, port: at.port === 0 ? 0 : at.port + index })
  const { peers: _peers, ...cluster } = first.cluster
  const { [REGISTRY_ADDRESS]: _, ...config } = first.config
  const own = raftAddressOf(first.nodeId, first.cluster)
  const others = otherMachines(first)
  // When replacing a lost disk, join through other machines first, because shard 0 no longer knows which directories
  // were replaced before.
  const seeds = cluster.lostDirectory === undefined ? [own, ...others] : [...others, own]
  return {
    ...first,
    nodeId,
    machine,
    config,
    http: undefined,
    firstUser: undefined,
    initialTopics: [],
    dataDir: shardDirectory(first.dataDir, index),
    listeners: first.listeners.map((listener) => ({
      ...shifted(listener),
      ...(listener.advertisedPort === undefined ? {} : { advertisedPort: listener.advertisedPort + index }),
    })),
    cluster: { ...cluster, raft: shifted(cluster.raft), advertisedRaft: shardRaftAddress(first, index), join: seeds },
  }
}

export function shardRaftAddress({ nodeId, cluster }: ShardedMachineOptions, index: number): Address {
  const { host, port } = raftAddressOf(nodeId, cluster)
  return { host, port: port === 0 ? 0 : port + index }
}

interface PortRange extends Address {
  readonly what: string
  readonly count: number
}

function checkPorts(options: ShardedMachineOptions, count: number): void {
  const { listeners, http, cluster } = options
  const registry = parseListenHostPort(options.config[REGISTRY_ADDRESS] ?? '')
  const raft = raftAddressOf(options.nodeId, cluster)
  checkRanges(count, [
    ...listeners.map(({ name, host, port }) => ({ what: `listener ${name} (--kafka)`, host, port, count })),
    { what: 'Raft (--raft)', ...cluster.raft, count },
    ...(http ? [{ what: 'HTTP (--http)', ...http, count: 1 }] : []),
    ...(registry ? [{ what: REGISTRY_ADDRESS, ...registry, count: 1 }] : []),
  ])
  checkRanges(count, [
    ...listeners.map(({ name, host, port, advertisedHost = host, advertisedPort = port }) => ({
      what: `listener ${name} (--advertised-kafka)`,
      host: advertisedHost,
      port: advertisedPort,
      count,
    })),
    { what: "this machine's Raft address", ...raft, count },
    ...(cluster.peers ?? [])
      .filter((peer) => !isSameAddress(peer, raft))
      .map(({ nodeId, host, port }) => ({ what: `node ${nodeId} (--peers)`, host, port, count: 1 })),
  ])
}

function checkRanges(shards: number, all: readonly PortRange[]): void {
  const ranges = all.filter(({ port }) => port !== 0)
  for (const [i, range] of ranges.entries()) {
    const takes = `with ${shards} shards, ${range.what} takes ${rangeText(range, range.count)}`
    if (range.port + range.count - 1 > PORT_MAX)
      throw usageError(`${takes}, but the highest port is ${PORT_MAX}; give a lower one`)
    const other = ranges.slice(i + 1).find((candidate) => overlap(range, candidate))
    if (other === undefined) continue
    throw usageError(
      `${takes}, which overlaps ${other.what} at ${rangeText(other, other.count)}; give ports that are at least ${shards} apart`,
    )
  }
}

function overlap(a: Omit<PortRange, 'what'>, b: Omit<PortRange, 'what'>): boolean {
  const shareHost =
    isWildcardAddress(a.host) || isWildcardAddress(b.host) || a.host.toLowerCase() === b.host.toLowerCase()
  return shareHost && a.port < b.port + b.count && b.port < a.port + a.count
}

const rangeText = (first: Address, count: number): string =>
  count === 1 ? hostPort(first) : `${hostPort(first)}-${first.port + count - 1}`
