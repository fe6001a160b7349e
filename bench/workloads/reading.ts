// W6: reading a backlog from disk, reading a backlog during heavy writes, and many consumers reading the tail.

import { sleep } from '../../src/chaos/processes/process.ts'
import { runLoadDriver } from '../clients/driver.ts'
import { runConsumerPerformance } from '../clients/kafka-tools.ts'
import { dropPageCache } from '../stage.ts'
import { createBacklog } from './fill.ts'
import type { Workload } from './workload.ts'

const BUSY_PARTITIONS = 32
const READERS = 16
const RECORDS_PER_SECOND = 10_000
const RECORD_BYTES = 1000
const READ_MS_MAX = 600_000

export const readWorkloads: readonly Workload[] = [
  {
    name: 'w6-cold',
    what: '1 partition, draining a backlog after the page cache was dropped',
    nodes: 1,
    headline: 'readMegabytesPerSecond',
    run: async (stage) => {
      await stage.open()
      const { topic, records, recordBytes } = await createBacklog(stage)
      dropPageCache()
      const where = { access: stage.access, topic, recordBytes }
      const { result, costs } = await stage.measured(() => runConsumerPerformance(where, records, READ_MS_MAX))
      return { readMegabytesPerSecond: result, ...costs, ...stage.perRecord(costs, records) }
    },
  },
  {
    name: 'w6-beside',
    what: `1 partition, draining a backlog from the page cache while ${BUSY_PARTITIONS} other partitions are written unthrottled`,
    nodes: 1,
    headline: 'readMegabytesPerSecond',
    run: async (stage) => {
      const { warmupSeconds, seconds } = stage.options
      await stage.open()
      const backlog = await createBacklog(stage)
      await stage.createTopic('bench', BUSY_PARTITIONS)
      const writing = runLoadDriver({
        bootstrap: stage.bootstrap,
        topic: 'bench',
        partitions: BUSY_PARTITIONS,
        producers: 4,
        recordBytes: 10 * RECORD_BYTES,
        warmupSeconds,
        seconds,
        settings: ['producer.acks=all', 'producer.queue.buffering.max.kbytes=65536'],
      })
      const draining = sleep(warmupSeconds * 1000).then(() =>
        runConsumerPerformance({ ...backlog, access: stage.access }, backlog.records, READ_MS_MAX),
      )
      const [{ recordsPerSecond }, readMegabytesPerSecond] = await Promise.all([writing, draining])
      return { readMegabytesPerSecond, recordsPerSecond }
    },
  },
  {
    name: 'w6-hot',
    what: `1 partition, ${RECORDS_PER_SECOND} records/s of 1 KB, read by ${READERS} consumers; latency from scheduled send to read`,
    nodes: 1,
    headline: 'p99Ms',
    run: async (stage) => {
      const { warmupSeconds, seconds } = stage.options
      await stage.open()
      await stage.createTopic('bench', 1)
      const { result, costs } = await stage.measured(() =>
        runLoadDriver({
          bootstrap: stage.bootstrap,
          topic: 'bench',
          partitions: 1,
          consumers: READERS,
          readers: 'all',
          rate: RECORDS_PER_SECOND,
          recordBytes: RECORD_BYTES,
          warmupSeconds,
          seconds,
          settings: ['producer.acks=all', 'producer.linger.ms=5'],
        }),
      )
      const { p50Ms, p99Ms, p999Ms } = result.endToEnd
      const readMegabytesPerSecond = (result.readPerSecond * RECORD_BYTES) / 1e6
      return { p50Ms, p99Ms, p999Ms, readMegabytesPerSecond, ...costs }
    },
  },
]
