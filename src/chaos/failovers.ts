// How long it took until things went on after a fault, from what was written down meanwhile.

import type { Delivery } from './clients/driver.ts'
import type { Seen } from './clients/monitor.ts'
import type { Break } from './journal.ts'
import type { Failover, FailoverKind } from './report-data.ts'

/** `deliveries`: ascending by `sentMs`. */
export function failoversOf(
  breaks: readonly Break[],
  log: readonly Seen[],
  deliveries: readonly Delivery[],
): Failover[] {
  return breaks.flatMap((one, fault) => {
    const figures: readonly (readonly [FailoverKind, number | undefined])[] = [
      ['new leader', newLeaderMs(one, log)],
      ['next acknowledgement', nextAcknowledgementMs(one, deliveries)],
      ['recovery', one.recoveryMs],
      ['back in sync', one.backInSyncMs],
    ]
    return figures.flatMap(([what, ms]) => (ms === undefined ? [] : { what, ms: Math.round(ms), fault }))
  })
}

/** Until the last of the partitions that lost their leader had another. Undefined where none did, or it came back before. */
function newLeaderMs({ orphans, node, fromMs, toMs }: Break, log: readonly Seen[]): number | undefined {
  const untilMs = toMs ?? Infinity
  return latest(
    orphans.map((partition) => {
      const isNew = (seen: Seen) =>
        seen.atMs >= fromMs &&
        seen.partition === partition &&
        seen.node !== node &&
        seen.leader >= 0 &&
        seen.leader !== node
      const found = log.find(isNew)
      return found === undefined || found.atMs > untilMs ? undefined : found.atMs - fromMs
    }),
  )
}

/** Until each of these partitions had acknowledged a record that was sent after the fault. */
function nextAcknowledgementMs(
  { orphans, fromMs, toMs = Infinity }: Break,
  deliveries: readonly Delivery[],
): number | undefined {
  const first = new Map<number, number>()
  for (const { partition, sentMs, settledMs = Infinity, outcome } of deliveries) {
    if (sentMs < fromMs || outcome !== 'ok') continue
    if (sentMs > toMs) break
    first.set(partition, Math.min(first.get(partition) ?? Infinity, settledMs))
  }
  return latest(
    orphans.map((partition) => {
      const atMs = first.get(partition)
      return atMs === undefined ? undefined : atMs - fromMs
    }),
  )
}

/** Undefined where there is none, or one of them is not known. */
function latest(all: readonly (number | undefined)[]): number | undefined {
  const known = all.filter((ms) => ms !== undefined)
  return known.length === 0 || known.length < all.length ? undefined : Math.max(...known)
}
