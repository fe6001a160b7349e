// One TCP connection of the real network.
//
// While the process accepts a burst of new connections, a client's connection defers its input, which keeps event loop
// turns short (`accept-bursts.ts`).
//
// Two options save copies of input. The receiver may supply `room`, its own buffer for the next read, and may accept
// borrowed chunks, which are valid only during the call. Output is taken once the OS has accepted it.

import { writeSync, writevSync } from 'node:fs'
import type { Socket } from 'node:net'
import { assert } from '#foundation/base/assert.ts'
import { copyOf } from '#foundation/base/copy-bytes.ts'
import { NetError, type Connection, type ConnectionHandlers, type NetAddress } from '../../network.ts'
import { acceptBursts } from './accept-bursts.ts'
import { dropBytes } from '../disk/node-file.ts'
import { clientHostOf } from './dual-stack.ts'
import { plainHost } from './plain-host.ts'
import { readInPlace, ROOM_BYTES_MIN } from './read-in-place.ts'
import { streamedBytesOf } from './streamed-bytes.ts'
import { realTime } from '../real-time.ts'

const HIGH_MARK_BYTES = 1 << 20
export const LOW_MARK_BYTES = 256 << 10
/** Smaller chunks are concatenated, because a stream's per-chunk overhead exceeds the cost of a copy. */
const SMALL_BYTES_MAX = 4 << 10
/** How long a closed connection waits for the peer to close its side before it is destroyed. */
const LINGER_MS = 1_000

export class NodeConnection implements Connection {
  /** The connections that have `#chunks`. */
  static #unsent: NodeConnection[] = []
  readonly remote: NetAddress
  readonly local: NetAddress
  readonly peerCertificate: Uint8Array | undefined
  readonly hasSharedKey: boolean
  readonly #socket: Socket
  readonly #descriptor: number | undefined
  #handlers: ConnectionHandlers | undefined
  /** The chunks written in this event loop turn and not yet passed to the socket. */
  #chunks: Uint8Array[] | undefined
  #chunksBytes = 0
  /** The `onTaken` callbacks for `#chunks`. */
  #awaiting: (() => void)[] | undefined
  /** The bytes that `#tryWrite` has written. */
  #directBytes = 0
  #wantsDrain = false
  #paused = false
  /** True once `close` or `destroy` was called or the peer closed. No more data is delivered or accepted. */
  #ending = false
  #closed = false
  #error: NetError | undefined

  constructor(socket: Socket, proven: Partial<Pick<Connection, 'peerCertificate' | 'hasSharedKey'>> = {}) {
    this.#socket = socket
    this.#descriptor = plaintextDescriptorOf(socket)
    this.peerCertificate = proven.peerCertificate
    this.hasSharedKey = proven.hasSharedKey === true
    this.remote = { host: clientHostOf(socket), port: socket.remotePort ?? 0 }
    this.local = { host: plainHost(socket.localAddress), port: socket.localPort ?? 0 }
    socket.pause()
    socket.on('error', (error) => {
      this.#error ??= new NetError('code' in error ? String(error.code) : 'OTHER', error.message)
    })
    socket.on('close', () => this.#finish())
  }

  start(handlers: ConnectionHandlers): void {
    assert(this.#handlers === undefined, 'a connection is started once')
    this.#handlers = handlers
    if (this.#socket.closed) {
      realTime.setImmediate(() => this.#finish())
      return
    }
    const onData = (chunk: Uint8Array, isBorrowed?: boolean): void => {
      if (this.#ending) return
      // Deliver at once if the socket has failed, because the chunk could not be put back into its stream.
      const yields = this.#mustYield && !this.#socket.destroyed
      if (yields) this.#yieldToAccepts(isBorrowed === true ? copyOf(chunk) : chunk)
      else handlers.onData(chunk, isBorrowed)
    }
    const room = () => (this.#ending ? undefined : handlers.room?.(ROOM_BYTES_MIN))
    readInPlace(this.#socket, onData, room, handlers.takesBorrowedChunks === true)
    this.#socket.on('end', () => {
      if (!this.#ending) this.#end()
      this.#finish()
    })
    if (!this.#paused) this.#socket.resume()
  }

  get #mustYield(): boolean {
    return acceptBursts.isActive && this.#handlers?.yieldsToAccepts === true
  }

  /** Puts the chunk back into the socket's stream until the burst has ended. */
  #yieldToAccepts(chunk: Uint8Array): void {
    this.#socket.pause()
    this.#socket.unshift(chunk)
    acceptBursts.afterBurst(this.#resumeUnlessPaused)
  }

  /** A failed socket stays paused, because its stream would discard the buffered bytes, which `onClose` must report. */
  readonly #resumeUnlessPaused = (): void => {
    if (!this.#paused && !this.#socket.destroyed) this.#socket.resume()
  }

  get pendingBytes(): number {
    return this.#socket.writableLength + this.#chunksBytes
  }

  get takenBytes(): number | undefined {
    const streamedBytes = streamedBytesOf(this.#socket)
    return streamedBytes === undefined ? undefined : this.#directBytes + streamedBytes
  }

  write(chunks: readonly Uint8Array[], onTaken?: () => void): boolean {
    if (this.#ending || this.#socket.destroyed) return true
    for (const chunk of chunks) {
      if (chunk.byteLength === 0) continue
      this.#chunksBytes += chunk.byteLength
      if (this.#chunks !== undefined) {
        this.#chunks.push(chunk)
        continue
      }
      // Start with an array literal, because a push onto `[]` makes V8 allocate 17 slots.
      this.#chunks = [chunk]
      if (NodeConnection.#unsent.push(this) === 1) realTime.nextTick(NodeConnection.sendAll)
    }
    if (onTaken !== undefined) (this.#awaiting ??= []).push(onTaken)
    if (this.pendingBytes <= HIGH_MARK_BYTES) return true
    this.#wantsDrain = true
    return false
  }

  /** Sends what all connections have written in this tick. */
  static sendAll(this: void): void {
    const connections = NodeConnection.#unsent
    NodeConnection.#unsent = []
    for (const connection of connections) connection.#send()
  }

  /**
   * Sends all writes of one turn in one system call, because one commit usually releases several responses together.
   */
  #send(): void {
    const all = withSmallJoined(this.#takeChunks())
    if (all.length === 0 || this.#socket.destroyed) return
    const awaiting = this.#awaiting
    this.#awaiting = undefined
    const directBytes = this.#tryWrite(all)
    this.#directBytes += directBytes
    const chunks = dropBytes(all, directBytes)
    if (chunks.length === 0) return this.#onTaken(awaiting)
    const onWritten = awaiting === undefined ? this.#onWritten : this.#writeCallbackFor(awaiting)
    if (chunks.length === 1) return void this.#socket.write(chunks[0]!, onWritten)
    this.#socket.cork()
    for (const chunk of chunks.slice(0, -1)) this.#socket.write(chunk)
    this.#socket.write(chunks.at(-1)!, onWritten)
    this.#socket.uncork()
  }

  /**
   * Writes as much as the OS takes at once past the socket's stream, to save the stream's objects and callbacks.
   * Returns the number of bytes written. The socket must not be destroyed, because its descriptor may then belong to
   * another file.
   */
  #tryWrite(chunks: readonly Uint8Array[]): number {
    if (this.#descriptor === undefined || this.#socket.writableLength > 0 || this.#socket.writableEnded) return 0
    try {
      if (chunks.length > 1) return writevSync(this.#descriptor, chunks)
      return writeSync(this.#descriptor, chunks[0]!, 0, chunks[0]!.byteLength)
    } catch {
      // The stream repeats the write. It waits if the socket's buffer is full, and reports any other error.
      return 0
    }
  }

  /**
   * Returns the write callback for the last chunk, which calls all `awaiting` callbacks. Earlier chunks are written by
   * then.
   */
  #writeCallbackFor(awaiting: readonly (() => void)[]): (error?: Error | null) => void {
    return (error) => this.#onTaken(error === null || error === undefined ? awaiting : undefined)
  }

  #onTaken(awaiting: readonly (() => void)[] | undefined): void {
    // These callbacks start pipelined requests, which would make the turns of a burst as long as new input does.
    const startsWork = awaiting !== undefined || this.#wantsDrain
    if (startsWork && this.#mustYield) return acceptBursts.afterBurst(this.#onTaken.bind(this, awaiting))
    if (awaiting !== undefined) for (const onTaken of awaiting) onTaken()
    this.#onWritten()
  }

  #takeChunks(): Uint8Array[] {
    const chunks = this.#chunks ?? []
    this.#chunks = undefined
    this.#chunksBytes = 0
    return chunks
  }

  readonly #onWritten = (): void => {
    if (!this.#wantsDrain || this.#ending || this.pendingBytes > LOW_MARK_BYTES) return
    this.#wantsDrain = false
    this.#handlers?.onDrain?.()
  }

  pause(): void {
    this.#paused = true
    this.#socket.pause()
  }

  resume(): void {
    this.#paused = false
    if (this.#handlers !== undefined) this.#resumeUnlessPaused()
  }

  close(): void {
    if (!this.#ending) this.#end()
  }

  destroy(): void {
    this.#ending = true
    this.#error = undefined
    this.#socket.destroy()
  }

  #end(): void {
    this.#ending = true
    // Pass the remaining bytes to `end`, because Node rejects `write` once the peer has closed its side.
    const chunks = this.#takeChunks()
    if (chunks.length > 0) this.#socket.end(Buffer.concat(chunks))
    else this.#socket.end()
    // Keep reading and discarding input, because closing with unread bytes sends a TCP reset, which could drop our last
    // response. The timer below disconnects a peer that stops reading or never closes.
    this.#socket.resume()
    let left = -1
    const linger = (): void => {
      const pending = this.#socket.writableLength
      if (pending === left || pending === 0) this.#socket.destroy()
      left = pending
    }
    const timer = realTime.setInterval(linger, LINGER_MS).unref()
    this.#socket.once('close', () => realTime.clearInterval(timer))
  }

  #finish(): void {
    if (this.#closed || this.#handlers === undefined) return
    this.#closed = true
    const hasUnread = !this.#ending && this.#socket.readableLength > 0
    this.#ending = true
    // `read()` still returns buffered data after the socket has been destroyed.
    const unread: Uint8Array | null = hasUnread ? this.#socket.read() : null
    this.#handlers.onClose(this.#error, unread ?? undefined)
  }
}

/**
 * The socket's non-blocking file descriptor. Undefined for TLS, where it belongs to the TCP connection beneath, and on
 * Windows.
 */
function plaintextDescriptorOf(socket: Socket): number | undefined {
  if ('encrypted' in socket) return undefined
  const handle: { readonly fd?: unknown } | null = Reflect.get(socket, '_handle')
  return typeof handle?.fd === 'number' && handle.fd >= 0 ? handle.fd : undefined
}

function withSmallJoined(chunks: Uint8Array[]): Uint8Array[] {
  if (chunks.length < 2) return chunks
  const joined: Uint8Array[] = []
  let from = 0
  const endRun = (to: number): void => {
    if (to - from > 1) joined.push(Buffer.concat(chunks.slice(from, to)))
    else if (to > from) joined.push(chunks[from]!)
  }
  for (const [i, chunk] of chunks.entries()) {
    if (chunk.byteLength < SMALL_BYTES_MAX) continue
    endRun(i)
    joined.push(chunk)
    from = i + 1
  }
  endRun(chunks.length)
  return joined
}
