// Runs the bare server on the brokers' core, as one more system in the rounds.

import { mkdirSync } from 'node:fs'
import path from 'node:path'
import { sampleProcess } from '../../../harness/process-sample.ts'
import { childProcessEnvironment, Program } from '../../../harness/program.ts'
import type { PinnedBrokerOptions } from '../broker.ts'
import { Load, type LoadTarget } from '../generator/load.ts'
import { type BareSystem, type MeasuredSystem, type PassOptions, type PassResult, runPass } from '../pass.ts'
import { STEADY_SEGMENT_BYTES } from '../workloads/steady.ts'
import type { PinnedWorkload } from '../workloads/workload.ts'

type Place = Pick<PinnedBrokerOptions, 'nodes' | 'directory' | 'cores'>

export class BareBroker implements MeasuredSystem {
  readonly system: BareSystem
  passesPerNode = 0
  readonly #directory: string
  readonly #server: Program
  #port = 0

  /** With several `nodes`, one process writes that many copies, and nothing is replicated over the network. */
  constructor(system: BareSystem, { nodes, directory, cores }: Place) {
    this.system = system
    this.#directory = path.join(directory, system)
    mkdirSync(this.#directory)
    const program = [process.execPath, path.join(import.meta.dirname, 'server.ts')]
    const args = [system, this.#directory, String(nodes), String(STEADY_SEGMENT_BYTES)]
    const env = childProcessEnvironment({ UV_THREADPOOL_SIZE: '20' })
    this.#server = new Program('taskset', ['--cpu-list', cores.broker, ...program, ...args], { env })
  }

  async start(): Promise<void> {
    this.#port = Number((await this.#server.says(/^\d+\n/)).stdout)
  }

  async stop(): Promise<void> {
    await this.#server.stop()
  }

  cpuSeconds(): number {
    return sampleProcess(this.#server.pid).cpuSeconds
  }

  logTail(): string {
    return this.#server.output
  }

  ensureTopic({ partitions }: PinnedWorkload): Promise<LoadTarget> {
    const leaderPorts = Array.from({ length: partitions }, () => this.#port)
    return Promise.resolve({ topic: this.system, topicId: 'AAAAAAAAAAAAAAAAAAAAAQ', leaderPorts })
  }

  /** The server deletes a connection's files when the connection closes. */
  deleteTopic(): Promise<void> {
    return Promise.resolve()
  }

  async runPass(workload: PinnedWorkload, options: PassOptions): Promise<PassResult> {
    this.passesPerNode++
    const load = new Load(await this.ensureTopic(workload))
    return runPass(workload, options, {
      load,
      directory: this.#directory,
      pids: [this.#server.pid],
      compilerThreads: [],
      endOffsets: () => Promise.resolve([]),
      withCluster: () => Promise.reject(new Error(`${this.system} runs only the workloads of --steady`)),
      hasLogs: false,
    })
  }
}
