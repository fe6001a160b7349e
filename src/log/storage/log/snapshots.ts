// Snapshots of state that is derived from a log, such as producer state. They are stored beside a log as
// `<offset>-<epoch>.snapshot`. A snapshot is unusable if the log does not contain its position, or if it is below the
// local start offset, because the records after it can't be read here.
//
// A snapshot is "settled" if its position is committed, so that no truncation can invalidate it. Retention keeps the
// newest two settled snapshots, and the oldest and newest unsettled ones. So once a settled snapshot has existed at or
// above the local start, the oldest usable snapshot is always settled.
//
// Format: "CHSN", version u16, 0 u16, epoch i32, offset i64, body bytes u32, CRC-32C of the body u32, body.

import { assert } from '#foundation/base/assert.ts'
import { crc32c } from '#foundation/base/crc32c.ts'
import { asLeaderEpoch, asOffset, type Offset } from '#foundation/base/brand.ts'
import { comparePositions, type Position } from '#foundation/base/position.ts'
import { DiskError, type Disk } from '#foundation/env/disk.ts'
import type { Env, Logger } from '#foundation/env/env.ts'
import { haltOnDefects } from '#foundation/env/halt-on-defects.ts'
import { RetryLoop } from '#foundation/env/retry.ts'
import { ByteReader, ByteWriter, FormatError } from '../byte-io.ts'
import { isDiskError, readFileIfExists, unlinkIfExists, writeFileAtomically } from '../files.ts'
import { REREAD_BACKOFF } from '../recovery/unreadable.ts'
import { listIfExists } from '../segments/log-files.ts'
import type { StoredLog } from '../store.ts'
import type { Snapshot, LogSnapshotStore, SnapshotListing } from '../derived-state.ts'

const MAGIC = 0x4348534e
const VERSION = 1
const KEPT = 2
export const SNAPSHOT_HEADER_BYTES = 28

export interface SnapshotFilesOptions {
  readonly disk: Disk
  readonly host: Pick<Env['host'], 'fatal'>
  readonly time: Pick<Env, 'clock' | 'timers'>
  readonly isClosed: () => boolean
  readonly logger: Logger
  /** Makes sure that a log's folder exists. */
  readonly ready: (directory: string) => Promise<void>
  /** Called when the disk is full. Returns true if it freed some space. */
  readonly freeSpace?: () => Promise<boolean>
}

const NOTHING_QUEUED = Promise.resolve(true)

export class SnapshotFiles implements LogSnapshotStore {
  readonly #options: SnapshotFilesOptions
  readonly #log: StoredLog
  readonly #directory: string
  #last = NOTHING_QUEUED
  #mayExist = true
  #waiting: Snapshot | undefined
  #settled: Position | undefined
  /**
   * The position of the last snapshot received from another replica. That snapshot is kept until the log reaches its
   * position.
   */
  #adopted: Position | undefined

  // A failed assertion or a TypeError in any method stops the node, so that no caller can swallow it.
  static {
    haltOnDefects(this.prototype, (self) => self.#options.host)
  }

  constructor(options: SnapshotFilesOptions, log: StoredLog, directory: string) {
    this.#options = options
    this.#log = log
    this.#directory = directory
  }

  /** Spares the listings of a folder that recovery did not find, until a snapshot is written. */
  assumeNone(): void {
    this.#mayExist = false
  }

  /** Saves a snapshot. If several arrive faster than they can be written, only the last one is written. */
  save(at: Position, bytes: Uint8Array): Promise<boolean> {
    const idle = this.#waiting === undefined
    this.#waiting = { at, bytes }
    if (!idle) return this.#last
    this.#last = this.#last.then(async () => {
      const snapshot = this.#waiting
      this.#waiting = undefined
      return snapshot !== undefined && (await this.#write(snapshot))
    })
    return this.#last
  }

  /** Stores a snapshot from another replica, whose position this log may not have reached yet. */
  adopt(at: Position, bytes: Uint8Array): Promise<boolean> {
    this.#last = this.#last.then(() => {
      this.#adopted = at
      return this.#write({ at, bytes })
    })
    return this.#last
  }

  /** Records that the log is committed up to this position. */
  settled(upTo: Position): void {
    this.#settled = upTo
  }

  async latest(upTo: Offset): Promise<Snapshot | undefined> {
    const { held, read } = await this.survey()
    for (const at of held.toReversed()) {
      const found = at.offset > upTo ? undefined : await read(at)
      if (found !== undefined) return found
    }
    return undefined
  }

  /** Lists the snapshots within the log (`held`), and those above its end (`ahead`). */
  async survey(): Promise<SnapshotListing> {
    await this.#last
    const all = (await this.#namesOnceListed()).map(positionOf)
    const listing = {
      held: all.filter((at) => this.#holds(at)),
      ahead: all.filter((at) => this.#isAhead(at)),
      isUnreadable: false,
      read: (at: Position) => this.#read(at, () => (listing.isUnreadable = true)),
    }
    return listing
  }

  pathOf(at: Position): string {
    return `${this.#directory}/${nameOf(at)}`
  }

  /**
   * Deletes the damaged snapshots that a later, settled one among the `intact` makes unnecessary. Returns whether that
   * was all of them.
   */
  async removeSuperseded(damaged: readonly Position[], intact: readonly Position[]): Promise<boolean> {
    await this.#last
    const newest = intact.findLast((at) => this.#holds(at) && this.#isSettled(at))
    const superseded = damaged.filter((at) => newest !== undefined && comparePositions(at, newest) < 0)
    for (const at of superseded) await unlinkIfExists(this.#options.disk, this.pathOf(at))
    return superseded.length === damaged.length
  }

  /** Resolves when nothing is being written. */
  async idle(): Promise<void> {
    await this.#last
  }

  #holds(at: Position): boolean {
    return this.#log.epochs.holds(at, this.#log.end.offset) && at.offset >= this.#log.localStart
  }

  #isSettled(at: Position): boolean {
    return this.#settled !== undefined && comparePositions(at, this.#settled) <= 0
  }

  #isAhead(at: Position): boolean {
    return comparePositions(at, this.#log.end) > 0
  }

  async #read(at: Position, onDiskError: () => void): Promise<Snapshot | undefined> {
    try {
      const file = await readFileIfExists(this.#options.disk, this.pathOf(at))
      const bytes = file === undefined ? undefined : decodeSnapshot(file, at)
      if (file !== undefined && bytes === undefined) {
        this.#options.logger.warn('a snapshot is corrupt, or was written by a newer version', {
          directory: this.#directory,
          offset: at.offset,
        })
      }
      return bytes === undefined ? undefined : { at, bytes }
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      this.#options.logger.warn('a snapshot could not be read', { directory: this.#directory, why: error.code })
      onDiskError()
      return undefined
    }
  }

  async #write({ at, bytes }: Snapshot): Promise<boolean> {
    this.#mayExist = true
    try {
      await this.#options.ready(this.#directory)
      await writeFileAtomically(this.#options.disk, this.#directory, nameOf(at), encodeSnapshot(at, bytes))
      await this.#removeOld()
      return true
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      if (error.code === 'ENOSPC' && (await this.#options.freeSpace?.()) === true) return this.#write({ at, bytes })
      this.#options.logger.warn('a snapshot could not be written', { directory: this.#directory, why: error.code })
      return false
    }
  }

  /**
   * Deletes obsolete snapshots, including those that a truncation left above the log end. A snapshot received from
   * another replica is kept until the log reaches it.
   */
  async #removeOld(): Promise<void> {
    const names = await this.#names()
    const held = names.filter((name) => this.#holds(positionOf(name)))
    const isSettled = (name: string): boolean => this.#isSettled(positionOf(name))
    const settled = held.filter(isSettled)
    const others = held.filter((name) => !isSettled(name))
    const kept = new Set([...settled.slice(-KEPT), ...others.slice(0, 1), ...others.slice(-1)])
    const adopted = this.#adopted
    // Keep the received snapshot even if the log seems to be ahead of it, because the pending install will discard the
    // log's later epochs and reset its local start offset.
    const isPast = adopted && (this.#holds(adopted) || adopted.offset < this.#log.logStart)
    if (adopted !== undefined && isPast === false) kept.add(nameOf(adopted))
    for (const name of names) {
      if (!kept.has(name)) await unlinkIfExists(this.#options.disk, `${this.#directory}/${name}`)
    }
  }

  /**
   * Retries a listing that fails with EIO, because no caller can decide anything without it. Never resolves after the
   * store closes.
   */
  async #namesOnceListed(): Promise<string[]> {
    const loop = new RetryLoop(this.#options.time, { delay: REREAD_BACKOFF })
    for (;;) {
      try {
        return await this.#names()
      } catch (error) {
        if (!isDiskError(error, 'EIO')) throw error
        if (loop.attempt === 1)
          this.#options.logger.error('the disk failed to list a folder', { directory: this.#directory })
      }
      await loop.again()
      if (this.#options.isClosed()) return new Promise<never>(() => {})
    }
  }

  /** Lists the snapshot files, sorted by offset and then epoch. */
  async #names(): Promise<string[]> {
    if (!this.#mayExist) return []
    const names = (await listIfExists(this.#options.disk, this.#directory)) ?? []
    return names.filter((name) => parseName(name) !== undefined).toSorted(byPosition)
  }
}

export function encodeSnapshot(at: Position, body: Uint8Array): Uint8Array {
  const out = new ByteWriter(body.length + 32)
  out.u32(MAGIC)
  out.u16(VERSION)
  out.u16(0)
  out.i32(at.epoch)
  out.i64(at.offset)
  out.u32(body.length)
  out.u32(crc32c(body))
  out.bytes(body)
  return out.view()
}

/** Returns the body, or undefined if the snapshot is damaged, is for another position, or has an unknown version. */
export function decodeSnapshot(bytes: Uint8Array, at: Position): Uint8Array | undefined {
  const expected = snapshotBodyOf(bytes, at)
  if (expected === undefined) return undefined
  const body = bytes.subarray(SNAPSHOT_HEADER_BYTES, SNAPSHOT_HEADER_BYTES + expected.bytes)
  return body.length === expected.bytes && crc32c(body) === expected.crc ? body : undefined
}

/** Returns what a snapshot's header says of its body, or undefined as `decodeSnapshot` does. */
export function snapshotBodyOf(
  header: Uint8Array,
  at: Position,
): { readonly bytes: number; readonly crc: number } | undefined {
  try {
    const input = new ByteReader(header)
    if (input.u32() !== MAGIC || input.u16() !== VERSION) return undefined
    input.u16()
    if (input.i32() !== at.epoch || input.i64() !== at.offset) return undefined
    return { bytes: input.u32(), crc: input.u32() }
  } catch (error) {
    if (error instanceof FormatError) return undefined
    throw error
  }
}

const nameOf = (at: Position): string => `${String(at.offset).padStart(20, '0')}-${at.epoch}.snapshot`

function parseName(name: string): Position | undefined {
  const match = /^(\d{20})-(-?\d+)\.snapshot$/.exec(name)
  if (match === null) return undefined
  return { offset: asOffset(Number(match[1])), epoch: asLeaderEpoch(Number(match[2])) }
}

function positionOf(name: string): Position {
  const at = parseName(name)
  assert(at !== undefined, () => `a snapshot called ${name}`)
  return at
}

function byPosition(a: string, b: string): number {
  const left = positionOf(a)
  const right = positionOf(b)
  return left.offset - right.offset || left.epoch - right.epoch
}
