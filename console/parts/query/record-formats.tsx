// Selects the formats in which a query or a search reads binary keys, values and headers.

import { PRIMITIVE_FORMATS, type PrimitiveFormat } from '../../../src/base/primitive-formats.ts'
import { FORMAT_NAMES, parsePrimitiveFormat } from '../formats.tsx'

const LABELS = { keyFormat: 'Key', valueFormat: 'Value', headerFormat: 'Header' } as const
const NAMES = Object.keys(LABELS) as readonly (keyof typeof LABELS)[]

/** The names are those of the URL and of the request. */
export type RecordFormats = Readonly<Partial<Record<keyof typeof LABELS, PrimitiveFormat>>>

export function recordFormatsOf(query: Readonly<Record<string, string | undefined>>): RecordFormats {
  return Object.fromEntries(
    NAMES.map((name) => [name, parsePrimitiveFormat(query[name])]).filter(([, format]) => format !== ''),
  )
}

interface Props {
  readonly formats: RecordFormats
  readonly onChange: (changed: Readonly<Record<string, string>>) => void
}

export function RecordFormatSelects({ formats, onChange }: Props) {
  return (
    <>
      {NAMES.map((name) => (
        <select
          key={name}
          class="format"
          aria-label={`${LABELS[name]} format`}
          value={formats[name] ?? ''}
          onChange={(event) => onChange({ [name]: event.currentTarget.value })}
        >
          <option value="">{LABELS[name]}s: auto</option>
          {PRIMITIVE_FORMATS.map((format) => (
            <option key={format} value={format}>
              {LABELS[name]}s: {FORMAT_NAMES[format]}
            </option>
          ))}
        </select>
      ))}
    </>
  )
}
