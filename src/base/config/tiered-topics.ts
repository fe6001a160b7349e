// What the configs of tiered topics mean together, after Kafka's LogConfig (KIP-405, KIP-950).

import type { TopicConfigs } from './topic-configs.ts'

type Retention = Pick<TopicConfigs, 'retention.ms' | 'retention.bytes' | 'local.retention.ms' | 'local.retention.bytes'>

/** Configs of a topic that may speak against each other where it is tiered. */
export const TIERING_CONFIGS: ReadonlySet<string> = new Set([
  ...['remote.storage.enable', 'remote.log.copy.disable', 'remote.log.delete.on.disable'],
  ...['retention.ms', 'retention.bytes', 'local.retention.ms', 'local.retention.bytes'],
  'cleanup.policy',
])

/**
 * How much of a tiered topic each replica keeps on its own disk: never more than is kept at all, also where a default of the brokers
 * changed since it was set. Negative: no limit.
 */
export function localRetentionOf(config: Retention): { readonly ms: number; readonly bytes: number } {
  return {
    ms: smaller(config['local.retention.ms'], config['retention.ms']),
    bytes: smaller(config['local.retention.bytes'], config['retention.bytes']),
  }
}

/** -2 means: as the total. */
function smaller(local: number, total: number): number {
  if (local < 0) return local === -2 ? total : Math.max(total, -1)
  return total < 0 ? local : Math.min(local, total)
}

/**
 * The brokers' default of `cleanup.policy` may become compaction after a topic was tiered. Such a topic keeps everything: no copy in the
 * bucket would follow what compaction leaves of it.
 */
export function neverBoth(config: TopicConfigs): TopicConfigs {
  const policy = config['cleanup.policy']
  if (!config['remote.storage.enable'] || !policy.includes('compact')) return config
  return { ...config, 'cleanup.policy': policy.filter((one) => one !== 'compact') }
}

/** Undefined: a topic with these configs in force can be tiered. */
export function tieredProblem(config: TopicConfigs): string | undefined {
  if (config['cleanup.policy'].includes('compact')) {
    return 'remote.storage.enable: compacted topics cannot be tiered, so cleanup.policy must be delete or empty'
  }
  return localProblem(config, 'ms') ?? localProblem(config, 'bytes')
}

function localProblem(config: TopicConfigs, unit: 'ms' | 'bytes'): string | undefined {
  const [local, total] = [config[`local.retention.${unit}`], config[`retention.${unit}`]]
  if (local === -2) return undefined
  const names = `local.retention.${unit} (${local}) and retention.${unit} (${total})`
  if (config['remote.log.copy.disable'] && local !== total) {
    return (
      `${names} must be equal with remote.log.copy.disable, since no more segments are uploaded; ` +
      `set the local retention to -2 to make them equal`
    )
  }
  if (total < 0 || (local >= 0 && local <= total)) return undefined
  return `${names}: local retention must not exceed total retention; set the local retention to -2 to make them equal`
}

/** Undefined: tiering may end with these configs. */
export function untieredProblem(config: TopicConfigs): string | undefined {
  if (config['remote.log.delete.on.disable']) return undefined
  return (
    'remote.storage.enable=false deletes the tiered records, and needs remote.log.delete.on.disable=true to confirm; ' +
    'to keep them and stop uploads, set remote.log.copy.disable=true instead'
  )
}
