// Fetches a record's schema with all its references, with the ACLs that a deserializer would need.
//
// With `runOrStale` or `allowsStale`, this node's replica of the registry answers if the leader does not do so in time.
// The replica may lack the latest changes.

import type { FramedSchemaId } from '#foundation/schemas/records/framing.ts'
import type { RecordSchema } from '#foundation/schemas/records/record-schema.ts'
import type { ReferencedSchema } from '#foundation/schemas/schema.ts'
import type { Requester } from '#foundation/security/acls/authorizer.ts'
import { chooseSchema } from './choose-schema.ts'
import type { RegistryNodeServices } from './cluster.ts'
import { RegistryError } from './errors.ts'
import type { SubjectVersion } from './model.ts'
import type { SchemaRegistry } from './registry.ts'
import { referencedSubject } from './state/table.ts'
import { DEFAULT_CONTEXT, GLOBAL_SCOPE, qualifySubject } from './subjects.ts'

/** `subject`, such as `orders-value` or `:.context:`, selects the context of an id. */
export type SchemaAddress =
  | { readonly id: number; readonly subject?: string | undefined; readonly allowsStale?: boolean }
  | { readonly guid: string }
  | { readonly subject: string; readonly version: number }

/** The schema that a topic's record names. `subject` is `<topic>-key` or `<topic>-value`. */
export interface RecordAddress {
  readonly schemaId: FramedSchemaId
  readonly subject: string
}

/** A schema, with the subject and version of one registration of it that the caller may read. */
export interface RegisteredSchema extends RecordSchema {
  readonly subject: string
  readonly version: number
}

const ALL = { offset: 0, limit: Number.MAX_SAFE_INTEGER }

/** Returns undefined if there is no such schema. Throws RegistryError, AmbiguousSchemaError. */
export async function resolveRecordSchema(
  { registry, cluster }: { readonly registry: SchemaRegistry; readonly cluster: RegistryNodeServices },
  { schemaId, subject }: RecordAddress,
  requester: Requester,
): Promise<RegisteredSchema | undefined> {
  if ('guid' in schemaId) return resolveRegisteredSchema(registry, schemaId, requester)
  const versions = new Map<string, number>()
  const canonical = (scope: string): string => qualifySubject(scope, DEFAULT_CONTEXT)
  const chosen = await chooseSchema(
    {
      schemaOf: (id, scope, allowsStale) =>
        resolveRegisteredSchema(registry, { id, subject: canonical(scope), allowsStale }, requester),
      async subjectsOf(id, scope) {
        const command = { kind: 'versionsOfId', id, scope: canonical(scope), deleted: true, ...ALL } as const
        const uses = await registry.runOrStale(command, requester)
        for (const use of uses) versions.set(use.subject, use.version)
        return uses.map((use) => use.subject)
      },
      contexts: () => registry.runOrStale({ kind: 'contexts', prefix: '', ...ALL }, requester),
      contextOfTopic: (topic) => Promise.resolve(cluster.schemaContextOf(topic)),
      isDenial: (error) => error instanceof RegistryError && error.status === 403,
    },
    schemaId.id,
    subject,
  )
  return chosen && { ...chosen, version: versions.get(chosen.subject) ?? chosen.version }
}

/** Returns undefined if there is no such schema. Throws RegistryError. */
export async function resolveRegisteredSchema(
  registry: SchemaRegistry,
  address: SchemaAddress,
  requester: Requester,
): Promise<RegisteredSchema | undefined> {
  const references: ReferencedSchema[] = []
  const names = new Set<string>()
  const visit = async (referrer: SubjectVersion): Promise<void> => {
    for (const reference of referrer.references) {
      const { name, version } = reference
      if (names.has(name)) continue
      names.add(name)
      const subject = referencedSubject(referrer.subject, reference)
      const target = await registry.run({ kind: 'version', subject, version, deleted: true }, requester)
      await visit(target)
      references.push({ name, text: target.schema })
    }
  }
  try {
    const root = await lookUp(registry, address, requester)
    await visit(root)
    const { schemaType: type, schema: text, subject, version } = root
    return { type, text, references, subject, version }
  } catch (error) {
    if (error instanceof RegistryError && error.status === 404) return undefined
    throw error
  }
}

function lookUp(registry: SchemaRegistry, address: SchemaAddress, requester: Requester): Promise<SubjectVersion> {
  if ('guid' in address) return registry.run({ kind: 'byGuid', guid: address.guid }, requester)
  if ('id' in address) {
    const command = { kind: 'byId', id: address.id, scope: address.subject ?? GLOBAL_SCOPE } as const
    return address.allowsStale === true ? registry.runOrStale(command, requester) : registry.run(command, requester)
  }
  return registry.run(
    { kind: 'version', subject: address.subject, version: address.version, deleted: false },
    requester,
  )
}

/**
 * Returns the numbers of a subject's live versions in ascending order, or none if there is no such subject. Throws
 * RegistryError.
 */
export async function listLiveVersions(
  registry: SchemaRegistry,
  subject: string,
  requester: Requester,
): Promise<readonly number[]> {
  try {
    return await registry.run({ kind: 'versions', subject, deleted: 'without', ...ALL }, requester)
  } catch (error) {
    if (error instanceof RegistryError && error.status === 404) return []
    throw error
  }
}
