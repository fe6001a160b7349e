// One run of `chronik chaos`, which tests that a real cluster loses no acknowledged record under faults.
//
// The run sets up a cluster and a topic, executes the rounds under load, reads the log back and checks the history. If
// a step fails, it still reports its findings so far. The `subject` is the cluster under test, and the tail is a
// consumer that follows the topic. The journal notes the phases and faults for the report.

import { inspect } from 'node:util'
import { Failure } from '#foundation/base/failure.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { raceTimeout } from '#foundation/env/retry.ts'
import { Prng } from '#foundation/env/sim/prng.ts'
import { nowMs } from '#commands/testbed/clients/load.ts'
import { HistoryRecorder } from '#commands/testbed/history/recorder.ts'
import { DisasterRecoveryDrill } from './disaster/disaster.ts'
import type { DebugArtifacts } from './debug-artifacts.ts'
import { buildChaosFindings, currentMachineInfo } from './findings.ts'
import { RunJournal } from './journal.ts'
import { RunErrors } from './run-errors.ts'
import { RunResources } from './run-resources.ts'
import type { ChaosOptions } from './options.ts'
import { LocalChaosCluster } from './local-cluster.ts'
import { Pipeline } from './pipeline/pipeline.ts'
import { RunProgressReporter } from './progress-reporter.ts'
import { readBackAndCompareLog, type FinalReadResult } from './read-back.ts'
import type { ChaosReport, LiveView } from './report-data.ts'
import { chaosVerdict } from './report/verdict.ts'
import { ClusterScaler } from './scaling/cluster-scaler.ts'
import { ScenarioContext, type RunServices, type ScenarioDependencies } from './scenario-context.ts'
import { RunCancellation } from './cancellation.ts'
import { kafkaAddresses } from './chaos-cluster.ts'
import { realClockAndTimers } from '#commands/testbed/processes/process.ts'

/** How long to wait for in-flight records after all faults are repaired. */
const SETTLE_MS_MAX = 20_000

export class ChaosRun {
  readonly #startedMs = nowMs()
  readonly #run: RunServices
  readonly #resources: RunResources
  #stage: ScenarioContext | undefined
  /** Backs up, destroys and restores the cluster, if the scenario does that. */
  #disaster: DisasterRecoveryDrill | undefined
  /** Copies the topic to another in transactions, if the scenario does that. */
  #pipeline: Pipeline | undefined
  #reading: FinalReadResult | undefined

  constructor(options: ChaosOptions, view: LiveView, stopping = new RunCancellation()) {
    this.#run = {
      env: nodeEnv({ log: { level: 'silent' } }),
      options,
      recorder: new HistoryRecorder(() => nowMs() - this.#startedMs),
      journal: new RunJournal(),
      errors: new RunErrors(),
      view,
      stopping,
    }
    this.#resources = new RunResources(this.#run)
  }

  /**
   * Runs the scenario. Failures of the cluster and of the harness are returned in the report, not thrown. Throws
   * `Failure` if the scenario cannot run on this machine. All child processes have exited when this method returns.
   */
  async run(): Promise<ChaosReport> {
    const { options, recorder, journal, errors } = this.#run
    const machine = currentMachineInfo()
    const stopCapturing = errors.captureUncaught()
    let endedMs: number
    try {
      await this.#everything()
    } catch (error) {
      if (error instanceof Failure) throw error
      errors.add(error)
    } finally {
      endedMs = nowMs()
      for (const resource of [this.#disaster, this.#pipeline, this.#resources])
        await errors.capture(() => resource?.close())
      stopCapturing()
    }
    const findings = buildChaosFindings({
      options,
      machine,
      nodes: this.#resources.nodesMax,
      startedMs: this.#startedMs,
      endedMs,
      rounds: this.#stage?.rounds ?? 0,
      ending: errors.summary(),
      journal,
      deliveries: this.#resources.drivers.flatMap(({ deliveries }) => deliveries),
      metadata: this.#resources.monitors.map(({ log }) => log),
      losses: this.#disaster?.losses ?? [],
      history: recorder.history(),
      reading: this.#reading,
      pipeline: this.#pipeline,
    })
    return { ...findings, verdict: chaosVerdict(findings) }
  }

  /**
   * The checked history, the nodes' metadata changes and the errors with their stack traces, for debugging. Available
   * after `run`.
   */
  get evidence(): DebugArtifacts {
    return {
      'history.jsonl': this.#run.recorder.history(),
      'metadata.jsonl': this.#resources.monitors.flatMap(({ log }) => log),
      'errors.jsonl': this.#run.errors.all.map((error) => inspect(error)),
    }
  }

  /** What the scenario has measured with `stage.measure`. */
  get timings(): RunJournal['timings'] {
    return this.#run.journal.timings
  }

  async #everything(): Promise<void> {
    const { env, options, recorder, view } = this.#run
    view.phase('starting')
    const parts = await this.#open()
    const progress = new RunProgressReporter(parts, this.#startedMs, () => this.#stage?.rounds ?? 0)
    try {
      // Each context draws from the seed, so sharing one here would change the faults that a known seed reproduces.
      await new ScenarioContext(parts).waitForFullIsr()
      await this.#pipeline?.open()
      await this.#breakThings(parts)
      if (this.#disaster?.isUnrestored === true) return
      await this.#resources.stopTail()
      await this.#disaster?.close()
      view.phase('reading the log back')
      const { topic, partitions } = options
      const bootstrap = kafkaAddresses(parts.subject)
      this.#reading = await readBackAndCompareLog(env, recorder, { bootstrap, topic, partitions })
      if (this.#pipeline !== undefined && this.#reading.whole !== undefined) {
        view.phase('checking the output')
        await this.#pipeline.check(this.#reading.whole)
      }
    } finally {
      progress.stop()
    }
  }

  async #open(): Promise<ScenarioDependencies> {
    const [run, resources] = [this.#run, this.#resources]
    const { scenario, partitions, seed } = run.options
    const { subject, monitor, driver } = await resources.open()
    if (scenario.transactional === true)
      this.#pipeline = new Pipeline({ ...run, bootstrap: resources.bootstrapOf(subject) })
    const parts: ScenarioDependencies = {
      ...run,
      resources,
      subject,
      monitor,
      driver,
      disaster: undefined,
      operator: subject instanceof LocalChaosCluster ? new ClusterScaler({ ...run, subject, monitor }) : undefined,
      pipeline: this.#pipeline,
      chance: new Prng(`chaos ${seed}`),
      partitions: Array.from({ length: partitions }, (_, i) => i),
    }
    if (scenario.backedUp === true) this.#disaster = parts.disaster = new DisasterRecoveryDrill(parts)
    return parts
  }

  /** Runs the scenario's rounds, then stops the load and waits for in-flight records, even if a round failed. */
  async #breakThings(parts: ScenarioDependencies): Promise<void> {
    const stage = new ScenarioContext(parts)
    this.#stage = stage
    const { options, errors, stopping } = this.#run
    const { scenario } = options
    // A stepwise scenario sends its records itself, and one with `ownRounds` repeats itself.
    if (scenario.stepwise !== true) for (const driver of stage.drivers) driver.start(driver.rate)
    const run = (): Promise<void> => scenario.run(stage, scenario.roundMs)
    await errors.capture(() => (scenario.ownRounds === true ? run().then(() => stage.recover()) : stage.repeat(run)))
    if (stopping.reason !== undefined && parts.disaster?.isUnrestored !== true) {
      // Repair the cluster even after an interrupt, because the user still wants to know whether anything was lost.
      await new ScenarioContext({ ...parts, stopping: new RunCancellation() }).recover()
    }
    // Wait only after the repair, because a request to a paused node ends only when the node resumes.
    await errors.tasksSettled()
    const stopped = Promise.all(stage.drivers.map((driver) => errors.capture(() => driver.stop())))
    await raceTimeout(realClockAndTimers.timers, stopped, SETTLE_MS_MAX)
  }
}
