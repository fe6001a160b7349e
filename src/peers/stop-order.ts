// Nodes that are told to stop at the same moment go one after the other. Each tells the others that it has been told, and hears whether
// they have been: a turn, greater than all that it knew of by then, says who goes first; of equal ones the lower id does. So of two nodes
// at least one knows of the other before it goes, and both agree on the order. Builds that know nothing of this go when they are told.

import type { NodeId } from '../base/brand.ts'
import { array, bool, field, int32, int64 } from '../protocol/schema.ts'
import { Level } from '../base/format-level.ts'
import { defineRpc, type PeerBuild, type RpcRequestOf } from './define-rpc.ts'
import { structBody } from './rpc-bodies.ts'
import type { RpcTransport } from './rpc.ts'

const ANSWER_MS_MAX = 1_000

const stopBody = structBody(
  'Stopping',
  [
    /** 0: it has not been told to stop. */
    field('turn', int64),
    /** It has decided to go, so it is first whatever its turn. */
    field('leaves', bool),
    /** The nodes that it reaches itself. What it knows of their replicas it has said before. */
    field('reaches', array(int32), { tag: 0, default: [] }),
  ],
  { newerAs: 'last' },
)

/** Two nodes tell each other whether they were told to stop. */
export const STOPPING_RPC = defineRpc({ name: 'STOPPING', since: Level.FIRST, request: stopBody, response: stopBody })

type Stopping = RpcRequestOf<typeof STOPPING_RPC>

export interface StopOrderOptions {
  readonly nodeId: NodeId
  readonly peers: () => readonly NodeId[]
  readonly calls: RpcTransport
  readonly isUp: (peer: NodeId) => boolean
  /** Of the process that is connected. */
  readonly bootIdOf: (peer: NodeId) => string | undefined
  /** Undefined: not known yet. */
  readonly buildOf: (peer: NodeId) => PeerBuild | undefined
}

const TURNS_PER_MACHINE = 2 ** 8
const TURNS_PER_ROUND = 2 ** 28

/**
 * One turn for all shards of a machine, later than each of their own. It differs from the turns of other machines, because a tie is
 * decided by node ids, by which two machines could each wait for a shard of the other.
 */
export function machineTurn(turns: readonly number[], machine: number): number {
  const round = Math.floor(Math.max(...turns) / TURNS_PER_ROUND) + 1
  return round * TURNS_PER_ROUND + ((machine * TURNS_PER_MACHINE) % TURNS_PER_ROUND)
}

export class StopOrder {
  readonly #options: StopOrderOptions
  #own = { turn: 0, leaves: false }
  /** The greatest turn that this node has heard of. */
  #latest = 0
  /** What each process said last; also of one that has gone since, until another runs there. */
  readonly #said = new Map<NodeId, Stopping & { readonly bootId: string }>()

  constructor(options: StopOrderOptions) {
    this.#options = options
    STOPPING_RPC.serve(options.calls, (request, from) => {
      this.#heard(from, request)
      return this.#message()
    })
  }

  /** This node is told to stop. Returns its turn. */
  begin(): number {
    if (this.#own.turn === 0) this.#own = { ...this.#own, turn: this.#latest + 1 }
    return this.#own.turn
  }

  /** Takes a later turn. That is safe before this node has acted on its turn: a node that was to go first still does. */
  postpone(turn: number): void {
    this.#own = { ...this.#own, turn: Math.max(turn, this.#own.turn) }
  }

  /** It goes, whoever else was told meanwhile. */
  leave(): void {
    this.#own = { ...this.#own, leaves: true }
  }

  /** Tells all that are up, and hears from them; who does not answer is asked again the next time. */
  async exchange(): Promise<void> {
    const { peers, calls, isUp } = this.#options
    const ask = async (peer: NodeId): Promise<void> => {
      const response = await STOPPING_RPC.tryCall(calls, peer, this.#message(), ANSWER_MS_MAX)
      if (response !== undefined) this.#heard(peer, response)
    }
    await Promise.all(
      peers()
        .filter((peer) => isUp(peer) && this.#knows(peer) === true)
        .map(ask),
    )
  }

  /** Whether the peer's process, which may have gone since, was told to stop. */
  isTold(peer: NodeId): boolean {
    const said = this.#said.get(peer)
    return said !== undefined && (said.turn > 0 || said.leaves)
  }

  /** Whether the one reaches the other, as it has said itself; undefined: it has not, or its build never does. */
  reaches(peer: NodeId, other: NodeId): boolean | undefined {
    const said = this.#said.get(peer)
    if (said === undefined || said.bootId !== this.#options.bootIdOf(peer)) return undefined
    return said.reaches.includes(other)
  }

  /** Whether this node has to do without the peer, though that is up: it goes first, or has yet to say whether it does. */
  goesFirst(peer: NodeId): boolean {
    const knows = this.#knows(peer)
    if (knows === false) return false
    const said = this.#said.get(peer)
    if (knows === undefined || said?.bootId !== this.#options.bootIdOf(peer)) return true
    if (said === undefined || said.leaves) return true
    if (said.turn === 0) return false
    const { turn } = this.#own
    return said.turn === turn ? peer < this.#options.nodeId : said.turn < turn
  }

  /** Another process may run there from now on. */
  peerUp(peer: NodeId): void {
    if (this.#said.get(peer)?.bootId !== this.#options.bootIdOf(peer)) this.#said.delete(peer)
  }

  #knows(peer: NodeId): boolean | undefined {
    const build = this.#options.buildOf(peer)
    return build && STOPPING_RPC.isSupportedBy(build)
  }

  #message(): Stopping {
    const { peers, isUp } = this.#options
    return { ...this.#own, reaches: peers().filter(isUp) }
  }

  #heard(from: NodeId, value: Stopping): void {
    const bootId = this.#options.bootIdOf(from)
    if (bootId === undefined) return
    this.#latest = Math.max(this.#latest, value.turn)
    this.#said.set(from, { ...value, bootId })
  }
}
