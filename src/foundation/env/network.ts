// The interface to the network: TCP byte streams with optional TLS. It has a real and a simulated implementation.

import type { ConnectTls, ListenTls, SharedKey, TlsTrust } from './tls.ts'

export interface Network {
  /**
   * Listens on `host:port`, where port 0 picks a free port. Fails with `EADDRINUSE`, `EADDRNOTAVAIL` or `EACCES`, or if
   * the certificate or key is unusable. With `tls`, `onConnection` is called after the handshake and the client
   * certificate check. With `sharedKey`, it is called after the handshake or the first plaintext byte, so the client
   * must send first.
   */
  listen(
    address: ListenAddress,
    onConnection: (connection: Connection) => void,
    options?: ListenOptions,
  ): Promise<NetListener>
  /** Fails with `ECONNREFUSED`, `ETIMEDOUT`, `ENOTFOUND` and so on, or if the server's identity cannot be verified. */
  connect(address: NetAddress, options?: ConnectOptions): Promise<Connection>
}

/** Set at most one of these. Without either, connections are plaintext. */
export interface ListenOptions {
  readonly tls?: ListenTls
  readonly sharedKey?: SharedKey
  /** If present, a listener without TLS admits only this process's OS user, and calls this for each other connection. */
  readonly onOtherUser?: () => void
}

export interface ConnectOptions {
  /** How long to wait for the server to accept the connection. */
  readonly timeoutMs?: number
  /** Tells the network that the connection is no longer wanted. The attempt may then fail early, with ECONNABORTED. */
  readonly signal?: AbortSignal | undefined
  /** Without `tls` or `sharedKey`, the connection is plaintext. */
  readonly tls?: ConnectTls
  /**
   * Encrypts with a pre-shared key. Fails with OTHER_KEY if the server has a different key, or NO_ENCRYPTION if it
   * seems to have none.
   */
  readonly sharedKey?: Uint8Array
  /** With `sharedKey`, the attempt keeps the process alive only if this is true, so that a silent peer delays no shutdown. */
  readonly keepsProcess?: boolean
}

/** The `NetError` code for a peer with a different pre-shared key. */
export const OTHER_KEY = 'EKEYREJECTED'
export const NO_ENCRYPTION = 'EPROTONOSUPPORT'

export interface NetAddress {
  /** A host name, an IPv4 address, or an IPv6 address without brackets. */
  readonly host: string
  readonly port: number
}

export interface ListenAddress extends NetAddress {
  /**
   * Also listens on the same port in the other address family, if that is possible: on ::1 beside 127.0.0.1, and on ::
   * beside 0.0.0.0. The default is true for 127.0.0.1 and `localhost`. The simulated network has only one family.
   */
  readonly dualStack?: boolean
}

export interface NetListener {
  /** Why a dual-stack listener has only one address. Absent if the machine simply lacks the other family. */
  readonly warning?: string
  /** The bound address, including the port that was actually assigned. */
  readonly address: NetAddress
  /**
   * Replaces the certificates for new connections, and leaves open ones unchanged. Throws `NetError` and keeps the old
   * certificates if the new ones are unusable. Only TLS listeners have this method.
   */
  renew?(trust: TlsTrust): void
  /** Stops accepting connections. Open connections are not affected. */
  close(): Promise<void>
}

export interface ConnectionHandlers {
  /**
   * The handler may keep `chunk` unless `isBorrowed`, which means that its memory will be reused. The handler must then
   * copy what it needs before it calls any connection or returns. Never called while paused or after `onClose`.
   */
  onData(chunk: Uint8Array, isBorrowed?: boolean): void
  /** True if chunks may be borrowed, which saves an allocation and a copy for each large read. */
  readonly takesBorrowedChunks?: boolean
  /**
   * Supplies a buffer of at least `bytesMin` bytes for the next read, or undefined if the handler has none. If the
   * connection reads into the buffer, the next `onData` chunk is a view of the buffer's start. Until that chunk
   * arrives, the handler must not use or free the buffer, even after the connection closes.
   */
  room?(bytesMin: number): Uint8Array | undefined
  /**
   * Called once when the connection ends for any reason. After a clean close, all data has been delivered and `error`
   * is undefined. After a failure, `unread` holds any bytes that arrived while the connection was paused.
   */
  onClose(error?: NetError, unread?: Uint8Array): void
  /** Called after `write` returned false, once the queued bytes have dropped below the low-water mark. */
  onDrain?(): void
  /**
   * True if input, `onTaken` and `onDrain` may wait for a moment while the process accepts a burst of new connections.
   * Set it for clients, whose requests make a node busy, and not for peers, whose heartbeats must be prompt.
   */
  readonly yieldsToAccepts?: boolean
}

export interface Connection {
  readonly remote: NetAddress
  readonly local: NetAddress
  /** The peer's verified certificate in DER form. Undefined if it presented none or the connection is plaintext. */
  readonly peerCertificate?: Uint8Array | undefined
  /** True if the connection is encrypted with the pre-shared key. */
  readonly hasSharedKey?: boolean
  /** Must be called once, in the event loop turn in which the connection was obtained. No data is read before that. */
  start(handlers: ConnectionHandlers): void
  /**
   * Queues the chunks for sending. `onTaken` is called once the OS has accepted all of them (never, if the connection
   * closes first), and the caller must not modify the chunks before then. Returns false above the high-water mark; the
   * caller should then wait for `onDrain`.
   */
  write(chunks: readonly Uint8Array[], onTaken?: () => void): boolean
  /** The number of queued bytes not yet passed to the OS. */
  readonly pendingBytes: number
  /** The total bytes that the OS has accepted. Present if `pendingBytes` falls only when a whole write is complete. */
  readonly takenBytes?: number | undefined
  /** Stops reading until `resume`, so that TCP flow control slows the sender. */
  pause(): void
  resume(): void
  /** Sends the queued bytes, then closes the connection. */
  close(): void
  /** Closes the connection immediately and drops the queued bytes. */
  destroy(): void
}

export class NetError extends Error {
  override readonly name = 'NetError'
  readonly code: string
  constructor(code: string, message: string) {
    super(message)
    this.code = code
  }
}
