// One chaos run from start to finish: it sets up a cluster and a topic, runs the scenario's rounds under load, reads the log back and
// checks the history. If a step fails, it still returns the findings so far.

import { messageOfError } from '../base/error-text.ts'
import { Failure } from '../base/failure.ts'
import { nodeEnv } from '../env/node/node-env.ts'
import { raceTimeout } from '../env/retry.ts'
import { Prng } from '../env/sim/prng.ts'
import { nowMs } from './clients/load.ts'
import { waitUntilSettled } from './processes/settled.ts'
import { recordConcurrentRead } from './clients/recorded-reading.ts'
import { HistoryRecorder } from './history/recorder.ts'
import { DisasterRecoveryDrill } from './disaster/disaster.ts'
import { connectStaleClient } from './stale-client.ts'
import type { DebugArtifacts } from './debug-artifacts.ts'
import { buildChaosFindings, currentMachineInfo } from './findings.ts'
import { RunJournal } from './journal.ts'
import { RunResources } from './run-resources.ts'
import type { ChaosOptions } from './options.ts'
import { LocalChaosCluster } from './local-cluster.ts'
import { Pipeline, PipelineStalled } from './pipeline/pipeline.ts'
import { RunProgressReporter } from './progress-reporter.ts'
import { readBackAndCompareLog, type FinalReadResult } from './read-back.ts'
import type { ChaosFindings, LiveView, ChaosEndReason } from './report-data.ts'
import { ClusterScaler } from './scaling/cluster-scaler.ts'
import { NotRecovered, ScenarioContext, type ScenarioDependencies } from './scenario-context.ts'
import { RunCancelled, RunCancellation } from './cancellation.ts'
import { kafkaAddresses } from './chaos-cluster.ts'
import { realClockAndTimers } from './processes/process.ts'
import { TailingConsumer } from './tail.ts'

/** How long to wait for in-flight records after all faults are repaired. */
const SETTLE_MS_MAX = 20_000

export class ChaosRun {
  readonly #options: ChaosOptions
  readonly #view: LiveView
  readonly #stopping: RunCancellation
  readonly #env = nodeEnv({ log: { level: 'silent' } })
  readonly #startedMs = nowMs()
  readonly #recorder = new HistoryRecorder(() => nowMs() - this.#startedMs)
  readonly #journal = new RunJournal()
  readonly #opening: RunResources
  #tail: TailingConsumer | undefined
  #disaster: DisasterRecoveryDrill | undefined
  #pipeline: Pipeline | undefined
  #reading: FinalReadResult | undefined
  #rounds = 0

  constructor(options: ChaosOptions, view: LiveView, stopping: RunCancellation) {
    this.#options = options
    this.#view = view
    this.#stopping = stopping
    this.#opening = new RunResources(this.#env, options, stopping)
  }

  /**
   * Runs the scenario. Cluster failures are returned as findings, not thrown. Throws `Failure` if the scenario cannot run on this
   * machine. All child processes have exited when this method returns.
   */
  async run(): Promise<ChaosFindings> {
    const machine = currentMachineInfo()
    let [end, endedMs]: [ChaosEndReason | undefined, number] = [undefined, 0]
    try {
      end = await this.#everything()
    } finally {
      endedMs = nowMs()
      await waitUntilSettled(this.#tail?.close())
      await waitUntilSettled(this.#disaster?.close())
      await this.#pipeline?.close()
      await this.#opening.close()
    }
    return buildChaosFindings({
      options: this.#options,
      machine,
      nodes: this.#opening.nodesMax,
      startedMs: this.#startedMs,
      endedMs,
      rounds: this.#rounds,
      end,
      journal: this.#journal,
      deliveries: this.#opening.drivers.flatMap(({ deliveries }) => deliveries),
      metadata: this.#opening.monitors.map(({ log }) => log),
      losses: this.#disaster?.losses ?? [],
      history: this.#recorder.history(),
      reading: this.#reading,
      pipeline: this.#pipeline,
    })
  }

  /** The checked history and the nodes' metadata changes, for debugging. Available after `run`. */
  get evidence(): DebugArtifacts {
    return {
      'history.jsonl': this.#recorder.history(),
      'metadata.jsonl': this.#opening.monitors.flatMap(({ log }) => log),
    }
  }

  async #everything(): Promise<ChaosEndReason> {
    let progress: RunProgressReporter | undefined
    try {
      this.#view.phase('starting')
      const parts = await this.#open()
      progress = new RunProgressReporter(parts, this.#options, this.#startedMs, () => this.#rounds)
      await new ScenarioContext(parts).waitForFullIsr()
      await this.#pipeline?.open()
      const end = await this.#breakThings(parts)
      if (this.#disaster?.isUnrestored === true) return end
      const stuck = await this.#endTail()
      this.#view.phase('reading the log back')
      const { topic, partitions } = this.#options
      const bootstrap = kafkaAddresses(parts.subject)
      this.#reading = await readBackAndCompareLog(this.#env, this.#recorder, { bootstrap, topic, partitions })
      if (this.#pipeline !== undefined && this.#reading.whole !== undefined) {
        this.#view.phase('checking the output')
        await this.#pipeline.check(this.#reading.whole)
      }
      return end.how === 'complete' ? (stuck ?? end) : end
    } catch (error) {
      if (error instanceof Failure) throw error
      return endOf(error)
    } finally {
      progress?.stop()
    }
  }

  /** Stops the tailing consumers. Returns a `not-recovered` result if any had failed, otherwise undefined. */
  async #endTail(): Promise<ChaosEndReason | undefined> {
    try {
      await this.#tail?.close()
      await this.#disaster?.close()
      return undefined
    } catch (error) {
      return { how: 'not-recovered', text: sentence(`A consumer failed: ${messageOfError(error)}`) }
    }
  }

  async #open(): Promise<ScenarioDependencies> {
    const open = await this.#opening.open(this.#recorder)
    const { topic, partitions, seed } = this.#options
    const [env, recorder] = [this.#env, this.#recorder]
    const [options, view, stopping] = [this.#options, this.#view, this.#stopping]
    const { subject, monitor } = open
    const where = { bootstrap: this.#opening.bootstrapOf(subject), topic, partitions }
    this.#tail = new TailingConsumer(env, recorder, where)
    if (this.#options.scenario.transactional === true) {
      this.#pipeline = new Pipeline({ env, options, bootstrap: where.bootstrap, view, stopping })
    }
    let believers = 0
    const parts: ScenarioDependencies = {
      ...open,
      load: undefined,
      drivers: this.#opening.drivers,
      disaster: undefined,
      operator:
        subject instanceof LocalChaosCluster
          ? new ClusterScaler({ env, options, subject, monitor, journal: this.#journal, view, stopping })
          : undefined,
      pipeline: this.#pipeline,
      readEverything: () => recordConcurrentRead(env, recorder, where),
      believe: (node, led) => {
        const address = open.subject.kafka.get(node)
        if (address === undefined) throw new Error(`the address of node ${node} is unknown`)
        return connectStaleClient(env, recorder, { address, topic, name: `believer-${++believers}` }, led)
      },
      journal: this.#journal,
      view: this.#view,
      stopping: this.#stopping,
      chance: new Prng(`chaos ${seed}`),
      partitions: Array.from({ length: partitions }, (_, i) => i),
    }
    if (this.#options.scenario.backedUp === true) parts.disaster = this.#prepareDisaster(parts)
    return parts
  }

  #prepareDisaster(parts: ScenarioDependencies): DisasterRecoveryDrill {
    const [env, recorder, options, opening] = [this.#env, this.#recorder, this.#options, this.#opening]
    const moved = async (): Promise<void> => {
      await waitUntilSettled(this.#tail?.close())
      const { topic, partitions } = options
      const bootstrap = kafkaAddresses(parts.subject)
      this.#tail = new TailingConsumer(env, recorder, { bootstrap, topic, partitions })
    }
    this.#disaster = new DisasterRecoveryDrill({ env, recorder, options, opening, parts, moved })
    return this.#disaster
  }

  /** Runs the scenario's rounds, then stops the load and waits for in-flight records, even if a round failed. */
  async #breakThings(parts: ScenarioDependencies): Promise<ChaosEndReason> {
    const stage = new ScenarioContext(parts)
    const { scenario, repeat } = this.#options
    if (scenario.stepwise !== true) parts.load = parts.driver.start(parts.driver.rate)
    let end: ChaosEndReason = { how: 'complete' }
    try {
      for (; this.#rounds < repeat; this.#rounds++) {
        await scenario.run(stage, scenario.roundMs)
        await stage.mend()
        await stage.waitForFullIsr()
      }
    } catch (error) {
      end = endOf(error)
    }
    const failure = await stage.settled()
    if (failure !== undefined && end.how === 'complete') end = endOf(failure.error)
    if (end.how === 'interrupted' && parts.disaster?.isUnrestored !== true) {
      // Repair the cluster even after an interrupt, because the user still wants to know whether anything was lost.
      const last = new ScenarioContext({ ...parts, stopping: new RunCancellation() })
      await last.mend()
      await last.waitForFullIsr()
    }
    if (parts.load !== undefined) await raceTimeout(realClockAndTimers.timers, parts.load.stop(), SETTLE_MS_MAX)
    return end
  }
}

function endOf(error: unknown): ChaosEndReason {
  const text = messageOfError(error)
  if (error instanceof RunCancelled) return { how: 'interrupted', text }
  if (error instanceof NotRecovered || error instanceof PipelineStalled)
    return { how: 'not-recovered', text: sentence(text) }
  return { how: 'broken', text: sentence(text) }
}

function sentence(text: string): string {
  return /[.!?]$/.test(text) ? text : `${text}.`
}
