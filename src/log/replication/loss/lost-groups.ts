// Detects groups that can no longer recover. A suspect needs a leader to recover (law R5 in docs/laws.md), but an
// election needs an intact majority. So if too many voters are suspect, no leader is ever elected. Each node knows only
// its own replicas, so the nodes query each other.

import type { LogId, NodeId } from '#foundation/base/brand.ts'
import { VoterSet } from '#foundation/base/voter-set.ts'
import { defineRpc } from '#log/peers/define-rpc.ts'
import { jsonBody } from '#log/peers/rpc-bodies.ts'
import type { RpcTransport } from '#log/peers/rpc.ts'
import { json } from '#foundation/protocol/json.ts'
import { decodeRaftConfiguration } from '../group/descriptor.ts'
import type { Store, StoredLog } from '#log/storage/store.ts'

const ANSWER_MS_MAX = 1_000

const logIds = jsonBody(json.array(json.logId))

export const LIST_SUSPECT_REPLICAS_RPC = defineRpc({ name: 'SUSPECTS', request: logIds, response: logIds })

export interface QuorumLossDetectorOptions {
  readonly nodeId: NodeId
  readonly calls: RpcTransport
  readonly store: Pick<Store, 'get'>
}

export class QuorumLossDetector {
  readonly #options: QuorumLossDetectorOptions

  constructor(options: QuorumLossDetectorOptions) {
    this.#options = options
    LIST_SUSPECT_REPLICAS_RPC.serve(options.calls, (ids) =>
      ids.filter((id) => options.store.get(id)?.hardState.suspect === true),
    )
  }

  /**
   * Returns those groups among `suspects` that have no intact majority. A node that does not respond counts as intact.
   * `recorded` returns a group's voters as the metadata knows them, because the local log may have lost a change.
   */
  async among(
    suspects: readonly Pick<StoredLog, 'id' | 'descriptor'>[],
    recorded: (id: LogId) => VoterSet | undefined = () => undefined,
  ): Promise<ReadonlySet<LogId>> {
    const { nodeId, calls } = this.#options
    const groups = suspects.flatMap(({ id, descriptor }) => {
      const initial = decodeRaftConfiguration(descriptor)?.voters
      const voters = recorded(id) ?? (initial && new VoterSet(initial))
      return voters === undefined ? [] : [{ id, voters }]
    })
    const others = new Set(groups.flatMap(({ voters }) => voters.nodes))
    others.delete(nodeId)
    const asked = [...others].map(async (node) => {
      const shared = groups.flatMap(({ id, voters }) => (voters.has(node) ? [id] : []))
      return [node, new Set(await LIST_SUSPECT_REPLICAS_RPC.tryCall(calls, node, shared, ANSWER_MS_MAX))] as const
    })
    const suspectsOf = new Map(await Promise.all(asked))
    const lost = groups.filter(({ id, voters }) => !voters.hasQuorum((node) => suspectsOf.get(node)?.has(id) === false))
    return new Set(lost.map(({ id }) => id))
  }
}
