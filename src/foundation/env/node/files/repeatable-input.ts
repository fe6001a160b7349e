// Input that can be read more than once because it is a file, either on standard input (`< orders.txt`) or given by
// name.

import { fstatSync, openSync, read, statSync } from 'node:fs'
import { isatty } from 'node:tty'
import { promisify } from 'node:util'
import { toDiskError } from '../disk/disk-error.ts'

const CHUNK_BYTES = 256 * 1024
const readInto = promisify(read)

export class RepeatableInput {
  readonly #fd: number
  /**
   * The byte range of the first read. It may not start at 0 if another process had already read from the descriptor.
   */
  #range: { readonly from: number; readonly to: number } | undefined

  private constructor(fd: number) {
    this.#fd = fd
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
      return statSync(path).isFile() ? new RepeatableInput(openSync(path, 'r')) : undefined
    } catch (error) {
      throw toDiskError(error, 'read', path)
    }
  }

  get bytes(): number {
    return fstatSync(this.#fd).size
  }

  /**
   * Yields the input. The first read must reach the end before another starts, and later reads yield the same byte
   * range.
   */
  async *read(): AsyncGenerator<Uint8Array> {
    if (this.#range === undefined) return yield* this.#readFirst()
    let { from } = this.#range
    while (from < this.#range.to) {
      const chunk = await this.#chunk(from, Math.min(CHUNK_BYTES, this.#range.to - from))
      // The file has been truncated since the first read.
      if (chunk.length === 0) return
      from += chunk.length
      yield chunk
    }
  }

  /**
   * Reads the file for the first time and records the byte range. Node cannot query a descriptor's position, so the
   * start is computed as the final file size minus the number of bytes read.
   */
  async *#readFirst(): AsyncGenerator<Uint8Array> {
    let length = 0
    for (let endSeen = -1; ;) {
      const chunk = await this.#chunk(null, CHUNK_BYTES)
      length += chunk.length
      if (chunk.length > 0) {
        endSeen = -1
        yield chunk
        continue
      }
      const end = this.bytes
      if (end === endSeen) {
        this.#range = { from: Math.max(0, end - length), to: end }
        return
      }
      endSeen = end
    }
  }

  async #chunk(position: number | null, length: number): Promise<Uint8Array> {
    const buffer = Buffer.allocUnsafeSlow(length)
    const { bytesRead } = await readInto(this.#fd, buffer, 0, length, position)
    return buffer.subarray(0, bytesRead)
  }
}

export const isStandardInputPiped = (): boolean => fstatSync(0).isFIFO()

/** Some shells, and Node's own child processes, use a socket as a pipe. */
export function isStandardOutputPiped(): boolean {
  const stats = fstatSync(1)
  return stats.isFIFO() || stats.isSocket()
}

/** Unlike `process.stdin.isTTY`, this does not create the stream. */
export const isStandardInputTerminal = (): boolean => isatty(0)
