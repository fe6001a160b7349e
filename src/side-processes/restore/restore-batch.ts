// Runs one round of a restore. It reads the topics' records from the backup and sends them to the leaders. When a topic
// is complete, it is verified and opened to clients.
//
// `compactions` says which superseded records the restore leaves out.

import type { PointInTimeBackupView } from '#side-processes/backup/open-backup.ts'
import { fetchPositionKey } from '#clients/client/consumer/fetch-session.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { findOffsets } from '#clients/client/partition-offsets.ts'
import { retryKafkaRequest } from '#clients/client/retrying.ts'
import { Limiter } from '#foundation/env/limiter.ts'
import type { TopicToRestore } from './chosen-topics.ts'
import { PartitionRestore } from './partition-restore.ts'
import { type TransactionAbortedByRestore, type TopicRestore, finishTopicRestore } from './finish-topic.ts'
import type { GroupOffsetsRestorer } from './group-offsets.ts'
import { BackupRecordReader, type BackupRecordReaderOptions } from './backup-record-reader.ts'
import { isPerItemRestoreError, type RestoreFailure } from './restore-failures.ts'
import { forEachPipelined } from './pipelined.ts'
import type { SpacePlan } from './space-plan.ts'
import { RestoreSender } from './restore-sender.ts'
import type { PartitionSummary } from '#side-processes/backup/partition-history.ts'

const FINISHED_AT_ONCE = 32

export interface TopicSetRestorerOptions extends BackupRecordReaderOptions {
  readonly cluster: Cluster
  readonly positions: GroupOffsetsRestorer
  readonly compactions: SpacePlan['compactions']
  /** Called when another `bytes` of the backup have been written to the cluster. */
  onBytes(bytes: number): void
  onTopic(aborted: readonly TransactionAbortedByRestore[]): void
  /** Called when a topic fails. It is left as it is, still closed to clients. */
  onFailure(failure: RestoreFailure): void
  onDelay(reason: string): void
}

interface TopicOfRound extends TopicRestore {
  /** The number of partitions that are not complete yet. */
  left: number
}

export class TopicSetRestorer {
  readonly #options: TopicSetRestorerOptions
  readonly #topics = new Map<string, TopicOfRound>()
  readonly #full = new Set<PartitionRestore>()
  readonly #reader: BackupRecordReader
  readonly #sender: RestoreSender
  readonly #finishing = new Limiter(FINISHED_AT_ONCE)
  readonly #over = Promise.withResolvers<void>()
  /** The topics that are neither complete nor failed. */
  readonly #unfinished = new Set<string>()

  constructor(options: TopicSetRestorerOptions) {
    this.#options = options
    this.#reader = new BackupRecordReader(options)
    this.#sender = new RestoreSender({
      cluster: options.cluster,
      release: (partition, bytes) => {
        options.onBytes(bytes)
        this.#reader.release(partition, bytes)
      },
      full: (partition) => this.#onPartitionComplete(partition),
      delayed: ({ message }) => options.onDelay(message),
      failed: (error, partition) => this.#fail(partition?.topic, error),
    })
    // Avoids an unhandled rejection before `run` awaits the promise.
    this.#over.promise.catch(() => undefined)
  }

  /**
   * `begun` holds the topics that an earlier run may have partly restored. Throws errors that affect all topics, and
   * the reason passed to `end`.
   */
  async run(
    topics: readonly TopicToRestore[],
    begun: ReadonlySet<TopicToRestore>,
    backup: Pick<PointInTimeBackupView, 'partitions' | 'restoredPieces' | 'cut'>,
  ): Promise<void> {
    const all = new Map<PartitionRestore, PartitionSummary | undefined>()
    const stored = await backup.partitions(new Set(topics.map(({ formerId }) => formerId)))
    for (const { name, formerId, partitions: count } of topics) {
      const partitions = Array.from({ length: count }, (_, partition) => {
        const summary = stored.get(fetchPositionKey({ topicId: formerId, partition }))
        const kept = this.#options.compactions.get(formerId)?.partitions.get(partition)?.kept
        const restore = new PartitionRestore({ topic: name, partition }, summary, backup.cut?.cut, kept)
        all.set(restore, summary)
        return restore
      })
      this.#topics.set(name, { name, formerId, partitions, left: count })
    }
    for (const { name } of topics) this.#unfinished.add(name)
    try {
      const { cluster } = this.#options
      await retryKafkaRequest(cluster, { timeoutMs: cluster.requestTimeoutMs }, () =>
        cluster.refresh(topics.map(({ name }) => name)),
      )
      const resumed = topics.filter((topic) => begun.has(topic))
      await forEachPipelined(resumed, ({ name }) =>
        this.#findEnds(this.#topics.get(name)!.partitions).catch((error: unknown) => {
          if (!isPerItemRestoreError(error)) throw error
          this.#fail(name, error)
        }),
      )
      this.#reader
        .read(
          backup,
          all,
          (partition) => this.#sender.wake(partition),
          ({ topic }, error) => this.#fail(topic, error),
        )
        .catch((error: unknown) => this.end(error))
      await this.#over.promise
    } finally {
      this.#sender.close()
      this.#reader.close()
    }
  }

  end(reason: unknown): void {
    this.#over.reject(reason)
  }

  async #findEnds(partitions: readonly PartitionRestore[]): Promise<void> {
    const asked = partitions.map(({ topic, partition }) => ({ topic, partition, at: 'end' as const }))
    const ends = await findOffsets(this.#options.cluster, asked)
    for (const [i, partition] of partitions.entries()) partition.reached(ends[i]!.offset)
  }

  #onPartitionComplete(partition: PartitionRestore): void {
    const topic = this.#topics.get(partition.topic)
    if (topic === undefined || partition.isAbandoned || this.#full.has(partition)) return
    this.#full.add(partition)
    topic.left -= 1
    if (topic.left === 0) this.#finishing.run(() => void this.#finish(topic))
  }

  async #finish(topic: TopicOfRound): Promise<void> {
    const { cluster, positions, onTopic } = this.#options
    try {
      onTopic(await finishTopicRestore(cluster, topic, positions))
      this.#settle(topic.name)
    } catch (error) {
      this.#fail(topic.name, error)
    } finally {
      this.#finishing.release()
    }
  }

  /** Fails the topic, or the whole round if the error is not specific to it. */
  #fail(name: string | undefined, error: unknown): void {
    if (name === undefined || !isPerItemRestoreError(error)) return this.end(error)
    if (!this.#unfinished.has(name)) return
    for (const partition of this.#topics.get(name)!.partitions) this.#reader.release(partition, partition.abandon())
    this.#options.onFailure({ what: `topic ${name}`, error })
    this.#settle(name)
  }

  #settle(name: string): void {
    this.#unfinished.delete(name)
    if (this.#unfinished.size === 0) this.#over.resolve()
  }
}
