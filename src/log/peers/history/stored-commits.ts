// Lets a replica remember across a restart how much of its log is committed (law R16.9 in docs/laws.md). Raft needs no
// such memory, because every leader holds all committed entries. But a leader may lack some after a rollback that no
// peer noticed. The stored position then keeps the replica from dropping them. `HistoryStore` writes the positions to
// disk.
//
// No request waits for a position to be stored, so a crash can erase the newest. The replica then can't tell its last
// committed records from those that no majority ever held. If a leader makes it drop such records, the node logs and
// counts them.

import type { Offset } from '#foundation/base/brand.ts'
import type { Position } from '#foundation/base/position.ts'
import type { Logger } from '#foundation/env/env.ts'
import type { Store } from '#log/storage/store.ts'
import type { ReplicaIdentity } from './commit-table.ts'
import type { HistoryStore } from './history-store.ts'

/** Deleted replicas are removed from the table when it exceeds twice the live replicas by this many entries. */
const SPARE_ENTRIES = 128

export interface StoredCommitsOptions {
  readonly log: Logger
  readonly histories: HistoryStore
  readonly store: Pick<Store, 'logs'>
}

export class StoredCommits {
  readonly #options: StoredCommitsOptions
  #entriesMax = 0
  /** Only the first commit of a heartbeat interval starts a write. The others are written when the interval ends. */
  #hasSavedSinceTick = false
  #truncatedOffsets = 0

  constructor(options: StoredCommitsOptions) {
    this.#options = options
    this.#removeDeleted()
  }

  /** How many offsets `reportTruncation` has reported. */
  get truncatedOffsets(): number {
    return this.#truncatedOffsets
  }

  /**
   * The highest position that the replica is known to have seen committed. Its log may have lost the position in a
   * crash.
   */
  positionOf(replica: ReplicaIdentity): Position | undefined {
    return this.#options.histories.commits.get(replica)
  }

  record(replica: ReplicaIdentity, commit: Position): void {
    const { histories } = this.#options
    histories.commits.raise(replica, commit)
    if (histories.commits.size > this.#entriesMax) this.#removeDeleted()
    if (this.#hasSavedSinceTick) return
    this.#hasSavedSinceTick = true
    histories.saveInBackground()
  }

  tick(): void {
    this.#hasSavedSinceTick = false
  }

  /**
   * Called when a replica drops records that it has held since before the restart. Ordinary crashes cause that too, so
   * it is no alarm.
   */
  reportTruncation({ id }: ReplicaIdentity, { from, to }: { readonly from: Offset; readonly to: Offset }): void {
    this.#truncatedOffsets += to - from
    this.#options.log.info(
      'a restarted replica dropped records that its leader lacks. No majority had stored them, unless a disk was restored from a ' +
        'snapshot; see "What cannot be detected" in docs/operations/snapshots.md',
      { log: id, fromOffset: from, toOffset: to },
    )
  }

  #removeDeleted(): void {
    const { histories, store } = this.#options
    histories.commits.retain(store.logs())
    this.#entriesMax = 2 * histories.commits.size + SPARE_ENTRIES
  }
}
