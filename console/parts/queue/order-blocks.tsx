// The records that others wait for in topics that are ordered by key.

import type { GroupOffset } from '../../api/types.ts'
import { href } from '../../live/route.ts'
import { WarningBanner } from '../state.tsx'

const SHOWN_MAX = 5
/** A key whose records follow each other in good order is no trouble, unless it stops the partition. */
const USUAL_REASONS = ['undelivered', 'locked', 'unconfirmed']

export function OrderBlocks({ offsets }: { readonly offsets: readonly GroupOffset[] }) {
  const blocks = offsets
    .flatMap(({ topic, partition, queue }) => (queue?.orderBlock ? [{ topic, partition, ...queue.orderBlock }] : []))
    .filter(({ reason, stopsPartition }) => stopsPartition || !USUAL_REASONS.includes(reason))
    .toSorted((a, b) => Number(b.stopsPartition) - Number(a.stopsPartition) || b.behind - a.behind)
  return (
    <>
      {blocks.slice(0, SHOWN_MAX).map(({ topic, partition, offset, message }) => (
        <WarningBanner key={`${partition} ${topic}`}>
          In {topic}-{partition}, which is ordered by key, {message}.{' '}
          <a href={href(['messages', topic], { partition: `${partition}`, from: 'offset', at: `${offset}` })}>
            Show the message
          </a>
        </WarningBanner>
      ))}
    </>
  )
}
