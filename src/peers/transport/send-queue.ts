// The frames that wait to leave on one connection. Those of one event-loop turn are handed over together; what the
// connection does not want yet stays here, so that its own buffer remains small and what is pending can be told.

import { assert } from '../../base/assert.ts'
import type { Timer, Timers } from '../../env/env.ts'
import type { Connection } from '../../env/network.ts'
import { type EntrySpace, FrameBuilder } from './frame-builder.ts'
import { FRAME_HEADER_BYTES, frameHeader, type FrameNotes } from './frames.ts'

/** At most about this much is handed over at once; a connection's high mark is as large. */
const HAND_OVER_BYTES = 1 << 20

export interface SendQueueOptions {
  readonly connection: Connection
  readonly timers: Timers
  /** Past this many pending bytes a frame is not taken. */
  readonly highMarkBytes: number
  /** After a frame was not taken: less than half of that is pending again. */
  readonly onDrain: () => void
}

export type EntryQueue = Pick<SendQueue, 'addEntry' | 'flush'>

export class SendQueue {
  readonly #options: SendQueueOptions
  /** Its open frame comes after `#chunks`. */
  readonly #builder = new FrameBuilder()
  #chunks: Uint8Array[] = []
  #bytes = 0
  /** So many bytes were handed over in all. */
  #handedBytes = 0
  /** Each is told once the connection has taken that many bytes in all. */
  #awaiting: { readonly bytes: number; readonly onTaken: () => void }[] = []
  #flush: Timer | undefined
  /** The connection said no; its onDrain comes. */
  #blocked = false
  #refused = false
  #ended = false
  /** Frames were taken since the last `takeIdle`. */
  #active = false

  constructor(options: SendQueueOptions) {
    this.#options = options
  }

  get pendingBytes(): number {
    if (this.#ended) return 0
    return this.#bytes + this.#builder.openBytes + this.#options.connection.pendingBytes
  }

  /** False: past the high mark, nothing was queued. The chunks must not change until `onTaken` is called. */
  push(payload: readonly Uint8Array[], notes?: FrameNotes): boolean {
    if (!this.#admit()) return false
    this.#seal()
    const header = frameHeader(payload, notes?.crc)
    this.#chunks.push(header)
    this.#bytes += FRAME_HEADER_BYTES
    for (const chunk of payload) {
      this.#chunks.push(chunk)
      this.#bytes += chunk.byteLength
    }
    if (notes?.onTaken !== undefined) this.#onceTaken(notes.onTaken)
    return true
  }

  /**
   * Adds an entry of at most `ENTRY_BYTES_MAX` to a frame whose payload is the byte `kind` followed by entries. The frame ends with the
   * turn, or before the next `push`, so the lane keeps its order. Undefined: past the high mark.
   */
  addEntry(kind: number, bytes: number): EntrySpace | undefined {
    const builder = this.#builder
    if (!builder.fits(bytes)) {
      this.#seal()
      this.#onceTaken(builder.nextSlab(bytes))
    }
    if (builder.openBytes === 0 && !this.#admit()) return undefined
    builder.add(kind, bytes)
    return builder
  }

  /** Whether another frame may be queued. If so, it leaves at the end of this turn. */
  #admit(): boolean {
    if (this.#ended) return false
    if (this.pendingBytes > this.#options.highMarkBytes) {
      this.#refused = true
      return false
    }
    this.#active = true
    if (!this.#blocked) this.#flush ??= this.#options.timers.soon(this.#endTurn)
    return true
  }

  readonly #endTurn = (): void => {
    this.#flush = undefined
    this.flush()
  }

  #seal(): void {
    if (this.#builder.openBytes === 0) return
    const frame = this.#builder.seal()
    this.#chunks.push(frame)
    this.#bytes += frame.length
  }

  /** Calls back after the connection has taken all frames so far. */
  #onceTaken(onTaken: () => void): void {
    this.#awaiting.push({ bytes: this.#handedBytes + this.#bytes, onTaken })
  }

  /** Whether nothing was sent since this was last asked. */
  takeIdle(): boolean {
    const idle = !this.#active
    this.#active = false
    return idle
  }

  /** Hands over what the connection takes. */
  flush(): void {
    this.#flush?.cancel()
    this.#flush = undefined
    this.#seal()
    while (this.#chunks.length > 0 && !this.#blocked && !this.#ended) this.#handOver()
    if (!this.#refused || this.#ended) return
    if (this.pendingBytes >= this.#options.highMarkBytes / 2) return
    this.#refused = false
    this.#options.onDrain()
  }

  /** The connection's onDrain. */
  drained(): void {
    this.#blocked = false
    this.flush()
  }

  /** Everything goes to the connection now, whatever its mark; nothing more is taken. */
  finish(): void {
    if (this.#ended) return
    this.#seal()
    if (this.#chunks.length > 0) this.#options.connection.write(this.#chunks)
    this.end()
  }

  /** What waits is dropped; nothing more is taken. */
  end(): void {
    this.#ended = true
    this.#seal()
    this.#flush?.cancel()
    this.#flush = undefined
    this.#chunks = []
    this.#bytes = 0
    this.#awaiting = []
  }

  #handOver(): void {
    let chunks = this.#chunks
    let bytes = this.#bytes
    if (bytes > HAND_OVER_BYTES) {
      bytes = 0
      let count = 0
      while (bytes < HAND_OVER_BYTES) {
        const chunk = chunks[count]
        assert(chunk !== undefined, 'the queue holds fewer bytes than counted')
        bytes += chunk.byteLength
        count += 1
      }
      this.#chunks = chunks.slice(count)
      chunks = chunks.slice(0, count)
    } else {
      this.#chunks = []
    }
    this.#bytes -= bytes
    this.#handedBytes += bytes
    if (!this.#options.connection.write(chunks, this.#whenTaken())) this.#blocked = true
  }

  /** Returns what tells the senders of the frames that are now handed over whole. */
  #whenTaken(): (() => void) | undefined {
    if (this.#awaiting.length === 0) return undefined
    const count = this.#awaiting.findLastIndex(({ bytes }) => bytes <= this.#handedBytes) + 1
    if (count === 0) return undefined
    const handed = this.#awaiting.splice(0, count)
    return () => {
      for (const { onTaken } of handed) onTaken()
    }
  }
}
