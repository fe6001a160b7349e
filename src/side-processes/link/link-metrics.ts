// The metrics of a cluster link process, which copies topics from another cluster. The destination's nodes report the
// lag, so that it stays visible when this process is down.

import type { Metrics } from '#foundation/base/metrics/registry.ts'
import type { LinkProgress } from './link-types.ts'

/** `failing`: for each kind of metadata, whether its last round failed or left an item out. */
export function declareLinkMetrics(
  metrics: Metrics,
  progress: () => LinkProgress,
  failing: () => Iterable<readonly [part: string, isFailing: boolean]>,
): void {
  metrics.read(
    'counter',
    { name: 'chronik_link_copied_bytes_total', help: 'Bytes of record batches that this link process has copied' },
    () => progress().copiedBytes,
  )
  metrics.read(
    'counter',
    { name: 'chronik_link_copied_records_total', help: 'Records that this link process has copied' },
    () => progress().copiedRecords,
  )
  metrics.read(
    'gauge',
    { name: 'chronik_link_skipped_topics', help: 'Chosen topics of the source that this link process cannot follow' },
    () => progress().skippedTopics.size,
  )
  metrics.read(
    'gauge',
    { name: 'chronik_link_skipped_groups', help: 'Groups whose offsets this link process cannot copy' },
    () => progress().skippedGroups.size,
  )
  metrics.readEach(
    'gauge',
    {
      name: 'chronik_link_metadata_failing',
      help: '1 if the last attempt to copy this part of the metadata failed, wholly or in part',
      labels: ['part'],
    },
    () => Array.from(failing(), ([part, isFailing]) => ({ labels: [part], value: Number(isFailing) })),
  )
}
