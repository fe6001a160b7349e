// The jobs of a share group: how many are waiting, active, scheduled and dead, and the lists of the last two.

import { useState } from 'preact/hooks'
import type { GroupDetail, ShareGroupCounts } from '../../api/types.ts'
import { useApiQuery } from '../../live/use-api-query.ts'
import { count } from '../../words/format.ts'
import { DeadJobs } from './dead-jobs.tsx'
import { fetchScheduledJobs, ScheduledJobs } from './scheduled-jobs.tsx'
import { ShareGroupTotals } from './totals.tsx'

const SCHEDULED_REFRESH_MS = 2000
/** Longer, because counting reads the dead letters. */
const DEAD_REFRESH_MS = 5000

export function QueueJobs({ group, queue }: { readonly group: GroupDetail; readonly queue: ShareGroupCounts }) {
  const { id } = group
  const [jobId, setJobId] = useState('')
  const topics = [...new Set(group.offsets.map(({ topic }) => topic))]
  const scheduled = useApiQuery(
    JSON.stringify([topics, jobId]),
    (api, signal) => fetchScheduledJobs(api, topics, jobId, signal),
    SCHEDULED_REFRESH_MS,
  )
  const dead = useApiQuery(id, (api, signal) => api.get('/groups/{id}/dead-letters', { id }, signal), DEAD_REFRESH_MS)
  const deadText = count(dead.data?.count) + (dead.data?.isComplete === false ? '+' : '')
  return (
    <>
      <ShareGroupTotals queue={queue} scheduled={count(scheduled.data?.pending)} dead={deadText} />
      <ScheduledJobs scheduled={scheduled} id={jobId} onFind={setJobId} />
      <DeadJobs id={id} dead={dead} />
    </>
  )
}
