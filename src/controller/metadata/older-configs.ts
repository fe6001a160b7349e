// Values of configs that builds before a level of formats can't read. They take them from the metadata all the same, and would fail with
// each request that looks at them.

import { Level } from '../../base/format-level.ts'
import type { MetadataRecord } from './metadata-records.ts'

const RETENTION_BYTES: ReadonlySet<string> = new Set(['retention.bytes', 'log.retention.bytes'])

/** The record, or one that means the same to every build that may be there at this level. */
export function forOlderBuilds(record: MetadataRecord, level: number): MetadataRecord {
  if (record.type !== 'topicConfig' && record.type !== 'brokerConfig') return record
  const isLater = RETENTION_BYTES.has(record.name) && Number(record.value) < -1
  return isLater && level < Level.RETENTION_BELOW_ZERO ? { ...record, value: '-1' } : record
}
