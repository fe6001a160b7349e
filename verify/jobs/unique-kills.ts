// Ten producers keep adding a job with one id and no TTL to three real nodes, whose leaders are killed. Two workers run the jobs, fail
// some, and add the id again when one has ended. There must never be two unfinished jobs, and an add after the finish must run.
//   node verify/jobs/unique-kills.ts [--kills 50]

import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { loadBuiltLibrary } from '../../harness/built-library.ts'
import { parseProgramArguments, wholeNumberOf } from '../../harness/command-line.ts'
import { waitFor } from '../../harness/wait.ts'
import { type Job, Queue, QueueError, Worker } from '#clients/queue/library.ts'
import { checkUniqueHistory, type UniqueAdd } from './unique-history.ts'

const PRODUCERS = 10
const ADD_EVERY_MS = 400
const ID = 'the id'
const VICTIMS = ['unique-scheduled', 'unique', '__share_group_state']

const { values } = parseProgramArguments(import.meta.filename, {
  options: { kills: { type: 'string', default: '50' } },
})
const kills = wholeNumberOf('kills', values.kills)
const config = { 'share.coordinator.state.topic.num.partitions': '1', 'offsets.topic.num.partitions': '1' }
await using cluster = await (await loadBuiltLibrary('testing')).startCluster({ nodes: 3, config })
const options = { bootstrap: cluster.bootstrap, topicConfig: { 'retention.ms': -1 } }
const adds: UniqueAdd[] = []
const stop = new AbortController()
const now = (): number => performance.now()
let finished = 0

async function add(queue: Queue<number>): Promise<void> {
  const call: UniqueAdd = { token: `${adds.length}`, id: ID, sentMs: now() }
  try {
    // Every fourth job passes through the schedule topic, which shares the id.
    const data = adds.push(call) - 1
    await queue.add(data, { deduplication: { id: ID }, delay: data % 4 === 0 ? 1 : 0 })
    call.ackedMs = now()
  } catch (error) {
    if (!(error instanceof QueueError) || !['unavailable', 'unknown-outcome'].includes(error.code)) throw error
  }
}

/** All producers add at the same moments, at which the nodes are killed too. */
const nextMoment = (): Promise<void> => sleep(ADD_EVERY_MS - (Date.now() % ADD_EVERY_MS))

async function produce(producer: number): Promise<void> {
  await using queue = new Queue<number>('unique', { ...options, timeout: producer % 2 === 0 ? 1000 : 30_000 })
  while (!stop.signal.aborted) await nextMoment().then(() => add(queue))
}

/** Every third job fails once, and every seventh for good. */
async function run({ data, offset, attemptsMade }: Job<number>): Promise<void> {
  const job = adds[data]!
  job.order = offset
  job.firstSeenMs ??= now()
  job.lastAskedMs = now()
  await sleep((data * 37) % 150)
  if (attemptsMade > 0 || (data % 3 !== 0 && data % 7 !== 0)) job.finishSentMs ??= now()
  if (data % 7 === 0 || (data % 3 === 0 && attemptsMade === 0)) throw new Error('planned')
}

await using own = new Queue<number>('unique', options)
const followUps: Promise<void>[] = []
const workers = [0, 1].map(() =>
  new Worker<number>('unique', run, { ...options, concurrency: 4, attempts: 2, backoff: 100 })
    .on('completed', ({ data }) => {
      adds[data]!.finishedMs ??= now()
      if (++finished % 2 === 0 && !stop.signal.aborted) followUps.push(add(own))
    })
    .on('error', () => undefined),
)
const producing = Promise.all(Array.from({ length: PRODUCERS }, (_, producer) => produce(producer)))
for (let kill = 0; kill < kills; kill++) {
  const before = finished
  await waitFor('two more jobs complete', 120_000, () => finished >= before + 2)
  const leader = await cluster.leader(VICTIMS[kill % VICTIMS.length]!, 0)
  await nextMoment()
  await sleep((kill * 13) % 160)
  await cluster.kill(leader)
  await cluster.restart(leader)
}
stop.abort()
await Promise.all([producing, ...followUps])
await waitFor('the last job ends', 120_000, async () =>
  Object.values(await own.getJobCounts('delayed', 'waiting', 'active')).every((count) => count === 0),
)
await Promise.all(workers.map((worker) => worker.close()))

const { overlaps, drops, jobs, afterFinish } = checkUniqueHistory(adds)
assert.deepEqual({ overlaps, drops, jobs }, { overlaps: [], drops: [], jobs: (await cluster.records('unique')).length })
const acknowledged = adds.filter(({ ackedMs }) => ackedMs !== undefined).length
console.log(
  `${kills} kills, ${acknowledged} acknowledged and ${adds.length - acknowledged} failed calls, ${jobs} jobs: never two ` +
    `unfinished, and none of the ${afterFinish} calls after a finish was lost`,
)
