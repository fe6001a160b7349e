// Formats a certificate's subject as Java does (RFC 2253, X500Principal.getName), because Kafka's principal mapping
// rules and ACLs use that form: `CN=orders,OU=shop,O=Example\, Inc.,C=DE`.

import { type DerValue, parseDerValues, DerTag, derObjectId, derChildren, derContextTag } from './der.ts'

/** The attribute keywords of RFC 2253, 2.3. Any other type is written as its OID, with its value in hexadecimal. */
const KEYWORDS: Readonly<Record<string, string>> = {
  '2.5.4.3': 'CN',
  '2.5.4.7': 'L',
  '2.5.4.8': 'ST',
  '2.5.4.10': 'O',
  '2.5.4.11': 'OU',
  '2.5.4.6': 'C',
  '2.5.4.9': 'STREET',
  '0.9.2342.19200300.100.1.25': 'DC',
  '0.9.2342.19200300.100.1.1': 'UID',
}

/** UTF8String, PrintableString, TeletexString, IA5String, GeneralString, UniversalString, BMPString. */
const TEXTS: ReadonlySet<number> = new Set([0x0c, 0x13, 0x14, 0x16, 0x1b, 0x1c, 0x1e])

/** Returns the subject's distinguished name from a DER certificate. Throws SyntaxError. */
export function certificateSubjectOf(certificate: Uint8Array): string {
  const [whole] = parseDerValues(certificate)
  const fields = derChildren(derChildren(whole)[0])
  // The version comes first, except in v1 certificates. Then follow the serial number, algorithm, issuer, validity and
  // subject.
  const subject = fields[fields[0]?.tag === derContextTag(0) ? 5 : 4]
  // RFC 2253 lists the components in reverse order, with the most significant last.
  return derChildren(subject)
    .toReversed()
    .map((part) => derChildren(part, DerTag.set).map(attributeText).join('+'))
    .join(',')
}

function attributeText(attribute: DerValue): string {
  const [type, value] = derChildren(attribute)
  const id = derObjectId(type)
  const keyword = KEYWORDS[id]
  if (value === undefined) throw new SyntaxError("an attribute of the certificate's distinguished name has no value")
  if (keyword !== undefined && TEXTS.has(value.tag)) {
    return `${keyword}=${escaped(new TextDecoder().decode(value.content))}`
  }
  return `${keyword ?? id}=#${Buffer.from(value.whole).toString('hex')}`
}

function escaped(text: string): string {
  return text
    .replaceAll(/[,=+<>#;"\\]/g, String.raw`\$&`)
    .replaceAll('\0', String.raw`\00`)
    .replace(/^[ \r]+/, (blanks) => blanks.replaceAll(/[^]/g, String.raw`\$&`))
    .replace(/(?<![ \r])[ \r]+$/, (blanks) => blanks.replaceAll(/[^]/g, String.raw`\$&`))
}
