// Tests produce and consume with files, CSV tables, the last N records and several topics, and tests `topic trim`.

import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { Cluster } from '#clients/client/cluster.ts'
import { TransactionalProducer } from '#clients/client/transactions/transactional-producer.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { Chronik } from '#node/server/chronik.ts'
import { createCommandRunner, type RunCommand } from '../testing/run-command.ts'

let node: Chronik
let run: RunCommand

before(async () => {
  const config = { 'group.initial.rebalance.delay.ms': '0', 'transaction.state.log.num.partitions': '1' }
  node = await Chronik.start({ config })
  run = createCommandRunner(node.bootstrap)
})
after(() => node.stop())

const sorted = (text: string): string[] => text.trim().split('\n').toSorted()

test('an invalid line rejects a whole file, but from a pipe the preceding lines are written', async () => {
  await run('topic create menu')
  const text = '{"value":"tea"}\r\n\r\n{"value":"Caf\xe9"}\r\n'
  const latin1 = Buffer.from(text, 'latin1')
  const refused = await run('produce menu --json', { file: latin1 })
  assert.equal(refused.code, 1)
  assert.match(refused.said, /line 3: this is not UTF-8.*--encoding windows-1252.*\nnothing was wr/)
  assert.equal((await run('consume menu -e')).out, '')
  const named = await run('produce menu --json --encoding windows-1252', { file: latin1 })
  assert.deepEqual([named.code, named.said], [0, '2 records, 8 bytes written to menu'])
  assert.equal((await run('consume menu -e')).out, 'tea\nCafé\n')
  const piped = await run('produce menu --json', { input: ['{"value":"x"}\n\n', '{"valu'] })
  assert.match(
    piped.said,
    /line 3: invalid JSON.*\nthe rest of the input was not sent.*\n1 record written, 0 not written/,
  )
  assert.equal((await run('consume menu -e --from 2')).out, 'x\n')
})

test('a file is given by name or on standard input', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'chronik-records-'))
  try {
    const path = join(folder, 'lines.json')
    writeFileSync(path, '{"value":"1"}\n{"value":"2"}\n')
    assert.equal((await run(['produce', 'named', path, '--json'])).code, 0)
    assert.equal((await run('consume named -e')).out, '1\n2\n')
    writeFileSync(path, '')
    assert.match((await run(['produce', 'named', path])).said, /^0 records, /)
    const missing = await run(['produce', 'named', `${path}x`])
    assert.deepEqual([missing.code, /there is no file .*jsonx/.test(missing.said)], [2, true])
    const noFile = await run(['produce', 'named', folder])
    assert.deepEqual(
      [noFile.code, / is not a regular file; pipe its content/.test(noFile.said)],
      [2, true],
      noFile.said,
    )
  } finally {
    rmSync(folder, { recursive: true })
  }
})

test("a spreadsheet's table becomes JSON with keys", async () => {
  const file = Buffer.from('Stock\r\n\r\nsku;name;price\r\n7;Tee;1,50\r\n8;"Caf\xe9";2\r\n', 'latin1')
  const args = 'produce stock --csv --key-column sku'
  assert.match((await run(args, { file })).said, /line 5: this is not UTF-8.*--encoding windows-1252/)
  const sent = await run(`${args} --encoding latin1`, { file })
  assert.match(
    sent.said,
    /^warning: skipped line 1 as a title: "Stock"\nline 3 is the header: sku, name, price\ncreated topic stock .*\n2 records, /,
  )
  assert.equal(
    (await run('consume stock -e -K')).out,
    '7\t{"sku":"7","name":"Tee","price":"1,50"}\n8\t{"sku":"8","name":"Café","price":"2"}\n',
  )
  for (const [line, said] of [
    ['produce stock --csv --json', /either --json or --csv/],
    ['produce stock --csv -k :', /--key-column/],
    ['produce stock --key-column sku', /need --csv/],
    ['produce stock --csv --delimiter ab', /a single character/],
    ['produce stock --encoding latin1', /needs --trim/],
    ['produce stock --json --trim', /omit --trim/],
  ] as const) {
    const { code, said: heard } = await run(line)
    assert.deepEqual([code, said.test(heard)], [2, true], heard)
  }
})

test('progress is shown as a percentage if the input size is known', async () => {
  const file = Buffer.from('{"value":"x"}\n'.repeat(1000))
  const { progress, said } = await run('produce far --json', { file })
  assert.match(progress.join(), /^\d+%, checking; about .*,\d+%, \d+ records, /)
  assert.match(said, /^created topic far .*\n1000 records, 1.0 kB written to far$/)
})

test('the last records, several topics, patterns, and a format', async () => {
  await run('topic create news-a -p 2')
  await run('produce news-a -p 0 -k :', { input: ['a:1\nb:2\nc:3\n'] })
  await run('produce news-a -p 1', { input: ['4\n5\n'] })
  await run('produce news-b', { input: ['6\n7\n8\n'] })
  assert.deepEqual(sorted((await run('consume news-a -e --from -2')).out), ['2', '3', '4', '5'])
  assert.deepEqual(sorted((await run('consume news-a -e --from -9 -p 1')).out), ['4', '5'])
  assert.equal((await run('consume news-a -e --from latest')).out, '')
  assert.equal(sorted((await run('consume news-a -e --from earliest')).out).length, 5)
  const both = await run('consume news-a news-b -e --from -1')
  assert.deepEqual([sorted(both.out), both.said], [['3', '5', '8'], '3 records from news-a, news-b'])
  assert.deepEqual(sorted((await run('consume -r news-.* -e --from -1')).out), ['3', '5', '8'])
  const group = await run('consume news-a news-b -e --group press')
  assert.equal(sorted(group.out).length, 8)
  const format = ['consume', 'news-a', '-e', '-p', '0', '--format', String.raw`%t-%p@%o %k=%v\n`]
  assert.equal((await run(format)).out, 'news-a-0@0 a=1\nnews-a-0@1 b=2\nnews-a-0@2 c=3\n')
  for (const [args, code, said] of [
    ['consume -r news', 1, /no topic matches news; .* \.\* matches any text/],
    ['consume -r news(', 2, /--regex: /],
    ['consume news-a --format %x', 2, /--format: unknown placeholder %x; use %v/],
    ['consume news-a --format %v --json', 2, /cannot be used with --json/],
  ] as const) {
    const result = await run(args)
    assert.deepEqual([result.code, said.test(result.said)], [code, true], result.said)
  }
})

test('trim deletes the oldest records after confirmation', async () => {
  await run('topic create stale -p 2 -c retention.ms=-1')
  await run('produce stale -p 0 --json', {
    input: [1, 2, 3, 4].map((n) => `{"value":"${n}","timestamp":"2026-01-0${n}T12:00Z"}`),
  })
  await run('produce stale -p 1', { input: ['5\n'] })
  const left = async (): Promise<string[]> => sorted((await run('consume stale -e')).out)
  const asked = await run('topic trim stale --before 2026-01-02T12:00Z')
  assert.match(asked.said, /chronik topic trim stale --before 2026-01-02T12:00Z .*--yes/)
  assert.equal((await run('topic trim stale --before 2', { answer: false })).code, 1)
  assert.deepEqual(await left(), ['1', '2', '3', '4', '5'])
  const dated = await run('topic trim stale --before 2026-01-02T12:00Z', { answer: true })
  assert.equal(
    dated.out,
    'partition  old start offset  new start offset\n        0                 0                 1\n',
  )
  assert.match(dated.said, /^deleted 1 record of stale from before 2026-01-0/)
  assert.deepEqual(await left(), ['2', '3', '4', '5'])
  assert.equal((await run('topic trim stale --before -1 -y')).said, 'deleted 2 records of stale')
  assert.deepEqual(await left(), ['4', '5'])
  assert.match((await run('topic trim stale --before 1 -y -p 0')).said, /no records to delete/)
  assert.equal((await run('topic trim stale --before end -y -p 0')).code, 0)
  assert.deepEqual(await left(), ['5'])
  for (const [before, code, said] of [
    ['20260102', 2, /20260102 could be an offset or the time 2026-01-02 00:00:00[+-].*write offset:20260102 or time/],
    ['offset:20260102', 1, /stale has no offset 20260102 yet; --before end empties it/],
    ['offset:0', 0, /no records to delete/],
    ['2026-02-30', 2, /2026-02 has 28 days/],
  ] as const) {
    const result = await run(`topic trim stale --before ${before} -y`)
    assert.deepEqual([result.code, said.test(result.said)], [code, true], result.said)
  }
  assert.deepEqual(await left(), ['5'])
  assert.equal((await run('topic trim stale --before end -y -p 7')).code, 2)
  assert.equal((await run('topic trim stale')).code, 2)
})

test('trim does not count markers as records, and refuses to cut an open transaction', async (t) => {
  for (const line of ['a\n', 'b\n']) await run('produce cut --transaction', { input: [line] })
  const [host = '', port] = node.bootstrap.split(':')
  const bootstrap = [{ host, port: Number(port) }]
  const cluster = new Cluster(nodeEnv({ log: { level: 'silent' } }), { bootstrap })
  const producer = new TransactionalProducer(cluster, { transactionalId: 'open' })
  t.after(() => {
    producer.close()
    cluster.close()
  })
  await producer.init()
  await producer.begin()
  await producer.send({ topic: 'cut', key: null, value: Buffer.from('c') })
  const ended = await run('topic trim cut --before 4 --yes')
  assert.equal(ended.said, 'deleted 4 offsets (records and transaction markers) of cut')
  const { said } = await run('topic trim cut --before end --yes')
  assert.match(said, /nothing was deleted, because that would cut an open transaction in cut-0/)
  assert.equal((await run('consume cut --until-end --uncommitted')).out, 'c\n')
})
