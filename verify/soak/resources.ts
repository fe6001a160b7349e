// Samples the memory, file descriptors and CPU time of the product's processes.

import { appendFileSync, readdirSync, readlinkSync } from 'node:fs'
import { sampleProcess } from '../../harness/process-sample.ts'

export interface ResourceSample {
  readonly residentMiB: number
  /** Descriptors of files, and of everything else. The cache of open segments is so large that it would hide a leak of sockets. */
  readonly files: number
  readonly sockets: number
}

export interface Usage {
  readonly samples: ResourceSample[]
  /** The kernel's high-water mark of resident memory, over all of the process's lives. */
  peakMiB: number
  readonly cpuSecondsByPid: Map<number, number>
}

/** `sampleProcess` divides KiB by 1,000. */
const toMiB = (megabytes: number): number => Math.round((megabytes * 1000) / 1024)

function countDescriptors(pid: number): Pick<ResourceSample, 'files' | 'sockets'> {
  const targets = readdirSync(`/proc/${pid}/fd`).flatMap(
    (fd) => unlessGone(() => readlinkSync(`/proc/${pid}/fd/${fd}`)) ?? [],
  )
  const files = targets.filter((target) => target.startsWith('/')).length
  return { files, sockets: targets.length - files }
}

function unlessGone<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch (error) {
    if (['ENOENT', 'ESRCH'].includes((error as NodeJS.ErrnoException).code ?? '')) return undefined
    throw error
  }
}

export class ResourceMeter {
  readonly usage = new Map<string, Usage>()
  readonly #pids = new Map<string, () => number | undefined>()
  readonly #file: string

  /** Each sample is also appended to `file`, as a line of JSON. */
  constructor(file: string) {
    this.#file = file
  }

  /** `pid` returns undefined while the process is down. */
  watch(name: string, pid: () => number | undefined): void {
    this.#pids.set(name, pid)
    this.usage.set(name, { samples: [], peakMiB: 0, cpuSecondsByPid: new Map() })
  }

  sample(): void {
    for (const [name, usage] of this.usage) {
      const pid = this.#pids.get(name)!()
      if (pid === undefined) continue
      const read = unlessGone(() => ({ ...sampleProcess(pid), descriptors: countDescriptors(pid) }))
      if (read === undefined) continue
      const sample = { residentMiB: toMiB(read.residentMegabytes), ...read.descriptors }
      usage.samples.push(sample)
      usage.peakMiB = Math.max(usage.peakMiB, toMiB(read.peakMegabytes))
      usage.cpuSecondsByPid.set(pid, read.cpuSeconds)
      appendFileSync(
        this.#file,
        `${JSON.stringify({ at: new Date(), name, ...sample, cpuSeconds: read.cpuSeconds })}\n`,
      )
    }
  }
}
