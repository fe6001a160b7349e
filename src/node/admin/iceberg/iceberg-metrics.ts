// The nodes' metrics of Iceberg tables. They come from the metadata and the logs, so they keep working while no writer
// runs. A partition is held while its retention or compaction waits for the table.

import type { Metrics } from '#foundation/base/metrics/registry.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import type { Clock } from '#foundation/env/env.ts'
import type { Partition } from '#kafka/partition/partition.ts'
import { type IcebergEntry, IcebergTables } from './iceberg-tables.ts'

interface IcebergMetricsOptions {
  readonly nodeId: number
  readonly clock: Clock
  readonly controller: MetadataView
  readonly partitions: { getById(topicId: string, index: number): Partition | undefined }
}

export function declareIcebergMetrics(metrics: Metrics, options: IcebergMetricsOptions): void {
  const { nodeId, clock, controller, partitions } = options
  const tables = new IcebergTables(controller, clock)
  const gauge = (name: string, help: string, valueOf: (entry: IcebergEntry) => number | undefined): void =>
    metrics.readEach('gauge', { name, help, labels: ['topic'] }, function* () {
      for (const entry of tables.entries()) {
        const value = entry.mode === 'off' ? undefined : valueOf(entry)
        if (value !== undefined) yield { labels: [entry.topic], value }
      }
    })
  const ofTable: typeof gauge = (name, help, valueOf) =>
    gauge(name, `${help}; reported by the controller`, (entry) =>
      controller.controllerId === nodeId ? valueOf(entry) : undefined,
    )
  const ofLed = (name: string, help: string, valueOf: (led: Partition[], entry: IcebergEntry) => number): void =>
    gauge(name, `${help}, among the partitions that this node leads`, (entry) => {
      const local = entry.image?.partitions.flatMap(({ index }) => partitions.getById(entry.topicId, index) ?? [])
      const led = local?.filter(({ isLeader }) => isLeader) ?? []
      return led.length === 0 ? undefined : valueOf(led, entry)
    })
  const isIn = (state: string) => (entry: IcebergEntry) => Number(tables.conditionOf(entry).state === state)

  ofTable(
    'chronik_iceberg_table_stopped',
    'Whether the Iceberg table has stopped and needs an operator: 1 or 0',
    isIn('stopped'),
  )
  ofTable(
    'chronik_iceberg_table_blocked',
    'Whether the writer reports a problem that it keeps retrying: 1 or 0',
    isIn('blocked'),
  )
  ofTable(
    'chronik_iceberg_table_unattended',
    'Whether no running writer has the Iceberg table: 1 or 0',
    isIn('waiting'),
  )
  ofTable(
    'chronik_iceberg_missed_offsets',
    'Offsets that were deleted before the Iceberg table had them',
    ({ table }) => table?.report.missedOffsets ?? 0,
  )
  ofTable(
    'chronik_iceberg_undecodable_records',
    'Rows of the Iceberg table whose records could not be decoded',
    ({ table }) => table?.report.undecodableRecords ?? 0,
  )
  ofTable(
    'chronik_iceberg_commit_age_seconds',
    "Time since the Iceberg table's latest commit, which also grows while the topic is idle",
    ({ table }) =>
      table === undefined || table.committedAtMs < 0
        ? undefined
        : Math.max(0, clock.nowMs() - table.committedAtMs) / 1000,
  )
  ofLed('chronik_iceberg_lag_offsets', 'Committed offsets that the Iceberg table lacks', (led, { table }) =>
    led.reduce((sum, { index, log, lastStableOffset = log.highWatermark }) => {
      return sum + Math.max(0, lastStableOffset - Math.max(log.logStart, table?.offsets.get(index) ?? 0))
    }, 0),
  )
  ofLed(
    'chronik_iceberg_held_partitions',
    'Partitions whose retention or compaction waits for the Iceberg table',
    (led) => led.filter(({ heldMs }) => heldMs !== undefined).length,
  )
  ofLed(
    'chronik_iceberg_hold_used_ratio',
    'The largest part of chronik.iceberg.hold.ms that retention or compaction has waited',
    (led) =>
      led.reduce(
        (most, { heldMs = 0, config }) => Math.max(most, heldMs / Math.max(1, config['chronik.iceberg.hold.ms'])),
        0,
      ),
  )
}
