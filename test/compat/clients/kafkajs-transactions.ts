// The transaction scenarios of kafkajs. The name of a scenario's topic is also its transactional id and its group.

import type { Admin, Kafka, Producer, Transaction } from 'kafkajs'
import { check, equal } from './host.ts'

export interface KafkajsScenarioContext {
  readonly kafka: Kafka
  readonly withAdmin: <T>(body: (admin: Admin) => Promise<T>) => Promise<T>
  /** Reads committed records. */
  readonly readAll: (topic: string, count: number) => Promise<{ value: Buffer | null }[]>
}

export function transactionScenarios({
  kafka,
  withAdmin,
  readAll,
}: KafkajsScenarioContext): Record<string, (topic: string) => Promise<void>> {
  const connected = async (transactionalId: string): Promise<Producer> => {
    const producer = kafka.producer({ transactionalId, idempotent: true, maxInFlightRequests: 1 })
    await producer.connect()
    return producer
  }
  const committed = async (topic: string, count: number): Promise<string[]> =>
    (await readAll(topic, count)).map(({ value }) => String(value))

  return {
    transactions_commit_and_abort: async (topic) => {
      const producer = await connected(topic)
      for (const [offset, value] of ['first', 'aborted', 'last'].entries()) {
        const transaction = await begin(producer, topic, value)
        if (value !== 'last') {
          const partitions = [{ partition: 0, offset: String(offset + 1) }]
          await transaction.sendOffsets({ consumerGroupId: topic, topics: [{ topic, partitions }] })
        }
        await (value === 'aborted' ? transaction.abort() : transaction.commit())
      }
      await producer.disconnect()
      equal(await committed(topic, 2), ['first', 'last'], 'committed records')
      const [offsets] = await withAdmin((admin) => admin.fetchOffsets({ groupId: topic, topics: [topic] }))
      equal(offsets?.partitions[0]?.offset, '1', 'the committed offset')
    },

    transactions_fencing: async (topic) => {
      const zombie = await connected(topic)
      const open = await begin(zombie, topic, 'zombie')
      const successor = await connected(topic)
      await (await begin(successor, topic, 'successor')).commit()
      const failure = await open.commit().then(() => 'none', String)
      check(/old epoch/.test(failure), `the commit of a fenced producer: ${failure}`)
      await Promise.all([zombie.disconnect(), successor.disconnect()])
      equal(await committed(topic, 1), ['successor'], 'committed records')
    },
  }
}

async function begin(producer: Producer, topic: string, value: string): Promise<Transaction> {
  const transaction = await producer.transaction()
  await transaction.send({ topic, messages: [{ partition: 0, value }] })
  return transaction
}
