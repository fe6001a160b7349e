// `chronik queue retry` and `chronik queue give-up`: release the key of a failing job, whatever the job's own options.

import type { Command } from 'commander'
import { Failure, usageError } from '#foundation/base/failure.ts'
import { type JobAction, jobActionText } from '#foundation/base/features/job-actions.ts'
import { jobIdAt, type JobPlace, jobPlaceOfId } from '#foundation/base/features/job-ids.ts'
import { escapeControlCharacters } from '#foundation/base/text/visible-text.ts'
import { actOnJob } from '#clients/client/admin/job-actions.ts'
import { describeTopics } from '#clients/client/admin/topics.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import { plural } from '#commands/cli-common/terminal/amounts.ts'
import { jobCommand, type JobCommandOptions, withQueue } from './queue-jobs.ts'

export function retryJobsCommand(getContext: () => CliContext): Command {
  return actionCommand(getContext, 'retry').description('Ends the back-off of retrying jobs.')
}

export function giveUpJobsCommand(getContext: () => CliContext): Command {
  return actionCommand(getContext, 'give-up')
    .description('Makes retrying jobs dead letters, which releases their keys.')
    .option('--include-active', 'also a job that a worker is running')
}

/** Throws a usage error unless the text is `PARTITION:OFFSET`. */
export function parseJobPlace(text: string): JobPlace {
  const place = jobPlaceOfId(text)
  if (place !== undefined) return place
  throw usageError(
    `name a job as PARTITION:OFFSET, as "chronik queue describe" does, not "${escapeControlCharacters(text)}"`,
  )
}

function actionCommand(getContext: () => CliContext, action: JobAction): Command {
  return jobCommand(action)
    .argument('<jobs...>', 'PARTITION:OFFSET of each job')
    .addHelpText('after', '\nExits with 1 if a job was in another state.')
    .action(
      async (
        topic: string,
        jobs: readonly string[],
        options: JobCommandOptions & { readonly includeActive?: boolean },
      ) => {
        const context = getContext()
        const places = jobs.map(parseJobPlace)
        let missed = 0
        await withQueue(context, topic, options, async ({ cluster, group: groupId }) => {
          const { partitions } = (await describeTopics(cluster, [topic]))[0]!
          const unknown = places.find(({ partition }) => partition >= partitions.length)
          if (unknown !== undefined) throw new Failure(`${topic} has no partition ${unknown.partition}`)
          for (const place of places) {
            const outcome = await actOnJob(cluster, {
              ...place,
              topic,
              groupId,
              action,
              includesActive: options.includeActive === true,
            })
            if (outcome !== 'done') missed++
            context.say(`job ${jobIdAt(place)} ${jobActionText(action, outcome)}`)
          }
        })
        if (missed > 0) throw new Failure(`${missed} of ${plural(places.length, 'job')} did not change`)
      },
    )
}
