// Prepares the share group of a job queue's worker (decision 0112). If the topic is a queue, the brokers already have
// safe defaults. For any other topic, the worker configures the group to start at the first job, and to keep failed
// jobs in a dead-letter topic. A config that is already set stays, unless an option of the worker names another value.
//
// `topic.level` is the cluster's feature level. From `FeatureLevel.QUEUES` on, topics can be queues, and the brokers
// apply a worker's own attempts and back-off. The option `deadLetterTopic` names a topic, or is null to drop failed
// jobs, or false to leave the group's dead-letter configs alone.

import { FeatureLevel } from '#foundation/base/format-level.ts'
import {
  DEAD_LETTER_TOPICS_CONFIG,
  defaultDeadLetterTopic,
  formatBackoff,
} from '#foundation/base/features/queue-terms.ts'
import { alterConfig, type ConfigEntry, describeConfig } from '#clients/client/admin/configs.ts'
import { alterListConfig } from '#clients/client/admin/list-configs.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { retryKafkaRequest } from '#clients/client/retrying.ts'
import { findShareOffsets } from '#clients/client/share/admin-share-offsets.ts'
import { shareFetch } from '#foundation/protocol/messages/share-fetch.ts'
import { isMissingAcl, needingAcls, QueueError, toQueueError } from './errors.ts'
import type { WorkerSettings } from './options.ts'
import {
  ensureDeadLetterTopic,
  ensureDefaultDeadLetterTopic,
  type JobTopic,
  type QueueSetupContext,
  untilLeadersAgree,
} from './topic-setup.ts'

export interface WorkerGroupRules {
  /** A job that throws on this delivery is rejected, unless the broker names another number. */
  readonly attempts: number
  readonly mayRenew: boolean
  /** What each fetch tells the broker. */
  readonly retries: { readonly attempts: number; readonly backoff: string }
}

type Changes = Record<string, string>

const RESET = 'share.auto.offset.reset'
const ISOLATION = 'share.isolation.level'
const DELIVERY_LIMIT = 'share.delivery.count.limit'
const LOCKS_MAX = 'share.partition.max.record.locks'
const MAY_RENEW = 'share.renew.acknowledge.enable'
const BACKOFF = 'chronik.share.retry.backoff.ms'
const DEAD_LETTER_TOPIC = 'errors.deadletterqueue.topic.name'
const COPY_RECORD = 'errors.deadletterqueue.copy.record.enable'

const ATTEMPTS = 5
const BACKOFF_MS = 500
/**
 * The brokers' default maximum. A group's last delivery runs alone in its worker, which would hold up the other jobs.
 * So the worker rejects a failing job earlier, and only a job that crashes its workers reaches this limit.
 */
const NEW_GROUP_DELIVERY_LIMIT = 10
/** The first version of ShareFetch with a record limit (KIP-1206) and renewals (KIP-1222). */
const SHARE_FETCH_VERSION_MIN = 2

/** The queue's topic must exist. Throws QueueError, or an error of the client. */
export async function prepareWorkerGroup(
  context: QueueSetupContext,
  settings: WorkerSettings,
  topic: JobTopic,
): Promise<WorkerGroupRules> {
  const { cluster } = context
  const limits = { timeoutMs: cluster.requestTimeoutMs }
  const connection = await retryKafkaRequest(cluster, limits, () => cluster.anyConnection())
  if ((connection.versionOf(shareFetch) ?? 0) < SHARE_FETCH_VERSION_MIN) {
    throw new QueueError('unsupported', 'a Worker needs the share groups of Chronik, or of Apache Kafka 4.2 or later')
  }
  if (topic.level < FeatureLevel.QUEUES && typeof settings.backoff === 'object') {
    throw new QueueError('unsupported', `backoff as an object needs Chronik at feature level ${FeatureLevel.QUEUES}`)
  }
  if (topic.isQueue === undefined) {
    context.warn(
      `can't tell whether topic ${settings.topic} is a queue, so the settings of this worker and of group ${settings.group} ` +
        'override its chronik.queue configs; this needs the ACL DescribeConfigs on the topic',
    )
  }
  const setup = new GroupSetup(context, settings)
  return topic.isQueue === true ? setup.runOnQueue(topic) : setup.run(topic.level >= FeatureLevel.QUEUES)
}

class GroupSetup {
  readonly #cluster: Cluster
  readonly #context: QueueSetupContext
  readonly #settings: WorkerSettings
  /** The configs that the brokers know, including this worker's changes. */
  readonly #configs = new Map<string, Pick<ConfigEntry, 'value' | 'isDefault'>>()

  constructor(context: QueueSetupContext, settings: WorkerSettings) {
    this.#cluster = context.cluster
    this.#context = context
    this.#settings = settings
  }

  /** `isProtected` means that the topic has `chronik.deletion.protection`. */
  async runOnQueue({ isProtected }: JobTopic): Promise<WorkerGroupRules> {
    const { group, topic, attempts, deadLetterTopic } = this.#settings
    await this.#loadConfigs().catch((error: unknown) => {
      if (!isMissingAcl(error) || this.#choosesDeadLetters)
        throw toQueueError(error, `DescribeConfigs on group ${group}`)
    })
    if (this.#isSet(RESET)) await this.#configureStart()
    if (deadLetterTopic !== undefined && deadLetterTopic !== false) await this.#routeDeadLetters(deadLetterTopic ?? '')
    else if (this.#groupDeadLetterTopic() === undefined) {
      if (deadLetterTopic === undefined) await ensureDefaultDeadLetterTopic(this.#context, topic)
      else {
        this.#context.warn(
          `queue ${topic} stores the failed jobs of group ${group} in its dead-letter topic, despite deadLetterTopic: false; ` +
            'pass deadLetterTopic: null to drop them, or leave the option out to keep them',
        )
      }
    }
    const dropsFailures = this.#choosesDeadLetters ? deadLetterTopic === null : this.#groupDeadLetterTopic() === ''
    if (isProtected === true && dropsFailures) {
      this.#context.warn(
        `queue ${topic} is protected, but group ${group} has no dead-letter topic, so retention can delete its failed jobs`,
      )
    }
    this.#warnOfDroppedJobs()
    await this.#untilLeadersAgree()
    this.#warnOfLimits()
    // `run` sets this limit on a group, for workers that make fewer attempts.
    const hasOwnLimit =
      [RESET, BACKOFF, DELIVERY_LIMIT].every((name) => this.#isSet(name)) &&
      Number(this.#valueOf(DELIVERY_LIMIT)) === NEW_GROUP_DELIVERY_LIMIT
    return this.#rules(attempts ?? (hasOwnLimit ? ATTEMPTS : undefined))
  }

  /** With `takesRetries`, the brokers take the worker's attempts and back-off from its fetches. */
  async run(takesRetries: boolean): Promise<WorkerGroupRules> {
    const { attempts } = this.#settings
    try {
      await this.#loadConfigs()
    } catch (error) {
      await this.#goOnWithoutConfigs(error, takesRetries)
      return this.#rules(attempts ?? ATTEMPTS)
    }
    await this.#configureStart()
    if (!takesRetries) await this.#configureRetries()
    await this.#configureDeadLetters(takesRetries)
    this.#warnOfDroppedJobs()
    await this.#untilLeadersAgree()
    this.#warnOfLimits()
    return this.#rules(attempts ?? Math.min(ATTEMPTS, Number(this.#valueOf(DELIVERY_LIMIT) ?? ATTEMPTS)))
  }

  #rules(attempts: number | undefined): WorkerGroupRules {
    const { backoff = '' } = this.#settings
    return {
      attempts: attempts ?? ATTEMPTS,
      mayRenew: this.#valueOf(MAY_RENEW) !== 'false',
      retries: {
        attempts: attempts ?? 0,
        backoff: typeof backoff === 'object' ? formatBackoff(backoff) : `${backoff}`,
      },
    }
  }

  async #loadConfigs(): Promise<void> {
    for (const entry of await describeConfig(this.#cluster, { type: 'group', name: this.#settings.group })) {
      this.#configs.set(entry.name, entry)
    }
  }

  get #choosesDeadLetters(): boolean {
    const { deadLetterTopic } = this.#settings
    return deadLetterTopic !== undefined && deadLetterTopic !== false
  }

  /** This queue's entries in the group's list of dead-letter topics. The last one counts. */
  #deadLetterEntries(): string[] {
    const all = (this.#valueOf(DEAD_LETTER_TOPICS_CONFIG) ?? '').split(',')
    return all.filter((entry) => entry.startsWith(`${this.#settings.topic}:`))
  }

  /** What the group's own configs say for this queue. An empty name means none. */
  #groupDeadLetterTopic(): string | undefined {
    const listed = this.#deadLetterEntries().at(-1)?.split(':')[1]
    return listed ?? (this.#isSet(DEAD_LETTER_TOPIC) ? (this.#valueOf(DEAD_LETTER_TOPIC) ?? '') : undefined)
  }

  /** `deadLetterTopic: null` is stored in the group's config, so it still applies after a program drops the option. */
  #warnOfDroppedJobs(): void {
    const { group, topic, deadLetterTopic } = this.#settings
    if (deadLetterTopic !== undefined || this.#deadLetterEntries().at(-1) !== `${topic}:`) return
    this.#context.warn(
      `group ${group} drops the failed jobs of ${topic}, by its ${DEAD_LETTER_TOPICS_CONFIG}; ` +
        `pass deadLetterTopic: '${defaultDeadLetterTopic(topic)}' to keep them, or null to confirm it`,
    )
  }

  /** Changes only this queue's entry in the group's list, so that the workers of its other queues keep theirs. */
  async #routeDeadLetters(name: string): Promise<void> {
    const { group, topic } = this.#settings
    if (name === this.#groupDeadLetterTopic()) return
    if (!this.#configs.has(DEAD_LETTER_TOPICS_CONFIG)) {
      const advice = `remove the group's ${DEAD_LETTER_TOPIC} instead`
      throw new QueueError('unsupported', `this cluster can't turn off dead letters for one topic; ${advice}`)
    }
    const entries = this.#deadLetterEntries()
    const alter = (list: 'append' | 'subtract', value: string): Promise<void> =>
      needingAcls(
        `AlterConfigs on group ${group}${name === '' ? '' : ' and Write on the dead-letter topic'}`,
        alterListConfig(this.#cluster, { type: 'group', name: group }, list, {
          name: DEAD_LETTER_TOPICS_CONFIG,
          value,
        }),
      )
    const entry = `${topic}:${name}`
    if (name !== '') await ensureDeadLetterTopic(this.#context, name)
    await alter('append', entry)
    const outdated = entries.filter((candidate) => candidate !== entry)
    if (outdated.length > 0) await alter('subtract', outdated.join())
    const isStale = (config: ConfigEntry): boolean =>
      config.name === DEAD_LETTER_TOPICS_CONFIG && config.value?.split(',').includes(entry) !== true
    await untilLeadersAgree(this.#cluster, topic, { type: 'group', name: group }, isStale)
  }

  /** Throws unless the group has a start offset, and no option needs its configs. */
  async #goOnWithoutConfigs(error: unknown, takesRetries: boolean): Promise<void> {
    const { group, topic, backoff, deadLetterTopic } = this.#settings
    const needsConfigs = (backoff !== undefined && !takesRetries) || this.#choosesDeadLetters
    if (!isMissingAcl(error) || needsConfigs || !(await this.#startedTopics()).has(topic)) {
      throw toQueueError(
        error,
        `DescribeConfigs on group ${group}, and AlterConfigs unless ${RESET} is set to earliest`,
      )
    }
    if (deadLetterTopic === false) return
    this.#context.warn(
      `can't check that group ${group} has a dead-letter topic; this needs the ACL DescribeConfigs on the group`,
    )
  }

  async #configureStart(): Promise<void> {
    const { group, topic } = this.#settings
    if (this.#valueOf(RESET) === 'earliest') return
    const started = await this.#startedTopics()
    if (started.has(topic)) {
      if (!this.#isUnset(RESET)) return
      // It matters only if the topic is created again, so a worker without the ACL goes on.
      return this.#alter({ [RESET]: 'earliest' }).catch((error: unknown) => {
        if (!isMissingAcl(error)) throw error
      })
    }
    if (!this.#isUnset(RESET)) {
      const reset = `${RESET}=${this.#valueOf(RESET)}`
      return this.#context.warn(
        `group ${group} has ${reset}, so it can skip jobs that were added before its first worker`,
      )
    }
    if (started.size > 0) return this.#alter({ [RESET]: 'earliest' })
    const defaults = { [RESET]: 'earliest', [ISOLATION]: 'read_committed', [BACKOFF]: `${BACKOFF_MS}` }
    const changes = Object.fromEntries(Object.entries(defaults).filter(([name]) => this.#isUnset(name)))
    const hasLowLimit =
      this.#isUnset(DELIVERY_LIMIT) && Number(this.#valueOf(DELIVERY_LIMIT)) < NEW_GROUP_DELIVERY_LIMIT
    if (!hasLowLimit) return this.#alter(changes)
    await this.#alter({ ...changes, [DELIVERY_LIMIT]: `${NEW_GROUP_DELIVERY_LIMIT}` }).catch((error: QueueError) => {
      // The brokers may have a lower maximum.
      if (error.code !== 'refused') throw error
      return this.#alter(changes)
    })
  }

  async #configureRetries(): Promise<void> {
    const { attempts = 0, backoff: backoffMs } = this.#settings
    if (attempts > Number(this.#valueOf(DELIVERY_LIMIT) ?? Infinity))
      await this.#alter({ [DELIVERY_LIMIT]: `${attempts}` })
    if (typeof backoffMs !== 'number' || backoffMs === Number(this.#valueOf(BACKOFF) ?? 0)) return
    if (!this.#configs.has(BACKOFF)) {
      throw new QueueError('unsupported', 'backoff needs Chronik; this cluster delivers a failed job again at once')
    }
    await this.#alter({ [BACKOFF]: `${backoffMs}` })
  }

  async #configureDeadLetters(mayBeQueue: boolean): Promise<void> {
    const { group, topic, deadLetterTopic: configured } = this.#settings
    if (configured === false) return
    if (configured === null) {
      // The topic may become a queue, or be one without this client being allowed to see that.
      if (mayBeQueue || this.#groupDeadLetterTopic()) await this.#routeDeadLetters('')
      return
    }
    if (configured !== undefined && this.#deadLetterEntries().length > 0) return this.#routeDeadLetters(configured)
    const current = this.#valueOf(DEAD_LETTER_TOPIC) ?? ''
    const name = configured ?? (current === '' ? defaultDeadLetterTopic(topic) : current)
    try {
      if (!this.#configs.has(DEAD_LETTER_TOPIC)) {
        throw new QueueError('unsupported', 'dead letters need Chronik, or Apache Kafka 4.4 or later')
      }
      await ensureDeadLetterTopic(this.#context, name)
      if (name === current) return
      await this.#alter({ [DEAD_LETTER_TOPIC]: name, ...(this.#isUnset(COPY_RECORD) ? { [COPY_RECORD]: 'true' } : {}) })
    } catch (error) {
      // The broker writes the dead letters, so a worker needs no ACL for a topic that its group already has.
      if (name === current && isMissingAcl(error)) return
      const isImpossible = error instanceof QueueError && (error.code === 'unsupported' || isMissingAcl(error))
      if (configured !== undefined || !isImpossible) throw error
      this.#context.warn(
        `group ${group} has no dead-letter topic, so a job that fails for good is only archived: ${error.message}. ` +
          'To accept that, pass deadLetterTopic: false',
      )
    }
  }

  async #untilLeadersAgree(): Promise<void> {
    const { group, topic } = this.#settings
    const decisive = [RESET, DEAD_LETTER_TOPIC].filter((name) => this.#isSet(name))
    if (decisive.length === 0) return
    await untilLeadersAgree(
      this.#cluster,
      topic,
      { type: 'group', name: group },
      ({ name, isDefault }) => decisive.includes(name) && isDefault,
    )
  }

  #warnOfLimits(): void {
    const { group, topic, concurrency } = this.#settings
    const { warn } = this.#context
    const locksMax = Number(this.#valueOf(LOCKS_MAX) ?? Infinity) * (this.#cluster.topic(topic)?.partitions.length ?? 1)
    if (concurrency > locksMax) {
      warn(
        `concurrency is ${concurrency}, but all workers of group ${group} together run at most ${locksMax} jobs at once; ` +
          `raise the group's ${LOCKS_MAX}, or add partitions to topic ${topic}`,
      )
    }
    if (this.#valueOf(MAY_RENEW) === 'false') {
      warn(`group ${group} has ${MAY_RENEW}=false, so a job that outlasts share.record.lock.duration.ms runs again`)
    }
  }

  #valueOf(name: string): string | undefined {
    return this.#configs.get(name)?.value ?? undefined
  }

  #isSet(name: string): boolean {
    return this.#configs.get(name)?.isDefault === false
  }

  /** False also for a config that the brokers do not know. */
  #isUnset(name: string): boolean {
    return this.#configs.get(name)?.isDefault === true
  }

  async #alter(changes: Changes): Promise<void> {
    const { group } = this.#settings
    const settings = Object.entries(changes).map(([name, value]) => `${name}=${value}`)
    const acls = `AlterConfigs on group ${group}${DEAD_LETTER_TOPIC in changes ? ' and Write on the dead-letter topic' : ''}`
    const altering = alterConfig(this.#cluster, { type: 'group', name: group }, changes)
    await needingAcls(`${acls}, to set ${settings.join(', ')}`, altering)
    for (const [name, value] of Object.entries(changes)) this.#configs.set(name, { value, isDefault: false })
  }

  async #startedTopics(): Promise<Set<string>> {
    const { group } = this.#settings
    try {
      const offsets = await findShareOffsets(this.#cluster, group)
      return new Set(offsets.filter(({ startOffset }) => startOffset !== null).map(({ topic }) => topic))
    } catch (error) {
      if (error instanceof KafkaError && error.error === 'GROUP_ID_NOT_FOUND') return new Set()
      throw toQueueError(error, `Read on group ${group}`)
    }
  }
}
