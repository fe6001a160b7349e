// Decides which schema id each context (a namespace of subjects) assigns next. A backup lags behind its cluster, so a
// restored registry skips the ids that the lost cluster may have assigned after the backup: clients still cache those
// ids, and records may still carry them. A registry whose log has lost records skips ids for the same reason. The
// lowest ids that may be assigned are the floors, which an ID_FLOORS record stores.

import type { Random } from '#foundation/env/env.ts'
import type { MinimumSchemaIds } from './records.ts'
import type { RegistryTable } from './table.ts'

export const SKIPPED_SCHEMA_IDS_MIN = 100_000
const RANDOM_IDS_MAX = 1_000_000
/**
 * One more id is skipped for each such interval of the backup's age, so that a second restore also skips the ids
 * assigned after the first.
 */
const MS_PER_SKIPPED_ID = 10_000

/**
 * Returns the lowest ids that may be assigned. In a restored topic they are raised, and the caller must write them
 * first. `idleMs` is the age of the last record.
 */
export function currentMinimumSchemaIds(table: RegistryTable, topicId: string, idleMs: number): MinimumSchemaIds {
  if (table.floors?.topicId === topicId) return table.floors
  const floors = table.floors ?? { topicId, contexts: {}, otherContexts: 1 }
  // Only an empty table counts as new. Ids without an ID_FLOORS record mean a restore from a backup that ended before
  // that record.
  if (table.floors === undefined && table.highestIds.size === 0) return floors
  const leap = SKIPPED_SCHEMA_IDS_MIN + Math.floor(Math.max(0, idleMs) / MS_PER_SKIPPED_ID)
  return skipSchemaIds(table, { ...floors, topicId }, leap)
}

/**
 * A random number of ids to skip. Lost records may already have skipped ahead from the same highest id, and a fixed
 * distance would land on the ids that they assigned.
 */
export const randomSchemaIdLeap = (random: Pick<Random, 'below'>): number =>
  SKIPPED_SCHEMA_IDS_MIN + random.below(RANDOM_IDS_MAX)

export function skipSchemaIds(table: RegistryTable, floors: MinimumSchemaIds, leap: number): MinimumSchemaIds {
  const contexts = [...new Set([...table.highestIds.keys(), ...Object.keys(floors.contexts)])].map(
    (context) => [context, nextSchemaId(table, floors, context) + leap] as const,
  )
  const otherContexts = floors.otherContexts + leap
  return { topicId: floors.topicId, contexts: Object.fromEntries(contexts), otherContexts }
}

export function nextSchemaId(table: RegistryTable, floors: MinimumSchemaIds, context: string): number {
  const highest = table.highestIds.get(context)?.highest ?? 0
  return Math.max(highest + 1, floors.contexts[context] ?? floors.otherContexts)
}
