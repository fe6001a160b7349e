// Gives access to the native handle of a zlib stream. Node has no public API for reusing a decoder synchronously, or
// for decoding into the caller's buffer, so Chronik calls the handle, as npm's `minizlib` does. On untested Node
// versions it is not used.

import type { createInflateRaw, createZstdDecompress } from 'node:zlib'

export type ZlibStream = ReturnType<typeof createInflateRaw | typeof createZstdDecompress>

export interface ZlibEngine {
  readonly _handle: {
    writeSync(
      flush: number,
      input: Uint8Array,
      inputAt: number,
      inputBytes: number,
      output: Uint8Array,
      outputAt: number,
      outputBytes: number,
    ): void
  }
  /** After each write, holds the number of unused output bytes and the number of unread input bytes. */
  readonly _writeState: Uint32Array
}

/**
 * The Node versions whose internal `writeSync` signature is known. Calling it with the wrong arguments would abort the
 * process.
 */
const NODE_MAJORS_WITH_KNOWN_HANDLE: readonly number[] = [26]

export function zlibEngineOf(stream: ZlibStream): ZlibEngine | undefined {
  // oxlint-disable-next-line no-restricted-globals -- the version decides only how fast the same bytes are decoded
  if (!NODE_MAJORS_WITH_KNOWN_HANDLE.includes(Number.parseInt(process.versions.node))) return undefined
  const { _handle: handle, _writeState: state } = stream as unknown as Partial<ZlibEngine>
  const isKnown = typeof handle?.writeSync === 'function' && state instanceof Uint32Array && state.length === 2
  return isKnown ? { _handle: handle, _writeState: state } : undefined
}
