// `chronik iceberg`: writes topics to Apache Iceberg tables, and inspects, verifies and drops those tables.

import { Command } from 'commander'
import { addStoreConfigOptions } from '../backup/backup-store.ts'
import { addAdminConnectionOptions, addHttpOptions } from '../connect/admin-client.ts'
import { addKafkaConnectionOptions } from '../connect/cluster-access.ts'
import type { IcebergClaimOptions } from '../iceberg/claim.ts'
import { type IcebergCliContext, realIcebergCliContext } from '../iceberg/context.ts'
import { icebergDropAction, type IcebergDropOptions } from '../iceberg/drop.ts'
import type { IcebergRunOptions } from '../iceberg/run.ts'
import { icebergStatusAction, type IcebergStatusOptions } from '../iceberg/status.ts'
import type { TableAccessOptions } from '../iceberg/table-access.ts'

const helpEnd = `
A topic gets a table when its config chronik.iceberg.mode is raw or schema. The nodes need the config chronik.iceberg.warehouse, and
serve a read-only REST catalog at /iceberg on their HTTP port. See docs/guides/iceberg.md.

Examples:
  chronik topic alter orders --config chronik.iceberg.mode=schema
  chronik iceberg run -b node1:9092 --config chronik.toml
  chronik iceberg status
  chronik iceberg verify orders`

const runHelp = `
Reads records over the Kafka protocol (--bootstrap) and schemas over HTTP. The cluster names the warehouse, and --config or
--set give the chronik.s3.* configs for it. Several writers share the tables. "chronik dev" starts a writer automatically.`

const statusHelp = `
Exits with 1 if a table is stopped, is blocked, or has no writer. Gaps and undecodable records are permanent, so they are warnings.`

const verifyHelp = `
Reads the whole table and the whole topic, and compares the values of every row whose record still exists. Exits with 1 if a row is
missing, duplicated, unexpected or different.`

const dropHelp = `
The files stay in the warehouse. If the topic's chronik.iceberg.mode is still on, the writer starts a new table from the start of the
log: that is the remedy for a stopped table. To end a table for good, set the mode to off first.`

const claimHelp = `
Use it after you moved the cluster's data directories, or rolled them back to a snapshot. Stop every other copy of the cluster first: it
will be fenced. Never run it on a test copy that uses the production warehouse.`

export function command(world: () => IcebergCliContext = realIcebergCliContext): Command {
  const iceberg = new Command('iceberg')
    .description('Keeps topics as Apache Iceberg tables, with one row for each committed record.')
    .addHelpText('after', helpEnd)
  const workingOnTables = (name: string): Command =>
    addStoreConfigOptions(addHttpOptions(addKafkaConnectionOptions(iceberg.command(name))))
      .option('--catalog <url>', 'an external Iceberg REST catalog (default: the built-in one)')
      .option(
        '--catalog-config <file>',
        'properties for that catalog, such as credential, token, warehouse and namespace',
      )
      .option('--catalog-ca <file>', "PEM file with the CAs that verify that catalog's certificate")
      .option(
        '--scratch-dir <path>',
        'directory for temporary files, which no other process uses (default: a new one in $TMPDIR)',
      )
  // Three actions are imported lazily, because `status` and `drop` need none of the table code.
  workingOnTables('run')
    .description('Writes the tables until it is stopped. Keeps no local state, and resumes after a restart.')
    .option('--metrics <host:port>', 'serve Prometheus metrics at /metrics on this address')
    .option('--json', 'log one JSON object per line')
    .option('--stop-with-stdin', 'stop when standard input closes, for example when the parent process exits')
    .addHelpText('after', runHelp)
    .action(async (given: IcebergRunOptions) => (await import('../iceberg/run.ts')).icebergRunAction(world(), given))
  addAdminConnectionOptions(iceberg.command('status'))
    .description('Shows the state and the lag of each table, and every problem with its remedy.')
    .argument('[topic...]', 'show only these topics or tables')
    .option('--wait <seconds>', 'first wait at most this long until these tables have the records that exist now')
    .option('--strict', 'exit with 1 also for a gap or an undecodable record')
    .option('--json', 'print one JSON object')
    .addHelpText('after', statusHelp)
    .action((topics: string[], given: IcebergStatusOptions) => icebergStatusAction(world(), topics, given))
  workingOnTables('verify')
    .description("Compares a table's rows with the records of its topic.")
    .argument('<topic>', 'the topic, or its table')
    .option('--json', 'print one JSON object')
    .addHelpText('after', verifyHelp)
    .action(async (topic: string, given: TableAccessOptions) =>
      (await import('../iceberg/verify.ts')).icebergVerifyAction(world(), topic, given),
    )
  addAdminConnectionOptions(iceberg.command('drop'))
    .description('Removes a table from the catalog, and keeps its files.')
    .argument('<topic>', 'the topic, or the name that "chronik iceberg status" shows for the table of a deleted topic')
    .option('-y, --yes', 'do not ask for confirmation')
    .addHelpText('after', dropHelp)
    .action((name: string, given: IcebergDropOptions, running: Command) =>
      icebergDropAction(world(), name, given, running),
    )
  addStoreConfigOptions(addKafkaConnectionOptions(iceberg.command('claim')))
    .description('Takes over the warehouse for a cluster that is fenced from it.')
    .option('-y, --yes', 'do not ask for confirmation')
    .addHelpText('after', claimHelp)
    .action(async (given: IcebergClaimOptions, running: Command) =>
      (await import('../iceberg/claim.ts')).icebergClaimAction(world(), given, running),
    )
  return iceberg
}
