// Has a socket read into memory that its reader names. By itself Node takes new memory for each 64 KiB that arrive (16 KiB where they
// are encrypted), and a large frame must be copied together from those.
//
// Node can do this (`onread`), but offers it only to who connects. So this sets on a standing socket what that option sets, where the
// version of Node is one that was tried. Everything still goes through the socket's stream, which keeps order, pauses and ends as ever.

import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { nodeSupports } from './runtime.ts'

/** With less room, one more call of the system costs more than the copy that it saves. */
export const ROOM_BYTES_MIN = 32 << 10
const SPARE_BYTES = 64 << 10

/**
 * From now on the socket reads into what `room` gives. It asks after each chunk that was delivered, unless others wait behind it.
 * Where this Node does not allow it, the socket stays as it is.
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
    // The socket's own would now start and stop reading without a look at how much its stream holds.
    pause: stream.pause.bind(socket),
    resume: stream.resume.bind(socket),
    read: stream.read.bind(socket),
  })
  const readIntoSpare = (): void => {
    Reflect.set(socket, inside.target, spare)
    inside.readInto(spare)
  }
  readIntoSpare()
  // After an exception Node misses the next target, and would read over what was delivered. A program that embeds a node may live on.
  onceUncaught(socket, () => {
    isSure = false
    readIntoSpare()
  })
}

/** It holds while the socket is open. Node is told that one more listener is no leak. */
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
  /** The socket holds the memory here for as long as the system may write to it. */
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
