// Lets one step of `chronik tier check` outlast the request that began it. A partition may have any number of segments and the store any
// latency, but a request must be answered within seconds. So the response to a step that is still running has no findings, and a cursor
// with which the next request waits for the same step.

import type { Env } from '../env/env.ts'
import { raceTimeout } from '../env/retry.ts'

/** Bounds the running steps that are remembered, since their callers may have gone away. */
const JOBS_MAX = 16
/** The `!` sorts before every partition id, so a node of an earlier version starts over and skips nothing. */
const CURSOR = /^!([0-9a-f]+):(.*)$/s

export type JobOutcome<Page> = { readonly page: Page } | { readonly cursor: string }

export class CheckJobs<Page> {
  readonly #env: Pick<Env, 'timers' | 'random'>
  /** By cursor, oldest first. */
  readonly #jobs = new Map<string, Promise<{ readonly page: Page }>>()

  constructor(env: Pick<Env, 'timers' | 'random'>) {
    this.#env = env
  }

  /** Waits for the step that `cursor` names. If this node is not running it, `step` is called with the position in the cursor. */
  async wait(
    cursor: string | undefined,
    withinMs: number,
    step: (after: string | undefined) => Promise<Page>,
  ): Promise<JobOutcome<Page>> {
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
