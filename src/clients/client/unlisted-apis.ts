// Chronik's own APIs, which ApiVersions does not list. A client infers them from the feature levels that a node
// supports. The APIs serve cluster links, Iceberg tables, cuts, delayed delivery, the revocation of users' credentials,
// the lookup of a queue's jobs, and the progress of groups.

import { FeatureLevel } from '#foundation/base/format-level.ts'
import {
  CUT_API_KEYS,
  GROUP_PROGRESS_API_KEYS,
  ICEBERG_API_KEYS,
  JOB_API_KEYS,
  LINK_API_KEYS,
  PAYLOAD_API_KEYS,
  REVOCATION_API_KEYS,
  SCHEDULE_API_KEYS,
} from '#foundation/protocol/api-keys.ts'

/** `level` is the highest one that the node supports, or 0 if it is not Chronik. */
export const unlistedApisAt = (level: number): readonly { readonly key: number }[] => [
  ...(level >= FeatureLevel.LINK ? Object.values(LINK_API_KEYS) : []),
  ...(level >= FeatureLevel.ICEBERG ? Object.values(ICEBERG_API_KEYS) : []),
  ...(level >= FeatureLevel.CUTS ? Object.values(CUT_API_KEYS) : []),
  ...(level >= FeatureLevel.SCHEDULES ? Object.values(SCHEDULE_API_KEYS) : []),
  ...(level >= FeatureLevel.REVOCATIONS ? Object.values(REVOCATION_API_KEYS) : []),
  ...(level >= FeatureLevel.UNIQUE_JOBS ? Object.values(JOB_API_KEYS) : []),
  ...(level >= FeatureLevel.GROUP_PROGRESS ? Object.values(GROUP_PROGRESS_API_KEYS) : []),
  ...(level >= FeatureLevel.PAYLOAD_VALIDATION ? Object.values(PAYLOAD_API_KEYS) : []),
]
