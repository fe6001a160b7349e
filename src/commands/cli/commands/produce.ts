// `chronik produce`: every line of standard input becomes a record.

import { Command, Option } from 'commander'
import type { Cluster } from '#clients/client/cluster.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import type { ProducerOptions } from '#clients/client/producer/producer-options.ts'
import { CODECS, type Codec } from '#foundation/records/codecs.ts'
import { DiskError } from '#foundation/env/disk.ts'
import { RepeatableInput } from '#foundation/env/node/files/repeatable-input.ts'
import { parsePositiveNumber, parseWholeNumber } from '#foundation/base/parse-options.ts'
import { addHttpOptions } from '#commands/cli-common/connect/admin-client.ts'
import {
  parseNameValueOption,
  collectRepeatedOption,
  timeoutMsOf,
  addKafkaConnectionOptions,
  withCluster,
} from '#commands/cli-common/connect/cluster-access.ts'
import { ELECTION_QUORUM_HINT } from '#commands/cli-common/connect/cluster-errors.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import { createKeyValueFormatOption, type FormatOptions, unescapeSeparator } from '../format-options.ts'
import { Failure, usageError } from '#foundation/base/failure.ts'
import { scheduleTopicOf } from '#foundation/base/features/schedule-terms.ts'
import { REPEAT_MS } from '#foundation/env/node/processes/signals.ts'
import { createRegistryOption } from '../schema/schema-options.ts'
import { priorityHeadersOf, refuseIgnoredPriority } from '../produce/priority.ts'
import { realCliContext } from '../real-cli-context.ts'
import { addTopicOrGroupArgument, optionAlias } from '#commands/cli-common/kafka-option-aliases.ts'
import { CreatedTopicNotes } from '../notes/creation-notes.ts'
import {
  produceInTransaction,
  TRANSACTIONAL_ID_PREFIX,
  type ProduceTransactionOptions,
} from '../produce/in-transaction.ts'
import { hasCompaction } from '../produce/copy-retention.ts'
import type { EncodingOptions } from '../produce/encoding.ts'
import { createEncodingCheck } from '../produce/expected-encoding.ts'
import { checkInputFile, destinationText, InputSender, REST_NOT_SENT } from '../produce/input-sender.ts'
import type { InputFormat } from '../produce/record-input.ts'
import { InputScheduler, isScheduling, refuseIgnoredSchedule, type SchedulingOptions } from '../produce/scheduling.ts'
import { DestinationTopic } from '../produce/target-topic.ts'
import { TombstonePlacer } from '../produce/tombstone-placer.ts'
import { TopicFitter } from '../produce/topic-fitter.ts'
import { suggestedCommand } from '#commands/cli-common/terminal/suggestion.ts'

interface Flags extends EncodingOptions, FormatOptions, SchedulingOptions {
  readonly key?: string
  readonly keySeparator?: string
  /** Set by -k. */
  readonly isShortOption?: boolean
  readonly json?: boolean
  readonly repartition?: boolean
  readonly keepPartitions?: boolean
  readonly allowExpired?: boolean
  readonly allowShorterRetention?: boolean
  readonly skipAclCheck?: boolean
  readonly lines?: boolean
  readonly whole?: boolean
  readonly tombstone?: boolean
  readonly csv?: boolean
  readonly keyColumn?: string
  readonly delimiter?: string
  readonly headerLine?: string
  readonly lastLine?: string
  readonly decimalMark?: string
  readonly trim?: boolean
  readonly encoding?: string
  readonly partition?: string
  readonly header?: readonly string[]
  readonly priority?: string
  readonly codec: Codec
  readonly acks: '0' | '1' | 'all'
  readonly transaction?: boolean
  readonly transactionalId?: string
  readonly transactionTimeout?: string
}

/** Timeouts are 32-bit integers in the Kafka protocol. */
const TIMEOUT_MS_MAX = 0x7fff_ffff

const SPLITTING_OPTIONS = ['json', 'csv', 'keySeparator']

const helpEnd = `
By default, each line is a record, without its line ending. JSON objects that span lines, alone or in an array, are one record each.
Other documents, such as XML, need --whole or --lines. --trim removes surrounding white space and skips blank lines. With --json, each
object describes a record:
  {"key": "k", "value": "text or any JSON", "headers": {"name": "value"}, "partition": 0, "timestamp": "2026-01-31T12:00:00Z"}
"keyBase64", "valueBase64" and "headersBase64" carry binary data. Every field is optional, but a key needs a value: null is a tombstone.

With --csv, the header names the columns, and each row becomes an object such as {"id": "7", "price": "1,50"}. Values stay strings,
because 1.234 means different numbers in different locales. Empty rows and columns are skipped, and so is a title above the header, with
a warning. If the header or the end of the table is ambiguous, the command fails and names the line.

With --schema, each line, CSV row or --json "value" is encoded with the subject's schema (Avro, Protobuf or JSON Schema), after its
schema id. CSV cells are converted to the types of their fields. --key-format and --value-format
write what Kafka's standard serializers do, such as int64 for LongSerializer. Plain text is refused if the topic has a
schema or binary keys; --value-format string or --key-format string confirms that text is meant.

Text must be UTF-8, or UTF-16 with a byte order mark; use --encoding for other encodings. Invalid text is refused with its line number.

A file is validated first: if any line is invalid, nothing is written.

With --transaction, read_committed consumers get all of the input or none of it, even after an invalid line, Ctrl-C or a crash of
this command. If a pipe's writer crashes, what it wrote is committed, because that looks like the end of the input: use a file if the
writer can fail. The input must end within the transaction timeout, and those consumers wait for it meanwhile.

With --delay, --at, --every, --cron or --deduplicate, the records pass through the topic TOPIC-scheduled, which is created if necessary.
A record with the id of a pending one replaces it. "chronik schedule" lists and cancels them.

Exits with 0 if all input was read and every record was acknowledged. Otherwise it exits with 1, and reports how many records were
written, were not written, and may have been written.

Examples:
  echo hello | chronik produce greetings
  echo paid | chronik produce orders --key order-7
  chronik produce customers --key ada --tombstone
  chronik produce orders --key-separator : < orders.txt
  chronik produce orders orders.csv --csv --key-column id
  chronik produce orders orders.jsonl --schema orders-value
  chronik produce orders orders.txt --transaction
  echo remind | chronik produce emails --delay 10m --id reminder-7
  chronik consume orders --json --until-end | chronik produce copy --json`

export function command(getContext: () => CliContext = realCliContext): Command {
  const note = '; created if auto.create.topics.enable is true'
  const produce = new Command('produce')
  produce.on('option:k', () => produce.setOptionValue('isShortOption', true))
  return addHttpOptions(addKafkaConnectionOptions(addTopicOrGroupArgument(produce, 'topic', { note })))
    .description('Sends lines to a topic, one record each.')
    .argument('[file]', 'the file to send (default: standard input)')
    .option('--key <text>', 'give every record this key')
    .option('--key-separator <text>', 'split each line into key and value at this text')
    .addOption(optionAlias('-k <text>', 'keySeparator', 'short for --key-separator, not for --key'))
    .option('--json', 'read records as JSON objects: one per line, pretty-printed, or in an array')
    .option('--repartition', 'with --json or --tombstone: choose each partition only by the hash of the key')
    .addOption(
      new Option('--keep-partitions', 'with --json: keep the partitions of copied records').conflicts('repartition'),
    )
    .option('--allow-expired', "with --json: also send records that are older than the topic's retention")
    .option('--allow-shorter-retention', 'with --json: also copy to a topic that keeps less than the source')
    .option('--skip-acl-check', "with --json: also copy to a topic that the source's Deny ACLs do not cover")
    .addOption(
      new Option('--lines', 'send each line byte for byte, whatever the input looks like').conflicts([
        'json',
        'csv',
        'whole',
      ]),
    )
    .addOption(new Option('--whole', 'send all of the input as one record').conflicts(SPLITTING_OPTIONS))
    .addOption(
      new Option('--tombstone', 'send a null value for --key, or else for the key on each line').conflicts([
        ...SPLITTING_OPTIONS,
        'whole',
        'schema',
        'valueFormat',
      ]),
    )
    .option('--csv', 'read a CSV table; each row becomes a JSON object')
    .option('--key-column <name>', 'with --csv: the column that holds the keys')
    .option('--delimiter <character>', 'with --csv: the field delimiter (default: detected)')
    .option('--header-line <number>', 'with --csv: the line with the column names (default: detected)')
    .option('--last-line <number>', 'with --csv: the last line of the table, or end')
    .option('--decimal-mark <character>', 'with --csv: "," stores 1.200,50 as 1200.50, and "." keeps every cell')
    .addOption(createRegistryOption())
    .option('--schema <subject>', "encode the values with this subject's schema")
    .option('--schema-version <number>', 'with --schema: the version (default: latest)')
    .option('--message <name>', 'with --schema: the Protobuf message (default: the first)')
    .option('--key-schema <subject>', "encode the keys with this subject's schema")
    .option('--key-schema-version <number>', 'with --key-schema: the version (default: latest)')
    .option('--key-message <name>', 'with --key-schema: the Protobuf message (default: the first)')
    .addOption(createKeyValueFormatOption('key').conflicts('keySchema'))
    .addOption(createKeyValueFormatOption('value').conflicts('schema'))
    .option('--trim', 'read lines as text: trim white space and skip blank lines')
    .option('--encoding <name>', 'encoding of input that is not UTF-8, such as windows-1252 (Latin-1)')
    .option('-p, --partition <number>', 'send to this partition (default: by key, or spread over all)')
    .option('-H, --header <name=value>', 'add a header to every record; may be repeated', collectRepeatedOption)
    .addOption(new Option('-z, --codec <codec>', 'compression codec').choices(CODECS).default('none'))
    .addOption(
      new Option('--acks <acks>', 'acknowledgements required for a write').choices(['all', '1', '0']).default('all'),
    )
    .addOption(new Option('--delay <duration>', 'deliver the records after this time, such as 10m').conflicts('at'))
    .option('--at <date>', 'deliver the records at this time')
    .addOption(new Option('--every <duration>', 'deliver the records again at this interval').conflicts('cron'))
    .option('--cron <pattern>', 'deliver the records at the times of this cron pattern')
    .option('--tz <zone>', 'the time zone of --cron, such as Europe/Berlin (default: UTC)')
    .option('--priority <number>', 'in a queue: 1 is the most urgent, after the jobs without a priority')
    .option('--deduplicate <duration>', 'drop further records with the same id for this long')
    .addOption(
      new Option('--id <id>', 'the id of one scheduled or deduplicated record (default: random)').conflicts('keyAsId'),
    )
    .option('--key-as-id', "use each record's key as that id")
    .option('--transaction', 'write all of the input or nothing')
    .option(
      '--transactional-id <id>',
      `use a transaction with this id (default: ${TRANSACTIONAL_ID_PREFIX} and a random suffix)`,
    )
    .option(
      '--transaction-timeout <seconds>',
      'abort the transaction after this time (default: 60, plus 1 per MB of a file, up to 900)',
    )
    .option('-q, --quiet', 'print only warnings and errors')
    .addHelpText('after', helpEnd)
    .action((topic: string, file: string | undefined, options: Flags) => run(getContext, topic, file, options))
}

async function run(
  getContext: () => CliContext,
  topic: string,
  file: string | undefined,
  options: Flags,
): Promise<void> {
  checkSchemaOptions(options)
  const plain = formatOf(topic, options)
  const context = withInput(getContext(), file, options)
  const transaction = transactionOf(context, options)
  const scheduler = InputScheduler.of(context, options, topic)
  const encoder =
    (options.schema ?? options.keySchema) === undefined
      ? undefined
      : await (await import('../produce/encoding.ts')).ProduceSchemaEncoder.open(context, options, plain.kind)
  const format = { ...plain, path: file, scheduler, ...(encoder && { encoder }) }
  try {
    await withCreationNotes(context, options, { topic, scheduler }, async (cluster, onWritten) => {
      if (options.tombstone === true) await checkIsCompacted(cluster, topic)
      const fitter = await fitterOf(context, cluster, options, topic)
      if (context.inputFile !== undefined) await checkInputFile(context, { ...format, fitter }, options.quiet === true)
      const placer = options.repartition === true ? fitter : new TombstonePlacer(context, cluster, topic, fitter)
      const fitted = { ...format, onWritten, fitter: placer }
      if (options.priority !== undefined) await refuseIgnoredPriority(cluster, topic)
      await (scheduler?.open(cluster) ?? refuseIgnoredSchedule(cluster, topic, options.header))
      await (transaction === undefined
        ? produceLines(context, cluster, options, fitted)
        : produceInTransaction(context, cluster, fitted, transaction))
      await scheduler?.confirm(cluster)
    })
  } finally {
    await encoder?.close()
  }
}

async function checkIsCompacted(cluster: Cluster, topic: string): Promise<void> {
  const configs = await new DestinationTopic(cluster, topic).configs()
  if (configs === undefined || hasCompaction(configs)) return
  throw new Failure(
    `${topic} is not a compacted topic, so a tombstone would delete nothing; ` +
      'to send a null value all the same, use --json with {"key": …, "value": null}',
  )
}

async function fitterOf(context: CliContext, cluster: Cluster, options: Flags, topic: string): Promise<TopicFitter> {
  return new TopicFitter(cluster, {
    topic,
    checkEncoding: await createEncodingCheck(context, cluster, options, topic),
    isCompressed: options.codec !== 'none',
    allowsExpired: options.allowExpired === true,
    keepsPartitions: options.keepPartitions === true || options.partition !== undefined,
    allowsShorterRetention: options.allowShorterRetention === true,
    skipsAclCheck: options.skipAclCheck === true,
    topicCommand: (words) => suggestedCommand(context, options, `topic ${words}`, topic),
  })
}

/** Connects, and says which topics `action` creates: as soon as it calls `onWritten`, or else at its end. */
function withCreationNotes(
  context: CliContext,
  options: Flags,
  { topic, scheduler }: Pick<InputFormat, 'topic' | 'scheduler'>,
  action: (cluster: Cluster, onWritten: () => void) => Promise<void>,
): Promise<void> {
  return withCluster(context, options, async (cluster) => {
    if (options.quiet === true) return action(cluster, () => undefined)
    const reasons = new Map([[topic, 'because it did not exist']])
    if (scheduler !== undefined) reasons.set(scheduleTopicOf(topic), 'in which the records wait until they are due')
    const notes = await CreatedTopicNotes.watch(context, cluster, reasons)
    try {
      await action(cluster, () => notes.sayKnown())
    } finally {
      await notes.sayRest()
    }
  })
}

function checkSchemaOptions(options: Flags): void {
  if (options.schema === undefined && (options.schemaVersion ?? options.message) !== undefined)
    throw usageError('--schema-version and --message need --schema')
  if (options.keySchema === undefined && (options.keySchemaVersion ?? options.keyMessage) !== undefined)
    throw usageError('--key-schema-version and --key-message need --key-schema')
  if (
    (options.keySchema ?? options.keyFormat) !== undefined &&
    (options.json ?? options.key ?? options.keySeparator ?? options.keyColumn ?? options.tombstone) === undefined
  ) {
    const option = options.keySchema === undefined ? '--key-format' : '--key-schema'
    throw usageError(`${option} needs keys; give --key, --key-separator, --key-column or --json`)
  }
}

/** With --tombstone, the input consists of keys, so --key takes its place. */
function withInput(context: CliContext, file: string | undefined, { tombstone, key }: Flags): CliContext {
  if (tombstone !== true || key === undefined) return file === undefined ? context : readingFrom(file, context)
  if (file !== undefined) throw usageError('with --tombstone, give either --key or a file of keys')
  // The input stays unread: it may never end, or belong to a `while read` loop around this command.
  if (context.inputFile !== undefined || context.isInputPiped?.() === true) {
    context.say('warning: --tombstone with --key ignores standard input; omit --key to read keys from it')
  }
  return { ...context, input: inputOf(key), inputFile: undefined, inputIsTerminal: false }
}

async function* inputOf(text: string): AsyncGenerator<Uint8Array> {
  yield Buffer.from(text)
}

function readingFrom(path: string, context: CliContext): CliContext {
  const file = opened(path)
  if (file === undefined) throw usageError(`${path} is not a regular file; pipe its content to standard input`)
  // Files such as those in /proc report size 0 but have content, so an empty file is read once, as a stream.
  const inputFile = file.bytes > 0 ? file : undefined
  return { ...context, input: file.read(), inputFile, inputIsTerminal: false }
}

function opened(path: string): RepeatableInput | undefined {
  try {
    return RepeatableInput.open(path)
  } catch (error) {
    if (!(error instanceof DiskError)) throw error
    if (error.code === 'ENOENT') throw usageError(`there is no file ${path}`)
    throw new Failure(`can't read the file: ${error.message}`, { cause: error })
  }
}

function formatOf(topic: string, options: Flags): InputFormat {
  const { json = false, csv = false, tombstone = false, repartition, encoding, partition, header = [] } = options
  const trim = options.trim ?? (tombstone && options.key === undefined)
  const { key, isShortOption, keyColumn, headerLine, lastLine, keyFormat, valueFormat } = options
  const [keySeparator, delimiter] = [unescapeSeparator(options.keySeparator), unescapeSeparator(options.delimiter)]
  const hasBinaryValues = (valueFormat ?? 'string') !== 'string'
  if (csv && hasBinaryValues) throw usageError('with --csv, each value is a JSON object; omit --value-format')
  if (
    (options.keepPartitions ?? options.allowExpired ?? options.allowShorterRetention ?? options.skipAclCheck) ===
      true &&
    !json
  )
    throw usageError('--keep-partitions, --allow-expired, --allow-shorter-retention and --skip-acl-check need --json')
  if (repartition === true && !json && !tombstone) throw usageError('--repartition needs --json or --tombstone')
  if (json && csv) throw usageError('give either --json or --csv')
  if (key !== undefined && keySeparator !== undefined) throw usageError('give either --key or --key-separator (-k)')
  if ((key ?? keySeparator) !== undefined) {
    const option = key === undefined ? '--key-separator' : '--key'
    if (json) throw usageError(`with --json, the key is the "key" field; omit ${option}`)
    if (csv) throw usageError(`with --csv, use --key-column instead of ${option}`)
  }
  if (!csv && (keyColumn ?? delimiter ?? headerLine ?? lastLine ?? options.decimalMark) !== undefined)
    throw usageError('--key-column, --delimiter, --header-line, --last-line and --decimal-mark need --csv')
  if (keySeparator === '') throw usageError('--key-separator is empty')
  if (delimiter !== undefined && delimiter.length !== 1) throw usageError('--delimiter must be a single character')
  if ((json || csv) && trim) throw usageError('--json and --csv already trim white space; omit --trim')
  if (encoding !== undefined && !json && !csv && !trim && options.schema === undefined) {
    throw usageError('--encoding needs --trim, --json or --csv; without them, lines are sent as raw bytes')
  }
  const headers = header.map((text) => {
    const [name, value] = parseNameValueOption(text, '--header')
    return { key: Buffer.from(name), value: Buffer.from(value) }
  })
  const index = partition === undefined ? undefined : parseWholeNumber(partition, '--partition')
  const kind = json ? 'json' : csv ? 'csv' : undefined
  return {
    topic,
    kind,
    repartition,
    tombstone,
    lines: options.lines,
    whole: options.whole ?? (tombstone && key !== undefined),
    keyColumn,
    delimiter,
    ...tableOptionsOf(options),
    trim: trim || (kind === undefined && (options.schema !== undefined || hasBinaryValues)),
    ...((keyFormat ?? valueFormat) !== undefined && { formats: { key: keyFormat, value: valueFormat } }),
    encoding,
    key: key === undefined ? undefined : Buffer.from(key),
    keySeparator,
    isShortOption,
    partition: index,
    headers: [...headers, ...priorityHeadersOf(options.priority)],
  }
}

function tableOptionsOf(options: Flags): Pick<InputFormat, 'headerLine' | 'lastLine' | 'decimalMark'> {
  const { decimalMark } = options
  if (decimalMark !== undefined && decimalMark !== ',' && decimalMark !== '.')
    throw usageError('--decimal-mark must be "," or "."')
  const headerLine =
    options.headerLine === undefined ? undefined : parseWholeNumber(options.headerLine, '--header-line', 1)
  if (options.lastLine === undefined) return { headerLine, decimalMark }
  const lastLine =
    options.lastLine === 'end' ? Infinity : parseWholeNumber(options.lastLine, '--last-line', headerLine ?? 1)
  return { headerLine, lastLine, decimalMark }
}

async function produceLines(context: CliContext, cluster: Cluster, options: Flags, format: InputFormat): Promise<void> {
  const producer = new Producer(cluster, producerOptions(options))
  const sender = new InputSender(context, format, options.quiet === true)
  const { tally } = sender
  const off = onStop(context, producer, sender)
  const reasons: string[] = []
  try {
    await sender.sendAll(producer)
  } catch (error) {
    if (!(error instanceof Failure)) throw error
    reasons.push(error.message, REST_NOT_SENT)
  } finally {
    await producer.close()
    off()
    sender.finish()
  }
  if (tally.first !== undefined) reasons.push(tally.first.message)
  // Ctrl-C is a normal way to end terminal input. For a pipe or file it means that the input was cut short, so fail.
  else if (sender.isStopped && !sender.hasEnded && !context.inputIsTerminal)
    reasons.push('stopped before the input ended')
  if (tally.first?.error === 'REQUEST_TIMED_OUT') {
    reasons.push(`${ELECTION_QUORUM_HINT} with ${suggestedCommand(context, options, 'cluster status')}`)
  }
  if (reasons.length > 0) {
    throw new Failure([...reasons, tally.fates].join('\n'), { cause: tally.first })
  }
  if (options.quiet !== true) context.say(`${tally.summary} written to ${destinationText(format)}`)
}

/** The first Ctrl-C ends the input and waits for acknowledgements. A second one aborts the producer. */
function onStop(context: CliContext, producer: Producer, sender: InputSender): () => void {
  const { clock } = context.env
  let firstAtMs: number | undefined
  return context.onStop(() => {
    const nowMs = clock.monotonicMs()
    if (firstAtMs === undefined) {
      firstAtMs = nowMs
      sender.stop()
      if (producer.bufferedBytes > 0) context.say('waiting for acknowledgements; press Ctrl-C again to give up')
    } else if (nowMs - firstAtMs >= REPEAT_MS) {
      producer.abort()
    }
  })
}

/** Returns undefined if no transaction was requested. */
function transactionOf(context: CliContext, options: Flags): ProduceTransactionOptions | undefined {
  const { transactionalId, transactionTimeout: timeout } = options
  if (options.transaction !== true && transactionalId === undefined) {
    if (timeout !== undefined) throw usageError('--transaction-timeout needs --transaction')
    return undefined
  }
  if (options.acks !== 'all') throw usageError('a transaction needs --acks all')
  if (transactionalId === '') throw usageError('--transactional-id is empty')
  const timeoutMs =
    timeout === undefined ? undefined : Math.ceil(parsePositiveNumber(timeout, '--transaction-timeout') * 1000)
  if ((timeoutMs ?? 0) > TIMEOUT_MS_MAX) throw usageError(`--transaction-timeout: ${timeout} is too long`)
  return {
    transactionalId,
    timeoutMs,
    producer: producerOptions(options),
    quiet: options.quiet === true,
    suggest: (words, ...operands) => suggestedCommand(context, options, words, ...operands),
  }
}

function producerOptions(options: Flags): Partial<ProducerOptions> {
  const timeoutMs = timeoutMsOf(options)
  return {
    // A schedule topic, which holds delayed records, must not be created automatically. It would be an ordinary topic,
    // which delivers nothing.
    autoCreateTopics: !isScheduling(options),
    acks: options.acks === 'all' ? 'all' : options.acks === '1' ? 1 : 0,
    codec: options.codec,
    deliveryTimeoutMs: timeoutMs,
    requestTimeoutMs: Math.min(timeoutMs, 30_000),
  }
}
