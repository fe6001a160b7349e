// BullMQ adds and runs jobs on three real nodes, while its workers and the leaders of all topics are killed in turn.
// Every acknowledged job must end as planned, and the workers, `QueueEvents` and `getJob` must know only one outcome of it.
//   node verify/jobs/bullmq/kills.ts [--kills 20]

import assert from 'node:assert/strict'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { loadBuiltLibrary } from '../../../harness/built-library.ts'
import { parseProgramArguments, wholeNumberOf } from '../../../harness/command-line.ts'
import { type Foreign, installBullMq } from '../../../harness/install/bullmq.ts'
import { Program } from '../../../harness/program.ts'
import { waitFor } from '../../../harness/wait.ts'

const VICTIMS = ['kills', 'kills-job-events', '__share_group_state', 'kills-bullmq-notes', 'kills-scheduled']
const WAIT_MS = 120_000

const { values } = parseProgramArguments(import.meta.filename, {
  options: { kills: { type: 'string', default: '20' } },
})
const kills = wholeNumberOf('kills', values.kills)
const load = await installBullMq('bullmq-alone')
const config = { 'share.coordinator.state.topic.num.partitions': '1', 'offsets.topic.num.partitions': '1' }
await using cluster = await (await loadBuiltLibrary('testing')).startCluster({ nodes: 3, config })
const { Queue, QueueEvents } = load('bullmq').withBackend((await loadBuiltLibrary('bullmq')).createChronikBackend)
const connection = { bootstrap: cluster.bootstrap }
const queue = new Queue('kills', { connection, defaultJobOptions: { attempts: 2, backoff: 100 } }).on(
  'error',
  () => undefined,
)
/** The numbers of the acknowledged jobs, by id. */
const added = new Map<string, number>()
const outcomes = new Map<string, Set<string>>()
const events = new QueueEvents('kills', { connection })
  .on('completed', ({ jobId, returnvalue }: Foreign) => outcomes.getOrInsert(jobId, new Set()).add(returnvalue.run))
  .on('failed', ({ jobId, failedReason }: Foreign) => outcomes.getOrInsert(jobId, new Set()).add(failedReason))
  .on('error', () => undefined)
await events.waitUntilReady()

const startWorker = (): Program =>
  new Program(process.execPath, [
    path.join(import.meta.dirname, 'kill-worker.ts'),
    load.resolve('bullmq'),
    cluster.bootstrap,
  ])
const workers = [startWorker(), startWorker()]
const stop = new AbortController()

async function produce(): Promise<void> {
  for (let n = 1; !stop.signal.aborted; n++) {
    const options = [{}, { jobId: `job-${n}` }, { priority: 1 + (n % 3) }, { jobId: `job-${n}`, delay: 50 }][n % 4]
    try {
      added.set((await queue.add('count', { n }, options)).id, n)
    } catch (error) {
      if (!['unavailable', 'unknown-outcome'].includes((error as Foreign).code)) throw error
    }
    await sleep(added.size - outcomes.size > 30 ? 200 : 5)
  }
}

const producing = produce()
try {
  for (let kill = 0; kill < kills; kill++) {
    const before = outcomes.size
    await waitFor('twenty more jobs end', WAIT_MS, () => outcomes.size >= before + 20)
    if (kill % 2 === 0) {
      await workers.at(-2)!.kill()
      workers.push(startWorker())
      continue
    }
    const leader = await cluster.leader(VICTIMS[(kill >> 1) % VICTIMS.length]!, 0)
    await cluster.kill(leader)
    await cluster.restart(leader)
  }
  stop.abort()
  await producing
  await waitFor('every job ends', WAIT_MS, () => added.keys().every((id) => outcomes.has(id)))
  await waitFor(
    'the queue is empty',
    WAIT_MS,
    async () => (await queue.getJobCountByTypes('waiting', 'prioritized', 'delayed', 'active')) === 0,
  )
} finally {
  stop.abort()
  await Promise.all(workers.map((worker) => worker.kill()))
}

const reports = workers.flatMap(({ output }) => Array.from(output.matchAll(/^outcome (\S+) (.+)\n/gm)))
assert.equal(new Set(reports.map(([, id]) => id)).size, reports.length, 'two workers have reported the end of one job')
for (const [, id, outcome] of reports) outcomes.getOrInsert(id!, new Set()).add(outcome!)
let stalls = 0
for (const [id, n] of added) {
  const job = await queue.getJob(id)
  const outcome = job.returnvalue?.run ?? job.failedReason
  assert.deepEqual([...outcomes.get(id)!], [outcome], `the outcomes of job ${id}`)
  assert.equal(job.returnvalue === null, n % 7 === 0, `job ${id} has ended with ${outcome}`)
  assert.deepEqual(job.data, { n, ...(n % 5 === 0 && { isSecondStep: true }) })
  stalls += job.stalledCounter
}
assert.ok(stalls > 0, 'no kill has hit a running job')
await Promise.all([events.close(), queue.close()])
console.log(
  `${kills} kills and ${stalls} stalls: each of ${added.size} acknowledged jobs has ended as planned, with one outcome`,
)
