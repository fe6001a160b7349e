// Validates values against a JSON Schema of drafts 4 to 2020-12. This file selects each schema's
// keywords and follows references, and the `-checks` files compile the other keywords. `format` and `content…` are
// annotations.

import { InvalidSchemaError, quoteExcerpt } from '../errors.ts'
import { type ExactJson, ExactJsonObject } from '../exact-json.ts'
import { allOf, type Check, type CompiledSchema, type Violation, violation, type SchemaSite } from './checks.ts'
import { isKeywordOfDraft } from './drafts.ts'
import { ASSERTION_KEYWORDS, REF_KEYWORDS } from './keywords.ts'
import type { JsonSchemaGraph, SchemaPlace } from './load.ts'
import { logicChecks } from './logic-checks.ts'
import { memberChecks, withUnevaluated } from './member-checks.ts'
import { PatternCompiler } from './patterns.ts'
import { valueChecks } from './value-checks.ts'

export type JsonValidator = (value: unknown) => Violation | undefined

const FORBIDDEN = violation('is not allowed')
const [ACCEPTS_ALL, REJECTS_ALL]: [CompiledSchema, CompiledSchema] = [
  { check: () => undefined },
  { check: () => FORBIDDEN },
]

/**
 * After this many references within one record, their verdicts are remembered. Otherwise a recursive `oneOf` would take
 * exponential time in the record's depth.
 */
const UNREMEMBERED_REFS_MAX = 1000

/**
 * Throws InvalidSchemaError if the schema cannot be compiled.
 *
 * Some keywords that a draft ignores are honored by popular validators: OpenAPI's `nullable`, the siblings of a `$ref`,
 * those of draft 7 in other drafts, and `prefixItems` where no `$schema` is given. A value passes if it is valid either
 * with them or without them.
 */
export function compileValidator(graph: JsonSchemaGraph): JsonValidator {
  const patterns = new PatternCompiler()
  const standard = new SchemaCompiler(graph, patterns, false)
  if (!standard.hasExtensions) return (value) => standard.validate(value)
  try {
    const extended = new SchemaCompiler(graph, patterns, true)
    return (value) => {
      const failed = standard.validate(value)
      return failed && extended.validate(value) && failed
    }
  } catch (error) {
    // The fault is in a keyword that the draft ignores.
    if (error instanceof InvalidSchemaError) return (value) => standard.validate(value)
    throw error
  }
}

class SchemaCompiler {
  /** Whether the schema has a keyword that counts only with `honorsExtensions`. */
  hasExtensions = false
  readonly #graph: JsonSchemaGraph
  readonly #patterns: PatternCompiler
  readonly #honorsExtensions: boolean
  readonly #compiled = new Map<ExactJsonObject, CompiledSchema>()
  readonly #root: CompiledSchema
  /** The schemas with `$dynamicAnchor` or `$recursiveAnchor`, by `uri#anchor`. A recursive anchor has no name. */
  readonly #dynamicAnchors = new Map<string, CompiledSchema>()
  /** The URIs of the schema resources that validation has entered, outermost first. */
  readonly #scope: string[] = []
  readonly #tracksScope: boolean
  #refsFollowed = 0
  #verdicts: Map<CompiledSchema, Map<unknown, Violation | undefined>> | undefined

  constructor(graph: JsonSchemaGraph, patterns: PatternCompiler, honorsExtensions: boolean) {
    this.#graph = graph
    this.#patterns = patterns
    this.#honorsExtensions = honorsExtensions
    this.#root = this.#compile(graph.root) ?? ACCEPTS_ALL
    const anchored = [...graph.places].filter(([schema, place]) => dynamicAnchorOf(schema, place) !== undefined)
    const anchoredByResource = Map.groupBy(anchored, ([, { base }]) => base)
    this.#tracksScope = anchored.length > 0
    // The loop also visits the schemas that it adds, so a long chain of references needs no stack.
    for (const [schema, compiled] of this.#compiled) {
      const place = graph.places.get(schema)!
      compiled.check = this.#build(schema, place)
      for (const [each, at] of anchoredByResource.get(place.base) ?? []) {
        this.#dynamicAnchors.set(`${at.base}#${dynamicAnchorOf(each, at)}`, this.#compile(each)!)
      }
      anchoredByResource.delete(place.base)
    }
  }

  validate(value: unknown): Violation | undefined {
    this.#refsFollowed = 0
    try {
      return this.#root.check(value, undefined)
    } catch (error) {
      if (!(error instanceof RangeError)) throw error
      this.#scope.length = 0
      return violation('the record cannot be validated: a loop of references, or a pattern, has exhausted the stack')
    } finally {
      this.#verdicts = undefined
    }
  }

  #compile(schema: ExactJson | undefined): CompiledSchema | undefined {
    if (typeof schema === 'boolean') return schema ? ACCEPTS_ALL : REJECTS_ALL
    if (!(schema instanceof ExactJsonObject)) return undefined
    return this.#compiled.getOrInsertComputed(schema, () => ({ check: REJECTS_ALL.check }))
  }

  #build(schema: ExactJsonObject, place: SchemaPlace): Check {
    const site: SchemaSite = {
      keywords: this.#keywordsOf(schema, place),
      draft: place.draft,
      compile: (each) => this.#compile(each),
      pattern: (text) => this.#patterns.compile(text),
    }
    const refs = REF_KEYWORDS.map((keyword) => this.#refCheck(keyword, site.keywords.get(keyword), schema))
    const checks = [...valueChecks(site), ...memberChecks(site), ...refs, ...logicChecks(site)]
    const check = withUnevaluated(site, allOf(checks.filter((each) => each !== undefined)))
    if (!this.#tracksScope) return check
    const scope = this.#scope
    return (value, evaluated) => {
      if (scope.includes(place.base)) return check(value, evaluated)
      scope.push(place.base)
      const failed = check(value, evaluated)
      scope.pop()
      return failed
    }
  }

  #keywordsOf(schema: ExactJsonObject, place: SchemaPlace): ExactJsonObject {
    const active = [...schema].filter(([keyword]) => place.hasAssertions || !ASSERTION_KEYWORDS.includes(keyword))
    const standard = new ExactJsonObject(active.filter(([keyword]) => isKeywordOfDraft(keyword, place.draft)))
    const extended = new ExactJsonObject([...standard, ...active.filter(([keyword]) => isKeywordOfDraft(keyword, 7))])
    const [type, ref, tuple] = [standard.get('type'), schema.get('$ref'), schema.get('prefixItems')]
    if (schema.get('nullable') === true && type !== undefined) extended.set('type', [type, 'null'].flat())
    if (tuple !== undefined && !place.isDraftDeclared) extended.set('prefixItems', tuple)
    const chosen = place.draft <= 7 && typeof ref === 'string' ? new ExactJsonObject([['$ref', ref]]) : standard
    this.hasExtensions ||= [...extended].some(([keyword, value]) => chosen.get(keyword) !== value)
    return this.#honorsExtensions ? extended : chosen
  }

  #refCheck(keyword: string, ref: ExactJson | undefined, from: ExactJsonObject): Check | undefined {
    if (typeof ref !== 'string') return undefined
    const json = this.#graph.resolve(ref, from)
    const target = this.#compile(json)
    if (target === undefined) {
      throw new InvalidSchemaError(`${keyword} ${quoteExcerpt(ref)} is neither in the schema nor among its references`)
    }
    const anchor = ref.split('#')[1] ?? ''
    const isDynamic =
      keyword !== '$ref' &&
      json instanceof ExactJsonObject &&
      dynamicAnchorOf(json, this.#graph.places.get(json)!) === anchor
    if (!isDynamic) return (value, evaluated) => this.#follow(target, value, evaluated)
    return (value, evaluated) => {
      const outermost = this.#scope.find((uri) => this.#dynamicAnchors.has(`${uri}#${anchor}`))
      const chosen = outermost === undefined ? target : this.#dynamicAnchors.get(`${outermost}#${anchor}`)!
      return chosen.check(value, evaluated)
    }
  }

  #follow(target: CompiledSchema, value: unknown, evaluated: Parameters<Check>[1]): Violation | undefined {
    const dependsOnContext = evaluated !== undefined || this.#scope.length > 0
    if (typeof value !== 'object' || dependsOnContext || ++this.#refsFollowed <= UNREMEMBERED_REFS_MAX) {
      return target.check(value, evaluated)
    }
    const verdicts = (this.#verdicts ??= new Map()).getOrInsertComputed(
      target,
      () => new Map<unknown, Violation | undefined>(),
    )
    if (!verdicts.has(value)) verdicts.set(value, target.check(value, undefined))
    return verdicts.get(value)
  }
}

function dynamicAnchorOf(schema: ExactJsonObject, { draft }: SchemaPlace): string | undefined {
  if (draft === 2019) return schema.get('$recursiveAnchor') === true ? '' : undefined
  const anchor = schema.get('$dynamicAnchor')
  return draft === 2020 && typeof anchor === 'string' ? anchor : undefined
}
