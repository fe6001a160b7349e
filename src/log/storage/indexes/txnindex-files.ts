// Stores a log's aborted-transaction index: the `<offset>.txnindex` files, and `txnindex.checkpoint`, which lists them.
// Their contents are opaque here. The index describes this replica's data, so the checkpoint is durably deleted before
// a snapshot install or a repair replaces that data with another replica's.
//
// `generation` counts those deletions, so that an update from before one of them is not written.

import type { Offset } from '#foundation/base/brand.ts'
import { DiskError, type Disk } from '#foundation/env/disk.ts'
import type { Host, Logger } from '#foundation/env/env.ts'
import { haltOnDefects } from '#foundation/env/halt-on-defects.ts'
import { isDiskError, readFileIfExists, unlinkIfExists, writeFileAtomically } from '../files.ts'
import { listIfExists } from '../segments/log-files.ts'
import { TXNINDEX_CHECKPOINT, txnIndexName } from '../segments/segment-files.ts'
import { UnreadableError } from '../store.ts'
import type { TxnIndexStore, TxnIndexUpdate } from '../derived-state.ts'

export interface TxnIndexFilesOptions {
  readonly disk: Disk
  readonly logger: Logger
  readonly host: Pick<Host, 'fatal'>
  /** Makes sure that a log's folder exists. */
  readonly ready: (directory: string) => Promise<void>
}

const NOTHING_QUEUED = Promise.resolve()

export class TxnIndexFiles implements TxnIndexStore {
  readonly #options: TxnIndexFilesOptions
  readonly #directory: string
  #generation = 0
  #mayExist: boolean
  #discarding = 0
  /** Operations run one at a time, in order. */
  #last: Promise<unknown> = NOTHING_QUEUED

  // A failed assertion or a TypeError in any method stops the node, so that no caller can swallow it.
  static {
    haltOnDefects(this.prototype, (self) => self.#options.host)
  }

  /** `mayExist` is false if no earlier process can have left a checkpoint. */
  constructor(options: TxnIndexFilesOptions, directory: string, mayExist: boolean) {
    this.#options = options
    this.#directory = directory
    this.#mayExist = mayExist
  }

  get generation(): number {
    return this.#generation
  }

  /** True while a discarded checkpoint may still be on disk. */
  get isDiscarding(): boolean {
    return this.#discarding > 0
  }

  readCheckpoint(): Promise<Uint8Array | undefined> {
    return this.#enqueue(() => this.#read(TXNINDEX_CHECKPOINT))
  }

  readFile(base: Offset): Promise<Uint8Array | undefined> {
    return this.#read(txnIndexName(base))
  }

  save(update: TxnIndexUpdate): Promise<boolean> {
    this.#mayExist = true
    return this.#enqueue(() => this.#write(update))
  }

  discard(): Promise<void> {
    this.#generation++
    if (!this.#mayExist && !this.isDiscarding) return Promise.resolve()
    this.#mayExist = false
    this.#discarding++
    const { disk, host } = this.#options
    const directory = this.#directory
    return this.#enqueue(async () => {
      try {
        await unlinkIfExists(disk, `${directory}/${TXNINDEX_CHECKPOINT}`)
        await disk.syncDirectory(directory)
      } catch (error) {
        if (!isDiskError(error, 'ENOENT')) return host.fatal('an index file could not be deleted', error)
      }
      this.#discarding--
    })
  }

  async idle(): Promise<void> {
    await this.#last
  }

  #enqueue<T>(operation: () => Promise<T>): Promise<T> {
    const result = this.#last.then(operation)
    // The caller gets the failure; later operations still run.
    this.#last = result.catch(() => undefined)
    return result
  }

  async #read(name: string): Promise<Uint8Array | undefined> {
    const { disk, logger } = this.#options
    const directory = this.#directory
    try {
      return await readFileIfExists(disk, `${directory}/${name}`)
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      logger.warn('an index file could not be read', { directory, name, why: error.code })
      if (error.code === 'EIO') throw new UnreadableError(`${directory}/${name} can't be read`)
      return undefined
    }
  }

  async #write({ generation, changed, kept, checkpoint }: TxnIndexUpdate): Promise<boolean> {
    if (generation !== this.#generation) return false
    const { disk, logger, ready } = this.#options
    const directory = this.#directory
    try {
      await ready(directory)
      for (const { base, bytes } of changed) {
        await writeFileAtomically(disk, directory, txnIndexName(base), bytes)
      }
      await writeFileAtomically(disk, directory, TXNINDEX_CHECKPOINT, checkpoint)
      const names = new Set(kept.map(txnIndexName))
      for (const name of (await listIfExists(disk, directory)) ?? []) {
        const isObsolete = /^\d{20}\.txnindex(\.tmp)?$/.test(name) && !names.has(name)
        if (isObsolete) await unlinkIfExists(disk, `${directory}/${name}`)
      }
      return true
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      logger.warn('the aborted index could not be written', { directory, why: error.code })
      return false
    }
  }
}
