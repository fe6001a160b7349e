// Summarizes the values that a query has seen in one JSON or text field, as facts. They decide whether the field is
// compared as a number, a time or text. They come first from a sample of records, and then from each chunk of the scan.
// If a new fact changes that decision, the query is planned again.

import { isJsonNumberText } from '#foundation/schemas/exact-json.ts'
import { isPrintedDouble, scaledInteger, survivesDouble } from '../columns/numbers.ts'

/** The facts only accumulate, so a query is planned again a bounded number of times. */
export const Seen = {
  null: 1 << 0,
  boolean: 1 << 1,
  array: 1 << 2,
  object: 1 << 3,
  number: 1 << 4,
  /** Avro's `{"long": 1}`, which counts as a number and not as an object. */
  wrappedNumber: 1 << 5,
  /** A string that is a number. */
  numberText: 1 << 6,
  /** A string that is an ISO 8601 date or time. */
  time: 1 << 7,
  otherText: 1 << 8,
  /** The next four describe numbers, also those in strings. */
  fraction: 1 << 9,
  beyondBigint: 1 << 10,
  beyondDouble: 1 << 11,
  /** Numbers in strings that may sort differently as text than by value. */
  unevenNumberText: 1 << 12,
  /** At some point, at least half of the strings were times. */
  mostlyTimes: 1 << 13,
  nanoseconds: 1 << 14,
  /** A time that DuckDB cannot parse as it is: with a decimal comma, a space before its offset, or lower case. */
  looseTime: 1 << 15,
  /** Times that may sort differently as text than by value: they differ in length, offset or separator. */
  unevenTime: 1 << 16,
} as const

export const SEEN_STRING: number = Seen.numberText | Seen.time | Seen.otherText
const SEEN_VALUE = Seen.boolean | Seen.array | Seen.object | Seen.number | SEEN_STRING

/** Whether every value, apart from nulls, is of these kinds. That is true if there was none. */
export const hasOnly = (seen: number, kinds: number): boolean => (seen & SEEN_VALUE & ~kinds) === 0
export const hasAny = (seen: number, facts: number): boolean => (seen & facts) !== 0
export const hasValue = (seen: number): boolean => hasAny(seen, SEEN_VALUE)

const DATE = String.raw`\d{4}[-/](?:0[1-9]|1[0-2])[-/](?:0[1-9]|[12]\d|3[01])`
const TIME_OF_DAY = String.raw`(?:[01]\d|2[0-3]):[0-5]\d(?::[0-5]\d(?:[.,](\d+))?)?`
const TIME_TEXT = new RegExp(String.raw`^${DATE}(?:[Tt ]${TIME_OF_DAY}(?: ?(?:[Zz]|[+-]\d\d(?::?\d\d)?)| UTC)?)?$`)
/** Where a time has its separators. */
const SEPARATORS = [4, 10, 19]
const offsetOf = (time: string): string => /[ Zz+-].*/.exec(time.slice(16))?.[0] ?? ''
const LOOSE_TIME = /[,tz]| [Z+-]/
const MONTH = '(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]{0,6}'
/**
 * The start of a time that is not ISO 8601 as `TIME_TEXT` has it: of web servers, mail, syslog, Java, Go and national
 * formats.
 */
const OTHER_TIME = new RegExp(
  String.raw`^\[?(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]{0,6},? )?(?:\d\d?[-/. ]+${MONTH}[-/., ]+\d\d|${MONTH}\.? +\d\d?,? \d\d|` +
    String.raw`(?:(?:(?:0?[1-9]|[12]\d|3[01])[-/.]){2}(?:19|20)\d\d|(?:19|20)\d\d[-/]\d\d?[-/]\d\d?)(?:$|[T, ]+\d\d?:\d\d)|` +
    String.raw`\d{8}T\d{4}|\d:\d\d(?::\d\d)?$|\d\d?:\d\d(?::\d\d)? ?[ap]m$)`,
  'i',
)
/** Only a field's first strings are tested against `OTHER_TIME`. */
const OTHER_TIME_TESTS_MAX = 200

export const isTimeText = (text: string): boolean => TIME_TEXT.test(text)

export class SeenValues {
  /** The bits of `Seen`. */
  facts = 0
  /** The first string that is no time. */
  notATime: string | undefined
  /** The first string that looks like a time in another format. */
  otherTime: string | undefined
  /** True if a scan of this run has read the field, or an object that could have had it. */
  wasSought = false
  /** A key that differs from the field's name only in case. */
  otherSpelling: string | undefined
  /** True if a string in JSON held an object or array. */
  hasJsonText = false
  #strings = 0
  #times = 0
  #firstTime: { readonly text: string; readonly offset: string } | undefined
  #wholeDigits: number | undefined

  /** How the first time is written, apart from its digits. */
  get timeSpelling(): string | undefined {
    return this.#firstTime && this.#firstTime.text.replaceAll(/\d/g, '0') + this.#firstTime.offset
  }

  addNumber(text: string): void {
    const integer = /[.e]/i.test(text) ? undefined : scaledInteger(text, 0)
    if (integer === undefined || BigInt.asIntN(128, integer) !== integer) this.facts |= Seen.fraction
    else if (BigInt.asIntN(64, integer) !== integer) this.facts |= Seen.beyondBigint
    if (!survivesDouble(text) && !isPrintedDouble(text)) this.facts |= Seen.beyondDouble
  }

  /** Whether `addString` needs the text of a string that starts with this byte. If not, call `addOtherString`. */
  needsText(firstByte: number): boolean {
    const mayBeNumeric = (firstByte >= 0x30 && firstByte <= 0x39) || firstByte === 0x2d
    return mayBeNumeric || this.notATime === undefined || this.#strings < OTHER_TIME_TESTS_MAX
  }

  addOtherString(): void {
    this.#strings++
    this.facts |= Seen.otherText
  }

  addString(text: string): void {
    const time = TIME_TEXT.exec(text)
    if (time === null) this.notATime ??= text
    if (time === null && this.#strings < OTHER_TIME_TESTS_MAX && OTHER_TIME.test(text)) this.otherTime ??= text
    if (time === null && !isJsonNumberText(text)) return this.addOtherString()
    this.#strings++
    if (time === null) return this.#addNumberText(text)
    this.#times++
    this.facts |= Seen.time
    if ((time[1]?.length ?? 0) > 6) this.facts |= Seen.nanoseconds
    const first = (this.#firstTime ??= { text, offset: offsetOf(text) })
    const isAlike =
      text.length === first.text.length &&
      offsetOf(text) === first.offset &&
      SEPARATORS.every((at) => text[at] === first.text[at])
    if (!isAlike) this.facts |= Seen.unevenTime
    if (LOOSE_TIME.test(text)) this.facts |= Seen.looseTime
  }

  /** Call it after the whole sample, and after each chunk of a scan. */
  weighTimes(): void {
    if (this.#times > 0 && 2 * this.#times >= this.#strings) this.facts |= Seen.mostlyTimes
  }

  #addNumberText(text: string): void {
    this.facts |= Seen.numberText
    const point = text.indexOf('.')
    if (text.length > 15 || /e/i.test(text)) this.addNumber(text)
    else if (point >= 0) this.facts |= Seen.fraction
    const wholeDigits = point < 0 ? text.length : point
    if (wholeDigits !== (this.#wholeDigits ??= wholeDigits) || text.startsWith('-')) this.facts |= Seen.unevenNumberText
  }
}
