// Chronik's version of `kafka-console-consumer`, for scripts that run in the development image. That container image
// stands in for Kafka's own.

import { type Command, Option } from 'commander'
import { Failure, usageError } from '#foundation/base/failure.ts'
import { parseWholeNumber } from '#foundation/base/parse-options.ts'
import { throwIfError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { ConsumerOptions, Isolation } from '#clients/client/consumer/consumer-options.ts'
import type { ConsumedRecord } from '#clients/client/consumer/consumer.ts'
import { Deadline } from '#foundation/env/retry.ts'
import { isRetriable } from '#foundation/protocol/error-codes.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import { collectRepeatedOption } from '#commands/cli-common/connect/cluster-access.ts'
import { optionAlias } from '#commands/cli-common/kafka-option-aliases.ts'
import { positionNotes } from '#commands/cli/notes/position-notes.ts'
import { readClientProperties, readProperties } from './client-properties.ts'
import {
  addToolConnectionOptions,
  numberOptions,
  type ToolConnection,
  type ToolConnectionOptions,
  withToolConnection,
} from './connection.ts'
import { GroupSource, partitionSource, type ConsoleSource } from './consumer-source.ts'
import { FORMATTER_PROPERTIES, formatterOf } from './formatter.ts'
import { linePropertiesOf } from './line-properties.ts'
import { exactlyOneOf, refuseWith, repeatedAlias, toolWithoutOperands, wholeNamePattern } from './options.ts'

const POLL_MS = 200
const ISOLATIONS = ['read_uncommitted', 'read_committed'] as const
const FORMATTERS = ['kafka.tools', 'org.apache.kafka.tools.consumer'].flatMap((name) => [
  `${name}.DefaultMessageFormatter`,
  `${name}.NoOpMessageFormatter`,
])

const FETCH_PROPERTIES = {
  fetchBytesMin: 'fetch.min.bytes',
  fetchBytesMax: 'fetch.max.bytes',
  fetchWaitMs: 'fetch.max.wait.ms',
  partitionBytesMax: 'max.partition.fetch.bytes',
} satisfies Partial<Record<keyof ConsumerOptions, string>>

interface Flags extends ToolConnectionOptions {
  readonly topic?: string
  readonly include?: string
  readonly group?: string
  readonly partition?: string
  readonly offset?: string
  readonly fromBeginning?: boolean
  readonly maxMessages?: string
  readonly timeoutMs?: string
  readonly isolationLevel?: Isolation
  readonly formatter?: string
  readonly formatterProperty?: readonly string[]
  readonly formatterConfig?: string
  readonly keyDeserializer?: string
  readonly valueDeserializer?: string
  readonly skipMessageOnError?: boolean
}

type Format = (record: ConsumedRecord) => Uint8Array

export function consoleConsumerTool(context: CliContext): Command {
  return addToolConnectionOptions(toolWithoutOperands(context), {
    config: '--consumer.config',
    property: '--consumer-property',
  })
    .option('--topic <name>')
    .option('--include <pattern>', 'the topics that match a regular expression; also --whitelist')
    .addOption(optionAlias('--whitelist <pattern>', 'include'))
    .option('--group <id>')
    .option('--partition <number>')
    .option('--offset <offset>', 'with --partition: a number, earliest or latest')
    .option('--from-beginning')
    .option('--max-messages <count>')
    .option('--timeout-ms <ms>', 'stop when no record has arrived for this time')
    .addOption(new Option('--isolation-level <level>').choices(ISOLATIONS))
    .addOption(new Option('--formatter <class>').choices(FORMATTERS))
    .option(
      '--formatter-property <name=value>',
      `also --property: ${FORMATTER_PROPERTIES.join(', ')}`,
      collectRepeatedOption,
    )
    .addOption(repeatedAlias('--property <name=value>', 'formatterProperty'))
    .option('--formatter-config <file>', 'a file of formatter properties')
    .option('--key-deserializer <class>')
    .option('--value-deserializer <class>')
    .option('--skip-message-on-error', 'go on after a record that a deserializer rejects')
    .action(async (options: Flags) => {
      exactlyOneOf(options, ['topic', 'include'])
      if (options.offset !== undefined && options.partition === undefined)
        throw usageError('--offset needs --partition')
      refuseWith(options, 'partition', ['include'])
      refuseWith(options, 'offset', ['fromBeginning'])
      const limit = (text: string | undefined, option: string): number =>
        text === undefined || text === '-1' ? Infinity : parseWholeNumber(text, option)
      const limits = {
        max: limit(options.maxMessages, '--max-messages'),
        idleMs: limit(options.timeoutMs, '--timeout-ms'),
      }
      const format = await formatOf(context, options)
      const config = await readClientProperties(context, options)
      const open = prepareSource(context, options, config.text)
      await withToolConnection(
        context,
        { ...options, clientConfig: config, clientId: 'console-consumer' },
        async ({ cluster, property }) => {
          if (options.topic !== undefined) {
            const { topics } = await cluster.refresh([options.topic], {
              autoCreate: property('allow.auto.create.topics') !== 'false',
            })
            for (const { name, errorCode } of topics)
              if (!isRetriable(errorCode)) throwIfError(errorCode, `topic ${name}`)
          }
          const source = open(cluster)
          try {
            await printRecords(context, source, { ...limits, format })
          } finally {
            await source.close()
          }
        },
      )
    })
}

async function formatOf(context: CliContext, options: Flags): Promise<Format> {
  const values = await readProperties(context, {
    file: options.formatterConfig,
    pairs: options.formatterProperty,
    option: '--formatter-property',
  })
  if (options.keyDeserializer) values.set('key.deserializer', options.keyDeserializer)
  if (options.valueDeserializer) values.set('value.deserializer', options.valueDeserializer)
  if (options.formatter?.endsWith('NoOpMessageFormatter')) return () => new Uint8Array(0)
  const format = formatterOf(linePropertiesOf(context, values, FORMATTER_PROPERTIES))
  return (record) => {
    try {
      return format(record)
    } catch (error) {
      if (!(error instanceof Failure)) throw error
      const message = `offset ${record.offset} of ${record.topic}-${record.partition}: ${error.message}`
      if (!options.skipMessageOnError) throw new Failure(message)
      context.say(`skipped ${message}`)
      return new Uint8Array(0)
    }
  }
}

/** Checks the options against the client properties, and returns the function that opens the source. */
function prepareSource(
  context: CliContext,
  options: Flags,
  property: ToolConnection['property'],
): (cluster: Cluster) => ConsoleSource {
  const choice = <const T extends string>(name: string, choices: readonly [T, ...T[]]): T => {
    const found = choices.find((choice) => choice === (property(name).toLowerCase() || choices[0]))
    if (found === undefined) throw usageError(`this tool supports only ${choices.join(' and ')} for ${name}`)
    return found
  }
  const reset = choice('auto.offset.reset', options.fromBeginning ? ['earliest', 'latest'] : ['latest', 'earliest'])
  if (options.fromBeginning && reset === 'latest')
    throw usageError('--from-beginning contradicts auto.offset.reset=latest')
  const startAt = reset === 'earliest' ? 'beginning' : 'end'
  const consumer = {
    ...numberOptions(property, FETCH_PROPERTIES),
    isolation: options.isolationLevel ?? choice('isolation.level', ISOLATIONS),
    ...positionNotes((line) => context.say(line)),
  }
  const groupId = options.group ?? property('group.id')
  if (![groupId, ''].includes(property('group.id')))
    throw usageError('--group and the property group.id name different groups')
  const { topic = '', include, offset = options.fromBeginning ? 'earliest' : 'latest' } = options
  if (options.partition !== undefined) {
    if (groupId !== '') throw usageError('--partition cannot be used with a group')
    const partition = parseWholeNumber(options.partition, '--partition')
    const from = /^earliest$/i.test(offset)
      ? 'beginning'
      : /^latest$/i.test(offset)
        ? 'end'
        : { offset: parseWholeNumber(offset, '--offset') }
    return (cluster) => partitionSource(cluster, { topic, partition, from }, { ...consumer, onOutOfRange: startAt })
  }
  const subscription = {
    topics: include === undefined ? [topic] : wholeNamePattern(include, '--include'),
    protocol: choice('group.protocol', ['classic', 'consumer']),
    // A subscription to a pattern needs its committed offsets when a new topic matches.
    commits:
      choice('enable.auto.commit', groupId === '' && include === undefined ? ['false', 'true'] : ['true', 'false']) ===
      'true',
    startAt,
    consumer,
  } as const
  return (cluster) =>
    new GroupSource(cluster, {
      ...subscription,
      groupId: groupId || `console-consumer-${Math.floor(cluster.env.random.float() * 1e9)}`,
    })
}

async function printRecords(
  context: CliContext,
  source: ConsoleSource,
  plan: { readonly format: Format; readonly max: number; readonly idleMs: number },
): Promise<void> {
  const state = { count: 0, isStopped: false }
  const off = context.onStop(() => (state.isStopped = true))
  // The timeout starts after the first poll, which waits until the member has joined its group.
  let idle: Deadline | undefined
  try {
    while (state.count < plan.max && !state.isStopped && idle?.isExpired !== true) {
      const records = await source.poll(POLL_MS)
      const lines: Uint8Array[] = []
      try {
        for (const record of records.slice(0, plan.max - state.count)) lines.push(plan.format(record))
      } finally {
        if (lines.length > 0) await context.output.write(Buffer.concat(lines))
        if (!context.output.isClosed) await source.printed(records.slice(lines.length))
        state.count += lines.length
      }
      if (context.output.isClosed) break
      if (idle === undefined || records.length > 0) idle = new Deadline(context.env.clock, plan.idleMs)
    }
  } finally {
    off()
    context.say(`Processed a total of ${state.count} messages`)
  }
}
