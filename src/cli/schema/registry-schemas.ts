// Fetches schemas with their references from a registry's REST API.

import { referencedSubject } from '../../schema-registry/state/table.ts'
import { schemaIdText } from '../../schemas/records/decoder.ts'
import type { FramedSchemaId } from '../../schemas/records/framing.ts'
import type { ReferencedSchema, SchemaWithReferences } from '../../schemas/schema.ts'
import { type RegistryClient, type SchemaJson, urlEncodeSubject } from './registry-client.ts'

export interface SubjectSchema extends SchemaWithReferences {
  readonly id: number
  readonly version: number
}

/** The number of versions that are requested at once. */
const PARALLEL_REQUESTS_MAX = 8

export class RegistrySchemas {
  readonly #registry: RegistryClient

  constructor(registry: RegistryClient) {
    this.#registry = registry
  }

  /** Returns the schema, or a message saying why there is none. Throws if the registry is unavailable or denies access. */
  async byId(schemaId: FramedSchemaId, subject: string): Promise<SchemaWithReferences | string> {
    const found = await this.#registry.find<SchemaJson>(
      'id' in schemaId
        ? `/schemas/ids/${schemaId.id}?subject=${urlEncodeSubject(subject)}`
        : `/schemas/guids/${schemaId.guid}`,
    )
    if (found === undefined) return `the registry has no schema with ${schemaIdText(schemaId)}`
    const hasReferences = (found.references ?? []).length > 0
    return this.#withReferences(found, hasReferences ? await this.#scopeOf(schemaId, subject) : subject)
  }

  /** Returns a subject in the schema's own context, because the schema's references are relative to that context. */
  async #scopeOf(schemaId: FramedSchemaId, subject: string): Promise<string> {
    if ('id' in schemaId) {
      const query = `subject=${urlEncodeSubject(subject)}&deleted=true&limit=1`
      const [user] = await this.#registry.get<string[]>(`/schemas/ids/${schemaId.id}/subjects?${query}`)
      return user ?? subject
    }
    const [use] = await this.#registry.get<{ context: string }[]>(`/schemas/guids/${schemaId.guid}/ids`)
    return use === undefined ? subject : `:${use.context}:${subject}`
  }

  async bySubject(subject: string, version: number | 'latest'): Promise<SubjectSchema> {
    const found = await this.#registry.version(subject, version)
    const source = await this.#withReferences(found, found.subject)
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

  async #withReferences(root: SchemaJson, rootSubject: string): Promise<SchemaWithReferences> {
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
    await visit(root, rootSubject)
    return { type: root.schemaType ?? 'AVRO', text: root.schema, references }
  }
}
