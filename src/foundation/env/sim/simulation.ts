// A deterministic simulation: virtual time, hosts with disks, and the network between them, all driven by one seed.

import type { Defects } from './defects.ts'
import { Prng } from './prng.ts'
import { EVENT, Scheduler, type RunEnd, type SimulationLimits } from './scheduler.ts'
import { SimHost } from './sim-host.ts'
import { SimNetwork } from './sim-network.ts'

export interface SimulationOptions {
  readonly log?: (line: string) => void
}

export class Simulation {
  readonly seed: number
  /** The random source for the test's own choices. */
  readonly chance: Prng
  readonly network: SimNetwork
  readonly #root: Prng
  readonly #scheduler = new Scheduler()
  readonly #hosts = new Map<string, SimHost>()
  readonly #log: ((line: string) => void) | undefined

  constructor(seed: number, options: SimulationOptions = {}) {
    this.seed = seed
    this.#root = new Prng(`chronik ${seed}`)
    this.chance = this.#root.split('test')
    this.network = new SimNetwork(this.#scheduler, this.#root.split('network'))
    this.#log = options.log
  }

  /** Returns the host with this name, creating it on first use. */
  host(name: string): SimHost {
    let host = this.#hosts.get(name)
    if (host === undefined) {
      const simulated = { scheduler: this.#scheduler, network: this.network, log: this.#log }
      host = new SimHost(name, simulated, this.#root.split(`host ${name}`))
      this.#hosts.set(name, host)
    }
    return host
  }

  /** Failed assertions and unexpected errors, caught or not. They fail the run unless the test expects them. */
  get defects(): Defects {
    return this.#scheduler.defects
  }

  get nowMs(): number {
    return this.#scheduler.nowMs
  }

  /** The number of events run so far. */
  get events(): number {
    return this.#scheduler.events
  }

  /** A hash of everything that has happened. Two runs with the same seed must have the same hash. */
  get traceHash(): string {
    return this.#scheduler.traceHash
  }

  /** Charges virtual time to the running task, if its process has a finite CPU. */
  chargeCpu(cause: string, ms: number): void {
    this.#scheduler.runningCpu?.charge(cause, ms)
  }

  /** Adds one of the test's observations to the trace hash. */
  trace(text: string): void {
    this.#scheduler.traceText(text)
  }

  /** Schedules a callback for the test. It belongs to no simulated process, so killing a process does not cancel it. */
  after(delayMs: number, run: () => void): void {
    this.#scheduler.after(delayMs, EVENT.test, run)
  }

  run(options: SimulationLimits = {}): Promise<RunEnd> {
    return this.#scheduler.run(options)
  }

  settle<T>(promise: Promise<T>, options: { readonly withinMs?: number } = {}): Promise<T> {
    return this.#scheduler.settle(promise, options)
  }
}
