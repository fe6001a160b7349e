// The history of a share group, and its checker.

import type { Problem, ProblemName } from '../../world/problems.ts'

export type AcknowledgementKind = 'accept' | 'release' | 'reject'

export interface QueuedRecord {
  readonly token: string
  readonly key: string
  readonly partition: number
  /** Undefined if its batch was not acknowledged. */
  offset?: number
  /** The outcome of its transaction, or `commit` for a non-transactional record. */
  fate: 'commit' | 'abort' | 'unknown'
}

export interface Delivery {
  readonly token: string
  readonly partition: number
  readonly offset: number
  readonly count: number
  readonly member: string
  /** When the ShareFetch was sent. */
  readonly sentMs: number
  readonly atMs: number
  /** Identifies the leader's in-memory share state at delivery. It changes whenever the leader may have lost that state. */
  readonly memory: string
  acknowledgement?: Acknowledgement
}

export interface Acknowledgement {
  readonly verdict: AcknowledgementKind
  readonly sentMs: number
  confirmedMs?: number
  /** The broker answered that the member did not hold the record. */
  isRefused?: boolean
}

export interface QueueSettings {
  readonly isReadCommitted: boolean
  readonly isCompacted: boolean
  readonly deliveryLimit: number
  readonly backoffMs: number
  readonly hasDeadLetters: boolean
}

export interface QueueHistory {
  readonly settings: QueueSettings
  readonly jobs: QueuedRecord[]
  readonly deliveries: Delivery[]
  /** Per partition, the number of unanswered ShareFetch requests, each of which may have used up a delivery attempt. */
  readonly lostFetches: number[]
  /** Per partition, the offset below which DeleteRecords may have removed records. */
  readonly trimmedBelow: number[]
  /** The tokens of the records found in the dead-letter topic. */
  readonly deadLetters: Set<string>
}

/**
 * Checks a share group's history. `isDrained` means that the start offsets have passed every job, and the dead-letter topic was read
 * since.
 */
export function checkShareGroupHistory(history: QueueHistory, isDrained: boolean): Problem[] {
  const byToken = Map.groupBy(history.deliveries, ({ token }) => token)
  return history.jobs.flatMap((job) => {
    const deliveries = byToken.get(job.token) ?? []
    const findings = [
      ...checkDeliveries(history.settings, job, deliveries),
      ...checkAttempts(history, job, deliveries),
      ...(isDrained ? checkEnd(history, job, deliveries) : []),
    ]
    const where = `${job.token} at ${job.offset ?? deliveries[0]?.offset} of partition ${job.partition}`
    return findings.map(([name, text]) => ({ name, where, text }))
  })
}

type Finding = readonly [name: ProblemName, text: string]

function* checkDeliveries(
  { isReadCommitted, deliveryLimit, backoffMs }: QueueSettings,
  job: QueuedRecord,
  deliveries: readonly Delivery[],
): Iterable<Finding> {
  for (const delivery of deliveries) {
    if (isReadCommitted && job.fate === 'abort') yield ['aborted-read', describe(delivery)]
    if (delivery.count > deliveryLimit) yield ['too-many-deliveries', describe(delivery)]
    const { verdict, sentMs = 0, confirmedMs } = delivery.acknowledgement ?? {}
    if (confirmedMs === undefined) continue
    const confirmed = `the ${verdict} by ${delivery.member} was confirmed at ${confirmedMs.toFixed(1)} ms`
    for (const other of deliveries) {
      if (other === delivery) continue
      if (verdict !== 'release' && other.sentMs > confirmedMs) {
        yield ['redelivered', `${confirmed}; ${describe(other)}`]
      }
      const isNext = other.atMs > sentMs && other.count > delivery.count && other.memory === delivery.memory
      // Allow one millisecond for timer rounding.
      if (verdict === 'release' && isNext && other.atMs < sentMs + backoffMs - 1) {
        yield ['delivered-early', `${confirmed}; ${describe(other)}`]
      }
    }
  }
}

function* checkAttempts(history: QueueHistory, job: QueuedRecord, deliveries: readonly Delivery[]): Iterable<Finding> {
  const attemptsMax = deliveries.length + (history.lostFetches[job.partition] ?? 0)
  if (deliveries.some(({ count }) => count > attemptsMax)) yield ['attempt-lost', deliveries.map(describe).join('; ')]
}

function* checkEnd(history: QueueHistory, job: QueuedRecord, deliveries: readonly Delivery[]): Iterable<Finding> {
  const { settings, deadLetters, lostFetches, trimmedBelow, jobs } = history
  const sent = (verdict: AcknowledgementKind): Acknowledgement[] =>
    deliveries.flatMap(({ acknowledgement: one }) => (one?.verdict === verdict && !one.isRefused ? [one] : []))
  const attempts = Math.max(0, ...deliveries.map(({ count }) => count)) + (lostFetches[job.partition] ?? 0)
  const mayHaveFailed = sent('reject').length > 0 || attempts >= settings.deliveryLimit
  const isHidden = settings.isReadCommitted && job.fate === 'abort'
  const story = deliveries.map(describe).join('; ') || 'never delivered'
  if (deadLetters.has(job.token)) {
    // A confirmed accept does not rule out a dead letter. As in Kafka, an accept that arrives after archiving succeeds without effect.
    if (isHidden || !mayHaveFailed) yield ['wrong-dead-letter', story]
    return
  }
  const { offset, partition, key } = job
  if (offset === undefined || job.fate !== 'commit' || sent('accept').length > 0) return
  const isTrimmed = offset < (trimmedBelow[partition] ?? 0)
  const isReplaced =
    settings.isCompacted &&
    jobs.some(
      (one) => one !== job && one.partition === partition && one.key === key && (one.offset ?? Infinity) > offset,
    )
  if (isTrimmed || isReplaced || (mayHaveFailed && !settings.hasDeadLetters)) return
  yield ['record-dropped', story]
}

function describe({ count, member, sentMs, acknowledgement }: Delivery): string {
  const state = acknowledgement?.confirmedMs === undefined ? 'unconfirmed' : 'confirmed'
  const end = acknowledgement === undefined ? 'no acknowledgement' : `${acknowledgement.verdict} ${state}`
  return `delivery ${count} to ${member}, asked for at ${sentMs.toFixed(1)} ms, ${end}`
}
