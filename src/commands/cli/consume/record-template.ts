// The templates of `consume --format`: text with kcat's placeholders for the parts of a record, and rpk's %v for the
// value.

import type { ConsumedRecord } from '#clients/client/consumer/consumer.ts'
import { formatLocalTime } from '#foundation/env/node/dates.ts'
import { usageError } from '#foundation/base/failure.ts'
import { printRecordJson, printRecordPart } from '../record-text.ts'
import type { OutputLines, RecordPrinter } from './output-lines.ts'

type TemplatePart = RecordPrinter<ConsumedRecord>

/** A parsed template. Each element is literal bytes, or prints something of a record. */
export type RecordTemplate = readonly (Uint8Array | TemplatePart)[]

const printValue: TemplatePart = (output, record) => printRecordPart(output, record, 'value')
const printValueLength: TemplatePart = (output, { value }) => output.integer(value?.length ?? -1)

const PARTS: Readonly<Record<string, TemplatePart>> = {
  v: printValue,
  s: printValue,
  k: (output, record) => printRecordPart(output, record, 'key'),
  V: printValueLength,
  S: printValueLength,
  K: (output, { key }) => output.integer(key?.length ?? -1),
  t: (output, { topic }) => output.rawText(topic),
  p: (output, { partition }) => output.integer(partition),
  o: (output, { offset }) => output.integer(offset),
  T: (output, { timestampMs, exactTimestamp }) => output.rawText(String(exactTimestamp ?? timestampMs)),
  d: (output, record) => output.rawText(dateOf(record)),
  h: (output, record) => output.raw(headersOf(record)),
  j: printRecordJson,
  '%': (output) => output.rawText('%'),
}

const ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', 0: '\0', '\\': '\\' }

/** The end of the year 9999. A larger timestamp is in a finer unit than milliseconds and may not be a valid date. */
const DATE_MS_MAX = 253_402_300_799_999

function dateOf({ timestampMs, exactTimestamp }: ConsumedRecord): string {
  if (timestampMs < 0) return '-'
  if (timestampMs > DATE_MS_MAX) return String(exactTimestamp ?? timestampMs)
  // Scripts split this output at spaces, so the offset remains a word of its own.
  return formatLocalTime(timestampMs).replace(/[+-]\d\d:\d\d$/, ' $&')
}

/** Like keys and values, headers are printed byte for byte. */
function headersOf({ headers }: ConsumedRecord): Uint8Array {
  const parts = headers.flatMap(({ key, value }, index) => [index === 0 ? '' : ',', key, '=', value ?? 'NULL'])
  return Buffer.concat(parts.map((part) => Buffer.from(part)))
}

/** Parses a --format template. Throws a usage error if it is invalid. */
export function parseTemplate(text: string): RecordTemplate {
  if (/^(jsonl?|csv|avro|protobuf|text|raw|hex|base64)$/i.test(text)) {
    throw usageError(
      `--format takes a template such as '%k %v\\n', not the name of a format; see --json, --decode and --value-format`,
    )
  }
  return [...text.matchAll(/%(.?)|\\(x[\da-f]{2}|.?)|[^%\\]+/gsu)].map(([found, letter, escape]) => {
    if (letter !== undefined) {
      const part = PARTS[letter]
      if (part !== undefined) return part
      throw usageError(
        `--format: unknown placeholder ${found}; use %v value, %k key, %t topic, %p partition, %o offset, %T milliseconds, ` +
          '%d date, %h headers, %V and %K lengths, %j JSON, %%',
      )
    }
    if (escape === undefined) return Buffer.from(found)
    if (escape.length === 3) return Buffer.from(escape.slice(1), 'hex')
    const character = ESCAPES[escape]
    if (character !== undefined) return Buffer.from(character)
    throw usageError(`--format: unknown escape ${found}; use \\n, \\r, \\t, \\0, \\xff, \\\\`)
  })
}

export function printRecordTemplate(output: OutputLines, record: ConsumedRecord, template: RecordTemplate): void {
  for (const part of template) {
    if (typeof part === 'function') part(output, record)
    else output.raw(part)
  }
}
