// Programs of `chronik/queue` that were right in 0.4.0 or 0.5.0. Each runs with today's library and node, and with EXHAUSTIVE_TESTS
// also with those of the releases, which proves the results that are listed for them. Where the releases disagree, today's build
// must keep the jobs, and warn once (decision 0165).

import assert from 'node:assert/strict'
import path from 'node:path'
import { test } from 'node:test'
import { pathToFileURL } from 'node:url'
import { releasedSources, whyReleasesMissing } from '../../harness/released/checkout.ts'
import { type Release, RELEASE_0_4, RELEASE_0_5 } from '../../harness/released/releases.ts'
import { describeTopics } from '#clients/client/admin/topics.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { findOffsets } from '#clients/client/partition-offsets.ts'
import { JobQueue } from '#clients/queue/queue.ts'
import type { Job, QueueOptions, WorkerOptions } from '#clients/queue/types.ts'
import { JobWorker } from '#clients/queue/worker.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'

const RETENTION_MS = 3000
const CONFIG = {
  'share.coordinator.state.topic.num.partitions': '1',
  'offsets.topic.num.partitions': '1',
  'log.retention.check.interval.ms': '1000',
  'log.retention.ms': `${RETENTION_MS}`,
}
const EXPIRING = { 'retention.ms': `${RETENTION_MS}` }
const TODAY = { SimCluster, JobQueue, JobWorker }

async function buildOf(release: Release): Promise<typeof TODAY> {
  const files = ['server/testing/sim-cluster.ts', 'queue/queue.ts', 'queue/worker.ts']
  const urls = files.map((file) => pathToFileURL(path.join(releasedSources(release), file)).href)
  return Object.assign({}, ...(await Promise.all(urls.map((url) => import(url))))) as typeof TODAY
}

/** What a program can do with the queue `name`. */
function stageOf(build: typeof TODAY, cluster: SimCluster, name: string) {
  const warnings: string[] = []
  // The jobs' data are strings, which has a warning of its own.
  const warn = (text: string): void => void (text.includes('add takes a string') || warnings.push(text))
  const env = { ...cluster.simulation.host(name).boot(), warn }
  const bootstrap = 'node-1:9092'
  const admin = new Cluster(env, { bootstrap: [{ host: 'node-1', port: 9092 }] })
  return {
    name,
    warnings,
    create: (configs: Record<string, string>) => cluster.create(name, { configs }),
    expire: () => cluster.pass(3 * RETENTION_MS),
    async call(use: (queue: JobQueue) => Promise<unknown>, options: Partial<QueueOptions> = {}): Promise<void> {
      const queue = new build.JobQueue(env, name, { bootstrap, ...options })
      await cluster.settle(use(queue).then(() => queue.close()))
    },
    /** Runs a worker for a while, and returns the jobs that it got. Those with the data `bad` fail. */
    async work(options: Partial<WorkerOptions> = {}): Promise<Job[]> {
      const jobs: Job[] = []
      const handler = (job: Job): void => {
        jobs.push(job)
        if (job.data === 'bad') throw new Error('bad')
      }
      const worker = new build.JobWorker(env, name, handler, { bootstrap, backoff: 0, ...options })
      await cluster.pass(8000)
      await cluster.settle(worker.close())
      return jobs
    },
    /** The number of records in a topic, which need not exist. */
    async stored(topic = name): Promise<number> {
      const isMissing = (error: unknown) => error instanceof KafkaError && error.error === 'UNKNOWN_TOPIC_OR_PARTITION'
      const found = describeTopics(admin, [topic]).catch((error) => (isMissing(error) ? [] : Promise.reject(error)))
      if ((await cluster.settle(found)).length === 0) return 0
      const offsetAt = async (at: 'beginning' | 'end') =>
        (await cluster.settle(findOffsets(admin, [{ topic, partition: 0, at }])))[0]!.offset
      return (await offsetAt('end')) - (await offsetAt('beginning'))
    },
  }
}

type Stage = ReturnType<typeof stageOf>

interface Program {
  readonly what: string
  readonly run: (stage: Stage) => Promise<unknown>
  /** A release is left out if it can't run the program. */
  readonly results: { readonly '0.4.0'?: unknown; readonly '0.5.0'?: unknown; readonly today: unknown }
  /** Today's only warning. */
  readonly warning?: RegExp
}

const KEEPING = { topicConfig: { 'retention.ms': '-1' } }

const finishedJobs = (options: Partial<QueueOptions>) => async (stage: Stage) => {
  await stage.call((queue) => queue.add(1), options)
  await stage.work(options)
  await stage.expire()
  return stage.stored()
}
const waitingJobs = (options: Partial<QueueOptions>, existing?: Record<string, string>) => async (stage: Stage) => {
  if (existing !== undefined) await stage.create(existing)
  await stage.call((queue) => queue.add(1).then(() => queue.add(2)), options)
  await stage.expire()
  return stage.stored()
}
const deadLetters = (options: Partial<WorkerOptions>) => async (stage: Stage) => {
  await stage.call((queue) => queue.add('bad'), KEEPING)
  await stage.work({ attempts: 1, ...options })
  return stage.stored(`dlq.${stage.name}`)
}
const dataOfRuns = (use: (queue: JobQueue) => Promise<unknown>) => async (stage: Stage) => {
  await stage.call(use, KEEPING)
  return (await stage.work()).map(({ data }) => data)
}
const addedAgain = (remove: (queue: JobQueue, id: string) => Promise<void>) => async (queue: JobQueue) => {
  const deduplication = { id: 'a', ttl: 3_600_000 }
  await remove(queue, (await queue.add('removed', { delay: 600_000, deduplication })).id)
  await queue.add('again', { deduplication })
}
const schedulersOf = (pattern: string) => async (stage: Stage) => {
  let seen: string[] = []
  await stage.call(async (queue) => {
    await queue.add({}, { name: 'n', repeat: { pattern } })
    seen = (await queue.getJobSchedulers()).map((one) => `${one.key.slice(0, 8)} ${one.pattern}`)
  }, KEEPING)
  return seen
}

const PROGRAMS: readonly Program[] = [
  {
    what: 'finished jobs in a new queue',
    run: finishedJobs({}),
    results: { '0.4.0': 1, '0.5.0': 0, today: 1 },
    warning: /without a retention.*topicConfig/,
  },
  {
    what: 'finished jobs in a new queue that is declared as one',
    run: finishedJobs({ topicConfig: { 'chronik.queue.enable': true } }),
    results: { '0.5.0': 0, today: 0 },
  },
  {
    what: 'finished jobs in a queue that asks to keep them',
    run: finishedJobs(KEEPING),
    results: { '0.4.0': 1, '0.5.0': 1, today: 1 },
  },
  {
    what: 'waiting jobs in a new queue with a retention',
    run: waitingJobs({ topicConfig: EXPIRING }),
    results: { '0.4.0': 0, '0.5.0': 2, today: 2 },
    warning: /waiting jobs never expire.*chronik.queue.enable/,
  },
  {
    what: 'waiting jobs in a new queue with a retention, which is declared as one',
    run: waitingJobs({ topicConfig: { ...EXPIRING, 'chronik.queue.enable': true } }),
    results: { '0.5.0': 2, today: 2 },
  },
  {
    what: 'waiting jobs in a new topic that is declared as no queue',
    run: waitingJobs({ topicConfig: { ...EXPIRING, 'chronik.queue.enable': false } }),
    results: { '0.5.0': 0, today: 0 },
  },
  {
    what: "waiting jobs in an operator's topic with a retention",
    run: waitingJobs({}, EXPIRING),
    results: { '0.4.0': 0, '0.5.0': 2, today: 2 },
    warning: /is now a queue, so retention.ms=3000.*chronik.queue.enable=false/,
  },
  {
    what: "waiting jobs in an operator's topic whose retention the program repeats",
    run: waitingJobs({ topicConfig: EXPIRING }, EXPIRING),
    results: { '0.4.0': 0, '0.5.0': 0, today: 0 },
  },
  { what: 'dead letters by default', run: deadLetters({}), results: { '0.4.0': 1, '0.5.0': 1, today: 1 } },
  {
    what: 'dead letters with deadLetterTopic: false',
    run: deadLetters({ deadLetterTopic: false }),
    results: { '0.4.0': 0, '0.5.0': 1, today: 1 },
    warning: /despite deadLetterTopic: false; pass deadLetterTopic: null/,
  },
  {
    what: 'dead letters with deadLetterTopic: null',
    run: deadLetters({ deadLetterTopic: null }),
    results: { today: 0 },
  },
  {
    what: 'dead letters after deadLetterTopic: null was removed',
    run: async (stage) => [await deadLetters({ deadLetterTopic: null })(stage), await deadLetters({})(stage)],
    results: { today: [0, 0] },
    warning: /drops the failed jobs/,
  },
  {
    what: 'the attempts of a failing job',
    run: async (stage) => (await dataOfRuns((queue) => queue.add('bad'))(stage)).length,
    results: { '0.4.0': 5, '0.5.0': 5, today: 5 },
  },
  {
    what: 'a delayed job whose id is added again',
    run: dataOfRuns(async (queue) => {
      for (const data of ['first', 'second']) await queue.add(data, { jobId: 'a', delay: 2000 })
    }),
    results: { '0.4.0': ['second'], '0.5.0': ['second'], today: ['second'] },
  },
  {
    what: 'a repeating job whose name and times change, and that is removed by its jobId',
    run: async (stage) => {
      const seen: unknown[] = []
      await stage.call(async (queue) => {
        for (const pattern of ['0 9 1 1 *', '0 10 1 1 *'])
          await queue.add({}, { name: pattern, jobId: 'a', repeat: { pattern } })
        seen.push(...(await queue.getJobSchedulers()).map(({ key, pattern }) => `${key} ${pattern}`))
        await queue.remove('a')
        seen.push((await queue.getJobSchedulers()).length)
      }, KEEPING)
      return seen
    },
    results: { '0.5.0': ['a 0 10 1 1 *', 0], today: ['a 0 10 1 1 *', 0] },
    warning: /replaces another one with its jobId/,
  },
  {
    what: 'a job that is removed, and added again within its deduplication window',
    run: dataOfRuns(addedAgain((queue, id) => queue.remove(id))),
    results: { '0.5.0': [], today: ['again'] },
    warning: /remove frees.*keepDeduplication/,
  },
  {
    what: 'a deduplicated job that another process removes, among jobs without deduplication',
    run: async (stage) => {
      const deduplication = { id: 'a', ttl: 3_600_000 }
      await stage.call((queue) => queue.add('removed', { jobId: 'b', delay: 600_000, deduplication }), KEEPING)
      await stage.call((queue) => Promise.all(['a', 'b', 'c'].map((id) => queue.remove(id))))
      return dataOfRuns((queue) => queue.add('again', { deduplication }))(stage)
    },
    results: { '0.5.0': [], today: ['again'] },
    warning: /remove frees.*keepDeduplication: true or false }\)$/,
  },
  {
    what: 'a job without deduplication that is removed',
    run: dataOfRuns(async (queue) => queue.remove((await queue.add('removed', { delay: 2000 })).id)),
    results: { '0.4.0': [], '0.5.0': [], today: [] },
  },
  {
    what: 'a job that is removed with keepDeduplication, and added again',
    run: dataOfRuns(addedAgain((queue, id) => queue.remove(id, { keepDeduplication: true }))),
    results: { '0.5.0': [], today: [] },
  },
  {
    what: 'a pattern whose day is 1-31',
    run: schedulersOf('0 9 1-31 * FRI'),
    results: { '0.5.0': ['88825d72 0 9 1-31 * FRI'], today: ['88825d72 0 9 1-31 * FRI'] },
    warning: /1-31 makes a pattern run daily/,
  },
  {
    what: 'a pattern whose day is */1, and whose scheduler must keep its id',
    run: schedulersOf('0 9 */1 * FRI'),
    results: { '0.5.0': ['d36a8db3 0 9 */1 * FRI'], today: ['d36a8db3 0 9 * * FRI'] },
    warning: /is stored as \*/,
  },
  {
    what: 'the occurrences that a late worker finds',
    run: async (stage) => {
      await stage.call((queue) => queue.upsertJobScheduler('a', { every: 1000, limit: 4 }), KEEPING)
      await stage.expire()
      return [await stage.stored(), (await stage.work()).length]
    },
    results: { '0.5.0': [4, 4], today: [4, 4] },
    warning: /got no name/,
  },
]

async function check(build: typeof TODAY, version: keyof Program['results']): Promise<void> {
  const cluster = await build.SimCluster.start({ nodes: 1, config: CONFIG })
  for (const [i, { what, run, results, warning }] of PROGRAMS.entries()) {
    if (!(version in results)) continue
    const stage = stageOf(build, cluster, `queue-${i}`)
    assert.deepEqual(await run(stage), results[version], what)
    if (version !== 'today') continue
    assert.equal(stage.warnings.length, warning === undefined ? 0 : 1, `${what}: ${stage.warnings.join('\n')}`)
    if (warning !== undefined) assert.match(stage.warnings[0]!, warning, what)
  }
}

test('programs of 0.4.0 and 0.5.0 keep their results, or keep their jobs and warn once', () => check(TODAY, 'today'))

for (const release of [RELEASE_0_4, RELEASE_0_5]) {
  const skip = process.env['EXHAUSTIVE_TESTS'] === undefined || (whyReleasesMissing() ?? false)
  test(`the programs have their listed results in ${release.version}`, { skip }, async () =>
    check(await buildOf(release), release.version),
  )
}
