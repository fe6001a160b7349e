// What relies on fresh heartbeats must also hold where the metadata voters are quiet peers (laws R8.12 and R8.21 in docs/laws.md).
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
