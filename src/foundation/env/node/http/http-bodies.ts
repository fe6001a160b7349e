// Reads HTTP request bodies for one listener. Memory use is capped, because bodies are read before authentication.

import { isUtf8 } from 'node:buffer'
import type { IncomingMessage } from 'node:http'
import {
  HTTP_BODY_BYTES_MAX,
  HTTP_LARGE_BODIES_BYTES_MAX,
  type BodyRules,
  type HttpListenOptions,
  type HttpResponse,
} from '../../http.ts'
import { BufferCollector } from '../host/buffer-collector.ts'

const DEFAULT_RULES: Required<BodyRules> = {
  bytesMax: HTTP_BODY_BYTES_MAX,
  requiresUtf8: false,
  isBinary: false,
  onRefused: () => {},
  refusal: (status, message) => ({
    status,
    contentType: 'application/json',
    body: JSON.stringify({ error: { code: status === 400 ? 'BAD_REQUEST' : 'TOO_LARGE', message } }),
  }),
}

/** Chunks are joined in runs of this many, because a client can send single bytes, and each costs a buffer object. */
const LOOSE_CHUNKS_MAX = 256
/** Once this much has arrived, a body of a declared length is read into one buffer, so that it is never held twice. */
const CHUNKED_BYTES_MAX = 1024 * 1024

export class RequestBodies {
  readonly #rules: HttpListenOptions['bodyRules']
  /** The buffered bytes beyond HTTP_BODY_BYTES_MAX, per request and in total. */
  readonly #held = new Map<IncomingMessage, number>()
  #heldBytes = 0
  readonly #heldBytesMax: number
  readonly #collector: BufferCollector

  constructor(rules: HttpListenOptions['bodyRules'], heldBytesMax = Infinity, budgetBytes = Infinity) {
    this.#collector = new BufferCollector(budgetBytes)
    this.#rules = rules
    this.#heldBytesMax = Math.min(HTTP_LARGE_BODIES_BYTES_MAX, heldBytesMax)
  }

  get bytes(): number {
    return this.#heldBytes
  }

  /** The size limit and the error format of a path. */
  rulesOf(path: string): Required<BodyRules> {
    const rules = this.#rules?.(path)
    if (rules === undefined) return DEFAULT_RULES
    const { bytesMax, requiresUtf8 = false, isBinary = false, refusal = DEFAULT_RULES.refusal } = rules
    return { bytesMax, requiresUtf8, isBinary, refusal, onRefused: rules.onRefused ?? DEFAULT_RULES.onRefused }
  }

  /**
   * Returns the body, an error response if it is rejected, or `gone` if the client disconnected first. Always call
   * `release` afterwards.
   */
  read(request: IncomingMessage, path: string): Promise<{ text: string; bytes?: Uint8Array } | HttpResponse | 'gone'> {
    const { bytesMax, requiresUtf8, isBinary, refusal, onRefused } = this.rulesOf(path)
    return new Promise((resolvePromise) => {
      // The listeners live until the response is sent, which a client can put off, and must not keep the body alive.
      const pending = [resolvePromise]
      const resolve: typeof resolvePromise = (result) => pending.pop()?.(result)
      const chunks: Buffer[] = []
      const length = request.headers['content-length']
      // Of many large bodies at once, this refuses most while they are small. Reserving the size would cost a client nothing.
      const declaredBytes = isBinary ? Math.min(bytesMax, Number(length ?? 0)) : 0
      let joinedChunks = 0
      let bytes = 0
      let whole: Buffer | undefined
      const keep = (chunk: Buffer): void => {
        if (whole === undefined && bytes > CHUNKED_BYTES_MAX && Number(length) <= bytesMax) {
          this.#collector.makeRoomFor(Number(length), this.#heldBytes)
          // The operating system provides its pages only as they are written.
          whole = Buffer.allocUnsafeSlow(Number(length))
          let at = 0
          for (const earlier of chunks.splice(0)) at += earlier.copy(whole, at)
        }
        if (whole !== undefined) return void chunk.copy(whole, bytes - chunk.length)
        if (chunks.push(chunk) - joinedChunks < LOOSE_CHUNKS_MAX) return
        joinedChunks = chunks.push(Buffer.concat(chunks.splice(joinedChunks)))
      }
      const refuse = (status: number, message: string): void => {
        request.off('data', onData)
        chunks.length = 0
        whole = undefined
        onRefused(status, message)
        // The rest of the body is discarded, so close the connection.
        resolve({ ...refusal(status, message), headers: { connection: 'close' } })
      }
      const onData = (chunk: Buffer): void => {
        bytes += chunk.length
        if (bytes > bytesMax) refuse(413, `the request body exceeds the limit of ${bytesMax} bytes`)
        else if (this.#hold(request, bytes - HTTP_BODY_BYTES_MAX, bytesMax, declaredBytes - bytes)) keep(chunk)
        else refuse(503, 'too many large requests are in progress; try again')
      }
      request.on('data', onData)
      request.on('end', () => {
        const body =
          whole?.subarray(0, bytes) ?? (chunks.length === 1 ? chunks.pop()! : Buffer.concat(chunks.splice(0)))
        whole = undefined
        if (isBinary) resolve({ text: '', bytes: body })
        else if (requiresUtf8 && !isUtf8(body))
          resolve(refusal(400, 'the body is not UTF-8; send other bytes as base64'))
        else resolve({ text: body.toString('utf8') })
      })
      const onGone = (): void => resolve('gone')
      request.on('close', onGone).on('error', onGone)
    })
  }

  /** See `HttpRequest.hold`. A request that is alone may hold any amount, so that it can always succeed. */
  hold(request: IncomingMessage, path: string, bytes: number): boolean {
    const charged = bytes - HTTP_BODY_BYTES_MAX
    const heldBytes = this.#heldBytes
    const isHeld =
      charged <= (this.#held.get(request) ?? 0) ||
      this.#hold(request, charged, Math.max(charged, this.rulesOf(path).bytesMax))
    if (isHeld) this.#collector.makeRoomFor(bytes, heldBytes)
    return isHeld
  }

  release(request: IncomingMessage): void {
    if (this.#held.size === 0) return
    this.#heldBytes -= this.#held.get(request) ?? 0
    this.#held.delete(request)
  }

  /** The limit is at least one body of the largest size, however small the memory budget is. */
  #hold(request: IncomingMessage, bytes: number, bodyBytesMax: number, comingBytes = 0): boolean {
    if (bytes <= 0) return true
    this.#heldBytes += bytes - (this.#held.get(request) ?? 0)
    this.#held.set(request, bytes)
    return this.#heldBytes + Math.max(0, comingBytes) <= Math.max(this.#heldBytesMax, bodyBytesMax)
  }
}
