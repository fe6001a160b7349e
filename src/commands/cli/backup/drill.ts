// Runs a drill, to prove a backup usable. It restores topics into a temporary node in this process, and compares them
// with the backup. The result also names the cut that was restored, and the stale partitions and groups.

import type { PointInTimeBackupView } from '#side-processes/backup/open-backup.ts'
import type { StaleItem } from '#side-processes/backup/stale-items.ts'
import { Failure } from '#foundation/base/failure.ts'
import { parseAddresses } from '#foundation/base/parse-options.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { isTopicIncludedInBackup } from '#kafka/controller/internal-topics.ts'
import { type ObjectStore, ObjectStoreError } from '#foundation/objects/object-store.ts'
import { checkRestored } from '#side-processes/restore/check-restored.ts'
import type { TransactionMode } from '#side-processes/restore/chosen-topics.ts'
import { cutWarningsOf } from '#side-processes/restore/cut-choice.ts'
import { staleItemsAmong } from '#side-processes/restore/backup-defects.ts'
import { RestoreRefused } from '#side-processes/restore/restore-plan.ts'
import { RestoreEnded, RestoreIncomplete, RestoreRun } from '#side-processes/restore/restore-run.ts'
import { Chronik } from '#node/server/chronik.ts'
import { bytesText } from '#commands/cli-common/terminal/amounts.ts'
import { ProgressLine } from '#commands/cli-common/terminal/progress-line.ts'
import type { BackupCliContext } from './backup-options.ts'
import { type CutSummary, summarizeCut } from './cut-report.ts'
import { planWarningLines } from './restore-report.ts'

export interface DrillOptions {
  readonly store: Pick<ObjectStore, 'get' | 'list'>
  readonly backup: PointInTimeBackupView
  /** Undefined restores all. */
  readonly topics: readonly string[] | undefined
  readonly transactions?: TransactionMode | undefined
}

export interface DrillResult {
  /** What was restored and compared with the backup. */
  readonly topics: number
  readonly partitions: number
  readonly records: number
  readonly bytes: number
  readonly groups: number
  /** Counted once in each of their partitions. */
  readonly abortedTransactions: number
  readonly cut: CutSummary | null
  readonly warnings: readonly string[]
  readonly restoreMs: number
  /** The stale parts of the backup that concern the chosen topics. */
  readonly stale: readonly StaleItem[]
  readonly problems: readonly string[]
}

/**
 * The node has no object store and no Iceberg warehouse, and reads no config from the environment. So it can't touch
 * those of the production cluster.
 */
const NODE_CONFIG = {
  'auto.create.topics.enable': 'false',
  'offsets.topic.num.partitions': '1',
  // The check must see what the backup holds, so nothing is compacted.
  'log.cleaner.backoff.ms': String(2 ** 31 - 1),
}
const TOPIC_CONFIGS = { 'retention.ms': '-1', 'retention.bytes': '-1', 'min.insync.replicas': '1' }
/**
 * The space for the write-ahead log, the indexes and what the node keeps free. Without it, the restore would wait
 * forever.
 */
const SPARE_BYTES = 2 ** 30

/** Deletes the node's data in the end. Throws Failure, ObjectStoreError and the client's errors. */
export async function runDrill(context: BackupCliContext, options: DrillOptions): Promise<DrillResult> {
  const ending = new AbortController()
  const off = context.onStop(() => ending.abort())
  // Other users of this machine must not read the restored records.
  const user = { name: 'drill', password: Buffer.from(context.env.random.bytes(24)).toString('hex') }
  const listeners = [{ name: 'DRILL', securityProtocol: 'SASL_PLAINTEXT', host: '127.0.0.1', port: 0 } as const]
  let node: Chronik | undefined
  let cluster: Cluster | undefined
  try {
    node = await Chronik.start({ listeners, firstUser: user, config: NODE_CONFIG })
    const login = { mechanism: 'SCRAM-SHA-512', user: user.name, password: user.password } as const
    cluster = new Cluster(context.env, { bootstrap: parseAddresses(node.bootstrap, 'the temporary node'), login })
    return await restoreAndCheck(context, options, { cluster, dataDir: node.dataDir, signal: ending.signal })
  } catch (error) {
    if (error instanceof RestoreRefused)
      throw new Failure(`the drill restored nothing:\n${error.message}`, { cause: error })
    if (error instanceof RestoreEnded) throw new Failure('the drill was interrupted', { cause: error })
    throw error
  } finally {
    cluster?.close()
    await node?.stop()
    off()
  }
}

async function restoreAndCheck(
  context: BackupCliContext,
  { store, backup, topics: chosen, transactions }: DrillOptions,
  { cluster, dataDir, signal }: { readonly cluster: Cluster; readonly dataDir: string; readonly signal: AbortSignal },
): Promise<DrillResult> {
  const env = context.storeEnv
  const throwIfEnded = (): void => {
    if (signal.aborted) throw new RestoreEnded('the drill was interrupted')
  }
  // Always name the topics, because a full restore would apply production's cluster-wide configs to the node.
  const topics =
    chosen ?? [...(await backup.metadata()).topics.values()].filter(isTopicIncludedInBackup).map(({ name }) => name)
  if (topics.length === 0) throw new Failure('the backup has no topics')
  const startedMs = env.clock.monotonicMs()
  const restore = new RestoreRun({
    env,
    cluster,
    store: readOnly(store),
    backup,
    // The sealer decrypts users' credentials, which a drill does not restore.
    sealer: undefined,
    topics,
    transactions,
    topicConfigs: TOPIC_CONFIGS,
    isDrill: true,
    // The drill checks the free space itself, because its advice differs.
    skipsSpaceCheck: true,
    // Nothing decodes the records.
    skipsSchemaCheck: true,
  })
  signal.addEventListener('abort', () => restore.end())
  using _progress = new ProgressLine(context, () => ({ text: `${bytesText(restore.progress.bytes)} restored` }))
  throwIfEnded()
  const plan = await restore.plan()
  const neededBytes = plan.space.neededBytes + SPARE_BYTES
  const freeBytes = await env.disk.freeBytes(dataDir)
  if (freeBytes < neededBytes) {
    throw new Failure(
      `the drill needs ${bytesText(neededBytes)} in ${dataDir}, which has ${bytesText(freeBytes)}: ` +
        'choose topics with --topic, or set TMPDIR',
    )
  }
  const { restored, failures } = await restore.run(plan).then(
    (whole) => ({ restored: whole, failures: [] }),
    (error: unknown) => {
      if (error instanceof RestoreIncomplete) return error
      throw error
    },
  )
  const restoreMs = Math.round(env.clock.monotonicMs() - startedMs)
  const failed = new Set(failures.map(({ what }) => what))
  // `plan.missing` lists the topics that the node lacked, and that the restore was therefore to create.
  const complete = plan.missing.filter(({ name }) => !failed.has(`topic ${name}`))
  const { compactions } = plan.space
  const { records, problems } = await checkRestored(
    { cluster, store, backup: plan.backup, compactions, throwIfEnded },
    complete,
  )
  const { partitions, bytes, groups, aborted } = restored
  return {
    topics: restored.topics,
    partitions,
    records,
    bytes,
    groups,
    abortedTransactions: aborted.reduce((sum, { commits = 1 }) => sum + commits, 0),
    cut: summarizeCut(plan.transactions.cut),
    warnings: cutWarningsOf(plan.transactions),
    restoreMs,
    stale: chosen === undefined ? plan.stale : await staleItemsAmong({ backup: plan.backup, topics: plan.missing }),
    problems: [
      ...failures.map(({ what, error }) => `${what}: ${error.message}`),
      ...problems,
      // Without its tombstones, a compacted topic may get deleted keys back.
      ...plan.warnings.filter(({ kind }) => kind === 'lacking-tombstones').flatMap(planWarningLines),
    ],
  }
}

function readOnly(store: Pick<ObjectStore, 'get' | 'list'>): ObjectStore {
  const refuse = (): Promise<never> =>
    Promise.reject(new ObjectStoreError('refused', 'a drill never writes to the backup store'))
  return { get: (...args) => store.get(...args), list: (...args) => store.list(...args), put: refuse, delete: refuse }
}
