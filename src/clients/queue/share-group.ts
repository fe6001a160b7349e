// The one set-up of a share group for all of Chronik's workers: `Worker`, `chronik consume --share` and HTTP callers
// (decision 0238). On a queue, the brokers have safe defaults. On any other topic they have Kafka's, which skip waiting
// records and drop failed ones. So a worker gives its group a queue's defaults before it joins, or it does not start.
// A config that is already set stays.

import {
  DEAD_LETTER_TOPICS_CONFIG,
  defaultDeadLetterTopic,
  QUEUE_CONFIG,
} from '#foundation/base/features/queue-terms.ts'
import { untilLeadersAgree } from '#clients/client/admin/leader-configs.ts'
import { alterConfig, type ConfigEntry, describeConfig } from '#clients/client/admin/configs.ts'
import { alterListConfig } from '#clients/client/admin/list-configs.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { describeShareSource } from '#clients/client/redrive/dead-letter-topics.ts'
import { findShareOffsets } from '#clients/client/share/admin-share-offsets.ts'
import { isMissingAcl, needingAcls, QueueError, toQueueError } from './errors.ts'
import { ensureDeadLetterTopic, type QueueSetupContext } from './topic-setup.ts'

export const RESET = 'share.auto.offset.reset'
export const BACKOFF = 'chronik.share.retry.backoff.ms'
export const DEAD_LETTER_TOPIC = 'errors.deadletterqueue.topic.name'
const ISOLATION = 'share.isolation.level'
const COPY_RECORD = 'errors.deadletterqueue.copy.record.enable'
const BACKOFF_MS = 500

/** For a worker without options. The topic must exist. Throws QueueError, or an error of the client. */
export async function prepareShareGroup(context: QueueSetupContext, group: string, topic: string): Promise<void> {
  const setup = new ShareGroupSetup(context, group, topic)
  if (!(await setup.isOnQueue())) await setup.applyQueueDefaults(undefined)
}

/** The methods throw QueueError, or an error of the client. */
export class ShareGroupSetup {
  readonly #cluster: Cluster
  readonly #context: QueueSetupContext
  readonly #group: string
  readonly #topic: string
  /** The configs that the brokers know, including this worker's changes. Empty until they are loaded. */
  readonly #configs = new Map<string, Pick<ConfigEntry, 'value' | 'isDefault'>>()
  #loading: Promise<QueueError | undefined> | undefined

  constructor(context: QueueSetupContext, group: string, topic: string) {
    this.#cluster = context.cluster
    this.#context = context
    this.#group = group
    this.#topic = topic
  }

  async isOnQueue(): Promise<boolean> {
    if ((await this.#describeSource()).isQueue) return true
    // Version 0.8.0 reports it only among the topic's configs.
    const configs = await unlessDenied(describeConfig(this.#cluster, { type: 'topic', name: this.#topic }))
    return configs?.some(({ name, value }) => name === QUEUE_CONFIG && value === 'true') === true
  }

  /** Returns the error if the client may not describe them. */
  loadConfigs(): Promise<QueueError | undefined> {
    return (this.#loading ??= describeConfig(this.#cluster, { type: 'group', name: this.#group }).then(
      (entries) => void entries.forEach((entry) => this.#configs.set(entry.name, entry)),
      (error: unknown) => {
        if (!isMissingAcl(error)) throw error
        return toQueueError(error, `DescribeConfigs on group ${this.#group}, and AlterConfigs to change them`)
      },
    ))
  }

  /**
   * For a topic that is no queue. `deadLetterTopic` is undefined for the group's own or else the default, and false to
   * leave the group's dead letters alone. Returns whether the group had not read any topic, and has been configured.
   */
  async applyQueueDefaults(deadLetterTopic: string | false | undefined): Promise<boolean> {
    try {
      const denial = await this.loadConfigs()
      if (denial === undefined) return await this.#applyDefaults(deadLetterTopic)
      const hasDeadLetters = deadLetterTopic === false || (await this.effectiveDeadLetterTopic()) !== ''
      if (hasDeadLetters && (await this.hasStarted())) return false
      throw denial
    } catch (error) {
      if (!isMissingAcl(error)) throw error
      const { code, message, cause } = toQueueError(error)
      const harm = `topic ${this.#topic} is not a queue, so group ${this.#group} must be configured not to skip or drop records`
      throw new QueueError(code, `${harm}: ${message}. Or set ${QUEUE_CONFIG}=true on the topic`, { cause })
    }
  }

  async #applyDefaults(deadLetterTopic: string | false | undefined): Promise<boolean> {
    const started = await this.#startedTopics()
    const current = this.deadLetterTopic
    const name = deadLetterTopic ?? (this.discardsFailures ? false : current || defaultDeadLetterTopic(this.#topic))
    const isPossible = this.knows(DEAD_LETTER_TOPIC)
    const isRouted = name === false || name === current || !isPossible
    const lacksStart = this.isUnset(RESET) && this.configValue(RESET) !== 'earliest'
    if (lacksStart || !isRouted) {
      const defaults = {
        [RESET]: 'earliest',
        [ISOLATION]: 'read_committed',
        // It would also replace the back-off of the group's queues.
        ...([...started].every((topic) => topic === this.#topic) && { [BACKOFF]: `${BACKOFF_MS}` }),
        ...(!isRouted && { [COPY_RECORD]: 'true' }),
      }
      const altering = this.alter(Object.fromEntries(Object.entries(defaults).filter(([name]) => this.isUnset(name))))
      // Once the group has started, its reset matters only if the topic is created again.
      await (isRouted && started.has(this.#topic) ? unlessDenied(altering) : altering)
    }
    if (name !== false && !isPossible) {
      const reason = 'dead letters need Chronik, or Apache Kafka 4.4 or later'
      if (deadLetterTopic !== undefined) throw new QueueError('unsupported', reason)
      this.#context.warn(
        `group ${this.#group} has no dead-letter topic, so a job that fails for good is only archived: ${reason}`,
      )
    } else if (name === current) {
      // The broker writes the dead letters, so a worker needs no ACL for a topic that its group already has.
      await unlessDenied(ensureDeadLetterTopic(this.#context, name))
    } else if (name !== false) await this.routeDeadLetters(name)
    await this.untilLeadersAgree()
    return lacksStart && started.size === 0
  }

  /** What the group's own configs say for the topic. An empty name means none. */
  get deadLetterTopic(): string | undefined {
    const listed = this.#deadLetterEntries().at(-1)?.split(':')[1]
    return listed ?? (this.isSet(DEAD_LETTER_TOPIC) ? (this.configValue(DEAD_LETTER_TOPIC) ?? '') : undefined)
  }

  /** Whether the group lists the topic with an empty dead-letter topic. */
  get discardsFailures(): boolean {
    return this.#deadLetterEntries().at(-1) === `${this.#topic}:`
  }

  /** Includes a queue's default, and needs no DescribeConfigs. Empty if there is none. */
  async effectiveDeadLetterTopic(): Promise<string> {
    return (await this.#describeSource()).deadLetterTopic
  }

  /**
   * An empty name discards failed records, and undefined removes the choice. Only this topic's entry in the group's list
   * changes, so that the records of its other topics don't go there too. Apache Kafka has no such list.
   */
  async routeDeadLetters(name: string | undefined): Promise<void> {
    const resource = { type: 'group', name: this.#group } as const
    if (name) await ensureDeadLetterTopic(this.#context, name)
    if (!this.knows(DEAD_LETTER_TOPICS_CONFIG)) {
      if (name) return this.alter({ [DEAD_LETTER_TOPIC]: name })
      const advice = `remove the group's ${DEAD_LETTER_TOPIC} instead`
      throw new QueueError('unsupported', `this cluster can't turn off dead letters for one topic; ${advice}`)
    }
    const alter = (operation: 'append' | 'subtract', entries: readonly string[]): Promise<void> =>
      needingAcls(
        `AlterConfigs on group ${this.#group}${name ? ' and Write on the dead-letter topic' : ''}`,
        alterListConfig(this.#cluster, resource, operation, { name: DEAD_LETTER_TOPICS_CONFIG, value: entries.join() }),
      )
    const wanted = name === undefined ? [] : [`${this.#topic}:${name}`]
    const outdated = this.#deadLetterEntries().filter((entry) => !wanted.includes(entry))
    if (wanted.length > 0) await alter('append', wanted)
    if (outdated.length > 0) await alter('subtract', outdated)
    this.#configs.set(DEAD_LETTER_TOPICS_CONFIG, { value: wanted.join(), isDefault: false })
    await untilLeadersAgree(this.#cluster, this.#topic, resource, [DEAD_LETTER_TOPICS_CONFIG], (config) => {
      const entries = config.value?.split(',') ?? []
      return wanted.length > 0 ? !entries.includes(wanted[0]!) : outdated.some((entry) => entries.includes(entry))
    })
  }

  async untilLeadersAgree(): Promise<void> {
    const decisive = [RESET, DEAD_LETTER_TOPIC].filter((name) => this.isSet(name))
    if (decisive.length === 0) return
    const isStale = ({ isDefault }: ConfigEntry): boolean => isDefault
    await untilLeadersAgree(this.#cluster, this.#topic, { type: 'group', name: this.#group }, decisive, isStale)
  }

  knows(name: string): boolean {
    return this.#configs.has(name)
  }

  configValue(name: string): string | undefined {
    return this.#configs.get(name)?.value ?? undefined
  }

  isSet(name: string): boolean {
    return this.#configs.get(name)?.isDefault === false
  }

  /** False also for a config that the brokers do not know. */
  isUnset(name: string): boolean {
    return this.#configs.get(name)?.isDefault === true
  }

  async alter(changes: Readonly<Record<string, string>>): Promise<void> {
    const settings = Object.entries(changes).map(([name, value]) => `${name}=${value}`)
    if (settings.length === 0) return
    const acls = `AlterConfigs on group ${this.#group}${DEAD_LETTER_TOPIC in changes ? ' and Write on the dead-letter topic' : ''}`
    const altering = alterConfig(this.#cluster, { type: 'group', name: this.#group }, changes)
    await needingAcls(`${acls}, to set ${settings.join(', ')}`, altering)
    for (const [name, value] of Object.entries(changes)) this.#configs.set(name, { value, isDefault: false })
  }

  async hasStarted(): Promise<boolean> {
    return (await this.#startedTopics()).has(this.#topic)
  }

  /** This topic's entries in the group's list of dead-letter topics. The last one counts. */
  #deadLetterEntries(): string[] {
    const all = (this.configValue(DEAD_LETTER_TOPICS_CONFIG) ?? '').split(',')
    return all.filter((entry) => entry.startsWith(`${this.#topic}:`))
  }

  #describeSource(): ReturnType<typeof describeShareSource> {
    return needingAcls(`Read on group ${this.#group}`, describeShareSource(this.#cluster, this.#group, this.#topic))
  }

  async #startedTopics(): Promise<Set<string>> {
    try {
      const offsets = await findShareOffsets(this.#cluster, this.#group)
      return new Set(offsets.filter(({ startOffset }) => startOffset !== null).map(({ topic }) => topic))
    } catch (error) {
      if (error instanceof KafkaError && error.error === 'GROUP_ID_NOT_FOUND') return new Set()
      throw toQueueError(error, `Read on group ${this.#group}`)
    }
  }
}

function unlessDenied<T>(work: Promise<T>): Promise<T | undefined> {
  return work.catch((error: unknown) => {
    if (isMissingAcl(error)) return undefined
    throw error
  })
}
