// How the index of pending schedules (`schedule-index.ts`) refers to a schedule: by its offset and the digest of its
// id, which is the record's key.

import { digestKey, KEY_DIGEST_WORDS } from '#foundation/records/key-digest.ts'

/** Names one record by its offset, so a later record with the same id does not match it. */
export interface ScheduleRef {
  readonly digest: Int32Array
  readonly offset: number
  readonly dueMs: number
  readonly failures: number
  /**
   * True if the index returned the schedule so that the leader saves its deduplication window. It may not be due yet.
   */
  readonly holdsWindow: boolean
}

export function digestOfId(id: Uint8Array): Int32Array {
  const digest = new Int32Array(KEY_DIGEST_WORDS)
  digestKey(id, digest)
  return digest
}
