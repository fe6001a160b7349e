// The metrics of an Iceberg writer. The nodes report the lag, so that it stays visible when this process is down.

import type { Metrics } from '#foundation/base/metrics/registry.ts'
import { WRITER_TABLE_STATES, type WriterCounts, type WriterProgress } from './writer-types.ts'

const COUNTERS: readonly (readonly [count: keyof WriterCounts, name: string, help: string])[] = [
  ['records', 'chronik_iceberg_writer_records_total', 'Rows that this writer has committed'],
  ['bytes', 'chronik_iceberg_writer_bytes_total', 'Bytes of new data files that this writer has committed'],
  ['commits', 'chronik_iceberg_writer_commits_total', 'Commits of this writer that advanced a table'],
  ['failures', 'chronik_iceberg_writer_failures_total', 'Attempts to write or maintain a table that failed'],
  ['mergedFiles', 'chronik_iceberg_writer_merged_files_total', 'Small data files that this writer has merged'],
  [
    'deletedObjects',
    'chronik_iceberg_writer_deleted_objects_total',
    'Expired and orphaned objects that this writer has deleted',
  ],
]

export function declareWriterMetrics(metrics: Metrics, progress: () => WriterProgress): void {
  for (const [count, name, help] of COUNTERS) metrics.read('counter', { name, help }, () => progress()[count])
  metrics.readEach(
    'gauge',
    {
      name: 'chronik_iceberg_writer_tables',
      help: 'Tables of this writer that are running, blocked or stopped',
      labels: ['state'],
    },
    () => {
      const byState = Map.groupBy(progress().tables, ({ state }) => state)
      return WRITER_TABLE_STATES.map((state) => ({ labels: [state], value: byState.get(state)?.length ?? 0 }))
    },
  )
}
