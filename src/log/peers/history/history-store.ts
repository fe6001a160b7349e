// Owns and persists the state by which nodes detect a rollback (law R16 in docs/laws.md):
// - The history of this node and of each peer.
// - Each node's progress in its last run.
// - The commit positions of this node's replicas.
//
// Histories change rarely, and go to the history file. The rest is overwritten in place in the progress file. All
// writes are in the background, so no request waits for them. A write that fails is logged and repeated.

import { assert } from '#foundation/base/assert.ts'
import { DiskError } from '#foundation/env/disk.ts'
import type { Env } from '#foundation/env/env.ts'
import { QuietLog } from '#foundation/env/quiet-log.ts'
import { CommitTable, WRITE_COST_BYTES } from './commit-table.ts'
import { readHistoryFile, type StoredHistories, writeHistoryFile } from './history-file.ts'
import { ProgressFile, type PeerProgress } from './progress-file.ts'
import { type Run, type RunHistory, withLsn } from './run-history.ts'

/** The peers' progress is fsynced this often, and whenever a peer goes down. */
export const PROGRESS_SYNC_MS = 5_000
/** Paces the writes of commit positions, so that a node with many busy replicas writes them less often. */
const COMMIT_BYTES_PER_MS = 1_000
const LOG_INTERVAL_MS = 60_000

type HistoryEnv = Pick<Env, 'disk' | 'clock' | 'log' | 'host'>

export class HistoryStore {
  readonly #env: HistoryEnv
  readonly #dataDir: string
  readonly #progressFile: ProgressFile
  readonly #quietLog: QuietLog
  #state: StoredHistories
  #durable: StoredHistories
  /** Counts the changes of the state, apart from progress. */
  readonly #changes = { made: 0, saved: 0 }
  readonly #progress = { made: 0, written: 0, synced: 0 }
  #commits = new CommitTable()
  #commitsDueMs = 0
  #syncDueMs = 0
  #writing: Promise<void> = Promise.resolve()
  #isWriteQueued = false
  #closed = false

  private constructor(env: HistoryEnv, dataDir: string, state: StoredHistories) {
    this.#env = env
    this.#dataDir = dataDir
    this.#progressFile = new ProgressFile(env.disk, dataDir)
    this.#quietLog = new QuietLog({ clock: env.clock, log: env.log, intervalMs: LOG_INTERVAL_MS })
    this.#state = state
    this.#durable = state
  }

  /** The caller must hold the directory's lock. Fails with DiskError or StoreError. */
  static async open(env: HistoryEnv, dataDir: string): Promise<HistoryStore> {
    const store = new HistoryStore(env, dataDir, await readHistoryFile(env, dataDir))
    if (store.state.histories.length === 0) return store
    await store.#attempt(store.#readProgress())
    return store
  }

  async #readProgress(): Promise<void> {
    const { entries, commits } = await this.#progressFile.read(this.#state.histories.length)
    for (const entry of entries) this.advance(entry)
    this.#commits = commits
  }

  /** The next `save` writes its changes, unless the pacing delays them. */
  get commits(): CommitTable {
    return this.#commits
  }

  get state(): StoredHistories {
    return this.#state
  }

  /** The state that the history file is known to hold. */
  get durable(): StoredHistories {
    return this.#durable
  }

  runsOf(directory: string, { histories }: StoredHistories = this.#state): readonly Run[] {
    return histories.find((history) => history.directory === directory)?.runs ?? []
  }

  /** The next `save` writes the change. */
  update(change: Partial<StoredHistories>): void {
    this.#state = { ...this.#state, ...change }
    this.#changes.made++
  }

  /** Stores the history, and drops any other history of the same node or of the same directory. */
  setHistory(history: RunHistory): void {
    const others = this.#state.histories.filter(
      ({ node, directory }) => node !== history.node && directory !== history.directory,
    )
    this.update({ histories: [...others, history].sort((a, b) => a.node - b.node) })
  }

  /** Records progress in a node's last known run. Returns false if the progress belongs to a different run. */
  advance({ node, number, id, lsn }: PeerProgress): boolean {
    const { histories } = this.#state
    const index = histories.findIndex((history) => history.node === node)
    const history = histories[index]
    const last = history?.runs.at(-1)
    if (history === undefined || last?.number !== number || last.id !== id) return false
    if (lsn <= last.lsn) return true
    this.#state = { ...this.#state, histories: histories.with(index, { ...history, runs: withLsn(history.runs, lsn) }) }
    this.#progress.made++
    return true
  }

  /** Makes the next `save` fsync the progress. */
  expediteSync(): void {
    this.#syncDueMs = 0
  }

  /** Writes what is due. Resolves to whether all earlier calls of `update` and `setHistory` are durable. */
  async save(): Promise<boolean> {
    const { made, saved } = this.#changes
    if (!this.#isWriteQueued && !this.#closed && (made > saved || this.#isProgressDue)) {
      this.#isWriteQueued = true
      this.#writing = this.#writing.then(() => this.#write())
    }
    await this.#writing
    return this.#changes.saved >= made
  }

  /** Like `save`, for periodic callers, who must not pile up behind a stalled disk. */
  saveInBackground(): void {
    if (!this.#isWriteQueued && (this.#changes.made > this.#changes.saved || this.#isProgressDue)) void this.save()
  }

  get #isProgressDue(): boolean {
    const { made, written, synced } = this.#progress
    return made > written || this.#areCommitsDue || (made > synced && this.#env.clock.monotonicMs() >= this.#syncDueMs)
  }

  get #areCommitsDue(): boolean {
    return this.#commits.hasChanges && this.#env.clock.monotonicMs() >= Math.min(this.#commitsDueMs, this.#syncDueMs)
  }

  async #write(): Promise<void> {
    this.#isWriteQueued = false
    if (this.#areCommitsDue) await this.#writeCommits()
    if (this.#isProgressDue) await this.#writeProgress()
    const [state, { made, saved }] = [this.#state, this.#changes]
    if (made === saved || !(await this.#attempt(writeHistoryFile(this.#env.disk, this.#dataDir, state)))) return
    assert(this.#changes.saved === saved, 'writes of the history file do not overlap')
    this.#durable = state
    this.#changes.saved = made
  }

  /** Resolves to whether the work has succeeded. */
  async #attempt(work: Promise<void>): Promise<boolean> {
    try {
      await work
      return true
    } catch (error) {
      if (!(error instanceof DiskError)) return this.#env.host.fatal('the history could not be saved', error)
      this.#quietLog.warn(
        'a history file could not be read or written, so this node may miss a rollback, or withhold its vote',
        { event: 'disk', error: error.message },
      )
      return false
    }
  }

  async #writeCommits(): Promise<void> {
    const { clock } = this.#env
    const changes = this.#commits.takeChanges()
    const costBytes = changes.reduce((sum, { bytes }) => sum + bytes.length, (changes.length - 1) * WRITE_COST_BYTES)
    this.#commitsDueMs = clock.monotonicMs() + Math.floor(costBytes / COMMIT_BYTES_PER_MS)
    this.#progress.made++
    if (await this.#attempt(this.#progressFile.writeCommits(changes))) return
    this.#commits.markAllChanged()
    this.#commitsDueMs = clock.monotonicMs() + PROGRESS_SYNC_MS
  }

  async #writeProgress(): Promise<void> {
    const { made, written, synced } = this.#progress
    assert(synced <= written && written <= made, 'progress is written before it is synced')
    const nowMs = this.#env.clock.monotonicMs()
    const isDurable = nowMs >= this.#syncDueMs
    if (isDurable) this.#syncDueMs = nowMs + PROGRESS_SYNC_MS
    const entries = this.#state.histories.flatMap(({ node, runs }) => runs.slice(-1).map((run) => ({ node, ...run })))
    const isWritten = await this.#attempt(this.#progressFile.write(entries, { isDurable }))
    // Fall back on the history file, which holds the progress too. It is written as a new file, so a bad sector in the
    // progress file does not affect it.
    if (isDurable && !isWritten) this.#changes.made++
    this.#progress.written = made
    if (isDurable) this.#progress.synced = made
  }

  async close(): Promise<void> {
    // Wait for the write in progress first. It could otherwise use up the expedited fsync, and the pacing would then
    // keep the last commit positions from being written.
    await this.#writing
    this.expediteSync()
    const saved = this.save()
    this.#closed = true
    await saved
    await this.#progressFile.close()
  }
}
