// Records in a column's `doc` which source field it holds, so that the mapping is committed with the schema and survives a restart.
// Tables keep these texts for ever: never change their form.

import type { ProtoFieldId } from '../../../query/columns/types.ts'

/** What a string or long stands for, where Iceberg's type does not say. */
export const ENCODINGS = ['JSON', 'microseconds since midnight', 'nanoseconds since 1970'] as const
export type Encoding = (typeof ENCODINGS)[number]

export interface ColumnOrigin {
  /** The field's name when the column was added. */
  readonly source: string
  readonly protoField: ProtoFieldId | undefined
  /** For a list or map, that of its innermost values. */
  readonly encoding: Encoding | undefined
}

const QUOTED = String.raw`"(?:[^"\\\p{Cc}]|\\["\\bfnrt]|\\u[\da-f]{4})*"`
const ORIGIN = new RegExp(
  String.raw`^Field (${QUOTED})(?:, number (\d+) of (${QUOTED}))?(?:, as (${ENCODINGS.join('|')}))?(?:$|\. )`,
  'u',
)

/** JSON leaves some control characters unescaped. */
const quote = (text: string): string =>
  JSON.stringify(text).replace(/\p{Cc}/gu, (control) => `\\u00${control.charCodeAt(0).toString(16)}`)

export function originText({ source, protoField, encoding }: ColumnOrigin): string {
  const number = protoField === undefined ? '' : `, number ${protoField.number} of ${quote(protoField.message)}`
  return `Field ${quote(source)}${number}${encoding === undefined ? '' : `, as ${encoding}`}`
}

/** Returns undefined for a column that somebody else added. A user's own text may follow after a full stop. */
export function parseOrigin(doc: string | undefined): ColumnOrigin | undefined {
  const [, source, number, message, encoding] = ORIGIN.exec(doc ?? '') ?? []
  if (source === undefined) return undefined
  return {
    source: JSON.parse(source) as string,
    protoField: message === undefined ? undefined : { message: JSON.parse(message) as string, number: Number(number) },
    encoding: encoding as Encoding | undefined,
  }
}
