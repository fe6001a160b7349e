// Joins a cluster with an empty data directory. The node asks members until it is admitted, stores its id, and then
// starts again as a member. The member file, `members.json`, holds the node's id and its list of members.

import { asNodeId } from '#foundation/base/brand.ts'
import { SUPPORTED_FEATURE_LEVELS } from '#foundation/base/format-level.ts'
import { hostPort } from '#foundation/base/hosts.ts'
import { type MemberFile, writeMemberFile } from '#log/peers/membership/member-file.ts'
import { isSameAddress } from '#log/peers/membership/member-list.ts'
import { sendMemberRequest, type JoinRequest, type MemberResponse } from '#log/peers/membership/member-messages.ts'
import { type DialContext, dialMembershipConnection, HandshakeError } from '#log/peers/transport/client-lane.ts'
import { type PeerEncryptionMode, transportEncryption } from '#log/peers/transport/encryption.ts'
import { NONCE_BYTES } from '#log/peers/transport/handshake-messages.ts'
import { connectFaultOf, describeConnectFault } from '#log/peers/transport/connect-fault.ts'
import type { Env } from '#foundation/env/env.ts'
import { type NetAddress, NetError, NO_ENCRYPTION, OTHER_KEY } from '#foundation/env/network.ts'
import { QuietLog } from '#foundation/env/quiet-log.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import { ProtocolError } from '#foundation/protocol/errors.ts'
import type { Store } from '#log/storage/store.ts'
import { type ClusterOptions, initialPeerAddresses, raftAddressOf } from './cluster-options.ts'
import { type ChronikOptions, DEFAULT_LISTENERS, OptionsError } from '../options.ts'

export interface JoinClusterOptions {
  readonly env: Env
  readonly dataDir: string
  readonly store: Store
  readonly encryption: PeerEncryptionMode
  /** The member file of a removed node that is rejoining. */
  readonly file: MemberFile | undefined
  readonly onWaiting: (reason: string) => void
}

type DialParts = Pick<JoinClusterOptions, 'env' | 'encryption'>

type Outcome =
  | Exclude<MemberResponse, { kind: 'list' }>
  /**
   * The address is probably wrong. It is still retried, because a node that is shutting down can briefly look the same.
   */
  | { readonly kind: 'unusable'; readonly reason: string }

const CONNECT_MS_MAX = 3_000
/** The response timeout, which exceeds the time that the contacted member waits for the controller. */
const RESPONSE_MS_MAX = 30_000
const RETRY_MS = 500
/** Startup fails after this many rounds without a usable address. */
const UNUSABLE_ROUNDS_MAX = 3
const LOG_INTERVAL_MS = 10_000

const NOT_RAFT =
  'it is not the Raft port of a Chronik node; give the address from --raft or --peers of a member, not its Kafka or HTTP address'
const OTHER_SECRET = "the cluster secrets differ; give this node a copy of the members' secret file"

/**
 * Joins the cluster and persists the member file. Retries for as long as no member is reachable. Fails with
 * OptionsError if the join is refused.
 */
export async function joinCluster(
  options: ChronikOptions,
  cluster: ClusterOptions,
  parts: JoinClusterOptions,
): Promise<void> {
  const { env, dataDir, store, file, onWaiting } = parts
  const request = { ...requestOf(options, cluster, file), isEmpty: !isUsed(store) }
  const known = [...(cluster.join ?? []), ...(file?.list.members ?? [])]
  const seeds = known.filter(
    (seed, i) => !isSameAddress(seed, request.address) && known.findIndex((s) => isSameAddress(s, seed)) === i,
  )
  const context = dialContext(cluster, parts, store.directoryId)
  const log = new QuietLog({ ...env, intervalMs: LOG_INTERVAL_MS })
  for (let unusableRounds = 0; ;) {
    const reasons: string[] = []
    let unusable = 0
    for (const seed of seeds) {
      const outcome = await ask(context, seed, request)
      if (outcome.kind === 'admitted') {
        // Law R6 in docs/laws.md: persist which data directories were replaced first, so that this node never counts
        // one of them towards a quorum.
        await store.replacedDirectories.accept(outcome.replaced)
        const { nodeId, list } = outcome
        await writeMemberFile(env.disk, dataDir, { nodeId, peers: initialPeerAddresses(cluster), list })
        env.log.info('joined the cluster', { event: 'node', node: nodeId, cluster: list.clusterId })
        return
      }
      const reason = `${hostPort(seed)}: ${outcome.reason}`
      if (outcome.kind === 'refused') throw refusal(reason)
      if (outcome.kind === 'unusable') unusable++
      reasons.push(reason)
    }
    const reason = reasons.join('; ')
    unusableRounds = unusable === seeds.length ? unusableRounds + 1 : 0
    if (unusableRounds >= UNUSABLE_ROUNDS_MAX) throw refusal(reason)
    onWaiting(`it is waiting to join its cluster through ${reason}`)
    log.warn('the node is waiting to join its cluster', { reason })
    await sleepFor(env.timers, RETRY_MS)
  }
}

/**
 * Returns the refusal that an empty directory would get at a Raft address, which names the directory of the member at
 * that address. Returns undefined if no member responds. The request can't be admitted, and so changes nothing: it asks
 * for `takenId`, the id of a member at another address, and names no lost directory.
 */
export async function fetchJoinRefusal(
  cluster: ClusterOptions,
  { address, takenId }: { readonly address: NetAddress; readonly takenId: number },
  parts: DialParts,
): Promise<string | undefined> {
  const request = { ...requestOf({ nodeId: takenId }, cluster, undefined), address, isEmpty: true, lostDirectories: [] }
  const context = dialContext(cluster, parts, Buffer.from(parts.env.random.bytes(16)).toString('base64url'))
  for (const seed of [...(cluster.join ?? []), ...(cluster.peers ?? [])]) {
    const outcome = await ask(context, seed, request)
    if (outcome.kind === 'refused') return outcome.reason
  }
  return undefined
}

/** A suspect store may have lost acknowledged data, so it counts as used even if it has no logs. */
const isUsed = (store: Store): boolean => store.suspect || [...store.logs()].length > 0

const refusal = (reason: string): OptionsError => new OptionsError(`can't join through ${reason}`)

function requestOf(
  options: ChronikOptions,
  cluster: ClusterOptions,
  file: MemberFile | undefined,
): Omit<JoinRequest, 'isEmpty'> {
  const { nodeId, machine = null, levels = SUPPORTED_FEATURE_LEVELS, listeners = DEFAULT_LISTENERS } = options
  const joinsWith = options.shard?.joinsWith ?? 0
  return {
    kind: 'join',
    list: file?.list ?? null,
    nodeId: nodeId === undefined ? null : asNodeId(nodeId),
    address: raftAddressOf(nodeId, cluster),
    machine,
    levels,
    listenerNames: listeners.map(({ name }) => name),
    // The ids of permanently lost data directories that this node's empty one may replace (`--lost-directory`).
    lostDirectories: cluster.lostDirectory?.split(',').map((name) => name.trim()) ?? [],
    ...(joinsWith > 0 && { joinsWith }),
  }
}

function dialContext({ secret }: ClusterOptions, parts: DialParts, directoryId: string): DialContext {
  const { env } = parts
  const key = secret === undefined ? undefined : new TextEncoder().encode(secret)
  const bootId = Buffer.from(env.random.bytes(16)).toString('base64url')
  return {
    env,
    // The node has no id yet. A placeholder is fine, because the handshake of a membership connection does not check
    // the id.
    self: { nodeId: asNodeId(0), directoryId, bootId },
    secret: key,
    encryption: transportEncryption(parts.encryption, key),
    nonce: () => env.random.bytes(NONCE_BYTES),
    opened: () => {},
    gone: () => {},
  }
}

async function ask(context: DialContext, seed: NetAddress, request: JoinRequest): Promise<Outcome> {
  const { timers } = context.env
  try {
    const connection = await dialMembershipConnection(context, seed, CONNECT_MS_MAX)
    const response = await sendMemberRequest(connection, request, { timers, timeoutMs: RESPONSE_MS_MAX })
    if (response.kind === 'list') throw new ProtocolError('it is not a response to a join')
    return response
  } catch (error) {
    if (error instanceof HandshakeError) return handshakeOutcome(error)
    if (error instanceof ProtocolError) {
      return { kind: 'unusable', reason: `its response is malformed: ${error.message}` }
    }
    if (!(error instanceof NetError)) throw error
    if (error.code === OTHER_KEY) return { kind: 'unusable', reason: OTHER_SECRET }
    if (error.code === NO_ENCRYPTION) {
      return { kind: 'unusable', reason: `it has no cluster secret for TLS, or ${NOT_RAFT}` }
    }
    return { kind: 'retry', reason: describeConnectFault(connectFaultOf(error.code), seed, error.message) }
  }
}

function handshakeOutcome({ fault, detail }: HandshakeError): Outcome {
  switch (fault) {
    case 'secret-mismatch':
      return { kind: 'unusable', reason: OTHER_SECRET }
    // A Kafka port closes the connection, because it parses the Raft handshake as the length of a huge request.
    case 'closed':
    case 'foreign':
      return { kind: 'unusable', reason: NOT_RAFT }
    // Older versions that do not support joining reject this kind of handshake as malformed.
    case 'malformed':
      return {
        kind: 'unusable',
        reason: 'it runs a version of Chronik that nodes cannot join; stop the cluster and upgrade it first',
      }
    case 'other':
      return { kind: 'retry', reason: detail }
    default:
      return { kind: 'unusable', reason: detail }
  }
}
