// Groups that can't be healed any more. A suspect is whole again by the word of a leader (law R5), and a leader needs a majority that is
// whole: where too many voters lost what they held, nobody is elected, ever. Each node knows of its own replicas, so they ask each other.

import type { LogId, NodeId } from '../../base/brand.ts'
import type { Voter } from '../../base/voter.ts'
import { VoterSet } from '../../base/voter-set.ts'
import { CallError, type Rpc } from '../../peers/rpc.ts'
import { decodeDescriptor } from '../group/descriptor.ts'
import { CallMethod } from '../../peers/methods.ts'
import type { Store, StoredLog } from '../../storage/store.ts'

const ANSWER_MS_MAX = 1_000

export interface LostGroupsOptions {
  readonly nodeId: NodeId
  readonly calls: Pick<Rpc, 'call' | 'handle'>
  readonly store: Pick<Store, 'get'>
}

export class LostGroups {
  readonly #options: LostGroupsOptions

  /** Answers the others from now on. */
  constructor(options: LostGroupsOptions) {
    this.#options = options
    options.calls.handle(CallMethod.SUSPECTS, (_from, body) => {
      const ids = decode(body)
      return Promise.resolve(encode(ids.filter((id) => options.store.get(id)?.hardState.suspect === true)))
    })
  }

  /**
   * Of these suspects of this node. A node that does not answer counts as intact. `recorded` names a group's voters where the
   * metadata has recorded a change: a suspect's own log may have lost it.
   */
  async among(
    suspects: readonly Pick<StoredLog, 'id' | 'descriptor'>[],
    recorded: (id: LogId) => readonly Voter[] | undefined = () => undefined,
  ): Promise<ReadonlySet<LogId>> {
    const { nodeId } = this.#options
    const groups = suspects.flatMap(({ id, descriptor }) => {
      const voters = recorded(id) ?? decodeDescriptor(descriptor)?.voters
      return voters === undefined ? [] : [{ id, voters: new VoterSet(voters) }]
    })
    const others = new Set(groups.flatMap(({ voters }) => voters.nodes))
    others.delete(nodeId)
    const asked = [...others].map(async (node) => {
      const shared = groups.flatMap(({ id, voters }) => (voters.has(node) ? [id] : []))
      return [node, new Set(await this.#ask(node, shared))] as const
    })
    const suspectsOf = new Map(await Promise.all(asked))
    const lost = groups.filter(({ id, voters }) => !voters.hasQuorum((node) => suspectsOf.get(node)?.has(id) === false))
    return new Set(lost.map(({ id }) => id))
  }

  async #ask(node: NodeId, ids: readonly LogId[]): Promise<readonly LogId[]> {
    const { calls } = this.#options
    try {
      return decode(await calls.call(node, CallMethod.SUSPECTS, encode(ids), ANSWER_MS_MAX))
    } catch (error) {
      if (error instanceof CallError) return []
      throw error
    }
  }
}

function encode(ids: readonly LogId[]): Uint8Array {
  return new TextEncoder().encode(JSON.stringify(ids))
}

function decode(bytes: Uint8Array): readonly LogId[] {
  return JSON.parse(new TextDecoder().decode(bytes)) as readonly LogId[]
}
