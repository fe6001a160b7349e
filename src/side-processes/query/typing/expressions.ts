// Rewrites one expression of an SQL query, so that JSON and text behave as the numbers or times that they hold. A path
// into JSON, such as `data.amount`, gets the type of its values, and the operands of comparisons, sorts and functions
// are converted with SQL templates. Each result has a lineage. Uses are also reported to `unproven`, which warns if a
// result may depend on a type that was inferred from other records.

import { foldName, selectNode, type SqlNode, sqlNodesIn, type SqlOrder } from '../engine/syntax-tree.ts'
import { QueryError } from '../result.ts'
import { alternatives, type CallContext, extraction, typedCall } from './calls.ts'
import { comparedOperands, sortOperands } from './comparisons.ts'
import type { Conversions } from './conversions.ts'
import { functionKindOf, isAggregateFunction, ordersArguments } from './function-kinds.ts'
import {
  elementLineage,
  examine,
  fieldsIn,
  fieldText,
  jsonLineage,
  leavesOf,
  type Lineage,
  memberLineage,
  mergedLineage,
  textLineage,
  useWhole,
} from './lineage.ts'
import { type Relation, Scope, useAllColumns } from './scope.ts'
import { hasAny, Seen } from './seen-values.ts'
import { constantOf, fromTemplate, mapExpressions, type Operand } from './templates.ts'
import { checkedZonelessCast, withOffsetsKept } from './time-offsets.ts'
import type { UnprovenUses } from './unproven.ts'

export interface StatementContext {
  readonly conversions: Conversions
  readonly unproven: UnprovenUses
  /** The expressions that have the index 0 somewhere in the statement, as the JSON of their trees. */
  readonly zeroBased: ReadonlySet<string>
  readonly query: (node: SqlNode, outer: Scope) => { readonly node: SqlNode; readonly relation: Relation }
}

const SCALAR_TYPE = /int|double|float|real|decimal|numeric|bool|date|time/
const ORDERING = /LESSTHAN|GREATERTHAN|BETWEEN/

export class ExpressionTyper {
  readonly scope: Scope
  readonly #statement: StatementContext
  readonly #conversions: Conversions
  readonly #unproven: UnprovenUses
  readonly #calls: CallContext

  constructor(statement: StatementContext, scope: Scope) {
    this.scope = scope
    this.#statement = statement
    this.#conversions = statement.conversions
    this.#unproven = statement.unproven
    this.#calls = { conversions: statement.conversions, asJson: (operand) => this.#asJson(operand) }
  }

  /** The result keeps the expression's alias. */
  typed(node: SqlNode): Operand {
    const bare = { ...node, alias: '' }
    const operand = isPath(bare) ? this.#typedPath(this.path(bare)) : this.#other(bare)
    for (const field of fieldsIn(operand.lineage)) field.noteUse()
    return { ...operand, node: { ...operand.node, alias: node.alias ?? '' } }
  }

  condition(node: SqlNode): SqlNode {
    return this.#conversions.fromJson(this.typed(node), 'boolean').node
  }

  /** For a key of GROUP BY or the like. `what` names the clause. */
  key(node: SqlNode, what: string): SqlNode {
    const operand = this.typed(node)
    this.#unproven.matched(operand.lineage, what)
    return operand.node
  }

  /** For an operand of a construct that has no rule. */
  unconverted(node: SqlNode, what: string): SqlNode {
    const operand = this.typed(node)
    this.#unproven.unconverted(operand.lineage, what)
    return operand.node
  }

  /** Notes that the relation's columns reach a construct whose operands cannot be converted. `what` names it. */
  useUntyped(relation: Relation, what: string): void {
    useAllColumns(relation)
    for (const { lineage } of relation.columns) {
      this.#unproven.untyped(lineage, what)
      for (const { use } of leavesOf(lineage).map(jsonLineage).flatMap(fieldsIn)) use.hasUntypedUse = true
    }
  }

  /** For operands that are ordered. COLUMNS stands for expressions that we don't see, so they get no sort key. */
  checkOrderedColumns(operands: readonly SqlNode[]): void {
    if (!sqlNodesIn(operands).some((node) => node.class === 'STAR' && node.columns === true)) return
    if (operands.some(({ class: kind }) => kind === 'CAST')) return
    for (const { lineage } of this.scope.sources.flatMap(({ columns }) => columns))
      this.#conversions.refuseTextOrder(textLineage(lineage) ?? jsonLineage(lineage), 'an expression over COLUMNS')
  }

  /**
   * Follows names and indexes without giving the result a type. `isInsideJson` says that the last step was one into
   * JSON.
   */
  path(node: SqlNode): Operand & { readonly isInsideJson?: boolean } {
    if (node.class === 'COLUMN_REF') {
      const { lineage: column, members = [] } = this.scope.resolve(node.column_names!) ?? {}
      const parent = members.slice(0, -1).reduce(memberLineage, column)
      if (members.length === 0) return { node, lineage: column }
      return { node, lineage: memberLineage(parent, members.at(-1)!), isInsideJson: jsonLineage(parent) !== undefined }
    }
    if (!isPath(node)) return this.#other(node)
    const parent = this.path(node.children![0]!)
    const key = this.typed(node.children![1]!).node
    const constant = constantOf(key)
    const json = jsonLineage(parent.lineage)
    const lineage =
      constant?.kind === 'text' ? memberLineage(parent.lineage, constant.text) : elementLineage(parent.lineage)
    const index = constant?.kind === 'text' ? key : this.#index(node, parent.lineage, key)
    return {
      node: { ...node, children: [parent.node, index] },
      lineage: json === undefined || constant !== undefined ? lineage : undefined,
      isInsideJson: json !== undefined,
    }
  }

  /** DuckDB counts from 1 in a list and from 0 in JSON, and one record can turn a list into JSON. */
  #index(path: SqlNode, array: Lineage, key: SqlNode): SqlNode {
    if (array?.kind !== 'field' || array.isExplicit === true) return key
    const index = Number(constantOf(key)?.text)
    const { zeroBased } = this.#statement
    const warn = (problem: string): void =>
      this.#conversions.warnIf(
        array,
        () => true,
        () => problem,
      )
    const advice = 'Use list_extract(…, i) to count from 1, or (… -> i) to count from 0.'
    const refusal = (problem: string) =>
      new QueryError('invalid-query', `${fieldText(array)} is JSON, ${problem}. ${advice}`)
    if (array.form !== 'json') {
      if (index !== 0 || array.fields[0]!.type?.kind !== 'LIST') return key
      throw new QueryError('invalid-query', `${fieldText(array)} is a list, whose first element is [1], not [0].`)
    } else if (index < 0) this.#unproven.indexed(array, false)
    else if (Number.isNaN(index)) {
      const isArray = this.#conversions.choose(array, (seen) => hasAny(seen, Seen.array) && !hasAny(seen, Seen.object))
      if (isArray) throw refusal('in which a computed index is ambiguous')
      warn('is JSON, in which a computed index counts from 0 and returns JSON. If you mean that, use (… -> i).')
    } else if (zeroBased.has(JSON.stringify(path.children![0])))
      warn(`is JSON, and has the index [0], so its indexes count from 0. ${advice}`)
    else if (zeroBased.size > 0) throw refusal(`and [${index}] is ambiguous beside the [0] of another array`)
    else {
      warn(`is JSON, whose indexes count from 1 here, as in a list. ${advice}`)
      return fromTemplate(String(index - 1))
    }
    return key
  }

  #typedPath({ isInsideJson, ...path }: Operand & { readonly isInsideJson?: boolean }): Operand {
    const json = isInsideJson === true ? jsonLineage(path.lineage) : undefined
    if (json === undefined || json.isExplicit === true) return path
    const typed = this.#conversions.typedPath(path, json)
    // If GROUP BY has the converted path, SQL allows only expressions over that, so derive the JSON form from it.
    const isGrouped = json.fields.some((field) => this.scope.groupedFields.has(field))
    return isGrouped ? { ...typed, untyped: this.#asJson({ node: typed.node, lineage: typed.lineage }) } : typed
  }

  #asJson(operand: Operand): Operand {
    const { node, lineage, untyped } = operand
    if (untyped !== undefined) return untyped
    if (lineage?.kind !== 'field' || (lineage.form !== 'text' && lineage.form !== 'typed')) return operand
    return { node: fromTemplate('to_json($1)', node), lineage: { ...lineage, form: 'json' } }
  }

  #compared(operands: readonly Operand[], isOrdering: boolean): SqlNode[] {
    this.#unproven.compared(operands, isOrdering)
    if (isOrdering) this.checkOrderedColumns(operands.map(({ node }) => node))
    return comparedOperands(this.#conversions, withOffsetsKept(operands), isOrdering)
  }

  #alternatives(nodes: readonly SqlNode[], what: string): Operand[] {
    const operands = nodes.map((node) => this.typed(node))
    this.#unproven.merged(operands, what)
    return alternatives(this.#conversions, operands)
  }

  #other(node: SqlNode): Operand {
    const compared = (nodes: readonly SqlNode[]): SqlNode[] =>
      this.#compared(
        nodes.map((node) => this.typed(node)),
        ORDERING.test(node.type!),
      )
    if (node.class === 'FUNCTION' || node.class === 'WINDOW') return this.#call(node)
    if (node.class === 'CAST') return this.#cast(node)
    if (node.class === 'CASE') return this.#case(node)
    if (node.class === 'SUBQUERY') return this.#subquery(node)
    if (node.class === 'LAMBDA') {
      const json = this.typed(node.lhs!)
      this.#unproven.extracted(json, node.expr)
      const { node: lhs, lineage } = extraction(this.#calls, json, node.expr, false)
      return { node: { ...node, lhs, expr: this.typed(node.expr!).node }, lineage }
    }
    if (node.class === 'COMPARISON') {
      const [left, right] = compared([node.left!, node.right!])
      return { node: { ...node, left: left!, right: right! }, lineage: undefined }
    }
    if (node.class === 'BETWEEN') {
      const [input, lower, upper] = compared([node.input!, node.lower!, node.upper!])
      return { node: { ...node, input: input!, lower: lower!, upper: upper! }, lineage: undefined }
    }
    if (node.type === 'COMPARE_IN' || node.type === 'COMPARE_NOT_IN') {
      return { node: { ...node, children: compared(node.children!) }, lineage: undefined }
    }
    if (node.type === 'OPERATOR_COALESCE') {
      const operands = this.#alternatives(node.children!, 'coalesce')
      return {
        node: { ...node, children: operands.map((operand) => operand.node) },
        lineage: mergedLineage(operands.map((operand) => operand.lineage)),
      }
    }
    if (node.type === 'ARRAY_SLICE') {
      const [whole, ...bounds] = node.children!.map((child) => this.typed(child))
      this.#unproven.indexed(whole!.lineage, true)
      const sliced = this.#conversions.toList(whole!, false)
      const lineage = textLineage(sliced.lineage) === undefined ? sliced.lineage : undefined
      return { node: { ...node, children: [sliced, ...bounds].map((operand) => operand.node) }, lineage }
    }
    if (node.class === 'COLLATE') {
      return {
        node: { ...node, child: this.#conversions.fromJson(this.typed(node.child!), 'text').node },
        lineage: undefined,
      }
    }
    if (node.class === 'STAR') {
      for (const source of this.scope.sources) this.useUntyped(source, 'an expression over COLUMNS')
      return { node, lineage: undefined }
    }
    if (/^OPERATOR_IS_(NOT_)?NULL$/.test(node.type!)) {
      const tested = this.typed(node.children![0]!)
      this.#unproven.testedForNull(tested.lineage, 'IS NULL')
      return { node: { ...node, children: [tested.node] }, lineage: undefined }
    }
    const isLogical = node.class === 'CONJUNCTION' || node.type === 'OPERATOR_NOT'
    return {
      node: mapExpressions(node, (child) =>
        isLogical ? this.condition(child) : this.unconverted(child, 'an operator'),
      ),
      lineage: undefined,
    }
  }

  /** A cast to another type than text says what the path holds, so its values are not checked. */
  #cast(node: SqlNode): Operand {
    const type = foldName(node.type_expr?.type_name)
    const isText = /^(varchar|text|string)$/.test(type)
    const child = node.child!
    const path = isPath(child) && !isText ? this.path(child) : undefined
    const isGrouped = jsonLineage(path?.lineage)?.fields.some((field) => this.scope.groupedFields.has(field)) === true
    const operand = path !== undefined && !isGrouped ? path : this.typed(child)
    for (const field of fieldsIn(operand.lineage)) field.noteUse()
    useWhole(operand.lineage)
    examine(operand.lineage)
    this.#unproven.cast(node, operand.lineage)
    const inner = path?.isInsideJson === true ? jsonLineage(path.lineage) : undefined
    if (inner !== undefined) this.#conversions.warnOfMissingPath(inner)
    if (type !== 'json') {
      const isColumn = jsonLineage(operand.lineage)?.isExplicit !== true
      const converted = isText && isColumn ? this.#conversions.fromJson(operand, 'text') : operand
      const cast = { ...node, child: checkedZonelessCast(this.#conversions, type, converted) }
      if (!isColumn || !jsonLineage(converted.lineage) || !SCALAR_TYPE.test(type))
        return { node: cast, lineage: undefined }
      // DuckDB is stricter with a string in JSON than with text, and TRY_CAST would hide that.
      const ofString = { ...node, child: fromTemplate("($1 ->> '$')", operand.node) }
      return {
        node: fromTemplate(`CASE WHEN starts_with($1, '"') THEN $2 ELSE $3 END`, operand.node, ofString, cast),
        lineage: undefined,
      }
    }
    const json = this.#asJson(operand)
    const { lineage } = json
    // A cast of text to JSON parses it, so what is known of the field's values does not apply to the result.
    const isKept =
      jsonLineage(lineage) !== undefined ||
      (lineage?.kind === 'field' && lineage.form === 'column' && !textLineage(lineage))
    return {
      node: { ...node, child: json.node },
      lineage: isKept && lineage?.kind === 'field' ? { ...lineage, form: 'json' } : undefined,
    }
  }

  #case(node: SqlNode): Operand {
    const checks = node.case_checks!
    const results = this.#alternatives([...checks.map((check) => check.then_expr), node.else_expr!], 'CASE')
    const case_checks = checks.map((check, i) => ({
      when_expr: this.condition(check.when_expr),
      then_expr: results[i]!.node,
    }))
    return {
      node: { ...node, case_checks, else_expr: results.at(-1)!.node },
      lineage: mergedLineage(results.map((result) => result.lineage)),
    }
  }

  #subquery(node: SqlNode): Operand {
    const { node: inner, relation } = this.#statement.query(node.subquery!.node, this.scope)
    const subquery = { ...node.subquery, node: inner }
    const column = relation.columns[0]
    if (node.subquery_type !== 'ANY') {
      return { node: { ...node, subquery }, lineage: node.subquery_type === 'SCALAR' ? column?.lineage : undefined }
    }
    const value: SqlNode = { class: 'POSITIONAL_REFERENCE', type: 'POSITIONAL_REFERENCE', index: 1 }
    const operands = [this.typed(node.child!), { node: value, lineage: column?.lineage }]
    const [child, converted] = this.#compared(operands, ORDERING.test(node.comparison_type!))
    const selected = converted === value ? inner : selectFrom(inner, [converted!])
    return { node: { ...node, child: child!, subquery: { ...subquery, node: selected } }, lineage: undefined }
  }

  #call(node: SqlNode): Operand {
    const {
      arguments: args = [],
      orders,
      arg_orders,
      order_bys,
      filter,
      partitions,
      ...rest
    } = this.#withReceiver(node)
    const call: SqlNode = {
      ...mapExpressions(rest, (child) => this.typed(child).node),
      arguments: args,
      ...(partitions && { partitions: partitions.map((partition) => this.key(partition, 'PARTITION BY')) }),
      ...(orders && { orders: this.#orders(orders, node) }),
      ...(arg_orders && { arg_orders: this.#orders(arg_orders, {}) }),
      ...(order_bys && { order_bys: { ...order_bys, orders: this.#orders(order_bys.orders ?? [], node) } }),
      ...(filter && { filter: this.condition(filter) }),
    }
    const name = foldName(call.function_name)
    const takesLambda = /transform|apply|filter|reduce/.test(name) && functionKindOf(name) !== 'takesJson'
    const operands: Operand[] = []
    for (const { expression } of args) {
      if (takesLambda && expression.class === 'LAMBDA' && operands.length === 1) {
        operands[0] = this.#conversions.toList(operands[0]!, true)
        operands.push(this.#lambda(expression, elementLineage(operands[0].lineage), name.includes('reduce')))
      } else operands.push(this.typed(expression))
    }
    this.#unproven.called(call, operands)
    if (ordersArguments(name)) this.checkOrderedColumns(operands.map((operand) => operand.node))
    const result = typedCall(this.#calls, call, operands)
    const isAggregate = call.class === 'FUNCTION' && isAggregateFunction(name) && result.lineage?.kind === 'field'
    return isAggregate ? { node: result.node, lineage: { ...result.lineage, isAggregate } } : result
  }

  /**
   * The order of a window or an aggregate. A RANGE with a distance takes one expression, and so does WITHIN GROUP,
   * which returns it.
   */
  #orders(orders: readonly SqlOrder[], call: SqlNode): SqlOrder[] {
    const conversions = this.#conversions
    const name = foldName(call.function_name)
    return orders.flatMap((order) => {
      const operand = this.typed(order.expression)
      this.#unproven.ordered(operand.lineage, 'ORDER BY')
      this.checkOrderedColumns([operand.node])
      const hasDistance = /EXPR_\w+_RANGE/.test(`${call.start} ${call.end}`)
      if (!hasDistance && (call.class !== 'FUNCTION' || !/^(quantile|percentile|mode)/.test(name))) {
        return sortOperands(conversions, operand).map((expression) => ({ ...order, expression }))
      }
      const value = name === 'mode' ? conversions.fromJson(operand, 'ordered') : conversions.toOrderedValue(operand)
      return { ...order, expression: (hasDistance ? conversions.textToTime(value) : value).node }
    })
  }

  /** `a.b.lower()` means `lower(a.b)`. */
  #withReceiver(call: SqlNode): SqlNode {
    const names = call.qualified_name?.path.slice(0, -1) ?? []
    if (names.length === 0 || this.scope.lineageOf(names) === undefined) return call
    const expression = { class: 'COLUMN_REF', type: 'COLUMN_REF', column_names: names }
    const unqualified = { schema: '', catalog: '', qualified_name: { path: [call.function_name!] } }
    return { ...call, ...unqualified, arguments: [{ name: '', expression }, ...(call.arguments ?? [])] }
  }

  /** Only in `list_reduce` is the second parameter an element too. */
  #lambda(node: SqlNode, element: Lineage, isReducing: boolean): Operand {
    const scope = new Scope(this.scope, this.scope.groupedFields)
    for (const [i, parameter] of (
      node.lhs!.arguments?.map((argument) => argument.expression) ?? [node.lhs!]
    ).entries()) {
      scope.aliases.push({
        name: parameter.column_names?.[0] ?? '',
        lineage: i === (isReducing ? 1 : 0) ? element : undefined,
      })
    }
    const body = new ExpressionTyper(this.#statement, scope).typed(node.expr!)
    return { node: { ...node, expr: body.node }, lineage: body.lineage }
  }
}

export const isPath = ({ class: kind, type }: SqlNode): boolean =>
  kind === 'COLUMN_REF' || type === 'ARRAY_EXTRACT' || type === 'STRUCT_EXTRACT'

export function selectFrom(query: SqlNode, select_list: readonly SqlNode[]): SqlNode {
  return selectNode(select_list, { type: 'SUBQUERY', subquery: { node: query } })
}
