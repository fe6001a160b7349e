// Checks the configs that name another topic, as they will be after `chronik apply`. They name dead-letter topics, and
// the targets of schedule topics. The broker creates a queue's dead-letter topic on demand.

import { deadLetterListOf, deadLetterTopicOfQueue } from '#foundation/base/config/topic/queue-configs.ts'
import {
  DEAD_LETTER_PREFIX_CONFIG,
  TAKES_DEAD_LETTERS_CONFIG as OPT_IN,
} from '#foundation/base/features/queue-terms.ts'
import { SCHEDULE_TARGET_CONFIG } from '#foundation/base/features/schedule-terms.ts'
import { brokerSetting, type PlanContext } from './plan-context.ts'

type Overrides = ReadonlyMap<string, string | null>

interface Reference {
  /** Such as "the target of topic later". */
  readonly role: string
  readonly topic: string
  /** Where a file declares the topic or group that has the config. Undefined if none does. */
  readonly at: string | undefined
  readonly isDeadLetterTopic: boolean
  readonly isCreatedOnDemand: boolean
}

const isOn = (overrides: Overrides, name: string): boolean => overrides.get(name)?.trim().toLowerCase() === 'true'

export class TopicReferences {
  readonly #context: PlanContext
  /** Every topic that will exist. Its overrides are undefined if they were not read. */
  readonly #topics = new Map<string, Overrides | undefined>()
  /** The overrides that the topics have now, if the plan changes them. */
  readonly beforeChange = new Map<string, Overrides>()
  readonly #groups = new Map<string, Overrides>()

  constructor(context: PlanContext) {
    this.#context = context
  }

  addTopic(name: string, overrides: Overrides | undefined): void {
    this.#topics.set(name, overrides)
  }

  addGroup(name: string, overrides: Overrides): void {
    this.#groups.set(name, overrides)
  }

  get topics(): ReadonlyMap<string, Overrides | undefined> {
    return this.#topics
  }

  namedTopics(): ReadonlySet<string> {
    return new Set([...this.#references()].map(({ topic }) => topic))
  }

  check(deleted: ReadonlySet<string>): void {
    const { problems, warnings } = this.#context.plan
    for (const { role, topic, at, isDeadLetterTopic, isCreatedOnDemand } of this.#references()) {
      const overrides = this.#topics.get(topic)
      if (deleted.has(topic)) {
        const or = at === undefined && !isDeadLetterTopic ? ', or prune both' : ''
        problems.push(
          `${at ?? '--prune topics'}: ${topic} would be deleted, but it is ${role}; declare it under topics${or}`,
        )
      } else if (at !== undefined && !this.#topics.has(topic) && !isCreatedOnDemand) {
        warnings.add(`${at}: ${topic} is ${role}, but it does not exist; declare it under topics`)
      } else if (at !== undefined && isDeadLetterTopic && overrides !== undefined && !isOn(overrides, OPT_IN)) {
        warnings.add(`${at}: ${topic} is ${role}, but takes no dead letters without ${OPT_IN}: true`)
      }
    }
  }

  *#references(): Generator<Reference> {
    const { topics, groups } = this.#context.spec
    const prefix = brokerSetting(this.#context, DEAD_LETTER_PREFIX_CONFIG)
    for (const [name, overrides] of this.#topics) {
      if (overrides === undefined) continue
      const at = topics.get(name)?.at
      const target = overrides.get(SCHEDULE_TARGET_CONFIG)?.trim()
      if (target)
        yield {
          role: `the target of topic ${name}`,
          topic: target,
          at,
          isDeadLetterTopic: false,
          isCreatedOnDemand: false,
        }
      const topic = deadLetterTopicOfQueue(name, Object.fromEntries(overrides), prefix)
      if (topic === undefined) continue
      yield {
        role: `the dead-letter topic of queue ${name}`,
        topic,
        at,
        isDeadLetterTopic: true,
        isCreatedOnDemand: true,
      }
    }
    for (const [name, overrides] of this.#groups) {
      const [role, at] = [`the dead-letter topic of group ${name}`, groups.get(name)?.at]
      for (const topic of [
        overrides.get('errors.deadletterqueue.topic.name')?.trim(),
        ...deadLetterListOf(overrides).values(),
      ]) {
        if (topic) yield { role, topic, at, isDeadLetterTopic: true, isCreatedOnDemand: false }
      }
    }
  }
}
