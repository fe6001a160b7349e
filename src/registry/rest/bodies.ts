// Checks the JSON bodies of requests. As in Confluent's API, a null is an absent field and unknown fields are ignored.

import { SCHEMA_LIMITS } from '../../schemas/limits.ts'
import { COMPATIBILITY_LEVELS, SCHEMA_TYPES } from '../../schemas/schema.ts'
import { LATEST_VERSION, type SchemaInput } from '../commands/commands.ts'
import { RegistryError, type RegistryErrorCode } from '../errors.ts'
import {
  REGISTRY_MODES,
  type RegistryConfig,
  type RegistryMode,
  RULE_PHASES,
  SCHEMA_ID_MAX,
  type SchemaMetadata,
  type SchemaReference,
  type SchemaRule,
  type SchemaRuleSet,
} from '../model.ts'
import { DEFAULT_CONTEXT, parseSubject } from '../subjects.ts'

export const GUID_PATTERN = /^[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$/

/** Of one metadata object or rule set, and of all references of a schema, as JSON. */
const PART_CHARACTERS_MAX = 64 * 1024
const RULE_KINDS = ['TRANSFORM', 'CONDITION'] as const
const RULE_MODES = ['UPGRADE', 'DOWNGRADE', 'UPDOWN', 'WRITE', 'READ', 'WRITEREAD'] as const

type Code = keyof typeof RegistryErrorCode

/** A JSON object whose fields are read by type. Every method throws RegistryError with `code`. */
class Fields {
  readonly #values: ReadonlyMap<string, unknown>
  readonly #code: Code

  constructor(value: unknown, what: string, code: Code) {
    this.#code = code
    if (typeof value !== 'object' || value === null || Array.isArray(value)) {
      throw this.error(`${what} must be a JSON object`)
    }
    this.#values = new Map(Object.entries(value).filter(([, field]) => field !== null))
  }

  error(problem: string, what = 'request'): RegistryError {
    return new RegistryError(this.#code, `Invalid ${what}: ${problem}.`)
  }

  raw(name: string): unknown {
    return this.#values.get(name)
  }

  string(name: string): string | undefined {
    const value = this.raw(name)
    if (value === undefined || (typeof value === 'string' && value.isWellFormed())) return value
    throw this.error(`${name} must be a Unicode string`)
  }

  boolean(name: string): boolean | undefined {
    const value = this.raw(name)
    if (value === undefined || typeof value === 'boolean') return value
    throw this.error(`${name} must be true or false`)
  }

  integer(name: string): number | undefined {
    const given = this.raw(name)
    if (given === undefined) return undefined
    const value = typeof given === 'string' && /^-?\d+$/.test(given) ? Number(given) : given
    const isInteger = typeof value === 'number' && Number.isInteger(value)
    if (isInteger && value >= -1 && value <= SCHEMA_ID_MAX) return value
    throw this.error(`${name} must be an integer from -1 to ${SCHEMA_ID_MAX}`)
  }

  /** Clients match on the start of Confluent's message, so `what` is its word for the field. */
  oneOf<Value extends string>(
    name: string,
    values: readonly Value[],
    what = 'request',
  ): Value | undefined {
    const given = this.string(name)?.toUpperCase() ?? ''
    const value = values.find((one) => one === given)
    if (given === '' || value !== undefined) return value
    throw this.error(`${name} must be one of ${values.join(', ')}`, what)
  }

  array(name: string): readonly unknown[] | undefined {
    const value = this.raw(name)
    if (value === undefined || Array.isArray(value)) return value
    throw this.error(`${name} must be an array`)
  }

  strings(name: string): readonly string[] | undefined {
    const values = this.array(name)
    if (values === undefined || values.every((value) => typeof value === 'string')) return values
    throw this.error(`${name} must be an array of strings`)
  }

  map<Value>(name: string, read: (fields: Fields, key: string) => Value | undefined) {
    if (this.raw(name) === undefined) return undefined
    const fields = new Fields(this.raw(name), name, this.#code)
    const entries = [...fields.#values.keys()].map((key) => [key, read(fields, key) as Value])
    return Object.fromEntries(entries) as Readonly<Record<string, Value>>
  }

  /** Confluent's server reads numbers and booleans as strings here. */
  stringMap(name: string): Readonly<Record<string, string>> | undefined {
    return this.map(name, (fields, key) => {
      const value = fields.raw(key)
      return typeof value === 'object' ? fields.string(key) : String(value)
    })
  }
}

function bodyFields(body: string, code: Code): Fields {
  if (body.trim() === '') throw new RegistryError('unprocessable', 'The request has no body.')
  let value: unknown
  try {
    value = JSON.parse(body)
  } catch (error) {
    throw new RegistryError('badRequest', `The request body is not valid JSON: ${String(error)}`)
  }
  return new Fields(value, 'the body', code)
}

function bounded<Value>(value: Value, name: string): Value {
  if (JSON.stringify(value).length <= PART_CHARACTERS_MAX) return value
  throw new RegistryError('schemaTooLarge', `${name} exceeds ${PART_CHARACTERS_MAX} characters.`)
}

/** Drops absent fields, so that the object can override another one. */
function present<Value extends object>(value: Value): Value {
  return Object.fromEntries(Object.entries(value).filter(([, one]) => one !== undefined)) as Value
}

/** Throws RegistryError, as do the other parsers. */
export function parseSchemaBody(body: string, schemaBytesMax: number): SchemaInput {
  const fields = bodyFields(body, 'invalidSchema')
  const schema = fields.string('schema') ?? ''
  if (Buffer.byteLength(schema) > schemaBytesMax) {
    throw new RegistryError(
      'schemaTooLarge',
      `The schema exceeds ${schemaBytesMax} bytes (chronik.schema.registry.schema.bytes.max).`,
    )
  }
  const guid = fields.string('guid')?.toLowerCase() || undefined
  if (guid !== undefined && !GUID_PATTERN.test(guid)) throw fields.error('guid must be a UUID')
  // Clients send 0 or -1 for "none".
  const positive = (name: string) => Math.max(0, fields.integer(name) ?? 0) || undefined
  return {
    schemaType: fields.oneOf('schemaType', SCHEMA_TYPES) ?? 'AVRO',
    schema,
    references: referencesOf(fields),
    metadata: metadataOf(fields, 'metadata'),
    ruleSet: ruleSetOf(fields, 'ruleSet'),
    ...{ id: positive('id'), version: positive('version'), guid },
    deleted: fields.boolean('deleted'),
  }
}

function referencesOf(body: Fields): readonly SchemaReference[] {
  const given = body.array('references') ?? []
  if (given.length > SCHEMA_LIMITS.referencesMax) {
    throw body.error(`a schema may have up to ${SCHEMA_LIMITS.referencesMax} references`)
  }
  const references = given.map((value) => {
    const fields = new Fields(value, 'a reference', 'invalidSchema')
    const [name, subject] = [fields.string('name'), fields.string('subject')]
    const version = fields.raw('version') === 'latest' ? LATEST_VERSION : fields.integer('version')
    if (name === undefined || subject === undefined || version === undefined) {
      throw fields.error('a reference needs a name, a subject and a version')
    }
    parseSubject(subject, DEFAULT_CONTEXT)
    return { name, subject, version }
  })
  return bounded(references, 'references')
}

function metadataOf(body: Fields, name: string): SchemaMetadata | undefined {
  if (body.raw(name) === undefined) return undefined
  const fields = new Fields(body.raw(name), name, 'unprocessable')
  const metadata = {
    tags: fields.map('tags', (tags, path) => tags.strings(path)),
    properties: fields.stringMap('properties'),
    sensitive: fields.strings('sensitive'),
  }
  return bounded(present(metadata), name)
}

function ruleSetOf(body: Fields, name: string): SchemaRuleSet | undefined {
  if (body.raw(name) === undefined) return undefined
  const fields = new Fields(body.raw(name), name, 'invalidRuleSet')
  const phases = RULE_PHASES.map((phase) => {
    const rules = fields.array(phase)?.map(ruleOf)
    if (new Set(rules?.map((rule) => rule.name)).size < (rules?.length ?? 0)) {
      throw fields.error(`two of the ${phase} have the same name`)
    }
    return [phase, rules] as const
  })
  const ruleSet = { ...Object.fromEntries(phases), enableAt: fields.string('enableAt') }
  return bounded(present(ruleSet), name)
}

function ruleOf(value: unknown): SchemaRule {
  const fields = new Fields(value, 'a rule', 'invalidRuleSet')
  const name = fields.string('name') ?? ''
  if (name === '') throw fields.error('a rule needs a name')
  const texts = ['doc', 'type', 'expr', 'onSuccess', 'onFailure'].map(
    (field) => [field, fields.string(field)] as const,
  )
  return present({
    name,
    kind: fields.oneOf('kind', RULE_KINDS),
    mode: fields.oneOf('mode', RULE_MODES),
    ...Object.fromEntries(texts),
    tags: fields.strings('tags'),
    params: fields.stringMap('params'),
    disabled: fields.boolean('disabled') ?? false,
  })
}

export function parseConfigBody(body: string): RegistryConfig {
  const fields = bodyFields(body, 'invalidConfig')
  if (fields.boolean('validateFields') === true) {
    throw fields.error('validateFields is not supported')
  }
  const alias = fields.string('alias')
  if (alias !== undefined && alias !== '') parseSubject(alias, DEFAULT_CONTEXT)
  const config = present({
    compatibilityLevel:
      fields.oneOf('compatibility', COMPATIBILITY_LEVELS, 'compatibility level') ??
      fields.oneOf('compatibilityLevel', COMPATIBILITY_LEVELS, 'compatibility level'),
    compatibilityPolicy: fields.oneOf('compatibilityPolicy', ['STRICT', 'LENIENT'] as const),
    compatibilityGroup: fields.string('compatibilityGroup'),
    alias,
    normalize: fields.boolean('normalize'),
    defaultMetadata: metadataOf(fields, 'defaultMetadata'),
    overrideMetadata: metadataOf(fields, 'overrideMetadata'),
    defaultRuleSet: ruleSetOf(fields, 'defaultRuleSet'),
    overrideRuleSet: ruleSetOf(fields, 'overrideRuleSet'),
  })
  if (Object.keys(config).length > 0) return bounded(config, 'The config')
  throw fields.error(`set compatibility to one of ${COMPATIBILITY_LEVELS.join(', ')}`)
}

export function parseModeBody(body: string): RegistryMode {
  const fields = bodyFields(body, 'invalidMode')
  const mode = fields.oneOf('mode', REGISTRY_MODES, 'mode')
  if (mode !== undefined) return mode
  throw fields.error(`mode must be one of ${REGISTRY_MODES.join(', ')}`)
}
