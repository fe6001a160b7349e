// `chronik group redrive`: sends a group's dead letters back to their topics. Without --execute, it is a preview.

import { Command } from 'commander'
import { isOrderedByKey } from '#foundation/base/config/topic/ordering-configs.ts'
import { redriveOrderWarning } from '#foundation/base/features/order-terms.ts'
import { asOffset } from '#foundation/base/brand.ts'
import { Failure, usageError } from '#foundation/base/failure.ts'
import { textWithEscapedBytes } from '#foundation/base/text/escaped-bytes.ts'
import { escapeControlCharacters } from '#foundation/base/text/visible-text.ts'
import { type ConfigEntry, configsOfTopics, describeConfig } from '#clients/client/admin/configs.ts'
import { redriveTopicOf } from '#foundation/base/features/queue-terms.ts'
import { findGroup } from '#clients/client/admin/groups.ts'
import { describeTopics } from '#clients/client/admin/topics.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { deadLetterTopicOfSource, deadLetterTopicsFor } from '#clients/client/redrive/dead-letter-topics.ts'
import {
  Redrive,
  type RedriveOptions,
  type RedriveResult,
  type RedriveSummary,
  transactionalIdOf,
} from '#clients/client/redrive/redrive.ts'
import { TransactionError } from '#clients/client/transactions/transaction-error.ts'
import { BadBatchError, TooManyPartsError } from '#foundation/records/read.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import { addHttpOptions } from '#commands/cli-common/connect/admin-client.ts'
import {
  addKafkaConnectionOptions,
  collectRepeatedOption,
  withCluster,
} from '#commands/cli-common/connect/cluster-access.ts'
import type { ConsumeOptions } from '../consume/consume-plan.ts'
import type { ConsumeSchemaDecoder } from '../consume/decoding.ts'
import { ConsumeFormatDecoder } from '../consume/formats.ts'
import { WhereFilter } from '../consume/where.ts'
import { createKeyValueFormatOption } from '../format-options.ts'
import { addTopicOrGroupArgument } from '#commands/cli-common/kafka-option-aliases.ts'
import { createRegistryOption } from '../schema/schema-options.ts'
import { plural } from '#commands/cli-common/terminal/amounts.ts'
import { CreatedTopicNotes } from '../notes/creation-notes.ts'
import { suggestedCommand } from '#commands/cli-common/terminal/suggestion.ts'
import { textTable } from '#commands/cli-common/terminal/text-table.ts'
import { parseJobPlace } from './queue-release.ts'

interface Flags extends ConsumeOptions {
  readonly to?: string
  readonly queue?: string
  readonly job?: readonly string[]
  readonly allGroups?: boolean
  readonly execute?: boolean
  readonly dryRun?: boolean
  readonly ignoreTimestamps?: boolean
}

const SHOWN_MAX = 20
const SHOWN_VALUE_BYTES = 40
const DEAD_LETTER_TOPIC_CONFIG = 'errors.deadletterqueue.topic.name'

const helpEnd = `
Without --execute nothing is changed. Each record is read from where it was produced, with its headers. If it is gone, the dead letter's
copy is sent instead. Every group of the topic sees the record again; --to avoids that.

The dead letters stay in their topic. Which of them were sent is stored in the topic DEAD_LETTER_TOPIC-redriven, in the same transaction
as the records, so it is safe to repeat, filter or kill the command. It stops at the dead letters that exist when it starts.

--from also reads the dead letters of Spring's DeadLetterPublishingRecoverer. Exits with 1 if a dead letter cannot be redriven.

Examples:
  chronik group redrive mailers
  chronik group redrive mailers --where 'customer.id=7' --execute
  chronik group redrive billing --from orders-dlt --to orders-retry --execute`

export function redriveCommand(getContext: () => CliContext): Command {
  return addHttpOptions(addKafkaConnectionOptions(addTopicOrGroupArgument(new Command('redrive'), 'group')))
    .description("Sends a group's dead letters back to their topics.")
    .option('--from <topic>', `the dead-letter topic (default: the group's ${DEAD_LETTER_TOPIC_CONFIG})`)
    .option('--to <topic>', 'the topic to send the records to (default: where each came from)')
    .option('--queue <topic>', 'only the records that failed in this topic')
    .option('--job <partition:offset>', 'only this record of --queue; may be repeated', collectRepeatedOption)
    .option('--all-groups', 'send the records even if other groups read their topic, and so get them again')
    .option(
      '--where <condition>',
      "only records whose value meets this, such as id=7 or 'total>890'; may be repeated",
      collectRepeatedOption,
    )
    .option('--where-key <condition>', 'the same for the key; the path . is the whole key', collectRepeatedOption)
    .option('--decode', 'test the conditions on the JSON of records that have a schema')
    .addOption(createRegistryOption())
    .addOption(createKeyValueFormatOption('key'))
    .addOption(createKeyValueFormatOption('value'))
    .option(
      '--ignore-timestamps',
      "send a record even if it is newer than its dead letter, as after a producer's clock was ahead",
    )
    .option('--dry-run', 'only show what would be sent (the default)')
    .option('--execute', 'send the records')
    .option('--json', 'print a JSON line for each dead letter')
    .addHelpText('after', helpEnd)
    .action(async (groupId: string, options: Flags) => {
      if (options.execute === true && options.dryRun === true) throw usageError('give either --dry-run or --execute')
      if (options.job !== undefined && options.queue === undefined) throw usageError('--job needs --queue')
      const only =
        options.queue === undefined ? undefined : { topic: options.queue, jobs: options.job?.map(parseJobPlace) }
      const context = getContext()
      const where = new WhereFilter(options)
      const decoding =
        options.decode === true || options.registry !== undefined
          ? await (await import('../consume/decoding.ts')).ConsumeSchemaDecoder.open(context, options)
          : undefined
      try {
        const matches = (options.where ?? options.whereKey) && matcherOf(context, options, where, decoding)
        const summary = await withCluster(context, options, (cluster) =>
          redrive(context, cluster, options, { groupId, matches, only }),
        )
        for (const note of where.notes(false)) context.say(note)
        where.failIfUndecoded()
        if (summary.failed > 0) throw new Failure(`${plural(summary.failed, 'dead letter')} cannot be redriven`)
      } finally {
        await decoding?.close()
      }
    })
}

function matcherOf(
  context: CliContext,
  options: Flags,
  where: WhereFilter,
  decoding: ConsumeSchemaDecoder | undefined,
): RedriveOptions['matches'] {
  const formats = new ConsumeFormatDecoder(context, { key: options.keyFormat, value: options.valueFormat }, [])
  return async (content, { topic, partition, offset }) => {
    const record = { ...content, topic, partition, offset: asOffset(offset), timestampMs: -1 }
    return where.matches(formats.decode((await decoding?.decode([record]))?.[0] ?? record))
  }
}

async function redrive(
  context: CliContext,
  cluster: Cluster,
  options: Flags,
  selection: Pick<RedriveOptions, 'groupId' | 'matches' | 'only'>,
): Promise<Pick<RedriveSummary, 'failed'>> {
  const { groupId } = selection
  const execute = options.execute === true
  const configs = await shareGroupConfigs(cluster, groupId, options)
  const own = configs.get(DEAD_LETTER_TOPIC_CONFIG)?.value
  const values = new Map(Array.from(configs, ([name, { value }]) => [name, value]))
  const all = own === undefined ? [] : await deadLetterTopicsFor(cluster, groupId, values)
  const ofQueues = all.filter((name) => name !== own)
  const deadLetterTopic =
    options.from ?? (ofQueues.length === 0 ? own : await chooseDeadLetterTopic(cluster, groupId, all, options.queue))
  if (!deadLetterTopic && ofQueues.length > 0) {
    context.say(`group ${escapeControlCharacters(groupId)} has no dead letters`)
    return { failed: 0 }
  }
  if (!deadLetterTopic) {
    const name = escapeControlCharacters(groupId)
    if ((await findGroup(cluster, groupId)) !== undefined)
      throw usageError(`group ${name} has no ${DEAD_LETTER_TOPIC_CONFIG}; give --from`)
    throw new Failure(`there is no group ${name}; ${suggestedCommand(context, options, 'group list')} lists the groups`)
  }
  if (options.to === deadLetterTopic) throw usageError('--to names the dead-letter topic itself')
  const isolation = configs.get('share.isolation.level')
  if (isolation?.value === 'read_uncommitted' && !(isolation.isDefault && ofQueues.includes(deadLetterTopic))) {
    const fix = suggestedCommand(context, options, 'group alter --config share.isolation.level=read_committed', groupId)
    context.say(
      `warning: if a transaction of the redrive is aborted, the group may get records twice; prevent that with ${fix}`,
    )
  }
  let isStopped = false
  const stopListening = context.onStop(() => (isStopped = true))
  const [sent, failed] = [[] as string[][], [] as string[][]]
  const targets = new Set<string>()
  const run = new Redrive(cluster, {
    ...selection,
    deadLetterTopic,
    execute,
    to: options.to,
    allGroups: options.allGroups,
    ignoresTimestamps: options.ignoreTimestamps,
    onRead: () => !isStopped,
    onResult: async (result) => {
      const rows = result.outcome === 'failed' ? failed : sent
      if (result.outcome !== 'failed' && result.record !== undefined) targets.add(result.record.topic)
      if (options.json === true) await context.output.write(jsonLineOf(deadLetterTopic, result, execute))
      else if (rows.length < SHOWN_MAX) rows.push(rowOf(result))
      if (execute) context.progress?.(`${run.summary.original + run.summary.copy} sent`)
    },
  })
  const reasons = new Map([[redriveTopicOf(deadLetterTopic), 'which records what was redriven']])
  const notes = execute ? await CreatedTopicNotes.watch(context, cluster, reasons) : undefined
  try {
    await run.run()
  } catch (error) {
    const { original, copy } = run.summary
    if (execute)
      context.say(
        `stopped after at least ${plural(original + copy, 'record')}; running it again continues without repeating any`,
      )
    throw explained(error, deadLetterTopic)
  } finally {
    stopListening()
    context.progress?.('')
    await notes?.sayRest()
  }
  const rows = [...sent, ...failed]
  if (rows.length > 0) await context.output.write(textTable(['dead letter', 'original', 'value', 'result'], rows))
  for (const line of summaryLines(run.summary, deadLetterTopic, execute)) context.say(line)
  if (
    options.json !== true &&
    rows.length < run.summary.original + run.summary.copy + run.summary.duplicate + run.summary.failed
  ) {
    context.say('the table is shortened; --json lists every dead letter')
  }
  const ordered = [...(await configsOfTopics(cluster, execute ? [] : [...targets]))].flatMap(([topic, entries]) =>
    // A caller may lack DescribeConfigs, which a redrive does not need.
    Array.isArray(entries) && isOrderedByKey(new Map(entries.map(({ name, value }) => [name, value]))) ? [topic] : [],
  )
  if (ordered.length > 0) context.say(`warning: ${redriveOrderWarning(ordered)}`)
  if (targets.size > 0 && !execute) context.say('nothing was changed; add --execute to send the records')
  if (!run.summary.isComplete) throw new Failure('stopped before the last dead letter')
  return run.summary
}

/** Empty for another type of group, and if --from makes them unnecessary and the ACLs hide them. */
async function shareGroupConfigs(cluster: Cluster, name: string, options: Flags): Promise<Map<string, ConfigEntry>> {
  try {
    if (options.from !== undefined && (await findGroup(cluster, name))?.type !== 'share') return new Map()
    return new Map((await describeConfig(cluster, { type: 'group', name })).map((config) => [config.name, config]))
  } catch (error) {
    if (options.from !== undefined && error instanceof KafkaError && error.error === 'GROUP_AUTHORIZATION_FAILED')
      return new Map()
    throw error
  }
}

/** A queue's dead-letter topic exists from its first dead letter on. */
async function chooseDeadLetterTopic(
  cluster: Cluster,
  groupId: string,
  all: readonly string[],
  queue: string | undefined,
): Promise<string | undefined> {
  const ofQueue = queue && (await deadLetterTopicOfSource(cluster, groupId, queue))
  const existing: string[] = []
  for (const name of ofQueue ? [ofQueue] : all) {
    try {
      await describeTopics(cluster, [name])
      existing.push(name)
    } catch (error) {
      if (!(error instanceof KafkaError && error.error === 'UNKNOWN_TOPIC_OR_PARTITION')) throw error
    }
  }
  if (existing.length <= 1) return existing[0]
  throw usageError(`the group's queues have several dead-letter topics; give one with --from: ${existing.join(', ')}`)
}

function explained(error: unknown, deadLetterTopic: string): unknown {
  if (!(error instanceof TransactionError || error instanceof BadBatchError || error instanceof TooManyPartsError))
    return error
  if (error instanceof TransactionError && error.error === 'TRANSACTIONAL_ID_AUTHORIZATION_FAILED') {
    const id = transactionalIdOf(deadLetterTopic)
    return new Failure(`not authorized: a redrive needs the ACL Write on the transactional id ${id}`, { cause: error })
  }
  const isFenced =
    error instanceof TransactionError && (error.kind === 'fenced' || error.error === 'INVALID_PRODUCER_EPOCH')
  const hint = isFenced ? ' (another redrive of this dead-letter topic has started, or the transaction timed out)' : ''
  return new Failure(escapeControlCharacters(error.message) + hint, { cause: error })
}

function rowOf({ partition, letter: { offset, origin }, outcome, message, record }: RedriveResult): string[] {
  const value = textWithEscapedBytes(record?.value?.subarray(0, SHOWN_VALUE_BYTES) ?? new Uint8Array(0))
  return [
    `${partition}@${offset}`,
    origin === undefined ? '' : `${origin.topic}-${origin.partition}@${origin.offset}`,
    (record?.value?.length ?? 0) > SHOWN_VALUE_BYTES ? `${value}…` : value,
    message === undefined ? outcome : `${outcome}: ${message}`,
  ]
}

function jsonLineOf(
  topic: string,
  { partition, letter, outcome, message, record }: RedriveResult,
  executed: boolean,
): string {
  const { origin, offset } = letter
  const original = origin && { topic: origin.topic, partition: origin.partition, offset: origin.offset }
  const line = { topic, partition, offset, original, reason: origin?.reason, outcome, message, to: record?.topic }
  return `${JSON.stringify({ ...line, executed })}\n`
}

function summaryLines(summary: RedriveSummary, topic: string, execute: boolean): string[] {
  const { original, copy, duplicate, filtered, otherGroups } = summary
  const details: readonly (readonly [number, string])[] = [
    [copy, "sent from the dead letter's copy, because the original is not available"],
    [duplicate, 'skipped, as a second dead letter of the same failure'],
    [filtered, 'left, because the conditions are not met'],
    [otherGroups, 'of other groups'],
  ]
  return [
    `${execute ? 'sent' : 'would send'} ${plural(original + copy, 'record')} from ${topic}`,
    ...details.filter(([count]) => count > 0).map(([count, text]) => `  ${count} ${text}`),
  ]
}
