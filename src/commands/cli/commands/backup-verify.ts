// `chronik backup verify`: reads a backup back and reports whether it is intact.

import { Command } from 'commander'
import type { PointInTimeBackupView } from '#side-processes/backup/open-backup.ts'
import { listStaleItems } from '#side-processes/backup/stale-items.ts'
import { type BackupVerification, verifyBackup } from '#side-processes/backup/verify.ts'
import { Failure } from '#foundation/base/failure.ts'
import { chooseCut, cutWarningsOf } from '#side-processes/restore/cut-choice.ts'
import { bytesText, plural } from '#commands/cli-common/terminal/amounts.ts'
import {
  DamagedCopy,
  type BackupCopyOptions,
  formatTimeToSecond,
  addBackupCopyOptions,
  backupCopyOptionsOf,
  withBackupCopy,
} from '../backup/backup-copy.ts'
import { type BackupCliContext, loadBackupEncryptionKey, addBackupNameAndKeyOptions } from '../backup/backup-options.ts'
import { withBackupStore, addStoreOptions } from '../backup/backup-store.ts'
import { cutLines, type CutSummary, summarizeCut } from '../backup/cut-report.ts'
import { staleLines } from '../backup/staleness-report.ts'
import { lackingTombstonesText } from '#side-processes/backup/topic-cleanup.ts'
import { rollbackWarnings } from '#side-processes/restore/plan-warnings.ts'
import { planWarningLines } from '../backup/restore-report.ts'

interface Flags extends BackupCopyOptions {
  readonly json?: boolean
}

/** The maximum number of problems printed. The total count is always reported. */
const PROBLEMS_SHOWN = 20

export function backupVerifyCommand(getContext: () => BackupCliContext): Command {
  return addBackupCopyOptions(addBackupNameAndKeyOptions(addStoreOptions(new Command('verify'))))
    .description('Reads a whole copy of a backup and reports missing, stale or corrupt data.')
    .option('--json', 'print one JSON object')
    .action(async (_: unknown, own: Command) => {
      const options = backupCopyOptionsOf<Flags>(own)
      const context = getContext()
      // The sealer decrypts the users' credentials in the backup.
      const sealer = await loadBackupEncryptionKey(context, options)
      await withBackupStore(context, options, (store) =>
        withBackupCopy(context, { store, options }, async (backup) => {
          const onProgress = (bytes: number): void => context.progress?.(`${bytesText(bytes)} read`)
          const verified = await verifyBackup(store, backup, { sealer, onProgress })
          if (context.progress !== undefined) context.progress('')
          const { copy, clusterId, upToMs, recordsUpToMs } = backup
          const stale = await listStaleItems(backup)
          const { cut, cutWarnings } = verified.problems.length > 0 ? NOT_ASSESSED : await assessCut(backup)
          await context.output.write(
            options.json === true
              ? `${JSON.stringify({ name: options.name, copy, clusterId, upToMs, recordsUpToMs, stale, cut, cutWarnings, ...verified })}\n`
              : textOf(verified, backup, cut),
          )
          const losses = verified.problems.length > 0 ? [] : await lossLines(backup)
          for (const line of [...cutWarnings, ...losses]) context.say(`warning: ${line}`)
          const { length } = verified.problems
          if (verified.isWrongKey && length === 1) {
            throw new Failure(`copy ${copy} is intact, but --key-file is not the key that it was made with`)
          }
          if (length > 0) throw new DamagedCopy(`copy ${copy} has ${plural(length, 'problem')}`)
          const lacking = [...staleLines(stale), ...verified.lackingTombstones.map(lackingTombstonesText)]
          if (lacking.length > 0) throw new Failure(lacking.join('\n'))
        }),
      )
    })
}

const NOT_ASSESSED = { cut: null, cutWarnings: [] }

/** Returns the cut of a restore of all topics, and what that restore would say about it. */
async function assessCut(backup: PointInTimeBackupView) {
  const metadata = await backup.metadata()
  const request = { mode: undefined, topicIds: new Set(metadata.topicsById.keys()), earlierCuts: [] }
  const choice = await chooseCut(backup, metadata, request)
  return { cut: summarizeCut(choice.cut), cutWarnings: [...new Set([...cutWarningsOf(choice), ...choice.refusals])] }
}

/** Warns of records that were backed up, and that the cluster itself lost afterwards. */
async function lossLines(backup: PointInTimeBackupView): Promise<string[]> {
  const { topicsById } = await backup.metadata()
  const partitions = await backup.partitions(new Set(topicsById.keys()))
  const byName = Map.groupBy(partitions.values(), ({ topicId }) => topicsById.get(topicId)!.name)
  return [...byName].flatMap(([topic, some]) => rollbackWarnings(topic, some)).flatMap(planWarningLines)
}

function textOf(
  verified: BackupVerification,
  { recordsUpToMs, clusterId, copy, hasSecrets }: PointInTimeBackupView,
  cut: CutSummary | null,
): string {
  const { topics, topicPartitions, recordBytes, chunks, groups, missed, problems } = verified
  const lines = [
    `cluster    ${clusterId}`,
    `copy       ${copy}`,
    `up to      ${formatTimeToSecond(recordsUpToMs)}`,
    ...cutLines(cut),
    `records    ${bytesText(recordBytes)} in ${plural(chunks, 'object')}`,
    `topics     ${topics}, with ${plural(topicPartitions, 'partition')}`,
    `groups     ${groups}`,
    `passwords  ${passwordsText(verified, hasSecrets)}`,
    ...(missed === 0
      ? []
      : [`missing    ${plural(missed, 'record')} that the cluster deleted before they were backed up`]),
    ...(verified.openTransactions === 0
      ? []
      : [`open       ${plural(verified.openTransactions, 'transaction')}, which a restore aborts`]),
    ...problems.slice(0, PROBLEMS_SHOWN),
    ...(problems.length > PROBLEMS_SHOWN ? ['…'] : []),
  ]
  return `${lines.join('\n')}\n`
}

function passwordsText({ users, isWrongKey }: BackupVerification, hasSecrets: boolean): string {
  if (users !== undefined) return `of ${plural(users, 'user')}`
  if (isWrongKey) return 'encrypted with another key'
  return hasSecrets ? 'encrypted; --key-file verifies them' : 'left out'
}
