// Fetches schemas and their references for `consume --decode` and `produce --schema`, and owns the worker thread that encodes and
// decodes records.

import { usageError } from '../../base/failure.ts'
import { NodeWorkers } from '../../env/node/node-workers.ts'
import { referencedSubject } from '../../schema-registry/state/table.ts'
import { type RecordCodecs, createRecordCodecs } from '../../schemas/records/codecs.ts'
import { schemaIdText } from '../../schemas/records/decoder.ts'
import type { FramedSchemaId } from '../../schemas/records/framing.ts'
import type { ReferencedSchema, SchemaWithReferences } from '../../schemas/schema.ts'
import { CLUSTER_HTTP_ENV_VAR } from '../connect/access-variables.ts'
import type { AdminConnectionOptions } from '../connect/admin-client.ts'
import type { KafkaConnectionOptions } from '../connect/cluster-access.ts'
import type { CliContext } from '../cli-context.ts'
import { registryOfCluster } from './cluster-registry.ts'
import { type RegistryClient, type SchemaJson, urlEncodeSubject } from './registry-client.ts'

export interface SubjectSchema extends SchemaWithReferences {
  readonly id: number
  readonly version: number
}

export class RecordSchemaResolver {
  /** The caller must close the codecs. */
  readonly codecs: RecordCodecs
  readonly #registry: RegistryClient

  private constructor(registry: RegistryClient, codecs: RecordCodecs) {
    this.#registry = registry
    this.codecs = codecs
  }

  static async open(
    world: CliContext,
    given: KafkaConnectionOptions & AdminConnectionOptions,
  ): Promise<RecordSchemaResolver> {
    const registry = await registryOfCluster(world, given)
    if (registry === undefined) {
      throw usageError(
        `the schema registry is on the cluster's HTTP port; give it with --http host:port or $${CLUSTER_HTTP_ENV_VAR}`,
      )
    }
    const codecs = createRecordCodecs({
      timers: world.env.timers,
      workers: new NodeWorkers(),
      host: { compute: (work) => work() },
    })
    return new RecordSchemaResolver(registry, codecs)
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
