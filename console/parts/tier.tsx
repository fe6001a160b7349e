// Shows how much of a tiered topic is in tiered storage and how much is on local disk.

import type { PartitionDetail, TopicDetail } from '../api/types.ts'
import { bytes, count, UNKNOWN } from '../words/format.ts'
import { Panel } from './page.tsx'
import { type Column, SortedTable } from './sorting.tsx'

/** The number of offsets not yet uploaded to tiered storage, or null if unknown. */
function untiered({ tier, logStart, highWatermark }: PartitionDetail): number | null {
  if (logStart === null || highWatermark === null) return null
  return Math.max(0, highWatermark - Math.max(logStart, tier?.end ?? 0))
}

const columns: readonly Column<PartitionDetail>[] = [
  { title: 'Partition', value: ({ partition }) => partition },
  {
    title: 'Remote offsets',
    value: ({ tier }) => tier?.end ?? 0,
    show: ({ tier }) =>
      tier === null || tier.end === tier.start ? UNKNOWN : `${count(tier.start)} to ${count(tier.end - 1)}`,
    number: true,
  },
  {
    title: 'Remote size',
    value: ({ tier }) => tier?.bytes ?? 0,
    show: ({ tier }) => bytes(tier?.bytes ?? 0),
    number: true,
  },
  { title: 'Not yet uploaded', value: untiered, show: (partition) => count(untiered(partition)), number: true },
  {
    title: 'Local start offset',
    value: ({ localStart }) => localStart,
    show: ({ localStart }) => count(localStart),
    number: true,
    minor: true,
  },
  {
    title: 'Local size',
    value: (partition) => partition.bytes,
    show: (partition) => bytes(partition.bytes),
    number: true,
    minor: true,
  },
]

export function TieredStoragePanel({ of: { tier, partitionsDetail } }: { readonly of: TopicDetail }) {
  if (tier === null) return null
  return (
    <Panel
      title="Tiered storage"
      note={`${bytes(tier.bytes)} in the object store; offsets not yet uploaded: ${count(tier.untiered)}`}
    >
      <SortedTable
        label="Tiered storage"
        columns={columns}
        rows={partitionsDetail}
        keyOf={({ partition }) => String(partition)}
      />
    </Panel>
  )
}
