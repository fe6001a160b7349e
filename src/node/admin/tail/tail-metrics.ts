// The metrics of tails. They are declared at startup, apart from the code that is loaded with the first API request.

import type { Counter, Metrics } from '#foundation/base/metrics/registry.ts'

export class TailMetrics {
  open = 0
  readonly refused: Counter
  readonly evicted: Counter
  readonly sentBytes: Counter
  readonly encodedBytes: Counter

  constructor(metrics: Metrics) {
    const open = { name: 'chronik_http_tails', help: 'Open tails, which stream a topic as server-sent events' }
    metrics.read('gauge', open, () => this.open)
    this.refused = metrics.counter({
      name: 'chronik_http_tails_refused_total',
      help: 'Tails that were refused because the node or the principal had too many',
    })
    this.evicted = metrics.counter({
      name: 'chronik_http_tails_evicted_total',
      help: 'Tails that were closed because their clients did not read while memory was short',
    })
    this.sentBytes = metrics.counter({
      name: 'chronik_http_tail_sent_bytes_total',
      help: 'Bytes of events sent to tails',
    })
    this.encodedBytes = metrics.counter({
      name: 'chronik_http_tail_encoded_bytes_total',
      help: 'Bytes of events encoded for tails; those at the same position share them',
    })
  }
}
