// Chooses the SQL that converts a query's JSON and text to the type of their values. A conversion depends on the
// operand's lineage, and on the facts about its fields. Each choice is kept, so that a scan can tell when later values
// overturn it and the query must start again.

import { quoteExcerpt } from '#foundation/schemas/errors.ts'
import { columnOption } from '../columns/messages.ts'
import { quoteString } from '../sql-text.ts'
import {
  elementLineage,
  type FieldLineage,
  fieldsIn,
  jsonLineage,
  type Lineage,
  lineageOfFields,
  textLineage,
} from './lineage.ts'
import { hasAny, hasOnly, hasValue, Seen, SEEN_STRING } from './seen-values.ts'
import { fromTemplate, type Operand } from './templates.ts'

/** What an expression needs of an operand that is JSON of mixed types. */
export type Wanted = 'number' | 'text' | 'boolean' | 'ordered' | 'any'

export interface Choice {
  readonly lineage: FieldLineage
  readonly isCurrent: () => boolean
  /** True if the result is still right after the choice was overturned. */
  readonly isHarmless: boolean
}

const AS_JSON = "nullif($1, 'null')"
const AS_STRING = "($1 ->> '$')"
/** `->>` would reformat numbers and objects. */
const AS_TEXT = `CASE WHEN starts_with($1, '"') THEN $1 ->> '$' ELSE nullif(CAST($1 AS VARCHAR), 'null') END`
export const UNWRAPPED = String.raw`regexp_replace(${AS_TEXT}, '^\{"(?:int|long|float|double)":(.*)\}$', '\1')`
const NUMBERS = Seen.number | Seen.numberText
const WARNINGS_MAX = 10

const numberType = (seen: number): string =>
  hasAny(seen, Seen.fraction) || !hasAny(seen, NUMBERS)
    ? 'DOUBLE'
    : hasAny(seen, Seen.beyondBigint)
      ? 'HUGEINT'
      : 'BIGINT'

/** The type that all values have, if there is one. */
function scalarType(seen: number): string | undefined {
  if (!hasValue(seen) || hasAny(seen, Seen.wrappedNumber)) return undefined
  if (hasOnly(seen, Seen.number)) return numberType(seen)
  return hasOnly(seen, SEEN_STRING) ? 'VARCHAR' : hasOnly(seen, Seen.boolean) ? 'BOOLEAN' : undefined
}

function naturalTemplate(seen: number): string | undefined {
  const type = scalarType(seen)
  return type === 'VARCHAR' ? AS_STRING : type && `CAST(${AS_STRING} AS ${type})`
}

export function timeTemplate(seen: number): string {
  const text = String.raw`regexp_replace(replace(upper($1), ',', '.'), ' ([Z+-])', '\1')`
  return `TRY_CAST(${hasAny(seen, Seen.looseTime) ? text : '$1'} AS TIMESTAMPTZ)`
}

/**
 * Turns the template of a time into that of a value that sorts like it. TIMESTAMP_NS would lack the years before 1678.
 */
export function instantTemplate(time: string, seen: number): string {
  const nanoseconds = String.raw`rpad(regexp_extract(CAST($1 AS VARCHAR), '[.,]\d{6}(\d{1,3})', 1), 3, '0')::INTEGER`
  return hasAny(seen, Seen.nanoseconds) ? `(epoch_us(${time})::HUGEINT * 1000 + ${nanoseconds})` : time
}

export const fieldText = ({ fields: [field] }: FieldLineage): string =>
  `The field ${quoteExcerpt(field!.path)} of ${field!.use.topic}`

export const factsOf = ({ fields }: FieldLineage): number => fields.reduce((facts, field) => facts | field.facts(), 0)

export class Conversions {
  readonly choices: Choice[] = []
  readonly #warnings: (() => string | undefined)[] = []

  /** `choose` gets the bits of `Seen`. */
  choose<Result extends string | boolean | undefined>(
    lineage: FieldLineage,
    choose: (seen: number) => Result,
    isHarmless: (chosen: Result) => boolean = () => false,
  ): Result {
    const chosen = choose(factsOf(lineage))
    this.choices.push({ lineage, isCurrent: () => choose(factsOf(lineage)) === chosen, isHarmless: isHarmless(chosen) })
    return chosen
  }

  /** The warning is given if `applies` holds for what has been seen by then. */
  warnIf(lineage: FieldLineage, applies: (seen: number) => boolean, problem: () => string): void {
    for (const field of lineage.fields) field.watch()
    this.#warnings.push(() => (applies(factsOf(lineage)) ? `${fieldText(lineage)} ${problem()}` : undefined))
  }

  warnings(): string[] {
    return [...new Set(this.#warnings.flatMap((warning) => warning() ?? []))].slice(0, WARNINGS_MAX)
  }

  /**
   * Gives a path into JSON the type of its values. If they have several types it stays JSON, but its `null` becomes
   * NULL.
   */
  typedPath(path: Operand, lineage: FieldLineage): Operand {
    const template = this.choose(
      lineage,
      (seen) => naturalTemplate(seen) ?? AS_JSON,
      (chosen) => chosen === AS_JSON,
    )
    this.warnOfMissingPath(lineage)
    return { ...this.#converted(path, lineage, template), untyped: path }
  }

  warnOfMissingPath(lineage: FieldLineage): void {
    const spelling = (): string | undefined => lineage.fields[0]!.seen?.otherSpelling
    this.warnIf(
      lineage,
      (seen) =>
        (seen === 0 || spelling() !== undefined) && lineage.fields.some((field) => field.seen?.wasSought === true),
      () => {
        const advice =
          spelling() === undefined
            ? ''
            : ` Names inside JSON are case-sensitive: did you mean ${quoteExcerpt(spelling()!)}?`
        return `${factsOf(lineage) === 0 ? 'is in no record that the query read, so it is NULL' : 'has several spellings'}.${advice}`
      },
    )
  }

  /** Converts an operand that is JSON, and returns any other as it is. */
  fromJson(operand: Operand, wanted: Wanted): Operand {
    const lineage = jsonLineage(operand.lineage)
    if (lineage === undefined) return operand
    const template = this.choose(lineage, (seen) => {
      if (wanted === 'text') return AS_TEXT
      const natural = naturalTemplate(seen)
      if (natural !== undefined && wanted !== 'number') return natural
      if (wanted === 'boolean') return booleanTemplate(lineage)
      const isNumeric = hasAny(seen, Seen.number) && (wanted === 'ordered' || hasOnly(seen, NUMBERS))
      if (wanted === 'number' || isNumeric) return numberTemplate(seen, lineage)
      return hasValue(seen) && !hasAny(seen, SEEN_STRING) ? AS_JSON : AS_TEXT
    })
    return this.#converted(operand, lineage, template)
  }

  /**
   * Converts JSON arrays to a list. Unless the operand must be one, it is converted only if it has arrays and no
   * strings.
   */
  toList(operand: Operand, isRequired: boolean): Operand {
    const lineage = jsonLineage(operand.lineage)
    if (lineage === undefined) return operand
    const element = jsonLineage(elementLineage(lineage))
    const isList = (seen: number): boolean => hasAny(seen, Seen.array) && !hasAny(seen, SEEN_STRING)
    if (element === undefined || !(isRequired || this.choose(lineage, isList))) return this.fromJson(operand, 'text')
    const type = this.choose(element, (seen) => scalarType(seen) ?? 'JSON')
    const form = type === 'JSON' ? 'json' : type === 'VARCHAR' ? 'text' : 'typed'
    if (form === 'typed') this.#warnOfRounding(element)
    return {
      node: fromTemplate(`CAST(CASE WHEN starts_with($1, '[') THEN $1 END AS ${type}[])`, operand.node),
      lineage: { kind: 'list', element: { ...element, form } },
    }
  }

  /**
   * Casts text to a number if all its values are numbers, or with `isRequired` if any is. Returns any other operand as
   * it is.
   */
  textToNumber(operand: Operand, isRequired = false): Operand {
    const lineage = textLineage(operand.lineage)
    if (lineage === undefined) return operand
    const type = this.choose(lineage, (seen) =>
      hasAny(seen, NUMBERS) && (isRequired || hasOnly(seen, NUMBERS)) ? numberType(seen) : undefined,
    )
    return type === undefined ? operand : this.#converted(operand, lineage, `CAST($1 AS ${type})`)
  }

  /** Converts text that has times, and returns any other operand as it is. */
  textToTime(operand: Operand): Operand {
    const lineage = textLineage(operand.lineage)
    const template =
      lineage && this.choose(lineage, (seen) => (hasAny(seen, Seen.time) ? timeTemplate(seen) : undefined))
    if (template === undefined) return operand
    this.warnOfOtherText(lineage!)
    return { node: fromTemplate(template, operand.node), lineage: undefined }
  }

  /**
   * If the text has times or numbers, returns the template of a value that sorts as they do. It is NULL for other text.
   */
  sortKey(lineage: FieldLineage): string | undefined {
    const key = this.choose(lineage, (seen) => {
      if (hasAny(seen, Seen.mostlyTimes)) return instantTemplate(timeTemplate(seen), seen)
      return hasAny(seen, Seen.number) ? `TRY_CAST($1 AS ${numberType(seen)})` : undefined
    })
    if (key?.endsWith('DOUBLE)') === true) this.#warnOfRounding(lineage)
    if (key === undefined) this.warnOfUntypedText(lineage)
    else this.#warnOfNumbersAmongTimes(lineage, Seen.mostlyTimes)
    return key
  }

  warnOfOtherText(lineage: FieldLineage): void {
    const example = (): string | undefined =>
      lineage.fields.map(({ seen }) => seen?.notATime).find((text) => text !== undefined)
    this.warnIf(
      lineage,
      (seen) => hasAny(seen, Seen.time) && example() !== undefined,
      () => `was compared as a time, and text that is no ISO 8601 time, such as ${quoteExcerpt(example()!)}, was NULL.`,
    )
    this.#warnOfNumbersAmongTimes(lineage, Seen.time)
  }

  /** The numbers may be Unix times, but we can't convert them without knowing their unit. */
  #warnOfNumbersAmongTimes(lineage: FieldLineage, times: number): void {
    this.warnIf(
      lineage,
      (seen) => hasAny(seen, times) && hasAny(seen, Seen.number),
      () =>
        'was compared as a time, and its numbers were NULL. If they are Unix seconds, use ' +
        "coalesce(to_timestamp(TRY_CAST(… AS DOUBLE)), TRY_CAST(… ->> '$' AS TIMESTAMPTZ)).",
    )
  }

  /** For text that is ordered as it is. */
  warnOfUntypedText(lineage: FieldLineage): void {
    this.warnOfOtherTimes(lineage)
    this.#warnOfNumberText(lineage)
  }

  warnOfOtherTimes(lineage: FieldLineage): void {
    const example = (): string | undefined => lineage.fields.map(({ seen }) => seen?.otherTime).find(Boolean)
    this.warnIf(
      lineage,
      () => example() !== undefined,
      () =>
        `has times that are not ISO 8601, such as ${quoteExcerpt(example()!)}, and was compared as text. Convert it with strptime.`,
    )
  }

  /** For the constructs that cannot be given a sort key. `what` names one. */
  warnOfTextOrder(lineage: Lineage, what: string): void {
    const isMisordered = (seen: number): boolean =>
      hasAny(seen, Seen.number) ||
      hasAny(seen, Seen.unevenTime) ||
      (hasOnly(seen, Seen.numberText) && hasAny(seen, Seen.unevenNumberText))
    const isTyped = lineage?.kind === 'field' && (lineage.form === 'typed' || lineage.form === 'computed')
    for (const field of isTyped ? [] : fieldsIn(lineage)) {
      if (!field.isJson && field.type?.kind !== 'VARCHAR') continue
      this.warnIf(
        lineageOfFields([field])!,
        (seen) => field.seen!.wasSought && (isMisordered(seen) || field.seen!.otherTime !== undefined),
        () => `has numbers or times, which ${what} compares as text. Cast them first.`,
      )
    }
  }

  /** Such strings may be amounts, but also codes or versions, so their order is not changed. */
  #warnOfNumberText(lineage: FieldLineage): void {
    this.warnIf(
      lineage,
      (seen) => hasOnly(seen, Seen.numberText) && hasAny(seen, Seen.unevenNumberText),
      () => {
        const { type, path } = lineage.fields[0]!
        const option =
          type === undefined || path.startsWith('_kafka_') ? '' : `, or give ${columnOption(path, 'DOUBLE')}`
        return `has numbers in strings, which were compared as text: "9" after "10". Cast it to a number or to VARCHAR${option}`
      },
    )
  }

  #converted({ node }: Operand, lineage: FieldLineage, template: string): Operand {
    const form = template === AS_JSON ? 'json' : template === AS_STRING || template === AS_TEXT ? 'text' : 'typed'
    if (form === 'typed') this.#warnOfRounding(lineage)
    return { node: fromTemplate(template, node), lineage: { ...lineage, form } }
  }

  #warnOfRounding(lineage: FieldLineage): void {
    const isRounded = (seen: number): boolean =>
      hasAny(seen, Seen.beyondDouble | Seen.beyondBigint) && hasAny(seen, Seen.fraction)
    this.warnIf(lineage, isRounded, () => 'has numbers with more digits than a DOUBLE holds, which were rounded.')
  }
}

/**
 * A value that is no number fails the query only if the expression is evaluated for its row, so a filter can exclude
 * it.
 */
function numberTemplate(seen: number, lineage: FieldLineage): string {
  const text = hasAny(seen, Seen.wrappedNumber) ? UNWRAPPED : AS_STRING
  if (hasOnly(seen, NUMBERS)) return `CAST(${text} AS ${numberType(seen)})`
  const failure = failureTemplate(lineage, 'number', 'DOUBLE')
  const number = `CASE WHEN json_type($1) <> 'BOOLEAN' THEN TRY_CAST(${text} AS ${numberType(seen)}) END`
  return `CASE WHEN ${text} IS NOT NULL THEN coalesce(${number}, ${failure}) END`
}

function booleanTemplate(lineage: FieldLineage): string {
  const failure = failureTemplate(lineage, 'boolean', 'BOOLEAN')
  return `CASE WHEN ${AS_STRING} IS NOT NULL THEN coalesce(TRY_CAST(${AS_STRING} AS BOOLEAN), ${failure}) END`
}

function failureTemplate(lineage: FieldLineage, wanted: Wanted, type: string): string {
  const before = `${fieldText(lineage)} is used as a ${wanted}, but has the value `
  const after = `. Use TRY_CAST(… AS ${type}) to skip such values, or (… ->> '$') to compare it as text.`
  return `error(${quoteString(before)} || left(CAST($1 AS VARCHAR), 60) || ${quoteString(after)})`
}
