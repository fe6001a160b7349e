// `kafka-storage`, which start scripts call before they start a broker.

import { Argument, Command } from 'commander'
import { Failure } from '../../base/failure.ts'
import { newUuid } from '../../controller/controller.ts'
import { DiskError } from '../../env/disk.ts'
import type { CliContext } from '../cli-context.ts'
import { collectRepeatedOption } from '../connect/cluster-access.ts'
import { optionAlias } from '../kafka-option-aliases.ts'
import { FORMATTED_USERS_FILE, parseScramArgument } from '../options/kafka-env/scram-arguments.ts'
import { printLines } from './output.ts'

export function storageTool(world: CliContext): Command {
  const command = new Command()
    .addArgument(new Argument('<action>').choices(['random-uuid', 'format']))
    .option('-S, --add-scram <credential>', 'a first user: SCRAM-SHA-256=[name=…,password=…]', collectRepeatedOption)
  const unused = [
    '-t, --cluster-id <id>',
    '-c, --config <file>',
    '-g, --ignore-formatted',
    '-s, --standalone',
    '-N, --no-initial-controllers',
  ]
  for (const flags of [
    ...unused,
    '-I, --initial-controllers <list>',
    '-r, --release-version <version>',
    '-f, --feature <level>',
  ]) {
    command.addOption(optionAlias(flags, 'unused'))
  }
  return command.action(async (action: string, { addScram = [] }: { readonly addScram?: readonly string[] }) => {
    if (action === 'random-uuid') return printLines(world, [newUuid(world.env.random)])
    for (const text of addScram) parseScramArgument(text)
    if (addScram.length > 0) {
      await world.writeSecret(FORMATTED_USERS_FILE, addScram.join('\n')).catch((error: unknown) => {
        throw error instanceof DiskError ? new Failure(`--add-scram: ${error.message}`, { cause: error }) : error
      })
    }
    return printLines(world, ['A Chronik node formats its data directory when it first starts.'])
  })
}
