// Stores the results of a run: one file per workload, and one with the measurement conditions. An interrupted run resumes from them.

import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import type { BenchMetricName, BenchMetricValues } from './figures.ts'
import type { SystemName } from './systems/systems.ts'

/** The conditions that must be equal for results to be comparable. */
export interface RunConditions {
  readonly hardware: string
  readonly warmupSeconds: number
  readonly seconds: number
  readonly backlogMegabytes: number
}

export interface MachineThroughputLimits {
  /** The disk's throughput for 1 MB writes of random data, with an fdatasync after each. */
  readonly diskMegabytesPerSecond: number
  readonly loopbackMegabytesPerSecond: number
}

export interface BenchRound {
  readonly round: number
  readonly system: SystemName
  /** The commit that was measured. */
  readonly commit: string
  readonly at: string
  readonly figures: BenchMetricValues
  /** Disk and loopback throughput, measured just before the round. */
  readonly limits: MachineThroughputLimits
  /** The average number of busy cores on the whole machine, including clients and servers. */
  readonly busyCores: number
}

const CIRCUMSTANCES = 'circumstances.json'

export class BenchResults {
  readonly directory: string
  readonly circumstances: RunConditions

  /** Throws if the directory holds results that were measured under other conditions. */
  constructor(directory: string, circumstances: RunConditions) {
    this.directory = directory
    this.circumstances = circumstances
    mkdirSync(directory, { recursive: true })
    const file = path.join(directory, CIRCUMSTANCES)
    const text = `${JSON.stringify(circumstances, null, 2)}\n`
    if (existsSync(file) && readFileSync(file, 'utf8') !== text) {
      throw new Error(
        `${directory} holds results that were measured under other circumstances (${CIRCUMSTANCES}): choose another --out, or remove them`,
      )
    }
    writeFileSync(file, text)
  }

  static open(directory: string): BenchResults {
    const file = path.join(directory, CIRCUMSTANCES)
    return new BenchResults(directory, JSON.parse(readFileSync(file, 'utf8')) as RunConditions)
  }

  #file(workload: string): string {
    return path.join(this.directory, `${workload}.json`)
  }

  rounds(workload: string): BenchRound[] {
    const file = this.#file(workload)
    return existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as BenchRound[]) : []
  }

  has(workload: string, round: number, system: SystemName): boolean {
    return this.rounds(workload).some((one) => one.round === round && one.system === system)
  }

  add(workload: string, round: BenchRound): void {
    const all = [...this.rounds(workload), round]
    writeFileSync(this.#file(workload), `${JSON.stringify(all, null, 1)}\n`)
  }
}

export function benchMetricValuesOf(rounds: readonly Pick<BenchRound, 'figures'>[], figure: BenchMetricName): number[] {
  return rounds.flatMap(({ figures }) => figures[figure] ?? [])
}
