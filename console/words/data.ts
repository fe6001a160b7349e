// Formats a record's bytes as text, JSON or hex.

import { textWithEscapedBytes } from '#foundation/base/text/escaped-bytes.ts'
import type { KeyOrValueData, RecordRow } from '../api/types.ts'
import { indentedJson } from './pretty-json.ts'

export type DisplayFormat = 'json' | 'text' | 'hex'

/** Returns the decoded JSON of a key or value, or the raw data if it was not decoded. */
export function decodedOrRaw(data: KeyOrValueData, decoded: RecordRow['valueDecoded']): KeyOrValueData {
  return decoded?.json === undefined ? data : { text: decoded.json }
}

/** The most readable format: JSON for an object or array, hex for binary data, otherwise text. */
export function bestDisplayFormat(data: KeyOrValueData): DisplayFormat {
  if (data === null || 'base64' in data) return data === null ? 'text' : 'hex'
  return prettyJson(data) === undefined ? 'text' : 'json'
}

/** `hexBytesMax` limits a hex dump. */
export function formatKeyOrValue(data: KeyOrValueData, form: DisplayFormat, hexBytesMax?: number): string {
  if (data === null) return ''
  if (form === 'hex') return hexadecimal(bytesOf(data).subarray(0, hexBytesMax))
  if (form === 'json') return prettyJson(data) ?? formatKeyOrValue(data, 'text')
  return 'text' in data ? data.text : textWithEscapedBytes(bytesOf(data))
}

/** Returns undefined if the data is not a JSON object or array. */
export function prettyJson(data: KeyOrValueData): string | undefined {
  return data !== null && 'text' in data ? indentedJson(data.text) : undefined
}

/** The untruncated key or header value, as text or hex. */
export function formatFullKeyOrValue(data: NonNullable<KeyOrValueData>, asHex: boolean): string {
  return 'text' in data && !asHex ? data.text : hexOf(bytesOf(data)).join(' ')
}

const PREVIEW_CHARACTERS = 300
const PREVIEW_BYTES = 32

/** A one-line preview for lists. It ends in `…` if truncated. */
export function previewKeyOrValue(data: NonNullable<KeyOrValueData>): string {
  if ('text' in data) {
    const start = data.text.slice(0, PREVIEW_CHARACTERS).replace(/\s+/g, ' ')
    return data.text.length > PREVIEW_CHARACTERS ? `${start}…` : start
  }
  // Base64 needs fewer than two characters per byte, so this prefix is long enough.
  const bytes = bytesOf({ base64: data.base64.slice(0, 2 * PREVIEW_BYTES) })
  const start = hexOf(bytes.subarray(0, PREVIEW_BYTES)).join(' ')
  return bytes.length > PREVIEW_BYTES ? `${start} …` : start
}

export function bytesOf(data: NonNullable<KeyOrValueData>): Uint8Array {
  if ('text' in data) return new TextEncoder().encode(data.text)
  const binary = atob(data.base64)
  return new Uint8Array(binary.length).map((_, i) => binary.charCodeAt(i))
}

const hexOf = (bytes: Uint8Array): string[] => Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0'))

/** A hex dump with 16 bytes per line: offset, hex digits and printable characters. */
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
