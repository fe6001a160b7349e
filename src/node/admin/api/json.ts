// Serializes JSON responses in chunks and yields to the event loop between them, because a response can be megabytes
// long.

import type { HttpResponse } from '#foundation/env/http.ts'
import { STEP_BYTES, type Turns } from '#foundation/env/turns.ts'

const CONTENT_TYPE = 'application/json'
/** The chunk size. A shorter response is sent in one piece, with a Content-Length. */
const WRITE_CHARACTERS = 64 * 1024

/** A response of type `T` that its handler encodes itself. */
export class EncodedJson<T> {
  declare readonly type?: T
  readonly chunks: Iterator<Uint8Array, Uint8Array>

  /** `chunks` returns its last chunk. */
  constructor(chunks: Iterator<Uint8Array, Uint8Array>) {
    this.chunks = chunks
  }
}

export async function chunkedJsonResponse(status: number, value: unknown, turns: Turns): Promise<HttpResponse> {
  if (value instanceof EncodedJson) {
    const chunks = await allChunksOf(value, turns)
    const isShort = chunks.length === 1 && chunks[0]!.length < WRITE_CHARACTERS
    return { status, contentType: CONTENT_TYPE, body: isShort ? chunks[0]! : drained(chunks) }
  }
  const written = writes(value, turns)
  const first = await written.next()
  const second = await written.next()
  if (second.done === true) return { status, contentType: CONTENT_TYPE, body: first.value ?? '' }
  return { status, contentType: CONTENT_TYPE, body: joined([first.value ?? '', second.value], written) }
}

/** For a value that takes about a millisecond at most. A long text is still streamed, so that it is never refused. */
export function jsonResponseInOneStep(status: number, value: unknown): HttpResponse {
  const text = `${JSON.stringify(value)}\n`
  return { status, contentType: CONTENT_TYPE, body: text.length < WRITE_CHARACTERS ? text : joined([text]) }
}

/** Encodes everything before anything is sent, because a slow client must not keep the source, such as decompressed batches. */
async function allChunksOf(encoded: EncodedJson<unknown>, turns: Turns): Promise<Uint8Array[]> {
  const chunks: Uint8Array[] = []
  for (;;) {
    const { value, done } = encoded.chunks.next()
    chunks.push(value)
    if (done === true) return chunks
    await turns.take(value.length / STEP_BYTES)
  }
}

async function* drained(chunks: Uint8Array[]): AsyncGenerator<Uint8Array, void, undefined> {
  while (chunks.length > 0) yield chunks.shift()!
}

async function* joined(
  begun: readonly string[],
  rest: AsyncIterable<string> | [] = [],
): AsyncGenerator<string, void, undefined> {
  yield* begun
  yield* rest
}

async function* writes(value: unknown, turns: Turns): AsyncGenerator<string, void, undefined> {
  let text = ''
  for (const piece of jsonChunks(value)) {
    text += piece
    await turns.take(piece.length / STEP_BYTES)
    if (text.length < WRITE_CHARACTERS) continue
    yield text
    text = ''
  }
  yield `${text}\n`
}

/** Only arrays make a response long, and they occur at most this deep. */
const DEPTH_MAX = 2

/** Yields the output of JSON.stringify in chunks, one array item at a time. */
export function* jsonChunks(value: unknown, depth = 0): Generator<string, void, undefined> {
  if (typeof value !== 'object' || value === null || depth > DEPTH_MAX) {
    yield JSON.stringify(value)
  } else if (Array.isArray(value)) {
    for (const [i, item] of value.entries()) yield (i === 0 ? '[' : ',') + itemText(item)
    yield value.length === 0 ? '[]' : ']'
  } else {
    let before = '{'
    for (const [name, field] of Object.entries(value)) {
      if (field === undefined) continue
      yield `${before}${JSON.stringify(name)}:`
      yield* jsonChunks(field, depth + 1)
      before = ','
    }
    yield before === '{' ? '{}' : '}'
  }
}

const itemText = (item: unknown): string => (item === undefined ? 'null' : JSON.stringify(item))
