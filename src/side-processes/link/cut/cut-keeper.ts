// Keeps transactions atomic when a cluster link fails over (decision 0109, law R13 in docs/laws.md).
//
// Partitions are copied independently, so losing the source could tear a transaction. To prevent that, each partition
// has a gate, and this class repeats three steps:
// - Take a cut of the source.
// - Stage the cut when all partitions have fetched its records: store the held batches and the group offsets in the
//   destination's staging topic, from which a failover can complete the cut.
// - Release the cut's batches through the gates.
//
// If that takes too much time or memory, gates are opened and the risk is reported. Cuts also leave out *chained*
// partitions, whose transactions the source itself copies from a third cluster. Times are on the monotonic clock.

import { messageOfError } from '#foundation/base/error-text.ts'
import type { LinkProblem } from '#foundation/base/features/link-report.ts'
import { isoTimeOf } from '#foundation/objects/iso-time.ts'
import type { PartitionCopyState } from '../copy/partition-copy.ts'
import type { RecordCopier } from '../copy/record-copier.ts'
import { SOURCE_TOPIC_MISSING_MESSAGE } from '../copy/source-topics.ts'
import type { LinkStateWriter } from '../copy/state-writer.ts'
import type { TopicDiscovery } from '../copy/topic-discovery.ts'
import { isExpectedLinkError, type LinkOptions } from '../link-types.ts'
import type { GateRelease, TimedCut } from './commit-gate.ts'
import { CutStager, type PlannedReleases } from './cut-stager.ts'
import { type PendingCut, PendingCuts } from './pending-cuts.ts'
import { type EmptyCut, type PolledGroupOffsets, SourceCuts } from './source-cuts.ts'

/**
 * How long cuts wait for a lagging partition before they leave it out. They wait longer for a partition with
 * transactions, which could then be torn.
 */
const PATIENCE_MS = { plain: 10_000, transactional: 30_000 }
/** A cluster that has responded within this time counts as available. */
const RECENT_MS = 2_000
const RETRY_UNAVAILABLE_MS = 5_000
const TORN = 'a failover may tear transactions'
const LEFT_OUT = `${TORN} that include it: the link's cuts leave it out, because its copy is behind or the source itself copies it`

interface LinkParts {
  readonly copier: RecordCopier
  readonly writer: LinkStateWriter
  readonly discovery: Pick<TopicDiscovery, 'problems' | 'promoted' | 'clusterId'>
}

export class CutKeeper {
  readonly #options: LinkOptions
  readonly #parts: LinkParts
  readonly #source: SourceCuts
  readonly #pending = new PendingCuts()
  #stager: CutStager | undefined
  /** The names of the partitions that no cut waits for. */
  #leftOut = new Set<string>()
  /** Why this link can't use cuts at all. */
  #unavailable: (Pick<LinkProblem, 'severity' | 'message'> & { readonly isRelevant: boolean }) | undefined
  /** Why the last attempt to take or to stage a cut failed, by step. */
  readonly #failures = new Map<'take' | 'stage', string>()
  /**
   * The time since the last released cut during which both clusters were available. A lost source must never open a
   * gate.
   */
  #stalledMs = 0
  /** When the last released cut was called. Infinity while the link copies without cuts. */
  #coveredMs = -Infinity
  #checkedMs: number
  #closedMs = -Infinity
  #released: { readonly atMs: number; readonly text: string }
  #isStaging = false

  constructor(options: LinkOptions, parts: LinkParts) {
    this.#options = options
    this.#parts = parts
    this.#source = new SourceCuts(options)
    this.#checkedMs = this.#nowMs
    this.#released = this.#now
    parts.copier.gatesNewPartitions = true
  }

  /** The pause between two calls of `take`. */
  get intervalMs(): number {
    if (this.#unavailable !== undefined) return RETRY_UNAVAILABLE_MS
    return this.#options.cutIntervalMs ?? this.#parts.writer.intervalMs / 4
  }

  get hasPendingCuts(): boolean {
    return this.#pending.all.length > 0
  }

  get problems(): LinkProblem[] {
    const { copier } = this.#parts
    const kind = 'transaction'
    if (copier.topics.size === 0) return []
    const hasTransactions = this.#source.hasTransactions || copier.partitions.some(({ gate }) => gate.hasTransactions)
    if (this.#unavailable !== undefined) {
      const { isRelevant, severity, message } = this.#unavailable
      return isRelevant || hasTransactions ? [{ kind, severity, name: null, message: `${TORN}: ${message}` }] : []
    }
    if (!hasTransactions) return []
    const [failure] = this.#failures.values()
    const isStalled = failure !== undefined && this.#nowMs - this.#released.atMs >= PATIENCE_MS.plain
    const effect = copier.gatesNewPartitions ? 'commits wait for one' : TORN
    const message = `no cut since ${this.#released.text}, so ${effect}: ${failure}`
    return [
      ...(isStalled ? [{ kind, severity: 'error', name: null, message } as const] : []),
      ...Array.from(this.#leftOut, (name): LinkProblem => ({ kind, severity: 'warning', name, message: LEFT_OUT })),
    ]
  }

  /**
   * Whether group offsets that were read at this time may be written, because they are not ahead of a failover's cut
   * (law R13.7).
   */
  covers(readMs: number): boolean {
    return readMs <= this.#coveredMs
  }

  /** Whether cuts need the polled group offsets, which the caller passes to `noteReading`. */
  get needsReadings(): boolean {
    return this.#source.hasTransactions
  }

  noteReading(reading: PolledGroupOffsets): void {
    this.#source.noteReading(reading)
  }

  /** Takes one cut. The link must have a topic. */
  async take(): Promise<void> {
    const { copier, discovery } = this.#parts
    try {
      const outcome = await this.#source.take(copier.partitions, discovery.clusterId!)
      if (outcome.kind === 'failed') return void this.#failures.set('take', outcome.reason)
      if (outcome.kind === 'unsupported') return await this.#giveUp('warning', outcome.reason)
      if (outcome.kind === 'denied') return await this.#giveUp('error', outcome.reason)
      this.#unavailable = undefined
      this.#failures.delete('take')
      this.#closedMs = this.#nowMs
      if (outcome.kind === 'closed') this.#pending.add(outcome.closed)
      if (outcome.kind === 'empty') this.#releaseEmpty(outcome.empty)
    } catch (error) {
      if (!isExpectedLinkError(error)) throw error
      this.#failures.set('take', messageOfError(error))
    }
  }

  /**
   * Stages and releases the newest cut that the copy has reached, if any. Returns false if the staging topic has
   * failed.
   */
  async advance(): Promise<boolean> {
    const { copier } = this.#parts
    const { partitions } = copier
    // Stage nothing once no topic is copied. The end of the link deletes the staging topic, and a write would create it
    // again.
    if (partitions.length === 0) this.#pending.dropBefore(Infinity)
    const awaited = this.#awaited(partitions)
    for (const cut of this.#pending.all.toReversed()) {
      const unlinked = this.#unlinkedAt(cut)
      if (unlinked === undefined || !awaited.every((partition) => cut.isReachedBy(partition))) continue
      const releases = planReleases(
        cut,
        partitions.filter((partition) => !this.#isChained(partition)),
      )
      if (releases === undefined) {
        this.#pending.drop(cut)
        continue
      }
      const others = partitions.filter((partition) => !releases.has(partition))
      const leftOut = [...others.map(({ name }) => name), ...unlinked]
      this.#isStaging = true
      try {
        this.#stager ??= new CutStager(this.#options, cut.closed.source.clusterId)
        await this.#stager.stage(cut.closed, releases, leftOut)
        this.#pending.dropUpTo(cut)
        for (const [partition, { to }] of releases) this.#release(partition, to, cut.closed.logStarts)
        for (const partition of others) this.#open(partition)
        this.#leftOut = new Set(leftOut)
        this.#noteReleased(cut.closed)
        await this.#stager.trim(copier.topics)
        this.#failures.delete('stage')
      } catch (error) {
        if (!isExpectedLinkError(error)) throw error
        this.#failures.set('stage', `this cluster does not store it (${messageOfError(error)})`)
        return false
      } finally {
        this.#isStaging = false
      }
      break
    }
    return true
  }

  /** To be called several times a second. Bounds the time and the memory that batches spend at the gates. */
  check(): void {
    const { copier, writer } = this.#parts
    const { partitions } = copier
    const nowMs = this.#nowMs
    const heardMs = partitions.reduce((max, { confirmedMs }) => Math.max(max, confirmedMs), this.#closedMs)
    const isAvailable = nowMs - heardMs <= RECENT_MS && nowMs - writer.reportedMs <= writer.intervalMs + RECENT_MS
    if (isAvailable) this.#stalledMs += Math.min(nowMs - this.#checkedMs, RECENT_MS)
    this.#checkedMs = nowMs
    // The margin lets `advance` leave out the lagging partitions first.
    if (copier.gatesNewPartitions && this.#stalledMs > PATIENCE_MS.transactional + RECENT_MS) this.#openAll()
    for (const cut of this.#pending.all) cut.noteGoals()
    // A cut is void for a partition if the source has removed records below its goal, perhaps for a transaction outside
    // the cut.
    const isUsable = (cut: PendingCut): boolean => !partitions.some((partition) => cut.isVoidFor(partition))
    const awaited = copier.heldBytes >= copier.heldBytesMax / 2 ? this.#pending.all.find(isUsable) : undefined
    copier.pauseOnly(
      new Set(awaited && partitions.filter((partition) => partition.gate.isHolding && awaited.isReachedBy(partition))),
    )
    if (this.#isStaging || copier.heldBytes < copier.heldBytesMax) return
    for (const partition of partitions.toSorted((a, b) => b.gate.heldBytes - a.gate.heldBytes)) {
      if (copier.heldBytes >= copier.heldBytesMax) this.#open(partition)
    }
  }

  close(): void {
    this.#stager?.close()
  }

  get #nowMs(): number {
    return this.#options.source.env.clock.monotonicMs()
  }

  get #now(): { atMs: number; text: string } {
    return { atMs: this.#nowMs, text: isoTimeOf(Math.floor(this.#options.source.env.clock.nowMs() / 1000) * 1000) }
  }

  #isChained({ topic, gate }: PartitionCopyState): boolean {
    return gate.hasTransactions && this.#source.chainedTopics.has(topic)
  }

  /** The partitions that a cut must cover. Also drops the cuts that one of them can never reach. */
  #awaited(partitions: readonly PartitionCopyState[]): PartitionCopyState[] {
    const wanted = partitions
      .filter((partition) => !this.#isChained(partition))
      .filter(
        ({ name, isStopped, delay }) =>
          !isStopped && delay !== SOURCE_TOPIC_MISSING_MESSAGE && !this.#leftOut.has(name),
      )
    this.#pending.dropBefore(
      wanted.reduce((max, { gate }) => (gate.isOpen ? max : Math.max(max, gate.closedSinceMs)), -Infinity),
    )
    const cuts = this.#pending.all
    for (const cut of cuts) cut.noteGoals()
    const isLagging = (partition: PartitionCopyState): boolean =>
      this.#stalledMs >= PATIENCE_MS[partition.gate.hasTransactions ? 'transactional' : 'plain'] &&
      !cuts.some((cut) => cut.isReachedBy(partition))
    return wanted.filter((partition) => !isLagging(partition))
  }

  /**
   * The names of the source's selected partitions that this link does not copy. Undefined while the cut must wait for
   * one.
   */
  #unlinkedAt({ closed: { source } }: PendingCut): string[] | undefined {
    const { copier, discovery } = this.#parts
    const names = [...source.unreadable.keys()]
    for (const { name: topic, partitions } of source.topics.values()) {
      // A promoted topic is no longer copied, and accepts client writes in the destination.
      if (discovery.promoted.has(topic)) continue
      for (let index = copier.topics.get(topic)?.partitions.length ?? 0; index < partitions.length; index++) {
        const name = `${topic}-${index}`
        const isKnown = this.#leftOut.has(name) || discovery.problems.has(topic)
        if (!isKnown && this.#stalledMs < PATIENCE_MS.plain) return undefined
        names.push(name)
      }
    }
    return names
  }

  /** A source that has never had a transaction needs no staging, and no partition waits for another. */
  #releaseEmpty(empty: EmptyCut): void {
    for (const partition of empty.logStarts.keys()) {
      const { gate, queue } = partition
      if (!gate.isOpen) this.#release(partition, gate.endOf(empty, queue.next), empty.logStarts)
    }
    this.#noteReleased(empty)
  }

  #release(partition: PartitionCopyState, to: number, logStarts: ReadonlyMap<PartitionCopyState, number>): void {
    partition.gate.release(to, logStarts.get(partition)!)
    this.#parts.copier.released(partition)
  }

  /** Also closes the gates of the partitions that have caught up. */
  #noteReleased({ calledMs }: TimedCut): void {
    const { copier } = this.#parts
    const nowMs = this.#nowMs
    this.#coveredMs = calledMs
    this.#stalledMs = 0
    this.#released = this.#now
    copier.gatesNewPartitions = true
    for (const partition of copier.partitions) {
      const { gate, name, isStopped, delay, copiedUpToMs } = partition
      if (this.#isChained(partition)) continue
      if (!gate.isOpen || isStopped || delay !== undefined || nowMs - copiedUpToMs >= PATIENCE_MS.plain) continue
      gate.close(nowMs)
      this.#leftOut.delete(name)
    }
  }

  #open(partition: PartitionCopyState): void {
    this.#leftOut.add(partition.name)
    if (partition.gate.isOpen) return
    partition.gate.open()
    this.#parts.copier.released(partition)
  }

  /** Copies as if the source had no cuts, until one has been stored again. */
  #openAll(): void {
    this.#coveredMs = Infinity
    this.#parts.copier.gatesNewPartitions = false
    for (const partition of this.#parts.copier.partitions) this.#open(partition)
  }

  async #giveUp(severity: LinkProblem['severity'], message: string): Promise<void> {
    this.#openAll()
    this.#pending.dropBefore(Infinity)
    // From Apache Kafka, the warning is noise unless the topics have transactions.
    const isChronik = (await this.#options.source.anyConnection()).isChronik
    this.#unavailable = { severity, message, isRelevant: isChronik }
  }
}

/**
 * Plans the releases of all partitions that have reached the cut. Returns undefined if the cut is of no use to one of
 * them.
 */
function planReleases(cut: PendingCut, partitions: readonly PartitionCopyState[]): PlannedReleases | undefined {
  const releases = new Map<PartitionCopyState, GateRelease>()
  for (const partition of partitions.filter((partition) => cut.isReachedBy(partition))) {
    const release = partition.gate.plan(cut.closed, cut.goals.get(partition)!)
    if (release === undefined) return undefined
    releases.set(partition, release)
  }
  return releases
}
