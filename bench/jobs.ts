// Measures `chronik/queue` and BullMQ on one node, beside BullMQ on Redis: adding jobs, processing a backlog with a handler that does
// nothing, and adding each job once the last has reached its handler. A job with an id has a random `jobId`.
// The systems take turns in each round, after two rounds that warm them. Exits with 1 if a bar is missed.
//   node bench/jobs.ts [--rounds 3] [--seconds 1] [--only backend,redis-always] [--action add-to-handler,add-with-id] [--concurrency 50]

import { randomUUID } from 'node:crypto'
import { mkdtempSync, rmSync } from 'node:fs'
import path from 'node:path'
import { sampleProcess } from '../harness/process-sample.ts'
import { parseProgramArguments, wholeNumberOf } from '../harness/command-line.ts'
import { cachePath } from '../harness/paths.ts'
import { median } from './figures.ts'
import {
  type JobSystem,
  type OpenJobQueue,
  startBullMq,
  startBullMqOnChronik,
  startChronikQueue,
} from './jobs/systems.ts'
import { describeHardware, formatMachineStatus } from './machine.ts'

/** A bar is how many times the rate of BullMQ with `appendfsync always` Chronik must reach. */
const WORKLOADS = [
  { action: 'add', concurrency: 1, bar: 0.6 },
  { action: 'add', concurrency: 100, bar: undefined },
  { action: 'add-with-id', concurrency: 1, bar: 0.6 },
  { action: 'add-with-id', concurrency: 50, bar: 1.2 },
  { action: 'process', concurrency: 1, bar: 1 },
  { action: 'process', concurrency: 100, bar: 2 },
  { action: 'add-to-handler', concurrency: 1, bar: 0.6 },
  { action: 'add-to-handler', concurrency: 50, bar: 3 },
  { action: 'add-to-handler-with-id', concurrency: 1, bar: 0.5 },
  { action: 'add-to-handler-with-id', concurrency: 50, bar: 2 },
] as const
const JOBS_MIN = 1000
/** The first round only finds the rate. The second is longer than the others, for the JIT compiler. */
const WARMING_SECONDS = [0, 3]
const JOBS_MAX = 100_000
const BACKLOG_CONCURRENCY = 100

interface Measurement {
  readonly perSecond: number
  readonly clientMicros: number
  readonly serverMicros: number
}

interface Series {
  readonly system: JobSystem
  readonly action: (typeof WORKLOADS)[number]['action']
  readonly concurrency: number
  /** Begins with those of the warming rounds. */
  readonly measurements: Measurement[]
}

const { values } = parseProgramArguments(import.meta.filename, {
  options: {
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '1' },
    only: { type: 'string', default: '' },
    action: { type: 'string' },
    concurrency: { type: 'string' },
  },
})
const rounds = wholeNumberOf('rounds', values.rounds)
const seconds = wholeNumberOf('seconds', values.seconds)
const workloads = WORKLOADS.filter(
  ({ action, concurrency }) =>
    (values.action?.split(',').includes(action) ?? true) &&
    `${concurrency}` === (values.concurrency ?? `${concurrency}`),
)

/** Adds `count` jobs, with `concurrency` calls in progress. */
async function addJobs(add: (data: object) => Promise<unknown>, count: number, concurrency: number): Promise<void> {
  let next = 0
  const caller = async (): Promise<void> => {
    while (next < count)
      await add({ to: `user-${next++}@example.com`, template: 'welcome', locale: 'en', campaign: 'spring-2030' })
  }
  await Promise.all(Array.from({ length: concurrency }, caller))
}

/** Starts measuring. The returned function stops, given the number of jobs. */
function startMeasuring({ serverPid }: JobSystem): (jobs: number) => Measurement {
  const [startMs, client, server] = [performance.now(), process.cpuUsage(), sampleProcess(serverPid).cpuSeconds]
  return (jobs) => {
    const { user, system } = process.cpuUsage(client)
    return {
      perSecond: (1000 * jobs) / (performance.now() - startMs),
      clientMicros: (user + system) / jobs,
      serverMicros: (1e6 * (sampleProcess(serverPid).cpuSeconds - server)) / jobs,
    }
  }
}

/** Each caller adds its next job once a handler has started for another one. */
async function measureAddToHandler(
  system: JobSystem,
  queue: OpenJobQueue,
  count: number,
  concurrency: number,
): Promise<Measurement> {
  const waiting: (() => void)[] = []
  const failure = Promise.withResolvers<never>()
  queue.work({
    concurrency,
    handler: async () => waiting.shift()!(),
    onCompleted: () => undefined,
    onError: failure.reject,
  })
  const add = (data: object) => Promise.all([new Promise<void>((resolve) => waiting.push(resolve)), queue.add(data)])
  const run = async (): Promise<Measurement> => {
    // The first job waits for the worker's start.
    await addJobs(add, 1, 1)
    const stop = startMeasuring(system)
    await addJobs(add, count, concurrency)
    return stop(count)
  }
  return Promise.race([run(), failure.promise])
}

async function measure({ system, action, concurrency, measurements }: Series): Promise<Measurement> {
  const previous = measurements.at(-1)
  const count = Math.min(
    JOBS_MAX,
    Math.max(JOBS_MIN, Math.round((previous?.perSecond ?? 0) * (WARMING_SECONDS[measurements.length] ?? seconds))),
  )
  const opened = await system.openQueue(`${action}-${concurrency}-${measurements.length}`)
  const addWithId = (data: object) => opened.add(data, { jobId: randomUUID() })
  const queue = action.endsWith('-with-id') ? { ...opened, add: addWithId } : opened
  try {
    if (action.startsWith('add-to-handler')) return await measureAddToHandler(system, queue, count, concurrency)
    let stop = startMeasuring(system)
    await addJobs(queue.add, count, action === 'process' ? BACKLOG_CONCURRENCY : concurrency)
    if (action !== 'process') return stop(count)
    // The time runs from the first job, so that it leaves out the worker's start, until the last completion is confirmed.
    const { promise, resolve, reject } = Promise.withResolvers<Measurement>()
    let [started, completed] = [0, 0]
    queue.work({
      concurrency,
      handler: async () => void (started++ === 0 && (stop = startMeasuring(system))),
      onCompleted: () => void (++completed === count && resolve(stop(count))),
      onError: reject,
    })
    return await promise
  } finally {
    await queue.close()
  }
}

function report(all: readonly Series[]): void {
  const medianOf = ({ measurements }: Series, field: keyof Measurement): number =>
    median(measurements.slice(WARMING_SECONDS.length).map((one) => one[field]))
  console.log(`${describeHardware()}\n${formatMachineStatus()}\n`)
  console.log(
    '| Action | Concurrency | System | Jobs/s | Range | Client CPU, µs/job | Server CPU, µs/job |\n|---|--:|---|--:|--:|--:|--:|',
  )
  for (const series of all) {
    const rates = series.measurements.slice(WARMING_SECONDS.length).map(({ perSecond }) => Math.round(perSecond))
    const [rate, client, server] = (['perSecond', 'clientMicros', 'serverMicros'] as const).map((field) =>
      medianOf(series, field).toFixed(0),
    )
    const range = `${Math.min(...rates)} to ${Math.max(...rates)}`
    console.log(
      `| ${[series.action, series.concurrency, series.system.name, rate, range, client, server].join(' | ')} |`,
    )
  }
  if (values.only !== '') return
  for (const { action, concurrency, bar } of workloads) {
    if (bar === undefined) continue
    const [ours, theirs] = all.filter((one) => one.action === action && one.concurrency === concurrency)
    const ratio = medianOf(ours!, 'perSecond') / medianOf(theirs!, 'perSecond')
    console.log(
      `\n${action} at concurrency ${concurrency}: ${ratio.toFixed(2)} times ${theirs!.system.name}; the bar is ${bar}`,
    )
    if (ratio < bar) process.exitCode = 1
  }
}

// In the checkout, because the temporary directory may be in memory, where fsync costs nothing.
const directory = mkdtempSync(cachePath('bench-jobs-'))
const systems: JobSystem[] = []
try {
  const starts = {
    chronik: () => startChronikQueue(path.join(directory, 'chronik')),
    'redis-always': () => startBullMq(path.join(directory, 'redis-always'), { fsyncs: true }),
    'redis-default': () => startBullMq(path.join(directory, 'redis-default'), { fsyncs: false }),
    backend: () => startBullMqOnChronik(path.join(directory, 'backend')),
  }
  for (const [name, start] of Object.entries(starts))
    if (values.only.split(',').some((part) => name.includes(part))) systems.push(await start())
  const all = workloads.flatMap(({ action, concurrency }) =>
    systems.map((system): Series => ({ system, action, concurrency, measurements: [] })),
  )
  for (let round = 0; round < WARMING_SECONDS.length + rounds; round++) {
    for (const series of all) series.measurements.push(await measure(series))
  }
  report(all)
} finally {
  await Promise.all(systems.map((system) => system.stop()))
  rmSync(directory, { recursive: true, force: true })
}
