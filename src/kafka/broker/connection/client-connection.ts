// One client's connection. It moves requests through its parts, and decides when the connection ends.
//
//   socket → RequestQueue (memory budgets) → ClientSession (SASL) → dispatcher → ResponseQueue (order, in-flight limits) → socket
//
// A request starts when all earlier ones have been answered. Only a Produce request may start earlier, behind other
// Produce requests that are accepted (handler.ts, law R15 in docs/laws.md). While none can start, the socket is not
// read, so TCP applies backpressure. When the client closes, its queued acks=0 requests still start
// (closed-connection-backlog.ts). The node's scheduler decides which connection's request starts next. Meanwhile,
// another thread may decompress the queued batches (early-validation.ts).

import { ScheduledClient } from '#foundation/env/scheduler/client-shares.ts'
import { ProtocolError } from '#foundation/protocol/errors.ts'
import { type ConnectionReply, EMPTY_CONNECTION_REPLY, type DispatchResult } from '../dispatcher.ts'
import type { ConnectionMute } from '../quotas/mute.ts'
import { Backpressure } from './backpressure.ts'
import type { EvictionReason } from './client-memory.ts'
import { ClientSession } from './client-session.ts'
import { isUnacknowledgedProduce } from './closed-connection-backlog.ts'
import type { ClientConnectionOptions } from './connection-options.ts'
import { EarlyValidation } from './early-validation.ts'
import type { InputHolder } from './input-memory.ts'
import { LongPollSlot } from './long-poll.ts'
import { MisroutedClientDetector } from './misrouted-client.ts'
import { ProduceCoalescer } from './produce-coalescer.ts'
import type { RequestBudget } from './request-budget.ts'
import { isProduce, RequestQueue } from './request-queue.ts'
import { type QueuedResponse, ResponseQueue } from './response-queue.ts'

/**
 * The delay before closing the connection. A client that gets the error and the disconnect together misses the error,
 * and retries.
 */
const FAILED_AUTHENTICATION_DELAY_MS = 500

/**
 * A paused socket reads ahead by about `bytes`. It probably does if the connection already has `fromInputBytes`
 * waiting.
 */
const READ_AHEAD = { bytes: 64 * 1024, fromInputBytes: 16 * 1024 }

/**
 * A connection that waits for the scheduler reads on up to this much, because a paused socket copies what it reads
 * ahead.
 */
const SCHEDULED_INPUT_BYTES_MAX = 512 * 1024
const BACKLOG_FULL =
  'acks=0 requests were dropped: their connection closed, and too many requests from closed connections are already queued'

export class ClientConnection implements InputHolder {
  readonly remoteHost: string
  readonly session: ClientSession
  readonly #options: ClientConnectionOptions
  readonly #requests: RequestQueue
  readonly #responses: ResponseQueue
  readonly #backpressure: Backpressure
  /** Briefly delays small Produce requests, so that several start together and share an fsync. */
  readonly #coalescer: ProduceCoalescer
  readonly #scheduled: ScheduledClient
  readonly #validation: EarlyValidation
  /** Notices a client that keeps sending requests meant for another node. */
  readonly #misrouted = new MisroutedClientDetector()
  readonly #longPoll = new LongPollSlot()
  /** Throttles a client that has exceeded its quota. */
  readonly #mute: ConnectionMute | undefined
  /** `closing`: buffered responses are being flushed, and nothing else happens. */
  #state: 'open' | 'closing' | 'closed' = 'open'
  /**
   * Whether new requests may start. `finishing`: none may, and the connection closes once the in-flight ones have
   * completed.
   */
  #intake: 'stopped' | 'serving' | 'finishing' = 'stopped'
  /** The request that must be accepted before the next one can start. */
  #unaccepted: QueuedResponse | undefined
  #isPumping = false
  /** Set while the socket is closed and acks=0 requests are still queued. */
  #releaseBacklog: (() => void) | undefined
  #lastActiveMs: number
  #inputBytes = 0
  /** The input that is buffered because the node, and not the client, is slow. It never causes an eviction. */
  #heldBackBytes = 0
  /**
   * True if the next request has had its turn, and found no memory. It keeps its place among those that wait for
   * memory.
   */
  #lacksBudget = false
  #hasProduced = false

  constructor(options: ClientConnectionOptions) {
    const { connection, clock, timers, limits } = options
    this.#options = options
    this.remoteHost = connection.remote.host
    this.#lastActiveMs = clock.monotonicMs()
    this.#scheduled = new ScheduledClient(this.#pump)
    this.#validation = new EarlyValidation(options, this.#pump)
    const holdMsMax = limits.coalesceMsMax
    this.#coalescer = new ProduceCoalescer({ clock, timers, holdMsMax, onTimeout: this.#pump })
    this.#responses = new ResponseQueue(options, {
      resume: this.#pump,
      onStalled: () => this.evict('unread_responses'),
    })
    this.session = new ClientSession(options, {
      responses: this.#responses.account,
      longPoll: this.#longPoll,
      onKeyedProduce: this.#coalescer.onKeyedProduce,
      summaries: this.#validation,
      onAccepted: () => {
        this.#unaccepted = undefined
        this.#pump()
      },
      isMisrouted: () => this.#misrouted.isPersistent(clock.monotonicMs()),
      onAuthenticationFailed: () => {
        options.onAuthenticationFailed()
        this.#stopServing()
        options.timers.after(FAILED_AUTHENTICATION_DELAY_MS, () => this.finish())
      },
    })
    this.#requests = new RequestQueue(options, this.session)
    this.#backpressure = new Backpressure(options)
    this.#mute = options.quotas?.mute(() => {
      this.#lastActiveMs = clock.monotonicMs()
      this.#pump()
    })
    connection.start({
      yieldsToAccepts: true,
      takesBorrowedChunks: true,
      onData: (chunk, isBorrowed) => {
        this.#receive(chunk, isBorrowed)
        if (this.#hasCapacity && !this.#awaitsCpu)
          this.#coalescer.onData(this.#requests.queued, this.#responses.requests)
        else this.#coalescer.release()
        this.#pump()
      },
      room: (bytesMin) => this.#requests.lendBuffer(bytesMin),
      onClose: (_error, unread) => this.#onSocketClosed(unread),
      onDrain: () => {
        this.#responses.onDrain()
        this.#pump()
      },
    })
  }

  /** Monotonic time of the last activity; undefined while a request is in flight or the client is throttled. */
  get idleSinceMs(): number | undefined {
    return this.#responses.isEmpty && !this.#isMuted && !this.#awaitsCpu ? this.#lastActiveMs : undefined
  }

  /**
   * Monotonic time at which bytes of an incomplete large frame last arrived; undefined if no large frame is arriving.
   */
  get arrivingSinceMs(): number | undefined {
    return this.#requests.isReceivingLargeFrame ? this.#lastActiveMs : undefined
  }

  /** Until this is called, requests are queued. */
  serve(): void {
    if (this.#intake === 'stopped') this.#intake = 'serving'
    this.#pump()
  }

  /** Flushes buffered responses, then closes. In-flight requests get no response. */
  close(): void {
    if (!this.#isOpen) return
    if (this.#releaseBacklog !== undefined) return this.#end()
    this.#state = 'closing'
    this.#options.connection.close()
  }

  /** Closes the connection at once to free its memory. */
  evict(reason: EvictionReason): void {
    this.#options.onEvicted(this, reason)
    this.#options.connection.destroy()
    this.#end()
  }

  onInputEvicted(): void {
    if (this.#awaitsCpu && !this.#responses.hasBacklog) {
      this.#pause()
      return this.#chargeInput()
    }
    this.evict(this.#responses.hasBacklog ? 'unread_responses' : 'incomplete_request')
  }

  /** Starts no more requests, and closes once the in-flight ones have completed. */
  finish(): void {
    this.#startHeldRequests()
    this.#intake = 'finishing'
    if (this.#responses.isEmpty) this.close()
  }

  get #isOpen(): boolean {
    return this.#state === 'open'
  }

  /**
   * True while the client is throttled. Requests left by a closed connection still count against quotas, but are not
   * delayed.
   */
  get #isMuted(): boolean {
    return this.#mute?.isOn === true && this.#releaseBacklog === undefined
  }

  /** Whether the next request waits for its turn on the event loop, or for the validation thread. */
  get #awaitsCpu(): boolean {
    return this.#scheduled.isWaiting || this.#validation.isWaiting
  }

  get #hasCapacity(): boolean {
    // A throttled client may still finish a request for which memory is reserved, because holding that memory would
    // block other clients.
    if (this.#isMuted && !this.#requests.hasReservation) return false
    return this.#isOpen && this.#intake === 'serving' && this.#responses.hasCapacity
  }

  #stopServing(): void {
    if (this.#intake === 'serving') this.#intake = 'stopped'
  }

  #receive(chunk: Uint8Array, isBorrowed = false): void {
    if (!this.#isOpen) return
    this.#lastActiveMs = this.#options.clock.monotonicMs()
    try {
      this.#requests.push(chunk, this.#lastActiveMs, isBorrowed)
    } catch (error) {
      this.#rejectClient(error)
    }
  }

  /** Starts the requests that may start, then pauses or resumes the socket. */
  readonly #pump = (): void => {
    // Ignore re-entrant calls from requests that complete synchronously: the running loop starts the next request.
    if (this.#isPumping || this.#coalescer.isHolding) return
    this.#offerBatches()
    this.#startRequests('scheduled')
    if (!this.#isOpen) return
    if (this.#scheduled.isWaiting) this.#offerBatches()
    const requests = this.#requests
    if (requests.next !== undefined) {
      if (this.#awaitsCpu ? this.#mayBufferInput : this.#longPoll.onBlocked(requests)) this.#backpressure.resume()
      else this.#pause()
    } else if (this.#releaseBacklog !== undefined) this.#end()
    else if (this.#hasCapacity && requests.reserveArriving()) this.#backpressure.resume()
    else this.#pause()
    this.#chargeInput()
  }

  #offerBatches(): void {
    if (this.#requests.next === undefined) return
    // A client that is throttled, or does not read its responses, must not keep its part of the thread's queue.
    if (this.#isMuted || this.#responses.hasBacklog) return this.#validation.clear()
    if (!this.#validation.isWorthwhile || !this.#hasCapacity) return
    const rank = this.#scheduled.rankByBytes(this.#options.clock.monotonicMs())
    this.#validation.offer(this.#requests.queued, !this.#scheduled.isWaiting, rank)
  }

  #startRequests(when: 'scheduled' | 'at-once'): void {
    this.#isPumping = true
    const requests = this.#requests
    for (let frame = requests.next; frame !== undefined; frame = requests.next) {
      if (this.#awaitsEarlier(frame) || !this.#hasCapacity) break
      if (!this.#responses.admits(frame, requests.arrivedMs)) break
      if (when === 'scheduled' && !this.#lacksBudget && this.#validation.mustWait(frame)) break
      const scheduler = when === 'at-once' || this.#lacksBudget ? undefined : this.#options.scheduler
      if (scheduler?.begin(this.#scheduled) === false) break
      try {
        const budget = requests.dequeue(frame)
        this.#lacksBudget = budget === undefined
        if (budget === undefined) break
        this.#validation.onRequestStarting(frame)
        this.#start(frame, budget)
        this.#validation.onRequestStarted(frame)
        requests.release(frame)
      } finally {
        scheduler?.end(this.#scheduled, frame.length)
      }
    }
    this.#isPumping = false
  }

  get #mayBufferInput(): boolean {
    const { input } = this.#options.memory
    return this.#hasProduced && input.hasSpare && this.#requests.unbudgetedBytes < SCHEDULED_INPUT_BYTES_MAX
  }

  /** Whether the next request, if there is one, must wait for those in flight. */
  #awaitsEarlier(frame: Uint8Array | undefined): boolean {
    if (this.#unaccepted !== undefined) return true
    const first = this.#responses.requests[0]
    return frame !== undefined && first !== undefined && !(first.isProduce && isProduce(frame))
  }

  #chargeInput(): void {
    const { isPaused } = this.#backpressure
    // A client that the node holds back is never closed for that, because backpressure must not cost it its connection.
    const isHeldBack = isPaused && (this.#hasProduced || this.#awaitsCpu) && !this.#responses.hasBacklog
    const isExempt = isHeldBack || this.#state === 'closed' || this.#releaseBacklog !== undefined
    const heldBackBytes = isHeldBack && this.#state !== 'closed' ? this.#requests.unbudgetedBytes : 0
    this.#options.memory.input.heldBackBytes += heldBackBytes - this.#heldBackBytes
    this.#heldBackBytes = heldBackBytes
    let bytes = isExempt ? 0 : this.#requests.unbudgetedBytes
    if (isPaused && bytes >= READ_AHEAD.fromInputBytes) bytes += READ_AHEAD.bytes
    if (bytes === this.#inputBytes) return
    this.#inputBytes = bytes
    this.#options.memory.input.set(this, bytes)
  }

  /** Starts the requests that wait only for the coalescer or the CPU, before the connection stops starting any. */
  #startHeldRequests(): void {
    if (this.#isPumping || !(this.#coalescer.isHolding || this.#awaitsCpu)) return
    this.#coalescer.release()
    this.#startRequests('at-once')
    this.#pump()
  }

  #pause(): void {
    this.#requests.awaitBudget(this.#pump)
    const isQueueing =
      this.#intake !== 'serving' ||
      this.#isMuted ||
      this.#awaitsCpu ||
      this.#awaitsEarlier(this.#requests.next) ||
      this.#responses.isAtRequestLimit
    this.#backpressure.pause(isQueueing ? 'queueing' : 'memory')
  }

  #start(frame: Uint8Array, budget: RequestBudget): void {
    this.#coalescer.onRequestStarting()
    const request = this.#responses.add(frame, budget, this.#options.clock.monotonicMs())
    const respond = (answer: ConnectionReply): void => this.#complete(request, answer)
    let started: DispatchResult
    try {
      started = this.session.dispatch(frame, this.#requests.arrivedMs, respond)
    } catch (error) {
      return this.#rejectClient(error)
    }
    request.counted = started.counted
    this.#hasProduced ||= request.isProduce
    if (started.answer === undefined) this.#responses.chargeDecoded(request, started.elements)
    if (started.answer !== undefined) respond(started.answer)
    else if (!started.accepted) this.#unaccepted = request
  }

  #complete(request: QueuedResponse, answer: ConnectionReply): void {
    if (this.#state === 'closed' || request.answer !== undefined) return
    if (request === this.#unaccepted) this.#unaccepted = undefined
    this.#longPoll.current = undefined
    // The connection will close after the earlier responses are written, so start no later requests.
    if (answer.kind === 'close') this.#stopServing()
    if (answer.throttleMs > 0) this.#mute?.extend(answer.throttleMs)
    this.#responses.complete(request, answer)
    if (!this.#isOpen) return
    const nowMs = this.#options.clock.monotonicMs()
    this.#lastActiveMs = nowMs
    const isMisrouted = answer.redirects === true && this.#misrouted.onRedirect(nowMs) === 'disconnect'
    if (isMisrouted || answer.isLast === true) this.#intake = 'finishing'
    if (this.#responses.flush(nowMs) === 'close') return this.close()
    if (this.#intake === 'finishing' && this.#responses.isEmpty) return this.close()
    if (request.isProduce) this.#coalescer.onAnswered(nowMs - request.startedMs, this.#responses.requests.length)
    this.#pump()
  }

  /** Closes the connection after a malformed or unsupported request. */
  #rejectClient(error: unknown): void {
    if (this.#state === 'closed') return
    if (!(error instanceof ProtocolError)) throw error
    this.#options.quietLog.warn('a connection was closed because of an invalid request', {
      client: this.remoteHost,
      listener: this.#options.listener,
      reason: error.message,
    })
    this.#options.connection.destroy()
    this.#end()
  }

  #onSocketClosed(unread: Uint8Array | undefined): void {
    this.#startHeldRequests()
    if (unread !== undefined) this.#receive(unread)
    if (!this.#isOpen || this.#intake === 'finishing') return this.#end()
    const backlog = this.#requests.queued.filter(isUnacknowledgedProduce)
    if (backlog.length === 0) return this.#end()
    this.#releaseBacklog = this.#options.memory.backlog.hold(backlog)
    if (this.#releaseBacklog === undefined) {
      const fields = { client: this.remoteHost, listener: this.#options.listener }
      this.#options.quietLog.warn(BACKLOG_FULL, { ...fields, requests: backlog.length })
      return this.#end()
    }
    this.#responses.onSocketClosed()
    this.#validation.clear()
    this.#requests.retain(backlog)
    // Abandon in-flight requests, so that a long poll cannot delay the queued acks=0 requests. Produce requests stay,
    // to keep record order.
    const abandoned = this.#responses.requests.filter((request) => !request.isProduce)
    for (const request of abandoned) this.#complete(request, EMPTY_CONNECTION_REPLY)
    this.#pump()
  }

  #end(): void {
    if (this.#state === 'closed') return
    this.#state = 'closed'
    this.#coalescer.release()
    this.#validation.clear()
    this.#releaseBacklog?.()
    this.#backpressure.reportThrottledTime()
    this.#mute?.cancel()
    for (const budget of Object.values(this.#options.memory.budgets)) budget.forget(this.#pump)
    this.#chargeInput()
    this.#requests.retain([])
    this.#responses.clear()
    this.session.close()
    this.#options.onClosed(this)
  }
}
