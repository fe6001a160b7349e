// The test bench of a failure scenario: a fresh cluster of real processes, a topic, load drivers, a monitor, a history, and the
// problems and measurements found. At the end all faults are healed, and the topic is read back and checked.

import { appendFileSync } from 'node:fs'
import path from 'node:path'
import { kafkaClassPath } from '../../harness/install/provide.ts'
import { waitFor } from '../../harness/wait.ts'
import { createTopic } from '../../src/client/admin/topics.ts'
import { Failure } from '../../src/base/failure.ts'
import { nodeEnv } from '../../src/env/node/node-env.ts'
import { runOrThrow, sleep } from '../../src/chaos/processes/process.ts'
import { HistoryRecorder } from '../../src/chaos/history/recorder.ts'
import { mountSmallDisks, type SmallDisk } from '../../src/chaos/small-disk.ts'
import { withClusterAt } from '../../src/chaos/clients/addresses.ts'
import { clients, type ClientName } from '../../harness/load/clients.ts'
import { nowMs } from '../../src/chaos/clients/load.ts'
import { LoadDriver, type ProduceAttempt } from '../../src/chaos/clients/driver.ts'
import { TimingSamples } from '../../harness/load/figures.ts'
import { Group } from '../../harness/load/group.ts'
import { MetadataMonitor } from '../../src/chaos/clients/monitor.ts'
import { ClusterProcesses } from '../../src/chaos/processes/nodes.ts'
import { measureRecoveryTime } from '../../harness/load/probe.ts'
import { ProduceTrafficMonitor } from './produce-watch.ts'
import { TcpProxies } from './taps.ts'
import { writeDebugArtifacts } from '../../src/chaos/debug-artifacts.ts'
import { verifyTopicAgainstHistory, describeProduceAttempt } from '../../harness/load/judged.ts'

export interface FailureTestBenchOptions {
  readonly directory: string
  readonly portBase: number
  readonly nodes: number
  /** The client libraries that generate load. Most scenarios use one. */
  readonly clients: readonly ClientName[]
  readonly repeat: number
  /** Extra time to wait before each fault. */
  readonly settleMs: number
  readonly proxied: boolean
  readonly tapped: boolean
  readonly smallDisks: boolean
  /** Whether Java is available, in which case topics are created with Kafka's own tool. */
  readonly java: boolean
}

export interface TopicOptions {
  readonly partitions: number
  readonly replicationFactor: number
  /** How often the nodes are polled for partition leaders. The default is short enough to measure failovers. */
  readonly askEveryMs?: number
}

export const TOPIC = 'ledger'
const RECORD_BYTES = 200
/** The space for records on each small disk. */
const RECORDS_BYTES_MAX = 256e6
const WHOLE_MS_MAX = 30_000
const PROBLEMS_SHOWN = 12

export class FailureTestBench {
  readonly options: FailureTestBenchOptions
  readonly env = nodeEnv()
  readonly cluster: ClusterProcesses
  readonly recorder: HistoryRecorder
  readonly figures = new TimingSamples()
  readonly problems: string[] = []
  /** Observes produce requests and responses, if the scenario routes clients through proxies (`tapped`). */
  readonly watch: ProduceTrafficMonitor
  /** By node id. Empty if the scenario needs no small disks, or if they can't be mounted. */
  readonly disks = new Map<number, SmallDisk>()
  readonly #totalOutages: { readonly fromMs: number; readonly toMs: number }[] = []
  readonly #drivers: LoadDriver[] = []
  readonly #groups: Group[] = []
  #monitor: MetadataMonitor | undefined
  #topic: TopicOptions | undefined
  #names = 0

  constructor(options: FailureTestBenchOptions) {
    this.options = options
    const startedMs = nowMs()
    this.recorder = new HistoryRecorder(() => nowMs() - startedMs)
    const produceLog = path.join(options.directory, 'produce.log')
    this.watch = new ProduceTrafficMonitor((lines) => appendFileSync(produceLog, lines))
    this.cluster = new ClusterProcesses({
      directory: options.directory,
      nodes: options.nodes,
      portBase: options.portBase,
      proxied: options.proxied,
      ...(options.tapped
        ? { taps: (cluster) => new TcpProxies(cluster.ids, cluster, (node) => this.watch.watch(node)) }
        : {}),
    })
  }

  get client(): ClientName {
    const [first] = this.options.clients
    if (first === undefined) throw new Error('no client')
    return first
  }

  get monitor(): MetadataMonitor {
    if (this.#monitor === undefined) throw new Error('no topic yet')
    return this.#monitor
  }

  get partitions(): number[] {
    return Array.from({ length: this.#topic?.partitions ?? 0 }, (_, i) => i)
  }

  /** Prints a line of the report. */
  say(line: string): void {
    console.log(`    ${line}`)
  }

  /** Records a violation without stopping the scenario. */
  problem(text: string): void {
    this.problems.push(text)
    if (this.problems.length <= PROBLEMS_SHOWN) console.log(`    PROBLEM ${text}`)
  }

  /** Starts the nodes, creates the topic, and waits until all its replicas are in sync. */
  async open(topic: TopicOptions): Promise<void> {
    if (this.options.smallDisks) await this.#mountDisks()
    await this.cluster.open()
    this.#topic = topic
    await this.#makeTopic(topic)
    this.#monitor = new MetadataMonitor(this.env, {
      topic: TOPIC,
      nodes: this.cluster.kafka,
      isRunning: (id) => this.cluster.running.includes(id),
      ...(topic.askEveryMs === undefined ? {} : { askEveryMs: topic.askEveryMs }),
    })
    await this.whole()
  }

  async #mountDisks(): Promise<void> {
    try {
      await mountSmallDisks(this.cluster, RECORDS_BYTES_MAX, this.disks)
    } catch (error) {
      if (!(error instanceof Failure)) throw error
      this.say(`no disk is filled: ${error.message}`)
    }
  }

  async #makeTopic({ partitions, replicationFactor }: TopicOptions): Promise<void> {
    const bootstrap = this.cluster.bootstrap()
    if (this.options.java) {
      const tool = ['-cp', kafkaClassPath, 'org.apache.kafka.tools.TopicCommand']
      const what = ['--create', '--topic', TOPIC, '--partitions', String(partitions)]
      const how = ['--replication-factor', String(replicationFactor)]
      await runOrThrow('java', [...tool, '--bootstrap-server', bootstrap, ...what, ...how])
      return
    }
    await withClusterAt(this.env, bootstrap, (cluster) =>
      createTopic(cluster, { name: TOPIC, partitions, replicationFactor }),
    )
  }

  /** Starts a load driver and waits until it is connected. */
  async driver(options: {
    readonly timeoutMs: number
    readonly client?: ClientName
    readonly lingerMs?: number
    /** Overrides the bootstrap address and credential files, for a driver that uses a different listener. */
    readonly access?: { readonly bootstrap: string; readonly files: string }
  }): Promise<LoadDriver> {
    const client = options.client ?? this.client
    const driver = new LoadDriver(
      {
        client: clients[client],
        bootstrap: options.access?.bootstrap ?? this.cluster.bootstrap(),
        topic: TOPIC,
        partitions: this.partitions.length,
        name: this.name(client),
        recordBytes: RECORD_BYTES,
        timeoutMs: options.timeoutMs,
        ...(options.lingerMs === undefined ? {} : { lingerMs: options.lingerMs }),
        ...(options.access === undefined ? {} : { accessFiles: options.access.files }),
      },
      this.recorder,
    )
    this.#drivers.push(driver)
    await driver.ready()
    return driver
  }

  /** Starts a consumer group and waits until the topic's partitions are assigned to its members. */
  async group(members: number): Promise<Group> {
    const group = new Group(this.env, this.recorder, {
      client: this.client,
      bootstrap: this.cluster.bootstrap(),
      topic: TOPIC,
      partitions: this.partitions.length,
      group: this.name('group'),
      members,
      problem: (text) => this.problem(text),
    })
    this.#groups.push(group)
    await group.shared()
    return group
  }

  /** Waits for a random time between two faults. */
  async quiet(): Promise<void> {
    await sleep(this.options.settleMs + 200 + Math.random() * 500)
  }

  name(role: string): string {
    return `${role}-${++this.#names}`
  }

  /** Returns the milliseconds until a new client, bootstrapped from the nodes `ids`, has its first record acknowledged. */
  probe(partition: number, ids: readonly number[], timeoutMs = 30_000): Promise<number> {
    const bootstrap = this.cluster.bootstrap(ids)
    const where = { bootstrap, topic: TOPIC, partition, name: this.name('probe'), timeoutMs }
    return measureRecoveryTime(this.env, this.recorder, where)
  }

  /**
   * Waits until every running node, and every node in `ids`, reports a leader and a full ISR for every partition. Returns the time at
   * which that happened.
   */
  async whole(timeoutMs = WHOLE_MS_MAX, ids: readonly number[] = []): Promise<number> {
    const missing = await this.monitor.whole({
      partitions: this.partitions,
      nodes: () => [...new Set([...this.cluster.running, ...ids])],
      timeoutMs,
    })
    if (missing.length === 0) return nowMs()
    throw new Error(`not whole again within ${timeoutMs} ms: ${missing.slice(0, 4).join('; ')}`)
  }

  /** Runs a step that takes all nodes down and brings them back. */
  async totalOutage(step: () => Promise<void>): Promise<void> {
    const fromMs = nowMs()
    await step()
    this.#totalOutages.push({ fromMs, toMs: nowMs() })
  }

  /** Reports a problem if any of these records was not acknowledged, unless its client gives up by design. */
  requireAcknowledged(what: string, deliveries: readonly ProduceAttempt[]): void {
    // kcat exits when no node is reachable.
    const isExcused = ({ settledMs = Infinity }: ProduceAttempt): boolean =>
      this.client === 'kcat' && this.#totalOutages.some(({ fromMs, toMs }) => settledMs >= fromMs && settledMs <= toMs)
    const failed = deliveries.filter((one) => one.outcome !== 'ok' && !isExcused(one))
    const first = failed[0]
    if (first === undefined) return
    const text = `${what}: ${failed.length} of ${deliveries.length} not acknowledged, the first: ${describeProduceAttempt(first)}`
    if (clients[this.client].givesUp) this.say(`(${text}; ${this.client} does not try again)`)
    else this.problem(text)
  }

  /** Waits until all running replicas are in sync again, then reads the whole topic and checks it against the history. */
  async judge(): Promise<void> {
    await this.whole()
    const { line, problems } = await verifyTopicAgainstHistory(this.env, this.recorder, {
      bootstrap: this.cluster.bootstrap(),
      topic: TOPIC,
      partitions: this.partitions.length,
    })
    this.say(line)
    for (const text of problems) this.problem(text)
  }

  async close(): Promise<void> {
    for (const { failure } of this.#drivers) if (failure !== undefined) this.problem(failure.message)
    await Promise.all([...this.#drivers, ...this.#groups].map((client) => client.close()))
    await this.#monitor?.close()
    if (this.problems.length > 0) this.#keepHistory()
    await this.cluster.close()
    for (const disk of this.disks.values()) await disk.unmount()
  }

  #keepHistory(): void {
    writeDebugArtifacts(this.options.directory, {
      'history.jsonl': this.recorder.history(),
      'metadata.jsonl': this.#monitor?.log ?? [],
      'problems.jsonl': this.problems,
    })
    if (this.options.tapped) this.watch.flush()
  }
}

/** Waits for the first acknowledgement of a record that was sent to the partition at or after `fromMs`. */
export async function nextAcknowledgement(
  driver: LoadDriver,
  partition: number,
  fromMs: number,
  timeoutMs: number,
): Promise<number> {
  const earliest = (): number | false => {
    let first = Infinity
    for (let i = driver.deliveries.length - 1; i >= 0; i--) {
      const delivery = driver.deliveries[i]
      if (delivery === undefined || delivery.sentMs < fromMs) break
      if (delivery.partition === partition && delivery.outcome === 'ok') {
        first = Math.min(first, delivery.settledMs ?? Infinity)
      }
    }
    return first < Infinity && first
  }
  return waitFor(`an acknowledgement for ${driver.name} on partition ${partition}`, timeoutMs, earliest, 2)
}
