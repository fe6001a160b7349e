// The outgoing frame queue of one connection. The frames of one event loop turn are written together. Under
// backpressure they stay here, so that the connection's own buffer remains small and the pending bytes can be measured.

import { assert } from '#foundation/base/assert.ts'
import type { Timer, Timers } from '#foundation/env/env.ts'
import type { Connection } from '#foundation/env/network.ts'
import { type FrameEntrySlot, FrameBuilder } from './frame-builder.ts'
import { FRAME_HEADER_BYTES, frameHeader, type FrameSendOptions } from './frames.ts'

/** The approximate size limit of one write, equal to the connection's backpressure threshold. */
const HAND_OVER_BYTES = 1 << 20

export interface SendQueueOptions {
  readonly connection: Connection
  readonly timers: Timers
  /** Frames are refused while more than this many bytes are pending. */
  readonly highMarkBytes: number
  /** Called after a frame was refused, once the pending bytes have dropped below half the high mark. */
  readonly onDrain: () => void
}

export type FrameEntryQueue = Pick<SendQueue, 'addEntry' | 'flush' | 'hasRoom' | 'isBlocked'>

export class SendQueue {
  readonly #options: SendQueueOptions
  /** Builds the frame that is still open for entries. That frame is sent after everything in `#chunks`. */
  readonly #builder = new FrameBuilder()
  #chunks: Uint8Array[] = []
  #bytes = 0
  /** The total number of bytes written to the connection. */
  #handedBytes = 0
  /** Pending `onTaken` callbacks. Each runs once the connection has consumed `bytes` bytes in total. */
  #awaiting: { readonly bytes: number; readonly onTaken: () => void }[] = []
  #flush: Timer | undefined
  /** True while the connection applies backpressure, until its `onDrain`. */
  #blocked = false
  #refused = false
  #ended = false
  /** True if a frame was queued since the last `takeIdle`. */
  #active = false

  constructor(options: SendQueueOptions) {
    this.#options = options
  }

  get pendingBytes(): number {
    if (this.#ended) return 0
    return this.#bytes + this.#builder.openBytes + this.#options.connection.pendingBytes
  }

  /** True while the connection applies backpressure. */
  get isBlocked(): boolean {
    return this.#blocked
  }

  /** The total number of bytes that the OS has taken. */
  get sentBytes(): number {
    return this.#handedBytes - this.#options.connection.pendingBytes
  }

  /**
   * Queues a frame, or returns false if the queue is above its high mark. The chunks must not change until `onTaken` is
   * called.
   */
  push(payload: readonly Uint8Array[], notes?: FrameSendOptions): boolean {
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
   * Reserves an entry of at most `ENTRY_BYTES_MAX` in a frame whose payload is the byte `kind` followed by entries. The
   * frame is sealed at the end of the event loop turn or before the next `push`, so the lane keeps its order. Returns
   * undefined above the high mark.
   */
  addEntry(kind: number, bytes: number): FrameEntrySlot | undefined {
    const builder = this.#builder
    if (!builder.fits(bytes)) {
      this.#seal()
      this.#onceTaken(builder.nextSlab(bytes))
    }
    if (builder.openBytes === 0 && !this.#admit()) return undefined
    builder.add(kind, bytes)
    return builder
  }

  /** Whether another frame may be queued. If not, `onDrain` follows, as after a refused frame. */
  hasRoom(): boolean {
    if (this.#ended) return false
    if (this.pendingBytes <= this.#options.highMarkBytes) return true
    this.#refused = true
    return false
  }

  /** Returns whether another frame may be queued, and if so schedules a flush for the end of this event loop turn. */
  #admit(): boolean {
    if (!this.hasRoom()) return false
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

  /** Calls back once the connection has consumed all frames queued so far. */
  #onceTaken(onTaken: () => void): void {
    this.#awaiting.push({ bytes: this.#handedBytes + this.#bytes, onTaken })
  }

  /** Returns true if nothing was queued since the last call. */
  takeIdle(): boolean {
    const idle = !this.#active
    this.#active = false
    return idle
  }

  /** Writes queued frames until the connection applies backpressure. */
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

  /** Must be called from the connection's `onDrain`. */
  drained(): void {
    this.#blocked = false
    this.flush()
  }

  /** Writes all queued frames regardless of backpressure, and refuses further ones. */
  finish(): void {
    if (this.#ended) return
    this.#seal()
    if (this.#chunks.length > 0) this.#options.connection.write(this.#chunks)
    this.end()
  }

  /** Drops all queued frames, and refuses further ones. */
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

  /** Returns a callback that notifies the senders of the frames that have now been written completely. */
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
