// Compaction must keep the tombstones and markers that a reachable learner has yet to copy, or each pass restarts its copy (law R10).

import { RaftLogHost } from '../../../../src/replicated-log/raft-log-host.ts'
import type { RaftGroup } from '../../../../src/replication/group/group.ts'
import { replace } from '../../world/replace.ts'
import type { WorkloadWorld } from '../../world/world.ts'

/** Compares each leader's bound for compaction with its learners, at every step. Returns what ends the watch. */
export function watchKeptTombstones(world: WorkloadWorld): () => void {
  const hosts = new Map<number, RaftLogHost>()
  world.invariants.watches.push({
    stepped(node, { id, raft }) {
      const { role, followers } = raft as RaftGroup['raft']
      if (role !== 'leader' || world.rig.machines[node - 1]!.runsRelease) return
      for (const [learner, { isVoter, state, match }] of followers) {
        if (isVoter || state === 'down') continue
        const keptFrom = hosts.get(node)?.get(id)?.tombstonesKeptFrom ?? 0
        if (keptFrom <= match.offset) continue
        const text = `it keeps them from offset ${keptFrom}, and node ${learner} has ${match.offset}`
        world.report({ name: 'tombstones-not-kept', where: `${id} on node ${node}`, text })
      }
    },
  })
  return replace(RaftLogHost.prototype, 'open', (self, original, args) => {
    hosts.set(self.nodeId, self)
    return original(...args)
  })
}
