// Reserves schema ids when a cluster link ends. The source's registry may have assigned ids after its schemas were last
// copied, and copied records or client caches may carry them. If this cluster gave those ids to other schemas, the
// records would be decoded wrongly (decision 0120).

import type { Random } from '#foundation/env/env.ts'
import { SCHEMA_ID_MAX } from '#kafka/schema-registry/model.ts'
import { randomSchemaIdLeap } from '#kafka/schema-registry/state/ids.ts'
import { GLOBAL_CONTEXT } from '#kafka/schema-registry/subjects.ts'
import type { RegistryClient, VersionJson } from '#commands/cli-common/schema/registry-client.ts'

/** Skips a random number of ids in each registry context. Throws Failure. */
export async function reserveSourceSchemaIds(registry: RegistryClient, random: Random): Promise<void> {
  const skipped = randomSchemaIdLeap(random)
  const reserve = (context: string, upTo: number) => registry.send('PUT', '/v1/import/reserved-ids', { context, upTo })
  // The source may have contexts that were never copied.
  await reserve(GLOBAL_CONTEXT, skipped)
  for (const context of await registry.get<string[]>('/contexts')) {
    const highest = await highestIdOf(registry, context)
    await reserve(context, highest + Math.min(skipped, Math.floor((SCHEMA_ID_MAX - highest) / 2)))
  }
}

async function highestIdOf(registry: RegistryClient, context: string): Promise<number> {
  const scope = encodeURIComponent(`:${context}:`)
  const [any] = await registry.get<VersionJson[]>(`/schemas?subjectPrefix=${scope}&deleted=true&limit=1`)
  if (any === undefined) return 0
  const subject = encodeURIComponent(any.subject)
  return (await registry.get<{ maxId: number }>(`/schemas/ids/${any.id}?subject=${subject}&fetchMaxId=true`)).maxId
}
