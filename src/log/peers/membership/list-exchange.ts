// Exchanges member lists with nodes that are reachable but cannot start a session, because one side has a stale list
// and has missed a new node, a new address or a removal. Nodes with a session send their lists in formation messages
// instead. These requests also let a node detect that it runs at the address of another cluster's member (law R6 in
// docs/laws.md).

import { originalDirectoryId } from '#foundation/base/directory-id.ts'
import { hostPort } from '#foundation/base/hosts.ts'
import type { Env, Timer } from '#foundation/env/env.ts'
import { type Connection, type NetAddress, NetError } from '#foundation/env/network.ts'
import { QuietLog } from '#foundation/env/quiet-log.ts'
import { ProtocolError } from '#foundation/protocol/errors.ts'
import type { ClusterNode } from '../cluster-node.ts'
import { HandshakeError, HandshakeTimeout } from '../transport/client-lane.ts'
import type { NodeIdentity } from '../transport/transport.ts'
import type { ForeignClusterInfo } from './duplicate-cluster.ts'
import { memberOf } from './member-list.ts'
import {
  sendMemberRequest,
  decodeMemberRequest,
  encodeMemberMessage,
  type JoinRequest,
  type MemberResponse,
  readMemberMessage,
} from './member-messages.ts'
import type { MemberTable } from './member-table.ts'

export interface MemberListExchangeOptions {
  readonly env: Pick<Env, 'clock' | 'timers' | 'log' | 'host'>
  readonly cluster: ClusterNode
  readonly membership: MemberTable
  /** The addresses from `--join`. They are contacted at startup, and while no peer is connected. */
  readonly seeds: readonly NetAddress[]
  /**
   * The addresses of removed founders. They are polled continuously, so that a node that starts there with an empty
   * directory learns of this cluster and does not found a second one.
   */
  readonly formerAddresses: () => readonly NetAddress[]
  /** The advertised Kafka ports of the member at this Raft address, if the metadata has them. */
  readonly kafkaPortsAt: (address: NetAddress) => readonly number[] | undefined
  /** Called when a member of another cluster with the same secret has connected. */
  readonly onOtherCluster: (other: ForeignClusterInfo) => void
  readonly admit: (directoryId: string, request: JoinRequest) => Promise<MemberResponse>
}

const FIRST_CHECK_MS = 200
const CHECK_MS = 1_000
/** In a large cluster, slow handshakes make many peers look stale at once, and each exchange costs another handshake. */
const LARGE_EXCHANGES_PER_CHECK = 2
const TIMEOUT_MS = 3_000
const LOG_INTERVAL_MS = 60_000
const OTHER_CLUSTER = 'it belongs to another cluster'

export class MemberListExchange {
  readonly #options: MemberListExchangeOptions
  readonly #log: QuietLog
  /** The addresses with an exchange in flight. */
  readonly #calling = new Set<string>()
  #timer: Timer
  /** Makes the limited exchanges of a large cluster reach each stale peer in turn. */
  #turn = 0
  #closed = false

  /** Starts the periodic exchanges, which run until `close`. */
  constructor(options: MemberListExchangeOptions) {
    const { env, cluster, seeds } = options
    this.#options = options
    this.#log = new QuietLog({ ...env, intervalMs: LOG_INTERVAL_MS })
    cluster.setMemberRequestHandler((from, connection) => void this.#run(this.#serve(from, connection)))
    this.#timer = env.timers.after(FIRST_CHECK_MS, () => this.#checkPeers(seeds))
  }

  /**
   * Resolves when a seed has sent its list, or all seeds have failed. A seed that times out may have a list, so it is
   * retried.
   */
  async askSeeds(onSilent: (seed: NetAddress) => void): Promise<void> {
    const { seeds, membership } = this.#options
    const ask = async (seed: NetAddress): Promise<void> => {
      while (!this.#closed && membership.list === undefined) {
        try {
          return await this.#call(seed)
        } catch (error) {
          if (!(error instanceof HandshakeTimeout)) throw error
          onSilent(seed)
        }
      }
    }
    await Promise.all(seeds.map((seed) => this.#run(ask(seed))))
  }

  close(): void {
    this.#closed = true
    this.#timer.cancel()
  }

  #checkPeers(also: readonly NetAddress[]): void {
    const { env, cluster, membership, seeds, formerAddresses } = this.#options
    const states = cluster.peerStates()
    const isCutOff = !states.some(({ connected }) => connected)
    this.#timer = env.timers.after(CHECK_MS, () => this.#checkPeers(isCutOff ? seeds : []))
    // `identity`: another node responds at the address, or it does not know this one. `one-way`: it does not dial back.
    const stale = states.filter(
      ({ mismatch }) => mismatch === 'identity' || (mismatch === 'one-way' && membership.list !== undefined),
    )
    const count = Math.min(stale.length, cluster.partners.isLarge ? LARGE_EXCHANGES_PER_CHECK : Infinity)
    for (let i = 0; i < count; i++) {
      const { address, mismatch } = stale[count < stale.length ? this.#turn++ % stale.length : i]!
      void this.#run(this.#call(address, { isOneWay: mismatch === 'one-way' }))
    }
    for (const address of [...also, ...formerAddresses()]) void this.#run(this.#call(address))
  }

  #run(exchange: Promise<void>): Promise<void> {
    return exchange.catch((error: unknown) => {
      const { env } = this.#options
      if (!(error instanceof NetError || error instanceof ProtocolError)) {
        return void env.host.fatal('a membership request failed', error)
      }
      // A debug line is enough, because the request will be retried and the transport already reports unreachable
      // peers.
      env.log.debug('a membership request failed', { reason: error.message })
    })
  }

  async #call(address: NetAddress, { isOneWay = false } = {}): Promise<void> {
    const { env, cluster, membership, kafkaPortsAt } = this.#options
    const key = hostPort(address)
    if (this.#calling.has(key)) return
    this.#calling.add(key)
    try {
      const connection = await cluster.connectMember(address, TIMEOUT_MS)
      const kafkaPorts = kafkaPortsAt(address)
      const list = membership.list ?? null
      const request = { kind: 'list', list, ...(kafkaPorts && { kafkaPorts }) } as const
      const response = await sendMemberRequest(connection, request, { ...env, timeoutMs: TIMEOUT_MS })
      if (response.kind === 'list' && response.list !== null) {
        membership.merge(response.list)
        if (isOneWay) membership.reannounce(response.list)
      }
      if (response.kind === 'refused') this.#warn(key, response.reason)
    } catch (error) {
      if (!(error instanceof HandshakeError) || error.fault !== 'other-cluster') throw error
      this.#warn(key, OTHER_CLUSTER)
    } finally {
      this.#calling.delete(key)
    }
  }

  #warn(address: string, reason: string): void {
    const fields = { event: 'node', address, reason }
    this.#log.write('warn', address, 'a node refused to exchange the list of members', fields)
  }

  async #serve(from: NodeIdentity, connection: Connection): Promise<void> {
    try {
      const body = await readMemberMessage(connection, this.#options.env.timers, TIMEOUT_MS)
      connection.write([encodeMemberMessage(await this.#respond(from, body))])
    } finally {
      connection.close()
    }
  }

  async #respond(from: NodeIdentity, body: Uint8Array): Promise<MemberResponse> {
    const { cluster, membership, admit, onOtherCluster } = this.#options
    const request = decodeMemberRequest(body)
    if (request.kind === 'join') return admit(from.directoryId, request)
    const { list, kafkaPorts } = request
    if (list !== null && list.clusterId !== (membership.clusterId ?? list.clusterId)) {
      const caller = memberOf(list, from.nodeId)
      if (caller !== undefined) onOtherCluster({ list, caller, kafkaPorts })
      return { kind: 'refused', reason: OTHER_CLUSTER }
    }
    // Refuse a second process with the same node id, and ignore the list of a replaced directory. Either could
    // otherwise overwrite the real node's address.
    const connected = cluster.bootIdOf(from.nodeId)
    if (from.nodeId === cluster.nodeId || (connected !== undefined && connected !== from.bootId)) {
      return { kind: 'refused', reason: `another process of node ${from.nodeId} is running` }
    }
    const isCurrent =
      cluster.store.replacedDirectories.current(originalDirectoryId(from.directoryId)) === from.directoryId
    if (list !== null && isCurrent) membership.merge(list)
    return { kind: 'list', list: membership.list ?? null }
  }
}
