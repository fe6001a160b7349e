// What the actors of one seed of the operator simulation share: the simulated world, the object store, the clusters, and the findings.

import { AssertionError } from '../../../../src/base/assert.ts'
import type { Cluster } from '../../../../src/client/cluster.ts'
import type { Env } from '../../../../src/env/env.ts'
import { SIM_EPOCH_MS } from '../../../../src/env/sim/sim-clock.ts'
import type { Simulation } from '../../../../src/env/sim/simulation.ts'
import { SimS3 } from '../../../../src/objects/testing/sim-s3.ts'
import { type Problem, textOf } from '../../world/problems.ts'
import type { OperatorPlan } from './plan.ts'
import { Site, type SiteOptions } from './site.ts'

const REQUEST_TIMEOUT_MS = 3_000
const POLL_MS = 50
/** No command may fail with one of these: they are bugs, where any other error is a message for the operator. */
const DEFECTS = [AssertionError, TypeError, RangeError, ReferenceError]

export type Outcome<T> =
  | { readonly kind: 'done'; readonly value: T }
  | { readonly kind: 'failed'; readonly error: unknown }
  | { readonly kind: 'killed' }

export interface Command<T> {
  readonly outcome: Promise<Outcome<T>>
  /** SIGKILL. */
  kill(): void
}

export class OperatorWorld {
  readonly simulation: Simulation
  readonly plan: OperatorPlan
  readonly store: SimS3
  readonly sites: Site[] = []
  readonly problems: Problem[] = []
  /** What happened, in order, for whoever studies one seed. */
  readonly story: string[] = []
  /** `healed`: there are no more faults. `over`: producers and background jobs end. */
  phase: 'working' | 'healed' | 'over' = 'working'
  commands = 0
  acknowledged = 0

  constructor(simulation: Simulation, plan: OperatorPlan) {
    this.simulation = simulation
    this.plan = plan
    this.store = new SimS3(simulation)
  }

  /** The wall clock of every host. */
  get nowMs(): number {
    return Math.floor(SIM_EPOCH_MS + this.simulation.nowMs)
  }

  /** The clusters whose records count: neither lost nor clones. */
  get liveSites(): readonly Site[] {
    return this.sites.filter(({ endedMs, options }) => endedMs === undefined && !options.mayRefuse)
  }

  addSite(options: SiteOptions): Site {
    const site = new Site(this, options)
    this.sites.push(site)
    return site
  }

  note(text: string): void {
    this.simulation.trace(text)
    this.story.push(`${this.simulation.nowMs.toFixed(0)} ms: ${text}`)
  }

  report(problem: Problem): void {
    this.note(`FOUND ${problem.name}: ${problem.where}`)
    this.problems.push(problem)
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.simulation.after(ms, resolve))
  }

  async until(holds: () => boolean): Promise<void> {
    while (!holds()) await this.sleep(POLL_MS)
  }

  clientOf(site: Site, env: Env): Cluster {
    return site.cluster.client(env, { requestTimeoutMs: REQUEST_TIMEOUT_MS })
  }

  /** Runs `body` as a process of its own with a client of the site. */
  command<T>(name: string, site: Site, body: (client: Cluster, env: Env) => Promise<T>): Command<T> {
    this.commands += 1
    const host = this.simulation.host(`${name}-${this.commands}`)
    const env = host.boot()
    const { promise: outcome, resolve } = Promise.withResolvers<Outcome<T>>()
    const end = (how: Outcome<T>): void => {
      host.kill()
      resolve(how)
    }
    body(this.clientOf(site, env), env).then(
      (value) => end({ kind: 'done', value }),
      (error: unknown) => {
        if (DEFECTS.some((defect) => error instanceof defect)) {
          this.report({ name: 'client-failed', where: name, text: textOf(error) })
        }
        end({ kind: 'failed', error })
      },
    )
    return { outcome, kill: () => end({ kind: 'killed' }) }
  }
}

export const describeOutcome = (outcome: Outcome<unknown>): string =>
  outcome.kind === 'failed' ? `failed: ${String(outcome.error)}` : outcome.kind
