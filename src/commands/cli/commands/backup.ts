// `chronik backup`: copies a cluster into an object store, and keeps the copy up to date. A copy (in code, a base) is a
// full backup plus the increments that were appended to it.

import { Command, Option } from 'commander'
import { BACKUP_NAME, storeCheckObjectPrefix } from '#side-processes/backup/names.ts'
import { BackupIncomplete, problemLines } from '#side-processes/backup/backup-problems.ts'
import type { BackupRun } from '#side-processes/backup/backup-run.ts'
import { WrittenByOther } from '#side-processes/backup/chain-writer.ts'
import type { MetadataSource } from '#side-processes/backup/cluster-state.ts'
import { listUsers } from '#clients/client/admin/users.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { Failure, usageError } from '#foundation/base/failure.ts'
import { parsePositiveNumber, parseWholeNumber } from '#foundation/base/parse-options.ts'
import { Metrics } from '#foundation/base/metrics/registry.ts'
import {
  type AdminConnectionOptions,
  AdminClient,
  NoNodeAvailable,
  addHttpOptions,
} from '#commands/cli-common/connect/admin-client.ts'
import { ProgressLine } from '#commands/cli-common/terminal/progress-line.ts'
import { bytesText } from '#commands/cli-common/terminal/amounts.ts'
import { formatTimeToSecond } from '../backup/backup-copy.ts'
import {
  type NamedBackupOptions,
  type BackupCliContext,
  tunedBackupCliContext,
  loadBackupEncryptionKey,
  addBackupNameAndKeyOptions,
} from '../backup/backup-options.ts'
import { withBackupStore, addStoreOptions } from '../backup/backup-store.ts'
import { checkBesideWarehouse } from '../backup/warehouse-overlap.ts'
import {
  type KafkaConnectionOptions,
  addKafkaConnectionOptions,
  createRackOption,
  withCluster,
} from '#commands/cli-common/connect/cluster-access.ts'
import { BACKUP_KEY_SECRET_KIND } from '#commands/cli-common/secret.ts'
import { serveMetrics } from '../metrics-listener.ts'
import { joinMetadataSnapshots } from '#kafka/controller/metadata/metadata-snapshot.ts'
import { Deadline, sleepFor } from '#foundation/env/retry.ts'
import { backupDeleteCommand } from './backup-delete.ts'
import { backupDrillCommand } from './backup-drill.ts'
import { backupListCommand } from './backup-list.ts'
import { backupVerifyCommand } from './backup-verify.ts'

interface Flags extends NamedBackupOptions, KafkaConnectionOptions, AdminConnectionOptions {
  readonly withoutCredentials?: boolean
  readonly once?: boolean
  readonly newBase?: boolean
  readonly newBaseDays: string
  readonly keep?: string
  readonly metrics?: string
}

const DAY_MS = 24 * 3_600_000
const STATUS_INTERVAL_MS = 60_000
/** How long the first metadata read waits for a controller to be elected. */
const FIRST_READ_MS_MAX = 60_000
const RETRY_MS = 250

const helpEnd = `
Runs until it is stopped, a few seconds behind the cluster. It reads records over the Kafka protocol (--bootstrap) and metadata over the
HTTP API, and keeps no local state: after a restart it resumes from the store. Every new copy reads and stores all records again,
including those in tiered storage.

Examples:
  chronik backup -b node1:9092 --store s3://bucket/prefix --config chronik.toml --key-file backup.key --keep 2
  chronik backup -b node1:9092 --store /mnt/backups --once
  chronik backup verify --store /mnt/backups`

export function command(getContext: () => BackupCliContext = tunedBackupCliContext): Command {
  const backup = addBackupNameAndKeyOptions(
    addStoreOptions(addHttpOptions(addKafkaConnectionOptions(new Command('backup')))),
  )
    .description('Backs up a cluster continuously to an object store or a directory.')
    .addOption(
      new Option('--without-credentials', "leave out the users' credentials, which need --key-file").conflicts(
        'keyFile',
      ),
    )
    .addOption(createRackOption())
    .option('--once', 'exit once all data that existed when the command started is backed up')
    .option('--new-base', 'start a new full copy instead of continuing the newest one')
    .option('--new-base-days <days>', 'start a new full copy when the newest one is this many days old', '7')
    .option(
      '--keep <count>',
      'number of full copies to keep; an older copy is deleted once newer ones are verified to replace it (default: keep all)',
    )
    .option('--metrics <host:port>', 'serve Prometheus metrics at /metrics on this address')
    .addHelpText('after', helpEnd)
    .action((options: Flags) => run(getContext(), options))
  return backup
    .addCommand(backupVerifyCommand(getContext))
    .addCommand(backupDrillCommand(getContext))
    .addCommand(backupListCommand(getContext))
    .addCommand(backupDeleteCommand(getContext))
}

async function run(context: BackupCliContext, flags: Flags): Promise<void> {
  const { name, once = false, newBase = false, newBaseDays, keep } = flags
  if (!BACKUP_NAME.test(name)) throw usageError('--name: use up to 100 letters, digits and _ = - .')
  const plan = {
    name,
    isNewBase: newBase,
    renewMs: parsePositiveNumber(newBaseDays, '--new-base-days') * DAY_MS,
    keep: keep === undefined ? undefined : parseWholeNumber(keep, '--keep', 1),
  }
  // The sealer encrypts the users' credentials in the backup.
  const sealer = await loadBackupEncryptionKey(context, flags, BACKUP_KEY_SECRET_KIND)
  const client = await AdminClient.open(context, flags)
  const metrics = new Metrics()
  await withBackupStore(
    context,
    flags,
    (store, url) =>
      withCluster(context, flags, async (cluster) => {
        // Refuse a store that overlaps the Iceberg warehouse, whose readers could then read every topic.
        await checkBesideWarehouse(cluster, url)
        for (const warning of await store.checkWriting()) context.say(`warning: ${warning}`)
        // Imported lazily because only this command needs it.
        const module = await import('#side-processes/backup/backup-run.ts')
        const metadata = metadataOf(context, { client, cluster }, flags)
        const options = { env: context.storeEnv, cluster, store, metadata, sealer, metrics, ...plan }
        const backup = new module.BackupRun(options)
        const listener = await serveMetrics(context, flags, metrics)
        const startedMs = context.storeEnv.clock.nowMs()
        let isStopped = false
        const off = context.onStop(() => {
          isStopped = true
          backup.end()
        })
        const quiet = startStatusReports(context, backup)
        try {
          await (once ? backup.once() : backup.continuously())
        } catch (error) {
          const isForUser = error instanceof WrittenByOther || error instanceof BackupIncomplete
          throw isForUser ? new Failure(error.message) : error
        } finally {
          quiet()
          off()
          await listener?.close()
        }
        sayStatus(context, backup)
        if (once && isStopped && backup.upToMs < startedMs) {
          throw new Failure('the backup was interrupted: run the same command again to finish it')
        }
      }),
    storeCheckObjectPrefix(name),
  )
}

/** Reads the metadata in two parts: `secret` has the credentials, and `open` the rest, including the revoked users. */
function metadataOf(
  context: BackupCliContext,
  { client, cluster }: { readonly client: AdminClient; readonly cluster: Cluster },
  { withoutCredentials = false }: Flags,
): MetadataSource {
  const bytesOf = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, 'base64'))
  return {
    read: async (wanted) => {
      const { clusterId, offset, metadata, secrets, revocations, deletedTopics } = await (wanted.after === undefined
        ? retryDuringElection(context, client, () => client.metadataCopy(wanted))
        : client.metadataCopy(wanted))
      if (metadata === null) return undefined
      const secret = secrets === undefined ? undefined : bytesOf(secrets)
      const open =
        revocations === undefined ? bytesOf(metadata) : joinMetadataSnapshots(bytesOf(metadata), bytesOf(revocations))
      const lacksKey = !wanted.secrets && !withoutCredentials && (await listUsers(cluster)).length > 0
      return { clusterId, offset, open, secret, lacksKey, deletedTopics }
    },
    nodes: async () => (await client.status({ once: true })).nodes,
  }
}

/**
 * Retries the request while the cluster is reachable but unavailable, as during an election. Fails at once if no node
 * responds.
 */
async function retryDuringElection<T>(
  { env }: BackupCliContext,
  client: AdminClient,
  ask: () => Promise<T>,
): Promise<T> {
  const deadline = new Deadline(env.clock, FIRST_READ_MS_MAX)
  for (;;) {
    try {
      return await ask()
    } catch (error) {
      if (!(error instanceof NoNodeAvailable) || deadline.isExpired) throw error
    }
    await client.status()
    await sleepFor(env.timers, RETRY_MS)
  }
}

/** Prints the backup's status periodically, and its progress on a terminal, until the returned function is called. */
function startStatusReports(context: BackupCliContext, backup: BackupRun): () => void {
  const line = new ProgressLine(context, () => ({ text: `${bytesText(backup.recordBytes)} backed up` }))
  const { timers } = context.env
  const say = (): void => {
    sayStatus(context, backup)
    timer = timers.after(STATUS_INTERVAL_MS, say)
  }
  let timer = timers.after(STATUS_INTERVAL_MS, say)
  return () => {
    timer.cancel()
    line.end()
  }
}

function sayStatus(context: BackupCliContext, { upToMs, problems }: BackupRun): void {
  const rest = problems.length === 0 ? '' : ', except as follows'
  context.say(
    upToMs < 0
      ? 'the first copy is not complete yet'
      : `everything up to ${formatTimeToSecond(upToMs)} is in the backup${rest}`,
  )
  for (const line of problemLines(problems)) context.say(`warning: ${line}`)
}
