// Fills a BullMQ queue on a simulated node to the guide's limits, 10,000 unfinished and 100,000 finished jobs, and beyond them.
//   node verify/jobs/bullmq/limits.ts

import assert from 'node:assert/strict'
import { parseProgramArguments } from '../../../harness/command-line.ts'
import { ChronikBackend } from '#clients/bullmq/backend.ts'
import type { JobJson } from '#clients/bullmq/types.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { formatCompletedEvent, jobEventKeyOf, jobEventsTopicOf } from '#foundation/base/features/job-events.ts'
import { jobIdAt } from '#foundation/base/features/job-ids.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'

const UNFINISHED_MAX = 10_000
const FINISHED_MAX = 100_000
const PORTION = 10_000

parseProgramArguments(import.meta.filename, { options: {} })
const cluster = await SimCluster.start({ nodes: 1, config: { 'offsets.topic.num.partitions': '1' } })
const env = { ...cluster.simulation.host('bullmq').boot(), warn: assert.fail }
const open = (name: string) =>
  new ChronikBackend(env, name, { connection: { bootstrap: `${cluster.hostPrefix}-1:9092` } }, {})

async function checkUnfinished(): Promise<void> {
  const backend = open('unfinished')
  const job = { name: 'n', data: '{}', opts: { priority: 1 }, timestamp: 1 } as JobJson
  await backend.addJobs(Array.from({ length: UNFINISHED_MAX }, () => ({ job, jobId: '' })))
  assert.equal((await backend.getRanges(['prioritized'], 0, -1))[0]!.length, UNFINISHED_MAX)
  await backend.addJob(job, '')
  await assert.rejects(backend.getRanges(['prioritized'], 0, -1), /more than 10000 jobs are prioritized/)
  assert.deepEqual(await backend.getRanges(['prioritized'], 0, 1, true), [['1', '2']])
  assert.deepEqual(await backend.getCounts(['prioritized', 'waiting']), [UNFINISHED_MAX, 1])
}

/** It writes the outcomes itself, because running the jobs would take minutes. */
async function checkFinished(): Promise<void> {
  const group = 'finished'
  const backend = open(group)
  const producer = new Producer(cluster.client(), {})
  const complete = (offset: number) => {
    const place = { partition: 0, offset }
    const event = formatCompletedEvent({ ...place, group, jobId: jobIdAt(place), jobTimestamp: 1 }, 1, '')
    const key = Buffer.from(jobEventKeyOf('outcome', group, place))
    return producer.send({ topic: jobEventsTopicOf(group), key, value: Buffer.from(event) })
  }
  const countAndOldest = async () => [
    await backend.getCounts(['completed']),
    await backend.getRanges(['completed'], 0, 0, true),
  ]
  await backend.waitUntilReady()
  for (let first = 0; first < FINISHED_MAX; first += PORTION)
    await Promise.all(Array.from({ length: PORTION }, (_, i) => complete(first + i)))
  assert.deepEqual(await countAndOldest(), [[FINISHED_MAX], [['1']]])
  await complete(FINISHED_MAX)
  assert.deepEqual(await countAndOldest(), [[FINISHED_MAX], [['2']]])
}

await cluster.settle(checkUnfinished(), 120_000)
await cluster.settle(checkFinished(), 120_000)
console.log('both limits hold')
