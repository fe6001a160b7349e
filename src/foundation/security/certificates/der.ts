// A minimal ASN.1 DER parser (X.690), sufficient for certificates and keystores.

export interface DerValue {
  readonly tag: number
  readonly content: Uint8Array
  /** The complete encoding, including tag and length. */
  readonly whole: Uint8Array
}

/** The tag bits for a constructed value and for the context-specific class. */
const CONSTRUCTED = 0x20
const CONTEXT_SPECIFIC = 0x80

export const DerTag = { octets: 0x04, objectId: 0x06, sequence: 0x30, set: 0x31 } as const

/** Returns the constructed, context-specific tag `[n]`. */
export const derContextTag = (n: number): number => CONTEXT_SPECIFIC | CONSTRUCTED | n

/** Parses the consecutive DER values in `bytes`. Throws SyntaxError. */
export function parseDerValues(bytes: Uint8Array): readonly DerValue[] {
  const found: DerValue[] = []
  for (let at = 0; at < bytes.length;) {
    const tag = bytes[at]!
    const first = bytes[at + 1]
    // Reject indefinite lengths, which are not DER, and multi-byte tags, which do not occur here.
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

/** Returns the children of a constructed value. Throws SyntaxError if the value is missing or has another tag. */
export function derChildren(value: DerValue | undefined, tag: number = DerTag.sequence): readonly DerValue[] {
  return parseDerValues(derContent(value, tag))
}

/** Returns the content bytes of a DER value. Throws SyntaxError if the value is missing or has a different tag. */
export function derContent(value: DerValue | undefined, tag: number): Uint8Array {
  if (value?.tag === tag) return value.content
  throw new SyntaxError(`an ASN.1 value of type ${tag} is missing`)
}

/** Decodes an object identifier to dotted form, such as `1.2.840.113549.1.7.1`. */
export function derObjectId(value: DerValue | undefined): string {
  const numbers: number[] = []
  let number = 0
  for (const byte of derContent(value, DerTag.objectId)) {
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
