// Computes the statistics of each phase of a chaos run. A phase is a named period, such as "leader killed", and may
// recur in each round of the scenario. A delivery is one produced record with its outcome. It counts towards the phase
// in which it was sent, even if it completed later.

import { binarySearchBoundary } from '#foundation/base/collections/binary-search.ts'
import type { ProduceAttempt } from '#commands/testbed/clients/driver.ts'
import type { Expectation } from './expectations.ts'
import type { ProduceLatencyStats, Phase } from './report-data.ts'

/** One round of a phase. Times are Unix times in milliseconds. */
export interface PhaseSpan {
  readonly name: string
  readonly expectation: Expectation
  readonly fromMs: number
  readonly toMs: number
}

export interface PhaseStats {
  readonly attempted: number
  readonly acknowledged: number
  /** How many of the acknowledged records were acknowledged before the phase ended. */
  readonly acknowledgedMeanwhile: number
  /** The unacknowledged records that the client fails by design. */
  readonly excused: number
  readonly unavailableMs: number
}

/** Returns the phases in order of first occurrence. `deliveries` must be sorted by `sentMs`. */
export function computePhaseStats(
  spans: readonly PhaseSpan[],
  deliveries: readonly ProduceAttempt[],
  startedMs: number,
  isExcused: (failed: ProduceAttempt) => boolean = () => false,
): Phase[] {
  return [...Map.groupBy(spans, ({ name }) => name)].map(([name, rounds]) => {
    const sent = rounds.map((span) => sentIn(deliveries, span))
    const figures = rounds.map((span, i) => figuresOf(span, sent[i] ?? [], deliveries, isExcused))
    const all = sent.flat()
    const having = (outcome: string) => all.filter((delivery) => delivery.outcome === outcome)
    const unknown = all.length - having('ok').length - having('fail').length
    return {
      name,
      spans: rounds.map(({ fromMs, toMs }) => ({
        fromMs: Math.round(fromMs - startedMs),
        toMs: Math.round(toMs - startedMs),
      })),
      attempted: all.length,
      acknowledged: having('ok').length,
      failed: having('fail').length,
      indeterminate: unknown,
      errors: errorsOf(all),
      latencyMs: latencyOf(having('ok')),
      unavailableMs: Math.round(Math.max(0, ...figures.map((figure) => figure.unavailableMs))),
      expectation: rounds[0]?.expectation.text ?? '',
      unmet: rounds.flatMap(({ expectation }, i) => {
        const stats = figures[i]
        return stats === undefined ? [] : (expectation.violationIn(stats) ?? [])
      }),
    }
  })
}

function sentIn(deliveries: readonly ProduceAttempt[], { fromMs, toMs }: PhaseSpan): ProduceAttempt[] {
  return deliveries.slice(firstSentAt(deliveries, fromMs), firstSentAt(deliveries, toMs))
}

function firstSentAt(deliveries: readonly ProduceAttempt[], atMs: number): number {
  return binarySearchBoundary(deliveries.length, (i) => deliveries[i]!.sentMs < atMs)
}

function figuresOf(
  span: PhaseSpan,
  sent: readonly ProduceAttempt[],
  deliveries: readonly ProduceAttempt[],
  isExcused: (failed: ProduceAttempt) => boolean,
): PhaseStats {
  const acknowledged = sent.filter(({ outcome }) => outcome === 'ok')
  return {
    attempted: sent.length,
    acknowledged: acknowledged.length,
    acknowledgedMeanwhile: acknowledged.filter(({ settledMs = 0 }) => settledMs < span.toMs).length,
    excused: sent.filter((delivery) => delivery.outcome !== 'ok' && isExcused(delivery)).length,
    unavailableMs: longestAckGapMs(span, deliveries),
  }
}

/** The longest stretch within the span during which records were pending but none was acknowledged. */
export function longestAckGapMs(
  { fromMs, toMs }: Pick<PhaseSpan, 'fromMs' | 'toMs'>,
  deliveries: readonly ProduceAttempt[],
): number {
  const events = deliveries.flatMap(({ sentMs, settledMs = Infinity, outcome }) => {
    if (sentMs >= toMs || settledMs < fromMs) return []
    const end = { atMs: settledMs, waiting: -1, acknowledged: outcome === 'ok' }
    return [{ atMs: sentMs, waiting: 1, acknowledged: false }, end]
  })
  let [longest, waiting, sinceMs] = [0, 0, fromMs]
  for (const event of events.toSorted((a, b) => a.atMs - b.atMs)) {
    const atMs = Math.min(Math.max(event.atMs, fromMs), toMs)
    if (waiting > 0) longest = Math.max(longest, atMs - sinceMs)
    if (waiting === 0 || event.acknowledged) sinceMs = atMs
    waiting += event.waiting
  }
  return longest
}

export function latencyOf(acknowledged: readonly ProduceAttempt[]): ProduceLatencyStats | null {
  if (acknowledged.length === 0) return null
  const sorted = acknowledged
    .map(({ sentMs, settledMs = sentMs }) => Math.max(0, settledMs - sentMs))
    .toSorted((a, b) => a - b)
  const at = (share: number) => Math.round((sorted[Math.ceil(sorted.length * share) - 1] ?? 0) * 10) / 10
  return { p50: at(0.5), p99: at(0.99), max: at(1) }
}

/** Counts unacknowledged records by error, using Kafka's error name if the client reports one. */
function errorsOf(deliveries: readonly ProduceAttempt[]): Record<string, number> {
  const errors: Record<string, number> = {}
  for (const { outcome, text } of deliveries) {
    if (outcome === 'ok') continue
    const name = outcome === undefined ? 'no answer' : errorNameIn(text)
    errors[name] = (errors[name] ?? 0) + 1
  }
  return errors
}

const TEXT_LENGTH_MAX = 60

function errorNameIn(text: string): string {
  const named = /\b_?[A-Z][A-Z]+(_[A-Z]+)+\b/.exec(text)?.[0]
  if (named !== undefined) return named
  if (/connect|disconnect/i.test(text)) return 'no connection'
  if (/not acknowledged in|timed? ?out|expir/i.test(text)) return 'timed out'
  return text.replaceAll(/\d+/g, '…').slice(0, TEXT_LENGTH_MAX)
}
