// Deletes objects that no manifest references any more. Deletion is delayed because a reader may still use an older
// manifest, and is never based on a bucket listing. Objects of a change with an unknown outcome stay until the change
// can no longer be committed. Anything still pending when the process exits is an orphan, which the daily scan deletes.

import type { LogId } from '#foundation/base/brand.ts'
import type { Clock, Timer, Timers } from '#foundation/env/env.ts'
import { type ObjectStore, ObjectStoreError } from '#foundation/objects/object-store.ts'
import type { TieredSegment } from '../manifest.ts'
import type { ManifestCache } from '../tiered-segment-list.ts'
import type { TierIntervals } from '../tier-intervals.ts'
import { objectsOfSegment } from '../tier-drafts.ts'
import type { TierStateStore } from '../tier-state-store.ts'

/** The most keys that S3 deletes in one request. */
const DELETE_BATCH_SIZE = 1000
/** Bounds the pending deletions during a long store outage. The excess is left to the orphan check. */
const NAMES_MAX = 200_000
/** The most changes with an unknown outcome that are remembered. */
const DOUBTS_MAX = 1000

/** The objects written for a manifest change whose outcome is unknown: it may be committed already, or later. */
export interface InDoubtTierChange {
  readonly log: LogId
  /**
   * The manifest that the change replaces. While that manifest is still the committed one, the change can still be
   * committed.
   */
  readonly before: string | null
  /** The names of the change's manifest and its pages. */
  readonly lists: readonly string[]
  readonly segments: readonly TieredSegment[]
}

export interface DelayedObjectDeleterOptions {
  readonly env: { readonly clock: Clock; readonly timers: Timers }
  readonly store: Pick<ObjectStore, 'delete'>
  readonly lists: Pick<ManifestCache, 'open'>
  readonly register: Pick<TierStateStore, 'stateOf'>
  readonly pace: Pick<TierIntervals, 'deletionMs'>
  readonly onDeleted: (objects: number) => void
  /** Called with errors that do not come from the store. The deletion is still retried. */
  readonly onFailed: (error: unknown) => void
}

interface Due {
  readonly names: readonly string[]
  readonly atMs: number
  readonly deleted: () => void
}

export class DelayedObjectDeleter {
  readonly #options: DelayedObjectDeleterOptions
  /** Pending deletions, ordered by due time. */
  #due: Due[] = []
  #names = 0
  #doubtful: InDoubtTierChange[] = []
  #timer: Timer | undefined
  #isClosed = false

  constructor(options: DelayedObjectDeleterOptions) {
    this.#options = options
  }

  /** Schedules the deletion of objects that nothing references or ever will. `deleted` is called once they are gone. */
  delete(names: readonly string[], deleted: () => void = () => {}): void {
    if (names.length === 0 || this.#isClosed || this.#names + names.length > NAMES_MAX) return
    const atMs = this.#options.env.clock.monotonicMs() + this.#options.pace.deletionMs
    this.#due.push({ names, atMs, deleted })
    this.#names += names.length
    this.#wake()
  }

  deleteUnlessCommitted(change: InDoubtTierChange): void {
    if (this.#isClosed || this.#doubtful.length === DOUBTS_MAX) return
    this.#doubtful.push(change)
    this.#wake()
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
    this.#due = []
    this.#doubtful = []
  }

  /** Schedules the next run. It waits at least `soonestMs`, so that deletions are batched. */
  #wake(soonestMs = 1000): void {
    if (this.#timer !== undefined || this.#isClosed) return
    if (this.#due.length === 0 && this.#doubtful.length === 0) return
    const nowMs = this.#options.env.clock.monotonicMs()
    const dueMs = (this.#due[0]?.atMs ?? Infinity) - nowMs
    this.#timer = this.#options.env.timers.after(
      Math.min(Math.max(dueMs, soonestMs), this.#options.pace.deletionMs),
      () => void this.#run(),
    )
  }

  async #run(): Promise<void> {
    let soonestMs: number | undefined
    try {
      await this.#deleteDue()
      await this.#settleDoubts()
    } catch (error) {
      // Retry after any error. Store errors are not reported here, because the uploader already reports outages.
      if (!(error instanceof ObjectStoreError)) this.#options.onFailed(error)
      soonestMs = this.#options.pace.deletionMs
    } finally {
      this.#timer = undefined
      this.#wake(soonestMs)
    }
  }

  async #deleteDue(): Promise<void> {
    for (;;) {
      const nowMs = this.#options.env.clock.monotonicMs()
      const now: Due[] = []
      let count = 0
      for (const due of this.#due) {
        if (due.atMs > nowMs || (count > 0 && count + due.names.length > DELETE_BATCH_SIZE)) break
        now.push(due)
        count += due.names.length
      }
      if (now.length === 0 || this.#isClosed) return
      const names = now.flatMap((due) => due.names)
      for (let i = 0; i < names.length; i += DELETE_BATCH_SIZE) {
        await this.#options.store.delete(names.slice(i, i + DELETE_BATCH_SIZE))
      }
      this.#due = this.#due.slice(now.length)
      this.#names -= count
      this.#options.onDeleted(count)
      for (const due of now) due.deleted()
    }
  }

  async #settleDoubts(): Promise<void> {
    for (const change of this.#doubtful.slice()) {
      let unneeded: readonly string[] | undefined
      try {
        unneeded = await this.#unneededOf(change)
      } catch (error) {
        // Ignore a store error, because the manifest may just have been replaced. The next run reads the new manifest.
        if (!(error instanceof ObjectStoreError)) throw error
      }
      if (unneeded === undefined) continue
      this.#doubtful = this.#doubtful.filter((other) => other !== change)
      this.delete(unneeded)
    }
  }

  /** Returns the change's objects that can be deleted, or undefined if the change may still be committed. */
  async #unneededOf(change: InDoubtTierChange): Promise<readonly string[] | undefined> {
    const { log, before, lists, segments } = change
    const inForce = this.#options.register.stateOf(log)?.manifest ?? null
    if (inForce === before) return undefined
    const names = new Set([...lists, ...segments.flatMap(objectsOfSegment)])
    if (inForce === null) return [...names]
    const list = await this.#options.lists.open(inForce)
    const { manifest } = list
    // Delete nothing if any manifests were set aside after data loss, because one of them may reference these objects.
    if (manifest.setAside.length > 0) return []
    // Keep whatever the committed manifest references. The rest is safe to delete, because later manifests derive from
    // this one.
    for (const name of [inForce, ...manifest.pages.map((page) => page.name)]) names.delete(name)
    const [first] = segments
    if (first === undefined) return [...names]
    for await (const segment of list.from(first.from)) {
      if (segment.from >= segments.at(-1)!.to) break
      for (const name of objectsOfSegment(segment)) names.delete(name)
    }
    return [...names]
  }
}
