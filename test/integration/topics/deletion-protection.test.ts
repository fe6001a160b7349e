// Tests on simulated clusters that the command line says what a change deletes, and that a protected topic keeps its records.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SimulatedCliRunner } from '#commands/cli/testing/sim-commands.ts'
import { alterConfig, describeConfig } from '#clients/client/admin/configs.ts'
import { PREVIEWED_TOPICS_MAX } from '#clients/client/admin/deletion-preview.ts'
import { createTopic, deleteRecordsBefore, deleteTopic, listTopics } from '#clients/client/admin/topics.ts'
import { findOffsets } from '#clients/client/partition-offsets.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { TopicPlanner } from '#side-processes/link/metadata/topic-planner.ts'
import { BackedUpCluster } from '#node/server/testing/backed-up.ts'
import { LinkedClusters } from '#node/server/testing/linked.ts'
import { copyBackupStore, newRestoreRun } from '#node/server/testing/restored.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { deleteAllSettings, deleteAllTopics } from '#commands/test-cluster/reset.ts'

const PROTECTION = 'chronik.deletion.protection'
const config = { 'log.retention.check.interval.ms': '500', 'log.segment.bytes': '4096' }

function toolsOf(cluster: SimCluster) {
  const client = cluster.client(cluster.simulation.host(`tools-${cluster.host(1).name}`).boot())
  const producer = new Producer(client, { codec: 'none' })
  return {
    client,
    /** Writes three records with the current time, each into a segment of its own. */
    async fill(topic: string) {
      for (const letter of 'abc') {
        await cluster.settle(producer.send({ topic, partition: 0, key: null, value: Buffer.alloc(3000, letter) }))
      }
    },
    shell: new SimulatedCliRunner(cluster),
    alter: (name: string, texts: Record<string, string>) =>
      cluster.settle(alterConfig(client, { type: 'topic', name }, texts)),
    trim: (topic: string, offset = -1) =>
      cluster.settle(deleteRecordsBefore(client, [{ topic, partition: 0, offset }])),
    async logStart(topic: string) {
      await cluster.pass(1500)
      return (await cluster.settle(findOffsets(client, [{ topic, partition: 0, at: 'beginning' }])))[0]!.offset
    },
  }
}

test('a command says what it will delete, and needs consent', async () => {
  const cluster = await SimCluster.start({ nodes: 1, config })
  const { client, fill, shell, logStart } = toolsOf(cluster)
  await cluster.create('orders')
  await fill('orders')
  await cluster.pass(1000)
  const declined = async (line: string, expected: RegExp): Promise<void> => {
    const { code, said } = await shell.run(line, { answer: false })
    assert.match(said, expected)
    assert.equal(code, 1)
  }
  await declined('topic alter orders -c retention.days=30', /did you mean retention.ms=2592000000\?/)
  await declined('topic alter orders -c log.retention.hours=1', /did you mean retention.ms=3600000\?/)
  await declined('cluster config set log.retention.days=1', /did you mean log.retention.ms=86400000\?/)
  await declined(
    'topic alter orders -c retention.ms=30',
    /30 \(30 milliseconds\).* up to 3 of its 3 records .*\n.*\[y\/N]/,
  )
  await declined('topic alter orders -c retention.bytes=4000', /up to 5.\d kB of its 9.\d kB will be deleted/)
  await declined('topic alter orders -c cleanup.policy=compact', /newest of each key among its 3 records/)
  await declined('topic delete orders', /orders holds about 3 records \(9.\d kB\)/)
  await declined('cluster config set log.retention.ms=30 --node 1', /topic orders: .* up to 3 of its 3 records/)
  assert.equal((await shell.run('topic alter orders -c retention.ms=-1', { answer: false })).said, 'altered orders')
  assert.equal((await shell.run('cluster config set log.retention.ms=30', { answer: false })).code, 0)
  assert.match(await shell.out('cluster config'), /log.retention.ms +all +30 +default of all nodes/)
  assert.match(
    (await shell.run('cluster config delete log.retention.ms --node 1')).said,
    /not among .*\nnothing was changed/,
  )
  await declined('topic alter orders --reset-config retention.ms', /-1 -> 30 .* up to 3 of its 3 records/)
  assert.equal(await logStart('orders'), 0)

  const script = await shell.run('topic alter orders --reset-config retention.ms --yes')
  assert.match(script.said, /^warning: .* up to 3 of its 3 records will be deleted now\naltered orders$/)
  assert.equal(await logStart('orders'), 3)
  const names = Array.from({ length: PREVIEWED_TOPICS_MAX + 1 }, (_, i) => `t${i}`)
  await cluster.settle(Promise.all(names.map((name) => createTopic(client, { name }))))
  const { said } = await shell.run('cluster config set log.retention.ms=1 --dry-run')
  assert.match(said, /2 more topics with 0 records\nthe change is valid; nothing was changed$/)
  await shell.out('cluster config delete log.retention.ms')
  assert.equal(await shell.out('cluster config --json'), '')
})

test('protection holds on every leader at once, and when the nodes restart with a shorter retention', async () => {
  const cluster = SimCluster.off({ nodes: 3, config })
  for (const id of cluster.ids) cluster.configs.set(id, { 'log.retention.hours': '720' })
  await cluster.boot(...cluster.ids)
  const { client, fill, shell, alter, trim, logStart } = toolsOf(cluster)
  const topics = cluster.ids.map((id) => `on-${id}`)
  for (const id of cluster.ids) await cluster.create(`on-${id}`, { assignments: [[id]] })
  await cluster.create('open', { assignments: [[1]] })
  for (const topic of [...topics, 'open']) await fill(topic)
  for (const id of cluster.ids) {
    // The leader gets the metadata later than the client's next request.
    const heal = cluster.sicken(id, 'slow-links')
    await alter(`on-${id}`, { [PROTECTION]: 'true' })
    await assert.rejects(trim(`on-${id}`), /POLICY_VIOLATION/)
    heal()
  }
  await assert.rejects(cluster.settle(deleteTopic(client, 'on-1')), /topic on-1 is protected/)
  for (const line of [
    'topic delete on-1',
    'topic trim on-1 --before end',
    'cluster config set log.retention.ms=1 --node 2',
  ]) {
    const { code, said } = await shell.run(line, { answer: true })
    assert.deepEqual([code, said.includes(PROTECTION), said.includes('[y/N]')], [1, true, false], said)
  }

  for (const id of cluster.ids) {
    await cluster.stop(id)
    cluster.configs.set(id, { 'log.retention.ms': '1' })
    await cluster.boot(id)
  }
  assert.equal(await logStart('open'), 3)
  for (const topic of topics) assert.equal(await logStart(topic), 0)
  const described = await cluster.settle(describeConfig(client, { type: 'topic', name: 'on-2' }))
  assert.equal(described.find(({ name }) => name === 'retention.ms')?.value, String(720 * 3_600_000))
  assert.equal(described.find(({ name }) => name === `${PROTECTION}.defaults`)?.readOnly, true)
  const lift = await shell.run(`topic alter on-2 -c ${PROTECTION}=false`, { answer: false })
  assert.match(lift.said, /retention.ms 2592000000 -> 1 .* up to 3 of its 3 records .*\n.*\[y\/N]/)
  await alter('on-2', { [PROTECTION]: 'false' })
  assert.equal(await logStart('on-2'), 3)
  await alter('on-2', { [PROTECTION]: 'true' })
  assert.equal((await shell.run(`topic alter on-2 -c ${PROTECTION}=false`, { answer: false })).said, 'altered on-2')

  // The reset of a test cluster is the one client that lifts the protection automatically.
  await shell.out('cluster config set log.retention.ms=-1')
  await cluster.settle(deleteAllSettings(client).then(() => deleteAllTopics(client)))
  assert.deepEqual(await cluster.settle(listTopics(client)), [])
})

test('a link and a restore copy the protection, and a link does not shorten the retention of its copy', async () => {
  const pair = await LinkedClusters.start({ config: { 'log.retention.hours': '720' } })
  const [source, destination] = [toolsOf(pair.source), toolsOf(pair.destination)]
  await pair.source.create('orders')
  await source.fill('orders')
  await source.trim('orders', 1)
  await source.alter('orders', { [PROTECTION]: 'true' })
  const planner = new TopicPlanner(pair.process())
  const { host } = pair.link({ planTopics: (topics) => planner.plan(topics) })
  const world = await BackedUpCluster.of(pair.source)
  await pair.source.settle(world.backup().once(), 60_000)
  await pair.source.pass(3000)
  await source.alter('orders', { [PROTECTION]: 'false' })
  await source.alter('orders', { 'retention.ms': '3600000' })
  await pair.source.pass(35_000)
  assert.match((await pair.problems()).join(), /config orders/)
  host.kill()
  const again = await destination.shell.run(`topic alter orders -c ${PROTECTION}=true -b destination-1:9092`)
  assert.match(again.said, /protect the source too/)

  const restored = await SimCluster.start({ nodes: 1, seed: 2 })
  const run = await newRestoreRun(restored, await copyBackupStore(world))
  await restored.settle(run.run(await restored.settle(run.plan())), 60_000)
  for (const [copy, { client, logStart }] of [
    [pair.destination, destination],
    [restored, toolsOf(restored)],
  ] as const) {
    await assert.rejects(copy.settle(deleteTopic(client, 'orders')), /topic orders is protected/)
    const described = await copy.settle(describeConfig(client, { type: 'topic', name: 'orders' }))
    assert.equal(described.find(({ name }) => name === 'retention.ms')?.value, String(720 * 3_600_000))
    assert.equal(await logStart('orders'), 1)
  }
})

test('a restore keeps the defaults that the protection recorded, and says how to keep the records of another topic', async () => {
  const cluster = SimCluster.off({ nodes: 1, config: { 'log.segment.bytes': '4096' } })
  cluster.configs.set(1, { 'log.retention.hours': '720' })
  await cluster.boot(1)
  const { fill, alter } = toolsOf(cluster)
  for (const topic of ['ledger', 'open']) {
    await cluster.create(topic)
    await fill(topic)
  }
  await alter('ledger', { [PROTECTION]: 'true' })
  await cluster.stop(1)
  cluster.configs.set(1, {
    'log.retention.ms': '1',
    'log.retention.bytes': '1',
    'log.cleanup.policy': 'compact,delete',
  })
  await cluster.boot(1)
  const world = await BackedUpCluster.of(cluster)
  await cluster.settle(world.backup().once(), 60_000)

  const restored = await SimCluster.start({ nodes: 1, seed: 2, config })
  await restored.pass(60_000)
  const copy = await copyBackupStore(world)
  const unchosen = await newRestoreRun(restored, copy, { expired: undefined })
  await assert.rejects(restored.settle(unchosen.plan()), {
    message: /^topic open: retention.ms=1 and retention.bytes=1 would delete .*\nchoose: .*$/,
  })
  const run = await newRestoreRun(restored, copy, { topics: ['ledger'], renames: new Map([['ledger', 'l3']]) })
  await restored.settle(run.run(await restored.settle(run.plan())), 60_000)
  const { client, logStart } = toolsOf(restored)
  const described = await restored.settle(describeConfig(client, { type: 'topic', name: 'l3' }))
  assert.deepEqual(
    ['retention.ms', 'retention.bytes', 'cleanup.policy'].map(
      (name) => described.find((one) => one.name === name)?.value,
    ),
    [String(720 * 3_600_000), '-1', 'delete'],
  )
  assert.equal(await logStart('l3'), 0)
})

test('commands say what a queue loses and keeps', async () => {
  const cluster = await SimCluster.start({ nodes: 1, config })
  const { fill, shell, alter } = toolsOf(cluster)
  await cluster.create('jobs')
  await fill('jobs')
  await cluster.pass(1000)
  const said = async (line: string): Promise<string> => (await shell.run(line)).said
  assert.match(await said('topic trim jobs --before 2'), /^this would delete the oldest 2 records of jobs\n.*\n.*--yes/)
  const off = '--config errors.deadletterqueue.topic.name='
  assert.doesNotMatch(await said(`group alter early ${off}`), /warning/)
  await alter('jobs', { 'chronik.queue.enable': 'true' })
  assert.match(
    await said(`group alter workers ${off}`),
    /^warning: group workers: without errors.deadletterqueue.topic.name/,
  )
  assert.doesNotMatch(await said(`group alter workers ${off}`), /warning/)
  assert.match(await said('topic alter jobs -c retention.ms=1'), /3 of its 3 records .* except unfinished jobs/)
})
