// The applications of the positions simulation. Each records what it has received, and starts again after an error.

import { KafkaError, ClientError, RequestError, throwIfError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { CONSUMER_DEFAULTS } from '#clients/client/consumer/consumer-options.ts'
import { fetchBatches } from '#clients/client/consumer/fetch-request.ts'
import { decodeRecordsFromOffset } from '#clients/client/consumer/fetched-batch.ts'
import { GroupConsumer } from '#clients/client/consumer/group-consumer.ts'
import { GroupMember } from '#clients/client/consumer/group-member.ts'
import { fetchCommittedWithEpochs } from '#clients/client/consumer/group-offsets.ts'
import type { Membership } from '#clients/client/consumer/membership.ts'
import { ServerAssignedMember } from '#clients/client/consumer/server-assigned-member.ts'
import { findOffsets } from '#clients/client/partition-offsets.ts'
import { ShareConsumer } from '#clients/client/share/share-consumer.ts'
import { TransactionError } from '#clients/client/transactions/transaction-error.ts'
import { TransactionalProducer } from '#clients/client/transactions/transactional-producer.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { offsetCommit } from '#foundation/protocol/messages/offset-commit.ts'
import { completeBatchSizeAt, leaderEpochAt } from '#foundation/records/batch-header.ts'
import type { GroupPlan } from './plan.ts'

export const PARTITION = { topic: 'events', partition: 0 }
/** Sessions outlast the outages, so that a member keeps its position unless the coordinator removes it. */
export const SESSION_MS = 120_000
export const HEARTBEAT_MS = 500
export const TIMEOUT_MS = 2_000
const POLL_MS = 300
const OFFSET_COMMIT_VERSION = 9

export interface StoredRecord {
  readonly offset: number
  readonly epoch: number
  readonly value: string
}

export const isClientFailure = (error: unknown): boolean =>
  [KafkaError, RequestError, ClientError, TransactionError].some((type) => error instanceof type)

/** One fetch from the leader, without any check for truncation. Throws the client's errors. */
export async function fetchFrom(client: Cluster, offset: number, fetchWaitMs = 0): Promise<StoredRecord[]> {
  if (client.leaderOf(PARTITION.topic, 0) === undefined) await client.refresh([PARTITION.topic])
  const leader = client.leaderOf(PARTITION.topic, 0)
  if (leader === undefined) throw new KafkaError(ErrorCode.LEADER_NOT_AVAILABLE, 'fetch')
  const wanted = [{ ...PARTITION, offset, leaderEpoch: -1 }]
  const at = { node: leader.node, lane: 'main' } as const
  const [answer] = (await fetchBatches(client, at, wanted, { ...CONSUMER_DEFAULTS, fetchWaitMs })).values()
  throwIfError(answer?.errorCode ?? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, 'fetch')
  const { bytes } = answer!
  const records: StoredRecord[] = []
  for (let start = 0, size; (size = completeBatchSizeAt(bytes, start)) !== undefined; start += size) {
    const epoch = leaderEpochAt(bytes, start)
    for (const record of decodeRecordsFromOffset(bytes.subarray(start, start + size), offset).records) {
      records.push({ offset: record.offset, epoch, value: Buffer.from(record.value!).toString() })
    }
  }
  return records
}

interface Application {
  /** Receives and commits once. Throws the client's errors. */
  step(): Promise<void>
  close(): Promise<void>
}

export class Reader {
  readonly plan: GroupPlan
  readonly received = new Set<string>()
  /** False while a `silent` group must not commit. */
  commits: boolean
  readonly #client: Cluster
  readonly #note: (text: string) => void
  #isWanted = false
  #running: Promise<void> = Promise.resolve()

  constructor(client: Cluster, plan: GroupPlan, note: (text: string) => void) {
    this.#client = client
    this.plan = plan
    this.#note = note
    this.commits = plan.life !== 'silent'
  }

  get isRunning(): boolean {
    return this.#isWanted
  }

  start(): void {
    this.#isWanted = true
    this.#running = this.#run()
  }

  /** Resolves once the reader has left its group. */
  stop(): Promise<void> {
    this.#isWanted = false
    return this.#running
  }

  async #run(): Promise<void> {
    const { kind, client } = this.plan
    const application =
      kind === 'share' ? this.#worker() : client === 'own' ? this.#ownConsumer() : this.#otherConsumer()
    while (this.#isWanted) await this.#tolerate(application.step())
    await this.#tolerate(application.close())
  }

  async #tolerate(work: Promise<void>): Promise<void> {
    try {
      await work
    } catch (error) {
      if (!isClientFailure(error)) throw error
      this.#note(`${this.plan.name}: ${String(error)}`)
      await sleepFor(this.#client.env.timers, POLL_MS)
      await Promise.allSettled([this.#client.refresh([PARTITION.topic])])
    }
  }

  get #membership() {
    const timers = { sessionTimeoutMs: SESSION_MS, rebalanceTimeoutMs: TIMEOUT_MS, heartbeatMs: HEARTBEAT_MS }
    return { groupId: this.plan.name, topics: [PARTITION.topic], ...timers }
  }

  #worker(): Application {
    const consumer = new ShareConsumer(this.#client, { groupId: this.plan.name, topics: [PARTITION.topic] })
    return {
      step: async () => {
        const records = await consumer.poll(POLL_MS)
        for (const { value } of records) this.received.add(Buffer.from(value!).toString())
        await Promise.all(records.map((record) => consumer.acknowledge(record, 'accept')))
      },
      close: () => consumer.close(),
    }
  }

  #ownConsumer(): Application {
    const protocol = this.plan.kind === 'classic' ? 'classic' : 'consumer'
    const options = { ...this.#membership, protocol, startAt: 'beginning', autoCommitMs: undefined } as const
    const consumer = new GroupConsumer(this.#client, options)
    return {
      step: async () => {
        for (const { value } of await consumer.poll(POLL_MS)) this.received.add(Buffer.from(value!).toString())
        if (this.commits) await consumer.tryCommit()
      },
      close: () => consumer.close(),
    }
  }

  /** Behaves as kafkajs does: it trusts its position while it is a member, and goes to the log end if that is out of range. */
  #otherConsumer(): Application {
    const [client, { name, kind, client: style }] = [this.#client, this.plan]
    const member: Membership =
      kind === 'classic'
        ? new GroupMember(client, this.#membership, () => undefined)
        : new ServerAssignedMember(client, { ...this.#membership, kind: 'consumer' }, () => undefined)
    const commit = style === 'transactional' ? this.#transactionalCommit(member) : this.#plainCommit(member)
    let position: { offset: number; epoch: number; committed: number } | undefined
    let isOwner = false
    return {
      step: async () => {
        if (!member.isStable) {
          position = undefined
          isOwner = (await member.join()).length > 0
        }
        if (!isOwner) return sleepFor(client.env.timers, POLL_MS)
        if (position === undefined) {
          const [found] = await fetchCommittedWithEpochs(member.coordinator, name, [PARTITION], TIMEOUT_MS, true)
          const { offset = 0, leaderEpoch = -1 } = found ?? {}
          position = { offset, epoch: style === 'no epoch' ? -1 : leaderEpoch, committed: offset }
        }
        try {
          for (const { offset, epoch, value } of await fetchFrom(client, position.offset, POLL_MS)) {
            this.received.add(value)
            position.offset = offset + 1
            if (style === 'record epoch') position.epoch = epoch
          }
        } catch (error) {
          if (!(error instanceof KafkaError) || error.code !== ErrorCode.OFFSET_OUT_OF_RANGE) throw error
          position.offset = (await findOffsets(client, [{ ...PARTITION, at: 'end' }]))[0]!.offset
        }
        if (!this.commits || position.committed === position.offset) return
        await commit(position.offset, position.epoch)
        position.committed = position.offset
      },
      close: () => member.leave().finally(() => member.stop()),
    }
  }

  #plainCommit(member: Membership): (offset: number, epoch: number) => Promise<void> {
    return (committedOffset, committedLeaderEpoch) => {
      const { generationId: generationIdOrMemberEpoch, memberId } = member.committer
      const topics = [
        {
          name: PARTITION.topic,
          partitions: [{ partitionIndex: 0, committedOffset, committedLeaderEpoch, committedMetadata: '' }],
        },
      ]
      const request = { groupId: this.plan.name, generationIdOrMemberEpoch, memberId, topics }
      return member.coordinator.call({ timeoutMs: TIMEOUT_MS }, async (connection) => {
        const response = await connection.request(offsetCommit, () => request, { versionMax: OFFSET_COMMIT_VERSION })
        throwIfError(response.topics[0]!.partitions[0]!.errorCode, 'commit')
      })
    }
  }

  /** A consumer of the classic protocol commits without its generation, as kafkajs does. */
  #transactionalCommit(member: Membership): (offset: number) => Promise<void> {
    const { name, kind } = this.plan
    let producer: TransactionalProducer | undefined
    return async (offset) => {
      const current =
        producer ??
        new TransactionalProducer(this.#client, {
          transactionalId: name,
          timeoutMs: TIMEOUT_MS,
          transactionTimeoutMs: 2 * TIMEOUT_MS,
        })
      const isNew = producer === undefined
      producer = undefined
      try {
        if (isNew) await current.init()
        await current.begin()
        await current.sendOffsets(name, [{ ...PARTITION, offset }], kind === 'classic' ? undefined : member.committer)
        // The transaction stays open for a while, so that a loss may find its offset pending.
        await sleepFor(this.#client.env.timers, POLL_MS)
        await current.commit()
        producer = current
      } finally {
        if (producer === undefined) current.close()
      }
    }
  }
}
