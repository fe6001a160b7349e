// Limits the requests that wait behind another on their connection. Node starts them all at once, before any is
// authenticated, and keeps each until its response has had its turn.

import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { HTTP_BODY_BYTES_MAX } from '../../http.ts'

/** The unanswered requests of one connection. */
const REQUESTS_MAX = 32
/** Over all connections. It holds one connection's requests with bodies of HTTP_BODY_BYTES_MAX. */
const BYTES_MAX = 4 * 1024 * 1024

interface Unanswered {
  requests: number
  bytes: number
}

export class PipelinedRequests {
  readonly #bySocket = new WeakMap<Socket, Unanswered>()
  #bytes = 0

  get bytes(): number {
    return this.#bytes
  }

  /** Returns false if the connection must be closed. A request that has its connection to itself is always admitted. */
  admit(request: IncomingMessage, response: ServerResponse): boolean {
    const unanswered = this.#bySocket.get(request.socket) ?? this.#open(request.socket)
    const bytes = unanswered.requests === 0 ? 0 : bytesOf(request)
    if (request.socket.destroyed || unanswered.requests >= REQUESTS_MAX || this.#bytes + bytes > BYTES_MAX) return false
    unanswered.requests++
    unanswered.bytes += bytes
    this.#bytes += bytes
    response.on('close', () => {
      unanswered.requests--
      this.#release(unanswered, Math.min(bytes, unanswered.bytes))
    })
    return true
  }

  /** If the connection has exactly one unanswered request, admits no further one, and returns true. */
  refuseFurther(socket: Socket): boolean {
    const unanswered = this.#bySocket.get(socket)
    if (unanswered?.requests !== 1) return false
    unanswered.requests = Infinity
    return true
  }

  #open(socket: Socket): Unanswered {
    const unanswered = { requests: 0, bytes: 0 }
    this.#bySocket.set(socket, unanswered)
    // A response that has not had its turn emits no event.
    socket.once('close', () => this.#release(unanswered, unanswered.bytes))
    return unanswered
  }

  #release(unanswered: Unanswered, bytes: number): void {
    unanswered.bytes -= bytes
    this.#bytes -= bytes
  }
}

/** The head, and the part of the body that `RequestBodies` does not count. */
function bytesOf({ url = '', rawHeaders, headers }: IncomingMessage): number {
  const bodyBytes = headers['transfer-encoding'] === undefined ? Number(headers['content-length'] ?? 0) : Infinity
  return rawHeaders.reduce((sum, { length }) => sum + length, url.length + Math.min(bodyBytes, HTTP_BODY_BYTES_MAX))
}
