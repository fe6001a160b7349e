// Loads a Protobuf schema, given as text or as a base64 descriptor, with everything that it imports.
//
// Linking resolves a file's type names. `lenient` tolerates missing imports, invalid options and other faults that
// don't affect decoding, because other registries accept them.

import { create, createFileRegistry, type DescMessage, type FileRegistry, fromBinary } from '@bufbuild/protobuf'
import { type FileDescriptorProto, FileDescriptorProtoSchema, FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt'
import { withReferenceNameInErrors, InvalidSchemaError, quoteExcerpt } from '../errors.ts'
import { isProtoDescriptor, type SchemaParseOptions, type SchemaWithReferences } from '../schema.ts'
import { builtInProtoFile } from './built-ins.ts'
import { ProtoFile } from './file.ts'
import { storeOptionsInDescriptor, isCustomOption, readOptionsFromDescriptor } from './interpret.ts'
import { linkProtoFile, ProtoSymbols } from './link.ts'
import { parseProtoText } from './parse.ts'
import { printProtoFile } from './print.ts'
import { validateProtoFile } from './validate.ts'

export interface ProtoSchema {
  readonly file: ProtoFile
  readonly symbols: ProtoSymbols
  /** The file and its imports as the library's reflection types. */
  readonly registry: FileRegistry
}

const ROOT_NAME = '(schema)'

export function loadProtobuf(source: SchemaWithReferences, options: SchemaParseOptions = {}): ProtoSchema {
  const loader = new ProtoLoader(source, options.lenient ?? false)
  const file = loader.load(ROOT_NAME, source.text, options.lenient ?? false)
  const registry = loader.registry()
  for (const type of registry) if (type.kind === 'message') separateCamelCaseNames(type)
  return { file, symbols: loader.symbols, registry }
}

/**
 * The library keeps a field's value under its name in camel case, where `foo_bar` and `fooBar` are the same. proto2
 * allows both in one message, so they get separate properties, and a field's own name wins over another's JSON name.
 */
function separateCamelCaseNames({ fields, oneofs }: DescMessage): void {
  const names = new Set(fields.map(({ name }) => name))
  const taken = new Set<string>()
  for (const member of [...fields, ...oneofs]) {
    if (taken.has(member.localName)) Object.assign(member, { localName: `${member.localName}$${taken.size}` })
    taken.add(member.localName)
    if (member.kind === 'field' && names.has(member.jsonName)) Object.assign(member, { jsonName: member.name })
  }
}

class ProtoLoader {
  readonly symbols = new ProtoSymbols()
  readonly #references: ReadonlyMap<string, string>
  /** The loaded files by name, in dependency order. */
  readonly #files = new Map<string, ProtoFile>()
  readonly #loading = new Set<string>()
  /**
   * Whether an import may be missing from the references. Confluent's registry accepts that if none of the import's
   * types are used.
   */
  readonly #allowsMissingImports: boolean

  constructor(source: SchemaWithReferences, allowsMissingImports: boolean) {
    this.#allowsMissingImports = allowsMissingImports
    this.#references = new Map(source.references.map(({ name, text }) => [name, text]))
  }

  load(name: string, text: string, lenient: boolean): ProtoFile {
    this.#loading.add(name)
    const file = parseProtoText(name, this.#descriptorAsText(name, text) ?? text)
    const { symbols } = this
    const visible = new Set([file])
    for (const imported of this.#imports(file)) visible.add(imported)
    for (const each of visible) {
      const { dependency, publicDependency } = each.proto
      for (const i of publicDependency) visible.add(this.#import(each, dependency[i] ?? ''))
    }
    symbols.declare(file)
    linkProtoFile(file, symbols, visible)
    storeOptionsInDescriptor(file, { symbols, lenient })
    validateProtoFile(file, symbols, lenient)
    this.#files.set(name, file)
    // Interpret custom options only in the root file. Those of imported files have no effect on the results.
    if (name === ROOT_NAME && [...file.options.values()].flat().some(isCustomOption)) {
      storeOptionsInDescriptor(file, { symbols, lenient, registry: this.registry() })
    }
    return file
  }

  registry(...more: FileDescriptorProto[]): FileRegistry {
    const file = [...[...this.#files.values()].map(({ proto }) => proto), ...more]
    return wrapLibraryErrors(() => createFileRegistry(create(FileDescriptorSetSchema, { file })))
  }

  #imports(file: ProtoFile): ProtoFile[] {
    const { dependency, optionDependency } = file.proto
    return [...dependency, ...optionDependency].map((path) => this.#import(file, path))
  }

  #import(importer: ProtoFile, path: string): ProtoFile {
    const loaded = this.#files.get(path)
    if (loaded !== undefined) return loaded
    if (this.#loading.has(path)) importer.fail(`${quoteExcerpt(path)} imports itself`, path)
    let content = this.#references.get(path) ?? builtInProtoFile(path)
    // Substitute an empty file for a missing import. This is always allowed inside a referenced schema, because the
    // registry has already accepted that schema.
    if (this.#allowsMissingImports || importer.proto.name !== ROOT_NAME) {
      content ??= create(FileDescriptorProtoSchema, { name: path })
    }
    if (content === undefined) {
      return importer.fail(`the import ${quoteExcerpt(path)} is not built in; add a reference with this name`, path)
    }
    return withReferenceNameInErrors(path, () => {
      if (typeof content === 'string') return this.load(path, content, true)
      const file = new ProtoFile(content)
      this.#imports(file)
      this.symbols.declare(file)
      this.#files.set(path, file)
      return file
    })
  }

  /**
   * Converts a base64 descriptor to `.proto` text, so that it goes through the same parser and validation. Returns
   * undefined if `text` is not a descriptor.
   */
  #descriptorAsText(name: string, text: string): string | undefined {
    if (!isProtoDescriptor(text)) return undefined
    const proto = wrapLibraryErrors(
      () => fromBinary(FileDescriptorProtoSchema, Buffer.from(text, 'base64')),
      'line 1: neither .proto text nor a base64 FileDescriptorProto: ',
    )
    proto.name = name
    const file = new ProtoFile(proto)
    this.#imports(file)
    const registry = this.registry(proto)
    return wrapLibraryErrors(() => {
      readOptionsFromDescriptor(file, registry)
      return printProtoFile(file, 'stored')
    })
  }
}

/** Runs `work` and converts the Protobuf library's errors, which are plain Errors, to InvalidSchemaError. */
function wrapLibraryErrors<T>(work: () => T, prefix = 'invalid descriptor: '): T {
  try {
    return work()
  } catch (error) {
    if (!(error instanceof Error)) throw error
    throw new InvalidSchemaError(prefix + error.message)
  }
}
