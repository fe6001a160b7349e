// Parses a JSON Schema and resolves its `$ref`s within itself and its references. Nothing is ever fetched.

import { withReferenceNameInErrors, InvalidSchemaError, quoteExcerpt } from '../errors.ts'
import { type ExactJson, ExactJsonObject, parseExactJson } from '../exact-json.ts'
import type { SchemaWithReferences } from '../schema.ts'
import { draftOf, draftOfUri, type JsonSchemaDraft } from './drafts.ts'
import { jsonChild, parseJsonPointer, readArrayKeyword, REF_KEYWORDS, subschemasOf } from './keywords.ts'

export interface ResolvedRef {
  readonly targets: readonly ExactJson[]
  /** Up to draft 7, keywords beside `$ref` are ignored. */
  readonly ignoresSiblings: boolean
}

export interface JsonSchemaGraph {
  readonly root: ExactJson
  readonly refs: ReadonlyMap<ExactJsonObject, ResolvedRef>
  /** Has every schema object, including those of the references. */
  readonly places: ReadonlyMap<ExactJsonObject, SchemaPlace>
  /** Returns what a reference within `from` leads to, or undefined if it cannot be resolved. */
  resolve(ref: string, from: ExactJsonObject): ExactJson | undefined
}

/** What `$schema` says about a schema and its subschemas. */
interface Dialect {
  readonly draft: JsonSchemaDraft
  readonly isDraftDeclared: boolean
  /** False under a meta-schema whose `$vocabulary` leaves out validation. */
  readonly hasAssertions: boolean
}

export interface SchemaPlace extends Dialect {
  /** The URI of the enclosing schema resource. */
  readonly base: string
}

const DEFAULT_DIALECT: Dialect = { draft: draftOf(true), isDraftDeclared: false, hasAssertions: true }

/** The base URI of a schema without `$id`. */
const ROOT_URI = 'schema:///'
const URI_LENGTH_MAX = 2048
/** The keywords whose value is data, even if it looks like a schema. */
const DATA_KEYWORDS: ReadonlySet<string> = new Set(['const', 'default'])

interface Place extends SchemaPlace {
  /** Up to draft 7, an id beside a `$ref` does not change the base of that `$ref`, which is then this one. */
  readonly refBase?: string | undefined
  readonly text: string
  /** The name of the referenced schema that contains this place. Undefined in the root schema. */
  readonly reference: string | undefined
}

/**
 * With `lenient`, an unresolvable `$ref` accepts every value instead of throwing. `referenceDraft` is the draft of a
 * referenced schema that has no `$schema`.
 */
export function loadJsonSchema(
  source: SchemaWithReferences,
  lenient: boolean,
  referenceDraft: 'default' | 'of the root' = 'default',
): JsonSchemaGraph {
  const root = parseDocument(source.text)
  const references = source.references.map(({ name, text }) => ({
    name,
    text,
    document: withReferenceNameInErrors(name, () => parseDocument(text)),
  }))
  const resolver = new RefResolver(new Map(references.map(({ name, document }) => [name, document])))
  const top = resolver.add(root, { ...DEFAULT_DIALECT, base: ROOT_URI, text: source.text, reference: undefined })
  const { draft, isDraftDeclared } = referenceDraft === 'default' ? DEFAULT_DIALECT : top
  for (const { name, text, document } of references) {
    const base = resolveUri(name, top.base)
    resolver.add(document, { draft, isDraftDeclared, hasAssertions: true, base, text, reference: name })
  }
  const { places } = resolver
  return {
    root,
    refs: resolver.resolveAll(lenient),
    places,
    resolve: (ref, from) => resolver.resolve(ref, places.get(from)!) ?? resolver.resolveLoosely(ref, places.get(from)!),
  }
}

function parseDocument(text: string): ExactJson {
  const root = parseExactJson(text)
  if (root instanceof ExactJsonObject || typeof root === 'boolean') return root
  throw new InvalidSchemaError('a JSON Schema must be an object or a boolean', { text, offset: 0 })
}

/** Resolves `uri` against `base`, dropping the fragment. */
function resolveUri(uri: string, base: string): string {
  const [path = ''] = uri.split('#', 1)
  const resolved = path === '' ? base : (URL.parse(path, base)?.href ?? path)
  if (resolved.length <= URI_LENGTH_MAX) return resolved
  throw new InvalidSchemaError(`the URI ${quoteExcerpt(resolved)} has more than ${URI_LENGTH_MAX} characters`)
}

class RefResolver {
  /** Maps a URI to its document or to the subschema with that id. Anchors are keyed as `uri#anchor`. */
  readonly #byUri = new Map<string, ExactJson>()
  readonly #byReferenceName: ReadonlyMap<string, ExactJson>
  readonly places = new Map<ExactJsonObject, Place>()
  #hasIndexedAll = false

  constructor(byReferenceName: ReadonlyMap<string, ExactJson>) {
    this.#byReferenceName = byReferenceName
  }

  /** Indexes a document and its subschemas, and returns the document's place. */
  add(root: ExactJson, origin: Place): Place {
    this.#name(origin.base, root)
    this.#index(root, { ...origin, ...this.#dialectOf(root) }, true)
    return this.#placeOf(root) ?? origin
  }

  resolve(ref: string, from: Place): ExactJson | undefined {
    const outside =
      from.refBase === undefined || ref.startsWith('#') ? undefined : this.#target(ref, { ...from, base: from.refBase })
    return outside ?? this.#target(ref, from)
  }

  /**
   * Resolves what the drafts do not define but Ajv follows, and so an imported schema may have: `#/` for the root, the
   * meta-schema without a draft, and an id that lies under an unknown keyword or has another draft's spelling.
   */
  resolveLoosely(ref: string, from: Place): ExactJson | undefined {
    if (/^https?:\/\/json-schema\.org\/schema#?$/.test(ref)) return true
    if (!this.#hasIndexedAll) this.#indexAll()
    return this.resolve(ref.replace(/#\/$/, '#'), from)
  }

  #indexAll(): void {
    this.#hasIndexedAll = true
    // The loop also visits the objects that it adds.
    for (const [schema, place] of this.places) {
      const id = schema.get(place.draft === 4 ? '$id' : 'id')
      if (typeof id === 'string') this.#name(resolveUri(id, place.base), schema)
      for (const [keyword, value] of schema) {
        if (!DATA_KEYWORDS.has(keyword)) this.#index(value, { ...place, refBase: undefined })
      }
    }
  }

  /** `$schema` names a draft, or a meta-schema among the references. */
  #dialectOf(schema: ExactJson): Dialect | undefined {
    const uri = jsonChild(schema, '$schema')
    if (typeof uri !== 'string') return undefined
    const draft = draftOfUri(uri)
    if (draft !== undefined) return { draft, isDraftDeclared: true, hasAssertions: true }
    const meta = this.#byReferenceName.get(uri)
    if (meta === undefined) return undefined
    const vocabularies = jsonChild(meta, '$vocabulary')
    const hasAssertions =
      !(vocabularies instanceof ExactJsonObject) ||
      [...vocabularies.keys()].some((each) => each.endsWith('/validation'))
    return { draft: draftOf(meta), isDraftDeclared: true, hasAssertions }
  }

  resolveAll(lenient: boolean): Map<ExactJsonObject, ResolvedRef> {
    const refs = new Map<ExactJsonObject, ResolvedRef>()
    for (const [schema, place] of this.places) {
      const targets = REF_KEYWORDS.flatMap((keyword) => {
        const ref = schema.get(keyword)
        if (typeof ref !== 'string') return []
        const target = this.resolve(ref, place)
        if (target !== undefined || lenient || place.reference !== undefined) return [target ?? true]
        throw new InvalidSchemaError(
          `${keyword} ${quoteExcerpt(ref)} is neither in the schema nor among its references; nothing is fetched`,
          { text: place.text, offset: schema.offsetOf(keyword) },
        )
      })
      if (targets.length > 0) refs.set(schema, { targets, ignoresSiblings: place.draft <= 7 })
    }
    return refs
  }

  #index(schema: ExactJson, outer: Place, isRoot = false): void {
    if (!(schema instanceof ExactJsonObject) || this.places.has(schema)) return
    const id = schema.get(outer.draft === 4 ? 'id' : '$id')
    const place =
      typeof id === 'string'
        ? { ...outer, ...this.#dialectOf(schema), base: resolveUri(id, outer.base), refBase: undefined }
        : outer
    const ignoresId = place !== outer && !isRoot && place.draft <= 7 && schema.has('$ref')
    this.places.set(schema, ignoresId ? { ...place, refBase: outer.base } : place)
    if (place !== outer) this.#name(place.base, schema)
    const idAnchor = typeof id === 'string' ? id.split('#')[1] : undefined
    for (const anchor of [idAnchor, schema.get('$anchor'), schema.get('$dynamicAnchor')]) {
      if (typeof anchor === 'string') this.#name(`${place.base}#${anchor}`, schema)
    }
    for (const subschema of subschemasOf(schema)) this.#index(subschema, place)
  }

  #name(uri: string, schema: ExactJson): void {
    if (!this.#byUri.has(uri)) this.#byUri.set(uri, schema)
  }

  #placeOf(schema: ExactJson | undefined): Place | undefined {
    return schema instanceof ExactJsonObject ? this.places.get(schema) : undefined
  }

  #target(ref: string, from: Place): ExactJson | undefined {
    const [path = '', encoded = ''] = ref.split('#')
    const uri = resolveUri(path, from.base)
    const document = this.#byReferenceName.get(path) ?? this.#byUri.get(uri)
    if (document === undefined) return draftOfUri(ref) === undefined ? this.#byReferenceName.get(ref) : true
    const place = this.#placeOf(document) ?? from
    const fragment = encoded.replace(/(?:%[\da-f]{2})+/gi, (run) =>
      Buffer.from(run.replaceAll('%', ''), 'hex').toString(),
    )
    if (fragment !== '' && !fragment.startsWith('/')) return this.#byUri.get(`${place.base}#${fragment}`)
    const target = parseJsonPointer(fragment).reduce<ExactJson | undefined>(jsonChild, document)
    if (!(target instanceof ExactJsonObject)) return typeof target === 'boolean' ? target : undefined
    // Index the target now, because it may lie under an unknown keyword that indexing skipped, such as OpenAPI's
    // `components`.
    this.#index(target, { ...place, refBase: undefined })
    return target
  }
}

/**
 * Flattens `$ref` and `allOf` into the list of schemas that a value must all satisfy. Returns undefined if one of them
 * is `false`.
 */
export function flattenRefsAndAllOf(
  schemas: readonly ExactJson[],
  refOf: (schema: ExactJsonObject) => ResolvedRef | undefined,
): ExactJsonObject[] | undefined {
  const conjuncts: ExactJsonObject[] = []
  const all = new Set(schemas)
  for (const schema of all) {
    if (schema === false) return undefined
    if (!(schema instanceof ExactJsonObject)) continue
    const ref = refOf(schema)
    for (const target of ref?.targets ?? []) all.add(target)
    if (ref?.ignoresSiblings) continue
    conjuncts.push(schema)
    const members = schema.get('allOf')
    if (Array.isArray(members)) for (const member of members) all.add(member)
  }
  return conjuncts
}

/** Returns the given schemas and every subschema reachable from them through `$ref`, `allOf`, `anyOf` and `oneOf`. */
export function alternativesOf({ refs }: JsonSchemaGraph, schemas: readonly ExactJson[]): ExactJsonObject[] {
  const all = new Set(schemas)
  for (const schema of all) {
    if (!(schema instanceof ExactJsonObject)) continue
    const members = ['allOf', 'anyOf', 'oneOf'].flatMap((keyword) => readArrayKeyword(schema, keyword))
    for (const next of [...(refs.get(schema)?.targets ?? []), ...members]) all.add(next)
  }
  return [...all].filter((schema) => schema instanceof ExactJsonObject)
}
