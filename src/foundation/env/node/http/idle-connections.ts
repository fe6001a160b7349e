// Keeps track of the HTTP connections that wait for their next request. They stay open for longer than a proxy pools
// them, because a POST that crosses the close is lost. So they give way when the listener is full.

import type { ServerResponse } from 'node:http'
import type { Socket } from 'node:net'

/** Longer than the ten minutes of Google's load balancers. Those of AWS, and nginx, pool for one. */
export const KEEP_ALIVE_MS = 620_000
/** A connection that was used more recently is likely to have a request on its way. */
export const EVICTED_AFTER_MS = 5_000

export class IdleConnections {
  readonly #nowMs: () => number
  /** When each became idle, the earliest first. */
  readonly #idleSinceMs = new Map<Socket, number>()
  readonly #unanswered = new WeakMap<Socket, { requests: number }>()

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs
  }

  /** Call for each request. */
  serve(socket: Socket, response: Pick<ServerResponse, 'on'>): void {
    const unanswered = this.#unanswered.getOrInsertComputed(socket, this.#open)
    unanswered.requests++
    this.#idleSinceMs.delete(socket)
    response.on('finish', () => {
      if (--unanswered.requests === 0 && !socket.destroyed) this.#idleSinceMs.set(socket, this.#nowMs())
    })
  }

  /** Returns the connection that has been idle longest, for the caller to close, unless it was used recently. */
  takeEvictable(): Socket | undefined {
    const [socket, sinceMs = Infinity] = this.#idleSinceMs.entries().next().value ?? []
    if (socket === undefined || this.#nowMs() - sinceMs < EVICTED_AFTER_MS) return undefined
    this.#idleSinceMs.delete(socket)
    return socket
  }

  readonly #open = (socket: Socket): { requests: number } => {
    socket.once('close', () => this.#idleSinceMs.delete(socket))
    return { requests: 0 }
  }
}
