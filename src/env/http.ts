// The HTTP port: a listener that takes small requests whole and answers them whole or piece by piece. For health checks and
// operators; clients of the log speak the Kafka protocol over the network port.

import type { NetAddress, NetListener } from './network.ts'
import type { ListenTls } from './tls.ts'

export interface Http {
  /**
   * Starts answering on `host:port`; port 0 takes a free one. Fails with NetError as `Network.listen` does. `answer` does
   * not throw. `tls`: callers may also speak HTTPS; how a connection begins tells which of the two it is.
   */
  listen(address: NetAddress, answer: AnswerHttp, options?: HttpListenOptions): Promise<NetListener>
}

export interface HttpListenOptions {
  readonly tls?: ListenTls | undefined
  readonly largeBodies?: LargeBodies | undefined
}

/** Paths whose bodies may exceed HTTP_BODY_BYTES_MAX. A port holds at most HTTP_LARGE_BODIES_BYTES_MAX of such bodies at a time. */
export interface LargeBodies {
  readonly applies: (path: string) => boolean
  readonly bytesMax: number
  readonly refusal: (status: number, message: string) => HttpResponse
}

export type AnswerHttp = (request: HttpRequest) => HttpResponse | Promise<HttpResponse>

export interface HttpRequest {
  readonly method: string
  /** Without the query; as sent, not decoded. */
  readonly path: string
  /** What follows the question mark; '' without one. */
  readonly query: string
  /** By lower-case name. */
  readonly headers: Readonly<Record<string, string | undefined>>
  /** At most HTTP_BODY_BYTES_MAX bytes of UTF-8, or what LargeBodies allows; a longer one is refused before anybody is asked. */
  readonly body: string
  /** The address of the caller, of the last proxy where there is one. */
  readonly remoteHost: string
  /** It came over HTTPS. */
  readonly encrypted?: boolean
  /** That the caller showed, in DER: an authority vouches for it. */
  readonly certificate?: Uint8Array | undefined
  /**
   * It came on one of the few connections that are taken beyond HTTP_CONNECTIONS_MAX, and which end with their answer: only what can't
   * wait should be answered, so that a probe does not take the node for dead since others keep connections.
   */
  readonly crowded?: boolean
}

export interface HttpResponse {
  readonly status: number
  readonly contentType: string
  /**
   * Pieces are sent as they come, the next one asked for when the caller has taken enough of those before. When the caller
   * goes away, none is asked for any more; one that fails ends the connection, so that nobody takes a part for the whole.
   */
  readonly body: string | Uint8Array | AsyncIterable<string>
  readonly headers?: Readonly<Record<string, string>>
}

/** A short answer. */
export interface TextResponse extends HttpResponse {
  readonly body: string
}

export const HTTP_CONNECTIONS_MAX = 256
export const HTTP_BODY_BYTES_MAX = 64 * 1024
export const HTTP_LARGE_BODIES_BYTES_MAX = 32 * 1024 * 1024
