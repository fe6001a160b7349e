// W3: end-to-end latency of one record at a time, measured with Kafka's EndToEndLatency.

import { runEndToEndLatency } from '../clients/kafka-tools.ts'
import { type NodeCount, workloadName, type Workload } from './workload.ts'

const RECORD_BYTES = 1000
/** Converts durations to record counts, because the tool takes only a count. */
const RECORDS_PER_SECOND = 500

export function endToEndLatencyWorkload(nodes: NodeCount): Workload {
  return {
    name: workloadName(nodes, 'w3-one'),
    what: '1 partition, 1 KB records, each sent after the previous one was consumed; end-to-end latency',
    nodes,
    isUnfairToKafka: nodes === 3,
    headline: 'meanMs',
    run: async (stage) => {
      const { processes, options } = stage
      await processes.open()
      await stage.createTopic('bench', 1)
      const what = { access: stage.access, topic: 'bench', recordBytes: RECORD_BYTES }
      // The tool has no warm-up of its own.
      await runEndToEndLatency(what, options.warmupSeconds * RECORDS_PER_SECOND)
      const { result, costs } = await stage.measured(() =>
        runEndToEndLatency(what, options.seconds * RECORDS_PER_SECOND),
      )
      return { ...result, ...costs }
    },
  }
}
