// One pass of a workload against a running system, and its measurement.

import { performance } from 'node:perf_hooks'
import { sleep } from '#commands/testbed/processes/process.ts'
import { sampleProcess } from '../../harness/process-sample.ts'
import { Program } from '../../harness/program.ts'
import type { BenchMetricValues } from '../figures.ts'
import { threadCpuSeconds } from './cores.ts'
import { type LoadTarget, percentile } from './generator/load.ts'
import type { Measurement, Pass, PinnedWorkload } from './workloads/workload.ts'

export const BROKER_SYSTEMS = ['chronik', 'release', 'kafka'] as const
/** The bare server appends to growing files through the page cache, or past it, or overwrites its files. */
export const BARE_SYSTEMS = ['bare', 'bare-direct', 'bare-recycled'] as const
export type BareSystem = (typeof BARE_SYSTEMS)[number]
/** `kafka-flush` is the same warm Kafka, with topics that fsync each append. */
export type PinnedSystem = (typeof BROKER_SYSTEMS)[number] | BareSystem | 'kafka-flush'

export const isBare = (system: PinnedSystem): system is BareSystem => BARE_SYSTEMS.some((bare) => bare === system)

const LEAD_IN_MS = 300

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

/** A system that takes turns in the rounds. */
export interface MeasuredSystem {
  readonly system: PinnedSystem
  /** The number of passes so far, over all workloads, divided by the number of nodes that have shared them. */
  readonly passesPerNode: number
  start(): Promise<void>
  stop(): Promise<void>
  cpuSeconds(): number
  logTail(): string
  /** Creates and fills the workload's topic, unless it exists. */
  ensureTopic(workload: PinnedWorkload): Promise<LoadTarget>
  /** Deletes the current workload's topic, if there is one. */
  deleteTopic(): Promise<void>
  runPass(workload: PinnedWorkload, options: PassOptions): Promise<PassResult>
}

interface PassTarget extends Pick<Pass, 'load' | 'directory' | 'withCluster' | 'hasLogs'> {
  readonly pids: readonly number[]
  readonly compilerThreads: readonly string[]
  endOffsets(): Promise<number[]>
}

export const cpuSecondsOf = (pids: readonly number[]): number =>
  pids.reduce((sum, pid) => sum + sampleProcess(pid).cpuSeconds, 0)

export async function runPass(workload: PinnedWorkload, options: PassOptions, target: PassTarget): Promise<PassResult> {
  let conditions: PassConditions | undefined
  const figures = await target.load.run(async () =>
    workload.run({
      ...target,
      ...options,
      endOffsets: await target.endOffsets(),
      measure: async (act) => {
        const measured = await measure(target, options, act)
        conditions = measured.conditions
        return measured.measurement
      },
    }),
  )
  if (conditions === undefined) throw new Error(`${workload.name} measured nothing`)
  return { figures, conditions }
}

async function measure(
  { load, pids, compilerThreads }: PassTarget,
  { seconds, perfFile }: PassOptions,
  act: (() => Promise<unknown>) | undefined,
): Promise<{ readonly measurement: Measurement; readonly conditions: PassConditions }> {
  const perf =
    perfFile === undefined ? undefined : new Program('perf', ['record', '-g', '-o', perfFile, '-p', pids.join()])
  if (act === undefined) await sleep(LEAD_IN_MS)
  const compilerBefore = threadCpuSeconds(compilerThreads)
  const before = { cpu: cpuSecondsOf(pids), completed: load.completed, loop: performance.eventLoopUtilization() }
  const fromMs = performance.now()
  await (act?.() ?? sleep(seconds * 1000))
  const toMs = performance.now()
  const elapsed = (toMs - fromMs) / 1000
  const completed = load.completed - before.completed
  const cpuSeconds = cpuSecondsOf(pids) - before.cpu
  const compilerSeconds = threadCpuSeconds(compilerThreads) - compilerBefore
  const generatorShare = performance.eventLoopUtilization(before.loop).utilization
  await load.drain()
  if (perf?.hasEnded === true) throw perf.failure('ended early')
  await perf?.stop('SIGINT')
  if (completed === 0) throw new Error(`nothing was completed in ${elapsed.toFixed(1)} s`)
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
