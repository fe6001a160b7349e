// Recognizes BullMQ's `add(name, data, options)`, which would add the name as a job, and take the data for options.

import { ADD_USAGE } from './job-record.ts'
import type { QueueSettings } from './options.ts'
import type { JobOptions } from './types.ts'

/** Throws TypeError if the call can only be BullMQ's. Returns a warning if it may be. */
export function checkAddCall(
  { encoding, isLikeBullMq }: QueueSettings,
  data: unknown,
  options: JobOptions | undefined,
  excess: readonly unknown[],
): string | undefined {
  if (excess.length > 0) throw new TypeError(`add got a third argument (${ADD_USAGE})`)
  if (typeof data !== 'string' || encoding !== 'json') return undefined
  const advice = `wrap the string in an object (${ADD_USAGE})`
  if (options?.name !== undefined)
    throw new TypeError(`a string with a name looks like BullMQ's add(name, data); ${advice}`)
  if (options === undefined && !isLikeBullMq) return undefined
  return `add takes a string as the job's data and the next argument as its options, unlike BullMQ's add(name, data); ${advice}`
}
