// The CPU cores and memory available to this process, taking CPU affinity and Linux cgroup limits into account.

import { readFileSync } from 'node:fs'
import { availableParallelism, totalmem } from 'node:os'

export interface Resources {
  /** May be fractional under a CPU quota. */
  readonly cores: number
  readonly memoryBytes: number
}

export function availableResources(): Resources {
  const limits = cgroupLimits(readIfVisible)
  return {
    cores: Math.min(availableParallelism(), limits.cores),
    memoryBytes: Math.min(totalmem(), limits.memoryBytes),
  }
}

/** The lowest limits of the process's cgroups and their ancestors, v1 or v2; Infinity where there is none. */
export function cgroupLimits(read: (path: string) => string): Resources {
  const cores: number[] = []
  const memory: number[] = []
  for (const [, controllers = '', path = ''] of read('/proc/self/cgroup').matchAll(/^\d+:([^:]*):(.*)$/gm)) {
    const names = path.split('/')
    for (let depth = names.length; depth > 0; depth--) {
      const directory = ['/sys/fs/cgroup', controllers, ...names.slice(0, depth)].filter(Boolean).join('/')
      const value = (name: string): number => Number(read(`${directory}/${name}`))
      const [quota, period] = read(`${directory}/cpu.max`).split(' ')
      cores.push(Number(quota) / Number(period), value('cpu.cfs_quota_us') / value('cpu.cfs_period_us'))
      memory.push(value('memory.max'), value('memory.high'), value('memory.limit_in_bytes'))
    }
  }
  return { cores: lowest(cores), memoryBytes: lowest(memory) }
}

/** "max", -1 and a missing file all mean that there is no limit. */
const lowest = (limits: readonly number[]): number => Math.min(...limits.filter((one) => one > 0))

function readIfVisible(path: string): string {
  try {
    return readFileSync(path, 'utf8')
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'ENOENT' || code === 'EACCES') return ''
    throw error
  }
}
