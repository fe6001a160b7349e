// Recognizes BullMQ's `add(name, data, options)`, which would add the name as a job, and take the data for options.

import { ADD_USAGE } from './job-record.ts'
import type { QueueSettings } from './options.ts'
import type { JobOptions } from './types.ts'

/** Throws TypeError if the call may be BullMQ's. */
export function checkAddCall(
  { encoding, isEncodingGiven }: QueueSettings,
  data: unknown,
  options: JobOptions | undefined,
  excess: readonly unknown[],
): void {
  if (excess.length > 0) throw new TypeError(`add got a third argument (${ADD_USAGE})`)
  if (typeof data !== 'string' || encoding !== 'json') return
  const needsObject = options?.name !== undefined
  if (!needsObject && (options === undefined || isEncodingGiven)) return
  const advice = `wrap it in an object${needsObject ? '' : ", or give the Queue encoding: 'json'"}`
  throw new TypeError(
    `this looks like BullMQ's add(name, data), but ${ADD_USAGE}. If the string is the job's data, ${advice}`,
  )
}
