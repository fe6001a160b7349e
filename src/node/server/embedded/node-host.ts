// Connects a node to the program that embeds it: the options that the program gave, and the report of a fatal error.
//
// After a fatal error, the node *halts*: its I/O and timers stop, but the embedding process keeps running.

import type { Readiness } from '#node/admin/cluster-admin.ts'
import type { Env } from '#foundation/env/env.ts'
import type { HaltingEnv } from '#foundation/env/node/embedded/halting-env.ts'
import { createEmbeddedEnv, resolveInHostProgram } from '#foundation/env/node/embedded/host-program.ts'
import { warnHostProgram } from '#foundation/env/node/embedded/host-warning.ts'
import type { CleanupStack } from '../cleanup-stack.ts'
import type { ChronikOptions } from '../options.ts'
import { findData, passRollbackTo } from '../storage/find-data.ts'
import { checkOptionTypes } from './option-types.ts'

/** The components whose resources do not come from `Env`, the node's interface to disk, network and timers. */
const OUTSIDE_ENV = ['http', 'temporary directory']

export class EmbeddedNodeHost {
  /** Resolves after a fatal error, once the node has released everything. */
  readonly failed: Promise<Error>
  readonly #options: ChronikOptions
  readonly #halting: HaltingEnv

  /** Throws OptionsError. */
  constructor(options: ChronikOptions, closing: CleanupStack) {
    for (const warning of checkOptionTypes(options)) warnHostProgram(`Chronik.start: ${warning}`)
    const { dataDir, chaosReportsDir } = options
    this.#options = {
      ...options,
      ...(dataDir === undefined ? {} : { dataDir: resolveInHostProgram(dataDir) }),
      ...(chaosReportsDir === undefined ? {} : { chaosReportsDir: resolveInHostProgram(chaosReportsDir) }),
    }
    this.#halting = createEmbeddedEnv()
    this.failed = this.#halting.halted.then(async (failure) => {
      const leftOver = await closing.abandon(OUTSIDE_ENV)
      if (leftOver !== undefined) this.env.log.warn(leftOver.message)
      return failure
    })
  }

  get env(): Env {
    return this.#halting.env
  }

  /** The program's options, with the directory that holds the node's data. */
  async resolveOptions(): Promise<ChronikOptions> {
    const { dataDir } = this.#options
    if (dataDir === undefined) return this.#options
    const { directory = dataDir, warnings } = await findData(this.env.disk, [dataDir])
    for (const warning of warnings) warnHostProgram(`Chronik.start: ${warning.replace('log.dirs', 'dataDir')}`)
    await passRollbackTo(this.env.disk, directory, dataDir)
    return { ...this.#options, dataDir: directory }
  }

  /** Undefined unless the node has halted. */
  whyNotReady(): Readiness | undefined {
    const { failure } = this.#halting
    return failure && { ready: false, reason: failure.message }
  }

  /**
   * Runs `work`, unless the node has halted. Rejects with the fatal error if there is one, because `work` may then
   * never end.
   */
  async unlessFailed<T>(work: () => Promise<T>): Promise<T> {
    const running = this.#halting.failure === undefined ? work() : undefined
    await Promise.race([Promise.allSettled([running]), this.failed])
    if (running === undefined || this.#halting.failure !== undefined) throw await this.failed
    return running
  }
}
