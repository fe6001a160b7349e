// One connection of the generator. It sends encoded requests, and reads responses into one reused buffer, so that it takes far less
// CPU time than the broker that serves it.

import { connect, type Socket } from 'node:net'
import { connect as connectTls } from 'node:tls'

/** Receives a response without its size prefix. The bytes are valid only during the call. */
export type ResponseHandler = (frame: Uint8Array) => void

const SIZE_BYTES = 4
const REQUEST_CORRELATION_ID_POS = 8
const FIRST_BUFFER_BYTES = 4096

export class GeneratorConnection {
  readonly #socket: Socket
  readonly #fail: (error: unknown) => void
  /** The requests without a response, oldest first. */
  readonly #inFlight: { readonly correlationId: number; readonly handle: ResponseHandler }[] = []
  #buffer = Buffer.allocUnsafeSlow(FIRST_BUFFER_BYTES)
  #filled = 0

  /** Uses TLS if `ca` is given. `fail` receives socket errors, protocol errors and whatever a handler throws. */
  constructor(
    { port, ca }: { readonly port: number; readonly ca?: string | undefined },
    fail: (error: unknown) => void,
  ) {
    this.#fail = fail
    const options = {
      host: '127.0.0.1',
      port,
      onread: { buffer: () => this.#buffer.subarray(this.#filled), callback: (bytes: number) => this.#receive(bytes) },
    }
    this.#socket = (ca === undefined ? connect(options) : connectTls({ ...options, ca })).setNoDelay()
    this.#socket.on('error', fail)
    this.#socket.on('end', () => fail(new Error('the broker closed a connection')))
  }

  get requestsInFlight(): number {
    return this.#inFlight.length
  }

  /** `request` is a whole frame, which must not change until its response arrives. */
  send(request: Buffer, handle: ResponseHandler): void {
    this.#inFlight.push({ correlationId: request.readInt32BE(REQUEST_CORRELATION_ID_POS), handle })
    this.#socket.write(request)
  }

  close(): void {
    this.#socket.destroy()
  }

  #receive(bytes: number): boolean {
    this.#filled += bytes
    try {
      this.#handleCompleteFrames()
      return true
    } catch (error) {
      this.#fail(error)
      return false
    }
  }

  #handleCompleteFrames(): void {
    let at = 0
    let frameBytes = 0
    while (this.#filled - at >= SIZE_BYTES) {
      frameBytes = SIZE_BYTES + this.#buffer.readUInt32BE(at)
      if (this.#filled - at < frameBytes) break
      const request = this.#inFlight.shift()
      const correlationId = this.#buffer.readInt32BE(at + SIZE_BYTES)
      if (request?.correlationId !== correlationId) {
        throw new Error(
          `got the response to request ${correlationId}, but expected ${request?.correlationId ?? 'none'}`,
        )
      }
      request.handle(this.#buffer.subarray(at + SIZE_BYTES, at + frameBytes))
      at += frameBytes
    }
    const next = frameBytes > this.#buffer.length ? Buffer.allocUnsafeSlow(2 * frameBytes) : this.#buffer
    if (at > 0 || next !== this.#buffer) this.#buffer.copy(next, 0, at, this.#filled)
    this.#buffer = next
    this.#filled -= at
  }
}
