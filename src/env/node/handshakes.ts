// Connections that are not encrypted yet: nobody above the network port knows of them, and bounds them.

import type { Server, Socket } from 'node:net'
import { plainHost } from './plain-host.ts'

/**
 * Returns what is to be told of each connection that got through. Where there are too many, the oldest makes room: a client needs a moment
 * for its handshake, and so gets through however many connections others leave standing.
 */
export function boundHandshakes(server: Server, max: number): (socket: Socket) => void {
  /** The oldest first. */
  const underWay = new Map<string, Socket>()
  server.on('connection', (socket: Socket) => {
    const [oldest] = underWay
    if (oldest !== undefined && underWay.size >= max) {
      underWay.delete(oldest[0])
      oldest[1].destroy()
    }
    const key = otherSideOf(socket)
    underWay.set(key, socket)
    // Nobody above could end it where the process is to end.
    socket.unref()
    socket.once('close', () => {
      if (underWay.get(key) === socket) underWay.delete(key)
    })
  })
  return (socket) => {
    underWay.delete(otherSideOf(socket))
    socket.ref()
  }
}

/** Names a connection, also once it is encrypted: then it is another socket with the same other side. */
export const otherSideOf = ({ remoteAddress, remotePort }: Pick<Socket, 'remoteAddress' | 'remotePort'>): string =>
  `${remoteAddress} ${remotePort}`

/**
 * The address of a TLS client, also after it has reset the connection, when the kernel no longer reports it. The TCP socket underneath has
 * cached it since `boundHandshakes` read it; Node.js has no public name for that socket.
 */
export function clientHostOf(socket: Socket & { readonly _parent?: Socket | null }): string {
  return plainHost(socket.remoteAddress ?? socket['_parent']?.remoteAddress)
}

/** Whether a connection that begins so is to be encrypted. No method of HTTP begins so, nor does a node that speaks in the clear. */
export const beginsTls = (beginning: Uint8Array): boolean => beginning[0] === 0x16
