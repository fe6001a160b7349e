// Tests that a worker reports a job as completed only if its own acknowledgement took effect, and that planned maintenance costs no
// such report. Each case also runs on nodes that ignore acknowledgements below the start offset, as Kafka does.

import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { deleteRecordsBefore } from '#clients/client/admin/topics.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { ShareFetchHandler } from '#kafka/broker/handlers/share-fetch.ts'
import { App, CONFIG, numbers, poseAsKafka } from './app.ts'

const JOBS = { topic: 'jobs', partition: 0 }
const LOCK_MS = 30_000
type Brokers = 'Chronik' | 'Kafka'

async function start(t: TestContext, brokers: Brokers, nodes = 3) {
  const cluster = SimCluster.off({ nodes, config: { ...CONFIG, 'auto.leader.rebalance.enable': 'false' } })
  if (brokers === 'Kafka') {
    poseAsKafka(t)
    // Kafka ignores this field: no lock outlives its leader, and an acknowledgement needs none.
    // oxlint-disable-next-line typescript/unbound-method -- it is called with its object
    const { handle } = ShareFetchHandler.prototype
    const withoutKeptLocks: typeof handle = function (this: ShareFetchHandler, context, request) {
      return handle.call(this, context, { ...request, keepsLocks: false })
    }
    t.mock.method(ShareFetchHandler.prototype, 'handle', withoutKeptLocks)
  }
  await cluster.boot(...cluster.ids)
  return { cluster, app: new App(cluster), other: new App(cluster, 'other') }
}

/** Starts a worker, and resolves when its only slot runs a job. The job ends when the test says so. */
async function runJob(app: App) {
  const { promise, resolve: finish, reject: fail } = Promise.withResolvers<void>()
  let running: AbortSignal | undefined
  await app.add('jobs', 'a')
  const worker = app.worker('jobs', (_, signal) => ((running = signal), promise), { attempts: 1 })
  await app.cluster.until('the job runs', () => running !== undefined)
  return { worker, finish, fail, signal: running! }
}

function isolate({ ids, simulation: { network } }: SimCluster, host: string): void {
  for (const id of ids) network.block(host, `node-${id}`)
}

async function finishElsewhere(other: App): Promise<void> {
  const worker = other.worker('jobs', () => undefined)
  await other.until(/^completed a/)
  await other.settle(worker.close())
}

for (const brokers of ['Chronik', 'Kafka'] as const) {
  for (const end of ['finish', 'fail'] as const) {
    test(`${brokers} brokers: after a crash, a worker can't ${end} a job that another has finished`, async (t) => {
      const { cluster, app, other } = await start(t, brokers)
      const job = await runJob(app)
      isolate(cluster, 'app')
      cluster.kill(cluster.leaderOf('jobs')!)
      job[end]()
      await finishElsewhere(other)
      cluster.simulation.network.heal()
      await app.until(/^completed|^error (unknown-outcome|lock-lost) job/)
      assert.equal(app.count(/^completed/), 0)
      assert.equal(app.count(/^error (unknown-outcome|lock-lost) job/), 1)
      await app.settle(job.worker.close())
    })
  }

  test(`${brokers} brokers: a job that another worker has finished loses its lock`, async (t) => {
    const { cluster, app, other } = await start(t, brokers)
    const { worker, signal, finish } = await runJob(app)
    isolate(cluster, 'app')
    cluster.kill(cluster.leaderOf('jobs')!)
    await finishElsewhere(other)
    cluster.simulation.network.heal()
    await cluster.until('the job is aborted', () => signal.aborted, brokers === 'Chronik' ? 15_000 : 2 * LOCK_MS)
    finish()
    await app.settle(worker.close())
    assert.equal(app.count(/^completed/), 0)
  })
}

test('a job that runs during a leader move and a restart is completed', async (t) => {
  const { cluster, app } = await start(t, 'Chronik')
  for (const delayMs of [0, 2 * LOCK_MS]) {
    const { worker, finish } = await runJob(app)
    await cluster.settle(cluster.node(1).admin.transferLeader(JOBS))
    await cluster.pass(delayMs)
    const leader = cluster.leaderOf('jobs')!
    await cluster.stop(leader)
    finish()
    await app.until(/^completed a|^error \S+ job/)
    assert.deepEqual([app.count(/^completed a/), app.count(/^error \S+ job/)], [1, 0])
    await cluster.boot(leader)
    await app.settle(worker.close())
  }
})

for (const end of ['throws', 'returns after its abort'] as const) {
  test(`a woken worker whose handler ${end} announces no retry of a job that has finished`, async (t) => {
    const { cluster, app, other } = await start(t, 'Chronik', 1)
    const { worker, finish, fail, signal } = await runJob(app)
    const causes: unknown[] = []
    worker.on('error', ({ message, cause }) => message.startsWith('job') && causes.push(cause))
    const host = cluster.simulation.host('app')
    host.pause()
    await finishElsewhere(other)
    const boom = new Error('boom')
    if (end === 'throws') fail(boom)
    host.resume()
    if (end !== 'throws') await cluster.until('the job is aborted', () => signal.aborted, LOCK_MS).then(() => finish())
    await app.until(/^error lock-lost job 0:0 has finished without this worker/)
    assert.deepEqual(causes, [end === 'throws' ? boom : signal.reason])
    assert.equal(app.count(/^(retried|dead|completed)/), 0)
    await app.settle(worker.close())
  })
}

for (const brokers of ['Chronik', 'Kafka'] as const) {
  test(`${brokers} brokers: a worker that wakes after its lock has expired does not complete the job`, async (t) => {
    const { cluster, app, other } = await start(t, brokers, 1)
    const { worker, finish } = await runJob(app)
    const host = cluster.simulation.host('app')
    host.pause()
    await finishElsewhere(other)
    finish()
    host.resume()
    await app.until(/^completed|^error \S+ job/)
    assert.equal(app.count(/^completed/), 0)
    assert.equal(app.count(brokers === 'Chronik' ? /^error lock-lost job/ : /^error unknown-outcome job/), 1)
    await app.settle(worker.close())
  })

  test(`${brokers} brokers: a long job is completed, although its record was deleted meanwhile`, async (t) => {
    const { cluster, app } = await start(t, brokers, 1)
    const { worker, finish } = await runJob(app)
    await app.settle(deleteRecordsBefore(app.admin, [{ ...JOBS, offset: 1 }]))
    const idle = new App(cluster, 'idle').worker('jobs', () => undefined)
    await cluster.pass(2 * LOCK_MS)
    finish()
    await app.until(/^completed a/)
    await app.settle(Promise.all([worker.close(), idle.close()]))
  })
}

test('every job of a stream is completed once, although leaders move and nodes restart', async (t) => {
  const { cluster, app } = await start(t, 'Chronik')
  await app.add('jobs', ...numbers(600))
  let runs = 0
  const worker = app.worker('jobs', () => (runs++, app.sleep(5)), { concurrency: 4 })
  for (const step of numbers(4)) {
    await cluster.until('more runs', () => runs >= 20 + 150 * step, 60_000)
    const leader = cluster.leaderOf('jobs')!
    if (step % 2 === 0) await cluster.settle(cluster.node(1).admin.transferLeader(JOBS))
    else await cluster.stop(leader).then(() => cluster.boot(leader))
  }
  await app.until(/^completed 599/)
  await app.settle(worker.close())
  assert.deepEqual([runs, app.count(/^completed/)], [600, 600])
})
