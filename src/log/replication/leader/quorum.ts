// Describes the replication progress of a group's voters, as its leader sees it, to any node (KIP-595, DescribeQuorum).

import type { LogId, NodeId, Offset } from '#foundation/base/brand.ts'
import { comparePositions } from '#foundation/base/position.ts'
import type { Voter } from '#foundation/base/voter.ts'
import { EMPTY_LOG_POSITION } from '#log/raft/durability.ts'
import { defineRpc } from '#log/peers/define-rpc.ts'
import { jsonBody } from '#log/peers/rpc-bodies.ts'
import { json } from '#foundation/protocol/json.ts'
import type { RaftGroup } from '../group/group.ts'
import { decodeGroupId, encodeGroupId } from '../group/group-id.ts'
import type { LeaderTransferContext } from './leader-transfers.ts'

const quorumVoter = json.object({
  nodeId: json.integer,
  directoryId: json.string,
  /**
   * The exclusive end of the voter's durable log, as verified by this leader. -1 if it has not acknowledged to this
   * leader yet.
   */
  logEnd: json.integer,
  /** When the voter was last heard from, by the leader's wall clock. -1 if unknown. */
  lastHeardMs: json.number,
  /** When the voter was last fully caught up. */
  caughtUpMs: json.number,
})

const quorumDescription = json.object({
  leader: json.integer,
  leaderEpoch: json.integer,
  highWatermark: json.integer,
  /** During a voter change, this includes both sets. */
  voters: json.array(quorumVoter),
  /** The learners; absent if there are none. */
  observers: json.optional(json.array(quorumVoter)),
})

export type QuorumVoter = json.Infer<typeof quorumVoter>
export type QuorumDescription = json.Infer<typeof quorumDescription>

const RPC_TIMEOUT_MS = 5_000
const VERSION = 1

/** The request is the group's id in UTF-8. `quorum` is null if the node does not lead the group. */
export const DESCRIBE_QUORUM_RPC = defineRpc({
  name: 'QUORUM',
  request: { encode: encodeGroupId, decode: decodeGroupId },
  response: jsonBody(json.object({ version: json.oneOf(VERSION), quorum: json.nullable(quorumDescription) })),
})

export type QuorumDescriberContext = Pick<LeaderTransferContext, 'nodeId' | 'clock' | 'calls' | 'get' | 'leaderOf'>

export class QuorumDescriber {
  readonly #node: QuorumDescriberContext

  constructor(node: QuorumDescriberContext) {
    this.#node = node
    DESCRIBE_QUORUM_RPC.serve(node.calls, (id) => ({ version: VERSION, quorum: this.#describeLocal(id) ?? null }))
  }

  /** Returns undefined if no leader is known or the leader does not respond. */
  async describe(id: LogId): Promise<QuorumDescription | undefined> {
    const leader = this.#node.leaderOf(id)?.nodeId
    if (leader === undefined) return undefined
    if (leader === this.#node.nodeId) return this.#describeLocal(id)
    return (await DESCRIBE_QUORUM_RPC.tryCall(this.#node.calls, leader, id, RPC_TIMEOUT_MS))?.quorum ?? undefined
  }

  #describeLocal(id: LogId): QuorumDescription | undefined {
    const group = this.#node.get(id)
    if (group?.raft.role !== 'leader') return undefined
    const { learners } = group.peers
    const describe = ({ nodeId, directoryId }: Voter): QuorumVoter => ({
      nodeId,
      directoryId,
      ...this.#progressOf(group, nodeId),
    })
    return {
      leader: this.#node.nodeId,
      leaderEpoch: group.raft.term,
      highWatermark: group.raft.commit.offset,
      voters: group.voters.map(describe),
      ...(learners.length > 0 ? { observers: learners.map(describe) } : {}),
    }
  }

  #progressOf(group: RaftGroup, node: NodeId): Omit<QuorumVoter, 'nodeId' | 'directoryId'> {
    const { clock, nodeId } = this.#node
    const nowMs = Math.round(clock.nowMs())
    if (node === nodeId) {
      return { logEnd: group.raft.end.offset, lastHeardMs: nowMs, caughtUpMs: nowMs }
    }
    const progress = group.raft.followers.get(node)
    const acknowledged = progress !== undefined && comparePositions(progress.match, EMPTY_LOG_POSITION) > 0
    const logEnd: Offset | -1 = acknowledged ? progress.match.offset : -1
    const caughtUpMs = group.followers.caughtUpMs(node)
    return {
      logEnd,
      // Report the current time for a live follower, because its node's heartbeats stand in for per-group contact.
      lastHeardMs: progress?.follows === true ? nowMs : -1,
      caughtUpMs: caughtUpMs === undefined ? -1 : nowMs - Math.round(clock.monotonicMs() - caughtUpMs),
    }
  }
}
