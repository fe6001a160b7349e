// One system's broker, or its three brokers, on one core, and the passes that are run against it. It keeps running through all workloads
// with that number of nodes.

import { readFileSync } from 'node:fs'
import path from 'node:path'
import { waitFor } from '../../harness/wait.ts'
import { withClusterAt } from '#commands/testbed/clients/addresses.ts'
import { ClusterProcesses } from '#commands/testbed/processes/nodes.ts'
import { createTopic, deleteTopic } from '#clients/client/admin/topics.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { KafkaProcesses } from '../../harness/kafka/kafka-processes.ts'
import { authorityPath, nodeCertificatePath, securedPort, tlsListenerConfigs } from '../systems/secured.ts'
import { type Cores, findCompilerThreads, pinThisProcess, pinThreads } from './cores.ts'
import { Load, type LoadTarget } from './generator/load.ts'
import { probePartitions } from './generator/producer.ts'
import {
  cpuSecondsOf,
  type MeasuredSystem,
  type PassOptions,
  type PassResult,
  type PinnedSystem,
  runPass,
} from './pass.ts'
import type { PinnedWorkload } from './workloads/workload.ts'

/** Kafka keeps the files of a deleted topic for a minute by default. These configs free the disk at once, and change nothing else. */
const KAFKA_SETTINGS = ['log.segment.delete.delay.ms=200', 'log.initial.task.delay.ms=200']
const LEADERS_MS_MAX = 120_000

export interface PinnedBrokerOptions {
  readonly system: PinnedSystem
  readonly nodes: number
  /** The checkout of Chronik to run. Default: this one. */
  readonly checkout: string | undefined
  readonly directory: string
  readonly portBase: number
  readonly cores: Cores
  /** Broker configs for every system, as `name=value`. */
  readonly configs: readonly string[]
  /** Flags for Chronik's Node.js. */
  readonly nodeOptions: readonly string[]
}

export class PinnedBroker implements MeasuredSystem {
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
    const configs = [...tlsConfigs, ...options.configs]
    this.system = system
    this.#options = options
    this.#processes =
      running ??
      (system === 'kafka'
        ? new KafkaProcesses({ ...place, moreListeners: tlsListeners, settings: [...KAFKA_SETTINGS, ...configs] })
        : new ClusterProcesses({
            ...place,
            ...(checkout === undefined ? {} : { checkout }),
            settings: [
              ...tlsListeners.flatMap((listener) => ['--kafka', listener]),
              ...configs.flatMap((config) => ['--set', config]),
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

  get passesPerNode(): number {
    return this.#passes / this.#options.nodes
  }

  cpuSeconds(): number {
    return cpuSecondsOf(this.#pids)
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
    const result = await runPass(workload, options, {
      load,
      directory: this.#options.directory,
      pids: this.#pids,
      compilerThreads: this.#compilerThreads,
      endOffsets: () => probePartitions(load),
      withCluster: (use) => this.#withCluster(use),
      hasLogs: true,
    })
    if (workload.keepsTopic !== true) await this.deleteTopic()
    return result
  }

  async ensureTopic(workload: PinnedWorkload): Promise<LoadTarget> {
    if (this.#target !== undefined) return this.#target
    const { partitions } = workload
    const topic = `${workload.name}-${this.system}-${this.#topics++}`
    const configs = { ...workload.topicConfigs, ...(this.system === 'kafka-flush' && { 'flush.messages': '1' }) }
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
