// The options for creating or joining a cluster, and their validation. A cluster forms only when all its founders have
// empty data directories and the same `peers` list (law R6 in docs/laws.md).

import { asNodeId } from '#foundation/base/brand.ts'
import { hostPort, isLoopback, isWildcardAddress } from '#foundation/base/hosts.ts'
import { isSameAddress } from '#log/peers/membership/member-list.ts'
import type { PeerAddress } from '#log/peers/transport/transport.ts'
import type { PeerEncryptionMode } from '#log/peers/transport/encryption.ts'
import { protocolUsesTls, type SecurityProtocol } from '#foundation/security/security-protocol.ts'

export interface RaftAddress {
  readonly host: string
  readonly port: number
}

export interface ClusterPeer extends RaftAddress {
  readonly nodeId: number
}

export interface ClusterOptions {
  /** Where this node listens for its peers. */
  readonly raft: RaftAddress
  /** The address at which other nodes reach this node. Defaults to this node's entry in `peers`, or else to `raft`. */
  readonly advertisedRaft?: RaftAddress
  /**
   * The cluster's initial nodes, including this one, with their advertised Raft addresses. The list stays the same when
   * nodes join or leave later. Without `peers` and `join`, a node with an empty directory creates a one-node cluster
   * that others can join.
   */
  readonly peers?: readonly ClusterPeer[]
  /**
   * Raft addresses of members of a running cluster, which a node with an empty directory contacts to join. If `peers`
   * is set too, a node listed there (by id, or else by address) acts as a founder and any other node joins, so all
   * nodes can share the same options.
   */
  readonly join?: readonly RaftAddress[]
  /**
   * Shared by all nodes. A peer that cannot prove that it knows the secret is rejected. Required unless all addresses
   * are loopback.
   */
  readonly secret?: string
  /** Without a secret: only processes of this node's OS user may connect to its Raft port. */
  readonly admitsOnlyOwnUser?: boolean
  /**
   * The id of this node's permanently lost data directory, which authorizes replacing it with the current, empty one.
   * The error that rejects an empty directory shows this id. The option is ignored once the replacement is done. It may
   * list several comma-separated ids, and ids of other nodes are ignored.
   */
  readonly lostDirectory?: string
  /**
   * Internal: `chronik/testing` sets it to 0, because no older cluster can exist at the addresses that it has just
   * reserved (law R6).
   */
  readonly foundingDelayMs?: number
}

/** The maximum number of founders, all of which start as metadata voters. */
export const INITIAL_PEERS_MAX = 7
export const SECRET_LENGTH_MIN = 16

/**
 * Finds this node's entry in `peers`, by id if one is given and otherwise by address. Returns undefined if it is not a
 * founder.
 */
export function findSelfInInitialPeers(
  nodeId: number | undefined,
  { raft, advertisedRaft, peers = [], join }: Omit<ClusterOptions, 'secret' | 'lostDirectory'>,
): ClusterPeer | undefined {
  const address = advertisedRaft ?? (join === undefined ? undefined : raft)
  if (nodeId === undefined && address !== undefined) {
    return peers.find((peer) => isSameAddress(peer, address))
  }
  return peers.find((peer) => peer.nodeId === (nodeId ?? 1))
}

/** The Raft address at which other nodes reach this node. `nodeId` is the id from the options, if any. */
export function raftAddressOf(nodeId: number | undefined, cluster: ClusterOptions): RaftAddress {
  const { host, port } = cluster.advertisedRaft ?? findSelfInInitialPeers(nodeId, cluster) ?? cluster.raft
  return { host, port }
}

export const initialPeerAddresses = ({ peers = [] }: ClusterOptions): PeerAddress[] =>
  peers.map(({ nodeId, host, port }) => ({ nodeId: asNodeId(nodeId), host, port }))

/** Returns what is wrong with the cluster options and how to fix it, or undefined if they are valid. */
export function clusterOptionsProblem(nodeId: number | undefined, cluster: ClusterOptions): string | undefined {
  return (
    (cluster.peers && (listProblem(cluster.peers) ?? founderProblem(nodeId, cluster))) ??
    addressProblem(nodeId, cluster) ??
    joinProblem(nodeId, cluster) ??
    secretProblem(cluster)
  )
}

function listProblem(peers: readonly ClusterPeer[]): string | undefined {
  if (peers.length === 0 || peers.length > INITIAL_PEERS_MAX) {
    return (
      `peers: a cluster is founded by 1 to ${INITIAL_PEERS_MAX} nodes, ` +
      `and this list has ${peers.length}; add further nodes with --join`
    )
  }
  const addressOf = new Map<number, string>()
  const idAt = new Map<string, number>()
  for (const { nodeId, host, port } of peers) {
    const address = hostPort({ host: host.toLowerCase(), port })
    const before = addressOf.get(nodeId)
    const other = idAt.get(address)
    if (before !== undefined) {
      return `peers: node ${nodeId} is listed twice, at ${before} and ${address}; each node needs a unique id`
    }
    if (other !== undefined) {
      return `peers: nodes ${other} and ${nodeId} have the same address ${address}; each node needs its own`
    }
    if (!Number.isInteger(nodeId) || nodeId < 0 || nodeId > 2 ** 31 - 1) {
      return `peers: ${nodeId} is not a valid node id; give an integer from 0 to 2147483647`
    }
    if (isWildcardAddress(host)) {
      return `peers: other nodes cannot connect to ${address}; give the address at which they reach node ${nodeId}`
    }
    if (port < 1 || port > 65_535) {
      return `peers: node ${nodeId} has port ${port}; give a port from 1 to 65535`
    }
    addressOf.set(nodeId, address)
    idAt.set(address, nodeId)
  }
  const local = peers.find(({ host }) => isLoopback(host))
  const remote = peers.find(({ host }) => !isLoopback(host))
  if (local !== undefined && remote !== undefined) {
    return (
      `peers: node ${remote.nodeId} at ${hostPort(remote)} can't reach node ${local.nodeId} at ` +
      `${hostPort(local)}, which is a loopback address; give all nodes addresses that every node can reach`
    )
  }
  return undefined
}

function addressProblem(nodeId: number | undefined, cluster: ClusterOptions): string | undefined {
  const own = raftAddressOf(nodeId, cluster)
  if (isWildcardAddress(own.host)) {
    return `raft: other nodes cannot connect to ${hostPort(own)}; give the address at which they reach this node with --advertised-raft`
  }
  if (own.port === 0) return 'raft: other nodes must find this node after a restart; give a port from 1 to 65535'
  if (!isLoopback(cluster.raft.host) || isLoopback(own.host)) return undefined
  return `raft: this node advertises ${hostPort(own)}, but it listens on the loopback address ${hostPort(cluster.raft)}`
}

function joinProblem(nodeId: number | undefined, cluster: ClusterOptions): string | undefined {
  const { join } = cluster
  if (join === undefined || findSelfInInitialPeers(nodeId, cluster) !== undefined) return undefined
  const own = raftAddressOf(nodeId, cluster)
  const unusable = join.find(({ host, port }) => isWildcardAddress(host) || port === 0)
  if (unusable !== undefined) {
    return `join: ${hostPort(unusable)} is not the address of a node; give the Raft address of any member`
  }
  if (join.some((seed) => !isSameAddress(seed, own))) return undefined
  return `join: give the Raft address of another node than this one (${hostPort(own)})`
}

function founderProblem(configuredId: number | undefined, cluster: ClusterOptions): string | undefined {
  const { raft, advertisedRaft, peers = [], join } = cluster
  const own = findSelfInInitialPeers(configuredId, cluster)
  const nodeId = own?.nodeId ?? configuredId ?? 1
  if (own === undefined) {
    if (join !== undefined) return undefined
    const identity =
      configuredId === undefined && advertisedRaft ? `the address ${hostPort(advertisedRaft)}` : `id ${nodeId}`
    return (
      `peers: this node has ${identity}, which is not in the list ${peersText(peers)}; ` +
      `add it as ${nodeId}@host:port, give one of the listed ids, or join a running cluster with --join`
    )
  }
  if (advertisedRaft !== undefined) {
    if (isSameAddress(own, advertisedRaft)) return undefined
    return `peers: node ${nodeId} is listed at ${hostPort(own)}, but advertises ${hostPort(advertisedRaft)}; make them the same`
  }
  if (own.port !== raft.port) {
    return `peers: node ${nodeId} is listed at ${hostPort(own)}, but its Raft port is ${raft.port}; make them the same`
  }
  if (isLoopback(raft.host) && !isLoopback(own.host)) {
    return (
      `peers: node ${nodeId} is listed at ${hostPort(own)}, but it listens on the loopback ` +
      `address ${hostPort(raft)}; listen on ${hostPort(own)} or 0.0.0.0:${own.port}`
    )
  }
  return undefined
}

function secretProblem(cluster: ClusterOptions): string | undefined {
  const { raft, advertisedRaft = raft, peers = [], join = [], secret } = cluster
  const open = [raft, advertisedRaft, ...peers, ...join].find(({ host }) => !isLoopback(host))
  if (secret === undefined) {
    if (open === undefined) return undefined
    return (
      `peers: ${hostPort(open)} can be reached from other machines, so nodes must ` +
      'authenticate each other; give all of them the same secret (--cluster-secret-file)'
    )
  }
  if (secret.length >= SECRET_LENGTH_MIN) return undefined
  return (
    `the cluster secret has ${secret.length} characters and needs at least ${SECRET_LENGTH_MIN}; ` +
    'make one with: head -c 32 /dev/urandom | base64'
  )
}

const SECRET_BITS_MIN = 100

/**
 * Returns a warning if the secret could be guessed offline from a recorded handshake. The heuristic flags short,
 * repetitive and word-like secrets, and accepts 128 random bits in hex, in base64 or as a UUID.
 */
export function weakSecretWarning(secret: string): string | undefined {
  const unit = /^(.+?)\1+$/s.exec(secret.slice(0, 1000))?.[1] ?? secret
  const isWords = /^(?:[A-Z]?[a-z]{1,20}(?:[ ._-]|(?=[A-Z\d!])|$))+\d{0,4}!?$/.test(unit)
  const bitsPerCharacter = isWords ? 2 : /^[\da-f-]+$/i.test(unit) ? 4 : 6
  if (new Set(unit).size >= 8 && unit.length * bitsPerCharacter >= SECRET_BITS_MIN) return undefined
  return (
    'the cluster secret is weak: an attacker who records a handshake between nodes can guess it offline and join as a node; ' +
    'make a random one with: head -c 32 /dev/urandom | base64'
  )
}

/** With `auto`, nodes prefer TLS between each other if any client listener uses TLS. */
export function resolveInterNodeEncryption(
  configuredMode: PeerEncryptionMode | 'auto',
  listeners: readonly { readonly securityProtocol?: SecurityProtocol }[],
): PeerEncryptionMode {
  if (configuredMode !== 'auto') return configuredMode
  const encrypted = listeners.some(({ securityProtocol = 'PLAINTEXT' }) => protocolUsesTls(securityProtocol))
  return encrypted ? 'preferred' : 'accepted'
}

/** Warns about valid options that are probably unintended. */
export function clusterWarnings({ peers = [], join, secret }: ClusterOptions): string[] {
  const count = peers.length
  const even =
    `${count} nodes tolerate the loss of ${count / 2 - 1}, no more than a cluster of ${count - 1} does; ` +
    `with one more node the cluster would tolerate the loss of ${count / 2}`
  return [
    count > 0 && count % 2 === 0 && join === undefined ? even : undefined,
    secret === undefined ? undefined : weakSecretWarning(secret),
  ].filter((warning) => warning !== undefined)
}

export function peersText(peers: readonly ClusterPeer[]): string {
  return peers.map((peer) => `${peer.nodeId}@${hostPort(peer)}`).join(',')
}
