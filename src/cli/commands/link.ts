// `chronik link`: copies a Kafka or Chronik cluster into this one with all offsets, for a migration or as a standby.

import { Command } from 'commander'
import { withHttp } from '../connect/admin-client.ts'
import { realBackupWorld } from '../backup/backup-options.ts'
import { checkAction, statusAction, verifyAction } from '../link/inspect.ts'
import { type LinkGiven, type LinkWorld, withMetadata, withSource, withTopics } from '../link/options.ts'
import { startAction, type StartGiven } from '../link/start.ts'
import { failoverAction, promoteAction, type SwitchGiven } from '../link/switchover.ts'

const helpEnd = `
--from names the source, which is only read. --bootstrap names the Chronik cluster that receives the copy. See docs/guides/link.md.

Examples:
  chronik link check --from kafka1:9092 -b node1:9092
  chronik link start --from kafka1:9092 -b node1:9092
  chronik link promote --from kafka1:9092 -b node1:9092 --yes`

const YES = ['-y, --yes', 'do not ask for confirmation'] as const

export function command(world: () => LinkWorld = realBackupWorld): Command {
  const link = new Command('link')
    .description('Copies a Kafka or Chronik cluster into this one, and keeps every offset.')
    .addHelpText('after', helpEnd)
  const copying = (name: string): Command => withMetadata(withTopics(withSource(link.command(name))))
  copying('check')
    .description('Shows what a link would copy, and what would not work here. Changes nothing.')
    .action((given: LinkGiven) => checkAction(world(), given))
  copying('start')
    .description('Follows the source until it is stopped. Keeps no local state, and resumes after a restart.')
    .option('--rate <rate>', 'copy at most this much per second, such as 50MB (default: no limit)')
    .option('--metrics <host:port>', 'serve Prometheus metrics at /metrics on this address')
    .action((given: StartGiven) => startAction(world(), given))
  withTopics(link.command('status'))
    .description('Shows the state and the lag of each linked topic. Does not need the source.')
    .action((given: LinkGiven) => statusAction(world(), given))
  withTopics(withSource(link.command('verify')))
    .description('Reads the topics from both clusters, and compares their batches by checksum.')
    .action((given: LinkGiven) => verifyAction(world(), given))
  copying('promote')
    .description('Makes linked topics writable, once the source is quiet and everything is copied. Safe to repeat.')
    .option('--wait <seconds>', 'time to wait for the source to become quiet', '10')
    .option('--quiet-seconds <seconds>', 'time without a change after which the source is quiet', '2')
    .option(...YES)
    .action((given: SwitchGiven, running: Command) => promoteAction(world(), given, running))
  withHttp(withTopics(link.command('failover')))
    .description('Makes linked topics writable without the source, and says what may be missing. Safe to repeat.')
    .option(...YES)
    .action((given: SwitchGiven, running: Command) => failoverAction(world(), given, running))
  return link
}
