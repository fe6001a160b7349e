// What relies on fresh heartbeats must also hold between quiet peers (laws R8.12 and R8.17 to R8.21 in docs/laws.md).
// The simulation's `cells` profile has the other faults.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { metadata } from '#foundation/protocol/messages/metadata.ts'
import type { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { SimMachines } from '#node/server/testing/sim-machines.ts'

const ACLS = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'allow.everyone.if.no.acl.found': 'true',
}

/** A stale node closes the connection of a client that asks for all topics. */
async function refuses(cluster: SimCluster, id: number): Promise<boolean> {
  const client = await cluster.connect(id)
  try {
    await cluster.settle(client.send(metadata, 9, { topics: null }))
    return false
  } catch (error) {
    assert.match(String(error), /closed/)
    return true
  } finally {
    client.close()
  }
}

test('a cell that is cut off from the metadata voters, or was paused meanwhile, refuses clients in time', async () => {
  const machines = new SimMachines({ machines: 3, shards: 6, config: ACLS })
  const { cluster, ids } = machines
  const { network } = cluster.simulation
  const cell = ids.filter((id) => machines.cellOf(id) === 3)
  const cutOff = (): void =>
    network.partition([cell, ids.filter((id) => !cell.includes(id))].map((side) => side.map((id) => `node-${id}`)))
  const expectRefusal = async (isExpected: boolean, when: string): Promise<void> => {
    for (const id of cell) assert.equal(await refuses(cluster, id), isExpected, `node ${id}, ${when}`)
  }
  await machines.form()
  // The cut falls just after a request to the voters, in between, and just before the next.
  for (const waitMs of [5_000, 6_300, 7_700]) {
    await cluster.pass(waitMs)
    await expectRefusal(false, 'while it is connected')
    cutOff()
    await cluster.pass(5_000)
    await expectRefusal(false, 'after 5 s')
    await cluster.pass(7_200)
    await expectRefusal(true, 'after 12.2 s')
    network.heal()
    await cluster.pass(6_000)
  }
  await cluster.pass(5_000)
  for (const id of cell) cluster.host(id).pause()
  cutOff()
  await cluster.pass(12_000)
  for (const id of cell) cluster.host(id).resume()
  for (let ms = 0; ms < 15_000; ms += 500) {
    await expectRefusal(true, `${ms} ms after its pause`)
    await cluster.pass(500)
  }
})

/** Three machines of six shards. The cells are 1 to 3, 4 to 6, and so on. */
async function idleMachines(assignments: number[][]) {
  const machines = new SimMachines({ machines: 3, shards: 6 })
  const { cluster } = machines
  await machines.form()
  await cluster.create('t', { assignments })
  await cluster.pass(5_000)
  const seeingUp = (node: number): number[] =>
    cluster.up.filter((id) =>
      cluster
        .node(id)
        .admin.view()
        .nodes.some(({ nodeId, up }) => nodeId === node && up),
    )
  return { machines, cluster, seeingUp }
}

test("a power cut is also reported to a node that is a partner of all the victim's partners", async () => {
  // Node 7 shares a group with 11 and 12, but none with 10.
  const { machines, cluster, seeingUp } = await idleMachines([[7, 11, 12]])
  machines.powerCut(10)
  await cluster.pass(2_500)
  assert.deepEqual(seeingUp(10), [])
})

test('a power cut is reported although the node was reported as late just before', async () => {
  const { machines, cluster, seeingUp } = await idleMachines([[7, 8, 9]])
  cluster.host(10).pause()
  await cluster.pass(720)
  cluster.host(10).resume()
  await cluster.pass(200)
  assert.deepEqual(seeingUp(10), machines.ids)
  machines.powerCut(10)
  await cluster.pass(3_500)
  assert.deepEqual(seeingUp(10), [])
})

test('one pause of a machine does not delay a later failover, but repeated stalls do', async () => {
  for (const pauses of [1, 2]) {
    const { machines, cluster, seeingUp } = await idleMachines([[7, 8, 9]])
    for (let i = 0; i < pauses; i++) {
      for (const id of machines.nodesOf(2)) cluster.host(id).pause()
      await cluster.pass(8_000)
      for (const id of machines.nodesOf(2)) cluster.host(id).resume()
      await cluster.pass(5_000)
    }
    await cluster.until('node 7 leads', () => cluster.leaderOf('t', 0) === 7)
    machines.powerCut(7)
    await cluster.pass(2_500)
    assert.deepEqual(seeingUp(7), pauses === 1 ? [] : machines.nodesOf(2))
    if (pauses > 1) await cluster.pass(5_000)
    assert.ok([8, 9].includes(cluster.partition(9, 't', 0).leader!))
  }
})
