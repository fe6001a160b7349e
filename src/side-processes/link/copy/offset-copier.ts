// Copies group offsets for a cluster link: the committed offsets of consumer groups, and the start offsets and delivery
// state of share groups. Records keep their offsets in the destination, so nothing is translated. One call of `copy` is
// a round.
//
// The link must not undo the progress of a group that has moved. Each write carries the topic's generation. A promotion
// needs the offsets to be complete, because nothing is copied after it.

import { assert } from '#foundation/base/assert.ts'
import { messageOfError } from '#foundation/base/error-text.ts'
import type { LinkProblem } from '#foundation/base/features/link-report.ts'
import { type GroupCommittedOffsets, startOffsetsOf } from '#clients/client/admin/all-offsets.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import type { ConnectionPoolKey } from '#clients/client/cluster.ts'
import { Coordinator } from '#clients/client/coordinator.ts'
import { fetchCommitted } from '#clients/client/consumer/group-offsets.ts'
import { clientPartitionKey } from '#clients/client/partition-offsets.ts'
import { retryKafkaRequest } from '#clients/client/retrying.ts'
import { ErrorCode, errorMessage, isRetriable } from '#foundation/protocol/error-codes.ts'
import type { RequestInputOf } from '#foundation/protocol/message.ts'
import { commitLinkedOffsets } from '#foundation/protocol/messages/link.ts'
import { type CopiedShareState, copiedStateBelow, NO_COPIED_STATE } from '#foundation/protocol/share-state-port.ts'
import { isExpectedLinkError, type LinkOptions } from '../link-types.ts'
import type { PartitionCopyState } from './partition-copy.ts'
import { compareShareProgress, type DestinationProgress, type ShareProgress } from './share-progress.ts'
import type { TopicCopyState } from './topic-copy.ts'

/** The number of groups copied concurrently. Their requests are pipelined to hide the round trips. */
const GROUPS_AT_ONCE = 400
/**
 * Connections per coordinator. They are dedicated to the copier, so that progress reports do not queue behind offset
 * commits.
 */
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
const WORKED_IN_BOTH = 'it has finished different records in each cluster'
const MERGED = `${WORKED_IN_BOTH}, and the destination counts all of them as finished; the source may deliver some again`
const REPEATS = 'will deliver records again that are finished in the source'
const NOT_MERGED_WITH_MEMBERS = `${WORKED_IN_BOTH}, and the destination ${REPEATS}, unless its members stop before the promotion`
const NOT_MERGED = `${WORKED_IN_BOTH}, and the destination, which can't store both, ${REPEATS}`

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
  /** Written in place of the source's progress, if a share group has also worked in the destination. */
  readonly union?: ShareProgress
  /** With `union`: the group has got further in the destination, so its members there do not hold up a promotion. */
  readonly isDestinationFurther?: boolean
}

const isSameState = (a: CopiedShareState, b = NO_COPIED_STATE): boolean =>
  a.endOffset === b.endOffset && Buffer.compare(a.data, b.data) === 0

/** What one round does with a group's changed offsets. */
interface GroupWrites {
  readonly due: CopiedOffset[]
  /**
   * The entries of `due` that differ only in the share group's failure history, a digest of the records that failed.
   */
  readonly historyOnly: Set<CopiedOffset>
  readonly errors: Set<number>
  /** Why the source's progress was not merged into the destination's. */
  unmerged?: string
}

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
  /** Why the last round did not merge the source's progress into the destination's. */
  unmerged?: string | undefined
  /** True if the destination holds the union of both clusters' progress in some partition. */
  isMerged?: boolean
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
    for (const [groupId, { errors, failure, isBehind, unmerged }] of this.#groups) {
      if (isBehind === true) failed.set(groupId, BEHIND)
      for (const code of errors) {
        skipped.set(groupId, MOVED_GROUP_REASONS.get(code) ?? errorMessage(code))
        if (!MOVED_GROUP_REASONS.has(code)) failed.set(groupId, errorMessage(code))
      }
      if (unmerged !== undefined) skipped.set(groupId, unmerged)
      if (failure !== undefined) for (const map of [skipped, failed]) map.set(groupId, failure)
    }
    const copied = [...this.#groups].filter(([groupId, { wasTried }]) => wasTried === true && !skipped.has(groupId))
    return { copied: copied.length, skipped, failed }
  }

  /** The groups that have read records in the destination which they have not read in the source. */
  get groupsAhead(): string[] {
    return [...this.#groups]
      .filter(([, { errors, isMerged }]) => errors.has(ErrorCode.OFFSET_OUT_OF_RANGE) || isMerged === true)
      .map(([groupId]) => groupId)
  }

  /** Warns of the share groups whose progress in the two clusters was merged. */
  get problems(): LinkProblem[] {
    const merged = [...this.#groups].filter(([, { isMerged }]) => isMerged === true)
    return merged.map(([name]) => ({ kind: 'group', severity: 'warning', name, message: MERGED }))
  }

  /**
   * Writes the offsets that belong to these partitions. A group that fails for `timeoutMs` is reported in `outcome` and
   * does not block the others. Throws RequestError.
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
          const copied = copy && written?.get(copy)
          return copied?.offset !== offset || copied.metadata !== metadata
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
    const clamped = offsets.map((offset) => ({
      ...offset,
      offset: this.clamp(offset.offset, offset.copy),
      shareState: copiedStateBelow(offset.copy.queue.end, offset.shareState),
    }))
    const changed = clamped.filter(({ copy, offset, metadata, shareState }) => {
      const written = group.written.get(copy)
      if (!isSameState(shareState, written?.shareState)) return true
      return written?.offset !== offset || written.metadata !== metadata || atMs - written.atMs > REWRITE_MS
    })
    let writes: GroupWrites = { due: changed, historyOnly: new Set(), errors: new Set() }
    try {
      if (of.isShareGroup && changed.length > 0)
        writes = await this.#planShareWrites(group, of.group, changed, timeoutMs)
      const { due, historyOnly, errors } = writes
      for (let from = 0; from < due.length; from += OFFSETS_PER_REQUEST) {
        const some = due.slice(from, from + OFFSETS_PER_REQUEST)
        for (const { copy } of some) group.written.delete(copy)
        for (const [i, code] of (await this.#commit(of, group, some, timeoutMs)).entries()) {
          const copied = some[i]!
          if (code === ErrorCode.NONE) group.written.set(copied.copy, { ...copied, atMs })
          else if (code !== ErrorCode.FENCED_STATE_EPOCH) errors.add(code)
          if (copied.union !== undefined && MOVED_GROUP_REASONS.has(code))
            writes.unmerged = code === ErrorCode.NON_EMPTY_GROUP ? NOT_MERGED_WITH_MEMBERS : NOT_MERGED
        }
      }
      const hasMembers = errors.has(ErrorCode.UNKNOWN_MEMBER_ID) || errors.has(ErrorCode.NON_EMPTY_GROUP)
      group.isBehind =
        hasMembers &&
        (of.isShareGroup
          ? due.some((copied) => !historyOnly.has(copied) && copied.isDestinationFurther !== true)
          : await this.#isBehind(of.group, group, due, timeoutMs))
    } catch (error) {
      if (!isExpectedLinkError(error)) throw error
      if (error instanceof KafkaError && !error.retriable) writes.errors.add(error.code)
      else failure = `this cluster does not take its offsets (${groupReason(error)})`
    }
    group.errors = writes.errors
    group.unmerged = writes.unmerged
    group.isMerged = offsets.some(({ copy }) => group.written.get(copy)?.union !== undefined)
    group.failure = failure
  }

  async #isBehind(
    groupId: string,
    { coordinator }: GroupCopy,
    offsets: readonly CopiedOffset[],
    timeoutMs: number,
  ): Promise<boolean> {
    const found = await fetchCommitted(coordinator, groupId, null, timeoutMs)
    const copiedOffsets = new Map(found.map((position) => [clientPartitionKey(position), position.offset]))
    return offsets.some(({ copy, offset }) => (copiedOffsets.get(clientPartitionKey(copy)) ?? -1) < offset)
  }

  /**
   * Compares a share group's changed offsets with the destination's, so that no write erases progress that was made
   * there.
   */
  async #planShareWrites(
    { coordinator, written }: GroupCopy,
    groupId: string,
    changed: readonly CopiedOffset[],
    timeoutMs: number,
  ): Promise<GroupWrites> {
    const atMs = this.#options.destination.env.clock.monotonicMs()
    let stored = await readShareProgress(coordinator, groupId, { withShareState: false, timeoutMs })
    // The state above the start offsets can be large, so it is read only if it may differ from what this process has
    // copied.
    const isOwnCopy = ({ copy }: CopiedOffset): boolean => {
      const [destination, last] = [stored.get(clientPartitionKey(copy)), written.get(copy)]
      if (destination === undefined) return true
      return !destination.wasLoaded && last?.offset === destination.offset && last.union === undefined
    }
    const hasState = !changed.every(isOwnCopy)
    if (hasState) stored = await readShareProgress(coordinator, groupId, { withShareState: true, timeoutMs })

    const writes: GroupWrites = { due: [], historyOnly: new Set(), errors: new Set() }
    for (const source of changed) {
      const [destination, lastCopied] = [stored.get(clientPartitionKey(source.copy)), written.get(source.copy)]
      const comparison = hasState && destination ? compareShareProgress({ source, destination, lastCopied }) : undefined
      if (comparison?.kind === 'both') {
        const { union, isDestinationFurther } = comparison
        if (union !== undefined) writes.due.push({ ...source, union, isDestinationFurther })
        else writes.unmerged = NOT_MERGED
        continue
      }
      const step = comparison?.kind === 'ahead' ? 'skip' : plainCopyStep(source, destination, lastCopied)
      if (step === 'skip') writes.errors.add(ErrorCode.OFFSET_OUT_OF_RANGE)
      else if (step === 'current') written.set(source.copy, { ...source, atMs })
      else writes.due.push(source)
      if (step === 'write-history') writes.historyOnly.add(source)
    }
    return writes
  }

  /** Returns an error code for each offset. */
  #commit(
    { group: groupId, isShareGroup }: GroupCommittedOffsets,
    { coordinator }: GroupCopy,
    some: readonly CopiedOffset[],
    timeoutMs: number,
  ): Promise<number[]> {
    const offsets = some.map((copied) => {
      const { copy, metadata } = copied
      const { offset, shareState } = copied.union ?? copied
      const { topicId, generation } = copy.owner.link
      return { topicId, generation, partition: copy.partition, offset, metadata, shareState }
    })
    const limits = { timeoutMs, signal: this.#closing.signal }
    return commitCopiedOffsets(coordinator, { groupId, isShareGroup, offsets }, limits)
  }
}

/** Returns a share group's progress in the destination, by `clientPartitionKey`. */
async function readShareProgress(
  coordinator: Coordinator,
  groupId: string,
  { withShareState, timeoutMs }: { readonly withShareState: boolean; readonly timeoutMs: number },
): Promise<Map<string, DestinationProgress>> {
  const [found] = await coordinator.call({ timeoutMs }, (to) => startOffsetsOf(to, [groupId], { withShareState }))
  return new Map(
    found?.topics.flatMap(({ name: topic, partitions }) =>
      partitions.map(({ partition, offset, leaderEpoch, shareState = NO_COPIED_STATE }) => [
        clientPartitionKey({ topic, partition }),
        // Until a partition leader has loaded the state, no consumer can have made progress in it.
        { offset, shareState, wasLoaded: leaderEpoch >= 0 },
      ]),
    ),
  )
}

/**
 * Decides whether to write the source's state of a share partition that has made no progress of its own in the
 * destination.
 */
function plainCopyStep(
  source: CopiedOffset,
  destination: DestinationProgress | undefined,
  lastCopied: CopiedOffset | undefined,
): 'write' | 'write-history' | 'current' | 'skip' {
  if (destination === undefined) return 'write'
  // Only the process that wrote the higher offset knows that the source's group was reset.
  if (destination.offset > source.offset && destination.offset !== lastCopied?.offset) return 'skip'
  if (destination.offset !== source.offset || lastCopied?.union !== undefined) return 'write'
  if (lastCopied !== undefined) return isSameState(source.shareState, lastCopied.shareState) ? 'current' : 'write'
  if (source.shareState.endOffset > 0) return 'write'
  // The source's group may have been reset and have reached the same offset again while no link ran. Only the failure
  // history would show that.
  const areComparable = source.shareState.data.length > 0 && destination.shareState.data.length > 0
  if (!areComparable || isSameState(source.shareState, destination.shareState)) return 'current'
  return destination.wasLoaded && destination.shareState.endOffset > 0 ? 'skip' : 'write-history'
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
