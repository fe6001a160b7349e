// `chronik queue`: shows and pauses a job queue, and retries, gives up or cancels its jobs.

import { Command } from 'commander'
import { jobPlaceOfId } from '#foundation/base/features/job-ids.ts'
import { Failure } from '#foundation/base/failure.ts'
import { escapeControlCharacters } from '#foundation/base/text/visible-text.ts'
import { describeTopics } from '#clients/client/admin/topics.ts'
import { cancelJob, setQueuePaused } from '#clients/client/admin/jobs.ts'
import type { QueueOfGroup } from '#clients/queue/job-counts.ts'
import { ambiguityOf, isOwnId } from '#clients/queue/job-position.ts'
import { type JobRemoval, type RemovalOutcome, removeDueJob } from '#clients/queue/job-removal.ts'
import { jobAt } from '#clients/queue/outcomes/job-lookup.ts'
import type { JobLookupOptions } from '#clients/queue/types.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import {
  addKafkaConnectionOptions,
  type KafkaConnectionOptions,
  withCluster,
} from '#commands/cli-common/connect/cluster-access.ts'
import { plural } from '#commands/cli-common/terminal/amounts.ts'
import { realCliContext } from '../real-cli-context.ts'
import { describeQueueCommand } from './queue-describe.ts'
import {
  byOption,
  getJobCommand,
  jobCommand,
  type JobCommandOptions,
  listJobsCommand,
  withQueue,
} from './queue-jobs.ts'
import { giveUpJobsCommand, retryJobsCommand } from './queue-release.ts'

const OUTCOMES: Readonly<Record<RemovalOutcome, string>> = {
  cancelled: 'is cancelled',
  active: 'is running; "chronik queue cancel" stops it',
  finished: 'has already finished',
  'not-found': 'is not in the queue',
  unseen: 'is not among the unfinished jobs',
  delayed: 'is delayed; "chronik schedule cancel" removes it',
  arriving: 'is due, but has not reached the queue yet; try again',
}

const cancelHelp = (name: string): string => `
A job is named by its partition and offset, or by its id. It is cancelled only for the one group, and gets no dead letter. Exits with 1
if a job was not stopped.

Example:
  chronik queue ${name} emails 0:17 welcome-1`

export function command(getContext: () => CliContext = realCliContext): Command {
  return new Command('queue')
    .description('Shows and pauses job queues, and retries, gives up or cancels their jobs.')
    .addCommand(describeQueueCommand(getContext))
    .addCommand(listJobsCommand(getContext))
    .addCommand(getJobCommand(getContext))
    .addCommand(pause(getContext, true).description('Stops the delivery of jobs to all workers. Running jobs go on.'))
    .addCommand(pause(getContext, false).description('Ends a pause.'))
    .addCommand(retryJobsCommand(getContext))
    .addCommand(giveUpJobsCommand(getContext))
    .addCommand(cancel(getContext, false).description('Removes jobs that wait for a worker or for a retry.'))
    .addCommand(cancel(getContext, true).description('Like remove, but also cancels running jobs.'))
}

function pause(getContext: () => CliContext, isPaused: boolean): Command {
  return addKafkaConnectionOptions(new Command(isPaused ? 'pause' : 'resume'))
    .argument('<queue>', "the queue's topic")
    .action(async (topic: string, options: KafkaConnectionOptions) => {
      const context = getContext()
      await withCluster(context, options, (cluster) => setQueuePaused(cluster, topic, isPaused))
      context.say(`${isPaused ? 'paused' : 'resumed'} queue ${topic}`)
    })
}

function cancel(getContext: () => CliContext, includesActive: boolean): Command {
  const name = includesActive ? 'cancel' : 'remove'
  return jobCommand(name)
    .argument('<jobs...>', 'PARTITION:OFFSET, or the id of a job')
    .addOption(byOption())
    .addHelpText('after', cancelHelp(name))
    .action(async (topic: string, ids: readonly string[], options: JobCommandOptions & JobLookupOptions) => {
      const context = getContext()
      let missed = 0
      await withQueue(context, topic, options, async (of) => {
        for (const id of ids) {
          const outcome = await cancelOne(of, { id, by: options.by, includesActive })
          if (outcome !== 'cancelled') missed++
          context.say(`job ${escapeControlCharacters(id)} ${OUTCOMES[outcome]}`)
        }
      })
      if (missed > 0) throw new Failure(`${missed} of ${plural(ids.length, 'job')} could not be stopped`)
    })
}

/** Unlike in the library, a position also names a job that has an id of its own, as "queue describe" lists both. */
async function cancelOne(of: QueueOfGroup, removal: JobRemoval): Promise<RemovalOutcome> {
  const { id, by, includesActive } = removal
  const place = by === 'id' ? undefined : jobPlaceOfId(id)
  if (place === undefined) return removeDueJob(of, removal)
  if (by === undefined && (await isOwnId(of, removal))) {
    if ((await jobAt(of, place)) !== undefined) throw ambiguityOf(id)
    return removeDueJob(of, { ...removal, by: 'id' })
  }
  const { partitions } = (await describeTopics(of.cluster, [of.topic]))[0]!
  if (place.partition >= partitions.length) throw new Failure(`${of.topic} has no partition ${place.partition}`)
  return cancelJob(of.cluster, { ...place, topic: of.topic, groupId: of.group, includesActive })
}
