// Converts the operands of comparisons and sorts, so that numbers and times compare by their values and not by their
// text. The facts about the fields in an operand's lineage decide the conversion.
//
// A lineage's `form` gives the operand's SQL type: `column` is the fields' own type, `json` is JSON, and `typed` is the
// non-text type that a path into JSON was given. `Wanted` says what an operand that is JSON of mixed types must become.
// With `ordered` it becomes a number if any of its values is one, and with `any` only if all are.

import { quoteExcerpt } from '#foundation/schemas/errors.ts'
import { isJson } from '../columns/json/cursor.ts'
import { survivesDouble } from '../columns/numbers.ts'
import { foldName, type SqlNode } from '../engine/syntax-tree.ts'
import {
  checkedTimeTemplate,
  type Conversions,
  factsOf,
  instantTemplate,
  timeTemplate,
  UNWRAPPED,
  type Wanted,
} from './conversions.ts'
import { functionKindOf } from './function-kinds.ts'
import {
  examine,
  type FieldLineage,
  fieldsIn,
  jsonLineage,
  type Lineage,
  mergedLineage,
  textLineage,
  useWhole,
} from './lineage.ts'
import { NUMBERS, TEXT_ADVICE, WORDS_AND_NUMBERS_KEY } from './number-templates.ts'
import { hasAny, hasOnly, isTimeText, Seen, SeenValues } from './seen-values.ts'
import { type Constant, constantOf, fromTemplate, type Operand } from './templates.ts'

const NUMBER = /^-?\d+(\.\d+)?$/
/** Numbers of one length, with at least these digits, may be postcodes or dates such as 20260302. */
const CODE_DIGITS_MIN = 5
const NUMBER_TYPE = /INT(?!ERVAL)|DOUBLE|FLOAT|REAL|DECIMAL|NUMERIC/i
/** The start of an ISO 8601 time, such as `2026-03`. */
const TIME_PREFIX = String.raw`^\d{4}(-\d\d(-\d\d([T ]\d\d)?)?)?$`
const SQL_TIME = /^\d{4}[-/]\d\d?[-/]\d\d?([T ]\d\d?:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d(:?\d\d)?| [A-Z][\w/]+)?)?$/
/** The other side of a comparison with times. It may be a time of any type, or text that has only the start of one. */
const BOUND =
  `CAST(CASE WHEN regexp_matches(CAST($1 AS VARCHAR), '${TIME_PREFIX}') ` +
  "THEN concat($1, substr('0000-01-01 00:00', length(CAST($1 AS VARCHAR)) + 1)) ELSE CAST($1 AS VARCHAR) END AS TIMESTAMPTZ)"

/** A constant such as `'"open"'` shows that the statement expects JSON's quotes. */
export const expectsQuotes = (operands: readonly Operand[]): boolean =>
  operands.some(({ node }) => /^"./.test(constantOf(node)?.text ?? ''))

const kindsOf = ({ lineage }: Operand): readonly string[] =>
  lineage?.kind === 'field' && lineage.form === 'column' ? lineage.fields.map(({ type }) => type!.kind) : []

const isTemporal = (operand: Operand): boolean =>
  [...kindsOf(operand), operand.node.type_expr?.type_name ?? ''].some((type) => /^(TIMESTAMP|DATE)/i.test(type))

export const isNumeric = (operand: Operand): boolean =>
  constantOf(operand.node)?.kind === 'number' ||
  (operand.lineage?.kind === 'field' &&
    operand.lineage.form === 'typed' &&
    hasAny(factsOf(operand.lineage), Seen.number)) ||
  kindsOf(operand).some((kind) => /INT|DOUBLE|FLOAT|DECIMAL/.test(kind))

/** To test such a number for equality with text, DuckDB would round the text to the number's type. */
function isComputedNumber({ node, lineage }: Operand): boolean {
  const name = foldName(node.function_name)
  return (
    NUMBER_TYPE.test(node.type_expr?.type_name ?? '') ||
    (functionKindOf(name) === 'takesNumbers' && name !== 'to_timestamp') ||
    (lineage?.kind === 'field' && lineage.form === 'computed' && hasAny(factsOf(lineage), NUMBERS))
  )
}

function wantedBy(operands: readonly Operand[], constants: readonly Constant[], isOrdering: boolean): Wanted {
  if (operands.some(isNumeric)) return 'number'
  if (constants.some(({ kind }) => kind === 'boolean')) return 'boolean'
  if (constants.length > 0 && !constants.every(({ text }) => NUMBER.test(text))) return 'text'
  return isOrdering ? 'ordered' : 'any'
}

/** Returns the operands of `=`, `<`, BETWEEN, IN or the like. */
export function comparedOperands(conversions: Conversions, inputs: readonly Operand[], isOrdering: boolean): SqlNode[] {
  for (const { lineage } of inputs) examine(lineage)
  const constants = inputs.flatMap(({ node }) => constantOf(node) ?? [])
  if (constants.some(({ text }) => !text.includes('\\x'))) {
    for (const { use, path } of inputs.flatMap(({ lineage }) => fieldsIn(lineage)))
      use.comparesKeyWithText ||= path === '_kafka_key'
  }
  const isJsonConstant = ({ text }: Constant): boolean => /^[[{n]/.test(text) && isJson(Buffer.from(text))
  if (expectsQuotes(inputs) || (inputs.some(({ lineage }) => jsonLineage(lineage)) && constants.some(isJsonConstant))) {
    return inputs.map((operand) => (operand.untyped ?? operand).node)
  }
  if (inputs.some(({ lineage }) => lineage?.kind === 'struct' || (isOrdering && lineage?.kind === 'list')))
    return comparedRows(conversions, inputs, isOrdering)
  const wanted = wantedBy(inputs, constants, isOrdering)
  if (wanted === 'any' && constants.length === inputs.length - 1)
    return inputs.map((operand) => spelledLike(constants, operand))
  const operands = inputs.map((operand) => conversions.fromJson(operand, wanted))
  const nodes = operands.map(({ node }) => node)
  const text = textLineage(mergedLineage(operands.map(({ lineage }) => textLineage(lineage))))
  if (text === undefined || wanted === 'boolean') return nodes
  if (wanted === 'number' || operands.some(isComputedNumber))
    return operands.map((operand) => conversions.textToNumber(operand).node)
  const times = isOrdering || operands.some(isTemporal) ? orderedTimes : equalTimes
  const converted = times(conversions, operands, constants, text)
  if (converted !== undefined || !isOrdering) return converted ?? nodes
  if (wanted !== 'text') return orderedNumbers(conversions, operands, constants, text) ?? nodes
  const bound = constants.find((constant) => /\d/.test(constant.text))?.text
  if (bound === undefined) return nodes
  conversions.refuseOtherTimes(text)
  conversions.refuseIf(
    text,
    (seen) => hasAny(seen, Seen.number | Seen.mostlyNumbers | Seen.mostlyTimes),
    () =>
      `has numbers or times, which cannot be compared with ${quoteExcerpt(bound)}. Write a number as 1200.5, and a ` +
      `time as '2026-03-02 10:00'. For Unix seconds, use to_timestamp(…). ${TEXT_ADVICE}`,
  )
  return nodes
}

/** For `<` and the like, if all constants are numbers in quotes. Returns undefined if the text has no numbers. */
function orderedNumbers(
  conversions: Conversions,
  operands: readonly Operand[],
  constants: readonly Constant[],
  text: FieldLineage,
): SqlNode[] | undefined {
  const digits = (): number => text.fields[0]!.seen?.wholeDigits ?? 0
  const otherLength = (): Constant | undefined => constants.find(({ text }) => text.split('.')[0]!.length !== digits())
  if (conversions.holdsNumbers(text)) {
    const isPrefix = (): boolean => digits() >= CODE_DIGITS_MIN && (otherLength()?.text.length ?? Infinity) < digits()
    conversions.refuseIf(
      text,
      (seen) => !hasAny(seen, Seen.number | Seen.fraction | Seen.unevenNumberText) && isPrefix(),
      () =>
        `has strings of ${digits()} digits, so ${quoteExcerpt(otherLength()!.text)} may be a number or the start of ` +
        `a code. Write a number without quotes. ${TEXT_ADVICE}`,
    )
    return operands.map((operand) => {
      const constant = constantOf(operand.node)
      return constant === undefined ? conversions.textToNumber(operand).node : fromTemplate(constant.text)
    })
  }
  conversions.refuseOtherTimes(text)
  const isUneven = (seen: number): boolean =>
    hasAny(seen, Seen.unevenNumberText) || (hasAny(seen, Seen.numberText) && otherLength() !== undefined)
  if (!areAllText(operands) || !conversions.choose(text, isUneven)) return undefined
  return operands.map(({ node }) => fromTemplate(WORDS_AND_NUMBERS_KEY, node))
}

const areAllText = (operands: readonly Operand[]): boolean =>
  operands.every(({ node, lineage }) => textLineage(lineage) ?? constantOf(node))

/** For an equality with numbers in quotes. A string in JSON must have a constant's text, and a number its value. */
function spelledLike(constants: readonly Constant[], { node, lineage }: Operand): SqlNode {
  if (jsonLineage(lineage) === undefined) return node
  const doubles = constants.filter(({ text }) => survivesDouble(text) && Math.abs(Number(text)) < 2 ** 53)
  const exact = `[${doubles.map(({ text }) => `'${text}'`).join()}]::VARCHAR[]`
  const equal = `(${exact})[list_position(${exact}::DOUBLE[], TRY_CAST(${UNWRAPPED} AS DOUBLE))]`
  return fromTemplate(`coalesce(CASE WHEN NOT starts_with($1, '"') THEN ${equal} END, ${UNWRAPPED})`, node)
}

function factsOfConstants(constants: readonly Constant[]): number {
  const seen = new SeenValues()
  for (const { text } of constants) seen.addString(text)
  return seen.facts
}

/** Rows such as `(a, b)` are compared member by member, and the members are not converted. */
function comparedRows(conversions: Conversions, rows: readonly Operand[], isOrdering: boolean): SqlNode[] {
  for (const { lineage } of rows) {
    useWhole(lineage)
    if (isOrdering) conversions.refuseTextOrder(lineage, 'a comparison of rows or lists')
  }
  return rows.map(({ node }) => node)
}

function orderedTimes(
  conversions: Conversions,
  operands: readonly Operand[],
  constants: readonly Constant[],
  text: FieldLineage,
): SqlNode[] | undefined {
  const bounds = constants.map((constant) => constant.text)
  if (!bounds.every((bound) => SQL_TIME.test(bound) || new RegExp(TIME_PREFIX).test(bound))) return undefined
  const isCertain = operands.some(isTemporal) || bounds.some((bound) => SQL_TIME.test(bound))
  const isTimes = (seen: number): boolean => hasAny(seen, isCertain ? Seen.time : Seen.mostlyTimes)
  const time = conversions.choose(text, (seen) => (isTimes(seen) ? checkedTimeTemplate(seen, text) : undefined))
  if (time === undefined) return undefined
  const hasNanoseconds = conversions.choose(
    text,
    (seen) => hasAny(seen | factsOfConstants(constants), Seen.nanoseconds),
    () => true,
  )
  return operands.map(({ node, lineage }) => {
    const template = textLineage(lineage) === undefined ? BOUND : time
    return fromTemplate(instantTemplate(template, hasNanoseconds ? Seen.nanoseconds : 0), node)
  })
}

/** Makes two spellings of one instant equal. Text that is no time is still compared as text. */
function equalTimes(
  conversions: Conversions,
  operands: readonly Operand[],
  constants: readonly Constant[],
  text: FieldLineage,
): SqlNode[] | undefined {
  if (!areAllText(operands) || (constants.length > 0 && !constants.some((constant) => isTimeText(constant.text))))
    return undefined
  const key = conversions.choose(text, (seen) => {
    if (!hasAny(seen, Seen.time)) return undefined
    const all = seen | factsOfConstants(constants)
    return `coalesce('@' || ${instantTemplate(timeTemplate(all), all)}, '=' || $1)`
  })
  return key === undefined ? undefined : operands.map(({ node }) => fromTemplate(key, node))
}

/** Returns the expressions to sort by in place of the operand. Values without a sort key come last, as text. */
export function sortOperands(conversions: Conversions, operand: Operand): SqlNode[] {
  const json = jsonLineage(operand.lineage)
  const isMixed = (seen: number): boolean => hasAny(seen, Seen.number) && !hasOnly(seen, NUMBERS)
  const { node, lineage } = conversions.fromJson(
    operand,
    json && conversions.choose(json, isMixed) ? 'text' : 'ordered',
  )
  const key = sortKeyOf(conversions, lineage, true)
  if (key === undefined) return [node]
  const hasOthers = conversions.choose(textLineage(lineage)!, (seen) => !hasOnly(seen, NUMBERS | Seen.emptyText))
  const others = hasOthers && key !== WORDS_AND_NUMBERS_KEY ? [`CASE WHEN ${key} IS NULL THEN $1 END`] : []
  return [key, ...others].map((template) => fromTemplate(template, node))
}

/** Like `Conversions.sortKey`, for a value of any type. The members of a row or list can get no key. */
export function sortKeyOf(conversions: Conversions, lineage: Lineage, keepsOthers = false): string | undefined {
  if (lineage?.kind !== 'field') conversions.refuseTextOrder(lineage, 'the order of rows or lists')
  const text = textLineage(lineage)
  return text && conversions.sortKey(text, keepsOthers)
}
