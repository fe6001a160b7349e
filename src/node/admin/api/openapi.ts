// Generates the OpenAPI description from the same operation table that the router uses.

import * as z from 'zod/mini'
import { API_PATH } from '../api-path.ts'
import type { Operation } from './operation.ts'
import type { JsonSchema } from './accepted-values.ts'

export type OperationTable = Readonly<Record<string, Operation>>

type Components = Record<string, JsonSchema>

const DESCRIPTION = [
  'Every node serves the whole cluster. An error is `{"error": {"code", "message"}}`, with a message for people.',
  'If the nodes have a token (`http.token.file`), send it as `Authorization: Bearer TOKEN`. Users of the cluster can send',
  'their name and password as `Authorization: Basic` instead.',
].join(' ')

const ERROR = {
  type: 'object',
  properties: {
    error: {
      type: 'object',
      properties: { code: { type: 'string' }, message: { type: 'string' } },
      required: ['code', 'message'],
    },
  },
  required: ['error'],
} as const

/** Awaits `pause` after each operation, because converting its schemas is slow. */
export async function buildOpenApiDocument(
  operations: OperationTable,
  pause: () => Promise<void> = () => Promise.resolve(),
): Promise<Readonly<Record<string, unknown>>> {
  const components: Components = { Error: ERROR }
  const paths: Record<string, Record<string, unknown>> = {}
  for (const [name, operation] of Object.entries(operations)) {
    const path = (paths[operation.path] ??= {})
    path[operation.method.toLowerCase()] = described(name, operation, components)
    await pause()
  }
  return {
    openapi: '3.1.0',
    info: { title: 'Chronik', version: '1', description: DESCRIPTION },
    servers: [{ url: API_PATH }],
    security: [{}, { token: [] }, { password: [] }],
    paths,
    components: {
      schemas: components,
      securitySchemes: { token: { type: 'http', scheme: 'bearer' }, password: { type: 'http', scheme: 'basic' } },
    },
  }
}

function described(name: string, operation: Operation, components: Components): object {
  const { summary, details, subject, query, body } = operation
  const names = [...operation.path.matchAll(/\{(\w+)\}/g)].map(([, param]) => param)
  const parameters = [
    ...names.map((param) => ({ name: param, in: 'path', required: true, schema: { type: 'string' } })),
    ...parametersOf(query, components),
  ]
  return {
    operationId: name,
    tags: [subject],
    summary,
    ...(details === undefined ? {} : { description: details }),
    ...(parameters.length === 0 ? {} : { parameters }),
    ...(body === undefined
      ? {}
      : {
          requestBody: {
            required: true,
            content: { 'application/json': { schema: toOpenApiSchema(body, 'input', components) } },
          },
        }),
    ...(operation.rawBody && { requestBody: { content: { '*/*': {} } } }),
    responses: {
      [String(operation.status ?? 200)]: answerOf(operation, components),
      default: {
        description: (operation.errors ?? []).join(', ') || 'The request failed.',
        content: { 'application/json': { schema: { $ref: '#/components/schemas/Error' } } },
      },
    },
  }
}

function answerOf({ answer, text, summary }: Operation, components: Components): object {
  if (answer !== undefined) {
    const schema = toOpenApiSchema(answer, 'output', components)
    return { description: summary, content: { 'application/json': { schema } } }
  }
  if (text === undefined) return { description: 'Done.' }
  return { description: summary, content: { [text.replace(/;.*$/, '')]: { schema: { type: 'string' } } } }
}

function parametersOf(query: Operation['query'], components: Components): object[] {
  if (query === undefined) return []
  const { properties = {}, required = [] } = toOpenApiSchema(query, 'input', components)
  return Object.entries(properties).map(([name, { description, ...schema }]) => ({
    name,
    in: 'query',
    required: required.includes(name),
    ...(description === undefined ? {} : { description }),
    schema,
  }))
}

/** Converts a schema to JSON Schema, and moves its named subschemas to `components`. */
export function toOpenApiSchema(
  schema: z.ZodMiniType,
  io: 'input' | 'output',
  components: Record<string, JsonSchema>,
): JsonSchema {
  const {
    $schema: _,
    $defs = {},
    ...json
  } = z.toJSONSchema(schema, { io }) as JsonSchema & {
    readonly $schema?: string
    readonly $defs?: Readonly<Record<string, JsonSchema>>
  }
  for (const [id, part] of Object.entries($defs)) components[id] = moved(part, io)
  return moved(json, io)
}

function moved(schema: JsonSchema, io: 'input' | 'output'): JsonSchema {
  const text = JSON.stringify(schema, (key, value: unknown) => {
    // Allow additional properties in response schemas, because later versions may add fields.
    if (key === 'additionalProperties' && value === false && io === 'output') return undefined
    if (typeof value === 'number' && Math.abs(value) === Number.MAX_SAFE_INTEGER) return undefined
    return key === '$ref' && typeof value === 'string' ? value.replace('#/$defs/', '#/components/schemas/') : value
  })
  return JSON.parse(text) as JsonSchema
}
