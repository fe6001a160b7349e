// Creates a replica's Raft state machine from what the replica has stored.

import type { LeaderEpoch } from '#foundation/base/brand.ts'
import { Raft } from '#log/raft/raft.ts'
import type { StoredLog } from '#log/storage/store.ts'
import type { WireBatch } from './group-codec.ts'
import type { RaftGroupServices, GroupOptions } from './group-services.ts'

export function createRaft(
  node: RaftGroupServices,
  stored: StoredLog,
  initialVoters: GroupOptions['initialVoters'],
): Raft<WireBatch> {
  return new Raft({
    self: node.nodeId,
    directoryId: node.store.directoryId,
    voters: initialVoters,
    hardState: { ...stored.hardState, term: stored.hardState.term as LeaderEpoch },
    log: stored,
    // What an earlier process knew to be committed. No leader may make the replica truncate below it.
    storedCommit: node.storedCommits?.positionOf(stored),
    timing: node.timing,
    random: node.jitter,
    mayLead: node.mayLead,
    nowMs: node.clock.monotonicMs(),
  })
}
