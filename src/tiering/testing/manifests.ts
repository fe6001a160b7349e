// Test support: manifests of one partition, and segments for them.

import { asLeaderEpoch, asOffset } from '../../base/brand.ts'
import type { Manifest, TieredSegment } from '../manifest.ts'
import { partitionFolder } from '../object-names.ts'

export const TIERED_PARTITION = { topicId: 'dG9waWMtaWQtb2YtMTZiIQ', partition: 3 }
export const TIERED_FOLDER = partitionFolder(TIERED_PARTITION)

/** Of ten offsets for each 100 bytes, with timestamps as high as its offsets. */
export function tieredSegment(from: number, to: number): TieredSegment {
  const stem = `${TIERED_FOLDER}${String(from).padStart(20, '0')}-1-00000000000000${String(to % 100).padStart(2, '0')}`
  return {
    from: asOffset(from),
    to: asOffset(to),
    bytes: (to - from) * 10,
    maxTimestampMs: to - 1,
    firstTimestampMs: from,
    records: `${stem}.log`,
    extras: `${stem}.extras`,
  }
}

/** Of segments without a gap, as one epoch wrote them. */
export function tieredManifest(segments: readonly TieredSegment[], others: Partial<Manifest> = {}): Manifest {
  const start = segments[0]?.from ?? asOffset(0)
  return {
    clusterId: 'Y2x1c3Rlci1pZC1vZi0xNg',
    topic: 'payments',
    ...TIERED_PARTITION,
    start,
    end: { epoch: asLeaderEpoch(1), offset: segments.at(-1)?.to ?? start },
    epochs: [{ epoch: asLeaderEpoch(1), start: asOffset(0) }],
    pages: [],
    segments,
    garbage: [],
    setAside: [],
    ...others,
  }
}
