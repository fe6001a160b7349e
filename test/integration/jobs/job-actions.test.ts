// Tests `chronik queue describe`, and the commands that release a blocked key or redrive one job.

import assert from 'node:assert/strict'
import { before, test } from 'node:test'
import { SimulatedCliRunner } from '#commands/cli/testing/sim-commands.ts'
import { FeatureLevel, SUPPORTED_FEATURE_LEVELS } from '#foundation/base/format-level.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { App, CONFIG } from './app.ts'

const QUEUE = '--partitions 1 --config chronik.queue.enable=true'
const STUBBORN = { attempts: 50, backoff: { type: 'fixed', delay: 86_400_000 } } as const
const NO_JOBS = { waiting: 0, active: 0, retrying: 0, failing: 0, scheduled: 0, repeating: 0, dead: 0, blockedKeys: 0 }

const logged: string[] = []
let app: App
let cli: SimulatedCliRunner

before(async () => {
  const cluster = SimCluster.off({
    nodes: 3,
    config: { ...CONFIG, 'transaction.state.log.num.partitions': '1' },
    log: (line) => logged.push(line),
  })
  await cluster.boot(...cluster.ids)
  app = new App(cluster)
  cli = new SimulatedCliRunner(cluster)
})

const describe = async (words: string) => JSON.parse(await cli.out(`queue describe ${words} --json`))

const auditedJobsOf = (queue: string): string[] =>
  logged
    .filter((line) => line.includes(` group=${queue} topic=${queue} `))
    .flatMap((line) => /jobs=(\S+).* action=(job\.\S+)/.exec(line)?.slice(1).join(' ') ?? [])

async function crashLeader(topic: string): Promise<void> {
  const leader = app.cluster.leaderOf(topic)!
  app.cluster.kill(leader)
  await app.cluster.pass(3000)
  await app.cluster.boot(leader)
}

test('blocked keys show their errors without a worker, and are released whatever their options', async () => {
  await cli.out(`topic create keyed ${QUEUE} --config chronik.share.ordering=key`)
  const queue = app.queue('keyed')
  await app.settle(queue.addBulk(Array.from('abcaabc', (key, data) => ({ data, opts: { key, ...STUBBORN } }))))
  const worker = app.worker('keyed', ({ data }) => {
    if (data === 0 || data === 1) throw new Error(`bad ${data}`)
  })
  await app.until(/^completed/, 2)
  await app.settle(Promise.all([worker.close(), queue.close()]))
  await crashLeader('keyed')
  assert.partialDeepStrictEqual(await describe('keyed --jobs waiting'), {
    counts: { ...NO_JOBS, waiting: 3, retrying: 2, blockedKeys: 2 },
    blocking: [
      { id: '0:0', key: { text: 'a' }, behind: 2, error: 'bad 0', attempts: 1 },
      { id: '0:1', key: { text: 'b' }, behind: 1, error: 'bad 1', attempts: 1 },
    ],
    hasReadAllKeys: true,
    jobs: [{ id: '0:5' }, { id: '0:4' }, { id: '0:3' }],
  })
  const printed = await cli.out('queue describe keyed')
  assert.match(printed, /^a +2 +0:0 +retrying +1 .* bad 0$/m)
  assert.match(printed, /^lock duration +\d+ ms .*^concurrency limit +none /ms)

  const refused = await cli.run('queue give-up keyed 0:3 0:2 0:99')
  assert.equal(refused.code, 1)
  assert.match(refused.said, /0:3 waits for .*\n.*0:2 has already finished\n.*0:99 is not in the queue/)
  assert.match((await cli.run('queue retry keyed 0:1 --group other')).said, /has no group other/)
  await cli.out('queue give-up keyed 0:0')
  await cli.out('queue retry keyed 0:1')
  assert.deepEqual(auditedJobsOf('keyed'), ['0:0 job.give-up', '0:1 job.retry'])
  await crashLeader('keyed')
  assert.deepEqual((await app.runJobs('keyed', 4)).toSorted(), [1, 3, 4, 5])
  assert.partialDeepStrictEqual(await describe('keyed --jobs dead'), {
    counts: { ...NO_JOBS, dead: 1 },
    jobs: [{ id: '0:0', value: { text: '0' }, error: 'Given up by an operator: bad 0' }],
  })
})

test('a running job is given up only on request, and one dead job is redriven alone', async () => {
  await app.add('hung', 'a', 'b')
  const { promise, resolve } = Promise.withResolvers<void>()
  const worker = app.worker('hung', () => promise, { concurrency: 2 })
  await app.cluster.pass(2000)
  assert.match((await cli.run('queue give-up hung 0:0')).said, /0:0 is running/)
  await cli.out('queue give-up hung 0:0 0:1 --include-active')
  resolve()
  await app.settle(worker.close())
  await app.cluster.pass(1000)
  assert.equal(app.count(/^completed/), 0)
  assert.deepEqual((await describe('hung')).counts, { ...NO_JOBS, dead: 2 })
  for (const sent of [1, 0]) {
    const { said } = await cli.run('group redrive hung --queue hung --job 0:1 --execute')
    assert.match(said, new RegExp(`^sent ${sent} record`, 'm'))
  }
  assert.partialDeepStrictEqual(await describe('hung --jobs dead'), {
    counts: { ...NO_JOBS, waiting: 1, dead: 1 },
    jobs: [{ id: '0:0' }],
  })
})

test('a cancellation is audited once, unless it has left the job alone', async () => {
  await app.add('stopped', 'finished')
  await app.runJobs('stopped', 1)
  await app.add('stopped', 'waiting')
  assert.equal((await cli.run('queue cancel stopped 0:0 0:1 0:99')).code, 1)
  await app.add('unread', 'waiting')
  await cli.out('queue remove unread 0:0')
  assert.deepEqual(['stopped', 'unread'].map(auditedJobsOf), [['0:1 job.cancel'], ['0:0 job.cancel']])
})

test('each setting names the config that gives it', async () => {
  await cli.out(
    `topic create tuned ${QUEUE} --config chronik.queue.backoff.ms=600000 --config chronik.queue.attempts=100`,
  )
  const settings = async (): Promise<string[]> =>
    (await describe('tuned')).settings
      .slice(0, 4)
      .map(({ value, source, config }: Record<string, string>) => `${value} ${source} ${config}`)
  assert.deepEqual(await settings(), [
    '100 topic chronik.queue.attempts',
    '600000 topic chronik.queue.backoff.ms',
    '600000 default chronik.queue.backoff.max.ms',
    'dlq.tuned default chronik.queue.dead.letter.topic',
  ])
  await cli.out(
    'group alter tuned --config share.delivery.count.limit=3 --config chronik.share.dead.letter.topics=tuned:',
  )
  assert.partialDeepStrictEqual(await settings(), [
    '3 group share.delivery.count.limit',
    ' group chronik.share.dead.letter.topics',
  ])
})

test('below feature level 39, no back-off is ended', async () => {
  const cluster = SimCluster.off({ nodes: 1, config: CONFIG })
  cluster.levels.set(1, { ...SUPPORTED_FEATURE_LEVELS, max: FeatureLevel.JOB_ACTIONS - 1 })
  await cluster.boot(1)
  await new App(cluster).add('old', 1)
  const shell = new SimulatedCliRunner(cluster)
  assert.match((await shell.run('queue retry old 0:0')).said, /39/)
  assert.match((await shell.run('queue describe old')).out, /^waiting +1$/m)
})
