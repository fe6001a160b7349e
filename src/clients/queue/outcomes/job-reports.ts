// What a `Worker` stores of its jobs in a queue with results: their progress, and their results.

import type { Cluster } from '#clients/client/cluster.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import type { ShareConsumerRecord } from '#clients/client/share/share-consumer.ts'
import { UnrecoverableError } from '../errors.ts'
import { jobIdOfRecord } from '../job-record.ts'
import { errorOf } from '../thrown-values.ts'
import { fitsAcknowledgement, JobEventWriter, jobValueJsonOf } from './event-writer.ts'

interface ProgressWrites {
  /** The latest progress, until its write begins. */
  next: string | undefined
  last: Promise<void>
}

export class JobReports {
  readonly #producer: Producer
  readonly #writer: JobEventWriter
  readonly #group: string
  readonly #onError: (error: unknown) => void
  readonly #progress = new WeakMap<ShareConsumerRecord, ProgressWrites | 'ended'>()

  /** `onError` gets the failures of progress writes. */
  constructor(
    cluster: Cluster,
    of: { readonly topic: string; readonly group: string },
    onError: (error: unknown) => void,
  ) {
    const timeoutMs = cluster.requestTimeoutMs
    const options = { lingerMs: 0, deliveryTimeoutMs: timeoutMs, requestTimeoutMs: timeoutMs, autoCreateTopics: false }
    // Each running job has at most one record in the buffer.
    this.#producer = new Producer(cluster, { ...options, bufferBytes: Infinity, isolatesRefusals: true })
    this.#writer = new JobEventWriter(cluster, this.#producer, of.topic)
    this.#group = of.group
    this.#onError = onError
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
      return this.#writer.storeProgress(job, latest).catch(this.#onError)
    }))
  }

  /** Ignores the delivery's further progress. Returns its writes, if it has had any. */
  endProgress(record: ShareConsumerRecord): Promise<void> | undefined {
    const writes = this.#progress.get(record)
    this.#progress.set(record, 'ended')
    return writes === 'ended' ? undefined : writes?.last
  }

  /**
   * The text for the job's acceptance. Rejects with UnrecoverableError if the result can never be stored, and otherwise
   * with QueueError.
   */
  async acceptanceOf({ partition }: ShareConsumerRecord, result: unknown): Promise<string | undefined> {
    let json: string | undefined
    try {
      json = jobValueJsonOf('result', result)
    } catch (error) {
      throw new UnrecoverableError(errorOf(error).message)
    }
    return json === undefined || fitsAcknowledgement(json) ? json : this.#writer.storeResult(partition, json)
  }

  close(): void {
    this.#producer.abort()
  }
}
