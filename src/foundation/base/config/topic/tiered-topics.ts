// Cross-validation of the configs of tiered topics, following Kafka's LogConfig (KIP-405, KIP-950).

import type { TopicConfigs } from './topic-configs.ts'

type Retention = Pick<TopicConfigs, 'retention.ms' | 'retention.bytes' | 'local.retention.ms' | 'local.retention.bytes'>

/** The topic configs that can conflict with each other when the topic is tiered. */
export const TIERING_CONFIGS: ReadonlySet<string> = new Set([
  'remote.storage.enable',
  'remote.log.copy.disable',
  'remote.log.delete.on.disable',
  'retention.ms',
  'retention.bytes',
  'local.retention.ms',
  'local.retention.bytes',
  'cleanup.policy',
])

/**
 * Returns the local retention of a tiered topic; negative means unlimited. It is capped at the total retention, because
 * a broker default may have changed since the local retention was validated.
 */
export function localRetentionOf(config: Retention): { readonly ms: number; readonly bytes: number } {
  return {
    ms: capLocalRetention(config['local.retention.ms'], config['retention.ms']),
    bytes: capLocalRetention(config['local.retention.bytes'], config['retention.bytes']),
  }
}

/** Caps the local retention at the total retention. A local value of -2 means the same as the total. */
function capLocalRetention(local: number, total: number): number {
  if (local < 0) return local === -2 ? total : Math.max(total, -1)
  return total < 0 ? local : Math.min(local, total)
}

/**
 * Removes `compact` from the cleanup policy of a tiered topic, a queue or a topic that is ordered by key, which could
 * inherit it from the broker default. Segments in tiered storage cannot be compacted, and the others would lose records
 * that wait for a share group.
 */
export function withoutUnsafeCompaction(config: TopicConfigs): TopicConfigs {
  const policy = config['cleanup.policy']
  const hasWaitingRecords = config['chronik.queue.enable'] || config['chronik.share.ordering'] === 'key'
  if (!(config['remote.storage.enable'] || hasWaitingRecords) || !policy.includes('compact')) return config
  return { ...config, 'cleanup.policy': policy.filter((name) => name !== 'compact') }
}

export function enableTieringProblem(config: TopicConfigs): string | undefined {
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

/** Returns an error message if tiered storage cannot be disabled with these configs. */
export function disableTieringProblem(config: TopicConfigs): string | undefined {
  if (config['remote.log.delete.on.disable']) return undefined
  return (
    'remote.storage.enable=false deletes the tiered records, and needs remote.log.delete.on.disable=true to confirm; ' +
    'to keep them and stop uploads, set remote.log.copy.disable=true instead'
  )
}
