// Decides when the coordinator of one `__transaction_state` partition may send commit markers, so that cuts are
// consistent (law R13 in docs/laws.md). The gate has three jobs:
// - It gives each commit marker its stamp, which can be compared with a cut.
// - While a cut is being taken, a hold delays the commit markers of new decisions.
// - To close the cut, it waits until the markers of all earlier commits are committed.

import { assert } from '#foundation/base/assert.ts'
import { asOffset } from '#foundation/base/brand.ts'
import type { Position } from '#foundation/base/position.ts'
import { Condition } from '#foundation/env/condition.ts'
import type { Env } from '#foundation/env/env.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { CommitStamp } from '#foundation/records/markers.ts'
import { outcomeErrorCode } from '#log/replicated-log/coordinator-errors.ts'
import type { CoordinatorPartition } from '#log/replicated-log/coordinator-partition.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import type { MarkerTarget, PendingTransactionMarkers } from './marker-sender.ts'
import type { CloseCutResult } from './rpc/messages.ts'
import type { TransactionCluster } from './transaction-cluster.ts'

export interface MarkerHold {
  /** The log end when the hold began. The hold delays the commit markers of the decisions from here on. */
  readonly position: Position
  release(): void
  /**
   * Confirms that this node has been the coordinator since the hold began, and waits for the commit markers below the
   * position.
   */
  close(): Promise<CloseCutResult>
}

export interface MarkerGateOptions {
  readonly env: Pick<Env, 'timers'>
  readonly log: Pick<ReplicatedLog, 'id' | 'logEnd' | 'epochs' | 'whenCommitted'>
  readonly coordinator: Pick<CoordinatorPartition<unknown>, 'serving' | 'confirm'>
  readonly cluster: Pick<TransactionCluster, 'clusterId' | 'offsetsTopic'>
  /** The prepared transactions that this node is completing. */
  readonly rounds: () => Iterable<PendingTransactionMarkers>
}

/**
 * Shorter than the time for which an RPC is served, so that the response can name the partition that lacks a marker.
 */
const CLOSE_MS_MAX = 2_000

export class MarkerGate {
  readonly #options: MarkerGateOptions
  readonly #origin: Pick<CommitStamp, 'clusterId' | 'stateTopicId' | 'partition'>
  readonly #holds = new Set<MarkerHold>()
  readonly #released = new Condition()
  readonly #marked = new Condition()
  #skippedMarkers = 0

  constructor(options: MarkerGateOptions) {
    const { cluster, log } = options
    // A log's id is its topic's id, a hyphen, and its partition.
    const hyphen = log.id.lastIndexOf('-')
    const [stateTopicId, partition] = [log.id.slice(0, hyphen), Number(log.id.slice(hyphen + 1))]
    this.#options = options
    this.#origin = { clusterId: cluster.clusterId(), stateTopicId, partition }
  }

  /** Resolves with the stamp once the commit markers of the decision at `offset` may be sent. */
  async admit(offset: number): Promise<CommitStamp> {
    const stamp = { ...this.#origin, epoch: this.#options.log.epochs.epochAt(asOffset(offset)), offset }
    await this.#released.until(() => !this.#isHeld(offset))
    return stamp
  }

  hold(): MarkerHold {
    const { log, coordinator } = this.#options
    const [position, epoch, skipped] = [{ ...log.logEnd }, coordinator.serving, this.#skippedMarkers]
    assert(position.epoch === epoch, "a cut's position is not in the coordinator's epoch (law R13.2)")
    const hold: MarkerHold = {
      position,
      release: () => {
        this.#holds.delete(hold)
        this.#released.wake()
      },
      close: async () => {
        const result = await this.#close(position, () => coordinator.serving === epoch)
        return this.#skippedMarkers === skipped ? result : resultOf(ErrorCode.TRANSACTION_COORDINATOR_FENCED)
      },
    }
    this.#holds.add(hold)
    return hold
  }

  /** Call when a transaction's markers are all committed. */
  noteMarked(): void {
    this.#marked.wake()
  }

  /** Call when a partition will never get a commit marker that it should have. */
  noteSkipped(): void {
    this.#skippedMarkers++
  }

  resign(): void {
    this.#marked.wake()
  }

  #isHeld(offset: number): boolean {
    for (const { position } of this.#holds) if (offset >= position.offset) return true
    return false
  }

  async #close(position: Position, isServing: () => boolean): Promise<CloseCutResult> {
    const { env, log, coordinator } = this.#options
    if (!isServing()) return resultOf(ErrorCode.NOT_COORDINATOR)
    const error = outcomeErrorCode(await log.whenCommitted(position)) || (await coordinator.confirm())
    if (error !== ErrorCode.NONE) return resultOf(error)
    await this.#marked.until(() => this.#unmarkedBelow(position) === undefined, CLOSE_MS_MAX, env)
    if (!isServing()) return resultOf(ErrorCode.NOT_COORDINATOR)
    const waitsFor = this.#unmarkedBelow(position)
    return waitsFor === undefined ? resultOf(ErrorCode.NONE) : { errorCode: ErrorCode.REQUEST_TIMED_OUT, waitsFor }
  }

  /** Returns a partition that still needs the commit marker of a decision below the position. */
  #unmarkedBelow({ offset }: Position): MarkerTarget | undefined {
    for (const { marker, remaining } of this.#options.rounds()) {
      if (!marker.committed || marker.position.offset >= offset || remaining.size === 0) continue
      // Prefer to name a data partition. The marker for `__consumer_offsets` is written last, so it is not the cause.
      const { offsetsTopic } = this.#options.cluster
      const targets = [...remaining]
      return targets.find(({ topic }) => topic !== offsetsTopic) ?? targets[0]
    }
    return undefined
  }
}

const resultOf = (errorCode: ErrorCode): CloseCutResult => ({ errorCode, waitsFor: null })
