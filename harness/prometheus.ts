// Runs a real Prometheus as a process, and queries its HTTP API.

import { mkdirSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { Program } from './program.ts'

export interface Sample {
  readonly metric: Readonly<Record<string, string>>
  readonly value: readonly [number, string]
}

export interface AlertRule {
  readonly name: string
  /** The rule's expression as Prometheus parsed it. */
  readonly query: string
  readonly health: string
  readonly lastError?: string
  readonly alerts: readonly ActiveAlert[]
}

interface ActiveAlert {
  readonly state: 'pending' | 'firing'
  readonly labels: Readonly<Record<string, string>>
  readonly annotations: Readonly<Record<string, string>>
}

interface Target {
  readonly health: string
  readonly lastError: string
}

export interface PrometheusOptions {
  readonly directory: string
  readonly port: number
  readonly job: string
  /** The scrape targets, as host:port. */
  readonly targets: readonly string[]
  readonly ruleFile: string
}

export class Prometheus {
  readonly #options: PrometheusOptions
  #program: Program | undefined

  constructor(options: PrometheusOptions) {
    this.#options = options
  }

  /** Starts Prometheus with one-second scrape and evaluation intervals, and waits until it responds. */
  async start(): Promise<void> {
    const { directory, port, job, targets, ruleFile } = this.#options
    mkdirSync(directory, { recursive: true })
    const config = path.join(directory, 'prometheus.yml')
    // Write the config as JSON, which Prometheus accepts because JSON is valid YAML.
    writeFileSync(
      config,
      JSON.stringify({
        global: { scrape_interval: '1s', evaluation_interval: '1s' },
        rule_files: [ruleFile],
        scrape_configs: [{ job_name: job, static_configs: [{ targets }] }],
      }),
    )
    const args = [
      `--config.file=${config}`,
      `--storage.tsdb.path=${directory}/data`,
      `--web.listen-address=127.0.0.1:${port}`,
    ]
    this.#program = new Program('prometheus', args, { cwd: directory, logFile: path.join(directory, 'prometheus.out') })
    await this.#program.until('readiness', () => this.#isReady(), { timeoutMs: 20_000, pollMs: 50 })
  }

  async stop(): Promise<void> {
    await this.#program?.kill()
  }

  /** Runs an instant query. Throws Prometheus's error message if the query is invalid. */
  async query(expr: string): Promise<readonly Sample[]> {
    const { result } = await this.#ask<{ readonly result: readonly Sample[] }>('query', { query: expr })
    return result
  }

  async alertRules(): Promise<readonly AlertRule[]> {
    const { groups } = await this.#ask<{ readonly groups: readonly { readonly rules: readonly AlertRule[] }[] }>(
      'rules',
      { type: 'alert' },
    )
    return groups.flatMap(({ rules }) => rules)
  }

  async targets(): Promise<readonly Target[]> {
    const { activeTargets } = await this.#ask<{ readonly activeTargets: readonly Target[] }>('targets', {})
    return activeTargets
  }

  async #ask<T>(what: string, parameters: Readonly<Record<string, string>>): Promise<T> {
    const asked = new URLSearchParams(parameters)
    const response = await fetch(`${this.#url}/api/v1/${what}?${asked.toString()}`)
    const answer = (await response.json()) as { readonly data?: T; readonly error?: string }
    if (answer.data === undefined) {
      throw new Error(`${parameters['query'] ?? what}: ${answer.error ?? response.status}`)
    }
    return answer.data
  }

  async #isReady(): Promise<boolean> {
    try {
      return (await fetch(`${this.#url}/-/ready`)).ok
    } catch {
      return false // not listening yet
    }
  }

  get #url(): string {
    return `http://127.0.0.1:${this.#options.port}`
  }
}
