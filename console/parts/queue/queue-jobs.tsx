// The jobs of a share group: how many are waiting, active, scheduled and dead, and their lists.

import { useState } from 'preact/hooks'
import type { GroupDetail, ShareGroupCounts } from '../../api/types.ts'
import { useApiQuery } from '../../live/use-api-query.ts'
import { count } from '../../words/format.ts'
import { DeadJobs, useDeadJobs } from './dead-jobs.tsx'
import { OrderBlocks } from './order-blocks.tsx'
import { ScheduledJobs, useScheduledJobs } from './scheduled-jobs.tsx'
import { StartedJobs } from './started-jobs.tsx'
import { ShareGroupTotals } from './totals.tsx'

export function QueueJobs({ group, queue }: { readonly group: GroupDetail; readonly queue: ShareGroupCounts }) {
  const { id } = group
  const topics = [...new Set(group.offsets.map(({ topic }) => topic))]
  const [scheduled, repeating] = [useScheduledJobs(topics, 'scheduled'), useScheduledJobs(topics, 'repeating')]
  const { data: letterTopics = [] } = useApiQuery(JSON.stringify([id, topics]), async (api, signal) => {
    const groups =
      topics.length < 2 ? [] : (await api.get('/queues', {}, signal)).queues.flatMap((queue) => queue.groups)
    return [...new Set(groups.flatMap(({ groupId, deadLetterTopic }) => (groupId === id && deadLetterTopic) || []))]
  })
  const [chosen, choose] = useState<string>()
  const from = letterTopics.find((topic) => topic === chosen) ?? letterTopics[0]
  const dead = useDeadJobs(id, from)
  const deadText = count(dead.data?.count) + (dead.data?.isComplete === false || letterTopics.length > 1 ? '+' : '')
  return (
    <>
      <ShareGroupTotals queue={queue} scheduled={count(scheduled.scheduled.data?.pending)} dead={deadText} />
      <OrderBlocks offsets={group.offsets} />
      <StartedJobs id={id} topics={topics} />
      {(repeating.id !== '' || (repeating.scheduled.data?.pending ?? 0) > 0) && <ScheduledJobs {...repeating} />}
      <ScheduledJobs {...scheduled} />
      <DeadJobs id={id} dead={dead}>
        {letterTopics.length > 1 && (
          <select aria-label="Dead-letter topic" value={from} onChange={(event) => choose(event.currentTarget.value)}>
            {letterTopics.map((topic) => (
              <option key={topic}>{topic}</option>
            ))}
          </select>
        )}
      </DeadJobs>
    </>
  )
}
