// `chronik consume --where`: selects records by the fields of JSON keys and values, as the console does.

import { fieldFilter } from '../../admin/api/record-filter.ts'
import { ApiError } from '../../admin/errors.ts'
import { usage } from '../../base/failure.ts'
import type { PrintedRecord } from '../record-text.ts'

export interface WhereOptions {
  readonly where?: readonly string[]
  readonly whereKey?: readonly string[]
}

/** A key or value that failed to decode passes, because it may be a match. */
export function whereFilter(given: WhereOptions): (record: PrintedRecord) => boolean {
  const conditions = [
    ...(given.whereKey ?? []).map((text) => ['key', conditionOf(text, '--where-key')] as const),
    ...(given.where ?? []).map((text) => ['value', conditionOf(text, '--where')] as const),
  ]
  return (record) =>
    conditions.every(
      ([part, holds]) => record.decoded?.[part]?.error !== undefined || holds(record[part]),
    )
}

/** `path=value`, or a path alone for a field that exists. A quoted name may contain `=`. */
function conditionOf(text: string, option: string): (bytes: Uint8Array | null) => boolean {
  const [, path = '', wanted] = /^((?:\["(?:[^"\\]|\\.)*"\]|[^=])*)(?:=(.*))?$/s.exec(text) ?? []
  if (path === '' || /[!<>]$/.test(path)) {
    throw usage(`${option}: expected path=value, such as order.id=7, but got ${text}`)
  }
  try {
    return fieldFilter(path, wanted, `${option}: ${path}`)
  } catch (error) {
    throw error instanceof ApiError ? usage(error.message) : error
  }
}
