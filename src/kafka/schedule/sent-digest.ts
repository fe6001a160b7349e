// Hashes a record as its producer sent it. A schedule topic holds records for later delivery, and its leader rewrites
// some before it appends them: for example, it replaces a duplicate with a tombstone. It stores this digest in each
// rewritten record. Any later leader can then tell a producer's retry from another record with the same sequence (law
// R12.10 in docs/laws.md, decision 0184).

// oxlint-disable-next-line no-restricted-imports -- a hash is a pure function
import { hash } from 'node:crypto'
import { SENT_DIGEST_HEADER } from '#foundation/base/features/schedule-terms.ts'
import { lengthPrefixed } from '#foundation/records/length-prefixed.ts'
import type { ScheduleRecord } from './schedule-record.ts'

const NAME = Buffer.from(SENT_DIGEST_HEADER)
/** 96 bits, in base64url. */
const DIGEST_LENGTH = 16

/**
 * Covers the key, the value and the headers in their order, but not the timestamp, which kafkajs sets again at each
 * attempt.
 */
export function digestOfRecord({ key, value, headers }: ScheduleRecord): string {
  const parts = [key, value]
  for (const header of headers) parts.push(header.key, header.value)
  return hash('sha256', lengthPrefixed(parts), 'base64url').slice(0, DIGEST_LENGTH)
}

/** A record that was read from a log and is produced again has an earlier digest, which this replaces. */
export function withSentDigest({ key, value, headers }: ScheduleRecord, sent: ScheduleRecord): ScheduleRecord {
  const digest = { key: NAME, value: Buffer.from(digestOfRecord(sent)) }
  return { key, value, headers: [...headers.filter((header) => !NAME.equals(header.key)), digest] }
}
