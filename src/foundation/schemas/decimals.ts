// Converts between a decimal's text and its unscaled value in big-endian two's complement, as Avro, Kafka Connect and
// Confluent's Protobuf type store it.

/** The limit on a decimal's bytes, digits and scale, because printing it takes superlinear time. */
export const DECIMAL_SIZE_MAX = 1000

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

/** Uses the fewest bytes, or `size`. Returns undefined if the value needs more than `size`. */
export function twosComplementBytes(value: bigint, size?: number): Buffer | undefined {
  let length = 1
  while (BigInt.asIntN(8 * length, value) !== value) length += 1
  if (length > (size ?? length)) return undefined
  length = size ?? length
  const hex = BigInt.asUintN(8 * length, value).toString(16)
  return Buffer.from(hex.padStart(2 * length, '0'), 'hex')
}

export function decimalText(unscaled: bigint, scale: number): string {
  if (scale <= 0) return String(unscaled * 10n ** BigInt(-scale))
  const digits = String(unscaled < 0n ? -unscaled : unscaled).padStart(scale + 1, '0')
  return `${unscaled < 0n ? '-' : ''}${digits.slice(0, -scale)}.${digits.slice(-scale)}`
}

/** Returns undefined beyond `DECIMAL_SIZE_MAX`. */
export function decimalTextOfBytes(unscaled: Uint8Array, scale: number): string | undefined {
  if (unscaled.length > DECIMAL_SIZE_MAX || Math.abs(scale) > DECIMAL_SIZE_MAX) return undefined
  return decimalText(BigInt(twosComplement(unscaled, 0, unscaled.length)), scale)
}

/**
 * Without `scale`, the text's own is used. Returns undefined if the text is malformed or has further digits that are
 * not zero. It may have an exponent, as JSON's numbers and the decimals of Python and Java do.
 */
export function parseDecimal(
  text: string,
  scale?: number,
): { readonly unscaled: bigint; readonly scale: number } | undefined {
  const [, sign, whole, fraction = '', power = '0'] = /^(-?)(\d{1,1000})(?:\.(\d+))?(?:e([+-]?\d+))?$/i.exec(text) ?? []
  const places = fraction.length - Number(power)
  if (whole === undefined || whole.length + Number(power) > DECIMAL_SIZE_MAX) return undefined
  scale ??= Math.max(0, Math.min(places, DECIMAL_SIZE_MAX))
  const digits = whole + fraction
  const kept = Math.max(0, digits.length + scale - places)
  if (/[1-9]/.test(digits.slice(kept))) return undefined
  return { unscaled: BigInt(`${sign}0${digits.slice(0, kept).padEnd(kept, '0')}`), scale }
}
