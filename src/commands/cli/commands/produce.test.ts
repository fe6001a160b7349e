// Tests the keys of `chronik produce`, what it says it has created, and what it reports when a record cannot be acknowledged.

import assert from 'node:assert/strict'
import { before, test } from 'node:test'
import { partitionOfKey } from '#foundation/records/partitioner.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { SimulatedCliRunner } from '../testing/sim-commands.ts'

let cluster: SimCluster
let chronik: SimulatedCliRunner

before(async () => {
  cluster = await SimCluster.start()
  chronik = new SimulatedCliRunner(cluster)
})

test('--key gives the key, and -k with a text that looks like one is refused', async () => {
  await chronik.out('topic create orders --partitions 1')
  const json = '{"id":"order-7"}\n'
  for (const [options, input, code, said] of [
    ['-k order-7', json, 1, /^line 1 would be split.*use --key order-7 [^]*0 records written/],
    ['-k order-7 --trim', `\n ${json}`, 1, /^line 2 would be split/],
    ['-k order-7', 'paid\n', 1, /no key separator.*--key gives/],
    ['-k SEP', 'aSEP1\n', 1, /^line 1 would be split at "SEP".*--key-separator SEP to confirm the split/],
    ['--key-separator SEP', 'bSEP2\n', 0, /^$/],
    ['-k |', '{"c":1}|[3]\n', 0, /^$/],
    ['-k ,', '[4,5]\n', 1, /^line 1 is one JSON value/],
    ['-k , --lines', '[4,5]\n', 0, /^$/],
    ['--key order-7', `${json}6\n`, 0, /^$/],
    ['--key x --key-format int32', '7\n', 1, /the key "x"/],
    ['--key x -k :', '', 2, /either --key or/],
    ['--key x --json', '', 2, /omit --key$/],
  ] as const) {
    const result = await chronik.run(`produce orders --quiet ${options}`, { input })
    assert.equal(result.code, code, options)
    assert.match(result.said, said)
  }
  const stored = await chronik.out('consume orders --until-end -k = --brokers node-2:9092')
  assert.equal(stored, `b=2\n{"c":1}=[3]\n[4=5]\norder-7=${json}order-7=6\n`)
})

test('a command says once which topic or group it has created along the way', async () => {
  for (const [line, ...notes] of [
    ['produce ordres', 'created topic ordres with 1 partition, because it did not exist'],
    ['produce ledger --transaction', 'created topic ledger with 1 partition, because it did not exist'],
    [
      'produce mail --delay 1h',
      'created topic mail with 1 partition, because it did not exist',
      'created topic mail-scheduled with 1 partition, in which the records wait until they are due',
    ],
    ['consume ordres --until-end --group biling', 'creating consumer group biling, because it did not exist'],
    ['consume ordres --until-end --share workres', 'created share group workres, because it did not exist'],
    [
      'group reset-offsets audit --topic ordres --to-latest --execute',
      'created consumer group audit, because it did not exist',
    ],
    ['produce silent --quiet'],
  ] as const) {
    for (const wanted of [notes, []]) {
      const { code, said } = await chronik.run(line, { input: 'a\n' })
      assert.deepEqual([code, said.match(/^creat.*/gm) ?? []], [0, wanted], said)
    }
  }
})

test('a document is never cut into lines, and --whole sends it as one record', async () => {
  const json = '{\n  "id": 7\n}\n'
  const { code, said } = await chronik.run('produce split', { input: '<order>\n</order>' })
  assert.equal(code, 1)
  assert.match(said, /XML document.*--whole[^]*0 records written/)
  assert.match((await chronik.run('produce split', { input: json })).said, /each object becomes one record/)
  await chronik.out('produce split --whole', { input: json })
  assert.equal(await chronik.out('consume split --until-end -k ='), `={"id":7}\n=${json}\n`)
})

test('a line that is too large is named, and leaves no hole', async () => {
  await chronik.out('topic create small --partitions 1 --config max.message.bytes=10000')
  const input = `a\n${'x'.repeat(10_000)}\nb\n`
  const ofFile = await chronik.run('produce small', { input, isFile: true })
  assert.match(
    ofFile.said,
    /line 2: the record takes \d+ bytes, more than the max.message.bytes[^]*nothing was written/,
  )
  assert.equal((await chronik.run('produce small', { input })).code, 1)
  assert.equal(await chronik.out('consume small --until-end'), 'a\n')
  assert.equal((await chronik.run('produce small --codec gzip', { input })).code, 0)
})

test('a record that is past the retention is refused, also before its topic exists', async () => {
  const input = '{"key":"a","value":"new"}\n{"key":"b","value":"old","timestamp":"2001-01-01"}\n'
  const missing = await chronik.run('produce aged --json', { input, isFile: true })
  assert.match(missing.said, /^line 2: .* retention of aged \(7 days\).*"chronik topic create .*\nnothing was written$/)
  assert.doesNotMatch(await chronik.out('topic list'), /aged/)
  await chronik.out('topic create aged')
  const piped = await chronik.run('produce aged --json', { input })
  assert.match(piped.said, /^line 2: .*"chronik topic alter [^]*1 record written/)
  assert.deepEqual([missing.code, piped.code, await chronik.out('consume aged --until-end')], [1, 1, 'new\n'])
  await chronik.out('produce aged --json --allow-expired', { input })
  for (const [i, config] of [
    'retention.ms=-1',
    'cleanup.policy=compact',
    'message.timestamp.type=LogAppendTime',
  ].entries()) {
    await chronik.out(`topic create kept-${i} --config ${config}`)
    await chronik.out(`produce kept-${i} --json`, { input })
  }
})

test('plain text is refused where the topic holds binary values', async () => {
  await chronik.out('produce counts --value-format int64', { input: '7\n' })
  const { code, said } = await chronik.run('produce counts', { input: '8\n' })
  assert.equal(code, 1)
  assert.match(said, /^the value is plain text, .*--value-format int64[^]*0 records written/)
  await chronik.out('produce counts --value-format string', { input: '8\n' })
})

test('--tombstone takes its keys from --key, or else from the lines', async () => {
  const refused = await chronik.run('produce gone --tombstone --key ada')
  assert.match(`${refused.code} ${refused.said}`, /^1 .*gone is not a compacted topic/s)
  await chronik.out('topic create gone --config cleanup.policy=compact')
  const unmeant = await chronik.run('produce gone --json', { input: '{"key":"ada"}' })
  assert.match(unmeant.said, /^line 1: .* write "value": null/)
  const { said } = await chronik.run('produce gone --tombstone --key ada', { input: 'unread\n', open: true })
  assert.match(said, /warning: .* ignores standard input/)
  await chronik.run('produce gone --tombstone', { input: 'bob\r\n\r\neve\r\n' })
  const stored = await chronik.out('consume gone --until-end --json')
  assert.deepEqual(
    stored.match(/"key".*/g),
    ['ada', 'bob', 'eve'].map((key) => `"key":"${key}","value":null}`),
  )
})

test('a tombstone goes to every partition that has its key', async () => {
  await chronik.out('topic create people --partitions 3 --config cleanup.policy=compact')
  const hashed = (key: string, shift = 0) => (partitionOfKey(Buffer.from(key), 3) + shift) % 3
  const places = [
    ['ada', 1],
    ['ada', 2],
    ['bob', 1],
    ['cem', 1],
  ] as const
  const values = places.map(([key, shift]) => ({ key, value: 'v', partition: hashed(key, shift) }))
  await chronik.out('produce people --json', { input: JSON.stringify(values) })
  await chronik.out('produce people --tombstone', { input: 'ada\neve\n', isFile: true })
  await chronik.out('produce people --json', { input: '{"key":"bob","value":null}' })
  await chronik.out('produce people --tombstone --key cem --repartition')
  const tombstones = await chronik.out('consume people --until-end --where .=null --format %k%p\\n')
  const expected = [...places.slice(0, 3), ['cem', 0], ['eve', 0]] as const
  assert.deepEqual(
    tombstones.trim().split('\n').toSorted(),
    expected.map(([key, shift]) => key + hashed(key, shift)).toSorted(),
  )
})

test('a copy is refused if its topic would keep less than the source', async () => {
  const copy = async (source: string, target: string) => {
    const input = await chronik.out(`consume ${source} --until-end --json`)
    const { code, said } = await chronik.run(`produce ${target} --json --quiet`, { input })
    return `${code} ${said}`
  }
  for (const topic of ['state --config cleanup.policy=compact', 'archive --config retention.ms=-1', 'events']) {
    await chronik.out(`topic create ${topic}`)
    await chronik.out(`produce ${topic.split(' ')[0]} --key k`, { input: 'v\n' })
  }
  assert.match(await copy('archive', 'renamed'), /^1 .*topic create --partitions 1 --config retention.ms=-1 renamed/)
  assert.match(await copy('state', 'events --repartition'), /^1 .*alter --config cleanup.policy=compact events/)
  await chronik.out('topic create renamed --config cleanup.policy=compact')
  assert.match(await copy('archive', 'renamed'), /^1 .*alter --config cleanup.policy=delete --config retention.ms=-1/)
  assert.equal(await chronik.out('consume renamed --until-end'), '')
  assert.equal(await copy('state', 'renamed'), '0 ')
  assert.equal(await copy('state', 'archive'), '0 ', 'nothing expires')
  assert.equal(await copy('archive', 'events'), '0 ', 'a replay into a topic that is in use')
  assert.equal(await copy('state', 'scratch --allow-shorter-retention'), '0 ')
})

test("a copied record joins its key's partition, unless the topics are alike", async () => {
  for (const [topic, count] of Object.entries({ source: 2, wider: 3, alike: 2, foreign: 3, exact: 3 }))
    await chronik.out(`topic create ${topic} --partitions ${count}`)
  const keys = [...'abcdefgh']
  // As if another client's hash had put every key into partition 1.
  await chronik.out('produce source -k : --partition 1', { input: keys.map((key) => `${key}:1\n`).join('') })
  const input = await chronik.out('consume source --until-end --json')
  const placesIn = async (topic: string) =>
    (await chronik.out(`consume ${topic} --until-end --format %k%p\\n`)).trim().split('\n').toSorted()
  const byKey = (count: number) => keys.map((key) => key + partitionOfKey(Buffer.from(key), count))
  const unmoved = keys.map((key) => `${key}1`)
  for (const topic of ['wider', 'alike', 'created']) await chronik.out(`produce ${topic} --json`, { input })
  assert.deepEqual([await placesIn('wider'), await placesIn('created')], [byKey(3), byKey(1)])
  assert.deepEqual(await placesIn('alike'), unmoved)

  const fromElsewhere = { input: input.replaceAll('"source"', '"elsewhere"'), isFile: true }
  const { code, said } = await chronik.run('produce foreign --json', fromElsewhere)
  assert.equal(code, 1)
  assert.match(said, /--repartition .* --keep-partitions .*\nnothing was written$/)
  await chronik.out('produce foreign --json --repartition', fromElsewhere)
  await chronik.out('produce exact --json --keep-partitions', fromElsewhere)
  assert.deepEqual([await placesIn('foreign'), await placesIn('exact')], [byKey(3), unmoved])
  await chronik.out('produce pinned --json --partition 0', fromElsewhere)
})

test('a timeout suggests checking for a majority, and other failures do not', async () => {
  await cluster.create('late')
  const tooLarge = await chronik.run('produce late', { input: `${'x'.repeat(2_000_000)}\n` })
  assert.equal(tooLarge.code, 1)
  assert.doesNotMatch(tooLarge.said, /majority/)
  for (const id of [2, 3]) cluster.kill(id)
  await cluster.pass(5000)
  const { code, out, said } = await chronik.run('produce late --timeout 5 --http node-1:6092', { input: 'a\n' })
  assert.deepEqual([code, out], [1, ''])
  assert.match(
    said,
    /^not acknowledged in 5000 ms.*\n.*needs a majority.*"chronik cluster status --http node-1:6092"\n/,
  )
  assert.match(said, /\n0 records written, 1 not written, 0 may have been written$/)
})
