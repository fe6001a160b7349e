// Orders the controlled shutdowns of nodes that are signalled at the same time, so that they stop one after another. A
// signalled node takes a turn number above all that it has seen, and exchanges turns with its peers. The lower turn
// stops first, and the lower node id breaks ties. So of any two nodes at least one knows about the other before it
// stops, and both agree on the order.

import type { NodeId } from '#foundation/base/brand.ts'
import { array, bool, field, int32, int64 } from '#foundation/protocol/schema.ts'
import { defineRpc, type RpcRequestOf } from './define-rpc.ts'
import { structBody } from './rpc-bodies.ts'
import type { RpcTransport } from './rpc.ts'

const RPC_TIMEOUT_MS = 1_000

const stopBody = structBody(
  'Stopping',
  [
    /** The sender's position in the shutdown order, or 0 if it has not been told to stop. */
    field('turn', int64),
    /** True if the sender has committed to stopping, in which case it stops first regardless of `turn`. */
    field('leaves', bool),
    /**
     * The peers that the sender can reach. The sender has already reported what it knows about those peers' replicas.
     */
    field('reaches', array(int32), { tag: 0, default: [] }),
  ],
  { newerAs: 'last' },
)

/** Two nodes tell each other whether they were told to stop. */
export const SHUTDOWN_ORDER_RPC = defineRpc({ name: 'STOPPING', request: stopBody, response: stopBody })

type Stopping = RpcRequestOf<typeof SHUTDOWN_ORDER_RPC>

interface PeerStopState extends Omit<Stopping, 'reaches'> {
  readonly bootId: string
  readonly reaches: ReadonlySet<number>
}

export interface ShutdownSequencerOptions {
  readonly nodeId: NodeId
  readonly peers: () => readonly NodeId[]
  readonly calls: RpcTransport
  readonly isUp: (peer: NodeId) => boolean
  /** Whether this node has told the others in which groups the peer lags. Default: as soon as the peer is up. */
  readonly hasReportedOn?: (peer: NodeId) => boolean
  /** The boot id of the peer's connected process. */
  readonly bootIdOf: (peer: NodeId) => string | undefined
}

/** The turns of whole machines are spaced out: each round is a range of turn numbers with a value for every machine. */
const TURNS_PER_MACHINE = 2 ** 8
const TURNS_PER_ROUND = 2 ** 28

/**
 * Returns one turn, later than any in `turns`, for all the nodes (shards) that a machine runs. Each machine gets a
 * different value, because a tie is broken by node id and could make two machines wait for each other's shards.
 */
export function machineShutdownPosition(turns: readonly number[], machine: number): number {
  const round = Math.floor(Math.max(...turns) / TURNS_PER_ROUND) + 1
  return round * TURNS_PER_ROUND + ((machine * TURNS_PER_MACHINE) % TURNS_PER_ROUND)
}

export class ShutdownSequencer {
  readonly #options: ShutdownSequencerOptions
  #own = { turn: 0, leaves: false }
  /** The highest shutdown position that any peer has reported. */
  #latest = 0
  /** The latest message from each peer. It is kept after the process exits, until a new one runs on that node. */
  readonly #peerStates = new Map<NodeId, PeerStopState>()

  constructor(options: ShutdownSequencerOptions) {
    this.#options = options
    SHUTDOWN_ORDER_RPC.serve(options.calls, (request, from) => {
      this.#recordPeerState(from, request)
      return this.#message()
    })
  }

  /** Called when this node is told to stop. Returns its position in the shutdown order. */
  begin(): number {
    if (this.#own.turn === 0) this.#own = { ...this.#own, turn: this.#latest + 1 }
    return this.#own.turn
  }

  /** True once this node has been told to stop. */
  get isOwnStopRequested(): boolean {
    return this.#own.turn > 0 || this.#own.leaves
  }

  /**
   * Moves this node to a later position in the shutdown order. Safe until this node has begun to stop, because every
   * node that was ahead stays ahead.
   */
  postpone(turn: number): void {
    this.#own = { ...this.#own, turn: Math.max(turn, this.#own.turn) }
  }

  /** Commits this node to stopping now, even if other nodes are told to stop meanwhile. */
  leave(): void {
    this.#own = { ...this.#own, leaves: true }
  }

  /** Exchanges turns with all live peers. A peer that does not respond is asked again in the next exchange. */
  async exchange(): Promise<void> {
    const { peers, calls, isUp } = this.#options
    const ask = async (peer: NodeId): Promise<void> => {
      const response = await SHUTDOWN_ORDER_RPC.tryCall(calls, peer, this.#message(), RPC_TIMEOUT_MS)
      if (response !== undefined) this.#recordPeerState(peer, response)
    }
    await Promise.all(peers().filter(isUp).map(ask))
  }

  /** Whether the peer reported that it was told to stop. Stays true after the peer's process has exited. */
  isStopRequested(peer: NodeId): boolean {
    const said = this.#peerStates.get(peer)
    return said !== undefined && (said.turn > 0 || said.leaves)
  }

  /** Whether `peer` has reported that it can reach `other`. Undefined if its current process has sent no report. */
  reaches(peer: NodeId, other: NodeId): boolean | undefined {
    const said = this.#peerStates.get(peer)
    if (said === undefined || said.bootId !== this.#options.bootIdOf(peer)) return undefined
    return said.reaches.has(other)
  }

  /**
   * True if the peer stops before this node, or has not yet reported whether it will. This node must not rely on such a
   * peer.
   */
  goesFirst(peer: NodeId): boolean {
    const said = this.#peerStates.get(peer)
    if (said?.bootId !== this.#options.bootIdOf(peer)) return true
    if (said === undefined || said.leaves) return true
    if (said.turn === 0) return false
    const { turn } = this.#own
    return said.turn === turn ? peer < this.#options.nodeId : said.turn < turn
  }

  /** Discards the peer's last message if a new process is running there. */
  peerUp(peer: NodeId): void {
    if (this.#peerStates.get(peer)?.bootId !== this.#options.bootIdOf(peer)) this.#peerStates.delete(peer)
  }

  #message(): Stopping {
    const { peers, isUp, hasReportedOn = isUp } = this.#options
    return { ...this.#own, reaches: peers().filter((peer) => isUp(peer) && hasReportedOn(peer)) }
  }

  #recordPeerState(from: NodeId, value: Stopping): void {
    const bootId = this.#options.bootIdOf(from)
    if (bootId === undefined) return
    this.#latest = Math.max(this.#latest, value.turn)
    this.#peerStates.set(from, { ...value, reaches: new Set(value.reaches), bootId })
  }
}
