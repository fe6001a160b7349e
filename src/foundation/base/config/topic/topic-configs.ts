// The topic configs: Kafka's names and defaults (org.apache.kafka.common.config.TopicConfig and
// ServerTopicConfigSynonyms), and Chronik's own under `chronik.`. A value whose guarantee would not hold is rejected
// with the reason.

import {
  booleanConfig,
  type ConfigValues,
  doubleConfig,
  enumConfig,
  intConfig,
  listConfig,
  LONG_MAX,
  longConfig,
  rejectNonDefault,
  stringConfig,
} from '../definition.ts'
import { deletionProtectionConfigs } from './deletion-protection.ts'
import { icebergTopicConfigs } from './iceberg-configs.ts'
import { leaderRackConfigs } from './leader-rack-configs.ts'
import { formerSourcesConfigs } from './former-sources.ts'
import { limitTopicConfigs } from './limit-configs.ts'
import { keyIndexTopicConfigs } from './key-index-configs.ts'
import { orderingTopicConfigs } from './ordering-configs.ts'
import { webhookTopicConfigs } from './webhook-configs.ts'
import { jobEventsOptInConfigs, queueTopicConfigs } from './queue-configs.ts'
import { throttledReplicasConfig } from '../broker/reassignment-configs.ts'
import { scheduleTopicConfigs } from './schedule-configs.ts'
import { schemaValidationConfigs } from '../broker/schema-registry-configs.ts'

const DAY_MS = 24 * 60 * 60 * 1000
const HOURS = 60 * 60 * 1000
const MINUTES = 60 * 1000

const NO_UPLOAD_LAG = 'a segment is uploaded as soon as it is closed'
const DECOMPRESSED_BYTES_MAX = 2 ** 31 - 9
const ONE_LZ4_LEVEL = 'the broker supports only one lz4 level'

export const topicConfigs = {
  'cleanup.policy': listConfig({
    default: ['delete'],
    values: ['delete', 'compact'],
    synonyms: ['log.cleanup.policy'],
    documentation:
      'With delete, old segments are deleted by time and size. With compact, the newest record of each key is ' +
      'kept. Both can be combined, and an empty policy keeps everything.',
  }),
  'compression.type': enumConfig({
    default: 'producer',
    values: ['producer', 'uncompressed', 'gzip', 'snappy', 'lz4', 'zstd'],
    synonyms: ['compression.type'],
    documentation:
      'The codec in which batches are stored. With any value but producer, the leader recompresses batches of ' +
      'another codec, which costs CPU time.',
  }),
  'compression.gzip.level': intConfig({
    default: -1,
    min: -1,
    max: 9,
    synonyms: ['compression.gzip.level'],
    documentation: 'The compression level when the broker compresses with gzip.',
  }),
  'compression.lz4.level': intConfig({
    default: 9,
    min: 1,
    max: 17,
    synonyms: ['compression.lz4.level'],
    documentation: 'The compression level when the broker compresses with lz4.',
    refuse: rejectNonDefault(9, ONE_LZ4_LEVEL),
  }),
  'compression.zstd.level': intConfig({
    default: 3,
    min: -131072,
    max: 22,
    synonyms: ['compression.zstd.level'],
    documentation: 'The compression level when the broker compresses with zstd.',
  }),
  'delete.retention.ms': longConfig({
    default: DAY_MS,
    min: 0,
    synonyms: ['log.cleaner.delete.retention.ms'],
    documentation: 'How long a compacted topic keeps tombstones.',
  }),
  'errors.deadletterqueue.group.enable': booleanConfig({
    default: false,
    documentation:
      'Whether share groups may use this topic for dead letters. It then inherits no retention limit or compaction.',
  }),
  'file.delete.delay.ms': longConfig({
    default: 60_000,
    min: 0,
    synonyms: ['log.segment.delete.delay.ms'],
    documentation: "Accepted without effect: a segment's file is removed as soon as its deletion is durable.",
  }),
  // `flush.messages` and `flush.ms` accept any value, because Chronik fsyncs every record before acknowledging it.
  'flush.messages': longConfig({
    default: LONG_MAX,
    min: 1,
    synonyms: ['log.flush.interval.messages'],
    documentation: 'Accepted without effect: every record is fsynced before it is acknowledged.',
  }),
  'flush.ms': longConfig({
    default: LONG_MAX,
    min: 0,
    synonyms: ['log.flush.interval.ms', 'log.flush.scheduler.interval.ms'],
    documentation: 'Accepted without effect: every record is fsynced before it is acknowledged.',
  }),
  'follower.replication.throttled.replicas': throttledReplicasConfig('follower'),
  'index.interval.bytes': intConfig({
    default: 4096,
    min: 0,
    synonyms: ['log.index.interval.bytes'],
    documentation: 'The number of segment bytes between two entries of the offset index.',
  }),
  'leader.replication.throttled.replicas': throttledReplicasConfig('leader'),
  'local.retention.bytes': longConfig({
    default: -2,
    min: -2,
    synonyms: ['log.local.retention.bytes'],
    documentation:
      'The size per partition above which a replica of a tiered topic deletes uploaded segments from its disk; -2 ' +
      'means retention.bytes.',
  }),
  'local.retention.ms': longConfig({
    default: -2,
    min: -2,
    synonyms: ['log.local.retention.ms'],
    documentation:
      'The age at which a replica of a tiered topic deletes uploaded segments from its disk; -2 means retention.ms.',
  }),
  'max.compaction.lag.ms': longConfig({
    default: LONG_MAX,
    min: 1,
    synonyms: ['log.cleaner.max.compaction.lag.ms'],
    documentation: 'The maximum time that a record of a compacted topic stays uncompacted.',
  }),
  'max.decompressed.message.bytes': intConfig({
    default: DECOMPRESSED_BYTES_MAX,
    min: 1,
    max: DECOMPRESSED_BYTES_MAX,
    synonyms: ['max.decompressed.message.bytes'],
    documentation:
      'The maximum decompressed size of each record in a compressed batch. It is checked when the batch is produced.',
  }),
  'max.message.bytes': intConfig({
    default: 1_048_588,
    min: 0,
    synonyms: ['message.max.bytes'],
    documentation:
      'The maximum size of a record batch in bytes, after compression. A batch may decompress to 64 MiB (less if ' +
      'the topic holds jobs or validates schema ids) or to max.message.bytes, whichever is larger.',
  }),
  'message.timestamp.after.max.ms': longConfig({
    default: 3_600_000,
    min: 0,
    synonyms: ['log.message.timestamp.after.max.ms'],
    documentation: "How far a record's timestamp may be ahead of the broker's clock.",
  }),
  'message.timestamp.before.max.ms': longConfig({
    default: LONG_MAX,
    min: 0,
    synonyms: ['log.message.timestamp.before.max.ms'],
    documentation: "How far a record's timestamp may be behind the broker's clock.",
  }),
  'message.timestamp.type': enumConfig({
    default: 'CreateTime',
    values: ['CreateTime', 'LogAppendTime'],
    synonyms: ['log.message.timestamp.type'],
    documentation:
      'Whether records keep the timestamp of the producer (CreateTime) or get the time of the append (LogAppendTime).',
  }),
  'min.cleanable.dirty.ratio': doubleConfig({
    default: 0.5,
    min: 0,
    max: 1,
    synonyms: ['log.cleaner.min.cleanable.ratio'],
    documentation: 'The minimum ratio of uncompacted bytes at which a log is compacted.',
  }),
  'min.compaction.lag.ms': longConfig({
    default: 0,
    min: 0,
    synonyms: ['log.cleaner.min.compaction.lag.ms'],
    documentation: 'The minimum time that a record of a compacted topic stays uncompacted.',
  }),
  'min.insync.replicas': intConfig({
    default: 1,
    min: 1,
    synonyms: ['min.insync.replicas'],
    documentation:
      'The minimum size of the ISR for acks=all. If a partition has fewer replicas, all of them must be in sync.',
  }),
  preallocate: booleanConfig({
    default: false,
    synonyms: ['log.preallocate'],
    documentation: 'Accepted without effect: Chronik preallocates its journal, and no segments.',
  }),
  'remote.copy.lag.bytes': longConfig({
    default: -1,
    min: -1,
    synonyms: ['log.remote.copy.lag.bytes'],
    documentation: 'How many newer bytes a partition must have before a segment is uploaded.',
    refuse: rejectNonDefault(-1, NO_UPLOAD_LAG),
  }),
  'remote.copy.lag.ms': longConfig({
    default: 0,
    min: -1,
    synonyms: ['log.remote.copy.lag.ms'],
    documentation: 'How old a segment must be before it is uploaded.',
    refuse: rejectNonDefault(0, NO_UPLOAD_LAG),
  }),
  'remote.log.copy.disable': booleanConfig({
    default: false,
    documentation: 'Stops uploads of a tiered topic. Records that are already tiered stay readable.',
  }),
  'remote.log.delete.on.disable': booleanConfig({
    default: false,
    documentation:
      "This config must be true before remote.storage.enable can be set to false, which deletes the topic's records " +
      'from tiered storage.',
  }),
  'remote.storage.enable': booleanConfig({
    default: false,
    documentation:
      'Enables tiered storage: closed segments are uploaded to the object store, ' +
      'and their local copies are deleted according to local.retention.*.',
  }),
  'retention.bytes': longConfig({
    default: -1,
    synonyms: ['log.retention.bytes'],
    documentation:
      'The maximum size of a partition before its oldest segments are deleted. A negative value means no limit.',
  }),
  'retention.ms': longConfig({
    default: 7 * DAY_MS,
    min: -1,
    synonyms: [
      'log.retention.ms',
      { name: 'log.retention.minutes', scale: MINUTES },
      { name: 'log.retention.hours', scale: HOURS },
    ],
    documentation:
      'How long records are retained; -1 means forever. A record without a timestamp counts as being as old as its ' +
      'segment file.',
  }),
  'segment.bytes': intConfig({
    default: 1_073_741_824,
    min: 4096,
    synonyms: ['log.segment.bytes'],
    documentation: 'The size at which the active segment is rolled.',
  }),
  'segment.index.bytes': intConfig({
    default: 10_485_760,
    min: 4,
    synonyms: ['log.index.size.max.bytes'],
    documentation: 'Accepted without effect: an index grows with its segment, and never causes a roll.',
  }),
  'segment.jitter.ms': longConfig({
    default: 0,
    min: 0,
    synonyms: ['log.roll.jitter.ms', { name: 'log.roll.jitter.hours', scale: HOURS }],
    documentation: 'Accepted without effect: rolling a segment causes no burst of work, so it needs no jitter.',
  }),
  'segment.ms': longConfig({
    default: 7 * DAY_MS,
    min: 1,
    synonyms: ['log.roll.ms', { name: 'log.roll.hours', scale: HOURS }],
    documentation:
      'The time after which the active segment is rolled, counted from its first record, even if no more records ' +
      'arrive.',
  }),
  'unclean.leader.election.enable': booleanConfig({
    default: false,
    synonyms: ['unclean.leader.election.enable'],
    documentation: 'Whether a replica that lacks acknowledged records may be elected leader.',
    refuse: rejectNonDefault(false, 'an unclean election could lose acknowledged records'),
  }),
  ...schemaValidationConfigs,
  ...icebergTopicConfigs,
  ...scheduleTopicConfigs,
  ...queueTopicConfigs,
  ...limitTopicConfigs,
  ...orderingTopicConfigs,
  ...keyIndexTopicConfigs,
  ...jobEventsOptInConfigs,
  ...webhookTopicConfigs,
  ...formerSourcesConfigs,
  ...leaderRackConfigs,
  ...deletionProtectionConfigs,
  'chronik.restored.from': stringConfig({
    default: '',
    documentation:
      'The ids of the original topic and of the cut in the backup, by which `chronik restore` resumes. It removes ' +
      'the config when all topics are restored.',
  }),
  'chronik.restoring': booleanConfig({
    default: false,
    documentation:
      'Whether `chronik restore` is restoring the topic. Meanwhile no other client can write to it, and retention ' +
      'and compaction are suspended. To use a partly restored topic, delete this config.',
  }),
  'chronik.acks1': enumConfig({
    default: 'majority',
    values: ['majority', 'leader'],
    documentation: 'What acks=1 waits for: an fsync on a majority of the replicas.',
    refuse: rejectNonDefault('majority', 'acks=1 always waits for a majority'),
  }),
}

export type TopicConfigs = ConfigValues<typeof topicConfigs>
export type TopicConfigName = keyof typeof topicConfigs

/** True while a restore is writing to the topic, which blocks all other writers. */
export const isRestoring = (config: Pick<TopicConfigs, 'chronik.restoring'>): boolean => config['chronik.restoring']

/**
 * The minimum ISR size for acks=all. As in Kafka, it is capped at the replication factor, so a single-replica topic
 * accepts writes even if its configs were written for three replicas.
 */
export function effectiveMinIsr(config: Pick<TopicConfigs, 'min.insync.replicas'>, replicas: number): number {
  return Math.min(config['min.insync.replicas'], replicas)
}
