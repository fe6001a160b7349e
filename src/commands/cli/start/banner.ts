// The banner that a node prints once it serves clients.

import { REGISTRY_PATH } from '#node/admin/api-path.ts'
import { hostPort } from '#foundation/base/hosts.ts'
import type { SecurityProtocol } from '#foundation/security/security-protocol.ts'
import type { ClusterOptions } from '#node/server/members/cluster-options.ts'
import type { NodeListener } from '#node/server/metadata/registration.ts'
import type { Address } from '#foundation/base/parse-options.ts'
import { quickstarts } from './quickstart.ts'
import { VERSION } from '#foundation/base/version.ts'

/** The line with which a supervised node tells its supervisor to start an Iceberg writer. */
export const ICEBERG_WRITER_NEEDED = 'a topic has chronik.iceberg.mode, and needs an Iceberg writer'

/**
 * The line that Testcontainers and scripts wait for. It has what Kafka logs when it is ready, with ZooKeeper and with
 * KRaft.
 */
export const kafkaReadyLine = (nodeId: number): string =>
  `For tools that wait for Kafka's log: [KafkaServer id=${nodeId}] started (kafka.server.KafkaServer); ` +
  'Transitioning from RECOVERY to RUNNING; Kafka Server started'

export interface BannerInfo {
  readonly nodeId: number
  readonly listeners: readonly {
    readonly name: string
    readonly advertised: Address
    /** Defaults to PLAINTEXT. */
    readonly securityProtocol?: SecurityProtocol
  }[]
  readonly http: Address | undefined
  /** The schema registry's own port, if it has one. */
  readonly registryAddress?: Address | undefined
  /** All shards, if there is a supervisor. The other fields then describe shard 0. */
  readonly shards?: readonly Pick<BannerInfo, 'nodeId' | 'listeners'>[]
  readonly httpsOnly?: boolean
  readonly cluster: ClusterOptions | undefined
  readonly dataDir: string
  /** Whether the directory held data from an earlier run. */
  readonly kept: boolean
  /** Whether to print example client commands too. */
  readonly hints: boolean
}

export const bannerListeners = (listeners: readonly NodeListener[]): BannerInfo['listeners'] =>
  listeners.map(({ name, advertisedHost: host, advertisedPort: port, securityProtocol }) => ({
    name,
    advertised: { host, port },
    securityProtocol,
  }))

export function formatStartupBanner(facts: BannerInfo): string {
  const single = facts.listeners.length === 1
  const rows = [
    ...facts.listeners.map(({ name, advertised, securityProtocol = 'PLAINTEXT' }) => {
      const isPlain = securityProtocol === 'PLAINTEXT'
      const protocol = isPlain || securityProtocol === name ? '' : `, ${securityProtocol}`
      return ['Kafka', hostPort(advertised) + (single && isPlain ? '' : ` (${name}${protocol})`)]
    }),
    ...(facts.shards ?? []).map(({ nodeId, listeners }, index) => [
      `Shard ${index}`,
      `node ${nodeId}, ${listeners.map(({ advertised }) => hostPort(advertised)).join(', ')}`,
    ]),
    ...(facts.cluster === undefined ? [] : [['Raft', raftText(facts.cluster)]]),
    ...httpRows(facts),
    ['Data', `${facts.dataDir} (${facts.kept ? 'kept from an earlier start' : 'new'})`],
  ]
  const head = [
    `Chronik ${VERSION}, ${facts.shards ? 'machine' : 'node'} ${facts.nodeId}, is ready. Ctrl-C stops it; the data stays.`,
    ...rows.map(([label, value]) => `  ${(label ?? '').padEnd(9)}${value}`),
  ]
  if (!facts.hints) return head.join('\n')
  const plain = facts.listeners.find(({ securityProtocol: protocol = 'PLAINTEXT' }) => protocol === 'PLAINTEXT')
  const bootstrap = plain?.advertised
  if (bootstrap === undefined) {
    return [...head, '', 'Clients need TLS or SASL settings to connect; see docs/operations/security.md.'].join('\n')
  }
  return [...head, '', ...quickstartLines(hostPort(bootstrap))].join('\n')
}

function httpRows({ http, registryAddress, httpsOnly }: BannerInfo): string[][] {
  if (http === undefined) return []
  const urlOf = (address: Address): string => `${httpsOnly === true ? 'https' : 'http'}://${hostPort(address)}`
  const ownPort = registryAddress === undefined ? '' : ` or ${urlOf(registryAddress)}`
  return [
    ['Console', urlOf(http)],
    ['Registry', `${urlOf(http)}${REGISTRY_PATH}${ownPort} (schema.registry.url)`],
  ]
}

function raftText({ raft, peers }: ClusterOptions): string {
  if (peers === undefined || peers.length === 1) return hostPort(raft)
  const ids = peers.map(({ nodeId }) => nodeId).toSorted((a, b) => a - b)
  return `${hostPort(raft)} (founded by the nodes ${ids.join(', ')})`
}

/** Example client commands to paste. `bootstrap` is a comma-separated list of `host:port`. */
export function quickstartLines(bootstrap: string): string[] {
  const hints = quickstarts(bootstrap).flatMap(({ client, needs, text }) => [
    '',
    `# ${titles[client]} (needs: ${needs})`,
    text,
  ])
  return ['Lines to paste into another terminal:', ...hints, '']
}

const titles = { kcat: 'kcat', python: 'Python', node: 'Node', java: 'Java' } as const
