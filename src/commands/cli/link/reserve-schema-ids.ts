// Reserves schema ids when a cluster link ends. The source's registry may have assigned ids after its schemas were last
// copied, and copied records or client caches may carry them. If this cluster gave those ids to other schemas, the
// records would be decoded wrongly (decision 0120).

import { FeatureLevel } from '#foundation/base/format-level.ts'
import type { Random } from '#foundation/env/env.ts'
import { SCHEMA_ID_MAX } from '#kafka/schema-registry/model.ts'
import { randomSchemaIdLeap } from '#kafka/schema-registry/state/ids.ts'
import { GLOBAL_CONTEXT } from '#kafka/schema-registry/subjects.ts'
import type { RegistryClient, VersionJson } from '#commands/cli-common/schema/registry-client.ts'

/**
 * Skips a random number of ids in each registry context. Resolves to false if some contexts get no reservation, because
 * `level`, the feature level that all nodes support, is too low. Throws Failure.
 */
export async function reserveSourceSchemaIds(
  registry: RegistryClient,
  level: number,
  random: Random,
): Promise<boolean> {
  // The registry accepts reservations from this level on, and one for all contexts from `GLOBAL_ID_RESERVATIONS` on.
  if (level < FeatureLevel.REGISTRY_OPTIONS) return false
  const skipped = randomSchemaIdLeap(random)
  const reserve = (context: string, upTo: number) => registry.send('PUT', '/v1/import/reserved-ids', { context, upTo })
  // The source may have contexts that were never copied. Version 0.4.0 accepts this request, but takes the name for an
  // ordinary context.
  const coversAllContexts = level >= FeatureLevel.GLOBAL_ID_RESERVATIONS
  if (coversAllContexts) await reserve(GLOBAL_CONTEXT, skipped)
  for (const context of await registry.get<string[]>('/contexts')) {
    const highest = await highestIdOf(registry, context)
    await reserve(context, highest + Math.min(skipped, Math.floor((SCHEMA_ID_MAX - highest) / 2)))
  }
  return coversAllContexts
}

async function highestIdOf(registry: RegistryClient, context: string): Promise<number> {
  const scope = encodeURIComponent(`:${context}:`)
  const [any] = await registry.get<VersionJson[]>(`/schemas?subjectPrefix=${scope}&deleted=true&limit=1`)
  if (any === undefined) return 0
  const subject = encodeURIComponent(any.subject)
  return (await registry.get<{ maxId: number }>(`/schemas/ids/${any.id}?subject=${subject}&fetchMaxId=true`)).maxId
}
