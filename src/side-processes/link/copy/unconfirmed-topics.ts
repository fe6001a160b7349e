// Warns of linked topics that the source cluster may have re-created unnoticed. Without a topic id, a cluster link
// recognizes a topic by refetching its anchor. If the source no longer has that batch, the topic is unconfirmed.
//
// The finding is stored in the link's state topic. A restarted link could not repeat it, because it would check a newer
// anchor (decision 0120).

import type { LinkProblem } from '#foundation/base/features/link-report.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { QuietLog } from '#foundation/env/quiet-log.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { isExpectedLinkError } from '../link-types.ts'
import { readLinkState } from '../metadata/state-topic.ts'
import type { TopicCopyState } from './topic-copy.ts'

const MESSAGE =
  'it may have been re-created in the source: it has no topic id there, and the copied batch that identified it was deleted or ' +
  'compacted. If it was, this copy and its group offsets mix both topics: delete it here to copy it again'

export class UnconfirmedTopics {
  readonly #destination: Cluster
  readonly #topics: ReadonlyMap<string, TopicCopyState>
  readonly #log: QuietLog
  readonly #lookedUp = new WeakSet<TopicCopyState>()

  constructor(destination: Cluster, topics: ReadonlyMap<string, TopicCopyState>, log: QuietLog) {
    this.#destination = destination
    this.#topics = topics
    this.#log = log
  }

  get problems(): LinkProblem[] {
    return [...this.#topics.values()]
      .filter((topic) => topic.isStoredAsUnconfirmed || hasLostAnchor(topic))
      .map(({ link }) => ({ kind: 'topic', severity: 'warning', name: link.name, message: MESSAGE }))
  }

  /**
   * Reads the state topic for the topics that this link process has just taken on, and adds the new findings. After a
   * failure, the next call tries again.
   */
  async sync(): Promise<void> {
    const due = [...this.#topics.values()]
      .filter(({ link, isStoredAsUnconfirmed }) => link.sourceTopicId === ZERO_UUID && !isStoredAsUnconfirmed)
      .filter((topic) => !this.#lookedUp.has(topic) || hasLostAnchor(topic))
    if (due.length === 0) return
    try {
      const { sourceClusterId } = due[0]!.link
      const recorded = await readLinkState({ destination: this.#destination, sourceClusterId }, 'unconfirmed')
      await recorded.add(due.filter(hasLostAnchor).map(({ link }) => link.topicId))
      for (const topic of due) {
        topic.isStoredAsUnconfirmed ||= recorded.has(topic.link.topicId)
        this.#lookedUp.add(topic)
      }
    } catch (error) {
      if (!isExpectedLinkError(error)) throw error
      this.#log.warn("the link can't read or store which topics may have been re-created", { reason: error.message })
    }
  }
}

const hasLostAnchor = ({ partitions }: TopicCopyState): boolean =>
  partitions.some(({ lostAnchor }) => lostAnchor !== null)
