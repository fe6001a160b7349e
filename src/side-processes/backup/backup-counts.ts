// The counters that a running backup exports as metrics.

import type { Counter, Metrics } from '#foundation/base/metrics/registry.ts'

export interface BackupCounters {
  readonly chunks: Counter
  readonly recordBytes: Counter
  readonly missed: Counter
  readonly storeFailures: Counter
}

export function registerBackupCounters(metrics: Metrics): BackupCounters {
  return {
    chunks: metrics.counter({ name: 'chronik_backup_chunks_total', help: 'Objects written to the backup' }),
    recordBytes: metrics.counter({
      name: 'chronik_backup_record_bytes_total',
      help: 'Bytes of record batches written to the backup',
    }),
    missed: metrics.counter({
      name: 'chronik_backup_missed_records_total',
      help: 'Records that retention or DeleteRecords removed before the backup read them',
    }),
    storeFailures: metrics.counter({
      name: 'chronik_backup_store_failures_total',
      help: 'Requests to the object store that failed and were retried',
    }),
  }
}
