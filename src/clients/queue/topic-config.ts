// Decides the configs of a job queue's topic (decision 0165). A program's `topicConfig` gives the same result whichever
// client has created the topic: the library sets what the topic has not set, and refuses a contradiction that changes
// what happens to jobs. In a queue, retention deletes only finished jobs. In an ordinary topic, it deletes waiting ones too.

import { PROTECTION_CONFIG } from '#foundation/base/config/topic/deletion-protection.ts'
import { SHARE_ORDERING_CONFIG } from '#foundation/base/config/topic/ordering-configs.ts'
import { QUEUE_RESULTS_CONFIG } from '#foundation/base/features/job-events.ts'
import {
  QUEUE_CONFIG,
  QUEUE_DEAD_LETTER_TOPIC_CONFIG,
  TAKES_DEAD_LETTERS_CONFIG,
} from '#foundation/base/features/queue-terms.ts'

export type TopicConfig = Readonly<Record<string, string>>

export interface StoredTopicConfig {
  /** With the defaults. */
  readonly values: TopicConfig
  /** Those that the topic sets itself. */
  readonly overrides: TopicConfig
}

const RETENTION = ['retention.ms', 'retention.bytes']
export const KEEP_RECORDS: TopicConfig = { 'cleanup.policy': 'delete', 'retention.ms': '-1', 'retention.bytes': '-1' }
/**
 * Marks a topic whose unlimited retention nobody has chosen, so that a later client may limit it. Kafka has no config
 * for a note, so this is an unusual value of one that has no effect without compaction.
 */
const UNDECIDED_MARK = { name: 'delete.retention.ms', value: '86400001' }

/**
 * A program relies on these, so it is refused if the topic sets another value. The others are sizes, times and rates,
 * which an operator may change while the program keeps its first choice.
 */
const GUARANTEES = [
  QUEUE_CONFIG,
  'chronik.queue.attempts',
  QUEUE_RESULTS_CONFIG,
  QUEUE_DEAD_LETTER_TOPIC_CONFIG,
  TAKES_DEAD_LETTERS_CONFIG,
  SHARE_ORDERING_CONFIG,
  PROTECTION_CONFIG,
  'cleanup.policy',
  'min.insync.replicas',
  ...['key', 'value'].flatMap((part) => [`chronik.${part}.payload.validation`, `confluent.${part}.schema.validation`]),
]

const normalized = (value = ''): string => value.replaceAll(' ', '').toLowerCase()
const isSame = (a: string | undefined, b: string | undefined): boolean => normalized(a) === normalized(b)
const choosesRetention = (requested: TopicConfig): boolean => RETENTION.some((name) => name in requested)

export const shownConfigs = (names: readonly string[], from: Readonly<Record<string, string | null>>): string =>
  names.map((name) => `${name}=${from[name]}`).join(' and ')

export const allowsQueue = (configs: TopicConfig): boolean =>
  !isSame(configs[QUEUE_CONFIG], 'false') && configs['cleanup.policy']?.includes('compact') !== true

/** `requested` is the program's `topicConfig`. With any config of a queue but results, it accepts the cluster's retention. */
export function newTopicConfig(requested: TopicConfig, isQueue: boolean): TopicConfig {
  const queue = isQueue && { [QUEUE_CONFIG]: 'true' }
  if (
    isQueue &&
    Object.keys(requested).some((name) => name.startsWith('chronik.queue.') && name !== QUEUE_RESULTS_CONFIG)
  )
    return { 'cleanup.policy': 'delete', ...queue, ...requested }
  const isUndecided = !choosesRetention(requested) && !('cleanup.policy' in requested)
  return {
    ...KEEP_RECORDS,
    ...(isUndecided && { [UNDECIDED_MARK.name]: UNDECIDED_MARK.value }),
    ...queue,
    ...requested,
  }
}

/**
 * The retention limits that would stop working if the topic became a queue without workers. There are none to report if
 * the program has asked for a queue, or has chosen the retention.
 */
export function unconfirmedLimitsOf({ values }: StoredTopicConfig, requested: TopicConfig): string[] {
  const asksForQueue = Object.keys(requested).some((name) => /^chronik\.(queue|share)\./.test(name))
  return asksForQueue || choosesRetention(requested) ? [] : RETENTION.filter((name) => Number(values[name]) >= 0)
}

/** The requested configs that the topic contradicts. */
export const contradictionsOf = ({ overrides }: StoredTopicConfig, requested: TopicConfig): string[] =>
  GUARANTEES.filter((name) => name in requested && name in overrides && !isSame(overrides[name], requested[name]))

/** The changes that give an existing topic the requested configs. Null removes an override. */
export function missingConfigsOf(
  { values, overrides }: StoredTopicConfig,
  requested: TopicConfig,
): Record<string, string | null> {
  const isUndecided = overrides[UNDECIDED_MARK.name] === UNDECIDED_MARK.value
  const isOpen = (name: string): boolean =>
    !(name in overrides) || (isUndecided && RETENTION.includes(name) && overrides[name] === KEEP_RECORDS[name])
  const missing = Object.entries(requested).filter(([name, value]) => isOpen(name) && !isSame(values[name], value))
  const changes = Object.fromEntries(missing)
  return isUndecided && choosesRetention(changes) ? { [UNDECIDED_MARK.name]: null, ...changes } : changes
}

/**
 * For a topic that is no queue: the configs by which it can delete waiting jobs, unless the program or the operator has
 * chosen that.
 */
export function lossyConfigsOf({ values, overrides }: StoredTopicConfig, requested: TopicConfig): string[] {
  const letsJobsExpire = [overrides, requested].some((configs) => isSame(configs[QUEUE_CONFIG], 'false'))
  return Object.keys(KEEP_RECORDS)
    .filter((name) => !(letsJobsExpire && RETENTION.includes(name)))
    .filter((name) => name in values && values[name] !== KEEP_RECORDS[name] && !(name in requested))
}
