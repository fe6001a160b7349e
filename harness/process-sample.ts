// Reads a process's CPU time and resident memory from /proc.

import { readFileSync } from 'node:fs'

export const ticksPerSecond = 100

export interface ProcessSample {
  readonly cpuSeconds: number
  readonly residentMegabytes: number
  readonly peakMegabytes: number
}

export function sampleProcess(pid: number): ProcessSample {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8')
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
  const status = readFileSync(`/proc/${pid}/status`, 'utf8')
  const kilobytes = (name: string): number => Number(new RegExp(`${name}:\\s+(\\d+)`).exec(status)?.[1] ?? 0)
  return {
    cpuSeconds: (Number(fields[11]) + Number(fields[12])) / ticksPerSecond,
    residentMegabytes: kilobytes('VmRSS') / 1000,
    peakMegabytes: kilobytes('VmHWM') / 1000,
  }
}
