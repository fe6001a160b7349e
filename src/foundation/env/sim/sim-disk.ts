// The `Disk` of one simulated process. It adds latency and faults to the host's file system, and allows a crash at any
// step.

import {
  DiskError,
  type DirectoryEntry,
  type Disk,
  type DiskErrorCode,
  type DiskFile,
  type DiskLane,
  type EntryKind,
  type OpenMode,
  type OpenOptions,
} from '../disk.ts'
import type { Clock } from '../env.ts'
import { DiskQueues, WIDE_QUEUE_WIDTH } from '../disk-queues.ts'
import type { Prng } from './prng.ts'
import { EVENT, type Scheduler } from './scheduler.ts'
import type { DiskFaults } from './sim-disk-faults.ts'
import type { SimDirectory, SimFileSystem } from './sim-file-system.ts'
import { SimFile } from './sim-file.ts'
import type { SimProcess } from './sim-process.ts'
import type { SimNode } from './sim-file-system.ts'
import type { SimInode } from './sim-inode.ts'

const OPERATION_MS = 0.04
const SYNC_MS = 0.25
const BYTES_PER_MS = 1_000_000

/** The host's disk state, which survives process restarts. */
export interface SimDiskHost {
  readonly name: string
  readonly files: SimFileSystem
  readonly faults: DiskFaults
  readonly locks: Map<string, SimProcess>
  readonly clock: Pick<Clock, 'nowMs'>
  /** Called after every step of an operation, so that a test can inject a crash there. */
  stepped(operation: string): void
}

export interface OperationPlan<T> {
  readonly operation: string
  readonly path: string
  /** The priority class: `commit` operations start at once, and `background` ones are queued. */
  readonly lane: DiskLane
  readonly bytes?: number
  /** Applies the operation to the file system. It runs at a random moment between the call and its return. */
  readonly effect: () => T
  /** Runs instead of `effect` when the operation fails, and may apply any part of it. */
  readonly failing?: (code: DiskErrorCode) => void
  /** May run instead of `effect` if the process dies first, and applies part of the operation. */
  readonly dying?: () => void
}

export class SimDisk implements Disk {
  readonly #host: SimDiskHost
  readonly #process: SimProcess
  readonly #scheduler: Scheduler
  readonly #chance: Prng
  readonly #queues = new DiskQueues({ readsApart: true, othersMax: WIDE_QUEUE_WIDTH })
  /**
   * One callback per pending operation, called when the process dies to apply the operation fully, partly or not at
   * all.
   */
  readonly #dying = new Set<() => void>()

  constructor(host: SimDiskHost, process: SimProcess, scheduler: Scheduler, chance: Prng) {
    this.#host = host
    this.#process = process
    this.#scheduler = scheduler
    this.#chance = chance
  }

  get chance(): Prng {
    return this.#chance
  }

  get files(): SimFileSystem {
    return this.#host.files
  }

  get killed(): boolean {
    return !this.#process.alive
  }

  /** Called when the process dies. Each operation in progress is applied fully, partly or not at all. */
  kill(): void {
    for (const die of this.#dying) die()
    this.#dying.clear()
  }

  perform<T>(plan: OperationPlan<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      if (!this.#process.alive) return
      const queue = this.#queues.of(plan.lane, plan.operation)
      const release = (): void => queue?.release()
      const begin = (): void =>
        this.#host.faults.admit(plan.operation, () => {
          if (this.#process.alive) this.#begin(plan, release, resolve, reject)
        })
      if (queue === undefined) begin()
      else queue.run(begin)
    })
  }

  #begin<T>(
    plan: OperationPlan<T>,
    release: () => void,
    resolve: (value: T) => void,
    reject: (error: unknown) => void,
  ): void {
    let outcome: { readonly value: T } | { readonly error: unknown } | undefined
    const act = (): void => {
      this.#trace(plan)
      try {
        this.#strike(plan)
        outcome = { value: plan.effect() }
      } catch (error) {
        outcome = { error }
      }
    }
    const die = (): void => {
      if (outcome !== undefined) return
      const course = this.#chance.below(3)
      if (course === 0) act()
      else if (course === 1) plan.dying?.()
    }
    this.#dying.add(die)
    const whileAlive = (step: () => void) => (): void => {
      if (!this.#process.alive) return
      step()
      this.#host.stepped(plan.operation)
    }
    const durationMs = this.#durationMs(plan)
    const actAtMs = durationMs * this.#pickMoment()
    if (actAtMs === 0) act()
    else if (actAtMs < durationMs)
      this.#scheduler.after(
        actAtMs,
        EVENT.disk,
        whileAlive(() => act()),
      )
    const finish = (): void => {
      if (outcome === undefined) act()
      this.#dying.delete(die)
      this.#process.enter(() => {
        release()
        if (outcome === undefined) return
        if ('error' in outcome) reject(outcome.error)
        else resolve(outcome.value)
      })
    }
    this.#scheduler.after(durationMs, EVENT.disk, whileAlive(finish))
  }

  #strike<T>(plan: OperationPlan<T>): void {
    const code = this.#host.faults.strike(plan.operation, plan.path)
    if (code === undefined) return
    plan.failing?.(code)
    throw new DiskError(code, plan.operation, plan.path, 'injected')
  }

  /** Picks when the effect happens, as a fraction of the duration: at the call, at the return, or in between. */
  #pickMoment(): number {
    const draw = this.#chance.below(3)
    return draw === 0 ? 0 : draw === 1 ? 1 : this.#chance.float()
  }

  #durationMs<T>(plan: OperationPlan<T>): number {
    const { faults } = this.#host
    const isSync = plan.operation.startsWith('sync')
    const typical = isSync ? SYNC_MS * faults.syncSlowness : OPERATION_MS
    const durationMs = this.#chance.latencyMs(typical) + (plan.bytes ?? 0) / BYTES_PER_MS
    const stallMs = faults.stalledUntilMs - this.#scheduler.nowMs
    return stallMs > 0 ? stallMs + durationMs : durationMs
  }

  #trace<T>(plan: OperationPlan<T>): void {
    this.#scheduler.trace(plan.operation.charCodeAt(0) * 256 + plan.operation.length)
    this.#scheduler.trace(plan.path.length)
    this.#scheduler.trace(plan.bytes ?? 0)
  }

  async open(path: string, mode: OpenMode, options: OpenOptions = {}): Promise<DiskFile> {
    const lane = options.lane ?? 'background'
    const { files } = this
    if (mode === 'direct' && !this.#host.faults.hasDirectIo) throw new DiskError('UNSUPPORTED', 'open', path)
    const inode = await this.perform({
      operation: 'open',
      path,
      lane,
      effect: () => (mode === 'create' ? this.#create(path) : files.file(path, 'open')),
    })
    return new SimFile(this, inode, path, lane, mode)
  }

  #create(path: string): SimInode {
    const inode = this.files.createFile(path, 'open')
    inode.modifiedMs = this.nowMs
    return inode
  }

  list(path: string): Promise<DirectoryEntry[]> {
    return this.#simple('list', path, () => this.files.list(path))
  }

  async scan(path: string, visit: (entry: DirectoryEntry) => void): Promise<void> {
    for (const entry of (await this.list(path)).toReversed()) visit(entry)
  }

  stat(path: string): Promise<{ readonly kind: EntryKind; readonly bytes: number } | undefined> {
    return this.#simple('stat', path, () => describe(this.files.find(path)))
  }

  modifiedMs(path: string): Promise<number | undefined> {
    return this.#simple('modifiedMs', path, () => {
      const node = this.files.find(path)
      return node?.kind === 'file' ? node.modifiedMs : undefined
    })
  }

  /** Takes no time, so that it leaves the schedule of a seed alone. */
  async checkWritable(path: string): Promise<void> {
    if (this.#host.faults.deniesAccessTo(path)) throw new DiskError('EACCES', 'access', path)
  }

  /** A simulated host has one user. */
  closeToOthers(): Promise<boolean> {
    return Promise.resolve(true)
  }

  fileId(path: string): Promise<number | undefined> {
    return this.#simple('stat', path, () => this.files.find(path)?.id)
  }

  /** The host's wall-clock time. */
  get nowMs(): number {
    return this.#host.clock.nowMs()
  }

  makeDirectory(path: string): Promise<void> {
    return this.#simple('makeDirectory', path, () => this.files.makeDirectory(path))
  }

  rename(from: string, to: string): Promise<void> {
    return this.#simple('rename', from, () => this.files.rename(from, to))
  }

  unlink(path: string): Promise<void> {
    return this.#simple('unlink', path, () => this.files.unlink(path))
  }

  removeDirectory(path: string): Promise<void> {
    return this.#simple('removeDirectory', path, () => this.files.removeDirectory(path))
  }

  async syncDirectory(path: string): Promise<void> {
    // Resolve the directory and note the latest change now, because a sync covers only changes made before the call.
    let found: { readonly directory: SimDirectory } | { readonly error: unknown }
    try {
      found = { directory: this.files.directory(path, 'syncDirectory') }
    } catch (error) {
      found = { error }
    }
    const mark = this.files.mark()
    await this.#simple('syncDirectory', path, () => {
      if ('error' in found) throw found.error
      this.files.syncDirectory(found.directory, mark)
    })
  }

  freeBytes(path: string): Promise<number> {
    return this.#simple('freeBytes', path, () => this.files.freeBytes)
  }

  sizeBytes(path: string): Promise<number> {
    return this.#simple('sizeBytes', path, () => this.files.capacityBytes)
  }

  async lock(path: string): Promise<{ release(): Promise<void> }> {
    const { locks } = this.#host
    await this.#simple('lock', path, () => {
      if (this.files.find(path) === undefined) this.files.createFile(path, 'lock')
      const holder = locks.get(path)
      if (holder?.alive === true) {
        throw new DiskError('LOCKED', 'lock', path, `held by process ${holder.id}`)
      }
      locks.set(path, this.#process)
    })
    let held = true
    const release = (): void => {
      if (held) locks.delete(path)
      held = false
    }
    return { release: () => this.#simple('release', path, release) }
  }

  #simple<T>(operation: string, path: string, effect: () => T): Promise<T> {
    return this.perform({ operation, path, lane: 'background', effect })
  }
}

function describe(node: SimNode | undefined): { kind: EntryKind; bytes: number } | undefined {
  if (node === undefined) return undefined
  return { kind: node.kind, bytes: node.kind === 'file' ? node.bytes : 0 }
}
