// Ten producers keep adding a job with one deduplication id to three real nodes, whose leaders are killed. Each window must have
// exactly one job, and each acknowledged call must lie in a window. Each also adds jobs with new ids to the three partitions,
// and repeats a failed call with another key. Each of those must be stored once.
//   node verify/jobs/deduplication-kills.ts [--kills 50]

import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { loadBuiltLibrary } from '../../harness/built-library.ts'
import { parseProgramArguments, wholeNumberOf } from '../../harness/command-line.ts'
import { Queue, QueueError } from '#clients/queue/library.ts'

const PRODUCERS = 10
const PARTITIONS = 3
const ID = 'the id'
const TTL_MS = 300
const ADD_EVERY_MS = 400

const { values } = parseProgramArguments(import.meta.filename, {
  options: { kills: { type: 'string', default: '50' } },
})
const kills = wholeNumberOf('kills', values.kills)
await using cluster = await (await loadBuiltLibrary('testing')).startCluster({ nodes: 3 })
await cluster.createTopic('unique', { partitions: PARTITIONS, config: { 'chronik.queue.enable': 'true' } })
const newIds: string[] = []
const acknowledged: { readonly sentMs: number; readonly atMs: number }[] = []
const stop = new AbortController()
let [calls, failedCalls] = [0, 0]

/** All producers add at the same moments, at which the nodes are killed too. */
const nextMoment = (): Promise<void> => sleep(ADD_EVERY_MS - (Date.now() % ADD_EVERY_MS))

async function produce(producer: number): Promise<void> {
  await using queue = new Queue('unique', {
    bootstrap: cluster.bootstrap,
    encoding: 'json',
    timeout: producer % 2 === 0 ? 1000 : 30_000,
  })
  while (!stop.signal.aborted) {
    await nextMoment()
    const sentMs = Date.now()
    const repeated = async (): Promise<void> => {
      if (await add(queue, ID, TTL_MS)) acknowledged.push({ sentMs, atMs: Date.now() })
    }
    await Promise.all([repeated(), addNewId(queue), addNewId(queue)])
  }
}

async function addNewId(queue: Queue): Promise<void> {
  const id = `new ${newIds.length}`
  newIds.push(id)
  while (!(await add(queue, id, 3_600_000))) await sleep(50)
}

/** Resolves with whether the call was acknowledged. */
async function add(queue: Queue, id: string, ttl: number): Promise<boolean> {
  try {
    await queue.add(id, { key: `${calls++}`, deduplication: { id, ttl } })
    return true
  } catch (error) {
    if (!(error instanceof QueueError) || !['unavailable', 'unknown-outcome'].includes(error.code)) throw error
    failedCalls++
    return false
  }
}

const producing = Promise.all(Array.from({ length: PRODUCERS }, (_, producer) => produce(producer)))
for (let kill = 0; kill < kills; kill++) {
  for (const before = acknowledged.length; acknowledged.length < before + PRODUCERS;) await sleep(50)
  const leader = await cluster.leader('unique', kill % PARTITIONS)
  await nextMoment()
  await sleep((kill * 7) % 40)
  await cluster.kill(leader)
  await cluster.restart(leader)
}
stop.abort()
await producing

const records = await cluster.records('unique')
const copies = Map.groupBy(records, ({ value }) => JSON.parse(value!) as string)
const wrong = newIds.filter((id) => copies.get(id)?.length !== 1)
// A window opens at the leader's timestamp.
const starts = (copies.get(ID) ?? []).map(({ timestamp }) => timestamp).toSorted((a, b) => a - b)
const extra = starts.filter((startMs, i) => startMs - (starts[i - 1] ?? 0) < TTL_MS)
const dropped = acknowledged.filter(
  ({ sentMs, atMs }) => !starts.some((startMs) => startMs <= atMs && startMs + TTL_MS > sentMs),
)
assert.deepEqual({ extra, dropped, wrong }, { extra: [], dropped: [], wrong: [] })
console.log(
  `${kills} kills, ${calls} calls of which ${failedCalls} failed: ` +
    `one job in each of ${starts.length} windows, and for each of ${newIds.length} new ids`,
)
