// Decides when a group can remove tombstones (law R10), and when it can spare a replica that must discard its log (law R5).

import { asOffset, type NodeId, type Offset } from '../../base/brand.ts'
import { comparePositions } from '../../base/position.ts'
import type { VoterSet } from '../../base/voter-set.ts'
import type { RaftGroup } from '../group/group.ts'

/**
 * The offset from which compaction must keep tombstones and markers. A reachable follower or learner has yet to receive those, and
 * would need a new install without them. A set of two voters keeps all of them, because neither could otherwise be repaired from the
 * other.
 */
export function tombstonesKeptFrom({ raft }: Pick<RaftGroup, 'raft'>): Offset {
  if (raft.voters.sets.some(({ length }) => length === 2)) return asOffset(0)
  let kept = raft.commit.offset
  for (const { state, match } of raft.followers.values()) {
    if (state !== 'down' && match.offset < kept) kept = match.offset
  }
  return kept
}

/** Leader only. Whether the other voters are intact, reachable and have all committed records, so that they can restore this follower. */
export function canSpareReplica({ raft }: Pick<RaftGroup, 'raft'>, node: NodeId): boolean {
  const { role, voters: voterSet } = raft
  if (role !== 'leader' || !canHealSuspect(voterSet, node)) return false
  for (const [other, { answered, suspect, match }] of raft.followers) {
    if (other === node || !voterSet.has(other)) continue
    if (!answered || suspect || comparePositions(match, raft.commit) < 0) return false
  }
  return true
}

/** Law R5: whether each voter set has a majority without this node, which clearing a suspect needs. That takes at least three voters. */
export const canHealSuspect = (voterSet: VoterSet, node: NodeId): boolean =>
  voterSet.hasQuorum((voter) => voter !== node)
