// Tests `chronik consume --share`, and `chronik group` with share and consumer-protocol groups, against a simulated node.

import assert from 'node:assert/strict'
import { before, test } from 'node:test'
import { GroupConsumer } from '#clients/client/consumer/group-consumer.ts'
import type { JobSpec } from '#foundation/env/node/processes/run-job.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { SimulatedCliRunner } from '../testing/sim-commands.ts'
import { sleepFor } from '#foundation/env/retry.ts'

let cluster: SimCluster
let chronik: SimulatedCliRunner

before(async () => {
  const config = {
    'share.coordinator.state.topic.num.partitions': '1',
    'offsets.topic.num.partitions': '1',
    'group.share.min.record.lock.duration.ms': '1000',
  }
  cluster = await SimCluster.start({ nodes: 1, config })
  chronik = new SimulatedCliRunner(cluster)
  await chronik.out('produce jobs', { input: 'slow\nflaky\n$(bad)\n' })
})

test('a record is accepted only once it is printed, and a reset brings it back', async () => {
  await chronik.out('group alter printers --config share.auto.offset.reset=earliest')
  assert.match(await chronik.out('group configs printers'), /offset.reset +earliest +group\n/)
  for (const pipe of [{ brokenPipe: true }, { writesRead: 1 }]) {
    const { code, said } = await chronik.run('consume jobs --share printers --until-end', pipe)
    assert.match(`${code} ${said}`, /^1 .*the output was closed/s)
  }
  assert.equal(await chronik.out('consume jobs --share printers --max 1'), 'slow\n')
  const { type, progress } = JSON.parse(await chronik.out('group describe printers --json'))
  assert.deepEqual([type, progress[0].waiting, progress[0].inFlight], ['share', 2, 0])
  assert.equal(
    await chronik.out('consume jobs --share printers --until-end', { writesRead: Infinity }),
    'flaky\n$(bad)\n',
  )
  await chronik.out('group reset-offsets printers --all-topics --shift-by -1 --execute')
  assert.equal(await chronik.out('consume jobs --share printers --until-end'), '$(bad)\n')
  assert.match(await chronik.out('group list --type share'), /\nprinters +Empty +share\n$/)
  await chronik.out('group delete printers --yes')
})

test('the exit code of a program accepts, releases or rejects, and its lock is renewed', async () => {
  await chronik.out('group alter workers --config share.record.lock.duration.ms=1000')
  await chronik.out('group reset-offsets workers --share --topic jobs --to-earliest --execute')
  const { timers } = cluster.simulation.host('jobs').boot()
  const runs: string[] = []
  const keys = new Set<string | undefined>()
  const startJob = ({ program, args, input, environment }: JobSpec) => {
    assert.deepEqual([program, ...args], ['handle', '-v', '--json'])
    const run = `${Buffer.from(input).toString()} ${environment['RECORD_DELIVERY_COUNT']}`
    runs.push(run)
    keys.add(environment['RECORD_IDEMPOTENCY_KEY'])
    const code = { 'flaky 1': 1, '$(bad) 1': 65 }[run] ?? 0
    const exit = sleepFor(timers, run === 'slow 1' ? 3000 : 1).then(() => ({ code, signal: null }))
    return { exit, kill: () => undefined }
  }
  const line = 'consume jobs --share workers --until-end --exec -- handle -v --json'
  const { code, said } = await chronik.run(line, { startJob })
  assert.deepEqual(runs.toSorted(), ['$(bad) 1', 'flaky 1', 'flaky 2', 'slow 1'])
  assert.equal(keys.size, 3)
  assert.equal(code, 0)
  assert.match(said, /\n2 records accepted, 1 released, 1 rejected$/)
})

test('a verdict that comes after another worker has finished the record is not reported as done', async () => {
  await chronik.out('produce once', { input: 'a\n' })
  await chronik.out(
    'group alter late --config share.record.lock.duration.ms=1000 -c share.renew.acknowledge.enable=false',
  )
  await chronik.out('group reset-offsets late --share --topic once --to-earliest --execute')
  const exit = Promise.withResolvers<{ code: number; signal: null }>()
  const started = Promise.withResolvers<void>()
  const startJob = () => (started.resolve(), { exit: exit.promise, kill: () => undefined })
  const slow = chronik.start('consume once --share late --max 1 --exec handle', { startJob })
  await cluster.settle(started.promise)
  assert.equal(await chronik.out('consume once --share late --max 1'), 'a\n')
  exit.resolve({ code: 65, signal: null })
  assert.match(
    (await slow.result()).said,
    /\ntried to reject once-0 at offset 0 .*\n0 records accepted, 1 not confirmed$/,
  )
})

test('on an ordinary topic, a worker runs the waiting records, and keeps those that fail in a dead-letter topic', async () => {
  for (const topic of ['orders', 'refunds']) await chronik.out(`produce ${topic}`, { input: `${topic}\n` })
  const { clock } = cluster.simulation.host('script').boot()
  const startedMs = clock.monotonicMs()
  const startJob = () => ({ exit: Promise.resolve({ code: 1, signal: null }), kill: () => undefined })
  await chronik.out('consume orders refunds --share fresh --until-end --exec fail', { startJob })
  assert.ok(clock.monotonicMs() - startedMs >= 500 + 1000 + 2000 + 4000)
  for (const topic of ['orders', 'refunds'])
    assert.equal(await chronik.out(`consume dlq.${topic} --until-end`), `${topic}\n`)
  assert.equal(await chronik.out('consume orders --share printing --until-end'), 'orders\n')
  await chronik.out('group alter recent --config share.auto.offset.reset=latest')
  assert.equal(await chronik.out('consume orders --share recent --until-end'), '')
})

test('a worker whose program cannot be run acquires no record', async () => {
  await chronik.out('group reset-offsets typo --share --topic jobs --to-earliest --execute')
  const programProblem = 'there is no such file'
  const missing = await chronik.run('consume jobs --share typo --exec ./wrok', { programProblem })
  assert.match(missing.said, /^can't run .\/wrok: there is no such file/)
  const ambiguous = await chronik.run('consume jobs --share typo --exec head -n 5')
  assert.deepEqual([missing.code, ambiguous.code], [1, 2])
  assert.match(ambiguous.said, /^-n follows --exec/)
})

test('archived records and an unusable dead-letter topic are reported', async () => {
  await chronik.out('group reset-offsets picky --share --topic jobs --to-earliest --execute')
  const startJob = () => ({ exit: Promise.resolve({ code: 65, signal: null }), kill: () => undefined })
  await chronik.out('group alter picky --config chronik.share.dead.letter.topics=jobs:')
  await chronik.out('consume jobs --share picky --max 1 --exec reject', { startJob })
  assert.match(await chronik.out('group describe picky'), / archived +dead-lettered\n.* 1 +0\n$/)
  await cluster.create('dlq.picky')
  const alter =
    'group alter picky -c errors.deadletterqueue.topic.name=dlq.picky --reset-config chronik.share.dead.letter.topics'
  assert.match((await chronik.run(alter)).said, /warning: topic dlq.picky takes no dead letters/)
  await chronik.out('topic alter dlq.picky -c errors.deadletterqueue.group.enable=true -c max.message.bytes=10')
  const worker = chronik.start('consume jobs --share picky --until-end --exec reject', { startJob })
  await cluster.settle(sleepFor(cluster.simulation.host('operator').boot().timers, 3000))
  const reason = /can't be written: Topic dlq.picky did not take/
  assert.equal(worker.said.filter((line) => reason.test(line)).length, 1)
  assert.match(await chronik.out('group describe picky'), reason)
  await chronik.out('topic alter dlq.picky --reset-config max.message.bytes')
  assert.equal((await worker.result()).code, 0)
})

test('group configs that will have no effect are pointed out', async () => {
  const said = async (line: string) => (await chronik.run(`group alter ${line}`)).said
  await chronik.out('group reset-offsets begun --share --topic jobs --to-latest --execute')
  assert.equal(await said('begun -c share.delivery.count.limit=3'), 'altered begun')
  assert.match(await said('bgun -c share.delivery.count.limit=3'), /there is no group bgun yet/)
  assert.match(await said('begun -c share.auto.offset.reset=earliest'), /does not move the start/)
  assert.match(await said('begun -c consumer.session.timeout.ms=50000'), /begun is a share group/)
  assert.match(await said('begun -c auto.offset.reset=earliest'), /mean share.auto.offset.reset\?/)
  const classic = await chronik.run('consume jobs --group begun --until-end')
  assert.match(classic.said, /the id belongs to a share group/)
})

test('a member of the consumer protocol keeps its position when another joins, and both are described', async () => {
  await cluster.create('two', { partitions: 2 })
  for (const p of [0, 1]) await chronik.out(`produce two --partition ${p}`, { input: `${p}\n` })
  const client = cluster.client()
  const options = { groupId: 'new', topics: ['two'], protocol: 'consumer', startAt: 'beginning' } as const
  const members = [new GroupConsumer(client, options), new GroupConsumer(client, options)] as const
  const received: number[] = []
  const pollUntil = async (count: number, holds: () => boolean): Promise<void> => {
    for (let polls = 0; !holds(); polls++) {
      assert.ok(polls < 100)
      const records = await cluster.settle(Promise.all(members.slice(0, count).map((one) => one.poll(500))))
      received.push(...records.flat().map(({ partition }) => partition))
      const owned = members.flatMap(({ assignment }) => assignment.map(({ partition }) => partition))
      assert.equal(new Set(owned).size, owned.length)
    }
  }
  await pollUntil(1, () => received.length === 2)
  await pollUntil(2, () => members.every(({ assignment }) => assignment.length === 1))
  assert.deepEqual(received.toSorted(), [0, 1])
  const text = await chronik.out('group describe new --members')
  assert.match(text, /members +2\ntype +consumer\n/)
  for (const p of [0, 1]) assert.match(text, new RegExp(`two:${p}\n`))
  await cluster.settle(Promise.all(members.map((one) => one.close())))
  assert.match(await chronik.out('group list --type consumer'), /\nnew +Empty +consumer\n$/)
})
