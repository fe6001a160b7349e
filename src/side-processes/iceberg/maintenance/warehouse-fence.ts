// A copy of a cluster names the same Iceberg tables as the original, and would delete the original's new files as
// orphans. A lease on the warehouse prevents that (decision 0031). The writers renew it: one commits the next
// generation (a counter) and a random id to the cluster's metadata, and then writes a marker, an object named after
// both, to the warehouse. A marker that the metadata does not know was written by another copy. Timing only decides how
// long a new process waits, never whose marker it is.

import type { ObjectStoreLease, ObjectStoreLeaseChange } from '#foundation/base/features/bucket-lease.ts'
import type { Env } from '#foundation/env/env.ts'
import { ObjectStoreError } from '#foundation/objects/object-store.ts'
import {
  findForeignLeaseMarker,
  type LeaseMarker,
  type LeaseMarkerStore,
  newestGeneration,
  publishLeaseMarker,
} from '#kafka/tiering/fence/lease-markers.ts'
import { RecentLeaseMarkers } from '#kafka/tiering/fence/recent-lease-markers.ts'
import type { DeletionFence } from './deletion-queue.ts'

/** The lease in the cluster's metadata. */
export interface WarehouseLeaseRecord {
  /**
   * Must reflect every change that was committed before the call. `isCopy` is true if the node runs on a copied data
   * directory.
   */
  read(): Promise<{ readonly lease: ObjectStoreLease | undefined; readonly isCopy: boolean }>
  /** Returns false if another change came first, or the outcome is unknown. */
  change(change: ObjectStoreLeaseChange): Promise<boolean>
}

export interface WarehouseFenceOptions {
  readonly env: Pick<Env, 'clock' | 'random'>
  /** The cluster's folder in the warehouse. */
  readonly store: LeaseMarkerStore
  readonly record: WarehouseLeaseRecord
  /** The interval between renewals. Default: one minute. */
  readonly renewMs?: number
}

/** `waiting`: this process has not yet seen its cluster renew the lease, so it deletes nothing. */
export type WarehouseFenceStatus =
  | { readonly state: 'held' | 'waiting' }
  | { readonly state: 'fenced'; readonly reason: string; readonly remedy: string }

const RENEW_MS = 60_000
/**
 * A new process takes the lease over after this many intervals, within which a running original would have renewed it.
 */
const TAKEOVER_INTERVALS = 5
const ID_BYTES = 8
const WAITING = { state: 'waiting' } as const
const REMEDY =
  'If this cluster is a copy, drop its tables and give it a warehouse of its own. ' +
  'Then, or if it was moved or rolled back and no other copy runs, run "chronik iceberg claim".'

/** Its methods fail with ObjectStoreError, or with the errors of `record`. */
export class WarehouseFence implements DeletionFence {
  readonly #options: WarehouseFenceOptions
  readonly #renewMs: number
  readonly #markers: RecentLeaseMarkers
  /** The time and generation of this process's first check. A later generation proves that this cluster is renewing. */
  #first: { readonly atMs: number; readonly generation: number } | undefined
  /**
   * The generation after the latest renewal attempt. If it is still the same at the next, no other writer is renewing.
   */
  #previousGeneration = 0
  #latest: { readonly atMs: number; readonly status: Promise<WarehouseFenceStatus> } | undefined
  /** The newest marker, and how far its time in the store was ahead of the monotonic clock when it was first listed. */
  #newest: { readonly name: string; readonly offsetMs: number } | undefined

  constructor(options: WarehouseFenceOptions) {
    this.#options = options
    this.#markers = new RecentLeaseMarkers(options.store)
    this.#renewMs = options.renewMs ?? RENEW_MS
  }

  /**
   * Checks and renews the lease once per interval, and returns the latest status in between. Call it regularly, also
   * when idle.
   */
  keepAlive(): Promise<WarehouseFenceStatus> {
    const atMs = this.#options.env.clock.monotonicMs()
    if (this.#latest !== undefined && atMs - this.#latest.atMs < this.#renewMs) return this.#latest.status
    const status = this.#renew().catch((error: unknown) => {
      this.#latest = undefined
      throw error
    })
    this.#latest = { atMs, status }
    return status
  }

  /** It writes nothing, so that deletions can free a store that is full. */
  async mayDelete(): Promise<boolean> {
    return (await this.#inspect()).status.state === 'held'
  }

  warehouseNowMs(): number {
    return this.#options.env.clock.monotonicMs() + (this.#newest?.offsetMs ?? -Infinity)
  }

  /**
   * Takes the lease at an operator's request, which fences every other copy of the cluster. Returns false if it must be
   * repeated.
   */
  async claim(): Promise<boolean> {
    const { markers, lease } = await this.#inspect()
    // Skip one generation, because the current holder may be renewing at this moment.
    return this.#advance(lease, Math.max(newestGeneration(markers), lease?.generation ?? 0) + 2, markers)
  }

  async #renew(): Promise<WarehouseFenceStatus> {
    const { env, store } = this.#options
    const { status, markers, lease, isStale } = await this.#inspect()
    if (status.state === 'fenced' || isStale) return status
    const first = this.#first!
    const generation = lease?.generation ?? 0
    const hasWaited = env.clock.monotonicMs() - first.atMs >= TAKEOVER_INTERVALS * this.#renewMs
    if (lease !== undefined && generation === first.generation && !hasWaited) return WAITING
    // Publish the current marker first, so that failed writes never leave the warehouse more than one generation
    // behind.
    const published = lease === undefined ? markers : await publishLeaseMarker(store, lease, markers)
    const isDue = generation === this.#previousGeneration || generation === first.generation
    const hasRenewed = isDue && (await this.#advance(lease, generation + 1, published))
    this.#previousGeneration = hasRenewed ? generation + 1 : generation
    // If two copies take over at once, at least one of them now sees the other's marker.
    return (await this.#inspect()).status
  }

  async #advance(
    lease: ObjectStoreLease | undefined,
    generation: number,
    markers: readonly LeaseMarker[],
  ): Promise<boolean> {
    const { env, store, record } = this.#options
    const id = Buffer.from(env.random.bytes(ID_BYTES)).toString('hex')
    if (!(await record.change({ replaces: lease?.ids[0] ?? null, generation, id }))) return false
    await publishLeaseMarker(store, { generation, ids: [id] }, markers)
    return true
  }

  async #inspect(): Promise<{
    readonly status: WarehouseFenceStatus
    readonly markers: readonly LeaseMarker[]
    readonly lease: ObjectStoreLease | undefined
    /** True if the listing shows a marker that no longer exists. */
    readonly isStale: boolean
  }> {
    const { env, record } = this.#options
    // The metadata tells the first listing where to start. Each later one starts near the markers of the one before.
    const knownGeneration = this.#first?.generation ?? (await record.read()).lease?.generation ?? 0
    // A marker is committed before it is written, so metadata that is read after the listing knows this cluster's
    // markers.
    const markers = await this.#markers.list(knownGeneration)
    const newest = markers.at(-1)
    if (newest !== undefined && newest.name !== this.#newest?.name) {
      this.#newest = { name: newest.name, offsetMs: newest.modifiedMs - env.clock.monotonicMs() }
    }
    const { lease, isCopy } = await record.read()
    this.#first ??= { atMs: env.clock.monotonicMs(), generation: lease?.generation ?? 0 }
    const conclude = (status: WarehouseFenceStatus, isStale = false) => ({ status, markers, lease, isStale })
    const fenced = (reason: string) => conclude({ state: 'fenced', reason, remedy: REMEDY })
    const foreign = findForeignLeaseMarker(markers, lease)
    if (foreign !== undefined) {
      // After a long pause, the listing may show a marker of this cluster that the metadata no longer remembers.
      if (foreign.generation < (lease?.generation ?? 0) && !(await this.#exists(foreign)))
        return conclude(WAITING, true)
      return fenced(`Another copy of this cluster has written ${foreign.name} to the warehouse.`)
    }
    if (newestGeneration(markers) > this.#first.generation) return conclude({ state: 'held' })
    const isRenewing = (lease?.generation ?? 0) > this.#first.generation
    return isCopy && !isRenewing
      ? fenced('This cluster was started from copies of its data directories.')
      : conclude(WAITING)
  }

  async #exists({ name }: LeaseMarker): Promise<boolean> {
    try {
      await this.#options.store.get(name)
      return true
    } catch (error) {
      if (error instanceof ObjectStoreError && error.code === 'not-found') return false
      throw error
    }
  }
}
