// Fetches schemas with their references from a registry's REST API. A context is a namespace in the registry, so one id
// can mean different schemas. `chooseSchema` picks the one for a record's topic, and throws AmbiguousSchemaError if it
// can't tell.

import { chooseSchema, type SchemaDirectory } from '#kafka/schema-registry/choose-schema.ts'
import { referencedSubject } from '#kafka/schema-registry/state/table.ts'
import { schemaIdText } from '#foundation/schemas/records/decoder.ts'
import type { FramedSchemaId } from '#foundation/schemas/records/framing.ts'
import type { RecordSchema } from '#foundation/schemas/records/record-schema.ts'
import type { ReferencedSchema, SchemaWithReferences } from '#foundation/schemas/schema.ts'
import {
  NotARegistry,
  type RegistryClient,
  RegistryResponseError,
  type SchemaJson,
  urlEncodeSubject,
} from '#commands/cli-common/schema/registry-client.ts'

export interface SubjectSchema extends SchemaWithReferences {
  readonly id: number
  readonly version: number
}

const PARALLEL_REQUESTS_MAX = 8

export const isRegistryDenial = (error: unknown): error is RegistryResponseError =>
  error instanceof RegistryResponseError && error.status === 403

export class RegistrySchemas {
  readonly #registry: RegistryClient
  readonly #directory: SchemaDirectory<SchemaWithReferences>

  constructor(registry: RegistryClient, contextOfTopic: SchemaDirectory<never>['contextOfTopic']) {
    this.#registry = registry
    const subjectsOf = (id: number, scope: string) =>
      this.#namesAt(`/schemas/ids/${id}/subjects?subject=${urlEncodeSubject(scope)}&deleted=true`)
    this.#directory = {
      subjectsOf,
      contextOfTopic,
      isDenial: isRegistryDenial,
      contexts: async () => (registry.hasContext ? [] : this.#namesAt('/contexts')),
      schemaOf: async (id, scope, allowsStale) => {
        const path = `/schemas/ids/${id}?subject=${urlEncodeSubject(scope)}`
        const found = await (allowsStale ? this.#findOrStale<SchemaJson>(path) : registry.find<SchemaJson>(path))
        // References are relative to the schema's own context.
        return found && this.#withReferences(found, async () => (await subjectsOf(id, scope))[0] ?? scope)
      },
    }
  }

  /**
   * Returns the schema of a record, or a message saying why there is none. Throws AmbiguousSchemaError, and `Failure`
   * if the registry is unavailable or denies access.
   */
  async byId(schemaId: FramedSchemaId, subject: string): Promise<RecordSchema | string> {
    const found = await ('id' in schemaId
      ? chooseSchema(this.#directory, schemaId.id, subject)
      : this.#byGuid(schemaId.guid, subject))
    return found ?? `the registry has no schema with ${schemaIdText(schemaId)}`
  }

  async #byGuid(guid: string, subject: string): Promise<SchemaWithReferences | undefined> {
    const found = await this.#registry.find<SchemaJson>(`/schemas/guids/${guid}`)
    const scopeOf = async (): Promise<string> => {
      const [use] = await this.#registry.get<{ context: string }[]>(`/schemas/guids/${guid}/ids`)
      return use === undefined ? subject : `:${use.context}:${subject}`
    }
    return found && this.#withReferences(found, scopeOf)
  }

  /** Lets a replica answer while there is no leader. Another vendor's registry may refuse the parameter. */
  async #findOrStale<T>(path: string): Promise<T | undefined> {
    try {
      return await this.#registry.find<T>(`${path}${path.includes('?') ? '&' : '?'}allowStale=true`)
    } catch (error) {
      if (!(error instanceof RegistryResponseError) || error.status !== 400) throw error
      return this.#registry.find<T>(path)
    }
  }

  /** Returns none if the registry lacks the route, as several vendors' do, or does not let the user call it. */
  async #namesAt(path: string): Promise<string[]> {
    try {
      const names = await this.#findOrStale<unknown>(path)
      return Array.isArray(names) ? names.filter((name) => typeof name === 'string') : []
    } catch (error) {
      if (error instanceof NotARegistry || error instanceof RegistryResponseError) return []
      throw error
    }
  }

  async bySubject(subject: string, version: number | 'latest'): Promise<SubjectSchema> {
    const found = await this.#registry.version(subject, version)
    const source = await this.#withReferences(found, () => Promise.resolve(found.subject))
    return { ...source, id: found.id, version: found.version }
  }

  /** Returns the subject's versions, oldest first, or none if the subject does not exist. */
  async versions(subject: string): Promise<SubjectSchema[]> {
    const numbers = (await this.#registry.find<number[]>(`/subjects/${urlEncodeSubject(subject)}/versions`)) ?? []
    const left = numbers.toSorted((a, b) => a - b)
    const versions: SubjectSchema[] = []
    while (left.length > 0) {
      const some = left.splice(0, PARALLEL_REQUESTS_MAX)
      versions.push(...(await Promise.all(some.map((version) => this.bySubject(subject, version)))))
    }
    return versions
  }

  async #withReferences(root: SchemaJson, subjectOfRoot: () => Promise<string>): Promise<SchemaWithReferences> {
    const references: ReferencedSchema[] = []
    const names = new Set<string>()
    const visit = async (referrer: SchemaJson, referrerSubject: string): Promise<void> => {
      for (const reference of referrer.references ?? []) {
        if (names.has(reference.name)) continue
        names.add(reference.name)
        const subject = referencedSubject(referrerSubject, reference)
        const target = await this.#registry.version(subject, reference.version, '?deleted=true')
        await visit(target, subject)
        references.push({ name: reference.name, text: target.schema })
      }
    }
    if ((root.references ?? []).length > 0) await visit(root, await subjectOfRoot())
    return { type: root.schemaType ?? 'AVRO', text: root.schema, references }
  }
}
