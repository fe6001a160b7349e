// The API for chaos scenarios, which call it `stage`. It injects (`break`) and repairs (`mend`) faults, waits, and
// marks phases. Every action is noted for the report in the run's journal, and shown in the terminal's live view.

import { messageOfError } from '#foundation/base/error-text.ts'
import type { Env } from '#foundation/env/env.ts'
import type { Prng } from '#foundation/env/sim/prng.ts'
import { nowMs } from '#commands/testbed/clients/load.ts'
import type { LoadDriver, ProduceAttempt } from '#commands/testbed/clients/driver.ts'
import type { MetadataMonitor } from '#commands/testbed/clients/monitor.ts'
import { recordConcurrentRead } from '#commands/testbed/clients/recorded-reading.ts'
import type { DisasterRecoveryDrill } from './disaster/disaster.ts'
import { nodeFaults, type NodeFaultName, type RepairName } from './node-faults.ts'
import { isFailureExcused, type Expectation } from './expectations.ts'
import type { HistoryRecorder } from '#commands/testbed/history/recorder.ts'
import type { InjectedFault, RunJournal } from './journal.ts'
import { LocalChaosCluster } from './local-cluster.ts'
import type { ChaosOptions } from './options.ts'
import type { Pipeline } from './pipeline/pipeline.ts'
import type { LiveView, MetricSample, SicknessResult } from './report-data.ts'
import { asSentence, joinWithAnd } from './report/words.ts'
import { NotRecovered, type RunErrors } from './run-errors.ts'
import type { DriverAccess, RunResources } from './run-resources.ts'
import type { ClusterScaler } from './scaling/cluster-scaler.ts'
import { scrapeNodeMetrics } from './scrape.ts'
import { connectStaleClient } from './stale-client.ts'
import type { RunCancellation } from './cancellation.ts'
import type { ChaosCluster } from './chaos-cluster.ts'

/** What exists from the beginning of a run, before its cluster does. */
export interface RunServices {
  readonly env: Env
  readonly options: ChaosOptions
  readonly recorder: HistoryRecorder
  readonly journal: RunJournal
  readonly errors: RunErrors
  readonly view: LiveView
  readonly stopping: RunCancellation
}

export interface ScenarioDependencies extends RunServices {
  readonly resources: RunResources
  /** The cluster under test. A restore into a new cluster replaces this field, `monitor` and `driver`. */
  subject: ChaosCluster
  monitor: MetadataMonitor
  driver: LoadDriver
  /** The seeded source of all random choices. */
  readonly chance: Prng
  readonly partitions: readonly number[]
  /** Set only for scenarios that back up the cluster. */
  disaster: DisasterRecoveryDrill | undefined
  /** Set for scenarios that scale their cluster. */
  readonly operator: ClusterScaler | undefined
  /** Set only for transactional scenarios. */
  readonly pipeline: Pipeline | undefined
}

const mended: Readonly<Record<RepairName, string>> = {
  restart: 'restarted',
  resume: 'resumed',
  heal: 'reconnected',
  'free-disk': 'has free disk space again',
  cure: 'healed',
}

const RECOVERY_MS_MAX = 60_000
/** The delay between injecting a fault and scraping the metrics that the report labels `during`. */
const DURING_MS = 700

export class ScenarioContext {
  readonly env: Env
  readonly options: ChaosOptions
  readonly recorder: HistoryRecorder
  readonly chance: Prng
  readonly partitions: readonly number[]
  readonly #parts: ScenarioDependencies
  readonly #corruptibleNodes: readonly number[]
  readonly #startedMs = nowMs()
  /** How often each node has been killed or stopped. */
  readonly #terminations = new Map<number, number>()
  #rounds = 0
  #names = 0

  constructor(parts: ScenarioDependencies) {
    this.#parts = parts
    this.env = parts.env
    this.options = parts.options
    this.recorder = parts.recorder
    this.chance = parts.chance
    this.partitions = parts.partitions
    this.#corruptibleNodes = this.shuffled().slice(0, this.ids.length - this.majority)
  }

  get ids(): readonly number[] {
    return this.#parts.subject.ids
  }

  get majority(): number {
    return Math.floor(this.ids.length / 2) + 1
  }

  get monitor(): MetadataMonitor {
    return this.#parts.monitor
  }

  get driver(): LoadDriver {
    return this.#parts.driver
  }

  get drivers(): readonly LoadDriver[] {
    return this.#parts.resources.drivers
  }

  /** The processes and disks of a cluster that the run started itself. */
  get local(): Pick<LocalChaosCluster, 'processes' | 'disks' | 'takeSnapshot'> {
    const { subject } = this.#parts
    if (!(subject instanceof LocalChaosCluster)) throw new Error('internal error: this run uses an existing cluster')
    return subject
  }

  get rounds(): number {
    return this.#rounds
  }

  /**
   * Runs `round` as often as `--repeat` says, and lets the cluster recover after each. Stops early once the run has an
   * error.
   */
  async repeat(round: () => Promise<void>): Promise<void> {
    while (this.#rounds < this.options.repeat) {
      await round()
      await this.recover()
      this.#rounds++
      if (this.#parts.errors.all.length > 0) return
    }
  }

  /**
   * Runs `work` in the background. The run waits for it at the end and reports its error, so the returned promise never
   * rejects.
   */
  startTask(work: () => Promise<unknown>): Promise<void> {
    return this.#parts.errors.startTask(work)
  }

  /** Shows a line in the live view. */
  note(text: string): void {
    this.#parts.view.note(text)
  }

  /** Records a violation, which fails the run without stopping it. */
  problem(text: string): void {
    this.#parts.journal.problems.push(asSentence(text))
  }

  /** Adds the result of a passed check to the verdict, which states equal results once. */
  confirm(text: string): void {
    this.#parts.journal.confirmed.add(asSentence(text))
  }

  measure(name: string, ms: number): void {
    this.#parts.journal.timings.push({ name, ms })
  }

  // A sickness is a gray failure, such as a hung disk.
  recordSickness(result: SicknessResult): void {
    this.#parts.journal.sicknesses.push(result)
  }

  /** Aborted when the run is interrupted. */
  get signal(): AbortSignal {
    return this.#parts.stopping.signal
  }

  /** A client name that is unique within the run, as the history requires. */
  uniqueName(role: string): string {
    return `${role}-${++this.#names}`
  }

  /** Starts another load driver of the first client, which sends nothing until it is told to. */
  openDriver(access: DriverAccess): Promise<LoadDriver> {
    return this.#parts.resources.openDriver(this.#parts.subject, this.options.clients[0], access)
  }

  /**
   * Runs `body`, which takes all nodes down and brings them back. Some clients fail their records meanwhile by design.
   */
  async totalOutage(body: () => Promise<void>): Promise<void> {
    const outage = { fromMs: nowMs(), toMs: Infinity }
    this.#parts.journal.totalOutages.push(outage)
    await body()
    outage.toMs = nowMs()
  }

  /** True if the client fails this record by design. */
  isExcused(failed: ProduceAttempt): boolean {
    return isFailureExcused(this.options.clients[0], this.#parts.journal, failed)
  }

  /** Runs `body` as a named phase. The records sent during it are checked against `expectation`. */
  async phase<T>(name: string, expectation: Expectation, body: () => Promise<T>): Promise<T> {
    const { journal, view } = this.#parts
    view.phase(name)
    const fromMs = nowMs()
    try {
      return await body()
    } finally {
      journal.phases.push({ name, expectation, fromMs, toMs: nowMs() })
    }
  }

  /** Sends records for `ms`, and waits until each has an outcome. */
  async send(ms: number): Promise<void> {
    const { driver, stopping } = this.#parts
    const count = Math.max(1, Math.round((driver.rate * ms) / 1000))
    await stopping.before(driver.send(count, driver.rate))
  }

  rest(ms: number): Promise<void> {
    return this.#parts.stopping.sleep(ms)
  }

  /** Waits for a random time, so that the next fault is independent of the previous one. */
  quiet(): Promise<void> {
    return this.rest((this.options.settleMs ?? 0) + this.chance.between(200, 700))
  }

  /** The node that leads the most partitions. */
  busiest(): number {
    const { monitor, partitions } = this.#parts
    const led = (id: number) => partitions.filter((which) => monitor.leader(which) === id).length
    return this.ids.toSorted((a, b) => led(b) - led(a))[0] ?? 1
  }

  get broken(): number[] {
    return [...new Set(this.#parts.journal.open.map(({ node }) => node))]
  }

  get disaster(): DisasterRecoveryDrill {
    const { disaster } = this.#parts
    if (disaster === undefined) throw new Error('internal error: this scenario runs without a backup')
    return disaster
  }

  get pipeline(): Pipeline {
    const { pipeline } = this.#parts
    if (pipeline === undefined) throw new Error('internal error: this scenario has no pipeline')
    return pipeline
  }

  get operator(): ClusterScaler {
    const { operator } = this.#parts
    if (operator === undefined) throw new Error('internal error: this cluster cannot be scaled')
    return operator
  }

  get hasSmallDisks(): boolean {
    return this.#parts.subject.hasSmallDisks
  }

  /** The time since this stage was created, shortly before the first round. */
  get elapsedMs(): number {
    return nowMs() - this.#startedMs
  }

  /** The nodes whose files may be corrupted. They are a fixed minority, so that every record keeps an intact copy. */
  get corruptibleNodes(): readonly number[] {
    return this.#corruptibleNodes
  }

  /** All node ids in random order. */
  shuffled(): number[] {
    const drawn = this.ids.map((id) => ({ id, place: this.chance.next() }))
    return drawn.toSorted((a, b) => a.place - b.place).map(({ id }) => id)
  }

  /** Injects the fault into these nodes at once. Returns one journal entry per node, which its repair will complete. */
  async break(how: NodeFaultName, ...nodes: readonly number[]): Promise<readonly Readonly<InjectedFault>[]> {
    const { subject, journal, view } = this.#parts
    this.#parts.stopping.check()
    // Stop timing earlier recoveries, because the new fault would distort them.
    for (const fault of journal.breaks) if (fault.toMs !== undefined) fault.isOver = true
    // Skip the metrics when destroying the cluster, because the replacement cluster's metrics would not be comparable.
    const isCompared = how !== 'destroy'
    const before = await this.#samples(isCompared && nodes.length === 1)
    const struck = nodes.map((node) => this.#faultEntry(how, node, nodes))
    // A paused or isolated leader is deposed without knowing it. Believers are clients that keep using it for its
    // `orphans`, the partitions that it led.
    const believers = nodeFaults[how].deposed === true ? await this.#connectStaleClients(struck) : []
    await Promise.all(
      struck.map(async (fault) => {
        if (nodeFaults[how].mend === 'restart') this.#terminations.set(fault.node, this.#terminationsOf(fault.node) + 1)
        fault.fromMs = await subject.break(fault.node, how)
        if (fault.toMs !== undefined) fault.toMs = fault.fromMs
      }),
    )
    for (const insist of believers) void this.startTask(insist)
    journal.breaks.push(...struck)
    view.note(`${nodesText(nodes)} ${nodeFaults[how].text}`)
    const first = struck[0]
    if (first === undefined || !isCompared || this.options.samplesMetrics === false) return struck
    this.#keep(first, 'before', before)
    void this.startTask(async () => {
      await this.rest(DURING_MS)
      if (first.toMs === undefined) this.#keep(first, 'during', await this.#samples(true))
    })
    return struck
  }

  /** Connects clients that will keep treating these nodes as leaders. */
  #connectStaleClients(struck: readonly InjectedFault[]): Promise<(() => Promise<void>)[]> {
    const led = struck.filter(({ orphans }) => orphans.length > 0)
    return Promise.all(
      led.map(({ node, orphans }) => {
        const address = this.#parts.subject.kafka.get(node)
        if (address === undefined) throw new Error(`the address of node ${node} is unknown`)
        const to = { address, topic: this.options.topic, name: this.uniqueName('believer') }
        return connectStaleClient(this.env, this.recorder, to, orphans)
      }),
    )
  }

  #faultEntry(how: NodeFaultName, node: number, together: readonly number[]): InjectedFault {
    const { journal, monitor, partitions } = this.#parts
    const away = new Set([...together, ...journal.open.map((open) => open.node)])
    const goesOn = this.ids.length - away.size >= this.majority && nodeFaults[how].down !== null
    const orphans = goesOn ? partitions.filter((which) => monitor.leader(which) === node) : []
    const { mend, down } = nodeFaults[how]
    const isLasting = mend !== null || down !== null
    const fromMs = nowMs()
    return {
      how,
      node,
      fromMs,
      toMs: isLasting ? undefined : fromMs,
      orphans,
      recoveryMs: undefined,
      backInSyncMs: undefined,
      isOver: false,
    }
  }

  /** Repairs the faults of these nodes, or of all nodes if none is given. */
  async mend(...nodes: readonly number[]): Promise<void> {
    const { journal } = this.#parts
    const open = journal.open.filter(({ node }) => nodes.length === 0 || nodes.includes(node))
    await Promise.all(open.map((fault) => this.#mendOne(fault)))
  }

  /** Repairs like `mend`, and then waits until all replicas are in sync. */
  async recover(...nodes: readonly number[]): Promise<void> {
    await this.mend(...nodes)
    await this.waitForFullIsr()
  }

  /**
   * Restarts a node in a background task, so that a scenario can kill it during startup. Only such a kill excuses a
   * failed start.
   */
  restartInBackground(node: number): Promise<void> {
    // Do not time this recovery, because the node may be killed again before it completes.
    for (const fault of this.#parts.journal.open) if (fault.node === node) fault.isOver = true
    const terminations = this.#terminationsOf(node)
    return this.startTask(() =>
      this.mend(node).catch((error: unknown) => {
        if (!(error instanceof NotRecovered) || this.#terminationsOf(node) === terminations) throw error
      }),
    )
  }

  #terminationsOf(node: number): number {
    return this.#terminations.get(node) ?? 0
  }

  async #mendOne(fault: InjectedFault): Promise<void> {
    const { subject, view } = this.#parts
    const { mend } = nodeFaults[fault.how]
    if (mend === null) return
    fault.toMs = nowMs()
    try {
      await subject.mend(fault.node, mend)
    } catch (error) {
      throw new NotRecovered(`Node ${fault.node} could not be recovered (${mend}): ${messageOfError(error)}`)
    }
    if (mend === 'restart' && !fault.isOver) fault.recoveryMs = nowMs() - fault.toMs
    view.note(`node ${fault.node} ${mended[mend]}`)
  }

  /** Reads the whole topic from the leaders, like a consumer that starts at the earliest offset. */
  async readEverything(): Promise<void> {
    const { resources, subject, stopping } = this.#parts
    const { topic, partitions } = this.options
    const where = { bootstrap: resources.bootstrapOf(subject), topic, partitions }
    await stopping.before(recordConcurrentRead(this.env, this.recorder, where))
  }

  /**
   * Waits until every node reports a leader and a full ISR for each partition. Throws `NotRecovered` if that takes too
   * long.
   */
  async waitForFullIsr(): Promise<void> {
    const { monitor, partitions, stopping, journal } = this.#parts
    const missing = await monitor.whole({
      partitions,
      nodes: () => {
        const { broken } = this
        return this.ids.filter((id) => !broken.includes(id))
      },
      timeoutMs: this.#recoveryMs,
      signal: stopping.signal,
    })
    if (missing.length > 0) {
      stopping.check()
      throw new NotRecovered(this.#whatIsWrong(missing))
    }
    const back = journal.breaks.filter((fault) => fault.toMs !== undefined && !fault.isOver)
    for (const fault of back) {
      fault.isOver = true
      if (fault.recoveryMs !== undefined) fault.backInSyncMs = nowMs() - (fault.toMs ?? 0)
    }
    const last = back.at(-1)
    if (last !== undefined) this.#keep(last, 'after', await this.#samples(true))
  }

  get #recoveryMs(): number {
    return this.options.recoveryMs ?? RECOVERY_MS_MAX
  }

  #whatIsWrong(missing: readonly string[]): string {
    const said = this.#parts.subject.ids.flatMap((id) => {
      const last = this.#parts.subject.lastWords(id).trim().split('\n').at(-1) ?? ''
      return last === '' ? [] : `Last log line of node ${id}: ${last}`
    })
    const seconds = this.#recoveryMs / 1000
    return [`After ${seconds} s not all replicas were in sync: ${missing.slice(0, 4).join('; ')}.`, ...said].join(' ')
  }

  /** Scrapes the metrics of all running nodes, or returns nothing unless `wanted`. */
  async #samples(wanted: boolean): Promise<Omit<MetricSample, 'fault' | 'label'>[]> {
    if (!wanted || this.options.samplesMetrics === false) return []
    const { http, running } = this.#parts.subject
    return scrapeNodeMetrics(new Map([...http].filter(([id]) => running.includes(id))))
  }

  #keep(
    of: InjectedFault,
    label: MetricSample['label'],
    samples: readonly Omit<MetricSample, 'fault' | 'label'>[],
  ): void {
    this.#parts.journal.samples.push(...samples.map((sample) => ({ ...sample, label, of })))
  }
}

function nodesText(nodes: readonly number[]): string {
  return `${nodes.length === 1 ? 'node' : 'nodes'} ${joinWithAnd(nodes.map(String))}`
}
