// `chronik link`: copies a Kafka or Chronik cluster into this one with all offsets, for a migration or as a standby. A
// failover at a cut keeps each transaction whole.

import { Command } from 'commander'
import { addHttpOptions } from '#commands/cli-common/connect/admin-client.ts'
import { collectRepeatedOption, createRackOption } from '#commands/cli-common/connect/cluster-access.ts'
import { realBackupCliContext } from '../backup/backup-options.ts'
import { linkCheckAction, linkStatusAction, linkVerifyAction } from '../link/inspect.ts'
import {
  type LinkCommandOptions,
  type LinkCliContext,
  addLinkMetadataOptions,
  addLinkSourceOptions,
  addLinkTopicOptions,
} from '../link/options.ts'
import { linkStartAction, type LinkStartOptions } from '../link/start.ts'
import { failoverAction, promoteAction, type SwitchoverOptions } from '../link/switchover.ts'
import { transactionsOption } from '../link/transactions.ts'

const helpEnd = `
--from names the source, which is only read. --bootstrap names the Chronik cluster that receives the copy. See docs/guides/link.md.

Examples:
  chronik link check --from kafka1:9092 -b node1:9092
  chronik link start --from kafka1:9092 -b node1:9092
  chronik link promote --from kafka1:9092 -b node1:9092 --yes`

const YES = ['-y, --yes', 'do not ask for confirmation'] as const

export function command(getContext: () => LinkCliContext = realBackupCliContext): Command {
  const link = new Command('link')
    .description('Copies a Kafka or Chronik cluster into this one, and keeps every offset.')
    .addHelpText('after', helpEnd)
  const copying = (name: string): Command =>
    addLinkMetadataOptions(addLinkTopicOptions(addLinkSourceOptions(link.command(name))))
  copying('check')
    .description('Shows what a link would copy, and what would not work here. Changes nothing.')
    .action((options: LinkCommandOptions) => linkCheckAction(getContext(), options))
  copying('start')
    .description('Follows the source until it is stopped. Keeps no local state, and resumes after a restart.')
    .addOption(createRackOption('--from-rack', 'this rack of the source'))
    .option('--rate <rate>', 'copy at most this much per second, such as 50MB (default: no limit)')
    .option('--metrics <host:port>', 'serve Prometheus metrics at /metrics on this address')
    .addOption(transactionsOption('"cut" keeps transactions whole for a failover; "latest" copies commits at once'))
    .action((options: LinkStartOptions) => linkStartAction(getContext(), options))
  addLinkTopicOptions(link.command('status'))
    .description('Shows the state and the lag of each linked topic. Does not need the source.')
    .action((options: LinkCommandOptions) => linkStatusAction(getContext(), options))
  addLinkTopicOptions(addLinkSourceOptions(link.command('verify')))
    .description('Reads the topics from both clusters, and compares their batches by checksum.')
    .action((options: LinkCommandOptions) => linkVerifyAction(getContext(), options))
  copying('promote')
    .description('Makes linked topics writable, once the source is quiet and everything is copied. Safe to repeat.')
    .option('--wait <seconds>', 'time to wait for the source to become quiet', '10')
    .option('--quiet-seconds <seconds>', 'time without a change after which the source is quiet', '2')
    .option(
      '--moved-group <name>',
      'this group already runs here, and keeps its progress; repeatable; * for all',
      collectRepeatedOption,
    )
    .option(...YES)
    .action((options: SwitchoverOptions, running: Command) => promoteAction(getContext(), options, running))
  addHttpOptions(addLinkTopicOptions(link.command('failover')))
    .description('Makes linked topics writable without the source, and says what may be missing. Safe to repeat.')
    .addOption(transactionsOption('"cut" completes the last cut; "latest" takes each partition as it is'))
    .option(...YES)
    .action((options: SwitchoverOptions, running: Command) => failoverAction(getContext(), options, running))
  return link
}
