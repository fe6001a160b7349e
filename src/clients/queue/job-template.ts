// Decodes the record of a scheduler. The result is the name and the template (the data and options that each of its
// jobs gets), in the form that `upsertJobScheduler` takes.

import {
  ATTEMPTS_HEADER,
  BACKOFF_HEADER,
  parseBackoff,
  PRIORITY_HEADER,
  TIMEOUT_HEADER,
} from '#foundation/base/features/queue-terms.ts'
import { TARGET_KEY_HEADER } from '#foundation/base/features/schedule-terms.ts'
import { NAME_HEADER } from '#foundation/base/features/scheduler-form.ts'
import type { LogRecord } from '#foundation/records/read.ts'
import { SCHEMA_ID_HEADERS } from '#foundation/schemas/records/framing.ts'
import { UnrecoverableError } from './errors.ts'
import { decodeJobData, utf8TextOf } from './job-data.ts'
import { RESERVED_HEADER_PREFIX, textHeadersOf } from './job-record.ts'
import type { CommonQueueSettings } from './options.ts'
import { deserializeJobData } from './serializers.ts'
import type { JobEncoding, JobScheduler } from './types.ts'

/** As in BullMQ, the parts that have their default are left out. So is data in another encoding. */
export async function templateOfRecord<Data>(
  record: Pick<LogRecord, 'value' | 'headers'>,
  { topic, encoding, deserializer }: Pick<CommonQueueSettings, 'topic' | 'encoding' | 'deserializer'>,
): Promise<Pick<JobScheduler<Data>, 'name' | 'template'>> {
  const data = deserializer ? await deserializeJobData(deserializer, topic, record) : dataOf(record.value, encoding)
  const all = textHeadersOf(record.headers)
  const numberOf = (name: string): number | undefined => (name in all ? Number(all[name]) : undefined)
  const backoff = parseBackoff(all[BACKOFF_HEADER] ?? '')
  const opts = withoutUndefined({
    attempts: numberOf(ATTEMPTS_HEADER),
    backoff: backoff && {
      type: backoff.type,
      delay: backoff.delayMs,
      ...(backoff.jitter > 0 && { jitter: backoff.jitter }),
    },
    timeout: numberOf(TIMEOUT_HEADER),
    priority: numberOf(PRIORITY_HEADER),
    key: all[TARGET_KEY_HEADER],
    headers: withoutUndefined(
      Object.fromEntries(
        Object.entries(all).filter(
          ([name]) => !name.startsWith(RESERVED_HEADER_PREFIX) && name !== SCHEMA_ID_HEADERS.value,
        ),
      ),
    ),
  })
  const template = withoutUndefined({ data: data as Data, opts })
  return withoutUndefined({ name: all[NAME_HEADER], template }) ?? {}
}

function dataOf(value: Uint8Array | null, encoding: JobEncoding): unknown {
  if (encoding === 'json' && value?.length === 2 && utf8TextOf(value) === '{}') return undefined
  try {
    return decodeJobData(value, encoding)
  } catch (error) {
    if (error instanceof UnrecoverableError) return undefined
    throw error
  }
}

/** Undefined if no property is left. */
function withoutUndefined<T extends object>(fields: T): T | undefined {
  const entries = Object.entries(fields).filter(([, value]) => value !== undefined)
  return entries.length === 0 ? undefined : (Object.fromEntries(entries) as T)
}
