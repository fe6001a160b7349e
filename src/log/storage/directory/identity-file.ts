// Updates the identity file (`identity.ts`) of an open data directory, one write at a time. `checked` lets the scrub
// verify it.

import type { Disk } from '#foundation/env/disk.ts'
import type { CheckedFile } from '../scrub/scrub-target.ts'
import { StoreError } from '../store.ts'
import { decodeIdentity, type DirectoryIdentity, IDENTITY_FILE, STORAGE_VERSION, writeIdentity } from './identity.ts'

export class IdentityFile {
  readonly #disk: Disk
  readonly #directory: string
  #durable: DirectoryIdentity
  /** Never rejects. */
  #written: Promise<void> = Promise.resolve()

  constructor(disk: Disk, directory: string, identity: DirectoryIdentity) {
    this.#disk = disk
    this.#directory = directory
    this.#durable = identity
  }

  get level(): number {
    return this.#durable.level
  }

  raiseLevel(level: number): Promise<void> {
    return this.#change((old) => (level > old.level ? { ...old, level } : undefined))
  }

  replaceId(directoryId: string): Promise<void> {
    return this.#change((old) => ({ ...old, directoryId }))
  }

  get checked(): CheckedFile {
    const check = (bytes: Uint8Array, path: string): void => {
      if (decodeIdentity(bytes, path).version > STORAGE_VERSION)
        throw new StoreError('corrupt', `${path} has a wrong version`)
    }
    return { name: IDENTITY_FILE, isExpected: () => true, check, rewrite: () => this.#change((old) => old) }
  }

  /** Resolves when no write is in progress. */
  idle(): Promise<void> {
    return this.#written
  }

  /** Writes what `change` returns, if anything. */
  #change(change: (old: DirectoryIdentity) => DirectoryIdentity | undefined): Promise<void> {
    const writing = this.#written.then(async () => {
      const identity = change(this.#durable)
      if (identity === undefined) return
      await writeIdentity(this.#disk, this.#directory, identity)
      this.#durable = identity
    })
    // The caller gets the error from the returned promise.
    this.#written = writing.catch(() => undefined)
    return writing
  }
}
