// Runs kafkajs or @platformatic/kafka against a node that requires authentication. The client produces a record and consumes it as a
// group member.
// Usage: logins.ts kafkajs|platformatic

import { Consumer, Producer, type SASLOptions, stringSerializers } from '@platformatic/kafka'
import kafkajs from 'kafkajs'
import { readFileSync } from 'node:fs'
import type { ClientAuthSettings, RoundTripRequest, SustainedProduceRequest } from '../logins/access.ts'
import { check, type Request, serve } from './host.ts'

interface Library {
  enter(request: RoundTripRequest): Promise<void>
  stay(request: SustainedProduceRequest): Promise<number>
}

function tlsOf({ authorities, certificate }: ClientAuthSettings): object {
  const identity = certificate === undefined ? undefined : readFileSync(certificate)
  const own = identity === undefined ? {} : { cert: identity, key: identity }
  return { ca: readFileSync(authorities), ...own }
}

const byKafkajs: Library = {
  async enter({ access, topic, group, value, patienceMs }) {
    const client = kafkajsFor(access)
    const producer = client.producer()
    try {
      await producer.connect()
      await producer.send({ topic, messages: [{ value }] })
    } finally {
      await producer.disconnect()
    }
    const consumer = client.consumer({ groupId: group, maxWaitTimeInMs: 200 })
    await consumer.connect()
    await consumer.subscribe({ topic, fromBeginning: true })
    await within(patienceMs, (resolve, reject) => {
      const eachMessage = async ({ message }: kafkajs.EachMessagePayload): Promise<void> => {
        if (message.value?.toString() === value) resolve()
      }
      consumer.run({ eachMessage }).catch(reject)
    })
    await consumer.disconnect()
  },
  async stay({ access, topic, forMs }) {
    const producer = kafkajsFor(access).producer({ retry: { retries: 0 } })
    await producer.connect()
    const write = () => producer.send({ topic, messages: [{ value: 'again' }] })
    const count = await writeRepeatedly(forMs, write)
    await producer.disconnect()
    return count
  },
}

function kafkajsFor(access: ClientAuthSettings): kafkajs.Kafka {
  const { mechanism, user: username = '', password = '', token } = access
  const asked = mechanism?.toLowerCase()
  const sasl =
    token === undefined
      ? { mechanism: asked, username, password }
      : { mechanism: asked, oauthBearerProvider: () => Promise.resolve({ value: token }) }
  return new kafkajs.Kafka({
    brokers: [access.bootstrap],
    logLevel: kafkajs.logLevel.NOTHING,
    ssl: tlsOf(access),
    ...(asked === undefined ? {} : { sasl: sasl as kafkajs.SASLOptions }),
    retry: { retries: 2 },
    // Re-authenticate 500 ms before the SASL session expires. The default of 10 s is longer than the whole session in these tests.
    reauthenticationThreshold: 500,
  })
}

const byPlatformatic: Library = {
  async enter({ access, topic, group, value, patienceMs }) {
    const options = platformaticFor(access)
    const producer = new Producer({ ...options, serializers: stringSerializers })
    try {
      await producer.send({ messages: [{ topic, value }] })
    } finally {
      await producer.close()
    }
    const consumer = new Consumer({ ...options, groupId: group, maxWaitTime: 200 })
    const stream = await consumer.consume({ topics: [topic], mode: 'committed', fallbackMode: 'earliest' })
    await within(patienceMs, (resolve, reject) => {
      stream.on('error', reject)
      stream.on('data', (message) => {
        if (message.value.toString() === value) resolve()
      })
    })
    await consumer.close(true)
  },
  async stay({ access, topic, forMs }) {
    const options = { ...platformaticFor(access), retries: 0, serializers: stringSerializers }
    const producer = new Producer(options)
    const write = () => producer.send({ messages: [{ topic, value: 'again' }] })
    const count = await writeRepeatedly(forMs, write)
    await producer.close()
    return count
  },
}

function platformaticFor(access: ClientAuthSettings) {
  const { bootstrap, mechanism, user: username = '', password = '', token } = access
  const shown = token === undefined ? { username, password } : { token }
  return {
    clientId: 'compat-logins',
    bootstrapBrokers: [bootstrap],
    tls: tlsOf(access),
    ...(mechanism === undefined ? {} : { sasl: { mechanism, ...shown } satisfies SASLOptions }),
    retries: 2,
  }
}

function within(ms: number, begin: (resolve: () => void, reject: (error: unknown) => void) => void): Promise<void> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error(`not within ${ms} ms`)), ms)
    const end = (): void => {
      clearTimeout(timer)
      resolve()
    }
    begin(end, reject)
  })
}

/** Writes every 50 ms for `forMs` after the first write completes. Returns the number of writes. */
async function writeRepeatedly(forMs: number, write: () => Promise<unknown>): Promise<number> {
  await write()
  const endMs = Date.now() + forMs
  let count = 1
  while (Date.now() < endMs) {
    await new Promise((resolve) => setTimeout(resolve, 50))
    await write()
    count++
  }
  return count
}

const libraries: Readonly<Record<string, Library>> = { kafkajs: byKafkajs, platformatic: byPlatformatic }
const library = libraries[process.argv[2] ?? '']
check(library !== undefined, 'usage: logins.ts kafkajs|platformatic')

serve({
  enter: (request) => library.enter(request as Request & RoundTripRequest),
  stay: (request) => library.stay(request as Request & SustainedProduceRequest),
})
