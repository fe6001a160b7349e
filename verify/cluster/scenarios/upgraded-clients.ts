// Clients that connect before an upgrade is finalized, and go on without reconnecting: transactions
// in both versions, a group of the consumer protocol, and a share group. Clients cache a node's API versions for the life of the
// connection, and kafkajs caches them forever.

import { isDeepStrictEqual } from 'node:util'
import kafkajs from 'kafkajs'
import { waitFor } from '../../../harness/wait.ts'
import { alterConfig } from '#clients/client/admin/configs.ts'
import { createTopic } from '#clients/client/admin/topics.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { GroupConsumer } from '#clients/client/consumer/group-consumer.ts'
import {
  initTransactionalProducer,
  runScriptedTransaction,
  consumeFromShareGroup,
} from '#node/server/testing/transaction-script.ts'
import type { ScenarioContext } from '#commands/chaos/scenario-context.ts'

const TOPIC = 'transfers'
const TIMEOUT_MS = 60_000

export class UpgradedClients {
  readonly #stage: ScenarioContext
  readonly #own: Cluster
  readonly #kafkajs: kafkajs.Producer
  readonly #committed: string[] = []

  /** Creates the clients. The nodes must still be running the released build. */
  constructor(stage: ScenarioContext) {
    this.#stage = stage
    this.#own = new Cluster(stage.env, { bootstrap: [...stage.local.processes.kafka.values()] })
    const kafka = new kafkajs.Kafka({
      brokers: stage.local.processes.bootstrap().split(','),
      logLevel: kafkajs.logLevel.NOTHING,
    })
    this.#kafkajs = kafka.producer({
      transactionalId: 'kafkajs',
      createPartitioner: kafkajs.Partitioners.DefaultPartitioner,
    })
  }

  /** Commits one transaction and aborts another, so that the upgrade must preserve their state. */
  async beforeUpgrading(): Promise<void> {
    await createTopic(this.#own, { name: TOPIC, partitions: 1, replicationFactor: 3 })
    const producer = await initTransactionalProducer(this.#own, 'version-2')
    await runScriptedTransaction(producer, { topic: TOPIC, values: ['aborted'], end: 'abort' })
    await runScriptedTransaction(producer, { topic: TOPIC, values: ['released'], end: 'commit' })
    producer.close()
    this.#committed.push('released')
  }

  /** Connects the clients to every node. Call it after all nodes are upgraded and before the upgrade is finalized. */
  async beforeFinalizing(): Promise<void> {
    const { nodes } = await this.#own.refresh([TOPIC])
    for (const node of nodes) await this.#own.connectionTo(node)
    await this.#kafkajs.connect()
  }

  /** Leaves a transaction open, and returns a function that commits it. */
  async afterFinalizing(): Promise<() => Promise<void>> {
    for (const protocol of [1, 2] as const) {
      const producer = await initTransactionalProducer(this.#own, `version-${protocol}`, { protocol })
      await runScriptedTransaction(producer, { topic: TOPIC, values: ['aborted'], end: 'abort' })
      await runScriptedTransaction(producer, { topic: TOPIC, values: [`version ${protocol}`], end: 'commit' })
      producer.close()
      this.#committed.push(`version ${protocol}`)
    }
    for (const [value, end] of [
      ['aborted', 'abort'],
      ['kafkajs', 'commit'],
    ] as const) {
      const transaction = await this.#kafkajs.transaction()
      await transaction.send({ topic: TOPIC, messages: [{ value }] })
      await transaction[end]()
    }
    this.#committed.push('kafkajs')
    const producer = await initTransactionalProducer(this.#own, 'open')
    await runScriptedTransaction(producer, { topic: TOPIC, values: ['open'], end: 'open' })
    return async () => {
      await producer.commit()
      producer.close()
      this.#committed.push('open')
    }
  }

  /** Checks that a KIP-848 consumer group and a share group each receive exactly the committed records. */
  async check(): Promise<void> {
    const { length } = this.#committed
    const topics = [TOPIC]
    const consumer = new GroupConsumer(this.#own, {
      groupId: 'readers',
      topics,
      protocol: 'consumer',
      startAt: 'beginning',
    })
    const read: string[] = []
    await waitFor('the committed records', TIMEOUT_MS, async () => {
      read.push(...(await consumer.poll(100)).map(({ value }) => Buffer.from(value!).toString()))
      return read.length < length ? undefined : true
    })
    await consumer.close()
    await alterConfig(
      this.#own,
      { type: 'group', name: 'workers' },
      { 'share.auto.offset.reset': 'earliest', 'share.isolation.level': 'read_committed' },
    )
    const worked = await consumeFromShareGroup(this.#own, { groupId: 'workers', topics }, length)
    for (const [who, values] of [
      ['a consumer group', read],
      ['a share group', worked],
    ] as const) {
      const text = `after the upgrade, ${who} read: ${values.join(', ')}`
      if (isDeepStrictEqual(values, this.#committed)) this.#stage.note(text)
      else this.#stage.problem(`${text}; committed were: ${this.#committed.join(', ')}`)
    }
  }

  async close(): Promise<void> {
    this.#own.close()
    await this.#kafkajs.disconnect()
  }
}
