// Requests cuts from a cluster link's source (law R13 in docs/laws.md).
//
// The order matters. Log start offsets are noted before the request, and topics and log end offsets are read after the
// closing. The cut's group offsets are an earlier reading plus the changes replayed from `__consumer_offsets`. Times
// are on the monotonic clock.

import { type CutFailure, CutTaker } from '#side-processes/cluster-reader/cut-taker.ts'
import { applyOffsetChanges, type OffsetChange } from '#side-processes/cluster-reader/offsets-replay.ts'
import { isLinked } from '#foundation/base/features/topic-link.ts'
import { messageOfError } from '#foundation/base/error-text.ts'
import { fetchAllGroupOffsets, type GroupCommittedOffsets } from '#clients/client/admin/all-offsets.ts'
import { isTransient } from '#clients/client/client-error.ts'
import { clientPartitionKey, LATEST_OFFSET_TIMESTAMP, requestListOffsets } from '#clients/client/partition-offsets.ts'
import { takeCut } from '#clients/client/transactions/take-cut.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import type { PartitionCopyState } from '../copy/partition-copy.ts'
import { readSourceTopics, type SourceTopics } from '../copy/source-topics.ts'
import { describeLinks } from '../link-state.ts'
import type { LinkOptions } from '../link-types.ts'
import type { ClosedCut } from './pending-cuts.ts'

const CHAINED_INTERVAL_MS = 5_000

/** The cut of a source that has never had a transaction. */
export type EmptyCut = Pick<ClosedCut, 'cut' | 'calledMs' | 'logStarts'>

export type SourceCutOutcome =
  | CutFailure
  | { readonly kind: 'empty'; readonly empty: EmptyCut }
  | { readonly kind: 'closed'; readonly closed: ClosedCut }

export interface PolledGroupOffsets {
  readonly beganMs: number
  /** May leave out the offsets that the destination already has. */
  readonly groups: readonly GroupCommittedOffsets[]
}

export class SourceCuts {
  /** True once the source is known to have had a transaction. Until then, `__consumer_offsets` is not read. */
  hasTransactions = false
  /** The topics that the source itself copies from another cluster. Its cuts say nothing about their transactions. */
  chainedTopics: ReadonlySet<string> = new Set()
  #chainedMs = -Infinity
  readonly #options: LinkOptions
  readonly #taker: CutTaker
  #reading: PolledGroupOffsets | undefined

  constructor(options: LinkOptions) {
    this.#options = options
    this.#taker = new CutTaker(options.source)
  }

  /** Accepts a complete reading of the groups' offsets. The newer it is, the fewer offsets each cut has to store. */
  noteReading(reading: PolledGroupOffsets): void {
    if (reading.beganMs > (this.#reading?.beganMs ?? -Infinity)) this.#reading = reading
  }

  /** Calls must not overlap. Throws LinkError and the client's errors. */
  async take(partitions: readonly PartitionCopyState[], sourceClusterId: string): Promise<SourceCutOutcome> {
    const { source, copiesGroups = true } = this.#options
    const { clock } = source.env
    const reading = this.hasTransactions && copiesGroups ? await this.#usableReading() : undefined
    if (reading !== undefined && 'kind' in reading) return reading
    const logStarts = new Map(partitions.map((partition) => [partition, partition.sourceLogStart]))
    const [calledMs, takenAtMs] = [clock.monotonicMs(), Math.floor(clock.nowMs())]
    const outcome = await (reading === undefined ? takeCut(source) : this.#taker.take(reading.beganMs))
    if (outcome.kind !== 'closed') return outcome
    const { cut } = outcome
    if (cut.clusterId !== sourceClusterId) return { kind: 'failed', reason: "the source's address leads elsewhere" }
    if (cut.stateTopicId === null) return { kind: 'empty', empty: { cut, calledMs, logStarts } }
    const isFirst = !this.hasTransactions
    this.hasTransactions = true
    if (isFirst && copiesGroups) return this.take(partitions, sourceClusterId)
    const closedMs = clock.monotonicMs()
    const listed = await readSourceTopics(this.#options, sourceClusterId)
    if (closedMs - this.#chainedMs >= CHAINED_INTERVAL_MS) {
      const links = await describeLinks(source, { includePartitions: false })
      this.chainedTopics = new Set(links.filter(isLinked).map(({ name }) => name))
      this.#chainedMs = closedMs
    }
    const ends = this.#requestEnds(partitions)
    this.#taker.keepOnly(new Set(Array.from(listed.topics.values(), ({ topicId }) => topicId)))
    const changes = 'changes' in outcome ? (outcome.changes as readonly OffsetChange[]) : []
    const offsets = offsetsAtCut(reading?.groups ?? [], changes, listed)
    return { kind: 'closed', closed: { cut, calledMs, takenAtMs, closedMs, logStarts, ends, source: listed, offsets } }
  }

  /**
   * Returns a map that fills as the leaders respond, so that a hung leader delays only its own partitions. A partition
   * whose log end offset never arrives can't be part of this cut.
   */
  #requestEnds(partitions: readonly PartitionCopyState[]): ReadonlyMap<PartitionCopyState, number> {
    const { source, log } = this.#options
    const ends = new Map<PartitionCopyState, number>()
    const leaderOf = ({ topic, partition }: PartitionCopyState) => source.leaderOf(topic, partition)?.node
    for (const some of Map.groupBy(partitions, (partition) => leaderOf(partition)?.id).values()) {
      const node = leaderOf(some[0]!)
      if (node === undefined) continue
      const byKey = new Map(some.map((partition) => [clientPartitionKey(partition), partition]))
      const wanted = some.map(({ topic, partition }) => ({ topic, partition, timestamp: LATEST_OFFSET_TIMESTAMP }))
      requestListOffsets(source, node, wanted, 'read_uncommitted').then(
        (found) => {
          for (const end of found) {
            const partition = byKey.get(clientPartitionKey(end))
            if (partition !== undefined && end.errorCode === ErrorCode.NONE) ends.set(partition, end.offset)
          }
        },
        (error: unknown) => log.debug("a leader did not return a cut's log ends", { error: messageOfError(error) }),
      )
    }
    return ends
  }

  async #usableReading(): Promise<PolledGroupOffsets | CutFailure> {
    const { source } = this.#options
    const failure = this.#taker.startedMs === undefined ? await this.#taker.start() : undefined
    if (failure !== undefined) return failure
    if (this.#reading !== undefined && this.#reading.beganMs >= this.#taker.startedMs!) return this.#reading
    const beganMs = source.env.clock.monotonicMs()
    const gaps: unknown[] = []
    const groups = await fetchAllGroupOffsets(source, {
      onFailure: (group, error) => void (isGapInReading(group, error) && gaps.push(error)),
    })
    if (gaps.length > 0) throw gaps[0]
    return (this.#reading = { beganMs, groups })
  }
}

/**
 * Whether the failure makes a reading unusable for cuts. A group that the link may never read does not, and is reported
 * instead.
 */
export const isGapInReading = (group: string | null, error: unknown): boolean => group === null || isTransient(error)

/** Leaves out share groups, whose acknowledgements are never part of a transaction. */
function offsetsAtCut(
  read: readonly GroupCommittedOffsets[],
  changes: readonly OffsetChange[],
  { topics }: SourceTopics,
): GroupCommittedOffsets[] {
  const groups = read
    .filter(({ isShareGroup }) => !isShareGroup)
    .map((group) => ({ ...group, topics: group.topics.map((topic) => ({ ...topic, topicId: ZERO_UUID })) }))
  const isSelected = ({ topic, topicId }: OffsetChange): boolean =>
    topics.has(topic) && (topicId === ZERO_UUID || topicId === topics.get(topic)!.topicId)
  return applyOffsetChanges(groups, changes.filter(isSelected))
}
