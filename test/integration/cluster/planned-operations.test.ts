// Tests that no report shows an outage while leaders and replicas move by plan, and that a real outage still shows.

import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { nodeSurvivalSentence } from '#foundation/base/features/survival-text.ts'
import { type ClusterAdmin, isUnderReplicated } from '#node/admin/cluster-admin.ts'
import { computeClusterStatus } from '#node/admin/cluster-status.ts'
import { SimReassignments } from '#node/server/testing/moves.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'

const NO_OUTAGE = /^(Survives|The loss of)/

/** Returns the cluster, and a function that computes a node's status at the first moment in which `isDue` holds for it. */
async function start(t: TestContext, replicas: readonly number[]) {
  const sim = SimCluster.off({ nodes: 4 })
  const moves = new SimReassignments(sim)
  await sim.boot(...sim.ids)
  await sim.create('t', { assignments: [replicas] })
  await sim.pass(2_000)
  const { timers } = sim.simulation.host('operator').boot()
  const statusWhen = async (id: number, begin: () => unknown, isDue: (admin: ClusterAdmin) => boolean) => {
    const { admin } = sim.node(id)
    // The survey precedes the operation, because the moment would pass during a new one.
    const survey = await sim.settle(admin.surveyReplicas())
    t.mock.method(admin, 'surveyReplicas', async () => survey)
    begin()
    await sim.until('the moment', () => isDue(admin))
    return nodeSurvivalSentence(await sim.settle(computeClusterStatus(admin, timers)))
  }
  return { sim, moves, statusWhen }
}

const hasNoLeader = (admin: ClusterAdmin): boolean => admin.partitionsOf('t')[0]!.leader === null

const OPERATIONS: Record<string, (sim: SimCluster, id: number) => unknown> = {
  drain: (sim, id) => sim.node(id).admin.drain(id),
  'controlled shutdown': (sim, id) => sim.node(id).stop(),
  removal: (sim, id) => sim.node(id).admin.scaling.removeNode(id),
}

for (const [name, operate] of Object.entries(OPERATIONS)) {
  test(`the leader change of a ${name} is no outage`, async (t) => {
    const { sim, statusWhen } = await start(t, [1, 2, 3])
    assert.match(await statusWhen(2, () => operate(sim, 1), hasNoLeader), NO_OUTAGE)
  })
}

test('a change of the controller is no outage', async (t) => {
  const { sim, statusWhen } = await start(t, [1, 2, 3])
  const controller = sim.node(1).admin.view().controller.leader!
  const hasNoController = (admin: ClusterAdmin): boolean => admin.view().controller.leader === null
  assert.match(
    await statusWhen(controller === 1 ? 2 : 1, () => sim.node(controller).stop(), hasNoController),
    NO_OUTAGE,
  )
})

test('a voter that a reassignment has just removed does not make its partition unwritable', async (t) => {
  const { moves, statusWhen } = await start(t, [1, 2])
  const move = () => moves.metadata.alterReassignments([{ topic: 't', partition: 0, replicas: [1] }])
  const hasLeftIsr = (admin: ClusterAdmin) => !hasNoLeader(admin) && isUnderReplicated(admin.partitionsOf('t')[0]!)
  assert.match(await statusWhen(1, move, hasLeftIsr), NO_OUTAGE)
})

test('an election that fails is an outage, although all replicas are up', async (t) => {
  const { sim, statusWhen } = await start(t, [1, 2, 3])
  const isStuck = (admin: ClusterAdmin): boolean => {
    if (hasNoLeader(admin)) for (const id of [1, 2, 3]) sim.host(id).stallDisk(5_000)
    return hasNoLeader(admin)
  }
  const status = await statusWhen(2, () => sim.node(1).admin.drain(1), isStuck)
  assert.match(status, /^The cluster is failing now: it has 1 partition offline/)
})
