// Checks the JSON bodies of requests. A null is an absent field, except in a config. An unknown field is refused unless
// it is empty.

import { SCHEMA_LIMITS } from '#foundation/schemas/limits.ts'
import { COMPATIBILITY_LEVELS, SCHEMA_TYPES } from '#foundation/schemas/schema.ts'
import { type ImportPlan, LATEST_VERSION, type SubmittedSchema } from '../commands/commands.ts'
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
import { DEFAULT_CONTEXT, parseContext, parseScope, parseSubject } from '../subjects.ts'

export const GUID_PATTERN = /^[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$/

/** The size limit, as JSON, for one metadata object, one rule set, or all references of a schema. */
const PART_CHARACTERS_MAX = 64 * 1024
const RULE_KINDS = ['TRANSFORM', 'CONDITION'] as const
const MIGRATION_MODES = ['UPGRADE', 'DOWNGRADE', 'UPDOWN'] as const
const RECORD_MODES = ['WRITE', 'READ', 'WRITEREAD'] as const
/** Read-only fields that registries add to the versions they return. Tools send them back, so they are ignored. */
const DESCRIPTIVE_FIELDS = ['subject', 'ts', 'md5', 'maxId', 'schemaTags', 'aliases', 'associations']
/** Settings for checks that Confluent's registry has and this one lacks, so they can only be false. */
const ABSENT_CHECKS = ['validateFields', 'validateRules']
export const IMPORT_PLAN_ITEMS_MAX = 500

type Code = keyof typeof RegistryErrorCode

/** A JSON object whose fields are read by type. Every method throws RegistryError with `code`. */
class Fields {
  readonly #values: ReadonlyMap<string, unknown>
  readonly #code: Code
  readonly #asked = new Set<string>()

  constructor(value: unknown, what: string, code: Code) {
    this.#code = code
    if (typeof value !== 'object' || value === null || Array.isArray(value)) {
      throw this.error(`${what} must be a JSON object`)
    }
    this.#values = new Map(Object.entries(value))
  }

  error(problem: string, what = 'request'): RegistryError {
    return new RegistryError(this.#code, `Invalid ${what}: ${problem}.`)
  }

  raw(name: string): unknown {
    this.#asked.add(name)
    return this.#values.get(name) ?? undefined
  }

  /** The known fields that are null. Like `refuseOthers`, call it after reading all of them. */
  nulls(): string[] {
    return [...this.#asked].filter((name) => this.#values.get(name) === null)
  }

  refuseOthers(ignored: readonly string[] = []): void {
    for (const [name, value] of this.#values) {
      if (this.#asked.has(name) || ignored.includes(name)) continue
      if (['null', 'false', '""', '[]', '{}'].includes(JSON.stringify(value))) continue
      throw this.error(`the field ${name.slice(0, 100)} is not supported`)
    }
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
    const raw = this.raw(name)
    if (raw === undefined) return undefined
    const value = typeof raw === 'string' && /^-?\d+$/.test(raw) ? Number(raw) : raw
    const isInteger = typeof value === 'number' && Number.isInteger(value)
    if (isInteger && value >= -1 && value <= SCHEMA_ID_MAX) return value
    throw this.error(`${name} must be an integer from -1 to ${SCHEMA_ID_MAX}`)
  }

  /** Clients match on the start of Confluent's error message, so `what` must be Confluent's term for the field. */
  oneOf<Value extends string>(name: string, values: readonly Value[], what = 'request'): Value | undefined {
    const text = this.string(name)?.toUpperCase() ?? ''
    const value = values.find((value) => value === text)
    if (text === '' || value !== undefined) return value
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
    const entries = [...fields.#values.keys()]
      .filter((key) => fields.raw(key) !== undefined)
      .map((key) => [key, read(fields, key) as Value])
    return Object.fromEntries(entries) as Readonly<Record<string, Value>>
  }

  /** Reads a map of strings. Numbers and booleans are converted to strings, as Confluent's server does. */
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
  return Object.fromEntries(Object.entries(value).filter(([, field]) => field !== undefined)) as Value
}

/** Throws RegistryError, as do the other parsers. */
export function parseSchemaBody(body: string, schemaBytesMax: number): SubmittedSchema {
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
  const input = {
    schemaType: fields.oneOf('schemaType', SCHEMA_TYPES) ?? 'AVRO',
    schema,
    references: referencesOf(fields),
    metadata: metadataOf(fields, 'metadata'),
    ruleSet: ruleSetOf(fields, 'ruleSet'),
    // Clients send 0 or -1 for no id, and 0 for no version.
    id: Math.max(0, fields.integer('id') ?? 0) || undefined,
    version: fields.integer('version') || undefined,
    guid,
    deleted: fields.boolean('deleted'),
  }
  // Allow unknown fields in an import, which forwards whatever the source registry returned.
  if (input.id === undefined) fields.refuseOthers(DESCRIPTIVE_FIELDS)
  return input
}

function referencesOf(body: Fields): readonly SchemaReference[] {
  const listed = body.array('references') ?? []
  if (listed.length > SCHEMA_LIMITS.referencesMax) {
    throw body.error(`a schema may have up to ${SCHEMA_LIMITS.referencesMax} references`)
  }
  const references = listed.map((value) => {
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
  fields.refuseOthers()
  return bounded(present(metadata), name)
}

function ruleSetOf(body: Fields, name: string): SchemaRuleSet | undefined {
  if (body.raw(name) === undefined) return undefined
  const fields = new Fields(body.raw(name), name, 'invalidRuleSet')
  const phases = RULE_PHASES.map((phase) => {
    const rules = fields.array(phase)?.map((rule) => ruleOf(rule, phase === 'migrationRules'))
    if (new Set(rules?.map((rule) => rule.name)).size < (rules?.length ?? 0)) {
      throw fields.error(`two of the ${phase} have the same name`)
    }
    return [phase, rules] as const
  })
  const ruleSet = { ...Object.fromEntries(phases), enableAt: fields.string('enableAt') }
  fields.refuseOthers()
  return bounded(present(ruleSet), name)
}

/** Parses a rule. Its mode must fit its phase, because serializers would otherwise never run the rule. */
function ruleOf(value: unknown, isMigration: boolean): SchemaRule {
  const fields = new Fields(value, 'a rule', 'invalidRuleSet')
  const name = fields.string('name') ?? ''
  if (name === '') throw fields.error('a rule needs a name')
  const texts = ['doc', 'type', 'expr', 'onSuccess', 'onFailure'].map((field) => [field, fields.string(field)] as const)
  const mode = fields.oneOf('mode', isMigration ? MIGRATION_MODES : RECORD_MODES)
  if (isMigration && mode === undefined) throw fields.error('a migration rule needs a mode')
  const rule = present({
    name,
    kind: fields.oneOf('kind', RULE_KINDS),
    mode,
    ...Object.fromEntries(texts),
    tags: fields.strings('tags'),
    params: fields.stringMap('params'),
    disabled: fields.boolean('disabled') ?? false,
  })
  fields.refuseOthers()
  return rule
}

export interface ConfigUpdate {
  readonly config: RegistryConfig
  /** The settings that were null. */
  readonly clear: readonly string[]
  /** Unsupported settings that the request set to false. They are only echoed in the response. */
  readonly unchanged: Readonly<Record<string, false>>
}

export function parseConfigBody(body: string): ConfigUpdate {
  const fields = bodyFields(body, 'invalidConfig')
  const [level, synonym] = ['compatibility', 'compatibilityLevel'].map((name) =>
    fields.oneOf(name, COMPATIBILITY_LEVELS, 'compatibility level'),
  )
  if (level !== undefined && synonym !== undefined && level !== synonym) {
    throw fields.error('compatibility and compatibilityLevel are one setting, and they differ')
  }
  const alias = fields.string('alias')
  if (alias !== undefined && alias !== '') parseSubject(alias, DEFAULT_CONTEXT)
  const config = present({
    compatibilityLevel: level ?? synonym,
    compatibilityPolicy: fields.oneOf('compatibilityPolicy', ['STRICT', 'LENIENT'] as const),
    compatibilityGroup: fields.string('compatibilityGroup'),
    alias,
    normalize: fields.boolean('normalize'),
    validateNewSchemas: fields.boolean('validateNewSchemas'),
    defaultMetadata: metadataOf(fields, 'defaultMetadata'),
    overrideMetadata: metadataOf(fields, 'overrideMetadata'),
    defaultRuleSet: ruleSetOf(fields, 'defaultRuleSet'),
    overrideRuleSet: ruleSetOf(fields, 'overrideRuleSet'),
  })
  const clear = fields
    .nulls()
    .map((name) => (name === 'compatibility' ? 'compatibilityLevel' : name))
    .filter((name) => !Object.hasOwn(config, name))
  fields.refuseOthers()
  const absent = ABSENT_CHECKS.filter((name) => fields.raw(name) === false)
  if (Object.keys(config).length + clear.length + absent.length > 0) {
    const unchanged = Object.fromEntries(absent.map((name) => [name, false] as const))
    return { config: bounded(config, 'The config'), clear, unchanged }
  }
  throw fields.error(`set compatibility to one of ${COMPATIBILITY_LEVELS.join(', ')}`)
}

export function parseModeBody(body: string): RegistryMode {
  const fields = bodyFields(body, 'invalidMode')
  const mode = fields.oneOf('mode', REGISTRY_MODES, 'mode')
  fields.refuseOthers()
  if (mode !== undefined) return mode
  throw fields.error(`mode must be one of ${REGISTRY_MODES.join(', ')}`)
}

/** Parses the request for a dry run of an import. */
export function parseImportPlanBody(body: string): ImportPlan {
  const fields = bodyFields(body, 'unprocessable')
  const [versions, configs] = [fields.array('versions') ?? [], fields.strings('configs') ?? []]
  if (versions.length + configs.length > IMPORT_PLAN_ITEMS_MAX) {
    throw fields.error(`send up to ${IMPORT_PLAN_ITEMS_MAX} versions and configs at a time`)
  }
  const plan = {
    scope: parseScope(fields.string('scope') ?? '', DEFAULT_CONTEXT),
    versions: versions.map((value) => {
      const version = new Fields(value, 'a version', 'unprocessable')
      return {
        subject: parseSubject(version.string('subject') ?? '', DEFAULT_CONTEXT),
        id: version.integer('id') ?? 0,
        guid: version.string('guid'),
        digest: version.string('digest') ?? '',
        references: version.strings('references') ?? [],
      }
    }),
    configs: configs.map((scope) => parseScope(scope, DEFAULT_CONTEXT)),
  }
  fields.refuseOthers()
  return plan
}

/** Parses the request that keeps the ids up to `upTo` from being assigned to new schemas. */
export function parseSchemaIdReservationBody(body: string): { context: string; upTo: number } {
  const fields = bodyFields(body, 'unprocessable')
  const [context, upTo] = [parseContext(fields.string('context') ?? ''), fields.integer('upTo')]
  fields.refuseOthers()
  if (upTo === undefined || upTo < 1) throw fields.error('upTo must be a schema id')
  return { context, upTo }
}
