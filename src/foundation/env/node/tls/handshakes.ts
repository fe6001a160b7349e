// Limits the number of pending TLS handshakes. This is done here because higher layers see only completed connections.

import type { Server, Socket } from 'node:net'

/**
 * Keeps at most `max` handshakes pending by closing the oldest one. Idle connections therefore cannot lock out real
 * clients, which finish quickly. Call the returned function for each socket that completes its handshake.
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
    // Do not let a pending handshake keep the process alive: callers never see this socket, so they cannot close it at
    // shutdown.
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

/**
 * Identifies a connection by its remote address and port, which the TLS socket shares with the TCP socket beneath it.
 */
export const otherSideOf = ({ remoteAddress, remotePort }: Pick<Socket, 'remoteAddress' | 'remotePort'>): string =>
  `${remoteAddress} ${remotePort}`

/**
 * Whether these first bytes start a TLS handshake. Neither an HTTP method nor a node's plaintext protocol starts with
 * 0x16.
 */
export const beginsTls = (beginning: Uint8Array): boolean => beginning[0] === 0x16
