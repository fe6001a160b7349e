// Keeps what the bucket has of one partition, as its leader in one epoch: copies sealed segments, and drops those that the log start has
// passed. One step comes after the other: objects first, then a manifest that lists them, then the change of the metadata that brings it
// into force. Whatever fails, or is overtaken by another leader, leaves the manifest in force as it was, and some objects to delete.

import { assert } from '../../base/assert.ts'
import { asOffset, type LeaderEpoch } from '../../base/brand.ts'
import { EpochTable } from '../../base/epoch-table.ts'
import type { TierState } from '../../base/tier-state.ts'
import type { Env } from '../../env/env.ts'
import { type ObjectStore, ObjectStoreError } from '../../objects/object-store.ts'
import type { ReplicatedLog } from '../../replicated-log/replicated-log.ts'
import { StoreError } from '../../storage/store.ts'
import type { CopyLag } from './copy-metrics.ts'
import type { Disposal } from '../clean/disposal.ts'
import { HeldStart } from './held-start.ts'
import type { Manifest, TieredSegment } from '../manifest.ts'
import { NewObjectNames, tieredPartitionOf } from '../object-names.ts'
import { LogChanged } from './segment-body.ts'
import { type CopiedPart, type LogTransactions, SegmentUpload } from './segment-upload.ts'
import {
  emptyTier,
  objectsOfSegment,
  type TieredLogView,
  withoutLost,
  withoutOld,
  withSegments,
} from '../tier-drafts.ts'
import { TIER_LIMITS, type TierLimits } from '../tier-limits.ts'
import type { TierLists } from '../tier-list.ts'
import type { TierPace } from '../tier-pace.ts'
import { type LostRecords, type ManifestInForce, TierManifests } from '../tier-manifests.ts'
import type { TierRegister } from '../tier-register.ts'

const NOT_RESTING = { upTo: asOffset(-1), sinceMs: 0, untilMs: 0 }

/** This replica does not lead in the epoch any more, or copying ends. */
export class CopyingOver extends Error {
  override readonly name = 'CopyingOver'
}

/** What of a replica has to be known. */
export type CopiedLog = Pick<
  ReplicatedLog,
  | 'advanceLogStart'
  | 'epochs'
  | 'highWatermark'
  | 'id'
  | 'localStart'
  | 'logEnd'
  | 'logStart'
  | 'read'
  | 'role'
  | 'segments'
  | 'snapshots'
>

export interface TierWriterOptions {
  readonly env: Pick<Env, 'clock' | 'random' | 'log'>
  readonly clusterId: string
  readonly topic: string
  readonly log: CopiedLog
  readonly transactions: LogTransactions
  readonly epoch: LeaderEpoch
  readonly store: Pick<ObjectStore, 'list' | 'put'>
  readonly lists: TierLists
  readonly register: TierRegister
  readonly disposal: Pick<Disposal, 'delete' | 'deleteUnlessInForce'>
  /** Awaited with what was read. */
  readonly pace: (bytes: number) => Promise<void>
  readonly onCopied: (segment: TieredSegment) => void
  readonly limits?: TierLimits
  readonly times: Pick<TierPace, 'deletionMs' | 'restMs' | 'startMs'>
}

export class TierWriter {
  readonly #options: TierWriterOptions
  readonly #upload: SegmentUpload
  readonly #manifests: TierManifests
  readonly #limits: TierLimits
  readonly #heldStart: HeldStart
  /** Copied, and in no manifest that is in force: they go on where that ends. */
  #copied: readonly TieredSegment[] = []
  /** Where readers of the first of them may begin. */
  #copiedFrom = asOffset(0)
  /** There was no segment to copy at this last stable offset. A log may close one without an append, when it writes it to its file. */
  #resting = NOT_RESTING
  #isOver = false

  constructor(options: TierWriterOptions) {
    this.#options = options
    const { log, epoch, env, store, pace, disposal } = options
    const names = new NewObjectNames(tieredPartitionOf(log.id), epoch, env.random)
    this.#limits = options.limits ?? TIER_LIMITS
    this.#heldStart = new HeldStart(log)
    const check = (): void => this.#check()
    this.#manifests = new TierManifests({ ...options, limits: this.#limits, names, check })
    this.#upload = new SegmentUpload({
      log,
      transactions: options.transactions,
      store,
      names,
      pace: async (bytes) => {
        await pace(bytes)
        this.#check()
      },
      onFailed: (names) => disposal.delete(names),
    })
  }

  /** It leads in its epoch, and knows what is committed. */
  get leads(): boolean {
    const { log, epoch } = this.#options
    const { role } = log
    if (this.#isOver || role.kind !== 'leader' || role.epoch !== epoch) return false
    // A later leader may have copied what this log will never have: it has lost nothing by that.
    return role.established && (this.#state()?.epoch ?? epoch) <= epoch
  }

  /** Whether `run` would find something to do. `copies`: more segments are to be copied. */
  isDue(copies: boolean): boolean {
    const logStart = this.#heldStart.offset
    const state = this.#state()
    const manifests = this.#manifests
    if (manifests.isAsking || (state?.manifest ?? null) !== (manifests.name ?? null)) return true
    if (state !== undefined) {
      if (!this.#holds(state)) return true
      if (logStart > state.start && state.segments > 0) {
        const isPassed = manifests.firstEnd === undefined || logStart >= manifests.firstEnd
        if (isPassed ? manifests.droppable > 0 : this.#isStartLate()) return true
      }
    }
    return copies && (this.#copied.length > 0 || this.#hasNext())
  }

  /** Of ten thousand partitions most rest: their segments are looked at only now and then. */
  #hasNext(): boolean {
    const { clock } = this.#options.env
    const stable = this.#options.transactions.lastStableOffset
    if (stable === undefined) return false
    const { upTo, untilMs } = this.#resting
    if (stable === upTo && clock.monotonicMs() < untilMs) return false
    if (this.#next() !== undefined) return true
    // A segment may be rolled by time, without a record. The longer the partition has been quiet, the less often that is looked for.
    const nowMs = clock.monotonicMs()
    const sinceMs = stable === upTo ? this.#resting.sinceMs : nowMs
    const restMs = Math.min((nowMs - sinceMs) / 2, this.#options.times.restMs)
    this.#resting = { upTo: stable, sinceMs, untilMs: nowMs + restMs }
    return false
  }

  /**
   * Does some of what there is to do, up to a change that is in force; false: there was nothing. Fails with ObjectStoreError, StoreError,
   * `LogChanged`, `Unsettled`, `Overtaken` and `CopyingOver`; what is in the bucket by then need not be copied again.
   */
  async run(copies: boolean): Promise<boolean> {
    this.#check()
    if (this.#manifests.isAsking) {
      await this.#manifests.settle()
      return true
    }
    let inForce: ManifestInForce | undefined
    try {
      inForce = await this.#look()
    } catch (error) {
      const isGone = error instanceof ObjectStoreError && error.code === 'not-found'
      const found = isGone ? await this.#manifests.replaceMissing() : undefined
      if (found === undefined) throw error
      await this.#followStart(found)
      return true
    }
    if (inForce?.isGone === true) return this.#bringIntoForce(inForce, inForce.list.manifest)
    if (inForce !== undefined && !this.#holds(inForce.list.manifest)) return this.#cut(inForce)
    if (!copies) return this.#goOn(inForce)
    try {
      await this.#copy()
    } catch (error) {
      // One segment can't be read: those before it count all the same.
      const isLocal = error instanceof StoreError || error instanceof LogChanged
      if (isLocal && this.leads) await this.#goOn(inForce)
      throw error
    }
    return this.#goOn(inForce)
  }

  /** For people. */
  get name(): string {
    return `${this.#options.topic}-${tieredPartitionOf(this.#options.log.id).partition}`
  }

  /** Closed segments that are not in the bucket. */
  lag(): CopyLag {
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

  /** What runs ends at its next step. */
  stop(): void {
    this.#isOver = true
  }

  /** Not while it runs. What is not in force is deleted, once it can't come into force any more. */
  end(): void {
    this.#isOver = true
    this.#manifests.leave()
    this.#dropCopied()
  }

  // What is in force.

  #state(): TierState | undefined {
    return this.#options.register.stateOf(this.#options.log.id)
  }

  #check(): void {
    if (!this.leads) throw new CopyingOver('leadership was lost, or the node is stopping')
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

  /** Where the log start has passed the tier's end, there is nothing to hold. */
  #holds({ end }: Pick<Manifest, 'end'>): boolean {
    const { log } = this.#options
    return end.offset < log.logStart || log.epochs.holds(end, log.logEnd.offset)
  }

  #isStartLate(): boolean {
    return this.#options.env.clock.monotonicMs() - this.#manifests.changedMs > this.#options.times.startMs
  }

  /** As manifests name it. */
  get #names(): Parameters<typeof emptyTier>[0] {
    const { clusterId, topic, log } = this.#options
    return { clusterId, topic, ...tieredPartitionOf(log.id) }
  }

  /** Undefined where the bucket has nothing of this log. */
  async #look(): Promise<ManifestInForce | undefined> {
    const { name } = this.#manifests
    const inForce = await this.#manifests.look(({ end }) => {
      const log = this.#view()
      return end.offset > log.start ? undefined : emptyTier(this.#names, log, log.start)
    })
    if (this.#manifests.name !== name) {
      this.#dropCopied()
      this.#resting = NOT_RESTING
    }
    return inForce
  }

  /** The bucket lacks what a majority had given free; this replica lost that with the others. */
  async #followStart({ start }: Manifest): Promise<void> {
    const { log } = this.#options
    const to = asOffset(Math.min(start, log.highWatermark))
    if (to > log.logStart) await log.advanceLogStart(to)
  }

  // Copying.

  /** Fills a batch, as far as there are segments. */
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
      this.#check()
    }
  }

  /** What of this replica's segments comes next, where it is sealed and ends at or below the last stable offset. */
  #next(): CopiedPart | undefined {
    const { log, transactions } = this.#options
    const { logStart } = log
    const stable = transactions.lastStableOffset
    if (stable === undefined) return undefined
    assert(stable <= log.highWatermark, 'the last stable offset is above the high watermark')
    const { tier } = this.#manifests
    const begin = Math.max(logStart, log.localStart)
    const isFirst = this.#copied.length === 0 && (tier === undefined || tier.segments === 0)
    const end = this.#copied.at(-1)?.to ?? tier?.end.offset ?? 0
    const from = asOffset(isFirst ? Math.max(begin, end) : end)
    // Everything that is in the bucket is below the log start, and has to go first.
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

  /** With what was copied, and without what the log start has passed. */
  async #goOn(inForce: ManifestInForce | undefined): Promise<boolean> {
    const log = this.#view()
    const { lists } = this.#options
    const before = this.#baseOf(inForce, log)
    const more = withSegments(before, this.#copied, log)
    const next = await withoutOld(lists.of(more), log, this.#manifests.droppable)
    const isShorter = next.garbage.length > before.garbage.length
    if (this.#copied.length > 0 || isShorter) return this.#bringIntoForce(inForce, next)
    if (log.start > before.start) await this.#manifests.findFirstEnd(lists.of(before))
    if (inForce === undefined || next.start === before.start || !this.#isStartLate()) return false
    return this.#bringIntoForce(inForce, next)
  }

  /** A tier without segments goes on wherever the first one begins. */
  #baseOf(inForce: ManifestInForce | undefined, log: TieredLogView): Manifest {
    const manifest = inForce?.list.manifest
    if (manifest !== undefined && manifest.pages.length + manifest.segments.length > 0) {
      return manifest
    }
    const start = this.#copied.length > 0 ? this.#copiedFrom : log.start
    const { garbage = [], setAside = [] } = manifest ?? {}
    return { ...emptyTier(this.#names, log, start), garbage, setAside }
  }

  /** The log lost records that are in the bucket: others may come in their place. */
  async #cut(inForce: ManifestInForce): Promise<boolean> {
    const { name, list } = inForce
    this.#dropCopied()
    const log = this.#view()
    const { lists } = this.#options
    if (log.start < this.#options.log.logStart) return false
    const left = await withoutOld(list, log, this.#manifests.droppable)
    if (left.start < log.start) {
      if (left.start === list.manifest.start) return false
      return this.#bringIntoForce(inForce, left)
    }
    const next = await withoutLost(lists.of(left), name, log)
    return this.#bringIntoForce(undefined, next, { manifest: name, to: left.end.offset })
  }

  /** `replaced` becomes garbage. */
  async #bringIntoForce(replaced: ManifestInForce | undefined, draft: Manifest, lost?: LostRecords): Promise<boolean> {
    // A manifest gives up only offsets below the log start that a majority holds. What `#cut` leaves out is set aside, not replaced.
    const before = replaced?.list.manifest
    if (before !== undefined && before.pages.length + before.segments.length > 0) {
      const keptFrom = Math.max(before.start, this.#heldStart.offset)
      assert(draft.start <= keptFrom, () => `${this.name}: the tier would start above ${keptFrom}`)
      assert(draft.end.offset >= before.end.offset, () => `${this.name}: the tier would end earlier`)
    }
    await this.#manifests.write(draft, { replaced, lost, copied: this.#copied })
    // From here on they share the fate of the change.
    this.#copied = []
    await this.#manifests.settle()
    this.#resting = NOT_RESTING
    return true
  }
}
