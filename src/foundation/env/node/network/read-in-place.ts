// Makes a socket read into buffers of our choice. By default Node allocates a new buffer for every read of up to 64 KiB
// (16 KiB with TLS). For a small request, that buffer and its way through the stream cost more than decoding it. For a
// large frame, it means a copy.
//
// Node's `onread` option does this, but only for outgoing connections. This module therefore sets the internal fields
// behind that option on an established socket, on tested Node versions only. Data bypasses the socket's stream only
// while that is flowing and empty, so ordering, pausing and closing work as usual.

import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { isTunedNode } from '../host/runtime.ts'

/** The smallest buffer worth reading into. Below this, the extra system call costs more than the copy that it saves. */
export const ROOM_BYTES_MIN = 32 << 10
/** Small chunks share a buffer. It is smaller than Node's own pool, because a chunk that is kept retains all of it. */
const SLAB_BYTES = 8 << 10
const SLAB_CHUNK_BYTES_MAX = 2 << 10

class Slabs {
  #slab = Buffer.allocUnsafeSlow(SLAB_BYTES)
  #used = 0

  copyOf(source: Buffer, bytes: number): Uint8Array {
    if (this.#used + bytes > SLAB_BYTES) {
      this.#slab = Buffer.allocUnsafeSlow(SLAB_BYTES)
      this.#used = 0
    }
    source.copy(this.#slab, this.#used, 0, bytes)
    return this.#slab.subarray(this.#used, (this.#used += bytes))
  }
}

const slabs = new Slabs()
/**
 * All sockets read into this buffer unless they have a better one. Its content is copied out before anything else runs.
 */
const spare = Buffer.allocUnsafeSlow(64 << 10)

// In `onread` mode, the socket's versions of these methods ignore how much data is buffered.
// oxlint-disable-next-line unbound-method -- they become methods of a socket, which is a Duplex
const { pause, resume, read } = Duplex.prototype

/**
 * Delivers the socket's data to `onData`, and makes the socket read into the buffers that `room` returns. `room` is
 * called after each delivered chunk, unless more chunks are queued. On an unsupported Node version it is never called.
 * With `mayLend`, a large chunk may be a borrowed view of the buffer that all sockets share.
 */
export function readInPlace(
  socket: Socket,
  onData: (chunk: Uint8Array, isBorrowed?: boolean) => void,
  room: () => Uint8Array | undefined,
  mayLend = false,
): void {
  socket.on('data', onData)
  const inside = insideOf(socket)
  if (inside === undefined) return
  let hadRoom = false
  /**
   * The buffer that was chosen for the next read. It is the spare one until a chunk has been delivered without an
   * exception.
   */
  let next: Uint8Array = spare
  const onRead = (bytes: number, target: Uint8Array): boolean => {
    next = spare
    const isQueued = socket.readableFlowing !== true || socket.readableLength > 0
    const isBorrowed = mayLend && target === spare && !isQueued && bytes > SLAB_CHUNK_BYTES_MAX
    const chunk = target === spare && !isBorrowed ? copyOfSpare(bytes, isQueued) : target.subarray(0, bytes)
    if (isQueued) return socket.push(chunk)
    onData(chunk, isBorrowed)
    // Ask for buffers only once the handler has offered one, because most connections never carry a large frame.
    if (!hadRoom && socket.readableLength === 0 && room() !== undefined) {
      hadRoom = true
      Reflect.set(socket, inside.nextTarget, () => (next = (socket.readableLength === 0 ? room() : undefined) ?? spare))
      // An embedding program may survive an uncaught exception. Depending on its kind and on the version, Node then
      // takes the chosen buffer, or reuses the previous one and would overwrite delivered bytes. Setting the chosen one
      // is right in both cases.
      onUncaught(socket, () => inside.readInto(next))
    }
    return true
  }
  Object.assign(socket, { [inside.onRead]: onRead, pause, resume, read })
  inside.readInto(spare)
}

/**
 * Registers `listener` while the socket is open, and raises the listener limit so that Node does not warn of a leak.
 */
function onUncaught(socket: Socket, listener: () => void): void {
  const allow = (more: number): void => {
    const max = process.getMaxListeners()
    if (max > 0) process.setMaxListeners(max + more)
  }
  allow(1)
  process.on('uncaughtExceptionMonitor', listener)
  socket.once('close', () => {
    process.off('uncaughtExceptionMonitor', listener)
    allow(-1)
  })
}

interface SocketInside {
  readonly onRead: symbol
  readonly nextTarget: symbol
  readonly readInto: (target: Uint8Array) => void
}

function insideOf(socket: Socket): SocketInside | undefined {
  if (!isTunedNode()) return undefined
  const keys = Object.getOwnPropertySymbols(socket)
  const [target, onRead, nextTarget] = ['kBuffer', 'kBufferCb', 'kBufferGen'].map((name) =>
    keys.find(({ description }) => description === name),
  )
  if (target === undefined || onRead === undefined || nextTarget === undefined) return undefined
  const handle: { useUserBuffer?: SocketInside['readInto'] } | null = Reflect.get(socket, '_handle')
  const useBuffer = handle?.useUserBuffer?.bind(handle)
  if (useBuffer === undefined) return undefined
  const readInto = (buffer: Uint8Array): void => {
    // This property references the buffer for as long as the OS may write to it.
    Reflect.set(socket, target, buffer)
    useBuffer(buffer)
  }
  return { onRead, nextTarget, readInto }
}

function copyOfSpare(bytes: number, isQueued: boolean): Uint8Array {
  // A queued chunk gets a buffer of its own, because the stream may hold thousands of tiny ones, each of which would
  // retain a slab.
  if (bytes <= SLAB_CHUNK_BYTES_MAX && !isQueued) return slabs.copyOf(spare, bytes)
  const copy = Buffer.allocUnsafeSlow(bytes)
  spare.copy(copy, 0, 0, bytes)
  return copy
}
