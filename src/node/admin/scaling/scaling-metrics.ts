// The metrics of members and reassignments. Only the controller measures progress, so that a scrape of all nodes asks
// the leaders once.

import type { NodeId } from '#foundation/base/brand.ts'
import type { Metrics } from '#foundation/base/metrics/registry.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import type { Timers } from '#foundation/env/env.ts'
import { Measured } from '#foundation/env/measured.ts'
import type { ReassignmentTracker, TrackedReassignments } from './reassignment-tracker.ts'

export interface ScalingMetricsOptions {
  readonly nodeId: NodeId
  readonly timers: Timers
  readonly metadata: Pick<MetadataView, 'image' | 'controllerId'>
  readonly tracker: ReassignmentTracker
  readonly metadataVoters: () => readonly NodeId[]
}

export function declareScalingMetrics(metrics: Metrics, parts: ScalingMetricsOptions): void {
  const { nodeId, timers, metadata, tracker, metadataVoters } = parts
  const gauge = (name: string, help: string, read: () => number): void => metrics.read('gauge', { name, help }, read)
  gauge('chronik_nodes', 'Nodes in the cluster', () => metadata.image.members.size)
  gauge(
    'chronik_nodes_leaving',
    'Nodes that are being removed',
    () => [...metadata.image.members.values()].filter(({ leaving }) => leaving).length,
  )
  gauge('chronik_metadata_voter', 'Whether this node votes on the metadata: 1 or 0', () =>
    metadataVoters().includes(nodeId) ? 1 : 0,
  )
  const measured = new Measured(timers, async () => (metadata.controllerId === nodeId ? tracker.measure() : undefined))
  metrics.beforeReading(() => measured.refresh())
  const ofController = (name: string, help: string, read: (of: TrackedReassignments) => number) =>
    gauge(name, `${help}; 0 except on the controller`, () => (measured.value === undefined ? 0 : read(measured.value)))
  ofController('chronik_reassignments', 'Partitions that are being reassigned', ({ progress }) => progress.partitions)
  ofController(
    'chronik_reassignment_remaining_bytes',
    'Bytes that reassignments have yet to copy',
    ({ progress }) => progress.bytesRemaining,
  )
  ofController(
    'chronik_reassignment_stalled_seconds',
    'The longest time for which a reassignment has not advanced, not counting its wait behind others',
    ({ stalledSeconds }) => stalledSeconds,
  )
}
