// Serializes JSON responses in chunks and yields to the event loop between them, because a response can be megabytes
// long.

import type { HttpResponse } from '#foundation/env/http.ts'
import { STEP_BYTES, type Turns } from '#foundation/env/turns.ts'

const CONTENT_TYPE = 'application/json'
/** The chunk size. A shorter response is sent in one piece, with a Content-Length. */
const WRITE_CHARACTERS = 64 * 1024

export async function chunkedJsonResponse(status: number, value: unknown, turns: Turns): Promise<HttpResponse> {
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
