// Parses and validates a request's query and body against the operation's schemas. Errors say what was expected.

import type * as z from 'zod/mini'
import type { HttpRequest } from '#foundation/env/http.ts'
import { ApiError } from '../errors.ts'
import type { FieldsSchema, PostedBody } from './operation.ts'
import { BODY_VALUES_MAX } from './record-limits.ts'
import { jsonSchemaOf, describeAcceptedValues } from './accepted-values.ts'

/** Throws ApiError `BAD_REQUEST`. */
export function parseRequestQuery(schema: FieldsSchema | undefined, { query }: Pick<HttpRequest, 'query'>): unknown {
  if (schema === undefined && query === '') return undefined
  const params = new URLSearchParams(query)
  const shape = new Map<string, z.core.$ZodType>(Object.entries(schema?.def.shape ?? {}))
  const values: Record<string, unknown> = Object.create(null) as Record<string, unknown>
  for (const [name, text] of params) {
    if (name in values) throw bad(`${name} is given twice`)
    const field = shape.get(name)
    if (field === undefined) throw unknown('parameter', name, [...shape.keys()])
    values[name] = valueOf(field, text)
  }
  return schema === undefined ? undefined : checked(schema, { ...values }, 'parameter')
}

/** Throws ApiError `BAD_REQUEST`. */
export function parseRequestBody(schema: FieldsSchema | undefined, { body }: HttpRequest): unknown {
  if (schema === undefined) {
    if (body === '') return undefined
    throw bad('this request takes no body')
  }
  const value = parsed(body)
  if (typeof value !== 'object' || value === null || Array.isArray(value)) {
    throw bad('the body is not a JSON object')
  }
  return checked(schema, value, 'field')
}

export function rawRequestBody({
  headers,
  body,
  bytes = Buffer.from(body),
  hold = () => true,
}: HttpRequest): PostedBody {
  return { headers, bytes, hold }
}

/** Counts the commas and opening brackets outside strings, without building any value. */
function hasTooManyValues(text: string): boolean {
  if (text.length <= BODY_VALUES_MAX) return false
  const token = /[",[{]/g
  const endOfString = /["\\]/g
  for (let count = 0, found; (found = token.exec(text)) !== null;) {
    if (found[0] !== '"') {
      if (++count > BODY_VALUES_MAX) return true
      continue
    }
    endOfString.lastIndex = token.lastIndex
    while (endOfString.test(text) && text[endOfString.lastIndex - 1] === '\\') endOfString.lastIndex++
    if (endOfString.lastIndex === 0) return false
    token.lastIndex = endOfString.lastIndex
  }
  return false
}

/** Matches the name, and an escape of any of its characters. Other text needs no reviver, which is slow. */
const MAY_NAME_PROTO = /__proto__|\\u00[5-7]/

function parsed(text: string): unknown {
  if (hasTooManyValues(text)) throw bad(`the body has more than ${BODY_VALUES_MAX} JSON values; split the request`)
  try {
    if (!MAY_NAME_PROTO.test(text)) return JSON.parse(text)
    return JSON.parse(text, (name, value: unknown) => {
      // Reject `__proto__` here, because schema validation would silently ignore that key.
      if (name === '__proto__') throw bad('there is no field __proto__')
      return value
    })
  } catch (error) {
    throw error instanceof ApiError ? error : bad('the body is not JSON')
  }
}

/** Converts a query parameter's text to a number or boolean if the field's schema expects one. */
function valueOf(schema: z.core.$ZodType, text: string): unknown {
  const { def } = (schema as z.core.$ZodTypes)._zod
  switch (def.type) {
    case 'optional':
    case 'default':
      return valueOf(def.innerType, text)
    case 'number':
      return /^-?\d{1,16}$/.test(text) ? Number(text) : text
    case 'boolean':
      return text === 'true' ? true : text === 'false' ? false : text
    default:
      return text
  }
}

function checked(schema: FieldsSchema, value: unknown, what: 'field' | 'parameter'): unknown {
  const result = schema.safeParse(value)
  if (result.success) return result.data
  const [issue] = result.error.issues
  if (issue === undefined) throw bad('the request is not valid')
  const path = issue.path.map(String)
  if (issue.code === 'unrecognized_keys') {
    const at = schemaAt(schema, path)
    const known = at === undefined ? [] : Object.keys(jsonSchemaOf(at).properties ?? {})
    throw unknown(what, [...path, issue.keys[0]].join('.'), known)
  }
  const at = schemaAt(schema, path)
  const json = at === undefined ? {} : jsonSchemaOf(at)
  if (issue.code === 'invalid_format') {
    throw bad(`${path.join('.')} has the wrong format. ${json.description ?? ''}`.trimEnd())
  }
  throw bad(`${path.join('.')}: give ${describeAcceptedValues(json)}`)
}

/** Returns the schema that applies at a path in the value. The search stops at a union. */
function schemaAt(schema: z.core.$ZodType, [key, ...rest]: readonly string[]): z.core.$ZodType | undefined {
  if (key === undefined) return schema
  const { def } = (schema as z.core.$ZodTypes)._zod
  switch (def.type) {
    case 'optional':
    case 'default':
    case 'nullable':
      return schemaAt(def.innerType, [key, ...rest])
    case 'object': {
      const field = def.shape[key]
      return field === undefined ? undefined : schemaAt(field, rest)
    }
    case 'array':
      return schemaAt(def.element, rest)
    case 'record':
      return schemaAt(def.valueType, rest)
    default:
      return schema
  }
}

function unknown(what: 'field' | 'parameter', name: string, known: readonly string[]): ApiError {
  return bad(`there is no ${what} ${name}${known.length === 0 ? '' : `, but ${known.join(', ')}`}`)
}

function bad(message: string): ApiError {
  return new ApiError('BAD_REQUEST', message)
}
