// Builds the notes that tell the user which messages the search filters could not evaluate, and why.

import type { RecordSearch } from '../live/records.ts'
import type { ScanCounts } from '../live/scan-counts.ts'
import { count, pluralize } from './format.ts'

type Reason = readonly [count: number, why: string]

/** One sentence for each kind of filter that skipped messages. */
export function unevaluatedFilterNotes(search: RecordSearch, counts: ScanCounts): string[] {
  const { undecoded, untested, field } = counts
  const notes: string[] = []
  if (search.jsonValue !== '' && search.jsonPath === '') {
    notes.push('The JSON field value is not applied until you name the JSON field.')
  }
  if (undecoded > 0) {
    notes.push(`${pluralize(undecoded, 'message')} could not be decoded, so the filters saw only the raw bytes.`)
  }
  if (untested !== undefined) {
    notes.push(
      ...sentence('The filters', [
        [untested.binaryKeys, 'with a binary key (select a key format)'],
        [untested.binaryValues + untested.encoded, 'with a binary value (select a value format)'],
        [untested.binaryHeaders, 'with a binary header value'],
      ]),
    )
  }
  if (field === undefined) return notes
  const part = search.jsonIn || 'value'
  const neverOccurs = field.tested + field.notComparable === 0
  const similar = neverOccurs && field.similarPath ? ` (did you mean ${field.similarPath}?)` : ''
  return notes.concat(
    sentence('The JSON field filter', [
      [field.binary + field.encoded, `with a binary ${part} (select a ${part} format)`],
      [field.notJson, `whose ${part} is not JSON with fields (the field . is the whole ${part})`],
      [field.noField, `without that field${similar}`],
      [field.notComparable, 'where the field cannot be compared with that value'],
    ]),
  )
}

function sentence(subject: string, reasons: readonly Reason[]): string[] {
  const found = reasons.filter(([n]) => n > 0)
  if (found.length === 0) return []
  const total = found.reduce((sum, [n]) => sum + n, 0)
  const listed = found.map(([n, why]) => `${count(n)} ${why}`).join('; ')
  return [`${subject} could not test ${pluralize(total, 'message')}: ${listed}.`]
}
