// Stores a cluster link's progress, and the partition counts and configs of its topics, in the destination's metadata,
// one request at a time. Each progress report renews the lease of the topic's claim.

import type { KafkaError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { QuietLog } from '#foundation/env/quiet-log.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { LinkAction } from '#foundation/protocol/messages/link.ts'
import { alterLinks, type LinkChangeRequest } from '../link-state.ts'
import type { PartitionCopyState } from './partition-copy.ts'
import type { RecordCopier } from './record-copier.ts'
import type { TopicCopyState } from './topic-copy.ts'

const INTERVAL_MS_MIN = 1_000
/** Keeps the reports below about 50 KB/s of the metadata log. */
const INTERVAL_MS_PER_PARTITION = 3
const LEASE_GRACE_MS = 10_000

export class LinkStateWriter {
  /** When the destination last stored a report, on the monotonic clock. */
  reportedMs = -Infinity
  readonly #destination: Cluster
  readonly #copier: RecordCopier
  readonly #quietLog: QuietLog
  /** Each partition's state as the destination is known to hold it, in JSON. */
  readonly #stored = new WeakMap<PartitionCopyState, string>()
  #last: Promise<unknown> = Promise.resolve()

  constructor(destination: Cluster, copier: RecordCopier, quietLog: QuietLog) {
    this.#quietLog = quietLog
    this.#destination = destination
    this.#copier = copier
  }

  get intervalMs(): number {
    return Math.max(INTERVAL_MS_MIN, INTERVAL_MS_PER_PARTITION * this.#copier.partitions.length)
  }

  get leaseMs(): number {
    return 2 * this.intervalMs + LEASE_GRACE_MS
  }

  /** Stores the progress of all claimed topics and renews their lease. A lease of 0 releases them. */
  report(leaseMs = this.leaseMs): Promise<void> {
    return this.#serialized(async () => {
      const topics = [...this.#copier.topics.values()]
      const reports = topics.map(({ partitions }) =>
        partitions.map((partition) => {
          const { state } = partition
          const text = JSON.stringify(state)
          const isChanged = this.#stored.get(partition) !== text
          // Forget the stored state before sending, because a failed request may still have been applied.
          if (isChanged) this.#stored.delete(partition)
          return { partition, state, text, isChanged, queue: partition.queue }
        }),
      )
      const refusals = await this.#send(topics, (topic, i) => ({
        ...topic.nextChange(LinkAction.report),
        leaseMs,
        lagMs: topic.lagMs,
        partitions: reports[i]!.filter(({ isChanged }) => isChanged).map(({ state }) => state),
      }))
      this.reportedMs = this.#destination.env.clock.monotonicMs()
      for (const topic of topics) {
        const refusal = refusals.get(topic.link.name)
        if (refusal === undefined) continue
        // Stop copying the topic. Discovery then tries to take it over again, and reports the reason if that fails.
        this.#copier.drop(topic)
        this.#quietLog.warn("the link could not store a topic's progress", { reason: refusal.message })
      }
      for (const { partition, state, text, queue } of reports.flat()) {
        if (partition.owner.isDropped) continue
        this.#stored.set(partition, text)
        // A batch may be written only once its source leader epoch is stored, so this may unblock the partition.
        queue.markStored(state.epochs)
        this.#copier.wake(partition)
      }
    })
  }

  /** Updates partition counts and configs. Returns the errors by topic name. */
  update(
    updates: ReadonlyMap<TopicCopyState, Pick<LinkChangeRequest, 'partitionCount' | 'configs'>>,
  ): Promise<Map<string, KafkaError>> {
    return this.#serialized(() =>
      this.#send([...updates.keys()], (topic) => ({ ...topic.nextChange(LinkAction.update), ...updates.get(topic) })),
    )
  }

  /** Drops the topics that are fenced, and returns the other refusals. */
  async #send(
    topics: readonly TopicCopyState[],
    changeOf: (topic: TopicCopyState, index: number) => LinkChangeRequest,
  ): Promise<Map<string, KafkaError>> {
    const refusals = await alterLinks(this.#destination, topics.map(changeOf))
    for (const topic of topics) {
      if (refusals.get(topic.link.name)?.code !== ErrorCode.FENCED_STATE_EPOCH) continue
      refusals.delete(topic.link.name)
      this.#copier.drop(topic)
    }
    return refusals
  }

  /** Serializes requests, because the controller rejects a change that a later one has overtaken. */
  #serialized<T>(action: () => Promise<T>): Promise<T> {
    const result = this.#last.then(action, action)
    this.#last = result
    return result
  }
}
