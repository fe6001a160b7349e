// Checks the invariants of consumer groups and share groups against the events that their members reported. Each function returns the
// violations.

import { recordKey } from './trial.ts'
import type { WorkerEvent } from './workers.ts'

/**
 * The grace period for a record delivered after its acceptance. A client may still return a record that it buffered before a leader
 * change, after another member has accepted the redelivered copy.
 */
const CLIENT_BUFFER_MS = 2_000

/** Finds partitions owned by two workers at once. Ownership lasts from `assigned` until `revoked` or `killed`. */
export function ownershipViolations(events: readonly WorkerEvent[]): string[] {
  const terms: { worker: string; partition: number; fromMs: number; toMs: number }[] = []
  for (const { worker, type, partition, timeMs } of events) {
    if (type === 'assigned') terms.push({ worker, partition, fromMs: timeMs, toMs: Infinity })
    if (type !== 'revoked' && type !== 'killed') continue
    for (const term of terms) {
      if (term.worker === worker && (type === 'killed' || term.partition === partition))
        term.toMs = Math.min(term.toMs, timeMs)
    }
  }
  return terms.flatMap((one, index) =>
    terms
      .slice(index + 1)
      .filter((other) => other.partition === one.partition && other.worker !== one.worker)
      .filter((other) => Math.max(one.fromMs, other.fromMs) < Math.min(one.toMs, other.toMs))
      .map((other) => `two owners: ${JSON.stringify(one)} and ${JSON.stringify(other)}`),
  )
}

export function recordKeysWithEvent(type: WorkerEvent['type'], events: readonly WorkerEvent[]): Set<string> {
  return new Set(events.filter((event) => event.type === type).map(recordKey))
}

/**
 * Finds records that were neither accepted nor dead-lettered. An attempt to accept counts, because a kill can lose the confirmation.
 * The caller checks that the group has no lag, which shows that the broker also considers the record finished.
 */
export function unfinishedRecords(
  produced: Iterable<string>,
  events: readonly WorkerEvent[],
  deadLetters: ReadonlySet<string>,
): string[] {
  const attempted = recordKeysWithEvent('accepting', events)
  return [...produced]
    .filter((key) => !attempted.has(key) && !deadLetters.has(key))
    .map((key) => `${key} was neither accepted nor dead-lettered`)
}

/** Finds records that were delivered, accepted again or dead-lettered after a confirmed acceptance. */
export function redeliveryViolations(events: readonly WorkerEvent[], deadLetters: ReadonlySet<string>): string[] {
  const violations: string[] = []
  const accepted = new Map<string, WorkerEvent>()
  for (const event of events.toSorted((a, b) => a.timeMs - b.timeMs)) {
    const key = recordKey(event)
    const first = accepted.get(key)
    if (first === undefined) {
      if (event.type !== 'accepted') continue
      accepted.set(key, event)
      if (deadLetters.has(key)) violations.push(`${key} was accepted and dead-lettered`)
      continue
    }
    const afterMs = event.timeMs - first.timeMs
    if (event.type === 'accepted' || (event.type === 'read' && afterMs > CLIENT_BUFFER_MS)) {
      violations.push(`${key} was ${event.type} by ${event.worker} ${afterMs} ms after ${first.worker} had accepted it`)
    }
  }
  return violations
}

/**
 * Counts deliveries of records that were already accepted. Unlike `redeliveryViolations`, it includes those explained by client
 * buffering.
 */
export function countDeliveriesAfterAccept(events: readonly WorkerEvent[]): number {
  const accepted = events.filter(({ type }) => type === 'accepted')
  const acceptedMs = new Map(accepted.map((event) => [recordKey(event), event.timeMs]))
  return events.filter(
    (event) => event.type === 'read' && event.timeMs > (acceptedMs.get(recordKey(event)) ?? Infinity),
  ).length
}

/**
 * Finds records that started before the previous record of their key had finished. A record finishes no earlier than the attempt to
 * accept it that was confirmed. If a kill has lost the confirmation, that is its dead letter, or else the first attempt to accept it.
 */
export function orderViolations(
  records: readonly { readonly partition: number; readonly offset: number; readonly key: Uint8Array | null }[],
  events: readonly WorkerEvent[],
  deadLetterTimes: ReadonlyMap<string, number>,
): string[] {
  const inTime = events.toSorted((a, b) => a.timeMs - b.timeMs)
  const eventsOf = Map.groupBy(inTime, recordKey)
  const finishedMsOf = (id: string): number => {
    const own = eventsOf.get(id) ?? []
    const attempts = own.filter(({ type }) => type === 'accepting')
    const confirmed = own.find(({ type }) => type === 'accepted')
    if (confirmed === undefined) return deadLetterTimes.get(id) ?? attempts[0]?.timeMs ?? Infinity
    return attempts.findLast(({ worker, timeMs }) => worker === confirmed.worker && timeMs <= confirmed.timeMs)!.timeMs
  }
  const violations: string[] = []
  const previousOfKey = new Map<string, string>()
  for (const record of records) {
    if (record.key === null) continue
    const [id, key] = [recordKey(record), `${record.partition} ${Buffer.from(record.key).toString()}`]
    const previous = previousOfKey.get(key)
    previousOfKey.set(key, id)
    const start = eventsOf.get(id)?.find(({ type }) => type === 'read')
    if (previous === undefined || start === undefined || start.timeMs >= finishedMsOf(previous)) continue
    violations.push(
      `${start.worker} started ${id} ${finishedMsOf(previous) - start.timeMs} ms before ${previous} had finished`,
    )
  }
  return violations
}

export function assertNoViolations(violations: readonly string[]): void {
  if (violations.length === 0) return
  throw new Error(`${violations.length} violations:\n${violations.slice(0, 10).join('\n')}`)
}
