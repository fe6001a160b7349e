// Chronik's own APIs, which ApiVersions does not list. They serve cluster links, Iceberg tables, cuts, delayed
// delivery, the revocation of users' credentials, the lookup of a queue's jobs, the progress of groups, payload
// validation, and the lookup of keys.

import {
  CUT_API_KEYS,
  GROUP_PROGRESS_API_KEYS,
  ICEBERG_API_KEYS,
  JOB_API_KEYS,
  KEY_LOOKUP_API_KEYS,
  LINK_API_KEYS,
  PAYLOAD_API_KEYS,
  REVOCATION_API_KEYS,
  SCHEDULE_API_KEYS,
} from '#foundation/protocol/api-keys.ts'

export const UNLISTED_APIS: readonly { readonly key: number }[] = [
  LINK_API_KEYS,
  ICEBERG_API_KEYS,
  CUT_API_KEYS,
  SCHEDULE_API_KEYS,
  REVOCATION_API_KEYS,
  JOB_API_KEYS,
  GROUP_PROGRESS_API_KEYS,
  PAYLOAD_API_KEYS,
  KEY_LOOKUP_API_KEYS,
].flatMap((apis) => Object.values(apis))
