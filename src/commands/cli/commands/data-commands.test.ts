// End-to-end tests of the commands that talk to a cluster, against an in-process node: output, messages and exit codes.

import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { Cluster } from '#clients/client/cluster.ts'
import { GroupConsumer } from '#clients/client/consumer/group-consumer.ts'
import { NodeClock, NodeRandom, NodeTimers } from '#foundation/env/node/node-clock.ts'
import { NodeNetwork } from '#foundation/env/node/network/node-network.ts'
import { Chronik } from '#node/server/chronik.ts'
import { createCommandRunner, type CommandRunResult, type RunCommand } from '../testing/run-command.ts'

let node: Chronik
let run: RunCommand

before(async () => {
  node = await Chronik.start({ config: { 'group.initial.rebalance.delay.ms': '0' } })
  run = createCommandRunner(node.bootstrap)
})
after(() => node.stop())

const sorted = (text: string): string[] => text.trim().split('\n').toSorted()

test('consume prints what produce sent: values, keys and JSON, from any start position', async () => {
  const created = await run('topic create orders --partitions 2')
  assert.deepEqual([created.code, created.said], [0, 'created orders with 2 partitions'])
  const sent = await run('produce orders -k : -H source=test', { input: ['a:1\nb:', '2\nc:3\nd:last line'] })
  assert.deepEqual([sent.code, sent.out, sent.said], [0, '', '4 records, 16 bytes written to orders'])
  const values = await run('consume orders --until-end')
  assert.deepEqual([values.code, sorted(values.out)], [0, ['1', '2', '3', 'last line']])
  assert.equal(values.said, '4 records from orders')
  const keyed = await run('consume orders --until-end --print-keys --quiet')
  assert.deepEqual([sorted(keyed.out), keyed.said], [['a\t1', 'b\t2', 'c\t3', 'd\tlast line'], ''])
  const json = await run('consume orders -e --json')
  const lines = sorted(json.out).map((line): unknown => JSON.parse(line))
  assert.equal(lines.length, 4)
  for (const line of lines) {
    assert(typeof line === 'object' && line !== null && 'headers' in line)
    assert.deepEqual(line.headers, { source: 'test' })
  }
  assert.equal((await run('consume orders -e --from end')).out, '')
  assert.equal((await run('consume orders -e --from timestamp:2100-01-01')).out, '')
  assert.equal(sorted((await run('consume orders -e --from timestamp:2000-01-01')).out).length, 4)
  const rest = await Promise.all([0, 1].map((p) => run(`consume orders -e -p ${p} --from 1`)))
  assert.equal(sorted(rest.map(({ out }) => out).join('')).length, 2)
})

test('a topic can be copied as JSON lines', async () => {
  for (const topic of ['source', 'copy']) await run(`topic create ${topic} -c retention.ms=-1`)
  const input = [
    '{"key": "k", "value": {"n": 1}, "timestamp": 1000}\n{"valueBase64": "/wA=", "headers": {"h": null}}\n',
  ]
  assert.equal((await run('produce source --json --codec zstd', { input })).code, 0)
  const { out } = await run('consume source --json -e')
  assert.equal((await run('produce copy --json', { input: [out] })).code, 0)
  assert.equal((await run('consume copy --json -e')).out, out.replaceAll('"source"', '"copy"'))
})

test('every codec and acks setting works', async () => {
  await run('topic create packed')
  const input = [Array.from({ length: 500 }, (_, i) => `line ${i}\n`).join('')]
  for (const codec of ['none', 'gzip', 'snappy', 'lz4', 'zstd']) {
    assert.equal((await run(`produce packed -z ${codec}`, { input })).code, 0)
  }
  for (const acks of ['all', '1', '0']) {
    assert.equal((await run(`produce packed --acks ${acks}`, { input })).code, 0)
  }
  const { out } = await run('consume packed --max 4000 -q')
  assert.equal(out, (input[0] ?? '').repeat(8))
})

test('consume stops at --max, on Ctrl-C, and when its output pipe closes', async () => {
  await run('topic create many')
  await run('produce many', { input: ['1\n2\n3\n4\n5\n'] })
  assert.equal((await run('consume many --max 2')).out, '1\n2\n')
  const stopped = await run('consume many', { stopAfterWrites: 1 })
  assert.deepEqual([stopped.code, stopped.out, stopped.said], [0, '1\n2\n3\n4\n5\n', '5 records from many'])
  const piped = await run('consume many', { writesMax: 1 })
  assert.deepEqual([piped.code, piped.out, piped.said], [0, '1\n2\n3\n4\n5\n', ''])
})

test('topics: list, describe, alter, delete', async () => {
  await run('topic create plain -p 3 -c retention.ms=1000000')
  await run('produce plain -p 1', { input: ['x\ny\n'] })
  assert.match((await run('topic list')).out, /^topic +partitions +replicas\n(.*\n)*plain +3 +1\n/)
  const described = await run('topic describe plain')
  assert.match(described.out, /offsets {3}2 in 3 partitions\nconfigs {3}retention\.ms=1000000\n/)
  assert.match(described.out, /\n {8}1 +1 +\d+ +1 +1 +0 +2\n/)
  assert.equal((await run('topic alter plain -p 4 --reset-config retention.ms')).code, 0)
  assert.match((await run('topic describe plain')).out, /2 in 4 partitions\nconfigs {3}all default/)
  assert.match((await run('topic describe plain --json')).out, /^\{"name":"plain",.*\}\n$/)
  const refused = await run('topic delete plain')
  assert.deepEqual([refused.code, /--yes/.test(refused.said)], [2, true])
  assert.deepEqual((await run('topic delete plain', { answer: false })).code, 1)
  assert.deepEqual((await run('topic delete plain', { answer: true })).code, 0)
  assert.equal(/plain/.test((await run('topic list --json')).out), false)
})

test('a group resumes from its committed offsets, and describe shows its progress', async () => {
  await run('topic create shared -p 2')
  await run('produce shared -p 0', { input: ['1\n2\n3\n'] })
  await run('produce shared -p 1', { input: ['4\n5\n6\n'] })
  const first = await run('consume shared --group readers --max 4')
  assert.deepEqual([first.code, sorted(first.out).length], [0, 4])
  const second = await run('consume shared --group readers --until-end')
  assert.deepEqual(sorted(first.out + second.out), ['1', '2', '3', '4', '5', '6'])
  assert.deepEqual((await run('consume shared --group readers --until-end')).out, '')
  await run('produce shared -p 1', { input: ['7\n'] })
  const described = await run('group describe readers')
  assert.match(described.out, /^group {5}readers\nstate {5}Empty\nmembers {3}0\n/)
  assert.match(described.out, /\nshared +0 +3 +3 +0\nshared +1 +3 +4 +1\n/)
  assert.match((await run('group list')).out, /\nreaders +Empty +classic\n/)
  assert.match((await run('group list --json')).out, /"groupId":"readers"/)
  assert.match((await run('group describe readers --json')).out, /"committed":3,"end":4/)
  const missing = await run('group describe nobody')
  assert.deepEqual([missing.code, /group list/.test(missing.said)], [1, true], missing.said)
})

test("a group's offsets are reset backward and forward, but only with --execute", async () => {
  await run('topic create ledger -p 2')
  await run('produce ledger -p 0', { input: ['1\n2\n3\n4\n'] })
  await run('consume ledger --group auditors -n 4')
  const reset = (args: string): Promise<CommandRunResult> => run(`group reset-offsets auditors ${args}`)
  const dry = await reset('--topic ledger:0 --to-earliest')
  assert.match(dry.out, /\nledger +0 +4 +0 +4\n$/)
  assert.match(dry.said, /nothing was changed; add --execute/)
  const news: readonly [string, number][] = [
    ['--shift-by -1', 3],
    ['--shift-by -100', 0],
    ['--shift-by 2', 2],
    ['--to-offset 1', 1],
    ['--to-offset 50', 4],
    ['--to-datetime 2000-01-01', 0],
    ['--to-datetime 2100-01-01T00:00:00Z', 4],
    ['--to-datetime -1h', 0],
    ['--to-datetime 4102444800', 4],
    ['--to-latest', 4],
    ['--to-earliest', 0],
  ]
  for (const [target, offset] of news) {
    const { code, said } = await reset(`--topic ledger:0 ${target} --execute`)
    assert.deepEqual([code, said.split('\n').at(-1)], [0, 'reset 1 offset of auditors'], target)
    const { out } = await run('group describe auditors --json')
    assert.match(out, new RegExp(`"topic":"ledger","partition":0,"committed":${offset},`), target)
  }
  assert.equal((await run('consume ledger --group auditors -n 4')).out, '1\n2\n3\n4\n')
  const all = await reset('--all-topics --to-earliest --json')
  assert.match(all.out, /"executed":false,"offsets":\[\{"topic":"ledger","partition":0,"from":4,"to":0/)
  assert.equal((await run('group reset-offsets fresh --topic ledger --to-latest --execute')).code, 0)
  assert.match((await run('group describe fresh')).out, /\nledger +0 +4 +4 +0\nledger +1 +0 +0 +0\n/)
})

test('a group with members cannot be reset or deleted, and its partitions without commits are shown', async () => {
  await run('topic create busy -p 2')
  await run('produce busy -p 0', { input: ['1\n'] })
  const env = { clock: new NodeClock(), timers: new NodeTimers(), random: new NodeRandom(), network: new NodeNetwork() }
  const [host = '', port] = node.bootstrap.split(':')
  const cluster = new Cluster(env, { bootstrap: [{ host, port: Number(port) }] })
  const consumer = new GroupConsumer(cluster, { groupId: 'workers', topics: ['busy'], autoCommitMs: undefined })
  while (consumer.assignment.length < 2) await consumer.poll(100)
  const described = await run('group describe workers')
  assert.match(described.out, /\nbusy +0 +- +1 +- +\S+ +127\.0\.0\.1\nbusy +1 +- +0 +- /)
  const reset = await run('group reset-offsets workers --topic busy --to-earliest --execute')
  assert.equal(reset.code, 1)
  assert.match(reset.said, /workers has 1 member, at 127\.0\.0\.1; stop its consumers before you reset its/)
  const kept = await run('group delete workers --yes')
  assert.equal(kept.code, 1)
  assert.match(kept.said, /stop its consumers before you delete it/)
  await consumer.close()
  cluster.close()
  assert.match((await run('group delete workers')).said, /chronik group delete workers .*--yes/)
  assert.equal((await run('group delete workers', { answer: false })).said.trim(), 'chronik: nothing was deleted')
  assert.equal((await run('group delete workers', { answer: true })).said, 'deleted workers')
  assert.doesNotMatch((await run('group list')).out, /workers/)
})

test('failures say what to do, with the right exit code', async () => {
  await run('topic create there')
  const cases: readonly [string, 1 | 2, RegExp][] = [
    ['topic create there', 1, /already exists.*--if-not-exists/s],
    ['topic create bad/name', 1, /INVALID_TOPIC_EXCEPTION/],
    ['topic create x --config nonsense=1', 1, /INVALID_CONFIG.*nonsense/s],
    ['topic create x --config nonsense', 2, /name=value/],
    ['topic create x --partitions 0', 2, /--partitions: 0 is not an integer of at least 1/],
    ['topic describe missing', 1, /UNKNOWN_TOPIC_OR_PARTITION.*topic list/s],
    ['topic alter there', 2, /nothing to change/],
    ['topic alter there -p 1', 1, /INVALID_PARTITIONS/],
    ['topic delete missing -y', 1, /UNKNOWN_TOPIC_OR_PARTITION/],
    ['group delete nobody -y', 1, /GROUP_ID_NOT_FOUND.*group list/s],
    ['group reset-offsets g --to-latest', 2, /--topic NAME or --all-topics/],
    ['group reset-offsets g --topic there', 2, /give exactly one of --to-earliest/],
    ['group reset-offsets g --topic there --to-latest --to-earliest', 2, /give exactly one/],
    ['group reset-offsets g --topic there --to-datetime soon', 2, /--to-datetime: soon is not a date/],
    ['group reset-offsets g --topic there --shift-by x', 2, /--shift-by: x is not a whole number/],
    ['group reset-offsets g --topic there --shift-by 1 --execute', 1, /committed offset, and there-0 has none/],
    ['group reset-offsets g --topic there:7 --to-latest', 1, /there has no partition 7/],
    ['group reset-offsets g --topic there:0:1 --to-latest', 2, /--topic: 0:1/],
    ['group reset-offsets g --topic there --shift-by 1', 1, /--shift-by needs a committed offset, and there-0/],
    ['group reset-offsets g --topic missing --to-latest', 1, /UNKNOWN_TOPIC_OR_PARTITION/],
    ['group reset-offsets g --all-topics --to-latest', 1, /no committed offsets.*--topic/],
    ['topic', 2, /Usage: chronik topic/],
    ['consume missing', 1, /UNKNOWN_TOPIC_OR_PARTITION/],
    ['consume there --from nonsense', 2, /expected beginning, end/],
    ['consume there --from timestamp:nonsense', 2, /not a date/],
    ['consume there --from 2026-02-30', 2, /--from: 2026-02-30: 2026-02 has 28 days/],
    ['consume there --from 01.12.2026', 2, /is ambiguous; write 2026-12-01 or 2026-01-12/],
    ['group reset-offsets g --topic there --to-datetime 1798033', 2, /nor seconds \(10 digits\)/],
    ['consume there --from 17', 1, /OFFSET_OUT_OF_RANGE.*topic describe/s],
    ['consume there -p 9', 2, /partitions 0 to 0/],
    ['consume there --group g -p 0', 2, /--partition cannot be used with --group/],
    ['consume there --json --print-keys', 2, /omit --print-keys/],
    ['produce there --acks 2', 2, /Allowed choices are all, 1, 0/],
    ['produce there --json -k :', 2, /omit --key-separator/],
    ['topic list -b nonsense', 2, /--bootstrap: nonsense has no port/],
    ['topic list -b 127.0.0.1:1', 1, /nothing listens at 127\.0\.0\.1:1; start a node with "chronik start"/],
    ['produce there -b 127.0.0.1:1', 1, /nothing listens/],
  ]
  for (const [args, code, message] of cases) {
    const result = await run(args)
    assert.deepEqual([args, result.code], [args, code], result.said)
    assert.match(result.said, message, args)
  }
  const unkeyed = await run('produce there -k :', { input: ['a:1\nno key\n'] })
  assert.deepEqual([unkeyed.code, /line 2 has no key separator/.test(unkeyed.said)], [1, true])
  const beyond = await run('produce there --partition 3', { input: ['x\ny\n'] })
  assert.deepEqual([beyond.code, /0 records written, 2 not written/.test(beyond.said)], [1, true], beyond.said)
  const nowhere = await run('topic list', { environment: { CHRONIK_BOOTSTRAP: 'host' } })
  assert.deepEqual([nowhere.code, /CHRONIK_BOOTSTRAP: host has no port/.test(nowhere.said)], [2, true])
})

test('a suggested command addresses the same cluster and target, and does the same when pasted', async () => {
  await run('topic create payments -p 2')
  for (const partition of [0, 1]) await run(`produce payments -p ${partition}`, { input: ['x\n'] })
  const at = `--bootstrap ${node.bootstrap}`
  const suggestion = async (args: string | string[], environment = {}): Promise<string> =>
    (await run(args, { environment })).said.trim().split('\n').at(-1)!.trim()
  const trim = await suggestion(`topic trim --topic payments -p 1 --before now --bootstrap-server ${node.bootstrap}`)
  assert.equal(trim, `chronik topic trim payments ${at} --before now --partition 1 --yes`)
  assert.equal((await run(trim.split(' ').slice(1), { environment: {} })).code, 0)
  assert.match((await run('consume payments -e --format %p')).out, /^0$/)
  const inherited = { CHRONIK_BOOTSTRAP: node.bootstrap }
  assert.equal(await suggestion(['user', 'delete', 'a b'], inherited), `chronik user delete 'a b' ${at} --yes`)
  assert.equal(await suggestion('group delete -- -g', inherited), `chronik group delete ${at} --yes -- -g`)
  assert.match(await suggestion(`topic describe nowhere ${at}`), new RegExp(`"chronik topic list ${at}"`))
})

test("the option names of Kafka's tools are accepted", async () => {
  const kafka = (args: string, input: string[] = []): Promise<CommandRunResult> =>
    run(`${args} --bootstrap-server ${node.bootstrap}`, { environment: {}, input })
  assert.equal((await kafka('topic create --topic spelled')).code, 0)
  assert.equal((await kafka('produce --topic spelled', ['a\nb\n'])).code, 0)
  assert.equal((await kafka('consume --topic spelled --from-beginning --max-messages 1')).out, 'a\n')
  assert.match((await kafka('topic describe --topic spelled')).out, /^topic +spelled/)
  for (const wrong of [
    'topic delete -y',
    'topic delete spelled --topic other -y',
    'consume spelled --from end --from-beginning',
  ]) {
    assert.equal((await kafka(wrong)).code, 2, wrong)
  }
  const plain = await kafka('produce spelled --json', ['{"id":1}\n'])
  assert.match(plain.said, /unknown field "id".*\{"value": \{"id":1\}\}/)
})

test('text from clients cannot control the terminal, but records stay exact', async () => {
  const name = '\u001b[31m\u009b\nforged'
  await run('topic create escapes')
  await run('produce escapes', { input: ['\u001b[1m\n'] })
  assert.equal((await run('consume escapes -e')).out, '\u001b[1m\n')
  for (const args of [
    ['group', 'reset-offsets', name, '--topic', 'escapes', '--to-earliest', '--execute'],
    ['group', 'describe', name],
    ['group', 'list', '--json'],
    ['group', 'delete', name],
    ['group', 'delete', name, '--yes'],
    ['group', 'describe', name],
  ]) {
    const { out, said } = await run(args)
    assert.match(out + said, /forged/, args[1])
    assert.doesNotMatch(out + said, /[^\P{Cc}\n]|^forged/mu, args[1])
  }
})

test('a Kafka error code is printed with its cause', async () => {
  await run('topic create compacted -c cleanup.policy=compact')
  await run('produce compacted -k :', { input: ['k:v\n'] })
  assert.match(
    (await run('topic trim compacted --before end -y')).said,
    /POLICY_VIOLATION: The topic is compacted\. To trim/,
  )
  const invalid = await run('produce bad/name', { input: ['x\n'] })
  assert.match(invalid.said, /INVALID_TOPIC_EXCEPTION: The topic name is not valid/)
})

test('every command has help text', async () => {
  for (const args of [
    'produce',
    'consume',
    'topic',
    'topic create',
    'topic list',
    'topic describe',
    'topic delete',
    'topic alter',
    'group',
    'group list',
    'group describe',
  ]) {
    const original = process.stdout.write.bind(process.stdout)
    let help = ''
    process.stdout.write = (chunk: string | Uint8Array) => {
      // Capture only strings. Byte chunks are the test runner's own output, so pass them through.
      if (typeof chunk !== 'string') return original(chunk)
      help += chunk
      return true
    }
    const { code } = await run(`${args} --help`).finally(() => (process.stdout.write = original))
    assert.equal(code, 0, args)
    assert.match(help, new RegExp(`^Usage: chronik ${args} `), args)
  }
})

test('bench produces, reads everything back, reports the throughput, and deletes its topic', async () => {
  const steady = await run('bench --seconds 0.5 --rate 200 --partitions 2 --record-bytes 50')
  assert.equal(steady.code, 0, steady.said)
  assert.match(steady.out, /^written {2}100 records, \d+ records\/s, [\d.]+ \w+\/s\n/)
  assert.match(steady.out, /\nlatency {2}p50 [\d.]+ ms, p99 [\d.]+ ms/)
  assert.match(steady.out, /\nread {5}100 records, .*; none is missing\n$/)
  const flatOut = await run('bench --seconds 0.2')
  assert.match(flatOut.out, /^written {2}\d{3,} records/)
  assert.doesNotMatch((await run('topic list')).out, /chronik-bench/)
  assert.equal((await run('bench --rate none')).code, 2)
})
