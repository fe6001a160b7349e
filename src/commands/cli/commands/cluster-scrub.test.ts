// Tests `chronik cluster scrub` on simulated nodes.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { corruptBatch } from '#node/server/testing/scrubbed.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { runClusterCommand } from '../testing/sim-cluster-command.ts'

test('the exit code tells repaired damage from damage that remains, and from a node that is down', async () => {
  const cluster = await SimCluster.start()
  await cluster.create('all', { assignments: [[1, 2, 3]] })
  await cluster.create('one', { assignments: [[2]] })
  for (const topic of ['all', 'one']) await cluster.writeEach(topic, ['a', 'b'])
  await cluster.stop(2)
  await cluster.boot(2)
  const operator = { cluster, env: cluster.simulation.host('operator').boot(), may: () => true }
  cluster.host(3).faults.hasDirectIo = false
  corruptBatch(cluster.host(2), 'all', 0)
  const repaired = await runClusterCommand(operator, 'scrub --wait')
  assert.equal(repaired.code, 0, repaired.said)
  assert.match(repaired.out, /node 2: found damage in logs\/all-0\.\d+\/0{20}\.log\nnode 3: direct I\/O is unavailable/)
  assert.equal((await runClusterCommand(operator, 'status --fail-on-unrepairable')).code, 0)

  corruptBatch(cluster.host(2), 'one', 1)
  await cluster.stop(3)
  const unknown = await runClusterCommand(operator, 'status --fail-on-unrepairable')
  assert.equal(unknown.code, 1)
  assert.match(unknown.said, /node 3 .*, so unrepairable damage cannot be ruled out/)
  const remains = await runClusterCommand(operator, 'scrub --wait')
  assert.deepEqual([remains.code, remains.said], [1, 'node 2 has 1 damaged file; node 3 is down'])
  assert.match(remains.out, /not repaired: logs\/one-0.*offsets 1 to 1: no other replica can supply/)
  await cluster.pass(3_000)
  assert.equal((await runClusterCommand(operator, 'status')).code, 0)
  const status = await runClusterCommand(operator, 'status --json --fail-on-unrepairable')
  assert.equal(status.code, 1)
  assert.match(status.out, /"state":"unrepairable"/)
  assert.match(status.said, /node 2 has unrepairable damage; node 3 is down/)

  const may = (operation: AclOperation, ...asked: unknown[]) =>
    operation !== AclOperation.alter && !asked.includes('one')
  const hidden = await runClusterCommand({ ...operator, may }, 'scrub --status --json')
  assert.match(hidden.out, /"file":null,"from":1,"to":2,"state":"unrepairable"/)
  assert.doesNotMatch(hidden.out, /one-0/)

  await cluster.boot(3)
  for (const line of ['scrub --status', 'status --fail-on-unrepairable']) {
    await cluster.stop(2)
    await cluster.boot(2)
    const restarted = await runClusterCommand(operator, line)
    assert.equal(restarted.code, 1, line)
    assert.match(restarted.said, /node 2 has (1 damaged file|unrepairable damage)/)
  }
})
