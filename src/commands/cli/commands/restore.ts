// `chronik restore`: restores a backup into a running cluster.

import { Command, Option } from 'commander'
import type { PointInTimeBackupView } from '#side-processes/backup/open-backup.ts'
import { Failure, usageError } from '#foundation/base/failure.ts'
import { parseWholeNumber } from '#foundation/base/parse-options.ts'
import {
  EXPIRED_CHOICES,
  RESTORED_FROM_CONFIG_NAME,
  RESTORING_CONFIG_NAME,
  type RestoreTopicSelection,
} from '#side-processes/restore/chosen-topics.ts'
import { isCorruptBackupData, type RestoreFailure } from '#side-processes/restore/restore-failures.ts'
import { type RestorePlan, RestoreRefused } from '#side-processes/restore/restore-plan.ts'
import type { RestoreOptions, RestoreProgress } from '#side-processes/restore/restore-run.ts'
import { WrongKey } from '#foundation/security/crypto/sealed.ts'
import { bytesText, plural } from '#commands/cli-common/terminal/amounts.ts'
import { ProgressLine } from '#commands/cli-common/terminal/progress-line.ts'
import { suggestedCommand } from '#commands/cli-common/terminal/suggestion.ts'
import { deletedTopicHints, reusedNameRefusals } from '../backup/ambiguous-choice.ts'
import {
  DamagedCopy,
  type BackupCopyOptions,
  reachText,
  addBackupCopyOptions,
  backupCopyOptionsOf,
  withBackupCopy,
} from '../backup/backup-copy.ts'
import {
  type BackupCliContext,
  tunedBackupCliContext,
  loadBackupEncryptionKey,
  addBackupNameAndKeyOptions,
} from '../backup/backup-options.ts'
import { withBackupStore, addStoreOptions } from '../backup/backup-store.ts'
import {
  type KafkaConnectionOptions,
  parseNameValueOption,
  collectRepeatedOption,
  addKafkaConnectionOptions,
  withCluster,
} from '#commands/cli-common/connect/cluster-access.ts'
import { addTransactionsOption, parseTransactionsOption } from '../backup/cut-report.ts'
import {
  abortedTransactionLines,
  diskSpaceText,
  restoreJson,
  restorePlanText,
  restoreSummaryText,
} from '../backup/restore-report.ts'

interface Flags extends BackupCopyOptions, KafkaConnectionOptions {
  readonly topic?: readonly string[]
  readonly rename?: readonly string[]
  readonly replicationFactor?: string
  readonly topicConfig?: readonly string[]
  readonly restoreRemoved?: boolean
  readonly allowStale?: boolean
  readonly latestOffsets?: boolean
  readonly transactions?: string
  readonly expired?: RestoreTopicSelection['expired']
  readonly withoutCredentials?: boolean
  readonly keepPassword?: boolean
  readonly skipExisting?: boolean
  readonly skipAclCheck?: boolean
  readonly skipTombstoneCheck?: boolean
  readonly skipSpaceCheck?: boolean
  readonly skipSchemaCheck?: boolean
  readonly dryRun?: boolean
  readonly json?: boolean
}

const PROGRESS_INTERVAL_MS = 10_000

const helpEnd = `
The cluster may have other addresses and another number of nodes than the one that was backed up. Topics keep their offsets and their
effective retention. Producers can write to a topic once it is complete. A restore that would omit, expose or soon lose records
is refused, and lists your choices. Every transaction is whole or absent: those that had not committed at the backup's last
consistent cut are aborted and listed. If the restore is interrupted, run the same command again to resume it.

Examples:
  chronik restore -b node1:9092 --store /mnt/backups --dry-run
  chronik restore -b node1:9092 --store s3://bucket/prefix --config chronik.toml --key-file backup.key
  chronik restore -b node1:9092 --store /mnt/backups --at 2026-01-31T12:00 --topic orders --rename orders=orders-restored`

export function command(getContext: () => BackupCliContext = tunedBackupCliContext): Command {
  const restore = addBackupNameAndKeyOptions(addStoreOptions(addKafkaConnectionOptions(new Command('restore'))))
  return addTransactionsOption(addBackupCopyOptions(restore))
    .description('Restores a backup into a running cluster.')
    .option(
      '--topic <name>',
      'restore only this topic, with its companions, groups and schemas; repeatable',
      collectRepeatedOption,
    )
    .option('--rename <old=new>', 'restore a topic under another name; repeatable', collectRepeatedOption)
    .option(
      '--replication-factor <number>',
      'replication factor of all restored topics (default: as in the backup, adjusted to the number of nodes)',
    )
    .option('--topic-config <name=value>', 'set this config on all restored topics; repeatable', collectRepeatedOption)
    .option('--allow-stale', 'restore topics and groups even if the backup has only an older state of them')
    .option(
      '--latest-offsets',
      'if partitions are stale in the backup, take the latest group offsets anyway; an application that writes to them may skip input',
    )
    .option('--restore-removed', 'also bring back the users, ACLs and quotas that were removed from this cluster')
    .addOption(
      new Option(
        '--expired <keep|delete>',
        'if retention would delete restored records at once: switch it off for their topics, or let it',
      ).choices(EXPIRED_CHOICES),
    )
    .option('--without-credentials', "leave out the users' credentials")
    .option('--keep-password', 'restore even if your user has another password than in the backup')
    .option('--skip-existing', 'leave out a topic that already exists, and the offsets of a group that is in use')
    .option('--skip-acl-check', 'restore topics even if this cluster would not enforce their ACLs')
    .option('--skip-tombstone-check', 'restore compacted topics even if deleted keys may return')
    .option('--skip-space-check', 'start even if the records do not fit on the disks, and wait while one is full')
    .option(
      '--skip-schema-check',
      "restore records even if this cluster's registry lacks their schema ids, or has other schemas for them",
    )
    .option('--dry-run', "print the plan, with each topic's replicas and retention, and change nothing")
    .option('--json', 'print one JSON object')
    .addOption(new Option('--with-companions', 'the default').hideHelp())
    .addOption(new Option('--strict', 'the default').hideHelp().conflicts('skipExisting'))
    .addHelpText('after', helpEnd)
    .action(() => run(getContext(), backupCopyOptionsOf<Flags>(restore)))
}

async function run(context: BackupCliContext, flags: Flags): Promise<void> {
  const choice = choiceOf(flags)
  // The sealer decrypts the users' credentials in the backup.
  const sealer = flags.withoutCredentials === true ? undefined : await loadBackupEncryptionKey(context, flags)
  await withBackupStore(context, flags, (store) =>
    withBackupCopy(context, { store, options: flags }, async (opened) => {
      const backup = flags.latestOffsets === true ? opened.withLatestOffsets() : opened
      context.say(introOf(backup))
      const reused = flags.at === undefined && flags.topic ? await reusedNameRefusals(backup, flags.topic) : []
      if (reused.length > 0) throw refusalOf(reused)
      await withCluster(context, flags, (cluster) => {
        const options = { env: context.storeEnv, cluster, store, backup, sealer, ...choice }
        return restoreWith(context, options, flags)
      })
    }),
  )
}

const introOf = (backup: PointInTimeBackupView): string =>
  `the backup has ${reachText(backup)} (copy ${backup.copy} of cluster ${backup.clusterId})`

const refusalOf = (reasons: readonly string[], options?: { readonly cause: unknown }): Failure =>
  new Failure(`nothing was restored:\n${reasons.join('\n')}`, options)

function choiceOf(options: Flags): RestoreTopicSelection {
  const { topic: topics, rename = [], topicConfig = [], replicationFactor: factor } = options
  const topicConfigs = Object.fromEntries(topicConfig.map((text) => parseNameValueOption(text, '--topic-config')))
  const reserved = [RESTORING_CONFIG_NAME, RESTORED_FROM_CONFIG_NAME].find((name) => name in topicConfigs)
  if (reserved !== undefined) throw usageError(`--topic-config: the restore sets ${reserved} itself`)
  const renames = new Map(rename.map((text) => parseNameValueOption(text, '--rename')))
  if (renames.size < rename.length) throw usageError('--rename: a topic can have only one new name')
  const replicationFactor = factor === undefined ? undefined : parseWholeNumber(factor, '--replication-factor', 1)
  if ((replicationFactor ?? 0) > 0x7fff) throw usageError('--replication-factor: no cluster has so many nodes')
  const { restoreRemoved: restoresRemoved = false } = options
  if (restoresRemoved && topics !== undefined)
    throw usageError('--restore-removed: a restore with --topic restores no users, ACLs or quotas')
  const transactions = parseTransactionsOption(options.transactions)
  const checks = {
    expired: options.expired,
    allowsStale: options.allowStale ?? options.latestOffsets,
    withoutCredentials: options.withoutCredentials,
    keepsPassword: options.keepPassword,
    skipsExisting: options.skipExisting,
    skipsAclCheck: options.skipAclCheck,
    skipsTombstoneCheck: options.skipTombstoneCheck,
    skipsSpaceCheck: options.skipSpaceCheck,
    skipsSchemaCheck: options.skipSchemaCheck,
  }
  return { ...checks, topics, renames, topicConfigs, replicationFactor, restoresRemoved, transactions }
}

async function restoreWith(context: BackupCliContext, options: RestoreOptions, flags: Flags): Promise<void> {
  const { dryRun: isDryRun = false, json: isJson = false } = flags
  // Imported lazily because only this command needs it.
  const { RestoreRun, RestoreEnded, RestoreIncomplete } = await import('#side-processes/restore/restore-run.ts')
  const { sealer, backup, topics } = options
  const restore = new RestoreRun({ ...options, suggest: (...words) => suggestedCommand(context, flags, ...words) })
  const off = context.onStop(() => restore.end())
  let failures: readonly RestoreFailure[] = []
  let plan: RestorePlan | undefined
  try {
    plan = await restore.plan().finally(startProgressReports(context, () => planningLines(restore.progress)))
    const lacksKey = sealer === undefined && backup.hasSecrets && topics === undefined
    const users = lacksKey ? ["users' credentials, which a run with --key-file and --skip-existing adds"] : []
    if (isDryRun) {
      if (!isJson) await context.output.write(restorePlanText(plan, users))
      if (!isJson) context.say(diskSpaceText(plan))
      failures = await restore.expectedFailures(plan)
      if (isJson) await context.output.write(restoreJson(undefined, plan, { leftOut: users, failures }))
    } else {
      const totalBytes = bytesToRestore(plan)
      const quiet = startProgressReports(
        context,
        () => progressLines(restore.progress),
        () => restore.progress.bytes / totalBytes,
      )
      const restored = await restore
        .run(plan)
        .catch((error: unknown) => {
          if (!(error instanceof RestoreIncomplete)) throw error
          failures = error.failures
          return error.restored
        })
        .finally(quiet)
      await context.output.write(
        isJson ? restoreJson(restored, plan, { leftOut: users, failures }) : restoreSummaryText(restored, plan, users),
      )
    }
  } catch (error) {
    const cause = { cause: error }
    // Report the aborted transactions now, because a resumed restore skips the topics that this run completed.
    for (const line of plan === undefined ? [] : abortedTransactionLines(restore.progress.aborted, plan))
      context.say(line)
    if (error instanceof RestoreRefused) {
      throw refusalOf([...error.reasons, ...(await deletedTopicHints(backup, topics ?? []))], cause)
    }
    if (error instanceof RestoreEnded) {
      throw new Failure('the restore is incomplete: run the same command again to resume it', cause)
    }
    if (error instanceof WrongKey) throw refusalOf([error.message], cause)
    throw error
  } finally {
    off()
  }
  if (failures.length > 0) throw errorOf(failures, isDryRun)
}

function errorOf(failures: readonly RestoreFailure[], isDryRun: boolean): Error {
  const heading = isDryRun
    ? 'the restore would be incomplete:'
    : 'the restore is incomplete, and unfinished topics stay closed to producers and groups. Fix these errors and run it again:'
  const message = [heading, ...failures.map(({ what, error }) => `${what}: ${error.message}`)].join('\n')
  return failures.some(({ error }) => isCorruptBackupData(error)) ? new DamagedCopy(message) : new Failure(message)
}

const planningLines = ({ scannedBytes }: RestoreProgress): string[] =>
  scannedBytes === 0 ? [] : [`planning: ${bytesText(scannedBytes)} of the backup read`]

const progressLines = ({ topics, topicsDone, bytes, delay }: RestoreProgress): string[] => [
  `${topicsDone} of ${plural(topics, 'topic')} complete, ${bytesText(bytes)} restored`,
  ...(delay === undefined ? [] : [`retrying: ${delay}`]),
]

/** At most: a resumed restore and one that leaves out superseded records write less. */
const bytesToRestore = ({ missing, begun, bytes }: RestorePlan): number =>
  [...missing, ...begun].reduce((sum, { formerId }) => sum + (bytes.byTopic.get(formerId) ?? 0), 0)

/** Shows the restore's progress until the returned function is called. On a terminal, the first line is overwritten in place. */
function startProgressReports(
  context: BackupCliContext,
  lines: () => readonly string[],
  share?: () => number,
): () => void {
  const progress = new ProgressLine(context, () => ({ text: lines()[0] ?? 'planning', share: share?.() }))
  const { timers } = context.env
  const say = (): void => {
    for (const line of lines().slice(context.progress === undefined ? 0 : 1)) context.say(line)
    timer = timers.after(PROGRESS_INTERVAL_MS, say)
  }
  let timer = timers.after(PROGRESS_INTERVAL_MS, say)
  return () => {
    timer.cancel()
    progress.end()
  }
}
