// Which topics may take dead letters (KIP-1191), and how they are appended. The broker writes with its own authority,
// so no ACL applies. Instead, a topic must opt in with `errors.deadletterqueue.group.enable`, and have the name prefix
// that the operator has set. A queue's own dead-letter topic is created on demand.

import type { DeadLetterTopicIds } from '#foundation/base/features/dead-letter-topic-ids.ts'
import type { Env } from '#foundation/env/env.ts'
import { Limiter } from '#foundation/env/limiter.ts'
import { QuietLog } from '#foundation/env/quiet-log.ts'
import { ErrorCode, errorMessage } from '#foundation/protocol/error-codes.ts'
import type { ShareLeaderRpc } from '../leader-rpc.ts'
import type { ShareCluster, ShareErrorStatus, SharePartitionId, ShareTopic } from '../ports.ts'
import type { ShareStateAdmin } from '../state/state-admin.ts'

/** Limits the memory used by dead-letter batches, and the number of RPCs that carry them. */
const CONCURRENT_WRITES_MAX = 8
const LOG_INTERVAL_MS = 60_000
const LOOP_TOPICS_MAX = 32
const LOOP_WARNING =
  'dead letters form a loop, so a record circulates until a group accepts it; to end that, give one of the groups a ' +
  'dead-letter topic that none of them reads'

export class DeadLetterTopics {
  readonly #writes = new Limiter(CONCURRENT_WRITES_MAX)
  readonly #cluster: ShareCluster
  readonly #leaders: Pick<ShareLeaderRpc, 'append'>
  readonly #log: QuietLog
  readonly #state: Pick<ShareStateAdmin, 'listReaders'>

  constructor(
    env: Pick<Env, 'clock' | 'log'>,
    cluster: ShareCluster,
    leaders: Pick<ShareLeaderRpc, 'append'>,
    state: Pick<ShareStateAdmin, 'listReaders'>,
  ) {
    this.#state = state
    this.#cluster = cluster
    this.#leaders = leaders
    this.#log = new QuietLog({ ...env, intervalMs: LOG_INTERVAL_MS })
  }

  /** Returns the dead-letter topic, auto-creating it if allowed, or an error message if it can't be used. */
  async resolve(name: string, { topicId }: SharePartitionId): Promise<ShareTopic | string> {
    const configs = this.#cluster.brokerConfigs()
    const prefix = configs['errors.deadletterqueue.topic.name.prefix']
    if (!name.startsWith(prefix) || name.startsWith('__')) {
      return `The name ${name} must begin with '${prefix}' (errors.deadletterqueue.topic.name.prefix), and not with '__'.`
    }
    const source = this.#cluster.topicById(topicId)
    const mayCreate =
      source?.queue?.deadLetterTopic === name || configs['errors.deadletterqueue.auto.create.topics.enable']
    if (this.#cluster.topicByName(name) === undefined && mayCreate) {
      const created = await this.#cluster.createDeadLetterTopic(name, source?.queue && source)
      if (created.errorCode !== ErrorCode.NONE)
        return `Topic ${name} could not be created: ${formatShareOutcome(created)}`
    }
    const topic = this.#cluster.topicByName(name)
    if (topic === undefined)
      return `Topic ${name} does not exist. Create it with errors.deadletterqueue.group.enable=true.`
    if (!topic.acceptsDeadLetters)
      return `Topic ${name} takes no dead letters. Set errors.deadletterqueue.group.enable=true on it.`
    return topic
  }

  /** Runs `write`, which builds and appends one batch, within the concurrency limit. */
  async withWriteLimit<T>(write: () => Promise<T>): Promise<T> {
    await new Promise<void>((resolve) => this.#writes.run(resolve))
    try {
      return await write()
    } finally {
      this.#writes.release()
    }
  }

  /** As in Kafka, the dead letters of one source partition go to one partition. */
  append(topic: ShareTopic, source: SharePartitionId, batch: Uint8Array): Promise<ShareErrorStatus> {
    return this.#leaders.append({ topicId: topic.topicId, partition: source.partition % topic.partitionCount }, batch)
  }

  warn({ groupId, partition }: SharePartitionId, topic: string, reason: string): void {
    const message = 'dead letters could not be written; their records are kept, and the write is retried'
    this.#log.warn(message, { group: groupId, topic, partition, reason })
  }

  /** Never rejects. While a share coordinator is unavailable, it may miss a loop. */
  async warnOfLoop({ groupId }: SharePartitionId, source: string, target: string): Promise<void> {
    const cluster = this.#cluster
    if (cluster.topicByName(source)?.acceptsDeadLetters !== true) return
    const reached = new Set([target])
    for (const name of reached) {
      const topic = cluster.topicByName(name)
      if (topic?.acceptsDeadLetters !== true) continue
      for (const reader of (await this.#state.listReaders(topic.topicId)).states) {
        const next = cluster.shareConfigs(reader)['errors.deadletterqueue.topic.name']
        if (next === source)
          return this.#log.warn(LOOP_WARNING, { group: groupId, topic: source, deadLetterTopic: target })
        if (reached.size < LOOP_TOPICS_MAX) reached.add(next)
      }
    }
  }

  /** False if only the source has deletion protection, which does not cover a dead-letter topic of the whole group. */
  isAsProtected(deadLetterTopic: string, source: string): boolean {
    return !this.#cluster.isProtected(source) || this.#cluster.isProtected(deadLetterTopic)
  }

  /** Undefined until the cluster may store them. */
  topicIdsOf(source: SharePartitionId, topic: ShareTopic): DeadLetterTopicIds | undefined {
    return this.#cluster.hasDeadLetterTopicIds() ? { source: source.topicId, deadLetters: topic.topicId } : undefined
  }

  warnOfUncopied({ groupId, partition }: SharePartitionId, topic: string, offsets: readonly number[]): void {
    const message =
      "dead letters lack their records' keys and values, which were deleted, can't be decoded, or are too large for the dead-letter topic"
    this.#log.warn(message, { group: groupId, topic, partition, firstOffset: offsets[0]!, count: offsets.length })
  }
}

export function formatShareOutcome(outcome: ShareErrorStatus): string {
  return outcome.errorMessage ?? errorMessage(outcome.errorCode)
}
