// The groups that this node coordinates in one partition, and the write path for changing them. Changes are decided
// immediately, in request order, against state that includes all pending writes. Each response waits until that state
// is committed.

import { epochEraOf } from '#foundation/base/era.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { CoordinatorPartition } from '#log/replicated-log/coordinator-partition.ts'
import { type AwakeTime, awakeTime } from './awake-time.ts'
import { ClassicGroups } from './classic/classic-groups.ts'
import { type Group, isReplaceable } from './group.ts'
import type { GroupCoordinatorOptions } from './group-api.ts'
import type { GroupLimits } from './group-limits.ts'
import { GroupWriteBatch, GroupError } from './group-write-batch.ts'
import type { GroupOffsetStore } from './group-offset-store.ts'
import { InheritedTimeouts } from './inherited-timeouts.ts'
import { MemberUsers } from './member-users.ts'
import type { SavedProgress } from './progress-records.ts'
import type { OffsetsTopicRecord, StoredGroups } from './stored-groups.ts'

export interface CoordinatedGroupsOptions extends GroupCoordinatorOptions {
  readonly coordinatorPartition: CoordinatorPartition<OffsetsTopicRecord>
  readonly stored: StoredGroups
  readonly offsets: GroupOffsetStore
  readonly progress: SavedProgress
  readonly limits: GroupLimits
}

interface GroupSize {
  readonly members: number
  readonly bytes: number
  /** The memory of all members on the node. */
  readonly nodeBytes: number
}

export class CoordinatedGroups {
  readonly env: CoordinatedGroupsOptions['env']
  readonly configs: CoordinatedGroupsOptions['configs']
  readonly metadata: CoordinatedGroupsOptions['metadata']
  readonly shareState: CoordinatedGroupsOptions['shareState']
  readonly coordinatorPartition: CoordinatedGroupsOptions['coordinatorPartition']
  readonly stored: StoredGroups
  readonly offsets: GroupOffsetStore
  readonly memberUsers = new MemberUsers()
  readonly progress: SavedProgress
  readonly limits: GroupLimits
  readonly classic: ClassicGroups
  /** A clock and timers that stand still while this process is frozen, so that a pause expires no member. */
  readonly awake: AwakeTime
  /** Shortens the timeouts of loaded members that were already silent when this node last coordinated them. */
  readonly inherited: InheritedTimeouts
  /** True once this node's metadata is at least as new as any that an earlier coordinator acted on. */
  isMetadataCurrent = false
  /** Empty while this node is not the partition's coordinator. */
  readonly #groups = new Map<string, Group>()
  readonly #losses: CoordinatedGroupsOptions['losses']

  constructor(options: CoordinatedGroupsOptions) {
    this.env = options.env
    this.configs = options.configs
    this.metadata = options.metadata
    this.shareState = options.shareState
    this.coordinatorPartition = options.coordinatorPartition
    this.stored = options.stored
    this.offsets = options.offsets
    this.progress = options.progress
    this.limits = options.limits
    this.#losses = options.losses
    this.awake = awakeTime(options.env, options.frozenMs ?? (() => 0))
    this.inherited = new InheritedTimeouts(this.awake.clock)
    this.classic = new ClassicGroups(this)
  }

  get groups(): ReadonlyMap<string, Group> {
    return this.#groups
  }

  /** The era of this partition's own log, while this node is its coordinator. */
  get logEra(): number {
    const { serving } = this.coordinatorPartition
    return serving === undefined ? 0 : epochEraOf(serving)
  }

  /**
   * Whether a running member's group, or its conversion from another type, may have been lost. The member must then be
   * told to join again, because clients treat GROUP_ID_NOT_FOUND as fatal. No loss needs to be known: a cluster that
   * replaces a destroyed one can't tell which groups that one had.
   */
  mayHaveLost(groupId: string): boolean {
    const group = this.#groups.get(groupId)
    return group === undefined || isReplaceable(group)
  }

  /** Any log's loss counts, since a snapshot may be older than `__consumer_offsets` itself. */
  get knowsOfLoss(): boolean {
    return this.logEra > 0 || this.#losses?.hasLosses === true
  }

  /**
   * Adds and starts the group. If it replaces another, that group's pending requests fail with REBALANCE_IN_PROGRESS.
   */
  add(group: Group): void {
    const replaced = this.#groups.get(group.groupId)
    replaced?.stop(ErrorCode.REBALANCE_IN_PROGRESS)
    replaced?.memory.setParent(undefined)
    group.memory.setParent(this.limits.members)
    this.#groups.set(group.groupId, group)
    group.start?.()
  }

  remove(group: Group, errorCode: ErrorCode): void {
    this.#groups.delete(group.groupId)
    group.stop(errorCode)
    group.memory.setParent(undefined)
  }

  /**
   * Runs `decide` and appends its records synchronously. `decide` finds the group in `batch.group`, and creates or
   * converts it with `batch.replace`; a new group counts against `chronik.groups.max`. Resolves once everything that
   * the decision wrote or read is committed.
   */
  async write<Response>(
    groupId: string,
    decide: (batch: GroupWriteBatch) => Response | GroupError,
  ): Promise<Response | GroupError> {
    if (this.coordinatorPartition.unavailable !== ErrorCode.NONE)
      return new GroupError(this.coordinatorPartition.unavailable)
    const before = this.#groups.get(groupId)
    const batch = new GroupWriteBatch(before)
    const size = {
      members: before?.memberCount ?? 0,
      bytes: before?.memory.bytes ?? 0,
      nodeBytes: this.limits.members.bytes,
    }
    let response = rollBackOnThrow(batch, () => decide(batch))
    if (!(response instanceof GroupError)) response = this.#checkLimits(batch, before === undefined, size) ?? response
    if (response instanceof GroupError) {
      batch.rollBack()
      // Confirm leadership before returning the error, because a deposed coordinator must not fence a member or report
      // a group as missing.
      const error = (await this.coordinatorPartition.flushed(groupId)) || (await this.coordinatorPartition.confirm())
      return error === ErrorCode.NONE ? response : new GroupError(error)
    }
    const error = await this.#append(groupId, batch)
    return error === ErrorCode.NONE ? response : new GroupError(error)
  }

  /**
   * A linearizable read of the group (law R9 in docs/laws.md). The result of `answer` must not reference mutable group
   * state.
   */
  async read<Response>(
    groupId: string,
    answer: (group: Group | undefined) => Response | GroupError,
  ): Promise<Response | GroupError> {
    const unconfirmed = (await this.coordinatorPartition.confirm()) || this.coordinatorPartition.unavailable
    if (unconfirmed !== ErrorCode.NONE) return new GroupError(unconfirmed)
    const response = answer(this.#groups.get(groupId))
    const error = await this.coordinatorPartition.flushed(groupId)
    return error === ErrorCode.NONE ? response : new GroupError(error)
  }

  #checkLimits({ group, hasMemberUpdate }: GroupWriteBatch, isNew: boolean, before: GroupSize): GroupError | undefined {
    if (group === undefined) return undefined
    if (isNew && !this.limits.mayAddGroup()) {
      const message =
        'The coordinator has reached its limit of groups (chronik.groups.max), or of memory for their offsets (chronik.memory.bytes).'
      return new GroupError(ErrorCode.POLICY_VIOLATION, message)
    }
    if (!hasMemberUpdate) return undefined
    const error =
      group.memberCount > before.members
        ? this.limits.admitMember(group.memory.bytes, before.nodeBytes)
        : this.limits.admitGrowth(group.memory.bytes - before.bytes, before.nodeBytes)
    if (error === ErrorCode.NONE) return undefined
    return new GroupError(error, "The coordinator's memory for group members is full (chronik.memory.bytes).")
  }

  #append(groupId: string, batch: GroupWriteBatch): Promise<ErrorCode> {
    const { records, group } = batch
    const write =
      records.length === 0
        ? undefined
        : rollBackOnThrow(batch, () => this.coordinatorPartition.append(records, { key: groupId }))
    if (write?.accepted === false) {
      batch.rollBack()
    } else if (this.coordinatorPartition.serving !== undefined) {
      if (group !== undefined && group !== this.#groups.get(groupId)) this.add(group)
      batch.runEffects()
    }
    return write?.settled ?? this.coordinatorPartition.flushed(groupId)
  }
}

/**
 * Rolls the batch back if `run` throws (say, on a string too long to encode), so that the group never gets ahead of the
 * log.
 */
function rollBackOnThrow<Result>(batch: GroupWriteBatch, run: () => Result): Result {
  try {
    return run()
  } catch (error) {
    batch.rollBack()
    throw error
  }
}
