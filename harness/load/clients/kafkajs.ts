// A load client that uses one idempotent kafkajs producer (load.ts describes the protocol). It follows the remedies in
// harness/docs/client-defects.ts: a `send` has one partition, a partition has one `send` at a time, a failure replaces the producer, and
// an empty result makes it reconnect.

import kafkajs from 'kafkajs'
import { readDriverCredentials } from '#commands/testbed/clients/credentials.ts'
import { LoadGenerator, parseLoadArguments, type GeneratedRecord } from '#commands/testbed/clients/load.ts'

interface Waiting {
  readonly record: GeneratedRecord
  resolve(offset: number): void
  reject(error: unknown): void
}

const FIRST_RETRY_MS = 100
const RETRY_MS_MAX = 1_000
const GROWING_RETRIES = 4
const ANSWER_MS_MAX = 30_000
/** One reconnection ends the client's defect. More empty results in a row point to the broker, and fail the send. */
const EMPTY_RESULTS_MAX = 3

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

/** The producer that all partitions share, until one of its sends fails. */
class SharedProducer {
  static current = new SharedProducer()
  readonly #producer = kafka.producer({ idempotent: true, retry: { retries } })
  #connected: Promise<void> | undefined
  #reconnected: Promise<void> | undefined
  readonly #inFlight = new Set<Promise<unknown>>()
  #sends = 0

  connect(): Promise<void> {
    return (this.#connected ??= this.#producer.connect())
  }

  async send(record: kafkajs.ProducerRecord): Promise<kafkajs.RecordMetadata[]> {
    this.#sends++
    try {
      await this.connect()
      return await this.#sendUntilWritten(record)
    } catch (error) {
      if (SharedProducer.current === this) SharedProducer.current = new SharedProducer()
      throw error
    } finally {
      if (--this.#sends === 0 && SharedProducer.current !== this) await this.#producer.disconnect()
    }
  }

  async #sendUntilWritten(record: kafkajs.ProducerRecord): Promise<kafkajs.RecordMetadata[]> {
    for (let attempt = 1; ; attempt++) {
      if (this.#reconnected !== undefined) await this.#reconnected
      const sending = this.#producer.send(record)
      this.#inFlight.add(sending)
      const results = await sending.finally(() => this.#inFlight.delete(sending))
      if (results.length > 0) return results
      if (attempt === EMPTY_RESULTS_MAX) {
        throw new Error(`send returned an empty result ${EMPTY_RESULTS_MAX} times, although the producer reconnected`)
      }
      this.#reconnected ??= this.#reconnect().finally(() => (this.#reconnected = undefined))
    }
  }

  /** The producer keeps its id and sequence numbers, so a record that an earlier attempt wrote is not duplicated. */
  async #reconnect(): Promise<void> {
    await Promise.allSettled(this.#inFlight)
    await this.#producer.disconnect()
    await this.#producer.connect()
  }
}

/** Queues the records of one partition while its `send` is in flight. */
class Lane {
  #queue: Waiting[] = []
  #sending = false

  add(waiting: Waiting): void {
    this.#queue.push(waiting)
    setImmediate(() => void this.#drain())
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
      }
    }
    this.#sending = false
  }

  async #sendAll(batch: readonly Waiting[]): Promise<void> {
    const [answer] = await SharedProducer.current.send({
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
await SharedProducer.current.connect()
load.serve()
