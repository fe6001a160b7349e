// Writes the dead letters of one share partition in three durable steps: persist the ARCHIVING state, append the dead
// letter, persist the ARCHIVED state. So a record with a dead letter is never redelivered, and no record is archived
// without its dead letter. A failed step is retried indefinitely. A crash between the last two steps writes the dead
// letter twice.
//
// A failed record is *uncopied* if no dead letter has its contents, or if only its own topic has deletion protection. A
// queue keeps such a record from retention.

import type { ShareConfigs } from '#foundation/base/config/topic/queue-configs.ts'
import { DEAD_LETTER_BYTES_MAX } from '#foundation/base/features/queue-terms.ts'
import type { Env } from '#foundation/env/env.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { DeliveryRange } from '../delivery/delivery-ranges.ts'
import type { DeliveryWindow } from '../delivery/delivery-window.ts'
import type { PendingWrite } from '../pending-write-loop.ts'
import type { SharePartitionId, ShareSourceReplica } from '../ports.ts'
import { buildDeadLetters } from './dead-letter-batch.ts'
import { type DeadLetterTopics, formatShareOutcome } from './dead-letter-topics.ts'

export interface DeadLetterWriterOptions {
  readonly env: Pick<Env, 'clock'>
  readonly id: SharePartitionId
  readonly source: ShareSourceReplica
  readonly window: Pick<DeliveryWindow, 'endings' | 'failureHistory'>
  readonly topics: DeadLetterTopics
  readonly configs: () => ShareConfigs
  /** Makes the delivery window's state durable. */
  readonly flush: () => Promise<ErrorCode>
}

const LOOP_CHECK_INTERVAL_MS = 60_000

export class DeadLetterWriter implements PendingWrite {
  readonly #options: DeadLetterWriterOptions
  /** True if the previous batch exceeded the topic's size limit after the topic compressed it. */
  #wasTooLarge = false
  #nextLoopCheckMs = -Infinity

  constructor(options: DeadLetterWriterOptions) {
    this.#options = options
  }

  pending(): DeliveryRange[] {
    return this.#options.window.endings.archiving()
  }

  warn(error: string): void {
    const { id, source, topics } = this.#options
    topics.warn(id, source.topic, error)
  }

  async attempt(ranges: readonly DeliveryRange[], isClosed: () => boolean): Promise<string | null> {
    const { env, id, source, topics, configs, flush, window } = this.#options
    if ((await flush()) !== ErrorCode.NONE) return 'The share coordinator is not available.'
    const name = configs()['errors.deadletterqueue.topic.name']
    // Archive without a dead letter if there is no dead-letter topic, or if the records come from that topic itself,
    // which would cause an endless loop.
    if (name === source.topic || (name === '' && !configs().discardsFailures))
      window.endings.markUncopied(ranges.at(-1)!.lastOffset)
    if (name === '' || name === source.topic) return this.#archive(ranges, Infinity, false)
    const topic = await topics.resolve(name, id)
    if (typeof topic === 'string') return topic
    if (env.clock.monotonicMs() >= this.#nextLoopCheckMs) {
      this.#nextLoopCheckMs = env.clock.monotonicMs() + LOOP_CHECK_INTERVAL_MS
      void topics.warnOfLoop(id, source.topic, name)
    }
    return topics.withWriteLimit(async () => {
      if (isClosed()) return null
      const copiesRecords = configs()['errors.deadletterqueue.copy.record.enable']
      const letters = await buildDeadLetters({
        id,
        source,
        ranges,
        nowMs: env.clock.nowMs(),
        earlier: configs().queue === undefined ? undefined : window.failureHistory,
        topicIds: topics.topicIdsOf(id, topic),
        copiesRecords,
        copiesHeaders: configs().queue !== undefined,
        batchBytesMax: Math.min(topic.batchBytesMax, DEAD_LETTER_BYTES_MAX) / (this.#wasTooLarge ? 2 : 1),
      })
      if (typeof letters === 'string') return letters
      const outcome = await topics.append(topic, id, letters.batch)
      this.#wasTooLarge = outcome.errorCode === ErrorCode.MESSAGE_TOO_LARGE
      if (outcome.errorCode !== ErrorCode.NONE)
        return `Topic ${name} did not take the dead letters: ${formatShareOutcome(outcome)}`
      if (letters.uncopied.length > 0) topics.warnOfUncopied(id, source.topic, letters.uncopied)
      const isKept = copiesRecords && topics.isAsProtected(name, source.topic)
      const lastUncopied = isKept ? letters.uncopied.at(-1) : letters.lastOffset
      if (lastUncopied !== undefined) window.endings.markUncopied(lastUncopied)
      return this.#archive(ranges, letters.lastOffset, true)
    })
  }

  /**
   * Archives only the given ranges, because other records may have entered ARCHIVING meanwhile and have no dead letter
   * yet.
   */
  #archive(ranges: readonly DeliveryRange[], upTo: number, hasDeadLetter: boolean): null {
    for (const { firstOffset, lastOffset } of ranges) {
      if (firstOffset > upTo) break
      this.#options.window.endings.archive({ firstOffset, lastOffset: Math.min(lastOffset, upTo) }, hasDeadLetter)
    }
    return null
  }
}
