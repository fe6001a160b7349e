// Decides which jobs must wait for a `Queue`'s removals. A removal that finds no delayed job looks in the queue, which
// takes seconds while its group has no coordinator. It would find a later job with its id too, and may free a
// deduplication id. Other jobs don't wait for that.

import { jobIdOfSchedule } from '#foundation/base/features/job-ids.ts'
import type { JobRecord } from './job-record.ts'

export class PendingRemovals {
  /** By the job's id. A removal ends after the earlier ones with its id. */
  readonly #last = new Map<string, Promise<unknown>>()
  #all: Promise<unknown> | undefined

  /** `ended` never rejects. */
  add(id: string, ended: Promise<unknown>): void {
    const own = Promise.all([this.#last.get(id), ended]).then(() => {
      if (this.#last.get(id) === own) this.#last.delete(id)
    })
    this.#last.set(id, own)
    this.#all = Promise.all([this.#all, own]).then(() => undefined)
  }

  /** Resolves once the removals that can affect the job have ended. Undefined if there are none. */
  before({ scheduleId, features }: JobRecord): Promise<unknown> | undefined {
    if (scheduleId === undefined || this.#last.size === 0) return undefined
    // A scheduler's jobs have ids of their own.
    if (features.includes('deduplication') || features.includes('repeat')) return this.#all
    return this.#last.get(jobIdOfSchedule(scheduleId)) ?? this.#last.get(scheduleId)
  }
}
