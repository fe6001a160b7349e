// Warns where a query's result may depend on records that it did not select. A field's type is inferred from all
// records, also from those that a filter excludes. A use of the field is unproven, and causes a warning, unless this
// file knows that its result is the same under each type. Nothing here changes a statement.
//
// A doubt is one rule for a warning. It selects values by their lineage, and applies if the scan has seen certain kinds
// of values in those fields.

import { foldName, type SqlNode, sqlNodesIn } from '../engine/syntax-tree.ts'
import { expectsQuotes, isNumeric } from './comparisons.ts'
import type { Conversions } from './conversions.ts'
import { functionKindOf } from './function-kinds.ts'
import {
  computedLineage,
  elementLineage,
  type FieldLineage,
  jsonLineage,
  leavesOf,
  type Lineage,
  textLineage,
  useWhole,
} from './lineage.ts'
import { hasAny, hasValue, Seen, SEEN_STRING } from './seen-values.ts'
import { constantOf, type Operand } from './templates.ts'

interface Doubt {
  readonly concerns: (value: FieldLineage) => boolean
  /** Gets the bits of `Seen` after the scan. */
  readonly applies: (seen: number, value: FieldLineage) => boolean
  /** `what` names the construct. */
  readonly problem: (what: string) => string
}

const NESTED = Seen.array | Seen.object
const isImplicitJson = ({ form, isExplicit }: FieldLineage): boolean => form === 'json' && isExplicit !== true
const isText = (value: FieldLineage): boolean => textLineage(value) !== undefined
const isMixed = (seen: number): boolean =>
  [Seen.boolean, Seen.number, SEEN_STRING, NESTED].filter((kind) => hasAny(seen, kind)).length > 1
const needsType = (what: string): string =>
  `is JSON or has several types, so the result of ${what} may depend on other records. ` +
  'Say which type you mean, as in TRY_CAST(… AS DOUBLE), …::VARCHAR or TRY_CAST(… AS BIGINT[]).'
const jsonWith = (applies: Doubt['applies']): Doubt => ({ concerns: isImplicitJson, applies, problem: needsType })

/** JSON that DuckDB gets as it is, and compares by its text. */
const UNCONVERTED = jsonWith(hasValue)
const SCANNED = jsonWith((seen, { fields }) => hasValue(seen) && fields.some((field) => field.seen?.wasSought))
/** JSON that is converted to the one type of its values, if there is one. */
const MIXED: Doubt = {
  concerns: ({ form }) => form === 'json',
  applies: (seen, value) => isMixed(seen) || (isImplicitJson(value) && hasAny(seen, NESTED)),
  problem: needsType,
}
const MIXED_TEXT: Doubt = {
  concerns: isText,
  applies: (seen, { form }) => form !== 'column' && hasAny(seen, Seen.number) && hasAny(seen, SEEN_STRING),
  problem: needsType,
}
const STRING = jsonWith((seen) => hasAny(seen, SEEN_STRING))
const BOOLEAN = jsonWith((seen) => hasAny(seen, Seen.boolean))
const STRING_OR_LIST = jsonWith((seen) => hasAny(seen, SEEN_STRING) && hasAny(seen, Seen.array))
const NESTED_AS_TEXT: Doubt = {
  concerns: isImplicitJson,
  applies: (seen) => hasAny(seen, NESTED),
  problem: (what) => `has arrays or objects, which ${what} read as JSON text. If you mean that, use (… ->> '$').`,
}
const QUOTED: Doubt = {
  concerns: (value) => isImplicitJson(value) || value.form === 'text',
  applies: (seen) => hasAny(seen, SEEN_STRING),
  problem: (what) =>
    `is JSON, so ${what} saw its strings with their quotes. Use (… -> '$') for that, or else …::VARCHAR.`,
}
const JSON_IN_STRING: Doubt = {
  concerns: (value) => isImplicitJson(value) || value.form === 'text',
  applies: (_, { fields }) => fields.some(({ seen }) => seen?.hasJsonText === true),
  problem: (what) => `has JSON inside strings, which ${what} did not parse. Cast it to VARCHAR first.`,
}
const PARSED_STRING: Doubt = {
  concerns: (value) => value.form === 'column' && isText(value) && value.fields.some(({ isInferred }) => isInferred),
  applies: hasValue,
  problem: (what) => `has only strings, whose text ${what} parsed as JSON. Cast it to VARCHAR to say that it is text.`,
}
const FRACTION: Doubt = {
  concerns: ({ form, fields }) =>
    fields.some(({ isJson, isInferred, type }) =>
      isJson || type!.kind === 'VARCHAR'
        ? form === 'typed' || form === 'computed'
        : isInferred && /DOUBLE|DECIMAL/.test(type!.kind),
    ),
  applies: (seen) => hasAny(seen, Seen.fraction),
  problem: (what) =>
    `has fractions in some records, so ${what} takes 1 as 1.0. Cast it to BIGINT, DOUBLE or a DECIMAL first.`,
}
const ROUNDED_CONSTANT: Doubt = {
  concerns: (value) => !isText(value) && value.form !== 'json',
  applies: (seen) => hasAny(seen, Seen.number) && !hasAny(seen, Seen.fraction),
  problem: (what) => `has integers, so ${what} rounded a number in quotes. Write the number without quotes.`,
}
const FILLED_STRUCT: Doubt = {
  concerns: ({ fields }) => fields.some(({ hasStruct, isInferred }) => hasStruct && isInferred),
  applies: () => true,
  problem: (what) =>
    `was read with the members of all records, so ${what} saw null for those that a record lacks. ` +
    "To read a record as it was written, use (_kafka_value -> '$.…').",
}
const FILLED_MEMBER: Doubt = {
  ...FILLED_STRUCT,
  concerns: ({ form, isExplicit, fields }) =>
    form === 'json' && isExplicit === true && fields.some(({ isInferred }) => isInferred),
}
const FILLED_PARENT: Doubt = {
  ...FILLED_STRUCT,
  concerns: ({ fields }) =>
    fields.some(
      ({ use, path, isInferred }) => isInferred && [...use.wholePaths].some((whole) => path.startsWith(`${whole}.`)),
    ),
}
const TIME_SPELLINGS: Doubt = {
  concerns: isText,
  applies: (seen, { fields }) =>
    hasAny(seen, Seen.unevenTime) || new Set(fields.flatMap((field) => field.seen?.timeSpelling ?? [])).size > 1,
  problem: (what) =>
    `has times in several spellings, which ${what} tells apart even if they are equal. Cast it to TIMESTAMPTZ or VARCHAR.`,
}
const FEW_TIMES: Doubt = {
  concerns: (value) => isText(value) || value.form === 'json',
  applies: (seen) => hasAny(seen, Seen.time) && !hasAny(seen, Seen.mostlyTimes),
  problem: (what) =>
    `has some times among other text, which ${what} compared as text. Use TRY_CAST(… AS TIMESTAMPTZ) or …::VARCHAR.`,
}

const PRINTS = /^(\|\||concat.*|format|printf|string_agg|group_concat|listagg|array_to_string)$/
const MATCHES =
  /^(nullif|mode|histogram|entropy|hash|contains)$|_(distinct|unique|contains|has.*|position|indexof|intersect)$/

export class UnprovenUses {
  readonly #conversions: Conversions

  constructor(conversions: Conversions) {
    this.#conversions = conversions
  }

  /** For a construct that no rule converts. */
  unconverted(lineage: Lineage, what: string): void {
    this.#check(leavesOf(lineage), what, UNCONVERTED)
  }

  /** Likewise for a construct that picks its own columns, of which only the scanned ones count. */
  untyped(lineage: Lineage, what: string): void {
    this.#check(leavesOf(lineage), what, SCANNED)
  }

  /** For GROUP BY, DISTINCT and whatever else matches values as they are written. */
  matched(lineage: Lineage, what: string): void {
    this.#check(leavesOf(lineage), what, UNCONVERTED, TIME_SPELLINGS)
  }

  ordered(lineage: Lineage, what: string): void {
    this.#converted(lineage, what)
    this.#check([lineage], what, MIXED_TEXT, FEW_TIMES)
  }

  /**
   * For a value that leaves the statement, or is used as text. `->>` prints a column's numbers in the column's type.
   */
  shown(lineage: Lineage): void {
    if (lineage?.kind === 'list') this.shown(lineage.element)
    if (lineage?.kind === 'field' && lineage.form === 'extracted') this.#check([lineage], '->>', FRACTION)
  }

  testedForNull(lineage: Lineage, what: string): void {
    this.#check([lineage], what, FILLED_MEMBER)
  }

  compared(operands: readonly Operand[], isOrdering: boolean): void {
    const what = 'a comparison'
    const values = operands.filter(({ node }) => constantOf(node) === undefined).map(({ lineage }) => lineage)
    const hasText = (pattern: RegExp): boolean => operands.some(({ node }) => isTextLike(node, pattern))
    this.#roundedConstants(operands, what)
    if (expectsQuotes(operands)) this.#check(values, what, QUOTED)
    if (hasText(/^([[{].*[\]}]|null)$/s)) for (const value of values) this.unconverted(value, what)
    if (hasText(/^([tfyn01]|yes|no|T(rue|RUE)|F(alse|ALSE))$/)) this.#check(values, what, BOOLEAN)
    // A constant says which type is meant, unless it is a number in quotes.
    if (operands.some(({ node }) => constantOf(node)?.kind === 'number')) return
    const isOpen = values.length > 1 || (isOrdering && hasText(/^-?[\d.]+$|^\d{4}-\d\d(-\d\d.\d\d)?$/))
    for (const value of values) {
      if (!isOrdering && !operands.some(isNumeric)) this.shown(value)
      if (isOpen && isOrdering) this.ordered(value, what)
      else if (isOpen) this.#converted(value, what)
    }
  }

  /** For values that must get one common type, as in CASE, a list or a UNION. */
  merged(operands: readonly Operand[], what: string): void {
    const values = operands.filter(({ node }) => node.class !== 'CONSTANT' || constantOf(node) !== undefined)
    if (values.length < 2) return
    this.#roundedConstants(values, what)
    for (const { lineage } of values) this.testedForNull(lineage, what)
    if (values.some(returnsText))
      this.#check(
        values.flatMap(({ lineage }) => leavesOf(lineage)),
        what,
        FRACTION,
      )
    if (values.some(returnsText))
      this.#check(
        values.map(({ lineage }) => lineage),
        what,
        FILLED_STRUCT,
      )
    const formsOf = ({ lineage }: Operand): string =>
      [lineage, ...leavesOf(lineage)].map((part) => jsonLineage(part) !== undefined).join()
    if (new Set(values.map(formsOf)).size > 1) for (const { lineage } of values) this.unconverted(lineage, what)
  }

  cast(cast: SqlNode, lineage: Lineage): void {
    if (isTextType(cast.type_expr)) this.#printed(lineage, 'a cast')
    else if (sqlNodesIn(cast.type_expr ?? {}).some(isTextType)) this.#check(leavesOf(lineage), 'a cast', FRACTION)
    if (foldName(cast.type_expr?.type_name) === 'json') this.#check([lineage], 'a cast', JSON_IN_STRING)
  }

  /** For `->`, `->>` and their functions. */
  extracted({ lineage }: Operand, path: SqlNode | undefined): void {
    const what = 'a JSON path'
    if (constantOf(path)?.text !== '$') return this.#check([jsonLineage(lineage)], what, JSON_IN_STRING)
    this.#check([lineage], what, PARSED_STRING, FILLED_STRUCT)
  }

  indexed(lineage: Lineage, isSlice: boolean): void {
    this.#check([lineage], 'an index', isSlice ? STRING_OR_LIST : STRING)
  }

  called(call: SqlNode, operands: readonly Operand[]): void {
    const name = foldName(call.function_name)
    const what = /~~/.test(name) ? 'LIKE' : name
    const values = operands.map(({ lineage }) => lineage)
    const [first, second] = values
    if (operands.length === 0) return
    for (const value of values) {
      if (call.distinct === true) this.matched(value, 'DISTINCT')
      if (PRINTS.test(name)) this.#printed(value, what)
      if (/^(\/\/|divide|hash|histogram)$/.test(name)) this.#check([computedLineage([value])], what, FRACTION)
    }
    const kind = functionKindOf(name)
    switch (kind) {
      case 'takesNumbers':
      case 'takesNumbersOrTimes':
      case 'packsRow':
      case 'packsStruct':
      case 'unnests':
      case 'mapsList':
        return
      case 'extractsJson':
      case 'extractsText':
        return this.extracted(operands[0]!, operands[1]?.node)
      case 'takesJson':
        if (/^json_(keys|exists|type|structure|each)$/.test(name)) this.#check([first], what, FILLED_STRUCT)
        if (name === 'to_json') this.#check([first], what, UNCONVERTED, FILLED_STRUCT)
        return /to_json|^json_(object|array|quote|group.*)$/.test(name)
          ? undefined
          : this.#check([first], what, JSON_IN_STRING)
      case 'takesText':
        return this.#check(values, what, FRACTION, ...(expectsQuotes(operands) ? [QUOTED] : []))
      case 'extracts':
        return this.indexed(first, false)
      case 'byMinOrMax':
        return this.ordered(second, what)
      case 'minOrMax':
      case 'sortsValues':
      case 'leastOrGreatest':
        this.#roundedConstants(operands, what)
        return values.forEach((value) => this.ordered(value, what))
      case 'takesAnything':
      case 'collects':
      case 'returnsAnyArgument':
      case 'returnsFirstArgument':
        if (name === 'count') this.testedForNull(first, what)
        if (MATCHES.test(name)) for (const value of values) this.matched(value, what)
        return this.merged(
          operands.filter((_, i) => i !== (name === 'if' ? 0 : /^(lag|lead|nth_value)$/.test(name) ? 1 : -1)),
          what,
        )
      case 'keepsList':
      case 'sortsList':
      case 'takesList':
      case 'takesListOrText':
        return this.#listCall(name, operands)
      case 'takesTimes':
      case undefined:
        for (const value of values) this.#converted(value, what)
    }
  }

  #listCall(name: string, [list, ...rest]: readonly Operand[]): void {
    const { lineage } = list!
    this.#check([lineage], name, /^(len|length|contains)$/.test(name) ? STRING_OR_LIST : STRING)
    if (/prepend|push_front/.test(name)) this.unconverted(lineage, name)
    if (/^len$|length$|filter$|slice$|reverse$|^map_values$/.test(name) || textLineage(lineage) !== undefined) return
    const element = elementLineage(lineage)
    if (jsonLineage(lineage) === undefined) this.unconverted(element, name)
    else this.#converted(element, name)
    if (MATCHES.test(name)) this.#check([element], name, TIME_SPELLINGS)
    this.#roundedConstants([{ node: {}, lineage: element }, ...rest], name)
    for (const other of rest) this.unconverted(other.lineage, name)
  }

  /** Only the value itself is converted, and not what a list or struct has inside. */
  #converted(lineage: Lineage, what: string): void {
    if (jsonLineage(lineage) === undefined) this.unconverted(lineage, what)
    else this.#check([lineage], what, MIXED)
  }

  #printed(lineage: Lineage, what: string): void {
    // Notes that the result depends on every field inside the value.
    useWhole(lineage)
    this.#check([lineage], what, FILLED_STRUCT, NESTED_AS_TEXT)
    this.#check(leavesOf(lineage), what, FRACTION, ...(lineage?.kind === 'field' ? [] : [FILLED_PARENT]))
    if (jsonLineage(lineage) === undefined) this.unconverted(lineage, what)
  }

  #roundedConstants(operands: readonly Operand[], what: string): void {
    if (!operands.some(({ node }) => isTextLike(node, /^-?\d*\.\d*[1-9]\d*$/))) return
    this.#check(
      operands.map(({ lineage }) => lineage),
      what,
      ROUNDED_CONSTANT,
    )
  }

  #check(values: readonly Lineage[], what: string, ...doubts: readonly Doubt[]): void {
    for (const value of values) {
      if (value?.kind !== 'field') continue
      for (const { concerns, applies, problem } of doubts) {
        if (concerns(value))
          this.#conversions.warnIf(
            value,
            (seen) => applies(seen, value),
            () => problem(what),
          )
      }
    }
  }
}

const isTextType = (type: object = {}): boolean =>
  'type_name' in type && /^(varchar|text|string)$/i.test(String(type.type_name))

export const returnsText = ({ node, lineage }: Operand): boolean =>
  textLineage(lineage) !== undefined ||
  constantOf(node)?.kind === 'text' ||
  isTextType(node.type_expr) ||
  PRINTS.test(foldName(node.function_name))

const isTextLike = (node: SqlNode, pattern: RegExp): boolean =>
  constantOf(node)?.kind === 'text' && pattern.test(constantOf(node)!.text)
