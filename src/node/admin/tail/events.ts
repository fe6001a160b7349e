// The text of server-sent events. All data is JSON, which has no line breaks, so no record can forge a field.

import type { ApiError } from '../errors.ts'

export const EVENT_STREAM_TYPE = 'text/event-stream'

/** Tells EventSource how many milliseconds to wait before it reconnects. */
export const retryField = (delayMs: number): string => `retry: ${delayMs}\n`

/** An event without a type is a `message`. */
export function eventText(
  data: unknown,
  { type, id }: { readonly type?: string; readonly id?: string | undefined },
): string {
  return `${type === undefined ? '' : `event: ${type}\n`}${id === undefined ? '' : `id: ${id}\n`}data: ${JSON.stringify(data)}\n\n`
}

/** Moves the client's position. Some clients would take a bare id for an empty message. */
export const idText = (id: string): string => eventText({}, { type: 'position', id })

/** The type is not `error`, which EventSource uses for a lost connection. */
export const problemText = ({ code, message }: Pick<ApiError, 'code' | 'message'>, id?: string): string =>
  eventText({ code, message }, { type: 'problem', id })

/** A comment. Some clients would take a blank line after it for an empty message. */
export const HEARTBEAT_TEXT = ':\n'
