// Writes a cluster link's cuts to its staging topic, and deletes those that no failover can need any more.
//
// The staging topic receives the batches of each release before their partition does, so that a failover can finish
// appending them.

import { LinkPhase } from '#foundation/base/features/topic-link.ts'
import type { GroupCommittedOffsets } from '#clients/client/admin/all-offsets.ts'
import type { PartitionCopyState } from '../copy/partition-copy.ts'
import type { TopicCopyState } from '../copy/topic-copy.ts'
import { describeLinks } from '../link-state.ts'
import type { LinkOptions } from '../link-types.ts'
import type { GateRelease } from './commit-gate.ts'
import type { ClosedCut } from './pending-cuts.ts'
import { type CutContents, type StagedOffset, type StagingPosition, StagingTopic } from './staging-topic.ts'

/**
 * How often a cut is stored if only non-transactional records have arrived. This bounds the work of a failover, which
 * scans the records after the stored cut.
 */
const PLAIN_INTERVAL_MS = 5_000
const TRIM_INTERVAL_MS = 5_000
/** How long cuts are kept for a topic that another process has taken over, such as an unfinished failover. */
const FOREIGN_TOPIC_MS = 600_000

export type PlannedReleases = ReadonlyMap<PartitionCopyState, GateRelease>

interface Stored {
  readonly position: StagingPosition
  readonly contents: CutContents
  readonly atMs: number
}

/** The methods throw LinkError, KafkaError and RequestError. */
export class CutStager {
  readonly #options: LinkOptions
  readonly #sourceClusterId: string
  readonly #topic: StagingTopic
  #stored: Stored | undefined
  #trimmed: { readonly upTo: Stored | undefined; readonly atMs: number } = { upTo: undefined, atMs: -Infinity }
  #batchesEnd = 0
  #foreignSinceMs: number | undefined

  constructor(options: LinkOptions, sourceClusterId: string) {
    this.#options = options
    this.#sourceClusterId = sourceClusterId
    this.#topic = StagingTopic.of(options.destination, sourceClusterId, options.selection ?? '')
  }

  /**
   * Stores the cut, unless a failover would do the same with the stored one. `leftOut` names the topics and partitions
   * that the cut does not cover.
   */
  async stage(closed: ClosedCut, releases: PlannedReleases, leftOut: readonly string[]): Promise<void> {
    const offsets = offsetsByTopic(closed.offsets, this.#options.includesGroup)
    const batches: Uint8Array[] = []
    const topics = Array.from(
      Map.groupBy(releases, ([{ owner }]) => owner),
      ([{ link }, own]) => {
        const indexes = new Set(own.map(([{ partition }]) => partition))
        const partitions = own.map(([copy, release]) => {
          const slices = copy.queue.slicesUpTo(release.to)
          for (const slice of slices) batches.push(slice)
          const bytes = slices.reduce((sum, { length }) => sum + length, 0)
          return { index: copy.partition, ...release, bytes, logStart: closed.logStarts.get(copy)! }
        })
        const covered = (offsets.get(link.name) ?? []).filter(({ partition }) => indexes.has(partition))
        return { topicId: link.topicId, generation: link.generation, partitions, offsets: covered }
      },
    )
    const contents = { takenAtMs: closed.takenAtMs, leftOut, topics }
    if (!this.#isNews(contents)) return
    // A failed write may still have stored its cut.
    this.#stored = undefined
    const position = await this.#topic.write(contents, batches)
    // A cut without batches supersedes all earlier ones too.
    this.#batchesEnd = position.batchesEnd ?? this.#batchesEnd
    const from = { manifest: position.manifest, batches: position.batches ?? this.#batchesEnd }
    this.#stored = { position: from, contents, atMs: this.#nowMs }
  }

  /**
   * Deletes the cuts before the last one, if that is due. It waits while another process has one of the link's topics,
   * because that may be a failover that needs an earlier cut. `held` has the topics of this process.
   */
  async trim(held: ReadonlyMap<string, TopicCopyState>): Promise<void> {
    const stored = this.#stored
    const { upTo, atMs } = this.#trimmed
    if (stored === undefined || stored === upTo || this.#nowMs - atMs < TRIM_INTERVAL_MS) return
    this.#trimmed = { upTo, atMs: this.#nowMs }
    const { destination, includesTopic } = this.#options
    const isCurrent = (await describeLinks(destination, { includePartitions: false })).every(
      ({ name, generation, phase, sourceClusterId }) =>
        sourceClusterId !== this.#sourceClusterId ||
        !includesTopic(name) ||
        phase === LinkPhase.promoted ||
        held.get(name)?.link.generation === generation,
    )
    this.#foreignSinceMs = isCurrent ? undefined : (this.#foreignSinceMs ?? this.#nowMs)
    if (this.#nowMs - (this.#foreignSinceMs ?? -Infinity) < FOREIGN_TOPIC_MS) return
    await this.#topic.trim(stored.position)
    this.#trimmed = { upTo: stored, atMs: this.#nowMs }
  }

  close(): void {
    this.#topic.close()
  }

  get #nowMs(): number {
    return this.#options.destination.env.clock.monotonicMs()
  }

  #isNews(contents: CutContents): boolean {
    const stored = this.#stored
    if (stored === undefined) return true
    if (contents.topics.some(({ partitions }) => partitions.some(({ from, to }) => to > from))) return true
    const ignored = ['takenAtMs', 'from', 'bytes']
    if (this.#nowMs - stored.atMs < PLAIN_INTERVAL_MS) ignored.push('to', 'logStart')
    const textOf = (of: CutContents): string =>
      JSON.stringify(of, (key, value: unknown) => (ignored.includes(key) ? undefined : value))
    return textOf(contents) !== textOf(stored.contents)
  }
}

function offsetsByTopic(
  groups: readonly GroupCommittedOffsets[],
  includesGroup: (group: string) => boolean,
): Map<string, StagedOffset[]> {
  const byTopic = new Map<string, StagedOffset[]>()
  for (const { group, topics } of groups.filter((group) => includesGroup(group.group))) {
    for (const { name, partitions } of topics) {
      const offsets = byTopic.getOrInsertComputed(name, () => [])
      for (const { partition, offset, metadata } of partitions) offsets.push({ group, partition, offset, metadata })
    }
  }
  return byTopic
}
