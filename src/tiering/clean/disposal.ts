// Deletes what nothing in the bucket leads to any more: not at once, since somebody may be reading it who has seen an older manifest, and
// never on the ground of a list. Objects of a change whose outcome nobody heard stay until it can't come into force any more. What a
// process had not deleted when it ended is found later, as orphans.

import type { LogId } from '../../base/brand.ts'
import type { Clock, Timer, Timers } from '../../env/env.ts'
import { type ObjectStore, ObjectStoreError } from '../../objects/object-store.ts'
import type { TieredSegment } from '../manifest.ts'
import type { TierLists } from '../tier-list.ts'
import type { TierPace } from '../tier-pace.ts'
import { objectsOfSegment } from '../tier-drafts.ts'
import type { TierRegister } from '../tier-register.ts'

/** As many as S3 takes in one request. */
const DELETED_AT_ONCE = 1000
/** Beyond that, they are left to who looks for orphans: the store has been away for long. */
const NAMES_MAX = 200_000
const DOUBTS_MAX = 1000

/** What was written for a change that may be in force, or may come into force yet. */
export interface DoubtfulChange {
  readonly log: LogId
  /** While this manifest is in force, it may still come. */
  readonly before: string | null
  /** The manifest of the change, and its pages. */
  readonly lists: readonly string[]
  readonly segments: readonly TieredSegment[]
}

export interface DisposalOptions {
  readonly env: { readonly clock: Clock; readonly timers: Timers }
  readonly store: Pick<ObjectStore, 'delete'>
  readonly lists: Pick<TierLists, 'open'>
  readonly register: Pick<TierRegister, 'stateOf'>
  readonly pace: Pick<TierPace, 'deletionMs'>
  /** How many were deleted. */
  readonly onDeleted: (objects: number) => void
  /** By something else than the store: it is tried again all the same. */
  readonly onFailed: (error: unknown) => void
}

interface Due {
  readonly names: readonly string[]
  readonly atMs: number
  readonly deleted: () => void
}

export class Disposal {
  readonly #options: DisposalOptions
  /** In the order of their time. */
  #due: Due[] = []
  #names = 0
  #doubtful: DoubtfulChange[] = []
  #timer: Timer | undefined
  #isClosed = false

  constructor(options: DisposalOptions) {
    this.#options = options
  }

  /** Nothing leads to them, and nothing ever will. `deleted` is called when they are gone. */
  delete(names: readonly string[], deleted: () => void = () => {}): void {
    if (names.length === 0 || this.#isClosed || this.#names + names.length > NAMES_MAX) return
    const atMs = this.#options.env.clock.monotonicMs() + this.#options.pace.deletionMs
    this.#due.push({ names, atMs, deleted })
    this.#names += names.length
    this.#wake()
  }

  deleteUnlessInForce(change: DoubtfulChange): void {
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

  /** `soonestMs`: whatever is due by then. */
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
      // Whoever copies says that the store is away: here it is tried again, as long as it takes.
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
        if (due.atMs > nowMs || (count > 0 && count + due.names.length > DELETED_AT_ONCE)) break
        now.push(due)
        count += due.names.length
      }
      if (now.length === 0 || this.#isClosed) return
      const names = now.flatMap((due) => due.names)
      for (let i = 0; i < names.length; i += DELETED_AT_ONCE) {
        await this.#options.store.delete(names.slice(i, i + DELETED_AT_ONCE))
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
        // Another manifest may be in force already: the next look begins with that.
        if (!(error instanceof ObjectStoreError)) throw error
      }
      if (unneeded === undefined) continue
      this.#doubtful = this.#doubtful.filter((other) => other !== change)
      this.delete(unneeded)
    }
  }

  /** Undefined: it may still come into force. */
  async #unneededOf(change: DoubtfulChange): Promise<readonly string[] | undefined> {
    const { log, before, lists, segments } = change
    const inForce = this.#options.register.stateOf(log)?.manifest ?? null
    if (inForce === before) return undefined
    const names = new Set([...lists, ...segments.flatMap(objectsOfSegment)])
    if (inForce === null) return [...names]
    const list = await this.#options.lists.open(inForce)
    const { manifest } = list
    // The change may be among what people are to look at.
    if (manifest.setAside.length > 0) return []
    // Each manifest follows from the one before: what this one does not lead to, none ever will.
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
