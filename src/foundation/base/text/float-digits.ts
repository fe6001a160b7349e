// Converts between decimal text and IEEE 754 numbers without changing a digit that was written.

export type FloatKind = 'float' | 'double'

export const DECIMAL_NUMBER = /^[+-]?(?=\.?\d)(\d*)(?:\.(\d*))?(?:e([+-]?\d+))?$/i

/** Every decimal of up to this many digits survives the type, unless it is subnormal or overflows. */
const DIGITS_KEPT = { float: 6, double: 15 } as const

/** Returns the shortest decimal that rounds to the same 32-bit float, such as 0.1 for 0.10000000149011612. */
export function shortestFloat(float: number): number {
  for (let digits = 1; digits <= 9 && float !== 0; digits++) {
    const rounded = Number(float.toPrecision(digits))
    if (Math.fround(rounded) === float) return rounded
  }
  return float
}

/**
 * Returns what the type would make of the decimal `text`, or undefined if it keeps every written digit. So a float
 * holds 0.1, but neither 16777217 nor 1e-60.
 */
export function roundedAs(kind: FloatKind, text: string): string | undefined {
  if (text.length <= DIGITS_KEPT[kind] && !/e/i.test(text)) return undefined
  const stored = kind === 'float' ? Math.fround(Number(text)) : Number(text)
  if (!Number.isFinite(stored)) return String(stored)
  if (String(stored) === text) return undefined
  const written = scientific(text)
  const shortest = String(kind === 'float' ? shortestFloat(stored) : stored)
  if (scientific(shortest) === written) return undefined
  // Programs also print more digits than they need, as in 0.10000000000000001. An integer's last zeros are digits too.
  const digits = /^[+-]?\d+$/.test(text) ? text.replace(/^[+-]?0*/, '').length : written.indexOf('e')
  return scientific(stored.toPrecision(Math.min(Math.max(digits, 1), 100))) === written ? undefined : shortest
}

/** The magnitude in one spelling: the significant digits, and the power of ten of the first. */
function scientific(text: string): string {
  const [, whole = '', fraction = '', power = '0'] = DECIMAL_NUMBER.exec(text) ?? []
  const all = whole + fraction
  const first = all.search(/[1-9]/)
  if (first < 0) return '0e0'
  let end = all.length
  while (all[end - 1] === '0') end--
  return `${all.slice(first, end)}e${whole.length - first - 1 + Number(power)}`
}
