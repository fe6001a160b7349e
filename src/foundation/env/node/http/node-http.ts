// Implements the `Http` server interface with node:http.
//
// At its connection limit, the server still accepts a few overflow connections (the `crowd`), so that health probes
// work. A request on one is marked `crowded`, and the connection closes after the response.

import type { IncomingMessage, Server, ServerResponse } from 'node:http'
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
import { otherSideOf } from '../tls/handshakes.ts'
import { peerCertificateOf } from '../tls/peer-certificate.ts'
import { RequestBodies } from './http-bodies.ts'
import { PipelinedRequests } from './pipelined-requests.ts'
import { UnsentBodies } from './unsent-bodies.ts'
import { listening } from '../network/node-sockets.ts'
import { clientHostOf } from '../network/dual-stack.ts'

const LIMITS = {
  /** A client that has not sent its whole request within this many milliseconds is disconnected. */
  requestTimeout: 10_000,
  headersTimeout: 10_000,
  keepAliveTimeout: 5_000,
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

type TlsFacts = Pick<HttpRequest, 'encrypted' | 'certificate'>

export class NodeHttp implements Http {
  async listen(
    address: ListenAddress,
    answer: AnswerHttp,
    { tls, bodyRules, memory }: HttpListenOptions = {},
  ): Promise<NetListener> {
    // Use `getBuiltinModule`, because an `import` would also load Node's WebSocket client, which costs 10 MB of memory.
    const { createServer } = process.getBuiltinModule('node:http')
    const bodies = new RequestBodies(bodyRules, memory?.bytesMax)
    const unsent = memory && new UnsentBodies(memory)
    const pipelined = new PipelinedRequests()
    memory?.track(() => bodies.bytes + pipelined.bytes + (unsent?.bytes ?? 0))
    // Kept for each connection, because Node decodes all fields of a certificate whenever it is read.
    const tlsFacts = new WeakMap<Socket, TlsFacts>()
    const server = createServer(LIMITS, (request, response) => {
      const { socket } = request
      if (!pipelined.admit(request, response)) return void socket.destroy()
      const crowded = crowd.has(otherSideOf(request.socket))
      // Pipelined requests would wait for ever behind a stream, so its connection is closed if it has or gets one.
      const uncount = (): void => {
        if (pipelined.refuseFurther(socket)) exempt(socket)
        else socket.destroy()
      }
      const overTls = tlsFacts.get(socket) ?? tlsFactsOf(socket)
      tlsFacts.set(socket, overTls)
      void serve(request, response, { answer, crowded, overTls, bodies, unsent, uncount }).finally(() =>
        bodies.release(request),
      )
    })
    server.setTimeout(IDLE_TIMEOUT_MS)
    const { crowd, exempt } = boundConnections(server)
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
function boundConnections(server: Server): { crowd: ReadonlySet<string>; exempt: (socket: Socket) => void } {
  const crowd = new Set<string>()
  /** A TLS socket is not the one that was accepted, so it is found by its address. */
  const uncounts = new Map<string, () => void>()
  const counted = new Set<Socket>()
  server.on('connection', (socket) => {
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
  return { crowd, exempt: (socket) => uncounts.get(otherSideOf(socket))?.() }
}

function shortenIdleTimeout(socket: Socket, crowd: ReadonlySet<string>): void {
  if (crowd.has(otherSideOf(socket))) socket.setTimeout(OVERFLOW_IDLE_TIMEOUT_MS)
}

async function serve(
  request: IncomingMessage,
  response: ServerResponse,
  {
    answer,
    crowded,
    overTls,
    bodies,
    unsent,
    uncount,
  }: {
    readonly answer: AnswerHttp
    readonly crowded: boolean
    readonly overTls: TlsFacts
    readonly bodies: RequestBodies
    readonly unsent: UnsentBodies | undefined
    readonly uncount: () => void
  },
): Promise<void> {
  const { method = 'GET', url = '/' } = request
  if (crowded) response.shouldKeepAlive = false
  const [path = '/', ...query] = url.split('?')
  const body = await bodies.read(request, path)
  if (body === 'gone') return
  if ('status' in body) return await send(response, method, body)
  const remoteHost = clientHostOf(request.socket)
  const headers = Object.fromEntries(Object.entries(request.headers).map(([name, value]) => [name, String(value)]))
  const asked = { method, path, query: query.join('?'), headers, body: body.text, bytes: body.bytes, remoteHost }
  const hold = (bytes: number): boolean => bodies.hold(request, path, bytes)
  const watch = new ExchangeWatch(request.socket, response)
  const detach = (): HttpStream => {
    response.shouldKeepAlive = false
    uncount()
    return { over: watch.start(), close: () => request.socket.destroy() }
  }
  const answered = await answer({ ...asked, detach, ...overTls, crowded, hold, watchExchange: () => watch.start() })
  watch.restoreIdleTimeout()
  const { body: sent } = answered
  const bytes = typeof sent === 'string' || sent instanceof Uint8Array ? sent.length : 0
  if (unsent?.admit(request.socket, response, bytes) !== false) return await send(response, method, answered)
  await send(response, method, bodies.rulesOf(path).refusal(503, 'too many large responses are being sent; try again'))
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

function tlsFactsOf(socket: Socket): TlsFacts {
  if (!('encrypted' in socket)) return {}
  return { encrypted: true, certificate: peerCertificateOf(socket as TLSSocket) }
}

async function send(response: ServerResponse, method: string, answer: HttpResponse): Promise<void> {
  const { status, contentType, body, headers, cookies } = answer
  const whole = typeof body === 'string' || body instanceof Uint8Array
  response.writeHead(status, {
    'content-type': contentType,
    // By default, nginx holds back a streamed body until it has filled a buffer.
    ...(whole ? { 'content-length': Buffer.byteLength(body) } : { 'x-accel-buffering': 'no' }),
    'cache-control': 'no-store',
    'x-content-type-options': 'nosniff',
    ...headers,
    ...(cookies && { 'set-cookie': [...cookies] }),
  })
  if (method === 'HEAD') response.end()
  else if (whole) response.end(body)
  else await sendPieces(response, body)
}

async function sendPieces(response: ServerResponse, pieces: AsyncIterable<string | Uint8Array>): Promise<void> {
  let onWritten = (): void => {}
  response.once('close', () => onWritten())
  try {
    for await (const piece of pieces) {
      if (response.destroyed) return
      if (typeof piece !== 'string')
        await new Promise<void>((resolve) => response.write(piece, (onWritten = () => resolve())))
      else if (!response.write(piece)) await takenOrGone(response)
      if (response.destroyed) return
    }
    response.end()
  } catch {
    // Abort the connection so that the client sees an incomplete body. The code that produces the body reports the
    // error.
    abort(response)
  }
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
