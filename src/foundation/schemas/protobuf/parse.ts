// Parses `.proto` text (proto2, proto3 and editions) into a descriptor, in declaration order and laid out as protoc
// does it. Type names and options are left as written; `link.ts` and `interpret.ts` resolve them.

import { create } from '@bufbuild/protobuf'
import * as pb from '@bufbuild/protobuf/wkt'
import { quoteExcerpt } from '../errors.ts'
import { defaultJsonName, ENUM_NUMBER_MAX, FIELD_NUMBER_MAX, mapEntryName, PROTO_SCALARS, ProtoFile } from './file.ts'
import { parseProtoOption } from './options.ts'
import { ProtoTokens } from './tokens.ts'

const Label = pb.FieldDescriptorProto_Label
const LABELS: ReadonlyMap<string, pb.FieldDescriptorProto_Label> = new Map([
  ['optional', Label.OPTIONAL],
  ['required', Label.REQUIRED],
  ['repeated', Label.REPEATED],
])
const EDITIONS: ReadonlyMap<string, pb.Edition> = new Map([
  ['2023', pb.Edition.EDITION_2023],
  ['2024', pb.Edition.EDITION_2024],
])

/** The lists of a file or message to which parsed declarations are added. */
interface Container {
  readonly messages: pb.DescriptorProto[]
  readonly enums: pb.EnumDescriptorProto[]
  readonly extensions: pb.FieldDescriptorProto[]
}

export function parseProtoText(name: string, text: string): ProtoFile {
  return new ProtoParser(name, text).file()
}

class ProtoParser {
  readonly #tokens: ProtoTokens
  readonly #file: ProtoFile

  constructor(name: string, text: string) {
    this.#tokens = new ProtoTokens(text)
    this.#file = new ProtoFile(create(pb.FileDescriptorProtoSchema, { name }), text)
  }

  get #syntax(): string {
    return this.#file.proto.syntax || 'proto2'
  }

  file(): ProtoFile {
    const tokens = this.#tokens
    const { proto } = this.#file
    if (tokens.current === '') tokens.fail('the schema is empty')
    if (tokens.current === 'syntax' || tokens.current === 'edition') this.#syntaxStatement()
    const container = { messages: proto.messageType, enums: proto.enumType, extensions: proto.extension }
    while (tokens.current !== '') {
      if (this.#emptyOrOption(proto) || this.#declaration(container)) continue
      if (tokens.current === 'package') this.#package()
      else if (tokens.accept('import')) this.#import()
      else if (tokens.accept('service')) proto.service.push(this.#service())
      else tokens.expected('message, enum, service, extend, import, package or option')
    }
    return this.#file
  }

  #syntaxStatement(): void {
    const tokens = this.#tokens
    const { proto } = this.#file
    const keyword = tokens.next()
    tokens.expect('=')
    const { offset } = tokens
    const value = tokens.bytes().toString()
    const known = keyword === 'syntax' ? ['proto2', 'proto3'] : [...EDITIONS.keys()]
    if (!known.includes(value)) {
      tokens.fail(`unknown ${keyword} ${quoteExcerpt(value)}; use ${known.join(' or ')}`, offset)
    }
    const edition = EDITIONS.get(value)
    proto.syntax = edition === undefined ? value : 'editions'
    if (edition !== undefined) proto.edition = edition
    tokens.expect(';')
  }

  #package(): void {
    const tokens = this.#tokens
    if (this.#file.proto.package !== '') tokens.fail('the package is declared twice')
    tokens.next()
    if (tokens.current === '.') tokens.expected('a package name')
    this.#file.proto.package = tokens.dottedName('a package name')
    tokens.expect(';')
  }

  #import(): void {
    const tokens = this.#tokens
    const { proto, offsets } = this.#file
    const isOptionOnly = proto.edition >= pb.Edition.EDITION_2024 && tokens.accept('option')
    if (!isOptionOnly && tokens.accept('public')) proto.publicDependency.push(proto.dependency.length)
    else if (!isOptionOnly && tokens.accept('weak')) proto.weakDependency.push(proto.dependency.length)
    const { offset } = tokens
    const path = tokens.bytes().toString()
    if (offsets.has(path)) tokens.fail(`${quoteExcerpt(path)} is imported twice`, offset)
    offsets.set(path, offset)
    if (isOptionOnly) proto.optionDependency.push(path)
    else proto.dependency.push(path)
    tokens.expect(';')
  }

  /** Parses a message, an enum or an `extend` block. Returns false if none is next. */
  #declaration(container: Container): boolean {
    const tokens = this.#tokens
    const hasVisibility =
      this.#file.proto.edition >= pb.Edition.EDITION_2024 &&
      ['export', 'local'].includes(tokens.current) &&
      ['message', 'enum'].includes(tokens.following)
    const visibility = hasVisibility
      ? { visibility: pb.SymbolVisibility[tokens.next() === 'local' ? 'VISIBILITY_LOCAL' : 'VISIBILITY_EXPORT'] }
      : {}
    if (tokens.accept('message')) {
      const message = this.#named(create(pb.DescriptorProtoSchema, visibility), 'a message name')
      container.messages.push(message)
      this.#messageBody(message)
    } else if (tokens.accept('enum')) {
      const type = this.#named(create(pb.EnumDescriptorProtoSchema, visibility), 'an enum name')
      container.enums.push(type)
      this.#enumBody(type)
    } else if (tokens.accept('extend')) {
      const extendee = tokens.dottedName('a message name')
      tokens.block('{', '}', () => {
        if (!tokens.accept(';')) container.extensions.push(this.#field(container, { extendee }))
      })
    } else return false
    return true
  }

  #messageBody(message: pb.DescriptorProto): void {
    const tokens = this.#tokens
    const container = { messages: message.nestedType, enums: message.enumType, extensions: message.extension }
    tokens.block('{', '}', () => {
      if (this.#emptyOrOption(message) || this.#declaration(container)) return
      if (tokens.accept('oneof')) this.#oneof(message, container)
      else if (tokens.accept('extensions')) this.#extensionRanges(message)
      else if (tokens.accept('reserved')) {
        for (const [start, last] of this.#reserved(message.reservedName, 1, FIELD_NUMBER_MAX)) {
          const range = { start, end: last + 1 }
          message.reservedRange.push(create(pb.DescriptorProto_ReservedRangeSchema, range))
        }
      } else message.field.push(this.#field(container, {}))
    })
    const taken = new Set([...message.field, ...message.oneofDecl].map(({ name }) => name))
    for (const field of message.field.filter(({ proto3Optional }) => proto3Optional)) {
      let name = field.name.startsWith('_') ? field.name : `_${field.name}`
      while (taken.has(name)) name = `X${name}`
      taken.add(name)
      field.oneofIndex = message.oneofDecl.push(create(pb.OneofDescriptorProtoSchema, { name })) - 1
    }
  }

  #oneof(message: pb.DescriptorProto, container: Container): void {
    const oneof = this.#named(create(pb.OneofDescriptorProtoSchema), 'a oneof name')
    const oneofIndex = message.oneofDecl.push(oneof) - 1
    const fieldsBefore = message.field.length
    this.#tokens.block('{', '}', () => {
      if (!this.#emptyOrOption(oneof)) message.field.push(this.#field(container, { oneofIndex }))
    })
    if (message.field.length === fieldsBefore) this.#file.fail('a oneof needs at least one field', oneof)
  }

  #field(
    container: Container,
    place: { readonly oneofIndex?: number; readonly extendee?: string },
  ): pb.FieldDescriptorProto {
    const tokens = this.#tokens
    const field = create(pb.FieldDescriptorProtoSchema, place)
    this.#file.offsets.set(field, tokens.offset)
    const label = LABELS.has(tokens.current) ? tokens.next() : undefined
    const isMap = tokens.current === 'map' && tokens.following === '<'
    const problem = this.#labelProblem(label, isMap, place)
    if (problem !== undefined) this.#file.fail(problem, field)
    field.label = isMap ? Label.REPEATED : (LABELS.get(label ?? '') ?? Label.OPTIONAL)
    if (label === 'optional' && this.#syntax === 'proto3') field.proto3Optional = true
    const isGroup = this.#syntax === 'proto2' && tokens.accept('group')
    const entry = isMap ? this.#mapEntry() : undefined
    if (!isMap && !isGroup) this.#fieldType(field)
    if (isGroup && !/^[A-Z]/.test(tokens.current)) tokens.expected('a capitalized group name')
    const name = tokens.identifier('a field name')
    field.name = isGroup ? name.toLowerCase() : name
    field.jsonName = defaultJsonName(field.name)
    tokens.expect('=')
    field.number = tokens.integer('a field number', 1, FIELD_NUMBER_MAX)
    this.#bracketOptions(field)
    const owned = isGroup ? create(pb.DescriptorProtoSchema) : entry
    if (owned !== undefined) {
      owned.name = field.typeName = isGroup ? name : mapEntryName(name)
      this.#file.offsets.set(owned, this.#file.offsets.get(field) ?? 0)
      this.#file.implicitMessages.add(owned)
      container.messages.push(owned)
    }
    if (isGroup && owned !== undefined) {
      field.type = pb.FieldDescriptorProto_Type.GROUP
      this.#messageBody(owned)
    } else tokens.expect(';')
    return field
  }

  #labelProblem(label: string | undefined, isMap: boolean, place: object): string | undefined {
    if (isMap && Object.keys(place).length > 0) return 'a map cannot be in a oneof or an extension'
    if (isMap || 'oneofIndex' in place) {
      return label && `a map or a field of a oneof cannot be ${label}`
    }
    if (this.#syntax === 'proto2') {
      if (label !== undefined) return undefined
      return 'a proto2 field must be optional, required or repeated; for proto3, begin with syntax = "proto3";'
    }
    const isAllowed = label !== 'required' && (label !== 'optional' || this.#syntax === 'proto3')
    return isAllowed ? undefined : `${label} is not allowed in ${this.#syntax}`
  }

  #fieldType(field: pb.FieldDescriptorProto): void {
    const name = this.#tokens.dottedName('a type')
    const scalar = PROTO_SCALARS.get(name)
    if (scalar === undefined) field.typeName = name
    else field.type = scalar
  }

  #mapEntry(): pb.DescriptorProto {
    const tokens = this.#tokens
    tokens.next()
    const field = (['key', 'value'] as const).map((name, i) => {
      tokens.expect(i === 0 ? '<' : ',')
      const init = { name, jsonName: name, number: i + 1, label: Label.OPTIONAL }
      const part = create(pb.FieldDescriptorProtoSchema, init)
      this.#file.offsets.set(part, tokens.offset)
      this.#fieldType(part)
      return part
    })
    tokens.expect('>')
    return create(pb.DescriptorProtoSchema, { field, options: { mapEntry: true } })
  }

  #extensionRanges(message: pb.DescriptorProto): void {
    if (this.#syntax === 'proto3') this.#tokens.fail('extension ranges are not allowed in proto3')
    const ranges = this.#ranges(1, FIELD_NUMBER_MAX)
    const statement = {}
    this.#bracketOptions(statement)
    this.#tokens.expect(';')
    for (const [start, last] of ranges) {
      const range = create(pb.DescriptorProto_ExtensionRangeSchema, { start, end: last + 1 })
      this.#file.options.set(range, this.#file.options.get(statement) ?? [])
      message.extensionRange.push(range)
    }
  }

  /** Parses a `reserved` statement. Reserved names are added to `names`, and reserved number ranges are returned. */
  #reserved(names: string[], min: number, max: number): [number, number][] {
    const tokens = this.#tokens
    const isRanges = /^[-\d]/.test(tokens.current)
    const ranges = isRanges ? this.#ranges(min, max) : []
    if (!isRanges) {
      const isBare = this.#syntax === 'editions'
      do names.push(isBare ? tokens.identifier('a field name') : tokens.bytes().toString())
      while (tokens.accept(','))
    }
    tokens.expect(';')
    return ranges
  }

  /** Parses a list of number ranges. Both ends of each are inclusive. */
  #ranges(min: number, max: number): [number, number][] {
    const tokens = this.#tokens
    const ranges: [number, number][] = []
    do {
      const start = tokens.integer('a number', min, max)
      if (!tokens.accept('to')) ranges.push([start, start])
      else if (tokens.accept('max')) ranges.push([start, max])
      else ranges.push([start, tokens.integer('the end of the range', start, max)])
    } while (tokens.accept(','))
    return ranges
  }

  #enumBody(type: pb.EnumDescriptorProto): void {
    const tokens = this.#tokens
    const min = -ENUM_NUMBER_MAX - 1
    tokens.block('{', '}', () => {
      const isValue = tokens.following === '='
      if (!isValue && this.#emptyOrOption(type)) return
      if (!isValue && tokens.accept('reserved')) {
        for (const [start, end] of this.#reserved(type.reservedName, min, ENUM_NUMBER_MAX)) {
          type.reservedRange.push(create(pb.EnumDescriptorProto_EnumReservedRangeSchema, { start, end }))
        }
        return
      }
      const value = this.#named(create(pb.EnumValueDescriptorProtoSchema), 'an enum value')
      tokens.expect('=')
      value.number = tokens.integer('an enum number', min, ENUM_NUMBER_MAX)
      this.#bracketOptions(value)
      tokens.expect(';')
      type.value.push(value)
    })
  }

  #service(): pb.ServiceDescriptorProto {
    const tokens = this.#tokens
    const service = this.#named(create(pb.ServiceDescriptorProtoSchema), 'a service name')
    tokens.block('{', '}', () => {
      if (this.#emptyOrOption(service)) return
      tokens.expect('rpc')
      const method = this.#named(create(pb.MethodDescriptorProtoSchema), 'a method name')
      tokens.expect('(')
      if (tokens.accept('stream')) method.clientStreaming = true
      method.inputType = tokens.dottedName('a message name')
      for (const token of [')', 'returns', '(']) tokens.expect(token)
      if (tokens.accept('stream')) method.serverStreaming = true
      method.outputType = tokens.dottedName('a message name')
      tokens.expect(')')
      if (tokens.current !== '{') tokens.expect(';')
      else tokens.block('{', '}', () => this.#emptyOrOption(method) || tokens.expected('an option'))
      service.method.push(method)
    })
    return service
  }

  #named<T extends { name: string }>(element: T, what: string): T {
    this.#file.offsets.set(element, this.#tokens.offset)
    element.name = this.#tokens.identifier(what)
    return element
  }

  #emptyOrOption(element: object): boolean {
    if (this.#tokens.accept(';')) return true
    if (!this.#tokens.accept('option')) return false
    this.#option(element)
    this.#tokens.expect(';')
    return true
  }

  #bracketOptions(element: object): void {
    if (!this.#tokens.accept('[')) return
    do this.#option(element)
    while (this.#tokens.accept(','))
    this.#tokens.expect(']')
  }

  #option(element: object): void {
    this.#file.options.getOrInsertComputed(element, () => []).push(parseProtoOption(this.#tokens))
  }
}
