// Prints the soak's progress, and collects the results of its checks.

import { alignTableRows } from '#commands/cli-common/terminal/text-table.ts'
import { judgeLevel } from './level.ts'
import type { ResourceSample, Usage } from './resources.ts'

/** What the last third may add to the middle one, beyond a tenth. */
const SLACK: ResourceSample = { residentMiB: 16, files: 16, sockets: 8 }
const UNITS = { residentMiB: 'MiB', files: 'open files', sockets: 'sockets and pipes' } as const

export class Report {
  hasFailed = false
  readonly #startMs = performance.now()
  readonly #lines: string[] = []

  say(text: string): void {
    const seconds = Math.floor((performance.now() - this.#startMs) / 1000)
    console.log(`${String(Math.floor(seconds / 60)).padStart(3)}:${String(seconds % 60).padStart(2, '0')}  ${text}`)
  }

  check(name: string, measured: string, problems: readonly string[]): void {
    this.hasFailed ||= problems.length > 0
    this.#add(problems.length > 0 ? 'FAILED' : 'ok', name, [measured, ...problems].join('\n          '))
  }

  /** Reports a check that this run can't decide. */
  skip(name: string, why: string): void {
    this.#add('skipped', name, why)
  }

  checkLevel(name: string, { samples }: Usage): void {
    for (const resource of Object.keys(SLACK) as (keyof ResourceSample)[]) {
      const series = samples.map((sample) => sample[resource])
      const { middle, late, limit, isLevel } = judgeLevel(series, SLACK[resource])
      const measured = `${middle}, then ${late} ${UNITS[resource]}; the limit is ${Math.floor(limit)}`
      this.check(`${name} levels off`, measured, isLevel ? [] : ['it keeps growing'])
    }
  }

  print(usage: ReadonlyMap<string, Usage>): void {
    const rows = [...usage].map(([name, { samples, peakMiB, cpuSecondsByPid }]) => {
      const { residentMiB = 0, files = 0, sockets = 0 } = samples.at(-1) ?? {}
      const cpuSeconds = Math.round([...cpuSecondsByPid.values()].reduce((sum, one) => sum + one, 0))
      return [name, peakMiB, residentMiB, files, sockets, cpuSecondsByPid.size, cpuSeconds].map(String)
    })
    const head = ['process', 'peak MiB', 'last MiB', 'open files', 'sockets', 'lives', 'CPU s']
    console.log(['', ...alignTableRows([head, ...rows]), '', ...this.#lines].join('\n'))
  }

  #add(result: string, name: string, text: string): void {
    this.#lines.push(`${result.padEnd(8)}${name}: ${text}`)
    this.say(result === 'ok' ? `ok: ${name}` : this.#lines.at(-1)!)
  }
}
