import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { SimulatedCliRunner } from '../testing/sim-commands.ts'

test('a group that passes deleted records gets the rest, and fails once; it commits none that a reader or a condition drops', async () => {
  const chronik = new SimulatedCliRunner(await SimCluster.start({ nodes: 1 }))
  const read = async () => {
    const { code, out } = await chronik.run('consume orders --group billing --from end --until-end --quiet')
    return [code, out]
  }
  await chronik.out('produce orders', { input: 'a\n' })
  assert.deepEqual(await read(), [0, ''])
  await chronik.out('produce orders --transaction', { input: 'b\n' })
  assert.deepEqual(await read(), [0, 'b\n'])
  await chronik.out('topic trim orders --before end --yes')
  assert.deepEqual(await read(), [0, ''])
  for (const [before, rest] of [
    ['-1', 'd\n'],
    ['end', ''],
  ]) {
    await chronik.out('produce orders', { input: 'c\nd\n' })
    await chronik.out(`topic trim orders --before ${before} --yes`)
    assert.deepEqual(await read(), [1, rest])
    assert.deepEqual(await read(), [0, ''])
  }

  await chronik.out('produce orders', { input: 'e\nf\n' })
  const line = 'consume orders --group billing --until-end'
  const cut = await chronik.run(line, { writesRead: 1 })
  assert.match(`${cut.code} ${cut.said}`, /^1 the output was closed/)
  const filtered = await chronik.run(`${line} --where .=f`)
  assert.match(`${filtered.code} ${filtered.said}`, /^2 .*--commit-skipped/)
  assert.equal(await chronik.out(line, { writesRead: Infinity }), 'e\nf\n')
  assert.deepEqual(await read(), [0, ''])
})
