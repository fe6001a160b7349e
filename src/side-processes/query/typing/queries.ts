// Typing: rewrites an SQL query so that JSON and text compare by their values. DuckDB alone would sort the JSON number
// 10 before 9, and compare ISO 8601 times as text. README.md has the rules.
//
// This file walks the query clause by clause. It follows each column's lineage through subqueries, joins and set
// operations. Conversions are chosen from the values seen in those fields, and are inserted as templates. A relation is
// partial if we don't know all its columns.

import { foldName, type SqlNode, type SqlOrder, sqlNodesIn } from '../engine/syntax-tree.ts'
import { sortOperands } from './comparisons.ts'
import { Conversions } from './conversions.ts'
import { ExpressionTyper, isPath, selectFrom, type StatementContext } from './expressions.ts'
import type { TopicUse } from './field.ts'
import {
  fieldsIn,
  findNamed,
  jsonLineage,
  lineageOfFields,
  membersOf,
  mergedLineage,
  type NamedLineage,
  textLineage,
} from './lineage.ts'
import { pivoted, summarized } from './reshaping.ts'
import { type Relation, Scope, type Source, useAllColumns } from './scope.ts'
import { constantOf, fromTemplate, hasTemplates, mapExpressions, type Operand } from './templates.ts'
import { UnprovenUses } from './unproven.ts'

export interface TypedStatement {
  /** It may have templates. */
  readonly tree: SqlNode
  readonly conversions: Conversions
}

interface TypedQuery {
  readonly node: SqlNode
  readonly relation: Relation
}

/** A column of a select list, with an expression that ORDER BY can use for it. */
interface Selected extends NamedLineage {
  readonly node: SqlNode | undefined
}

const UNKNOWN: Relation = { columns: [], topics: [], isPartial: true }

/** Also notes in `topics` what the statement needs from each. */
export function typeStatement(tree: SqlNode, topics: readonly TopicUse[]): TypedStatement {
  const typer = new QueryTyper(tree, topics)
  const { node, relation } = typer.query(tree, new Scope())
  useAllColumns(relation)
  for (const { lineage } of relation.columns) typer.unproven.shown(lineage)
  return { tree: node, conversions: typer.conversions }
}

class QueryTyper implements StatementContext {
  readonly conversions = new Conversions()
  readonly unproven = new UnprovenUses(this.conversions)
  readonly zeroBased: ReadonlySet<string>
  readonly #topics: readonly TopicUse[]

  constructor(tree: SqlNode, topics: readonly TopicUse[]) {
    this.#topics = topics
    const zeros = sqlNodesIn(tree).filter(
      ({ type, children }) =>
        type === 'ARRAY_EXTRACT' &&
        constantOf(children![1])?.kind === 'number' &&
        constantOf(children![1])!.text === '0',
    )
    this.zeroBased = new Set(zeros.map(({ children }) => JSON.stringify(children![0])))
  }

  query(original: SqlNode, outer: Scope): TypedQuery {
    const scope = new Scope(outer)
    const map = (original.cte_map?.map ?? []).map(({ key, value }) => {
      const { node, relation } = this.query(value.query_node!, scope)
      scope.ctes.set(foldName(key), renamed(relation, value.aliases))
      return { key, value: { ...value, query_node: node } }
    })
    const node = { ...original, cte_map: { map } }
    return node.type === 'SELECT_NODE' ? this.#select(node, scope) : this.#setOperation(node, scope)
  }

  #setOperation(original: SqlNode, scope: Scope): TypedQuery {
    const parts: TypedQuery[] = []
    for (const part of original.children ?? [original.left!, original.right!]) {
      parts.push(this.query(part, scope))
      if (original.cte_name !== undefined)
        scope.ctes.set(foldName(original.cte_name), renamed(parts[0]!.relation, original.aliases))
    }
    const relations = parts.map((part) => part.relation)
    const all = parts.flatMap(({ node: { select_list }, relation: { columns } }) =>
      columns.map((column, i) => ({
        ...column,
        i,
        node: select_list?.length === columns.length ? select_list[i]! : {},
      })),
    )
    const groups = Map.groupBy(all, ({ name, i }) => (original.setop_type === 'UNION_BY_NAME' ? foldName(name) : i))
    const relation = {
      columns: [...groups.values()].map((same) => ({
        name: same[0]!.name,
        lineage: mergedLineage(same.map((column) => column.lineage)),
      })),
      topics: relations.flatMap(({ topics }) => topics),
      isPartial: relations.some(({ isPartial }) => isPartial),
    }
    const what = original.setop_type?.split('_')[0] ?? 'UNION'
    for (const same of groups.values()) this.unproven.merged(same, what)
    if (what !== 'UNION' || (original.setop_all !== true && original.union_all !== true))
      this.#matchRows(relation, what)
    const nodes = parts.map((part) => part.node)
    const node =
      original.children === undefined
        ? { ...original, left: nodes[0]!, right: nodes[1]! }
        : { ...original, children: nodes }
    // The ORDER BY of a set operation takes only columns, so sort keys need a query around it.
    scope.sources.push({ ...relation, name: '' })
    const selected = relation.columns.map((column) => ({ ...column, node: columnNode('', column.name) }))
    const modifiers = this.#modifiers(node, new ExpressionTyper(this, scope), selected, relation)
    if (!modifiers.some(hasTemplates)) return { node, relation }
    return { node: { ...selectFrom({ ...node, modifiers: [] }, [fromTemplate('*')]), modifiers }, relation }
  }

  #matchRows(relation: Relation, what: string, keys = relation.columns): void {
    useAllColumns(relation)
    for (const { lineage } of keys) this.unproven.matched(lineage, what)
  }

  /** A field takes precedence over an alias, even if only one record has it. */
  #warnOfHiddenAliases(
    { select_list = [], where_clause, group_expressions, qualify }: SqlNode,
    from: Relation,
    scope: Scope,
  ): void {
    const namesIn = (tree: object): Set<string> =>
      new Set(
        sqlNodesIn(tree).flatMap(({ column_names = [] }) =>
          column_names.length === 1 ? foldName(column_names[0]) : [],
        ),
      )
    const used = namesIn([where_clause, group_expressions, qualify])
    for (const item of select_list) {
      const alias = foldName(item.alias)
      const field = used.has(alias) ? findNamed(from.columns, alias)?.lineage : undefined
      const isItself = ({ column_names: [first = '', second] = [] }: SqlNode): boolean =>
        foldName(scope.source(first) ? second : first) === alias
      if (field?.kind !== 'field' || !field.fields[0]!.use.isInferred([]) || sqlNodesIn(item).some(isItself)) continue
      this.conversions.warnIf(
        field,
        () => true,
        () => 'has the name of an alias, and was used in its place. Rename the alias.',
      )
    }
  }

  #select(original: SqlNode, scope: Scope): TypedQuery {
    const typer = new ExpressionTyper(this, scope)
    const { table: from_table, relation: from } = this.#table(original.from_table!, typer)
    const groups = original.group_expressions ?? []
    const groupsByAll = original.aggregate_handling === 'FORCE_AGGREGATES'
    for (const key of groups.length > 0 || groupsByAll ? [...groups, ...original.select_list!] : []) {
      const isOwn = isPath(key) && (groups.includes(key) ? !this.#isAlias(key, original) : true)
      for (const field of fieldsIn(isOwn ? jsonLineage(typer.path(key).lineage) : undefined))
        scope.groupedFields.add(field)
    }
    const selected: Selected[] = []
    const topics: TopicUse[] = []
    let isPartial = false
    const select_list = original.select_list!.map((item) => {
      const { node, relation, columns } = item.class === 'STAR' ? star(item, from, typer) : selectItem(item, typer)
      selected.push(...columns)
      topics.push(...relation.topics)
      isPartial ||= relation.isPartial
      return node
    })
    const relation = { columns: selected.map(withoutAggregate), topics, isPartial }
    const isDistinct = original.modifiers?.some(
      (modifier) => modifier.type === 'DISTINCT_MODIFIER' && !modifier.distinct_on_targets?.length,
    )
    if (isDistinct === true) this.#matchRows(relation, 'DISTINCT')
    if (groupsByAll)
      this.#matchRows(
        relation,
        'GROUP BY',
        selected.filter(({ lineage }) => lineage?.kind !== 'field' || lineage.isAggregate !== true),
      )
    for (const key of groups) this.unproven.matched(selected[Number(constantOf(key)?.text) - 1]?.lineage, 'GROUP BY')
    this.#warnOfHiddenAliases(original, from, scope)
    const { where_clause, having, qualify } = original
    const node: SqlNode = {
      ...original,
      from_table,
      select_list,
      group_expressions: groups.map((key) => typer.key(key, 'GROUP BY')),
      ...(where_clause && { where_clause: typer.condition(where_clause) }),
      ...(having && { having: typer.condition(having) }),
      ...(qualify && { qualify: typer.condition(qualify) }),
      modifiers: this.#modifiers(original, typer, selected, relation),
    }
    return { node, relation }
  }

  #isAlias({ column_names = [] }: SqlNode, { select_list = [] }: SqlNode): boolean {
    return select_list.some(({ alias }) => foldName(alias) === foldName(column_names.join('.')))
  }

  #modifiers(
    query: SqlNode,
    typer: ExpressionTyper,
    selected: readonly Selected[],
    { isPartial }: Relation,
  ): SqlNode[] {
    const selectedBy = (node: SqlNode): Selected | undefined => {
      if (node.column_names?.length === 1) return findNamed(selected, node.column_names[0]!)
      const position = node.index ?? (constantOf(node)?.kind === 'number' ? Number(constantOf(node)!.text) : 0)
      return isPartial ? undefined : selected[position - 1]
    }
    const sorted = (order: SqlOrder): SqlOrder[] => {
      const column = selectedBy(order.expression)
      if (column !== undefined && column.node === undefined) {
        this.conversions.refuseTextOrder(column.lineage, 'this ORDER BY')
        return [order]
      }
      const isAll = order.expression.class === 'STAR'
      if (isAll || (isPartial && constantOf(order.expression) !== undefined)) {
        const what = 'an ORDER BY of an unknown position'
        for (const source of typer.scope.sources) typer.useUntyped(source, what)
        for (const { lineage } of selected) this.conversions.refuseTextOrder(textLineage(lineage), what)
      }
      if (!isAll || order.expression.expr) typer.checkOrderedColumns([order.expression])
      const operand: Operand =
        column === undefined ? typer.typed(order.expression) : { node: column.node!, lineage: column.lineage }
      this.unproven.ordered(operand.lineage, 'ORDER BY')
      const keys = sortOperands(this.conversions, operand)
      // GROUP BY ALL accepts no expression over a group's key.
      const isKey =
        query.aggregate_handling === 'FORCE_AGGREGATES' &&
        operand.lineage?.kind === 'field' &&
        operand.lineage.isAggregate !== true
      return keys.map((key) => {
        if (key === operand.node) return column === undefined ? { ...order, expression: key } : order
        return { ...order, expression: isKey ? fromTemplate('any_value($1)', key) : key }
      })
    }
    return (query.modifiers ?? []).map((modifier) => {
      for (const key of modifier.distinct_on_targets ?? []) this.unproven.matched(selectedBy(key)?.lineage, 'DISTINCT')
      if (modifier.orders === undefined)
        return mapExpressions(modifier, (expression) =>
          selectedBy(expression) ? expression : typer.key(expression, 'DISTINCT'),
        )
      const [all] = modifier.orders
      if (all?.expression.class !== 'STAR' || all.expression.expr || isPartial)
        return { ...modifier, orders: modifier.orders.flatMap(sorted) }
      const position = (i: number): SqlNode => ({
        class: 'CONSTANT',
        type: 'VALUE_CONSTANT',
        literal: { kind: 'INTEGER', text: `${i + 1}` },
      })
      const orders = selected.flatMap((_, i) => sorted({ ...all, expression: position(i) }))
      return orders.some(hasTemplates) ? { ...modifier, orders } : modifier
    })
  }

  /** Adds the table's sources to the scope. `relation` is what `*` stands for. */
  #table(table: SqlNode, typer: ExpressionTyper): { table: SqlNode; relation: StarRelation } {
    const { scope } = typer
    const add = (changed: SqlNode, relation: Relation, name = ''): { table: SqlNode; relation: StarRelation } => {
      const source = { ...renamed(relation, table.column_name_alias), name: table.alias || name }
      scope.sources.push(source)
      return { table: changed, relation: starRelationOf(source) }
    }
    switch (table.type ?? '') {
      case 'EMPTY':
        return { table, relation: { columns: [], topics: [], isPartial: false } }
      case 'BASE_TABLE':
        return add(table, scope.cte(table.table_name!) ?? this.#topicRelation(table.table_name!), table.table_name)
      case 'SUBQUERY': {
        const { node, relation } = this.query(table.subquery!.node, scope)
        return add({ ...table, subquery: { ...table.subquery, node } }, relation)
      }
      case 'JOIN':
        return this.#join(table, typer)
      case 'TABLE_FUNCTION': {
        const { node, lineage } = typer.typed(table.function!)
        const name = foldName(table.function!.function_name)
        const isUnnest = name === 'unnest' && table.function!.arguments?.length === 1
        const columns =
          name === 'json_each'
            ? ['key', 'value', 'type'].map((name) => ({ name, lineage: undefined }))
            : [{ name, lineage }]
        return add({ ...table, function: node }, { columns, topics: [], isPartial: !isUnnest }, name)
      }
      case 'SHOW_REF': {
        const { node, relation } = this.query(table.query!, scope)
        const query = table.show_type === 'SUMMARY' ? summarized(this, typer, node, relation) : node
        return add({ ...table, query }, UNKNOWN)
      }
      case 'PIVOT': {
        const inner = new ExpressionTyper(this, new Scope(scope))
        const { table: source, relation } = this.#table(table.source!, inner)
        typer.useUntyped(relation, 'PIVOT')
        const { aggregates, columns } = pivoted(this, inner, table, relation)
        return add({ ...table, source, aggregates }, { columns, topics: [], isPartial: true })
      }
      default:
        return add(
          mapExpressions(table, (expression) => typer.unconverted(expression, 'VALUES')),
          UNKNOWN,
        )
    }
  }

  #join(join: SqlNode, typer: ExpressionTyper): { table: SqlNode; relation: StarRelation } {
    const { sources } = typer.scope
    const left = this.#table(join.left!, typer)
    const leftSources = sources.length
    const right = this.#table(join.right!, typer)
    const sides = [left.relation, right.relation]
    const topics = sides.flatMap((side) => side.topics)
    const isNatural = join.ref_type === 'NATURAL'
    if (isNatural) sides.forEach(useAllColumns)
    for (const name of join.using_columns ?? []) for (const topic of topics) topic.expectColumn(name)
    const table = {
      ...join,
      left: left.table,
      right: right.table,
      ...(join.condition && { condition: typer.condition(join.condition) }),
    }
    const shared = new Set(
      (isNatural ? left.relation.columns.map(({ name }) => name) : (join.using_columns ?? [])).map(foldName),
    )
    for (const name of shared) {
      const pair = sides.flatMap((side) => findNamed(side.columns, name) ?? [])
      if (pair.length === 2) this.unproven.matched(mergedLineage(pair.map(({ lineage }) => lineage)), 'USING')
    }
    // The last column of USING is an inequality.
    for (const name of join.ref_type === 'ASOF' ? (join.using_columns?.slice(-1) ?? []) : [])
      for (const side of sides) this.conversions.refuseTextOrder(findNamed(side.columns, name)?.lineage, 'USING')
    if (join.join_type === 'SEMI' || join.join_type === 'ANTI') {
      sources.length = leftSources
      return { table, relation: left.relation }
    }
    const columns = [
      ...left.relation.columns,
      ...right.relation.columns.filter(({ name }) => !shared.has(foldName(name))),
    ]
    const relation = { columns, topics, isPartial: sides.some(({ isPartial }) => isPartial) }
    if (join.alias) sources.push({ ...relation, name: join.alias })
    return { table, relation }
  }

  #topicRelation(name: string): Relation {
    const use = this.#topics.find(({ topic }) => foldName(topic) === foldName(name))
    if (use === undefined) return UNKNOWN
    const columns = use.columns.map((field) => ({ name: field.name!, lineage: lineageOfFields([field]) }))
    return { columns, topics: [use], isPartial: false }
  }
}

interface StarRelation extends Relation {
  readonly columns: readonly Selected[]
}

interface SelectItem {
  readonly node: SqlNode
  readonly columns: readonly Selected[]
  readonly relation: Pick<Relation, 'topics' | 'isPartial'>
}

function columnNode(table: string, name: string): SqlNode | undefined {
  return name === ''
    ? undefined
    : { class: 'COLUMN_REF', type: 'COLUMN_REF', column_names: table === '' ? [name] : [table, name] }
}

const starRelationOf = (source: Source): StarRelation => ({
  ...source,
  columns: source.columns.map((column) => ({ ...column, node: columnNode(source.name, column.name) })),
})

function selectItem(item: SqlNode, typer: ExpressionTyper): SelectItem {
  const { node, lineage } = typer.typed(item)
  const name = item.alias || (item.column_names?.at(-1) ?? '')
  if (item.alias) typer.scope.aliases.push({ name, lineage })
  const hasStar = sqlNodesIn(item).some((node) => node.class === 'STAR' && node.columns === true)
  const naming = name === '' ? { namedAfter: JSON.stringify(item) } : { alias: name }
  const named = hasTemplates(node) && !hasStar ? { ...node, ...naming } : node
  const [argument, option] = foldName(item.function_name) === 'unnest' ? item.arguments! : []
  const members = argument && membersOf(option === undefined ? typer.typed(argument.expression).lineage : lineage)
  const columns = members?.map((member) => ({ ...member, node: undefined })) ?? [
    { name, lineage, node: { ...node, alias: '' } },
  ]
  return { node: named, columns, relation: { topics: [], isPartial: hasStar || option !== undefined } }
}

function star(item: SqlNode, from: StarRelation, typer: ExpressionTyper): SelectItem {
  const name = item.relation_name ?? ''
  const source = typer.scope.source(name)
  const members = name === '' || source !== undefined ? undefined : membersOf(typer.scope.lineageOf([name]))
  const ofStruct = { columns: members ?? [], topics: [], isPartial: members === undefined, name }
  const relation = name === '' ? from : starRelationOf(source ?? ofStruct)
  const replaced = (item.replace_list ?? []).map(({ key, value }) => ({ name: key, ...typer.typed(value) }))
  const excluded = new Set(
    [...(item.exclude_list ?? []), ...(item.qualified_exclude_list ?? []).map(({ column }) => column)].map(foldName),
  )
  for (const named of [...excluded, ...replaced.map((replacement) => replacement.name)])
    for (const topic of relation.topics) topic.expectColumn(named)
  const columns = relation.columns
    .filter((column) => !excluded.has(foldName(column.name)))
    .map((column) => ({
      ...column,
      ...findNamed(replaced, column.name),
      name: item.rename_list?.find(({ key }) => foldName(key.column) === foldName(column.name))?.value ?? column.name,
    }))
  const node = {
    ...item,
    replace_list: replaced.map((replacement) => ({ key: replacement.name, value: replacement.node })),
  }
  return { node, columns, relation: { topics: relation.topics, isPartial: relation.isPartial || Boolean(item.expr) } }
}

function renamed(relation: Relation, names: readonly string[] = []): Relation {
  if (names.length === 0) return relation
  const renamed = names.map((name, i) => ({
    name,
    lineage: relation.isPartial ? undefined : relation.columns[i]?.lineage,
  }))
  return { ...relation, columns: [...renamed, ...relation.columns.slice(names.length)] }
}

function withoutAggregate({ name, lineage }: NamedLineage): NamedLineage {
  return { name, lineage: lineage?.kind === 'field' ? { ...lineage, isAggregate: false } : lineage }
}
