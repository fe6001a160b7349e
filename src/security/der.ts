// ASN.1 in its distinguished encoding (X.690), as far as certificates and key stores need it.

export interface Der {
  readonly tag: number
  readonly content: Uint8Array
  /** With its tag and length. */
  readonly whole: Uint8Array
}

/** Bits of the first byte that say that a value consists of others, and that it is tagged by its place. */
const CONSTRUCTED = 0x20
const BY_PLACE = 0x80

export const DerTag = { integer: 0x02, octets: 0x04, objectId: 0x06, sequence: 0x30, set: 0x31 } as const

/** The tag of what stands in place `n`; `plain`: it does not consist of other values. */
export function placeTag(n: number, kind: 'constructed' | 'plain' = 'constructed'): number {
  return BY_PLACE | n | (kind === 'plain' ? 0 : CONSTRUCTED)
}

/** The values that follow one another in `bytes`. Throws SyntaxError. */
export function derValues(bytes: Uint8Array): readonly Der[] {
  const found: Der[] = []
  for (let at = 0; at < bytes.length;) {
    const tag = bytes[at]!
    const first = bytes[at + 1]
    // Lengths that are told by an end mark, and tags of several bytes, are not distinguished encoding or not met here.
    if (first === undefined || first === 0x80 || first > 0x84 || (tag & 0x1f) === 0x1f) {
      throw new SyntaxError('it is not valid DER')
    }
    const digits = first > 0x80 ? first - 0x80 : 0
    const from = at + 2 + digits
    let length = digits === 0 ? first : 0
    for (let i = 0; i < digits; i++) length = length * 256 + (bytes[at + 2 + i] ?? 0)
    const end = from + length
    if (end > bytes.length) throw new SyntaxError('it is truncated')
    found.push({ tag, content: bytes.subarray(from, end), whole: bytes.subarray(at, end) })
    at = end
  }
  return found
}

/** The values in a value. Throws SyntaxError where it is missing or has another tag. */
export function partsOf(value: Der | undefined, tag: number = DerTag.sequence): readonly Der[] {
  return derValues(contentOf(value, tag))
}

/** Throws SyntaxError where the value is missing or has another tag. */
export function contentOf(value: Der | undefined, tag: number): Uint8Array {
  if (value?.tag === tag) return value.content
  throw new SyntaxError(`an ASN.1 value of type ${tag} is missing`)
}

/** `1.2.840.113549.1.7.1` */
export function objectIdOf(value: Der | undefined): string {
  const numbers: number[] = []
  let number = 0
  for (const byte of contentOf(value, DerTag.objectId)) {
    number = number * 128 + (byte & 0x7f)
    if ((byte & 0x80) !== 0) continue
    if (numbers.length === 0) {
      const first = Math.min(2, Math.floor(number / 40))
      numbers.push(first, number - first * 40)
    } else numbers.push(number)
    number = 0
  }
  return numbers.join('.')
}

/** A small number, not below 0. */
export function integerOf(value: Der | undefined): number {
  return contentOf(value, DerTag.integer).reduce((sum, byte) => sum * 256 + byte, 0)
}
