// Nodes that are told to stop at the same moment go one after the other. Each tells the others that it has been told, and hears whether
// they have been: a turn, greater than all that it knew of by then, says who goes first; of equal ones the lower id does. So of two nodes
// at least one knows of the other before it goes, and both agree on the order. Builds that know nothing of this go when they are told.

import type { NodeId } from '../base/brand.ts'
import { decodeVersioned, encodeVersioned, versioned } from '../protocol/message.ts'
import { array, bool, field, int32, int64 } from '../protocol/schema.ts'
import { CallError, type Rpc } from './rpc.ts'
import { CallMethod } from './methods.ts'

const ANSWER_MS_MAX = 1_000

const stopMessage = versioned({
  name: 'Stopping',
  versions: [0, 0],
  flexibleSince: 0,
  fields: [
    /** 0: it has not been told to stop. */
    field('turn', int64),
    /** It has decided to go, so it is first whatever its turn. */
    field('leaves', bool),
    /** The nodes that it reaches itself. What it knows of their replicas it has said before. */
    field('reaches', array(int32), { tag: 0, default: [] }),
  ],
})

interface Stopping {
  readonly turn: number
  readonly leaves: boolean
}

interface Said extends Stopping {
  readonly reaches: readonly number[]
  readonly bootId: string
}

export interface StopOrderOptions {
  readonly nodeId: NodeId
  readonly peers: () => readonly NodeId[]
  readonly calls: Pick<Rpc, 'handle' | 'call'>
  readonly isUp: (peer: NodeId) => boolean
  /** Of the process that is connected. */
  readonly bootIdOf: (peer: NodeId) => string | undefined
  /** The last method of calls that the peer answers; undefined: not known yet. */
  readonly lastCallOf: (peer: NodeId) => number | undefined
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
  #own: Stopping = { turn: 0, leaves: false }
  /** The greatest turn that this node has heard of. */
  #latest = 0
  /** What each process said last; also of one that has gone since, until another runs there. */
  readonly #said = new Map<NodeId, Said>()

  constructor(options: StopOrderOptions) {
    this.#options = options
    options.calls.handle(CallMethod.STOPPING, (from, body) => {
      this.#heard(from, body)
      return Promise.resolve(this.#encoded())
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
      try {
        const { STOPPING } = CallMethod
        this.#heard(peer, await calls.call(peer, STOPPING, this.#encoded(), ANSWER_MS_MAX))
      } catch (error) {
        if (!(error instanceof CallError)) throw error
      }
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
    const lastCall = this.#options.lastCallOf(peer)
    return lastCall === undefined ? undefined : lastCall >= CallMethod.STOPPING
  }

  #encoded(): Uint8Array {
    const { peers, isUp } = this.#options
    return encodeVersioned(stopMessage, 0, { ...this.#own, reaches: peers().filter(isUp) })
  }

  #heard(from: NodeId, body: Uint8Array): void {
    const { value } = decodeVersioned(stopMessage, body, { newerAs: 'last' })
    const bootId = this.#options.bootIdOf(from)
    if (bootId === undefined) return
    this.#latest = Math.max(this.#latest, value.turn)
    this.#said.set(from, { ...value, bootId })
  }
}
