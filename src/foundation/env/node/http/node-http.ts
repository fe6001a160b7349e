// Implements the `Http` server interface with node:http.
//
// At its connection limit, the server still accepts a few overflow connections (the `crowd`), so that health probes
// work. A request on one is marked `crowded`, and the connection closes after the response.

import type { IncomingMessage, OutgoingHttpHeaders, Server, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'
import {
  type AnswerHttp,
  type Http,
  HTTP_CONNECTIONS_MAX,
  type HttpListenOptions,
  type HttpRequest,
  type HttpResponse,
  type HttpStream,
} from '../../http.ts'
import type { ListenAddress, NetListener } from '../../network.ts'
import { realTime } from '../real-time.ts'
import { otherSideOf } from '../tls/handshakes.ts'
import { peerCertificateOf } from '../tls/peer-certificate.ts'
import { RequestBodies } from './http-bodies.ts'
import { IdleConnections, KEEP_ALIVE_MS } from './idle-connections.ts'
import { PipelinedRequests } from './pipelined-requests.ts'
import { UnsentBodies } from './unsent-bodies.ts'
import { listening } from '../network/node-sockets.ts'
import { clientHostOf } from '../network/dual-stack.ts'

const LIMITS = {
  /** A client that has not sent its whole request within this many milliseconds is disconnected. */
  requestTimeout: 10_000,
  headersTimeout: 10_000,
  keepAliveTimeout: KEEP_ALIVE_MS,
  /**
   * Large, because the paging cursor in a URL holds one offset per partition, and a topic may have thousands of
   * partitions.
   */
  maxHeaderSize: 128 * 1024,
} as const
/** The number of overflow connections beyond HTTP_CONNECTIONS_MAX. Further ones are closed immediately. */
const OVERFLOW_CONNECTIONS_MAX = 32
/** The idle timeout of overflow connections. It is short so that they are freed quickly. */
const OVERFLOW_IDLE_TIMEOUT_MS = 2_000
/** The idle timeout of other connections, which catches clients that have stopped reading. */
const IDLE_TIMEOUT_MS = 60_000
/** Up to this size, copying a piece of a stream costs less than writing its framing apart. */
const FRAMED_BYTES_MAX = 4_000
const CRLF = 0x0d0a

/** What all requests of a connection share. It is kept, because Node decodes a certificate whenever it is read. */
interface ConnectionFacts {
  readonly remoteHost: string
  readonly encrypted: boolean
  readonly certificate: Uint8Array | undefined
  readonly crowded: boolean
}

interface ListenerParts {
  readonly answer: AnswerHttp
  readonly bodies: RequestBodies
  readonly unsent: UnsentBodies | undefined
  /** Takes a connection out of the listener's count. */
  readonly uncount: (socket: Socket) => void
}

export class NodeHttp implements Http {
  async listen(
    address: ListenAddress,
    answer: AnswerHttp,
    { tls, bodyRules, memory }: HttpListenOptions = {},
  ): Promise<NetListener> {
    // Use `getBuiltinModule`, because an `import` would also load Node's WebSocket client, which costs 10 MB of memory.
    const { createServer } = process.getBuiltinModule('node:http')
    const bodies = new RequestBodies(bodyRules, memory?.bytesMax, memory?.budgetBytes)
    const unsent = memory && new UnsentBodies(memory)
    const pipelined = new PipelinedRequests()
    const idle = new IdleConnections(realTime.monotonicMs)
    memory?.track(() => bodies.bytes + pipelined.bytes + (unsent?.bytes ?? 0))
    // Pipelined requests would wait for ever behind a stream, so its connection is closed if it has or gets one.
    const uncount = (socket: Socket): void => (pipelined.refuseFurther(socket) ? exempt(socket) : void socket.destroy())
    const parts = { answer, bodies, unsent, uncount }
    const connections = new WeakMap<Socket, ConnectionFacts>()
    const factsOf = (socket: Socket): ConnectionFacts => connectionFactsOf(socket, crowd)
    const server = createServer(LIMITS, (request, response) => {
      const { socket } = request
      if (!pipelined.admit(request, response)) return void socket.destroy()
      idle.serve(socket, response)
      void serve(request, response, connections.getOrInsertComputed(socket, factsOf), parts)
    })
    server.setTimeout(IDLE_TIMEOUT_MS)
    const { crowd, exempt } = boundConnections(server, idle)
    // Loaded lazily, because few nodes use TLS.
    const speakBoth = tls && (await import('./node-https.ts')).speakBoth
    const onHttp = (socket: Socket): void => shortenIdleTimeout(socket, crowd)
    const both = tls && speakBoth?.(server, address, { tls, onHttp })
    const bound = await listening(server, address)
    const close = async (): Promise<void> => {
      const closed = [closeServer(server), bound.close()]
      both?.endAll()
      await Promise.all(closed)
    }
    return { ...bound, close, ...(both && { renew: both.renew }) }
  }
}

/**
 * Limits the server's connections. `crowd` is the live set of overflow connections, keyed by `otherSideOf`. `exempt`
 * takes a connection out of the count.
 */
function boundConnections(
  server: Server,
  idle: IdleConnections,
): { crowd: ReadonlySet<string>; exempt: (socket: Socket) => void } {
  const crowd = new Set<string>()
  /** A TLS socket is not the one that was accepted, so it is found by its address. */
  const uncounts = new Map<string, () => void>()
  const counted = new Set<Socket>()
  const exempt = (socket: Socket): void => uncounts.get(otherSideOf(socket))?.()
  server.on('connection', (socket) => {
    while (counted.size >= HTTP_CONNECTIONS_MAX) {
      const evicted = idle.takeEvictable()
      if (evicted === undefined) break
      exempt(evicted)
      evicted.destroy()
    }
    if (counted.size >= HTTP_CONNECTIONS_MAX + OVERFLOW_CONNECTIONS_MAX) return void socket.destroy()
    const key = otherSideOf(socket)
    const uncount = (): void => {
      if (!counted.delete(socket)) return
      crowd.delete(key)
      if (uncounts.get(key) === uncount) uncounts.delete(key)
    }
    counted.add(socket)
    uncounts.set(key, uncount)
    socket.on('close', uncount)
    if (counted.size <= HTTP_CONNECTIONS_MAX) return
    crowd.add(key)
    shortenIdleTimeout(socket, crowd)
  })
  return { crowd, exempt }
}

function shortenIdleTimeout(socket: Socket, crowd: ReadonlySet<string>): void {
  if (crowd.has(otherSideOf(socket))) socket.setTimeout(OVERFLOW_IDLE_TIMEOUT_MS)
}

async function serve(
  request: IncomingMessage,
  response: ServerResponse,
  { remoteHost, encrypted, certificate, crowded }: ConnectionFacts,
  { answer, bodies, unsent, uncount }: ListenerParts,
): Promise<void> {
  const { method = 'GET', url = '/', socket } = request
  if (crowded) response.shouldKeepAlive = false
  const queryAt = url.indexOf('?')
  const path = queryAt < 0 ? url : url.slice(0, queryAt)
  try {
    const body = await bodies.read(request, path)
    if (body === 'gone') return
    if ('status' in body) return await send(response, method, body)
    const watch = new ExchangeWatch(socket, response)
    const answered = await answer({
      method,
      path,
      query: queryAt < 0 ? '' : url.slice(queryAt + 1),
      headers: headersOf(request),
      body: body.text,
      bytes: body.bytes,
      remoteHost,
      encrypted,
      certificate,
      crowded,
      hold: (bytes) => bodies.hold(request, path, bytes),
      watchExchange: () => watch.start(),
      detach: (): HttpStream => {
        response.shouldKeepAlive = false
        uncount(socket)
        return { over: watch.start(), close: () => socket.destroy() }
      },
    })
    watch.restoreIdleTimeout()
    const { body: sent } = answered
    const bytes = typeof sent === 'string' || sent instanceof Uint8Array ? sent.length : 0
    if (unsent?.admit(socket, response, bytes) !== false) return await send(response, method, answered)
    await send(
      response,
      method,
      bodies.rulesOf(path).refusal(503, 'too many large responses are being sent; try again'),
    )
  } finally {
    bodies.release(request)
  }
}

/** Node joins the values of every repeated header but this one. */
function headersOf({ headers }: IncomingMessage): HttpRequest['headers'] {
  const cookies = headers['set-cookie']
  return (cookies === undefined ? headers : { ...headers, 'set-cookie': String(cookies) }) as HttpRequest['headers']
}

/** Implements `HttpRequest.watchExchange`. It does nothing until it is started. */
class ExchangeWatch {
  readonly #socket: Socket
  readonly #response: ServerResponse
  #over: AbortController | undefined

  constructor(socket: Socket, response: ServerResponse) {
    this.#socket = socket
    this.#response = response
  }

  start(): AbortSignal {
    if (this.#over !== undefined) return this.#over.signal
    const over = (this.#over = new AbortController())
    const end = (): void => {
      this.#socket.off('close', end)
      over.abort()
    }
    // Watch the socket too, because a pipelined response that has not had its turn emits no event.
    this.#socket.on('close', end).setTimeout(0)
    this.#response.once('close', end)
    if (this.#socket.destroyed) end()
    return over.signal
  }

  restoreIdleTimeout(): void {
    if (this.#over !== undefined) this.#socket.setTimeout(IDLE_TIMEOUT_MS)
  }
}

function connectionFactsOf(socket: Socket, crowd: ReadonlySet<string>): ConnectionFacts {
  const encrypted = 'encrypted' in socket
  const certificate = encrypted ? peerCertificateOf(socket as TLSSocket) : undefined
  return { remoteHost: clientHostOf(socket), encrypted, certificate, crowded: crowd.has(otherSideOf(socket)) }
}

/** Returns a promise only for a streamed body. */
function send(response: ServerResponse, method: string, answer: HttpResponse): Promise<void> | undefined {
  const { status, contentType, body, headers, cookies } = answer
  const whole = typeof body === 'string' || body instanceof Uint8Array
  const head: OutgoingHttpHeaders = {
    'content-type': contentType,
    'cache-control': 'no-store',
    'x-content-type-options': 'nosniff',
  }
  if (whole) head['content-length'] = Buffer.byteLength(body)
  // By default, nginx holds back a streamed body until it has filled a buffer.
  else head['x-accel-buffering'] = 'no'
  if (headers !== undefined) Object.assign(head, headers)
  if (cookies !== undefined) head['set-cookie'] = [...cookies]
  response.writeHead(status, head)
  if (method === 'HEAD') response.end()
  else if (whole) response.end(body)
  else return sendPieces(response, body)
  return undefined
}

async function sendPieces(response: ServerResponse, pieces: AsyncIterable<string | Uint8Array>): Promise<void> {
  let onWritten = (): void => {}
  response.once('close', () => onWritten())
  try {
    // The socket, while the response has passed all that was written on to it.
    let flushed: Socket | null = null
    for await (const piece of pieces) {
      if (response.destroyed) return
      if (typeof piece === 'string') {
        flushed = null
        if (!response.write(piece)) await takenOrGone(response)
      } else if (flushed?.writable === true && piece.length > 0 && piece.length <= FRAMED_BYTES_MAX) {
        flushed.write(chunkOf(piece))
        if (flushed.writableLength > 0)
          await new Promise<void>((resolve) => flushed!.write('', (onWritten = () => resolve())))
      } else {
        await new Promise<void>((resolve) => response.write(piece, (onWritten = () => resolve())))
        flushed = response.chunkedEncoding ? response.socket : null
      }
      if (response.destroyed) return
    }
    response.end()
  } catch {
    // Abort the connection so that the client sees an incomplete body. The code that produces the body reports the
    // error.
    abort(response)
  }
}

/** Frames a small piece for one write. `ServerResponse` would queue four, which for a busy tail costs as much as the system call. */
function chunkOf(piece: Uint8Array): Buffer {
  const size = piece.length.toString(16)
  const chunk = Buffer.allocUnsafe(size.length + piece.length + 4)
  for (let i = 0; i < size.length; i++) chunk[i] = size.charCodeAt(i)
  chunk.writeUInt16BE(CRLF, size.length)
  chunk.set(piece, size.length + 2)
  chunk.writeUInt16BE(CRLF, chunk.length - 2)
  return chunk
}

/**
 * HTTP/1.0, which nginx speaks by default, has no chunks. An orderly close ends the body there, so only a reset shows
 * an error.
 */
function abort(response: ServerResponse): void {
  const { socket, chunkedEncoding } = response
  if (chunkedEncoding || socket === null || socket.destroyed || 'encrypted' in socket) response.destroy()
  else socket.resetAndDestroy()
}

function takenOrGone(response: ServerResponse): Promise<void> {
  return new Promise((resolve) => {
    const settle = (): void => {
      response.off('drain', settle)
      response.off('close', settle)
      resolve()
    }
    response.on('drain', settle)
    response.on('close', settle)
  })
}

/** Stops the server and closes open connections without waiting for their requests to finish. */
function closeServer(server: Server): Promise<void> {
  return new Promise((resolve) => {
    server.close(() => resolve())
    server.closeAllConnections()
  })
}
