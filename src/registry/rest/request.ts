// One request's path parameters, query and body, as the arguments of commands. Every accessor may throw RegistryError.

import { type DeletedFilter, LATEST_VERSION, type SchemaInput } from '../commands/commands.ts'
import { RegistryError, schemaNotFound } from '../errors.ts'
import { SCHEMA_ID_MAX } from '../model.ts'
import { ANY_CONTEXT, parseScope, parseSubject, qualifySubject } from '../subjects.ts'
import { GUID_PATTERN, parseSchemaBody } from './bodies.ts'

export interface RestRequestParts {
  /** From the path prefix `/contexts/{context}`; otherwise the default context. */
  readonly context: string
  readonly params: ReadonlyMap<string, string>
  readonly query: URLSearchParams
  readonly body: string
  readonly schemaBytesMax: number
}

export class RestRequest {
  readonly context: string
  readonly query: URLSearchParams
  readonly body: string
  readonly #parts: RestRequestParts

  constructor(parts: RestRequestParts) {
    this.context = parts.context
    this.query = parts.query
    this.body = parts.body
    this.#parts = parts
  }

  param(name: string): string {
    return this.#parts.params.get(name) ?? ''
  }

  get subject(): string {
    return parseSubject(this.param('subject'), this.context)
  }

  /** Without a subject in the path: the context, or the whole registry. */
  get scope(): string {
    return parseScope(this.param('subject'), this.context)
  }

  get version(): number {
    const text = this.param('version')
    if (text.toLowerCase() === 'latest' || text === '-1') return LATEST_VERSION
    const version = /^\d+$/.test(text) ? Number(text) : 0
    if (version >= 1 && version <= SCHEMA_ID_MAX) return version
    throw new RegistryError(
      'invalidVersion',
      `The specified version '${text.slice(0, 100)}' is not a valid version id. ` +
        `Allowed values are between [1, 2^31-1] and the string "latest"`,
    )
  }

  get schemaId(): { readonly id: number; readonly scope: string } {
    const text = this.param('id')
    if (!/^-?\d{1,10}$/.test(text))
      throw new RegistryError('notFound', 'A schema id is an integer.')
    return { id: Number(text), scope: parseScope(this.query.get('subject') ?? '', this.context) }
  }

  get guid(): string {
    const guid = this.param('guid').toLowerCase()
    if (!GUID_PATTERN.test(guid)) throw schemaNotFound()
    return guid
  }

  get format(): string | undefined {
    return this.query.get('format')?.toLowerCase()
  }

  /** Python's client sends `True`. */
  flag(name: string): boolean {
    return this.query.get(name)?.toLowerCase() === 'true'
  }

  get deletedFilter(): DeletedFilter {
    if (this.flag('deletedOnly') || this.flag('deleted_only')) return 'only'
    return this.flag('deleted') ? 'with' : 'without'
  }

  /** A negative limit is none. */
  get slice(): { readonly offset: number; readonly limit: number } {
    const [offset = 0, limit = -1] = ['offset', 'limit'].map((name) => {
      const text = this.query.get(name) ?? ''
      if (/^(-?\d{1,10})?$/.test(text)) return text === '' ? undefined : Number(text)
      throw new RegistryError('badRequest', `The parameter ${name} must be an integer.`)
    })
    return { offset: Math.max(0, offset), limit: limit < 0 ? SCHEMA_ID_MAX : limit }
  }

  subjectPrefix(fallback: string): string {
    const prefix = this.query.get('subjectPrefix') ?? fallback
    return prefix.startsWith(ANY_CONTEXT) ? prefix : qualifySubject(prefix, this.context)
  }

  get schemaArguments(): {
    readonly subject: string
    readonly input: SchemaInput
    readonly normalize: boolean
    readonly format: string | undefined
  } {
    const { subject, format } = this
    const input = parseSchemaBody(this.body, this.#parts.schemaBytesMax)
    return { subject, input, normalize: this.flag('normalize'), format }
  }
}
