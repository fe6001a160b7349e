// What the rest of Chronik must know about each topic config: its feature level, what a change of it deletes, and how
// links, backups and cluster files treat it. The compiler demands a row for every config, and every surface reads this
// table (decision 0155).

import { FeatureLevel } from '../../format-level.ts'
import { compareLongs } from '../parse.ts'
import type { TopicConfigName } from './topic-configs.ts'

/** A topic's effective configs, as canonical text. */
export type TopicConfigTexts = (name: TopicConfigName) => string

export interface DeletionRule {
  /** Continues a sentence such as "retention.ms 2000 -> 1000 …". */
  readonly effect: string
  /**
   * What goes: records past `retention.*`, a key's older records, the records that only tiered storage has, data of the
   * Iceberg table, or only records that arrive later.
   */
  readonly takes: 'expired' | 'superseded' | 'tiered' | 'table' | 'later'
  readonly deletes: (before: string, after: string) => boolean
  /** Whether the config has any effect on a topic with these configs. If absent, it always has. */
  readonly appliesTo?: (topic: TopicConfigTexts) => boolean
}

/** Picks one of two nodes' defaults. */
type Choice = (a: string, b: string) => string

export interface TopicConfigPolicy {
  /** The controller refuses the config below this feature level, because an older node would ignore it. */
  readonly level?: number
  /** Null if no change of the config deletes data that the topic has promised to keep. */
  readonly deletion: DeletionRule | null
  /**
   * `always`: a linked topic follows its source. `once`: the link copies it at creation, and the destination's operator
   * may change it. `never`: it describes the source's nodes or state.
   */
  readonly link: 'always' | 'once' | 'never'
  /**
   * `managed`: a cluster file exports and prunes it. `explicit`: it is exported, but only an explicit value removes it.
   * `transient`: it belongs to an operation in progress, and is neither exported nor pruned.
   */
  readonly file: 'managed' | 'explicit' | 'transient'
  /**
   * If present, a backup records the broker default. Where nodes disagree, this picks the value that loses the least
   * data.
   */
  readonly safer?: Choice
}

export const parseCleanupPolicies = (text: string): string[] =>
  text
    .split(',')
    .map((policy) => policy.trim())
    .filter((policy) => policy !== '')

/** The policies that take effect. A queue, or a tiered or ordered topic, ignores an inherited `compact`. */
export function cleanupPoliciesOf(topic: TopicConfigTexts): string[] {
  const isNeverCompacted =
    topic('remote.storage.enable') === 'true' ||
    topic('chronik.queue.enable') === 'true' ||
    topic('chronik.share.ordering') === 'key'
  return parseCleanupPolicies(topic('cleanup.policy')).filter((policy) => policy !== 'compact' || !isNeverCompacted)
}

const larger: Choice = (a, b) => (compareLongs(a, b) >= 0 ? a : b)
/** A negative limit is none. */
const longer: Choice = (a, b) => (Number(a) < 0 ? a : Number(b) < 0 ? b : larger(a, b))
const first: Choice = (a) => a
const common: Choice = (a, b) =>
  parseCleanupPolicies(a)
    .filter((policy) => parseCleanupPolicies(b).includes(policy))
    .join(',')

const whenLowered = (takes: DeletionRule['takes'], effect: string): DeletionRule => ({
  takes,
  effect,
  deletes: (before, after) => longer(after, before) !== after,
})
const whenSetTo = (value: string, takes: DeletionRule['takes'], effect: string): DeletionRule => ({
  takes,
  effect,
  deletes: (before, after) => before !== value && after === value,
})
const under = (policy: 'delete' | 'compact', rule: DeletionRule): DeletionRule => ({
  ...rule,
  appliesTo: (topic) => cleanupPoliciesOf(topic).includes(policy),
})

const EXPIRES_SOONER = under('delete', whenLowered('expired', 'deletes records sooner'))
const COMPACTS_SOONER = under('compact', whenLowered('superseded', "removes a key's older records sooner"))
const GAINS_POLICY: DeletionRule = {
  takes: 'expired',
  effect: 'deletes records that the topic keeps now',
  deletes: (before, after) =>
    parseCleanupPolicies(after).some((policy) => !parseCleanupPolicies(before).includes(policy)),
}

const PLAIN = { deletion: null, link: 'always', file: 'managed' } as const
const TIERING = { ...PLAIN, link: 'once' } as const
const THROTTLE = { ...PLAIN, link: 'never', file: 'transient' } as const
const RESTORE = { ...PLAIN, link: 'never', file: 'transient' } as const
/** A table has one writer, so it stays with a link's source. */
const ICEBERG = { ...PLAIN, link: 'never' } as const
const QUEUE = { ...PLAIN, link: 'once' } as const
const WEBHOOK = { ...PLAIN, level: FeatureLevel.SAFE_DEFAULTS, file: 'explicit' } as const

export const topicPolicies = {
  'cleanup.policy': { ...PLAIN, deletion: GAINS_POLICY, safer: common },
  'retention.ms': { ...PLAIN, deletion: EXPIRES_SOONER, safer: longer },
  'retention.bytes': { ...PLAIN, deletion: EXPIRES_SOONER, safer: longer },
  // Local retention deletes only copies of what tiered storage has.
  'local.retention.ms': { ...TIERING, safer: longer },
  'local.retention.bytes': { ...TIERING, safer: longer },
  'delete.retention.ms': {
    ...PLAIN,
    deletion: under('compact', whenLowered('superseded', 'removes tombstones sooner')),
    safer: larger,
  },
  'min.compaction.lag.ms': { ...PLAIN, deletion: COMPACTS_SOONER, safer: larger },
  'max.compaction.lag.ms': { ...PLAIN, deletion: COMPACTS_SOONER, safer: larger },
  'max.message.bytes': { ...PLAIN, safer: larger },
  'message.timestamp.type': {
    ...PLAIN,
    deletion: whenSetTo('CreateTime', 'later', "expires new records by their producers' timestamps"),
    safer: first,
  },
  'message.timestamp.before.max.ms': { ...PLAIN, safer: larger },
  'message.timestamp.after.max.ms': { ...PLAIN, safer: larger },
  'min.insync.replicas': { ...PLAIN, link: 'once', safer: larger },

  // These decide when the cluster gets round to what retention and compaction already allow.
  'file.delete.delay.ms': PLAIN,
  'min.cleanable.dirty.ratio': PLAIN,
  'segment.bytes': PLAIN,
  'segment.jitter.ms': PLAIN,
  'segment.ms': PLAIN,

  'compression.type': PLAIN,
  'compression.gzip.level': PLAIN,
  'compression.lz4.level': PLAIN,
  'compression.zstd.level': PLAIN,
  'errors.deadletterqueue.group.enable': PLAIN,
  'flush.messages': PLAIN,
  'flush.ms': PLAIN,
  'index.interval.bytes': PLAIN,
  'max.decompressed.message.bytes': PLAIN,
  preallocate: PLAIN,
  'segment.index.bytes': PLAIN,
  'unclean.leader.election.enable': PLAIN,
  'follower.replication.throttled.replicas': THROTTLE,
  'leader.replication.throttled.replicas': THROTTLE,

  'remote.storage.enable': {
    ...TIERING,
    deletion: whenSetTo('false', 'tiered', 'deletes the records in tiered storage'),
  },
  'remote.copy.lag.bytes': TIERING,
  'remote.copy.lag.ms': TIERING,
  'remote.log.copy.disable': TIERING,
  'remote.log.delete.on.disable': TIERING,

  'confluent.key.schema.validation': PLAIN,
  'confluent.key.subject.name.strategy': PLAIN,
  'confluent.schema.validation.context.name': PLAIN,
  'confluent.value.schema.validation': PLAIN,
  'confluent.value.subject.name.strategy': PLAIN,
  'chronik.key.payload.validation': PLAIN,
  'chronik.value.payload.validation': PLAIN,
  'chronik.value.schema.subject': PLAIN,

  'chronik.iceberg.mode': {
    ...ICEBERG,
    deletion: whenSetTo('off', 'expired', 'lets retention delete records that the Iceberg table lacks'),
  },
  'chronik.iceberg.commit.ms': ICEBERG,
  'chronik.iceberg.hold.ms': {
    ...ICEBERG,
    deletion: {
      ...whenLowered('expired', 'deletes records that the Iceberg table lacks sooner'),
      appliesTo: (topic) => topic('chronik.iceberg.mode') !== 'off',
    },
  },
  'chronik.iceberg.retention.ms': {
    ...ICEBERG,
    deletion: whenLowered('table', 'drops rows of the Iceberg table sooner'),
  },
  'chronik.iceberg.snapshot.retention.ms': {
    ...ICEBERG,
    deletion: whenLowered('table', 'expires snapshots of the Iceberg table sooner'),
  },

  'chronik.schedule.target.topic': PLAIN,
  // Each cluster pauses its own deliveries. A restore pauses them, and a prune must not start them again.
  'chronik.schedule.paused': { ...PLAIN, link: 'never', file: 'explicit' },
  'chronik.schedule.delay.max.ms': PLAIN,
  'chronik.schedule.pending.max': PLAIN,

  'chronik.queue.enable': {
    ...QUEUE,
    deletion: whenSetTo('false', 'expired', 'lets retention delete unfinished jobs'),
  },
  // A paused queue stays paused after a failover or a restore, and a cluster file neither pauses nor resumes it.
  'chronik.queue.paused': { ...PLAIN, level: FeatureLevel.KEYS_AND_JOBS, file: 'transient' },
  'chronik.queue.results': { ...QUEUE, level: FeatureLevel.KEYS_AND_JOBS },
  'chronik.job.events.enable': { ...PLAIN, level: FeatureLevel.KEYS_AND_JOBS },
  'chronik.queue.attempts': QUEUE,
  'chronik.queue.backoff.ms': QUEUE,
  'chronik.queue.backoff.max.ms': QUEUE,
  'chronik.queue.dead.letter.topic': QUEUE,
  'chronik.share.concurrency.limit': PLAIN,
  'chronik.share.rate.limit': PLAIN,
  'chronik.share.ordering': PLAIN,
  // This config lists the topics whose dead letters this topic used to get, so that their Deny ACLs still apply. It
  // describes the records, so links and backups copy it with them, but cluster files leave it out.
  'chronik.former.sources': { ...PLAIN, link: 'once', file: 'transient' },

  // Each cluster lifts its own protection, and a prune never does.
  'chronik.deletion.protection': { ...PLAIN, link: 'once', file: 'explicit' },
  'chronik.deletion.protection.defaults': { ...PLAIN, link: 'never', file: 'transient' },

  // A prune must not open a topic to unsigned posts or to replays.
  'chronik.webhook.signature.required': WEBHOOK,
  'chronik.webhook.parameters': WEBHOOK,
  'chronik.webhook.deduplication.ms': { ...PLAIN, level: FeatureLevel.JOB_ACTIONS },

  // Each cluster builds its own index, and decides whether it wants one.
  'chronik.key.index': { ...PLAIN, level: FeatureLevel.KEYS_AND_JOBS, link: 'once' },

  'chronik.leader.racks': { ...PLAIN, link: 'never' },
  'chronik.restored.from': RESTORE,
  'chronik.restoring': RESTORE,
  'chronik.acks1': { ...PLAIN, link: 'never' },
} as const satisfies Record<TopicConfigName, TopicConfigPolicy>

/** Undefined for a name that is no topic config of this version. */
export const topicPolicyOf = (name: string): TopicConfigPolicy | undefined =>
  Object.hasOwn(topicPolicies, name) ? topicPolicies[name as TopicConfigName] : undefined

/** Whether the override belongs to an operation in progress, and is therefore not exported. */
export const isTransientConfig = (name: string): boolean => topicPolicyOf(name)?.file === 'transient'

/** Whether a prune may remove the override. */
export const isPrunableConfig = (name: string): boolean => (topicPolicyOf(name)?.file ?? 'managed') === 'managed'

/** Whether the operator of a link's destination may change the config of a linked topic. */
export const isDestinationOwnedConfig = (name: string): boolean => (topicPolicyOf(name)?.link ?? 'always') !== 'always'
