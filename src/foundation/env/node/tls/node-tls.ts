// The TLS listeners and connections of the real `Network`, over node:tls. Namesakes are trusted self-signed client
// certificates that share a subject. OpenSSL accepts only one of them, so they are checked separately (`namesakes.ts`).

import { constants } from 'node:crypto'
import * as tls from 'node:tls'
import { hostPort } from '#foundation/base/hosts.ts'
import { NetError, type Connection, type NetAddress, type NetListener } from '../../network.ts'
import type { ConnectTls, ListenTls, TlsTrust } from '../../tls.ts'
import type { Destination } from '../network/host-names.ts'
import { CertificateAlerts } from './certificate-alerts.ts'
import { boundHandshakes } from './handshakes.ts'
import { clientHostOf } from '../network/dual-stack.ts'
import { isTrustedNamesake, namesakesIn } from './namesakes.ts'
import { NodeConnection } from '../network/node-connection.ts'
import { connected, listening, SOCKET_OPTIONS, toNetError } from '../network/node-sockets.ts'
import { peerCertificateOf, presentedCertificateOf } from './peer-certificate.ts'
import { connectOptionsOf, contextOf, rangeOf } from './tls-options.ts'

/** How long a client may take to complete its handshake. */
const HANDSHAKE_MS_MAX = 10_000
const HANDSHAKES_MAX = 1_000

/** Starts a TLS listener. Fails with `NetError`. */
export async function listenEncrypted(
  address: NetAddress,
  options: ListenTls,
  onConnection: (connection: Connection) => void,
  handshakeMs = HANDSHAKE_MS_MAX,
): Promise<NetListener> {
  const { server, renew } = encryptingServer(address, options, {
    pauseOnConnect: true,
    handshakeMs,
    onEncrypted: (socket, peerCertificate) => onConnection(new NodeConnection(socket, { peerCertificate })),
  })
  return { ...(await listening(server, address)), renew }
}

/**
 * Creates a TLS server, which can listen itself or be passed connected sockets, and a function that replaces its
 * certificates.
 */
export function encryptingServer(
  address: NetAddress,
  options: ListenTls,
  then: {
    readonly pauseOnConnect: boolean
    readonly handshakeMs?: number
    readonly onEncrypted: (socket: tls.TLSSocket, peerCertificate: Uint8Array | undefined) => void
  },
): { readonly server: tls.Server; readonly renew: (trust: TlsTrust) => void } {
  const { clientCertificates, onRefused } = options
  // A client's certificate is checked after the first handshake, so no second one may replace it.
  const protocol = { ...rangeOf(options.versions), secureOptions: constants.SSL_OP_NO_RENEGOTIATION }
  const doing = `listen on ${hostPort(address)}`
  const server = orNetError(doing, () =>
    tls.createServer({
      ...SOCKET_OPTIONS,
      ...protocol,
      ...contextOf(options),
      pauseOnConnect: then.pauseOnConnect,
      handshakeTimeout: then.handshakeMs ?? HANDSHAKE_MS_MAX,
      requestCert: clientCertificates !== undefined,
      // The `secureConnection` listener below refuses clients. Node would do so without an alert, and would also
      // refuse namesakes.
      rejectUnauthorized: false,
    }),
  )
  let namesakes = orNetError(doing, () => namesakesIn(options.authorities))
  const alerts = clientCertificates === undefined ? undefined : new CertificateAlerts(server)
  server.on('secureConnection', boundHandshakes(server, HANDSHAKES_MAX))
  server.on('tlsClientError', (error: Error & { code?: string; reason?: string }, socket) => {
    // Prefer `reason`, because OpenSSL's message starts with a source code location.
    if (error.code !== 'ECONNRESET') onRefused?.(clientHostOf(socket), error.reason ?? error.message)
  })
  // Destroy the socket explicitly, because Node leaves it open after a handshake timeout.
  server.on('tlsClientError', (_, socket) => void socket.destroy())
  server.on('secureConnection', (socket) => {
    const certificate = presentedCertificateOf(socket)
    const hasCertificate = certificate !== undefined
    const isAdmitted = hasCertificate
      ? socket.authorized || isTrustedNamesake(socket, namesakes)
      : clientCertificates !== 'required'
    if (!isAdmitted) {
      const reason = hasCertificate ? String(socket.authorizationError) : 'peer did not return a certificate'
      onRefused?.(clientHostOf(socket), reason)
      // OpenSSL still reads what has arrived behind the handshake. An error in those bytes needs a listener, but
      // the refusal is already reported.
      socket.on('error', () => {})
      alerts?.send(socket)
      socket.destroy()
      return
    }
    alerts?.forget(socket)
    // OpenSSL has rejected an admitted certificate only if it is a namesake (`namesakes.ts`).
    then.onEncrypted(socket, certificate === 'rejected' ? peerCertificateOf(socket) : certificate)
  })
  const renew = (trust: TlsTrust): void =>
    orNetError(`new certificates for ${hostPort(address)}`, () => {
      const found = namesakesIn(trust.authorities)
      server.setSecureContext({ ...protocol, ...contextOf(trust) })
      namesakes = found
    })
  return { server, renew }
}

/** Connects with TLS. Fails with `NetError`. */
export function connectEncrypted(
  address: Destination,
  options: { readonly tls: ConnectTls; readonly timeoutMs: number; readonly signal?: AbortSignal | undefined },
): Promise<Connection> {
  const socket = orNetError(`connect to ${hostPort(address)}`, () =>
    tls.connect({ ...SOCKET_OPTIONS, ...connectOptionsOf(options.tls), ...address }),
  )
  return connected(socket, {
    address,
    timeoutMs: options.timeoutMs,
    signal: options.signal,
    event: 'secureConnect',
    make: (standing) => new NodeConnection(standing, { peerCertificate: peerCertificateOf(standing) }),
  })
}

function orNetError<T>(doing: string, act: () => T): T {
  try {
    return act()
  } catch (error) {
    throw error instanceof Error ? toNetError(error, doing) : new NetError('OTHER', doing)
  }
}
