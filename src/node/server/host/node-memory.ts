// Decides a node's memory budget at startup, and the defaults of the configs that derive from it. The budget is divided
// into named parts, called shares.

import { brokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import { type RawConfigValues, resolveBrokerConfigs } from '#foundation/base/config/resolve.ts'
import {
  defaultBudgetBytesOf,
  divideMemory,
  heapMibOf,
  isLimitedByHeap,
  MEMORY_BUDGET_BYTES_MIN,
  MemoryBudget,
  type MemoryShare,
  replicasMaxOf,
} from '#foundation/base/memory-budget.ts'
import type { Env } from '#foundation/env/env.ts'
import { OptionsError } from '../options.ts'

const MIB = 1024 * 1024

/**
 * The configs that set the size of a share explicitly. `tailCache` holds the logs' recent batches, and `shareReads` the
 * reads of share groups.
 */
const CONFIG_OF_SHARE = {
  requests: 'chronik.inflight.bytes.max',
  tailCache: 'chronik.tail.cache.bytes',
  tieredReads: 'chronik.object.cache.memory.bytes',
  shareReads: 'chronik.share.read.cache.bytes',
  producerState: 'chronik.producer.state.bytes',
} as const satisfies Partial<Record<MemoryShare, keyof typeof brokerConfigs>>

export interface NodeMemory {
  readonly memory: MemoryBudget
  /** The given configs, plus those whose default the budget lowers. */
  readonly configs: RawConfigValues
  /**
   * The number of replicas beyond which the node gets no new partitions. Undefined if an explicit
   * `chronik.partitions.max` is higher.
   */
  readonly replicasMax: number | undefined
}

/** The machine's `shards` split the budget evenly. Throws OptionsError if an explicit budget is too small for them. */
export function planNodeMemory(staticConfigs: RawConfigValues, env: Pick<Env, 'host' | 'log'>, shards = 1): NodeMemory {
  const config = resolveBrokerConfigs({ staticBroker: staticConfigs })
  const bytes = nodeBudgetBytes(config['chronik.memory.bytes'], env, shards)
  const { heapBytes } = env.host.memoryLimits()
  const shares = { ...divideMemory(bytes, heapBytes) }
  const configs = new Map(staticConfigs)
  const raised: string[] = []
  for (const share of Object.keys(CONFIG_OF_SHARE) as (keyof typeof CONFIG_OF_SHARE)[]) {
    const name = CONFIG_OF_SHARE[share]
    // -1 means that the share keeps its default size.
    if (config[name] === -1) continue
    if (staticConfigs.has(name) && config[name] > shares[share]) raised.push(name)
    shares[share] = staticConfigs.has(name) ? config[name] : Math.max(shares[share], brokerConfigs[name].min ?? 0)
    if (shares[share] !== config[name]) configs.set(name, String(shares[share]))
  }
  const totalBytes = Object.values(shares).reduce((sum, share) => sum + share)
  if (raised.length > 0 && totalBytes > bytes) {
    env.log.warn('the explicit memory settings exceed the memory budget; lower them, or raise chronik.memory.bytes', {
      settings: raised.join(),
      totalBytes,
      budgetBytes: bytes,
    })
  }
  const fitting = replicasMaxOf(bytes, heapBytes)
  if (isLimitedByHeap(bytes, heapBytes) && config['chronik.memory.bytes'] !== -1) {
    env.log.warn(
      `V8's heap limit is too small for the memory budget; start Node with --max-old-space-size=${heapMibOf(bytes)}`,
      { heapBytes, budgetBytes: bytes, replicasMax: fitting },
    )
  }
  const isLifted = staticConfigs.has('chronik.partitions.max') && config['chronik.partitions.max'] > fitting
  const replicasMax = isLifted ? undefined : fitting
  return { memory: new MemoryBudget(bytes, shares), configs, replicasMax }
}

function nodeBudgetBytes(configured: number, { host, log }: Pick<Env, 'host' | 'log'>, shards: number): number {
  const { machineBytes } = host.memoryLimits()
  const bytesMin = MEMORY_BUDGET_BYTES_MIN * shards
  if (configured !== -1 && configured < bytesMin) {
    throw new OptionsError(
      `config chronik.memory.bytes: ${shards} shards need at least ${bytesMin} (${bytesMin / MIB} MiB); raise it, or run fewer shards`,
    )
  }
  const bytes = configured === -1 ? Math.max(bytesMin, defaultBudgetBytesOf(machineBytes)) : configured
  if (bytes > machineBytes) {
    log.warn('the memory budget exceeds the memory of the container or machine, so the node may be killed under load', {
      setting: 'chronik.memory.bytes',
      budgetBytes: bytes,
      machineBytes,
    })
  }
  return Math.floor(bytes / shards)
}
