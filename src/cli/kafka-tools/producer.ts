// `kafka-console-producer`, which runs `chronik produce`.

import { Command, Option } from 'commander'
import { usageError } from '../../base/failure.ts'
import type { CliContext } from '../cli-context.ts'
import { command as produceCommand } from '../commands/produce.ts'
import { collectRepeatedOption, parseNameValueOption } from '../connect/cluster-access.ts'
import { optionAlias } from '../kafka-option-aliases.ts'
import { addToolConnectionOptions, type ToolConnectionOptions, withToolConnection } from './connection.ts'

interface Given extends ToolConnectionOptions {
  readonly topic: string
  readonly property?: readonly string[]
  readonly compressionCodec?: string
}

/** Options that tune Java's producer. Every record is acknowledged by a majority here, whatever they say. */
const TUNING = [
  '--sync',
  '--request-required-acks <acks>',
  '--batch-size <size>',
  '--timeout <ms>',
  '--request-timeout-ms <ms>',
]

/** Parses the options of the console tools' reader and formatter. Refuses others than `known`, which would change the records. */
export function lineProperties(texts: readonly string[] = [], known: readonly string[]): ReadonlyMap<string, string> {
  const properties = new Map(texts.map((text) => parseNameValueOption(text, '--property')))
  const unknown = [...properties.keys()].find((name) => !known.includes(name))
  if (unknown === undefined) return properties
  throw usageError(`--property ${unknown} is not supported; the properties are ${known.join(', ')}`)
}

export function consoleProducerTool(world: CliContext): Command {
  const command = addToolConnectionOptions(new Command(), {
    config: '--producer.config',
    property: '--producer-property',
  })
  for (const flags of TUNING) command.addOption(optionAlias(flags, 'unused'))
  return command
    .requiredOption('--topic <name>')
    .option('--property <name=value>', 'parse.key or key.separator', collectRepeatedOption)
    .addOption(optionAlias('--reader-property <name=value>', 'property').argParser(collectRepeatedOption))
    .addOption(new Option('--compression-codec [codec]').preset('gzip'))
    .action(async (given: Given) => {
      const properties = lineProperties(given.property, ['parse.key', 'key.separator'])
      const hasKeys = properties.get('parse.key')?.toLowerCase() === 'true'
      await withToolConnection(world, given, async ({ bootstrap, propertiesFile, readFile, property }) => {
        const args = [
          `--topic=${given.topic}`,
          `--bootstrap=${bootstrap}`,
          `--command-config=${propertiesFile}`,
          `--codec=${given.compressionCodec ?? (property('compression.type') || 'none')}`,
          '--quiet',
          ...(hasKeys ? [`--key-separator=${properties.get('key.separator') ?? '\t'}`] : []),
        ]
        const produce = produceCommand(() => ({ ...world, readFile })).exitOverride()
        await produce.parseAsync(args, { from: 'user' })
      })
    })
}
