// A connection's in-flight requests. They complete in any order, and their responses are written in the order of the requests.

import type { Connection } from '../../env/network.ts'
import type { ConnectionReply } from '../dispatcher.ts'
import type { RequestMetricsRecorder } from '../request-metrics.ts'
import type { ConnectionLimits } from './connection-options.ts'
import type { RequestBudget } from './request-budget.ts'
import { isProduce } from './request-queue.ts'

export interface QueuedResponse {
  readonly requestBytes: number
  readonly isProduce: boolean
  /** Holds `requestBytes` until the request completes. */
  readonly budget: RequestBudget
  /** Undefined until the request completes. */
  answer: ConnectionReply | undefined
  counted: RequestMetricsRecorder | undefined
}

export class ResponseQueue {
  readonly #limits: ConnectionLimits
  /** Undefined once the socket has closed. */
  #socket: Pick<Connection, 'write'> | undefined
  readonly #requests: QueuedResponse[] = []
  #requestBytes = 0
  /** Bytes of responses queued behind an earlier one. */
  #heldBytes = 0
  #needsDrain = false

  constructor(socket: Pick<Connection, 'write'>, limits: ConnectionLimits) {
    this.#socket = socket
    this.#limits = limits
  }

  get requests(): readonly QueuedResponse[] {
    return this.#requests
  }

  get isEmpty(): boolean {
    return this.#requests.length === 0
  }

  get isAtRequestLimit(): boolean {
    return this.#requests.length >= this.#limits.inFlightRequestsMax
  }

  /** Whether another request may start. */
  get hasCapacity(): boolean {
    return (
      !this.#needsDrain &&
      !this.isAtRequestLimit &&
      this.#requestBytes < this.#limits.inFlightBytesMax &&
      this.#heldBytes < this.#limits.heldBytesMax
    )
  }

  /** Tracks a request that is starting. The caller must already have charged the frame to `budget`. */
  add(frame: Uint8Array, budget: RequestBudget): QueuedResponse {
    const request: QueuedResponse = {
      requestBytes: frame.length,
      isProduce: isProduce(frame),
      budget,
      answer: undefined,
      counted: undefined,
    }
    this.#requests.push(request)
    this.#requestBytes += frame.length
    return request
  }

  /** Stores the response and refunds the request's memory. The refund may synchronously start requests on any connection, even this one. */
  complete(request: QueuedResponse, answer: ConnectionReply): void {
    request.answer = answer
    request.counted?.answered()
    this.#requestBytes -= request.requestBytes
    this.#heldBytes += answer.bytes
    request.budget.refund(request.requestBytes)
  }

  /** Writes the completed responses in request order. Returns `close` on reaching a request whose result is to close the connection. */
  flush(nowMs: number): 'open' | 'close' {
    while (!this.isEmpty) {
      const { answer, counted } = this.#requests[0]!
      if (answer === undefined) break
      if (answer.kind === 'close') return 'close'
      this.#requests.shift()
      this.#heldBytes -= answer.bytes
      if (answer.bytes > 0 && this.#socket?.write(answer.chunks, answer.onSent) === false) {
        this.#needsDrain = true
      }
      counted?.written(nowMs, answer.bytes)
    }
    return 'open'
  }

  onDrain(): void {
    this.#needsDrain = false
  }

  /** Responses are discarded from now on. */
  onSocketClosed(): void {
    this.#socket = undefined
    this.#needsDrain = false
  }

  /** Refunds the requests that have not completed. */
  clear(): void {
    for (const { answer, budget, requestBytes } of this.#requests.splice(0)) {
      if (answer === undefined) budget.refund(requestBytes)
    }
  }
}
