// Extends deletion protection from a topic to its companions (decision 0157). Configs tie a companion to its owner, so
// a config change that would end the protection is refused too.

import { isProtected } from '#foundation/base/config/topic/deletion-protection.ts'
import type { RawConfigValues } from '#foundation/base/config/resolve.ts'
import type { CompanionTopics } from '#foundation/base/features/companion-topics.ts'
import { TAKES_JOB_EVENTS_CONFIG } from '#foundation/base/features/job-events.ts'
import {
  DEAD_LETTER_PREFIX_CONFIG,
  DEAD_LETTER_TOPICS_CONFIG,
  QUEUE_DEAD_LETTER_TOPIC_CONFIG,
  TAKES_DEAD_LETTERS_CONFIG,
} from '#foundation/base/features/queue-terms.ts'
import { SCHEDULE_TARGET_CONFIG } from '#foundation/base/features/schedule-terms.ts'
import { type CommandResult, commandError } from '../commands.ts'
import { companionTopicsIn } from '../metadata/companions-of-image.ts'
import type { MetadataImage } from '../metadata/metadata-image.ts'

/** The configs of topics, groups and brokers that can take a companion from its owner. */
export const TYING_CONFIGS: readonly string[] = [
  SCHEDULE_TARGET_CONFIG,
  QUEUE_DEAD_LETTER_TOPIC_CONFIG,
  TAKES_DEAD_LETTERS_CONFIG,
  TAKES_JOB_EVENTS_CONFIG,
  DEAD_LETTER_TOPICS_CONFIG,
  DEAD_LETTER_PREFIX_CONFIG,
]

/** The topics that are protected through an owner when a request begins. */
export class ProtectedCompanions {
  readonly #image: MetadataImage
  readonly #staticPrefix: string | undefined
  readonly #companions: CompanionTopics
  #all: readonly string[] | undefined

  constructor(image: MetadataImage, staticBroker: RawConfigValues) {
    this.#image = image
    this.#staticPrefix = staticBroker.get(DEAD_LETTER_PREFIX_CONFIG)?.trim()
    this.#companions = companionTopicsIn(image, this.#staticPrefix)
  }

  /** Why the topic is protected through an owner. Undefined if it is not, or if it has its own protection. */
  reasonOf(topic: string): string | undefined {
    const configs = this.#image.topics.get(topic)?.configs
    return configs === undefined || isProtected(configs) ? undefined : this.#companions.protectionOf(topic)
  }

  /** Refuses a change of the configs `changed` after which one of these topics would belong to no protected topic. */
  checkTies(changed: Iterable<string>, after: MetadataImage): CommandResult | undefined {
    const tie = [...changed].find((name) => TYING_CONFIGS.includes(name))
    if (tie === undefined) return undefined
    this.#all ??= [...this.#image.topics.keys()].filter((topic) => this.reasonOf(topic) !== undefined)
    const companions = companionTopicsIn(after, this.#staticPrefix)
    const released = this.#all.find((topic) => companions.protectionOf(topic) === undefined)
    if (released === undefined) return undefined
    return commandError(
      'POLICY_VIOLATION',
      `This change of ${tie} would end the protection of ${released}, but ${this.reasonOf(released)}.`,
    )
  }
}
