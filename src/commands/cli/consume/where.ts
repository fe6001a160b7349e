// `chronik consume --where`: selects records by the fields of JSON keys and values, as the console does, and says what
// it could not test. A record's `decoded` parts were read with a schema, and its `primitives` with a format such as
// int64.

import { parseCondition } from '#node/admin/api/field-condition.ts'
import { FieldFilter } from '#node/admin/api/field-filter.ts'
import { ApiError } from '#node/admin/errors.ts'
import { Failure, usageError } from '#foundation/base/failure.ts'
import { escapeControlCharacters } from '#foundation/base/text/visible-text.ts'
import type { RecordPart } from '#foundation/schemas/records/decoder.ts'
import { plural } from '#commands/cli-common/terminal/amounts.ts'
import type { PrintedRecord } from '../record-text.ts'
import { quoteShellWord } from '#foundation/base/text/shell-words.ts'

export interface WhereFilterOptions {
  readonly where?: readonly string[]
  readonly whereKey?: readonly string[]
}

interface Condition {
  readonly part: RecordPart
  readonly text: string
  readonly filter: FieldFilter
  /** The number of records that were let through untested because their key or value failed to decode. */
  undecodable: number
}

const OPTIONS: Readonly<Record<RecordPart, string>> = { key: '--where-key', value: '--where' }

export class WhereFilter {
  readonly #conditions: readonly Condition[]

  constructor(options: WhereFilterOptions) {
    this.#conditions = [
      ...(options.whereKey ?? []).map((text) => conditionOf(text, 'key')),
      ...(options.where ?? []).map((text) => conditionOf(text, 'value')),
    ]
  }

  get isEmpty(): boolean {
    return this.#conditions.length === 0
  }

  /**
   * Whether the record meets all conditions. An undecodable key or value counts as a match. All conditions are
   * evaluated, without short-circuiting, to keep their statistics complete.
   */
  matches(record: PrintedRecord): boolean {
    let passes = true
    for (const condition of this.#conditions) {
      const { part, filter } = condition
      if ((record.primitives?.[part] ?? record.decoded?.[part])?.error !== undefined) {
        condition.undecodable++
        continue
      }
      const json = record.primitives?.[part]?.json
      const seen = json === undefined ? record : { ...record, [part]: Buffer.from(json) }
      if (!filter.matches(seen)) passes = false
    }
    return passes
  }

  /**
   * Returns a warning for each condition that could not test some records and, unless `quiet`, for each that matched
   * nothing.
   */
  notes(quiet: boolean): string[] {
    return this.#conditions.flatMap((condition) => noteOf(condition, quiet) ?? []).map(escapeControlCharacters)
  }

  /** Whether a possibly matching record was skipped only because it was not decoded. */
  get needsDecoding(): boolean {
    return this.#conditions.some(({ filter }) => filter.counts.encoded > 0)
  }

  /**
   * Throws if encoded records could not be tested, so that a calling script does not mistake a partial result for a
   * complete one.
   */
  failIfUndecoded(): void {
    const encoded = this.#conditions.filter(({ filter }) => filter.counts.encoded > 0)
    if (encoded.length === 0) return
    // A binary number can look like a schema id header. If some binary records had no such header, suggest a format
    // option first.
    const part = encoded.find(({ filter }) => filter.counts.binary > 0)?.part
    throw new Failure(
      part === undefined
        ? 'the conditions need --decode for records that have a schema'
        : `the conditions need --${part}-format, such as int64, for binary ${part}s, or --decode if they have a schema`,
    )
  }
}

function conditionOf(text: string, part: RecordPart): Condition {
  try {
    const filter = new FieldFilter(parseCondition(text, OPTIONS[part]), part)
    return { part, text, filter, undecodable: 0 }
  } catch (error) {
    throw error instanceof ApiError ? usageError(error.message) : error
  }
}

function noteOf({ part, text, filter, undecodable }: Condition, quiet: boolean): string | undefined {
  const { counts, matched, example, similarPath } = filter
  const { tested, noField, notComparable, notJson, binary, encoded } = counts
  const untested = noField + notComparable + notJson + binary + encoded + undecodable
  const name = `${OPTIONS[part]} ${quoteShellWord(text)}`
  // In quiet mode, do not warn if some records were tested and the rest merely lack the field, as is normal for
  // optional fields and tombstones.
  if (quiet && untested === (tested > 0 ? noField : 0)) return undefined
  if (untested === 0) {
    if (matched > 0 || example === undefined) return undefined
    return `${name} matched none of ${plural(tested, 'record')}; one of them has ${example}`
  }
  const whole = quoteShellWord(`.=${/[=<>]/.test(text) ? 'TEXT' : text}`)
  const format = `--${part}-format, such as int64`
  const reasons: readonly (readonly [number, string])[] = [
    [encoded, `with a schema id in the ${part} (add --decode; for a binary number, ${format})`],
    [undecodable, `whose ${part} failed to decode (these pass the condition, because they may match)`],
    [binary, `with a binary ${part} (add ${format})`],
    [notJson, `whose ${part} is not JSON with fields (${OPTIONS[part]} ${whole} compares the whole ${part})`],
    [noField, `without that field${similarPath === undefined ? '' : ` (did you mean ${similarPath}?)`}`],
    [notComparable, `where the field cannot be compared with that value (it is ${example})`],
  ]
  const other =
    matched === 0 && tested > 0 && notComparable === 0 && example !== undefined
      ? `. Of the others, one has ${example}`
      : ''
  const listed = reasons.filter(([count]) => count > 0).map(([count, why]) => `${count} ${why}`)
  return `warning: ${name} could not test ${untested} of ${plural(tested + untested, 'record')}: ${listed.join('; ')}${other}`
}
