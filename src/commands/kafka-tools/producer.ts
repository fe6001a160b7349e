// `kafka-console-producer`. Unlike Kafka's, it fails if a record is not acknowledged.

import { type Command, Option } from 'commander'
import { Failure, usageError } from '#foundation/base/failure.ts'
import type { ProducerOptions } from '#clients/client/producer/producer-options.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { CODECS } from '#foundation/records/codecs.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import { collectRepeatedOption } from '#commands/cli-common/connect/cluster-access.ts'
import { optionAlias } from '#commands/cli-common/kafka-option-aliases.ts'
import { REST_NOT_SENT, talliedBytesOf, Tally } from '#commands/cli/produce/input-sender.ts'
import { readClientProperties, readProperties } from './client-properties.ts'
import {
  addToolConnectionOptions,
  numberOptions,
  numberProperty,
  type ToolConnection,
  type ToolConnectionOptions,
  withToolConnection,
} from './connection.ts'
import { linePropertiesOf } from './line-properties.ts'
import { javaLinesOf, LineReader, READER_PROPERTIES } from './line-reader.ts'
import { repeatedAlias, toolWithoutOperands } from './options.ts'

const PROPERTY_OPTIONS = {
  'compression.type': '--compression-codec [codec]',
  acks: '--request-required-acks <acks>',
  'batch.size': '--batch-size <bytes>',
  'linger.ms': '--timeout <ms>',
  'request.timeout.ms': '--request-timeout-ms <ms>',
  'retry.backoff.ms': '--retry-backoff-ms <ms>',
  'max.block.ms': '--max-block-ms <ms>',
  'buffer.memory': '--max-memory-bytes <bytes>',
}

const NUMBER_PROPERTIES = {
  batchBytes: 'batch.size',
  lingerMs: 'linger.ms',
  requestTimeoutMs: 'request.timeout.ms',
  retryBackoffMs: 'retry.backoff.ms',
  bufferBytes: 'buffer.memory',
  deliveryTimeoutMs: 'delivery.timeout.ms',
  requestBytes: 'max.request.size',
} satisfies Partial<Record<keyof ProducerOptions, string>>

const LINE_READERS = ['kafka.tools.ConsoleProducer$LineMessageReader', 'org.apache.kafka.tools.LineMessageReader']

interface Flags extends ToolConnectionOptions {
  readonly topic: string
  readonly readerProperty?: readonly string[]
  readonly readerConfig?: string
  readonly sync?: boolean
}

export function consoleProducerTool(context: CliContext): Command {
  const command = addToolConnectionOptions(toolWithoutOperands(context), {
    config: '--producer.config',
    property: '--producer-property',
  })
    .requiredOption('--topic <name>')
    .option('--reader-property <name=value>', `also --property: ${READER_PROPERTIES.join(', ')}`, collectRepeatedOption)
    .addOption(repeatedAlias('--property <name=value>', 'readerProperty'))
    .option('--reader-config <file>', 'a file of reader properties')
    .addOption(new Option('--line-reader <class>').choices(LINE_READERS).hideHelp())
    .option('--sync', 'wait for the acknowledgement of each record')
    .addOption(optionAlias('--max-partition-memory-bytes <bytes>', 'batchSize'))
  const options = Object.entries(PROPERTY_OPTIONS).map(([name, flags]) => ({
    name,
    option: new Option(flags, `sets ${name}`),
  }))
  for (const { option } of options) command.addOption(option.optional ? option.preset('gzip') : option)
  return command.action(async (flags: Flags) => {
    const values = await readProperties(context, {
      file: flags.readerConfig,
      pairs: flags.readerProperty,
      option: '--reader-property',
    })
    const reader = new LineReader(linePropertiesOf(context, values, READER_PROPERTIES))
    const overrides = options.map(({ name, option }) => [name, command.getOptionValue(option.attributeName())])
    const config = await readClientProperties(
      context,
      flags,
      Object.fromEntries(overrides.filter(([, value]) => value !== undefined)),
    )
    const producerOptions = producerOptionsOf(config.text)
    const plan = {
      ...flags,
      clientConfig: config,
      clientId: 'console-producer',
      waitMs: numberProperty(config.text, 'max.block.ms'),
    }
    await withToolConnection(context, plan, ({ cluster }) =>
      sendLines(context, new Producer(cluster, producerOptions), reader, flags),
    )
  })
}

function producerOptionsOf(property: ToolConnection['property']): Partial<ProducerOptions> {
  const codec = CODECS.find((codec) => codec === (property('compression.type') || 'none'))
  if (codec === undefined) throw usageError(`the compression codec must be one of ${CODECS.join(', ')}`)
  const acks = property('acks').toLowerCase() || 'all'
  if (!['all', '-1', '0', '1'].includes(acks)) throw usageError('acks must be all, -1, 0 or 1')
  return {
    ...numberOptions(property, NUMBER_PROPERTIES),
    codec,
    acks: acks === '0' ? 0 : acks === '1' ? 1 : 'all',
    idempotent: property('enable.idempotence').toLowerCase() !== 'false',
  }
}

/** As in Kafka, the records before an invalid line are written. */
async function sendLines(
  context: CliContext,
  producer: Producer,
  reader: LineReader,
  { topic, sync }: Flags,
): Promise<void> {
  // Counts the records by outcome (`fates`), and keeps the `first` error.
  const tally = new Tally()
  const reasons: string[] = []
  let isStopped = false
  const off = context.onStop(() => {
    // A second signal gives up the acknowledgements.
    if (isStopped) producer.abort()
    isStopped = true
    context.stopInput()
  })
  const prompt = async (): Promise<void> => (context.inputIsTerminal ? context.output.write('>') : undefined)
  try {
    await prompt()
    for await (const lines of javaLinesOf(context.input, {
      isCut: () => isStopped,
      warn: (text) => context.say(`warning: ${text}`),
    })) {
      for (const line of lines) {
        if (tally.first !== undefined) break
        const record = { topic, ...reader.read(line) }
        await producer.whenRoom()
        const sent = producer.sendAll([record]).then((outcomes) => {
          tally.add([talliedBytesOf(record)], outcomes)
          if (tally.first !== undefined) context.stopInput()
        })
        if (sync) await Promise.all([sent, producer.flush()])
      }
      if (tally.first !== undefined) break
      await prompt()
    }
  } catch (error) {
    if (!(error instanceof Failure)) throw error
    reasons.push(error.message, REST_NOT_SENT)
  } finally {
    await producer.close()
    off()
  }
  if (tally.first !== undefined) reasons.push(tally.first.message)
  else if (isStopped && !context.inputIsTerminal) reasons.push('stopped before the input ended')
  if (reasons.length > 0) throw new Failure([...reasons, tally.fates].join('\n'), { cause: tally.first })
}
