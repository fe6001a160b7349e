// Creates the events topics of queues, and appends outcomes to them. The broker writes with its own authority, so no ACL
// applies. Instead, the topic must be named after its queue, and opt in with `chronik.job.events.enable`.

import { jobEventsTopicOf, TAKES_JOB_EVENTS_CONFIG } from '#foundation/base/features/job-events.ts'
import type { Env } from '#foundation/env/env.ts'
import { Limiter } from '#foundation/env/limiter.ts'
import { QuietLog } from '#foundation/env/quiet-log.ts'
import { poll, type RetryEnv } from '#foundation/env/retry.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { formatShareOutcome } from '../dead-letters/dead-letter-topics.ts'
import { type DeliveryRange, SET_ASIDE } from '../delivery/delivery-ranges.ts'
import type { ShareLeaderRpc } from '../leader-rpc.ts'
import type { ShareCluster, SharePartitionId, ShareSourceReplica, ShareTopic } from '../ports.ts'
import { buildOutcomes } from './outcome-batch.ts'

/** Limits the memory used by batches of outcomes, and the number of RPCs that carry them. */
const CONCURRENT_WRITES_MAX = 16
const BATCH_BYTES_TARGET = 256 * 1024
const REMOVAL_RETRIES = { delay: { firstMs: 20, maxMs: 500 }, timeoutMs: 2000 }
const LOG_INTERVAL_MS = 60_000

export class JobEventTopics {
  readonly #env: RetryEnv & Pick<Env, 'clock'>
  readonly #writes = new Limiter(CONCURRENT_WRITES_MAX)
  readonly #cluster: ShareCluster
  readonly #leaders: Pick<ShareLeaderRpc, 'append'>
  readonly #log: QuietLog

  constructor(
    env: RetryEnv & Pick<Env, 'clock' | 'log'>,
    cluster: ShareCluster,
    leaders: Pick<ShareLeaderRpc, 'append'>,
  ) {
    this.#env = env
    this.#cluster = cluster
    this.#leaders = leaders
    this.#log = new QuietLog({ ...env, intervalMs: LOG_INTERVAL_MS })
  }

  /** Creates the topic before the first job has finished, because workers write progress to it. */
  async prepare(id: SharePartitionId): Promise<void> {
    const topic = await this.#resolve(id)
    if (typeof topic === 'string') this.#warn("a queue's events topic is not ready", id, topic)
  }

  /** True only on proof, because the metadata of a new leader may be older than the outcomes that it has loaded. */
  async hasStoppedResults({ topicId }: SharePartitionId): Promise<boolean> {
    const isOff = (): boolean => this.#cluster.topicById(topicId)?.queue?.hasResults !== true
    return isOff() && (await this.#cluster.catchUp()) && isOff()
  }

  /** Commits the outcomes of the first jobs in `ranges`. Resolves with the last one's offset, or with an error message. */
  async publish(
    id: SharePartitionId,
    source: ShareSourceReplica,
    ranges: readonly DeliveryRange[],
  ): Promise<number | string> {
    const topic = await this.#resolve(id)
    if (typeof topic === 'string') return topic
    return this.#writes.within(async () => {
      const bytesTarget = Math.min(BATCH_BYTES_TARGET, topic.batchBytesMax / 2)
      const built = await buildOutcomes({ id, source, ranges, bytesTarget, nowMs: this.#env.clock.nowMs() })
      if (typeof built === 'string') return built
      const to = { topicId: topic.topicId, partition: id.partition % topic.partitionCount }
      const status = await this.#leaders.append(to, built.batch)
      if (status.errorCode === ErrorCode.NONE) return built.lastOffset
      return `Topic ${topic.name} did not take the outcomes: ${formatShareOutcome(status)}`
    })
  }

  /** Gives up after a short while, because the share state is the record of a cancellation. That must be durable. */
  async announceRemoval(id: SharePartitionId, offset: number): Promise<void> {
    const source = this.#cluster.source(id)
    if (source === undefined || this.#cluster.topicById(id.topicId)?.queue?.hasResults !== true) return
    const ranges = [{ firstOffset: offset, lastOffset: offset, delivery: SET_ASIDE }]
    const policy = { ...REMOVAL_RETRIES, until: (result: number | string) => typeof result === 'number' }
    const published = await poll(this.#env, policy, () => this.publish(id, source, ranges))
    if (typeof published === 'string') this.#warn('a cancelled job gets no event', id, published)
  }

  warn(id: SharePartitionId, reason: string): void {
    this.#warn('the outcomes of jobs could not be published; they are kept, and the write is retried', id, reason)
  }

  #warn(message: string, { groupId, topicId, partition }: SharePartitionId, reason: string): void {
    this.#log.warn(message, {
      group: groupId,
      topic: this.#cluster.topicById(topicId)?.name ?? topicId,
      partition,
      reason,
    })
  }

  /** Returns the events topic, or an error message if it can't be used. */
  async #resolve({ topicId }: SharePartitionId): Promise<ShareTopic | string> {
    const queue = this.#cluster.topicById(topicId)
    if (queue === undefined) return 'The queue was deleted.'
    const name = jobEventsTopicOf(queue.name)
    if (this.#cluster.topicByName(name) === undefined) {
      const created = await this.#cluster.createJobEventsTopic(name, queue)
      if (created.errorCode !== ErrorCode.NONE)
        return `Topic ${name} could not be created: ${formatShareOutcome(created)}`
    }
    const topic = this.#cluster.topicByName(name)
    if (topic === undefined) return `Topic ${name} does not exist yet.`
    if (topic.acceptsJobEvents) return topic
    return `Topic ${name} takes no outcomes. Set ${TAKES_JOB_EVENTS_CONFIG}=true and chronik.key.index=true on it, or delete it.`
  }
}
