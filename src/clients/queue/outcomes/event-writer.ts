// Writes what a worker adds to its queue's events topic: progress, and results that are too large for an acknowledgement
// (`base/features/job-events.ts`). That needs Write on the topic, which the brokers create.

import { messageOfError } from '#foundation/base/error-text.ts'
import {
  INLINE_RESULT_BYTES_MAX,
  JOB_VALUE_BYTES_MAX,
  type JobEvent,
  jobEventKeyOf,
  jobEventsTopicOf,
  type JobIdentity,
  resultKeyOf,
} from '#foundation/base/features/job-events.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { Producer } from '#clients/client/producer/producer.ts'
import { describeTopics } from '#clients/client/admin/topics.ts'
import { retryKafkaRequest } from '#clients/client/retrying.ts'
import { needingAcls } from '../errors.ts'
import { losslessJsonOf } from '../job-data.ts'

const RESULT_KEY_BYTES = 16

/** Undefined for no value. `acceptsLoss` is for BullMQ, which stores a `Map` as `{}`. Throws TypeError. */
export function jobValueJsonOf(
  what: 'result' | 'progress' | 'data',
  value: unknown,
  { acceptsLoss = false } = {},
): string | undefined {
  if (value === undefined) return undefined
  let json: string | undefined
  try {
    json = acceptsLoss ? JSON.stringify(value) : losslessJsonOf('it', value)
  } catch (error) {
    throw new TypeError(`the job's ${what} can't be stored as JSON: ${messageOfError(error)}`, { cause: error })
  }
  if (json === undefined || Buffer.byteLength(json) <= JOB_VALUE_BYTES_MAX) return json
  throw new TypeError(
    `the job's ${what} has ${Buffer.byteLength(json)} bytes as JSON, and the limit is ${JOB_VALUE_BYTES_MAX}`,
  )
}

export const fitsAcknowledgement = (json: string): boolean => Buffer.byteLength(json) <= INLINE_RESULT_BYTES_MAX

/** The methods reject with QueueError. */
export class JobEventWriter {
  readonly #cluster: Cluster
  readonly #producer: Pick<Producer, 'send'>
  readonly #topic: string

  constructor(cluster: Cluster, producer: Pick<Producer, 'send'>, queue: string) {
    this.#cluster = cluster
    this.#producer = producer
    this.#topic = jobEventsTopicOf(queue)
  }

  /** Resolves with the key by which an acknowledgement names the result. It counts only once one does. */
  async storeResult(partition: number, json: string): Promise<string> {
    const key = resultKeyOf(Buffer.from(this.#cluster.env.random.bytes(RESULT_KEY_BYTES)).toString('hex'))
    await this.#send(partition, key, json)
    return key
  }

  storeProgress(job: JobIdentity, json: string): Promise<void> {
    const event: JobEvent = { event: 'progress', ...job, data: JSON.parse(json) }
    return this.#send(job.partition, jobEventKeyOf('progress', job.group, job), JSON.stringify(event))
  }

  #send(jobPartition: number, key: string, value: string): Promise<void> {
    const [cluster, topic] = [this.#cluster, this.#topic]
    const send = async (): Promise<void> => {
      const describe = () => describeTopics(cluster, [topic])
      const known =
        cluster.topic(topic) ??
        (await retryKafkaRequest(cluster, { timeoutMs: cluster.requestTimeoutMs }, describe))[0]!
      // The job's outcome goes to the same partition, and so follows its progress.
      const partition = jobPartition % known.partitions.length
      await this.#producer.send({ topic, partition, key: Buffer.from(key), value: Buffer.from(value) })
    }
    return needingAcls(`Write on topic ${topic}`, send())
  }
}
