// Chronik's own Kafka client, on which its commands and libraries are built.

import type { ConsumerOptions } from '#clients/client/consumer/consumer-options.ts'
import { type ConsumedRecord, Consumer } from '#clients/client/consumer/consumer.ts'
import { GroupConsumer } from '#clients/client/consumer/group-consumer.ts'
import { TopicFollower } from '#clients/client/consumer/topic-follower.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { HEARTBEAT_MS, TIMEOUT_MS } from '../../positions/readers.ts'
import type { Account } from '../account.ts'
import { POLL_MS, runApplication, tolerate } from '../drivers/application.ts'
import { textOf, TOPIC } from '../fetch.ts'
import type { PlacedValue } from '../log-model.ts'
import { ALWAYS_EXACT, type ReaderRow, TELLS_OF_EVERY_GAP, type WriterRow } from '../row.ts'
import { SESSION_MS } from '../site.ts'

const placed = (records: readonly ConsumedRecord[]): PlacedValue[] =>
  records.map(({ partition, offset, value }) => ({ partition, offset, value: textOf(value) }))

const reportingTo = (account: Account): Partial<ConsumerOptions> => ({
  onOutOfRange: 'beginning',
  onSkip: ({ from, to }) => account.missed(to - from),
  onRecreation: () => account.toldOfChange(),
  onTruncation: ({ partition, to, uncertainFrom = to }) =>
    account.mayHaveMissed({ partition, from: uncertainFrom, to }),
})

export const consumer: ReaderRow = {
  kind: 'reader',
  name: "Chronik's consumer without a group",
  cells: TELLS_OF_EVERY_GAP,
  lives: ['running', 'paused'],
  prepare: (context) => () =>
    runApplication(context, (client) => {
      const consumer = new Consumer(client, reportingTo(context.account))
      const follower = new TopicFollower(client, consumer, [TOPIC])
      return {
        step: async () => context.account.receiveOnce(placed(await follower.poll(POLL_MS))),
        close: () => consumer.close(),
      }
    }),
}

const groupConsumerRow = (name: string, protocol: 'classic' | 'consumer'): ReaderRow => ({
  kind: 'reader',
  name,
  cells: { ...ALWAYS_EXACT, trimmed: 'tells' },
  lives: ['running', 'paused', 'stopped'],
  prepare: (context) => () =>
    runApplication(context, (client) => {
      const { id: groupId, life, account } = context
      if (life === 'stopped') account.startsAtLogStart()
      const timers = { sessionTimeoutMs: SESSION_MS, rebalanceTimeoutMs: TIMEOUT_MS, heartbeatMs: HEARTBEAT_MS }
      const settings = { startAt: 'beginning', autoCommitMs: undefined, metadataMs: 1_000, ...timers } as const
      const consumer = new GroupConsumer(client, {
        groupId,
        topics: [TOPIC],
        protocol,
        ...settings,
        consumer: reportingTo(account),
      })
      const step = async (): Promise<void> => {
        const records = placed(await consumer.poll(POLL_MS))
        account.receive(records)
        await consumer.commit()
        account.confirm(records)
      }
      return { step, close: () => consumer.close() }
    }),
})

export const classicGroupConsumer = groupConsumerRow("Chronik's consumer in a classic group", 'classic')
export const consumerGroupConsumer = groupConsumerRow("Chronik's consumer in a KIP-848 group", 'consumer')

export const producer: WriterRow = {
  kind: 'writer',
  name: "Chronik's producer",
  cells: ALWAYS_EXACT,
  staleMsMax: 1_000,
  prepare(context) {
    const { client } = context.site.boot(context.id)
    const producer = new Producer(client, { lingerMs: 0, requestTimeoutMs: TIMEOUT_MS, autoCreateTopics: false })
    return {
      async send(records) {
        const sent = records.map(({ key, value }) =>
          tolerate(context, producer.send({ topic: TOPIC, key: Buffer.from(key), value: Buffer.from(value) })),
        )
        const isAcknowledged = await Promise.all(sent)
        return records.filter((_, i) => isAcknowledged[i])
      },
    }
  },
}
