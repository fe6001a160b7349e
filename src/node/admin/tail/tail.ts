// One client's stream. It asks for a page only when the last one has left the process, so a slow client holds one page.

import type { HttpStream } from '#foundation/env/http.ts'
import type { Clock } from '#foundation/env/env.ts'
import { type TailGroup, type TailGroupState, FIRST_STATE } from './tail-group.ts'
import { HEARTBEAT_TEXT } from './events.ts'
import { TAIL_HEARTBEAT_MS } from './limits.ts'
import type { Page, TailView } from './page.ts'
import type { TailPosition } from './position.ts'

export interface TailCaller {
  readonly principal: string
  readonly isAuthorized: () => boolean
  /** Charges a page that was sent. If a quota is exceeded, it returns a promise of the end of the throttle time. */
  readonly charge: (page: Page, signal: AbortSignal) => Promise<void> | undefined
}

export interface TailOwner {
  readonly clock: Clock
  /** Has `take` called with the next page. */
  join(tail: Tail, position: TailPosition, state: TailGroupState): TailGroup
  leave(tail: Tail, group: TailGroup): void
  hold(page: Page): void
  release(page: Page): void
  onEnd(tail: Tail): void
}

type Piece = IteratorResult<Uint8Array, undefined>

const DONE: Piece = { done: true, value: undefined }
const HEARTBEAT = Buffer.from(HEARTBEAT_TEXT)

export class Tail implements AsyncIterator<Uint8Array, undefined> {
  readonly view: TailView
  readonly caller: TailCaller
  readonly #owner: TailOwner
  readonly #stream: HttpStream | undefined
  readonly #ended = new AbortController()
  #page: Page | undefined
  #isSending = false
  #state = FIRST_STATE
  #activeMs: number
  #resolve: ((piece: Piece) => void) | undefined
  #group: TailGroup | undefined

  constructor(owner: TailOwner, view: TailView, caller: TailCaller, stream: HttpStream | undefined) {
    this.#owner = owner
    this.view = view
    this.caller = caller
    this.#stream = stream
    this.#activeMs = owner.clock.monotonicMs()
  }

  /** For how long the client has left a page unread. */
  get stalledMs(): number {
    return this.#page === undefined ? 0 : this.#owner.clock.monotonicMs() - this.#activeMs
  }

  take(page: Page, state: TailGroupState): void {
    this.#owner.hold(page)
    this.#page = page
    this.#state = state
    this.#group = undefined
    this.#isSending = this.#send(page.bytes)
  }

  next(): Promise<Piece> {
    if (this.#ended.signal.aborted) return Promise.resolve(DONE)
    const page = this.#page
    if (page !== undefined && !this.#isSending) {
      this.#isSending = true
      return Promise.resolve({ done: false, value: page.bytes })
    }
    const piece = new Promise<Piece>((resolve) => (this.#resolve = resolve))
    if (page !== undefined) this.#goOnAfter(page)
    return piece
  }

  return(): Promise<Piece> {
    this.end()
    return Promise.resolve(DONE)
  }

  keepAlive(): void {
    if (this.#owner.clock.monotonicMs() - this.#activeMs >= TAIL_HEARTBEAT_MS) this.#send(HEARTBEAT)
  }

  end(): void {
    if (this.#ended.signal.aborted) return
    this.#ended.abort()
    if (this.#group !== undefined) this.#owner.leave(this, this.#group)
    // The connection would keep the page in memory for as long as the client does not read.
    if (this.#resolve === undefined && this.#page !== undefined) this.#stream?.close()
    if (this.#page !== undefined) this.#owner.release(this.#page)
    this.#page = undefined
    this.#resolve?.(DONE)
    this.#owner.onEnd(this)
  }

  #goOnAfter(page: Page): void {
    this.#owner.release(page)
    this.#page = undefined
    const { next: position, awaitStart } = page
    if (awaitStart !== undefined) return void awaitStart(this.#ended.signal).then((first) => this.#start(first))
    if (position === undefined) return this.end()
    const throttled = this.caller.charge(page, this.#ended.signal)
    if (throttled === undefined) this.#join(position)
    else void throttled.then(() => this.#join(position))
  }

  #start(first: Page): void {
    if (!this.#ended.signal.aborted) this.take(first, FIRST_STATE)
  }

  #join(position: TailPosition): void {
    if (!this.#ended.signal.aborted) this.#group = this.#owner.join(this, position, this.#state)
  }

  /** Returns false if the client has not taken the last piece yet. */
  #send(value: Uint8Array): boolean {
    this.#activeMs = this.#owner.clock.monotonicMs()
    const resolve = this.#resolve
    this.#resolve = undefined
    resolve?.({ done: false, value })
    return resolve !== undefined
  }
}
