// Producers that send as fast as the broker responds: a few with full batches, or many with single records.

import { realClockAndTimers } from '../../../src/chaos/processes/process.ts'
import { poll } from '../../../src/env/retry.ts'
import type { Codec } from '../../../src/records/codecs.ts'
import type { GeneratorConnection } from '../generator/connection.ts'
import { eventBatch, EVENTS_PER_BATCH, fullBatches } from '../generator/events.ts'
import { type Load, percentile } from '../generator/load.ts'
import { encodeProduce, produceInClosedLoop } from '../generator/producer.ts'
import type { PinnedWorkload } from './workload.ts'

const PARTITIONS = 8
/** The default `max.in.flight.requests.per.connection`. */
const IN_FLIGHT = 5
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

/** Starts one connection for each partition, which sends `count` full batches. */
export async function produceFullBatches(load: Load, codec: Codec, count = Infinity): Promise<void> {
  const batches = await fullBatches(codec)
  for (let index = 0; index < load.target.partitions; index++) {
    const requests = batches.map((records, i) => encodeProduce(load.target, i, [{ index, records }]))
    const acknowledged = () => (load.completed += EVENTS_PER_BATCH)
    produceInClosedLoop(load, load.connect(), { requests, inFlight: IN_FLIGHT, count, acknowledged })
  }
}

export const batchWorkloads = (Object.keys(CODEC_TITLES) as Codec[]).map((codec): PinnedWorkload => ({
  name: `produce-${codec}`,
  title: `produce, ${CODEC_TITLES[codec]}`,
  partitions: PARTITIONS,
  seconds: 2.5,
  headlines: ['recordsPerSecond'],
  async run(pass) {
    await produceFullBatches(pass.load, codec)
    const { completed, seconds, cpuSeconds } = await pass.measure()
    return { recordsPerSecond: completed / seconds, serverCpuUsPerRecord: (cpuSeconds * 1e6) / completed }
  },
}))

const singleRecordRequests = ({ target }: Load): Buffer[] =>
  Array.from({ length: PRODUCERS }, (_, i) =>
    encodeProduce(target, i, [{ index: i % PARTITIONS, records: eventBatch(i, 1) }]),
  )

/** Returns a connection for each request, once the broker has responded on all of them. */
async function connectGradually(load: Load, requests: readonly Buffer[]): Promise<GeneratorConnection[]> {
  const connections: GeneratorConnection[] = []
  while (connections.length < requests.length) {
    const responses = requests.slice(connections.length, connections.length + CONNECTS_AT_ONCE).map((request) => {
      const connection = load.connect()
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
    const { completed, seconds, cpuSeconds, latenciesMs } = await pass.measure()
    return {
      recordsPerSecond: completed / seconds,
      p50Ms: percentile(latenciesMs, 0.5),
      p999Ms: percentile(latenciesMs, 0.999),
      serverCpuUsPerRecord: (cpuSeconds * 1e6) / completed,
    }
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
