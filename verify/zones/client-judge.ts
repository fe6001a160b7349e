// Uses a simulated cluster as applications do, and remembers what it acknowledged. It asks the cluster nothing about its replicas.

import assert from 'node:assert/strict'
import { messageOfError } from '#foundation/base/error-text.ts'
import { addAcls } from '#clients/client/admin/acls.ts'
import { alterConfig } from '#clients/client/admin/configs.ts'
import { createTopic, deleteTopic } from '#clients/client/admin/topics.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { Consumer } from '#clients/client/consumer/consumer.ts'
import { commitOffsets, fetchCommitted, NON_MEMBER_COMMITTER } from '#clients/client/consumer/group-offsets.ts'
import { Coordinator } from '#clients/client/coordinator.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { retryKafkaRequest } from '#clients/client/retrying.ts'
import { offsetsPartitionForGroup } from '#kafka/groups/group-partition.ts'
import { ACL_OPERATION_ALL, PatternType, Permission } from '#foundation/security/acls/acl-binding.ts'
import { AclResource } from '#foundation/security/acls/acl-operations.ts'
import type { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { consumeFromShareGroup, initTransactionalProducer } from '#node/server/testing/transaction-script.ts'

const COORDINATOR_PARTITIONS = 3
const TIMEOUT_MS = 30_000
const [RECORDS, JOBS, SHARE_GROUP] = ['records', 'jobs', 'workers']

export const JUDGE_CONFIGS = {
  'offsets.topic.num.partitions': String(COORDINATOR_PARTITIONS),
  'transaction.state.log.num.partitions': String(COORDINATOR_PARTITIONS),
  'share.coordinator.state.topic.num.partitions': '1',
}

/** One id for each coordinator partition. Group ids and transactional ids are hashed alike. */
const IDS = [
  ...new Map(
    Array.from({ length: 20 }, (_, i) => [offsetsPartitionForGroup(`id-${i}`, COORDINATOR_PARTITIONS), `id-${i}`]),
  ).values(),
]

export class ClientJudge {
  readonly #cluster: SimCluster
  /** The acknowledged values of each partition, in order. */
  readonly #acknowledged: string[][]
  /** The number of completed calls of `expectService`, which is also the offset that each group has committed. */
  #round = 0

  constructor(cluster: SimCluster, partitions: number) {
    this.#cluster = cluster
    this.#acknowledged = Array.from({ length: partitions }, () => [])
  }

  async createTopics(replicas: number): Promise<void> {
    await this.#cluster.create(RECORDS, { partitions: this.#acknowledged.length, replicas })
    await this.#cluster.create(JOBS, { replicas })
    await this.#attempt('configure the share group', (client) =>
      alterConfig(client, { type: 'group', name: SHARE_GROUP }, { 'share.auto.offset.reset': 'earliest' }),
    )
  }

  /** Looking for a coordinator creates its topic. */
  async createInternalTopics(): Promise<void> {
    await this.expectOffsets('before there are any')
    await this.#attempt('begin a transaction', (client) => initTransactionalProducer(client, IDS[0]!))
  }

  /** The topics then have ACLs of their own, so that the nodes have something to enforce. */
  addAcls(): Promise<void> {
    const allowed = {
      resourceType: AclResource.topic,
      patternType: PatternType.literal,
      operation: ACL_OPERATION_ALL,
      permission: Permission.allow,
    }
    const acls = [RECORDS, JOBS].map((name) => ({
      ...allowed,
      resourceName: name,
      principal: 'User:ANONYMOUS',
      host: '*',
    }))
    return this.#attempt('add ACLs', (client) => addAcls(client, acls))
  }

  /** Everything that "keeps serving" means. Each part uses a new client, which has no metadata yet. */
  async expectService(when: string): Promise<void> {
    await this.#attempt(`write ${when}`, (client) => this.#write(client))
    await this.expectOffsets(when)
    await this.#attempt(`commit offsets ${when}`, (client) => Promise.all(IDS.map((id) => this.#commit(client, id))))
    await this.#attempt(`commit transactions ${when}`, async (client) => {
      for (const [at, id] of IDS.entries()) await this.#transact(client, id, at % this.#acknowledged.length)
    })
    await this.#attempt(`use a share group ${when}`, (client) => this.#runJob(client))
    await this.#attempt(`create a topic ${when}`, async (client) => {
      await createTopic(client, { name: 'created', partitions: 1, replicationFactor: 1 }, { repeat: true })
      await deleteTopic(client, 'created', { repeat: true })
    })
    this.#round++
    await this.expectRecords(when)
  }

  async expectRecords(when: string): Promise<void> {
    const read = this.#acknowledged.map((): string[] => [])
    await this.#attempt(`read ${when}`, async (client) => {
      const consumer = new Consumer(client, { isolation: 'read_committed' })
      consumer.assign(read.map((_, partition) => ({ topic: RECORDS, partition, from: 'beginning' })))
      while (read.flat().length < this.#acknowledged.flat().length) {
        for (const { partition, value } of await consumer.poll(100))
          read[partition]!.push(Buffer.from(value!).toString())
      }
      consumer.close()
    })
    assert.deepEqual(read, this.#acknowledged, `clients read other records than they wrote ${when}`)
  }

  async expectOffsets(when: string): Promise<void> {
    const fetch = async (client: Cluster, groupId: string): Promise<number> => {
      const coordinator = new Coordinator(client, groupId)
      const [found] = await retryKafkaRequest(client, { timeoutMs: TIMEOUT_MS }, () =>
        fetchCommitted(coordinator, groupId, [{ topic: RECORDS, partition: 0 }], TIMEOUT_MS, true),
      )
      return found?.offset ?? 0
    }
    const groups = IDS.flatMap((id) => [id, transactionalGroupOf(id)])
    const offsets = await this.#attempt(`fetch offsets ${when}`, (client) =>
      Promise.all(groups.map((groupId) => fetch(client, groupId))),
    )
    assert.deepEqual(new Set(offsets), new Set([this.#round]), `groups have lost their offsets ${when}`)
  }

  async #write(client: Cluster): Promise<void> {
    const producer = new Producer(client, { lingerMs: 0 })
    const value = `plain ${this.#round}`
    const sent = this.#acknowledged.map(async (values, partition) => {
      await producer.send({ topic: RECORDS, partition, key: null, value: Buffer.from(value) })
      values.push(value)
    })
    await Promise.all(sent)
  }

  #commit(client: Cluster, groupId: string): Promise<void> {
    const offsets = [{ topic: RECORDS, partition: 0, offset: this.#round + 1 }]
    return commitOffsets(new Coordinator(client, groupId), groupId, offsets, NON_MEMBER_COMMITTER, TIMEOUT_MS)
  }

  async #transact(client: Cluster, id: string, partition: number): Promise<void> {
    const producer = await initTransactionalProducer(client, id)
    const value = `transaction ${id} ${this.#round}`
    await producer.begin()
    await producer.send({ topic: RECORDS, partition, key: null, value: Buffer.from(value) })
    await producer.sendOffsets(transactionalGroupOf(id), [{ topic: RECORDS, partition: 0, offset: this.#round + 1 }])
    await producer.commit()
    this.#acknowledged[partition]!.push(value)
  }

  /** An earlier job would come first if the share group had lost its state. */
  async #runJob(client: Cluster): Promise<void> {
    const job = `job ${this.#round}`
    await new Producer(client, { lingerMs: 0 }).send({ topic: JOBS, partition: 0, key: null, value: Buffer.from(job) })
    assert.deepEqual(await consumeFromShareGroup(client, { groupId: SHARE_GROUP, topics: [JOBS] }, 1), [job])
  }

  async #attempt<Result>(what: string, use: (client: Cluster) => Promise<Result>): Promise<Result> {
    const host = this.#cluster.simulation.host('application')
    try {
      return await this.#cluster.settle(use(this.#cluster.client(host.boot())), 2 * TIMEOUT_MS)
    } catch (error) {
      throw new Error(`clients cannot ${what}: ${messageOfError(error)}`, { cause: error })
    } finally {
      host.kill()
    }
  }
}

const transactionalGroupOf = (id: string): string => `${id}-in-transactions`
