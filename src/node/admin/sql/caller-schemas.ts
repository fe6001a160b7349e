// The schema registry as the caller of one SQL query may see it. A subject that the caller may not read looks like one
// that does not exist, so a topic of plain JSON needs no ACL on a subject.

import type { SchemaSource } from '#side-processes/query/query.ts'
import { AmbiguousSchemaError } from '#kafka/schema-registry/choose-schema.ts'
import { LATEST_VERSION } from '#kafka/schema-registry/commands/commands.ts'
import { RegistryError } from '#kafka/schema-registry/errors.ts'
import type { RegistryService } from '#kafka/schema-registry/registry-service.ts'
import type { RecordAddress, RegisteredSchema, SchemaAddress } from '#kafka/schema-registry/resolve.ts'
import { schemaIdText } from '#foundation/schemas/records/decoder.ts'
import type { FramedSchemaId } from '#foundation/schemas/records/framing.ts'
import type { RecordSchema } from '#foundation/schemas/records/record-schema.ts'
import type { SchemaWithReferences } from '#foundation/schemas/schema.ts'
import { AclOperation, AclResource, SUBJECT_RESOURCE_PREFIX } from '#foundation/security/acls/acl-operations.ts'
import type { Requester } from '#foundation/security/acls/authorizer.ts'
import { authorizationError } from '../api/access.ts'
import type { IsAuthorized } from '../api/operation.ts'
import { requestedUnframedSchema, type UnframedRequest } from '../api/unframed-fields.ts'
import { ApiError } from '../errors.ts'

/**
 * The limit on the schemas that one query loads, with their references. A subject alone may have 10,000 versions of 1
 * MiB.
 */
export const SCHEMA_CHARACTERS_MAX = 16 * 1024 * 1024

export type SqlRegistry = Pick<RegistryService, 'resolve' | 'versions'>

interface SchemaCaller {
  readonly requester: Requester
  readonly may: IsAuthorized
  /** Aborted when the query has ended. */
  readonly signal: AbortSignal
}

export class CallerSchemas implements SchemaSource {
  readonly #registry: SqlRegistry
  readonly #caller: SchemaCaller
  /** The subjects whose schemas the query has received. */
  readonly #subjects = new Set<string>()
  #characters = 0
  #wasDenied = false

  constructor(registry: SqlRegistry, caller: SchemaCaller) {
    this.#registry = registry
    this.#caller = caller
  }

  /** Whether the query needed a schema that the caller may not read. */
  get wasDenied(): boolean {
    return this.#wasDenied
  }

  async byId(schemaId: FramedSchemaId, subject: string): Promise<RecordSchema | string> {
    return (await this.#resolve({ schemaId, subject })) ?? `the registry has no schema with ${schemaIdText(schemaId)}`
  }

  async versions(subject: string): Promise<readonly SchemaWithReferences[]> {
    if (!this.#mayRead(subject)) return []
    const versions = await this.#registry.versions(subject, this.#caller.requester).catch((error: unknown) => {
      throw asApiError(error)
    })
    const schemas: SchemaWithReferences[] = []
    for (const version of versions) {
      if (this.#caller.signal.aborted) throw new ApiError('QUERY_UNAVAILABLE', 'the query has ended')
      const schema = await this.#resolve({ subject, version })
      // A version that was deleted meanwhile, or that has a forbidden reference, adds no columns. Its records are
      // undecodable.
      if (typeof schema === 'object') schemas.push(schema)
    }
    return schemas
  }

  /** Returns this source with the subjects that the request names for records without a schema id. */
  withUnframed(request: UnframedRequest): SchemaSource {
    return {
      byId: (schemaId, subject) => this.byId(schemaId, subject),
      versions: (subject) => this.versions(subject),
      unframed: async (topicSubject) => {
        const latestOf = (subject: string) => this.#resolve({ subject, version: LATEST_VERSION })
        const schema = await requestedUnframedSchema(request, topicSubject, latestOf)
        if (typeof schema === 'string') throw new ApiError('BAD_REQUEST', schema)
        return schema
      },
    }
  }

  /** Throws ApiError if the caller has lost Read on a subject whose schema the query uses. */
  checkStillAuthorized(): void {
    for (const subject of this.#subjects) {
      if (this.#mayRead(subject)) continue
      throw authorizationError(AclOperation.read, AclResource.topic, SUBJECT_RESOURCE_PREFIX + subject)
    }
  }

  #mayRead(subject: string): boolean {
    return this.#caller.may(AclOperation.read, AclResource.topic, SUBJECT_RESOURCE_PREFIX + subject)
  }

  /** Resolves to the schema, to the reason why it can't be used, or to undefined if there is no such schema. */
  async #resolve(address: SchemaAddress | RecordAddress): Promise<RecordSchema | string | undefined> {
    let schema: RegisteredSchema | undefined
    try {
      schema = await this.#registry.resolve(address, this.#caller.requester)
    } catch (error) {
      if (error instanceof AmbiguousSchemaError) return error.message
      if (!(error instanceof RegistryError) || error.status !== 403) throw asApiError(error)
      this.#wasDenied = true
      return error.message
    }
    if (schema === undefined) return undefined
    const { type, text, references, subject, warning } = schema
    this.#subjects.add(subject)
    this.#characters += references.reduce((sum, reference) => sum + reference.text.length, text.length)
    if (this.#characters > SCHEMA_CHARACTERS_MAX) {
      const message = `the schemas of the query's topics exceed ${SCHEMA_CHARACTERS_MAX / 2 ** 20} MiB; run it with chronik sql`
      throw new ApiError('QUERY_LIMIT_EXCEEDED', message, { more: { limit: 'memory' } })
    }
    return { type, text, references, subject, warning }
  }
}

function asApiError(error: unknown): unknown {
  if (!(error instanceof RegistryError)) return error
  if (error.status === 403) return new ApiError('TOPIC_AUTHORIZATION_FAILED', error.message)
  return new ApiError('QUERY_UNAVAILABLE', `the schema registry is unavailable: ${error.message}`)
}
