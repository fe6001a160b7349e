// Chooses the SQL that converts a query's JSON and text to the type of their values. A conversion depends on the
// operand's lineage, and on the facts about its fields. Each choice is kept, so that a scan can tell when later values
// overturn it and the query must start again.

import { quoteExcerpt } from '#foundation/schemas/errors.ts'
import {
  elementLineage,
  type FieldLineage,
  fieldText,
  jsonLineage,
  leavesOf,
  type Lineage,
  textLineage,
} from './lineage.ts'
import {
  failureTemplate,
  numberOfTextTemplate,
  NUMBERS,
  numberType,
  TEXT_ADVICE,
  WORDS_AND_NUMBERS_KEY,
} from './number-templates.ts'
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
const WARNINGS_MAX = 10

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

/** Like `timeTemplate`, but a time in another format fails the query. Text such as `n/a` is no time, and is NULL. */
export function checkedTimeTemplate(seen: number, lineage: FieldLineage): string {
  const advice =
    'Convert other formats with strptime, and Unix seconds with to_timestamp, or use TRY_CAST(… AS TIMESTAMPTZ) to ' +
    `skip such values. ${TEXT_ADVICE}`
  const time = String.raw`CASE WHEN regexp_matches($1, '^\d{4}[-/]') THEN ${timeTemplate(seen)} END`
  const failure = failureTemplate(lineage, 'time', 'to_json($1)', advice)
  return `coalesce(${time}, CASE WHEN regexp_matches($1, '[1-9]') THEN to_timestamp(${failure}) END)`
}

/**
 * Turns the template of a time into that of a value that sorts like it. TIMESTAMP_NS would lack the years before 1678.
 */
export function instantTemplate(time: string, seen: number): string {
  const nanoseconds = String.raw`rpad(regexp_extract(CAST($1 AS VARCHAR), '[.,]\d{6}(\d{1,3})', 1), 3, '0')::INTEGER`
  return hasAny(seen, Seen.nanoseconds) ? `(epoch_us(${time})::HUGEINT * 1000 + ${nanoseconds})` : time
}

const isNumbers = (seen: number): boolean =>
  hasAny(seen, Seen.number | Seen.mostlyNumbers) && !hasAny(seen, Seen.mostlyTimes)
const isUnevenTimes = (seen: number): boolean =>
  hasAny(seen, Seen.mostlyTimes) && (hasAny(seen, Seen.unevenTime) || !hasOnly(seen, Seen.time))

export const factsOf = ({ fields }: FieldLineage): number => fields.reduce((facts, field) => facts | field.facts(), 0)

export class Conversions {
  readonly choices: Choice[] = []
  readonly #warnings: (() => string | undefined)[] = []
  readonly #refusals: (() => string | undefined)[] = []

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

  /** The query fails as soon as `applies` holds for what has been seen. */
  refuseIf(lineage: FieldLineage, applies: (seen: number) => boolean, problem: () => string): void {
    // This has the sample read, because the first chunk alone may not show what most values are.
    factsOf(lineage)
    this.#refusals.push(() => (applies(factsOf(lineage)) ? `${fieldText(lineage)} ${problem()}` : undefined))
  }

  refusal(): string | undefined {
    return this.#refusals.map((refusal) => refusal()).find((message) => message !== undefined)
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
   * Converts text to a number if any of its strings is one, or with `mayBeTime` if most of them are. Returns any other
   * operand as it is.
   */
  textToNumber(operand: Operand, mayBeTime = false): Operand {
    const lineage = textLineage(operand.lineage)
    if (lineage === undefined) return operand
    const template = this.choose(lineage, (seen) => {
      const hasNumbers = hasAny(seen, NUMBERS | Seen.formattedNumber) || seen === Seen.emptyText
      return hasNumbers && !(mayBeTime && hasAny(seen, Seen.mostlyTimes))
        ? numberOfTextTemplate(seen, lineage)
        : undefined
    })
    return template === undefined ? operand : this.#converted(operand, lineage, template)
  }

  /** Converts text that has times, and returns any other operand as it is. */
  textToTime(operand: Operand): Operand {
    const lineage = textLineage(operand.lineage)
    const template =
      lineage &&
      this.choose(lineage, (seen) => (hasAny(seen, Seen.time) ? checkedTimeTemplate(seen, lineage) : undefined))
    return template === undefined ? operand : { node: fromTemplate(template, operand.node), lineage: undefined }
  }

  /** Whether the text is ordered as numbers. */
  holdsNumbers(lineage: FieldLineage): boolean {
    return this.choose(lineage, isNumbers)
  }

  /** For a construct that orders its operand and takes no sort key. Converts JSON and text to what they hold. */
  toOrderedValue(operand: Operand): Operand {
    const value = this.fromJson(operand, 'ordered')
    const text = textLineage(value.lineage)
    if (text === undefined) return value
    if (this.holdsNumbers(text)) return this.textToNumber(value)
    this.refuseOtherTimes(text)
    return this.choose(text, isUnevenTimes) ? this.textToTime(value) : value
  }

  /**
   * If the text has times or numbers, returns the template of a value that sorts as they do. It is NULL for an empty
   * string. With `keepsOthers`, it is also NULL for the other values of JSON that has numbers.
   */
  sortKey(lineage: FieldLineage, keepsOthers = false): string | undefined {
    const key = this.choose(lineage, (seen) => {
      if (hasAny(seen, Seen.mostlyTimes)) return instantTemplate(checkedTimeTemplate(seen, lineage), seen)
      if (!isNumbers(seen)) return hasAny(seen, Seen.unevenNumberText) ? WORDS_AND_NUMBERS_KEY : undefined
      const isMixedJson = !hasAny(seen, Seen.mostlyNumbers | Seen.formattedNumber)
      return keepsOthers && isMixedJson ? `TRY_CAST($1 AS ${numberType(seen)})` : numberOfTextTemplate(seen, lineage)
    })
    if (key !== undefined && key !== WORDS_AND_NUMBERS_KEY) this.#warnOfRounding(lineage)
    else this.refuseOtherTimes(lineage)
    return key
  }

  /** For text that is ordered as it is. Nothing tells the day from the month in 01/02/2026. */
  refuseOtherTimes(lineage: FieldLineage): void {
    const example = (): string => lineage.fields.map(({ seen }) => seen?.otherTime).find(Boolean)!
    this.refuseIf(
      lineage,
      (seen) => hasAny(seen, Seen.mostlyOtherTimes),
      () =>
        `has times that are not ISO 8601, such as ${quoteExcerpt(example())}, so their order is unknown. ` +
        `Give their format, as in strptime(…, '%d.%m.%Y'). ${TEXT_ADVICE}`,
    )
  }

  /** For the constructs that order values, and whose operands cannot be converted. `what` names one. */
  refuseTextOrder(lineage: Lineage, what: string): void {
    const isMisordered = (seen: number): boolean =>
      hasAny(seen, Seen.number | Seen.mostlyOtherTimes) ||
      isUnevenTimes(seen) ||
      (isNumbers(seen) && (hasAny(seen, Seen.unevenNumberText) || !hasOnly(seen, Seen.numberText)))
    for (const leaf of leavesOf(lineage)) {
      if ((textLineage(leaf) ?? jsonLineage(leaf)) === undefined) continue
      // A construct such as COLUMNS picks its own columns, of which only the scanned ones count.
      const isScanned = (): boolean => leaf.fields.some(({ seen }) => seen?.wasSought === true)
      this.refuseIf(
        leaf,
        (seen) => isScanned() && isMisordered(seen),
        () => `has numbers or times, which ${what} would compare as text. Cast it to their type first. ${TEXT_ADVICE}`,
      )
    }
  }

  #converted({ node }: Operand, lineage: FieldLineage, template: string): Operand {
    const form = template === AS_JSON ? 'json' : template === AS_STRING || template === AS_TEXT ? 'text' : 'typed'
    if (form === 'typed') this.#warnOfRounding(lineage)
    return { node: fromTemplate(template, node), lineage: { ...lineage, form } }
  }

  #warnOfRounding(lineage: FieldLineage): void {
    const isRounded = (seen: number): boolean =>
      hasAny(seen, Seen.beyondDouble | Seen.beyondBigint) && numberType(seen) === 'DOUBLE'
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
  const failure = jsonFailureTemplate(lineage, 'number', 'DOUBLE')
  const number = `CASE WHEN json_type($1) <> 'BOOLEAN' THEN TRY_CAST(${text} AS ${numberType(seen)}) END`
  return `CASE WHEN ${text} IS NOT NULL THEN coalesce(${number}, ${failure}) END`
}

function booleanTemplate(lineage: FieldLineage): string {
  const failure = jsonFailureTemplate(lineage, 'boolean', 'BOOLEAN')
  return `CASE WHEN ${AS_STRING} IS NOT NULL THEN coalesce(TRY_CAST(${AS_STRING} AS BOOLEAN), ${failure} = 0) END`
}

function jsonFailureTemplate(lineage: FieldLineage, wanted: Wanted, type: string): string {
  const advice = `Use TRY_CAST(… AS ${type}) to skip such values, or …::VARCHAR to compare it as text.`
  return failureTemplate(lineage, wanted, '$1', advice)
}
