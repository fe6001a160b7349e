// What a group can do without at a moment: tombstones (law R10), and a replica that must forget its log (law R5).

import { asOffset, type NodeId, type Offset } from '../../base/brand.ts'
import { comparePositions } from '../../base/position.ts'
import type { VoterSet } from '../../base/voter-set.ts'
import type { RaftGroup } from '../group/group.ts'

/**
 * Compaction keeps tombstones and markers from here on: those that a reachable follower or learner has yet to get, since it would
 * otherwise need a new install. A set of two voters keeps all of them, because neither could be healed from the other without them.
 */
export function tombstonesKeptFrom({ raft }: Pick<RaftGroup, 'raft'>): Offset {
  if (raft.voters.sets.some(({ length }) => length === 2)) return asOffset(0)
  let kept = raft.commit.offset
  for (const { state, match } of raft.followers.values()) {
    if (state !== 'down' && match.offset < kept) kept = match.offset
  }
  return kept
}

/** As leader: the other voters are intact, reachable and hold what is committed, so they can heal this follower. */
export function canSpare({ raft }: Pick<RaftGroup, 'raft'>, node: NodeId): boolean {
  const { role, voters: voterSet } = raft
  if (role !== 'leader' || !canHealSuspect(voterSet, node)) return false
  for (const [other, { answered, suspect, match }] of raft.followers) {
    if (other === node || !voterSet.has(other)) continue
    if (!answered || suspect || comparePositions(match, raft.commit) < 0) return false
  }
  return true
}

/** Law R5: a majority of each set must vouch for a suspect without its help. A set of fewer than three voters can't. */
export const canHealSuspect = (voterSet: VoterSet, node: NodeId): boolean =>
  voterSet.hasQuorum((voter) => voter !== node)
