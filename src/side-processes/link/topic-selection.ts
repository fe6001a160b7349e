// The topics of a cluster link: those that match `--topic`, and their companions, which hold their delayed jobs, failed
// jobs, redrive progress and results. `--exclude` overrides both.

import { formerSourcesIn } from '#foundation/base/config/topic/former-sources.ts'
import { CompanionTopics, conventionalCompanionName } from '#foundation/base/features/companion-topics.ts'
import { FORMER_SOURCES_CONFIG } from '#foundation/base/features/queue-terms.ts'
import { readCompanionTopics } from '#clients/client/admin/companions.ts'
import { listTopics } from '#clients/client/admin/topics.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { retryKafkaRequest } from '#clients/client/retrying.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'

/** Reading the companions takes several requests, so they are reused this long unless the list of topics changes. */
const REUSE_MS = 60_000

export interface TopicPatterns {
  readonly isMatched: (name: string) => boolean
  readonly isExcluded: (name: string) => boolean
}

export interface SelectionProblem {
  readonly topic: string
  readonly message: string
}

export class LinkTopicSelection {
  readonly #cluster: Cluster
  readonly #patterns: TopicPatterns
  /** A companion stays selected when its tie ends, because it still has its owner's records. */
  readonly #added = new Set<string>()
  #companions = new CompanionTopics({ topics: new Map() })
  #inheritedFrom: ReadonlySet<string> = new Set()
  #hidden: readonly SelectionProblem[] = []
  #read: { readonly names: string; readonly untilMs: number } | undefined

  /** `cluster` is the link's source, or its destination in a failover. */
  constructor(cluster: Cluster, patterns: TopicPatterns) {
    this.#cluster = cluster
    this.#patterns = patterns
  }

  readonly includes = (name: string): boolean =>
    (this.#patterns.isMatched(name) || this.#added.has(name)) && !this.isExcluded(name)

  isExcluded(name: string): boolean {
    return this.#patterns.isExcluded(name)
  }

  /** The queues that may have a companion which the link's user can't see. */
  get hidden(): readonly SelectionProblem[] {
    return this.#hidden
  }

  /** Whether a selected topic, such as a dead-letter topic, inherits the denials of this one. */
  isInheritedFrom(name: string): boolean {
    return this.#inheritedFrom.has(name)
  }

  /** The owners of a topic that is selected only as a companion, and so may also serve unselected topics. */
  ownersOfAdded(name: string): string[] {
    return this.#patterns.isMatched(name) ? [] : this.#companions.ownersOf(name).map(({ owner }) => owner)
  }

  /**
   * Adds to a topic's configs the topics whose denials its copy must inherit. In the source, a config of a queue or a
   * group may tie it to them, and the destination may lack that queue or group.
   */
  withFormerSources(name: string, configs: Readonly<Record<string, string>>): Readonly<Record<string, string>> {
    const [tie] = this.#companions.ownersOf(name)
    // A redrive topic holds only offsets, so it needs no cover.
    if (tie === undefined || tie.role === 'redrive') return configs
    // A schedule topic names its target itself, and so does the name of a default dead-letter topic.
    const isNamed = (source: string): boolean =>
      tie.role === 'schedule' ? source === tie.owner : conventionalCompanionName(tie.role, source) === name
    const untied = this.#companions.sourcesOf(name).filter((source) => !isNamed(source))
    if (untied.length === 0) return configs
    const sources = new Set([...formerSourcesIn(new Map(Object.entries(configs))), ...untied])
    return { ...configs, [FORMER_SOURCES_CONFIG]: [...sources].join() }
  }

  /** Finds new companions. Throws KafkaError, RequestError. */
  async refresh(): Promise<void> {
    const cluster = this.#cluster
    const all = (await listTopics(cluster)).filter(({ internal }) => !internal).map(({ name }) => name)
    const [names, nowMs] = [all.toSorted().join(), cluster.env.clock.monotonicMs()]
    if (this.#read?.names === names && nowMs < this.#read.untilMs) return
    const matched = all.filter(this.includes)
    const companions = await readCompanionTopics(cluster, matched)
    const left = companions.leftOutOf(matched).map(({ topic }) => topic)
    // The other owners of a shared companion are known only once that companion is asked for.
    this.#companions = left.length === 0 ? companions : await readCompanionTopics(cluster, [...matched, ...left])
    for (const name of left) this.#added.add(name)
    const selected = all.filter(this.includes)
    this.#inheritedFrom = new Set(selected.flatMap((name) => this.#companions.sourcesOf(name)))
    this.#hidden = await this.#findHidden(selected.filter((name) => this.#companions.isQueue(name)))
    this.#read = { names, untilMs: nowMs + REUSE_MS }
  }

  async #findHidden(queues: readonly string[]): Promise<SelectionProblem[]> {
    const cluster = this.#cluster
    const unseen = new Map(
      queues
        .flatMap((queue) =>
          (['schedule', 'dead-letter', 'events'] as const)
            .filter((role) => role !== 'events' || this.#companions.hasResults(queue))
            .map((role) => [conventionalCompanionName(role, queue), queue] as const),
        )
        .filter(([name]) => !this.#companions.has(name) && !this.isExcluded(name)),
    )
    if (unseen.size === 0) return []
    const limits = { timeoutMs: cluster.requestTimeoutMs }
    const { topics } = await retryKafkaRequest(cluster, limits, () => cluster.refresh([...unseen.keys()]))
    return topics
      .filter(({ name, errorCode }) => unseen.has(name) && errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED)
      .map(({ name }) => ({
        topic: unseen.get(name)!,
        message: `the link's user may not describe ${name}, which may have its jobs; allow that, or give --exclude ${name}`,
      }))
  }
}
