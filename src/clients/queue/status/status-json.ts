// The status of a queue as JSON, which is the same on the command line and over HTTP.

import type { QueueStatus } from './queue-status.ts'
import type { StatusJob } from './status-job.ts'

export function statusJsonOf<Json>(status: QueueStatus, bytesJson: (bytes: Uint8Array | null) => Json) {
  const jobJson = ({ key, value, schedule, ...job }: StatusJob) => ({
    ...job,
    key: bytesJson(key),
    value: bytesJson(value),
    ...(schedule && { schedule: { ...schedule, id: bytesJson(schedule.id) } }),
  })
  return { ...status, blocking: status.blocking.map(jobJson), jobs: status.jobs?.map(jobJson) ?? null }
}
