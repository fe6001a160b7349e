// The checks at the end of the soak: each way of reading the data must return what was acknowledged.

import path from 'node:path'
import { Engine } from '../../harness/iceberg/engine.ts'
import { offsetOf, partitionOf } from '../../harness/iceberg/rows.ts'
import { CHRONIK } from '../../harness/paths.ts'
import { realClockAndTimers, runOrThrow } from '#commands/testbed/processes/process.ts'
import { parseMetricTotals } from '#commands/chaos/scrape.ts'
import { ADMIN_USER } from '#commands/cli/secure/node-config.ts'
import { poll } from '#foundation/env/retry.ts'
import { Audit } from './audit.ts'
import { readBack } from './clients.ts'
import { seconds } from './quiet.ts'
import type { Report } from './report.ts'
import { SecuredCluster } from './secured-cluster.ts'
import { ICEBERG_TOPIC, type Workload } from './workload.ts'

export interface Soaked {
  readonly directory: string
  readonly cluster: SecuredCluster
  readonly workload: Workload
  readonly report: Report
}

/** Longer than a job's delay, its lock and its back-off together. */
const DRAIN_MS_MAX = 180_000
/** The threshold of the alerts ChronikBackupBehind and ChronikBackupCutStale. */
const BACKUP_LAG_MS_MAX = 60_000

const sum = (numbers: readonly number[]): number => numbers.reduce((total, one) => total + one, 0)

/** Stops the load, and checks what the groups and the job worker have received. */
export async function checkConsumers({ workload, report }: Soaked): Promise<void> {
  const { producers, members, jobs } = workload
  await workload.stopProducing()
  const failures = producers.flatMap((producer) => producer.failures.list())
  report.check(
    'no produce fails',
    `${sum(producers.map(({ history }) => history.acknowledged))} acknowledged`,
    failures,
  )
  const waiting = (): number => sum([jobs.history.waiting().length, ...members.map(({ audit }) => audit.missing())])
  await poll(realClockAndTimers, { delay: 1_000, timeoutMs: DRAIN_MS_MAX, until: (left) => left === 0 }, waiting)
  await Promise.all([jobs.stopWorking(), ...members.map((member) => member.stop())])
  for (const { group, audit, errors } of members)
    report.check(`group ${group}`, `${audit.count} records, ${errors} client errors`, audit.finish())
  const { size, acknowledged, runs } = jobs.history
  const measured = `${acknowledged} of ${size} acknowledged, ${runs} successful runs, ${jobs.errors} client errors`
  report.check('jobs', measured, jobs.history.finish())
}

export async function checkLog({ cluster, workload, report }: Soaked): Promise<void> {
  const { histories, context, transactions } = workload
  const audits = await readBack(context, histories)
  for (const [i, { name, aborted }] of histories.entries()) {
    const idle = histories[i] === transactions.history && aborted === 0 ? ['no transaction was aborted'] : []
    const measured = `${audits[i]!.count} records${aborted > 0 ? `, and none of ${aborted} aborted ones` : ''}`
    report.check(`read back ${name}`, measured, [...audits[i]!.finish(), ...idle])
  }
  const pages = await Promise.all(cluster.nodes.ids.map((id) => cluster.get(id, '/metrics')))
  const metrics = pages.map(({ body }) => parseMetricTotals(body))
  const total = (name: string): number => sum(metrics.map((totals) => totals[name] ?? 0))
  const [segments, readBytes] = [total('chronik_remote_log_segments'), total('chronik_remote_read_bytes_total')]
  await cluster.admin('tier check')
  const measured = `${segments} segments in the bucket, ${readBytes} bytes read from it`
  report.check('tiered storage', measured, segments > 0 && readBytes > 0 ? [] : ['it was not used'])
}

export async function checkIcebergTable({ directory, cluster, workload, report }: Soaked): Promise<void> {
  await cluster.admin(`iceberg status ${ICEBERG_TOPIC} --strict --wait ${DRAIN_MS_MAX / 1000}`)
  const engine = await Engine.start('PyIceberg', directory)
  const login = { way: 'basic', user: ADMIN_USER, password: cluster.secrets.adminPassword } as const
  await engine.attach({ url: `http://127.0.0.1:${cluster.nodes.httpPort(1)}/iceberg`, login })
  const rows = await engine.rows(ICEBERG_TOPIC)
  await engine.close()
  const audit = new Audit(workload.transactions.history, { topic: ICEBERG_TOPIC })
  for (const row of rows.toSorted((a, b) => offsetOf(a) - offsetOf(b))) {
    const value = Buffer.from((row['_kafka_value'] as string).slice('bytes:'.length), 'hex').toString()
    audit.read({ topic: ICEBERG_TOPIC, partition: partitionOf(row), offset: offsetOf(row) }, value.split('\n', 1)[0]!)
  }
  report.check('Iceberg table', `PyIceberg returns ${rows.length} rows`, audit.finish())
}

/** Verifies the backup, whose process was killed at `killedMs`, and restores it into a new node. */
export async function checkBackup({ directory, workload, report }: Soaked, killedMs: number): Promise<void> {
  const { backupFlags, histories, context, transactions } = workload
  const { stdout } = await runOrThrow(CHRONIK, ['backup', 'verify', '--json', ...backupFlags], { timeoutMs: 900_000 })
  const { upToMs, cut, missed } = JSON.parse(stdout.toString()) as {
    upToMs: number
    cut: { atMs: number } | null
    missed: number
  }
  const cutMs = cut?.atMs ?? 0
  const ages = `the records are ${seconds(killedMs - upToMs)} old, and the cut ${seconds(killedMs - cutMs)}`
  report.check('backup verifies', `at its kill, ${ages}`, [
    ...(killedMs - Math.min(upToMs, cutMs) > BACKUP_LAG_MS_MAX ? ['that is more than a minute'] : []),
    ...(missed === 0 ? [] : [`it missed ${missed} records`]),
  ])
  const where = path.join(directory, 'restored')
  const target = await SecuredCluster.start({ directory: where, nodes: 1, configs: [], onCrash: context.onFailure })
  await target.admin('restore', '--allow-stale', ...backupFlags)
  const access = { bootstrap: target.bootstrap, accessFiles: target.accessFiles(ADMIN_USER) }
  const audits = await readBack({ ...context, ...access }, histories)
  await target.nodes.close()
  const problems = audits.flatMap((audit, i) => audit.finish(histories[i] === transactions.history ? cutMs : upToMs))
  report.check('backup restores', `${sum(audits.map(({ count }) => count))} records`, problems)
}
