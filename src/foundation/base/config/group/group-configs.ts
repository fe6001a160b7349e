// The group configs: Kafka's names and defaults (GroupConfig) for consumer, share and streams groups, and Chronik's own
// under `chronik.`. They are attached to a group id, whether or not the group exists. Classic groups have none, because
// their members specify their own timeouts.

import {
  booleanConfig,
  type ConfigValues,
  enumConfig,
  intConfig,
  listConfig,
  longConfig,
  stringConfig,
} from '../definition.ts'
import { groupDefaultConfigs, type GroupDefaultConfigName } from './group-default-configs.ts'
import { parseOffsetReset } from './offset-reset.ts'
import { refuseRepeatedTags } from './streams-group-configs.ts'

const DAY_MS = 24 * 60 * 60 * 1000

const bounded = (synonym: GroupDefaultConfigName, min: number, documentation: string) =>
  intConfig({ default: groupDefaultConfigs[synonym].default, synonyms: [synonym], min, documentation })

export const groupConfigs = {
  'consumer.session.timeout.ms': bounded(
    'group.consumer.session.timeout.ms',
    1,
    'A member of a consumer group is removed if it sends no heartbeat for this long.',
  ),
  'consumer.heartbeat.interval.ms': bounded(
    'group.consumer.heartbeat.interval.ms',
    1,
    'How often the members of a consumer group send heartbeats.',
  ),
  'consumer.assignment.interval.ms': bounded(
    'group.consumer.assignment.interval.ms',
    0,
    'The minimum time between two computations of the target assignment of a consumer group.',
  ),
  'share.session.timeout.ms': bounded(
    'group.share.session.timeout.ms',
    1,
    'A member of a share group is removed if it sends no heartbeat for this long.',
  ),
  'share.heartbeat.interval.ms': bounded(
    'group.share.heartbeat.interval.ms',
    1,
    'How often the members of a share group send heartbeats.',
  ),
  'share.assignment.interval.ms': bounded(
    'group.share.assignment.interval.ms',
    0,
    'The minimum time between two computations of the target assignment of a share group.',
  ),
  'share.record.lock.duration.ms': bounded(
    'group.share.record.lock.duration.ms',
    1_000,
    'How long a consumer holds a record. A record that is not acknowledged or renewed in this time is delivered again.',
  ),
  'share.delivery.count.limit': bounded(
    'group.share.delivery.count.limit',
    2,
    'The maximum number of deliveries of a record. After the last one fails, the record is archived or dead-lettered.',
  ),
  'share.partition.max.record.locks': bounded(
    'group.share.partition.max.record.locks',
    100,
    'The maximum number of in-flight records per partition.',
  ),
  'share.auto.offset.reset': stringConfig({
    default: 'latest',
    documentation:
      'Where a share group starts in a partition that it has not read yet: `latest`, `earliest`, or `by_duration:` ' +
      'followed by an ISO 8601 duration, such as `by_duration:PT1H` for the records of the last hour.',
    refuse: (text) =>
      parseOffsetReset(text) === undefined
        ? 'give earliest, latest, or by_duration: with an ISO 8601 duration, such as by_duration:PT1H'
        : undefined,
  }),
  'share.isolation.level': enumConfig({
    default: 'read_uncommitted',
    values: ['read_committed', 'read_uncommitted'],
    documentation:
      'With read_committed, a share group receives the records of a transaction only after it has committed.',
  }),
  'share.renew.acknowledge.enable': booleanConfig({
    default: true,
    documentation: 'Whether the consumers of a share group may renew their record locks.',
  }),
  'errors.deadletterqueue.topic.name': stringConfig({
    default: '',
    documentation:
      'The dead-letter topic of a share group, for records that are rejected or run out of attempts. The name must ' +
      'begin with errors.deadletterqueue.topic.name.prefix.',
  }),
  'chronik.share.dead.letter.topics': listConfig({
    default: [],
    documentation:
      "The share group's dead-letter topics for single topics, such as `mails:dlq.mail,pings:`. They override all " +
      'other configs. An empty name means none, and the last entry of a topic counts.',
    refuse: (entries) =>
      entries.every((entry) => /^[\w.-]+:[\w.-]*$/.test(entry))
        ? undefined
        : 'write each entry as TOPIC:DEAD_LETTER_TOPIC',
  }),
  'errors.deadletterqueue.copy.record.enable': booleanConfig({
    default: false,
    documentation: 'Whether a dead letter has the key and value of its record, or only headers that identify it.',
  }),
  'chronik.share.retry.backoff.ms': intConfig({
    default: 0,
    min: 0,
    max: DAY_MS,
    documentation:
      'How long a released record waits before its second delivery. The wait doubles with each further one. With ' +
      '0, there is none, as in Kafka.',
  }),
  'chronik.share.retry.backoff.max.ms': intConfig({
    default: 60_000,
    min: 0,
    max: DAY_MS,
    documentation: 'The maximum time that a released record waits before its next delivery.',
  }),
  'streams.session.timeout.ms': bounded(
    'group.streams.session.timeout.ms',
    1,
    'A member of a streams group is removed if it sends no heartbeat for this long.',
  ),
  'streams.heartbeat.interval.ms': bounded(
    'group.streams.heartbeat.interval.ms',
    1,
    'How often the members of a streams group send heartbeats.',
  ),
  'streams.assignment.interval.ms': bounded(
    'group.streams.assignment.interval.ms',
    0,
    'The minimum time between two computations of the target assignment of a streams group.',
  ),
  'streams.initial.rebalance.delay.ms': bounded(
    'group.streams.initial.rebalance.delay.ms',
    0,
    'How long an empty streams group waits for further members before it assigns tasks.',
  ),
  'streams.num.standby.replicas': bounded(
    'group.streams.num.standby.replicas',
    0,
    'How many other instances of the application keep a copy of the state of each task.',
  ),
  'streams.num.warmup.replicas': bounded(
    'group.streams.num.warmup.replicas',
    0,
    'The maximum number of warm-up tasks. As in Kafka 4.4, the sticky assignor assigns none.',
  ),
  'streams.task.offset.interval.ms': bounded(
    'group.streams.task.offset.interval.ms',
    1,
    'How often the members of a streams group report how much state they have of each task.',
  ),
  'streams.acceptable.recovery.lag': longConfig({
    default: 10_000,
    synonyms: ['group.streams.acceptable.recovery.lag'],
    min: 0,
    documentation: 'The lag at which members consider a warm-up task caught up. The sticky assignor does not use it.',
  }),
  'streams.rack.aware.assignment.tags': listConfig({
    default: [],
    synonyms: ['group.streams.rack.aware.assignment.tags'],
    documentation:
      'Client tags that every member should have. A member without them gets a warning. As in Kafka 4.4, the sticky ' +
      'assignor does not place tasks by them.',
    refuse: refuseRepeatedTags,
  }),
  'streams.assignor.name': stringConfig({
    default: 'sticky',
    synonyms: ['group.streams.assignors'],
    documentation: 'The task assignor of a streams group.',
    refuse: (name) => (name === 'sticky' ? undefined : `'${name}' is not a registered task assignor; use sticky`),
  }),
}

export type GroupConfigs = ConfigValues<typeof groupConfigs>
export type GroupConfigName = keyof typeof groupConfigs
