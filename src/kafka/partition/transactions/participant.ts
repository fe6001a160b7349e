// The partition leader's side of transactions: which batch may begin one, and which marker may end one. The epoch rules
// are those of Kafka's `ProducerAppendInfo`. Transaction version 1 keeps one producer epoch over many transactions, so
// joins and markers are also ordered by their positions in the coordinator's log. Those positions are known only for
// the current leader epoch.
//
// An accepted loss begins a new era, so comparing the eras of two epochs shows whether a loss lies between them.

import { assert } from '#foundation/base/assert.ts'
import { asLeaderEpoch, asOffset, type LeaderEpoch, type Offset } from '#foundation/base/brand.ts'
import { epochEraOf } from '#foundation/base/era.ts'
import { RESTORED_PRODUCER_ID_MIN } from '#foundation/base/producer-id-leap.ts'
import type { Clock, Logger } from '#foundation/env/env.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import * as header from '#foundation/records/batch-header.ts'
import { buildMarker, type StampedMarker } from '#foundation/records/markers.ts'
import type { AppendResult, ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import {
  type TxnCoordinatorLogPosition,
  isTxnLogPositionBefore,
  type TransactionMarker,
  type TransactionParticipant,
  type OngoingTransaction,
} from '#log/replicated-log/transaction-ports.ts'
import type {
  TxnVerificationGuard,
  ProducerAtEpoch,
  TransactionalAppender,
  TxnAppendRejection,
  TxnVerification,
} from '#log/replicated-log/transactional-appends.ts'
import { commitErrorCode, rejectionErrorCode } from '../errors.ts'
import { checkLeader } from '../leader-check.ts'
import type { ProducerTracker } from '../producers/producer-tracker.ts'
import type { OpenTransaction } from './transaction-index.ts'

const PRODUCER_EPOCH_MAX = 0x7fff
/**
 * The position for abort markers that this partition writes itself. It sorts last, so in-flight coordinator
 * confirmations become invalid.
 */
const AFTER_ALL_JOINS: TxnCoordinatorLogPosition = { coordinatorEpoch: Infinity, offset: Infinity }
/** Entries of expired producers are swept once the map exceeds twice the number of producers by this many. */
const SWEEP_SLACK = 64

const PREDATES_LOSS_MESSAGE =
  'this partition lost data while a transaction of the producer was open; abort the transaction'

/**
 * For one producer, the coordinator log position at which this partition was last added to a transaction, and the
 * markers since then.
 */
interface ProducerOrder {
  readonly join: TxnCoordinatorLogPosition | undefined
  /** The highest coordinator log position among those markers, and the partition offset of the last marker. */
  readonly marker: { readonly position: TxnCoordinatorLogPosition; readonly offset: Offset } | undefined
}

export interface PartitionTransactionsOptions {
  readonly log: ReplicatedLog
  readonly producers: ProducerTracker
  readonly clock: Clock
  readonly logger: Logger
  readonly isReadOnly: () => boolean
  /** Drops the state of the source cluster's producers, once a topic that a cluster link copied has become writable. */
  readonly forgetCopiedProducers: () => void
}

export class PartitionTransactions implements TransactionParticipant, TransactionalAppender {
  readonly #options: PartitionTransactionsOptions
  readonly #log: ReplicatedLog
  readonly #producers: ProducerTracker
  /** By producer id. */
  #orders: Map<number, ProducerOrder> | undefined
  #ordersEpoch: LeaderEpoch | undefined

  constructor(options: PartitionTransactionsOptions) {
    this.#options = options
    this.#log = options.log
    this.#producers = options.producers
  }

  /**
   * Call before asking the coordinator. Returns a guard, by which `admit` later detects a marker or a leader change in
   * between. Undefined if the transaction is already open here, or if the batch will be refused anyway.
   */
  beginJoin({ producerId, producerEpoch }: ProducerAtEpoch): TxnVerificationGuard | undefined {
    if (this.#unavailable() !== ErrorCode.NONE) return undefined
    const { state } = this.#producers
    if (producerEpoch < (state.get(producerId)?.producerEpoch ?? -1)) return undefined
    if (state.transactionIndex.openOf(producerId)?.producerEpoch === producerEpoch) return undefined
    const { role, logEnd } = this.#log
    return { producerId, producerEpoch, leaderEpoch: role.epoch, logEndOffset: logEnd.offset }
  }

  /**
   * Returns undefined if the transactional batch may be appended, which must then happen in the same event loop turn.
   */
  admit(batch: Uint8Array, join: TxnVerification | undefined): TxnAppendRejection | undefined {
    const unavailable = this.#unavailable()
    if (unavailable !== ErrorCode.NONE) {
      return refusal(unavailable, 'this node is not the leader, or is still loading producer state')
    }
    const { state } = this.#producers
    const producerId = header.producerIdAt(batch, 0)
    const producerEpoch = header.producerEpochAt(batch, 0)
    const current = state.get(producerId)?.producerEpoch ?? -1
    if (producerEpoch < current) {
      const message = `producer ${producerId} sent epoch ${producerEpoch}, but its current epoch is ${current}`
      return refusal(ErrorCode.INVALID_PRODUCER_EPOCH, message)
    }
    const open = state.transactionIndex.openOf(producerId)
    if (open?.producerEpoch === producerEpoch) {
      return this.#predatesLoss(open) ? refusal(ErrorCode.INVALID_TXN_STATE, PREDATES_LOSS_MESSAGE) : undefined
    }
    if (join === undefined || !this.#isValid(join, { producerId, producerEpoch })) {
      const message = 'the transaction ended or the leader changed before the batch was appended'
      return refusal(ErrorCode.NOT_ENOUGH_REPLICAS, message)
    }
    const failed = this.#abortSuperseded(open) ?? this.#abortRestored(producerId)
    if (failed === undefined) this.#setOrder(producerId, { join: join.position, marker: undefined })
    return failed
  }

  appendForCoordinator(
    batch: Uint8Array,
    { join, ...options }: Parameters<TransactionalAppender['appendForCoordinator']>[1],
  ): AppendResult | TxnAppendRejection {
    assert(header.isTransactionalAt(batch, 0), 'a batch without the transactional bit')
    return this.admit(batch, join) ?? this.#log.append(batch, options)
  }

  async writeMarker(marker: TransactionMarker): Promise<ErrorCode> {
    if (!this.#producers.isLoaded) await this.#producers.settled()
    const unavailable = this.#unavailable(marker.leaderEpoch)
    if (unavailable !== ErrorCode.NONE) return unavailable
    const obsolete = this.#obsolete(marker)
    if (obsolete === ErrorCode.NONE) return this.#writeOnce(marker)
    // Wait for the log to commit before reporting the marker as obsolete, because the coordinator then stops retrying
    // it.
    const error = commitErrorCode(await this.#log.whenCommitted(this.#log.logEnd))
    return error === ErrorCode.NONE ? obsolete : error
  }

  unendedTransactions(): readonly OngoingTransaction[] {
    const { role } = this.#log
    if (role.kind !== 'leader' || !this.#producers.isLoaded) return []
    return Array.from(this.#producers.state.transactionIndex.allOpen(), (open) => {
      const { producerId, producerEpoch, firstOffset, lastOffset } = open
      const endOffset = lastOffset + 1
      return { producerId, producerEpoch, firstOffset, endOffset, leaderEpoch: role.epoch }
    })
  }

  /**
   * Aborts a transaction that no coordinator knows. Fails if the transaction has grown since it was listed, because the
   * new batch may belong to the producer's next transaction.
   */
  async abortOrphan(listed: OngoingTransaction): Promise<ErrorCode> {
    const unavailable = this.#unavailable(listed.leaderEpoch)
    if (unavailable !== ErrorCode.NONE) return unavailable
    const open = this.#producers.state.transactionIndex.openOf(listed.producerId)
    const isSame =
      open?.producerEpoch === listed.producerEpoch &&
      open.firstOffset === listed.firstOffset &&
      open.lastOffset + 1 === listed.endOffset
    return isSame ? this.#outcomeOf(this.#abort(open)) : ErrorCode.INVALID_TXN_STATE
  }

  /** Why this partition cannot take part in transactions now, or NONE. Every such error is retriable. */
  #unavailable(leaderEpoch = -1): ErrorCode {
    const notLeader = checkLeader(this.#log.role, leaderEpoch)
    if (notLeader !== ErrorCode.NONE) return notLeader
    if (!this.#producers.isLoaded) return ErrorCode.NOT_LEADER_OR_FOLLOWER
    this.#options.forgetCopiedProducers()
    // Block transactions during a restore or link, because a marker would take an offset that a copied batch needs.
    return this.#options.isReadOnly() ? ErrorCode.NOT_ENOUGH_REPLICAS : ErrorCode.NONE
  }

  /**
   * Whether the coordinator's confirmation still applies to this batch. A marker that arrived in the meantime
   * invalidates it, unless that marker belongs to the producer's previous transaction.
   */
  #isValid({ guard, position }: TxnVerification, producer: ProducerAtEpoch): boolean {
    const isOfBatch = guard.producerId === producer.producerId && guard.producerEpoch === producer.producerEpoch
    if (!isOfBatch || guard.leaderEpoch !== this.#log.role.epoch) return false
    const { join, marker } = this.#orderOf(producer.producerId) ?? {}
    if (join !== undefined && isTxnLogPositionBefore(position, join)) return false
    if (marker === undefined || marker.offset < guard.logEndOffset) return true
    return isTxnLogPositionBefore(marker.position, position)
  }

  #obsolete(marker: TransactionMarker): ErrorCode {
    const { producerId, producerEpoch, position } = marker
    const { state } = this.#producers
    const entry = state.get(producerId)
    if (entry === undefined) return ErrorCode.NONE
    if (producerEpoch < entry.producerEpoch) return ErrorCode.INVALID_PRODUCER_EPOCH
    // In transaction version 2 the marker carries the bumped epoch, so a transaction that is open in that epoch is the
    // next one.
    const isNextOpen =
      marker.transactionVersion === 2 &&
      producerEpoch < PRODUCER_EPOCH_MAX &&
      state.transactionIndex.openOf(producerId)?.producerEpoch === producerEpoch
    if (isNextOpen) return ErrorCode.INVALID_PRODUCER_EPOCH
    const join = this.#orderOf(producerId)?.join
    const isFenced =
      position.coordinatorEpoch < (entry.marker?.coordinatorEpoch ?? -1) ||
      (join !== undefined && isTxnLogPositionBefore(position, join))
    return isFenced ? ErrorCode.TRANSACTION_COORDINATOR_FENCED : ErrorCode.NONE
  }

  /**
   * Appends the marker unless it is a retry of the last one. The coordinator retries every few seconds while the log
   * cannot commit, and each duplicate would use up reserved disk space.
   */
  async #writeOnce(marker: TransactionMarker): Promise<ErrorCode> {
    const { producerId, position } = marker
    const { coordinatorEpoch, offset } = position
    const last = this.#orderOf(producerId)?.marker
    if (last?.position.coordinatorEpoch !== coordinatorEpoch || last.position.offset !== offset) {
      const failed = this.#abortRestored(producerId) ?? this.#abortUnproven(marker)
      if (failed !== undefined) return failed.error
      return this.#outcomeOf(this.#append({ ...marker, coordinatorEpoch }, position))
    }
    const end = { epoch: this.#log.role.epoch, offset: asOffset(last.offset + 1) }
    return commitErrorCode(await this.#log.whenCommitted(end))
  }

  /**
   * Whether a loss was accepted in this partition since the transaction's last batch, so that its marker may be among
   * the lost.
   */
  #predatesLoss({ lastOffset }: Readonly<OpenTransaction>): boolean {
    const era = epochEraOf(this.#log.role.epoch)
    return era > 0 && lastOffset >= this.#log.logStart && epochEraOf(this.#log.epochs.epochAt(lastOffset)) < era
  }

  /**
   * Before a commit marker is written, aborts the open transaction if it predates an accepted loss. Its abort marker
   * may have been lost, and the commit of a later transaction would then commit its records too (law R9.19 in
   * docs/laws.md).
   */
  #abortUnproven(marker: TransactionMarker): TxnAppendRejection | undefined {
    const { producerId, producerEpoch, position } = marker
    const { state } = this.#producers
    const open = state.transactionIndex.openOf(producerId)
    if (open === undefined || !marker.committed) return undefined
    // Only transaction version 2 gives each transaction an epoch of its own.
    if (marker.transactionVersion === 2 && open.producerEpoch === producerEpoch - 1) return undefined
    if (this.#predatesLoss(open)) {
      return this.#abortSuperseded(
        open,
        'a transaction from before an accepted loss was aborted in this partition: its producer has committed, but perhaps a later one',
      )
    }
    // After a loss in the coordinator's log, the open records may include the committed ones, so an abort would be
    // wrong too.
    const joinedIn = (this.#orderOf(producerId)?.join ?? state.get(producerId)?.marker)?.coordinatorEpoch ?? 0
    if (epochEraOf(asLeaderEpoch(joinedIn)) < epochEraOf(asLeaderEpoch(position.coordinatorEpoch))) {
      const { firstOffset, lastOffset } = open
      this.#options.logger.warn('a commit may include aborted records, because its coordinator has lost data', {
        producerId,
        firstOffset,
        lastOffset,
      })
    }
    return undefined
  }

  /**
   * Aborts a transaction of this producer that was restored from a backup and is still open. A restore shifts producer
   * ids into a reserved range. A later backup and restore would map the live id and the shifted id to the same one, and
   * a single marker would then decide both transactions.
   */
  #abortRestored(producerId: number): TxnAppendRejection | undefined {
    const { transactionIndex } = this.#producers.state
    return this.#abortSuperseded(transactionIndex.openOf(producerId + RESTORED_PRODUCER_ID_MIN))
  }

  /**
   * Aborts a transaction that its producer has abandoned, so that its records do not become part of the producer's next
   * transaction.
   */
  #abortSuperseded(
    open: Readonly<OpenTransaction> | undefined,
    warning = 'an orphaned transaction was aborted: its producer began another',
  ): TxnAppendRejection | undefined {
    if (open === undefined) return undefined
    const { producerId, producerEpoch, firstOffset } = open
    const result = this.#abort(open)
    if (result.kind === 'rejected') {
      const message = 'an orphaned transaction of this producer could not be aborted yet'
      return refusal(rejectionErrorCode(result.reason), message)
    }
    this.#options.logger.warn(warning, { producerId, producerEpoch, firstOffset })
    return undefined
  }

  /** Appends an abort marker that fences neither the producer nor a coordinator. */
  #abort({ producerId, producerEpoch }: ProducerAtEpoch): AppendResult {
    const coordinatorEpoch = this.#producers.state.get(producerId)?.marker?.coordinatorEpoch ?? 0
    const marker = { producerId, producerEpoch, coordinatorEpoch, committed: false }
    return this.#append(marker, AFTER_ALL_JOINS)
  }

  #append(marker: StampedMarker, position: TxnCoordinatorLogPosition): AppendResult {
    const result = this.#log.append(buildMarker(marker, this.#options.clock.nowMs()))
    if (result.kind === 'rejected') return result
    const { join, marker: earlier } = this.#orderOf(marker.producerId) ?? {}
    const isLate = earlier !== undefined && isTxnLogPositionBefore(position, earlier.position)
    const highest = isLate ? earlier.position : position
    this.#setOrder(marker.producerId, { join, marker: { position: highest, offset: result.baseOffset } })
    return result
  }

  async #outcomeOf(result: AppendResult): Promise<ErrorCode> {
    if (result.kind === 'rejected') return rejectionErrorCode(result.reason)
    return commitErrorCode(await this.#log.whenCommitted(result.end))
  }

  #orderOf(producerId: number): ProducerOrder | undefined {
    return this.#ordersEpoch === this.#log.role.epoch ? this.#orders?.get(producerId) : undefined
  }

  #setOrder(producerId: number, order: ProducerOrder): void {
    const { epoch } = this.#log.role
    if (this.#orders === undefined || this.#ordersEpoch !== epoch) this.#orders = new Map()
    this.#ordersEpoch = epoch
    const { state } = this.#producers
    if (this.#orders.size > 2 * state.size + SWEEP_SLACK) {
      for (const id of this.#orders.keys()) if (state.get(id) === undefined) this.#orders.delete(id)
    }
    this.#orders.set(producerId, order)
  }
}

function refusal(error: ErrorCode, message: string): TxnAppendRejection {
  return { kind: 'refused', error, message }
}
