// Recognizes Debezium's default `unavailable.value.placeholder`. It stands for a value that the database's log omits,
// such as one in PostgreSQL's TOAST storage that an update did not change.

import type { ColumnBuffer } from '../buffer.ts'

export const UNAVAILABLE_TEXT = '__debezium_unavailable_value'
/**
 * By length: as text or bytes, in base64, in hex, as an hstore in JSON, and as the name-based UUID in an array of
 * UUIDs.
 */
const FORMS: ReadonlyMap<number, Buffer> = new Map(
  [
    UNAVAILABLE_TEXT,
    btoa(UNAVAILABLE_TEXT),
    Buffer.from(UNAVAILABLE_TEXT).toString('hex'),
    JSON.stringify({ [UNAVAILABLE_TEXT]: UNAVAILABLE_TEXT }),
    'b68a35a7-17ad-35b3-af2a-ae46edb4545a',
  ].map((form) => [form.length, Buffer.from(form)]),
)

export function isUnavailableText(bytes: Uint8Array, start: number, end: number): boolean {
  const form = end - start < UNAVAILABLE_TEXT.length ? undefined : FORMS.get(end - start)
  return form !== undefined && form[0] === bytes[start] && form.compare(bytes, start, end) === 0
}

const FORMS_IN_JSON = [...FORMS.values(), Buffer.from(Buffer.from(UNAVAILABLE_TEXT).join())]

/** For text that may hold several values, as JSON does. */
export const hasUnavailableText = (bytes: Buffer): boolean =>
  bytes.length >= UNAVAILABLE_TEXT.length && FORMS_IN_JSON.some((form) => bytes.includes(form))

/**
 * In an array of numbers, the placeholder has one element for each character code. The last element is not checked, so
 * the caller need not have set it yet.
 */
export function isUnavailableArray(list: ColumnBuffer, row: number): boolean {
  if (list.view.getUint32(row * list.width + 8, true) !== UNAVAILABLE_TEXT.length) return false
  const elements = list.children[0]!
  const first = list.view.getUint32(row * list.width, true)
  for (let i = 0; i < UNAVAILABLE_TEXT.length - 1; i++)
    if (numberAt(elements, first + i) !== UNAVAILABLE_TEXT.charCodeAt(i)) return false
  return true
}

function numberAt({ type, view, width }: ColumnBuffer, row: number): number | undefined {
  if (type.kind === 'DOUBLE') return view.getFloat64(row * width, true)
  if (type.kind === 'FLOAT') return view.getFloat32(row * width, true)
  return width < 4 ? undefined : view.getInt32(row * width, true)
}
