// What a `Worker` stores of its jobs in a queue with results: their progress, and their results.

import { QUEUE_RESULTS_CONFIG } from '#foundation/base/features/job-events.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import type { ShareConsumerRecord } from '#clients/client/share/share-consumer.ts'
import { UnrecoverableError } from '../errors.ts'
import { jobIdOfRecord } from '../job-record.ts'
import type { CommonQueueSettings } from '../options.ts'
import { errorOf } from '../thrown-values.ts'
import { fitsAcknowledgement, JobEventWriter, jobValueJsonOf } from './event-writer.ts'

interface ProgressWrites {
  /** The latest progress, until its write begins. */
  next: string | undefined
  last: Promise<void>
}

interface ReportHooks {
  /** Gets the failures of progress writes. */
  readonly onError: (error: unknown) => void
  readonly warn: (message: string) => void
}

export class JobReports {
  readonly #producer: Producer
  readonly #writer: JobEventWriter
  readonly #group: string
  readonly #hooks: ReportHooks
  /** False if only the topic asks for results. The handler may then return anything, as in a queue without them. */
  readonly #requiresResults: boolean
  readonly #progress = new WeakMap<ShareConsumerRecord, ProgressWrites | 'ended'>()
  #hasDroppedResult = false

  constructor(
    cluster: Cluster,
    of: Pick<CommonQueueSettings, 'topic' | 'topicConfig'> & { readonly group: string },
    hooks: ReportHooks,
  ) {
    const timeoutMs = cluster.requestTimeoutMs
    const options = { lingerMs: 0, deliveryTimeoutMs: timeoutMs, requestTimeoutMs: timeoutMs, autoCreateTopics: false }
    // Each running job has at most one record in the buffer.
    this.#producer = new Producer(cluster, { ...options, bufferBytes: Infinity, isolatesRefusals: true })
    this.#writer = new JobEventWriter(cluster, this.#producer, of.topic)
    this.#group = of.group
    this.#hooks = hooks
    this.#requiresResults = of.topicConfig[QUEUE_RESULTS_CONFIG] === 'true'
  }

  /** Resolves once this progress or a later one is stored, or has failed. A job has one write at a time. */
  storeProgress(record: ShareConsumerRecord, json: string): Promise<void> {
    const writes = this.#progress.getOrInsert(record, { next: undefined, last: Promise.resolve() })
    if (writes === 'ended') return Promise.resolve()
    const isQueued = writes.next !== undefined
    writes.next = json
    if (isQueued) return writes.last
    const { partition, offset, timestampMs: jobTimestamp } = record
    const job = { jobId: jobIdOfRecord(record), group: this.#group, partition, offset, jobTimestamp }
    return (writes.last = writes.last.then(() => {
      const latest = writes.next!
      writes.next = undefined
      return this.#writer.storeProgress(job, latest).catch(this.#hooks.onError)
    }))
  }

  /** Ignores the delivery's further progress. Returns its writes, if it has had any. */
  endProgress(record: ShareConsumerRecord): Promise<void> | undefined {
    const writes = this.#progress.get(record)
    this.#progress.set(record, 'ended')
    return writes === 'ended' ? undefined : writes?.last
  }

  /**
   * The text for the job's acceptance. Rejects with UnrecoverableError if a required result can never be stored, and
   * otherwise with QueueError.
   */
  async acceptanceOf({ partition }: ShareConsumerRecord, result: unknown): Promise<string | undefined> {
    let json: string | undefined
    try {
      json = jobValueJsonOf('result', result)
    } catch (error) {
      const { message } = errorOf(error)
      if (this.#requiresResults) throw new UnrecoverableError(message)
      if (!this.#hasDroppedResult)
        this.#hooks.warn(
          `${message}; such jobs complete with the result null, or fail if the Worker has the option results`,
        )
      this.#hasDroppedResult = true
    }
    return json === undefined || fitsAcknowledgement(json) ? json : this.#writer.storeResult(partition, json)
  }

  close(): void {
    this.#producer.abort()
  }
}
