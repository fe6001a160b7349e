// Connections encrypted with a pre-shared key over node:tls, and a listener that accepts them alongside plaintext ones.
//
// This is TLS 1.3 with a pre-shared key and an ephemeral key (RFC 8446, psk_dhe_ke), so it has forward secrecy: a key
// that leaks later does not reveal earlier traffic. There are no certificates, and a peer that presents one is
// rejected.

import * as net from 'node:net'
import * as tls from 'node:tls'
import { assert } from '#foundation/base/assert.ts'
import { hostPort } from '#foundation/base/hosts.ts'
import {
  type Connection,
  type NetAddress,
  NetError,
  NO_ENCRYPTION,
  type NetListener,
  OTHER_KEY,
} from '../../network.ts'
import { SHARED_KEY_BYTES, type SharedKey } from '../../tls.ts'
import type { Destination } from '../network/host-names.ts'
import { beginsTls, boundHandshakes } from './handshakes.ts'
import { NodeConnection } from '../network/node-connection.ts'
import { connected, listening, SOCKET_OPTIONS } from '../network/node-sockets.ts'
import { clientHostOf } from '../network/dual-stack.ts'

/** TLS 1.3 with one SHA-256 cipher suite, because OpenSSL accepts only SHA-256 suites for a pre-shared key. */
const PROTOCOL = { minVersion: 'TLSv1.3', maxVersion: 'TLSv1.3', ciphers: 'TLS_AES_128_GCM_SHA256' } as const
/** The PSK identity, which is sent in plaintext. */
const KEY_NAME = 'chronik'
/** The timeout for receiving the first byte. The handshake then gets the same time again. */
const HANDSHAKE_MS_MAX = 5_000
const HANDSHAKES_MAX = 200
/** The TLS alerts that mean a key mismatch. Which one is sent depends on the peer's OpenSSL version. */
const OTHER_KEY_ALERTS: ReadonlySet<string> = new Set([
  'ERR_SSL_TLSV1_ALERT_DECRYPT_ERROR',
  'ERR_SSL_SSLV3_ALERT_ILLEGAL_PARAMETER',
])

/**
 * Shared by all dialled connections, because a context costs more time and memory than its connection. It holds no key,
 * and trusts no CA, regardless of the environment's settings.
 */
const CLIENT_CONTEXT = tls.createSecureContext({ ...PROTOCOL, ca: [] })

/** Listens for both pre-shared key and plaintext connections. Fails with `NetError`. */
export function listenWithKey(
  address: NetAddress,
  { key, onRefused }: SharedKey,
  onConnection: (connection: Connection) => void,
  handshakeMs = HANDSHAKE_MS_MAX,
): Promise<NetListener> {
  const psk = pskOf(key)
  // This TLS server has no port of its own. The plain server passes sockets to it.
  const encrypting = tls.createServer({
    ...PROTOCOL,
    pauseOnConnect: true,
    handshakeTimeout: handshakeMs,
    pskCallback: (_, name) => (name === KEY_NAME ? psk : null),
  })
  const server = net.createServer({ ...SOCKET_OPTIONS, pauseOnConnect: true }, (socket) =>
    peekFirstChunk(socket, handshakeMs, (beginning) => {
      if (beginsTls(beginning)) return void encrypting.emit('connection', socket)
      through(socket)
      onConnection(new NodeConnection(socket))
    }),
  )
  // Calling `through` takes a socket out of the limit on pending handshakes.
  const through = boundHandshakes(server, HANDSHAKES_MAX)
  encrypting.on('secureConnection', (socket) => {
    through(socket)
    onConnection(new NodeConnection(socket, { hasSharedKey: true }))
  })
  encrypting.on('tlsClientError', (error: Error & { code?: string; reason?: string }, socket) => {
    const { code = 'OTHER', message, reason = message } = error
    if (code === 'ECONNRESET') return
    const isOther = code === 'ERR_SSL_BINDER_DOES_NOT_VERIFY'
    onRefused?.(clientHostOf(socket), new NetError(isOther ? OTHER_KEY : code, reason))
  })
  // Destroy the socket explicitly, because Node leaves it open after a handshake timeout.
  encrypting.on('tlsClientError', (_, socket) => void socket.destroy())
  return listening(server, address)
}

/** Peeks at the socket's first chunk and leaves it in the stream. */
function peekFirstChunk(socket: net.Socket, withinMs: number, then: (beginning: Uint8Array) => void): void {
  // Ignore errors here. The socket closes itself after an error, and the `close` event is handled elsewhere.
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

/** Connects with TLS and the pre-shared key. Fails with `NetError`. */
export function connectWithKey(
  address: Destination,
  {
    key,
    timeoutMs,
    keepsProcess = false,
  }: { readonly key: Uint8Array; readonly timeoutMs: number; readonly keepsProcess?: boolean },
): Promise<Connection> {
  const socket = tls.connect({
    ...SOCKET_OPTIONS,
    ...address,
    secureContext: CLIENT_CONTEXT,
    pskCallback: () => ({ psk: pskOf(key), identity: KEY_NAME }),
    rejectUnauthorized: true,
    // Called only if the peer presented a certificate instead of using the key.
    checkServerIdentity: () => new Error('it presents a certificate instead of using the shared key'),
  })
  return connected(socket, {
    address,
    timeoutMs,
    handshakeMs: HANDSHAKE_MS_MAX,
    keepsProcess,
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
