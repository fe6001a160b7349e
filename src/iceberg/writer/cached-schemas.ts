// The registry as the writer's conversions see it. The schema of an id never changes, so it is fetched once. That an id does not exist
// is never remembered, and neither are a subject's versions, because either would turn later records into errors for ever.

import { messageOfError } from '../../base/error-text.ts'
import type { SchemaSource } from '../../query/query.ts'
import { type FramedSchemaId, schemaIdText } from '../../schemas/records/framing.ts'
import type { SchemaWithReferences } from '../../schemas/schema.ts'

const CHARACTERS_MAX = 16 * 1024 * 1024
/** Charged for each entry, so that tiny schemas are bounded in number. */
const ENTRY_CHARACTERS = 1024

/** The registry is unreachable or has refused a request. That says nothing about the record, so its table waits. */
export class SchemaLookUpError extends Error {
  override readonly name = 'SchemaLookUpError'
  readonly subject: string
  readonly schemaId: FramedSchemaId | undefined
  constructor(subject: string, schemaId: FramedSchemaId | undefined, cause: unknown) {
    const wanted = schemaId === undefined ? `the schemas of ${subject}` : `the schema with ${schemaIdText(schemaId)}`
    super(`${wanted} cannot be read: ${messageOfError(cause)}`, { cause })
    this.subject = subject
    this.schemaId = schemaId
  }
}

export class CachedSchemas implements SchemaSource {
  readonly #registry: SchemaSource
  /** Oldest first. The key includes the subject, which selects the registry's context. */
  readonly #schemas = new Map<string, SchemaWithReferences>()
  #characters = 0

  constructor(registry: SchemaSource) {
    this.#registry = registry
  }

  async byId(schemaId: FramedSchemaId, subject: string): Promise<SchemaWithReferences | string> {
    const key = `${schemaIdText(schemaId)} ${subject}`
    const found = this.#schemas.get(key) ?? (await ask(subject, schemaId, () => this.#registry.byId(schemaId, subject)))
    if (typeof found !== 'string' && !this.#schemas.has(key)) this.#remember(key, found)
    return found
  }

  versions(subject: string): Promise<readonly SchemaWithReferences[]> {
    return ask(subject, undefined, () => this.#registry.versions(subject))
  }

  #remember(key: string, schema: SchemaWithReferences): void {
    this.#schemas.set(key, schema)
    this.#characters += charactersOf(schema)
    for (const [oldKey, old] of this.#schemas) {
      if (this.#characters <= CHARACTERS_MAX) break
      this.#schemas.delete(oldKey)
      this.#characters -= charactersOf(old)
    }
  }
}

const charactersOf = ({ text, references }: SchemaWithReferences): number =>
  references.reduce((sum, reference) => sum + reference.text.length, ENTRY_CHARACTERS + text.length)

async function ask<T>(subject: string, schemaId: FramedSchemaId | undefined, request: () => Promise<T>): Promise<T> {
  try {
    return await request()
  } catch (error) {
    throw new SchemaLookUpError(subject, schemaId, error)
  }
}
