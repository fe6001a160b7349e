// What is read from the bucket, in turns: who reads much keeps nobody else waiting, and what somebody waits for goes before what may be
// wanted later.

import { FairQueue } from '../../base/fair-queue.ts'

export interface ObjectRequest {
  /** Must not reject. */
  run(): Promise<void>
  /** Too many others wait. */
  refuse(): void
  /** Whether there is room for what it brings; asked again with every `next`. */
  hasRoom(): boolean
  begun: boolean
  isAwaited: boolean
}

const WAITING_MAX = 10_000
const AHEAD_MAX = 1_000

export class ObjectRequests {
  readonly #max: () => number
  readonly #awaited = new FairQueue<ObjectRequest>(WAITING_MAX)
  readonly #ahead = new FairQueue<ObjectRequest>(AHEAD_MAX)
  /** Their turn came before there was room. */
  #first: ObjectRequest | undefined
  #firstAhead: ObjectRequest | undefined
  #running = 0

  constructor(max: () => number) {
    this.#max = max
  }

  get running(): number {
    return this.#running
  }

  /** Somebody waits for it. One that was to be read ahead may be given here again. */
  addAwaited(caller: string, request: ObjectRequest): void {
    request.isAwaited = true
    this.#awaited.push(caller, request)?.refuse()
    this.next()
  }

  addAhead(caller: string, request: ObjectRequest): void {
    const crowded = this.#ahead.push(caller, request)
    if (crowded?.isAwaited === false) crowded.refuse()
    this.next()
  }

  /** Begins what may begin. */
  next(): void {
    while (this.#running < this.#max()) {
      this.#first ??= notBegun(this.#awaited)
      if (this.#first !== undefined) {
        // One runs always, however little room there is.
        if (this.#running > 0 && !this.#first.hasRoom()) return
        this.#run(this.#first)
        this.#first = undefined
        continue
      }
      if (this.#firstAhead?.begun !== false) this.#firstAhead = notBegun(this.#ahead)
      if (this.#firstAhead?.hasRoom() !== true) return
      this.#run(this.#firstAhead)
    }
  }

  #run(request: ObjectRequest): void {
    request.begun = true
    this.#running++
    void request.run().then(() => {
      this.#running--
      this.next()
    })
  }
}

function notBegun(queue: FairQueue<ObjectRequest>): ObjectRequest | undefined {
  for (;;) {
    const request = queue.shift()
    if (request?.begun !== true) return request
  }
}
