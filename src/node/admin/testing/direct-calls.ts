// Test support for calling the handlers of simulated nodes, which have no HTTP port.

import { MEMORY_BUDGET_BYTES_MIN, MemoryBudget } from '#foundation/base/memory-budget.ts'
import { Metrics } from '#foundation/base/metrics/registry.ts'
import { EncodedJson } from '../api/json.ts'
import { TailMetrics } from '../tail/tail-metrics.ts'
import type { TailsOptions } from '../tail/tails.ts'

export const smallTailOptions = (): Pick<TailsOptions, 'memory' | 'metrics'> => ({
  metrics: new TailMetrics(new Metrics()),
  memory: new MemoryBudget(MEMORY_BUDGET_BYTES_MIN),
})

/** Parses a result that its handler has encoded. */
export function plainResultOf(result: unknown): unknown {
  if (!(result instanceof EncodedJson)) return result
  for (const chunks: Uint8Array[] = []; ;) {
    const { done, value } = result.chunks.next()
    chunks.push(value)
    if (done === true) return JSON.parse(Buffer.concat(chunks).toString())
  }
}
