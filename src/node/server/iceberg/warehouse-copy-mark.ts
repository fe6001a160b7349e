// Tells Iceberg writers whether this node runs on a file-level copy of a data directory (decision 0031). A cloned
// cluster must not take the warehouse lease, the right to change and delete the tables' files. The mark is a file in
// the data directory by which a copy is recognized. Nothing is done until the cluster has an Iceberg table.

import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import { DiskError } from '#foundation/env/disk.ts'
import type { Env } from '#foundation/env/env.ts'
import { QuietLog } from '#foundation/env/quiet-log.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { DirectoryCopyDetector } from '#kafka/tiering/fence/directory-copy-detector.ts'
import type { CleanupStack } from '../cleanup-stack.ts'

/** Tiered storage has a separate mark, because holding the lease on its bucket says nothing about the warehouse. */
const WAREHOUSE_MARK_FILE = 'warehouse-lease.json'
const LOG_INTERVAL_MS = 3_600_000

type Metadata = Pick<MetadataView, 'image' | 'onChange' | 'catchUp'>

export function openWarehouseCopyMark(
  env: Pick<Env, 'clock' | 'disk' | 'log'>,
  parts: { readonly dataDir: string; readonly controller: Metadata; readonly closing: Pick<CleanupStack, 'add'> },
): () => Promise<boolean> {
  const mark = new WarehouseCopyMark(env, parts.dataDir, parts.controller)
  parts.closing.add('the warehouse mark', () => mark.close())
  return () => mark.isCopy()
}

class WarehouseCopyMark {
  readonly #controller: Metadata
  readonly #detector: DirectoryCopyDetector
  readonly #log: QuietLog
  readonly #unsubscribe: () => void
  /**
   * The lease's generation (its renewal counter) when this process found itself on a copy. A later one shows that this
   * cluster holds the lease.
   */
  #generationAtStart: number | undefined
  #updating: Promise<void> | undefined
  #isSettled = false

  constructor(env: Pick<Env, 'clock' | 'disk' | 'log'>, dataDir: string, controller: Metadata) {
    this.#controller = controller
    this.#detector = new DirectoryCopyDetector(env.disk, dataDir, WAREHOUSE_MARK_FILE)
    this.#log = new QuietLog({ clock: env.clock, log: env.log, intervalMs: LOG_INTERVAL_MS })
    this.#unsubscribe = controller.onChange(() => void this.#update())
  }

  /** Also true while the mark cannot be read or written, because nothing then proves that this is the original. */
  async isCopy(): Promise<boolean> {
    await this.#update()
    return this.#controller.image.icebergTables.size > 0 && !this.#isSettled
  }

  async close(): Promise<void> {
    this.#unsubscribe()
    await this.#updating
  }

  #update(): Promise<void> | undefined {
    if (this.#isSettled || this.#controller.image.icebergTables.size === 0) return undefined
    this.#updating ??= this.#markIfOriginal()
      .catch((error: unknown) => {
        if (!(error instanceof DiskError)) throw error
        this.#log.warn(`${WAREHOUSE_MARK_FILE} could not be read or written; retrying`, { error: error.message })
      })
      .finally(() => (this.#updating = undefined))
    return this.#updating
  }

  async #markIfOriginal(): Promise<void> {
    const generation = (): number => this.#controller.image.warehouseLease?.generation ?? 0
    if (await this.#detector.isCopy()) {
      // Catch up first, because renewals from before the copy was made prove nothing.
      if (this.#generationAtStart === undefined && (await this.#controller.catchUp()).errorCode === ErrorCode.NONE) {
        this.#generationAtStart = generation()
      }
      if (generation() <= (this.#generationAtStart ?? Infinity)) return
    }
    await this.#detector.adopt()
    this.#isSettled = true
  }
}
