// Lists the public names of a checkout, released or current, as lines of text that two checkouts can be compared by.

import { readFileSync } from 'node:fs'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import type { Command } from 'commander'
import type * as openApi from '#node/admin/api/openapi.ts'
import type * as api from '#node/admin/api/operations.ts'
import type { AnyConfigDefinition } from '#foundation/base/config/definition.ts'
import type * as groups from '#foundation/base/config/group/group-configs.ts'
import type * as topics from '#foundation/base/config/topic/topic-configs.ts'
import type * as validate from '#foundation/base/config/validate.ts'
import type * as cli from '#commands/cli/commands.ts'
import type * as options from '#commands/cli/options/options.ts'

export interface Surface {
  /** What a user may rely on. A later version may only add to it. */
  readonly offers: string[]
  /** What a user of the offer `of` must supply, or must be prepared to receive. A later version may only drop from it. */
  readonly demands: { readonly of: string; readonly what: string }[]
  /** The accepted numbers. A later version may only widen them. */
  readonly ranges: { readonly of: string; readonly min: number; readonly max: number }[]
}

/** The keywords of JSON Schema that the OpenAPI description and the chart's schema use. */
interface Schema {
  readonly $ref?: string
  readonly type?: string | readonly string[]
  readonly enum?: readonly unknown[]
  readonly const?: unknown
  readonly minimum?: number
  readonly maximum?: number
  readonly required?: readonly string[]
  readonly properties?: Readonly<Record<string, Schema>>
  readonly additionalProperties?: Schema | boolean
  readonly items?: Schema
  readonly anyOf?: readonly Schema[]
  readonly oneOf?: readonly Schema[]
}

type Content = Readonly<Record<string, { readonly schema?: Schema }>>

interface Route {
  readonly parameters?: readonly { readonly name: string; readonly required?: boolean; readonly schema: Schema }[]
  readonly requestBody?: { readonly content: Content }
  readonly responses: Readonly<Record<string, { readonly content?: Content }>>
}

/** Validation has rules beyond a config's type and range, so each config is also tried with these. */
const SAMPLE_VALUES = [
  '',
  'true',
  'false',
  '-1',
  '0',
  '1',
  '0.5',
  '1000',
  '60000',
  '1048576',
  '2147483647',
  '9223372036854775807',
]

const offering = (offers: string[] = []): Surface => ({ offers, demands: [], ranges: [] })
const importFile = <T>(...parts: string[]) => import(pathToFileURL(path.join(...parts)).href) as Promise<T>
const load = <T>(root: string, file: string) => importFile<T>(root, 'src', file)
const read = (root: string, file: string): string => readFileSync(path.join(root, file), 'utf8')

async function commandsOf(root: string): Promise<Surface> {
  const surface = offering()
  const { offers, demands } = surface
  const visit = (command: Command, of: string): void => {
    offers.push(of, ...command.aliases().map((alias) => `${of}, alias ${alias}`))
    for (const [i, { required, argChoices = [] }] of command.registeredArguments.entries()) {
      offers.push(`${of}, argument ${i}`, ...argChoices.map((choice) => `${of}, argument ${i} ${choice}`))
      if (required) demands.push({ of, what: `argument ${i}` })
    }
    for (const option of command.options) {
      const flag = `${of} ${option.long}`
      offers.push(`${flag}${option.required ? ' VALUE' : ''}`)
      offers.push(...(option.argChoices ?? []).map((choice) => `${flag} ${choice}`))
      if (option.short !== undefined) offers.push(`${of} ${option.short}, sets ${option.attributeName()}`)
      if (option.defaultValue !== undefined) offers.push(`${flag}, default ${JSON.stringify(option.defaultValue)}`)
      if (option.mandatory) demands.push({ of, what: `${option.long}` })
    }
    for (const child of command.commands) visit(child, `${of} ${child.name()}`)
  }
  for (const entry of (await load<typeof cli>(root, 'commands/cli/commands.ts')).commands) {
    visit((await entry.load()).command(), entry.name)
  }
  return surface
}

/** Adds a schema's fields. `refs` are the references on the path to it, which end a recursive schema. */
function addSchema(
  surface: Surface,
  schema: Schema,
  at: { readonly of: string; readonly flow: 'in' | 'out'; readonly document: unknown; readonly refs?: string[] },
): void {
  const { of, flow, document, refs = [] } = at
  const { $ref, type = [], required = [], properties = {}, additionalProperties, items } = schema
  surface.offers.push(of)
  if ($ref !== undefined && !refs.includes($ref)) {
    const keys = $ref.split('/').slice(1)
    const target = keys.reduce((parent, key) => (parent as Record<string, unknown>)[key], document)
    addSchema(surface, target as Schema, { ...at, refs: [...refs, $ref] })
  }
  for (const what of [type].flat()) {
    if (flow === 'in') surface.offers.push(`${of}: ${what}`)
    else surface.demands.push({ of, what: `may be ${what}` })
  }
  const values = schema.enum ?? (schema.const === undefined ? [] : [schema.const])
  surface.offers.push(...values.map((value) => `${of} = ${JSON.stringify(value)}`))
  if (flow === 'in' && (type === 'integer' || type === 'number')) {
    surface.ranges.push({ of, min: schema.minimum ?? -Infinity, max: schema.maximum ?? Infinity })
  }
  for (const name of required) {
    if (flow === 'in') surface.demands.push({ of, what: name })
    else surface.offers.push(`${of}.${name}, always`)
  }
  for (const [name, field] of Object.entries(properties)) addSchema(surface, field, { ...at, of: `${of}.${name}` })
  if (typeof additionalProperties === 'object') addSchema(surface, additionalProperties, { ...at, of: `${of}.*` })
  if (items !== undefined) addSchema(surface, items, { ...at, of: `${of}[]` })
  for (const choice of schema.anyOf ?? schema.oneOf ?? []) addSchema(surface, choice, at)
}

async function routesOf(root: string): Promise<Surface> {
  const { buildOpenApiDocument } = await load<typeof openApi>(root, 'node/admin/api/openapi.ts')
  const document = await buildOpenApiDocument((await load<typeof api>(root, 'node/admin/api/operations.ts')).operations)
  const surface = offering()
  const addContent = (content: Content, of: string, flow: 'in' | 'out'): void => {
    for (const [type, { schema = {} }] of Object.entries(content))
      addSchema(surface, schema, { of: `${of} ${type}`, flow, document })
  }
  for (const [url, methods] of Object.entries(document['paths'] as Record<string, Record<string, Route>>)) {
    for (const [method, { parameters = [], requestBody, responses }] of Object.entries(methods)) {
      const of = `${method.toUpperCase()} ${url}`
      surface.offers.push(of)
      for (const { name, required, schema } of parameters) {
        addSchema(surface, schema, { of: `${of}?${name}`, flow: 'in', document })
        if (required === true) surface.demands.push({ of, what: name })
      }
      addContent(requestBody?.content ?? {}, `${of} body`, 'in')
      for (const [status, { content = {} }] of Object.entries(responses)) {
        surface.offers.push(`${of} ${status}`)
        addContent(content, `${of} ${status}`, 'out')
      }
    }
  }
  return surface
}

async function configsOf(root: string): Promise<Surface> {
  const surface = offering()
  const add = (of: string, { type, values = [], min, max, defaultText, dynamic }: AnyConfigDefinition): void => {
    surface.offers.push(`${of}: ${type}`, `${of}, default ${defaultText}`, ...values.map((value) => `${of} = ${value}`))
    if (dynamic !== 'read-only') surface.offers.push(`${of}, ${dynamic}`)
    surface.ranges.push({ of, min: min ?? -Infinity, max: max ?? Infinity })
  }
  const { settings } = await load<typeof options>(root, 'commands/cli/options/options.ts')
  for (const { key, environment, definition } of settings) {
    add(key, definition)
    surface.offers.push(`${key}, variable ${environment}`)
  }
  const { topicConfigs } = await load<typeof topics>(root, 'foundation/base/config/topic/topic-configs.ts')
  for (const [name, definition] of Object.entries(topicConfigs)) add(`topic ${name}`, definition)
  const { validateBrokerConfigs, validateTopicConfigs } = await load<typeof validate>(
    root,
    'foundation/base/config/validate.ts',
  )
  const addAccepted = (
    of: string,
    name: string,
    { values = [] }: AnyConfigDefinition,
    check: typeof validateBrokerConfigs | typeof validateTopicConfigs,
  ): void => {
    const accepted = [...values, ...SAMPLE_VALUES].filter((value) => check([[name, value]]) === undefined)
    surface.offers.push(...accepted.map((value) => `${of} accepts ${value}`))
  }
  for (const { key, definition } of settings) addAccepted(key, key, definition, validateBrokerConfigs)
  for (const [name, definition] of Object.entries(topicConfigs))
    addAccepted(`topic ${name}`, name, definition, validateTopicConfigs)
  const { groupConfigs } = await load<typeof groups>(root, 'foundation/base/config/group/group-configs.ts')
  for (const [name, definition] of Object.entries(groupConfigs)) add(`group ${name}`, definition)
  return surface
}

/** The reference page is generated from a running node, and a test keeps it current. A new label would break queries that join. */
function metricsOf(root: string): Surface {
  const rows = read(root, 'docs/reference/metrics.md').matchAll(/^\| `(\w+)` \| (\w+) \|([^|]*)\|/gm)
  return offering([...rows].map(([, name, type, labels = '']) => `${name} ${type} {${labels.trim()}}`))
}

function alertsOf(root: string): Surface {
  const rules = read(root, 'ops/prometheus/alerts.yaml').matchAll(/- alert: (\w+)[^]*?severity: (\w+)/g)
  return offering([...rules].map(([, name, severity]) => `${name} ${severity}`))
}

function helmValuesOf(root: string): Surface {
  const document = JSON.parse(read(root, 'ops/helm/chronik/values.schema.json')) as Schema
  const surface = offering()
  addSchema(surface, document, { of: 'values', flow: 'in', document })
  return surface
}

function packageEntriesOf(root: string): Surface {
  const { exports, bin } = JSON.parse(read(root, 'package.json')) as Record<'exports' | 'bin', object>
  return offering([...Object.keys(exports), ...Object.keys(bin)])
}

/** The values that each library exports, with the methods and getters of its classes. */
async function libraryExportsOf(root: string): Promise<Surface> {
  const membersOf = (object: object | null | undefined): string[] =>
    object === null || object === undefined || object === Object.prototype || object === Function.prototype
      ? []
      : [...Object.getOwnPropertyNames(object), ...membersOf(Object.getPrototypeOf(object) as object | null)]
  const surface = offering()
  type Build = {
    readonly LIBRARIES: readonly { readonly name: string; readonly source: string; readonly types?: string }[]
  }
  for (const { name: library, source, types = source } of (await importFile<Build>(root, 'tools/build/libraries.mjs'))
    .LIBRARIES) {
    for (const [name, value] of Object.entries(await importFile<Record<string, { prototype?: object }>>(root, types))) {
      const of = `${library} ${name}`
      surface.offers.push(`${of}: ${typeof value}`, ...membersOf(value.prototype).map((member) => `${of}#${member}`))
      if (typeof value === 'function') surface.offers.push(...membersOf(value).map((member) => `${of}.${member}`))
    }
  }
  return surface
}

export const SURFACES: Readonly<Record<string, (root: string) => Surface | Promise<Surface>>> = {
  commands: commandsOf,
  'HTTP routes': routesOf,
  configs: configsOf,
  metrics: metricsOf,
  alerts: alertsOf,
  'Helm values': helmValuesOf,
  'package entries': packageEntriesOf,
  'library exports': libraryExportsOf,
}
