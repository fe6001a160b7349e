// Publishes the outcomes of one share partition's jobs in three durable steps: persist the COMPLETING or FAILING state
// with the outcome, append the outcome to the events topic, persist the final state. So a job with a published outcome
// is never redelivered, and a crash between the last two steps only repeats that outcome (law R9.27).

import type { Env } from '#foundation/env/env.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { DeliveryRange } from '../delivery/delivery-ranges.ts'
import type { DeliveryWindow } from '../delivery/delivery-window.ts'
import type { PendingWrite } from '../pending-write-loop.ts'
import type { SharePartitionId, ShareSourceReplica } from '../ports.ts'
import type { JobEventTopics } from './event-topics.ts'

export interface OutcomeWriterOptions {
  readonly env: Pick<Env, 'clock'>
  readonly id: SharePartitionId
  readonly source: ShareSourceReplica
  readonly window: Pick<DeliveryWindow, 'endings' | 'rules'>
  readonly topics: JobEventTopics
  /** Makes the delivery window's state durable. */
  readonly flush: () => Promise<ErrorCode>
}

const PREPARE_INTERVAL_MS = 2000

export class OutcomeWriter implements PendingWrite {
  readonly #options: OutcomeWriterOptions
  #nextPrepareMs = -Infinity

  constructor(options: OutcomeWriterOptions) {
    this.#options = options
  }

  /** Creates the events topic whenever it is missing, because a worker must write a large result before it accepts. */
  prepare(): void {
    const { env, id, window, topics } = this.#options
    if (!window.rules.hasResults || env.clock.monotonicMs() < this.#nextPrepareMs) return
    this.#nextPrepareMs = env.clock.monotonicMs() + PREPARE_INTERVAL_MS
    void topics.prepare(id)
  }

  pending(): DeliveryRange[] {
    return this.#options.window.endings.publishing()
  }

  warn(error: string): void {
    this.#options.topics.warn(this.#options.id, error)
  }

  async attempt(ranges: readonly DeliveryRange[]): Promise<string | null> {
    const { id, source, window, topics } = this.#options
    if ((await this.commitOutcomes()) !== ErrorCode.NONE) return 'The share coordinator is not available.'
    const upTo = (await topics.hasStoppedResults(id)) ? Infinity : await topics.publish(id, source, ranges)
    if (typeof upTo === 'string') return upTo
    // Other jobs may have finished meanwhile, and have no outcome yet.
    for (const { firstOffset, lastOffset } of ranges) {
      if (firstOffset > upTo) break
      window.endings.finish({ firstOffset, lastOffset: Math.min(lastOffset, upTo) })
    }
    return null
  }

  /** The first step. */
  commitOutcomes(): Promise<ErrorCode> {
    return this.#options.flush()
  }
}
