// Where the nodes of a development cluster listen and keep their data, and how each is started. The supervisor is the
// `chronik dev` process, which runs them. `sets` are the `key=value` settings that each node gets with `--set`.

import { hostPort } from '#foundation/base/hosts.ts'
import { type ClusterPeer, peersText } from '#node/server/members/cluster-options.ts'
import { usageError } from '#foundation/base/failure.ts'
import type { Address } from '#foundation/base/parse-options.ts'
import { envVarNameOfSetting, KAFKA_ENV_SWITCH, settings } from '../options/options.ts'

export interface LayoutOptions {
  readonly nodes: number
  /** The absolute path of the cluster's directory. */
  readonly directory: string
  /** The ports of node 1. Node N uses each port plus N - 1. */
  readonly kafkaPort: number
  readonly raftPort: number
  readonly httpPort: number
}

export interface NodeLayout {
  readonly nodeId: number
  readonly dataDir: string
  readonly logPath: string
  readonly kafka: Address
  readonly raft: Address
  readonly http: Address
}

export const SUPPORTED_DEV_NODE_COUNTS: readonly number[] = [1, 3, 5, 7]
const HOST = '127.0.0.1'

/** Throws a usage error (exit code 2) for an unsupported node count, or for ports that overlap or are out of range. */
export function devClusterLayout(options: LayoutOptions): NodeLayout[] {
  const { nodes, directory, kafkaPort, raftPort, httpPort } = options
  if (!SUPPORTED_DEV_NODE_COUNTS.includes(nodes)) {
    throw usageError(
      `--nodes: ${nodes} is not supported; give 1, 3, 5 or 7 (an even number of nodes adds no fault tolerance)`,
    )
  }
  const bases = { '--kafka-port': kafkaPort, '--raft-port': raftPort, '--http-port': httpPort }
  for (const [flag, base] of Object.entries(bases)) {
    const last = base + nodes - 1
    if (base < 1 || last > 65_535) throw usageError(`${flag}: ports ${base} to ${last} are out of range`)
    for (const [other, otherBase] of Object.entries(bases)) {
      if (other === flag || Math.abs(base - otherBase) >= nodes) continue
      throw usageError(`${flag} and ${other}: the ports of ${nodes} nodes overlap; choose other ports`)
    }
  }
  return Array.from({ length: nodes }, (_, i) => ({
    nodeId: i + 1,
    dataDir: `${directory}/node-${i + 1}`,
    logPath: `${directory}/node-${i + 1}.log`,
    kafka: { host: HOST, port: kafkaPort + i },
    raft: { host: HOST, port: raftPort + i },
    http: { host: HOST, port: httpPort + i },
  }))
}

/** The `chronik` arguments that start one node. `config` is the path of a secured node's config file. */
export function startArguments(
  node: NodeLayout,
  all: readonly NodeLayout[],
  sets: readonly string[],
  config?: string,
): string[] {
  const peers: ClusterPeer[] = all.map(({ nodeId, raft }) => ({ nodeId, ...raft }))
  return [
    'start',
    '--stop-with-stdin',
    '--node-id',
    String(node.nodeId),
    '--data-dir',
    node.dataDir,
    ...(config === undefined
      ? ['--kafka', hostPort(node.kafka)]
      : ['--config', config, '--kafka', `SASL_SSL://${hostPort(node.kafka)}`]),
    '--raft',
    hostPort(node.raft),
    '--http',
    hostPort(node.http),
    '--peers',
    peersText(peers),
    ...sets.flatMap((set) => ['--set', set]),
  ]
}

const REPORTS = 'chaos.reports.dir'

/**
 * Adds `chaos.reports.dir` to every node's settings, unless the user has set it. The default is `chaos-reports` next to
 * the cluster's directory, so that the console shows `chronik chaos` reports.
 */
export function withChaosReportsDir(
  sets: readonly string[],
  directory: string,
  environment: Readonly<Record<string, string | undefined>>,
): readonly string[] {
  if (isSetByUser(REPORTS, sets, environment)) return sets
  const beside = directory.slice(0, directory.lastIndexOf('/'))
  return [`${REPORTS}=${beside}/chaos-reports`, ...sets]
}

const SQL = 'chronik.sql.enable'

/** Enables SQL over HTTP on every node, unless the user has decided. */
export function withSqlEnabled(
  sets: readonly string[],
  environment: Readonly<Record<string, string | undefined>>,
): readonly string[] {
  return isSetByUser(SQL, sets, environment) ? sets : [`${SQL}=true`, ...sets]
}

function isSetByUser(
  key: string,
  sets: readonly string[],
  environment: Readonly<Record<string, string | undefined>>,
): boolean {
  return sets.some((set) => set.startsWith(`${key}=`)) || environment[envVarNameOfSetting(key)] !== undefined
}

/** Settings that the supervisor decides for each node. */
const decided = [
  'node.id',
  'log.dirs',
  'listeners',
  'advertised.listeners',
  'http',
  'raft',
  'peers',
  'cluster.secret.file',
  'shards',
  'lost.directory',
  'port.base',
  'broker.rack',
]

/**
 * Returns the environment for node processes: the supervisor's environment without the variables that would conflict
 * with a node's arguments.
 */
export function nodeEnvironment(
  ours: Readonly<Record<string, string | undefined>>,
): Record<string, string | undefined> {
  const left = new Set(settings.filter(({ key }) => decided.includes(key)).map(({ environment }) => environment))
  return {
    ...Object.fromEntries(Object.entries(ours).filter(([name]) => !left.has(name))),
    [KAFKA_ENV_SWITCH]: 'false',
  }
}

export function devBootstrapServers(nodes: readonly NodeLayout[]): string {
  return nodes.map(({ kafka }) => hostPort(kafka)).join(',')
}
