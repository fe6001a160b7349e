// One client's connection: frames in, responses out in request order. It reads no further than its bounds allow: requests in
// flight, bytes of them (its own and the node's), and responses that the peer does not take.
//
//   socket → frames → waiting → started (slots, in order) → answered → written
//
// A request starts when the one before is accepted (see handler.ts). A slot is written when it and all before it are
// answered. When the client closes, its waiting acks=0 requests still start (closed-backlog.ts).

import { Bag } from '../base/bag.ts'
import type { Connection } from '../env/network.ts'
import { PRODUCE_KEY } from '../protocol/api-keys.ts'
import { ProtocolError } from '../protocol/errors.ts'
import { FrameSplitter } from '../protocol/frames.ts'
import { REQUEST_HEAD_BYTES } from '../protocol/headers.ts'
import type { Principal } from '../security/principal.ts'
import { isUnacknowledgedProduce } from './closed-backlog.ts'
import {
  type Answer,
  type Dispatcher,
  NO_ANSWER,
  type RequestOrigin,
  type RequestTaker,
} from './dispatcher.ts'
import type { Login } from './login/login.ts'
import type { ClientConnectionOptions } from './connection-options.ts'
import type { Mute } from './quotas/mute.ts'
import type { RequestBudget } from './request-budget.ts'
import type { CountedRequest } from './request-metrics.ts'
import { StrayClient } from './stray-client.ts'

/**
 * Once this much of a frame is here, it counts in full; smaller ones count when they are whole. With one chunk of a socket
 * (64 KiB) more, it is still one of few bytes for the frame splitter.
 */
const RESERVE_BYTES_MIN = 32 * 1024

/** Between the answer that refuses a login and the end: clients that see both at once overlook the answer, and come again. */
const READING_MS = 500

const BACKLOG_FULL =
  'acks=0 requests were dropped: their connection closed, and too many requests from closed connections are already queued'

interface Slot {
  readonly requestBytes: number
  readonly isProduce: boolean
  /** Where they are counted. */
  readonly budget: RequestBudget
  /** Undefined until answered. */
  answer: Answer | undefined
  counted: CountedRequest | undefined
  /** The connection's next request waits for the answer. */
  blocks: boolean
}

export class ClientConnection {
  readonly remoteHost: string
  readonly #connection: Connection
  readonly #options: ClientConnectionOptions
  readonly #frames: FrameSplitter
  readonly #login: Login | undefined
  #origin: RequestOrigin
  #taker: RequestTaker
  /** Of requests in work that nobody will read the answer of. */
  readonly #onceClosed = new Bag<() => void>()
  /** Whole frames that have not started; all from the last chunk or before a bound was met. */
  #waiting: Uint8Array[] = []
  #slots: Slot[] = []
  #inFlightBytes = 0
  /** Bytes that the node's budget counts for a large frame that is arriving, or has arrived and waits. */
  #reserved = 0
  /** Where they are counted. */
  #reservedIn: RequestBudget
  /** That frame, once it is whole. */
  #reservedFrame: Uint8Array | undefined
  /** It has sent a large request that was one: the next ones are not looked at before they are whole. */
  #knowsRequests = false
  /** Answered bytes behind a slot that is not. */
  #heldBytes = 0
  /** The last started request is not accepted yet. */
  #busy = false
  #serving = false
  #finishing = false
  /** Once it was sent to another node. */
  #stray: StrayClient | undefined
  #starting = false
  #paused = false
  /** Since when a bound keeps it from being read. */
  #throttledSinceMs: number | undefined
  /** The peer does not take what was written. */
  #blocked = false
  /** Of a client that has used up a quota. */
  #mute: Mute | undefined
  /** What is written leaves, and nothing else happens. */
  #closing = false
  #closed = false
  /** Set while the socket is closed and acks=0 requests still wait. */
  #releaseBacklog: (() => void) | undefined
  readonly #openedMs: number
  #lastActiveMs: number
  /** When the first of the waiting frames was whole. */
  #arrivedMs = 0

  constructor(options: ClientConnectionOptions) {
    this.#options = options
    this.#reservedIn = options.budget
    this.#connection = options.connection
    this.remoteHost = options.connection.remote.host
    this.#frames = new FrameSplitter({ frameBytesMax: options.limits.requestBytesMax })
    const begun = options.beginLogin?.({
      listener: options.listener,
      clientHost: this.remoteHost,
      onDone: (principal) => this.#loggedIn(principal),
      onRefused: () => {
        options.onLoginRefused()
        this.#serving = false
        options.timers.after(READING_MS, () => this.finish())
      },
    })
    this.#login = begun?.login
    this.#taker = begun?.gate ?? options.dispatcher
    this.#openedMs = options.clock.monotonicMs()
    this.#origin = this.#originOf(options.principal, begun?.login, begun === undefined)
    this.#lastActiveMs = this.#openedMs
    options.connection.start({
      onData: (chunk) => this.#onData(chunk),
      // Room that was lent can't be freed at once, so who sends garbage gets none.
      room: (bytesMin) => (this.#knowsRequests ? this.#frames.lendRoom(bytesMin) : undefined),
      onClose: (_error, unread) => this.#onSocketClosed(unread),
      onDrain: () => {
        this.#blocked = false
        this.#pump()
      },
    })
  }

  #originOf(principal: Principal, login: Login | undefined, isKnown: boolean): RequestOrigin {
    const arrivedMs = (): number => this.#arrivedMs
    return {
      ...{ principal, login, connectedAtMs: this.#openedMs },
      limits: isKnown ? this.#options.quotas?.of(principal) : undefined,
      listener: this.#options.listener,
      clientHost: this.remoteHost,
      onAccepted: () => this.#accepted(),
      get arrivedMs() {
        return arrivedMs()
      },
      keepsComing: () => this.#stray?.isPersistent(this.#options.clock.monotonicMs()) === true,
      onConnectionClosed: (callback) => {
        const placed = this.#onceClosed.add(callback)
        return () => this.#onceClosed.remove(placed)
      },
    }
  }

  /** Where the login holds for ever, nothing stands between the connection and the dispatcher any more. */
  #loggedIn(principal: Principal): void {
    const again = this.#login?.endsSometime === true ? this.#login : undefined
    if (again === undefined) this.#taker = this.#options.dispatcher
    this.#origin = this.#originOf(principal, again, true)
  }

  /** Monotonic; undefined while a request is in work, or its client must wait, which is never idle. */
  get idleSinceMs(): number | undefined {
    return this.#slots.length === 0 && !this.#isMuted ? this.#lastActiveMs : undefined
  }

  /** A backlog is charged to the quotas, but does not wait for them: the client's next connection does. */
  get #isMuted(): boolean {
    return this.#mute?.isOn === true && this.#releaseBacklog === undefined
  }

  /** Monotonic: since when it could have logged in, and has not; undefined where it has, or need not. */
  get strangerSinceMs(): number | undefined {
    return this.#login === undefined || this.#login.isDone ? undefined : this.#openedMs
  }

  /** Who logged in on it, and could not any more. */
  get revoked(): Principal | undefined {
    return this.#login?.revoked
  }

  get #budget(): RequestBudget {
    const { budget, strangers } = this.#options
    return this.strangerSinceMs === undefined ? budget : strangers
  }

  /** Monotonic: when bytes of a large frame that is still arriving came last; undefined where there is none. */
  get arrivingSinceMs(): number | undefined {
    return this.#reserved > 0 && this.#reservedFrame === undefined ? this.#lastActiveMs : undefined
  }

  /** Requests are worked on from now on; until then they wait. */
  serve(): void {
    this.#serving = true
    this.#pump()
  }

  /** Sends what is queued, then ends. Requests in work are not answered. */
  close(): void {
    if (this.#closed || this.#closing) return
    if (this.#releaseBacklog !== undefined) return this.#end()
    this.#closing = true
    this.#waiting = []
    this.#connection.close()
  }

  /** Starts no more requests, and closes once those in work are answered. */
  finish(): void {
    this.#serving = false
    this.#finishing = true
    if (this.#slots.length === 0) this.close()
  }

  #onData(chunk: Uint8Array): void {
    this.#receive(chunk)
    this.#pump()
  }

  #receive(chunk: Uint8Array): void {
    if (this.#closed || this.#closing) return
    this.#lastActiveMs = this.#options.clock.monotonicMs()
    let frames: Uint8Array[]
    try {
      frames = this.#frames.push(chunk)
      this.#checkArriving()
    } catch (error) {
      return this.#refusePeer(error)
    }
    if (this.#reserved > 0 && this.#reservedFrame === undefined) this.#reservedFrame = frames[0]
    if (this.#waiting.length === 0) {
      this.#waiting = frames
      this.#arrivedMs = this.#lastActiveMs
    } else {
      this.#waiting.push(...frames)
    }
  }

  /** What would be refused once it is whole is refused as soon as that is known. */
  #checkArriving(): void {
    const { announcedBytes } = this.#frames
    const head = this.#frames.begun(REQUEST_HEAD_BYTES)
    if (head !== undefined) this.#taker.admit(head, announcedBytes)
    if (this.#reserved > 0 || this.#knowsRequests) return
    // Before a large one is counted, and gets its room.
    const beginning = this.#frames.begun(RESERVE_BYTES_MIN)
    if (beginning !== undefined) this.#taker.examine(beginning, announcedBytes)
  }

  /** Starts what may start, and reads on or not. */
  readonly #pump = (): void => {
    // A handler that answers at once comes back here through its slot; the loop below goes on instead.
    if (this.#closed || this.#closing || this.#starting) return
    this.#starting = true
    let started = 0
    while (started < this.#waiting.length) {
      const frame = this.#waiting[started]!
      const budget = this.#budgetFor(frame)
      if (this.#busy || !this.#hasRoom() || budget === undefined) break
      started++
      this.#start(frame, budget)
      if (this.#closed || this.#closing) break
    }
    if (started > 0) this.#waiting = this.#waiting.slice(started)
    this.#starting = false
    if (this.#closed || this.#closing) return
    if (this.#releaseBacklog !== undefined && this.#waiting.length === 0) return this.#end()
    this.#readOn(this.#waiting.length === 0 && this.#hasRoom() && this.#reserveArriving())
  }

  /** Where the node has room for the frame; a large one was counted before it arrived. */
  #budgetFor(frame: Uint8Array): RequestBudget | undefined {
    const { reserve } = this.#options
    const budget = frame === this.#reservedFrame ? this.#reservedIn : this.#budget
    if (frame === this.#reservedFrame || !budget.exhausted) return budget
    return isSmall(frame) && !reserve.exhausted ? reserve : undefined
  }

  /**
   * A large frame is counted in full before much of it is read. False: there is no room for it now. Of others it shows only once
   * they are whole whether they must wait.
   */
  #reserveArriving(): boolean {
    const budget = this.#budget
    if (this.#reserved > 0 || this.#frames.bufferedBytes < RESERVE_BYTES_MIN) return true
    if (!budget.admits(this.#frames.announcedBytes)) return false
    this.#reserved = this.#frames.announcedBytes
    this.#reservedIn = budget
    budget.take(this.#reserved)
    return true
  }

  /** Within the connection's own bounds. */
  #hasRoom(): boolean {
    const { limits } = this.#options
    // What a request that is arriving has taken of the node's room would be kept from others for as long.
    const isHeard = !this.#isMuted || this.#reserved > 0
    return (
      isHeard &&
      this.#serving &&
      this.#slots.length < limits.inFlightRequestsMax &&
      this.#inFlightBytes < limits.inFlightBytesMax &&
      !this.#blocked &&
      this.#heldBytes < limits.heldBytesMax
    )
  }

  #readOn(ready: boolean): void {
    const { reserve } = this.#options
    const budget = this.#budget
    const [next] = this.#waiting
    if (ready) {
      if (!this.#paused) return
      this.#paused = false
      this.#endThrottling()
      this.#connection.resume()
      return
    }
    if (!budget.admits(this.#frames.announcedBytes)) budget.whenRoom(this.#pump)
    if (reserve.exhausted && next !== undefined && isSmall(next)) reserve.whenRoom(this.#pump)
    if (!this.#waitsForItsTurn) this.#throttledSinceMs ??= this.#options.clock.monotonicMs()
    if (this.#paused) return
    this.#paused = true
    this.#connection.pause()
  }

  /** Behind its own requests, as in any queue: not for room that others take. */
  get #waitsForItsTurn(): boolean {
    const { inFlightRequestsMax } = this.#options.limits
    return (
      !this.#serving || this.#isMuted || this.#busy || this.#slots.length >= inFlightRequestsMax
    )
  }

  #endThrottling(): void {
    if (this.#throttledSinceMs === undefined) return
    this.#options.onThrottled(this.#options.clock.monotonicMs() - this.#throttledSinceMs)
    this.#throttledSinceMs = undefined
  }

  #start(frame: Uint8Array, budget: RequestBudget): void {
    const slot: Slot = {
      requestBytes: frame.length,
      isProduce: apiKeyOf(frame) === PRODUCE_KEY,
      budget,
      answer: undefined,
      counted: undefined,
      blocks: false,
    }
    let started: ReturnType<Dispatcher['start']>
    try {
      started = this.#taker.start(frame, this.#origin, (answer) => this.#answered(slot, answer))
    } catch (error) {
      return this.#refusePeer(error)
    }
    this.#slots.push(slot)
    this.#inFlightBytes += frame.length
    this.#count(frame, budget)
    const { answer } = started
    slot.counted = started.counted
    if (answer !== undefined) return this.#answered(slot, answer)
    slot.blocks = !started.accepted
    this.#busy = slot.blocks
  }

  #count(frame: Uint8Array, budget: RequestBudget): void {
    if (frame !== this.#reservedFrame) return budget.take(frame.length)
    this.#reservedFrame = undefined
    this.#reserved = 0
    this.#knowsRequests = true
  }

  /** The request that the next one waits for has been accepted. */
  #accepted(): void {
    const slot = this.#slots.at(-1)
    if (slot?.blocks !== true || slot.answer !== undefined) return
    slot.blocks = false
    this.#busy = false
    this.#pump()
  }

  #answered(slot: Slot, answer: Answer): void {
    if (this.#closed || slot.answer !== undefined) return
    if (slot.blocks) this.#busy = false
    // Those before it may still be in work; what came behind it is not begun.
    if (answer.kind === 'close') this.#serving = false
    slot.answer = answer
    slot.counted?.answered()
    this.#inFlightBytes -= slot.requestBytes
    this.#heldBytes += answer.bytes
    slot.budget.give(slot.requestBytes)
    if (answer.throttleMs > 0) this.#throttle(answer.throttleMs)
    if (answer.sendsAway === true) this.#sentAway()
    this.#flush()
    if (this.#finishing && this.#slots.length === 0) return this.close()
    this.#pump()
  }

  /** Its next connection leads where the name does by then. */
  #sentAway(): void {
    this.#stray ??= new StrayClient()
    if (!this.#stray.isLost(this.#options.clock.monotonicMs())) return
    this.#serving = false
    this.#finishing = true
  }

  #throttle(ms: number): void {
    this.#mute ??= this.#options.quotas?.mute(() => {
      this.#lastActiveMs = this.#options.clock.monotonicMs()
      this.#pump()
    })
    this.#mute?.extend(ms)
  }

  #flush(): void {
    if (this.#closing || this.#slots[0]?.answer === undefined) return
    const nowMs = this.#options.clock.monotonicMs()
    let written = 0
    for (const { answer, counted } of this.#slots) {
      if (answer === undefined) break
      written++
      if (answer.kind === 'close') return this.close()
      this.#heldBytes -= answer.bytes
      if (
        answer.bytes > 0 &&
        this.#releaseBacklog === undefined &&
        !this.#connection.write(answer.chunks, answer.onSent)
      ) {
        this.#blocked = true
      }
      counted?.written(nowMs, answer.bytes)
    }
    this.#slots = written === this.#slots.length ? [] : this.#slots.slice(written)
    this.#lastActiveMs = nowMs
  }

  /** Bytes that no honest client sends, or that ask for what is not served: one line, and the connection ends. */
  #refusePeer(error: unknown): void {
    if (this.#closed) return
    if (!(error instanceof ProtocolError)) throw error
    this.#options.quietLog.warn('a connection was closed because of an invalid request', {
      client: this.remoteHost,
      listener: this.#options.listener,
      reason: error.message,
    })
    this.#connection.destroy()
    this.#end()
  }

  #onSocketClosed(unread: Uint8Array | undefined): void {
    if (unread !== undefined) this.#receive(unread)
    const backlog = this.#finishing ? [] : this.#waiting.filter(isUnacknowledgedProduce)
    if (backlog.length === 0) return this.#end()
    this.#releaseBacklog = this.#options.backlog.hold(backlog)
    if (this.#releaseBacklog === undefined) {
      const fields = { client: this.remoteHost, listener: this.#options.listener }
      this.#options.quietLog.warn(BACKLOG_FULL, { ...fields, requests: backlog.length })
      return this.#end()
    }
    this.#waiting = backlog
    this.#blocked = false
    this.#frames.discard()
    if (!backlog.some((frame) => frame === this.#reservedFrame)) {
      const reserved = this.#reserved
      this.#reserved = 0
      this.#reservedFrame = undefined
      this.#reservedIn.give(reserved)
    }
    // A long poll must not hold the backlog up. A Produce request keeps its place, so that records stay in order.
    for (const slot of [...this.#slots]) if (!slot.isProduce) this.#answered(slot, NO_ANSWER)
    this.#pump()
  }

  #end(): void {
    if (this.#closed) return
    this.#closed = true
    this.#releaseBacklog?.()
    this.#endThrottling()
    this.#mute?.cancel()
    const { budget, reserve, strangers } = this.#options
    for (const each of [budget, reserve, strangers]) each.forget(this.#pump)
    this.#reservedIn.give(this.#reserved)
    this.#frames.discard()
    for (const slot of this.#slots) {
      if (slot.answer === undefined) slot.budget.give(slot.requestBytes)
    }
    this.#slots = []
    this.#waiting = []
    this.#onceClosed.forEach((callback) => callback())
    this.#options.onClosed(this)
  }
}

/** As heartbeats, fetches and commits of offsets are. */
function isSmall(frame: Uint8Array): boolean {
  return frame.length < RESERVE_BYTES_MIN && apiKeyOf(frame) !== PRODUCE_KEY
}

function apiKeyOf(frame: Uint8Array): number {
  return ((frame[0] ?? 0) << 8) | (frame[1] ?? 0)
}
