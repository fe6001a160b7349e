// Lets one step of `chronik tier check` run longer than the request that started it. A step can take arbitrarily long,
// but a request must be answered within seconds. So if the step is still running, the response has no findings, only a
// cursor that the next request uses to keep waiting.
//
// Each step checks one page of partitions.

import type { Env } from '#foundation/env/env.ts'
import { raceTimeout } from '#foundation/env/retry.ts'

/**
 * The most running steps that are remembered. The limit is needed because a caller may never come back for its result.
 */
const JOBS_MAX = 16
/** Matches the cursor of a running step. No partition id begins with `!`. */
const CURSOR = /^!([0-9a-f]+):(.*)$/s

export type TierCheckJobOutcome<Page> = { readonly page: Page } | { readonly cursor: string }

export class TierCheckJobs<Page> {
  readonly #env: Pick<Env, 'timers' | 'random'>
  /** By cursor, oldest first. */
  readonly #jobs = new Map<string, Promise<{ readonly page: Page }>>()

  constructor(env: Pick<Env, 'timers' | 'random'>) {
    this.#env = env
  }

  /**
   * Waits up to `withinMs` for the running step that `cursor` names. If this node has no such step, calls `step` to
   * start one at the cursor's position.
   */
  async wait(
    cursor: string | undefined,
    withinMs: number,
    step: (after: string | undefined) => Promise<Page>,
  ): Promise<TierCheckJobOutcome<Page>> {
    const after = CURSOR.exec(cursor ?? '')?.[2] ?? cursor
    const job = this.#jobs.get(cursor ?? '') ?? step(after).then((page) => ({ page }))
    this.#jobs.delete(cursor ?? '')
    const done = await raceTimeout(this.#env.timers, job, withinMs)
    if (done !== undefined) return done
    const next = `!${Buffer.from(this.#env.random.bytes(8)).toString('hex')}:${after ?? ''}`
    this.#jobs.set(next, job)
    if (this.#jobs.size > JOBS_MAX) this.#jobs.delete(this.#jobs.keys().next().value!)
    return { cursor: next }
  }
}
