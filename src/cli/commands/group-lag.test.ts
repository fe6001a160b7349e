// The lag metric leaves out transaction markers also where the group's coordinator has no replica of the partition.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SimCluster } from '../../server/testing/sim-cluster.ts'
import { SimCommands } from '../testing/sim-commands.ts'

test('a group that has read everything has no lag, whichever node holds the partition', async () => {
  const config = {
    'transaction.state.log.num.partitions': '1',
    'offsets.topic.num.partitions': '1',
  }
  const cluster = await SimCluster.start({ config })
  const chronik = new SimCommands(cluster)
  const nodes = [1, 2, 3]
  const lagOf = async (topic: string): Promise<number> => {
    const all = nodes.map((id) => cluster.node(id).metrics)
    await cluster.settle(Promise.all(all.map((metrics) => metrics.refresh())))
    return all.reduce((sum, one) => sum + one.sum('chronik_group_lag_records', { topic }), 0)
  }
  // One of the two is not on the coordinator.
  for (const id of [1, 2]) {
    const topic = `on-${id}`
    await cluster.create(topic, { assignments: [[id]] })
    for (const input of ['a\n', 'b\n'])
      await chronik.out(`produce ${topic} --transaction`, { input })
    const reset = `group reset-offsets readers --topic ${topic} --execute --to-offset`
    await chronik.out(`${reset} 0`)
    assert.equal(await lagOf(topic), 2)
    await chronik.out(`${reset} 3`)
    assert.equal(await lagOf(topic), 0)
  }
})
