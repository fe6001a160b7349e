// Connections that are encrypted by a key which both sides share, over node:tls, and a port that takes them beside plain ones.
//
// This is TLS 1.3 with a pre-shared key and an ephemeral one (RFC 8446, psk_dhe_ke): whoever learns the shared key later can't read what
// was sent before. There are no certificates, and a side that shows one instead is refused.

import * as net from 'node:net'
import * as tls from 'node:tls'
import { assert } from '../../base/assert.ts'
import { hostPort } from '../../base/hosts.ts'
import { type Connection, type NetAddress, NetError, NO_ENCRYPTION, type NetListener, OTHER_KEY } from '../network.ts'
import { SHARED_KEY_BYTES, type SharedKey } from '../tls.ts'
import type { Destination } from './host-names.ts'
import { beginsTls, boundHandshakes } from './handshakes.ts'
import { NodeConnection } from './node-connection.ts'
import { connected, listening, SOCKET_OPTIONS } from './node-sockets.ts'
import { plainHost } from './plain-host.ts'

/** OpenSSL takes a shared key as one for SHA-256, and no other cipher then. */
const PROTOCOL = { minVersion: 'TLSv1.3', maxVersion: 'TLSv1.3', ciphers: 'TLS_AES_128_GCM_SHA256' } as const
/** The name that goes with the key; it is sent in the clear. */
const KEY_NAME = 'chronik'
/** For the first byte, and then for the handshake. */
const HANDSHAKE_MS_MAX = 5_000
const HANDSHAKES_MAX = 200
/** How a side says that the key is another: by the version of OpenSSL. */
const OTHER_KEY_ALERTS: ReadonlySet<string> = new Set([
  'ERR_SSL_TLSV1_ALERT_DECRYPT_ERROR',
  'ERR_SSL_SSLV3_ALERT_ILLEGAL_PARAMETER',
])

/** Fails with NetError. */
export function listenWithKey(
  address: NetAddress,
  { key, onRefused }: SharedKey,
  onConnection: (connection: Connection) => void,
  handshakeMs = HANDSHAKE_MS_MAX,
): Promise<NetListener> {
  const psk = pskOf(key)
  // It listens nowhere itself.
  const encrypting = tls.createServer({
    ...PROTOCOL,
    pauseOnConnect: true,
    handshakeTimeout: handshakeMs,
    pskCallback: (_, name) => (name === KEY_NAME ? psk : null),
  })
  const server = net.createServer({ ...SOCKET_OPTIONS, pauseOnConnect: true }, (socket) =>
    takeBeginning(socket, handshakeMs, (beginning) => {
      if (beginsTls(beginning)) return void encrypting.emit('connection', socket)
      through(socket)
      onConnection(new NodeConnection(socket))
    }),
  )
  const through = boundHandshakes(server, HANDSHAKES_MAX)
  encrypting.on('secureConnection', (socket) => {
    through(socket)
    onConnection(new NodeConnection(socket, { hasSharedKey: true }))
  })
  encrypting.on('tlsClientError', (error: Error & { code?: string; reason?: string }, socket) => {
    const { code = 'OTHER', message, reason = message } = error
    if (code === 'ECONNRESET') return
    const isOther = code === 'ERR_SSL_BINDER_DOES_NOT_VERIFY'
    onRefused?.(plainHost(socket.remoteAddress), new NetError(isOther ? OTHER_KEY : code, reason))
  })
  // Node leaves a connection open that takes too long.
  encrypting.on('tlsClientError', (_, socket) => void socket.destroy())
  return listening(server, address)
}

/** It is still there to be read. */
function takeBeginning(socket: net.Socket, withinMs: number, then: (beginning: Uint8Array) => void): void {
  // It then closes by itself, and whoever has the connection hears of that.
  socket.on('error', () => {})
  const giveUp = (): void => void socket.destroy()
  socket.setTimeout(withinMs, giveUp)
  socket.once('data', (chunk: Uint8Array) => {
    socket.setTimeout(0, giveUp)
    socket.pause()
    socket.unshift(chunk)
    then(chunk)
  })
  socket.resume()
}

/** Fails with NetError. */
export function connectWithKey(
  address: Destination,
  { key, timeoutMs }: { readonly key: Uint8Array; readonly timeoutMs: number },
): Promise<Connection> {
  const socket = tls.connect({
    ...SOCKET_OPTIONS,
    ...PROTOCOL,
    ...address,
    pskCallback: () => ({ psk: pskOf(key), identity: KEY_NAME }),
    // No authority vouches for anybody here, whatever the environment says.
    ca: [],
    rejectUnauthorized: true,
    // Asked only where the other side has shown a certificate and not used the key.
    checkServerIdentity: () => new Error('it presents a certificate instead of using the shared key'),
  })
  return connected(socket, {
    address,
    timeoutMs,
    handshakeMs: HANDSHAKE_MS_MAX,
    // A node listens meanwhile. One that stops does not wait for another that hangs.
    keepsProcess: false,
    event: 'secureConnect',
    make: (standing) => new NodeConnection(standing, { hasSharedKey: true }),
  }).catch((error: unknown) => {
    if (!(error instanceof NetError)) throw error
    const doing = `connect to ${hostPort(address)}`
    if (OTHER_KEY_ALERTS.has(error.code)) {
      throw new NetError(OTHER_KEY, `${doing}: the other side has a different key`)
    }
    if (error.code === 'ECONNRESET' || error.code.startsWith('ERR_SSL_')) {
      throw new NetError(NO_ENCRYPTION, `${doing}: the other side did not use TLS`)
    }
    throw error
  })
}

function pskOf(key: Uint8Array): Buffer {
  assert(key.byteLength === SHARED_KEY_BYTES, () => `a shared key of ${key.byteLength} bytes`)
  return Buffer.from(key)
}
