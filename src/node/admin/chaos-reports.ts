// Reads `chronik chaos` reports from a configured directory. Each report is a subdirectory with `report.json` and
// `report.html`. Only names in the directory listing are accepted, which prevents path traversal.

import { tryParseJson } from '#foundation/base/try-parse.ts'
import { type Disk, DiskError } from '#foundation/env/disk.ts'
import { readFileIfExists } from '#log/storage/files.ts'

/** The fields of a report that the list shows. */
export interface ReportSummary {
  readonly id: string
  readonly scenario: string
  readonly startedMs: number
  readonly durationMs: number
  readonly verdict: {
    readonly ok: boolean
    readonly outcome: 'passed' | 'failed' | 'inconclusive'
    readonly headline: string
  }
  readonly anomalies: number
  readonly acknowledged: number
}

const FILES = { json: 'report.json', html: 'report.html' } as const
const BYTES_MAX = 64 * 1024 * 1024
const LISTED_MAX = 200

export class ChaosReports {
  readonly directory: string | undefined
  readonly #disk: Disk
  /** Summaries cached by name and size, because reports are large and immutable. */
  #known = new Map<string, ReportSummary | undefined>()

  constructor(disk: Disk, directory: string | undefined) {
    this.#disk = disk
    this.directory = directory
  }

  /** Lists reports, newest first, skipping invalid and incomplete ones. Rejects with DiskError. */
  async list(): Promise<readonly ReportSummary[]> {
    const known = new Map<string, ReportSummary | undefined>()
    for (const name of (await this.#names()).toReversed().slice(0, LISTED_MAX)) {
      const found = await this.#disk.stat(`${this.directory}/${name}/${FILES.json}`)
      if (found?.kind !== 'file' || found.bytes > BYTES_MAX) continue
      const key = `${name}/${found.bytes}`
      known.set(key, this.#known.has(key) ? this.#known.get(key) : await this.#summary(name))
    }
    this.#known = known
    return [...known.values()].filter((summary) => summary !== undefined).toSorted((a, b) => b.startedMs - a.startedMs)
  }

  /** Returns undefined if the report does not exist. Rejects with DiskError. */
  async read(id: string, as: keyof typeof FILES): Promise<string | undefined> {
    if (!(await this.#names()).includes(id)) return undefined
    const path = `${this.directory}/${id}/${FILES[as]}`
    const found = await this.#disk.stat(path)
    if (found?.kind !== 'file' || found.bytes > BYTES_MAX) return undefined
    const bytes = await readFileIfExists(this.#disk, path)
    return bytes === undefined ? undefined : new TextDecoder().decode(bytes)
  }

  async #names(): Promise<readonly string[]> {
    if (this.directory === undefined) return []
    try {
      const entries = await this.#disk.list(this.directory)
      return entries.filter(({ kind }) => kind === 'directory').map(({ name }) => name)
    } catch (error) {
      if (error instanceof DiskError && error.code === 'ENOENT') return []
      throw error
    }
  }

  async #summary(name: string): Promise<ReportSummary | undefined> {
    const text = await this.read(name, 'json')
    return text === undefined ? undefined : summaryOf(name, tryParseJson(text))
  }
}

function summaryOf(id: string, value: unknown): ReportSummary | undefined {
  const { scenario, startedMs, durationMs, verdict, anomalies, totals } = fieldsOf(value)
  const { ok, outcome, headline } = fieldsOf(verdict)
  const { acknowledged } = fieldsOf(totals)
  if (outcome !== 'passed' && outcome !== 'failed' && outcome !== 'inconclusive') return undefined
  if (typeof scenario !== 'string' || typeof headline !== 'string') return undefined
  if (typeof ok !== 'boolean' || !Array.isArray(anomalies)) return undefined
  const numbers = [startedMs, durationMs, acknowledged].map(Number)
  const [started = 0, duration = 0, records = 0] = numbers
  if (!numbers.every(Number.isFinite)) return undefined
  return {
    id,
    scenario,
    startedMs: started,
    durationMs: duration,
    verdict: { ok, outcome, headline },
    anomalies: anomalies.length,
    acknowledged: records,
  }
}

function fieldsOf(value: unknown): Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : {}
}
