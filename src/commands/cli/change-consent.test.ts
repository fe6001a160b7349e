import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { SimulatedCliRunner } from './testing/sim-commands.ts'

test('a change needs consent only if it deletes records or breaks the order of keys, also in a script', async () => {
  const cluster = await SimCluster.start({ nodes: 1 })
  const shell = new SimulatedCliRunner(cluster)
  for (const name of ['prices', 'empty']) await shell.out(`topic create ${name} -p 1 -c cleanup.policy=compact`)
  for (const topic of ['prices', 'orders', 'read --transaction']) {
    await shell.out(`produce ${topic} -k :`, { input: 'a:1\na:2\n' })
  }
  await shell.out('produce logs', { input: '1\n2\n' })
  for (const topic of ['orders', 'logs']) await shell.out(`consume ${topic} --group slow --max 1`)
  await shell.out('consume read --group fast --until-end')
  const state = async () => (await shell.out('topic list')) + (await shell.out('topic describe orders'))
  const before = await state()
  for (const [line, reason] of [
    ['cluster config set log.retention.ms=1', /will be deleted now/],
    ['topic alter orders -c retention.ms=86400', /up to 2 of its 2 records will be deleted now/],
    ['topic alter orders -c cleanup.policy=compact', /only the newest of each key/],
    ['topic alter prices --partitions 3', /is compacted/],
    ['topic alter orders -c segment.ms=60000 --partitions 3', /group slow has unread records/],
  ] as const) {
    const [script, unanswered] = [await shell.run(line), await shell.run(line, { answer: 'none' })]
    assert.deepEqual([script.code, unanswered.code], [2, 1], line)
    assert.match(script.said, reason)
    assert.match(script.said, /nothing was changed: .*\n.* --yes$/)
  }
  assert.equal(await state(), before)
  assert.equal(await shell.out('cluster config --json'), '')
  for (const line of [
    'cluster config set log.retention.ms=500000000',
    'topic alter orders -c retention.ms=259200000 -c retention.bytes=1000000',
    ...['empty', 'read', 'logs'].map((topic) => `topic alter ${topic} --partitions 3`),
    'topic alter prices --partitions 3 --yes',
    'topic alter orders -c retention.ms=1 --yes',
  ]) {
    await shell.out(line)
  }
})
