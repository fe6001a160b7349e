// The requests of one transactional producer to its transaction coordinator and to group coordinators. Each retries
// transient errors until `timeoutMs` has passed, and throws KafkaError, RequestError or ClientError.

import { VERSION } from '#foundation/base/version.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { addOffsetsToTxn } from '#foundation/protocol/messages/add-offsets-to-txn.ts'
import { addPartitionsToTxn } from '#foundation/protocol/messages/add-partitions-to-txn.ts'
import { apiVersions } from '#foundation/protocol/messages/api-versions.ts'
import { endTxn } from '#foundation/protocol/messages/end-txn.ts'
import { initProducerId } from '#foundation/protocol/messages/init-producer-id.ts'
import { txnOffsetCommit } from '#foundation/protocol/messages/txn-offset-commit.ts'
import { ClientError, isTransient, KafkaError, RequestError, throwIfError } from '../client-error.ts'
import type { Cluster, ConnectionPoolKey } from '../cluster.ts'
import type { BrokerConnection } from '../connection.ts'
import { Coordinator } from '../coordinator.ts'
import {
  type CommittedOffset,
  haveTopicIds,
  type OffsetCommitter,
  throwIfRefused,
  topicsOfCommit,
} from '../consumer/group-offsets.ts'
import { byTopic, type TopicPartition } from '../partition-offsets.ts'
import type { ProducerIdentity } from '../producer/produce-batch.ts'

/**
 * Protocol 1 is KIP-98. In protocol 2 (KIP-890) every transaction bumps the epoch, and brokers add partitions to it
 * themselves.
 */
export type TransactionProtocol = 1 | 2

/** The highest request versions for each transaction protocol. The broker infers the protocol from these versions. */
export const TRANSACTION_API_VERSIONS_MAX = {
  1: { produce: 11, endTxn: 4, txnOffsetCommit: 4 },
  2: { produce: 13, endTxn: 5, txnOffsetCommit: 5 },
} as const

/** The TxnOffsetCommit version that identifies topics by id. It belongs to protocol 2. */
const OFFSETS_BY_TOPIC_ID_VERSION = 6
/** The highest AddPartitionsToTxn version for clients. Later versions are used only between brokers. */
const ADD_PARTITIONS_VERSION_MAX = 3
/**
 * A short first backoff, because the usual error, CONCURRENT_TRANSACTIONS, lasts only the milliseconds that the
 * previous transaction's markers take.
 */
const FIRST_BACKOFF_MS = 10

export class TransactionRequests {
  readonly #cluster: Cluster
  readonly #transactionalId: string
  readonly #timeoutMs: number
  /** A separate set of connections, which keeps these requests from waiting behind produce requests. */
  readonly #lane: ConnectionPoolKey
  readonly #coordinator: Coordinator
  #group: { readonly id: string; readonly coordinator: Coordinator } | undefined
  readonly #closing = new AbortController()
  /**
   * True if a request got no response and may still reach the broker. `TransactionalProducer` resets it after bumping
   * the epoch.
   */
  hasStrayRequest = false

  constructor(cluster: Cluster, options: { readonly transactionalId: string; readonly timeoutMs: number }) {
    this.#cluster = cluster
    this.#transactionalId = options.transactionalId
    this.#timeoutMs = options.timeoutMs
    this.#lane = cluster.openLane()
    this.#coordinator = new Coordinator(cluster, options.transactionalId, this.#lane, 'transaction')
  }

  /** Sends a fresh ApiVersions request, because the feature may have been finalized after the connection was opened. */
  supportedProtocol(): Promise<TransactionProtocol> {
    return this.#call(this.#coordinator, async (connection) => {
      const { errorCode, finalizedFeatures } = await connection.request(apiVersions, () => ({
        clientSoftwareName: 'chronik',
        clientSoftwareVersion: VERSION,
      }))
      throwIfError(errorCode, 'ApiVersions')
      const feature = finalizedFeatures.find(({ name }) => name === 'transaction.version')
      return (feature?.maxVersionLevel ?? 0) >= 2 ? 2 : 1
    })
  }

  /**
   * With `current`, bumps this producer's own epoch (KIP-360). Without it, fences every earlier producer with this
   * transactional id.
   */
  init(transactionTimeoutMs: number, current?: ProducerIdentity): Promise<ProducerIdentity> {
    return this.#call(this.#coordinator, async (connection) => {
      const { errorCode, producerId, producerEpoch } = await connection.request(initProducerId, () => ({
        transactionalId: this.#transactionalId,
        transactionTimeoutMs,
        ...current,
      }))
      throwIfError(errorCode, `initialize transactional id ${this.#transactionalId}`)
      return { producerId, producerEpoch }
    })
  }

  addPartitions(identity: ProducerIdentity, partitions: readonly TopicPartition[]): Promise<void> {
    return this.#call(this.#coordinator, async (connection) => {
      const { resultsByTopicV3AndBelow: results } = await connection.request(
        addPartitionsToTxn,
        () => ({
          v3AndBelowTransactionalId: this.#transactionalId,
          v3AndBelowProducerId: identity.producerId,
          v3AndBelowProducerEpoch: identity.producerEpoch,
          v3AndBelowTopics: byTopic(partitions).map(([name, list]) => ({
            name,
            partitions: list.map(({ partition }) => partition),
          })),
        }),
        { versionMax: ADD_PARTITIONS_VERSION_MAX },
      )
      const errors = results.flatMap(({ name, resultsByPartition }) =>
        resultsByPartition
          .filter(({ partitionErrorCode }) => partitionErrorCode !== ErrorCode.NONE)
          .map(({ partitionIndex, partitionErrorCode: code }) => ({
            code,
            context: `add ${name}-${partitionIndex} to the transaction`,
          })),
      )
      const cause = errors.find(({ code }) => code !== ErrorCode.OPERATION_NOT_ATTEMPTED)
      const error = cause ?? errors[0]
      if (error !== undefined) throw new KafkaError(error.code, error.context)
    })
  }

  addOffsets(identity: ProducerIdentity, groupId: string): Promise<void> {
    return this.#call(this.#coordinator, async (connection) => {
      const { errorCode } = await connection.request(addOffsetsToTxn, () => ({
        transactionalId: this.#transactionalId,
        ...identity,
        groupId,
      }))
      throwIfError(errorCode, `add the offsets of group ${groupId} to the transaction`)
    })
  }

  commitOffsets(
    protocol: TransactionProtocol,
    identity: ProducerIdentity,
    group: OffsetCommitter & { readonly groupId: string },
    offsets: readonly CommittedOffset[],
  ): Promise<void> {
    const { groupId } = group
    if (this.#group?.id !== groupId) {
      this.#group = { id: groupId, coordinator: new Coordinator(this.#cluster, groupId, this.#lane) }
    }
    const isById = protocol === 2 && haveTopicIds(offsets)
    return this.#call(this.#group.coordinator, async (connection) => {
      const { topics } = await connection.request(
        txnOffsetCommit,
        () => ({
          transactionalId: this.#transactionalId,
          ...identity,
          groupId,
          generationIdOrMemberEpoch: group.generationId,
          memberId: group.memberId,
          groupInstanceId: group.groupInstanceId,
          topics: topicsOfCommit(offsets),
        }),
        { versionMax: isById ? OFFSETS_BY_TOPIC_ID_VERSION : TRANSACTION_API_VERSIONS_MAX[protocol].txnOffsetCommit },
      )
      throwIfRefused(`offset of group ${groupId}`, offsets, topics)
    })
  }

  /**
   * Sends EndTxn, and returns the identity for the next transaction. `onUncertain` is called for each failed attempt
   * that may still have ended the transaction.
   */
  end(
    protocol: TransactionProtocol,
    identity: ProducerIdentity,
    committed: boolean,
    onUncertain: () => void,
  ): Promise<ProducerIdentity> {
    const transactionalId = this.#transactionalId
    return this.#call(this.#coordinator, async (connection) => {
      try {
        const { errorCode, producerId, producerEpoch } = await connection.request(
          endTxn,
          () => ({ transactionalId, ...identity, committed }),
          { versionMax: TRANSACTION_API_VERSIONS_MAX[protocol].endTxn },
        )
        throwIfError(errorCode, `${committed ? 'commit' : 'abort'} transaction ${transactionalId}`)
        return producerId < 0 ? identity : { producerId, producerEpoch }
      } catch (error) {
        if (mayHaveEnded(error)) onUncertain()
        throw error
      }
    })
  }

  /** Requests in flight fail, and none is retried. */
  close(): void {
    this.#closing.abort()
    this.#cluster.closeLane(this.#lane)
  }

  #call<T>(coordinator: Coordinator, attempt: (connection: BrokerConnection) => Promise<T>): Promise<T> {
    const limits = { timeoutMs: this.#timeoutMs, firstBackoffMs: FIRST_BACKOFF_MS, signal: this.#closing.signal }
    return coordinator.call({ ...limits, final: 'UNKNOWN_TOPIC_ID' }, async (connection) => {
      if (this.#closing.signal.aborted) {
        this.#cluster.closeLane(this.#lane)
        throw new ClientError('closed', 'the producer is closed')
      }
      try {
        return await attempt(connection)
      } catch (error) {
        if (error instanceof RequestError && error.mayBeDone) this.hasStrayRequest = true
        throw error
      }
    })
  }
}

/**
 * Whether a failed EndTxn may still have taken effect. This includes NOT_COORDINATOR, since the coordinator may have
 * lost leadership after its write.
 */
function mayHaveEnded(error: unknown): boolean {
  if (error instanceof RequestError) return error.mayBeDone
  if (!(error instanceof KafkaError)) return false
  if (error.code === ErrorCode.COORDINATOR_LOAD_IN_PROGRESS) return false
  return isTransient(error) || error.code === ErrorCode.UNKNOWN_SERVER_ERROR
}
