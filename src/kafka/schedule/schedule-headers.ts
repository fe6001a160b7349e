// Parses and replaces the `chronik-` headers of a schedule. Their values are text. If a header is repeated, the last
// one counts, as in Kafka's clients.

import { parseDeliverAt } from '#foundation/base/features/schedule-terms.ts'
import type { RecordHeader } from '#foundation/records/record-cursor.ts'

const PREFIX = Buffer.from('chronik-')
const SHOWN_LENGTH_MAX = 64

/** The record can't be a schedule. The message is for its producer. */
export class InvalidScheduleError extends Error {
  override readonly name = 'InvalidScheduleError'
}

const textOf = (bytes: Uint8Array): string => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString()
const isOwn = ({ key }: RecordHeader): boolean => PREFIX.every((byte, i) => key[i] === byte)

export const scheduleHeader = (name: string, value: string | number): RecordHeader => ({
  key: Buffer.from(name),
  value: Buffer.from(String(value)),
})

export class ScheduleHeaders {
  readonly #all: readonly RecordHeader[]
  readonly #own = new Map<string, Uint8Array>()

  constructor(headers: readonly RecordHeader[]) {
    this.#all = headers
    for (const header of headers)
      if (isOwn(header)) this.#own.set(textOf(header.key), header.value ?? new Uint8Array(0))
  }

  /** Those that begin with `chronik-`. */
  get names(): string[] {
    return [...this.#own.keys()]
  }

  /** Only the headers that begin with `chronik-`. */
  own(): RecordHeader[] {
    return this.#all.filter(isOwn)
  }

  has(name: string): boolean {
    return this.#own.has(name)
  }

  bytes(name: string): Uint8Array | undefined {
    return this.#own.get(name)
  }

  text(name: string): string | undefined {
    const bytes = this.#own.get(name)
    return bytes && textOf(bytes)
  }

  /** Throws InvalidScheduleError. */
  integer(name: string, min: number, max = Number.MAX_SAFE_INTEGER): number | undefined {
    const text = this.text(name)
    if (text === undefined) return undefined
    if (/^\d{1,15}$/.test(text) && Number(text) >= min && Number(text) <= max) return Number(text)
    const range = max >= Number.MAX_SAFE_INTEGER ? `of at least ${min}` : `from ${min} to ${max}`
    const shown = JSON.stringify(text.slice(0, SHOWN_LENGTH_MAX))
    throw new InvalidScheduleError(`header ${name} must be a whole number ${range}, as text, not ${shown}`)
  }

  /** Throws InvalidScheduleError. */
  flag(name: string): boolean {
    const text = this.text(name) ?? 'false'
    if (text === 'true' || text === 'false') return text === 'true'
    throw new InvalidScheduleError(
      `header ${name} must be true or false, not ${JSON.stringify(text.slice(0, SHOWN_LENGTH_MAX))}`,
    )
  }

  /** Throws InvalidScheduleError. */
  time(name: string): number | undefined {
    const text = this.text(name)
    const parsed = text === undefined ? undefined : parseDeliverAt(text)
    if (parsed?.ok === false) throw new InvalidScheduleError(`header ${name}: ${parsed.message}`)
    return parsed?.timeMs
  }

  /** All headers, with these replaced. An undefined value removes its header. */
  with(changes: Readonly<Record<string, string | number | undefined>>): RecordHeader[] {
    const headers = this.#all.filter((header) => !isOwn(header) || !(textOf(header.key) in changes))
    for (const [name, value] of Object.entries(changes))
      if (value !== undefined) headers.push(scheduleHeader(name, value))
    return headers
  }
}
