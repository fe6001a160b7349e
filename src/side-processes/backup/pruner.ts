// Deletes old bases for `--keep`. A base is deleted only if `keep` newer bases are complete, have just been verified
// and show no loss, and one of them provably continues it (`base-contents.ts`).

import { assert } from '#foundation/base/assert.ts'
import type { ObjectStore } from '#foundation/objects/object-store.ts'
import { BadBatchError } from '#foundation/records/read.ts'
import { BackupBaseContents, type Objection } from './base-contents.ts'
import { deleteBackupBase, backupBaseIdOf, listBackupBases } from './bases.ts'
import { openChainTail } from './chain.ts'
import { isDamagedBackupError } from './object-footer.ts'
import { PointInTimeBackupView } from './open-backup.ts'
import { lackingTombstonesText } from './topic-cleanup.ts'
import { verifyBackup } from './verify.ts'

export interface PrunerOptions {
  readonly store: ObjectStore
  readonly name: string
  readonly keep: number
  /** Retries while the store is unavailable. */
  readonly persist: <T>(action: () => Promise<T>) => Promise<T>
  /** Pruning stops when this returns true, because reading whole bases takes a long time. */
  readonly isEnding: () => boolean
}

export interface PruneResult {
  readonly deleted: readonly string[]
  readonly held: readonly { readonly copy: string; readonly reason: string }[]
}

/** The result of opening a base. `empty` means that no chunk was written. */
type OpenedBase = BackupBaseContents | 'empty' | { readonly damage: string }

class PruningEnded extends Error {}

export class Pruner {
  readonly #options: PrunerOptions
  readonly #reading: Pick<ObjectStore, 'get' | 'list'>
  /** The first problem found in each base that was read back, or null if it is intact. */
  readonly #problems = new Map<BackupBaseContents, string | null>()
  /** The ids of topics reported as deleted in the backup copies opened so far. */
  readonly #deletedTopics = new Set<string>()

  constructor(options: PrunerOptions) {
    this.#options = options
    const { store, persist, isEnding } = options
    const patiently = <T>(action: () => Promise<T>): Promise<T> =>
      isEnding() ? Promise.reject(new PruningEnded()) : persist(action)
    this.#reading = {
      get: (...args) => patiently(() => store.get(...args)),
      list: (...args) => patiently(() => store.list(...args)),
    }
  }

  /** Throws ObjectStoreError. */
  async prune(): Promise<PruneResult> {
    const { store, name, keep, persist } = this.#options
    assert(keep >= 1, 'pruning keeps at least one base')
    const deleted: string[] = []
    const held: PruneResult['held'][number][] = []
    // The complete backup copies that are kept, newest first.
    const newer: BackupBaseContents[] = []
    try {
      const folders = await listBackupBases(this.#reading, name)
      for (const folder of folders.length > keep ? folders.toReversed() : []) {
        const found = await this.#open(folder)
        const copy = backupBaseIdOf(folder)
        if (newer.length >= keep) {
          const reason = await this.reasonToHold(found, newer)
          if (reason === undefined) {
            await persist(() => deleteBackupBase(store, folder))
            deleted.push(copy)
            continue
          }
          held.push({ copy, reason })
        }
        // `upToMs` is -1 until a base is complete.
        if (found instanceof BackupBaseContents && found.backup.upToMs >= 0) newer.push(found)
      }
    } catch (error) {
      if (!(error instanceof PruningEnded)) throw error
    }
    return { deleted, held }
  }

  /** Returns why `old` must be kept, or undefined if enough of the `newer` bases replace it. */
  async reasonToHold(old: OpenedBase, newer: readonly BackupBaseContents[]): Promise<string | undefined> {
    if (old === 'empty') return undefined
    if (!(old instanceof BackupBaseContents)) return `this copy can't be compared with the newer copies: ${old.damage}`
    let replacing = 0
    let isProven = false
    let reason: string | undefined
    for (const newerBase of newer) {
      const objection = await this.#objection(old, newerBase)
      // It suffices that one newer base provably continues the old one, because deleting that base will in turn need a
      // proof.
      isProven ||= objection === undefined
      // A base with only a doubt still counts towards `keep`: nothing shows a loss, although nothing rules one out.
      if (objection === undefined || objection.isDoubt === true) replacing += 1
      if (isProven && replacing >= this.#options.keep) return undefined
      reason ??= objection?.reason
    }
    assert(reason !== undefined, 'a base is judged only against at least `keep` newer ones')
    return reason
  }

  async #objection(old: BackupBaseContents, newer: BackupBaseContents): Promise<Objection | undefined> {
    const { backup } = newer
    assert(backup.upToMs >= 0 && backup.copy > old.backup.copy, 'only a complete, newer base counts')
    // Compare first, because that costs a few requests while verifying a base reads all its bytes.
    let objection: Objection | undefined
    try {
      objection = await old.whyNotReplacedBy(newer, this.#deletedTopics)
      if (objection !== undefined && objection.isDoubt !== true) return objection
    } catch (error) {
      if (!isDamagedBackupError(error) && !(error instanceof BadBatchError)) throw error
      objection = { reason: `this copy can't be compared with the newer copies: ${error.message}` }
    }
    if (!this.#problems.has(newer)) {
      const { problems, lackingTombstones } = await verifyBackup(this.#reading, backup, {})
      this.#problems.set(newer, problems[0] ?? lackingTombstones.map(lackingTombstonesText)[0] ?? null)
    }
    const problem = this.#problems.get(newer) ?? null
    return problem === null ? objection : { reason: `the newer copy ${backup.copy} is damaged: ${problem}` }
  }

  async #open(folder: string): Promise<OpenedBase> {
    try {
      const tail = await openChainTail(this.#reading, folder)
      if (tail !== undefined) {
        const backup = new PointInTimeBackupView(this.#reading, tail)
        for (const id of await backup.deletedTopics()) this.#deletedTopics.add(id)
        return await BackupBaseContents.read(this.#reading, backup)
      }
      // Treat objects that form no chunk chain as damage, so that they are kept: they may be a damaged copy, or another
      // program's files.
      const { objects } = await this.#reading.list(folder, '')
      return objects.length === 0 ? 'empty' : { damage: 'its objects do not form a backup' }
    } catch (error) {
      if (!isDamagedBackupError(error)) throw error
      return { damage: error.message }
    }
  }
}
