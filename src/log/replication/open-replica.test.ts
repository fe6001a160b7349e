// Tests what must hold before a replica starts: a durable term and the right directory. Also
// what an opened replica adds to the knowledge of its group's last leader.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asNodeId } from '#foundation/base/brand.ts'
import type { GroupListener } from './group/group-listener.ts'
import type { RaftGroup } from './group/group.ts'
import { GROUP, ScriptedCluster } from './testing/scripted-cluster.ts'
import { SILENT_LISTENER } from './testing/sim-members.ts'

const config = { segmentBytes: 1 << 20, segmentMs: 1e9, indexIntervalBytes: 4096 }

/** Opens node 1 as a learner of a group whose voters have changed. */
function openLearner(
  { node }: ScriptedCluster,
  listenerOf: (group: RaftGroup) => GroupListener = () => SILENT_LISTENER,
): Promise<RaftGroup> {
  const descriptor = { voters: [{ nodeId: asNodeId(2), directoryId: 'd2' }] }
  const spec = { id: GROUP, directory: GROUP, config, descriptor, recordedEpoch: asLeaderEpoch(3) }
  return node.open(spec, listenerOf)
}

test('R2: a replica with a recorded epoch starts only once that term is durable', async () => {
  const cluster = await ScriptedCluster.start(1)
  let durableTerm: number | undefined
  const opening = openLearner(cluster, () => {
    durableTerm = cluster.store.get(GROUP)?.durableHardState.term
    return SILENT_LISTENER
  })
  await cluster.simulation.settle(opening)
  assert.equal(durableTerm, 3)
})

test('R6: a replica does not start as the voter that another directory of its node is', async () => {
  const { node, simulation } = await ScriptedCluster.start(1)
  const descriptor = { voters: [{ nodeId: node.nodeId, directoryId: 'lost' }] }
  const opening = node.open({ id: GROUP, directory: GROUP, config, descriptor }, () => SILENT_LISTENER)
  await assert.rejects(simulation.settle(opening), /this node's directory is not a voter/)
})

test('a replica that was stored without a descriptor takes its voters from the spec', async () => {
  const cluster = await ScriptedCluster.start(1)
  cluster.store.create(GROUP, { directory: GROUP, config, descriptor: new Uint8Array() })
  assert.deepEqual((await cluster.leading()).raft.voters.nodes, [1])
})

test("a lost leader is named only while its claim may hold, and the last epoch is the claim's or the log's", async (t) => {
  const cluster = await ScriptedCluster.start(1)
  const { node } = cluster
  assert.equal((await cluster.leading()).raft.term, 1)
  const lastClaim = t.mock.method(node.cluster.doubts, 'lastClaim')
  const lastLeader = (epoch: number, mayHold: boolean) => {
    lastClaim.mock.mockImplementation(() => ({ nodeId: asNodeId(2), epoch: asLeaderEpoch(epoch), mayHold }))
    const last = node.lastLeaderOf(GROUP)
    return [last.nodeId, last.epoch]
  }
  assert.deepEqual(lastLeader(2, true), [2, 2])
  assert.deepEqual(lastLeader(2, false), [undefined, 2])
  assert.deepEqual(lastLeader(0, true), [undefined, 1])
})
