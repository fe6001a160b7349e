// This node's replica of the single partition that stores the schema registry. Every replica replays the log into a
// table in memory. The leader decides changes one at a time, each against a table that reflects its whole log, and
// appends the decision only if the log has not moved meanwhile.

import { asOffset } from '#foundation/base/brand.ts'
import { epochEraOf } from '#foundation/base/era.ts'
import { Limiter } from '#foundation/env/limiter.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { CoordinatorPartition } from '#log/replicated-log/coordinator-partition.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import type { RegistryOptions } from './cluster.ts'
import type { RegistryDecision } from './commands/context.ts'
import { RegistryError } from './errors.ts'
import { currentMinimumSchemaIds, randomSchemaIdLeap, skipSchemaIds } from './state/ids.ts'
import { assertRegistryBatch } from './state/invariants.ts'
import {
  decodeRegistryRecord,
  encodeRegistryRecord,
  type MinimumSchemaIds,
  type RegistryRecord,
} from './state/records.ts'
import { RegistryTable } from './state/table.ts'

/** The result when this node cannot answer as the leader and has certainly changed nothing. */
export const NOT_REGISTRY_LEADER = Symbol('not the leader')

const COMMIT_TIMEOUT_MS = 5000
const QUEUED_CHANGES_MAX = 256

export interface RegistryWrite {
  readonly topicId: string
  /** On the monotonic clock. After this time the caller has stopped waiting, so the change is dropped. */
  readonly deadlineMs: number
  /** Returns the records to append. `floors` are the lowest schema ids that it may assign. */
  decide(table: RegistryTable, floors: MinimumSchemaIds): Promise<RegistryDecision<unknown>>
}

export class RegistryPartition {
  readonly #env: RegistryOptions['env']
  readonly #log: ReplicatedLog
  readonly #partition: CoordinatorPartition<RegistryRecord>
  readonly #queue = new Limiter(1)
  #queued = 0
  #table = new RegistryTable()
  #appliedTo = 0
  #lastRecordMs = 0

  constructor(env: RegistryOptions['env'], log: ReplicatedLog) {
    this.#env = env
    this.#log = log
    this.#partition = new CoordinatorPartition<RegistryRecord>({
      env,
      log,
      commitTimeoutMs: () => COMMIT_TIMEOUT_MS,
      state: {
        encode: encodeRegistryRecord,
        decode: decodeRegistryRecord,
        apply: (record, { offset, timestampMs }) => {
          this.#table.apply(record)
          this.#appliedTo = offset + 1
          this.#lastRecordMs = timestampMs
        },
        clear: () => {
          this.#table = new RegistryTable()
          this.#appliedTo = 0
        },
        serve: () => undefined,
        resign: () => undefined,
      },
    })
    this.#partition.start()
  }

  get isLoading(): boolean {
    return this.#partition.isLoading
  }

  close(): void {
    this.#partition.close()
  }

  get table(): RegistryTable {
    return this.#table
  }

  /** The offset after the last applied record. */
  get appliedTo(): number {
    return this.#appliedTo
  }

  /** False during a replay, when the table may still hold what was deleted long ago. */
  get isLoaded(): boolean {
    return this.#partition.serving !== undefined || this.#appliedTo >= this.#log.highWatermark
  }

  /**
   * True if this node leads, and its table holds every change that was acknowledged before the call (law R9 in
   * docs/laws.md).
   */
  async confirm(): Promise<boolean> {
    return (await this.#partition.confirm()) === ErrorCode.NONE
  }

  /** Resolves to the decision's result once it is committed, or to NOT_REGISTRY_LEADER. Throws RegistryError. */
  async change(change: RegistryWrite): Promise<unknown> {
    if (this.#queued >= QUEUED_CHANGES_MAX) {
      throw new RegistryError('unavailable', `${QUEUED_CHANGES_MAX} changes are queued; try again.`)
    }
    this.#queued++
    await new Promise<void>((resolve) => this.#queue.run(resolve))
    try {
      return await this.#change(change)
    } finally {
      this.#queued--
      this.#queue.release()
    }
  }

  #minimumIds(topicId: string): MinimumSchemaIds {
    const { clock, random } = this.#env
    const { role, epochs } = this.#log
    const floors = currentMinimumSchemaIds(this.#table, topicId, clock.nowMs() - this.#lastRecordMs)
    // The first change in an era skips the schema ids that records lost before it may have assigned.
    const writtenEra = this.#appliedTo === 0 ? 0 : epochEraOf(epochs.epochAt(asOffset(this.#appliedTo - 1)))
    return writtenEra < epochEraOf(role.epoch) ? skipSchemaIds(this.#table, floors, randomSchemaIdLeap(random)) : floors
  }

  async #change({ topicId, deadlineMs, decide }: RegistryWrite): Promise<unknown> {
    const { clock } = this.#env
    const epoch = this.#partition.serving
    if (epoch === undefined || clock.monotonicMs() > deadlineMs) return NOT_REGISTRY_LEADER
    // Wait until the whole log is committed, because an earlier change may have timed out while still uncommitted.
    const end = this.#log.logEnd
    const earlier = await this.#log.whenCommitted(end)
    if (earlier.kind !== 'committed' || !(await this.confirm())) return NOT_REGISTRY_LEADER
    const table = this.#table
    const floors = this.#minimumIds(topicId)
    const [decided] = await Promise.allSettled([decide(table, floors)])
    const hasMoved = this.#partition.serving !== epoch || this.#log.logEnd.offset !== end.offset
    if (hasMoved || clock.monotonicMs() > deadlineMs) return NOT_REGISTRY_LEADER
    if (decided.status === 'rejected') throw decided.reason
    const { records, result } = decided.value
    if (records.length === 0) return result
    const first: RegistryRecord[] = floors === table.floors ? [] : [{ keytype: 'ID_FLOORS', key: {}, value: floors }]
    const batch = [...first, ...records]
    assertRegistryBatch(table, batch)
    const write = this.#partition.append(batch)
    const error = await write.settled
    if (error === ErrorCode.NONE) return result
    if (write.accepted) {
      throw new RegistryError(
        'timeout',
        'A majority of the replicas did not confirm the change, which may still take effect.',
      )
    }
    if (error === ErrorCode.NOT_COORDINATOR) return NOT_REGISTRY_LEADER
    throw new RegistryError('storeError', 'The change is too large for one record batch.')
  }
}
