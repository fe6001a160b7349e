// Twenty workers on three real nodes, limited to 50 jobs a second or to 5 at a time, with the jobs in all of three partitions or in one.
// The handlers must never exceed the limit, and must reach 80% of it. The second needs an idle machine.
//   node verify/jobs/limits.ts [--seconds 6]

import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { loadBuiltLibrary } from '../../harness/built-library.ts'
import { parseProgramArguments, wholeNumberOf } from '../../harness/command-line.ts'
import { Queue, Worker } from '#clients/queue/library.ts'

const WORKERS = 20
const RATE = { max: 50, duration: 1000 }
const CONCURRENCY = 5
const JOB_MS = 100
const WARM_UP_MS = 1500
const USE_MIN = 0.8

const { values } = parseProgramArguments(import.meta.filename, {
  options: { seconds: { type: 'string', default: '6' } },
})
const measuredMs = 1000 * wholeNumberOf('seconds', values.seconds)
await using cluster = await (await loadBuiltLibrary('testing')).startCluster({ nodes: 3 })
const { bootstrap } = cluster

interface Run {
  readonly startMs: number
  readonly endMs: number
  readonly partition: number
}

/** Returns the runs in the order of their starts, and the time at which the measurement began. */
async function work(limit: 'limiter' | 'rate' | 'concurrency', key: string | undefined) {
  const name = `${limit}-${key ?? 'all'}`
  await cluster.createTopic(name, { partitions: 3, config: { 'chronik.queue.enable': 'true' } })
  await using queue = new Queue(name, { bootstrap })
  if (limit === 'rate') await queue.setGlobalRateLimit(RATE.max, RATE.duration)
  if (limit === 'concurrency') await queue.setGlobalConcurrency(CONCURRENCY)
  const runs: Run[] = []
  const handle = async ({ partition }: { readonly partition: number }): Promise<void> => {
    const startMs = performance.now()
    await sleep(JOB_MS)
    runs.push({ startMs, endMs: performance.now(), partition })
  }
  const options = { bootstrap, concurrency: 4, limiter: limit === 'limiter' ? RATE : undefined }
  const workers = Array.from({ length: WORKERS }, () => new Worker(name, handle, options))
  await Promise.all(workers.map((worker) => worker.waitUntilReady()))
  const jobs = (RATE.max * (measuredMs + 10_000)) / 1000
  await Promise.all(Array.from({ length: jobs }, (_, job) => queue.add(job, { key: key ?? `${job}` })))
  while (runs.length === 0) await sleep(20)
  await sleep(WARM_UP_MS)
  const fromMs = performance.now()
  await sleep(measuredMs)
  await Promise.all(workers.map((worker) => worker.close()))
  return { runs: runs.toSorted((a, b) => a.startMs - b.startMs), fromMs }
}

function concurrencyOf(runs: readonly Run[], fromMs: number) {
  const runningAt = (ms: number): number => runs.filter(({ startMs, endMs }) => startMs <= ms && ms < endMs).length
  const busyMsOf = ({ startMs, endMs }: Run): number =>
    Math.max(0, Math.min(endMs, fromMs + measuredMs) - Math.max(startMs, fromMs))
  const busyMs = runs.reduce((sum, run) => sum + busyMsOf(run), 0)
  const peak = Math.max(...runs.map(({ startMs }) => runningAt(startMs)))
  return { bound: CONCURRENCY, peak, use: busyMs / measuredMs / CONCURRENCY }
}

/** Jobs start in bursts, so the use is measured over whole multiples of `max` jobs. */
function rateOf(runs: readonly Run[], fromMs: number) {
  const starts = runs.map(({ startMs }) => startMs)
  const peak = Math.max(
    ...starts.map((first) => starts.filter((ms) => ms >= first && ms < first + RATE.duration).length),
  )
  const measured = starts.filter((ms) => ms >= fromMs)
  const windows = Math.floor((measured.length - 1) / RATE.max)
  const use = windows < 1 ? 0 : (windows * RATE.duration) / (measured[windows * RATE.max]! - measured[0]!)
  return { bound: RATE.max, peak, use }
}

const failures: string[] = []
for (const [limit, key] of [
  ['limiter', undefined],
  ['rate', 'one'],
  ['concurrency', undefined],
  ['concurrency', 'one'],
] as const) {
  const { runs, fromMs } = await work(limit, key)
  const { bound, peak, use } = (limit === 'concurrency' ? concurrencyOf : rateOf)(runs, fromMs)
  const counts = [0, 1, 2].map((partition) => runs.filter((run) => run.partition === partition).length)
  const line = `${limit}: at most ${peak} of ${bound}, ${Math.round(100 * use)}% of the limit, jobs by partition ${counts.join(' ')}`
  console.log(line)
  if (peak > bound || use < USE_MIN || (key === undefined && counts.includes(0))) failures.push(line)
}
assert.deepEqual(failures, [])
