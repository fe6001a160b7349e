// Warms the brokers up for a workload, and then measures them in alternating rounds. All brokers share one core, but only one is under
// load at a time.

import { runOrThrow, sleep } from '#commands/testbed/processes/process.ts'
import { formatBenchMetrics } from '../figures.ts'
import { isBare, type MeasuredSystem, type PassConditions, type PassResult, type PinnedSystem } from './pass.ts'
import type { PinnedWorkload } from './workloads/workload.ts'

export interface RoundsOptions {
  readonly rounds: number
  /** Overrides the workload's duration of a round. */
  readonly seconds: number | undefined
  /** The time for the warm-ups of all brokers together, in their order. Each gets an equal share of what is left. */
  readonly warmUpSecondsMax: number
  /** V8's compiler has no threads of its own to watch, and a new node gains too gradually for two noisy passes to show it. */
  readonly passesPerNodeMin: number
  readonly perfFile: string | undefined
}

export interface SystemRounds {
  readonly system: PinnedSystem
  /** The version that `release` ran, unless it was another checkout. */
  readonly version?: string
  readonly warmUpSeconds: number
  /** False if the warm-up reached its time limit first. */
  readonly isWarm: boolean
  readonly rounds: PassResult[]
}

const WARM_UP_PASS_SECONDS = 1.5
/** A broker is warm when a pass is at most this much faster than the best before it, and its JIT compiler is nearly idle. */
const WARM_GAIN_MAX = 1.05
const WARM_COMPILER_SHARE_MAX = 0.05
const QUIET_INTERVAL_MS = 200
const QUIET_SHARE_MAX = 0.1
const QUIET_MS_MAX = 2000
const GENERATOR_SHARE_MAX = 0.9
const GENERATOR_LATE_MS_MAX = 5

/** True if the generator was saturated or late, so that the broker might have done better. */
export const wasGeneratorLimiting = ({ generatorShare, generatorLateMs }: PassConditions): boolean =>
  generatorShare > GENERATOR_SHARE_MAX || generatorLateMs > GENERATOR_LATE_MS_MAX

/** `passes` are the warm-up passes so far, oldest first. */
export function isWarm(passes: readonly Pick<PassConditions, 'workPerCpuSecond' | 'compilerShare'>[]): boolean {
  const last = passes.at(-1)
  if (last === undefined || passes.length < 2) return false
  const best = Math.max(...passes.slice(0, -1).map((pass) => pass.workPerCpuSecond))
  return last.workPerCpuSecond <= best * WARM_GAIN_MAX && last.compilerShare <= WARM_COMPILER_SHARE_MAX
}

export async function measureInRounds(
  workload: PinnedWorkload,
  brokers: readonly MeasuredSystem[],
  options: RoundsOptions,
): Promise<SystemRounds[]> {
  const results = new Map<MeasuredSystem, SystemRounds>()
  let secondsLeft = options.warmUpSecondsMax
  for (const [i, broker] of brokers.entries()) {
    await broker.ensureTopic(workload)
    await waitUntilQuiet(brokers)
    // The bare server has so little code that its first pass warms it up.
    const sharing = brokers.slice(i).filter(({ system }) => !isBare(system))
    const secondsMax = isBare(broker.system) ? Infinity : secondsLeft / sharing.length
    const warm = await warmUp(workload, broker, { ...options, secondsMax })
    results.set(broker, warm)
    secondsLeft -= warm.warmUpSeconds
  }
  const pass = { seconds: options.seconds ?? workload.seconds, isWarmUp: false, perfFile: options.perfFile }
  for (let round = 1; round <= options.rounds; round++) {
    for (const broker of round % 2 === 1 ? brokers : brokers.toReversed()) {
      await waitUntilQuiet(brokers)
      const result = await broker.runPass(workload, pass)
      results.get(broker)?.rounds.push(result)
      console.log(formatPass(`round ${round}`, broker, result))
    }
  }
  return [...results.values()]
}

async function warmUp(
  workload: PinnedWorkload,
  broker: MeasuredSystem,
  { secondsMax, passesPerNodeMin }: { readonly secondsMax: number; readonly passesPerNodeMin: number },
): Promise<SystemRounds> {
  const passes: PassConditions[] = []
  const startMs = performance.now()
  const elapsedSeconds = () => (performance.now() - startMs) / 1000
  const isDone = () =>
    isBare(broker.system) ? passes.length > 0 : broker.passesPerNode >= passesPerNodeMin && isWarm(passes)
  while (!isDone() && elapsedSeconds() < secondsMax) {
    const result = await broker.runPass(workload, { seconds: WARM_UP_PASS_SECONDS, isWarmUp: true })
    passes.push(result.conditions)
    console.log(formatPass('warm-up', broker, result))
  }
  return { system: broker.system, warmUpSeconds: elapsedSeconds(), isWarm: isDone(), rounds: [] }
}

/** Lets the brokers finish deleting and compiling, and flushes dirty pages, so that no round pays for the one before it. */
async function waitUntilQuiet(brokers: readonly MeasuredSystem[]): Promise<void> {
  const cpuSeconds = () => brokers.reduce((sum, broker) => sum + broker.cpuSeconds(), 0)
  for (let waitedMs = 0; waitedMs < QUIET_MS_MAX; waitedMs += QUIET_INTERVAL_MS) {
    const before = cpuSeconds()
    await sleep(QUIET_INTERVAL_MS)
    if (waitedMs > 0 && cpuSeconds() - before <= (QUIET_SHARE_MAX * QUIET_INTERVAL_MS) / 1000) break
  }
  await runOrThrow('sync', [])
}

function formatPass(label: string, { system }: MeasuredSystem, { figures, conditions }: PassResult): string {
  const percent = (share: number) => `${Math.round(share * 100)}%`
  const { brokerShare, compilerShare, generatorShare, generatorLateMs } = conditions
  const notes = [
    `broker ${percent(brokerShare)}`,
    ...(compilerShare > 0 ? [`its JIT compiler ${percent(compilerShare)}`] : []),
    `generator ${percent(generatorShare)}`,
    ...(generatorLateMs > 0 ? [`${generatorLateMs.toFixed(1)} ms late`] : []),
    ...(wasGeneratorLimiting(conditions) ? ['LIMITED BY THE GENERATOR'] : []),
  ]
  return `  ${label} ${system.padEnd(13)} ${formatBenchMetrics(figures).join('; ')} (${notes.join(', ')})`
}
