// Uploads a segment's objects again, from any replica that still has its records on disk, when the bucket has lost or
// truncated them.
//
// The objects keep their names, so no manifest changes and no leader is needed. Every replica has the same bytes at
// committed offsets, so replicas that repair at the same time write the same records. An upload that races with the
// segment's expiry leaves an orphan.

import type { LogId } from '#foundation/base/brand.ts'
import { stackOfError } from '#foundation/base/error-text.ts'
import type { Env } from '#foundation/env/env.ts'
import { QuietLog } from '#foundation/env/quiet-log.ts'
import { type ObjectStore, ObjectStoreError, BODY_READ_BYTES_MAX } from '#foundation/objects/object-store.ts'
import { StoreError } from '#log/storage/store.ts'
import { encodeAbortedIndex } from '../aborted-index.ts'
import type { UploadableLog } from './tier-writer.ts'
import type { TieredSegment } from '../manifest.ts'
import { tieredPartitionOf } from '../object-names.ts'
import { LogChanged, SegmentUploadBody } from './segment-body.ts'
import { encodeSegmentExtras } from '../segment-extras.ts'
import { inMemoryBody, type PartitionTxnState } from './segment-upload.ts'
import { firstOnDisk } from '../shared-history.ts'
import type { ManifestCache } from '../tiered-segment-list.ts'
import type { TierStateStore } from '../tier-state-store.ts'
import { expectedObjects, findObjectProblem, verifyAbortedTxnIndex } from '../verify-object.ts'
import { restorePage } from '../relist-segments.ts'

const LOG_INTERVAL_MS = 3_600_000

export interface LocalReplica {
  readonly topic: string
  readonly log: UploadableLog
  readonly transactions: PartitionTxnState
  /** False if no records may be uploaded. The pages of its manifest are repaired nonetheless. */
  readonly copies: boolean
}

export interface TieredSegmentRepairOptions {
  readonly env: Pick<Env, 'clock' | 'log'>
  /** The object store. It refuses writes if another copy of the cluster owns the bucket, and reads each write back. */
  readonly store: Pick<ObjectStore, 'get' | 'list' | 'put'>
  /** Reads manifests through the node's cache. */
  readonly lists: Pick<ManifestCache, 'open'>
  /** The cluster metadata, which names each partition's current manifest and the leader epoch that committed it. */
  readonly register: Pick<TierStateStore, 'stateOf'>
  /** Returns undefined if this node has no replica. */
  readonly replicaOf: (log: LogId) => LocalReplica | undefined
  /** The rate limiter. Awaited with the number of bytes after each read. */
  readonly pace: (bytes: number) => Promise<void>
  readonly onRepaired: () => void
}

class RepairEnded extends Error {}

export class TieredSegmentRepair {
  readonly #options: TieredSegmentRepairOptions
  readonly #quietLog: QuietLog
  /** The partitions to repair. The first is in progress. */
  readonly #queue = new Set<LogId>()
  #isClosed = false

  constructor(options: TieredSegmentRepairOptions) {
    this.#options = options
    const { clock, log } = options.env
    this.#quietLog = new QuietLog({ clock, log, intervalMs: LOG_INTERVAL_MS })
  }

  /**
   * Starts a background check of the partition's tiered segments that are still on this node's disk, and uploads
   * damaged ones again. A failed repair is not retried until the next call.
   */
  request(log: LogId): void {
    const isIdle = this.#queue.size === 0
    this.#queue.add(log)
    if (isIdle) void this.#work()
  }

  close(): void {
    this.#isClosed = true
  }

  async #work(): Promise<void> {
    for (const log of this.#queue) {
      const replica = this.#isClosed ? undefined : this.#options.replicaOf(log)
      if (replica !== undefined) {
        await this.#repairAll(replica).catch((error: unknown) => this.#failed(replica, error))
      }
      this.#queue.delete(log)
    }
  }

  async #repairAll(replica: LocalReplica): Promise<void> {
    const { store, lists, register } = this.#options
    const { log } = replica
    const state = register.stateOf(log.id)
    if (state === undefined || !log.epochs.holds(state.end, log.logEnd.offset)) return
    // Repair nothing if the manifest is missing too, because this node may be configured with the wrong bucket.
    if ((await findObjectProblem(store, { name: state.manifest })) !== undefined) return
    const list = await lists.open(state.manifest)
    for (const page of list.manifest.pages) {
      if ((await findObjectProblem(store, { name: page.name })) === undefined) continue
      if (await restorePage(store, log.id, list.manifest, page)) this.#repaired(replica, page.name, 'is missing')
    }
    if (!replica.copies) return
    for await (const segment of list.from(firstOnDisk(log))) {
      // Stop if another leader has committed a manifest, because it may list different objects for these offsets.
      if (this.#isClosed || register.stateOf(log.id)?.epoch !== state.epoch) return
      if (segment.from < firstOnDisk(log) || segment.to > log.highWatermark) continue
      await this.#repair(replica, segment).catch((error: unknown) => {
        if (!(error instanceof LogChanged || error instanceof StoreError)) throw error
        this.#failed(replica, error)
      })
    }
  }

  async #repair(replica: LocalReplica, segment: TieredSegment): Promise<void> {
    const { store, pace } = this.#options
    const [ofRecords, ofExtras] = await Promise.all(
      expectedObjects(segment).map((object) => findObjectProblem(store, object)),
    )
    const extrasProblem = ofExtras ?? (await abortedListProblem(store, segment))
    const { from, to, bytes } = segment
    // Reading this body throws unless the local batches have exactly the offsets and size in the manifest, so wrong
    // data is never uploaded.
    const body = new SegmentUploadBody(replica.log, { from, readFrom: from, to, bytes }, async (read) => {
      await pace(read)
      if (this.#isClosed) throw new RepairEnded()
    })
    if (ofRecords !== undefined) {
      await store.put(segment.records, body)
      this.#repaired(replica, segment.records, ofRecords)
    }
    if (extrasProblem === undefined) return
    // Read the rest of the records, because that builds the indexes to upload.
    for (let at = body.index.coveredTo; at < bytes; at += BODY_READ_BYTES_MAX) {
      await body.read({ from: at, to: Math.min(at + BODY_READ_BYTES_MAX, bytes) })
    }
    await store.put(segment.extras, inMemoryBody(await extrasOf(replica, segment, body)))
    this.#repaired(replica, segment.extras, extrasProblem)
  }

  #repaired(replica: LocalReplica, object: string, problem: string): void {
    this.#options.onRepaired()
    const fields = { partition: nameOf(replica), object, problem }
    this.#options.env.log.warn('uploaded a missing or damaged object again from this disk', fields)
  }

  #failed(replica: LocalReplica, error: unknown): void {
    if (this.#isClosed) return
    const partition = nameOf(replica)
    const message = 'a missing or damaged object could not be uploaded again'
    if (error instanceof ObjectStoreError || error instanceof StoreError || error instanceof LogChanged) {
      this.#quietLog.warn(message, { partition, error: error.message })
    } else {
      const text = stackOfError(error)
      this.#options.env.log.error(message, { partition, error: text })
    }
  }
}

const nameOf = ({ topic, log }: LocalReplica): string => `${topic}-${tieredPartitionOf(log.id).partition}`

async function abortedListProblem(
  store: Pick<ObjectStore, 'get'>,
  segment: TieredSegment,
): Promise<string | undefined> {
  try {
    await verifyAbortedTxnIndex(store, segment)
    return undefined
  } catch (error) {
    if (error instanceof ObjectStoreError && error.code === 'corrupt') return 'is corrupt'
    throw error
  }
}

/**
 * Rebuilds a segment's extras object (its indexes). Omits the optional producer snapshot, which this replica may no
 * longer have. Throws LogChanged or StoreError.
 */
async function extrasOf(
  { log, transactions }: LocalReplica,
  { from, to, aborted: expected }: TieredSegment,
  { index }: SegmentUploadBody,
): Promise<Uint8Array> {
  const aborted = (await transactions.abortedIn(from, to)).filter((transaction) => transaction.firstOffset < to)
  const isFinal = (transactions.lastStableOffset ?? -1) >= to
  if (!isFinal || aborted.length !== (expected?.transactions ?? 0)) {
    throw new LogChanged(`${log.id}: the aborted transactions below ${to} are not those of the manifest`)
  }
  index.seal()
  const extras = {
    offsetIndex: index.pendingOffsets(),
    timeIndex: index.pendingTimes(),
    producers: undefined,
    abortedIndex: encodeAbortedIndex(aborted),
  }
  const content = encodeSegmentExtras(extras, expected?.extrasBytes)
  if (expected === undefined || content.length === expected.extrasBytes) return content
  throw new LogChanged(`${log.id}: the indexes below ${to} are larger than the manifest says`)
}
