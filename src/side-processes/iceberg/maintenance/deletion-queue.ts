// The only place where an Iceberg table's objects are deleted. Each object is queued with a proof: a committed version
// of the table that does not refer to it, and whose successors never can. It then waits, on the monotonic clock, for
// running queries to finish. The queue is only in memory: after a restart, a listing finds its objects again, and their
// modification times in the warehouse tell how long they have waited.

import { assert } from '#foundation/base/assert.ts'
import type { Clock } from '#foundation/env/env.ts'
import type { IcebergTable } from '../table/table.ts'

/** Keeps a copy of the cluster from deleting the original's files. */
export interface DeletionFence {
  /** Checks now whether this cluster holds the warehouse's lease. */
  mayDelete(): Promise<boolean>
  /** A time that the warehouse's own clock has reached, or -Infinity if none is known. */
  warehouseNowMs(): number
}

/** A committed version that does not refer to the object, and that no successor can make refer to it. */
interface Proof {
  readonly uuid: string
  readonly commitCount: number
  readonly snapshotId: bigint | undefined
  readonly sequenceNumber: number
  /** The time since which the object is known to be garbage, on the monotonic clock. */
  readonly atMs: number
}

/** Further objects are left to the search for orphans. */
const QUEUED_MAX = 200_000
const DELETED_PER_RUN_MAX = 5000

export class DeletionQueue {
  readonly #clock: Clock
  readonly #fence: Pick<DeletionFence, 'mayDelete'>
  readonly #delayMs: number
  readonly #proofs = new Map<string, Proof>()

  constructor(options: { clock: Clock; fence: Pick<DeletionFence, 'mayDelete'>; delayMs: number }) {
    this.#clock = options.clock
    this.#fence = options.fence
    this.#delayMs = options.delayMs
  }

  has(name: string): boolean {
    return this.#proofs.has(name)
  }

  /** `waitedMs` is how long the objects are known to have been garbage. */
  add(names: readonly string[], table: IcebergTable, waitedMs = 0): void {
    const { uuid, commitCount, snapshotId } = table
    const { sequenceNumber } = table.state
    const proof = { uuid, commitCount, snapshotId, sequenceNumber, atMs: this.#clock.monotonicMs() - waitedMs }
    for (const name of names) {
      const queued = this.#proofs.get(name)
      if (queued === undefined ? this.#proofs.size < QUEUED_MAX : proof.atMs < queued.atMs)
        this.#proofs.set(name, proof)
    }
  }

  /** Returns the number of objects that it deleted, or undefined if the fence forbids it. */
  async deleteDue(known: IcebergTable): Promise<number | undefined> {
    const due = this.#due()
    if (due.length === 0) return 0
    // `known` may be old: this process may have been paused, or the table dropped or rolled back.
    const table = await known.reload()
    const isKept = table === undefined || table.isGarbageCollectionDisabled
    const proven = isKept ? [] : due.filter(([, proof]) => descendsFrom(table, proof))
    if (table !== undefined && proven.length > 0) {
      await this.#assertGarbage(table, proven)
      if (!(await this.#fence.mayDelete())) return undefined
      await table.context.warehouse.store.delete(proven.map(([name]) => name))
    }
    for (const [name] of due) this.#proofs.delete(name)
    return proven.length
  }

  #due(): [string, Proof][] {
    const due: [string, Proof][] = []
    const nowMs = this.#clock.monotonicMs()
    for (const entry of this.#proofs) {
      if (due.length === DELETED_PER_RUN_MAX) break
      if (nowMs - entry[1].atMs >= this.#delayMs) due.push(entry)
    }
    return due
  }

  /**
   * Checks the proofs again, and independently of them, that the oldest and the current snapshot need none of the
   * objects.
   */
  async #assertGarbage(table: IcebergTable, objects: readonly [string, Proof][]): Promise<void> {
    const { manifestStore, version, context } = table
    const [oldest] = table.ancestry
    const manifests =
      oldest === undefined ? [] : [...(await table.manifests()), ...(await manifestStore.readList(oldest))]
    const urls = [
      version.metadataUrl,
      ...(version.metadata.snapshots ?? []).map((snapshot) => snapshot['manifest-list']),
      ...manifests.map((manifest) => manifest.manifest_path),
    ]
    const needed = new Set(urls.map((url) => context.warehouse.findName(url)))
    if (objects.some(([name]) => manifestStore.layout.parse(name)?.kind === 'data')) {
      assert(context.catalog.isExclusive, 'a data file is deleted from a table that others may change')
      for (const id of new Set([oldest?.['snapshot-id'], table.snapshotId])) {
        for (const { name } of (await table.dataFiles(id)).files) needed.add(name)
      }
    }
    for (const [name, proof] of objects) {
      const commit = manifestStore.layout.parse(name)?.commit
      assert(commit !== undefined, () => `${name} is deleted, but is not Chronik's`)
      assert(commit <= proof.commitCount, () => `${name} is deleted, but a commit in flight may add it`)
      assert(!needed.has(name), () => `${name} is deleted, but the table refers to it`)
      assert(this.#clock.monotonicMs() - proof.atMs >= this.#delayMs, () => `${name} is deleted too early`)
    }
  }
}

function descendsFrom(table: IcebergTable, proof: Proof): boolean {
  if (table.uuid !== proof.uuid || table.commitCount < proof.commitCount) return false
  const oldestSequenceNumber = table.ancestry[0]?.['sequence-number'] ?? Infinity
  const hasExpired = oldestSequenceNumber > proof.sequenceNumber
  return hasExpired || table.ancestry.some((snapshot) => snapshot['snapshot-id'] === proof.snapshotId)
}
