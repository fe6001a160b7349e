// Serializes the transitions of each transactional id. The table changes only on commit, so an id may have only one
// write in flight; otherwise a timeout and an EndTxn could both decide its transaction. Commands that arrive meanwhile
// are decided in order once that write is applied, and share the next write.

import type { Clock } from '#foundation/env/env.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { outcomeErrorCode } from '#log/replicated-log/coordinator-errors.ts'
import type { CoordinatorPartition } from '#log/replicated-log/coordinator-partition.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import type { TxnCoordinatorLogPosition } from '#log/replicated-log/transaction-ports.ts'
import type { ProducerIdAndEpoch, TransactionMetadata } from './transaction-metadata.ts'
import type { TransactionRecord } from './transaction-records.ts'
import type { TransactionTable } from './transaction-table.ts'
import type { TransactionTransition, TransitionContext } from './transitions.ts'

/** Decides a command's transition. It may be called several times, and only the last result is used. */
export type DecideTransition = (
  current: TransactionMetadata | undefined,
  context: TransitionContext,
) => TransactionTransition

export interface TransitionResult {
  readonly errorCode: ErrorCode
  readonly producer?: ProducerIdAndEpoch | undefined
  /** The position of the id's latest record. Present only if the result was committed or confirmed. */
  readonly position?: TxnCoordinatorLogPosition
  /** Whether the command's own record was committed. */
  readonly wrote?: boolean
}

export interface TransitionQueueOptions {
  readonly clock: Clock
  readonly log: Pick<ReplicatedLog, 'readBarrier'>
  readonly coordinatorPartition: CoordinatorPartition<TransactionRecord>
  readonly table: TransactionTable
  /** Resolves to undefined if no producer id is available right now. */
  readonly nextProducerId: () => Promise<number | undefined>
}

interface Command {
  readonly decide: DecideTransition
  readonly freshProducerId: number | undefined
  readonly deadlineMs: number
  readonly resolve: (result: TransitionResult | 'needs-producer-id') => void
}

interface Decided {
  readonly command: Command
  readonly transition: Extract<TransactionTransition, { kind: 'respond' }>
}

/** The queue of one transactional id. It exists while the id has commands waiting or a write in flight. */
interface Lane {
  waiting: Command[]
  /**
   * The offset of the last record appended for this id. No further command runs until the table has applied that
   * record.
   */
  writtenOffset: number
  isScheduled: boolean
}

/** How long a command waits for its turn before the client is told to retry. */
const WAIT_MS_MAX = 2_000
const SWEEP_MS = 500

export class TransitionQueue {
  readonly #options: TransitionQueueOptions
  readonly #lanes = new Map<string, Lane>()
  #isSweeping = false

  constructor(options: TransitionQueueOptions) {
    this.#options = options
  }

  /**
   * Resolves once the transition is committed or, if it writes nothing, once leadership is confirmed (law R9 in
   * docs/laws.md). An unknown outcome is a retriable error. With `first`, the command goes ahead of those already
   * waiting.
   */
  async submit(id: string, decide: DecideTransition, first = false): Promise<TransitionResult> {
    let freshProducerId: number | undefined
    for (;;) {
      const result = await this.#enqueue(id, { decide, freshProducerId }, first)
      if (result !== 'needs-producer-id') return result
      freshProducerId = await this.#options.nextProducerId()
      if (freshProducerId === undefined) return { errorCode: ErrorCode.COORDINATOR_LOAD_IN_PROGRESS }
    }
  }

  /** Fails all waiting commands, because this node is no longer the coordinator. */
  resign(): void {
    for (const { waiting } of this.#lanes.values()) {
      for (const { resolve } of waiting) resolve({ errorCode: ErrorCode.NOT_COORDINATOR })
    }
    this.#lanes.clear()
    this.#isSweeping = false
  }

  #enqueue(
    id: string,
    asked: Pick<Command, 'decide' | 'freshProducerId'>,
    first: boolean,
  ): Promise<TransitionResult | 'needs-producer-id'> {
    const { coordinatorPartition, clock } = this.#options
    return new Promise((resolve) => {
      if (coordinatorPartition.unavailable !== ErrorCode.NONE)
        return resolve({ errorCode: coordinatorPartition.unavailable })
      const lane = this.#lanes.getOrInsertComputed(id, () => ({ waiting: [], writtenOffset: -1, isScheduled: false }))
      const command = { ...asked, deadlineMs: clock.monotonicMs() + WAIT_MS_MAX, resolve }
      if (first) lane.waiting.unshift(command)
      else lane.waiting.push(command)
      this.#sweepLater()
      if (lane.isScheduled) return
      // Run in a microtask, so that the commands of one RPC share a write.
      lane.isScheduled = true
      void Promise.resolve().then(() => {
        lane.isScheduled = false
        return this.#run(id, lane)
      })
    })
  }

  #run(id: string, lane: Lane): void {
    const { coordinatorPartition, table } = this.#options
    const coordinatorEpoch = coordinatorPartition.serving
    if (coordinatorEpoch === undefined || this.#lanes.get(id) !== lane) return
    if (table.lastOffset < lane.writtenOffset) return
    const { records, decided } = this.#decide(id, lane)
    if (records.length > 0) {
      const write = coordinatorPartition.append(records)
      const offset = write.baseOffset + records.length - 1
      void write.settled.then((error) => respond(decided, error, { coordinatorEpoch, offset }))
      // If the append was rejected, the periodic sweep runs this id's remaining commands.
      if (!write.accepted) return
      lane.writtenOffset = offset
      void write.ended.then(() => this.#run(id, lane))
      return
    }
    if (lane.waiting.length === 0) this.#lanes.delete(id)
    if (decided.length === 0) return
    const position = { coordinatorEpoch, offset: table.get(id)?.offset ?? -1 }
    void this.#options.log.readBarrier().then((outcome) => {
      const isDeposed = coordinatorPartition.serving !== coordinatorEpoch
      const error = isDeposed ? ErrorCode.NOT_COORDINATOR : outcomeErrorCode(outcome)
      return respond(decided, error, position)
    })
  }

  /** Decides the id's queued commands in order. Commands that must wait for a transaction to complete stay queued. */
  #decide(id: string, lane: Lane): { records: TransactionRecord[]; decided: Decided[] } {
    const nowMs = this.#options.clock.nowMs()
    const records: TransactionRecord[] = []
    const decided: Decided[] = []
    const commands = lane.waiting
    lane.waiting = []
    let current = this.#options.table.get(id)?.metadata
    for (const command of commands) {
      const { decide, freshProducerId } = command
      const transition = decide(current, { nowMs, freshProducerId })
      if (transition.kind === 'needs-producer-id') {
        command.resolve(transition.kind)
        continue
      }
      if (transition.kind === 'wait') lane.waiting.push(command)
      else decided.push({ command, transition })
      const { next } = transition
      if (next === undefined) continue
      if (next?.state === 'Ongoing' && records.at(-1)?.metadata?.state === 'Ongoing') records.pop()
      records.push({ transactionalId: id, metadata: next })
      current = next ?? undefined
    }
    return { records, decided }
  }

  #sweepLater(): void {
    if (this.#isSweeping) return
    this.#isSweeping = true
    this.#options.coordinatorPartition.after(SWEEP_MS, () => {
      this.#isSweeping = false
      this.#sweep()
      if (this.#lanes.size > 0) this.#sweepLater()
    })
  }

  #sweep(): void {
    const nowMs = this.#options.clock.monotonicMs()
    for (const [id, lane] of this.#lanes) {
      for (const { deadlineMs, resolve } of lane.waiting) {
        if (deadlineMs <= nowMs) resolve({ errorCode: ErrorCode.CONCURRENT_TRANSACTIONS })
      }
      lane.waiting = lane.waiting.filter(({ deadlineMs }) => deadlineMs > nowMs)
      this.#run(id, lane)
    }
  }
}

/** Resolves the decided commands. `error` is the outcome of the write or read barrier that they depend on. */
function respond(decided: readonly Decided[], error: ErrorCode, position: TxnCoordinatorLogPosition): void {
  for (const { command, transition } of decided) {
    const { errorCode, producer, next } = transition
    command.resolve(
      error === ErrorCode.NONE ? { errorCode, producer, position, wrote: next !== undefined } : { errorCode: error },
    )
  }
}
