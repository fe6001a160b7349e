// The core of tiered storage: moves one partition's old records to an object store, as its leader in one epoch. It
// uploads sealed segments, and drops those below the log start offset. An object store can't fence a deposed leader, so
// the cluster metadata decides which objects belong to the log: the partition's tier state (`register`) names the one
// committed manifest (`inForce`).
//
// Each change has three steps: write the objects, write a manifest that lists them, then commit that manifest. A change
// that fails or loses to another leader leaves the committed manifest as it was, and some objects to delete.
//
// A log can lose uploaded records to an accepted loss or a rollback. The writer then truncates the manifest to what the
// log still has, and sets aside the old manifest for the operator.

import { assert } from '#foundation/base/assert.ts'
import { asLeaderEpoch, asOffset, type LeaderEpoch, type Offset } from '#foundation/base/brand.ts'
import { EpochTable } from '#foundation/base/epoch-table.ts'
import type { TierState } from '#foundation/base/features/tier-state.ts'
import type { Env } from '#foundation/env/env.ts'
import { type ObjectStore, ObjectStoreError } from '#foundation/objects/object-store.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import { StoreError } from '#log/storage/store.ts'
import type { TierUploadLag } from './copy-metrics.ts'
import type { DelayedObjectDeleter } from '../clean/delayed-deleter.ts'
import { CommittedLogStart } from './committed-log-start.ts'
import type { Manifest, TieredSegment } from '../manifest.ts'
import { TierObjectNamer, tieredPartitionOf } from '../object-names.ts'
import { LogChanged } from './segment-body.ts'
import { type SegmentPartToUpload, type PartitionTxnState, SegmentUpload } from './segment-upload.ts'
import { endsWithOtherRecords, findSharedEnd, firstOnDisk } from '../shared-history.ts'
import {
  emptyManifest,
  objectsOfSegment,
  type TieredLogView,
  withoutLostSegments,
  withoutExpiredSegments,
  withSegments,
} from '../tier-drafts.ts'
import { TIER_LIMITS, type TierLimits } from '../tier-limits.ts'
import type { ManifestCache } from '../tiered-segment-list.ts'
import type { TierIntervals } from '../tier-intervals.ts'
import { type TieredRecordsLostFromLog, type CommittedManifest, ManifestWriter } from '../manifest-writer.ts'
import type { TierStateStore } from '../tier-state-store.ts'
import { findObjectProblem } from '../verify-object.ts'

const NOT_IDLE = { upTo: asOffset(-1), sinceMs: 0, untilMs: 0 }

/** Thrown when this replica no longer leads in the epoch, or the node is stopping. */
export class CopyingOver extends Error {
  override readonly name = 'CopyingOver'
}

export type UploadableLog = Pick<
  ReplicatedLog,
  | 'advanceLogStart'
  | 'epochs'
  | 'highWatermark'
  | 'id'
  | 'localStart'
  | 'logEnd'
  | 'logStart'
  | 'read'
  | 'readBarrier'
  | 'role'
  | 'segments'
  | 'snapshots'
>

export interface TierWriterOptions {
  readonly env: Pick<Env, 'clock' | 'random' | 'log'>
  readonly clusterId: string
  readonly topic: string
  readonly log: UploadableLog
  readonly transactions: PartitionTxnState
  readonly epoch: LeaderEpoch
  readonly store: Pick<ObjectStore, 'get' | 'list' | 'put'>
  readonly lists: ManifestCache
  readonly register: TierStateStore
  readonly disposal: Pick<DelayedObjectDeleter, 'delete' | 'deleteUnlessCommitted'>
  /** The rate limiter. Awaited with the number of bytes after each read. */
  readonly pace: (bytes: number) => Promise<void>
  readonly onCopied: (segment: TieredSegment) => void
  readonly limits?: TierLimits
  readonly times: Pick<TierIntervals, 'deletionMs' | 'restMs' | 'startMs'>
}

export class TierWriter {
  readonly #options: TierWriterOptions
  readonly #upload: SegmentUpload
  readonly #manifests: ManifestWriter
  readonly #limits: TierLimits
  /** The log start offset that a majority has persisted. Only the records below it may leave the bucket. */
  readonly #heldStart: CommittedLogStart
  /** Segments that are uploaded but not in the committed manifest yet. They start where that manifest ends. */
  #copied: readonly TieredSegment[] = []
  /** The first readable offset of the first segment in `#copied`. */
  #copiedFrom = asOffset(0)
  /**
   * Remembers that no segment was ready to upload at the last stable offset `upTo`. The entry expires, because a
   * segment can also roll without an append.
   */
  #idle = NOT_IDLE
  #isOver = false
  /**
   * The epoch of this writer's objects and manifests. It is the leader epoch, unless the log was reverted to a disk
   * snapshot and the tier state is from a later one.
   */
  readonly #tierEpoch: LeaderEpoch
  /** The last manifest that this writer has compared with the log, or has written. */
  #compared: string | null | undefined
  /** A manifest that a check has reported. This node's cache would hide its loss from the writer. */
  #doubted: string | undefined

  constructor(options: TierWriterOptions) {
    this.#options = options
    const { log, env, store, pace, disposal } = options
    const epoch = asLeaderEpoch(Math.max(options.epoch, this.#state()?.epoch ?? options.epoch))
    this.#tierEpoch = epoch
    const names = new TierObjectNamer(tieredPartitionOf(log.id), epoch, env.random)
    this.#limits = options.limits ?? TIER_LIMITS
    this.#heldStart = new CommittedLogStart(log)
    const check = (): void => this.#requireLeadership()
    this.#manifests = new ManifestWriter({ ...options, epoch, limits: this.#limits, names, check })
    this.#upload = new SegmentUpload({
      log,
      transactions: options.transactions,
      store,
      names,
      pace: async (bytes) => {
        await pace(bytes)
        this.#requireLeadership()
      },
      onFailed: (names) => disposal.delete(names),
    })
  }

  /** True while this replica leads in the writer's epoch, and has committed an entry in it. */
  get leads(): boolean {
    const { log, epoch } = this.#options
    const { role } = log
    if (this.#isOver || role.kind !== 'leader' || role.epoch !== epoch) return false
    // Treat this leader as deposed if the tier state is from a later epoch, so that the new leader's uploads are not
    // mistaken for lost records.
    return role.established && (this.#state()?.epoch ?? epoch) <= this.#tierEpoch
  }

  /** Whether `run` has work to do. `copies` is false if uploads of further segments are disabled. */
  isDue(copies: boolean): boolean {
    const logStart = this.#heldStart.offset
    const state = this.#state()
    const manifests = this.#manifests
    if (manifests.hasPendingChange || (state?.manifest ?? null) !== (manifests.name ?? null)) return true
    if (state !== undefined) {
      if (state.manifest !== this.#compared || state.manifest === this.#doubted || !this.#holds(state)) return true
      if (logStart > state.start && state.segments > 0) {
        // `firstEnd` is the end of the oldest tiered segment. `droppable` is 0 while too much garbage awaits deletion.
        const isPassed = manifests.firstEnd === undefined || logStart >= manifests.firstEnd
        if (isPassed ? manifests.droppable > 0 : this.#isStartLate()) return true
      }
    }
    return copies && (this.#copied.length > 0 || this.#hasNext())
  }

  /**
   * Whether a segment is ready for upload. A negative result is cached, because a node may lead thousands of idle
   * partitions.
   */
  #hasNext(): boolean {
    const { clock } = this.#options.env
    const stable = this.#options.transactions.lastStableOffset
    if (stable === undefined) return false
    const { upTo, untilMs } = this.#idle
    if (stable === upTo && clock.monotonicMs() < untilMs) return false
    if (this.#next() !== undefined) return true
    // Check again later, because a segment can roll by time without a new record. The longer the partition is idle, the
    // longer the delay.
    const nowMs = clock.monotonicMs()
    const sinceMs = stable === upTo ? this.#idle.sinceMs : nowMs
    const restMs = Math.min((nowMs - sinceMs) / 2, this.#options.times.restMs)
    this.#idle = { upTo: stable, sinceMs, untilMs: nowMs + restMs }
    return false
  }

  /**
   * Does one unit of work, up to a committed manifest change. Returns false if there was nothing to do. Throws
   * ObjectStoreError, StoreError, `CopyingOver`, `LogChanged` (the segments changed during an upload), `Unsettled` (the
   * outcome of a commit is unknown) and `Overtaken` (another change was committed first). Segments uploaded before a
   * failure are not uploaded again.
   */
  async run(copies: boolean): Promise<boolean> {
    this.#requireLeadership()
    if (this.#manifests.hasPendingChange) {
      await this.#manifests.settle()
      return true
    }
    let inForce: CommittedManifest | undefined
    try {
      inForce = await this.#loadManifest()
    } catch (error) {
      if (!(error instanceof ObjectStoreError) || error.code !== 'not-found') throw error
      await this.#confirmLeadership()
      if (await this.#replaceMissing()) return true
      throw error
    }
    await this.#confirmLeadership()
    if (inForce !== undefined && inForce.name === this.#doubted && !inForce.isGone) {
      if ((await findObjectProblem(this.#options.store, inForce)) === undefined) this.#doubted = undefined
      else if (await this.#replaceMissing()) return true
    }
    // `isGone`: the manifest is missing, but all of its records have expired, so an empty one replaces it.
    if (inForce?.isGone === true) return this.#commitManifest(inForce, inForce.list.manifest)
    if (inForce !== undefined && !(await this.#matchesLog(inForce))) return this.#truncateManifest(inForce)
    if (!copies) return this.#advanceManifest(inForce)
    try {
      await this.#copy()
    } catch (error) {
      // If one segment cannot be read, still commit the ones uploaded before it.
      const isLocal = error instanceof StoreError || error instanceof LogChanged
      if (isLocal && this.leads) await this.#advanceManifest(inForce)
      throw error
    }
    return this.#advanceManifest(inForce)
  }

  /** Makes `run` look for the committed manifest in the bucket, and replace it if it stays missing. */
  doubtManifest(): void {
    this.#doubted = this.#state()?.manifest
  }

  get name(): string {
    return `${this.#options.topic}-${tieredPartitionOf(this.#options.log.id).partition}`
  }

  /** Counts the closed segments that are not uploaded yet. */
  lag(): TierUploadLag {
    const { log, topic } = this.#options
    const end = this.#copied.at(-1)?.to ?? this.#state()?.end.offset ?? 0
    let [segments, bytes] = [0, 0]
    for (const segment of log.segments().slice(0, -1)) {
      if (segment.endOffset <= end) continue
      segments++
      bytes += segment.bytes
    }
    return { topic, segments, bytes }
  }

  /** Makes a running `run` stop at its next step. */
  stop(): void {
    this.#isOver = true
  }

  /** Ends the writer, and schedules its uncommitted objects for deletion. Must not be called during `run`. */
  end(): void {
    this.#isOver = true
    this.#manifests.abandon()
    this.#dropCopied()
  }

  // The committed tier state.

  #state(): TierState | undefined {
    return this.#options.register.stateOf(this.#options.log.id)
  }

  #requireLeadership(): void {
    if (!this.leads) throw new CopyingOver('leadership was lost, or the node is stopping')
  }

  /**
   * Confirms the leadership with a majority if the tier state is from a later epoch. Such a state comes either from a
   * successor or from before a rollback, and nothing local tells which.
   */
  async #confirmLeadership(): Promise<void> {
    const { log, epoch } = this.#options
    if (this.#tierEpoch > epoch && (await log.readBarrier()).kind !== 'committed') this.stop()
    this.#requireLeadership()
  }

  /** Whether the tiered data ends with records that the log has too. */
  async #matchesLog({ name, list }: CommittedManifest): Promise<boolean> {
    const { store, log } = this.#options
    if (!this.#holds(list.manifest)) return false
    if (name !== this.#compared && (await endsWithOtherRecords(store, log, list))) return false
    this.#compared = name
    return true
  }

  #view(): TieredLogView {
    const { log } = this.#options
    return {
      start: this.#heldStart.offset,
      localStart: asOffset(log.localStart),
      end: log.logEnd.offset,
      epochs: new EpochTable(log.epochs.entries),
    }
  }

  /**
   * Whether the log still contains the position at which the tiered data ends. Also true once the log start offset has
   * passed that position.
   */
  #holds({ end }: Pick<Manifest, 'end'>): boolean {
    const { log } = this.#options
    return end.offset < log.logStart || log.epochs.holds(end, log.logEnd.offset)
  }

  /** Whether the manifest is old enough to be rewritten only because the log start offset has moved. */
  #isStartLate(): boolean {
    return this.#options.env.clock.monotonicMs() - this.#manifests.changedMs > this.#options.times.startMs
  }

  get #names(): Parameters<typeof emptyManifest>[0] {
    const { clusterId, topic, log } = this.#options
    return { clusterId, topic, ...tieredPartitionOf(log.id) }
  }

  /** Loads the committed manifest. Returns undefined if the partition has no tiered data. */
  async #loadManifest(): Promise<CommittedManifest | undefined> {
    const { name } = this.#manifests
    const inForce = await this.#manifests.load(({ end }) => {
      const log = this.#view()
      return end.offset > log.start ? undefined : emptyManifest(this.#names, log, log.start)
    })
    if (this.#manifests.name !== name) {
      this.#dropCopied()
      this.#idle = NOT_IDLE
    }
    return inForce
  }

  async #replaceMissing(): Promise<boolean> {
    const found = await this.#manifests.replaceMissing({ view: this.#view(), names: this.#names })
    if (found === undefined) return false
    const { store, log, lists } = this.#options
    await this.#followStart(found, await findSharedEnd(store, log, lists.of(found)))
    return true
  }

  /**
   * Advances the log start offset to the start of a recovered manifest. The records below were deleted earlier, but the
   * accepted data loss or a rollback took the log start offset back. From `sharedEnd` on, the log has other records
   * than those that were deleted.
   */
  async #followStart({ start }: Manifest, sharedEnd: Offset): Promise<void> {
    const { log } = this.#options
    this.#requireLeadership()
    const to = asOffset(Math.min(start, sharedEnd, log.highWatermark))
    if (to > log.logStart) await log.advanceLogStart(to)
  }

  // Copying.

  /** Uploads segments until the batch is full or none is ready. */
  async #copy(): Promise<void> {
    const { batchBytes, batchSegments } = this.#limits
    let bytes = 0
    for (const copied of this.#copied) bytes += copied.bytes
    while (bytes < batchBytes && this.#copied.length < batchSegments) {
      const next = this.#next()
      if (next === undefined) return
      const segment = await this.#upload.run(next)
      if (this.#copied.length === 0) this.#copiedFrom = next.from
      this.#copied = [...this.#copied, segment]
      this.#options.onCopied(segment)
      bytes += segment.bytes
      this.#requireLeadership()
    }
  }

  /**
   * Returns the next part of a local segment to upload. The segment must be sealed and end at or below the last stable
   * offset.
   */
  #next(): SegmentPartToUpload | undefined {
    const { log, transactions } = this.#options
    const { logStart } = log
    const stable = transactions.lastStableOffset
    if (stable === undefined) return undefined
    assert(stable <= log.highWatermark, 'the last stable offset is above the high watermark')
    const { tier } = this.#manifests
    const isFirst = this.#copied.length === 0 && (tier === undefined || tier.segments === 0)
    const end = this.#copied.at(-1)?.to ?? tier?.end.offset ?? 0
    const from = asOffset(isFirst ? firstOnDisk(log) : end)
    // Upload nothing if `from` is below the log start offset, because all tiered segments have then expired and must be
    // dropped first.
    if (from < logStart || from >= stable) return undefined
    const of = log
      .segments()
      .slice(0, -1)
      .find(({ endOffset }) => endOffset > from)
    return of === undefined || of.endOffset > stable ? undefined : { from, of, isFirst }
  }

  #dropCopied(): void {
    this.#options.disposal.delete(this.#copied.flatMap(objectsOfSegment))
    this.#copied = []
  }

  // Manifests.

  /**
   * Commits a manifest that adds the uploaded segments and drops the expired ones. Returns false if no change is due.
   */
  async #advanceManifest(inForce: CommittedManifest | undefined): Promise<boolean> {
    const log = this.#view()
    const { lists } = this.#options
    const before = this.#baseOf(inForce, log)
    const more = withSegments(before, this.#copied, log)
    const next = await withoutExpiredSegments(lists.of(more), log, this.#manifests.droppable)
    const isShorter = next.garbage.length > before.garbage.length
    if (this.#copied.length > 0 || isShorter) return this.#commitManifest(inForce, next)
    if (log.start > before.start) await this.#manifests.findFirstEnd(lists.of(before))
    if (inForce === undefined || next.start === before.start || !this.#isStartLate()) return false
    return this.#commitManifest(inForce, next)
  }

  /**
   * Returns the manifest to add the uploaded segments to. If the current one has no segments, returns an empty manifest
   * that starts at the first uploaded segment.
   */
  #baseOf(inForce: CommittedManifest | undefined, log: TieredLogView): Manifest {
    const manifest = inForce?.list.manifest
    if (manifest !== undefined && manifest.pages.length + manifest.segments.length > 0) {
      return manifest
    }
    const start = this.#copied.length > 0 ? this.#copiedFrom : log.start
    const { garbage = [], setAside = [] } = manifest ?? {}
    return { ...emptyManifest(this.#names, log, start), garbage, setAside }
  }

  /** Removes records from the manifest that the log has lost, because new records may reuse their offsets. */
  async #truncateManifest(inForce: CommittedManifest): Promise<boolean> {
    const { name, list } = inForce
    this.#dropCopied()
    const { lists, store } = this.#options
    const sharedEnd = await findSharedEnd(store, this.#options.log, list)
    await this.#followStart(list.manifest, sharedEnd)
    const log = this.#view()
    if (log.start < this.#options.log.logStart) return false
    const left = await withoutExpiredSegments(list, log, this.#manifests.droppable)
    if (left.start < log.start) {
      if (left.start === list.manifest.start) return false
      return this.#commitManifest(inForce, left)
    }
    const next = await withoutLostSegments(lists.of(left), name, log, sharedEnd)
    return this.#commitManifest(undefined, next, { manifest: name, to: left.end.offset })
  }

  /** Writes and commits `draft`. The `replaced` manifest becomes garbage. */
  async #commitManifest(
    replaced: CommittedManifest | undefined,
    draft: Manifest,
    lost?: TieredRecordsLostFromLog,
  ): Promise<boolean> {
    // Assert that the new manifest drops only records below the log start offset that a majority has persisted.
    // `#truncateManifest` skips this check, because it keeps the old manifest for the operator.
    const before = replaced?.list.manifest
    if (before !== undefined && before.pages.length + before.segments.length > 0) {
      const keptFrom = Math.max(before.start, this.#heldStart.offset)
      assert(draft.start <= keptFrom, () => `${this.name}: the tier would start above ${keptFrom}`)
      assert(draft.end.offset >= before.end.offset, () => `${this.name}: the tier would end earlier`)
    }
    await this.#manifests.write(draft, { replaced, lost, copied: this.#copied })
    // The pending manifest change now tracks the uploaded segments, and deletes them if it fails.
    this.#copied = []
    await this.#manifests.settle()
    if (replaced === undefined || replaced.name === this.#compared) this.#compared = this.#manifests.name
    this.#idle = NOT_IDLE
    return true
  }
}
