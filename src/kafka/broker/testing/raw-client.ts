// Test support: a low-level Kafka client. It pipelines requests, and fails if responses arrive out of order.

import { assert } from '#foundation/base/assert.ts'
import { NetError, type Connection, type Network } from '#foundation/env/network.ts'
import type { ConnectTls } from '#foundation/env/tls.ts'
import { FrameSplitter } from '#foundation/protocol/frames.ts'
import { peekCorrelationId } from '#foundation/protocol/headers.ts'
import type { MessageFormat } from '#foundation/protocol/message.ts'
import { decodeResponse, encodeRequest } from '#foundation/protocol/requests.ts'

interface ApiMessages<RequestInput, Response> {
  readonly key: number
  readonly request: MessageFormat<unknown, RequestInput>
  readonly response: MessageFormat<Response, unknown>
}

interface Waiting {
  readonly correlationId: number
  readonly resolve: (frame: Uint8Array) => void
  readonly reject: (error: Error) => void
}

export class RawClient {
  readonly #connection: Connection
  readonly #frames = new FrameSplitter({ frameBytesMax: 100_000_000 })
  readonly #clientId: string
  #waiting: Waiting[] = []
  #nextCorrelationId = 1
  #isClosed = false
  readonly closed: Promise<void>

  private constructor(connection: Connection, clientId: string) {
    this.#connection = connection
    this.#clientId = clientId
    this.closed = new Promise((resolve) => {
      connection.start({
        onData: (chunk) => {
          for (const frame of this.#frames.push(chunk)) this.#answered(frame)
        },
        onClose: () => {
          for (const { reject } of this.#waiting) reject(new NetError('ECONNRESET', 'the connection was closed'))
          this.#waiting = []
          this.#isClosed = true
          resolve()
        },
      })
    })
  }

  static async connect(
    network: Network,
    port: number,
    options: { readonly clientId?: string; readonly host?: string; readonly tls?: ConnectTls } = {},
  ): Promise<RawClient> {
    const { clientId = 'test', host = '127.0.0.1', tls } = options
    return new RawClient(await network.connect({ host, port }, tls && { tls }), clientId)
  }

  async send<RequestInput, Response>(
    api: ApiMessages<RequestInput, Response>,
    version: number,
    request: RequestInput,
  ): Promise<Response> {
    if (this.#isClosed) throw new NetError('ECONNRESET', 'the connection is closed')
    const correlationId = this.post(api, version, request)
    const frame = await new Promise<Uint8Array>((resolve, reject) => {
      this.#waiting.push({ correlationId, resolve, reject })
    })
    return decodeResponse(api, version, frame).body
  }

  /** Sends a request without expecting a response. */
  post<RequestInput>(
    api: { readonly key: number; readonly request: MessageFormat<unknown, RequestInput> },
    version: number,
    request: RequestInput,
  ): number {
    const correlationId = this.#nextCorrelationId++
    const header = { correlationId, clientId: this.#clientId }
    this.#connection.write(encodeRequest(api, version, header, request))
    return correlationId
  }

  write(bytes: Uint8Array): void {
    this.#connection.write([bytes])
  }

  nextFrame(correlationId: number): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ correlationId, resolve, reject })
    })
  }

  pause(): void {
    this.#connection.pause()
  }

  resume(): void {
    this.#connection.resume()
  }

  close(): void {
    this.#connection.destroy()
  }

  #answered(frame: Uint8Array): void {
    const waiting = this.#waiting.shift()
    const correlationId = peekCorrelationId(frame)
    assert(waiting !== undefined, `an answer to ${correlationId} that nobody waits for`)
    assert(
      waiting.correlationId === correlationId,
      `an answer to ${correlationId} where ${waiting.correlationId} comes next`,
    )
    waiting.resolve(frame)
  }
}
