// Generates docs/reference/api.md from the HTTP API's table of operations.

import { isDeepStrictEqual } from 'node:util'
import { API_PATH } from '#node/admin/api-path.ts'
import { type OperationTable, toOpenApiSchema } from '#node/admin/api/openapi.ts'
import type { Operation, ApiDocsSection } from '#node/admin/api/operation.ts'
import { operations } from '#node/admin/api/operations.ts'
import { type JsonSchema, describeAcceptedValues } from '#node/admin/api/accepted-values.ts'
import { anchorOf } from '../tidy-docs.ts'
import { REPEATED_SHAPES, repeatedShapes } from './api-shapes.ts'

/** The named types. */
type Components = Record<string, JsonSchema>

const SUBJECTS: readonly ApiDocsSection[] = [
  'Cluster',
  'Topics',
  'Records',
  'SQL',
  'Consumer groups',
  'Queues',
  'Transactions',
  'Configuration',
  'Users, ACLs and quotas',
  'Watching',
  'Chaos reports',
  'Logins',
  'The API itself',
]

export function apiPage(): string {
  const table: OperationTable = operations
  const components: Components = {}
  // Collect all named types first, so that any response can refer to them.
  for (const { answer } of Object.values(table)) if (answer !== undefined) toOpenApiSchema(answer, 'output', components)
  Object.assign(components, repeatedShapes(Object.values(table), components))
  const shared = sharedInputsOf(Object.values(table))
  const described = new Map<string, readonly Input[]>()
  const outlines = new Map<string, string>()
  const sections = SUBJECTS.flatMap((subject) => [
    `## ${subject}`,
    ...Object.values(table)
      .filter((operation) => operation.subject === subject)
      .flatMap((operation) =>
        section(operation, components, { summary: operation.summary, shared, described, outlines }),
      ),
  ])
  return `${[
    '# The HTTP API',
    '*Generated from the table of operations (`npm run docs`); do not edit.*',
    intro,
    ...sections,
    '## Shared inputs',
    'Several operations take these optional parameters and fields.',
    listOf([...shared.values()]),
    '## Schemas',
    ...Object.entries(components)
      .toSorted(([a], [b]) => (a < b ? -1 : 1))
      .map(([name, schema]) => `### ${name}\n\n${shape(schema, components)}`),
  ].join('\n\n')}\n`
}

const intro = [
  `Every node serves a JSON API for the whole cluster under \`${API_PATH}\` on its HTTP port (\`http\`, by default 127.0.0.1:6092).`,
  'The [web console](../guides/console.md) uses nothing else, so a program can do everything that the console does.',
  '',
  '```sh',
  `curl 127.0.0.1:6092${API_PATH}/topics`,
  `curl 127.0.0.1:6092${API_PATH}/topics/orders/records?latest=5`,
  `curl 127.0.0.1:6092${API_PATH}/topics -H 'content-type: application/json' -d '{"name": "orders", "partitions": 3}'`,
  '```',
  '',
  '- **Access**: only callers on the same machine are accepted, unless `http.api` is `all`. The port has',
  '  [its own authentication and TLS](security.md#the-http-api-and-the-console). [ACLs](../operations/acls.md) apply, and a 403',
  '  response names the ACL operation that the caller lacks. Other web sites cannot call the API through a browser.',
  '- **Quotas**: a caller that exceeds [a quota](../operations/quotas.md#over-http) is delayed, or gets status 429.',
  '- **Errors** are `{"error": {"code": "UNKNOWN_TOPIC_OR_PARTITION", "message": "there is no topic orders"}}` with a matching HTTP',
  "  status. Errors from the Kafka protocol have Kafka's name as their code. `TIMED_OUT` means that the outcome of the request is",
  '  unknown. A node that is starting or has [stale metadata](../operations/health.md#stale-metadata) responds with status 503 and',
  '  `NOT_READY`; ask another node. The operations below do not list `INVALID_REQUEST`, `UNKNOWN_TOPIC_OR_PARTITION`,',
  '  `NO_LEADER` and `TIMED_OUT`.',
  '- **Consent**: an operation that [needs consent](../operations/deletion-protection.md#consent-on-other-topics) has the error',
  '  `CONSENT_REQUIRED`. It goes ahead if `consent` is true, in its body or in the query of a DELETE.',
  '- **Partial failures**: a change gets a 2xx status only if all of it was done. If only part of it was, as with the error',
  '  `INCOMPLETE`, the response has the fields of the usual result beside `error`.',
  '- **Pages**: if a response has the field `next`, pass its value as the `after` parameter to get the next page; `next` is null on the',
  '  last page. The parameter `limit` is the maximum number of entries in a response, and `total` counts those on all pages.',
  '- **Names** in a path are percent-encoded. A path cannot hold an empty name, `.` or `..`: for such a name, write `-` in the path and',
  '  give the name in the query, as in `/groups/-?id=..`. Any other name can be given in the query in the same way.',
  '- Unknown parameters and fields are rejected, and a body has [size limits](configuration.md#fixed-limits).',
  '',
  'Below, `name?` is optional, `[string]` is a list of strings, and `a, b: number` are two numbers. A `map` is an object with values',
  'by name, and `...Type` stands for all fields of that [type](#schemas). A range after `string` is its length in characters.',
  '',
  'A POST without fields takes the body `{}`, and an operation without a response returns status 204. A response omits an optional',
  "field that has nothing to report, and its times are milliseconds since 1970. What is unknown or absent is null, as a partition's",
  'offsets and sizes are if its leader did not respond.',
].join('\n')

/** A query parameter, or a field of a request body. */
interface Input {
  readonly name: string
  readonly isOptional: boolean
  readonly type: string
  readonly description: string
}

/** The inputs that the page describes only once, by name. */
type SharedInputs = ReadonlyMap<string, Input>

const SHARED_USES_MIN = 3

/** What an operation's section need not describe again. */
interface Context {
  readonly summary: string
  readonly shared: SharedInputs
  /** The inputs in the lists of the earlier sections, by their headings. */
  readonly described: Map<string, readonly Input[]>
  /** The heading of the first section that has each outline of a response. */
  readonly outlines: Map<string, string>
}

/** The introduction names these errors, so the operations leave them out. */
const COMMON_ERRORS: ReadonlySet<string> = new Set([
  'INVALID_REQUEST',
  'UNKNOWN_TOPIC_OR_PARTITION',
  'NO_LEADER',
  'TIMED_OUT',
])

/** Shortens the words of the validation errors to the notation of the responses. */
function inputTypeOf(schema: JsonSchema): string {
  return describeAcceptedValues(schema)
    .replaceAll('a whole number', 'integer')
    .replaceAll('true or false', 'boolean')
    .replaceAll(/ of at least (\d+)/g, ' ≥$1')
    .replaceAll(/ from (-?\d+) to (\d+)/g, ' $1…$2')
    .replaceAll(/text of 1 to (\d+) characters/g, 'string 1…$1')
    .replaceAll(/text of at most (\d+) characters/g, 'string 0…$1')
    .replaceAll(/(?<=^|each |, |or )text\b(?!})/g, 'string')
    .replace(/^string, int16, .* or hex$/, '[format](consume.md#binary-keys-and-values)')
    .replace(/^a list, each (.*)/, '[$1]')
    .replace('an object: values by name', 'map')
}

/** The introduction explains the parameter `limit`. */
const PAGE_SIZE = /^The maximum number of entries; default/

function inputsOf({ properties = {}, required = [] }: JsonSchema): Input[] {
  return Object.entries(properties).map(([name, schema]) => ({
    name,
    isOptional: !required.includes(name),
    type: inputTypeOf(schema),
    description: (schema.description ?? '').replace(PAGE_SIZE, 'Default'),
  }))
}

/** Finds the optional inputs that several operations have alike. If a name has two such meanings, only the first is shared. */
function sharedInputsOf(all: readonly Operation[]): SharedInputs {
  const inputs = all
    .flatMap(({ query, body }) => [query, body])
    .flatMap((schema) => (schema === undefined ? [] : inputsOf(toOpenApiSchema(schema, 'input', {}))))
  const shared = new Map<string, Input>()
  for (const input of inputs) {
    const uses = inputs.filter((other) => isDeepStrictEqual(other, input)).length
    if (input.isOptional && uses >= SHARED_USES_MIN && !shared.has(input.name)) shared.set(input.name, input)
  }
  return shared
}

/** Whether the input is the usual `after` of pages, or the usual `consent` where the operation's errors imply it. */
const isExplainedByIntro = (input: Input, { errors = [] }: Operation, shared: SharedInputs): boolean =>
  (input.name === 'after' || (input.name === 'consent' && errors.includes('CONSENT_REQUIRED'))) &&
  isDeepStrictEqual(input, shared.get(input.name))

function section(operation: Operation, components: Components, context: Context): string[] {
  const { method, path, summary, details, query, body, answer, text, status } = operation
  const ownInputsOf = (schema: NonNullable<Operation['query' | 'body']>): Input[] =>
    inputsOf(toOpenApiSchema(schema, 'input', components)).filter(
      (input) => !isExplainedByIntro(input, operation, context.shared),
    )
  const parts = [`### ${summary}`, `\`${method} ${API_PATH}${path}\``]
  if (details !== undefined) parts.push(details)
  if (query !== undefined) parts.push(...fields('parameter', ownInputsOf(query), context))
  if (body !== undefined) parts.push(...fields('field', ownInputsOf(body), context))
  if (answer !== undefined) {
    const schema = toOpenApiSchema(answer, 'output', components)
    parts.push(
      `Returns${status === undefined ? '' : ` status ${status} with`}${responseOf(schema, components, context)}`,
    )
  } else if (text !== undefined) {
    parts.push(`Returns \`${text}\`.`)
  }
  const errors = (operation.errors ?? []).filter((code) => !COMMON_ERRORS.has(code))
  if (errors.length > 0) parts.push(`Errors: ${errors.map((code) => `\`${code}\``).join(', ')}.`)
  return parts
}

const INLINE_RESPONSE_LENGTH_MAX = 80

/** Continues the word "Returns" with a type's name, with a short object that needs no explanation, or with an outline. */
function responseOf(schema: JsonSchema, components: Components, { summary, outlines }: Context): string {
  const type = typeNameOf(schema, components)
  if (type !== undefined) return ` [${type}](#${type.toLowerCase()}).`
  const inline = lines(schema, '', components)
    .map((line) => line.trim())
    .join('\n')
    .replaceAll(/(?<!{)\n(?!})/g, ', ')
    .replaceAll('\n', ' ')
  if (inline.length <= INLINE_RESPONSE_LENGTH_MAX && !inline.includes('//')) return ` \`${inline}\`.`
  const outline = shape(schema, components)
  const first = outlines.getOrInsert(outline, summary)
  return first === summary ? `:\n\n${outline}` : ` the same as [${first}](#${anchorOf(first)}).`
}

const listOf = (inputs: readonly Input[]): string =>
  inputs
    .map(({ name, isOptional, type, description }) => {
      const head = `- \`${name}${isOptional ? '?' : ''}\` (${type})`
      return description === '' ? head : `${head}: ${description}`
    })
    .join('\n')

/** An operation refers to an earlier one if that saves describing this many inputs again. */
const REPEATED_INPUTS_MIN = 3

const namesOf = (inputs: readonly Input[]): string => inputs.map(({ name }) => `\`${name}\``).join(', ')

/** Describes the inputs that the page has not described yet, and adds them to `described`. */
function fields(
  head: 'parameter' | 'field',
  inputs: readonly Input[],
  { summary, shared, described }: Context,
): string[] {
  const common = inputs.filter((input) => isDeepStrictEqual(shared.get(input.name), input))
  let own = inputs.filter((input) => !common.includes(input))
  const references = common.length > 0 ? [`[Shared ${head}s](#shared-inputs): ${namesOf(common)}.`] : []
  for (const [title, earlier] of described) {
    const repeated = own.filter((input) => earlier.some((other) => isDeepStrictEqual(other, input)))
    if (repeated.filter(({ description }) => description !== '').length < REPEATED_INPUTS_MIN) continue
    own = own.filter((input) => !repeated.includes(input))
    references.push(`As in [${title}](#${anchorOf(title)}): ${namesOf(repeated)}.`)
  }
  described.set(summary, own)
  return [...(own.length > 0 ? [head === 'field' ? 'Body:' : 'Query:', listOf(own)] : []), ...references]
}

/** Renders a schema as a JSON outline, with each field's description next to it. */
function shape(schema: JsonSchema, components: Components): string {
  return ['```text', ...withoutRepeatedComments(withoutRepeatedTypes(lines(schema, '', components))), '```'].join('\n')
}

/** Lists neighbouring fields in one line, if they have the same simple type and no description. */
function withoutRepeatedTypes(outline: readonly string[]): string[] {
  const joined: string[] = []
  for (const line of outline) {
    const [, indent, name, type] = /^( +)([\w?]+): ([\w |[\]]+)$/.exec(line) ?? []
    const [, lastIndent, names, lastType] = /^( +)([\w?, ]+): (.*)$/.exec(joined.at(-1) ?? '') ?? []
    if (name !== undefined && indent === lastIndent && type === lastType) {
      joined[joined.length - 1] = `${indent}${names}, ${name}: ${type}`
    } else joined.push(line)
  }
  return joined
}

/** Where an outline has the same field with the same description again, refers to the first. */
function withoutRepeatedComments(outline: readonly string[]): string[] {
  const untyped = outline.map((line) => line.trim().replace(/:.*? \/\/ /, ' '))
  return outline.map((line, index) =>
    untyped.indexOf(untyped[index]!) < index ? line.replace(/ \/\/ .*/, ' // As above.') : line,
  )
}

/** The introduction explains the field `next`. */
const NEXT_PAGE = 'Pass this value as the `after` parameter to get the next page; null on the last page.'
/** The introduction also says when an optional field is absent. */
const ABSENT_IF_NONE = /(; a|\. A)bsent if there (are none|is nothing)\.$/
/** And that a partition's figures are null without its leader. */
const NULL_WITHOUT_LEADER =
  /(; n|\. N|\. The \w+ is n)ull if (the|a)( partition)? leader did not respond\.$|^Null if the leader did not respond\.$/
/** And the unit of a point in time, and what else null means. */
const SINCE_1970 = /, in milliseconds since 1970(?=[.;])|^Milliseconds since 1970\.$/
const NULL_IF_UNKNOWN = /(; n|\. N)ull if (unknown|(there (is|are|was) none)( yet)?)\.$/
/** And what `total` counts beside a page. */
const TOTAL_OF_PAGES = /^The number of [\w ]+ on all pages\.$/
const BASE_FIELDS_MIN = 4

/** Finds the largest other named type whose fields the schema repeats exactly. */
function baseOf(schema: JsonSchema, components: Components): { name: string; fields: string[] } | undefined {
  const fieldOf = ({ properties, required }: JsonSchema, name: string): unknown => [
    properties?.[name],
    required?.includes(name),
  ]
  return Object.entries(components)
    .map(([name, base]) => ({ name, base, fields: Object.keys(base.properties ?? {}) }))
    .filter(
      ({ name, base, fields: names }) =>
        base !== schema && (names.length >= BASE_FIELDS_MIN || name in REPEATED_SHAPES),
    )
    .toSorted((a, b) => b.fields.length - a.fields.length)
    .find(({ base, fields: names }) =>
      names.every((one) => isDeepStrictEqual(fieldOf(base, one), fieldOf(schema, one))),
    )
}

/** Returns the name of the type that the schema refers to, or repeats in full. */
function typeNameOf(schema: JsonSchema, components: Components): string | undefined {
  if (schema.$ref !== undefined) return describeAcceptedValues(schema)
  const base = baseOf(schema, components)
  return base?.fields.length === Object.keys(schema.properties ?? {}).length ? base.name : undefined
}

/** Whether a description only spells out the name, as "The high watermark." does for `highWatermark`. */
const onlyRepeats = (name: string, description: string): boolean =>
  description
    .replace(/^The (number of )?/, '')
    .replaceAll(/[ .]|offset\.$/g, '')
    .toLowerCase() === name.toLowerCase()

/** Returns a field's description as a comment, without what the introduction says. */
function commentOf(name: string, { description = '' }: JsonSchema): string {
  const text = description
    .replace(ABSENT_IF_NONE, '.')
    .replace(NULL_WITHOUT_LEADER, '.')
    .replace(NULL_IF_UNKNOWN, '.')
    .replace(SINCE_1970, '')
    .replace(TOTAL_OF_PAGES, '')
  return ['', '.', NEXT_PAGE].includes(text) || onlyRepeats(name, text) ? '' : `  // ${text}`
}

function lines(schema: JsonSchema, indent: string, components: Components): string[] {
  const { properties } = schema
  if (properties === undefined) return [`${indent}${brief(schema)}`]
  const base = baseOf(schema, components)
  const own = Object.entries(properties).filter(([name]) => base?.fields.includes(name) !== true)
  return [
    `${indent}{`,
    ...(base === undefined ? [] : [`${indent}  ...${base.name}`]),
    ...own.flatMap(([name, field]) => {
      const optional = schema.required?.includes(name) === true ? '' : '?'
      const comment = commentOf(name, field)
      const inner = innerOf(field)
      if (inner === undefined) return [`${indent}  ${name}${optional}: ${brief(field)}${comment}`]
      const type = typeNameOf(inner.schema, components)
      if (type !== undefined) return [`${indent}  ${name}${optional}: ${inner.open}${type}${inner.close}${comment}`]
      const [first = '', ...rest] = lines(inner.schema, `${indent}  `, components)
      const last = rest.pop() ?? ''
      return [`${indent}  ${name}${optional}: ${inner.open}${first.trim()}${comment}`, ...rest, `${last}${inner.close}`]
    }),
    `${indent}}`,
  ]
}

/** Returns the nested object schema, and its brackets, if the schema is an object or an array of objects. */
function innerOf(
  schema: JsonSchema,
): { readonly schema: JsonSchema; readonly open: string; readonly close: string } | undefined {
  if (schema.properties !== undefined) return { schema, open: '', close: '' }
  const { items } = schema
  return items?.properties === undefined ? undefined : { schema: items, open: '[', close: ']' }
}

function brief(schema: JsonSchema): string {
  if (schema.items !== undefined) return `[${brief(schema.items)}]`
  const options = schema.anyOf ?? schema.oneOf
  if (options !== undefined) return options.map(brief).join(' | ')
  if (schema.enum !== undefined) return schema.enum.map((value) => `'${value}'`).join(' | ')
  if (schema.const !== undefined) return String(schema.const)
  if (schema.$ref !== undefined) return describeAcceptedValues(schema)
  if (schema.properties !== undefined) {
    const inner = Object.entries(schema.properties).map(([name, field]) => `  ${name}: ${brief(field)}`)
    return `{ ${withoutRepeatedTypes(inner).join(',').trim().replaceAll('  ', ' ')} }`
  }
  if (schema.type === 'object') return 'map'
  if (schema.type === 'integer') return 'number'
  return typeof schema.type === 'object' ? schema.type.join(' | ') : (schema.type ?? 'anything')
}

/** Returns the paths of the API operations that are missing from the page. */
export function unlistedOperations(page: string): string[] {
  const paths = Object.values(operations).map(({ path }) => path)
  return paths.filter((path) => !page.includes(`${API_PATH}${path}\``))
}
