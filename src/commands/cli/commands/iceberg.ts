// `chronik iceberg`: writes topics to Apache Iceberg tables, and inspects, verifies, rewrites, takes over and drops
// those tables. A takeover hands an existing table to a copy of its topic, after a restore or a failover. The writer is
// the process that fills the tables. A claim takes the warehouse's lease, which keeps a clone of the cluster from
// changing them.

import { Command, Option } from 'commander'
import { addStoreConfigOptions } from '../backup/backup-store.ts'
import { addAdminConnectionOptions, addHttpOptions } from '#commands/cli-common/connect/admin-client.ts'
import {
  addKafkaConnectionOptions,
  collectRepeatedOption,
  createRackOption,
} from '#commands/cli-common/connect/cluster-access.ts'
import type { IcebergClaimOptions } from '../iceberg/claim.ts'
import { type IcebergCliContext, realIcebergCliContext } from '../iceberg/context.ts'
import { icebergDropAction, type IcebergDropOptions } from '../iceberg/drop.ts'
import { KEY_ENCODINGS } from '../iceberg/erased-keys.ts'
import type { IcebergRewriteOptions } from '../iceberg/rewrite.ts'
import type { IcebergRunOptions } from '../iceberg/run.ts'
import { icebergStatusAction, type IcebergStatusOptions } from '../iceberg/status.ts'
import type { TableAccessOptions } from '../iceberg/table-access.ts'
import type { IcebergTakeoverOptions } from '../iceberg/takeover.ts'
import { addRecordSchemaOptions } from '../schema/schema-options.ts'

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

/** A gap is a range of offsets that were deleted before the writer read them. */
const statusHelp = `
Exits with 1 if a table is stopped, is blocked, or has no writer. Gaps, undecodable records and missed tombstones are warnings.`

const verifyHelp = `
Reads the whole table and the whole topic, and compares the values of every row whose record still exists. Exits with 1 if a row is
missing, duplicated, unexpected or different.`

const rewriteHelp = `
Without keys, decodes the bytes in _kafka_value again with today's schemas, and brings old files to the current format. With keys, only
erases their rows. Both keep all other rows and the older snapshots, may run beside a writer, and can be repeated after an interruption.
Erased rows stay in older snapshots and their files until those expire, or until --purge.

Examples:
  chronik iceberg rewrite orders
  chronik iceberg rewrite customers --erase-key 4711 --purge`

const takeoverHelp = `
Run it after a restore, promotion or failover, with the writer's options, and best before producers start. It compares the table with
the topic, shows the result, fences the old cluster's writers, and turns chronik.iceberg.mode on. Rows of transactions that this cluster
has aborted are removed. It can be repeated after an interruption. Never run it in a test beside the cluster that writes the table.

Examples:
  chronik iceberg takeover --all --dry-run
  chronik iceberg takeover orders --lost-rows remove`

const dropHelp = `
The files stay in the warehouse. If the topic's chronik.iceberg.mode is still on, the writer starts a new table from the start of the
log: that is the remedy for a stopped table. To end a table for good, set the mode to off first.`

const claimHelp = `
Use it after you moved the cluster's data directories, or rolled them back to a snapshot. Stop every other copy of the cluster first: it
will be fenced. Never run it on a test copy that uses the production warehouse.`

export function command(getContext: () => IcebergCliContext = realIcebergCliContext): Command {
  const iceberg = new Command('iceberg')
    .description('Keeps topics as Apache Iceberg tables, with one row for each committed record.')
    .addHelpText('after', helpEnd)
  const workingOnTables = (name: string): Command =>
    addRecordSchemaOptions(addStoreConfigOptions(addHttpOptions(addKafkaConnectionOptions(iceberg.command(name)))))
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
  // Most actions are imported lazily, because `status` and `drop` need none of the table code.
  workingOnTables('run')
    .description('Writes the tables until it is stopped. Keeps no local state, and resumes after a restart.')
    .option('--metrics <host:port>', 'serve Prometheus metrics at /metrics on this address')
    .option('--json', 'log one JSON object per line')
    .addOption(createRackOption())
    .option('--stop-with-stdin', 'stop when standard input closes, for example when the parent process exits')
    .addHelpText('after', runHelp)
    .action(async (options: IcebergRunOptions) =>
      (await import('../iceberg/run.ts')).icebergRunAction(getContext(), options),
    )
  addAdminConnectionOptions(iceberg.command('status'))
    .description('Shows the state and the lag of each table, and every problem with its remedy.')
    .argument('[topic...]', 'show only these topics or tables')
    .option('--wait <seconds>', 'first wait at most this long until these tables have the records that exist now')
    .option('--strict', 'exit with 1 also for a warning')
    .option('--json', 'print one JSON object')
    .addHelpText('after', statusHelp)
    .action((topics: string[], options: IcebergStatusOptions) => icebergStatusAction(getContext(), topics, options))
  workingOnTables('verify')
    .description("Compares a table's rows with the records of its topic.")
    .argument('<topic>', 'the topic, or its table')
    .option('--json', 'print one JSON object')
    .addHelpText('after', verifyHelp)
    .action(async (topic: string, options: TableAccessOptions) =>
      (await import('../iceberg/verify.ts')).icebergVerifyAction(getContext(), topic, options),
    )
  workingOnTables('rewrite')
    .description("Decodes a table's kept bytes again, or erases the rows of some keys.")
    .argument('<topic>', 'the topic, or the name that "chronik iceberg status" shows for its table')
    .option('--erase-key <key>', 'erase all rows with this key; may be repeated', collectRepeatedOption)
    .option('--erase-keys <file>', 'the same for each line of this file; may be repeated', collectRepeatedOption)
    .addOption(
      new Option('--key-encoding <encoding>', 'how the keys are written (default: text)').choices(KEY_ENCODINGS),
    )
    .option('--purge', 'after erasing, expire all older snapshots and delete their files now')
    .option('-y, --yes', 'do not ask for confirmation')
    .option('--json', 'print one JSON object')
    .addHelpText('after', rewriteHelp)
    .action(async (topic: string, options: IcebergRewriteOptions, running: Command) =>
      (await import('../iceberg/rewrite.ts')).icebergRewriteAction(getContext(), topic, options, running),
    )
  addTakeover(workingOnTables('takeover'), getContext)
  addAdminConnectionOptions(iceberg.command('drop'))
    .description('Removes a table from the catalog, and keeps its files.')
    .argument('<topic>', 'the topic, or the name that "chronik iceberg status" shows for the table of a deleted topic')
    .option('-y, --yes', 'do not ask for confirmation')
    .addHelpText('after', dropHelp)
    .action((name: string, options: IcebergDropOptions, running: Command) =>
      icebergDropAction(getContext(), name, options, running),
    )
  addStoreConfigOptions(addKafkaConnectionOptions(iceberg.command('claim')))
    .description('Takes over the warehouse for a cluster that is fenced from it.')
    .option('-y, --yes', 'do not ask for confirmation')
    .addHelpText('after', claimHelp)
    .action(async (options: IcebergClaimOptions, running: Command) =>
      (await import('../iceberg/claim.ts')).icebergClaimAction(getContext(), options, running),
    )
  return iceberg
}

function addTakeover(takeover: Command, getContext: () => IcebergCliContext): void {
  takeover
    .description('Makes restored or promoted topics continue the tables of their old cluster.')
    .argument('[topic...]', 'the topics')
    .option('--all', 'all topics whose tables wait for a takeover')
    .option(
      '--from <table>',
      "the table's location, or the id of its cluster, if the topic's origin does not decide it",
    )
    .addOption(
      new Option(
        '--lost-rows <what>',
        'for rows whose records the topic has lost: keep them with a negative partition (default without transactions), or remove them',
      ).choices(['keep', 'remove']),
    )
    .option('--dry-run', 'only show what would change')
    .option('-y, --yes', 'do not ask for confirmation')
    .addHelpText('after', takeoverHelp)
    .action(async (topics: string[], options: IcebergTakeoverOptions, running: Command) =>
      (await import('../iceberg/takeover.ts')).icebergTakeoverAction(getContext(), topics, options, running),
    )
}
