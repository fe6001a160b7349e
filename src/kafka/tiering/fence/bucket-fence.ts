// Keeps a clone of a cluster from writing to, or deleting from, the original's folder in the bucket (decision 0031).
// The cluster renews a lease: it commits a new generation with a random id, then writes a marker object of that name to
// the bucket. Each node is in one of three states:
//
//   fenced   the newest marker is unknown to up-to-date metadata, or the cluster runs on copied data directories
//   waiting  a new process has not yet seen its cluster renew; a clone is fenced by the original's next renewal
//   open     the node may write and delete
//
// The state is not stored: each check derives it from the bucket and the metadata. Timing only determines how long a
// node waits, never whether a marker belongs to another cluster.

import type { ObjectStoreLease, ObjectStoreLeaseChange } from '#foundation/base/features/bucket-lease.ts'
import type { Metrics } from '#foundation/base/metrics/registry.ts'
import { DiskError } from '#foundation/env/disk.ts'
import type { Env, Timer } from '#foundation/env/env.ts'
import { QuietLog } from '#foundation/env/quiet-log.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import { ObjectStoreError } from '#foundation/objects/object-store.ts'
import { findObjectProblem } from '../verify-object.ts'
import type { DirectoryCopyDetector } from './directory-copy-detector.ts'
import {
  findForeignLeaseMarker,
  type LeaseMarker,
  type LeaseMarkerStore,
  newestGeneration,
  publishLeaseMarker,
} from './lease-markers.ts'
import { RecentLeaseMarkers } from './recent-lease-markers.ts'

export type FenceStatus =
  | { readonly state: 'open' | 'waiting'; readonly reason: null }
  | { readonly state: 'fenced'; readonly reason: string }

/** The cluster's metadata, as applied on this node. */
export interface BucketLeaseClusterMetadata {
  readonly lease: ObjectStoreLease | undefined
  /** True if any partition has data in tiered storage. */
  readonly hasTiers: boolean
  readonly nodeCount: number
  /** True once this node has applied everything that was committed before the call. */
  catchUp(): Promise<boolean>
  /** Resolves to true once the change is committed and applied on this node. */
  change(change: ObjectStoreLeaseChange): Promise<boolean>
}

export interface BucketFenceOptions {
  readonly env: Pick<Env, 'clock' | 'log' | 'random' | 'timers'>
  /** The cluster's folder in the store, accessed without the fence. */
  readonly store: LeaseMarkerStore
  readonly metadata: BucketLeaseClusterMetadata
  /** A file in the data directory that shows whether the directory was copied. `adopt` marks it as the original. */
  readonly mark: Pick<DirectoryCopyDetector, 'adopt' | 'isCopy'>
  readonly metrics: Metrics
  /** The interval between renewals. */
  readonly renewMs: number
}

/**
 * How many renewal intervals a new process waits before it takes over the lease. A running cluster renews within two,
 * even if the node that renewed last has just died.
 */
const TAKEOVER_INTERVALS = 2.5
/** How many times per renewal interval a waiting operation polls the status. */
const POLLS_PER_INTERVAL = 15
const ATTEMPTS_MAX = 5
/** If old markers cannot be deleted, periodic renewals stop at this many markers. A restart still adds one. */
const MARKERS_MAX = 8
const ID_BYTES = 8
const LOG_INTERVAL_MS = 3_600_000
const OPEN: FenceStatus = { state: 'open', reason: null }
const WAITING: FenceStatus = { state: 'waiting', reason: null }
const NOT_RENEWED =
  'the bucket lease is not renewed, because its old markers cannot be deleted; ' +
  'a copy of this cluster from a disk snapshot is not detected until the credentials may delete objects'
const REMEDY =
  'If this cluster is a copy, give it a bucket or prefix of its own. ' +
  'If it was moved or rolled back and no other copy runs, run "chronik tier claim".'

/** The recent markers in the bucket, and the lease that they were compared with. */
interface Listing {
  readonly markers: readonly LeaseMarker[]
  readonly lease: ObjectStoreLease | undefined
  /** A marker of the newest generation that another cluster wrote. */
  readonly foreign: LeaseMarker | undefined
}

export class BucketFence {
  readonly #options: BucketFenceOptions
  readonly #quietLog: QuietLog
  readonly #markers: RecentLeaseMarkers
  #status: FenceStatus = OPEN
  /** When the check that produced `#status` began, and the generation that it saw. */
  #checked: { readonly atMs: number; readonly generation: number } | undefined
  /**
   * The time and lease generation of this process's first check. Seeing a later generation proves that this cluster
   * holds the lease.
   */
  #first: { readonly atMs: number; readonly generation: number } | undefined
  /** The generation at the end of the previous tick. If it is unchanged at the next tick, no other node is renewing. */
  #tickGeneration = 0
  /** True once a write or deletion was requested, so the cluster needs a lease even without tiered partitions. */
  #isNeeded = false
  /** The tail of the promise chain that serializes checks and claims. */
  #last: Promise<unknown> = Promise.resolve()
  /** A queued check that has not started yet, which callers share. */
  #queued: Promise<FenceStatus> | undefined
  #timer: Timer | undefined
  #isClosed = false

  constructor(options: BucketFenceOptions) {
    this.#options = options
    this.#markers = new RecentLeaseMarkers(options.store)
    const { clock, log } = options.env
    this.#quietLog = new QuietLog({ clock, log, intervalMs: LOG_INTERVAL_MS })
    options.metrics.read(
      'gauge',
      {
        name: 'chronik_remote_fenced',
        help:
          'Whether this node is fenced from the bucket, because another copy of the cluster holds the lease or this ' +
          'cluster is a copy',
      },
      () => Number(this.isFenced),
    )
  }

  /** Whether the last check found this node fenced. */
  get isFenced(): boolean {
    return this.#status.state === 'fenced'
  }

  start(): void {
    this.#tickAfter(0)
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  /**
   * Resolves once the lease allows the operation, which can take a while after a restart of the whole cluster. A
   * deletion always waits for a fresh check of the lease. Throws ObjectStoreError, with code `refused` if the node is
   * fenced.
   */
  async admit(operation: 'write' | 'delete'): Promise<void> {
    this.#isNeeded = true
    for (;;) {
      this.#requireRunning()
      const needsCheck = !this.#isCurrent() || (operation === 'delete' && this.#status === OPEN)
      const status = needsCheck ? await this.check() : this.#status
      if (status.state === 'open') return
      if (status.state === 'fenced') throw fencedError(status.reason)
      await this.#pause()
    }
  }

  /**
   * Waits until the fence state is known, and returns false if this node is fenced. Unlike `admit`, does not make the
   * cluster acquire a lease. Fails with ObjectStoreError.
   */
  async mayWrite(): Promise<boolean> {
    for (;;) {
      this.#requireRunning()
      if (this.#first !== undefined || (await this.#options.metadata.catchUp())) {
        const { state } = this.#isCurrent() ? this.#status : await this.check()
        if (state !== 'waiting') return state === 'open'
      }
      await this.#pause()
    }
  }

  /** Checks the lease markers in the bucket now. Throws ObjectStoreError. */
  check(): Promise<FenceStatus> {
    this.#queued ??= this.#serialized(() => {
      this.#queued = undefined
      return this.#check({ renews: false })
    })
    return this.#queued
  }

  /**
   * Takes the lease at an operator's request, which fences every other copy of the cluster. Throws ObjectStoreError.
   */
  claim(): Promise<FenceStatus> {
    const { env, store, metadata } = this.#options
    return this.#serialized(async () => {
      await this.#begin()
      const markers = await this.#markers.list(this.#generation)
      // Skip one generation, because the current holder may be renewing at this moment.
      const generation = Math.max(newestGeneration(markers), this.#generation) + 2
      const lease = await this.#commit(metadata.lease, generation)
      if (lease === undefined) throw unavailable('the claim was not committed; try again')
      await publishLeaseMarker(store, lease, markers)
      env.log.warn('the bucket was claimed for this cluster; any other copy of it is fenced', { generation })
      return this.#check({ renews: false })
    })
  }

  get #generation(): number {
    return this.#options.metadata.lease?.generation ?? 0
  }

  get #wantsLease(): boolean {
    const { lease, hasTiers } = this.#options.metadata
    return lease !== undefined || hasTiers || this.#isNeeded
  }

  #isCurrent(): boolean {
    const { env, metadata, renewMs } = this.#options
    if (this.#checked?.generation !== this.#generation) return false
    if (this.#status === OPEN && metadata.lease === undefined) return false
    const maxAgeMs = this.#status === WAITING ? renewMs / 2 : renewMs
    return env.clock.monotonicMs() - this.#checked.atMs < maxAgeMs
  }

  #pause(): Promise<void> {
    const { env, renewMs } = this.#options
    return sleepFor(env.timers, renewMs / POLLS_PER_INTERVAL)
  }

  #tickAfter(ms: number): void {
    if (this.#isClosed) return
    this.#timer = this.#options.env.timers.after(ms, () => {
      void this.#tick().finally(() => this.#tickAfter(this.#options.renewMs))
    })
  }

  async #tick(): Promise<void> {
    try {
      if (!this.#wantsLease) return await this.#serialized(() => this.#markOriginal())
      await this.#serialized(() => this.#check({ renews: this.#generation === this.#tickGeneration }))
    } catch (error) {
      if (this.#isClosed) return
      const message = 'the bucket lease could not be checked; retrying'
      if (error instanceof ObjectStoreError) this.#quietLog.warn(message, { error: error.message })
      else this.#options.env.log.error(message, { error: String((error as Error).stack) })
    }
    this.#tickGeneration = this.#generation
  }

  /**
   * Marks the data directory as the original even before a lease is needed. Otherwise a copy made before the first
   * lease could take the lease and fence the original.
   */
  async #markOriginal(): Promise<void> {
    const { mark } = this.#options
    if (this.#isClosed) return
    await this.#onDisk(async () => {
      if (!(await mark.isCopy())) await mark.adopt()
    })
  }

  #serialized<T>(run: () => Promise<T>): Promise<T> {
    const result = this.#last.then(run, run)
    this.#last = result
    return result
  }

  async #begin(): Promise<{ readonly atMs: number; readonly generation: number }> {
    this.#requireRunning()
    if (this.#first !== undefined) return this.#first
    await this.#catchUp()
    this.#first = { atMs: this.#options.env.clock.monotonicMs(), generation: this.#generation }
    return this.#first
  }

  async #check({ renews }: { readonly renews: boolean }): Promise<FenceStatus> {
    const { env, metadata, mark, renewMs } = this.#options
    const first = await this.#begin()
    let hasWriteFailed = false
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      const atMs = env.clock.monotonicMs()
      const { markers, lease, foreign } = await this.#list()
      const generation = lease?.generation ?? 0
      const conclude = (status: FenceStatus) => this.#conclude(status, { atMs, generation })
      if (foreign !== undefined) {
        const cause = `Another copy of this cluster has written ${foreign.name} to the bucket; this one is at generation ${generation}.`
        return conclude({ state: 'fenced', reason: `${cause} ${REMEDY}` })
      }
      if (!this.#wantsLease) return conclude(OPEN)
      if (generation > first.generation) {
        await this.#onDisk(() => mark.adopt())
        // A marker written since this process's first check proves the lease without a further write. That lets
        // deletions proceed on a full store, which rejects all writes.
        const isHeld = newestGeneration(markers) > first.generation
        if (isHeld && (hasWriteFailed || !renews)) return conclude(OPEN)
        try {
          const isDue = renews && markers.length < MARKERS_MAX
          if (renews && !isDue) this.#quietLog.warn(NOT_RENEWED, { markers: markers.length })
          await (isDue ? this.#renew(lease, markers) : this.#publish(lease, markers))
          return this.#conclude(OPEN, { atMs, generation: this.#generation })
        } catch (error) {
          if (!(error instanceof ObjectStoreError) || !isHeld || this.#isClosed) throw error
          this.#quietLog.warn('the bucket lease could not be renewed; retrying', { error: error.message })
          // List the markers again before concluding, because the failed write may have taken a long time.
          hasWriteFailed = true
          continue
        }
      }
      const waited = (atMs - first.atMs) / (TAKEOVER_INTERVALS * renewMs)
      if (await this.#onDisk(() => mark.isCopy())) {
        // In a multi-node cluster, wait longer before fencing, because another node may have an original directory and
        // renew the lease.
        if (metadata.nodeCount > 1 && waited < 2) return conclude(WAITING)
        const cause = 'This cluster was started from copies of its data directories.'
        return conclude({ state: 'fenced', reason: `${cause} ${REMEDY}` })
      }
      if (lease !== undefined && waited < 1) return conclude(WAITING)
      // Take the lease, then list the markers again. If two clones do this at once, at least one sees the other's
      // marker.
      if (!(await this.#renew(lease, markers))) await this.#catchUp()
    }
    throw unavailable('the bucket lease could not be renewed in the metadata')
  }

  async #list(): Promise<Listing> {
    const { store, metadata } = this.#options
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      const before = this.#generation
      const markers = await this.#markers.list(this.#generation)
      // Catch up on the metadata before treating a marker as another cluster's. Markers are committed before they are
      // written, so current metadata knows all of this cluster's markers.
      if (findForeignLeaseMarker(markers, metadata.lease) !== undefined) await this.#catchUp()
      this.#requireRunning()
      const { lease } = metadata
      const foreign = findForeignLeaseMarker(markers, lease)
      if (foreign === undefined) return { markers, lease, foreign }
      // List again if the lease was renewed meanwhile, because the listing may show a marker of this cluster that the
      // lease no longer remembers.
      if (before !== this.#generation) continue
      // Confirm by reading that an older marker still exists, because some stores keep listing objects long after their
      // deletion.
      const isOlder = foreign.generation < before
      if (isOlder && (await findObjectProblem(store, foreign)) !== undefined) continue
      return { markers, lease, foreign }
    }
    throw unavailable('the bucket lease could not be read: every listing of the bucket was out of date')
  }

  /**
   * Commits the next lease generation and writes its marker. Returns false if another node renewed first, or the
   * outcome is unknown.
   */
  async #renew(lease: ObjectStoreLease | undefined, listed: readonly LeaseMarker[]): Promise<boolean> {
    // Publish the current marker first, so that failed writes never leave the bucket more than one generation behind.
    const markers = await this.#publish(lease, listed)
    const renewed = await this.#commit(lease, (lease?.generation ?? 0) + 1)
    await this.#publish(renewed, markers)
    return renewed !== undefined
  }

  async #publish(lease: ObjectStoreLease | undefined, listed: readonly LeaseMarker[]): Promise<readonly LeaseMarker[]> {
    this.#requireRunning()
    return lease === undefined ? listed : publishLeaseMarker(this.#options.store, lease, listed)
  }

  async #commit(replaced: ObjectStoreLease | undefined, generation: number): Promise<ObjectStoreLease | undefined> {
    const { env, metadata } = this.#options
    const id = Buffer.from(env.random.bytes(ID_BYTES)).toString('hex')
    const isDone = await metadata.change({ replaces: replaced?.ids[0] ?? null, generation, id })
    return isDone ? { generation, ids: [id] } : undefined
  }

  async #catchUp(): Promise<void> {
    if (await this.#options.metadata.catchUp()) return
    throw unavailable('the bucket lease cannot be checked without a controller')
  }

  /**
   * Runs a disk operation, ignoring a full disk so that the uploads that free it can continue. The directory is then
   * marked at a later check.
   */
  async #onDisk<T>(act: () => Promise<T>): Promise<T | undefined> {
    try {
      return await act()
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      if (error.code === 'ENOSPC') return undefined
      throw unavailable(`the bucket lease cannot be checked: ${error.message}`)
    }
  }

  #conclude(status: FenceStatus, checked: { atMs: number; generation: number }): FenceStatus {
    const { log } = this.#options.env
    const before = this.#status.state
    this.#status = status
    this.#checked = checked
    if (status.state === before) return status
    if (status.state === 'fenced') {
      log.error('this node is fenced from the bucket: it uploads and deletes nothing', { reason: status.reason })
    } else if (status.state === 'waiting') {
      log.info('uploads wait until the bucket lease is renewed', {})
    } else log.info('this cluster holds the bucket lease', { generation: checked.generation })
    return status
  }

  #requireRunning(): void {
    if (this.#isClosed) throw unavailable('the node is stopping')
  }
}

const unavailable = (text: string): ObjectStoreError => new ObjectStoreError('unavailable', text)

const fencedError = (reason: string): ObjectStoreError =>
  new ObjectStoreError('refused', `this node is fenced from the bucket. ${reason}`)
