// Finds a bare number in an Avro date, time or timestamp that probably counts something else: a spreadsheet's days
// since 1900, digits such as 20260304, or another unit. Text such as 2096-03-05 is never in doubt.

import { avroLogicalName, integerLogicalType } from './logical-types.ts'
import { printIsoDate } from './time-text.ts'
import type { AvroType } from './types.ts'

/** A spreadsheet's number for 1970-01-01. As an Avro date, it is in 2040. */
const SPREADSHEET_1970 = 25_569n
const SPREADSHEET_2100 = 73_051n
const DIGITS_1900 = 19_000_101n
const DIGITS_2200 = 22_000_101n

export function miscountedTimeProblem(type: AvroType, raw: bigint): string | undefined {
  const logical = integerLogicalType(type)
  if (logical === undefined || raw <= 0n) return undefined
  const name = avroLogicalName(type)
  if (!isMiscounted(name, raw, logical.print)) return undefined
  const stored = logical.print(raw) ?? `a ${name} that is out of range`
  const maySpreadsheet = !name.startsWith('time-') && raw >= SPREADSHEET_1970 && raw < SPREADSHEET_2100
  const other = maySpreadsheet ? `, but a spreadsheet means ${printIsoDate(raw - SPREADSHEET_1970)} by it` : ''
  return `the number ${raw} would be stored as ${stored}${other}; write ${logical.expected}`
}

function isMiscounted(name: string, raw: bigint, print: (raw: bigint) => string | undefined): boolean {
  const isRecent = (count: bigint): boolean => /^(?:19[89]|20)/.test(print(count) ?? '')
  // Seconds since midnight, and digits such as 235959, are below this.
  if (name.startsWith('time-')) return raw < 240_000n
  if (name === 'date') {
    // The last two are digits, and seconds since 1970.
    const isOtherCount = (raw >= DIGITS_1900 && raw < DIGITS_2200) || (raw >= 315_532_800n && raw < 2_100_000_000n)
    return (raw >= SPREADSHEET_1970 && raw < SPREADSHEET_2100) || isOtherCount
  }
  const isTooCoarse = raw >= SPREADSHEET_1970 && print(raw)?.startsWith('1970-') === true
  return isTooCoarse || isRecent(raw / 1000n) || isRecent(raw / 1_000_000n)
}
