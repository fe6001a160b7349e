// The interface to an HTTP server, which buffers small requests and sends complete or streamed responses. It serves
// health checks and operators, while Kafka clients use the TCP interface in `network.ts`.

import type { ListenAddress, NetListener } from './network.ts'
import type { ListenTls } from './tls.ts'

export interface Http {
  /**
   * Listens on `host:port`, where port 0 picks a free port. Fails with `NetError` like `Network.listen`. `answer` must
   * not throw. With `tls`, the port accepts both HTTP and HTTPS and tells them apart by a connection's first bytes.
   */
  listen(address: ListenAddress, answer: AnswerHttp, options?: HttpListenOptions): Promise<NetListener>
}

export interface HttpListenOptions {
  readonly tls?: ListenTls | undefined
  /** Returns undefined for a path whose bodies are limited to HTTP_BODY_BYTES_MAX. */
  readonly bodyRules?: ((path: string) => BodyRules | undefined) | undefined
  /** Absent: unsent responses have no limit. */
  readonly memory?: HttpMemory | undefined
}

/**
 * The memory of one listener. Large request bodies may take `bytesMax`, and so may the responses that clients have not
 * read.
 */
export interface HttpMemory {
  readonly bytesMax: number
  /** That of the whole node. Near it, garbage is collected before a large body is taken. */
  readonly budgetBytes?: number
  /** Called once, with a function that returns the bytes in use. */
  track(usedBytes: () => number): void
  /** Called when a connection is closed because its client does not read. */
  onEvicted(): void
}

/**
 * The rules for the request bodies of a path. Each listener buffers at most HTTP_LARGE_BODIES_BYTES_MAX of large
 * bodies.
 */
export interface BodyRules {
  readonly bytesMax: number
  /** Refuses a body that is not UTF-8. Otherwise malformed bytes become replacement characters. */
  readonly requiresUtf8?: boolean
  /** Passes the body as `HttpRequest.bytes` instead of as text. */
  readonly isBinary?: boolean
  /** Builds the error response. Default: that of the HTTP API. */
  readonly refusal?: (status: number, message: string) => HttpResponse
  /** Called when a body is refused for its size or for lack of memory. */
  readonly onRefused?: (status: number, message: string) => void
}

export type AnswerHttp = (request: HttpRequest) => HttpResponse | Promise<HttpResponse>

export interface HttpRequest {
  readonly method: string
  /** The raw path, not decoded and without the query string. */
  readonly path: string
  /** The query string without the `?`, or '' if there is none. */
  readonly query: string
  /** Keyed by lower-case header name. */
  readonly headers: Readonly<Record<string, string | undefined>>
  /**
   * At most HTTP_BODY_BYTES_MAX bytes of UTF-8, or what `BodyRules` allows. A longer body is rejected before the
   * handler is called.
   */
  readonly body: string
  /** Present on a path whose rules say `isBinary`. `body` is then empty. */
  readonly bytes?: Uint8Array | undefined
  /**
   * Counts the request as holding this many bytes until it is answered, if that is more than before. Returns false if
   * the listener's memory for bodies is used up. The handler must then drop them.
   */
  readonly hold?: (bytes: number) => boolean
  /** The peer's address, which is that of the last proxy if there is one. */
  readonly remoteHost: string
  /** True if the request came over HTTPS. */
  readonly encrypted?: boolean
  /** The client's certificate in DER form, verified against a trusted CA. */
  readonly certificate?: Uint8Array | undefined
  /**
   * True if the listener is at HTTP_CONNECTIONS_MAX and the request arrived on one of a few reserve connections, which
   * close after one response. The reserve keeps health probes working, so handlers should serve only urgent requests on
   * it.
   */
  readonly crowded?: boolean
  /**
   * For a handler that may work for long. Returns a signal that is aborted when the exchange is over: the client has
   * disconnected, or the response is sent. The connection's idle timeout is suspended until the handler returns, so the
   * handler must limit its own time.
   */
  readonly watchExchange?: () => AbortSignal
  /**
   * For a response that stays open. The connection no longer counts towards HTTP_CONNECTIONS_MAX, so the caller must
   * limit the number of its streams. The body ends when the connection closes, so it must have a framing of its own.
   */
  readonly detach?: () => HttpStream
}

export interface HttpStream {
  /** Aborted when the client has disconnected, or the response is sent. */
  readonly over: AbortSignal
  /** Closes the connection, and discards what it has not sent. */
  close(): void
}

export interface HttpResponse {
  readonly status: number
  readonly contentType: string
  /**
   * An iterable body is streamed with backpressure, and iteration stops if the client disconnects. If the iterator
   * throws, the connection is closed so that the client cannot mistake a partial body for a complete one. After a piece
   * of bytes, the next one is requested only when the OS has taken all of it.
   */
  readonly body: string | Uint8Array | AsyncIterable<string | Uint8Array>
  readonly headers?: Readonly<Record<string, string>>
  /** The values of the Set-Cookie headers. */
  readonly cookies?: readonly string[]
}

export interface TextResponse extends HttpResponse {
  readonly body: string
}

export const HTTP_CONNECTIONS_MAX = 256
export const HTTP_BODY_BYTES_MAX = 64 * 1024
export const HTTP_LARGE_BODIES_BYTES_MAX = 32 * 1024 * 1024
