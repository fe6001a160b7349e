// Creates a backlog: a single-partition topic of the configured size, written in large batches.

import { runProducerPerformance } from '../clients/kafka-tools.ts'
import type { BenchCluster } from '../stage.ts'

const RECORD_BYTES = 1000
const FILL_MS_MAX = 900_000

export interface Backlog {
  readonly topic: string
  readonly records: number
  readonly recordBytes: number
}

export async function createBacklog(stage: BenchCluster): Promise<Backlog> {
  const topic = 'backlog'
  await stage.createTopic(topic, 1)
  const settings = ['acks=all', 'batch.size=1000000', 'linger.ms=5']
  const records = (stage.options.backlogMegabytes * 1e6) / RECORD_BYTES
  const what = { access: stage.access, topic, recordBytes: RECORD_BYTES, settings }
  await runProducerPerformance(what, records, FILL_MS_MAX)
  return { topic, records, recordBytes: RECORD_BYTES }
}
