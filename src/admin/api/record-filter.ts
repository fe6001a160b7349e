// Which records a query selects: by key, by text, by header and by a JSON field. A record must pass every filter given.

import type { LogRecord } from '../../records/read.ts'
import { ApiError } from '../errors.ts'

export interface FilterQuery {
  readonly key?: string | undefined
  readonly contains?: string | undefined
  readonly headerKey?: string | undefined
  readonly headerValue?: string | undefined
  readonly jsonPath?: string | undefined
  readonly jsonValue?: string | undefined
  readonly jsonIn?: 'key' | 'value' | undefined
}

type Filter = (record: Pick<LogRecord, 'key' | 'value' | 'headers'>) => boolean

/** Throws ApiError `BAD_REQUEST`. */
export function recordFilter(query: FilterQuery): Filter {
  const { key, contains, headerKey, headerValue, jsonPath, jsonValue, jsonIn = 'value' } = query
  if (jsonValue !== undefined && jsonPath === undefined) {
    throw new ApiError('BAD_REQUEST', 'jsonValue needs jsonPath, the field to compare it with')
  }
  // The cheapest come first.
  const filters: Filter[] = []
  if (key !== undefined) {
    const isKey = equalTo(key)
    filters.push((record) => isKey(record.key))
  }
  if (headerKey !== undefined || headerValue !== undefined) {
    const [isKey, isValue] = [equalTo(headerKey), equalTo(headerValue)]
    filters.push(({ headers }) => headers.some((one) => isKey(one.key) && isValue(one.value)))
  }
  if (contains !== undefined) {
    const part = Buffer.from(contains, 'utf8')
    const holds = (bytes: Uint8Array | null): boolean =>
      bytes !== null && bufferOf(bytes).includes(part)
    filters.push((record) => holds(record.value) || holds(record.key))
  }
  if (jsonPath !== undefined) {
    const holds = fieldFilter(jsonPath, jsonValue, 'jsonPath')
    filters.push((record) => holds(record[jsonIn]))
  }
  return (record) => filters.every((filter) => filter(record))
}

/** Whether JSON has a field at `path`, with the value `wanted` if given. Throws ApiError `BAD_REQUEST`, which names `place`. */
export function fieldFilter(
  path: string,
  wanted: string | undefined,
  place: string,
): (json: Uint8Array | null) => boolean {
  const steps = path === '.' ? [] : stepsOf(path, place)
  return (json) => json !== null && hasField(json, steps, wanted)
}

/** Without a text, everything is equal to it. */
function equalTo(text: string | undefined): (bytes: Uint8Array | null) => boolean {
  if (text === undefined) return () => true
  const wanted = Buffer.from(text, 'utf8')
  return (bytes) => bytes !== null && wanted.equals(bytes)
}

const bufferOf = (bytes: Uint8Array): Buffer =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)

/** `items[0]["unit.price"]` is `items`, `0`, `unit.price`. A leading `$` is optional. */
function stepsOf(path: string, place: string): string[] {
  const bare = path.replace(/^\$(?=[.[])/, '')
  const text = /^[.[]/.test(bare) ? bare : `.${bare}`
  const found = [...text.matchAll(/\.([^.[\]]+)|\[(\d+)\]|\["((?:[^"\\]|\\.)*)"\]/gy)]
  if (found.map(([whole]) => whole).join('') !== text) {
    const examples = 'order.id, items[0].sku or ["name.with.dots"]'
    throw new ApiError('BAD_REQUEST', `${place} is not a valid path: write it like ${examples}`)
  }
  return found.map(
    ([, name, index, quoted = '']) => name ?? index ?? quoted.replace(/\\(.)/g, '$1'),
  )
}

function hasField(bytes: Uint8Array, path: readonly string[], wanted: string | undefined): boolean {
  const text = bufferOf(bytes).toString('utf8').trimStart()
  if (path.length > 0 && !text.startsWith('{') && !text.startsWith('[')) return false
  const field = fieldAt(parsed(text), path)
  if (field === undefined || wanted === undefined) return field !== undefined
  if (typeof field === 'string') return field === wanted
  if (typeof field === 'boolean' || field === null) return String(field) === wanted
  if (field !== Number(wanted)) return false
  // Different 64-bit ids round to the same double, so the digits decide.
  const digits = fieldAt(parsed(withQuotedNumbers(text)), path)
  return typeof digits === 'string' && decimalOf(digits) === decimalOf(wanted)
}

/** Valid JSON, with every number as a string. No pattern spans a whole string, which may have megabytes. */
function withQuotedNumbers(json: string): string {
  let inString = false
  return json.replace(/\\.|"|-?\d[\d.eE+-]*/g, (token) => {
    if (token === '"') inString = !inString
    return inString || token === '"' ? token : `"${token}"`
  })
}

/** Undefined: the text is not JSON. */
function parsed(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch (error) {
    if (error instanceof SyntaxError) return undefined
    throw error
  }
}

function fieldAt(root: unknown, path: readonly string[]): unknown {
  let value = root
  for (const step of path) {
    if (typeof value !== 'object' || value === null) return undefined
    // Not `length` of an array, nor anything inherited.
    if (!Object.prototype.propertyIsEnumerable.call(value, step)) return undefined
    value = (value as Readonly<Record<string, unknown>>)[step]
  }
  return value
}

/** One spelling for each decimal number: `1.50` and `15e-1` are the same. Undefined: it is not a number. */
function decimalOf(text: string): string | undefined {
  const parts = /^(-?)(\d+)(?:\.(\d+))?(?:e([+-]?\d+))?$/i.exec(text)
  if (parts === null) return undefined
  const [, sign, whole, fraction = '', exponent = '0'] = parts
  const digits = `${whole}${fraction}`.replace(/^0+/, '')
  let end = digits.length
  while (digits[end - 1] === '0') end--
  if (end === 0) return '0'
  return `${sign}${digits.slice(0, end)}e${Number(exponent) - fraction.length + digits.length - end}`
}
