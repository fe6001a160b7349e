// Producers that send as fast as the broker responds: a few with full batches or keyed records, or many with single records.

import { realClockAndTimers } from '#commands/testbed/processes/process.ts'
import { poll } from '#foundation/env/retry.ts'
import type { Codec } from '#foundation/records/codecs.ts'
import type { BenchMetricValues } from '../../figures.ts'
import type { GeneratorConnection } from '../generator/connection.ts'
import { eventBatch, EVENTS_PER_BATCH, fullBatches } from '../generator/events.ts'
import { type Load, type LoadTarget, percentile } from '../generator/load.ts'
import { type ClosedLoopOptions, encodeProduce, produceInClosedLoop } from '../generator/producer.ts'
import type { Pass, PinnedWorkload } from './workload.ts'

const PARTITIONS = 8
/** The default `max.in.flight.requests.per.connection`. */
const IN_FLIGHT = 5
const KEYED_PRODUCERS = 8
const PRODUCERS = 1000
/** Fewer than Kafka's listen backlog of 50, so that no connection waits for a retransmitted SYN. */
const CONNECTS_AT_ONCE = 40
/** A connection whose SYN was dropped several times can wait for minutes. The metrics' titles name this limit. */
const FIRST_RESPONSE_MS_MAX = 10_000

const CODEC_TITLES = {
  none: 'uncompressed',
  lz4: 'LZ4',
  snappy: 'Snappy',
  zstd: 'zstd',
  gzip: 'gzip',
} satisfies Record<Codec, string>

type BatchLoopOptions = Pick<ClosedLoopOptions, 'count' | 'acknowledged'>

/** Starts one connection for each partition, which sends full batches. */
export async function produceFullBatches(load: Load, codec: Codec, options: BatchLoopOptions): Promise<void> {
  const batches = await fullBatches(codec)
  for (const index of load.target.leaderPorts.keys()) prepareProducer(load, index, batches)(options)
}

/** Connects and encodes the requests. The returned function starts sending them, and may be called again. */
export function prepareProducer(
  load: Load,
  index: number,
  batches: readonly Uint8Array[],
): (options: BatchLoopOptions) => void {
  const connection = load.connect(index)
  const requests = batches.map((records, i) => encodeProduce(load.target, i, [{ index, records }]))
  return (options) => produceInClosedLoop(load, connection, { ...options, requests, inFlight: IN_FLIGHT })
}

export const batchWorkload = (codec: Codec): PinnedWorkload => ({
  name: `produce-${codec}`,
  title: `produce, ${CODEC_TITLES[codec]}`,
  partitions: PARTITIONS,
  seconds: 2.5,
  headlines: ['recordsPerSecond'],
  async run(pass) {
    const { load } = pass
    await produceFullBatches(load, codec, { acknowledged: () => (load.completed += EVENTS_PER_BATCH) })
    const { completed, seconds, cpuSeconds } = await pass.measure()
    return { recordsPerSecond: completed / seconds, serverCpuUsPerRecord: (cpuSeconds * 1e6) / completed }
  },
})

export const batchWorkloads = (Object.keys(CODEC_TITLES) as Codec[]).map(batchWorkload)

async function measureSaturated(pass: Pass): Promise<BenchMetricValues> {
  const { completed, seconds, cpuSeconds, latenciesMs } = await pass.measure()
  return {
    recordsPerSecond: completed / seconds,
    p50Ms: percentile(latenciesMs, 0.5),
    p99Ms: percentile(latenciesMs, 0.99),
    p999Ms: percentile(latenciesMs, 0.999),
    serverCpuUsPerRecord: (cpuSeconds * 1e6) / completed,
  }
}

export const keyedProduceWorkload: PinnedWorkload = {
  name: 'produce-keyed',
  title: 'produce, keyed over 120 partitions',
  partitions: 120,
  seconds: 2.5,
  headlines: ['recordsPerSecond', 'p99Ms'],
  keepsTopic: true,
  run(pass) {
    const { load } = pass
    for (let producer = 0; producer < KEYED_PRODUCERS; producer++) {
      for (const partitions of load.partitionsByLeader) {
        const batches = partitions.map((index) => ({ index, records: eventBatch(index, 1) }))
        produceInClosedLoop(load, load.connect(partitions[0]), {
          requests: [encodeProduce(load.target, 0, batches)],
          batches: batches.length,
          inFlight: IN_FLIGHT,
          acknowledged(sentMs) {
            load.completed += batches.length
            load.latencies.add(sentMs)
          },
        })
      }
    }
    return measureSaturated(pass)
  },
}

const partitionOfProducer = ({ leaderPorts }: LoadTarget, producer: number): number => producer % leaderPorts.length

const singleRecordRequests = ({ target }: Load): Buffer[] =>
  Array.from({ length: PRODUCERS }, (_, i) =>
    encodeProduce(target, i, [{ index: partitionOfProducer(target, i), records: eventBatch(i, 1) }]),
  )

/** Returns a connection for each request, once the broker has responded on all of them. */
async function connectGradually(load: Load, requests: readonly Buffer[]): Promise<GeneratorConnection[]> {
  const connections: GeneratorConnection[] = []
  while (connections.length < requests.length) {
    const responses = requests.slice(connections.length, connections.length + CONNECTS_AT_ONCE).map((request) => {
      const connection = load.connect(partitionOfProducer(load.target, connections.length))
      connections.push(connection)
      return new Promise((acknowledged) => {
        produceInClosedLoop(load, connection, { requests: [request], inFlight: 1, count: 1, acknowledged })
      })
    })
    await Promise.all(responses)
  }
  return connections
}

export const manyProducersWorkload: PinnedWorkload = {
  name: 'producers',
  title: '1,000 producers, one record in flight each',
  partitions: PARTITIONS,
  seconds: 2.5,
  headlines: ['recordsPerSecond', 'p999Ms'],
  async run(pass) {
    const { load } = pass
    const requests = singleRecordRequests(load)
    const acknowledged = (sentMs: number): void => {
      load.completed++
      load.latencies.add(sentMs)
    }
    for (const [i, connection] of (await connectGradually(load, requests)).entries()) {
      produceInClosedLoop(load, connection, { requests: [requests[i]!], inFlight: 1, acknowledged })
    }
    return measureSaturated(pass)
  },
}

export const connectWorkload: PinnedWorkload = {
  name: 'connect',
  title: '1,000 producers connect at once',
  partitions: PARTITIONS,
  seconds: 0,
  headlines: ['firstResponseMaxMs', 'unanswered'],
  async run(pass) {
    if (pass.isWarmUp) return manyProducersWorkload.run(pass)
    const { load } = pass
    const requests = singleRecordRequests(load)
    const waiting = new Set<GeneratorConnection>()
    const { latenciesMs } = await pass.measure(async () => {
      const dueMs = performance.now()
      for (const request of requests) {
        const connection = load.connect()
        const acknowledged = (): void => {
          load.completed++
          if (waiting.delete(connection)) load.latencies.add(dueMs)
        }
        waiting.add(connection)
        produceInClosedLoop(load, connection, { requests: [request], inFlight: 1, acknowledged })
      }
      await poll(
        realClockAndTimers,
        { delay: 50, timeoutMs: FIRST_RESPONSE_MS_MAX, until: (size) => size === 0 },
        () => waiting.size,
      )
      for (const connection of waiting) {
        connection.close()
        load.outstanding--
        load.latencies.add(dueMs)
      }
    })
    const waitMs = (fraction: number) => Math.min(percentile(latenciesMs, fraction), FIRST_RESPONSE_MS_MAX)
    return { firstResponseMaxMs: waitMs(1), firstResponseP50Ms: waitMs(0.5), unanswered: waiting.size }
  },
}
