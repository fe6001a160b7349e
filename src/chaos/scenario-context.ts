// The API for scenarios: inject and repair faults, wait, and mark phases. Every action is recorded in the journal and shown in the
// live view.

import { messageOfError } from '../base/error-text.ts'
import type { Prng } from '../env/sim/prng.ts'
import { nowMs } from './clients/load.ts'
import type { LoadDriver, RunningLoad } from './clients/driver.ts'
import type { MetadataMonitor } from './clients/monitor.ts'
import type { DisasterRecoveryDrill } from './disaster/disaster.ts'
import { nodeFaults, type NodeFaultName, type RepairName } from './node-faults.ts'
import type { Expectation } from './expectations.ts'
import type { InjectedFault, RunJournal } from './journal.ts'
import type { Pipeline } from './pipeline/pipeline.ts'
import type { LiveView, MetricSample } from './report-data.ts'
import { joinWithAnd } from './report/words.ts'
import type { ClusterScaler } from './scaling/cluster-scaler.ts'
import { scrapeNodeMetrics } from './scrape.ts'
import { BackgroundTasks } from './background-tasks.ts'
import { type RunCancellation, RunCancelled } from './cancellation.ts'
import type { ChaosCluster } from './chaos-cluster.ts'

/** Thrown when the cluster does not recover after its faults were repaired. */
export class NotRecovered extends Error {}

export interface ScenarioDependencies {
  /** The cluster under test. A restore into a new cluster replaces this field, `monitor`, `driver` and `load`. */
  subject: ChaosCluster
  monitor: MetadataMonitor
  driver: LoadDriver
  /** The continuous load, or undefined if the scenario sends records itself. */
  load: RunningLoad | undefined
  /** All load drivers so far. The last one is active. */
  readonly drivers: readonly LoadDriver[]
  readonly journal: RunJournal
  readonly view: LiveView
  /** The seeded source of all random choices. */
  readonly chance: Prng
  readonly partitions: readonly number[]
  readonly stopping: RunCancellation
  /** Set only for scenarios that back up the cluster. */
  disaster: DisasterRecoveryDrill | undefined
  /** Set for scenarios that scale their cluster. */
  readonly operator: ClusterScaler | undefined
  /** Set only for transactional scenarios. */
  readonly pipeline: Pipeline | undefined
  readonly readEverything: () => Promise<void>
  /** Connects a client that keeps treating `node` as the leader. See `connectStaleClient`. */
  readonly believe: (node: number, partitions: readonly number[]) => Promise<() => Promise<void>>
}

const mended: Readonly<Record<RepairName, string>> = {
  restart: 'restarted',
  resume: 'resumed',
  heal: 'reconnected',
  'free-disk': 'has free disk space again',
}

const RECOVERY_MS_MAX = 60_000
/** The delay between injecting a fault and scraping the metrics that the report labels `during`. */
const DURING_MS = 700

export class ScenarioContext {
  readonly chance: Prng
  readonly #parts: ScenarioDependencies
  readonly #corruptibleNodes: readonly number[]
  readonly #startedMs = nowMs()
  /** A restart in the background may be killed again on purpose. `waitForFullIsr` reports a node that stays down. */
  readonly #background = new BackgroundTasks((error) => error instanceof RunCancelled || error instanceof NotRecovered)

  constructor(parts: ScenarioDependencies) {
    this.#parts = parts
    this.chance = parts.chance
    this.#corruptibleNodes = this.shuffled().slice(0, this.ids.length - this.majority)
  }

  get ids(): readonly number[] {
    return this.#parts.subject.ids
  }

  get majority(): number {
    return Math.floor(this.ids.length / 2) + 1
  }

  /** Runs `body` as a named phase. The records sent during it are checked against `expectation`. */
  async phase(name: string, expectation: Expectation, body: () => Promise<void>): Promise<void> {
    const { journal, view } = this.#parts
    view.phase(name)
    const fromMs = nowMs()
    try {
      await body()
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

  /** The node that leads the most partitions. */
  busiest(): number {
    const { monitor, partitions } = this.#parts
    const led = (id: number) => partitions.filter((which) => monitor.leader(which) === id).length
    return this.ids.toSorted((a, b) => led(b) - led(a))[0] ?? 1
  }

  /** The nodes with an active fault. */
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

  async break(how: NodeFaultName, ...nodes: readonly number[]): Promise<void> {
    const { subject, journal, view } = this.#parts
    this.#parts.stopping.check()
    // Stop timing earlier recoveries, because the new fault would distort them.
    for (const one of journal.breaks) if (one.toMs !== undefined) one.isOver = true
    // Skip the metrics when destroying the cluster, because the replacement cluster's metrics would not be comparable.
    const isCompared = how !== 'destroy'
    const before = await this.#samples(isCompared && nodes.length === 1)
    const struck = nodes.map((node) => this.#faultEntry(how, node, nodes))
    const believers = nodeFaults[how].deposed === true ? await this.#connectStaleClients(struck) : []
    await Promise.all(
      struck.map(async (one) => {
        one.fromMs = await subject.break(one.node, how)
        if (one.toMs !== undefined) one.toMs = one.fromMs
      }),
    )
    for (const insist of believers) this.#background.start(insist)
    journal.breaks.push(...struck)
    view.note(`${nodesText(nodes)} ${nodeFaults[how].text}`)
    const first = struck[0]
    if (first === undefined || !isCompared) return
    this.#keep(first, 'before', before)
    this.#background.start(async () => {
      await this.rest(DURING_MS)
      if (first.toMs === undefined) this.#keep(first, 'during', await this.#samples(true))
    })
  }

  /** Connects clients that will keep treating these nodes as leaders. */
  #connectStaleClients(struck: readonly InjectedFault[]): Promise<(() => Promise<void>)[]> {
    const led = struck.filter(({ orphans }) => orphans.length > 0)
    return Promise.all(led.map(({ node, orphans }) => this.#parts.believe(node, orphans)))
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
    await Promise.all(open.map((one) => this.#mendOne(one)))
  }

  /** Restarts a node without waiting, so that a scenario can kill it during startup. `waitForFullIsr` reports a failed start. */
  restartInBackground(node: number): void {
    // Do not time this recovery, because the node may be killed again before it completes.
    for (const one of this.#parts.journal.open) if (one.node === node) one.isOver = true
    this.#background.start(() => this.mend(node))
  }

  async #mendOne(one: InjectedFault): Promise<void> {
    const { subject, view } = this.#parts
    const { mend } = nodeFaults[one.how]
    if (mend === null) return
    one.toMs = nowMs()
    try {
      await subject.mend(one.node, mend)
    } catch (error) {
      throw new NotRecovered(`Node ${one.node} could not be recovered (${mend}): ${messageOfError(error)}`)
    }
    if (mend === 'restart' && !one.isOver) one.recoveryMs = nowMs() - one.toMs
    view.note(`node ${one.node} ${mended[mend]}`)
  }

  /** Reads the whole topic from the leaders, like a consumer that starts at the earliest offset. */
  async readEverything(): Promise<void> {
    await this.#parts.stopping.before(this.#parts.readEverything())
  }

  /** Waits until every node reports a leader and a full ISR for each partition. Throws `NotRecovered` after a minute. */
  async waitForFullIsr(): Promise<void> {
    const { monitor, partitions, stopping, journal } = this.#parts
    const missing = await monitor.whole({
      partitions,
      nodes: () => {
        const { broken } = this
        return this.ids.filter((id) => !broken.includes(id))
      },
      timeoutMs: RECOVERY_MS_MAX,
      signal: stopping.signal,
    })
    if (missing.length > 0) {
      stopping.check()
      throw new NotRecovered(this.#whatIsWrong(missing))
    }
    const back = journal.breaks.filter((one) => one.toMs !== undefined && !one.isOver)
    for (const one of back) {
      one.isOver = true
      if (one.recoveryMs !== undefined) one.backInSyncMs = nowMs() - (one.toMs ?? 0)
    }
    const last = back.at(-1)
    if (last !== undefined) this.#keep(last, 'after', await this.#samples(true))
  }

  /** Waits for the background tasks to finish, and returns the first one's failure. */
  settled(): Promise<{ readonly error: unknown } | undefined> {
    return this.#background.settled()
  }

  #whatIsWrong(missing: readonly string[]): string {
    const said = this.#parts.subject.ids.flatMap((id) => {
      const last = this.#parts.subject.lastWords(id).trim().split('\n').at(-1) ?? ''
      return last === '' ? [] : `Last log line of node ${id}: ${last}`
    })
    const seconds = RECOVERY_MS_MAX / 1000
    return [`After ${seconds} s not all replicas were in sync: ${missing.slice(0, 4).join('; ')}.`, ...said].join(' ')
  }

  /** Scrapes the metrics of all running nodes, or returns nothing unless `wanted`. */
  async #samples(wanted: boolean): Promise<Omit<MetricSample, 'fault' | 'label'>[]> {
    if (!wanted) return []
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
