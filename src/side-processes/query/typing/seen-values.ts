// Summarizes the values that a query has seen in one JSON or text field, as facts. They decide whether the field is
// compared as a number, a time or text. They come first from a sample of records, and then from each chunk of the scan.
// If a new fact changes that decision, the query is planned again.

import { isPrintedDouble, scaledInteger, survivesDouble } from '../columns/numbers.ts'
import {
  asJsonNumber,
  impliesDecimalComma,
  isFormattedNumber,
  isPlaceholder,
  isPlainNumber,
} from './number-spellings.ts'

/** The facts only accumulate, so a query is planned again a bounded number of times. */
export const Seen = {
  null: 1 << 0,
  boolean: 1 << 1,
  array: 1 << 2,
  object: 1 << 3,
  number: 1 << 4,
  /** Avro's `{"long": 1}`, which counts as a number and not as an object. */
  wrappedNumber: 1 << 5,
  /** A string that is a plain number. */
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
  /** A time with a UTC offset other than zero. */
  offsetTime: 1 << 17,
  emptyText: 1 << 18,
  /** The next two describe `otherText`: a number such as `1,200` or `$5`, and one that implies decimal commas. */
  formattedNumber: 1 << 19,
  decimalComma: 1 << 20,
  /** A number that DECIMAL(38,18) does not hold. */
  beyondDecimal: 1 << 21,
  /** At some point, the strings had at least as many different numbers, plain or formatted, as other values. */
  mostlyNumbers: 1 << 22,
  /** At some point, the strings had at least as many times that are not ISO 8601 as different words. */
  mostlyOtherTimes: 1 << 23,
} as const

export const SEEN_STRING: number = Seen.numberText | Seen.time | Seen.otherText | Seen.emptyText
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
    String.raw`(?:\d\d\.\d\d\.|\d\d?/\d\d?/)\d\d(?:$|[, ]+\d\d?:\d\d)|\d\d?[./](?:19|20)\d\d$|` +
    String.raw`\d{8}T\d{4}|\d:\d\d(?::\d\d)?$|\d\d?:\d\d(?::\d\d)? ?[ap]m$)`,
  'i',
)
/** Longer text that begins with a time is a log line. */
const OTHER_TIME_LENGTH_MAX = 48
const NONZERO_OFFSET = /[+-][0:]*[1-9]/
/** Decoding is costly, so of the words after these first ones, only every `WORD_STRIDE`th is inspected. */
const INSPECTED_WORDS_MAX = 200
const WORD_STRIDE = 16
const DISTINCT_MAX = 64

/** Digits, signs, a space, a parenthesis, `$`, and the first bytes of `£` and `€`. */
const NUMBER_STARTS: ReadonlySet<number> = new Set(Buffer.from('0123456789-+. ($')).add(0xc2).add(0xe2)

/** Counts values, and up to `DISTINCT_MAX` different ones. So a frequent `n/a` weighs no more than one number. */
class Tally {
  count = 0
  readonly #distinct = new Set<string>()

  get distinct(): number {
    return this.#distinct.size
  }

  add(text: string): void {
    this.count++
    if (this.#distinct.size < DISTINCT_MAX) this.#distinct.add(text)
  }

  outweighs(other: Tally): boolean {
    const areBothFull = Math.min(this.distinct, other.distinct) === DISTINCT_MAX
    return this.count > 0 && (areBothFull ? this.count >= other.count : this.distinct >= other.distinct)
  }
}

export const isTimeText = (text: string): boolean => TIME_TEXT.test(text)

export class SeenValues {
  /** The bits of `Seen`. */
  facts = 0
  /** The first string that is neither empty, nor a plain number, nor an ISO 8601 time. */
  otherText: string | undefined
  /** The number of characters before the point of the first plain number. */
  wholeDigits: number | undefined
  /** The first string that looks like a time in another format. */
  otherTime: string | undefined
  /** True if a scan of this run has read the field, or an object that could have had it. */
  wasSought = false
  /** A key that differs from the field's name only in case. */
  otherSpelling: string | undefined
  /** True if a string in JSON held an object or array. */
  hasJsonText = false
  readonly #numbers = new Tally()
  /** All other strings that are not empty. */
  readonly #others = new Tally()
  /** Those among the inspected `#others` that have letters and are no times. */
  readonly #words = new Tally()
  readonly #otherTimes = new Tally()
  #times = 0
  #firstTime: { readonly text: string; readonly offset: string } | undefined

  /** How the first time is written, apart from its digits. */
  get timeSpelling(): string | undefined {
    return this.#firstTime && this.#firstTime.text.replaceAll(/\d/g, '0') + this.#firstTime.offset
  }

  addNumber(text: string): void {
    const integer = /[.e]/i.test(text) ? undefined : scaledInteger(text, 0)
    if (integer === undefined || BigInt.asIntN(128, integer) !== integer) this.facts |= Seen.fraction
    else if (BigInt.asIntN(64, integer) !== integer) this.facts |= Seen.beyondBigint
    if (!survivesDouble(text) && !isPrintedDouble(text)) this.facts |= Seen.beyondDouble
    if (Math.abs(Number(text)) >= 1e20 || scaledInteger(text, 18) === undefined) this.facts |= Seen.beyondDecimal
  }

  /**
   * Whether `addString` needs the text of a string that starts with this byte, which is undefined if it is empty. If
   * not, call `addOtherString`.
   */
  needsText(firstByte: number | undefined): boolean {
    return firstByte === undefined || NUMBER_STARTS.has(firstByte) || this.#inspectsNextWord
  }

  addOtherString(): void {
    this.#others.count++
    this.facts |= Seen.otherText
  }

  addString(text: string): void {
    if (text === '') this.facts |= Seen.emptyText
    else if (isPlainNumber(text)) this.#addNumberText(text)
    else {
      const time = TIME_TEXT.exec(text)
      if (time === null) this.#addOtherText(text)
      else this.#addTime(text, time[1])
    }
  }

  /** Decides what most of the strings are. Call it after the whole sample, and after each chunk of a scan. */
  weigh(): void {
    if (this.#times > 0 && 2 * this.#times >= this.#numbers.count + this.#others.count) this.facts |= Seen.mostlyTimes
    if (this.#numbers.outweighs(this.#others)) this.facts |= Seen.mostlyNumbers
    if (this.#otherTimes.outweighs(this.#words)) this.facts |= Seen.mostlyOtherTimes
  }

  get #inspectsNextWord(): boolean {
    const { count } = this.#others
    return count < INSPECTED_WORDS_MAX || count % WORD_STRIDE === 0 || this.otherText === undefined
  }

  #addTime(text: string, decimals = ''): void {
    this.#times++
    this.#others.add(text)
    this.facts |= Seen.time
    if (decimals.length > 6) this.facts |= Seen.nanoseconds
    const offset = offsetOf(text)
    const first = (this.#firstTime ??= { text, offset })
    const isAlike =
      text.length === first.text.length &&
      offset === first.offset &&
      SEPARATORS.every((at) => text[at] === first.text[at])
    if (!isAlike) this.facts |= Seen.unevenTime
    if (LOOSE_TIME.test(text)) this.facts |= Seen.looseTime
    if (offset.length > 1 && NONZERO_OFFSET.test(offset)) this.facts |= Seen.offsetTime
  }

  #addOtherText(text: string): void {
    const isInspected = this.#inspectsNextWord
    this.facts |= Seen.otherText
    this.otherText ??= text
    if (isInspected && isPlaceholder(text)) return this.addOtherString()
    if (isInspected && text.length <= OTHER_TIME_LENGTH_MAX && OTHER_TIME.test(text)) {
      this.otherTime ??= text
      this.#otherTimes.add(text)
    } else if (isFormattedNumber(text)) {
      this.facts |= Seen.formattedNumber | (impliesDecimalComma(text) ? Seen.decimalComma : 0)
      return this.#numbers.add(text)
    } else if (isInspected && /\p{L}/u.test(text)) this.#words.add(text)
    this.#others.add(text)
  }

  #addNumberText(text: string): void {
    this.#numbers.add(text)
    this.facts |= Seen.numberText
    const point = text.indexOf('.')
    const hasExponent = /e/i.test(text)
    if (text.length > 15 || hasExponent) this.addNumber(asJsonNumber(text))
    else if (point >= 0) this.facts |= Seen.fraction
    // Among hexadecimal ids of one length, those like 1234e567 must not count as uneven.
    const wholeDigits = point < 0 ? text.length : point
    const isSigned = text.charCodeAt(0) < 0x2e
    if (wholeDigits !== (this.wholeDigits ??= wholeDigits) || isSigned || (hasExponent && point >= 0))
      this.facts |= Seen.unevenNumberText
  }
}
