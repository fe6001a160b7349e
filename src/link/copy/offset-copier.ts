// Copies the committed offsets of consumer groups and the start offsets and delivery state of share groups.

import { assert } from '../../base/assert.ts'
import { messageOfError } from '../../base/error-text.ts'
import { type GroupCommittedOffsets, startOffsetsOf } from '../../client/admin/all-offsets.ts'
import { KafkaError } from '../../client/client-error.ts'
import type { ConnectionPoolKey } from '../../client/cluster.ts'
import { Coordinator } from '../../client/coordinator.ts'
import { fetchCommitted } from '../../client/consumer/group-offsets.ts'
import { clientPartitionKey } from '../../client/partition-offsets.ts'
import { retryKafkaRequest } from '../../client/retrying.ts'
import { shareOffsetsAtCoordinator } from '../../client/share/admin-share-offsets.ts'
import { ErrorCode, errorMessage, isRetriable } from '../../protocol/error-codes.ts'
import type { RequestInputOf } from '../../protocol/message.ts'
import { commitLinkedOffsets } from '../../protocol/messages/link.ts'
import { type CopiedShareState, copiedStateBelow, NO_COPIED_STATE } from '../../protocol/share-state-port.ts'
import { isExpectedLinkError, type LinkOptions } from '../link-types.ts'
import type { PartitionCopyState } from './partition-copy.ts'
import type { TopicCopyState } from './topic-copy.ts'

/** The number of groups copied concurrently. Their requests are pipelined to hide the round trips. */
const GROUPS_AT_ONCE = 400
/** Connections per coordinator. They are dedicated to the copier, so that progress reports do not queue behind offset commits. */
const LANES = 4
export const OFFSETS_PER_REQUEST = 1_000
/** Unchanged offsets are written again at this interval, so that they do not expire in the destination. */
const REWRITE_MS = 600_000

/** Errors that mean a group has moved to the destination, where its own offsets take precedence. */
export const MOVED_GROUP_REASONS: ReadonlyMap<number, string> = new Map([
  [ErrorCode.UNKNOWN_MEMBER_ID, 'it has active members in the destination'],
  [ErrorCode.NON_EMPTY_GROUP, 'it has active members in the destination'],
  [ErrorCode.OFFSET_OUT_OF_RANGE, 'it has read further in the destination than in the source'],
  [ErrorCode.GROUP_ID_NOT_FOUND, 'it is another type of group in the destination'],
])
const BEHIND =
  'it has active members in the destination, and would repeat or skip records: stop them during the promotion'

/** Leaves out the group's name, so that groups with the same problem are listed together. */
const groupReason = (error: unknown): string =>
  error instanceof KafkaError ? `${error.error}: ${errorMessage(error.code)}` : messageOfError(error)

export const groupOffsetsErrorReason = (error: unknown): string =>
  error instanceof KafkaError && error.error === 'GROUP_AUTHORIZATION_FAILED'
    ? "the link's user lacks the Describe ACL on it in the source"
    : `the source does not return its offsets (${groupReason(error)})`

interface CopiedOffset {
  readonly copy: PartitionCopyState
  readonly offset: number
  readonly metadata: string | null
  readonly shareState: CopiedShareState
}

const isSameState = (a: CopiedShareState, b = NO_COPIED_STATE): boolean =>
  a.endOffset === b.endOffset && Buffer.compare(a.data, b.data) === 0

/** `ahead`: the group may have progress in the destination that the source lacks. `stale`: it has none, but another state. */
type HistoryDifference = 'ahead' | 'stale'

interface GroupCopy {
  /** Set once a write has ended. Until then, the group does not count as copied. */
  wasTried?: boolean
  readonly coordinator: Coordinator
  /** The offsets that the destination is known to hold, and since when (monotonic). */
  readonly written: WeakMap<PartitionCopyState, CopiedOffset & { readonly atMs: number }>
  /** The error codes of the last round. */
  errors: Set<number>
  /** Why the last round ended early. */
  failure?: string | undefined
  /** True if the group has members in the destination, and a lower offset there than in the source. */
  isBehind?: boolean
}

export class OffsetCopier {
  readonly #options: LinkOptions
  #groups = new Map<string, GroupCopy>()
  readonly #lanes: readonly ConnectionPoolKey[]
  #isCopying = false
  readonly #closing = new AbortController()

  constructor(options: LinkOptions) {
    this.#options = options
    this.#lanes = Array.from({ length: LANES }, () => options.destination.openLane())
  }

  /** The result of the last round. `failed` lists the skipped groups that have not moved to the destination. */
  get outcome(): { copied: number; skipped: Map<string, string>; failed: Map<string, string> } {
    const [skipped, failed] = [new Map<string, string>(), new Map<string, string>()]
    for (const [groupId, { errors, failure, isBehind }] of this.#groups) {
      if (isBehind === true) failed.set(groupId, BEHIND)
      for (const code of errors) {
        skipped.set(groupId, MOVED_GROUP_REASONS.get(code) ?? errorMessage(code))
        if (!MOVED_GROUP_REASONS.has(code)) failed.set(groupId, errorMessage(code))
      }
      if (failure !== undefined) for (const map of [skipped, failed]) map.set(groupId, failure)
    }
    const copied = [...this.#groups].filter(([groupId, { wasTried }]) => wasTried === true && !skipped.has(groupId))
    return { copied: copied.length, skipped, failed }
  }

  /**
   * Writes the offsets that belong to these partitions. A group that fails for `timeoutMs` is reported in `outcome` and does not
   * block the others. Throws RequestError.
   */
  async copy(
    committed: readonly GroupCommittedOffsets[],
    partitions: readonly PartitionCopyState[],
    timeoutMs: number,
  ): Promise<void> {
    assert(!this.#isCopying, "two rounds of a link's group offsets overlap")
    const { destination, includesGroup } = this.#options
    const copies = new Map(partitions.map((copy) => [clientPartitionKey(copy), copy]))
    const work = committed.flatMap((of, i) => {
      const offsets = of.topics.flatMap(({ name: topic, partitions: some }) =>
        some.flatMap(({ partition, offset, metadata, shareState = NO_COPIED_STATE }) => {
          const copy = copies.get(clientPartitionKey({ topic, partition }))
          return copy === undefined ? [] : [{ copy, offset, metadata, shareState }]
        }),
      )
      if (offsets.length === 0 || !includesGroup(of.group)) return []
      const group: GroupCopy = this.#groups.get(of.group) ?? {
        coordinator: new Coordinator(destination, of.group, this.#lanes[i % LANES]),
        written: new WeakMap(),
        errors: new Set(),
      }
      return [{ of, group, offsets }]
    })
    this.#groups = new Map(work.map(({ of, group }) => [of.group, group]))
    await retryKafkaRequest(destination, { timeoutMs }, () =>
      Coordinator.findAll(
        destination,
        work.map(({ group }) => group.coordinator),
      ),
    )
    const pending = work.values()
    this.#isCopying = true
    const workers = Array.from({ length: GROUPS_AT_ONCE }, async () => {
      for (const { of, group, offsets } of pending) {
        if (this.#closing.signal.aborted) return
        await this.#copyGroup(of, group, offsets, timeoutMs)
        group.wasTried = true
      }
    })
    // Wait for all workers even if one fails, so that no write of this round overlaps the next round.
    await Promise.allSettled(workers)
    this.#isCopying = false
    await Promise.all(workers)
  }

  /** Leaves out the offsets that the destination is known to hold, and those of topics that are not selected. */
  unwritten(
    committed: readonly GroupCommittedOffsets[],
    topics: ReadonlyMap<string, TopicCopyState>,
  ): GroupCommittedOffsets[] {
    return committed.flatMap((of) => {
      const written = this.#groups.get(of.group)?.written
      const due = of.topics.flatMap(({ name, partitions: all }) => {
        const partitions = all.filter(({ partition, offset, metadata }) => {
          const copy = topics.get(name)?.partitions[partition]
          const here = copy && written?.get(copy)
          return here?.offset !== offset || here.metadata !== metadata
        })
        return partitions.length > 0 && this.#options.includesTopic(name) ? [{ name, partitions }] : []
      })
      return due.length === 0 ? [] : [{ ...of, topics: due }]
    })
  }

  close(): void {
    for (const lane of this.#lanes) this.#options.destination.closeLane(lane)
    this.#closing.abort()
  }

  /** Caps the offset at the end of the copied log, because a consumer with a higher offset would reset its position. */
  clamp(offset: number, { queue }: PartitionCopyState): number {
    return Math.min(offset, queue.end)
  }

  async #copyGroup(
    of: GroupCommittedOffsets,
    group: GroupCopy,
    offsets: readonly CopiedOffset[],
    timeoutMs: number,
  ): Promise<void> {
    let failure: string | undefined
    const atMs = this.#options.destination.env.clock.monotonicMs()
    const errors = new Set<number>()
    const clamped = offsets.map((one) => ({
      ...one,
      offset: this.clamp(one.offset, one.copy),
      shareState: copiedStateBelow(one.copy.queue.end, one.shareState),
    }))
    let due = clamped.filter(({ copy, offset, metadata, shareState }) => {
      const written = group.written.get(copy)
      if (!isSameState(shareState, written?.shareState)) return true
      return written?.offset !== offset || written.metadata !== metadata || atMs - written.atMs > REWRITE_MS
    })
    let differing = new Map<CopiedOffset, HistoryDifference>()
    try {
      if (of.isShareGroup && due.length > 0) {
        const current = await this.#startOffsets(of.group, group, timeoutMs)
        const inStep = due.filter(({ copy, offset }) => current.get(clientPartitionKey(copy)) === offset)
        differing = await this.#compareHistories(of.group, group, inStep, timeoutMs)
        due = due.filter((one) => {
          const here = current.get(clientPartitionKey(one.copy)) ?? -1
          const isAhead =
            differing.get(one) === 'ahead' || (here > one.offset && here !== group.written.get(one.copy)?.offset)
          if (isAhead) errors.add(ErrorCode.OFFSET_OUT_OF_RANGE)
          const written = group.written.get(one.copy)?.shareState
          // A failure history alone is no progress. Writing it again would erase what a moved group has finished above the offset.
          const hasState = written ? isSameState(one.shareState, written) : one.shareState.endOffset === 0
          const isCurrent = here === one.offset && hasState && !differing.has(one)
          if (isCurrent) group.written.set(one.copy, { ...one, atMs })
          return !isAhead && !isCurrent
        })
      }
      for (let from = 0; from < due.length; from += OFFSETS_PER_REQUEST) {
        const some = due.slice(from, from + OFFSETS_PER_REQUEST)
        for (const { copy } of some) group.written.delete(copy)
        for (const [i, code] of (await this.#commit(of, group, some, timeoutMs)).entries()) {
          if (code === ErrorCode.NONE) group.written.set(some[i]!.copy, { ...some[i]!, atMs })
          else if (code !== ErrorCode.FENCED_STATE_EPOCH) errors.add(code)
        }
      }
      const hasMembers = errors.has(ErrorCode.UNKNOWN_MEMBER_ID) || errors.has(ErrorCode.NON_EMPTY_GROUP)
      group.isBehind =
        hasMembers &&
        (of.isShareGroup
          ? due.some((one) => !differing.has(one))
          : await this.#isBehind(of.group, group, due, timeoutMs))
    } catch (error) {
      if (!isExpectedLinkError(error)) throw error
      if (error instanceof KafkaError && !error.retriable) errors.add(error.code)
      else failure = `this cluster does not take its offsets (${groupReason(error)})`
    }
    group.errors = errors
    group.failure = failure
  }

  async #isBehind(
    groupId: string,
    { coordinator }: GroupCopy,
    offsets: readonly CopiedOffset[],
    timeoutMs: number,
  ): Promise<boolean> {
    const found = await fetchCommitted(coordinator, groupId, null, timeoutMs)
    const here = new Map(found.map((one) => [clientPartitionKey(one), one.offset]))
    return offsets.some(({ copy, offset }) => (here.get(clientPartitionKey(copy)) ?? -1) < offset)
  }

  /**
   * Returns the share group's start offsets in the destination, by `clientPartitionKey`. The link compares them before it writes, so
   * that it does not overwrite progress made there.
   */
  async #startOffsets(
    groupId: string,
    { coordinator }: GroupCopy,
    timeoutMs: number,
  ): Promise<Map<string, number | null>> {
    try {
      const found = await coordinator.call({ timeoutMs }, (to) => shareOffsetsAtCoordinator(to, groupId))
      return new Map(found.map((one) => [clientPartitionKey(one), one.startOffset]))
    } catch (error) {
      if (error instanceof KafkaError && error.code === ErrorCode.GROUP_ID_NOT_FOUND) return new Map()
      throw error
    }
  }

  /**
   * `offsets` are those that the destination has. Checks the failure histories that this process has not written, because the source's
   * group may have been reset and have run again while no link ran.
   */
  async #compareHistories(
    groupId: string,
    { coordinator, written }: GroupCopy,
    offsets: readonly CopiedOffset[],
    timeoutMs: number,
  ): Promise<Map<CopiedOffset, HistoryDifference>> {
    const differing = new Map<CopiedOffset, HistoryDifference>()
    const unknown = offsets.filter(
      ({ copy, shareState }) => !written.has(copy) && shareState.endOffset === 0 && shareState.data.length > 0,
    )
    if (unknown.length === 0) return differing
    const [found] = await coordinator.call({ timeoutMs }, (to) =>
      startOffsetsOf(to, [groupId], { withShareState: true }),
    )
    const states = new Map(
      found?.topics.flatMap(({ name: topic, partitions }) =>
        partitions.map((one) => [clientPartitionKey({ topic, partition: one.partition }), one] as const),
      ),
    )
    for (const one of unknown) {
      const here = states.get(clientPartitionKey(one.copy))
      if (here?.shareState === undefined || isSameState(one.shareState, here.shareState)) continue
      // No leader has loaded a state with the epoch -1, so a link has written all of it.
      const mayHaveMoved = here.offset > one.offset || (here.shareState.endOffset > 0 && here.leaderEpoch >= 0)
      differing.set(one, mayHaveMoved ? 'ahead' : 'stale')
    }
    return differing
  }

  /** Returns an error code for each offset. */
  #commit(
    { group: groupId, isShareGroup }: GroupCommittedOffsets,
    { coordinator }: GroupCopy,
    some: readonly CopiedOffset[],
    timeoutMs: number,
  ): Promise<number[]> {
    const offsets = some.map(({ copy: { owner, partition }, offset, metadata, shareState }) => {
      const { topicId, generation } = owner.link
      return { topicId, generation, partition, offset, metadata, shareState }
    })
    const limits = { timeoutMs, signal: this.#closing.signal }
    return commitCopiedOffsets(coordinator, { groupId, isShareGroup, offsets }, limits)
  }
}

/** Returns an error code for each offset. Throws KafkaError, RequestError. */
export function commitCopiedOffsets(
  coordinator: Coordinator,
  request: RequestInputOf<typeof commitLinkedOffsets>,
  limits: Parameters<Coordinator['call']>[0],
): Promise<number[]> {
  return coordinator.call(limits, async (connection) => {
    const { results } = await connection.request(commitLinkedOffsets, () => request)
    const codes = results.map(({ errorCode }) => errorCode)
    const transient = codes.find((code) => isRetriable(code))
    if (transient !== undefined) throw new KafkaError(transient, `offsets of group ${request.groupId}`)
    return codes
  })
}
