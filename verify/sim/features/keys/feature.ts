// Lookups of keys (law R21), while plain and transactional producers overwrite and delete them. One topic is compacted. The other is
// trimmed, and tiered if the seed has a bucket. The tables of the indexes are tiny, so runs are written and merged all the time.

import { KEY_INDEX_CONFIG } from '#foundation/base/config/topic/key-index-configs.ts'
import { deleteRecords } from '#foundation/protocol/messages/delete-records.ts'
import { lookUpKeyApi } from '#foundation/protocol/messages/look-up-key.ts'
import { produce } from '#foundation/protocol/messages/produce.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { CODECS } from '#foundation/records/codecs.ts'
import { recordsOf } from '#foundation/records/read.ts'
import { ProduceError } from '#clients/client/producer/produce-batch.ts'
import { TransactionError } from '#clients/client/transactions/transaction-error.ts'
import { TransactionalProducer } from '#clients/client/transactions/transactional-producer.ts'
import { KeyIndex } from '#kafka/key-index/key-index.ts'
import { KEY_INDEX_LIMITS } from '#kafka/key-index/ports.ts'
import { RunDirectory } from '#kafka/key-index/runs/run-directory.ts'
import { setConfigs, TOPIC_RESOURCE_TYPE } from '../../client/admin.ts'
import type { Client } from '../../client/client.ts'
import { produceBody } from '../../client/producer.ts'
import { tieredConfigs } from '../../cluster/bucket.ts'
import type { Feature, FeatureHooks, FeatureTopic } from '../../world/feature.ts'
import type { Problem } from '../../world/problems.ts'
import { replaceMethod } from '../../world/replace.ts'
import type { World } from '../../world/world.ts'
import { KEY_BUGS } from './bugs.ts'
import { KeyHistory, type KeyWrite } from './history.ts'
import { INDEX_FAULTS, type IndexFault, IndexFaults } from './index-faults.ts'

export interface ForcedKeyChoices {
  readonly indexFaults?: readonly IndexFault[]
}

const TOPICS = ['compacted-keys', 'trimmed-keys'] as const
type Topic = (typeof TOPICS)[number]
const KEYS_PER_TOPIC = 24
/** Only so many keys get tombstones, because a tombstone of unknown outcome excuses every later "not found". */
const DELETABLE_KEYS = 6
const WAIT_MS = 3_000
const CLIENTS_END_MS = 40_000

export const keys: Feature = {
  name: 'keys',
  bugs: KEY_BUGS,
  moments: ['produce', 'produce done', 'key lookup', 'key lookup'],
  counters: [
    'keys found',
    'keys not found',
    'merged runs',
    'faults of key indexes',
    'gaps read by indexes',
    'aborted key writes',
  ],
  create(world) {
    const chance = world.simulation.chance.split('key index limits')
    const limits = { ...KEY_INDEX_LIMITS }
    Object.assign(KEY_INDEX_LIMITS, {
      tableKeys: chance.pick([4, 8]),
      tableLogBytes: chance.pick([4_000, 1_000_000]),
      unstableKeys: chance.pick([4, 64]),
      purgeIntervalMs: chance.pick([700, 60_000]),
    })
    world.instrument(
      () => void Object.assign(KEY_INDEX_LIMITS, limits),
      replaceMethod(RunDirectory.prototype, 'write', (_self, original, [plan]) => {
        if (plan.inputs.length > 1) world.count('merged runs')
        return original(plan)
      }),
      replaceMethod(KeyIndex.prototype, 'onGap', (_self, original) => {
        world.count('gaps read by indexes')
        original()
      }),
    )
    return new KeyWorkload(world)
  },
}

class KeyWorkload implements FeatureHooks {
  readonly topics: readonly FeatureTopic[]
  readonly #world: World
  readonly #faults: IndexFaults
  readonly #clients: Promise<void>[] = []
  /** Some keys are long enough to be hashed. */
  readonly #keys = Object.fromEntries(
    TOPICS.map((topic) => [
      topic,
      Array.from({ length: KEYS_PER_TOPIC }, (_, i) => new KeyHistory(`${topic[0]}${i}`.padEnd(i, '.'))),
    ]),
  ) as Record<Topic, KeyHistory[]>
  #trimmedTo = 0
  #serial = 0

  constructor(world: World) {
    this.#world = world
    this.#faults = new IndexFaults(world)
    const compacted = { 'cleanup.policy': 'compact', 'delete.retention.ms': '100', 'min.cleanable.dirty.ratio': '0' }
    const tiered = world.plan.tiering === undefined ? {} : tieredConfigs(world.simulation.chance.split('tiered keys'))
    this.topics = [
      { name: TOPICS[0], partitions: 1, configs: compacted },
      { name: TOPICS[1], partitions: 1, configs: tiered },
    ]
  }

  start(): void {
    // The index begins on a log that has records, and in some seeds only after an upgrade.
    const enabled = this.#world.spawn('enabler', async (client) => {
      await client.sleep(client.chance.pick([0, 300]))
      for (const topic of TOPICS) await setConfigs(client, TOPIC_RESOURCE_TYPE, topic, { [KEY_INDEX_CONFIG]: 'true' })
    })
    for (const topic of TOPICS) {
      this.#repeat('writer', [5, 40], (client) => this.#write(client, topic))
      for (let i = 0; i < 3; i++) this.#repeat('reader', [2, 30], (client) => this.#lookUpAny(client, topic), enabled)
    }
    this.#repeat('trimmer', [900, 2_000], (client) => this.#trim(client))
    this.#repeat('transactor', [50], (client) => this.#transact(client), enabled)
  }

  disturb(): void {
    const chance = this.#world.simulation.chance.split('kinds of key index faults')
    void this.#faults.run(this.#world.spec.needs.indexFaults ?? INDEX_FAULTS.filter(() => chance.chance(0.6)))
  }

  /** Once the faults have ended, every key must get an answer. */
  async check(): Promise<void> {
    const world = this.#world
    if (!(await world.stage(Promise.all(this.#clients), 'the clients', CLIENTS_END_MS))) return
    const checked = world.spawn('checker', async (client) => {
      for (const topic of TOPICS) {
        for (const key of this.#keys[topic])
          while (!(await this.#lookUp(client, topic, key, false))) await client.backOff()
      }
    })
    await world.stage(checked, 'the lookup of every key')
  }

  #repeat(
    role: string,
    pausesMs: readonly number[],
    step: (client: Client) => Promise<unknown>,
    after?: Promise<void>,
  ): void {
    const world = this.#world
    const main = async (client: Client): Promise<void> => {
      await after
      while (world.phase !== 'ending') {
        await step(client)
        await client.sleep(client.chance.pick(pausesMs) * world.plan.leisure)
      }
    }
    this.#clients.push(world.spawn(role, main))
  }

  #report(problem: Problem | undefined): void {
    if (problem !== undefined) this.#world.report(problem)
  }

  #newRecord(client: Client, topic: Topic, state: KeyWrite['state']) {
    const index = client.chance.below(KEYS_PER_TOPIC)
    const history = this.#keys[topic][index]!
    const isTombstone = index < DELETABLE_KEYS && client.chance.chance(0.5)
    const write = history.begin({ id: `${this.#serial++}`, isTombstone, state })
    const record = {
      key: Buffer.from(history.name),
      value: isTombstone ? null : client.chance.bytes(100),
      timestampMs: client.env.clock.nowMs(),
      headers: [{ key: Buffer.from('id'), value: Buffer.from(write.id) }],
    }
    return { history, write, record }
  }

  async #write(client: Client, topic: Topic): Promise<void> {
    const place = { topic, partition: 0 }
    const sent = Array.from({ length: client.chance.pick([1, 1, 3, 10]) }, () => this.#newRecord(client, topic, 'sent'))
    const batch = buildBatch(
      sent.map(({ record }) => record),
      { codec: client.chance.pick(CODECS) },
    )
    const { outcome, response } = await client.call(produce, {
      to: place,
      version: 9,
      moment: 'produce',
      mayDelay: true,
      body: produceBody(place, batch),
      errorOf: ({ responses }) => responses[0]!.partitionResponses[0]!.errorCode,
    })
    if (outcome === 'UNSENT') for (const { history, write } of sent) history.onAborted(write)
    if (outcome !== 'NONE') return
    this.#world.acknowledged += 1
    const { baseOffset } = response!.responses[0]!.partitionResponses[0]!
    for (const [i, { history, write }] of sent.entries()) history.onCommitted((write.offset = baseOffset + i))
  }

  /** Runs transactions with one producer, until it fails. Its successor's `init` ends what it has left open. */
  async #transact(client: Client): Promise<void> {
    const options = {
      transactionalId: 'keys',
      transactionTimeoutMs: 3_000,
      producer: { lingerMs: 0, deliveryTimeoutMs: 1_000 },
    }
    const producer = new TransactionalProducer(client.cluster, options)
    try {
      await producer.init()
      while (this.#world.phase !== 'ending') await this.#runTransaction(client, producer)
    } catch (error) {
      if (!(error instanceof TransactionError || error instanceof ProduceError)) throw error
    } finally {
      producer.close()
    }
  }

  async #runTransaction(client: Client, producer: TransactionalProducer): Promise<void> {
    await producer.begin()
    const sent = []
    for (let i = client.chance.between(1, 5); i > 0; i--) {
      const topic = client.chance.pick(TOPICS)
      const { record, ...written } = this.#newRecord(client, topic, 'open')
      const { offset } = await producer.send({ topic, partition: 0, ...record })
      sent.push({ ...written, offset })
    }
    await client.sleep(client.chance.pick([0, 20, 150]))
    if (client.chance.chance(0.3)) {
      for (const { history, write } of sent) this.#report(history.onAborted(write))
      await producer.abort()
      this.#world.count('aborted key writes', sent.length)
    } else {
      for (const { write, offset } of sent) Object.assign(write, { state: 'sent', offset })
      await producer.commit()
      for (const { history, offset } of sent) history.onCommitted(offset)
      // The coordinator responds before it writes the markers.
      await Promise.all(
        sent.slice(0, 1).map(({ history }) => this.#lookUp(client, this.#topicOf(history), history, false)),
      )
    }
    await client.sleep(client.chance.pick([0, 60]) * this.#world.plan.leisure)
  }

  #topicOf(key: KeyHistory): Topic {
    return TOPICS.find((topic) => this.#keys[topic].includes(key))!
  }

  async #trim(client: Client): Promise<void> {
    const offset = Math.floor(Math.max(...this.#keys['trimmed-keys'].map(({ newestOffset }) => newestOffset)) * 0.7)
    if (offset <= this.#trimmedTo) return
    this.#trimmedTo = offset
    const { outcome } = await client.call(deleteRecords, {
      to: { topic: 'trimmed-keys', partition: 0 },
      version: 2,
      body: { topics: [{ name: 'trimmed-keys', partitions: [{ partitionIndex: 0, offset }] }], timeoutMs: 300 },
      errorOf: ({ topics }) => topics[0]!.partitions[0]!.errorCode,
    })
    if (outcome === 'NONE') this.#world.count('trims')
  }

  #lookUpAny(client: Client, topic: Topic): Promise<boolean> {
    return this.#lookUp(client, topic, client.chance.pick(this.#keys[topic]), client.chance.chance(0.1))
  }

  /** Resolves to whether the lookup was answered. */
  async #lookUp(client: Client, topic: Topic, key: KeyHistory, allowsStale: boolean): Promise<boolean> {
    const floor = allowsStale ? -1 : key.newestOffset
    const maxWaitMs = client.chance.pick([20, WAIT_MS])
    const { outcome, isRetriable, response } = await client.call(lookUpKeyApi, {
      // Any node may believe that it leads.
      to: client.misbehaves(0.3) ? client.chance.pick(this.#world.cluster.ids) : { topic, partition: 0 },
      version: 0,
      moment: 'key lookup',
      timeoutMs: maxWaitMs + 500,
      body: { topic, partitions: [0], key: Buffer.from(key.name), allowsStale, maxWaitMs },
      errorOf: ({ errorCode }) => errorCode,
    })
    if (outcome !== 'NONE') {
      if (!isRetriable)
        this.#report({ name: 'client-failed', where: client.name, text: `${outcome}: ${response?.errorMessage}` })
      return false
    }
    const [record] = response!.batch === null ? [] : recordsOf(response!.batch, 0)
    const answer = record && { id: Buffer.from(record.headers[0]!.value!).toString(), offset: record.offset }
    this.#world.count(answer === undefined ? 'keys not found' : 'keys found')
    this.#report(key.judge(answer, floor, topic === 'trimmed-keys' ? this.#trimmedTo : 0))
    return true
  }
}
