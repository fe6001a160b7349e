// Reproduces the defects of kafkajs's producer.

import assert from 'node:assert/strict'
import { mock } from 'node:test'
import kafkajs from 'kafkajs'
import { sleep } from '#commands/testbed/processes/process.ts'
import { CLIENT_ID } from './responses.ts'
import type { Reproduction, Site } from './site.ts'

/** A producer that keeps the values of partition 0 whose `send` has succeeded, or was refused for its sequence number. */
class Application {
  readonly #site: Site
  readonly #topic: string
  readonly #config: kafkajs.ProducerConfig
  readonly #acknowledged: string[] = []
  readonly #refused: string[] = []
  #producer: kafkajs.Producer | undefined

  constructor(site: Site, topic: string, config: kafkajs.ProducerConfig = {}) {
    this.#site = site
    this.#topic = topic
    this.#config = config
  }

  async #connect(): Promise<kafkajs.Producer> {
    if (this.#producer === undefined) {
      const brokers = this.#site.bootstrap.split(',')
      const kafka = new kafkajs.Kafka({ clientId: CLIENT_ID, brokers, logLevel: kafkajs.logLevel.NOTHING })
      this.#producer = kafka.producer(this.#config)
      await this.#producer.connect()
    }
    return this.#producer
  }

  /** Sends without counting the value as acknowledged, and returns the client's result. */
  async sendTo(topic: string, value: string, partitions = [0]): Promise<kafkajs.RecordMetadata[]> {
    return (await this.#connect()).send({ topic, messages: partitions.map((partition) => ({ partition, value })) })
  }

  async send(value: string, partitions = [0]): Promise<void> {
    try {
      await this.sendTo(this.#topic, value, partitions)
      if (partitions.includes(0)) this.#acknowledged.push(value)
    } catch (error) {
      if ((error as kafkajs.KafkaJSProtocolError).type !== 'OUT_OF_ORDER_SEQUENCE_NUMBER') throw error
      this.#refused.push(value)
    }
  }

  async reconnect(): Promise<void> {
    await this.#producer!.disconnect()
    await this.#producer!.connect()
  }

  async discardProducer(): Promise<void> {
    await this.#producer?.disconnect()
    this.#producer = undefined
  }

  async finish(): Promise<string> {
    await this.discardProducer()
    const stored = await this.#site.read(this.#topic)
    const refused = this.#refused.length === 0 ? '' : `, refused ${this.#refused.join(' ')}`
    return `acknowledged ${this.#acknowledged.toSorted().join(' ')}${refused}, stored ${stored.join(' ')}`
  }
}

const IDEMPOTENT = { idempotent: true, maxInFlightRequests: 1 }

/** Node 2 accepts partition 1, and node 1 refuses partition 0. The retry omits node 2, which "has responded" but now leads both. */
export const sendToSeveralPartitions: Reproduction = {
  outcome: 'acknowledged a b, stored a',
  outcomeWithRemedy: 'acknowledged a b, stored a b',
  async run(site, withRemedy) {
    const topic = await site.createTopic([1, 2])
    const application = new Application(site, topic)
    await application.send('a', [0, 1])
    await site.moveLeader(topic, 2)
    const sends = withRemedy ? [[0], [1]] : [[0, 1]]
    const refuseLast = async () => {
      const [refusal] = await Promise.all([site.responses.hold('Produce', 1), site.responses.pass('Produce', 2, 1)])
      refusal.release()
    }
    await Promise.all([refuseLast(), ...sends.map((partitions) => application.send('b', partitions))])
    return application.finish()
  },
}

/** The response for b is lost, so the client takes b's sequence number back. It gives it to c, which then looks like a retry of b. */
export const concurrentSends: Reproduction = {
  outcome: 'acknowledged a b c, stored a b b',
  outcomeOnChronik: 'acknowledged a b, refused c, stored a b',
  outcomeWithRemedy: 'acknowledged a b c, stored a b c',
  async run(site, withRemedy) {
    // A long backoff ensures that c goes before the retry.
    const config = { ...IDEMPOTENT, retry: { initialRetryTime: 5_000 } }
    const application = new Application(site, await site.createTopic([1]), config)
    await application.send('a')
    const sending = application.send('b')
    ;(await site.responses.hold('Produce', 1)).drop()
    await (withRemedy ? sending : sleep(2_000))
    await Promise.all([sending, application.send('c')])
    return application.finish()
  },
}

/** As above, but b has used up its retries. */
export const sendAfterFailure: Reproduction = {
  outcome: 'acknowledged a c, stored a b',
  outcomeOnChronik: 'acknowledged a, refused c, stored a b',
  outcomeWithRemedy: 'acknowledged a c, stored a b c',
  async run(site, withRemedy) {
    const retries = 1
    const application = new Application(site, await site.createTopic([1]), { ...IDEMPOTENT, retry: { retries } })
    await application.send('a')
    const failing = assert.rejects(application.send('b'))
    for (let i = 0; i <= retries; i++) (await site.responses.hold('Produce', 1)).drop()
    await failing
    if (withRemedy) await application.discardProducer()
    await application.send('c')
    return application.finish()
  },
}

/**
 * The connection to node 1, the client's seed broker, closes during a Metadata request. The client makes node 3 its seed broker, and
 * then gives that the id 1. Its Produce requests to node 3 have no partitions from then on.
 */
export const emptyProduce: Reproduction = {
  outcome: 'acknowledged a b, stored a',
  outcomeWithRemedy: 'acknowledged a b, stored a b',
  async run(site, withRemedy) {
    const [topic, other] = [await site.createTopic([3, 1, 2]), await site.createTopic([2])]
    const application = new Application(site, topic)
    // This makes the client ask node 2 for metadata, and choose node 3 as the next seed broker.
    const random = mock.method(Math, 'random', () => 0)
    try {
      await application.send('a', [0, 1, 2])
      const toNode1 = application.send('x', [1])
      const produce = await site.responses.hold('Produce', 1)
      const toOtherTopic = application.sendTo(other, 'y')
      const metadata = await site.responses.hold('Metadata', 2)
      produce.drop()
      await sleep(1_000)
      metadata.release()
      await Promise.all([toNode1, toOtherTopic])
    } finally {
      random.mock.restore()
    }
    if (withRemedy && (await application.sendTo(topic, 'b')).length === 0) await application.reconnect()
    await application.send('b')
    return application.finish()
  },
}

export const leaderlessPartition: Reproduction = {
  outcome: 'a send to a healthy partition failed',
  outcomeWithRemedy: 'acknowledged a, stored a',
  async run(site, withRemedy) {
    const application = new Application(site, await site.createTopic([1, 3], withRemedy ? 3 : 1))
    return site.without(3, async () => {
      if (withRemedy) return application.send('a').then(() => application.finish())
      await assert.rejects(application.send('a'), /There is no leader/)
      await application.discardProducer()
      return this.outcome
    })
  },
}
