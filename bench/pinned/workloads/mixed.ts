// A light producer beside other work. It sends one event every 10 ms to partition 0, which nothing else uses.

import { listReassignments, reassignPartitions } from '#clients/client/admin/reassignments.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { waitFor } from '../../../harness/wait.ts'
import type { BenchMetricValues } from '../../figures.ts'
import { startBareWriter } from '../generator/bare-writer.ts'
import { eventBatch } from '../generator/events.ts'
import { type Load, percentile } from '../generator/load.ts'
import { checkAcknowledged, encodeProduce, produceInClosedLoop } from '../generator/producer.ts'
import { BATCH_HEADER_BYTES } from '#foundation/records/batch-header.ts'
import { recompressBatch } from '#foundation/records/rewrite.ts'
import { type Measurement, type PinnedWorkload, REPLICAS } from './workload.ts'

const LIGHT_PER_SECOND = 100
const TENANT = { connections: 4, inFlight: 5, eventsPerBatch: 4000 }
/** About 400 MB. */
const CAUGHT_UP_BATCHES = 480
const MOVE_MS_MAX = 120_000

function startLightProducer(load: Load): void {
  const connection = load.connect(0)
  const request = encodeProduce(load.target, 0, [{ index: 0, records: eventBatch(0, 1) }])
  load.schedule(LIGHT_PER_SECOND, (dueMs) => {
    load.outstanding++
    connection.send(request, (frame) => {
      checkAcknowledged(frame, 1)
      load.outstanding--
      load.latencies.add(dueMs)
    })
  })
}

const figuresOf = ({ completed, seconds, latenciesMs }: Measurement): BenchMetricValues => ({
  p50Ms: percentile(latenciesMs, 0.5),
  p99Ms: percentile(latenciesMs, 0.99),
  neighborRecordsPerSecond: completed / seconds,
})

const COMMON = { seconds: 4, headlines: ['p50Ms', 'p99Ms', 'neighborRecordsPerSecond'] } as const

function besideBatches(codec: 'gzip' | 'none', name: string, title: string): PinnedWorkload {
  return {
    ...COMMON,
    name,
    title,
    partitions: 1 + TENANT.connections,
    ...(codec === 'none' ? { isDiskBound: true, headlines: [...COMMON.headlines, 'bareP50Ms', 'bareP99Ms'] } : {}),
    async run(pass) {
      const { load } = pass
      const plain = eventBatch(0, TENANT.eventsPerBatch)
      const records = recompressBatch(plain, plain.subarray(BATCH_HEADER_BYTES), { codec })
      for (let index = 1; index <= TENANT.connections; index++) {
        produceInClosedLoop(load, load.connect(index), {
          requests: [encodeProduce(load.target, 0, [{ index, records }])],
          inFlight: TENANT.inFlight,
          acknowledged: () => (load.completed += TENANT.eventsPerBatch),
        })
      }
      startLightProducer(load)
      if (codec !== 'none') return figuresOf(await pass.measure())
      const bare = await startBareWriter(load, pass.directory, LIGHT_PER_SECOND)
      const measured = await pass.measure()
      const bareMs = bare.dueBetween(measured.fromMs, measured.fromMs + measured.seconds * 1000)
      return { ...figuresOf(measured), bareP50Ms: percentile(bareMs, 0.5), bareP99Ms: percentile(bareMs, 0.99) }
    },
  }
}

export const besideGzipWorkload = besideBatches('gzip', 'beside-gzip', 'a light producer beside gzip batches')
export const besideDiskWorkload = besideBatches('none', 'beside-disk', 'a light producer beside a saturated disk')

export const besideKeyedWorkload: PinnedWorkload = {
  ...COMMON,
  name: 'beside-keyed',
  title: 'a light producer beside keyed records',
  partitions: 1 + 120,
  keepsTopic: true,
  async run(pass) {
    const { load } = pass
    for (let producer = 0; producer < TENANT.connections; producer++) {
      for (const partitions of load.partitionsByLeader) {
        const batches = partitions
          .filter((index) => index > 0)
          .map((index) => ({ index, records: eventBatch(index, 1) }))
        produceInClosedLoop(load, load.connect(partitions[0]), {
          requests: [encodeProduce(load.target, 0, batches)],
          batches: batches.length,
          inFlight: TENANT.inFlight,
          acknowledged: () => (load.completed += batches.length),
        })
      }
    }
    startLightProducer(load)
    return figuresOf(await pass.measure())
  },
}

async function move(cluster: Cluster, topic: string, partition: number, replicas: readonly number[]): Promise<void> {
  await reassignPartitions(cluster, topic, [{ partition, replicas }])
  await waitFor(
    `the reassignment of ${topic}`,
    MOVE_MS_MAX,
    async () => (await listReassignments(cluster)).size === 0,
    100,
  )
}

/** The light producer's leader copies another partition to both followers. */
export const besideCatchUpWorkload: PinnedWorkload = {
  ...COMMON,
  name: 'beside-catch-up',
  title: 'a light producer beside the catch-up of two replicas',
  partitions: 2 * REPLICAS,
  isDiskBound: true,
  run: (pass) =>
    pass.withCluster(async (cluster) => {
      const { load } = pass
      const { topic, leaderPorts } = load.target
      const index = leaderPorts.lastIndexOf(leaderPorts[0]!)
      if (index === 0) throw new Error(`the leader of partition 0 of ${topic} leads no other partition`)
      const { replicas } = (await cluster.refresh([topic])).topics[0]!.partitions[index]!
      await move(cluster, topic, index, replicas.slice(0, 1))
      const count = pass.isWarmUp ? CAUGHT_UP_BATCHES / 4 : CAUGHT_UP_BATCHES
      const requests = [encodeProduce(load.target, 0, [{ index, records: eventBatch(0, TENANT.eventsPerBatch) }])]
      produceInClosedLoop(load, load.connect(index), { requests, inFlight: TENANT.inFlight, count, acknowledged() {} })
      await waitFor('the records to catch up on', MOVE_MS_MAX, () => load.outstanding === 0)
      startLightProducer(load)
      const catchUp = async (): Promise<void> => {
        await move(cluster, topic, index, replicas)
        load.completed += count * TENANT.eventsPerBatch
      }
      return figuresOf(await pass.measure(catchUp))
    }),
}
