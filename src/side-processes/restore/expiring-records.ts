// Keeps retention from deleting records right after their restore. Retention goes by the records' original timestamps,
// so it may delete all of an old backup, or only the oldest hour of a recent one. Neither default suits both: without
// retention, a busy topic fills the disks. So the operator chooses.

import type { PointInTimeBackupView } from '#side-processes/backup/open-backup.ts'
import { deadLetterTopicOfQueue } from '#foundation/base/config/topic/queue-configs.ts'
import { parseCleanupPolicies } from '#foundation/base/config/topic/topic-policy.ts'
import type { RestoreTopicSelection, TopicToRestore } from './chosen-topics.ts'
import type { EffectiveConfigs } from './effective-configs.ts'

/** A record also counts as expired within this share of its retention, up to `SOON_MS_MAX`. */
const SOON_SHARE = 1 / 10
const SOON_MS_MAX = 3_600_000

type Limit = 'retention.ms' | 'retention.bytes'

export interface RetentionPlan {
  /** The configs that keep the records, by topic name. */
  readonly configs: ReadonlyMap<string, TopicToRestore['configs']>
  readonly refusals: readonly string[]
}

interface Facts {
  readonly backup: Pick<PointInTimeBackupView, 'partitions' | 'restoredPieces'>
  readonly effective: Pick<EffectiveConfigs, 'valueOf'>
  readonly topics: readonly TopicToRestore[]
  readonly nowMs: number
}

/** A limit that the operator sets with `topicConfigs` is a choice too. Throws ObjectStoreError. */
export async function planRetention(
  { expired, topicConfigs = {} }: Pick<RestoreTopicSelection, 'expired' | 'topicConfigs'>,
  facts: Facts,
): Promise<RetentionPlan> {
  if (expired === 'delete') return { configs: new Map(), refusals: [] }
  const limitOf = (topic: TopicToRestore, name: Limit): number => {
    const deletes = parseCleanupPolicies(facts.effective.valueOf(topic, 'cleanup.policy')).includes('delete')
    // A queue's retention deletes only finished jobs.
    const isQueue = deadLetterTopicOfQueue(topic.name, topic.configs) !== undefined
    const limit = Number(facts.effective.valueOf(topic, name))
    return deletes && !isQueue && limit >= 0 && (expired === 'keep' || !(name in topicConfigs)) ? limit : Infinity
  }
  const exceeding = await findExceededLimits(facts, limitOf)
  if (expired === 'keep') {
    const configs = exceeding.map(
      ({ topic, limits }) => [topic.name, Object.fromEntries(limits.map((name) => [name, '-1']))] as const,
    )
    return { configs: new Map(configs), refusals: [] }
  }
  const refusals = exceeding.map(({ topic, limits, share }) => {
    const values = limits.map((name) => `${name}=${limitOf(topic, name)}`).join(' and ')
    return `topic ${topic.name}: ${values} would delete about ${Math.ceil(100 * share)}% of its records after the restore`
  })
  const choice =
    'choose: --expired keep switches these limits off, until you set them again; --expired delete lets retention delete the records'
  return { configs: new Map(), refusals: refusals.length === 0 ? [] : [...refusals, choice] }
}

/** `share` is the part of the topic's bytes that retention would delete. */
async function findExceededLimits(
  { backup, topics, nowMs }: Facts,
  limitOf: (topic: TopicToRestore, name: Limit) => number,
) {
  const tallies = new Map(
    topics.flatMap((topic) => {
      const [retentionMs, bytesMax] = [limitOf(topic, 'retention.ms'), limitOf(topic, 'retention.bytes')]
      if (retentionMs === Infinity && bytesMax === Infinity) return []
      const expiryMs = nowMs - retentionMs + Math.min(SOON_MS_MAX, retentionMs * SOON_SHARE)
      const tally = { topic, expiryMs, bytesMax, oldBytes: 0, sizes: new Map<number, number>() }
      return [[topic.formerId, tally] as const]
    }),
  )
  const logs = await backup.partitions(new Set(tallies.keys()))
  for await (const pieces of backup.restoredPieces(logs.values())) {
    for (const { of, piece } of pieces) {
      const tally = tallies.get(of.topicId)!
      tally.sizes.set(of.partition, (tally.sizes.get(of.partition) ?? 0) + piece.bytes)
      if (piece.maxTimestampMs >= 0 && piece.maxTimestampMs < tally.expiryMs) tally.oldBytes += piece.bytes
    }
  }
  return [...tallies.values()].flatMap(({ topic, bytesMax, oldBytes, sizes }) => {
    const bytes = [...sizes.values()].reduce((sum, size) => sum + size, 0)
    const excessBytes = [...sizes.values()].reduce((sum, size) => sum + Math.max(0, size - bytesMax), 0)
    const limits: Limit[] = []
    if (oldBytes > 0) limits.push('retention.ms')
    if (excessBytes > 0) limits.push('retention.bytes')
    return limits.length === 0 ? [] : [{ topic, limits, share: Math.max(oldBytes, excessBytes) / bytes }]
  })
}
