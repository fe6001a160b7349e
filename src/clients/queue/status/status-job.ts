// A job as the status of a queue lists it: in one form for every state, and with excerpts of what can be large.

import type { StartedState } from '#foundation/base/features/job-actions.ts'
import { PRIORITY_HEADER } from '#foundation/base/features/queue-terms.ts'
import { JOB_EXCERPT_BYTES, type QueueState } from '#foundation/base/features/queue-states.ts'
import { NAME_HEADER } from '#foundation/base/features/scheduler-form.ts'
import type { PendingSchedule } from '#clients/client/admin/schedules.ts'
import type { RecordContent } from '#clients/client/redrive/dead-letter.ts'
import { textHeadersOf } from '../job-record.ts'
import { parsePriority } from '../outcomes/job-snapshot.ts'

export interface StatusJob {
  readonly id: string
  readonly state: Exclude<QueueState, 'repeating'> | StartedState
  readonly name?: string | undefined
  /** Both are null if the job has none, or its record is gone. */
  readonly key: Uint8Array | null
  readonly value: Uint8Array | null
  readonly priority: number
  /** When it was added, its lock expires, it is due, or it ended, depending on its state. */
  readonly timeMs: number
  /** Its place in the queue, unless it is scheduled. */
  readonly partition?: number | undefined
  readonly offset?: number | undefined
  readonly schedule?: Pick<PendingSchedule, 'id' | 'state' | 'repeat'> & { readonly topic: string }
  readonly attempts?: number | undefined
  readonly error?: string | undefined
  readonly memberId?: string | undefined
  /** The jobs that wait for it because they have its key. */
  readonly behind?: number | undefined
  /** Both are JSON, unless they were cut. */
  readonly progress?: string | undefined
  readonly result?: string | undefined
}

export function contentFieldsOf(
  content: RecordContent | undefined,
): Pick<StatusJob, 'name' | 'key' | 'value' | 'priority'> {
  const headers = textHeadersOf(content?.headers ?? [])
  return {
    name: textExcerptOf(headers[NAME_HEADER]),
    key: excerptOf(content?.key ?? null),
    value: excerptOf(content?.value ?? null),
    priority: parsePriority(headers[PRIORITY_HEADER]),
  }
}

/** Undefined if there is no text. */
export const textExcerptOf = (text: string | null | undefined): string | undefined =>
  text ? text.slice(0, JOB_EXCERPT_BYTES).toWellFormed() : undefined

/** Cuts before a UTF-8 character, so that text stays text. The copy does not keep a fetch response in memory. */
export function excerptOf(bytes: Uint8Array | null): Uint8Array | null {
  let end = JOB_EXCERPT_BYTES
  while (end > JOB_EXCERPT_BYTES - 3 && ((bytes?.[end] ?? 0) & 0xc0) === 0x80) end--
  return bytes && new Uint8Array(bytes.subarray(0, end))
}
