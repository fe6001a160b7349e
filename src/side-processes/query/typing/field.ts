// Records which parts of a topic an SQL statement uses: columns, the fields and elements inside them, and paths into
// JSON.
//
// A query's plan is made from a sample. These notes tell a scan whether a field that the sample lacked requires a new
// plan.

import { type Column, type ColumnType, isIntegerKind, UNKNOWN_TYPE } from '../columns/types.ts'
import { foldName } from '../engine/syntax-tree.ts'
import { Seen, SeenValues } from './seen-values.ts'

/** What one plan of a statement needs from a topic. */
export class TopicUse {
  readonly topic: string
  /** In the order of the table's columns. */
  readonly columns: readonly TopicField[]
  /** The names, in lower case, that would mean a field of this topic if it had one, at any depth. */
  readonly missingNames = new Set<string>()
  /** The paths of the structs that are used with all their fields. */
  readonly wholePaths = new Set<string>()
  /** The paths of the columns and fields whose values are compared or given to a function. */
  readonly examinedPaths = new Set<string>()
  /** The fields whose values the statement takes by name. */
  readonly namedFields = new Set<TopicField>()
  /** The paths of the fields that have had only nulls, and in which the statement names a field or an element. */
  readonly enteredPaths = new Set<string>()
  /** True if the result depends on all top-level fields, as that of `SELECT *` does. */
  isWhole = false
  /**
   * True if a name that this topic lacks was resolved to an outer query's column. That is wrong if any record has such
   * a field, and the scan may end before it meets that record.
   */
  hasOuterName = false
  /** True if JSON columns reach a construct whose operands are not typed, such as SUMMARIZE. */
  hasUntypedUse = false
  /** True if the statement names a field that has had only nulls. */
  hasUnknownType = false
  /** True if the statement compares `_kafka_key` with a constant, which a binary key would never match. */
  comparesKeyWithText = false
  /** A path into JSON that one object had twice. */
  repeatedPath: string | undefined
  /** True if a field has become observed, so that the sample must be read again for its values. */
  needsSample = false
  /** Whether the records decide the type of the field with these names, and not a schema or the user's `--column`. */
  readonly isInferred: (names: readonly string[]) => boolean
  readonly tableColumns: readonly Column[]
  readonly #seen: Map<string, SeenValues>

  /** `seen` outlives the plan. */
  constructor(
    topic: string,
    columns: readonly Column[],
    seen: Map<string, SeenValues>,
    isInferred: TopicUse['isInferred'],
  ) {
    this.isInferred = isInferred
    this.topic = topic
    this.tableColumns = columns
    this.#seen = seen
    this.columns = columns.map(({ name, type }) => new TopicField(this, undefined, name, type))
  }

  /** Whether the result would show a field that the columns lack. */
  get showsNewFields(): boolean {
    return this.isWhole || this.wholePaths.size > 0
  }

  seenAt(id: string): SeenValues {
    return this.#seen.getOrInsertComputed(id, () => new SeenValues())
  }

  expectColumn(name: string): void {
    if (!this.columns.some((column) => foldName(column.name) === foldName(name))) this.missingNames.add(foldName(name))
  }

  /** Whether the result may depend on the value at this dotted path. */
  usesField(path: string): boolean {
    return this.showsField(path) || [...this.namedFields].some((field) => `${field.path}.`.startsWith(`${path}.`))
  }

  showsField(path: string): boolean {
    return this.isWhole || [...this.wholePaths].some((whole) => path.startsWith(`${whole}.`))
  }
}

export class TopicField {
  readonly use: TopicUse
  /** Undefined for the elements of a list or map. */
  readonly name: string | undefined
  /** As `--column` spells it. */
  readonly path: string
  /** Undefined inside JSON, or inside text that is read as JSON. */
  readonly type: ColumnType | undefined
  readonly children = new Map<string, TopicField>()
  element: TopicField | undefined
  /** Set once the statement depends on the field's values. */
  seen: SeenValues | undefined
  /** True if this field, or one inside it, has `seen`. */
  isObserved = false
  readonly #parent: TopicField | undefined
  readonly #id: string
  #isSampled = false

  constructor(use: TopicUse, parent: TopicField | undefined, name: string | undefined, type: ColumnType | undefined) {
    this.use = use
    this.name = name
    this.type = type
    this.path = [parent?.path, name].filter((part) => part !== undefined).join('.')
    this.#parent = parent
    this.#id = `${parent === undefined ? '' : parent.#id}/${JSON.stringify(name ?? null)}`
  }

  /** The names that lead to the field. */
  get names(): readonly string[] {
    return [...(this.#parent?.names ?? []), ...(this.name === undefined ? [] : [this.name])]
  }

  get hasStruct(): boolean {
    let { type } = this
    while (type !== undefined && 'element' in type) type = type.element
    return type?.kind === 'STRUCT' && !this.path.startsWith('_kafka_headers')
  }

  get isJson(): boolean {
    return this.type === undefined || this.type.kind === 'JSON'
  }

  get isInferred(): boolean {
    return this.type !== undefined && this.use.isInferred(this.names)
  }

  /** The new name of a field that an Avro alias has renamed. */
  get laterName(): string | undefined {
    const struct = this.#parent?.type
    const siblings = this.#parent === undefined ? this.use.tableColumns : struct?.kind === 'STRUCT' ? struct.fields : []
    return siblings.find(({ traits }) => traits?.aliases?.includes(this.name!))?.name
  }

  /** A struct's members, or the elements of a list or map. */
  inner(): TopicField[] {
    if (this.type?.kind === 'STRUCT') return this.type.fields.map(({ name }) => this.member(name)!)
    return this.type !== undefined && 'element' in this.type ? [this.elements()!] : []
  }

  /**
   * Returns undefined if the field's type has no such member. With `readsText`, text counts as JSON, as it does for
   * `->`.
   */
  member(name: string, readsText = false): TopicField | undefined {
    if (this.type === UNKNOWN_TYPE && !readsText) this.use.enteredPaths.add(this.path)
    const { type } = this
    if (type?.kind === 'MAP') return this.elements()
    const column =
      type?.kind === 'STRUCT' ? type.fields.find((field) => foldName(field.name) === foldName(name)) : undefined
    if (column === undefined && !this.#holdsJson(readsText)) {
      this.use.missingNames.add(foldName(name))
      return undefined
    }
    return this.children.getOrInsertComputed(
      column?.name ?? name,
      () => new TopicField(this.use, this, column?.name ?? name, column?.type),
    )
  }

  elements(readsText = false): TopicField | undefined {
    if (this.type === UNKNOWN_TYPE && !readsText) this.use.enteredPaths.add(this.path)
    const type = this.type !== undefined && 'element' in this.type ? this.type.element : undefined
    if (type === undefined && !this.#holdsJson(readsText)) return undefined
    return (this.element ??= new TopicField(this.use, this, undefined, type))
  }

  /** Returns the bits of `Seen`. From the first call on, the scans add to them. */
  facts(): number {
    const kind = this.type?.kind ?? 'JSON'
    if (kind === 'JSON' || kind === 'VARCHAR') return this.observe().facts
    if (kind === 'BOOLEAN') return Seen.boolean
    if (isIntegerKind(kind)) return Seen.number | (kind === 'UBIGINT' || kind === 'HUGEINT' ? Seen.beyondBigint : 0)
    if (kind === 'DECIMAL' || kind === 'DOUBLE' || kind === 'FLOAT') return Seen.number | Seen.fraction
    return kind === 'LIST' ? Seen.array : kind === 'STRUCT' || kind === 'MAP' ? Seen.object : Seen.otherText
  }

  observe(): SeenValues {
    this.watch()
    if (!this.#isSampled) this.use.needsSample = true
    this.#isSampled = true
    return this.seen!
  }

  /** Observes the field only in the scans. That suffices for a warning, and saves reading the sample again. */
  watch(): void {
    if (!this.#holdsJson(true)) return
    this.#markObserved()
    this.seen ??= this.use.seenAt(this.#id)
  }

  /** Call it where the statement depends on the field's type. */
  noteUse(): void {
    this.use.namedFields.add(this)
    const hasNoValue = this.type === UNKNOWN_TYPE || (this.#isSampled && (this.seen!.facts & ~Seen.null) === 0)
    if (hasNoValue) this.use.hasUnknownType = true
  }

  /** For text that is known to hold numbers. */
  declareNumbers(): void {
    this.use.seenAt(this.#id).facts |= Seen.number
  }

  #markObserved(): void {
    this.isObserved = true
    if (this.#parent !== undefined) this.#parent.#markObserved()
  }

  #holdsJson(readsText: boolean): boolean {
    return this.isJson || (readsText && this.type?.kind === 'VARCHAR')
  }
}
