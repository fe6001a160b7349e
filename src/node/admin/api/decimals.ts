// Compares decimal numbers by their digits, because different 64-bit ids round to the same double.

/** The number is `sign` × 0.`digits` × 10^`exponent`; `digits` neither begins nor ends with 0. */
export interface Decimal {
  readonly sign: number
  readonly digits: string
  readonly exponent: number
}

export function decimalOf(text: string): Decimal | undefined {
  const parts = /^([+-]?)(?=\.?\d)(\d*)(?:\.(\d+))?(?:e([+-]?\d+))?$/i.exec(text.trim())
  if (parts === null) return undefined
  const [, sign, whole, fraction = '', exponent = '0'] = parts
  const digits = `${whole}${fraction}`.replace(/^0+/, '')
  let end = digits.length
  while (digits[end - 1] === '0') end--
  if (end === 0) return { sign: 0, digits: '', exponent: 0 }
  return {
    sign: sign === '-' ? -1 : 1,
    digits: digits.slice(0, end),
    exponent: Number(exponent) - fraction.length + digits.length,
  }
}

/** Negative, zero or positive, as for sorting. */
export function compareDecimals(a: Decimal, b: Decimal): number {
  if (a.sign !== b.sign) return a.sign - b.sign
  if (a.exponent !== b.exponent) return a.exponent < b.exponent ? -a.sign : a.sign
  return a.digits === b.digits ? 0 : a.digits < b.digits ? -a.sign : a.sign
}
