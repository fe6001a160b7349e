// The configuration of a node with TLS, SASL authentication and ACLs.

import { hostPort, isLoopback } from '#foundation/base/hosts.ts'
import type { Address } from '#foundation/base/parse-options.ts'
import { principalText, HTTP_TOKEN_PRINCIPAL } from '#foundation/security/identity/principal.ts'
import { type ClusterPeer, peersText } from '#node/server/members/cluster-options.ts'
import type { NamedFile } from './client-files.ts'
import { NODE_PEM_FILE_NAMES } from './secure-directory.ts'

export interface SecureNodeConfig {
  /** If absent, the cluster assigns the id. */
  readonly nodeId?: number
  /** The address at which Kafka clients reach the node. */
  readonly kafka: Address
  readonly http: Address
  /** The founding nodes, if this node is one of them. A single founder runs standalone. */
  readonly peers?: readonly ClusterPeer[]
  /**
   * If the node joins a running cluster: its own Raft address, those of the members, and their `min.insync.replicas`.
   */
  readonly joins?: {
    readonly raft: Address
    readonly members: readonly Address[]
    readonly minInSync: string | undefined
  }
  /** The directory in which the node's files are installed when it runs. */
  readonly directory: string
  readonly dataDir: string
}

export interface SharedSecrets {
  readonly secret: string
  readonly adminPassword: string
  /**
   * The HTTP API's bearer token. It gives the administrator access when user credentials are unavailable, as after
   * losing a majority of nodes.
   */
  readonly httpToken: string
}

export const ADMIN_USER = 'admin'
export const CONFIG_FILE = 'chronik.toml'
export const INITIAL_USER_FILE_NAME = 'first-user'
export const SECRET_FILE = 'secret'
export const TOKEN_FILE = 'http-token'

export function nodeFiles(node: SecureNodeConfig, shared: SharedSecrets): readonly NamedFile[] {
  return [
    { name: CONFIG_FILE, text: configText(node) },
    { name: INITIAL_USER_FILE_NAME, text: `${ADMIN_USER}:${shared.adminPassword}\n` },
    { name: TOKEN_FILE, text: `${shared.httpToken}\n` },
    ...(node.peers?.length !== 1 ? [{ name: SECRET_FILE, text: `${shared.secret}\n` }] : []),
  ]
}

/** A node with a host name binds 0.0.0.0, because a machine may resolve its own name to a loopback address. */
const isHostName = (host: string): boolean => !isLoopback(host) && !/^[\d.]+$|:/.test(host)
const bound = ({ port }: Address): Address => ({ host: '0.0.0.0', port })

const secretLines = (directory: string): string[] => [
  `cluster.secret.file = ${JSON.stringify(`${directory}/${SECRET_FILE}`)}`,
  'chronik.cluster.encryption = "required"',
]

/** The config lines for Raft and the cluster secret, for a node that is not listed in `peers`. */
export function raftConfigLines(raft: Address, directory: string): string[] {
  const listens = isHostName(raft.host)
    ? [`raft = "${hostPort(bound(raft))}"`, `advertised.raft = "${hostPort(raft)}"`]
    : [`raft = "${hostPort(raft)}"`]
  return [...listens, ...secretLines(directory)]
}

function configText(node: SecureNodeConfig): string {
  const { nodeId, kafka, http, peers = [], joins, directory, dataDir } = node
  const file = (name: string): string => JSON.stringify(`${directory}/${name}`)
  const listener = (address: Address): string => JSON.stringify([`SASL_SSL://${hostPort(address)}`])
  const isName = isHostName(kafka.host)
  const own = peers.find((peer) => peer.nodeId === nodeId)
  return [
    ...(nodeId === undefined ? [] : [`node.id = ${nodeId}`]),
    `log.dirs = ${JSON.stringify(dataDir)}`,
    ...(isName
      ? [
          `listeners = ${listener(bound(kafka))}`,
          `advertised.listeners = ${listener(kafka)}`,
          `http = "${hostPort(bound(http))}"`,
        ]
      : [`listeners = ${listener(kafka)}`, `http = "${hostPort(http)}"`]),
    ...(own === undefined || peers.length === 1
      ? []
      : [
          `peers = ${JSON.stringify(peersText(peers).split(','))}`,
          ...(isName ? [`raft = "${hostPort(bound(own))}"`] : []),
          ...secretLines(directory),
          'min.insync.replicas = 2',
        ]),
    ...(joins === undefined
      ? []
      : [
          `join = ${JSON.stringify(joins.members.map(hostPort))}`,
          ...raftConfigLines(joins.raft, directory),
          ...(joins.minInSync === undefined ? [] : [`min.insync.replicas = ${joins.minInSync}`]),
        ]),
    '',
    '# TLS, authentication and ACLs. The first user is created once, in a cluster that never had a user.',
    `ssl.keystore.location = ${file(NODE_PEM_FILE_NAMES.certificate)}`,
    `first.user.file = ${file(INITIAL_USER_FILE_NAME)}`,
    'authorizer.class.name = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"',
    `super.users = "User:${ADMIN_USER};${principalText(HTTP_TOKEN_PRINCIPAL)}"`,
    `http.token.file = ${file(TOKEN_FILE)}`,
    'http.api = "all"',
    ...(isLoopback(http.host) ? [] : ['http.encryption = "required"']),
    '',
  ].join('\n')
}
