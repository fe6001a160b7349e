// The metrics of the transactions that this node coordinates.

import { SECONDS_BUCKETS } from '#foundation/base/metrics/buckets.ts'
import type { Histogram } from '#foundation/base/metrics/histogram.ts'
import type { Counter, Metrics } from '#foundation/base/metrics/registry.ts'

export type ForcedAbortReason = 'timeout' | 'fenced' | 'operator' | 'orphan'

/** The counts of one partition of `__transaction_state` that this node leads. */
export interface TransactionCounts {
  readonly ids: number
  readonly open: number
  readonly oldestOpenMs: number
}

export interface TransactionMetrics {
  readonly committed: Counter
  readonly aborted: Counter
  readonly forcedAborts: Readonly<Record<ForcedAbortReason, Counter>>
  readonly expiredEarly: Counter
  readonly markerSeconds: Histogram
  readonly cuts: { readonly seconds: Histogram; readonly failures: Counter }
}

export function declareTransactionMetrics(
  metrics: Metrics,
  counts: () => readonly TransactionCounts[],
): TransactionMetrics {
  const gauge = (name: string, help: string, value: () => number): void => metrics.read('gauge', { name, help }, value)
  gauge('chronik_transactional_ids', 'Transactional ids that this node coordinates', () =>
    counts().reduce((sum, { ids }) => sum + ids, 0),
  )
  gauge(
    'chronik_transactions_open',
    'Transactions that this node coordinates and that are ongoing or still need markers',
    () => counts().reduce((sum, { open }) => sum + open, 0),
  )
  gauge(
    'chronik_transaction_oldest_open_seconds',
    'Age of the oldest open transaction that this node coordinates; 0 if there is none',
    () => counts().reduce((most, { oldestOpenMs }) => Math.max(most, oldestOpenMs), 0) / 1000,
  )
  const ended = metrics.counters({
    name: 'chronik_transactions_total',
    help: 'Transactions that this node decided as their coordinator, by result: committed or aborted',
    labels: ['result'],
  })
  const forced = metrics.counters({
    name: 'chronik_transaction_forced_aborts_total',
    help: 'Transactions that were aborted without an EndTxn request, by reason: timeout, fenced, operator or orphan',
    labels: ['reason'],
  })
  return {
    committed: ended.of('committed'),
    aborted: ended.of('aborted'),
    forcedAborts: {
      timeout: forced.of('timeout'),
      fenced: forced.of('fenced'),
      operator: forced.of('operator'),
      orphan: forced.of('orphan'),
    },
    expiredEarly: metrics.counter({
      name: 'chronik_transactional_ids_expired_early_total',
      help: 'Idle transactional ids that expired before transactional.id.expiration.ms to make room for new ones',
    }),
    markerSeconds: metrics.histogram(
      {
        name: 'chronik_transaction_markers_seconds',
        help: 'Time from the decision of a transaction until all of its markers are committed',
      },
      SECONDS_BUCKETS,
    ),
    cuts: {
      seconds: metrics.histogram(
        {
          name: 'chronik_transaction_cut_seconds',
          help: 'Time that this node took for a cut of the transactions, which a backup or a cluster link asked for',
        },
        SECONDS_BUCKETS,
      ),
      failures: metrics.counter({
        name: 'chronik_transaction_cut_failures_total',
        help: 'Cuts that this node could not take, because the controller, a coordinator or a partition was unavailable',
      }),
    },
  }
}
