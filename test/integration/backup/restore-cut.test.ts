// A restore keeps the transactions of a running pipeline whole, and its offsets in step, on whole clusters in simulated time.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { findCut } from '#side-processes/backup/cuts/find-cut.ts'
import { PointInTimeBackupView } from '#side-processes/backup/open-backup.ts'
import { Metrics } from '#foundation/base/metrics/registry.ts'
import { restorePlanText } from '#commands/cli/backup/restore-report.ts'
import { deleteRecordsBefore } from '#clients/client/admin/topics.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { fetchCommitted } from '#clients/client/consumer/group-offsets.ts'
import { Coordinator } from '#clients/client/coordinator.ts'
import { findOffsets } from '#clients/client/partition-offsets.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import { checkRestored } from '#side-processes/restore/check-restored.ts'
import { createRestoreTopics } from '#side-processes/restore/target-topics.ts'
import { BackedUpCluster } from '#node/server/testing/backed-up.ts'
import { copyBackupStore, newRestoreRun } from '#node/server/testing/restored.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import {
  consumeAllValues,
  initTransactionalProducer,
  runScriptedTransaction,
  SMALL_INTERNAL_TOPICS,
} from '#node/server/testing/transaction-script.ts'

const ALONE = { nodes: 1, config: SMALL_INTERNAL_TOPICS }
const TOPICS = ['in', 'debits', 'credits']
const INPUTS = 150

/** Each transaction consumes one record of `in`, and writes its number to both other topics. The consumed input is then deleted. */
async function runPipeline(client: Cluster, isOver: () => boolean): Promise<number> {
  const producer = await initTransactionalProducer(client, 'pipeline')
  let next = 0
  while (!isOver()) {
    await runScriptedTransaction(producer, { topic: 'debits', values: [`${next}`], end: 'open' })
    await runScriptedTransaction(producer, { topic: 'credits', values: [`${next}`], end: 'open' })
    const consumed = { topic: 'in', partition: 0, offset: ++next }
    await producer.sendOffsets('g', [consumed])
    await producer.commit()
    await sleepFor(client.env.timers, 400)
    await deleteRecordsBefore(client, [consumed])
  }
  return next
}

async function clusterWithInput(nodes: number): Promise<{ old: SimCluster; world: BackedUpCluster }> {
  const old = await SimCluster.start({ nodes, config: SMALL_INTERNAL_TOPICS })
  for (const [i, topic] of TOPICS.entries()) await old.create(topic, { assignments: [[1 + (i % Math.min(2, nodes))]] })
  const values = Array.from({ length: INPUTS }, (_, i) => `${i}`)
  await old.write(await old.connect(1), 'in', values)
  return { old, world: await BackedUpCluster.of(old) }
}

type Options = NonNullable<Parameters<typeof newRestoreRun>[2]>

/** Restores the pipeline's topics with `suffix` appended to their names, and reads them back. */
async function restore(
  cluster: SimCluster,
  store: Parameters<typeof newRestoreRun>[1],
  suffix: string,
  options: Options,
) {
  const renames = new Map(TOPICS.map((name) => [name, name + suffix]))
  const run = await newRestoreRun(cluster, store, { topics: TOPICS, renames, ...options })
  const plan = await cluster.settle(run.plan())
  const { aborted } = await cluster.settle(run.run(plan), 60_000)
  await cluster.pass(2000)
  const client = cluster.client(cluster.simulation.host(`reader${suffix}`).boot())
  const read = (topic: string) => cluster.settle(consumeAllValues(client, topic + suffix))
  const [debits, credits] = [await read('debits'), await read('credits')]
  const offsets = await cluster.settle(fetchCommitted(new Coordinator(client, 'g'), 'g', null, 5000))
  const offset = offsets.find(({ topic }) => topic === `in${suffix}`)?.offset ?? 0
  const [start] = await cluster.settle(findOffsets(client, [{ topic: `in${suffix}`, partition: 0, at: 'beginning' }]))
  const check = { cluster: client, store, backup: plan.backup, throwIfEnded: () => undefined }
  assert.deepEqual((await cluster.settle(checkRestored(check, plan.missing))).problems, [])
  client.close()
  return { plan, aborted, debits, credits, offset, logStart: start!.offset }
}

function assertInStep({ debits, credits, offset, logStart }: Awaited<ReturnType<typeof restore>>): void {
  const consumed = Array.from({ length: offset }, (_, i) => `${i}`)
  assert.deepEqual({ debits, credits }, { debits: consumed, credits: consumed })
  assert.ok(logStart <= offset, `the input begins at ${logStart}, and the group at ${offset}`)
}

test('at any time, output, offsets and input match, and a stale partition holds back only the default cut', async () => {
  const { old, world } = await clusterWithInput(3)
  await old.create('scratch', { assignments: [[3]] })
  const metrics = new Metrics()
  const run = world.backup({ metrics })
  const running = run.continuously()
  await old.pass(6000)
  let isOver = false
  const pipeline = runPipeline(world.client(), () => isOver)
  const times: number[] = []
  for (const waitMs of [3500, 12_000]) {
    await old.pass(waitMs)
    times.push(world.nowMs)
  }
  const ageSeconds = metrics.sum('chronik_backup_cut_age_seconds')
  assert.ok(ageSeconds > 0 && ageSeconds <= 15, `${ageSeconds}`)
  old.kill(3)
  await old.pass(30_000)
  run.end()
  isOver = true
  await old.settle(Promise.all([running, pipeline]), 60_000)
  const store = await copyBackupStore(world)

  const cluster = await SimCluster.start({ ...ALONE, seed: 2 })
  for (const atMs of times) {
    const restored = await restore(cluster, store, `-${atMs}`, { atMs })
    assertInStep(restored)
    assert.ok(restored.aborted.some(({ commits = 0 }) => commits > 0) && restored.plan.backup.cut!.ageMs <= 15_000)
  }
  const renames = new Map(TOPICS.map((name) => [name, `${name}-resumed`]))
  const interrupted = await newRestoreRun(cluster, store, { topics: TOPICS, renames, atMs: times[0]! })
  const begun = await cluster.settle(interrupted.plan())
  await cluster.settle(createRestoreTopics(cluster.client(), begun.missing.slice(0, 1)))
  const resumed = await restore(cluster, store, '-resumed', { atMs: times[1]! })
  assertInStep(resumed)
  assert.equal(resumed.plan.backup.cut!.id, begun.backup.cut!.id)
  const some = await newRestoreRun(cluster, store, { topics: ['debits'], atMs: times[1]! })
  const part = await cluster.settle(some.plan())
  const text = restorePlanText(part, [])
  const [, copy, at] = /warning: transactions also used credits, in, .* --copy (\S+) --at "(.*)"/.exec(text) ?? []
  const named = await PointInTimeBackupView.open(store, { backup: 'test', copy, atMs: Date.parse(at!) })
  assert.equal((await findCut(named!)).cut?.id, part.backup.cut!.id)
  assert.doesNotMatch(restorePlanText(resumed.plan, []), /also used/)
  const safe = await restore(cluster, store, '-safe', {})
  const backup = (await PointInTimeBackupView.open(store, { backup: 'test' }))!.withLatestOffsets()
  await assert.rejects(restore(cluster, store, '-partial', { backup }), /leaves out stale partitions/)
  const partial = await restore(cluster, store, '-partial', { backup, transactions: 'cut' })
  const latest = await restore(cluster, store, '-latest', { transactions: 'latest' })
  assertInStep(safe)
  assertInStep(partial)
  assert.ok(safe.offset > 10 && safe.offset + 30 < partial.offset && partial.offset < latest.debits.length)
  assert.match(partial.plan.transactions.warnings.join(), /leaves out stale partitions/)
  assert.ok(latest.plan.transactions.mayTear && latest.aborted.every(({ commits }) => commits === undefined))
})

test('a one-shot run waits for a cut of its own, also in a cluster that was restored', async () => {
  const { old, world } = await clusterWithInput(1)
  let count = 0
  await old.settle(runPipeline(world.client(), () => count++ === 3))
  await old.settle(world.backup().once(), 60_000)
  const cluster = await SimCluster.start({ ...ALONE, seed: 2 })
  const first = await restore(cluster, await copyBackupStore(world), '', {})
  assertInStep(first)
  assert.deepEqual([first.offset, first.logStart, first.aborted], [3, 3, []])

  const again = await BackedUpCluster.of(cluster)
  await cluster.settle(again.backup().once(), 60_000)
  const { cut } = await cluster.settle(findCut((await cluster.settle(again.open()))!))
  assert.equal(cut?.cut.stateTopicId, null)
  const second = await restore(cluster, await copyBackupStore(again), '-again', {})
  assert.deepEqual([second.debits, second.offset], [first.debits, 3])
})

test('a run that gets no cut backs up the records, and says what is missing', async () => {
  const old = await SimCluster.start({
    config: { ...SMALL_INTERNAL_TOPICS, 'transaction.state.log.replication.factor': '1' },
  })
  await old.create('out', { replicas: 3 })
  const world = await BackedUpCluster.of(old)
  const producer = await old.settle(initTransactionalProducer(world.client(), 'p'))
  await old.settle(runScriptedTransaction(producer, { topic: 'out', values: ['a'], end: 'commit' }))
  await old.pass(100)
  const coordinator = old.partition(1, '__transaction_state').leader!
  const alive = coordinator === 1 ? 2 : 1
  old.kill(coordinator)
  await assert.rejects(old.settle(world.backup().once(), 120_000), /can't take a consistent cut/)
  const metrics = new Metrics()
  const restarted = world.backup({ metrics })
  const running = restarted.continuously()
  await old.create('plain', { assignments: [[alive]] })
  for (let i = 0; i < 3; i++) {
    await old.write(await old.connect(alive), 'plain', ['b'])
    await old.pass(20_000)
  }
  assert.ok(
    metrics.sum('chronik_backup_cut_age_seconds') > 15,
    'a process that never had a cut must raise the alert too',
  )
  restarted.end()
  await old.settle(running, 60_000)
  const cluster = await SimCluster.start({ ...ALONE, seed: 2 })
  const store = await copyBackupStore(world)
  await assert.rejects(cluster.settle((await newRestoreRun(cluster, store)).plan()), /no consistent cut/)
  const run = await newRestoreRun(cluster, store, { transactions: 'latest' })
  await cluster.settle(run.run(await cluster.settle(run.plan())), 60_000)
  assert.deepEqual(await cluster.settle(consumeAllValues(cluster.client(), 'out')), ['a'])
})
