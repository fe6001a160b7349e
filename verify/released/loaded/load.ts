// Runs the applications of load.py, and reports what they have seen.

import path from 'node:path'
import { installIcebergPython } from '../../../harness/iceberg/install.ts'
import { Program } from '../../../harness/program.ts'
import { type Site, WAIT_MS } from './site.ts'

export interface NumberedRecord {
  readonly partition: number
  readonly offset: number
  readonly id: number
}

export interface KeyedRecord {
  readonly offset: number
  readonly key: string
  readonly value: string | null
}

export interface Seen {
  /** The records of `events` that the producer got an acknowledgement for. */
  readonly acknowledged: readonly NumberedRecord[]
  /** The producers' errors. */
  readonly failed: readonly string[]
  /** The ids that the share group received, including redeliveries. */
  readonly worked: readonly number[]
  /** The committed records of `orders` that the consumer group received. */
  readonly read: readonly NumberedRecord[]
  /** The acknowledged records of the topic `latest`. */
  readonly latest: readonly KeyedRecord[]
  /** The committed records of the topic `balances`. */
  readonly balances: readonly KeyedRecord[]
}

export class Load {
  readonly #program: Program
  readonly #nextLine: () => Promise<string>

  private constructor(program: Program) {
    this.#program = program
    this.#nextLine = program.lineReader()
  }

  static async start(site: Site): Promise<Load> {
    const script = path.join(import.meta.dirname, 'load.py')
    const args = [script, site.file('app.kcat'), site.bootstrap, `${site.url}/schema-registry`]
    return new Load(new Program(await installIcebergPython(), args, { env: { HOME: site.file('.') } }))
  }

  /** Returns what the applications have seen when the request is carried out. */
  ask(request: 'report' | 'stop producing' | 'stop consuming'): Promise<Seen> {
    return this.#call(request)
  }

  /** Waits until every application has processed what is acknowledged now, and `more` records beyond it. */
  async catchUp(more: number): Promise<void> {
    const count = () => this.#call<{ acknowledged: number; processed: number }>('count')
    const wanted = (await count()).acknowledged + more
    const probe = async (): Promise<boolean> => (await count()).processed >= wanted
    await this.#program.until(`${wanted} records in both groups`, probe, { pollMs: 500 })
  }

  async #call<T>(request: string): Promise<T> {
    this.#program.write(`${request}\n`)
    const line = this.#nextLine()
    await this.#program.killUnless(line, WAIT_MS)
    return JSON.parse(await line) as T
  }
}
