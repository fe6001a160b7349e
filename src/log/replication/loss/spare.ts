// Decides when a group can remove tombstones (law R10 in docs/laws.md), and when a damaged replica may discard its log
// and replicate it again (law R5).

import { asOffset, type NodeId, type Offset } from '#foundation/base/brand.ts'
import { comparePositions, type Position } from '#foundation/base/position.ts'
import type { VoterSet } from '#foundation/base/voter-set.ts'
import type { RaftGroup } from '../group/group.ts'

/**
 * The offset from which compaction must keep tombstones and markers, because a reachable follower or learner has not
 * received them yet and would otherwise have to reset its log. A group of two voters keeps all tombstones, so that
 * either replica can be repaired from the other.
 */
export function tombstoneRetentionOffset({ raft }: Pick<RaftGroup, 'raft'>): Offset {
  if (raft.voters.sets.some(({ length }) => length === 2)) return asOffset(0)
  let kept = raft.commit.offset
  for (const { state, match } of raft.followers.values()) {
    if (state !== 'down' && match.offset < kept) kept = match.offset
  }
  return kept
}

/**
 * Leader only. Whether this follower may discard its log, which requires that all other voters are intact, reachable
 * and have all records up to `commit`.
 */
export function mayDiscardReplicaLog(
  { raft }: Pick<RaftGroup, 'raft'>,
  node: NodeId,
  commit: Position = raft.commit,
): boolean {
  const { role, voters: voterSet } = raft
  if (role !== 'leader' || !hasQuorumWithout(voterSet, node)) return false
  for (const [other, { answered, suspect, match }] of raft.followers) {
    if (other === node || !voterSet.has(other)) continue
    if (!answered || suspect || comparePositions(match, commit) < 0) return false
  }
  return true
}

/**
 * Whether each voter set has a majority without this node, which the node needs to recover after losing data (law R5).
 * That requires at least three voters.
 */
export const hasQuorumWithout = (voterSet: VoterSet, node: NodeId): boolean =>
  voterSet.hasQuorum((voter) => voter !== node)
