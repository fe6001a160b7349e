// How `chronik apply` treats companion topics. The broker may create companions by itself, so files need not declare
// them. A prune therefore spares the companions of a topic that stays. A queue's new dead-letter topic gets the configs
// that the broker would give it, and so keeps its records.

import { deadLetterTopicOfQueue } from '#foundation/base/config/topic/queue-configs.ts'
import { type Companion, companionContents, CompanionTopics } from '#foundation/base/features/companion-topics.ts'
import { DEAD_LETTER_PREFIX_CONFIG, QUEUE_DEAD_LETTER_TOPIC_CONFIGS } from '#foundation/base/features/queue-terms.ts'
import type { ConfigEntry } from '#clients/client/admin/configs.ts'
import type { KafkaError } from '#clients/client/client-error.ts'
import { overridesIn } from './config-values.ts'
import { brokerSetting, type PlanContext } from './plan-context.ts'
import type { DeclaredConfigs, DeclaredTopic } from './spec.ts'

type Overrides = ReadonlyMap<string, string | null>

export function queueDeadLetterTopics(
  topics: Iterable<readonly [string, { readonly configs: Overrides | undefined }]>,
  prefix: string | undefined,
): Set<string> {
  return new Set(
    [...topics].flatMap(
      ([name, { configs }]) => deadLetterTopicOfQueue(name, Object.fromEntries(configs ?? []), prefix) ?? [],
    ),
  )
}

/** What Kafka Streams appends to an application's id and the name of a store or a join. */
const APPLICATION_TOPIC = /.-(?:changelog|repartition|subscription-(?:registration|response)-topic)$/

export class PlannedCompanions {
  readonly #context: PlanContext
  /** The existing and the declared topics, with the declared configs. */
  readonly #topics = new Map<string, { readonly configs: Overrides | undefined }>()
  readonly #companions: CompanionTopics
  readonly #present: CompanionTopics
  readonly #deadLetterTopics: ReadonlySet<string>

  /** `configs` has an entry for every existing topic that was read. */
  constructor(context: PlanContext, configs: ReadonlyMap<string, ConfigEntry[] | KafkaError>) {
    this.#context = context
    for (const [name, entries] of configs)
      this.#topics.set(name, { configs: Array.isArray(entries) ? overridesIn(entries) : undefined })
    const deadLetterPrefix = brokerSetting(context, DEAD_LETTER_PREFIX_CONFIG)
    this.#present = new CompanionTopics({ topics: new Map(this.#topics), deadLetterPrefix })
    for (const [name, { config }] of context.spec.topics) {
      const declared = Array.from(config, ([key, { value }]) => [key, value] as const)
      this.#topics.set(name, { configs: new Map([...(this.#topics.get(name)?.configs ?? []), ...declared]) })
    }
    this.#companions = new CompanionTopics({ topics: this.#topics, deadLetterPrefix })
    this.#deadLetterTopics = queueDeadLetterTopics(this.#topics, deadLetterPrefix)
  }

  /**
   * Of the undeclared topics that the `--prune` scopes select, returns those to delete. A companion stays with its
   * owner, unless a scope is its very name.
   */
  pruned(candidates: readonly string[]): Set<string> {
    const { plan, prune } = this.#context
    const going = new Set(candidates)
    const stays = ({ owner }: Companion): boolean => this.#topics.has(owner) && !going.has(owner)
    const pruned = new Set<string>()
    for (const name of candidates) {
      const owners = this.#companions.ownersOf(name)
      if (!owners.some(stays) || prune.names('topics', name)) pruned.add(name)
      else plan.warnings.add(`${name} is not pruned, because it has ${companionContents(owners[0]!)}, which stays`)
    }
    for (const companion of this.#companions.leftOutOf(pruned)) {
      // A schedule topic without its target is a problem, which `TopicReferences` reports.
      if (companion.role === 'schedule' || going.has(companion.topic)) continue
      plan.warnings.add(`${companion.topic} stays, although it has ${companionContents(companion)}, which is deleted`)
    }
    for (const { topic, role, owner } of this.#present.leftOutOf(pruned)) {
      const isRetargeted = role === 'schedule' && this.#companions.ownersOf(topic)[0]?.owner !== owner
      if (!isRetargeted || !pruned.has(owner)) continue
      plan.problems.push(
        `--prune topics: deleting ${owner} would empty ${topic} before that has its new target; first apply without --prune`,
      )
    }
    for (const name of [...pruned].filter((topic) => APPLICATION_TOPIC.test(topic))) {
      plan.warnings.add(
        `${name} looks like an internal topic of a Kafka Streams application, which loses state without it; ` +
          'declare it, or narrow the scope',
      )
    }
    return pruned
  }

  /** Why the cluster will refuse to delete the topic, if it will. Topics are deleted before any config changes. */
  protectionOf(name: string): string | undefined {
    return this.#present.protectionOf(name)
  }

  /** Undefined unless the topic is protected after the plan, by its own config or by an owner's. */
  protectionChangeOf(name: string): 'gains' | 'keeps' | undefined {
    if (this.#companions.protectionOf(name) === undefined) return undefined
    return this.protectionOf(name) === undefined ? 'gains' : 'keeps'
  }

  /** What the deletion of the topic takes, as in "is deleted with …". */
  contentsOf(name: string): string {
    const [first] = this.#companions.ownersOf(name)
    return first === undefined ? 'all its records' : `all its records, which are ${companionContents(first)}`
  }

  /** A queue's dead-letter topic is created as the broker would create it, except for what the files say. */
  configsOfNew(name: string, { at, config }: DeclaredTopic): DeclaredConfigs {
    const implied = this.#deadLetterTopics.has(name) ? Object.entries(QUEUE_DEAD_LETTER_TOPIC_CONFIGS) : []
    return new Map([...implied.map(([key, value]) => [key, { at, value }] as const), ...config])
  }

  /** Whether a prune must leave the override, because a new topic would get it too. */
  isImplied(name: string, key: string, value: string | undefined): boolean {
    return this.#deadLetterTopics.has(name) && QUEUE_DEAD_LETTER_TOPIC_CONFIGS[key] === value
  }
}
