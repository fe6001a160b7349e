// Allows the schema id validation configs only from their feature level on. An older node would ignore them and accept any record.

import { schemaValidationConfigs } from '../base/config/schema-registry-configs.ts'
import { FeatureLevel, CHRONIK_FEATURE_NAME } from '../base/format-level.ts'
import { activeFeatureLevelOf, type MetadataImage } from './metadata/metadata-image.ts'

/** Returns undefined if the topic may have these configs. */
export function schemaValidationProblem(
  state: Pick<MetadataImage, 'features'>,
  configs: ReadonlyMap<string, string | null>,
): string | undefined {
  if (activeFeatureLevelOf(state) >= FeatureLevel.SCHEMA_REGISTRY) return undefined
  const set = Object.keys(schemaValidationConfigs).find((name) => (configs.get(name) ?? null) !== null)
  return set && `${set} needs ${CHRONIK_FEATURE_NAME} ${FeatureLevel.SCHEMA_REGISTRY}: run "chronik cluster upgrade"`
}
