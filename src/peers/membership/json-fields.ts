// Typed access to parsed JSON, for the member file and the membership messages. Each function throws MalformedJson with the field's name.

import { ProtocolError } from '../../protocol/errors.ts'

const TEXT_LENGTH_MAX = 4096

/**
 * A field is missing or invalid. Extends ProtocolError, so that bad input closes the sender's connection instead of crashing this
 * process.
 */
export class MalformedJson extends ProtocolError {
  constructor(field: string) {
    super(`the field "${field}" is invalid`)
  }
}

export function parseJson(bytes: Uint8Array): unknown {
  try {
    return JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(bytes))
  } catch (error) {
    throw new ProtocolError(`it is not valid JSON (${String(error)})`)
  }
}

export function expectJsonObject(value: unknown, field: string): Readonly<Record<string, unknown>> {
  if (typeof value !== 'object' || value === null) throw new MalformedJson(field)
  return value as Record<string, unknown>
}

export function expectJsonString(value: unknown, field: string): string {
  if (typeof value !== 'string' || value.length > TEXT_LENGTH_MAX) throw new MalformedJson(field)
  return value
}

/** Returns the value as an integer from 0 to `max`, or throws MalformedJson. */
export function expectJsonUint(value: unknown, field: string, max = 2 ** 31 - 1): number {
  if (typeof value === 'number' && Number.isInteger(value) && value >= 0 && value <= max) {
    return value
  }
  throw new MalformedJson(field)
}

export function expectJsonArray<T>(value: unknown, field: string, parse: (item: unknown) => T): T[] {
  if (!Array.isArray(value)) throw new MalformedJson(field)
  return value.map((item: unknown) => parse(item))
}

export const parseNullable = <T>(value: unknown, parse: (given: unknown) => T): T | null =>
  value === null ? null : parse(value)
