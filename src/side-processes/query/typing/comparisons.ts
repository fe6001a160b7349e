// Converts the operands of comparisons and sorts, so that numbers and times compare by their values and not by their
// text. The facts about the fields in an operand's lineage decide the conversion.
//
// A lineage's `form` gives the operand's SQL type: `column` is the fields' own type, `json` is JSON, and `typed` is the
// non-text type that a path into JSON was given. `Wanted` says what an operand that is JSON of mixed types must become.
// With `ordered` it becomes a number if any of its values is one, and with `any` only if all are.

import { isJson } from '../columns/json/cursor.ts'
import { survivesDouble } from '../columns/numbers.ts'
import type { SqlNode } from '../engine/syntax-tree.ts'
import { type Conversions, factsOf, instantTemplate, timeTemplate, UNWRAPPED, type Wanted } from './conversions.ts'
import { examine, type FieldLineage, jsonLineage, mergedLineage, textLineage, useWhole } from './lineage.ts'
import { hasAny, hasOnly, isTimeText, Seen, SeenValues } from './seen-values.ts'
import { type Constant, constantOf, fromTemplate, type Operand } from './templates.ts'

const NUMBER = /^-?\d+(\.\d+)?$/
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
  const isJsonConstant = ({ text }: Constant): boolean => /^[[{n]/.test(text) && isJson(Buffer.from(text))
  if (expectsQuotes(inputs) || (inputs.some(({ lineage }) => jsonLineage(lineage)) && constants.some(isJsonConstant))) {
    return inputs.map((operand) => (operand.untyped ?? operand).node)
  }
  if (inputs.some(({ lineage }) => lineage?.kind === 'struct')) return comparedRows(conversions, inputs, isOrdering)
  const wanted = wantedBy(inputs, constants, isOrdering)
  if (wanted === 'any' && constants.length === inputs.length - 1)
    return inputs.map((operand) => spelledLike(constants, operand))
  const operands = inputs.map((operand) => conversions.fromJson(operand, wanted))
  const nodes = operands.map(({ node }) => node)
  const text = textLineage(mergedLineage(operands.map(({ lineage }) => textLineage(lineage))))
  if (text === undefined || wanted === 'boolean') return nodes
  if (wanted === 'number') return operands.map((operand) => conversions.textToNumber(operand, true).node)
  const times = isOrdering || operands.some(isTemporal) ? orderedTimes : equalTimes
  const converted = times(conversions, operands, constants, text)
  if (converted !== undefined || !isOrdering) return converted ?? nodes
  if (wanted === 'text') {
    if (constants.some((constant) => /\d/.test(constant.text))) conversions.warnOfOtherTimes(text)
    return nodes
  }
  if (conversions.choose(text, (seen) => hasAny(seen, Seen.number))) {
    const numbers = operands.map((operand) => conversions.fromJson(asJsonText(operand), 'number'))
    return numbers.map(({ node }) => (constantOf(node) === undefined ? node : fromTemplate(constantOf(node)!.text)))
  }
  conversions.warnOfUntypedText(text)
  return nodes
}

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
    for (const field of isOrdering && lineage?.kind === 'struct' ? lineage.members : []) {
      const text = textLineage(field.lineage) ?? jsonLineage(field.lineage)
      const problem = 'has numbers or times, which a comparison of rows compares as text. Cast them first.'
      if (text !== undefined)
        conversions.warnIf(
          text,
          (seen) => hasAny(seen, Seen.mostlyTimes | Seen.number),
          () => problem,
        )
    }
  }
  return rows.map(({ node }) => node)
}

function asJsonText(operand: Operand): Operand {
  const lineage = textLineage(operand.lineage)
  return lineage ? { node: fromTemplate('to_json($1)', operand.node), lineage: { ...lineage, form: 'json' } } : operand
}

function orderedTimes(
  conversions: Conversions,
  operands: readonly Operand[],
  constants: readonly Constant[],
  text: FieldLineage,
): SqlNode[] | undefined {
  const bounds = constants.map((constant) => constant.text)
  if (!bounds.every((bound) => SQL_TIME.test(bound) || new RegExp(TIME_PREFIX).test(bound))) {
    if (!bounds.some((bound) => /^\d{4}\D/.test(bound))) return undefined
    const problem = 'has times, but was compared as text, because the other side is no ISO 8601 time.'
    conversions.warnIf(
      text,
      (seen) => hasAny(seen, Seen.time),
      () => problem,
    )
    return undefined
  }
  const isCertain = operands.some(isTemporal) || bounds.some((bound) => SQL_TIME.test(bound))
  const isTimes = (seen: number): boolean => hasAny(seen, isCertain ? Seen.time : Seen.mostlyTimes)
  const time = conversions.choose(text, (seen) => (isTimes(seen) ? timeTemplate(seen) : undefined))
  if (time === undefined) {
    const problem =
      'has numbers, and was compared with a time as text. If they are Unix seconds, use to_timestamp(…::DOUBLE).'
    if (isCertain)
      conversions.warnIf(
        text,
        (seen) => hasAny(seen, Seen.number | Seen.numberText),
        () => problem,
      )
    return undefined
  }
  conversions.warnOfOtherText(text)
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
  const areAllText = operands.every(({ node, lineage }) => textLineage(lineage) ?? constantOf(node))
  if (!areAllText || (constants.length > 0 && !constants.some((constant) => isTimeText(constant.text))))
    return undefined
  const key = conversions.choose(text, (seen) => {
    if (!hasAny(seen, Seen.time)) return undefined
    const all = seen | factsOfConstants(constants)
    return `coalesce('@' || ${instantTemplate(timeTemplate(all), all)}, '=' || $1)`
  })
  return key === undefined ? undefined : operands.map(({ node }) => fromTemplate(key, node))
}

/**
 * Returns the expressions to sort by in place of the operand. Numbers and times come first, and then any other values
 * as text.
 */
export function sortOperands(conversions: Conversions, operand: Operand): SqlNode[] {
  const json = jsonLineage(operand.lineage)
  const isMixed = (seen: number): boolean => hasAny(seen, Seen.number) && !hasOnly(seen, Seen.number | Seen.numberText)
  const { node, lineage } = conversions.fromJson(
    operand,
    json && conversions.choose(json, isMixed) ? 'text' : 'ordered',
  )
  const text = textLineage(lineage)
  const key = text && conversions.sortKey(text)
  return key === undefined
    ? [node]
    : [fromTemplate(key, node), fromTemplate(`CASE WHEN ${key} IS NULL THEN $1 END`, node)]
}
