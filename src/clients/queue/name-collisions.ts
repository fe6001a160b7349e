// Companion topics are named after their queue, so one queue's name can be that of another's companion. A queue is
// refused if its topic holds records that must not run as jobs, and no queue is created under such a name.

import { JOB_EVENTS_SUFFIX, TAKES_JOB_EVENTS_CONFIG } from '#foundation/base/features/job-events.ts'
import { REDRIVE_TOPIC_SUFFIX } from '#foundation/base/features/queue-terms.ts'
import { SCHEDULE_TARGET_CONFIG, SCHEDULE_TOPIC_SUFFIX } from '#foundation/base/features/schedule-terms.ts'
import { findScheduleTarget } from '#clients/client/admin/schedules.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { QueueError } from './errors.ts'
import type { TopicConfig } from './topic-config.ts'

const RENAME = 'give this queue another name'

/** A redrive creates its topic compacted. A queue or a dead-letter topic never is. */
export const isRedriveTopic = (topic: string, configs: TopicConfig | undefined): boolean =>
  topic.endsWith(REDRIVE_TOPIC_SUFFIX) && configs?.['cleanup.policy'] === 'compact'

/** For an existing topic. `configs` is undefined if they are not known. Throws QueueError. */
export async function refuseCompanionTopic(
  cluster: Cluster,
  topic: string,
  isChronik: boolean,
  configs?: TopicConfig,
): Promise<void> {
  const mustAsk = configs === undefined && isChronik
  const target = mustAsk ? await findScheduleTarget(cluster, topic) : configs?.[SCHEDULE_TARGET_CONFIG]
  if (target)
    throw new QueueError('refused', `topic ${topic} holds the delayed and repeating jobs of ${target}; ${RENAME}`)
  if (topic.endsWith(JOB_EVENTS_SUFFIX) && configs?.[TAKES_JOB_EVENTS_CONFIG] === 'true')
    throw new QueueError('refused', `topic ${topic} holds the job results of another queue; ${RENAME}`)
  if (!isRedriveTopic(topic, configs)) return
  const letters = topic.slice(0, -REDRIVE_TOPIC_SUFFIX.length)
  throw new QueueError('refused', `topic ${topic} records which jobs of ${letters} were redriven; ${RENAME}`)
}

/** For a queue that does not exist yet. Throws QueueError. */
export function refuseCompanionName(topic: string): void {
  const suffix = [SCHEDULE_TOPIC_SUFFIX, REDRIVE_TOPIC_SUFFIX].find((candidate) => topic.endsWith(candidate))
  if (suffix === undefined) return
  const reason = `names that end in ${suffix} are reserved for the companion topics of other queues`
  throw new QueueError('refused', `can't create queue ${topic}, because ${reason}; ${RENAME}`)
}
