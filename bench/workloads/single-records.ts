// W4: many concurrent producers that send one record per request.

import { runLoadDriver } from '../clients/driver.ts'
import { runConsumerPerformance } from '../clients/kafka-tools.ts'
import { type NodeCount, workloadName, type Workload } from './workload.ts'

const PARTITIONS = 32
const RECORD_BYTES = 100
const IN_FLIGHT = 5
const READ_MS_MAX = 600_000

export function singleRecordWorkload(nodes: NodeCount): Workload {
  return {
    name: workloadName(nodes, 'w4'),
    what: `one 100-byte record per request, ${PARTITIONS} producers over ${PARTITIONS} partitions, ${IN_FLIGHT} in flight each`,
    nodes,
    headline: 'recordsPerSecond',
    quick: true,
    run: async (stage) => {
      const { warmupSeconds, seconds } = stage.options
      await stage.open()
      await stage.createTopic('bench', PARTITIONS)
      const { result, costs } = await stage.measured(() =>
        runLoadDriver({
          bootstrap: stage.bootstrap,
          topic: 'bench',
          partitions: PARTITIONS,
          producers: PARTITIONS,
          recordBytes: RECORD_BYTES,
          warmupSeconds,
          seconds,
          settings: [
            'producer.acks=all',
            'producer.batch.num.messages=1',
            'producer.linger.ms=0',
            `producer.max.in.flight=${IN_FLIGHT}`,
            `producer.queue.buffering.max.messages=${IN_FLIGHT}`,
            'producer.socket.nagle.disable=true',
          ],
        }),
      )
      const where = { access: stage.access, topic: 'bench', recordBytes: RECORD_BYTES }
      await runConsumerPerformance(where, result.acknowledged, READ_MS_MAX)
      const { p50Ms, p99Ms, p999Ms } = result.acknowledgement
      return {
        recordsPerSecond: result.recordsPerSecond,
        p50Ms,
        p99Ms,
        p999Ms,
        ...costs,
        ...stage.perRecord(costs, result.acknowledged),
      }
    },
  }
}
