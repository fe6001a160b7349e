// The bytes of a record as people can read them: as text, as JSON, as hexadecimal digits.

import type { Data, RecordRow } from '../api/types.ts'
import { indentedJson } from './pretty-json.ts'

export type Form = 'json' | 'text' | 'hex'

/** A key or value as its decoded JSON, if it has any. */
export function readable(data: Data, decoded: RecordRow['valueDecoded']): Data {
  return decoded?.json === undefined ? data : { text: decoded.json }
}

/** The form that says most: JSON where it is an object or a list, hexadecimal digits where it is no text. */
export function bestForm(data: Data): Form {
  if (data === null || 'base64' in data) return data === null ? 'text' : 'hex'
  return prettyJson(data) === undefined ? 'text' : 'json'
}

export function shown(data: Data, form: Form): string {
  if (data === null) return ''
  if (form === 'hex') return hexadecimal(bytesOf(data))
  if (form === 'json') return prettyJson(data) ?? shown(data, 'text')
  return 'text' in data ? data.text : new TextDecoder().decode(bytesOf(data))
}

/** Undefined where it is not a JSON object or array. */
export function prettyJson(data: Data): string | undefined {
  return data !== null && 'text' in data ? indentedJson(data.text) : undefined
}

/** All of a key or a header value: its text, or its bytes in hexadecimal. */
export function whole(data: NonNullable<Data>, asHex: boolean): string {
  return 'text' in data && !asHex ? data.text : hexOf(bytesOf(data)).join(' ')
}

const PREVIEW_CHARACTERS = 300
const PREVIEW_BYTES = 32

/** In one line, for a list; it ends in `…` where there is more. */
export function preview(data: NonNullable<Data>): string {
  if ('text' in data) {
    const start = data.text.slice(0, PREVIEW_CHARACTERS).replace(/\s+/g, ' ')
    return data.text.length > PREVIEW_CHARACTERS ? `${start}…` : start
  }
  // Two characters for each byte are more than base64 takes.
  const bytes = bytesOf({ base64: data.base64.slice(0, 2 * PREVIEW_BYTES) })
  const start = hexOf(bytes.subarray(0, PREVIEW_BYTES)).join(' ')
  return bytes.length > PREVIEW_BYTES ? `${start} …` : start
}

export function bytesOf(data: NonNullable<Data>): Uint8Array {
  if ('text' in data) return new TextEncoder().encode(data.text)
  return Uint8Array.from(atob(data.base64), (char) => char.charCodeAt(0))
}

const hexOf = (bytes: Uint8Array): string[] => Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0'))

/** 16 bytes a line: where they are, their digits, and what of them is text. */
function hexadecimal(bytes: Uint8Array): string {
  const lines: string[] = []
  for (let at = 0; at < bytes.length; at += 16) {
    const row = bytes.subarray(at, at + 16)
    const place = at.toString(16).padStart(6, '0')
    const text = Array.from(row, (byte) => (byte >= 32 && byte < 127 ? String.fromCharCode(byte) : '·')).join('')
    lines.push(`${place}  ${hexOf(row).join(' ').padEnd(47)}  ${text}`)
  }
  return lines.join('\n')
}
