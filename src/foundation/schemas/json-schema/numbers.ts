// Exact arithmetic on the numbers of JSON text. A double stands for the decimal that `String` prints for it, so 19.99
// is exactly 19.99. Doubles then compare as their decimals do. Any other number is a `BigDecimal`, which therefore
// never equals a double. No operation takes time in proportion to an exponent's value.

/** The value `sign * digits * 10 ** exponent`. */
export class BigDecimal {
  readonly sign: number
  /** Has no leading or trailing zeros, and is empty for 0. */
  readonly digits: string
  readonly exponent: bigint
  /** The nearest double. Numbers are in the order of these, unless they are equal. */
  readonly rounded: number

  /** `text` is a JSON number. */
  constructor(text: string) {
    const [, minus, whole = '', fraction = '', power = '0'] = /^(-?)(\d+)(?:\.(\d+))?(?:e(.+))?$/i.exec(text) ?? []
    this.rounded = Number(text)
    const all = whole + fraction
    let [start, end] = [0, all.length]
    while (end > 0 && all[end - 1] === '0') end--
    while (start < end && all[start] === '0') start++
    this.digits = all.slice(start, end)
    this.sign = start === end ? 0 : minus === '-' ? -1 : 1
    this.exponent = start === end ? 0n : BigInt(power) + BigInt(whole.length - end)
  }

  /** Equal numbers give equal texts. */
  toString(): string {
    return `${this.sign < 0 ? '-' : ''}${this.digits || '0'}e${this.exponent}`
  }
}

export type JsonNumber = number | BigDecimal

/** Every decimal of up to 15 digits survives the conversion to a double and back, unless its exponent is extreme. */
export const EXACT_DIGITS_MAX = 15

export const isJsonNumber = (value: unknown): value is JsonNumber =>
  typeof value === 'number' || value instanceof BigDecimal

export function parseJsonNumber(text: string): JsonNumber {
  const double = Number(text)
  if (String(double) === text) return double
  const exact = new BigDecimal(text)
  // No double is printed with more than 17 digits.
  return Number.isFinite(double) && exact.digits.length <= 17 && compareNumbers(exact, double) === 0 ? double : exact
}

const decimalOf = (value: JsonNumber): BigDecimal => (typeof value === 'number' ? new BigDecimal(String(value)) : value)

/** Returns a negative number, 0 or a positive number. */
export function compareNumbers(left: JsonNumber, right: JsonNumber): number {
  if (typeof left === 'number' && typeof right === 'number') return left - right
  const [x, y] = [typeof left === 'number' ? left : left.rounded, typeof right === 'number' ? right : right.rounded]
  if (x !== y) return x < y ? -1 : 1
  const [a, b] = [decimalOf(left), decimalOf(right)]
  if (a.sign !== b.sign) return a.sign - b.sign
  const orders = a.exponent - b.exponent + BigInt(a.digits.length - b.digits.length)
  if (orders !== 0n) return orders > 0n ? a.sign : -a.sign
  return a.digits === b.digits ? 0 : a.digits > b.digits ? a.sign : -a.sign
}

export const isWholeNumber = (value: unknown): boolean =>
  Number.isInteger(value) || (value instanceof BigDecimal && value.exponent >= 0n)

/** `divisor` is positive. */
export function multipleTest(divisor: JsonNumber): (value: JsonNumber) => boolean {
  const { digits, exponent } = decimalOf(divisor)
  const unscaled = BigInt(digits)
  // More powers of ten cannot matter, because the divisor has fewer than 4 factors of 2 or 5 for each digit.
  const shiftMax = BigInt(4 * digits.length)
  const exactly = (value: JsonNumber): boolean => {
    const decimal = decimalOf(value)
    const shift = decimal.exponent - exponent
    if (decimal.sign === 0 || shift < 0n) return decimal.sign === 0
    return (BigInt(decimal.digits) * 10n ** (shift < shiftMax ? shift : shiftMax)) % unscaled === 0n
  }
  if (digits.length + Math.abs(Number(exponent)) > EXACT_DIGITS_MAX) return exactly
  // The usual case, such as a price in cents, needs only integers that a double holds.
  const scale = exponent < 0n ? Number(10n ** -exponent) : 1
  const step = Number(exponent < 0n ? unscaled : unscaled * 10n ** exponent)
  return (value) => {
    const scaled = typeof value === 'number' ? Math.round(value * scale) : Infinity
    return Math.abs(scaled) < 1e15 ? scaled / scale === value && scaled % step === 0 : exactly(value)
  }
}
