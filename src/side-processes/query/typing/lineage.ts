// The lineage of an SQL expression says which fields of which topics its values come from. By it, a query converts JSON
// and text to the type of their values, even behind aliases and subqueries. An undefined lineage means that the source
// is unknown.

import { quoteExcerpt } from '#foundation/schemas/errors.ts'
import { foldName } from '../engine/syntax-tree.ts'
import type { TopicField } from './field.ts'

export interface FieldLineage {
  readonly kind: 'field'
  /** Several after a UNION, a CASE or `coalesce`. */
  readonly fields: readonly TopicField[]
  /**
   * The values' SQL type. `column`: that of the fields. `json`: JSON. `extracted`: the text that `->>` returns. `text`
   * and `typed`: the type that a path into JSON was given, which is VARCHAR or another one. `computed`: that of
   * arithmetic on the fields.
   */
  readonly form: 'column' | 'json' | 'extracted' | 'text' | 'typed' | 'computed'
  /** True for JSON that `->` or a JSON function returned. */
  readonly isExplicit?: boolean
  /** True if the expression has an aggregate function. */
  readonly isAggregate?: boolean
  /** True for numbers in strings that went through `replace` or `trim`, so that the facts miss their spelling. */
  readonly isEdited?: boolean
}

export const fieldText = ({ fields: [field] }: FieldLineage): string =>
  `The field ${quoteExcerpt(field!.path)} of ${field!.use.topic}`

export interface NamedLineage {
  readonly name: string
  readonly lineage: Lineage
}

export type Lineage =
  | FieldLineage
  | { readonly kind: 'list'; readonly element: Lineage }
  | { readonly kind: 'struct'; readonly members: readonly NamedLineage[] }
  | undefined

export function lineageOfFields(candidates: readonly (TopicField | undefined)[]): FieldLineage | undefined {
  const fields = [...new Set(candidates)].filter((field) => field !== undefined)
  if (fields.length === 0) return undefined
  return { kind: 'field', fields, form: fields.some(({ isJson }) => isJson) ? 'json' : 'column' }
}

export const jsonLineage = (lineage: Lineage): FieldLineage | undefined =>
  lineage?.kind === 'field' && lineage.form === 'json' ? lineage : undefined

export function textLineage(lineage: Lineage): FieldLineage | undefined {
  if (lineage?.kind !== 'field') return undefined
  const { form, fields } = lineage
  // A UNION of text and numbers is text.
  const kinds = form === 'column' ? fields.map(({ type }) => type?.kind ?? '') : []
  const hasText =
    kinds.includes('VARCHAR') && kinds.every((kind) => /VARCHAR|INT(?!ERVAL)|DOUBLE|FLOAT|DECIMAL/.test(kind))
  const isText = hasText || form === 'extracted' || form === 'text'
  return isText ? lineage : undefined
}

export const findNamed = <Named extends NamedLineage>(all: readonly Named[], name: string): Named | undefined =>
  all.find((column) => foldName(column.name) === foldName(name))

export function memberLineage(lineage: Lineage, name: string): Lineage {
  if (lineage?.kind === 'struct') return findNamed(lineage.members, name)?.lineage
  return stepLineage(lineage, (field) => field.member(name, lineage?.kind === 'field' && lineage.isExplicit))
}

export function elementLineage(lineage: Lineage): Lineage {
  if (lineage?.kind === 'list') return lineage.element
  return stepLineage(lineage, (field) => field.elements(lineage?.kind === 'field' && lineage.isExplicit))
}

function stepLineage(lineage: Lineage, step: (field: TopicField) => TopicField | undefined): Lineage {
  if (lineage?.kind !== 'field' || (lineage.form !== 'column' && lineage.form !== 'json')) return undefined
  const inner = lineageOfFields(lineage.fields.map(step))
  return inner && { ...lineage, fields: inner.fields, form: lineage.form === 'json' ? 'json' : inner.form }
}

/** The members of a struct, as `s.*` and `unnest(s)` list them. */
export function membersOf(lineage: Lineage): readonly NamedLineage[] | undefined {
  if (lineage?.kind !== 'field') return lineage?.kind === 'struct' ? lineage.members : undefined
  const { type } = lineage.fields[0]!
  if (lineage.form !== 'column' || type?.kind !== 'STRUCT') return undefined
  useWhole(lineage)
  return type.fields.map(({ name }) => ({ name, lineage: memberLineage(lineage, name) }))
}

/** The lineage of a value that is any one of these. */
export function mergedLineage(all: readonly Lineage[]): Lineage {
  const known = all
    .filter((lineage) => lineage !== undefined)
    .filter((lineage) => lineage.kind !== 'field' || lineage.form !== 'computed')
  if (known.length === 0) return computedLineage(all)
  if (known.length <= 1) return known[0]
  if (known.every((lineage) => lineage.kind === 'field')) {
    const forms = new Set(known.map(({ form }) => form))
    const isText = known.every((lineage) => textLineage(lineage) !== undefined)
    const mixed = forms.has('json') ? 'json' : isText || forms.has('extracted') ? 'extracted' : 'typed'
    const fields = [...new Set(known.flatMap((lineage) => lineage.fields))]
    const isAggregate = known.some((lineage) => lineage.isAggregate === true)
    const isEdited = known.some((lineage) => lineage.isEdited === true)
    return { ...known[0]!, fields, form: forms.size === 1 ? known[0]!.form : mixed, isAggregate, isEdited }
  }
  if (known.some(({ kind }) => kind === 'list'))
    return { kind: 'list', element: mergedLineage(known.map(elementLineage)) }
  const byName = Map.groupBy(
    known.flatMap((lineage) => membersOf(lineage) ?? []),
    ({ name }) => foldName(name),
  )
  const members = [...byName].map(([name, same]) => ({
    name,
    lineage: mergedLineage(same.map((column) => column.lineage)),
  }))
  return { kind: 'struct', members }
}

export function computedLineage(operands: readonly Lineage[]): Lineage {
  const lineage = lineageOfFields(operands.flatMap(fieldsIn))
  return lineage && { ...lineage, form: 'computed' }
}

/** The value itself, or all that its lists and structs hold. */
export function leavesOf(lineage: Lineage): readonly FieldLineage[] {
  if (lineage === undefined) return []
  if (lineage.kind === 'list') return leavesOf(lineage.element)
  if (lineage.kind === 'struct') return lineage.members.flatMap((member) => leavesOf(member.lineage))
  const inner = lineage.form === 'column' ? lineage.fields.flatMap((field) => field.inner()) : []
  return inner.length === 0 ? [lineage] : inner.flatMap((field) => leavesOf(lineageOfFields([field])))
}

export function fieldsIn(lineage: Lineage): readonly TopicField[] {
  if (lineage === undefined) return []
  if (lineage.kind === 'field') return lineage.fields
  return lineage.kind === 'list'
    ? fieldsIn(lineage.element)
    : lineage.members.flatMap((member) => fieldsIn(member.lineage))
}

/** Notes that the result depends on every field inside the value. */
export function useWhole(lineage: Lineage): void {
  for (const { use, path, hasStruct } of fieldsIn(lineage)) if (hasStruct) use.wholePaths.add(path)
}

/** Notes that the statement compares the values of these fields, or passes them to a function. */
export function examine(lineage: Lineage): void {
  for (const { use, path } of fieldsIn(lineage)) use.examinedPaths.add(path)
}
