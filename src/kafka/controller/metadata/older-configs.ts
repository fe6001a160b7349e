// Rewrites config values that builds below a certain feature level cannot parse. Those builds would still load them
// from the metadata, and then fail every request that reads them.

import { FeatureLevel } from '#foundation/base/format-level.ts'
import type { MetadataRecord } from './metadata-records.ts'

const RETENTION_BYTES: ReadonlySet<string> = new Set(['retention.bytes', 'log.retention.bytes'])

/** Returns the record, or an equivalent one that every build allowed at this level understands. */
export function downgradeConfigRecord(record: MetadataRecord, level: number): MetadataRecord {
  if (record.type !== 'topicConfig' && record.type !== 'brokerConfig') return record
  // From the level `RETENTION_BELOW_ZERO` on, any negative value means unlimited. Earlier builds accept only -1.
  const isLater = RETENTION_BYTES.has(record.name) && Number(record.value) < -1
  return isLater && level < FeatureLevel.RETENTION_BELOW_ZERO ? { ...record, value: '-1' } : record
}
