// Runs a shell command, and measures its whole process tree.

import { readFileSync } from 'node:fs'
import { sampleProcess } from '../../harness/process-sample.ts'
import { Program } from '../../harness/program.ts'

const SAMPLE_MS = 50
const TICKS_PER_SECOND = 100

export interface CommandCost {
  readonly output: string
  readonly seconds: number
  readonly firstOutputSeconds: number
  readonly cpuSeconds: number
  /** The peak resident memory of each process, in the order in which they started. */
  readonly peakMegabytes: readonly number[]
}

/** No other child of this process may end meanwhile, because its CPU time would be counted too. */
export async function measureCommand(script: string, env: NodeJS.ProcessEnv): Promise<CommandCost> {
  const [startMs, cpuBefore] = [performance.now(), cpuSecondsOfEndedChildren()]
  const elapsedSeconds = (): number => (performance.now() - startMs) / 1000
  const program = new Program('bash', ['-o', 'pipefail', '-c', script], { env })
  let firstOutputSeconds = NaN
  program.child.stdout!.once('data', () => (firstOutputSeconds = elapsedSeconds()))
  const peaks = new Map<number, number>()
  const sampler = setInterval(() => sampleTree(program.pid, peaks), SAMPLE_MS)
  const { code } = await program.ended.finally(() => clearInterval(sampler))
  if (code !== 0) throw program.failure(`ended with ${code}`)
  return {
    output: program.stdout,
    seconds: elapsedSeconds(),
    firstOutputSeconds,
    cpuSeconds: cpuSecondsOfEndedChildren() - cpuBefore,
    peakMegabytes: [...peaks.values()],
  }
}

function cpuSecondsOfEndedChildren(): number {
  const stat = readFileSync('/proc/self/stat', 'utf8')
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
  return (Number(fields[13]) + Number(fields[14])) / TICKS_PER_SECOND
}

function sampleTree(pid: number, peaks: Map<number, number>): void {
  try {
    peaks.set(pid, Math.max(peaks.get(pid) ?? 0, sampleProcess(pid).peakMegabytes))
    const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').match(/\d+/g) ?? []
    for (const child of children) sampleTree(Number(child), peaks)
  } catch (error) {
    // The process has just ended, and its last sample stands.
    if (!['ENOENT', 'ESRCH'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error
  }
}
