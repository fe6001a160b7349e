// Splits input bytes into lines at line feeds, without interpreting their content.

import { Failure } from '#foundation/base/failure.ts'

/** The maximum line length. Input with longer lines is probably not line-oriented. */
const LINE_BYTES_MAX = 64 * 1024 * 1024
const LINE_FEED = 10

/**
 * Yields the lines that end in each chunk, without their line feeds. The last line need not end with a line feed,
 * unless `isCut` reports that the input was interrupted: the partial line is then dropped.
 */
export async function* linesOf(
  input: AsyncIterable<Uint8Array>,
  isCut: () => boolean = () => false,
): AsyncGenerator<readonly Uint8Array[]> {
  const parts: Uint8Array[] = []
  let bytes = 0
  for await (const chunk of input) {
    const lines: Uint8Array[] = []
    const { buffer, byteOffset } = chunk
    // A Buffer searches faster than a Uint8Array, but its views cost twice as much.
    const searched = Buffer.from(buffer, byteOffset, chunk.length)
    let from = 0
    for (let at = searched.indexOf(LINE_FEED); at >= 0; at = searched.indexOf(LINE_FEED, from)) {
      const end = new Uint8Array(buffer, byteOffset + from, at - from)
      lines.push(parts.length === 0 ? end : Buffer.concat([...parts.splice(0), end]))
      bytes = 0
      from = at + 1
    }
    if (lines.length > 0) yield lines
    if (from === chunk.length) continue
    parts.push(chunk.subarray(from))
    bytes += chunk.length - from
    if (bytes > LINE_BYTES_MAX) throw new Failure(`a line is longer than ${LINE_BYTES_MAX} bytes`)
  }
  if (bytes > 0 && !isCut()) yield [Buffer.concat(parts)]
}

/** Yields all of the input as if it were one line, or nothing if `isCut` reports that it was interrupted. */
export async function* wholeInputOf(
  input: AsyncIterable<Uint8Array>,
  isCut: () => boolean = () => false,
): AsyncGenerator<readonly Uint8Array[]> {
  const chunks: Uint8Array[] = []
  let bytes = 0
  for await (const chunk of input) {
    chunks.push(chunk)
    bytes += chunk.length
    if (bytes > LINE_BYTES_MAX) throw new Failure(`--whole: the input is longer than ${LINE_BYTES_MAX} bytes`)
  }
  if (!isCut()) yield [Buffer.concat(chunks)]
}
