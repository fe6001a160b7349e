// The writers of one share partition that finished records wait for: that of dead letters, and that of outcomes.

import { DeadLetterWriter, type DeadLetterWriterOptions } from '../dead-letters/dead-letter-writer.ts'
import { OutcomeWriter } from '../outcomes/outcome-writer.ts'
import { PendingWriteLoop } from '../pending-write-loop.ts'
import type { DeliveryWindow } from './delivery-window.ts'
import type { SharePartitionContext } from './share-partition-types.ts'

export interface EndingWritersOptions extends Pick<DeadLetterWriterOptions, 'id' | 'source' | 'configs' | 'flush'> {
  readonly window: DeliveryWindow
  /** Called after each successful write. It must call `start`. */
  readonly onWritten: () => void
}

export class EndingWriters {
  readonly #outcomes: OutcomeWriter
  readonly #loops: readonly PendingWriteLoop[]

  constructor({ env, deadLetters, jobEvents }: SharePartitionContext, options: EndingWritersOptions) {
    this.#outcomes = new OutcomeWriter({ ...options, env, topics: jobEvents })
    const writers = [new DeadLetterWriter({ ...options, env, topics: deadLetters }), this.#outcomes]
    this.#loops = writers.map((writer) => new PendingWriteLoop(env.timers, writer, options.onWritten))
  }

  get isIdle(): boolean {
    return this.#loops.every(({ isIdle }) => isIdle)
  }

  /** Why dead letters, or else outcomes, can't be written now. */
  get error(): string | null {
    return this.#loops.find(({ error }) => error !== null)?.error ?? null
  }

  start(): void {
    this.#outcomes.prepare()
    for (const loop of this.#loops) loop.start()
  }

  close(): void {
    for (const loop of this.#loops) loop.close()
  }
}
