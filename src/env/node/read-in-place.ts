// Makes a socket read directly into buffers that the caller supplies. By default Node allocates a new buffer for every 64 KiB (16 KiB
// with TLS), so assembling a large frame requires a copy.
//
// Node's `onread` option does this, but only for outgoing connections. This module therefore sets the internal fields behind that
// option on an established socket, on tested Node versions only. Data still flows through the socket's stream, so ordering, pausing
// and closing work as usual.

import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { nodeSupports } from './runtime.ts'

/** The smallest buffer worth reading into. Below this, the extra system call costs more than the copy that it saves. */
export const ROOM_BYTES_MIN = 32 << 10
const SPARE_BYTES = 64 << 10

/**
 * Makes the socket read into the buffers that `room` returns. `room` is called after each delivered chunk, unless more chunks are
 * queued. On an unsupported Node version the socket is unchanged.
 */
export function readInPlace(socket: Socket, room: () => Uint8Array | undefined): void {
  const inside = insideOf(socket)
  if (inside === undefined) return
  const spare = Buffer.allocUnsafeSlow(SPARE_BYTES)
  const onRead = (bytes: number, target: Uint8Array): boolean => {
    const read = target.subarray(0, bytes)
    return socket.push(target === spare ? copyOf(read) : read)
  }
  let isSure = true
  const stream = Duplex.prototype
  Object.assign(socket, {
    [inside.onRead]: onRead,
    [inside.nextTarget]: () => (isSure && socket.readableLength === 0 ? room() : undefined) ?? spare,
    // Use the plain stream methods, because in `onread` mode the socket's versions ignore how much data is buffered.
    pause: stream.pause.bind(socket),
    resume: stream.resume.bind(socket),
    read: stream.read.bind(socket),
  })
  const readIntoSpare = (): void => {
    Reflect.set(socket, inside.target, spare)
    inside.readInto(spare)
  }
  readIntoSpare()
  // After an uncaught exception, Node reuses the previous buffer and would overwrite delivered bytes. An embedding program may
  // survive the exception, so switch to the spare buffer for good.
  onceUncaught(socket, () => {
    isSure = false
    readIntoSpare()
  })
}

/** Registers `listener` while the socket is open, and raises the listener limit so that Node does not warn of a leak. */
function onceUncaught(socket: Socket, listener: () => void): void {
  const allow = (more: number): void => {
    const max = process.getMaxListeners()
    if (max > 0) process.setMaxListeners(max + more)
  }
  allow(1)
  process.once('uncaughtExceptionMonitor', listener)
  socket.once('close', () => {
    process.off('uncaughtExceptionMonitor', listener)
    allow(-1)
  })
}

interface SocketInside {
  /** The socket property that references the buffer for as long as the OS may write to it. */
  readonly target: symbol
  readonly onRead: symbol
  readonly nextTarget: symbol
  readonly readInto: (target: Uint8Array) => void
}

function insideOf(socket: Socket): SocketInside | undefined {
  if (!nodeSupports('in-place socket reads')) return undefined
  const keys = Object.getOwnPropertySymbols(socket)
  const [target, onRead, nextTarget] = ['kBuffer', 'kBufferCb', 'kBufferGen'].map((name) =>
    keys.find(({ description }) => description === name),
  )
  if (target === undefined || onRead === undefined || nextTarget === undefined) return undefined
  const handle: { useUserBuffer?: SocketInside['readInto'] } | null = Reflect.get(socket, '_handle')
  const readInto = handle?.useUserBuffer?.bind(handle)
  return readInto && { target, onRead, nextTarget, readInto }
}

function copyOf(bytes: Uint8Array): Uint8Array {
  const copy = Buffer.allocUnsafeSlow(bytes.length)
  copy.set(bytes)
  return copy
}
