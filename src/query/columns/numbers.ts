// Exact arithmetic on the text of numbers, and the narrowest column type that holds a set of numbers without changing any.

import { DECIMAL_DIGITS_MAX, type ScalarColumnType } from './types.ts'

/** The value is `digits` times ten to the power of `exponent`. `digits` has no leading or trailing zeros, and is empty for zero. */
interface DecimalParts {
  readonly isNegative: boolean
  readonly digits: string
  readonly exponent: number
}

/** The limit of `toPrecision`. */
const PRINTED_DIGITS_MAX = 100

/** The functions of this file take the text of a valid JSON number. */
function partsOf(text: string): DecimalParts {
  const [, sign, whole = '', fraction = '', power = '0'] = /^(-?)(\d+)(?:\.(\d+))?(?:e([+-]?\d+))?$/i.exec(text) ?? []
  const all = whole + fraction
  let start = 0
  let end = all.length
  while (start < end && all[start] === '0') start++
  while (start < end && all[end - 1] === '0') end--
  const exponent = start === end ? 0 : Number(power) + whole.length - end
  return { isNegative: sign === '-', digits: all.slice(start, end), exponent }
}

/** Returns the number times ten to the power of `scale`, or undefined if that is not an integer or is too large for any column. */
export function scaledInteger(text: string, scale: number): bigint | undefined {
  const { isNegative, digits, exponent } = partsOf(text)
  if (digits === '') return 0n
  const zeros = exponent + scale
  if (zeros < 0 || digits.length + zeros > DECIMAL_DIGITS_MAX + 1) return undefined
  return BigInt(`${isNegative ? '-' : ''}${digits}${'0'.repeat(zeros)}`)
}

/**
 * Whether the nearest double prints as the same number. That holds for 0.1, but not for 9007199254740993. An integer of up to 64 bits,
 * which may be an id, must also equal the double.
 */
export function survivesDouble(text: string): boolean {
  const double = Number(text)
  if (!Number.isFinite(double)) return false
  if (!Number.isSafeInteger(double) && Math.abs(double) <= 2 ** 64 && /^-?\d+$/.test(text))
    return BigInt(double) === BigInt(text)
  const printed = String(double)
  if (printed === text) return true
  const [before, after] = [partsOf(text), partsOf(printed)]
  return before.digits === after.digits && before.exponent === after.exponent
}

/**
 * Whether the number is the nearest double printed with more digits than it needs, as `%.17g` prints 0.1 as 0.10000000000000001.
 * An integer of up to 64 bits never is, because it may be an id.
 */
export function isPrintedDouble(text: string): boolean {
  const double = Number(text)
  const { digits, exponent } = partsOf(text)
  if (!Number.isFinite(double) || digits === '' || digits.length > PRINTED_DIGITS_MAX) return false
  if (Math.abs(double) <= 2 ** 64 && /^-?\d+$/.test(text)) return false
  const printed = partsOf(double.toPrecision(digits.length))
  return printed.digits === digits && printed.exponent === exponent
}

/** Returns the value of big-endian two's complement bytes, as Avro and Confluent's Protobuf type store a decimal's digits. */
export function twosComplement(bytes: Uint8Array, start: number, end: number): number | bigint {
  if (start === end) return 0
  if (end - start > 6) {
    const hex = Buffer.from(bytes.buffer, bytes.byteOffset + start, end - start).toString('hex')
    return BigInt.asIntN(8 * (end - start), BigInt(`0x${hex}`))
  }
  let value = (bytes[start]! << 24) >> 24
  for (let at = start + 1; at < end; at++) value = value * 256 + bytes[at]!
  return value
}

/** The groups are the significant digits before and after the point. */
const SHORT_NUMBER = /^-?(?:0(?=\.|$))?(\d*)(?:\.(\d*?)0*)?$/
const INTEGER_DIGITS = { INTEGER: 10, BIGINT: 19, UBIGINT: 20 } as const

/** Collects the numeric types and the sampled numbers of one field. */
export class NumberRange {
  readonly #kinds = new Set<ScalarColumnType['kind']>()
  #wholeDigits = 0
  #scale = 0
  /** True if a sampled number would change as a double. */
  #exceedsDouble = false

  /** Returns false if the type is not numeric. */
  addType(type: ScalarColumnType): boolean {
    const { kind } = type
    if (kind === 'DECIMAL') this.#addDigits(type.precision - type.scale, type.scale)
    else if (kind === 'INTEGER' || kind === 'BIGINT' || kind === 'UBIGINT') this.#addDigits(INTEGER_DIGITS[kind], 0)
    else if (kind !== 'FLOAT' && kind !== 'DOUBLE') return false
    this.#kinds.add(kind)
    return true
  }

  addNumber(text: string): void {
    // Most numbers are short. A double holds any 15 digits.
    const [, whole, fraction] = (text.length <= 15 && SHORT_NUMBER.exec(text)) || []
    if (whole !== undefined) {
      this.#addDigits(whole.length, fraction?.length ?? 0)
      this.#kinds.add(fraction === undefined ? 'BIGINT' : 'DOUBLE')
      return
    }
    const { digits, exponent } = partsOf(text)
    this.#addDigits(digits.length + exponent, -exponent)
    this.#exceedsDouble ||= !survivesDouble(text)
    const integer = /[.e]/i.test(text) ? undefined : scaledInteger(text, 0)
    if (integer === undefined || BigInt.asIntN(128, integer) !== integer) this.#kinds.add('DOUBLE')
    else this.#kinds.add(BigInt.asIntN(64, integer) === integer ? 'BIGINT' : 'HUGEINT')
  }

  /** Returns undefined if nothing was added, and JSON if no numeric type holds everything. */
  type(): ScalarColumnType | undefined {
    const kinds = this.#kinds
    if (kinds.size === 0) return undefined
    const digits = this.#wholeDigits + this.#scale
    const decimal = (precision: number): ScalarColumnType =>
      digits <= DECIMAL_DIGITS_MAX ? { kind: 'DECIMAL', precision, scale: this.#scale } : { kind: 'JSON' }
    if (kinds.has('FLOAT') || kinds.has('DOUBLE')) {
      if (this.#exceedsDouble) return decimal(DECIMAL_DIGITS_MAX)
      if (kinds.has('DECIMAL')) return { kind: 'JSON' }
      return { kind: kinds.size === 1 && kinds.has('FLOAT') ? 'FLOAT' : 'DOUBLE' }
    }
    if (kinds.has('DECIMAL')) return decimal(digits)
    if (kinds.has('HUGEINT') || (kinds.has('UBIGINT') && kinds.size > 1)) return { kind: 'HUGEINT' }
    return { kind: kinds.has('UBIGINT') ? 'UBIGINT' : kinds.has('BIGINT') ? 'BIGINT' : 'INTEGER' }
  }

  #addDigits(whole: number, scale: number): void {
    this.#wholeDigits = Math.max(this.#wholeDigits, whole)
    this.#scale = Math.max(this.#scale, scale)
  }
}
