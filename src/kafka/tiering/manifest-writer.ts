// Writes and commits one partition's manifests as its leader. A change writes its objects first and then commits the
// manifest, by a compare-and-set on the cluster metadata (`register`). The objects that a change leaves behind are
// deleted once nothing can reference them any more.

import { asOffset, type LeaderEpoch, type LogId, type Offset } from '#foundation/base/brand.ts'
import type { TierStateUpdate, TierState } from '#foundation/base/features/tier-state.ts'
import type { Env } from '#foundation/env/env.ts'
import { type ObjectStore, ObjectStoreError } from '#foundation/objects/object-store.ts'
import type { DelayedObjectDeleter } from './clean/delayed-deleter.ts'
import { findReplacementManifest, type LostManifestSearch } from './lost-manifest.ts'
import { encodeManifest, encodeManifestPage } from './manifest-codec.ts'
import type { Manifest, TieredSegment } from './manifest.ts'
import { type TierObjectNamer, partitionFolder } from './object-names.ts'
import { inMemoryBody } from './copy/segment-upload.ts'
import { objectsOfSegment, tierStateOf, withSegmentsMovedToPage } from './tier-drafts.ts'
import type { TierLimits } from './tier-limits.ts'
import type { TieredSegmentList, ManifestCache } from './tiered-segment-list.ts'
import { manifestReplacementMs, type TierIntervals } from './tier-intervals.ts'
import type { TierStateStore } from './tier-state-store.ts'

/** Thrown when the outcome of a manifest change is unknown. The change must be retried. */
export class Unsettled extends Error {
  override readonly name = 'Unsettled'
}

/** Thrown when another change was committed first. The committed manifest must be loaded again. */
export class Overtaken extends Error {
  override readonly name = 'Overtaken'
}

export interface CommittedManifest {
  readonly name: string
  readonly list: TieredSegmentList
  /**
   * True if the manifest is missing from the bucket but all its records have expired. `list` is then an empty
   * replacement.
   */
  readonly isGone: boolean
}

export interface TieredRecordsLostFromLog {
  /** The name of the manifest that lists them. */
  readonly manifest: string
  /** The exclusive end of the lost records. They start where the new manifest ends. */
  readonly to: Offset
}

export interface ManifestWriterOptions {
  readonly env: Pick<Env, 'clock' | 'log'>
  readonly topic: string
  readonly log: { readonly id: LogId }
  readonly epoch: LeaderEpoch
  readonly store: Pick<ObjectStore, 'get' | 'list' | 'put'>
  readonly lists: ManifestCache
  readonly register: TierStateStore
  readonly disposal: Pick<DelayedObjectDeleter, 'delete' | 'deleteUnlessCommitted'>
  readonly limits: TierLimits
  readonly times: Pick<TierIntervals, 'deletionMs'>
  readonly names: Pick<TierObjectNamer, 'manifest' | 'page'>
  /** Throws if this replica no longer leads. */
  readonly check: () => void
}

/** A change whose outcome is not known yet. */
interface PendingChange {
  readonly change: TierStateUpdate & { readonly to: Omit<TierState, 'epoch'> }
  readonly manifest: Manifest
  readonly copied: readonly TieredSegment[]
  /** The names of the manifest and its new pages. */
  readonly lists: readonly string[]
  readonly lost: TieredRecordsLostFromLog | undefined
  isDoubtful: boolean
}

export class ManifestWriter {
  readonly #options: ManifestWriterOptions
  #pending: PendingChange | undefined
  #name: string | null | undefined
  #tier: Pick<TierState, 'end' | 'segments'> | undefined
  #firstEnd: Offset | undefined
  #changedMs: number
  /** The committed manifest's garbage objects, and whether each has been deleted yet. */
  readonly #garbage = new Map<string, 'there' | 'gone'>()
  /** A manifest that the metadata names but the bucket lacks, and when that was first noticed. */
  #missing: { readonly name: string; readonly sinceMs: number } | undefined

  constructor(options: ManifestWriterOptions) {
    this.#options = options
    this.#changedMs = options.env.clock.monotonicMs()
  }

  /** The committed manifest's name as last seen. Null if there was none, undefined before the first load. */
  get name(): string | null | undefined {
    return this.#name
  }

  /** The end and segment count of the manifest last seen. The metadata may have changed since. */
  get tier(): Pick<TierState, 'end' | 'segments'> | undefined {
    return this.#tier
  }

  /** The end offset of the first tiered segment, or undefined if it is on a page that has not been read yet. */
  get firstEnd(): Offset | undefined {
    return this.#firstEnd
  }

  /** When this writer last committed a manifest (or was created), on the monotonic clock. */
  get changedMs(): number {
    return this.#changedMs
  }

  /** True while a change has no known outcome. `settle` must then be called before anything else. */
  get hasPendingChange(): boolean {
    return this.#pending !== undefined
  }

  /**
   * How many expired segments the next manifest may drop without exceeding the limit on objects that await deletion.
   */
  get droppable(): number {
    let there = 0
    for (const state of this.#garbage.values()) if (state === 'there') there++
    return Math.max(0, Math.floor((this.#options.limits.garbage - there) / 2))
  }

  /**
   * Loads the committed manifest. Returns undefined if the partition has no tiered data. If the manifest is missing
   * from the bucket, `bare` may supply a replacement; otherwise the error is thrown.
   */
  async load(bare: (state: TierState) => Manifest | undefined): Promise<CommittedManifest | undefined> {
    const { register, log, lists, check } = this.#options
    const state = register.stateOf(log.id)
    const name = state?.manifest ?? null
    let isGone = false
    const list =
      state === undefined
        ? undefined
        : await lists.open(state.manifest).catch((error: unknown) => {
            const isMissing = error instanceof ObjectStoreError && error.code === 'not-found'
            const instead = isMissing ? bare(state) : undefined
            if (instead === undefined) throw error
            isGone = true
            return lists.of(instead)
          })
    check()
    if (name !== this.#name) this.#onCommitted(name, list?.manifest)
    return name === null || list === undefined ? undefined : { name, list, isGone }
  }

  /**
   * Replaces a missing committed manifest (`lost-manifest.ts`). Does nothing at first, because another manifest may
   * reference objects that are about to be deleted. Returns undefined if it is too early or nothing is found.
   */
  async replaceMissing(of: Pick<LostManifestSearch, 'view' | 'names'>): Promise<Manifest | undefined> {
    const { env, register, log, lists, epoch, store, check, disposal, times, topic } = this.#options
    const state = register.stateOf(log.id)
    if (state === undefined) return undefined
    const before = state.manifest
    const nowMs = env.clock.monotonicMs()
    if (this.#missing?.name !== before) this.#missing = { name: before, sinceMs: nowMs }
    if (nowMs - this.#missing.sinceMs < manifestReplacementMs(times)) return undefined
    const found = await findReplacementManifest({ store, lists, log: log.id, state, ...of })
    check()
    if (found === undefined) {
      // The search may read every segment's index, so wait again before the next one.
      this.#missing = { name: before, sinceMs: env.clock.monotonicMs() }
      return undefined
    }
    const { manifest, name, written } = await this.#put({ ...found, garbage: [] })
    const to = tierStateOf(manifest, name)
    const outcome = await register.change({ log: log.id, epoch, before, to })
    if (outcome === 'refused') disposal.delete(written)
    if (outcome !== 'done') return undefined
    const { partition, start, end } = manifest
    env.log.warn('the committed manifest (list of tiered segments) is missing: replaced it from what the bucket has', {
      topic,
      partition,
      gone: before,
      from: start,
      to: end.offset,
    })
    return manifest
  }

  async findFirstEnd(list: TieredSegmentList): Promise<void> {
    if (this.#firstEnd !== undefined) return
    for await (const { to } of list.from(list.manifest.start)) {
      this.#firstEnd = to
      return
    }
  }

  /** Writes the draft and its new pages, with `replaced` as garbage. `settle` then commits it. */
  async write(
    draft: Manifest,
    of: {
      readonly replaced: CommittedManifest | undefined
      readonly lost: TieredRecordsLostFromLog | undefined
      readonly copied: readonly TieredSegment[]
    },
  ): Promise<void> {
    const { log, epoch } = this.#options
    const garbage = draft.garbage.filter((name) => this.#garbage.get(name) !== 'gone')
    if (of.replaced !== undefined) garbage.push(of.replaced.name)
    const { manifest, name, written: lists } = await this.#put({ ...draft, garbage })
    const to = tierStateOf(manifest, name)
    const change = { log: log.id, epoch, before: this.#name ?? null, to }
    this.#pending = { change, manifest, copied: of.copied, lists, lost: of.lost, isDoubtful: false }
  }

  /** Writes the draft, after moving its oldest segments to new pages if it is long. */
  async #put(draft: Manifest): Promise<{ manifest: Manifest; name: string; written: readonly string[] }> {
    const { store, check, names, limits, disposal } = this.#options
    let manifest = draft
    const lists: string[] = []
    const put = async (name: string, content: Uint8Array): Promise<void> => {
      check()
      lists.push(name)
      await store.put(name, inMemoryBody(content))
    }
    const name = names.manifest()
    try {
      while (manifest.segments.length > limits.listedSegments) {
        const page = names.page()
        const paged = manifest.segments.slice(0, limits.pageSegments)
        await put(page, encodeManifestPage(partitionFolder(manifest), paged))
        manifest = withSegmentsMovedToPage(manifest, page, limits.pageSegments)
      }
      await put(name, encodeManifest(manifest))
      check()
    } catch (error) {
      disposal.delete(lists)
      throw error
    }
    return { manifest, name, written: lists }
  }

  /**
   * Commits the manifest that `write` wrote. Throws `Unsettled` if the outcome is unknown (call this again), or
   * `Overtaken` if another change won.
   */
  async settle(): Promise<void> {
    const asked = this.#pending
    if (asked === undefined) return
    const outcome = await this.#options.register.change(asked.change)
    if (outcome === 'unknown') {
      asked.isDoubtful = true
      throw new Unsettled('the controller did not confirm the manifest change')
    }
    if (outcome === 'refused') {
      this.abandon()
      throw new Overtaken('the controller refused the manifest change')
    }
    this.#pending = undefined
    const { manifest, change, lost } = asked
    this.#options.lists.add(change.to.manifest, manifest)
    this.#onCommitted(change.to.manifest, manifest)
    this.#changedMs = this.#options.env.clock.monotonicMs()
    if (lost !== undefined) this.#logLostRecords(lost, manifest)
  }

  /** Abandons the pending change. Its objects are deleted unless it turns out to be committed. */
  abandon(): void {
    const asked = this.#pending
    if (asked === undefined) return
    this.#pending = undefined
    const { disposal } = this.#options
    const { change, copied, lists, isDoubtful } = asked
    const { log, before } = change
    if (isDoubtful) disposal.deleteUnlessCommitted({ log, before, lists, segments: copied })
    else disposal.delete([...lists, ...copied.flatMap(objectsOfSegment)])
  }

  #onCommitted(name: string | null, manifest: Manifest | undefined): void {
    this.#name = name
    this.#tier = manifest && tierStateOf(manifest, name ?? '')
    const isPaged = manifest !== undefined && manifest.pages.length > 0
    this.#firstEnd = isPaged ? undefined : (manifest?.segments[0]?.to ?? asOffset(Infinity))
    const garbage = new Set(manifest?.garbage)
    for (const name of this.#garbage.keys()) if (!garbage.has(name)) this.#garbage.delete(name)
    const added = [...garbage].filter((name) => !this.#garbage.has(name))
    for (const name of added) this.#garbage.set(name, 'there')
    this.#options.disposal.delete(added, () => {
      for (const name of added) if (this.#garbage.has(name)) this.#garbage.set(name, 'gone')
    })
  }

  #logLostRecords(lost: TieredRecordsLostFromLog, { partition, end }: Manifest): void {
    const { env, topic } = this.#options
    env.log.warn(
      'tiered storage has records that the partition has lost: the manifest that lists their segments is set aside and kept',
      { topic, partition, from: end.offset, to: lost.to, manifest: lost.manifest },
    )
  }
}
