// `chronik backup drill`: proves that a backup can be restored, and reports how old its data is.

import { Command, Option } from 'commander'
import { Failure } from '#foundation/base/failure.ts'
import { parsePositiveNumber } from '#foundation/base/parse-options.ts'
import {
  addBackupCopyOptions,
  backupCopyOptionsOf,
  type BackupCopyOptions,
  formatTimeToSecond,
  withBackupCopy,
} from '../backup/backup-copy.ts'
import { addBackupNameOption, type BackupCliContext } from '../backup/backup-options.ts'
import { addStoreOptions, withBackupStore } from '../backup/backup-store.ts'
import { addTransactionsOption, cutLines, parseTransactionsOption } from '../backup/cut-report.ts'
import type { DrillResult } from '../backup/drill.ts'
import { staleLines } from '../backup/staleness-report.ts'
import { collectRepeatedOption } from '#commands/cli-common/connect/cluster-access.ts'
import { bytesText, plural, timeLeftText } from '#commands/cli-common/terminal/amounts.ts'

interface Flags extends BackupCopyOptions {
  readonly topic?: readonly string[]
  readonly transactions?: string
  readonly maxAgeSeconds?: string
  readonly json?: boolean
}

interface DrillReport extends DrillResult {
  readonly ok: boolean
  readonly name: string
  readonly copy: string
  readonly clusterId: string
  /** Every record acknowledged before this time was restored, except in stale partitions. */
  readonly upToMs: number
  /** How long before the drill began that was. */
  readonly ageMs: number
}

const PROBLEMS_SHOWN = 20

const helpEnd = `
Starts a temporary node in $TMPDIR, restores the topics and their groups' offsets into it, compares every record with the backup, and
deletes the node again. It only reads the store, and contacts no cluster. Exits with 1 if a topic fails or differs, if a topic or group is
stale in the backup, or if the data is older than --max-age-seconds.

Example:
  chronik backup drill --store /mnt/backups --topic orders --max-age-seconds 300`

export function backupDrillCommand(getContext: () => BackupCliContext): Command {
  return addTransactionsOption(addBackupCopyOptions(addBackupNameOption(addStoreOptions(new Command('drill')))))
    .description('Restores topics into a temporary local node, checks them, and reports their age.')
    .option(
      '--topic <name>',
      'restore only this topic and its companions; repeatable (default: all)',
      collectRepeatedOption,
    )
    .addOption(new Option('--with-companions', 'the default').hideHelp())
    .option('--max-age-seconds <seconds>', 'fail if the backup is further behind than this')
    .option('--json', 'print one JSON object')
    .addHelpText('after', helpEnd)
    .action((_: unknown, own: Command) => run(getContext(), backupCopyOptionsOf<Flags>(own)))
}

async function run(context: BackupCliContext, options: Flags): Promise<void> {
  const { name, topic: topics, maxAgeSeconds } = options
  const ageMsMax =
    maxAgeSeconds === undefined ? Infinity : parsePositiveNumber(maxAgeSeconds, '--max-age-seconds') * 1000
  const transactions = parseTransactionsOption(options.transactions)
  // Imported lazily because it loads a whole node.
  const { runDrill } = await import('../backup/drill.ts')
  await withBackupStore(context, options, (store) =>
    withBackupCopy(context, { store, options }, async (backup) => {
      const { copy, clusterId, recordsUpToMs: upToMs } = backup
      const ageMs = Math.max(0, context.env.clock.nowMs() - upToMs)
      const result = await runDrill(context, { store, backup, topics, transactions })
      const tooOld =
        ageMs > ageMsMax
          ? [`the data is ${timeLeftText(ageMs / 1000)} old, and --max-age-seconds is ${maxAgeSeconds}`]
          : []
      const problems = [...tooOld, ...result.problems, ...staleLines(result.stale)]
      const report = { ok: problems.length === 0, name, copy, clusterId, upToMs, ageMs, ...result, problems }
      await context.output.write(options.json === true ? `${JSON.stringify(report)}\n` : textOf(report))
      for (const warning of result.warnings) context.say(`warning: ${warning}`)
      if (report.ok) return
      const more = problems.length - PROBLEMS_SHOWN
      throw new Failure(
        ['the drill failed:', ...problems.slice(0, PROBLEMS_SHOWN), ...(more > 0 ? [`and ${more} more`] : [])].join(
          '\n',
        ),
      )
    }),
  )
}

function textOf(report: DrillReport): string {
  const { copy, clusterId, upToMs, ageMs, topics, partitions, records, bytes, groups, abortedTransactions, restoreMs } =
    report
  return [
    `copy       ${copy} of cluster ${clusterId}`,
    `age        ${timeLeftText(ageMs / 1000)}: up to ${formatTimeToSecond(upToMs)}`,
    `restored   ${bytesText(bytes)} in ${(restoreMs / 1000).toFixed(1)} s`,
    `checked    ${plural(records, 'record')} in ${plural(partitions, 'partition')} of ${plural(topics, 'topic')}, ` +
      `and the offsets of ${plural(groups, 'group')}`,
    ...cutLines(report.cut),
    ...(abortedTransactions === 0
      ? []
      : [`aborted    ${plural(abortedTransactions, 'transaction')}, counted in each partition`]),
    '',
  ].join('\n')
}
