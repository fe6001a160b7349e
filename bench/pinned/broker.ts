// One system's broker, or its three brokers, on one core, and the passes that are run against it. It keeps running through all workloads
// with that number of nodes.

import { readFileSync } from 'node:fs'
import path from 'node:path'
import { performance } from 'node:perf_hooks'
import { sampleProcess } from '../../harness/process-sample.ts'
import { Program } from '../../harness/program.ts'
import { waitFor } from '../../harness/wait.ts'
import { withClusterAt } from '#commands/testbed/clients/addresses.ts'
import { ClusterProcesses } from '#commands/testbed/processes/nodes.ts'
import { sleep } from '#commands/testbed/processes/process.ts'
import { createTopic, deleteTopic } from '#clients/client/admin/topics.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import type { BenchMetricValues } from '../figures.ts'
import { KafkaProcesses } from '../../harness/kafka/kafka-processes.ts'
import { authorityPath, nodeCertificatePath, securedPort, tlsListenerConfigs } from '../systems/secured.ts'
import { type Cores, findCompilerThreads, pinThisProcess, pinThreads, threadCpuSeconds } from './cores.ts'
import { Load, type LoadTarget, percentile } from './generator/load.ts'
import { probePartitions } from './generator/producer.ts'
import type { Measurement, PinnedWorkload } from './workloads/workload.ts'

export const PINNED_SYSTEMS = ['chronik', 'release', 'kafka'] as const
/** `kafka-flush` is the same warm Kafka, with topics that fsync each append. */
export type PinnedSystem = (typeof PINNED_SYSTEMS)[number] | 'kafka-flush'

/** Kafka keeps the files of a deleted topic for a minute by default. These configs free the disk at once, and change nothing else. */
const KAFKA_SETTINGS = ['log.segment.delete.delay.ms=200', 'log.initial.task.delay.ms=200']
const LEAD_IN_MS = 300
const LEADERS_MS_MAX = 120_000

export interface PinnedBrokerOptions {
  readonly system: PinnedSystem
  readonly nodes: number
  /** The checkout of Chronik to run. Default: this one. */
  readonly checkout: string | undefined
  readonly directory: string
  readonly portBase: number
  readonly cores: Cores
  /** Flags for Chronik's Node.js. */
  readonly nodeOptions: readonly string[]
}

export interface PassOptions {
  readonly seconds: number
  readonly isWarmUp: boolean
  /** Where `perf record` writes its samples of the measured interval. */
  readonly perfFile?: string | undefined
}

/** How busy each side was during the measurement. Shares are fractions of one core. */
export interface PassConditions {
  readonly brokerShare: number
  /** The part of `brokerShare` that a JVM spent compiling. */
  readonly compilerShare: number
  /** The time for which the generator's event loop was not idle. */
  readonly generatorShare: number
  /** The p99 of how late the generator started its scheduled operations; 0 without a schedule. */
  readonly generatorLateMs: number
  /** The work that the broker completed per CPU second, which rises during the warm-up. */
  readonly workPerCpuSecond: number
}

export interface PassResult {
  readonly figures: BenchMetricValues
  readonly conditions: PassConditions
}

export class PinnedBroker {
  readonly system: PinnedSystem
  readonly #options: PinnedBrokerOptions
  readonly #processes: ClusterProcesses | KafkaProcesses
  #target: LoadTarget | undefined
  #topics = 0
  #passes = 0
  #compilerThreads: readonly string[] = []

  constructor(options: PinnedBrokerOptions, running?: ClusterProcesses | KafkaProcesses) {
    const { system, nodes, checkout, portBase } = options
    const place = { directory: path.join(options.directory, system), nodes, portBase }
    const tlsListeners = nodes === 1 ? [`SSL://127.0.0.1:${securedPort(portBase)}`] : []
    const tlsConfigs = nodes === 1 ? tlsListenerConfigs(nodeCertificatePath(options.directory)) : []
    this.system = system
    this.#options = options
    this.#processes =
      running ??
      (system === 'kafka'
        ? new KafkaProcesses({ ...place, moreListeners: tlsListeners, settings: [...KAFKA_SETTINGS, ...tlsConfigs] })
        : new ClusterProcesses({
            ...place,
            ...(checkout === undefined ? {} : { checkout }),
            settings: [
              ...tlsListeners.flatMap((one) => ['--kafka', one]),
              ...tlsConfigs.flatMap((one) => ['--set', one]),
            ],
          }))
  }

  /** Starts the broker on its core, so that it sizes its thread pools for one core. Leaves this process on the generator's core. */
  async start(): Promise<void> {
    const { cores, nodeOptions } = this.#options
    const inherited = process.env['NODE_OPTIONS'] ?? ''
    process.env['NODE_OPTIONS'] = [inherited, ...nodeOptions].join(' ').trim()
    pinThisProcess(cores.broker)
    try {
      await this.#processes.open()
    } finally {
      pinThisProcess(cores.generator)
      process.env['NODE_OPTIONS'] = inherited
    }
    this.#compilerThreads = this.#pids.flatMap(findCompilerThreads)
  }

  /** Returns this running Kafka as a further system, which needs no start or stop. */
  withFsync(): PinnedBroker {
    const view = new PinnedBroker({ ...this.#options, system: 'kafka-flush' }, this.#processes)
    view.#compilerThreads = this.#compilerThreads
    view.#passes = this.#passes
    return view
  }

  /** Chronik shuts down cleanly, because Node.js writes a CPU profile on exit. */
  async stop(): Promise<void> {
    const processes = this.#processes
    if (processes instanceof ClusterProcesses) await Promise.all(processes.ids.map((id) => processes.stop(id)))
    await processes.close()
  }

  get #pids(): number[] {
    return this.#processes.ids.map((id) => {
      const pid = this.#processes.pidOf(id)
      if (pid === undefined) throw new Error(`node ${id} of ${this.system} has exited\n${this.#processes.tail(id)}`)
      return pid
    })
  }

  /** The number of passes so far, over all workloads, divided by the number of nodes that have shared them. */
  get passesPerNode(): number {
    return this.#passes / this.#options.nodes
  }

  cpuSeconds(): number {
    return this.#pids.reduce((sum, pid) => sum + sampleProcess(pid).cpuSeconds, 0)
  }

  logTail(): string {
    return this.#processes.ids.map((id) => this.#processes.tail(id)).join('\n')
  }

  async runPass(workload: PinnedWorkload, options: PassOptions): Promise<PassResult> {
    // Among a loaded JVM's threads, the compiler gets a small share of the core. On the other core it finishes several times sooner.
    const { cores } = this.#options
    pinThreads(this.#compilerThreads, options.isWarmUp ? cores.generator : cores.broker)
    this.#passes++
    const load = new Load(await this.ensureTopic(workload))
    let conditions: PassConditions | undefined
    const figures = await load.run(async () =>
      workload.run({
        load,
        directory: this.#options.directory,
        endOffsets: await probePartitions(load),
        isWarmUp: options.isWarmUp,
        withCluster: (use) => this.#withCluster(use),
        measure: async (act) => {
          const measured = await this.#measure(load, options, act)
          conditions = measured.conditions
          return measured.measurement
        },
      }),
    )
    if (conditions === undefined) throw new Error(`${workload.name} measured nothing`)
    if (workload.keepsTopic !== true) await this.deleteTopic()
    return { figures, conditions }
  }

  async #measure(
    load: Load,
    { seconds, perfFile }: PassOptions,
    act: (() => Promise<unknown>) | undefined,
  ): Promise<{ readonly measurement: Measurement; readonly conditions: PassConditions }> {
    const perf =
      perfFile === undefined
        ? undefined
        : new Program('perf', ['record', '-g', '-o', perfFile, '-p', this.#pids.join()])
    if (act === undefined) await sleep(LEAD_IN_MS)
    const compilerBefore = threadCpuSeconds(this.#compilerThreads)
    const before = { cpu: this.cpuSeconds(), completed: load.completed, loop: performance.eventLoopUtilization() }
    const fromMs = performance.now()
    await (act?.() ?? sleep(seconds * 1000))
    const toMs = performance.now()
    const elapsed = (toMs - fromMs) / 1000
    const completed = load.completed - before.completed
    const cpuSeconds = this.cpuSeconds() - before.cpu
    const compilerSeconds = threadCpuSeconds(this.#compilerThreads) - compilerBefore
    const generatorShare = performance.eventLoopUtilization(before.loop).utilization
    await load.drain()
    if (perf?.hasEnded === true) throw perf.failure('ended early')
    await perf?.stop('SIGINT')
    if (completed === 0) throw new Error(`${this.system} completed nothing in ${elapsed.toFixed(1)} s`)
    const lateness = load.lateness.dueBetween(fromMs, toMs)
    return {
      measurement: {
        fromMs,
        seconds: elapsed,
        completed,
        cpuSeconds,
        latenciesMs: load.latencies.dueBetween(fromMs, toMs),
      },
      conditions: {
        brokerShare: cpuSeconds / elapsed,
        compilerShare: compilerSeconds / elapsed,
        generatorShare,
        generatorLateMs: lateness.length === 0 ? 0 : percentile(lateness, 0.99),
        workPerCpuSecond: completed / cpuSeconds,
      },
    }
  }

  /** Creates and fills the workload's topic, unless it exists. */
  async ensureTopic(workload: PinnedWorkload): Promise<LoadTarget> {
    if (this.#target !== undefined) return this.#target
    const { partitions } = workload
    const topic = `${workload.name}-${this.system}-${this.#topics++}`
    const configs: Record<string, string> = this.system === 'kafka-flush' ? { 'flush.messages': '1' } : {}
    const { nodes, directory, portBase } = this.#options
    this.#target = await this.#withCluster(async (cluster) => {
      const { topicId } = await createTopic(cluster, { name: topic, partitions, replicationFactor: nodes, configs })
      const leaders = await waitForPreferredLeaders(cluster, topic)
      if (workload.usesTls !== true) {
        return { topic, topicId, leaderPorts: leaders.map((id) => this.#processes.kafkaPort(id)) }
      }
      const ca = readFileSync(authorityPath(directory), 'utf8')
      return { topic, topicId, leaderPorts: leaders.map(() => securedPort(portBase)), ca }
    })
    const load = new Load(this.#target)
    await load.run(async () => {
      await probePartitions(load)
      await workload.fill?.(load)
    })
    return this.#target
  }

  /** Deletes the current workload's topic, if there is one. */
  async deleteTopic(): Promise<void> {
    const topic = this.#target?.topic
    this.#target = undefined
    if (topic !== undefined) await this.#withCluster((cluster) => deleteTopic(cluster, topic))
  }

  #withCluster<T>(use: (cluster: Cluster) => Promise<T>): Promise<T> {
    return withClusterAt(nodeEnv(), this.#processes.bootstrap(), use, { requestTimeoutMs: 120_000 })
  }
}

/** Returns the leader of each partition. The generator follows no change of leader, so it waits until none is due. */
function waitForPreferredLeaders(cluster: Cluster, topic: string): Promise<number[]> {
  return waitFor(`the preferred leaders of ${topic}`, LEADERS_MS_MAX, async () => {
    const partitions = (await cluster.refresh([topic])).topics[0]?.partitions ?? []
    const isSettled = partitions.length > 0 && partitions.every(({ leader, replicas }) => leader === replicas[0])
    return isSettled ? partitions.map(({ leader }) => leader) : undefined
  })
}
