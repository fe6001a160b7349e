// Computes the group offsets that match a cut (law R13 in docs/laws.md). Offsets committed by a transaction beyond the
// cut must be left out, or its input would be skipped.
//
// The result is a list of changes to a reading that was made before the cut. The replay of `__consumer_offsets` starts
// at a last stable offset that precedes the reading, and remembers only keys that a transaction wrote.
//
// A marker's stamp shows whether its transaction is in the cut. A *plain* commit is one outside any transaction.

import { decodeGroupRecord, type OffsetRecord } from '#kafka/groups/group-records.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { baseOffsetAt, isControlAt, isTransactionalAt, producerIdAt } from '#foundation/records/batch-header.ts'
import { type Cut, isInCut } from '#foundation/records/cut.ts'
import { type CommitStamp, markerAt, stampAt } from '#foundation/records/markers.ts'
import { recordsWithoutHeaders } from '#foundation/records/read.ts'
import type { OffsetsOfGroup } from './offsets-of-group.ts'

export interface OffsetChange {
  readonly group: string
  readonly topic: string
  /** Zero if unknown. */
  readonly topicId: string
  readonly partition: number
  /** -1 if the offset was deleted. */
  readonly offset: number
  readonly leaderEpoch: number
  readonly metadata: string | null
}

/** Shared by the commits of one transaction. A plain commit has its own. */
interface Outcome {
  state: 'open' | 'aborted' | 'committed' | 'plain'
  /** The offset of the marker or of the plain commit. Infinity while the transaction is open. */
  endOffset: number
  stamp?: CommitStamp | undefined
}

interface Commit {
  readonly change: OffsetChange
  readonly outcome: Outcome
}

interface CommitsOfKey {
  /** The last commit that took effect before an earlier cut. Every reading that began at `sinceMs` or later has it. */
  settled: { readonly change: OffsetChange; readonly sinceMs: number } | undefined
  /** The commits after it, in log order. */
  later: Commit[]
}

export interface ReplayQuery {
  readonly cut: Cut
  /** The partition's high watermark, read after the reading and before the cut was requested. */
  readonly endBeforeHold: number
  /** On the monotonic clock. */
  readonly readingBeganMs: number
  readonly nowMs: number
  /** The groups whose commits the reading may lack. */
  readonly staleGroups?: ReadonlySet<string> | undefined
}

/** One partition of `__consumer_offsets`. */
export class OffsetsReplay {
  readonly #keys = new Map<string, CommitsOfKey>()
  readonly #open = new Map<number, Outcome>()
  readonly #onInput: (input: OffsetChange) => void

  /** `onInput` is called for each offset that a transaction writes. */
  constructor(onInput: (input: OffsetChange) => void) {
    this.#onInput = onInput
  }

  /** Adds the next batch. Throws BadBatchError, ProtocolError. */
  add(bytes: Uint8Array, at: number): void {
    const producerId = producerIdAt(bytes, at)
    if (isControlAt(bytes, at)) {
      const [outcome, marker] = [this.#open.get(producerId), markerAt(bytes, at)]
      if (outcome === undefined || marker === undefined) return
      this.#open.delete(producerId)
      outcome.state = marker.committed ? 'committed' : 'aborted'
      outcome.endOffset = baseOffsetAt(bytes, at)
      outcome.stamp = stampAt(bytes, at)
      return
    }
    const isTransactional = isTransactionalAt(bytes, at)
    if (!isTransactional && this.#keys.size === 0) return
    const outcome: Outcome = isTransactional
      ? this.#open.getOrInsertComputed(producerId, (): Outcome => ({ state: 'open', endOffset: Infinity }))
      : { state: 'plain', endOffset: baseOffsetAt(bytes, at) }
    for (const stored of recordsWithoutHeaders(bytes, at)) {
      const record = decodeGroupRecord(stored)
      if (record.type !== 'offset') continue
      const change = changeOf(record)
      const key = `${change.partition} ${change.topic} ${change.group}`
      if (isTransactional) {
        this.#keys.getOrInsertComputed(key, () => ({ settled: undefined, later: [] }))
        this.#onInput(change)
      }
      this.#keys.get(key)?.later.push({ change, outcome })
    }
  }

  /** Drops the commits that no cut can need, which bounds the memory while a backlog is added. */
  prune(query: Pick<ReplayQuery, 'endBeforeHold' | 'nowMs'>): void {
    for (const commits of this.#keys.values()) settle(commits, { ...query, readingBeganMs: -Infinity })
  }

  /**
   * The log must have been added up to its end after the cut closed. Returns undefined if an offset depends on the
   * outcome of a transaction that is still open. A later cut is then not affected.
   */
  changesAt(query: ReplayQuery): OffsetChange[] | undefined {
    const changes: OffsetChange[] = []
    let isDecided = true
    for (const [key, commits] of this.#keys) {
      settle(commits, query)
      if (commits.settled === undefined && commits.later.length === 0) this.#keys.delete(key)
      const last = lastInCut(commits.later, query.cut)
      const change = last === 'undecided' ? undefined : (last ?? commits.settled)?.change
      if (change !== undefined) changes.push(change)
      isDecided &&= last !== 'undecided'
    }
    return isDecided ? changes : undefined
  }
}

/**
 * Drops aborted commits, and reduces those that took effect before the hold to the last one, because the later record
 * wins. Forgets that one too once the reading includes it.
 */
function settle(
  commits: CommitsOfKey,
  { endBeforeHold, readingBeganMs, nowMs, staleGroups }: Omit<ReplayQuery, 'cut'>,
): void {
  const later = commits.later.filter(({ outcome }) => outcome.state !== 'aborted')
  const last = later.findLastIndex(({ outcome }) => outcome.endOffset < endBeforeHold)
  commits.later = later.slice(last + 1)
  if (last >= 0) commits.settled = { change: later[last]!.change, sinceMs: nowMs }
  else if (
    commits.settled !== undefined &&
    commits.settled.sinceMs < readingBeganMs &&
    staleGroups?.has(commits.settled.change.group) !== true
  ) {
    commits.settled = undefined
  }
}

/** Chooses among the commits that took effect after the hold may have begun. */
function lastInCut(commits: readonly Commit[], cut: Cut): Commit | 'undecided' | undefined {
  let last: Commit | undefined
  let followsOpen = false
  for (const commit of commits) {
    const { state, stamp } = commit.outcome
    // A plain commit may follow a transaction beyond the cut, and would then skip the input of aborted output.
    if (state === 'plain') continue
    if (state === 'open') followsOpen = true
    else if (stamp !== undefined && !isInCut(stamp, cut)) break
    else if (followsOpen) return 'undecided'
    else last = commit
  }
  return last
}

function changeOf({ group, topic, partition, entry }: OffsetRecord): OffsetChange {
  const { topicId = ZERO_UUID, offset = -1, leaderEpoch = -1, metadata = null } = entry ?? {}
  return { group, topic, topicId, partition, offset, leaderEpoch: Math.max(-1, leaderEpoch), metadata }
}

export function applyOffsetChanges(
  groups: Iterable<OffsetsOfGroup>,
  changes: readonly OffsetChange[],
): OffsetsOfGroup[] {
  const byName = new Map(Array.from(groups, (offsets) => [offsets.group, offsets]))
  for (const [group, ofGroup] of Map.groupBy(changes, (change) => change.group)) {
    const topics = new Map(byName.get(group)?.topics.map((topic) => [topic.name, topic]))
    for (const [name, ofTopic] of Map.groupBy(ofGroup, ({ topic }) => topic)) {
      topics.set(name, changedTopic(topics.get(name), ofTopic))
    }
    byName.set(group, { group, isShareGroup: byName.get(group)?.isShareGroup ?? false, topics: [...topics.values()] })
  }
  return [...byName.values()]
}

type TopicOffsets = OffsetsOfGroup['topics'][number]

/** If the topic was re-created meanwhile, only the offsets of its last id remain. */
function changedTopic(read: TopicOffsets | undefined, changes: readonly OffsetChange[]): TopicOffsets {
  const topicId = changes.findLast((change) => change.topicId !== ZERO_UUID)?.topicId ?? read?.topicId ?? ZERO_UUID
  const isCurrent = (entry: { readonly topicId: string }): boolean =>
    entry.topicId === ZERO_UUID || entry.topicId === topicId
  const kept = read !== undefined && isCurrent(read) ? read.partitions : []
  const partitions = new Map(kept.map((position) => [position.partition, position]))
  for (const { partition, offset, leaderEpoch, metadata } of changes.filter(isCurrent)) {
    if (offset < 0) partitions.delete(partition)
    else partitions.set(partition, { partition, offset, leaderEpoch, metadata })
  }
  return { name: changes[0]!.topic, topicId, partitions: [...partitions.values()] }
}
