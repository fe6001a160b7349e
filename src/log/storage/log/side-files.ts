// Creates the stores of the files that lie beside a log's segments: its snapshots and its aborted-transaction index.

import { TxnIndexFiles, type TxnIndexFilesOptions } from '../indexes/txnindex-files.ts'
import type { StoreEnv } from '../options.ts'
import type { StoredLog } from '../store.ts'
import { SnapshotFiles, type SnapshotFilesOptions } from './snapshots.ts'

export interface SideFilesOptions extends Pick<SnapshotFilesOptions, 'isClosed' | 'ready' | 'freeSpace'> {
  readonly env: StoreEnv
}

export class SideFiles {
  /** Shared by all logs. */
  readonly #shared: SnapshotFilesOptions & TxnIndexFilesOptions
  readonly #snapshots = new Map<StoredLog, SnapshotFiles>()

  constructor({ env, ...rest }: SideFilesOptions) {
    this.#shared = { ...rest, disk: env.disk, time: env, host: env.host, logger: env.log }
  }

  /** `isRecovered` is false for a log that this process has created. */
  newTxnIndex(directory: string, isRecovered: boolean): TxnIndexFiles {
    return new TxnIndexFiles(this.#shared, directory, isRecovered)
  }

  readonly newSnapshots = (log: StoredLog, directory: string): SnapshotFiles => {
    const snapshots = new SnapshotFiles(this.#shared, log, directory)
    this.#snapshots.set(log, snapshots)
    return snapshots
  }

  snapshotsOf(log: StoredLog): SnapshotFiles | undefined {
    return this.#snapshots.get(log)
  }

  /** Resolves when the log's queued snapshots and aborted index are written, or have failed. */
  settled(log: StoredLog): Promise<unknown> {
    return Promise.allSettled([this.#snapshots.get(log)?.idle(), log.txnIndex.idle()])
  }

  /** Forgets a log whose drop is durable. `idle` still waits for its outstanding writes. */
  forget(log: StoredLog): void {
    Promise.all([this.#snapshots.get(log)?.idle(), log.txnIndex.idle()]).then(
      () => this.#snapshots.delete(log),
      () => undefined, // the error is reported to the caller of the save, and again on close
    )
  }

  /** Resolves when nothing is being written. */
  async idle(): Promise<void> {
    for (const [log, snapshots] of this.#snapshots) {
      await snapshots.idle()
      await log.txnIndex.idle()
    }
  }
}
