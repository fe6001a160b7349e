// Input that can be read more than once because it is a file, either on standard input (`< orders.txt`) or given by
// name.

import { fstatSync, openSync, read, statSync } from 'node:fs'
import { isatty } from 'node:tty'
import { promisify } from 'node:util'
import { toDiskError } from '../disk/disk-error.ts'

const CHUNK_BYTES = 512 * 1024
const readInto = promisify(read)

export class RepeatableInput {
  readonly #fd: number
  /** Where the input begins. Another process may already have read from an inherited descriptor. */
  #from: number | undefined
  /** Where the input ends. The first read fixes it, or the start of the second. */
  #to = Infinity
  /** The bytes that were read at the descriptor's own position. */
  #passedBytes = 0
  #reads = 0

  private constructor(fd: number, from?: number) {
    this.#fd = fd
    this.#from = from
  }

  /** Returns undefined for pipes, terminals, devices and generated files that report no size. */
  static ofStandardInput(): RepeatableInput | undefined {
    return RepeatableInput.of(0)
  }

  static of(fd: number): RepeatableInput | undefined {
    try {
      const stats = fstatSync(fd)
      return stats.isFile() && stats.size > 0 ? new RepeatableInput(fd) : undefined
    } catch (error) {
      // Standard input may be closed.
      if (error instanceof Error && 'code' in error && error.code === 'EBADF') return undefined
      throw error
    }
  }

  /** Returns undefined if the path is not a regular file. Fails with `DiskError`. */
  static open(path: string): RepeatableInput | undefined {
    try {
      // Check the type before opening, because opening a named pipe blocks until it has a writer.
      return statSync(path).isFile() ? new RepeatableInput(openSync(path, 'r'), 0) : undefined
    } catch (error) {
      throw toDiskError(error, 'read', path)
    }
  }

  get bytes(): number {
    return fstatSync(this.#fd).size
  }

  /** Yields the input. The first read may be abandoned. All reads that reach the end yield the same byte range. */
  async *read(): AsyncGenerator<Uint8Array> {
    const isFirst = this.#reads++ === 0
    if (isFirst && this.#from === undefined) return yield* this.#readOn(() => newChunk(CHUNK_BYTES))
    if (this.#from === undefined) {
      const scratch = newChunk(CHUNK_BYTES)
      await Array.fromAsync(
        this.#readOn(() => scratch),
        () => undefined,
      )
    }
    if (!isFirst && this.#to === Infinity) this.#to = this.bytes
    for (let at = this.#from!; at < this.#to;) {
      const chunk = await this.#fill(newChunk(Math.min(CHUNK_BYTES, this.#to - at)), at)
      // This is the end, or the file has been truncated.
      if (chunk.length === 0) this.#to = at
      else yield chunk
      at += chunk.length
    }
  }

  /**
   * Reads from the descriptor's position to the end, and records the byte range. Node cannot query that position, so the
   * start is computed as the final file size minus the number of bytes read.
   */
  async *#readOn(nextBuffer: () => Buffer): AsyncGenerator<Uint8Array> {
    for (let endSeen = -1; ;) {
      const chunk = await this.#fill(nextBuffer(), null)
      this.#passedBytes += chunk.length
      if (chunk.length > 0) {
        endSeen = -1
        yield chunk
        continue
      }
      const end = this.bytes
      if (end === endSeen) {
        this.#from = Math.max(0, end - this.#passedBytes)
        this.#to = end
        return
      }
      endSeen = end
    }
  }

  async #fill(buffer: Buffer, position: number | null): Promise<Uint8Array> {
    const { bytesRead } = await readInto(this.#fd, buffer, 0, buffer.length, position)
    return buffer.subarray(0, bytesRead)
  }
}

const newChunk = (bytes: number): Buffer => Buffer.allocUnsafeSlow(bytes)

export const isStandardInputPiped = (): boolean => fstatSync(0).isFIFO()

/** Some shells, and Node's own child processes, use a socket as a pipe. */
export function isStandardOutputPiped(): boolean {
  const stats = fstatSync(1)
  return stats.isFIFO() || stats.isSocket()
}

/** Unlike `process.stdin.isTTY`, this does not create the stream. */
export const isStandardInputTerminal = (): boolean => isatty(0)
