// `chronik consume`: prints the records of a topic.

import { Command, Option, type ParseOptionsResult } from 'commander'
import { KafkaError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { Consumer } from '#clients/client/consumer/consumer.ts'
import type { ConsumedBatch } from '#clients/client/consumer/fetched-batch.ts'
import { TopicFollower } from '#clients/client/consumer/topic-follower.ts'
import { GroupConsumer } from '#clients/client/consumer/group-consumer.ts'
import { clientPartitionKey, type TopicPartition } from '#clients/client/partition-offsets.ts'
import { addHttpOptions } from '#commands/cli-common/connect/admin-client.ts'
import { ProgressLine } from '#commands/cli-common/terminal/progress-line.ts'
import {
  collectRepeatedOption,
  addKafkaConnectionOptions,
  withCluster,
} from '#commands/cli-common/connect/cluster-access.ts'
import {
  type ConsumeOptions,
  partitionsToConsume,
  type ConsumePlan,
  consumePlanOf,
  resolveStartPositions,
  topicMatcher,
} from '../consume/consume-plan.ts'
import { type PositionNotes, positionNotes } from '../notes/position-notes.ts'
import { withDenyingAcl } from '../consume/denied-topics.ts'
import type { BatchSlice } from '../consume/decoding.ts'
import { endOffsetsOf, shareOfEnd } from '../consume/end-offsets.ts'
import { WhereFilterWarnings } from '../consume/filter-notes.ts'
import { failIfReaderHasGone, printForGroup } from '../consume/group-output.ts'
import { visitBatchRecords } from '../consume/batch-record.ts'
import { OutputLines } from '../consume/output-lines.ts'
import { PendingOffsetsMonitor } from '../consume/pending-offsets.ts'
import { REJECT_EXIT_CODE, ShareWorker } from '../consume/share-worker.ts'
import { formatLocalTime } from '#foundation/env/node/dates.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import { createKeyValueFormatOption } from '../format-options.ts'
import { Failure, usageError } from '#foundation/base/failure.ts'
import { addRecordSchemaOptions } from '../schema/schema-options.ts'
import { realCliContext } from '../real-cli-context.ts'
import { optionAlias, addTopicOrGroupArgument } from '#commands/cli-common/kafka-option-aliases.ts'
import { isNewGroup, newGroupNote } from '../notes/creation-notes.ts'
import { suggestedCommand } from '#commands/cli-common/terminal/suggestion.ts'
import { plural } from '#commands/cli-common/terminal/amounts.ts'
import { REPEAT_MS } from '#foundation/env/node/processes/signals.ts'
import { partitionName } from '#foundation/base/text/partition-name.ts'

const helpEnd = `
Prints one value per line until you press Ctrl-C. --json prints whole records, in the format that "chronik produce --json" reads.
With --group, the command joins that consumer group and resumes from its committed offsets; --from then applies only to partitions
that have no committed offset. Records of aborted transactions are skipped, and an open transaction is waited for. If records were
deleted before they were read, or a group's output is closed early, the exit code is 1.

With --share, the command is a worker of a queue: the members of the share group divide the records among themselves, and a record is
accepted once it is printed. --exec runs a program for each record instead, with the value on its standard input (or the line that
--json or --format gives), and RECORD_TOPIC, RECORD_PARTITION, RECORD_OFFSET, RECORD_TIMESTAMP, RECORD_DELIVERY_COUNT and
RECORD_IDEMPOTENCY_KEY in its environment.
Exit code 0 accepts the record, ${REJECT_EXIT_CODE} rejects it for good, and any other releases it for another attempt.
The record's lock is renewed while the program runs. Put --exec last, followed by -- if the program has options.

With --decode, keys and values that name a schema of the registry are printed as JSON, and others unchanged. One that cannot
be decoded is printed unchanged with a warning, and the exit code is 1. --key-format and --value-format read what Kafka's standard
serializers wrote, such as int64 for LongSerializer. --schema reads Protobuf that has no schema id. Like --registry, it implies --decode.

--where selects by a field of a decoded or plain JSON value: path=value, path!=value, or for numbers <, <=, >, >=. A path alone tests
that the field exists, and the path . is the whole value, even if it is plain text. Quote the condition, or the shell takes > for a
redirection. A warning counts the records that could not be tested.

Dates are in local time unless they include a time zone: 2026-01-31, "2026-01-31 12:00", 2026-01-31T12:00:00Z, yesterday, now, -1h.
A bare number is an offset. For Unix time in seconds (10 digits) or milliseconds (13 digits), write timestamp:1769860800.

--from -10 begins with the last 10 records of each partition. --format supports %v value, %k key, %t topic, %p partition, %o offset,
%T timestamp in milliseconds, %d date, %h headers, %V and %K value and key length, %j JSON, and \\n, \\t, \\0, \\xff.

Examples:
  chronik consume greetings
  chronik consume orders --from 2026-01-31T12:00:00Z --print-keys
  chronik consume orders --from -1h --until-end
  chronik consume orders payments --from -10 --format '%d %t %k %v\\n'
  chronik consume orders --from end --json | jq .value
  chronik consume orders --decode --where 'items[0].sku=A-7'
  chronik consume orders --schema order.proto --message shop.Order
  chronik consume orders --where 'total>890' --where-key .=order-4711
  chronik consume counts --print-keys --key-format int64 --value-format double
  chronik consume orders --group billing --max 100
  chronik consume jobs --share workers --exec -- ./resize.sh --width 800`

const POLL_MS = 200
const COMMIT_MS = 1000

/** The interface through which the print loop reads from either a standalone consumer or a group consumer. */
interface Source {
  poll(waitMs: number): Promise<readonly ConsumedBatch[]>
  /** The current assignment, with each partition's next offset if known. Undefined during a rebalance. */
  assigned(): (TopicPartition & { readonly position: number | undefined })[] | undefined
  /** Reports that all records of the last `poll` below these offsets have been printed. */
  printed(next: ReadonlyMap<string, TopicPartition & { readonly offset: number }>): Promise<void>
  close(): Promise<void>
}

/** Passes the words after `--exec --` to the program, because Commander would parse them as topics. */
class ConsumeCommand extends Command {
  override parseOptions(args: string[]): ParseOptionsResult {
    const dashes = args.indexOf('--')
    if (args[dashes - 1] !== '--exec') {
      refuseOptionsAfterExec(args)
      return super.parseOptions(args)
    }
    this.setOptionValueWithSource('exec', args.slice(dashes + 1), 'cli')
    return super.parseOptions(args.slice(0, dashes - 1))
  }
}

/** Rejects options after `--exec`, which are ambiguous: Commander would parse `--exec head -n 5` as `--max 5`. */
function refuseOptionsAfterExec(args: readonly string[]): void {
  const exec = args.findIndex((word) => word === '--exec' || word.startsWith('--exec='))
  const option = args.slice(exec + 1).find((word) => /^-./.test(word))
  if (exec < 0 || option === undefined || option === '--help') return
  throw usageError(
    `${option} follows --exec; put chronik's options before --exec, and write "--exec -- PROGRAM ..." if the program has options`,
  )
}

export function command(getContext: () => CliContext = realCliContext): Command {
  const consumeCommand = addTopicOrGroupArgument(new ConsumeCommand('consume'), 'topic', { many: true })
  return addRecordSchemaOptions(addHttpOptions(addKafkaConnectionOptions(consumeCommand)))
    .description('Prints the records of a topic.')
    .option('-r, --regex', 'treat the topics as regular expressions that must match the whole name')
    .option(
      '-f, --from <where>',
      'where to start: beginning, end, an offset, a date, or -10 for the last 10 (default: beginning)',
    )
    .addOption(new Option('--from-beginning', 'the same as --from beginning').conflicts('from'))
    .option('-p, --partition <number>', 'read only this partition; may be repeated', collectRepeatedOption)
    .option('-n, --max <count>', 'stop after this many records; also --max-messages')
    .addOption(optionAlias('--max-messages <count>', 'max'))
    .option('-e, --until-end', 'stop after the records that are committed now; with --share, once the queue is empty')
    .option('-g, --group <name>', 'read as a member of this group, and commit what was printed')
    .option('--share <group>', 'work as a member of this share group, and accept what was printed')
    .option('--exec <command...>', 'with --share: run this program for each record')
    .option('--uncommitted', 'also read open and aborted transactions; also --isolation-level read_uncommitted')
    .addOption(
      new Option('--isolation-level <level>')
        .choices(['read_committed', 'read_uncommitted'])
        .conflicts('uncommitted')
        .hideHelp(),
    )
    .option('--decode', 'print Avro, Protobuf and JSON Schema records as JSON')
    .option('--raw-keys', 'with --decode: decode only the values')
    .addOption(createKeyValueFormatOption('key'))
    .addOption(createKeyValueFormatOption('value'))
    .option(
      '--where <condition>',
      "print only records whose value meets this, such as id=7 or 'total>890'; may be repeated",
      collectRepeatedOption,
    )
    .option('--where-key <condition>', 'the same for the key; the path . is the whole key', collectRepeatedOption)
    .option('--commit-skipped', 'with --group: also commit the records that the conditions skip')
    .option('--json', 'print JSON lines')
    .option('-K, --print-keys', 'print the key before the value')
    .option('-k, --key-separator <text>', 'separator between key and value (default: a tab)')
    .option('--format <text>', "output template for each record, such as '%k %v\\n'")
    .option('-q, --quiet', 'print no status messages, only errors')
    .addHelpText('after', helpEnd)
    .action(async (topics: string[], options: ConsumeOptions) => {
      const { schema, message, keySchema, keyMessage, protoPath, registry } = options
      const namesSchemas = (schema ?? message ?? keySchema ?? keyMessage ?? protoPath ?? registry) !== undefined
      const effectiveOptions = namesSchemas ? { ...options, decode: true } : options
      const context = getContext()
      const plan = consumePlanOf(topics, effectiveOptions, context)
      const { from } = plan
      if (typeof from === 'object' && 'timestampMs' in from && !plan.quiet) {
        context.say(`starting at ${formatLocalTime(from.timestampMs)}`)
      }
      const decoding =
        effectiveOptions.decode === true
          ? await (await import('../consume/decoding.ts')).ConsumeSchemaDecoder.open(context, effectiveOptions)
          : undefined
      try {
        await run(context, { ...plan, decoding }, effectiveOptions)
      } finally {
        await decoding?.close()
      }
      decoding?.failIfIncomplete()
      plan.formats.failIfIncomplete()
      plan.where.failIfUndecoded()
    })
}

async function run(context: CliContext, plan: ConsumePlan, options: ConsumeOptions): Promise<void> {
  await withCluster(context, options, async (cluster) => {
    const listCommand = suggestedCommand(context, options, 'topic list')
    const partitions = await partitionsToConsume(cluster, plan, listCommand).catch(async (error: unknown) => {
      throw await withDenyingAcl(cluster, plan.topics, error)
    })
    const { share } = plan
    if (share !== undefined) {
      return new ShareWorker({ context, cluster, plan, share, partitions }).run()
    }
    if (plan.group !== undefined && !plan.quiet && (await isNewGroup(cluster, plan.group))) {
      context.say(newGroupNote('creating', 'consumer', plan.group))
    }
    try {
      const transactions = suggestedCommand(context, options, 'transaction list')
      const ends = await endOffsetsOf(context, cluster, { plan, listCommand: transactions }, partitions)
      await consume(context, cluster, { plan, options }, partitions, ends)
    } catch (error) {
      if (!(error instanceof KafkaError) || error.error !== 'OFFSET_OUT_OF_RANGE') {
        throw await withDenyingAcl(cluster, topicsOf(partitions), error)
      }
      const [topic = '', other] = topicsOf(partitions)
      const describe = suggestedCommand(context, options, 'topic describe', other === undefined ? topic : 'TOPIC')
      throw new Failure(`${error.message} (${describe} shows the valid offsets)`, { cause: error })
    }
  })
}

async function consume(
  context: CliContext,
  cluster: Cluster,
  { plan, options }: { readonly plan: ConsumePlan; readonly options: ConsumeOptions },
  partitions: readonly TopicPartition[],
  endOf: ReadonlyMap<string, number>,
): Promise<void> {
  const gapped = new Set<string>()
  const notes = notesOf(context, plan, gapped)
  const source =
    plan.group === undefined
      ? await standaloneSource(cluster, plan, partitions, notes)
      : groupSource(context, cluster, { plan, options, partitions, notes, groupId: plan.group })
  let stoppedAtMs: number | undefined
  const off = context.onStop(() => {
    const nowMs = context.env.clock.monotonicMs()
    stoppedAtMs ??= nowMs
    // Closing the consumer blocks while the group coordinator is unreachable, so a second Ctrl-C closes all
    // connections.
    if (nowMs - stoppedAtMs >= REPEAT_MS) cluster.close()
  })
  try {
    const count = await print(context, source, plan, endOf, () => stoppedAtMs !== undefined || context.output.isClosed)
    if (plan.group !== undefined) failIfReaderHasGone(context, plan.group)
    if (!plan.quiet && !context.output.isClosed) context.say(`${plural(count, 'record')} from ${namesOf(partitions)}`)
  } finally {
    off()
    await source.close()
  }
  if (gapped.size > 0) {
    throw new Failure(
      `the output is incomplete: records of ${[...gapped].join(', ')} may have been deleted before they were read`,
    )
  }
}

function topicsOf(partitions: readonly TopicPartition[]): string[] {
  return [...new Set(partitions.map(({ topic }) => topic))]
}

function namesOf(partitions: readonly TopicPartition[]): string {
  const topics = topicsOf(partitions)
  return topics.length <= 3 ? topics.join(', ') : plural(topics.length, 'topic')
}

/**
 * Prints records until it is stopped, reaches --max or reaches the end offsets. Returns the number of records printed.
 */
async function print(
  context: CliContext,
  source: Source,
  plan: ConsumePlan,
  endOf: ReadonlyMap<string, number>,
  stopped: () => boolean,
): Promise<number> {
  const patience = new StallDetector(context, plan, endOf)
  const notes = new WhereFilterWarnings(context, plan)
  const lines = new OutputLines()
  let count = 0
  let ended = false
  const printed = () => ({
    text: plural(count, 'record'),
    share: shareOfEnd(plan, endOf, unfinishedPartitions(source, endOf), count),
  })
  // The program that reads a pipe may write to the terminal too.
  using _progress = new ProgressLine(context, plan.quiet || context.isOutputPiped?.() === true ? undefined : printed)
  // In a group, stop at a record that --where cannot test without decoding, so that no offset past a possible match is
  // committed.
  const mustStop = (): boolean => plan.group !== undefined && plan.where.needsDecoding
  while (count < plan.max && !stopped() && !mustStop()) {
    const next = new Map<string, TopicPartition & { offset: number }>()
    const batches = await source.poll(POLL_MS)
    const slices =
      plan.decoding?.decodeBatches(batches) ?? batches.map((batch): BatchSlice => [batch, visitBatchRecords])
    lines.length = 0
    for await (const [batch, visitRecords] of slices) {
      const key = clientPartitionKey(batch)
      const end = endOf.get(key) ?? Infinity
      let offset = 0
      visitRecords(batch, (decoded) => {
        if (count >= plan.max || decoded.offset >= end) return false
        const record = plan.formats.decode(decoded)
        const matches = plan.where.matches(record)
        if (mustStop()) return false
        offset = record.offset + 1
        if (!matches) return true
        plan.decoding?.report(record)
        plan.formats.report(record)
        lines.print(plan.print, record)
        count++
        return true
      })
      if (offset > 0) next.set(key, { topic: batch.topic, partition: batch.partition, offset })
      if (count >= plan.max || mustStop()) break
    }
    // A position also passes markers and deleted records, and is where --from end began. The next run must start there.
    for (const { position = 0, ...at } of count < plan.max && !mustStop() ? (source.assigned() ?? []) : []) {
      const key = clientPartitionKey(at)
      if (position > 0 && position <= (endOf.get(key) ?? Infinity)) next.set(key, { ...at, offset: position })
    }
    if (lines.length > 0)
      await (plan.group === undefined ? context.output.write(lines.bytes) : printForGroup(context, lines))
    if (!context.output.isClosed) await source.printed(next)
    ended = plan.untilEnd && atEnd(source, endOf)
    if (ended) break
    patience.check(source)
    if (!plan.untilEnd) notes.whileFollowing()
  }
  notes.atEnd()
  if (mustStop()) plan.where.failIfUndecoded()
  // Fail if --until-end was interrupted, so that a calling script does not mistake partial output for complete output.
  if (plan.untilEnd && !ended && count < plan.max && !context.output.isClosed) {
    throw new Failure(`stopped before the end, after ${plural(count, 'record')}`)
  }
  return count
}

function atEnd(source: Source, endOf: ReadonlyMap<string, number>): boolean {
  return unfinishedPartitions(source, endOf)?.length === 0
}

/** Returns the assigned partitions that have not reached their end offset, or undefined during a rebalance. */
function unfinishedPartitions(source: Source, endOf: ReadonlyMap<string, number>) {
  return source
    .assigned()
    ?.filter((partition) => (partition.position ?? -1) < (endOf.get(clientPartitionKey(partition)) ?? 0))
}

/**
 * Fails an --until-end run that makes no progress within the timeout, as when the topic was deleted or has no leader.
 */
class StallDetector {
  readonly #context: CliContext
  readonly #plan: ConsumePlan
  readonly #endOf: ReadonlyMap<string, number>
  #seen = ''
  #sinceMs: number

  constructor(context: CliContext, plan: ConsumePlan, endOf: ReadonlyMap<string, number>) {
    this.#context = context
    this.#plan = plan
    this.#endOf = endOf
    this.#sinceMs = context.env.clock.monotonicMs()
  }

  check(source: Source): void {
    if (!this.#plan.untilEnd) return
    const left = unfinishedPartitions(source, this.#endOf) ?? []
    const seen = left.map((at) => `${clientPartitionKey(at)} ${at.position}`).join()
    const nowMs = this.#context.env.clock.monotonicMs()
    if (left.length === 0 || seen !== this.#seen) this.#sinceMs = nowMs
    this.#seen = seen
    if (nowMs - this.#sinceMs < this.#plan.timeoutMs) return
    const names = left.map(partitionName).join(', ')
    throw new Failure(
      `timed out before the end offset: no records arrived from ${names} for ${this.#plan.timeoutMs / 1000} s`,
    )
  }
}

/**
 * Adds to `gapped` each topic of which records may have been missed. With --until-end, a recreated topic is an error at
 * once, because the end offsets are those of the old one.
 */
function notesOf(context: CliContext, plan: ConsumePlan, gapped: Set<string>): PositionNotes {
  const notes = positionNotes((line) => context.say(line))
  return {
    onSkip: (skip) => {
      gapped.add(skip.topic)
      notes.onSkip(skip)
    },
    onTruncation: (truncation) => {
      if (truncation.uncertainFrom !== undefined) gapped.add(truncation.topic)
      notes.onTruncation(truncation)
    },
    onRecreation: (recreation) => {
      if (plan.untilEnd)
        throw new Failure(`${recreation.topic} was deleted and created again before its end was reached`)
      gapped.add(recreation.topic)
      notes.onRecreation(recreation)
    },
  }
}

async function standaloneSource(
  cluster: Cluster,
  plan: ConsumePlan,
  partitions: readonly TopicPartition[],
  notes: PositionNotes,
): Promise<Source> {
  const consumer = new Consumer(cluster, { isolation: plan.isolation, ...notes })
  const logs = partitions.map(({ topic }) => ({ topicId: cluster.topic(topic)?.topicId }))
  const starts = await resolveStartPositions(cluster, partitions, plan.from, plan.isolation)
  consumer.assign(starts.map((start, i) => ({ ...start, log: logs[i] })))
  const isFixed = plan.untilEnd || plan.partitions !== undefined
  const topics = plan.regex ? topicMatcher(plan.topics) : plan.topics
  const reader = isFixed ? consumer : new TopicFollower(cluster, consumer, topics)
  return {
    poll: (waitMs) => reader.pollAs(waitMs, (batches) => batches),
    assigned: () => partitions.map((p) => ({ ...p, position: consumer.position(p) })),
    printed: () => Promise.resolve(),
    close: () => Promise.resolve(consumer.close()),
  }
}

function groupSource(
  context: CliContext,
  cluster: Cluster,
  about: {
    readonly plan: ConsumePlan
    readonly options: ConsumeOptions
    readonly partitions: readonly TopicPartition[]
    readonly notes: PositionNotes
    readonly groupId: string
  },
): Source {
  const { plan, options, partitions, notes, groupId } = about
  const listCommand = suggestedCommand(context, options, 'transaction list')
  const pending = new PendingOffsetsMonitor(context, plan, groupId, listCommand)
  const consumer = new GroupConsumer(cluster, {
    groupId,
    topics: topicsOf(partitions),
    startAt: plan.from === 'end' ? 'end' : 'beginning',
    autoCommitMs: undefined,
    consumer: {
      isolation: plan.isolation,
      // Whatever --from says, the records that are left must not be skipped too.
      onOutOfRange: 'beginning',
      onSkip: notes.onSkip,
      onTruncation: (truncation) => {
        printed.delete(clientPartitionKey(truncation))
        notes.onTruncation(truncation)
      },
      onRecreation: (recreation) => {
        printed.delete(clientPartitionKey(recreation))
        notes.onRecreation(recreation)
      },
    },
  })
  const { clock } = context.env
  let nextCommitMs = clock.monotonicMs() + COMMIT_MS
  /**
   * The offsets to commit. Cleared at each rebalance, because another member may since have committed higher offsets.
   */
  const printed = new Map<string, TopicPartition & { readonly offset: number }>()
  // A coordinator that was rolled back repeats generations, but never member ids.
  const membership = (): string => `${consumer.generation} ${consumer.memberId}`
  let printedAs = membership()
  const commit = (): Promise<void> => consumer.tryCommit([...printed.values()])
  return {
    poll: async (waitMs) => {
      if (!consumer.isStable) await commit()
      const batches = await consumer.pollAs(waitMs, (fetched) => fetched)
      pending.check(consumer.hasPendingOffsets)
      if (printedAs !== membership()) printed.clear()
      printedAs = membership()
      return batches
    },
    assigned: () =>
      consumer.isStable ? consumer.assignment.map((p) => ({ ...p, position: consumer.position(p) })) : undefined,
    printed: async (next) => {
      for (const [key, position] of next) printed.set(key, position)
      if (clock.monotonicMs() < nextCommitMs) return
      nextCommitMs = clock.monotonicMs() + COMMIT_MS
      await commit()
    },
    close: async () => {
      try {
        // A reader that has gone may have left earlier records in the pipe too.
        if (!context.output.isClosed) await commit()
      } finally {
        await consumer.close()
      }
    },
  }
}
