// `chronik get`: prints the latest record of a key.

import { Command, Option } from 'commander'
import { KafkaError } from '#clients/client/client-error.ts'
import { type KeyQuery, type KeyRecord, lookUpKey } from '#clients/client/key-lookup.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import { addHttpOptions } from '#commands/cli-common/connect/admin-client.ts'
import { addKafkaConnectionOptions, timeoutMsOf, withCluster } from '#commands/cli-common/connect/cluster-access.ts'
import { suggestedCommand } from '#commands/cli-common/terminal/suggestion.ts'
import { KEY_INDEX_CONFIG } from '#foundation/base/config/topic/key-index-configs.ts'
import { Failure, usageError } from '#foundation/base/failure.ts'
import { parseWholeNumber } from '#foundation/base/parse-options.ts'
import { encodePrimitive } from '#foundation/base/text/primitive-formats.ts'
import { type ConsumeOptions, type ConsumePlan, consumePlanOf } from '../consume/consume-plan.ts'
import { withDenyingAcl } from '../consume/denied-topics.ts'
import { OutputLines } from '../consume/output-lines.ts'
import { createKeyValueFormatOption } from '../format-options.ts'
import { realCliContext } from '../real-cli-context.ts'

const NOT_FOUND_EXIT_CODE = 3

const helpEnd = `
The topic needs the config ${KEY_INDEX_CONFIG}=true. All partitions are asked, so any producer's partitioner works. The exit code
is ${NOT_FOUND_EXIT_CODE} if the key has no record or was deleted, and 1 if there was no certain answer. --json and --format are those of
"chronik consume".

Examples:
  chronik get orders order-4711
  chronik get orders order-4711 --json | jq .offset
  chronik get counts 42 --key-format int64 --value-format double
  chronik get users '{"id":7}' --key-schema users-key --decode`

interface GetOptions extends Omit<ConsumeOptions, 'partition' | 'keySchema' | 'keyMessage'> {
  readonly partition?: string
  readonly partitioner?: 'murmur2'
  readonly stale?: boolean
  readonly keySchema?: string
  readonly keySchemaVersion?: string
  readonly keyMessage?: string
}

export function command(getContext: () => CliContext = realCliContext): Command {
  return addHttpOptions(addKafkaConnectionOptions(new Command('get')))
    .description('Prints the latest committed record of a key.')
    .argument('<topic>')
    .argument('<key>')
    .option('-p, --partition <number>', 'ask only this partition')
    .addOption(
      new Option('--partitioner <name>', "ask only the partition that Java's default partitioner chooses")
        .choices(['murmur2'])
        .conflicts('partition'),
    )
    .option('--stale', 'do not confirm the leadership, or wait for open transactions')
    .addOption(createKeyValueFormatOption('key').conflicts('keySchema'))
    .option('--key-schema <subject>', "encode the key, given as JSON, with this subject's schema")
    .option('--key-schema-version <version>', 'with --key-schema: the version (default: the latest)')
    .option('--key-message <name>', 'with --key-schema: the Protobuf message (default: the first)')
    .option('--decode', 'print Avro, Protobuf and JSON Schema records as JSON')
    .addOption(createKeyValueFormatOption('value'))
    .option('--json', 'print the whole record as JSON')
    .option('--format <text>', "output template, such as '%o %v\\n'")
    .addHelpText('after', helpEnd)
    .action((topic: string, key: string, options: GetOptions) => run(getContext(), topic, key, options))
}

async function run(context: CliContext, topic: string, keyText: string, options: GetOptions): Promise<void> {
  const { partition, keySchema: _subject, keyMessage: _message, ...printOptions } = options
  const plan = consumePlanOf([topic], printOptions, context)
  const record = await lookUp(context, options, {
    topic,
    partition: partition === undefined ? options.partitioner : parseWholeNumber(partition, '--partition'),
    key: await keyBytesOf(context, keyText, options),
    allowsStale: options.stale,
    timeoutMs: timeoutMsOf(options),
  })
  if (record?.value !== undefined && record.value !== null)
    return print(context, plan, printOptions, { ...record, topic })
  const isEncoded = (options.keyFormat ?? options.keySchema) !== undefined
  const message =
    record === undefined
      ? `topic ${topic} has no record with this key${isEncoded ? '' : '; if its keys are not text, give --key-format or --key-schema'}`
      : `the key was deleted by the tombstone at offset ${record.offset} of partition ${record.partition}`
  throw new Failure(message, { exitCode: NOT_FOUND_EXIT_CODE })
}

function lookUp(context: CliContext, options: GetOptions, query: KeyQuery): Promise<KeyRecord | undefined> {
  return withCluster(context, options, (cluster) =>
    lookUpKey(cluster, query).catch(async (error: unknown) => {
      if (!(error instanceof KafkaError) || error.error !== 'INVALID_CONFIG')
        throw await withDenyingAcl(cluster, [query.topic], error)
      const enable = suggestedCommand(context, options, `topic alter --config ${KEY_INDEX_CONFIG}=true`, query.topic)
      throw new Failure(`topic ${query.topic} has no key index; run ${enable}`, { cause: error })
    }),
  )
}

async function keyBytesOf(context: CliContext, text: string, options: GetOptions): Promise<Uint8Array> {
  const { keyFormat = 'string', keySchema, keySchemaVersion, keyMessage } = options
  if (keySchema === undefined) {
    if ((keySchemaVersion ?? keyMessage) !== undefined)
      throw usageError('--key-schema-version and --key-message need --key-schema')
    const encoded = keyFormat === 'string' ? Buffer.from(text) : encodePrimitive(text, keyFormat)
    if (typeof encoded === 'string') throw usageError(`the key ${encoded}`)
    return encoded
  }
  const { ProduceSchemaEncoder } = await import('../produce/encoding.ts')
  const { schema: _schema, message: _message, ...keyOptions } = options
  const encoder = await ProduceSchemaEncoder.open(context, { ...keyOptions, quiet: true }, undefined)
  try {
    const encoded = await Array.fromAsync(encoder.encode([{ topic: '', line: 1, key: Buffer.from(text), value: null }]))
    return encoded[0]![0]!.key!
  } finally {
    await encoder.close()
  }
}

async function print(
  context: CliContext,
  { formats, print: printer }: ConsumePlan,
  options: ConsumeOptions,
  record: KeyRecord & { readonly topic: string },
): Promise<void> {
  const decoding =
    options.decode === true
      ? await (await import('../consume/decoding.ts')).ConsumeSchemaDecoder.open(context, options)
      : undefined
  try {
    const printed = formats.decode((await decoding?.decode([record]))?.[0] ?? record)
    decoding?.report(printed)
    formats.report(printed)
    await context.output.write(new OutputLines().print(printer, printed).bytes)
  } finally {
    await decoding?.close()
  }
  decoding?.failIfIncomplete()
  formats.failIfIncomplete()
}
