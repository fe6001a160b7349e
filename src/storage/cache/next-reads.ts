// What readers that go through a log in order will ask for next, read and checked while they are busy with what they got.

import type { Timer, Timers } from '../../env/env.ts'
import type { FileRead, ReadHint } from '../segments/read-batches.ts'
import type { ReadRequest } from '../store.ts'

/** None is begun that would take all of them beyond this. */
const WAITING_BYTES_MAX = 16 * 1024 * 1024
/** What nobody has come for goes after so long. Nothing is pushed out earlier: with many readers all would be read twice. */
const PATIENCE_MS = 2_000

export interface NextRead {
  readonly request: ReadRequest
  /** It is expected to have so many bytes at most. */
  readonly bytes: number
  readonly read: () => Promise<FileRead>
  /** The log has changed in a way that makes the result worthless. */
  readonly isStale: () => boolean
}

interface Begun extends NextRead {
  /** It resolves to undefined where the read failed. */
  readonly result: Promise<FileRead | undefined>
  readonly expiry: Timer
}

export class NextReads {
  readonly #timers: Pick<Timers, 'after'>
  readonly #bytesMin: number
  /** They are kept by the place where they begin. */
  readonly #waiting = new Map<ReadHint, Begun>()
  #bytes = 0
  #closed = false

  /** Nothing is read ahead for who asks for fewer than `bytesMin`. */
  constructor(timers: Pick<Timers, 'after'>, bytesMin: number) {
    this.#timers = timers
    this.#bytesMin = bytesMin
  }

  /** Where there is no room, nothing is read. */
  begin(at: ReadHint, next: NextRead): void {
    if (this.#closed || next.request.maxBytes < this.#bytesMin) return
    if (this.#bytes + next.bytes > WAITING_BYTES_MAX) return
    // Whoever comes for it reads these bytes again, and then hears what is wrong with them.
    const result = next.read().catch(() => undefined)
    const expiry = this.#timers.after(PATIENCE_MS, () => this.#remove(at))
    this.#waiting.set(at, { ...next, result, expiry })
    this.#bytes += next.bytes
  }

  /** Resolves to undefined where nothing was read from there that answers `request`. */
  async take(at: ReadHint, request: ReadRequest): Promise<FileRead | undefined> {
    const next = this.#remove(at)
    if (next?.request.maxBytes !== request.maxBytes) return undefined
    const result = await next.result
    if (result === undefined || next.isStale()) return undefined
    return result.read.next <= request.below ? result : undefined
  }

  /** No read is begun any more, so none opens a file again that the store has closed. */
  close(): void {
    this.#closed = true
    for (const at of this.#waiting.keys()) this.#remove(at)
  }

  #remove(at: ReadHint): Begun | undefined {
    const next = this.#waiting.get(at)
    if (next === undefined) return undefined
    this.#waiting.delete(at)
    this.#bytes -= next.bytes
    next.expiry.cancel()
    return next
  }
}
