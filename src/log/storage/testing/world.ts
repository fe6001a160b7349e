// Test support: a simulated machine whose disk lets a test observe every call and stall any of them.

import assert from 'node:assert/strict'
import { asLeaderEpoch, asLogId, asOffset } from '#foundation/base/brand.ts'
import type { Position } from '#foundation/base/position.ts'
import type { Disk, DiskFile, OpenMode, OpenOptions } from '#foundation/env/disk.ts'
import type { Env } from '#foundation/env/env.ts'
import type { SimHost } from '#foundation/env/sim/sim-host.ts'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import { summarizeBatches } from '#foundation/records/batch-header.ts'
import { type DiskStore, openStore, type OpenStoreOptions } from '../open-store.ts'
import type { Store, StoredLog } from '../store.ts'
import { SMALL_LOG_CONFIG, SMALL_STORE_OPTIONS, testBatch } from './batches.ts'

export const DIRECTORY = '/data'

export interface DiskCall {
  readonly operation: string
  readonly path: string
  ended: boolean
}

/** The disk operations that durability depends on. */
const STEPS: ReadonlySet<string> = new Set(['sync', 'syncDirectory', 'truncate', 'rename'])

export class WatchedDisk implements Disk {
  readonly #disk: Disk
  readonly calls: DiskCall[] = []
  /** Calls that match this predicate are stalled before they start, until `release`. */
  holds: (call: DiskCall) => boolean = () => false
  #held: { readonly call: DiskCall; readonly begin: () => void }[] = []

  constructor(disk: Disk) {
    this.#disk = disk
  }

  /** The recorded calls that durability depends on, as `operation path`. */
  get steps(): string[] {
    return this.calls.filter(isDurabilityStep).map(({ operation, path }) => `${operation} ${path}`)
  }

  get held(): number {
    return this.#held.length
  }

  release(): void {
    this.holds = () => false
    this.begin(() => true)
  }

  /** Starts the stalled calls that match `which`, and leaves `holds` unchanged. */
  begin(which: (call: DiskCall) => boolean): void {
    const held = this.#held
    this.#held = held.filter(({ call }) => !which(call))
    for (const { call, begin } of held) if (which(call)) begin()
  }

  async open(path: string, mode: OpenMode, options?: OpenOptions): Promise<DiskFile> {
    const file = await this.#call('open', path, () => this.#disk.open(path, mode, options))
    return {
      read: (target, position) => this.#call('read', path, () => file.read(target, position)),
      write: (chunks, position) => this.#call('write', path, () => file.write(chunks, position)),
      // Split into two calls, so that a test can stall the sync while the bytes are written but not durable.
      writeDurably: async (chunks, position) => {
        await this.#call('write', path, () => file.write(chunks, position))
        await this.#call('sync', path, () => file.writeDurably(chunks, position))
      },
      sync: () => this.#call('sync', path, () => file.sync()),
      truncate: (bytes) => this.#call('truncate', path, () => file.truncate(bytes)),
      size: () => file.size(),
      close: () => this.#call('close', path, () => file.close()),
    }
  }

  list: Disk['list'] = (path) => this.#disk.list(path)
  scan: Disk['scan'] = (path, visit) => this.#disk.scan(path, visit)
  stat: Disk['stat'] = (path) => this.#disk.stat(path)
  modifiedMs: Disk['modifiedMs'] = (path) => this.#disk.modifiedMs(path)
  fileId: Disk['fileId'] = (path) => this.#disk.fileId(path)
  checkWritable: Disk['checkWritable'] = (path) => this.#disk.checkWritable(path)
  makeDirectory: Disk['makeDirectory'] = (path) => this.#disk.makeDirectory(path)
  closeToOthers: Disk['closeToOthers'] = (path) => this.#disk.closeToOthers(path)
  freeBytes: Disk['freeBytes'] = (path) => this.#disk.freeBytes(path)
  sizeBytes: Disk['sizeBytes'] = (path) => this.#disk.sizeBytes(path)
  lock: Disk['lock'] = (path) => this.#disk.lock(path)
  rename: Disk['rename'] = (from, to) => this.#call('rename', to, () => this.#disk.rename(from, to))
  unlink: Disk['unlink'] = (path) => this.#call('unlink', path, () => this.#disk.unlink(path))
  removeDirectory: Disk['removeDirectory'] = (path) =>
    this.#call('removeDirectory', path, () => this.#disk.removeDirectory(path))
  syncDirectory: Disk['syncDirectory'] = (path) =>
    this.#call('syncDirectory', path, () => this.#disk.syncDirectory(path))

  async #call<T>(operation: string, path: string, body: () => Promise<T>): Promise<T> {
    const call = { operation, path, ended: false }
    this.calls.push(call)
    if (this.holds(call)) await new Promise<void>((begin) => this.#held.push({ call, begin }))
    const result = await body()
    call.ended = true
    return result
  }
}

export const isDurabilityStep = (call: DiskCall): boolean => STEPS.has(call.operation)

/** A simulated machine with a store. `open` boots it if it is not running. */
export class StoreTestMachine {
  readonly simulation: Simulation
  readonly host: SimHost
  #booted: { readonly env: Env; readonly disk: WatchedDisk } | undefined

  constructor(seed = 1) {
    this.simulation = new Simulation(seed)
    this.host = this.simulation.host('node')
  }

  /** The environment of the running process, which is booted if necessary. */
  get env(): Env {
    return this.#boot().env
  }

  get disk(): WatchedDisk {
    return this.#boot().disk
  }

  /** Starts opening the store without running the simulation, for tests that stall one of the steps. */
  opening(options: Partial<OpenStoreOptions> = {}): Promise<DiskStore> {
    return openStore(this.env, { ...SMALL_STORE_OPTIONS, directory: DIRECTORY, ...options })
  }

  open(options: Partial<OpenStoreOptions> = {}): Promise<DiskStore> {
    return this.do(this.opening(options))
  }

  do<T>(promise: Promise<T>): Promise<T> {
    return this.simulation.settle(promise, { withinMs: 60_000 })
  }

  pass(ms: number): Promise<unknown> {
    return this.simulation.run({ untilMs: this.simulation.nowMs + ms })
  }

  /** Whether the promise resolves within three simulated seconds. */
  async settles(promise: Promise<unknown>): Promise<boolean> {
    let settled = false
    void promise.then(() => (settled = true))
    await this.pass(3000)
    return settled
  }

  /** Runs until `done` resolves, or cuts the power at the given disk step. Returns true if the power was cut. */
  async cutAt(step: number, done: Promise<unknown>, how: 'kill' | 'cut' = 'cut'): Promise<boolean> {
    let taken = 0
    let through = false
    this.host.onDiskStep = () => {
      if (taken++ !== step) return
      if (how === 'cut') this.host.powerCut('mix')
      else this.host.kill()
    }
    void done.then(() => (through = true))
    await this.simulation.run({ until: () => through || !this.host.alive, untilMs: 60_000 })
    // Let background file changes finish, because they start only after the journal commit.
    if (through) await this.pass(20)
    this.host.onDiskStep = undefined
    const failed = !this.host.alive
    this.host.kill()
    return failed
  }

  async bytesOf(path: string): Promise<number | undefined> {
    return (await this.do(this.env.disk.stat(path)))?.bytes
  }

  async read(log: StoredLog, start = log.logStart): Promise<Buffer> {
    const parts: Uint8Array[] = []
    for (let from = start; from < log.end.offset;) {
      const request = { from, below: log.end.offset, maxBytes: 1_000_000 }
      const answer = await this.do(Promise.resolve(log.read(request)))
      assert.ok(answer.bytes > 0)
      parts.push(...answer.chunks)
      from = answer.next
    }
    return Buffer.concat(parts)
  }

  #boot(): { readonly env: Env; readonly disk: WatchedDisk } {
    if (!this.host.alive || this.#booted === undefined) {
      const env = this.host.boot()
      const disk = new WatchedDisk(env.disk)
      this.#booted = { env: { ...env, disk }, disk }
    }
    return this.#booted
  }
}

export function createTestLog(store: Store, id = 'a', config = SMALL_LOG_CONFIG): StoredLog {
  const log = store.create(asLogId(id), { directory: id, config })
  log.startEpoch(asLeaderEpoch(1))
  return log
}

/** One batch of one record at the log's end; returns its bytes. */
export function appendTestBatch(log: StoredLog, payloadBytes = 100, timestampMs = 1000): Uint8Array {
  const { epoch, offset } = log.end
  const seed = offset + epoch * 1000
  const batch = testBatch({ baseOffset: offset, epoch, payloadBytes, timestampMs, seed })
  log.append(batch.slice(), summarizeBatches(batch))
  return batch
}

export const position = (epoch: number, offset: number): Position => ({
  epoch: asLeaderEpoch(epoch),
  offset: asOffset(offset),
})

export function existingLog(store: Store, id = 'a'): StoredLog {
  const log = store.get(asLogId(id))
  if (log === undefined) throw new Error(`no log ${id}`)
  return log
}
