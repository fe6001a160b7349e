// Tests that the lag metrics exclude transaction markers and, for share groups, deleted records, even if the coordinator's node has
// no replica of the partition.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { SimulatedCliRunner } from '../testing/sim-commands.ts'

test('a group that has read everything has no lag, whichever node holds the partition', async () => {
  const config = { 'transaction.state.log.num.partitions': '1', 'offsets.topic.num.partitions': '1' }
  const cluster = await SimCluster.start({ config })
  const chronik = new SimulatedCliRunner(cluster)
  const nodes = [1, 2, 3]
  const lagOf = async (topic: string): Promise<number> => {
    const all = nodes.map((id) => cluster.node(id).metrics)
    await cluster.settle(Promise.all(all.map((metrics) => metrics.refresh())))
    return all.reduce((sum, one) => sum + one.sum('chronik_group_lag_records', { topic }), 0)
  }
  // One of the two partitions is not on the coordinator's node.
  for (const id of [1, 2]) {
    const topic = `on-${id}`
    await cluster.create(topic, { assignments: [[id]] })
    for (const input of ['a\n', 'b\n']) await chronik.out(`produce ${topic} --transaction`, { input })
    const reset = `group reset-offsets readers --topic ${topic} --execute --to-offset`
    await chronik.out(`${reset} 0`)
    assert.equal(await lagOf(topic), 2)
    await chronik.out(`${reset} 3`)
    assert.equal(await lagOf(topic), 0)
  }
  await chronik.out('group reset-offsets readers --topic on-2 --execute --to-earliest')
  assert.match(await chronik.out('group describe readers --topics'), /\non-1 +1 +0 +0\non-2 +1 +2 +2\n$/)
})

test('deleted records do not count as lag of an idle share group, whichever node holds the partition', async () => {
  const config = {
    'transaction.state.log.num.partitions': '1',
    'share.coordinator.state.topic.num.partitions': '1',
    'offsets.topic.num.partitions': '1',
  }
  const cluster = await SimCluster.start({ config })
  const chronik = new SimulatedCliRunner(cluster)
  const all = [1, 2, 3].map((id) => cluster.node(id).metrics)
  for (const [topic, id, option] of [
    ['plain-1', 1, '--quiet'],
    ['plain-2', 2, '--quiet'],
    ['marked', 3, '--transaction'],
  ] as const) {
    await cluster.create(topic, { assignments: [[id]] })
    await chronik.out(`produce ${topic} ${option}`, { input: 'a\nb\nc\n' })
    await chronik.out(`group reset-offsets ${topic} --share --topic ${topic} --to-earliest --execute`)
    await chronik.out(`topic trim ${topic} --before 2 --yes`)
    const { progress } = JSON.parse(await chronik.out(`group describe ${topic} --json`))
    assert.partialDeepStrictEqual(progress, [{ startOffset: 2, lag: 1 }])
    await cluster.settle(Promise.all(all.map((metrics) => metrics.refresh())))
    const lags = all.map((metrics) => metrics.sum('chronik_share_lag_records', { topic }))
    assert.deepEqual(
      lags.toSorted((a, b) => a - b),
      [0, 0, 1],
    )
  }
})

test('partitions without a commit are listed and counted, not left out', async () => {
  const config = { 'share.coordinator.state.topic.num.partitions': '1', 'offsets.topic.num.partitions': '1' }
  const cluster = await SimCluster.start({ config })
  const chronik = new SimulatedCliRunner(cluster)
  await cluster.create('three', { assignments: [[1], [2], [3]] })
  await chronik.out('produce three -p 1', { input: 'a\nb\nc\n' })
  await chronik.out('topic trim three -p 1 --before 1 --yes')
  const uncommitted = async (group: string): Promise<number> => {
    const all = [1, 2, 3].map((id) => cluster.node(id).metrics)
    await cluster.settle(Promise.all(all.map((metrics) => metrics.refresh())))
    const name = 'chronik_group_uncommitted_partitions'
    return all.reduce((sum, one) => sum + one.sum(name, { group }), 0)
  }
  for (const group of ['readers', 'workers --share']) {
    await chronik.out(`group reset-offsets ${group} --topic three:0 --to-earliest --execute`)
    const described = await chronik.out(`group describe ${group.split(' ')[0]}`)
    assert.match(described, /three +1 +-.*\nthree +2 +-/)
    assert.match(described, /the lag leaves out 2 partitions without a \w+ offset, with up to 2 records/)
  }
  assert.equal(await uncommitted('readers'), 2)
  await chronik.out('group reset-offsets readers --topic three --to-earliest --execute')
  assert.doesNotMatch(await chronik.out('group describe readers'), /without/)
  assert.equal(await uncommitted('readers'), 0)

  const idle = chronik.start('consume three --group idle --from end')
  await cluster.pass(10_000)
  assert.equal(await uncommitted('idle'), 2)
  idle.stop()
  await idle.result()
})
