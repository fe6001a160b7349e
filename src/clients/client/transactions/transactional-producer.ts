// A transactional producer (KIP-98, KIP-890): records and a group's offsets become visible together, or not at all.
//
//   new -> init -> ready -> begin -> open -> commit -> committing -> ready
//   open, committing -> (a failure) -> abortable
//   open, abortable -> abort -> aborting -> ready
//   any state -> (fenced, or a fatal error) -> failed
//
// Methods throw TransactionError, whose `kind` says what to do next, and ClientError `invalid` for a call that the
// state forbids. Only `send` may overlap with other calls.

import { assert } from '#foundation/base/assert.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { ClientError, isTransient, KafkaError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import { type CommittedOffset, NON_MEMBER_COMMITTER, type OffsetCommitter } from '../consumer/group-offsets.ts'
import { type ProducedRecordMetadata, ProduceError, type ProducerIdentity } from '../producer/produce-batch.ts'
import type { ProducerOptions } from '../producer/producer-options.ts'
import type { ProduceOutcome } from '../producer/submission.ts'
import type { Producer } from '../producer/producer.ts'
import type { ProducerRecord } from '../producer/record-partitioner.ts'
import { classifyTransactionError, isProducerFencedError, TransactionError } from './transaction-error.ts'
import { type TransactionProtocol, TransactionRequests } from './transaction-requests.ts'
import { TransactionWriter } from './transaction-writer.ts'

export interface TransactionalProducerOptions {
  readonly transactionalId: string
  /** transaction.timeout.ms: the coordinator aborts a transaction that stays open longer. Default: 60 s. */
  readonly transactionTimeoutMs?: number
  /** Default: 2 where the cluster has finalized `transaction.version` 2, otherwise 1. */
  readonly protocol?: TransactionProtocol
  /** max.block.ms: how long each request to a coordinator is retried. Default: 60 s. */
  readonly timeoutMs?: number
  readonly producer?: Partial<ProducerOptions>
}

export type TransactionalProducerState = 'new' | 'ready' | 'open' | 'abortable' | 'committing' | 'aborting' | 'failed'

const TIMEOUT_MS_DEFAULT = 60_000

/** What the producer knows of its current transaction. */
class Progress {
  /** True once something was sent, so that the coordinator may have an open transaction. */
  isStarted = false
  /** Protocol 1: the groups whose offsets partition the coordinator has added. */
  readonly groups = new Set<string>()
  /** True if an EndTxn request got no definite response. */
  mayHaveEnded = false
}

export class TransactionalProducer {
  readonly #cluster: Cluster
  readonly #options: TransactionalProducerOptions
  readonly #requests: TransactionRequests
  #state: TransactionalProducerState = 'new'
  /** Set in the states `abortable` and `failed`. */
  #failure: TransactionError | undefined
  #protocol: TransactionProtocol = 1
  #identity: ProducerIdentity | undefined
  #writer: TransactionWriter | undefined
  #progress = new Progress()
  /** True if the current epoch must not be used for another transaction. */
  #needsEpoch = false
  #isBusy = false

  constructor(cluster: Cluster, options: TransactionalProducerOptions) {
    this.#cluster = cluster
    this.#options = options
    this.#requests = new TransactionRequests(cluster, {
      transactionalId: options.transactionalId,
      timeoutMs: options.timeoutMs ?? TIMEOUT_MS_DEFAULT,
    })
  }

  get state(): TransactionalProducerState {
    return this.#state
  }

  /** Why the state is `abortable` or `failed`. */
  get failure(): TransactionError | undefined {
    return this.#failure
  }

  /** The transaction protocol in use. Valid after `init`. */
  get protocol(): TransactionProtocol {
    return this.#protocol
  }

  get identity(): ProducerIdentity | undefined {
    return this.#identity
  }

  /** Fences earlier producers with this id, and waits until their last transaction is complete. */
  init(): Promise<void> {
    return this.#step('init', ['new'], async () => {
      try {
        const supported = await this.#requests.supportedProtocol()
        this.#protocol = this.#options.protocol ?? supported
        if (this.#protocol > supported) {
          throw new ClientError('invalid', 'the cluster does not support transaction version 2')
        }
        await this.#newEpoch()
      } catch (error) {
        throw this.#interrupted(error)
      }
      this.#enter('ready')
    })
  }

  /**
   * Begins a transaction. This is local, except in protocol 1 after a failure, when it bumps the epoch to fence delayed
   * requests of the previous transaction.
   */
  begin(): Promise<void> {
    return this.#step('begin', ['ready'], async () => {
      try {
        if (this.#needsEpoch) await this.#newEpoch()
      } catch (error) {
        throw this.#interrupted(error)
      }
      if (this.#writer === undefined || this.#writer.isBroken) this.#writer = this.#newWriter()
      this.#writer.begin(this.#currentIdentity())
      this.#progress = new Progress()
      this.#enter('open')
    })
  }

  /**
   * Like `Producer.send`. Any failure, including a full buffer, makes the transaction abortable and is thrown by
   * `commit`, so the caller need not check the result.
   */
  send(record: ProducerRecord): Promise<ProducedRecordMetadata> {
    const writer = this.#openWriter()
    const sent = writer instanceof ProduceError ? Promise.reject(writer) : writer.send(record)
    sent.catch(() => undefined)
    return sent
  }

  /** Like `Producer.sendAll`, with the failures of `send`. */
  sendAll(records: readonly ProducerRecord[]): Promise<readonly ProduceOutcome[]> {
    const writer = this.#openWriter()
    return writer instanceof ProduceError ? Promise.resolve(records.map(() => writer)) : writer.sendAll(records)
  }

  /** The producer for a record of the open transaction, or the refusal if the transaction has failed. */
  #openWriter(): Producer | ProduceError {
    if (this.#state === 'open' && this.#writer !== undefined) {
      this.#progress.isStarted = true
      return this.#writer.producer
    }
    if (this.#failure === undefined) throw new ClientError('invalid', `send in the state ${this.#state}`)
    return new ProduceError('refused', this.#failure.message, this.#failure.error)
  }

  /** Resolves when the buffer is at most half full. */
  async whenRoom(): Promise<void> {
    await this.#writer?.producer.whenRoom()
  }

  /** Resolves when every record is acknowledged or has failed. */
  async flush(): Promise<void> {
    await this.#writer?.producer.flush()
  }

  /**
   * Commits `offsets` with the transaction. Pass the consumer's `committer`, so that the group can fence a former
   * member.
   */
  sendOffsets(
    groupId: string,
    offsets: readonly CommittedOffset[],
    committer: OffsetCommitter = NON_MEMBER_COMMITTER,
  ): Promise<void> {
    return this.#step('sendOffsets', ['open'], async () => {
      if (offsets.length === 0) return
      const identity = this.#currentIdentity()
      const progress = this.#progress
      progress.isStarted = true
      try {
        if (this.#protocol === 1 && !progress.groups.has(groupId)) {
          await this.#requests.addOffsets(identity, groupId)
          progress.groups.add(groupId)
        }
        const group = { ...committer, groupId }
        await this.#requests.commitOffsets(this.#protocol, identity, group, offsets)
      } catch (error) {
        throw this.#fail(classifyTransactionError(error))
      }
    })
  }

  /**
   * Flushes, then commits. When it resolves the commit is durable; readers see the records once the markers are
   * written.
   */
  commit(): Promise<void> {
    return this.#step('commit', ['open', 'committing'], async () => {
      this.#enter('committing')
      await this.flush()
      if (this.#failure !== undefined) throw this.#failure
      try {
        await this.#end(true)
      } catch (error) {
        throw this.#commitFailure(error)
      }
      this.#enter('ready')
    })
  }

  /** Fails the records that are not yet acknowledged, then aborts the transaction. */
  abort(): Promise<void> {
    return this.#step('abort', ['open', 'abortable', 'aborting'], async () => {
      this.#enter('aborting')
      await this.#writer?.giveUp()
      try {
        await this.#end(false)
      } catch (error) {
        if (!this.#wasNeverOpen(error)) throw this.#interrupted(error)
        this.#needsEpoch = true
      }
      this.#enter('ready')
    })
  }

  /** Stops at once. The coordinator aborts an open transaction at its timeout, or when the id is initialized again. */
  close(): void {
    this.#fail(new TransactionError('fatal', new ClientError('closed', 'the producer is closed')))
  }

  async #step(name: string, allowed: readonly TransactionalProducerState[], run: () => Promise<void>): Promise<void> {
    if (this.#isBusy) throw new ClientError('invalid', `${name}: another call has not finished`)
    if (!allowed.includes(this.#state)) {
      throw this.#failure ?? new ClientError('invalid', `${name} in the state ${this.#state}`)
    }
    this.#isBusy = true
    try {
      await run()
    } finally {
      this.#isBusy = false
    }
  }

  #enter(state: TransactionalProducerState): void {
    if (this.#state === 'failed') return
    this.#state = state
    this.#failure = undefined
  }

  #fail(failure: TransactionError): TransactionError {
    if (this.#state === 'failed') return this.#failure ?? failure
    if (failure.kind === 'abortable') {
      this.#state = 'abortable'
      return (this.#failure ??= failure)
    }
    this.#state = 'failed'
    this.#failure = failure
    this.#requests.close()
    const writer = this.#writer
    // Defer the close, because the failure may come from inside the writer.
    this.#cluster.env.timers.soon(() => writer?.close())
    return failure
  }

  /**
   * Converts an error from a repeatable call: a transient error becomes `unknown`, and any other error fails the
   * producer.
   */
  #interrupted(error: unknown): TransactionError {
    if (isTransient(error) && this.#state !== 'failed') return new TransactionError('unknown', error)
    return this.#fail(new TransactionError(isProducerFencedError(error) ? 'fenced' : 'fatal', error))
  }

  #commitFailure(error: unknown): TransactionError {
    if (!this.#progress.mayHaveEnded) {
      return isTransient(error) ? this.#interrupted(error) : this.#fail(classifyTransactionError(error))
    }
    // Report the outcome as unknown, even for PRODUCER_FENCED, because an earlier EndTxn attempt may have committed the
    // transaction.
    const unknown = new TransactionError('unknown', error)
    if (!isTransient(error)) this.#fail(unknown)
    return unknown
  }

  /**
   * Whether an abort failed only because the coordinator never opened the transaction, as in protocol 1 when no
   * partition was added.
   */
  #wasNeverOpen(error: unknown): boolean {
    if (this.#protocol !== 1 || !(error instanceof KafkaError)) return false
    const isConfirmed = this.#writer?.hasAddedPartitions === true || this.#progress.groups.size > 0
    return error.code === ErrorCode.INVALID_TXN_STATE && !isConfirmed
  }

  async #end(committed: boolean): Promise<void> {
    const progress = this.#progress
    if (!progress.isStarted) return
    this.#identity = await this.#requests.end(
      this.#protocol,
      this.#currentIdentity(),
      committed,
      () => (progress.mayHaveEnded = true),
    )
    // Protocol 1 needs a new epoch if a delayed request could act on the next transaction (KAFKA-17754), or if a
    // sequence has a gap.
    this.#needsEpoch = this.#protocol === 1 && (this.#requests.hasStrayRequest || this.#writer?.isBroken === true)
  }

  async #newEpoch(): Promise<void> {
    const timeoutMs = this.#options.transactionTimeoutMs ?? TIMEOUT_MS_DEFAULT
    this.#identity = await this.#requests.init(timeoutMs, this.#identity)
    this.#requests.hasStrayRequest = false
    this.#needsEpoch = false
  }

  #newWriter(): TransactionWriter {
    return new TransactionWriter(this.#cluster, {
      transactionalId: this.#options.transactionalId,
      protocol: this.#protocol,
      requests: this.#requests,
      producer: this.#options.producer ?? {},
      failed: (error) => void this.#fail(classifyTransactionError(error)),
    })
  }

  #currentIdentity(): ProducerIdentity {
    assert(this.#identity !== undefined, 'the producer is not initialized')
    return this.#identity
  }
}
