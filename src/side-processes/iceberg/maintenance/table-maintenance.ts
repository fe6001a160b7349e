// Maintains one Iceberg table, which frequent commits would otherwise fill with small files and snapshots. It merges
// small files and manifests, drops days beyond the retention, expires snapshots, and deletes what nothing refers to. A
// run makes at most one commit, which changes neither the Kafka offsets nor the schema.
// src/side-processes/iceberg/README.md has the rules.
//
// Data files are touched only if the catalog is exclusive. Every deletion asks the fence. Each renewal of the warehouse
// lease writes a marker object, whose modification time shows the warehouse's clock. Rows that
// `chronik iceberg rewrite` has erased count as purged once a run finds no file that may still hold them.

import { assert, AssertionError } from '#foundation/base/assert.ts'
import { messageOfError } from '#foundation/base/error-text.ts'
import type { Env } from '#foundation/env/env.ts'
import { ObjectStoreError } from '#foundation/objects/object-store.ts'
import type { DataFile, DataFileRef } from '../table/data-file.ts'
import { TABLE_DAY_MS } from '../table/layout.ts'
import { liveFileCountOf } from '../table/manifests/manifest-schemas.ts'
import type { IcebergSnapshot } from '../table/metadata.ts'
import { mayMergeManifests } from '../table/owner-settings.ts'
import { MANIFEST_ENTRIES_MAX } from '../table/snapshot-builder.ts'
import { DROPPED_BEFORE_DAY_PROPERTY, type IcebergTable } from '../table/table.ts'
import { isMissingObject } from '../table/warehouse.ts'
import { type DeletionFence, DeletionQueue } from './deletion-queue.ts'
import { erasureOf, PURGED_COMMIT_PROPERTY, REWRITE_ID_PROPERTY } from './erasure.ts'
import { chooseExpiredSnapshots, findExpiredObjects } from './expiry.ts'
import { DataFileIndex, type IndexedFile, type IndexedManifest, readLiveFiles } from './file-index.ts'
import { MAINTENANCE_LIMITS, type MaintenanceLimits } from './limits.ts'
import { chooseFilesToMerge } from './merge-plan.ts'
import { EXPIRY_COMMIT_PROPERTY, findOrphans, findSupersededMetadata, type OrphanObject } from './orphans.ts'

export interface TableMaintenanceOptions {
  readonly env: Pick<Env, 'clock' | 'log'>
  /** Rewrites files of one day as one, checks its rows against theirs, and uploads it under `table.newDataFileName`. */
  readonly mergeFiles: (table: IcebergTable, inputs: readonly DataFileRef[]) => Promise<DataFile>
  readonly fence: DeletionFence
  readonly limits?: Partial<MaintenanceLimits>
}

export interface MaintenanceSettings {
  /** The epoch under which this process writes the table. It fences earlier writers. */
  readonly generation: number
  readonly snapshotRetentionMs: number
  /** A day is dropped once it ended this long ago. -1 keeps all. */
  readonly retentionMs: number
}

export interface MaintenanceResult {
  /** The version to continue with, or undefined if the table must be reloaded. */
  readonly table: IcebergTable | undefined
  readonly mergedFiles: number
  readonly expiredSnapshots: number
  readonly deletedObjects: number
  readonly droppedRecords: number
}

interface FileChange {
  readonly operation: 'replace' | 'delete'
  readonly added: readonly DataFile[]
  readonly removed: readonly IndexedFile[]
  readonly properties?: Readonly<Record<string, string>>
}

const NO_FILE_CHANGE: FileChange = { operation: 'replace', added: [], removed: [] }
/** These limits bound one run, because the table's appends wait for it. */
const MERGES_PER_RUN_MAX = 16
const TARGET_FILES_PER_RUN_MAX = 2
const MANIFESTS_PER_DROP_MAX = 100
/** How many times per deletion delay the superseded metadata files are listed. */
const METADATA_SWEEPS_PER_DELAY = 6
/**
 * How far the writer's clock is believed beyond the warehouse's, which is known only to within a few renewals of its
 * lease.
 */
const CLOCK_LEAD_MS_MAX = 600_000

export class TableMaintenance {
  readonly #options: TableMaintenanceOptions
  readonly #limits: MaintenanceLimits
  readonly #index: DataFileIndex
  readonly #deletions: DeletionQueue
  /** The steps that must wait, with the monotonic time at which each may run again. */
  readonly #pausedUntilMs = new Map<string, number>()
  /** The steps whose latest attempt failed. */
  readonly #failures = new Map<string, { readonly error: Error; readonly isLasting: boolean; readonly atMs: number }>()
  /** In a table that others may change, a missing file may only mean that they have expired its snapshot. */
  #isExclusive = false
  /** The commit count at the latest search for superseded metadata files. */
  #sweptCommitCount = -1
  #rewriteId: string | undefined

  constructor(options: TableMaintenanceOptions) {
    this.#options = options
    this.#limits = { ...MAINTENANCE_LIMITS, ...options.limits }
    const { targetFileBytes, deletionDelayMs } = this.#limits
    this.#index = new DataFileIndex(targetFileBytes / 2)
    this.#deletions = new DeletionQueue({ clock: options.env.clock, fence: options.fence, delayMs: deletionDelayMs })
    // Until the warehouse's lease is renewed, its clock is known only from an old marker, and nothing may be deleted.
    // Besides, the search reads every manifest, which a process that keeps crashing should not repeat.
    this.#pause('find orphans', deletionDelayMs / METADATA_SWEEPS_PER_DELAY)
    this.#pause('compare clocks', this.#limits.retryMs)
  }

  /**
   * Why a step keeps failing, if one does. A step that is no longer tried, such as the merge of a dropped day, is
   * forgotten.
   */
  get failure(): Error | undefined {
    const sinceMs = this.#options.env.clock.monotonicMs() - 2 * this.#limits.retryMs
    return [...this.#failures.values()].find(({ isLasting, atMs }) => isLasting && atMs > sinceMs)?.error
  }

  /** Lets the next run repeat the steps that failed in the warehouse. */
  resume(): void {
    for (const [step, { error }] of this.#failures) {
      if (!(error instanceof ObjectStoreError)) continue
      this.#failures.delete(step)
      this.#pausedUntilMs.delete(step)
    }
  }

  /** Must not run concurrently with an append. If it throws, reload the table. */
  async run(known: IcebergTable, settings: MaintenanceSettings): Promise<MaintenanceResult> {
    this.#isExclusive = known.context.catalog.isExclusive
    if (known.properties[REWRITE_ID_PROPERTY] !== this.#rewriteId) {
      // A rewrite has committed. With `--purge`, it waits for our search for erased rows, so search now. It also
      // deletes files without delay, which may have failed a step that worked on an older version, so retry those
      // steps.
      this.#pausedUntilMs.delete('find erased rows')
      this.resume()
    }
    this.#rewriteId = known.properties[REWRITE_ID_PROPERTY]
    const expired = this.#chooseExpired(known, settings)
    if (this.#isExclusive || expired.length === 0) return this.#run(known, settings, expired)
    // A commit does not conflict with a tag or branch that was created since `known`, and the catalog would drop it
    // with its snapshot.
    const table = await known.reload()
    const isSame = table?.uuid === known.uuid && table.snapshotId === known.snapshotId
    if (isSame) return this.#run(table, settings, this.#chooseExpired(table, settings))
    return { table: undefined, mergedFiles: 0, expiredSnapshots: 0, deletedObjects: 0, droppedRecords: 0 }
  }

  async #run(
    table: IcebergTable,
    settings: MaintenanceSettings,
    expired: readonly IcebergSnapshot[],
  ): Promise<MaintenanceResult> {
    await this.#attempt('compare clocks', () => this.#compareClocks())
    const deletedObjects = (await this.#attempt('delete files', () => this.#deleteDue(table))) ?? 0
    await this.#attempt('find old metadata', () => this.#sweepMetadata(table))
    const old = (await this.#attempt('find orphans', () => this.#findOrphans(table))) ?? []
    const erased = await this.#attempt('find erased rows', () => this.#findErased(table))
    const orphans = [...old, ...(erased ?? [])]
    const isPurged = erased?.length === 0
    const files = table.context.catalog.isExclusive ? await this.#changeFiles(table, settings) : NO_FILE_CHANGE
    const manifests = [...(await this.#manifestsToMerge(table)), ...files.removed.map((file) => file.manifestUrl)]
    // A paused writer could still commit an orphaned data file. This commit rules that out before the file is deleted.
    const oldestPendingCommit = orphans
      .filter(({ kind }) => kind === 'data')
      .reduce((oldest, { commit }) => Math.max(oldest, commit + 1), table.state.oldestPendingCommit)
    const unchanged = { table, mergedFiles: 0, expiredSnapshots: 0, deletedObjects, droppedRecords: 0 }
    if (
      manifests.length + expired.length === 0 &&
      !isPurged &&
      oldestPendingCommit === table.state.oldestPendingCommit
    ) {
      this.#queueOrphans(orphans, table)
      return unchanged
    }
    const outcome = await table.commit({
      operation: files.operation,
      addedFiles: files.added,
      removedFiles: new Set(files.removed.map(({ name }) => name)),
      rewrittenManifests: new Set(manifests),
      expiredSnapshotIds: expired.map((snapshot) => snapshot['snapshot-id']),
      oldestPendingCommit,
      schema: table.schema,
      checkpoint: { ...table.checkpoint, generation: settings.generation },
      properties: {
        ...files.properties,
        ...(isPurged && { [PURGED_COMMIT_PROPERTY]: String(erasureOf(table).commit) }),
        ...(expired.length > 0 && { [EXPIRY_COMMIT_PROPERTY]: String(table.commitCount + 1) }),
      },
    })
    // An unknown outcome proves nothing. Whatever it leaves behind, a later search finds as orphans.
    if (outcome.kind !== 'committed') return { ...unchanged, table: undefined }
    this.#queueOrphans(orphans, outcome.table)
    const droppedRecords = files.operation === 'delete' ? rowsIn(files.removed) : 0
    if (droppedRecords > 0) {
      const { droppedBeforeDay: beforeDay } = outcome.table
      this.#options.env.log.info('retention has dropped rows of an Iceberg table', { rows: droppedRecords, beforeDay })
    }
    if (expired.length > 0) {
      await this.#attempt('find expired files', async () => {
        this.#deletions.add(await findExpiredObjects(outcome.table, expired), outcome.table)
      })
    }
    return {
      table: outcome.table,
      mergedFiles: files.operation === 'replace' ? files.removed.length : 0,
      expiredSnapshots: expired.length,
      deletedObjects,
      droppedRecords,
    }
  }

  /**
   * The time for retention and snapshot expiry. It is capped by the warehouse's clock, so that one clock that is ahead
   * cannot empty a table.
   */
  #nowMs(): number {
    const { env, fence } = this.#options
    return Math.min(env.clock.nowMs(), fence.warehouseNowMs() + CLOCK_LEAD_MS_MAX)
  }

  #compareClocks(): Promise<void> {
    if (this.#nowMs() >= this.#options.env.clock.nowMs() - CLOCK_LEAD_MS_MAX) return Promise.resolve()
    const remedy = 'Retention and expiry follow the earlier of the two. Correct the one that is wrong.'
    return Promise.reject(new Error(`The writer's clock is ahead of the warehouse's. ${remedy}`))
  }

  #chooseExpired(table: IcebergTable, settings: MaintenanceSettings): readonly IcebergSnapshot[] {
    return chooseExpiredSnapshots(table, {
      nowMs: this.#nowMs(),
      retentionMs: settings.snapshotRetentionMs,
      limits: this.#limits,
    })
  }

  async #deleteDue(table: IcebergTable): Promise<number | undefined> {
    const count = await this.#deletions.deleteDue(table)
    if (count === undefined) this.#pause('delete files', this.#limits.retryMs)
    return count
  }

  /** An external catalog writes and deletes its metadata files itself. */
  async #sweepMetadata(table: IcebergTable): Promise<void> {
    if (!table.context.catalog.isExclusive || table.commitCount === this.#sweptCommitCount) return
    this.#queueOrphans(await findSupersededMetadata(table), table)
    this.#sweptCommitCount = table.commitCount
    this.#pause('find old metadata', this.#limits.deletionDelayMs / METADATA_SWEEPS_PER_DELAY)
  }

  async #findOrphans(table: IcebergTable): Promise<readonly OrphanObject[]> {
    const orphans = await findOrphans(table, this.#nowMs() - this.#limits.orphanAgeMs)
    this.#pause('find orphans', this.#limits.orphanSweepIntervalMs)
    return orphans.filter(({ name }) => !this.#deletions.has(name))
  }

  /**
   * Returns the unreferenced objects that may hold erased rows, whatever their age. Returns undefined if no erasure is
   * pending, a snapshot still has its rows, or the catalog is not exclusive.
   */
  async #findErased(table: IcebergTable): Promise<readonly OrphanObject[] | undefined> {
    const { commit, stage } = erasureOf(table)
    if (stage !== 'in-files' || !table.context.catalog.isExclusive) return undefined
    const orphans = await findOrphans(table, Infinity, commit)
    this.#pause('find erased rows', this.#limits.deletionDelayMs / METADATA_SWEEPS_PER_DELAY)
    return orphans
  }

  #queueOrphans(orphans: readonly OrphanObject[], table: IcebergTable): void {
    const nowMs = this.#options.fence.warehouseNowMs()
    for (const { kind, commit, name, unusedSinceMs } of orphans) {
      assert(kind !== 'data' || commit < table.state.oldestPendingCommit, () => `the orphan ${name} can be committed`)
      this.#deletions.add([name], table, nowMs > unusedSinceMs ? nowMs - unusedSinceMs : 0)
    }
  }

  async #changeFiles(table: IcebergTable, { retentionMs }: MaintenanceSettings): Promise<FileChange> {
    const indexed = await this.#index.update(table)
    const nowMs = this.#nowMs()
    const firstKeptDay = retentionMs < 0 ? -Infinity : Math.floor((nowMs - retentionMs) / TABLE_DAY_MS)
    const outdated = indexed.filter(({ firstDay }) => firstDay < firstKeptDay).slice(0, MANIFESTS_PER_DROP_MAX)
    if (outdated.length === 0) return this.#mergeSmallFiles(table, indexed, nowMs)
    const removed: IndexedFile[] = []
    for (const { manifest } of outdated) {
      removed.push(...(await readLiveFiles(table, manifest)).filter(({ day }) => day !== null && day < firstKeptDay))
    }
    const droppedBefore = Math.max(firstKeptDay, table.droppedBeforeDay ?? -Infinity)
    return {
      operation: 'delete',
      added: [],
      removed,
      properties: { [DROPPED_BEFORE_DAY_PROPERTY]: String(droppedBefore) },
    }
  }

  async #mergeSmallFiles(table: IcebergTable, indexed: readonly IndexedManifest[], nowMs: number): Promise<FileChange> {
    const settledAtMs = nowMs - this.#limits.settledMs
    const firstRecent = table.ancestry.findLastIndex((snapshot) => snapshot['timestamp-ms'] <= settledAtMs) + 1
    const recentFrom = table.ancestry[firstRecent]?.['sequence-number'] ?? Infinity
    const days = [
      ...Map.groupBy(
        indexed.flatMap(({ smallFiles }) => smallFiles),
        ({ day }) => day,
      ),
    ]
    const added: DataFile[] = []
    const removed: IndexedFile[] = []
    let merges = 0
    let bytes = 0
    for (const [day, small] of days.sort((a, b) => b[1].length - a[1].length)) {
      if (merges === MERGES_PER_RUN_MAX || bytes >= TARGET_FILES_PER_RUN_MAX * this.#limits.targetFileBytes) break
      const hasEnded = day === null || (day + 1) * TABLE_DAY_MS <= settledAtMs
      const isSettled = hasEnded && small.every(({ sequenceNumber }) => sequenceNumber < recentFrom)
      const inputs = chooseFilesToMerge(small, isSettled, this.#limits)
      if (inputs.length === 0) continue
      // Each day is a step of its own, so that one damaged file does not keep the other days from being merged.
      const merged = await this.#attempt(`merge the files of day ${day}`, () => {
        merges += 1
        bytes += inputs.reduce((sum, file) => sum + file.bytes, 0)
        return this.#options.mergeFiles(table, inputs)
      })
      if (merged === undefined) continue
      assert(merged.day === day && merged.recordCount === rowsIn(inputs), 'a merged file differs from its inputs')
      added.push(merged)
      removed.push(...inputs)
    }
    return { operation: 'replace', added, removed }
  }

  /** Other writers' manifests stay as they are. */
  async #manifestsToMerge(table: IcebergTable): Promise<string[]> {
    const { manifestsMax } = this.#limits
    const manifests = await table.manifests()
    if (manifests.length < manifestsMax || !mayMergeManifests(table.version.metadata)) return []
    const small = manifests
      .filter((manifest) => liveFileCountOf(manifest) < MANIFEST_ENTRIES_MAX / 2)
      .map((manifest) => manifest.manifest_path)
      .filter((url) => table.manifestStore.ownNameOf(url) !== undefined)
    return small.length < manifestsMax ? [] : small
  }

  /**
   * Runs a step unless it is paused. A step that fails is logged and paused, so that it holds up neither appends nor
   * other steps.
   */
  async #attempt<Result>(step: string, work: () => Promise<Result>): Promise<Result | undefined> {
    const { clock, log } = this.#options.env
    if (clock.monotonicMs() < (this.#pausedUntilMs.get(step) ?? -Infinity)) return undefined
    this.#pausedUntilMs.delete(step)
    try {
      const result = await work()
      this.#failures.delete(step)
      return result
    } catch (error) {
      if (error instanceof AssertionError || !(error instanceof Error)) throw error
      const isLasting = this.#failures.has(step) || (this.#isExclusive && isMissingObject(error))
      this.#failures.set(step, { error, isLasting, atMs: clock.monotonicMs() })
      log.warn('a step of table maintenance failed; retrying later', { step, error: messageOfError(error) })
      this.#pause(step, this.#limits.retryMs)
      return undefined
    }
  }

  #pause(step: string, durationMs: number): void {
    this.#pausedUntilMs.set(step, this.#options.env.clock.monotonicMs() + durationMs)
  }
}

const rowsIn = (files: readonly DataFileRef[]): number => files.reduce((sum, file) => sum + file.recordCount, 0)
