// Rewrites a function call in an SQL query, so that arguments in JSON or text are used as the numbers, times or lists
// that they hold. It also finds the result's lineage. Conversions are chosen by the facts about the lineage's fields.

import { foldName, type SqlNode } from '../engine/syntax-tree.ts'
import { expectsQuotes, isNumeric, sortKeyOf } from './comparisons.ts'
import type { Conversions } from './conversions.ts'
import { type FunctionKind, functionKindOf, ordersArguments } from './function-kinds.ts'
import {
  computedLineage,
  elementLineage,
  examine,
  jsonLineage,
  type Lineage,
  lineageOfFields,
  memberLineage,
  mergedLineage,
  textLineage,
  useWhole,
} from './lineage.ts'
import { hasAny, Seen } from './seen-values.ts'
import { constantOf, fromTemplate, type Operand } from './templates.ts'

export interface CallContext {
  readonly conversions: Conversions
  /** Returns the operand as JSON again, if it was given a type. */
  readonly asJson: (operand: Operand) => Operand
}

/** These functions do not look into their arguments. */
const PASSING_KINDS: ReadonlySet<FunctionKind | undefined> = new Set([
  'takesAnything',
  'returnsFirstArgument',
  'returnsAnyArgument',
  'collects',
  'packsRow',
  'packsStruct',
  'extracts',
  'unnests',
  'mapsList',
  'keepsList',
  'byMinOrMax',
] as const)

/** The functions with which a query removes grouping marks, currencies and spaces from numbers in strings. */
const EDITS_NUMBERS = /^([lr]?trim|(regexp_)?replace|translate)$/
const KEEPS_NUMBER_TYPE = /^([-+*%@]|sum|abs|round|trunc)$/

function withArguments(call: SqlNode, nodes: readonly SqlNode[]): SqlNode {
  const args = call.arguments ?? []
  const keepingAlias = (node: SqlNode, i: number): SqlNode => ({ ...node, alias: args[i]?.expression.alias ?? '' })
  return { ...call, arguments: nodes.map((node, i) => ({ name: '', ...args[i], expression: keepingAlias(node, i) })) }
}

/** `operands` are the call's arguments. If it takes a lambda, its list has been converted. */
export function typedCall(context: CallContext, call: SqlNode, operands: readonly Operand[]): Operand {
  const { conversions } = context
  const name = foldName(call.function_name)
  const kind = functionKindOf(name)
  const [first, ...rest] = operands
  const result = (operands: readonly Operand[], lineage?: Lineage): Operand => {
    if (lineage === undefined && name !== 'count') for (const operand of operands) useWhole(operand.lineage)
    const nodes = operands.map(({ node }) => node)
    return { node: withArguments(call, nodes), lineage }
  }
  const computed = KEEPS_NUMBER_TYPE.test(name) ? computedLineage(operands.map(({ lineage }) => lineage)) : undefined
  const each = (convert: (operand: Operand) => Operand): Operand => result(operands.map(convert), computed)
  if (first === undefined) return result([])
  if (!PASSING_KINDS.has(kind)) for (const { lineage } of operands) examine(lineage)
  if (EDITS_NUMBERS.test(name) && !expectsQuotes(operands)) return editedText(conversions, call, operands)
  switch (kind) {
    case 'extractsJson':
    case 'extractsText': {
      const { node, lineage } = extraction(context, first, rest[0]?.node, kind === 'extractsText')
      return result([{ node, lineage: first.lineage }, ...rest], lineage)
    }
    case 'takesJson':
      return each(context.asJson)
    case 'takesAnything':
      return result(operands)
    case 'takesNumbers':
      return each((operand) => conversions.textToNumber(conversions.fromJson(operand, 'number')))
    case 'takesNumbersOrTimes':
      return each((operand) =>
        conversions.textToTime(conversions.textToNumber(conversions.fromJson(operand, 'ordered'), true)),
      )
    case 'takesTimes':
      return each((operand) => conversions.textToTime(conversions.fromJson(operand, 'any')))
    case 'takesText':
      return each((operand) =>
        expectsQuotes(operands) ? (operand.untyped ?? operand) : conversions.fromJson(textOf(operand), 'text'),
      )
    case 'returnsFirstArgument': {
      const aligned = alternatives(conversions, operands)
      return result(aligned, aligned[0]!.lineage)
    }
    case 'returnsAnyArgument': {
      const [conditions, values] = name === 'if' ? [[conversions.fromJson(first, 'boolean')], rest] : [[], operands]
      const aligned = alternatives(conversions, values)
      return result([...conditions, ...aligned], mergedLineage(aligned.map(({ lineage }) => lineage)))
    }
    case 'packsRow':
      return result(operands, { kind: 'struct', members: operands.map(({ lineage }) => ({ name: '', lineage })) })
    case 'collects':
      return result(operands, { kind: 'list', element: mergedLineage(operands.map(({ lineage }) => lineage)) })
    case 'packsStruct':
      return packedStruct(call, operands)
    case 'extracts': {
      const key = constantOf(rest[0]?.node)
      const container = key?.kind === 'text' ? first : conversions.toList(first, true)
      return result(
        [container, ...rest],
        key?.kind === 'text' ? memberLineage(first.lineage, key.text) : elementLineage(container.lineage),
      )
    }
    case 'minOrMax':
      return minOrMax(conversions, call, first, rest)
    case 'byMinOrMax': {
      const by = rest.slice(0, 1).map((operand) => withSortKey(conversions, operand))
      const lineage = rest.length > 1 ? ({ kind: 'list', element: first.lineage } as const) : first.lineage
      return result([first, ...by, ...rest.slice(1)], lineage)
    }
    case 'leastOrGreatest':
      return leastOrGreatest(conversions, call, operands)
    case 'sortsValues':
      return result([conversions.toOrderedValue(first), ...rest])
    case 'takesListOrText':
      return result([conversions.toList(first, false), ...rest.map((operand) => conversions.fromJson(operand, 'any'))])
    case undefined:
      return each((operand) => conversions.fromJson(operand, 'any'))
    default: {
      const list = conversions.toList(first, true)
      const element = elementLineage(list.lineage)
      if (kind === 'sortsList' || aggregatesByOrder(name, rest)) conversions.refuseTextOrder(element, name)
      const lineages = {
        unnests: element,
        mapsList: { kind: 'list', element: rest[0]?.lineage },
        keepsList: list.lineage,
      } as const
      return result([list, ...rest], kind === 'sortsList' || kind === 'takesList' ? undefined : lineages[kind])
    }
  }
}

/**
 * DuckDB names an unnamed struct member after its column. A converted operand is no longer a column, so name it
 * explicitly.
 */
function packedStruct(call: SqlNode, operands: readonly Operand[]): Operand {
  const named = call.arguments!.map((argument) => ({
    ...argument,
    name: argument.name || (argument.expression.column_names?.at(-1) ?? ''),
  }))
  const members = named.map(({ name }, i) => ({ name, lineage: operands[i]!.lineage }))
  const nodes = operands.map(({ node }) => node)
  return { node: withArguments({ ...call, arguments: named }, nodes), lineage: { kind: 'struct', members } }
}

/** Text functions take no numbers, so a path that has numbers is read as text. */
const textOf = (operand: Operand): Operand =>
  operand.lineage?.kind === 'field' && operand.lineage.form === 'typed'
    ? { node: fromTemplate('CAST($1 AS VARCHAR)', operand.node), lineage: undefined }
    : operand

/**
 * Converts values of which one becomes the result, as in CASE. DuckDB would parse a text constant beside JSON as JSON.
 */
export function alternatives(conversions: Conversions, operands: readonly Operand[]): Operand[] {
  const hasText = operands.some(({ node, lineage }) => {
    const constant = constantOf(node)
    return constant?.kind === 'text' ? !/^[[{"]/.test(constant.text) : textLineage(lineage) !== undefined
  })
  return operands.map((operand) => (hasText ? conversions.fromJson(operand, 'text') : operand))
}

const JSON_PATH_STEP = /\.(?:"([^"]*)"|([^.[*"]+))|\[(?:#?-)?\d+\]/y

/** Returns the names in a path of `->`, with undefined for an index. Returns undefined unless it selects one value. */
function stepsOf(path: SqlNode | undefined): (string | undefined)[] | undefined {
  const constant = constantOf(path)
  if (constant?.kind !== 'text') return constant && [undefined]
  const { text } = constant
  if (text.startsWith('/'))
    return text
      .split('/')
      .slice(1)
      .map((step) => (/^\d+$/.test(step) ? undefined : step))
  if (!text.startsWith('$')) return [text]
  const steps = [...text.slice(1).matchAll(new RegExp(JSON_PATH_STEP, 'gy'))]
  const isComplete = steps.reduce((length, [step]) => length + step.length, 1) === text.length
  return isComplete ? steps.map(([, quoted, bare]) => quoted ?? bare) : undefined
}

/** For `->` and `->>`: returns their left operand, and the lineage of their result. */
export function extraction(
  context: CallContext,
  operand: Operand,
  path: SqlNode | undefined,
  isText: boolean,
): Operand {
  const steps = stepsOf(path)
  // A string that holds JSON is parsed, as it would be in a column of its own.
  const isString = operand.lineage?.kind === 'field' && operand.lineage.form === 'text'
  if (isString && steps?.length !== 0) return { node: operand.node, lineage: undefined }
  const { node, lineage } = context.asJson(operand)
  const start =
    lineage?.kind === 'field' && lineage.form !== 'extracted' && lineage.form !== 'computed'
      ? lineageOfFields(lineage.fields)
      : undefined
  const root: Lineage = start && { ...start, form: 'json', isExplicit: true }
  const end = steps?.reduce<Lineage>(
    (at, step) => (step === undefined ? elementLineage(at) : memberLineage(at, step)),
    root,
  )
  // Observing a path finds a name that an object repeats.
  if (end?.kind === 'field' && jsonLineage(lineage) !== undefined && steps!.length > 0)
    for (const field of end.fields) field.watch()
  // The path `$` on a text column parses the text, so the result's type is not the field's.
  if (end?.kind !== 'field' || (steps!.length === 0 && textLineage(lineage))) return { node, lineage: undefined }
  return { node, lineage: isText ? { ...end, form: 'extracted' } : end }
}

/** As in `list_aggregate(prices, 'max')`. */
const aggregatesByOrder = (name: string, [aggregate]: readonly Operand[]): boolean =>
  name.includes('aggr') && ordersArguments(foldName(constantOf(aggregate?.node)?.text))

function editedText(conversions: Conversions, call: SqlNode, operands: readonly Operand[]): Operand {
  const texts = operands.map((operand) => conversions.fromJson(textOf(operand), 'text'))
  for (const { lineage } of texts) useWhole(lineage)
  const text = textLineage(texts[0]!.lineage)
  const isNumbers = (seen: number): boolean => hasAny(seen, Seen.mostlyNumbers) && !hasAny(seen, Seen.mostlyTimes)
  const isTraced = text !== undefined && conversions.choose(text, isNumbers, () => true)
  const nodes = texts.map(({ node }) => node)
  return { node: withArguments(call, nodes), lineage: isTraced ? { ...text, isEdited: true } : undefined }
}

function withSortKey(conversions: Conversions, operand: Operand): Operand {
  const { node, lineage } = conversions.fromJson(operand, 'ordered')
  return { node: fromTemplate(sortKeyOf(conversions, lineage) ?? '$1', node), lineage: undefined }
}

/** The result keeps its spelling: it is the text of the least or greatest time or number. */
function minOrMax(conversions: Conversions, call: SqlNode, operand: Operand, rest: readonly Operand[]): Operand {
  const { node, lineage: own } = conversions.fromJson(operand, 'ordered')
  const others = rest.map((operand) => operand.node)
  const plain = withArguments(call, [node, ...others])
  const lineage: Lineage = rest.length === 0 ? own : { kind: 'list', element: own }
  const key = sortKeyOf(conversions, own)
  if (key === undefined) return { node: plain, lineage }
  const name = `arg_${foldName(call.function_name)}`
  const byKey = withArguments({ ...call, function_name: name, qualified_name: { path: [name] } }, [
    node,
    fromTemplate(key, node),
    ...others,
  ])
  return { node: byKey, lineage }
}

function leastOrGreatest(conversions: Conversions, call: SqlNode, inputs: readonly Operand[]): Operand {
  const values = inputs.map((operand) => conversions.fromJson(operand, 'ordered'))
  const operands = values.some(isNumeric) ? values.map((value) => conversions.textToNumber(value)) : values
  const lineage = mergedLineage(operands.map((operand) => operand.lineage))
  const key = sortKeyOf(conversions, lineage)
  if (key === undefined)
    return {
      node: withArguments(
        call,
        operands.map(({ node }) => node),
      ),
      lineage,
    }
  const keyed = `CASE WHEN ${key} IS NOT NULL THEN struct_pack(k := ${key}, v := $1) END`
  const node = withArguments(
    call,
    operands.map((operand) => fromTemplate(keyed, operand.node)),
  )
  return { node: fromTemplate("struct_extract($1, 'v')", node), lineage }
}
