// `chronik queue get` and `chronik queue jobs`: print a queue's jobs with their state, progress and outcome.

import { Command, Option } from 'commander'
import { Failure } from '#foundation/base/failure.ts'
import { parseWholeNumber } from '#foundation/base/parse-options.ts'
import { escapeControlCharacters } from '#foundation/base/text/visible-text.ts'
import { formatLocalTime } from '#foundation/env/node/dates.ts'
import { describeTopics } from '#clients/client/admin/topics.ts'
import { QueueError } from '#clients/queue/errors.ts'
import { missingGroupProblem } from '#clients/queue/group-watch.ts'
import type { QueueOfGroup } from '#clients/queue/job-counts.ts'
import { LISTED_JOBS_MAX, LISTED_STATES, listJobsByState } from '#clients/queue/outcomes/job-lists.ts'
import { awaitJobEnd, findJob } from '#clients/queue/outcomes/job-lookup.ts'
import { jobSummaryOf, snapshotOf } from '#clients/queue/outcomes/job-snapshot.ts'
import type { JobLookupOptions, ListedState } from '#clients/queue/types.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import {
  addKafkaConnectionOptions,
  type KafkaConnectionOptions,
  withCluster,
} from '#commands/cli-common/connect/cluster-access.ts'
import { textTable } from '#commands/cli-common/terminal/text-table.ts'

const NOT_FOUND_EXIT_CODE = 3

export interface JobCommandOptions extends KafkaConnectionOptions {
  readonly group?: string
}

interface ListOptions extends JobCommandOptions {
  readonly state?: ListedState
  readonly limit: string
  readonly json?: boolean
}

const getHelp = `
Progress, results and failure reasons need the config chronik.queue.results=true. The exit code is ${NOT_FOUND_EXIT_CODE} if the
queue has no such job, and 1 if a job that was waited for has not completed.

Example:
  chronik queue get reports 0:17 --wait | jq .returnvalue`

export const jsonText = (value: unknown): string => `${JSON.stringify(value, null, 2)}\n`

export const jobCommand = (name: string): Command =>
  addKafkaConnectionOptions(new Command(name))
    .argument('<queue>', "the queue's topic")
    .option('-g, --group <id>', "the workers' share group (default: the queue's name)")

export const byOption = (): Option =>
  new Option('--by <kind>', "how to read a name such as 0:17, if it is also a job's own id").choices(['id', 'position'])

export function getJobCommand(getContext: () => CliContext): Command {
  return jobCommand('get')
    .description('Prints a job as JSON, with its state, progress and result.')
    .argument('<job>', "the job's id, which is PARTITION:OFFSET unless it has another")
    .addOption(byOption())
    .option('--wait', 'wait until the job has finished')
    .addHelpText('after', getHelp)
    .action(
      async (
        topic: string,
        id: string,
        options: JobCommandOptions & JobLookupOptions & { readonly wait?: boolean },
      ) => {
        const context = getContext()
        const job = await withQueue(context, topic, options, (of) =>
          options.wait ? awaitJobEnd(of, id, { by: options.by }) : findJob(of, id, { by: options.by }),
        )
        if (job === undefined)
          throw new Failure(`queue ${topic} has no such job; it may have been removed`, {
            exitCode: NOT_FOUND_EXIT_CODE,
          })
        await context.output.write(
          jsonText(await snapshotOf(job, { topic, encoding: 'json', deserializer: undefined })),
        )
        if (options.wait && job.state !== 'completed') throw new Failure(`the job's state is ${job.state}`)
      },
    )
}

export function listJobsCommand(getContext: () => CliContext): Command {
  return jobCommand('jobs')
    .description("Lists a queue's newest jobs in each state. Finished jobs need chronik.queue.results=true.")
    .addOption(new Option('--state <state>', 'only this state').choices(LISTED_STATES))
    .option('-n, --limit <number>', `the most jobs of each state, up to ${LISTED_JOBS_MAX}`, '20')
    .option('--json', 'print JSON')
    .action(async (topic: string, options: ListOptions) => {
      const context = getContext()
      const limit = parseWholeNumber(options.limit, '--limit', 1)
      const page = { start: 0, end: limit - 1, isAscending: false, omitsValues: true }
      const found = await withQueue(context, topic, options, (of) =>
        listJobsByState(of, options.state && [options.state], page),
      )
      const jobs = found.map(jobSummaryOf)
      if (options.json) return context.output.write(jsonText(jobs))
      const rows = jobs.map(({ id, name = '-', state, timestamp, dueAt, finishedOn, failedReason = '' }) => [
        id,
        name,
        state,
        formatLocalTime(finishedOn ?? dueAt ?? timestamp),
        failedReason,
      ])
      await context.output.write(textTable(['ID', 'NAME', 'STATE', 'TIME', 'FAILED REASON'], rows))
    })
}

/** Refuses a group that the queue lacks. */
export function withQueue<T>(
  context: CliContext,
  topic: string,
  options: JobCommandOptions,
  use: (of: QueueOfGroup) => Promise<T>,
): Promise<T> {
  return withQueueAndAnyGroup(context, topic, options, async (of) => {
    const problem = await missingGroupProblem(of)
    if (problem !== undefined) throw new Failure(escapeControlCharacters(problem))
    return use(of)
  })
}

export function withQueueAndAnyGroup<T>(
  context: CliContext,
  topic: string,
  options: JobCommandOptions,
  use: (of: QueueOfGroup) => Promise<T>,
): Promise<T> {
  return withCluster(context, options, async (cluster) => {
    await describeTopics(cluster, [topic])
    return use({ cluster, topic, group: options.group ?? topic }).catch((error: unknown) => {
      throw error instanceof QueueError ? new Failure(error.message) : error
    })
  })
}
