// Decides which Iceberg tables a writer process claims and releases, so that the live writers hold about as many each.
// Nothing here affects safety: the controller grants a table to one writer at a time, and fences the writer before.

import type { IcebergDescription, IcebergTopic } from '#clients/client/admin/iceberg.ts'

export interface SharingPlan {
  readonly claims: readonly IcebergTopic[]
  /** The ids of held topics to give up. */
  readonly releases: readonly string[]
}

/** Sets of topic ids. */
export interface OwnTopics {
  readonly held: ReadonlySet<string>
  /** Still claimed, but about to be released. */
  readonly retiring: ReadonlySet<string>
  /** Topics for which the controller has recently refused this writer's claim. */
  readonly refused: ReadonlySet<string>
}

export class TableSharing {
  readonly #writerId: string
  readonly #patienceMs: number
  /** Since when each topic has been without a writer, on the monotonic clock. */
  #freeSinceMs = new Map<string, number>()
  /** Topics that no other writer took, perhaps for lack of an ACL. They stay here until the set of writers changes. */
  readonly #unwanted = new Set<string>()
  #writers = ''

  /** A writer that has its share still claims a table that has been free for `patienceMs`. */
  constructor(writerId: string, patienceMs: number) {
    this.#writerId = writerId
    this.#patienceMs = patienceMs
  }

  plan(
    { topics, tables, writers }: Pick<IcebergDescription, 'topics' | 'tables' | 'writers'>,
    { held, retiring, refused }: OwnTopics,
    nowMs: number,
  ): SharingPlan {
    const others = new Set(writers.filter((id) => id !== this.#writerId))
    const names = [...others].toSorted().join()
    if (names !== this.#writers) this.#unwanted.clear()
    this.#writers = names
    const taken = new Set(tables.filter(({ writerId }) => others.has(writerId ?? '')).map(({ topicId }) => topicId))
    const free = topics.filter(({ topicId }) => !held.has(topicId) && !retiring.has(topicId) && !taken.has(topicId))
    this.#freeSinceMs = new Map(free.map(({ topicId }) => [topicId, this.#freeSinceMs.get(topicId) ?? nowMs]))
    for (const topicId of this.#unwanted) if (!held.has(topicId)) this.#unwanted.delete(topicId)

    const room = Math.ceil(topics.length / (others.size + 1)) - held.size
    const claims: IcebergTopic[] = []
    for (const topic of free) {
      if (refused.has(topic.topicId)) continue
      const isUnwanted = nowMs - this.#freeSinceMs.get(topic.topicId)! >= this.#patienceMs
      if (claims.length >= room && !isUnwanted) continue
      if (claims.length >= room) this.#unwanted.add(topic.topicId)
      claims.push(topic)
    }
    // Tables that no other writer took don't count towards the share. Otherwise each would make this writer release
    // another.
    const wanted = [...held].filter((topicId) => !this.#unwanted.has(topicId))
    return { claims, releases: wanted.slice(room + held.size) }
  }
}
