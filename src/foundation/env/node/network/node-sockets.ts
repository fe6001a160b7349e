// The listen, connect and error handling that plaintext and TLS sockets share.

import type { AddressInfo, Server, Socket } from 'node:net'
import { hostPort, isIpAddress } from '#foundation/base/hosts.ts'
import { NetError, type Connection, type ListenAddress, type NetAddress, type NetListener } from '../../network.ts'
import { acceptBursts } from './accept-bursts.ts'
import { otherFamilyOf, serverFeeding } from './dual-stack.ts'
import { realTime } from '../real-time.ts'

export const SOCKET_OPTIONS = { noDelay: true, keepAlive: true, keepAliveInitialDelay: 30_000 } as const
/**
 * The listen backlog. The kernel lowers it to its own limit (`net.core.somaxconn`). A client that finds the backlog
 * full retries only after a second or more.
 */
const BACKLOG = 65_535

/** The errors of a machine that lacks an address family. */
const NO_SUCH_FAMILY: ReadonlySet<string> = new Set(['EADDRNOTAVAIL', 'EAFNOSUPPORT', 'EPROTONOSUPPORT'])

/** Resolves once the server is bound to its port. Fails with `NetError`. */
export async function listening(server: Server, address: ListenAddress): Promise<NetListener> {
  const { host, dualStack = ['127.0.0.1', 'localhost'].includes(host.toLowerCase()) } = address
  acceptBursts.watch(server)
  const bound = await bind(server, address).catch((error: unknown) => {
    const failedOnIpv6 = error instanceof NetError && error.message.includes(' ::1:')
    if (!dualStack || isIpAddress(host) || !failedOnIpv6) throw error
    // `localhost` resolved to ::1, which is missing or taken. If 127.0.0.1 fails too, the first error names the host.
    return bind(server, { host: '127.0.0.1', port: address.port }).catch(() => Promise.reject(error))
  })
  const listener = { address: { host, port: bound.port }, close: () => closeServer(server) }
  const other = dualStack ? otherFamilyOf(bound.address) : undefined
  if (other === undefined) return listener
  const second = serverFeeding(server, bound.address)
  try {
    await bind(second, { host: other, port: bound.port }, { ipv6Only: other.includes(':') })
  } catch (error) {
    if (!(error instanceof NetError)) throw error
    if (NO_SUCH_FAMILY.has(error.code)) return listener
    const [has, lacks] = [bound.address, other].map((at) => hostPort({ host: at, port: bound.port }))
    const warning = `listening on ${has}, but not on ${lacks} (${error.code}); clients of localhost may reach another program`
    return { ...listener, warning }
  }
  return { ...listener, close: async () => void (await Promise.all([closeServer(second), closeServer(server)])) }
}

function bind(server: Server, { host, port }: NetAddress, { ipv6Only = false } = {}): Promise<AddressInfo> {
  return new Promise((resolve, reject) => {
    server.on('error', (error) => reject(toNetError(error, `listen on ${hostPort({ host, port })}`)))
    server.listen({ host, port, ipv6Only, backlog: BACKLOG }, () => resolve(server.address() as AddressInfo))
  })
}

/**
 * Stops listening. Does not wait for Node's close callback, because that fires only after all open connections have
 * ended.
 */
function closeServer(server: Server): Promise<void> {
  return new Promise((resolve) => {
    if (server.listening) server.close()
    realTime.setImmediate(resolve)
  })
}

export interface Connecting<S extends Socket> {
  readonly address: NetAddress
  /**
   * The timeout until `event`. With `handshakeMs`, it covers only the TCP connect, and `handshakeMs` covers the rest.
   */
  readonly timeoutMs: number
  readonly handshakeMs?: number
  /** Whether the pending connection keeps the process alive. Default: true. */
  readonly keepsProcess?: boolean
  readonly signal?: AbortSignal | undefined
  /** The socket event that marks the connection as established. */
  readonly event: 'connect' | 'secureConnect'
  /** Wraps the socket. Called synchronously when `event` fires, so that no later socket event is missed. */
  readonly make: (socket: S) => Connection
}

/** Resolves with the connection once the socket is established. Fails with `NetError`. */
export function connected<S extends Socket>(
  socket: S,
  { address, timeoutMs, handshakeMs, keepsProcess = true, signal, event, make }: Connecting<S>,
): Promise<Connection> {
  const doing = `connect to ${hostPort(address)}`
  return new Promise((resolve, reject) => {
    const within = (ms: number, what: string): NodeJS.Timeout => {
      const timer = realTime.setTimeout(() => {
        socket.destroy()
        reject(new NetError('ETIMEDOUT', `${doing}: ${what} in ${ms} ms`))
      }, ms)
      return keepsProcess ? timer : timer.unref()
    }
    if (!keepsProcess) socket.unref()
    let timeout = within(timeoutMs, 'no response')
    if (handshakeMs !== undefined) {
      socket.once('connect', () => {
        realTime.clearTimeout(timeout)
        timeout = within(handshakeMs, 'not encrypted')
      })
    }
    const onError = (error: Error): void => {
      realTime.clearTimeout(timeout)
      reject(toNetError(error, doing))
    }
    socket.on('error', onError)
    const abort = (): void => {
      realTime.clearTimeout(timeout)
      socket.destroy()
      reject(new NetError('ECONNABORTED', `${doing}: aborted`))
    }
    if (signal?.aborted === true) return abort()
    signal?.addEventListener('abort', abort)
    socket.once('close', () => signal?.removeEventListener('abort', abort))
    socket.once(event, () => {
      signal?.removeEventListener('abort', abort)
      realTime.clearTimeout(timeout)
      socket.off('error', onError)
      if (!keepsProcess) socket.ref()
      resolve(make(socket))
    })
  })
}

const messageOf = (error: unknown): string => (error instanceof Error ? error.message : '')

/** If several trusted CAs have the same subject, OpenSSL tries only one of them (decision 0170). */
const NAMESAKE_CA_HINT =
  ' (if several CAs have the same subject, the certificate needs an authority key identifier that names its CA)'

export function toNetError(error: Error, doing: string): NetError {
  const code = 'code' in error && typeof error.code === 'string' ? error.code : 'OTHER'
  // If a host name has several addresses, Node throws an `AggregateError` with one error per address.
  const each = error instanceof AggregateError ? error.errors.map(messageOf).join(', ') : ''
  const hint = code === 'CERT_SIGNATURE_FAILURE' ? NAMESAKE_CA_HINT : ''
  return new NetError(code, `${doing}: ${error.message || each || code}${hint}`)
}
