// Prints a linked file as `.proto` text in the layout of Confluent's registry: no comments, and declarations grouped by
// kind. Records name their message by its index among its siblings, so the output keeps the order of messages (see
// `message-indexes.ts`).
//
// A file is linked once its type names are resolved. A map or group field owns the message that protoc generates for
// it. A placeholder is an empty message that is printed to reserve the index of such a message.

import * as pb from '@bufbuild/protobuf/wkt'
import { sortedByKey } from '../exact-json.ts'
import {
  explicitOneofIndex,
  defaultJsonName,
  ENUM_NUMBER_MAX,
  FIELD_NUMBER_MAX,
  mapEntryName,
  packageScopeName,
  type ProtoFile,
  type ProtoTypeReferenceProperty,
} from './file.ts'
import { placeholderMessageFor, placeholderMessagesOf } from './message-indexes.ts'
import { printCommaSeparatedBlock, indentLines, printOptionValue } from './options.ts'
import { protoStringLiteral } from './tokens.ts'

const Label = pb.FieldDescriptorProto_Label
const FieldType = pb.FieldDescriptorProto_Type
type Field = pb.FieldDescriptorProto

/**
 * The style of printed `.proto` text. `normalized` sorts everything whose order is insignificant and writes full type
 * names. It adds no placeholder messages, because Java serializers, which request this form, do not count map entries
 * in message indexes. `comparable` is like `normalized`, but also ignores where maps and groups are declared.
 */
export type ProtoPrintStyle = 'stored' | 'normalized' | 'comparable'

export function printProtoFile(file: ProtoFile, layout: ProtoPrintStyle): string {
  return new ProtoPrinter(file, layout).file()
}

/**
 * Decides when to print each message of a scope so that message indexes are preserved. protoc also assigns an index to
 * the implicit message of each map or group field.
 */
class Siblings {
  readonly scope: string
  readonly #owned = new Map<Field, pb.DescriptorProto>()
  /** The messages still to be printed, with their indexes, in reverse order. */
  readonly #pending: [number, pb.DescriptorProto][]
  #declared = 0

  constructor(
    scope: string,
    messages: readonly pb.DescriptorProto[],
    fields: readonly Field[],
    { file, layout }: { readonly file: ProtoFile; readonly layout: ProtoPrintStyle },
  ) {
    this.scope = scope
    const hasGroups = (file.proto.syntax || 'proto2') === 'proto2'
    const byName = new Map(messages.map((message) => [`${scope}.${message.name}`, message]))
    for (const field of fields) {
      const message = byName.get(field.typeName)
      if (message === undefined) continue
      const isMap =
        message.options?.mapEntry &&
        field.label === Label.REPEATED &&
        field.extendee === '' &&
        message.name === mapEntryName(field.name)
      if (!isMap && !(hasGroups && field.type === FieldType.GROUP)) continue
      this.#owned.set(field, message)
      byName.delete(field.typeName)
    }
    const owned = new Set(this.#owned.values())
    const lastWritten = messages.findLastIndex((message) => !owned.has(message))
    const needsPlaceholder = (message: pb.DescriptorProto, index: number): boolean =>
      index < lastWritten && owned.has(message) && !file.implicitMessages.has(message)
    let ordered = messages
    if (layout === 'comparable') {
      const placeholders = placeholderMessagesOf(file, messages)
      ordered = messages.filter((message) => !owned.has(message) && !placeholders.has(message))
    } else if (layout === 'stored' && messages.some(needsPlaceholder)) {
      ordered = messages
        .map((message, index) =>
          needsPlaceholder(message, index) ? placeholderMessageFor(message, messages) : message,
        )
        .filter((message) => !owned.has(message))
    }
    this.#pending = [...ordered.entries()].filter(([, message]) => !owned.has(message)).reverse()
  }

  ownedBy(field: Field): pb.DescriptorProto | undefined {
    return this.#owned.get(field)
  }

  /**
   * Takes the messages that must be printed before `fields` so that the implicit messages of those fields keep their
   * indexes.
   */
  takeBefore(fields: readonly Field[]): pb.DescriptorProto[] {
    const implicit = fields.filter((field) => this.#owned.has(field)).length
    const due = implicit === 0 ? [] : this.take(false)
    this.#declared += implicit
    return due
  }

  /** Takes the pending messages whose indexes come next, or all of them if `all` is true. */
  take(all: boolean): pb.DescriptorProto[] {
    const due: pb.DescriptorProto[] = []
    for (let next = this.#pending.at(-1); next !== undefined; next = this.#pending.at(-1)) {
      if (!all && next[0] > this.#declared) break
      due.push(next[1])
      this.#pending.pop()
      this.#declared += 1
    }
    return due
  }
}

class ProtoPrinter {
  readonly #file: ProtoFile
  readonly #layout: ProtoPrintStyle
  readonly #normalize: boolean
  readonly #syntax: string

  constructor(file: ProtoFile, layout: ProtoPrintStyle) {
    this.#file = file
    this.#layout = layout
    this.#normalize = layout !== 'stored'
    this.#syntax = file.proto.syntax || 'proto2'
  }

  file(): string {
    const { proto } = this.#file
    const siblings = this.#siblings(packageScopeName(proto), proto.messageType, proto.extension)
    const head = [this.#syntaxStatement(), ...(proto.package === '' ? [] : [`package ${proto.package};`])]
    return `${sections([
      head,
      this.#imports(),
      this.#optionStatements(proto),
      ...this.#declarations(siblings, proto),
      this.#sorted(proto.service, byName).map((service) => this.#service(service)),
    ])}\n`
  }

  #syntaxStatement(): string {
    if (this.#syntax !== 'editions') return `syntax = ${protoStringLiteral(this.#syntax)};`
    return `edition = "${pb.Edition[this.#file.proto.edition]?.replace('EDITION_', '')}";`
  }

  #imports(): string[] {
    const { dependency, publicDependency, weakDependency, optionDependency } = this.#file.proto
    const kinds = new Map([
      ...weakDependency.map((i) => [i, 'weak '] as const),
      ...publicDependency.map((i) => [i, 'public '] as const),
    ])
    return ['', 'public ', 'weak ', 'option '].flatMap((kind) => {
      const paths = kind === 'option ' ? optionDependency : dependency.filter((_, i) => (kinds.get(i) ?? '') === kind)
      return (this.#normalize ? paths.toSorted() : paths).map((path) => `import ${kind}${protoStringLiteral(path)};`)
    })
  }

  #siblings(scope: string, messages: readonly pb.DescriptorProto[], fields: readonly Field[]): Siblings {
    return new Siblings(scope, messages, fields, { file: this.#file, layout: this.#layout })
  }

  #declarations(siblings: Siblings, { enumType, extension }: pb.DescriptorProto | pb.FileDescriptorProto): string[][] {
    const types = [
      ...this.#messages(siblings, siblings.take(false)),
      ...this.#sorted(enumType, byName).map((type) => this.#enum(type)),
    ]
    const byExtendee = Map.groupBy(this.#sorted(extension, byNumber), (field) => this.#typeName(field, 'extendee'))
    const blocks = [...byExtendee].flatMap(([extendee, fields]) => [
      ...this.#messages(siblings, siblings.takeBefore(fields)),
      block(`extend ${extendee}`, [fields.map((field) => this.#field(field, siblings))]),
    ])
    return [types, blocks, this.#messages(siblings, siblings.take(true))]
  }

  #messages({ scope }: Siblings, messages: readonly pb.DescriptorProto[]): string[] {
    return messages.map((message) => this.#message(`${visibility(message)}message ${message.name}`, message, scope))
  }

  #message(head: string, message: pb.DescriptorProto, scope: string): string {
    const siblings = this.#siblings(`${scope}.${message.name}`, message.nestedType, [
      ...message.field,
      ...message.extension,
    ])
    const byOneof = Map.groupBy(this.#sorted(message.field, byNumber), explicitOneofIndex)
    const fields = (byOneof.get(undefined) ?? []).flatMap((field) => [
      ...this.#messages(siblings, siblings.takeBefore([field])),
      this.#field(field, siblings),
    ])
    const oneofs = [...byOneof].flatMap(([index, members]) => {
      const oneof = message.oneofDecl[index ?? -1]
      if (oneof === undefined) return []
      return [
        ...this.#messages(siblings, siblings.takeBefore(members)),
        block(`oneof ${oneof.name}`, [
          this.#optionStatements(oneof),
          members.map((field) => this.#field(field, siblings)),
        ]),
      ]
    })
    const reserved = message.reservedRange.map(({ start, end }) => ({ start, end: end - 1 }))
    return block(head, [
      this.#reserved(reserved, message.reservedName, FIELD_NUMBER_MAX),
      this.#optionStatements(message),
      fields,
      oneofs,
      this.#sorted(message.extensionRange, byStart).map(
        (each) => `extensions ${range(each.start, each.end - 1, FIELD_NUMBER_MAX)}${this.#bracketOptions(each)};`,
      ),
      ...this.#declarations(siblings, message),
    ])
  }

  #field(field: Field, siblings: Siblings): string {
    const owned = siblings.ownedBy(field)
    const tail = ` = ${field.number}${this.#bracketOptions(field)}`
    if (owned === undefined) return `${this.#label(field)}${this.#fieldType(field)} ${field.name}${tail};`
    if (field.type === FieldType.GROUP) {
      return this.#message(`${this.#label(field)}group ${owned.name}${tail}`, owned, siblings.scope)
    }
    return `map<${owned.field.map((part) => this.#fieldType(part)).join(', ')}> ${field.name}${tail};`
  }

  #label(field: Field): string {
    if (field.label === Label.REPEATED) return 'repeated '
    if (field.label === Label.REQUIRED) return 'required '
    const isExplicit = this.#syntax === 'proto2' ? explicitOneofIndex(field) === undefined : field.proto3Optional
    return isExplicit ? 'optional ' : ''
  }

  #fieldType(field: Field): string {
    return field.typeName === '' ? FieldType[field.type].toLowerCase() : this.#typeName(field, 'typeName')
  }

  #typeName<Key extends ProtoTypeReferenceProperty>(element: Record<Key, string>, key: Key): string {
    return (this.#normalize ? undefined : this.#file.writtenNames.get(element)?.[key]) ?? element[key]
  }

  #enum(type: pb.EnumDescriptorProto): string {
    // Sort all values except the first, because the first value is the enum's default.
    const values = [...type.value.slice(0, 1), ...this.#sorted(type.value.slice(1), byNumber)]
    return block(`${visibility(type)}enum ${type.name}`, [
      this.#reserved(type.reservedRange, type.reservedName, ENUM_NUMBER_MAX),
      [
        ...this.#optionStatements(type),
        ...values.map((value) => `${value.name} = ${value.number}${this.#bracketOptions(value)};`),
      ],
    ])
  }

  #reserved(ranges: readonly { start: number; end: number }[], names: readonly string[], max: number): string[] {
    return [
      ...this.#sorted(ranges, byStart).map(({ start, end }) => range(start, end, max)),
      ...(this.#normalize ? names.toSorted() : names).map((name) =>
        this.#syntax === 'editions' ? name : protoStringLiteral(name),
      ),
    ].map((item) => `reserved ${item};`)
  }

  #service(service: pb.ServiceDescriptorProto): string {
    const methods = this.#sorted(service.method, byName).map((method) => {
      const input = (method.clientStreaming ? 'stream ' : '') + this.#typeName(method, 'inputType')
      const output = (method.serverStreaming ? 'stream ' : '') + this.#typeName(method, 'outputType')
      const head = `rpc ${method.name} (${input}) returns (${output})`
      const options = this.#optionStatements(method)
      return options.length === 0 ? `${head};` : block(head, [options])
    })
    return block(`service ${service.name}`, [this.#optionStatements(service), methods])
  }

  #options(element: object): string[] {
    const options = (this.#file.options.get(element) ?? []).map(({ path, value }): [string, string] => [
      path.join('.'),
      printOptionValue(value, this.#normalize),
    ])
    const printed = (this.#normalize ? sortedByKey(options) : options).map(([name, value]) => `${name} = ${value}`)
    if (!this.#normalize || !('jsonName' in element)) return printed
    // Drop a `json_name` that equals the default, because a descriptor cannot tell whether it was written explicitly.
    const redundant = `json_name = "${defaultJsonName((element as Field).name)}"`
    return printed.filter((option) => option !== redundant)
  }

  #optionStatements(element: object): string[] {
    return this.#options(element).map((option) => `option ${option};`)
  }

  #bracketOptions(element: object): string {
    const options = this.#options(element)
    if (options.length === 0) return ''
    return options.length === 1 ? ` [${options.join()}]` : ` ${printCommaSeparatedBlock('[', options, ']')}`
  }

  #sorted<T>(items: readonly T[], compare: (a: T, b: T) => number): readonly T[] {
    return this.#normalize ? items.toSorted(compare) : items
  }
}

const byName = (a: { name: string }, b: { name: string }): number => (a.name < b.name ? -1 : 1)
const byNumber = (a: { number: number }, b: { number: number }): number => a.number - b.number
const byStart = (a: { start: number }, b: { start: number }): number => a.start - b.start

function visibility(type: { visibility: pb.SymbolVisibility }): string {
  if (type.visibility === pb.SymbolVisibility.VISIBILITY_LOCAL) return 'local '
  return type.visibility === pb.SymbolVisibility.VISIBILITY_EXPORT ? 'export ' : ''
}

function range(start: number, last: number, max: number): string {
  return start === last ? String(start) : `${start} to ${last === max ? 'max' : last}`
}

function sections(groups: readonly (readonly string[])[]): string {
  return groups
    .filter((group) => group.length > 0)
    .map((group) => group.join('\n'))
    .join('\n\n')
}

function block(head: string, groups: readonly (readonly string[])[]): string {
  const body = sections(groups)
  return body === '' ? `${head} {}` : `${head} {\n${indentLines(body)}\n}`
}
