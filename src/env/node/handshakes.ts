// Limits pending TLS handshakes. Code above the network port never sees these connections, so it cannot limit them.

import type { Server, Socket } from 'node:net'
import { plainHost } from './plain-host.ts'

/**
 * Returns a function to call for each socket whose handshake has completed. At the limit, the oldest pending connection is closed. A
 * real client finishes quickly, so it succeeds however many idle connections others hold open.
 */
export function boundHandshakes(server: Server, max: number): (socket: Socket) => void {
  /** The pending connections, oldest first. */
  const underWay = new Map<string, Socket>()
  server.on('connection', (socket: Socket) => {
    const [oldest] = underWay
    if (oldest !== undefined && underWay.size >= max) {
      underWay.delete(oldest[0])
      oldest[1].destroy()
    }
    const key = otherSideOf(socket)
    underWay.set(key, socket)
    // A pending handshake must not keep the process alive, because no caller could close it at shutdown.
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

/** Identifies a connection by its remote address and port, which the TLS socket shares with the TCP socket beneath it. */
export const otherSideOf = ({ remoteAddress, remotePort }: Pick<Socket, 'remoteAddress' | 'remotePort'>): string =>
  `${remoteAddress} ${remotePort}`

/**
 * The address of a TLS client, also after it has reset the connection, when the kernel no longer reports it. The TCP socket underneath has
 * cached it since `boundHandshakes` read it; Node.js has no public name for that socket.
 */
export function clientHostOf(socket: Socket & { readonly _parent?: Socket | null }): string {
  return plainHost(socket.remoteAddress ?? socket['_parent']?.remoteAddress)
}

/** Whether these first bytes start a TLS handshake. Neither an HTTP method nor a node's plaintext protocol starts with 0x16. */
export const beginsTls = (beginning: Uint8Array): boolean => beginning[0] === 0x16
