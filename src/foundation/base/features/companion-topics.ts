// Works out which topics belong together. A companion's *owner* is the topic whose data it holds, often a queue. A
// schedule topic holds the records that are to be delivered to its owner later. A dead-letter topic holds the failed
// records of its *sources*. A redrive topic records which dead letters of its owner were sent back. An events topic
// holds the outcomes and the progress of its owner's jobs.
//
// All code that selects, protects or deletes topics uses this file (decision 0157).

import { takesDeadLetters } from '../config/topic/dead-letter-retention.ts'
import { isProtected, protectedTopicMessage } from '../config/topic/deletion-protection.ts'
import { formerSourcesIn } from '../config/topic/former-sources.ts'
import { deadLetterListOf, deadLetterTopicOfQueue } from '../config/topic/queue-configs.ts'
import { scheduleTargetOf } from '../config/topic/schedule-configs.ts'
import { JOB_EVENTS_SUFFIX, jobEventsTopicOf, QUEUE_RESULTS_CONFIG, takesJobEvents } from './job-events.ts'
import {
  DEAD_LETTER_PREFIX_DEFAULT,
  defaultDeadLetterTopic,
  QUEUE_CONFIG,
  REDRIVE_TOPIC_SUFFIX,
  redriveTopicOf,
  TAKES_DEAD_LETTERS_CONFIG,
} from './queue-terms.ts'
import { SCHEDULE_TOPIC_SUFFIX, scheduleTopicOf } from './schedule-terms.ts'

export type CompanionRole = 'schedule' | 'dead-letter' | 'redrive' | 'events'

export interface Companion {
  readonly topic: string
  readonly role: CompanionRole
  /** The owner may no longer exist. A redrive topic's owner is a dead-letter topic. */
  readonly owner: string
}

type Overrides = ReadonlyMap<string, string | null>

export interface CompanionFacts {
  /** A topic whose config overrides are unknown is judged by its name. */
  readonly topics: ReadonlyMap<string, { readonly configs: Overrides | undefined }>
  /** The overrides of each group. */
  readonly groupConfigs?: ReadonlyMap<string, Overrides> | undefined
  /** The brokers' `errors.deadletterqueue.topic.name.prefix`. */
  readonly deadLetterPrefix?: string | undefined
}

const NONE: readonly Companion[] = []
const NO_OVERRIDES: ReadonlyMap<string, string> = new Map()

/**
 * It builds its maps lazily, so an instance is cheap, as is asking about an ordinary topic. The facts must not change.
 */
export class CompanionTopics {
  readonly #facts: CompanionFacts
  readonly #prefixes: readonly string[]
  /** By dead-letter topic: the topics for which a queue's or a group's configs name it. */
  #sources: Map<string, string[]> | undefined
  #byOwner: Map<string, Companion[]> | undefined

  constructor(facts: CompanionFacts) {
    this.#facts = facts
    // Dead letters stay where they are when the prefix changes.
    this.#prefixes = [...new Set([facts.deadLetterPrefix || DEAD_LETTER_PREFIX_DEFAULT, DEAD_LETTER_PREFIX_DEFAULT])]
  }

  has(topic: string): boolean {
    return this.#facts.topics.has(topic)
  }

  isQueue(topic: string): boolean {
    return this.#facts.topics.get(topic)?.configs?.get(QUEUE_CONFIG)?.trim().toLowerCase() === 'true'
  }

  hasResults(topic: string): boolean {
    return this.#facts.topics.get(topic)?.configs?.get(QUEUE_RESULTS_CONFIG)?.trim().toLowerCase() === 'true'
  }

  /**
   * The topic's relations to its owners, followed by those of the owners to theirs. Empty if the topic does not exist.
   */
  ownersOf(topic: string): readonly Companion[] {
    const direct = this.#directOwnersOf(topic)
    return direct.length === 0 ? direct : reachable(topic, 'owner', (name) => this.#directOwnersOf(name))
  }

  /**
   * The topics whose Deny ACLs cover this one: its owners and its former sources, followed by theirs. A former source
   * is a topic whose dead letters this one used to get, and may still hold.
   */
  sourcesOf(topic: string): readonly string[] {
    const directOf = (name: string): readonly string[] => [
      ...this.#directOwnersOf(name).map(({ owner }) => owner),
      ...formerSourcesIn(this.#facts.topics.get(name)?.configs),
    ]
    const direct = directOf(topic)
    if (direct.length === 0) return direct
    const names = new Set([topic])
    for (const name of names) for (const source of directOf(name)) names.add(source)
    return [...names].slice(1)
  }

  /** The existing companions of the topic, followed by theirs. */
  companionsOf(topic: string): readonly Companion[] {
    const byOwner = (this.#byOwner ??= Map.groupBy(
      [...this.#facts.topics.keys()].toSorted().flatMap((name) => this.#directOwnersOf(name)),
      ({ owner }) => owner,
    ))
    return reachable(topic, 'topic', (name) => byOwner.get(name) ?? NONE)
  }

  /** Those companions that belong to no other existing topic, and so may be deleted with this one. */
  exclusiveCompanionsOf(topic: string): Companion[] {
    const companions = this.companionsOf(topic)
    const own = new Set([topic, ...companions.map((companion) => companion.topic)])
    const isOwn = ({ owner }: Companion): boolean => own.has(owner) || !this.has(owner)
    // The topic's own owners reach its companions only through it, so they share none.
    const otherOwnersOf = (name: string) => (name === topic ? NONE : this.#directOwnersOf(name))
    return companions.filter((companion) => reachable(companion.topic, 'owner', otherOwnersOf).every(isOwn))
  }

  /**
   * Says why the topic is under deletion protection: its own, or that of an owner. Undefined if it is not. The cluster
   * refuses requests to delete a protected topic or its records.
   */
  protectionOf(topic: string): string | undefined {
    const hasOwn = (name: string): boolean => isProtected(this.#facts.topics.get(name)?.configs ?? NO_OVERRIDES)
    if (hasOwn(topic)) return protectedTopicMessage(topic)
    const owners = this.ownersOf(topic)
    const owner = owners.find((owner) => hasOwn(owner.owner))
    // A restore trims the topic, and may have to start it again.
    if (owner === undefined || this.#facts.topics.get(topic)?.configs?.get('chronik.restoring') === 'true')
      return undefined
    return `${topic} has ${companionContents(owner.topic === topic ? owner : owners[0]!)}, and ${protectedTopicMessage(owner.owner)}`
  }

  /**
   * The companions of `selected` that are not among them, each once, with the first selected topic that it belongs to.
   */
  leftOutOf(selected: Iterable<string>): (Companion & { readonly selected: string })[] {
    const names = new Set(selected)
    const seen = new Set(names)
    return [...names].flatMap((name) =>
      this.companionsOf(name)
        .filter(({ topic }) => !seen.has(topic) && seen.add(topic))
        .map((companion) => ({ ...companion, selected: name })),
    )
  }

  #directOwnersOf(topic: string): readonly Companion[] {
    const found = this.#facts.topics.get(topic)
    if (found === undefined) return NONE
    const { configs } = found
    const target = configs === undefined ? this.#ownerByName(topic, 'schedule') : scheduleTargetOf(configs)
    if (target) return [{ topic, role: 'schedule', owner: target }]
    const letters = this.#ownerByName(topic, 'redrive')
    if (letters !== undefined && this.#hasDeadLetters(letters)) return [{ topic, role: 'redrive', owner: letters }]
    const ties = this.#deadLetterSourcesOf(topic).map((owner): Companion => ({ topic, role: 'dead-letter', owner }))
    const queue = this.#queueOfEvents(topic, configs)
    if (queue) return [{ topic, role: 'events', owner: queue }, ...ties]
    return ties.length === 0 ? NONE : ties
  }

  /** By its name, an events topic keeps its owner when the queue is deleted, or stores no more results. */
  #queueOfEvents(topic: string, configs: Overrides | undefined): string | undefined {
    if (configs === undefined) return this.#ownerByName(topic, 'events')
    if (!topic.endsWith(JOB_EVENTS_SUFFIX) || !takesJobEvents(configs)) return undefined
    return this.#ownerByName(topic, 'events') ?? topic.slice(0, -JOB_EVENTS_SUFFIX.length)
  }

  #ownerByName(topic: string, role: keyof typeof DERIVED_NAMES): string | undefined {
    const { suffix, of } = DERIVED_NAMES[role]
    if (!topic.endsWith(suffix)) return undefined
    const { topics } = this.#facts
    const stem = topic.slice(0, -suffix.length)
    if (topics.has(stem)) return stem
    // A name that would be too long has been cut, and ends in a hash.
    return /-[\da-f]{8}$/.test(stem) && stem.length > 200
      ? [...topics.keys()].find((name) => of(name) === topic)
      : undefined
  }

  #hasDeadLetters(topic: string): boolean {
    return (
      this.#takesDeadLetters(topic) ||
      this.#deadLetterSourcesOf(topic).length > 0 ||
      formerSourcesIn(this.#facts.topics.get(topic)?.configs).length > 0
    )
  }

  #takesDeadLetters(topic: string): boolean {
    return takesDeadLetters(this.#facts.topics.get(topic)?.configs)
  }

  /** The topics whose dead letters this existing topic has, or gets. */
  #deadLetterSourcesOf(topic: string): readonly string[] {
    const { configs } = this.#facts.topics.get(topic)!
    const prefix = this.#prefixes.find((prefix) => topic.startsWith(prefix))
    const mayTakeDeadLetters = configs === undefined || configs.has(TAKES_DEAD_LETTERS_CONFIG)
    if (prefix === undefined && !mayTakeDeadLetters) return []
    const configured = (this.#sources ??= this.#configuredSources()).get(topic) ?? []
    // By its name, it keeps its owner when the queue is turned off, deleted, or given another dead-letter topic.
    const isByName = prefix !== undefined && (configs === undefined || this.#takesDeadLetters(topic))
    const named = isByName ? [topic.slice(prefix.length)] : []
    return [...new Set([...configured, ...named])].filter((source) => source !== topic && source !== '')
  }

  #configuredSources(): Map<string, string[]> {
    const { topics, groupConfigs, deadLetterPrefix } = this.#facts
    const sources = new Map<string, string[]>()
    for (const [name, { configs }] of topics) {
      if (configs?.has(QUEUE_CONFIG) !== true) continue
      const letters = deadLetterTopicOfQueue(name, Object.fromEntries(configs), deadLetterPrefix)
      if (letters !== undefined) sources.getOrInsertComputed(letters, () => []).push(name)
    }
    for (const overrides of groupConfigs?.values() ?? []) {
      for (const [source, letters] of deadLetterListOf(overrides))
        sources.getOrInsertComputed(letters, () => []).push(source)
    }
    return sources
  }
}

const DERIVED_NAMES = {
  schedule: { suffix: SCHEDULE_TOPIC_SUFFIX, of: scheduleTopicOf },
  redrive: { suffix: REDRIVE_TOPIC_SUFFIX, of: redriveTopicOf },
  events: { suffix: JOB_EVENTS_SUFFIX, of: jobEventsTopicOf },
} as const

/**
 * Follows relations towards one of their ends, and reaches each topic once. Two groups may feed each other's topics.
 */
function reachable(
  start: string,
  end: 'owner' | 'topic',
  relationsOf: (name: string) => readonly Companion[],
): Companion[] {
  const found: Companion[] = []
  const names = new Set([start])
  for (const name of names) {
    for (const relation of relationsOf(name)) {
      if (names.has(relation[end])) continue
      names.add(relation[end])
      found.push(relation)
    }
  }
  return found
}

/** The name that Chronik's clients and brokers give a companion of `owner`. */
export function conventionalCompanionName(role: CompanionRole, owner: string, deadLetterPrefix?: string): string {
  return role === 'dead-letter' ? defaultDeadLetterTopic(owner, deadLetterPrefix) : DERIVED_NAMES[role].of(owner)
}

const CONTENTS: Readonly<Record<CompanionRole, string>> = {
  schedule: 'the delayed and repeating jobs',
  'dead-letter': 'the failed jobs',
  redrive: 'the redrive progress',
  events: 'the job results',
}

/** Such as "the failed jobs of emails". */
export const companionContents = ({ role, owner }: Companion): string => `${CONTENTS[role]} of ${owner}`
