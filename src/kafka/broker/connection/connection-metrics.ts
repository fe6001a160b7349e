// The metrics of client connections.

import type { Metrics } from '#foundation/base/metrics/registry.ts'
import type { ClientListener } from './client-listener.ts'
import { EVICTION_REASONS } from './client-memory.ts'
import type { ValidationThread } from './validation-thread.ts'

export function declareConnectionMetrics(
  metrics: Metrics,
  listeners: readonly ClientListener[],
  validationThread: ValidationThread,
): void {
  metrics.read(
    'counter',
    {
      name: 'chronik_validation_thread_batches_total',
      help: 'Produced batches that were decompressed on a spare core',
    },
    () => validationThread.summarizedBatches,
  )
  const each = (
    type: 'gauge' | 'counter',
    definition: { readonly name: string; readonly help: string },
    valueOf: (listener: ClientListener) => number,
  ): void =>
    metrics.readEach(type, { ...definition, labels: ['listener'] }, () =>
      listeners.map((listener) => ({ labels: [listener.name], value: valueOf(listener) })),
    )
  each(
    'gauge',
    { name: 'chronik_connections', help: 'Open client connections' },
    (listener) => listener.connectionCount,
  )
  each(
    'counter',
    { name: 'chronik_connections_refused_total', help: 'Connections refused at a connection limit' },
    (listener) => listener.refused,
  )
  each(
    'counter',
    { name: 'chronik_handshakes_failed_total', help: 'Failed TLS handshakes; the log has the reasons' },
    (listener) => listener.handshakesFailed,
  )
  each(
    'counter',
    { name: 'chronik_logins_refused_total', help: 'Failed authentications; the log has the reasons' },
    (listener) => listener.loginsRefused,
  )
  each(
    'counter',
    {
      name: 'chronik_throttled_seconds_total',
      help: 'Time for which an in-flight limit paused reading from client connections',
    },
    (listener) => listener.throttledMs / 1000,
  )
  metrics.readEach(
    'counter',
    {
      name: 'chronik_connections_evicted_total',
      help: 'Connections closed to stay within the memory budget',
      labels: ['listener', 'reason'],
    },
    () =>
      listeners.flatMap((listener) =>
        EVICTION_REASONS.map((reason) => ({ labels: [listener.name, reason], value: listener.evictions(reason) })),
      ),
  )
}
