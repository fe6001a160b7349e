// One simulated machine: a persistent disk, and one process at a time.

import { NO_ACTIVITY } from '../activity.ts'
import { assert } from '#foundation/base/assert.ts'
import type { Env, Host, LogFields, Logger, LogLevel } from '../env.ts'
import { formatLine } from '../log-line.ts'
import { LoopScheduler, SLICE_MS } from '../scheduler/loop-scheduler.ts'
import type { DutyCycle } from '../sickness.ts'
import type { SimEvent } from './event-queue.ts'
import type { Prng } from './prng.ts'
import { EVENT, SimulatedExit, type Scheduler } from './scheduler.ts'
import { SimClock, SimTimers } from './sim-clock.ts'
import { type CpuOptions, SimCpu } from './sim-cpu.ts'
import { DiskFaults } from './sim-disk-faults.ts'
import { SimDisk, type SimDiskHost } from './sim-disk.ts'
import { SimFileSystem } from './sim-file-system.ts'
import type { CutMode } from './sim-inode.ts'
import { SimNetworkPort, type NetHost, type SimNetwork } from './sim-network.ts'
import { type AnswerOutgoing, SimOutgoingHttp } from './sim-outgoing-http.ts'
import { SimProcess } from './sim-process.ts'
import { SimSpareCore, type SpareCoreOptions } from './sim-spare-core.ts'
import { simWorkers } from './sim-workers.ts'
import { simGssapi } from './sim-gssapi.ts'

const MEMORY_BYTES = 50 << 20
const MACHINE_BYTES = 8 * 2 ** 30

/** The state that all hosts of a simulation share. */
export interface SimWorld {
  readonly scheduler: Scheduler
  readonly network: SimNetwork
  readonly log: ((line: string) => void) | undefined
}

export class SimHost {
  readonly name: string
  readonly files = new SimFileSystem()
  readonly faults: DiskFaults
  /** The offset added to the wall clock. Change it to simulate skew and jumps. */
  skewMs = 0
  hasKeytabs = true
  /** If set, each process that starts from now on has a finite CPU. */
  cpu: CpuOptions | undefined
  /** If set, each process that starts from now on has a second core. */
  spareCore: SpareCoreOptions | undefined
  /** Called after every step of every disk operation. It may kill the process or cut the power. */
  onDiskStep: ((operation: string) => void) | undefined
  /** V8's heap limit, as the host reports it. */
  heapBytes = 4 * 2 ** 30
  /** The messages passed to `fatal`, oldest first. */
  readonly fatals: string[] = []
  readonly #simulated: SimWorld
  readonly #chance: Prng
  readonly #net: NetHost
  readonly #diskHost: SimDiskHost
  #process: { readonly state: SimProcess; readonly disk: SimDisk } | undefined
  #boots = 0

  constructor(name: string, simulated: SimWorld, chance: Prng) {
    this.name = name
    this.#simulated = simulated
    this.#chance = chance
    this.#net = simulated.network.addHost(name)
    this.faults = new DiskFaults(chance.split('faults'))
    this.#diskHost = {
      name,
      files: this.files,
      faults: this.faults,
      locks: new Map(),
      clock: new SimClock(simulated.scheduler, this),
      stepped: (operation) => this.onDiskStep?.(operation),
    }
  }

  get alive(): boolean {
    return this.#process !== undefined
  }

  /** Installs a fake HTTP server on this host's `port`. The server responds even while the host runs no process. */
  answerHttp(port: number, answer: AnswerOutgoing): void {
    this.#net.http.set(port, answer)
  }

  /** Starts a new process and returns its environment. */
  boot(): Env {
    assert(this.#process === undefined, () => `${this.name} runs already`)
    this.#boots += 1
    const { scheduler, network } = this.#simulated
    network.restorePower(this.#net)
    const chance = this.#chance.split(`boot ${this.#boots}`)
    const state = new SimProcess(this.#boots, this.cpu && new SimCpu(scheduler, this.cpu))
    const disk = new SimDisk(this.#diskHost, state, scheduler, chance.split('disk'))
    this.#process = { state, disk }
    const time = { clock: new SimClock(scheduler, this, state.cpu), timers: new SimTimers(scheduler, state) }
    // Unless the CPU is modelled, a task takes no time, so the scheduler would never queue one. Charge a random
    // minimum, which in some processes is a whole time slice.
    const taskMsMin = state.cpu === undefined ? SLICE_MS / 4 ** chance.split('scheduler').below(3) : undefined
    return {
      ...time,
      scheduler: new LoopScheduler(time, taskMsMin),
      random: chance.split('random'),
      disk,
      network: new SimNetworkPort(network, this.#net, state),
      outgoingHttp: new SimOutgoingHttp(network, this.#net, state),
      log: this.#logger(state, {}),
      host: this.#hostPort(state),
      gssapi: simGssapi(() => this.hasKeytabs),
      workers: simWorkers(this.#hostPort(state)),
      spareCore: this.spareCore && new SimSpareCore(time.timers, chance.split('spare core'), this.spareCore),
    }
  }

  /** SIGKILL: the process stops completely, and its writes stay in the page cache. */
  kill(): void {
    const process = this.#process
    if (process === undefined) return
    this.#process = undefined
    process.state.die()
    this.#simulated.scheduler.disown(process.state)
    this.#simulated.scheduler.traceText(`kill ${this.name}`)
    process.disk.kill()
    this.#simulated.network.killProcess(this.#net, process.state)
  }

  get paused(): boolean {
    return this.#process?.state.held === true
  }

  /**
   * SIGSTOP: the process stops running, but its kernel still accepts bytes and connections and completes pending I/O.
   */
  pause(): void {
    this.#process?.state.hold()
    this.#simulated.scheduler.traceText(`pause ${this.name}`)
  }

  /** SIGCONT. */
  resume(): void {
    const process = this.#process
    if (process === undefined || !process.state.held) return
    const { scheduler, network } = this.#simulated
    scheduler.traceText(`resume ${this.name}`)
    for (const run of process.state.release()) {
      scheduler.after(0, EVENT.soon, () => process.state.enter(run))
    }
    network.processReleased(process.state)
  }

  /** Pauses and resumes the host's processes in turn, beginning with a pause, until the returned function is called. */
  pauseRepeatedly({ pausedMs, runningMs }: DutyCycle): () => void {
    const { scheduler } = this.#simulated
    let next: SimEvent
    const pause = (): void => {
      this.pause()
      next = scheduler.after(pausedMs, EVENT.test, resume)
    }
    const resume = (): void => {
      this.resume()
      next = scheduler.after(runningMs, EVENT.test, pause)
    }
    pause()
    return () => {
      next.run = undefined
      this.resume()
    }
  }

  /**
   * Cuts the power, whether or not a process is running. Unsynced data may be lost. `mode` says whether to `lose` all
   * of it, `keep` all, or keep a random `mix`.
   */
  powerCut(mode: CutMode = this.#pickCutMode()): void {
    const process = this.#process
    this.#process = undefined
    this.#simulated.scheduler.traceText(`cut ${this.name} ${mode}`)
    if (process !== undefined) {
      process.state.die()
      this.#simulated.scheduler.disown(process.state)
      process.disk.kill()
    }
    this.#simulated.network.cutPower(this.#net)
    this.files.cutPower(mode, this.#chance)
  }

  /** Kills the process and empties the disk. */
  wipe(): void {
    this.kill()
    this.#simulated.scheduler.traceText(`wipe ${this.name}`)
    this.files.clear()
  }

  /** Flips a random bit in a random matching file. Returns undefined if no matching file has any bytes. */
  flipBit(path: RegExp): { readonly path: string; readonly position: number } | undefined {
    const found = this.files.files().filter((entry) => path.test(entry.path) && entry.file.bytes > 0)
    if (found.length === 0) return undefined
    const { file, path: flipped } = this.#chance.pick(found)
    const position = this.#chance.below(file.bytes)
    file.flipBit(position, this.#chance.below(8))
    return { path: flipped, position }
  }

  /** Disk operations that start within the next `durationMs` complete only after that time. */
  stallDisk(durationMs: number): void {
    this.faults.stalledUntilMs = this.#simulated.scheduler.nowMs + durationMs
  }

  #pickCutMode(): CutMode {
    return this.#chance.pick(['lose', 'lose', 'keep', 'mix', 'mix', 'mix', 'mix'])
  }

  #hostPort(state: SimProcess): Host {
    return {
      fatal: (message, cause) => {
        if (state.alive) {
          const detail = cause === undefined ? '' : `: ${String(cause)}`
          this.fatals.push(`${message}${detail}`)
          this.#log('error', `fatal: ${message}${detail}`, {})
          this.kill()
        }
        throw new SimulatedExit(`${this.name}: ${message}`)
      },
      compute: (work) => {
        const result = this.#simulated.scheduler.standStillFor(work())
        const timers = new SimTimers(this.#simulated.scheduler, state)
        return new Promise<void>((resolve) => timers.soon(resolve)).then(() => result)
      },
      // Pools overwrite released buffers, so that a use after release fails at once.
      poisonsReleasedMemory: true,
      memoryBytes: () => MEMORY_BYTES,
      cpuSeconds: () => (state.cpu?.usedMs ?? 0) / 1000,
      memoryLimits: () => ({ machineBytes: MACHINE_BYTES, heapBytes: this.heapBytes }),
      descriptors: () => Promise.resolve(undefined),
      activity: () => Promise.resolve(NO_ACTIVITY),
      // The lag only feeds a metric, which no simulation reads.
      watchLoop: () => () => {},
    }
  }

  #logger(state: SimProcess, bound: LogFields): Logger {
    const write =
      (level: LogLevel) =>
      (message: string, fields: LogFields = {}): void => {
        if (state.alive) this.#log(level, message, { ...bound, ...fields })
      }
    return {
      debug: write('debug'),
      info: write('info'),
      warn: write('warn'),
      error: write('error'),
      child: (fields) => this.#logger(state, { ...bound, ...fields }),
    }
  }

  #log(level: LogLevel, message: string, fields: LogFields): void {
    const { log, scheduler } = this.#simulated
    if (level === 'warn' || level === 'error') scheduler.defects.checkLogLine(this.name, message, fields)
    if (log === undefined) return
    const time = `${scheduler.nowMs.toFixed(3).padStart(10)}ms ${this.name}`
    log(formatLine(time, level, message, fields))
  }
}
