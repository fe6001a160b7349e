// Copies a topic exactly once with kafkajs, and aborts every fifth transaction on purpose. It exits on any error.
// Usage: kafkajs-copy.ts BOOTSTRAP INPUT OUTPUT
//
// kafkajs neither sends its group generation with the offsets nor waits for pending offsets (KIP-447). So only one instance may run, and it
// must fence its predecessor before it fetches the committed offsets.

import kafkajs from 'kafkajs'
import type { Batch } from 'kafkajs'
import { setTimeout as sleep } from 'node:timers/promises'

const [bootstrap = '', input = '', output = ''] = process.argv.slice(2)
const groupId = 'copy'
const kafka = new kafkajs.Kafka({
  brokers: bootstrap.split(','),
  logLevel: kafkajs.logLevel.WARN,
  retry: { retries: 12, initialRetryTime: 200, maxRetryTime: 2000 },
})
const producer = kafka.producer({
  transactionalId: groupId,
  idempotent: true,
  maxInFlightRequests: 1,
  createPartitioner: kafkajs.Partitioners.DefaultPartitioner,
})
const consumer = kafka.consumer({ groupId, sessionTimeout: 10_000, maxWaitTimeInMs: 200 })
/**
 * The next offset to copy in each partition. It filters out records that the consumer fetches again after a rejoin, when a commit is
 * still in flight.
 */
const nextOffsets = new Map<number, number>()
let transactions = 0

async function copy({ partition, messages: received }: Batch): Promise<void> {
  const fresh = received.filter(({ offset }) => Number(offset) >= (nextOffsets.get(partition) ?? 0))
  if (fresh.length === 0) return
  const messages = fresh.map(({ key, value }) => ({ key, value, partition }))
  const next = Number(fresh.at(-1)?.offset) + 1
  const topics = [{ topic: input, partitions: [{ partition, offset: String(next) }] }]
  for (;;) {
    const transaction = await producer.transaction()
    await transaction.send({ topic: output, messages })
    await transaction.sendOffsets({ consumerGroupId: groupId, topics })
    await sleep(50) // keeps the transaction open longer, so that most kills interrupt one
    if (transactions++ % 5 !== 0) {
      await transaction.commit()
      nextOffsets.set(partition, next)
      return
    }
    await transaction.abort()
  }
}

function exit(error: unknown): never {
  console.error(error)
  process.exit(1)
}

await producer.connect()
await (await producer.transaction()).abort()
consumer.on(consumer.events.CRASH, ({ payload }) => exit(payload.error))
await consumer.connect()
await consumer.subscribe({ topic: input, fromBeginning: true })
await consumer.run({ autoCommit: false, eachBatch: ({ batch }) => copy(batch).catch(exit) })
