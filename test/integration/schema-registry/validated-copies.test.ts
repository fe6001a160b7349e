// Payload validation with links, restores, added partitions and restarts.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { increasePartitionCount } from '#clients/client/admin/topics.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { restorePlanText } from '#commands/cli/backup/restore-report.ts'
import { BackedUpCluster } from '#node/server/testing/backed-up.ts'
import { LinkedClusters, writeBatch } from '#node/server/testing/linked.ts'
import { copyBackupStore, newClient, newRestoreRun } from '#node/server/testing/restored.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { LinkCheck } from '#side-processes/link/inspect/check.ts'
import { TopicPlanner } from '#side-processes/link/metadata/topic-planner.ts'
import { promote } from '#side-processes/link/promotion.ts'
import type { RestoreOptions } from '#side-processes/restore/restore-run.ts'
import { alterConfig } from '#clients/client/admin/configs.ts'
import { RegistryClient } from '#node/server/testing/registry-client.ts'
import { BAD, configure, GOOD, MODE, probe, registerOrder, REJECT, VALIDATES, valuesOf } from './validated-topics.ts'

/** The topic `orders` gets an invalid record, then `reject`, and then a valid record. */
async function seed(cluster: SimCluster, beforeReject = async () => {}): Promise<void> {
  await cluster.create('orders')
  await cluster.settle(writeBatch(newClient(cluster), { topic: 'orders', partition: 0 }, [BAD]))
  await beforeReject()
  await registerOrder(cluster)
  await configure(cluster, 'orders', REJECT)
  assert.deepEqual(await probe(cluster, 'orders'), VALIDATES)
}

function planned<Options extends ConstructorParameters<typeof TopicPlanner>[0]>(options: Options) {
  const planner = new TopicPlanner(options)
  return { ...options, planTopics: planner.plan.bind(planner) }
}

test('a link copies invalid records without the registry, and the promoted topic validates', async () => {
  const pair = await LinkedClusters.start()
  const { source, destination } = pair
  await seed(source)
  const { host } = pair.link(planned(pair.process()))
  await source.pass(3000)
  assert.deepEqual(await valuesOf(destination, 'orders'), [BAD, GOOD])
  host.kill()
  await pair.settle(promote(planned(pair.process())))
  assert.match((await probe(destination, 'orders'))[0]!, /the subject order .* has no version/)
  await registerOrder(destination)
  assert.deepEqual(await probe(destination, 'orders'), VALIDATES)
})

test('link check only warns of a schema that the destination cannot check, because the link works', async () => {
  const pair = await LinkedClusters.start()
  const { source, destination } = pair
  await seed(source)
  await new RegistryClient(destination).register('order', { schemaType: 'JSON', schema: '{"pattern":"("}' })
  const sourceClusterId = (await pair.settle(pair.from.refresh([]))).clusterId!
  const check = new LinkCheck({ ...pair.process(), sourceClusterId, includesTopic: (name) => name === 'orders' })
  await pair.settle(check.topics())
  pair.link(planned(pair.process()))
  await source.pass(3000)
  assert.deepEqual(await valuesOf(destination, 'orders'), [BAD, GOOD])
  assert.match(
    check.findings.map(({ severity, message }) => `${severity} ${message}`).join('\n'),
    /^warning .*subject order cannot be checked.*$/,
  )
})

test('a restore brings back invalid records and schedules, and names the subjects that producers would miss', async () => {
  const old = await SimCluster.start({ nodes: 1 })
  await seed(old, async () => {
    await old.create('later', { configs: { 'chronik.schedule.target.topic': 'orders', 'cleanup.policy': 'compact' } })
    const client = newClient(old)
    const headers = [
      {
        key: Buffer.from('chronik-deliver-at'),
        value: Buffer.from(`${Math.floor(client.env.clock.nowMs()) + 20_000}`),
      },
    ]
    await old.settle(
      new Producer(client, {}).send({ topic: 'later', key: Buffer.from('id'), value: Buffer.from('[]'), headers }),
    )
  })
  await registerOrder(old, 'framed-value')
  await old.create('framed', { configs: { [MODE]: 'reject' } })
  await old.create('warned', { configs: { [MODE]: 'warn' } })
  const byRecord = {
    'confluent.key.subject.name.strategy': 'io.confluent.kafka.serializers.subject.TopicRecordNameStrategy',
  }
  await old.create('keyed', { configs: { 'chronik.key.payload.validation': 'reject', ...byRecord } })
  await registerOrder(old, 'keyed-Order')
  const backedUp = await BackedUpCluster.of(old)
  await old.settle(backedUp.backup().once(), 60_000)
  const copy = await copyBackupStore(backedUp)
  /** Resolves to the topics and subjects of the warnings. */
  const restore = async (cluster: SimCluster, options: Partial<RestoreOptions>): Promise<string[]> => {
    const run = await newRestoreRun(cluster, copy, options)
    const plan = await cluster.settle(run.plan(), 60_000)
    await cluster.settle(run.run(plan), 60_000)
    const warnings = restorePlanText(plan, []).matchAll(
      /topic (\S+) validates its \w+ with subject (.*), which .* lacks: /g,
    )
    return Array.from(warnings, ([, topic, subject]) => `${topic} ${subject}`).toSorted()
  }
  const deliver = async (cluster: SimCluster): Promise<void> => {
    await cluster.settle(
      alterConfig(newClient(cluster), { type: 'topic', name: 'later' }, { 'chronik.schedule.paused': null }),
    )
    await cluster.pass(30_000)
  }

  const whole = await SimCluster.start({ nodes: 1 })
  assert.deepEqual(await restore(whole, {}), [])
  await deliver(whole)
  assert.deepEqual(await valuesOf(whole, 'orders'), [BAD, GOOD, '[]'])
  assert.deepEqual(await probe(whole, 'orders'), VALIDATES)
  const topics = ['orders', 'framed', 'warned', 'keyed']
  const renames = new Map(topics.map((name) => [name, `${name}2`]))
  assert.deepEqual(await restore(whole, { topics, renames, skipsExisting: true }), [
    'framed2 framed2-value',
    'keyed2 keyed2-<record name>',
  ])
  assert.deepEqual(await valuesOf(whole, 'orders2'), [BAD, GOOD])
  assert.deepEqual(await probe(whole, 'orders2'), VALIDATES)

  const empty = await SimCluster.start({ nodes: 1 })
  assert.deepEqual(await restore(empty, { topics: ['orders'], skipsSchemaCheck: true }), ['orders order'])
  assert.deepEqual(
    await restore(empty, { topics: ['framed'], skipsSchemaCheck: true, topicConfigs: { [MODE]: 'warn' } }),
    [],
  )
  await deliver(empty)
  assert.deepEqual(await valuesOf(empty, 'orders'), [BAD, GOOD, '[]'])
  assert.match((await probe(empty, 'orders'))[0]!, /the subject order .* has no version/)
  await registerOrder(empty)
  assert.deepEqual(await probe(empty, 'orders'), VALIDATES)
})

test('added partitions, a new leader and restarted nodes keep validating', async () => {
  const cluster = await SimCluster.start({ nodes: 3 })
  await seed(cluster)
  await cluster.settle(increasePartitionCount(newClient(cluster), 'orders', 3))
  const validatesEverywhere = async (): Promise<void> => {
    for (const partition of [0, 1, 2]) assert.deepEqual(await probe(cluster, 'orders', partition), VALIDATES)
  }
  await validatesEverywhere()
  const leader = cluster.leaderOf('orders')!
  cluster.kill(leader)
  await validatesEverywhere()
  for (const id of cluster.up) cluster.kill(id)
  await cluster.boot(...cluster.ids)
  await validatesEverywhere()
  assert.deepEqual(await valuesOf(cluster, 'orders'), [BAD, GOOD, GOOD, GOOD, GOOD])
})
