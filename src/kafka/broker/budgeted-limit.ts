// Derives the limits on transactional ids, share partitions and schemas from their shares of the node's memory budget.
// A limit whose config is set explicitly keeps that value (decision 0127).

import type { MemoryBudget } from '#foundation/base/memory-budget.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'

/** `bytesEach` is the memory that one unit of the config takes. */
const LIMITS = {
  transactionState: { config: 'chronik.transactional.ids.max', bytesEach: 500 },
  shareState: { config: 'chronik.share.partitions.max', bytesEach: 400 },
  schemas: { config: 'chronik.schema.registry.bytes.max', bytesEach: 1 },
} as const

export interface BudgetedLimitParts {
  readonly memory: MemoryBudget
  readonly controller: Pick<MetadataView, 'brokerConfigs' | 'brokerConfigLayers'>
}

/**
 * Charges `count` to the share, and returns a function for the config's current limit. That function's argument is the
 * part of `count` that takes memory, but does not count against the config.
 */
export function openBudgetedLimit(
  { memory, controller }: BudgetedLimitParts,
  share: keyof typeof LIMITS,
  count: () => number,
): (uncounted?: number) => number {
  const { config, bytesEach } = LIMITS[share]
  const isSet = (): boolean => Object.values(controller.brokerConfigLayers()).some((layer) => layer?.has(config))
  memory.track(share, () => count() * bytesEach)
  // Shares lend each other unused memory, except while a config sets the limit.
  memory.fixWhile(share, isSet)
  // A node may always coordinate as many share partitions as release 0.4.0 allowed.
  const min = share === 'shareState' ? Math.floor((2 * memory.bytesOf(share)) / bytesEach) : 1
  return (uncounted = 0) => {
    const max = controller.brokerConfigs()[config]
    if (isSet() || (share === 'schemas' && memory.hasOversizedRegistry)) return max
    return Math.min(max, Math.max(min, Math.floor(memory.limitOf(share) / bytesEach) - uncounted))
  }
}
