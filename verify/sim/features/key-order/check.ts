// The judge of law R9.23 in the main cluster. It compares each delivery with the earlier records of its key: by what the consumers saw,
// and by the model of the committed share state.

import type { Problem } from '../../world/problems.ts'
import type { Delivery, QueuedRecord, QueueHistory } from '../queues/deliveries.ts'
import type { RecordPlace, StoredProgress } from './stored-progress.ts'

interface PlacedJob extends RecordPlace {
  readonly job: QueuedRecord
  readonly deliveries: readonly Delivery[]
}

/** Judges the fetches and acknowledgements that were sent after `orderedFromMs`. Returns the problems and the number of compared pairs. */
export function checkKeyOrder(
  history: QueueHistory,
  stored: Pick<StoredProgress, 'finishedAtMs'>,
  orderedFromMs: number,
): { readonly problems: Problem[]; readonly pairs: number } {
  const problems: Problem[] = []
  let pairs = 0
  const byKey = Map.groupBy(placedJobsOf(history), ({ partition, job }) => `${partition} ${job.key}`)
  for (const jobs of byKey.values()) {
    for (const [i, placed] of jobs.entries()) {
      const where = `${placed.job.token} at ${placed.offset} of partition ${placed.partition}`
      const confirmed = placed.deliveries.filter(
        ({ acknowledgement: one }) =>
          one?.confirmedMs !== undefined && one.verdict !== 'release' && one.sentMs > orderedFromMs,
      )
      if (confirmed.length > 1)
        problems.push({ name: 'stale-receipt', where, text: 'two consumers were told that they finished it' })
      for (const delivery of placed.deliveries.filter(({ sentMs }) => sentMs > orderedFromMs)) {
        if (stored.finishedAtMs(placed) < delivery.sentMs)
          problems.push({ name: 'redelivered', where, text: 'the stored state had passed it' })
        pairs += i
        for (const earlier of jobs.slice(0, i)) {
          const fault = faultOf(history, stored, earlier, delivery)
          const text = `it was delivered at ${delivery.atMs.toFixed(1)} ms, but offset ${earlier.offset} of its key ${fault}`
          if (fault !== undefined) problems.push({ name: 'key-overtaken', where, text })
        }
      }
    }
  }
  return { problems, pairs }
}

/** The records that the group must deliver, as far as their offsets are known, in offset order. */
function placedJobsOf({ jobs, deliveries: all, settings }: QueueHistory): PlacedJob[] {
  const byToken = Map.groupBy(all, ({ token }) => token)
  return jobs
    .flatMap((job) => {
      const deliveries = byToken.get(job.token) ?? []
      const offset = deliveries[0]?.offset ?? job.offset
      const isVisible = deliveries.length > 0 || job.fate === 'commit' || !settings.isReadCommitted
      return offset === undefined || !isVisible ? [] : [{ job, deliveries, offset, partition: job.partition }]
    })
    .toSorted((a, b) => a.offset - b.offset)
}

function faultOf(
  { settings, lostFetches, trimmedBelow }: QueueHistory,
  stored: Pick<StoredProgress, 'finishedAtMs'>,
  earlier: PlacedJob,
  { atMs }: Delivery,
): string | undefined {
  const { deliveries, partition, offset } = earlier
  if (deliveries.some(({ sentMs }) => sentMs > atMs)) return 'was delivered afterwards'
  const isEnded = deliveries.some(
    ({ acknowledgement: one }) => one !== undefined && one.verdict !== 'release' && one.sentMs < atMs,
  )
  const attempts = Math.max(0, ...deliveries.map(({ count }) => count)) + lostFetches[partition]!
  const mayBeGone = offset < trimmedBelow[partition]! || settings.isCompacted
  if (!isEnded && attempts < settings.deliveryLimit && !mayBeGone) return 'had been neither accepted nor given up'
  return stored.finishedAtMs(earlier) > atMs ? 'was not finished in the committed state' : undefined
}
