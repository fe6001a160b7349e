// Bulk writes in the steady state: retention deletes as much as the producers write, and a round ends only when its records
// are on the disk.

import { findOffsets } from '#clients/client/partition-offsets.ts'
import { runOrThrow, sleep } from '#commands/testbed/processes/process.ts'
import type { Codec } from '#foundation/records/codecs.ts'
import { waitFor } from '../../../harness/wait.ts'
import { EVENTS_PER_BATCH, fullBatches } from '../generator/events.ts'
import { batchWorkload, prepareProducer } from './produce.ts'
import type { Pass, PinnedWorkload } from './workload.ts'

const MIB = 1024 * 1024
export const STEADY_SEGMENT_BYTES = 32 * MIB
/** A segment is deleted once the next one has this size, so a replica rarely has more than two. */
const RETENTION_BYTES = MIB
export const STEADY_BROKER_CONFIGS = ['log.retention.check.interval.ms=250']
const WAIT_MS_MAX = 120_000

export const steadyWorkload = (codec: Codec): PinnedWorkload => ({
  ...batchWorkload(codec),
  name: `steady-${codec}`,
  seconds: 3,
  topicConfigs: { 'segment.bytes': String(STEADY_SEGMENT_BYTES), 'retention.bytes': String(RETENTION_BYTES) },
  async run(pass) {
    const { load } = pass
    const batches = await fullBatches(codec)
    const producers = load.target.leaderPorts.map((_, index) => prepareProducer(load, index, batches))
    // Fill each partition's segment to another level, so that segments are deleted at an even rate from the round's start.
    for (const [index, start] of producers.entries()) {
      const bytes = 2 * RETENTION_BYTES + (STEADY_SEGMENT_BYTES * (index + 1)) / producers.length
      start({ count: Math.ceil(bytes / batches[0]!.length), acknowledged() {} })
    }
    await waitFor('the first segments', WAIT_MS_MAX, () => load.outstanding === 0, 10)
    await runOrThrow('sync', [])
    const { completed, seconds, cpuSeconds } = await pass.measure(async () => {
      for (const start of producers) start({ acknowledged: () => (load.completed += EVENTS_PER_BATCH) })
      await sleep(pass.seconds * 1000)
      await load.drain()
      await runOrThrow('sync', [])
    })
    if (pass.hasLogs) await checkRetention(pass)
    return { recordsPerSecond: completed / seconds, serverCpuUsPerRecord: (cpuSeconds * 1e6) / completed }
  },
})

/** The last partition was filled beyond its first segment, so even a short round must see that deleted. */
async function checkRetention(pass: Pass): Promise<void> {
  const { topic, leaderPorts } = pass.load.target
  const last = { topic, partition: leaderPorts.length - 1, at: 'beginning' } as const
  const [start] = await pass.withCluster((cluster) => findOffsets(cluster, [last]))
  if ((start?.offset ?? 0) <= 0) throw new Error(`retention deleted nothing of ${topic}`)
}
