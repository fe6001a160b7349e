// Makes the changes of one share partition durable, by group commit: a write carries everything that changed since the
// previous one, whichever requests caused it. A few writes may be in flight, because the coordinator merges them in any
// order.

import type { Timer, Timers } from '#foundation/env/env.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { type DeliveryProgress, mergeDeliveryProgress } from '../state/share-state.ts'

/** How often an idle share partition checks with the coordinator whether its state was reset or deleted. */
export const VERIFY_INTERVAL_MS = 10_000

export interface ShareStateWriterOptions {
  readonly timers: Timers
  readonly takeUpdate: () => DeliveryProgress
  /**
   * Resolves with NONE, with COORDINATOR_NOT_AVAILABLE if the outcome is unknown, or with the error that fenced this
   * writer.
   */
  readonly write: (update: DeliveryProgress) => Promise<ErrorCode>
  /** Called with each `takeUpdate`. What it returns is called if that update and all earlier ones become durable. */
  readonly onWriteBegun?: () => (() => void) | undefined
  /** Called after each write. After a fencing error, nothing more is written. */
  readonly onWritten: (errorCode: ErrorCode) => void
}

const WRITES_IN_FLIGHT_MAX = 3
/** How long a change may be delayed if no request waits for it, so that it can be batched into another write. */
const LINGER_MS = 50

export class ShareStateWriter {
  readonly #options: ShareStateWriterOptions
  readonly #inFlight = new Set<Promise<ErrorCode>>()
  /** The result of the next write. Undefined until one is requested. */
  #next: PromiseWithResolvers<ErrorCode> | undefined
  #isScheduled = false
  #linger: Timer | undefined
  /** The merged updates of writes with an unknown outcome. The next write repeats them. */
  #unconfirmed: DeliveryProgress | undefined
  #fencedBy: ErrorCode | undefined
  #stopped = false

  constructor(options: ShareStateWriterOptions) {
    this.#options = options
  }

  /** True if every change that this writer was notified of is durable. */
  get isIdle(): boolean {
    return this.#inFlight.size === 0 && this.#next === undefined && this.#linger === undefined
  }

  /**
   * Resolves with NONE once all changes so far are durable. It always starts a new write, so success also proves that
   * no later leader has read the state, and that the state was not reset.
   */
  flush(): Promise<ErrorCode> {
    this.#next ??= Promise.withResolvers()
    this.#schedule()
    return this.#next.promise
  }

  flushLater(): void {
    if (this.#next !== undefined || this.#stopped) return
    this.#linger ??= this.#options.timers.after(LINGER_MS, () => void this.flush())
  }

  /**
   * Stops the writer after one last write, which is fenced if the next leader has already read the state. Resolves with
   * NONE if all changes are durable.
   */
  async stop(): Promise<ErrorCode> {
    this.#stopped = true
    return this.isIdle ? (this.#fencedBy ?? ErrorCode.NONE) : this.flush()
  }

  #schedule(): void {
    this.#linger?.cancel()
    this.#linger = undefined
    if (this.#isScheduled || this.#inFlight.size >= WRITES_IN_FLIGHT_MAX) return
    this.#isScheduled = true
    this.#options.timers.soon(() => {
      const { resolve } = this.#next!
      this.#next = undefined
      this.#isScheduled = false
      resolve(this.#fencedBy ?? this.#write())
    })
  }

  /**
   * Writes the pending changes. Reports success only if all earlier in-flight writes succeed too, because the caller's
   * changes may be in one of those.
   */
  async #write(): Promise<ErrorCode> {
    const taken = this.#options.takeUpdate()
    const onDurable = this.#options.onWriteBegun?.()
    const update = this.#unconfirmed === undefined ? taken : mergeDeliveryProgress(this.#unconfirmed, taken)
    this.#unconfirmed = undefined
    const written = this.#options.write(update).then((errorCode) => {
      this.#inFlight.delete(written)
      this.#onWriteFinished(update, errorCode)
      return errorCode
    })
    this.#inFlight.add(written)
    const errorCodes = await Promise.all(this.#inFlight)
    const failure = errorCodes.find((errorCode) => errorCode !== ErrorCode.NONE)
    if (failure === undefined) onDurable?.()
    return failure ?? ErrorCode.NONE
  }

  #onWriteFinished(update: DeliveryProgress, errorCode: ErrorCode): void {
    if (errorCode === ErrorCode.COORDINATOR_NOT_AVAILABLE) {
      this.#unconfirmed = mergeDeliveryProgress(this.#unconfirmed ?? update, update)
      this.flushLater()
    } else if (errorCode !== ErrorCode.NONE) {
      this.#fencedBy = errorCode
    }
    if (this.#next !== undefined) this.#schedule()
    this.#options.onWritten(errorCode)
  }
}
