// The scrub verifies everything that a node stores (decision 0093). Old data may go unread for months, so its
// corruption could otherwise stay hidden until no intact replica is left. Each pass rereads the node's own files, and
// then the logs by ascending incarnation. A pass takes no lock, and treats leaders and followers alike.

import { asOffset, type LogId } from '#foundation/base/brand.ts'
import { Condition } from '#foundation/env/condition.ts'
import { DiskError } from '#foundation/env/disk.ts'
import { raceTimeout } from '#foundation/env/retry.ts'
import { Turns } from '#foundation/env/turns.ts'
import { IDENTITY_FILE } from '../directory/identity.ts'
import type { Log } from '../log/log.ts'
import type { StoreEnv } from '../options.ts'
import { segmentFile } from '../segments/segment-files.ts'
import type { DamagedRange } from '../store.ts'
import { scrubSnapshots, scrubTxnIndex } from './scrub-derived-files.ts'
import { scrubNodeFiles } from './scrub-node-files.ts'
import { ScrubProgressFile } from './scrub-progress.ts'
import { ScrubReader } from './scrub-reader.ts'
import { isPassDue, passBytesPerSecond, type ScrubSettings, scrubTickMs } from './scrub-schedule.ts'
import { SegmentScrub } from './scrub-segments.ts'
import type { ScrubFindingKind } from '#foundation/base/features/scrub-terms.ts'
import type { DamagedPlace, ScrubPass, ScrubState } from './scrub-state.ts'
import type { CheckedFile, ScrubContext, ScrubTarget, UnrepairedFile } from './scrub-target.ts'

/**
 * The most findings that a pass lists, and the most damaged places that are saved. A *place* is one segment, or with a
 * null `segment` the log's derived files: its snapshots and its transaction index.
 */
const LISTED_FINDINGS_MAX = 20
const SAVED_PLACES_MAX = 1_000
/** How long a stopping node waits for a read, which may hang. */
const CLOSE_MS_MAX = 200
/** In a cursor, this stands for the node's own files. No log has this incarnation. */
const NODE_FILES = 0

export interface ScrubberOptions {
  readonly env: StoreEnv
  readonly target: ScrubTarget
  /** Read at each use, so that a changed config applies at once. */
  readonly settings: () => ScrubSettings
  /** Files that other modules keep in the data directory. */
  readonly otherFiles?: readonly CheckedFile[]
  /** Asks the owner of a log's state for a new snapshot. */
  readonly takeSnapshot: (id: LogId) => void
  readonly onVerified?: (bytes: number) => void
  readonly onFinding?: (kind: ScrubFindingKind) => void
}

export interface ScrubReport {
  /**
   * False if the file system lacks direct I/O, so that reads may come from the page cache. Undefined before the first
   * read.
   */
  readonly isDirect: boolean | undefined
  /** `totalBytes` is an estimate, because the logs change. */
  readonly running: (ScrubPass & { readonly totalBytes: number }) | null
  readonly last: ScrubState['last']
  /** The time since the last pass ended, or since scrubbing began if none has. */
  readonly ageMs: number
}

/** Damage that is not repaired yet, found by a scrub or a read. Files are relative to the data directory. */
export type KnownDamage =
  | { readonly file: string; readonly log: LogId; readonly range: DamagedRange }
  | { readonly file: string; readonly log?: undefined; readonly reason: string }

class Interrupted extends Error {}

export class Scrubber {
  readonly #options: ScrubberOptions
  readonly #file: ScrubProgressFile
  readonly #context: ScrubContext
  readonly #changed = new Condition()
  readonly #running: Promise<void>
  /** By log. The key of the node's own files is undefined. */
  readonly #unrepaired = new Map<Log | undefined, readonly UnrepairedFile[]>()
  #loading: Promise<ScrubState> | undefined
  #state: ScrubState | undefined
  /** The places that were damaged before the restart, and have not been verified since. */
  #unchecked: DamagedPlace[] = []
  /** The pass that is reading now. */
  #current: ScrubState['running'] = null
  #bytesLeft = 0
  #savedAtMs = 0
  #isHurrying = false
  #isClosed = false

  constructor(options: ScrubberOptions) {
    const { env, target } = options
    this.#options = options
    this.#file = new ScrubProgressFile(env, target.directory)
    const wait = (ms: number): Promise<void> => this.#wait(ms)
    // This file always exists. If it can't be read either, the whole disk is out, and a read error proves no damage.
    const canary = `${target.directory}/${IDENTITY_FILE}`
    const reader = new ScrubReader({ ...env, canary, wait, bytesPerSecond: () => this.#bytesPerSecond })
    this.#context = {
      target,
      reader,
      wait,
      hurry: (body) => this.#hurry(body),
      found: (kind, path) => this.#found(kind, path),
    }
    this.#running = this.#run().catch((error: unknown) => {
      if (!this.#isClosed) env.host.fatal('the scrub failed', error)
    })
  }

  /**
   * Starts a pass at the maximum rate, in place of a scheduled one, and returns its number. If a requested pass is
   * already running, it returns that one's number, so that frequent requests can't keep every pass from ending.
   */
  async request(): Promise<number> {
    const state = await this.load()
    const pass = state.running?.isRequested === true ? state.running : this.#begin(state, { isRequested: true })
    await this.#save()
    return pass.number
  }

  /** Reads the saved progress, which otherwise happens shortly after startup. */
  load(): Promise<ScrubState> {
    return (this.#loading ??= this.#load())
  }

  /** Undefined until the progress is loaded. */
  get report(): ScrubReport | undefined {
    if (this.#state === undefined) return undefined
    const { running, last, sinceMs } = this.#state
    return {
      isDirect: this.#context.reader.isDirect,
      running: running && { ...passOf(running), totalBytes: running.verifiedBytes + this.#bytesLeft },
      last,
      ageMs: Math.max(0, this.#options.env.clock.nowMs() - (last?.endedMs ?? sinceMs)),
    }
  }

  get unrepairedFiles(): readonly UnrepairedFile[] {
    for (const log of this.#unrepaired.keys()) if (log?.lifecycle.isDropped === true) this.#unrepaired.delete(log)
    return [...this.#unrepaired.values()].flat()
  }

  *damage(): Iterable<KnownDamage> {
    const unchecked = Map.groupBy(this.#unchecked, ({ incarnation }) => incarnation)
    for (const log of this.#options.target.logs.values()) {
      for (const { segment } of unchecked.get(log.incarnation) ?? []) {
        if (log.damages.live.some((known) => known.segment === segment)) continue
        const path = segment === null ? log.path : segmentFile(log.path, asOffset(segment), 'log')
        yield { file: this.#relative(path), reason: 'it was damaged before the restart, and is being verified again' }
      }
      for (const { segment, from, to } of log.damages.live) {
        yield { file: this.#relative(segmentFile(log.path, segment, 'log')), log: log.id, range: { from, to } }
      }
    }
    for (const { path, reason } of this.unrepairedFiles) yield { file: this.#relative(path), reason }
  }

  /** Call this before the store is closed. */
  async close(): Promise<void> {
    if (this.#isClosed) return
    const saving = this.#state !== undefined && this.#save()
    this.#isClosed = true
    this.#changed.wake()
    await Promise.all([saving, raceTimeout(this.#options.env.timers, this.#running, CLOSE_MS_MAX)])
  }

  async #load(): Promise<ScrubState> {
    const saved = await this.#file.load()
    const state = saved ?? { sinceMs: this.#options.env.clock.nowMs(), last: null, running: null, damaged: [] }
    this.#unchecked = [...state.damaged]
    this.#state = state
    this.#changed.wake()
    if (saved === undefined) await this.#save()
    return state
  }

  async #run(): Promise<void> {
    const { env, settings } = this.#options
    const idle = (until: () => boolean) =>
      this.#changed.until(() => this.#isClosed || until(), scrubTickMs(settings()), env)
    // Leave the disk to recovery and catch-up at first.
    await idle(() => this.#state !== undefined)
    while (!this.#isClosed) {
      const state = await this.load()
      try {
        await this.#recheck()
        if (state.running === null && isPassDue(state, settings(), env.clock.nowMs()))
          this.#begin(state, { isRequested: false })
        if (this.#mayRun(state.running)) await this.#continue(state, state.running!)
        else await idle(() => state.running?.isRequested === true)
      } catch (error) {
        if (!(error instanceof Interrupted)) throw error
      } finally {
        this.#current = null
      }
    }
  }

  #mayRun(pass: ScrubState['running']): boolean {
    if (pass === null || pass !== this.#state?.running) return false
    return pass.isRequested || this.#options.settings().intervalMs !== undefined
  }

  #begin(state: ScrubState, { isRequested }: { readonly isRequested: boolean }): ScrubPass {
    const number = ((state.running ?? state.last)?.number ?? 0) + 1
    const startedMs = this.#options.env.clock.nowMs()
    const cursor = { incarnation: NODE_FILES, offset: 0, position: 0 }
    state.running = { number, isRequested, startedMs, verifiedBytes: 0, findingCount: 0, findings: [], cursor }
    this.#changed.wake()
    return state.running
  }

  async #continue(state: ScrubState, pass: NonNullable<ScrubState['running']>): Promise<void> {
    const { env, target, otherFiles = [], onVerified } = this.#options
    const { cursor } = pass
    this.#current = pass
    const logs = await this.#logsLeft(pass)
    const advanced = (bytes: number): void => {
      pass.verifiedBytes += bytes
      this.#bytesLeft = Math.max(0, this.#bytesLeft - bytes)
      onVerified?.(bytes)
    }
    if (cursor.incarnation === NODE_FILES) {
      const files = [...target.checkedFiles, ...otherFiles]
      await this.#attempt(undefined, () => scrubNodeFiles(this.#context, files))
    }
    for (const log of logs) {
      const { incarnation } = log
      if (incarnation > cursor.incarnation) Object.assign(cursor, { incarnation, offset: 0, position: 0 })
      await this.#attempt(log, async () => {
        await new SegmentScrub(this.#context, log).run(cursor, advanced)
        return this.#scrubDerivedFiles(log)
      })
    }
    await this.#wait(0)
    state.last = { ...passOf(pass), endedMs: env.clock.nowMs() }
    state.running = null
    this.#current = null
    env.log.info('a scrub pass is complete', { bytes: pass.verifiedBytes, findings: pass.findingCount })
    await this.#save()
  }

  /** Lists the logs that the pass has not finished, and estimates their size. */
  async #logsLeft({ cursor }: NonNullable<ScrubState['running']>): Promise<Log[]> {
    const { env, target } = this.#options
    const logs = [...target.logs.values()].sort((a, b) => a.incarnation - b.incarnation)
    const left = logs.filter(({ incarnation }) => incarnation >= cursor.incarnation)
    let bytesLeft = 0
    for await (const log of new Turns(env.timers).each(left)) {
      const from = log.incarnation === cursor.incarnation ? cursor.offset : 0
      for (const { baseOffset, endOffset, bytes } of log.state.segments) {
        if (endOffset > from) bytesLeft += baseOffset < from ? Math.max(0, bytes - cursor.position) : bytes
      }
    }
    this.#bytesLeft = bytesLeft
    return left
  }

  async #scrubDerivedFiles(log: Log): Promise<UnrepairedFile[]> {
    if (log.lifecycle.isDropped) return []
    const snapshots = await scrubSnapshots(this.#context, log, () => this.#options.takeSnapshot(log.id))
    return [...snapshots, ...(await scrubTxnIndex(this.#context, log))]
  }

  /**
   * Scrubs one folder. A disk error that no repair handles, such as a missing permission, is reported and does not stop
   * the pass.
   */
  async #attempt(log: Log | undefined, scrub: () => Promise<readonly UnrepairedFile[]>): Promise<void> {
    const unrepaired = await scrub().catch((error: unknown) => {
      if (!(error instanceof DiskError)) throw error
      this.#options.env.log.error('the scrub could not verify a file', { event: 'damage', error: error.message })
      return [{ path: error.path, reason: `it could not be verified (${error.code})` }]
    })
    if (unrepaired.length > 0) this.#unrepaired.set(log, unrepaired)
    else this.#unrepaired.delete(log)
  }

  async #recheck(): Promise<void> {
    if (this.#unchecked.length === 0) return
    const logs = new Map([...this.#options.target.logs.values()].map((log) => [log.incarnation, log]))
    for (; this.#unchecked.length > 0; this.#unchecked.shift()) {
      const { incarnation, segment } = this.#unchecked[0]!
      const log = logs.get(incarnation)
      if (log === undefined) continue
      await this.#attempt(log, async () => {
        if (segment === null) return this.#scrubDerivedFiles(log)
        await new SegmentScrub(this.#context, log).examine(asOffset(segment))
        return this.#unrepaired.get(log) ?? []
      })
    }
    await this.#save()
  }

  #found(kind: ScrubFindingKind, path: string): void {
    const file = this.#relative(path)
    this.#options.env.log.error('the scrub found a damaged file', { event: 'damage', kind, file })
    this.#options.onFinding?.(kind)
    this.#savedAtMs = -Infinity
    const pass = this.#current
    if (pass === null) return
    pass.findingCount++
    if (pass.findings.length < LISTED_FINDINGS_MAX) pass.findings = [...pass.findings, { kind, file }]
  }

  /**
   * Every step of a scrub passes through here, so it is also where the progress is saved and where a pass is
   * interrupted.
   */
  async #wait(ms: number): Promise<void> {
    const { env, settings } = this.#options
    const isInterrupted = (): boolean => this.#isClosed || (this.#current !== null && !this.#mayRun(this.#current))
    if (env.clock.monotonicMs() - this.#savedAtMs >= scrubTickMs(settings())) await this.#save()
    if (ms > 0) await this.#changed.until(isInterrupted, ms, env)
    if (isInterrupted()) throw new Interrupted()
  }

  async #hurry<T>(body: () => Promise<T>): Promise<T> {
    this.#isHurrying = true
    try {
      return await body()
    } finally {
      this.#isHurrying = false
    }
  }

  get #bytesPerSecond(): number {
    const settings = this.#options.settings()
    if (this.#isHurrying || this.#current === null) return settings.bytesPerSecondMax
    return passBytesPerSecond(this.#current, settings, {
      nowMs: this.#options.env.clock.nowMs(),
      bytesLeft: this.#bytesLeft,
    })
  }

  async #save(): Promise<void> {
    const state = this.#state
    if (state === undefined || this.#isClosed) return
    const damaged = [...this.#unchecked]
    for (const log of this.#unrepaired.keys()) {
      if (log !== undefined) damaged.push({ incarnation: log.incarnation, segment: null })
    }
    for (const { incarnation, damages } of this.#options.target.logs.values()) {
      for (const { segment } of damages.live) damaged.push({ incarnation, segment })
    }
    state.damaged = damaged.slice(0, SAVED_PLACES_MAX)
    await this.#file.save(state)
    this.#savedAtMs = this.#options.env.clock.monotonicMs()
  }

  #relative(path: string): string {
    return path.slice(this.#options.target.directory.length + 1)
  }
}

function passOf({ number, isRequested, startedMs, verifiedBytes, findingCount, findings }: ScrubPass): ScrubPass {
  return { number, isRequested, startedMs, verifiedBytes, findingCount, findings }
}
