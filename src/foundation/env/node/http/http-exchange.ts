// One HTTP request and its response, with limits on time and size.

import type { Agent, ClientRequest, IncomingMessage } from 'node:http'
import { NetError } from '../../network.ts'
import type { OutgoingAnswer, OutgoingBody, OutgoingRequest } from '../../outgoing-http.ts'
import type { ConnectTls } from '../../tls.ts'
import type { HostNames } from '../network/host-names.ts'
import { toNetError } from '../network/node-sockets.ts'
import { connectOptionsOf } from '../tls/tls-options.ts'
import { realTime } from '../real-time.ts'
import { withUserAgent } from './user-agent.ts'

export interface Exchange {
  /** Undefined for plain HTTP. */
  readonly tls: ConnectTls | undefined
  readonly host: string
  readonly port: number
  readonly method: string
  /** The raw path, including the query string. */
  readonly path: string
  readonly headers: Readonly<Record<string, string | number>>
  readonly body?: string | Uint8Array | OutgoingBody | undefined
  readonly timeoutMs: number
  /** If true, `timeoutMs` is an idle timeout, which restarts whenever bytes move. */
  readonly timesPauses?: boolean | undefined
  readonly bytesMax: number
  /** If true, a response beyond `bytesMax` is cut off there instead of failing. */
  readonly truncatesBody?: boolean
  /** The bytes to keep if the server ignores the Range header, and sends the whole object. */
  readonly rangeOfWhole?: OutgoingRequest['rangeOfWhole'] | undefined
  /** Resolves the host for each connection. If absent, Node's default lookup is used. */
  readonly names?: HostNames | undefined
  /** The connection pool. If absent, the request gets its own connection. */
  readonly agent?: Agent | undefined
  readonly signal?: AbortSignal | undefined
}

/** How long to wait for `100 Continue` before sending a large body anyway. */
const CONTINUE_TIMEOUT_MS = 1000

/** Fails with `NetError`, or with the error that the request body's iterator throws. */
export function exchange(options: Exchange): Promise<OutgoingAnswer> {
  const { timeoutMs, timesPauses = false, bytesMax, body } = options
  return new Promise((resolve, reject) => {
    const sent = begin(options)
    const fail = (error: unknown): void => {
      patience.end()
      sent.destroy()
      reject(error)
    }
    const broken = (error: Error): void => fail(toNetError(error, 'no response'))
    const patience = new RequestTimer({ timeoutMs, timesPauses }, () =>
      fail(new NetError('ETIMEDOUT', `no response in ${timeoutMs} ms`)),
    )
    // Start an idle timeout only once the request has a socket, so that time queued in the connection pool does not
    // count.
    if (timesPauses) sent.on('socket', () => patience.begin())
    else patience.begin()
    sent.on('error', broken)
    sent.on('response', (response) => {
      patience.moved()
      const [status, headers] = [response.statusCode ?? 0, headersOf(response)]
      const isWhole = status === 200 && headers['content-range'] === undefined
      const { from = 0, to = options.truncatesBody === true ? bytesMax : Infinity } =
        (isWhole ? options.rangeOfWhole : undefined) ?? {}
      const chunks: Uint8Array[] = []
      let [position, bytes] = [0, 0]
      const finish = (): void => {
        patience.end()
        // Close the connection if the server responded before the upload finished, or if the requested range has been
        // read.
        if (!sent.writableFinished || position > to) sent.destroy()
        resolve({ status, headers, body: Buffer.concat(chunks) })
      }
      // A server may accept a request before it reads the body. If it never does, only the timer frees the connection.
      const finishOnceSent = (): void => {
        if (status >= 300 || !sent.writableEnded || sent.writableFinished || sent.destroyed) return finish()
        sent.off('error', broken).on('error', finish).once('close', finish).once('finish', finish)
      }
      response.on('data', (chunk: Uint8Array) => {
        patience.moved()
        const kept = chunk.subarray(Math.max(0, from - position), Math.max(0, to - position))
        position += chunk.length
        bytes += kept.length
        if (bytes > bytesMax) {
          return fail(new NetError('EMSGSIZE', `the response exceeds the limit of ${bytesMax} bytes`))
        }
        if (kept.length > 0) chunks.push(kept)
        if (position > to) finish()
      })
      response.on('error', broken)
      response.on('end', finishOnceSent)
    })
    if (typeof body === 'object' && !(body instanceof Uint8Array)) sendPieces(sent, body, patience).catch(fail)
    else sent.end(body)
  })
}

type PatienceOptions = Required<Pick<OutgoingRequest, 'timeoutMs' | 'timesPauses'>>

/** The timer of one request: a total timeout, or an idle timeout with `timesPauses`. */
class RequestTimer {
  readonly #options: PatienceOptions
  readonly #onLate: () => void
  #timer: NodeJS.Timeout | undefined
  #moves = 0
  #isOver = false

  constructor(options: PatienceOptions, onLate: () => void) {
    this.#options = options
    this.#onLate = onLate
  }

  begin(): void {
    if (this.#isOver) return
    this.#timer = realTime.setTimeout(() => {
      const before = this.#moves
      // Process pending I/O first, in case the timer fired only because this process was stalled.
      realTime.setImmediate(() => {
        if (this.#isOver) return
        if (this.#options.timesPauses && this.#moves > before) this.begin()
        else this.#onLate()
      })
    }, this.#options.timeoutMs)
  }

  /** Records that bytes were sent or received. */
  moved(): void {
    this.#moves++
    if (this.#options.timesPauses && !this.#isOver) this.#timer?.refresh()
  }

  end(): void {
    this.#isOver = true
    realTime.clearTimeout(this.#timer)
  }
}

function begin(exchange: Exchange): ClientRequest {
  const { tls, host, port, method, path, headers, agent, names, timeoutMs, signal } = exchange
  // Give the DNS lookup half the request timeout, so that a DNS failure is reported as such rather than as a timeout.
  const lookup = names && { lookup: names.lookupWithin(timeoutMs / 2) }
  const to = { host, port, method, path, headers: withUserAgent(headers), agent: agent ?? false, signal, ...lookup }
  try {
    // Use `getBuiltinModule`, because an `import` would also load Node's WebSocket client, which costs 10 MB of memory.
    return tls === undefined
      ? process.getBuiltinModule('node:http').request(to)
      : process.getBuiltinModule('node:https').request({ ...to, ...connectOptionsOf(tls) })
  } catch (error) {
    // Node throws here if a configured header or CA certificate is invalid.
    throw new NetError('EINVAL', error instanceof Error ? error.message : String(error))
  }
}

async function sendPieces(sent: ClientRequest, body: OutgoingBody, patience: RequestTimer): Promise<void> {
  let isOver = false
  sent.once('response', () => (isOver = true))
  sent.once('close', () => (isOver = true))
  if (sent.hasHeader('expect')) {
    sent.flushHeaders()
    await firstOf(sent, ['continue', 'response', 'close'], CONTINUE_TIMEOUT_MS)
  }
  if (isOver) return
  for await (const piece of body.pieces()) {
    if (isOver) return
    if (!sent.write(piece)) await firstOf(sent, ['drain', 'response', 'close'])
    patience.moved()
  }
  if (!isOver) sent.end()
}

function firstOf(sent: ClientRequest, events: readonly string[], withinMs?: number): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      realTime.clearTimeout(timeout)
      for (const event of events) sent.off(event, done)
      resolve()
    }
    const timeout = withinMs === undefined ? undefined : realTime.setTimeout(done, withinMs)
    for (const event of events) sent.on(event, done)
  })
}

function headersOf({ headers }: IncomingMessage): OutgoingAnswer['headers'] {
  // Node joins the values of every repeated header but this one.
  const cookies = headers['set-cookie']
  return (
    cookies === undefined ? headers : { ...headers, 'set-cookie': cookies.join(', ') }
  ) as OutgoingAnswer['headers']
}
