// Tests how opening a replica with a recorded epoch depends on the directory's feature level.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asNodeId } from '../base/brand.ts'
import { FeatureLevel } from '../base/format-level.ts'
import type { RaftGroup } from './group/group.ts'
import { GROUP, ScriptedCluster } from './testing/scripted-cluster.ts'
import { SILENT_LISTENER } from './testing/sim-members.ts'

/** Opens node 1 as a learner of a group whose voters have changed. */
function openLearner({ node }: ScriptedCluster): Promise<RaftGroup> {
  const config = { segmentBytes: 1 << 20, segmentMs: 1e9, indexIntervalBytes: 4096 }
  const descriptor = { voters: [{ nodeId: asNodeId(2), directoryId: 'd2' }] }
  const spec = { id: GROUP, directory: GROUP, config, descriptor, recordedEpoch: asLeaderEpoch(3) }
  return node.open(spec, () => SILENT_LISTENER)
}

test('a replica with a recorded epoch is created only after the directory has reached the membership level', async () => {
  const cluster = await ScriptedCluster.start(2)
  const { store, simulation } = cluster
  assert.ok(store.level < FeatureLevel.MEMBERSHIP)
  const opening = openLearner(cluster)
  assert.equal(store.get(GROUP), undefined)
  await simulation.settle(opening)
  assert.equal(store.level, FeatureLevel.MEMBERSHIP)
})

test('at the membership level, creating a replica does not wait for a pending upgrade of the directory', async () => {
  const cluster = await ScriptedCluster.start(2)
  const { store, simulation } = cluster
  await simulation.settle(store.raiseLevel(FeatureLevel.MEMBERSHIP))
  const upgrading = store.raiseLevel(FeatureLevel.BATCHED_FRAMES)
  const opening = openLearner(cluster)
  await cluster.until(() => store.get(GROUP) !== undefined)
  assert.equal(store.level, FeatureLevel.MEMBERSHIP, 'the upgrade is not durable yet')
  await simulation.settle(Promise.all([upgrading, opening]))
})
