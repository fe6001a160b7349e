// The transaction scenarios of @platformatic/kafka. The name of a scenario's topic is also its transactional id and its group.

import { Consumer, Producer } from '@platformatic/kafka'
import type { Admin, BaseOptions } from '@platformatic/kafka'
import { inspect } from 'node:util'
import { check, equal } from './host.ts'

export interface PlatformaticScenarioContext {
  readonly base: BaseOptions
  readonly withAdmin: <T>(body: (admin: Admin) => Promise<T>) => Promise<T>
  /** Reads committed records. */
  readonly readAll: (topic: string, count: number) => Promise<{ value: Buffer | null }[]>
}

export function transactionScenarios({
  base,
  withAdmin,
  readAll,
}: PlatformaticScenarioContext): Record<string, (topic: string) => Promise<void>> {
  const create = (...topics: string[]) =>
    withAdmin((admin) => admin.createTopics({ topics, partitions: 1, replicas: 1 }))
  // Pass -1 for the producer id and epoch. This client's default of 0 for both gets it fenced, also by Kafka, if the transactional id
  // exists.
  const producerOf = (transactionalId: string): Producer =>
    new Producer({ ...base, idempotent: true, transactionalId, producerId: -1n, producerEpoch: -1 })
  const committed = async (topic: string, count: number): Promise<string[]> =>
    (await readAll(topic, count)).map(({ value }) => String(value))

  return {
    transactions_commit_and_abort: async (topic) => {
      await create(topic)
      const producer = producerOf(topic)
      await (await begin(producer, topic, 'first')).commit()
      await (await begin(producer, topic, 'aborted')).abort()
      await (await begin(producer, topic, 'last')).commit()
      await producer.close()
      equal(await committed(topic, 2), ['first', 'last'], 'committed records')
    },

    transactions_offsets: async (topic) => {
      const output = `${topic}-out`
      await create(topic, output)
      const producer = producerOf(topic)
      const input = await begin(producer, topic, 'committed')
      await input.send({ messages: [{ topic, value: Buffer.from('aborted') }] })
      await input.commit()
      const consumer = new Consumer({ ...base, groupId: topic, maxWaitTime: 200 })
      const stream = await consumer.consume({ topics: [topic], mode: 'earliest', autocommit: false })
      for await (const message of stream) {
        const value = String(message.value)
        const transaction = await begin(producer, output, value)
        await transaction.addConsumer(consumer)
        await transaction.addOffset(message)
        await (value === 'aborted' ? transaction.abort() : transaction.commit())
        if (value === 'aborted') break
      }
      const offsets = await consumer.listCommittedOffsets({ topics: [{ topic, partitions: [0] }] })
      equal(offsets.get(topic), [1n], 'the committed offset')
      await Promise.all([consumer.close(true), producer.close()])
    },

    transactions_fencing: async (topic) => {
      await create(topic)
      const [zombie, successor] = [producerOf(topic), producerOf(topic)]
      const open = await begin(zombie, topic, 'zombie')
      await (await begin(successor, topic, 'successor')).commit()
      const failure = await open.commit().then(
        () => 'none',
        (error: unknown) => inspect(error, { depth: 6 }),
      )
      check(failure.includes('PRODUCER_FENCED'), `the commit of a fenced producer: ${failure}`)
      await Promise.all([zombie.close(), successor.close()])
      equal(await committed(topic, 1), ['successor'], 'committed records')
    },
  }
}

async function begin(producer: Producer, topic: string, value: string) {
  const transaction = await producer.beginTransaction()
  await transaction.send({ messages: [{ topic, value: Buffer.from(value) }] })
  return transaction
}
