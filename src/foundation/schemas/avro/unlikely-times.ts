// Notices a bare number in an Avro date, time or timestamp that probably counts something else: a spreadsheet's days
// since 1900, digits such as 20260304, or seconds instead of milliseconds. Any number is valid, so this only warns.

import { avroLogicalName, integerLogicalType } from './logical-types.ts'
import { printIsoDate } from './time-text.ts'
import type { AvroType } from './types.ts'

/** A spreadsheet's number for 1970-01-01. As an Avro date, it is in 2040. */
const SPREADSHEET_1970 = 25_569n
const SPREADSHEET_2100 = 73_051n

export function unlikelyTimeWarning(type: AvroType, raw: bigint): string | undefined {
  const logical = integerLogicalType(type)
  if (logical === undefined || raw <= 0n) return undefined
  const name = avroLogicalName(type)
  const stored = logical.print(raw)
  if (stored !== undefined && isPlausible(name, raw, stored)) return undefined
  const maySpreadsheet = !name.startsWith('time-') && raw >= SPREADSHEET_1970 && raw < SPREADSHEET_2100
  const other = maySpreadsheet ? `, but a spreadsheet means ${printIsoDate(raw - SPREADSHEET_1970)} by it` : ''
  return `the number ${raw} is stored as ${stored ?? `a ${name} that is out of range`}${other}; write ${logical.expected}`
}

function isPlausible(name: string, raw: bigint, stored: string): boolean {
  // Seconds since midnight, and digits such as 235959, are below this.
  if (name.startsWith('time-')) return raw >= 240_000n
  // Databases use this date for "never".
  if (stored.startsWith('9999-12-31')) return true
  return name === 'date' ? raw < SPREADSHEET_1970 : stored >= '1980' && stored < '2200'
}
