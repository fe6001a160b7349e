// A load client that uses kafkajs (load.ts describes the protocol). It has one producer per partition, with one `send` in flight that
// carries all queued records, to avoid two bugs in kafkajs 2.2. A retried multi-partition send treats a partition as written when its
// new leader responded for another one (tulios/kafkajs issue 1303). And of two concurrent sends to a partition, the later may reuse
// the earlier's sequence number and falsely report success. For the same reason, a producer is discarded after a failure.

import kafkajs from 'kafkajs'
import { readDriverCredentials } from '../../../src/chaos/clients/credentials.ts'
import { LoadGenerator, parseLoadArguments, type GeneratedRecord } from '../../../src/chaos/clients/load.ts'

interface Waiting {
  readonly record: GeneratedRecord
  resolve(offset: number): void
  reject(error: unknown): void
}

const FIRST_RETRY_MS = 100
const RETRY_MS_MAX = 1_000
const GROWING_RETRIES = 4
const ANSWER_MS_MAX = 30_000

const given = parseLoadArguments()
const { Kafka, logLevel } = kafkajs
/** kafkajs has no delivery timeout, so choose a retry count that lasts about as long. */
const retries = Math.ceil(given.timeoutMs / RETRY_MS_MAX) + GROWING_RETRIES
const credentials = readDriverCredentials()
const kafka = new Kafka({
  clientId: given.name,
  brokers: given.bootstrap.split(','),
  ...(credentials && {
    ssl: { ca: credentials.authorities },
    sasl: { mechanism: 'scram-sha-512', username: credentials.user, password: credentials.password },
  }),
  logLevel: logLevel.NOTHING,
  retry: { retries, initialRetryTime: FIRST_RETRY_MS, maxRetryTime: RETRY_MS_MAX },
})

class Lane {
  #producer: kafkajs.Producer | undefined
  #queue: Waiting[] = []
  #sending = false

  add(waiting: Waiting): void {
    this.#queue.push(waiting)
    setImmediate(() => void this.#drain())
  }

  async connected(): Promise<kafkajs.Producer> {
    if (this.#producer !== undefined) return this.#producer
    const next = kafka.producer({
      idempotent: true,
      maxInFlightRequests: 1,
      retry: { retries, initialRetryTime: FIRST_RETRY_MS, maxRetryTime: RETRY_MS_MAX },
    })
    await next.connect()
    return (this.#producer = next)
  }

  async #drain(): Promise<void> {
    if (this.#sending) return
    this.#sending = true
    while (this.#queue.length > 0) {
      const batch = this.#queue
      this.#queue = []
      try {
        await this.#sendAll(batch)
      } catch (error) {
        for (const { reject } of batch) reject(error)
        const old = this.#producer
        this.#producer = undefined
        await old?.disconnect()
      }
    }
    this.#sending = false
  }

  async #sendAll(batch: readonly Waiting[]): Promise<void> {
    const client = await this.connected()
    const [answer] = await client.send({
      topic: given.topic,
      acks: -1,
      timeout: Math.min(given.timeoutMs, ANSWER_MS_MAX),
      messages: batch.map(({ record }) => ({ ...record })),
    })
    const first = Number(answer?.baseOffset ?? -1)
    batch.forEach(({ resolve }, i) => resolve(first < 0 ? -1 : first + i))
  }
}

process.removeAllListeners('warning') // kafkajs occasionally sets a negative timeout, which makes Node warn
const lanes = Array.from({ length: given.partitions }, () => new Lane())
const load = new LoadGenerator(given, (record) => {
  return new Promise((resolve, reject) => lanes[record.partition]?.add({ record, resolve, reject }))
})
await Promise.all(lanes.map((lane) => lane.connected()))
load.serve()
