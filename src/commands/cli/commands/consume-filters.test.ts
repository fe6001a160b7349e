// Tests that the filters and formats of `consume` and `produce` work as intended, or report what they could not apply.

import assert from 'node:assert/strict'
import { before, test } from 'node:test'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { SimulatedCliRunner } from '../testing/sim-commands.ts'

let cluster: SimCluster
let chronik: SimulatedCliRunner
before(async () => {
  cluster = await SimCluster.start({})
  chronik = new SimulatedCliRunner(cluster)
  for (const topic of ['orders', 'counts', 'copy', 'ids']) await cluster.create(topic, { assignments: [[1]] })
  const input = 'order-4711\t{"total":900}\norder-2\t{"total":5}\nnote\tplain\n'
  await chronik.out('produce orders -k \\t', { input })
})

test('text keys and comparisons select records, and the untested ones are counted', async () => {
  assert.equal(await chronik.out('consume orders -e -p 0 -p 0 --where-key .=order-4711'), '{"total":900}\n')
  const { out, said } = await chronik.run('consume orders -e -k \\t --where total>890')
  assert.equal(out, 'order-4711\t{"total":900}\n')
  assert.match(said, /could not test 1 of 3 records: 1 whose value is not JSON/)
  const hints = {
    '--where totl=5': /2 without that field \(did you mean total\?\)/,
    '--where-key order-2': /--where-key \.=order-2 compares the whole key/,
    '--where-key .=Order-2': /matched none of 3 records; one of them has "order-4711"/,
    '--format json': /not the name of a format/,
  }
  for (const [options, hint] of Object.entries(hints)) {
    assert.match((await chronik.run(`consume orders -e ${options}`)).said, hint)
  }
})

test('a consumer that follows a topic warns before it ends', async () => {
  const follower = chronik.start('consume orders --where totl=5')
  await cluster.until('the warning', () => follower.said.length > 0)
  follower.stop()
  assert.equal((await follower.result()).said.match(/could not test/g)?.length, 1)
})

test('keys and values of the standard serializers are written, filtered, printed and copied', async () => {
  const formats = '--key-format int64 --value-format double'
  await chronik.out(`produce counts -k : ${formats}`, { input: '9007199254740993:1.5\n-1:2\n' })
  const selected = await chronik.out(`consume counts -e -K ${formats} --where-key .>0`)
  assert.equal(selected, '9007199254740993\t1.5\n')
  assert.match((await chronik.run('consume counts -e -K')).said, /try .*--key-format int64/)

  await chronik.out('produce copy --json', { input: await chronik.out(`consume counts -e --json ${formats}`) })
  const hex = await chronik.out('consume copy -e -n 1 -K --key-format hex --value-format hex')
  assert.equal(hex, '0020000000000001\t3ff8000000000000\n')

  const unfit = await chronik.run('consume counts -e --key-format int32')
  assert.deepEqual([unfit.code, /2 records did not have the given format/.test(unfit.said)], [1, true])
  const refused = await chronik.run('produce counts -k : --key-format int32', { input: '2147483648:a\n' })
  assert.match(refused.said, /line 1: the key "2147483648" is not a valid int32/)
  const text = await chronik.run('produce counts -k : --value-format double', { input: '7:1\n' })
  assert.match(text.said, /^the key is plain text.*--key-format int64/)
})

test('a key condition with a missing or wrong format suggests a fix and reports the records that were not tested', async () => {
  // The int64 encoding of 20000000 starts with the same bytes as a schema registry header with schema id 1.
  await chronik.out('produce ids -k : --key-format int64', { input: '5:a\n20000000:b\n' })
  const missing = await chronik.run('consume ids -e --where-key .=5')
  assert.equal(missing.code, 1)
  assert.match(missing.said, /the conditions need --key-format, such as int64, for binary keys/)

  await chronik.out('produce ids -k : --key-format int32', { input: '6:c\n' })
  const wrong = await chronik.run('consume ids -e -q --key-format int32 --where-key .=5')
  assert.deepEqual([wrong.code, wrong.out], [1, 'a\nb\n'])
  assert.match(wrong.said, /could not test 2 of 3 records: 2 whose key failed to decode \(these pass/)
})

test('a JSON record that contradicts itself or the options is not accepted silently', async () => {
  const both = await chronik.run('produce orders --json', { input: '{"key":"a","keyBase64":"Yg=="}' })
  assert.match(both.said, /give either "key" or "keyBase64"/)
  const moved = await chronik.run('produce orders --json -p 1', { input: '{"value":"a","partition":0}' })
  assert.match(moved.said, /"partition": 0 contradicts --partition/)
})
