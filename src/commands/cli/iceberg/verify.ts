// `chronik iceberg verify`: compares a table's rows with its topic's records.

import { Failure } from '#foundation/base/failure.ts'
import { ICEBERG_DELETED_NAMESPACE, ICEBERG_NAMESPACE } from '#foundation/base/features/iceberg-table.ts'
import { describeIceberg } from '#clients/client/admin/iceberg.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { Findings } from '#side-processes/iceberg/verify/findings.ts'
import { verifyTable } from '#side-processes/iceberg/verify/verify-table.ts'
import { plural } from '#commands/cli-common/terminal/amounts.ts'
import type { IcebergCliContext } from './context.ts'
import { type TableAccessOptions, withTableAccess } from './table-access.ts'

export async function icebergVerifyAction(
  context: IcebergCliContext,
  name: string,
  options: TableAccessOptions,
): Promise<void> {
  const { topic, snapshotId, findings } = await withTableAccess(context, options, 'describe', async (access) => {
    // Ctrl-C must not leave the sorted rows in the scratch directory.
    const interrupted = new AbortController()
    const off = context.onStop(() => interrupted.abort(new Failure('the comparison was interrupted')))
    const onProgress = (rows: number): void => context.progress?.(`${plural(rows, 'row')} read`)
    try {
      const found = await topicOf(access.cluster, name)
      return {
        topic: found,
        ...(await verifyTable({ ...access, topic: found, onProgress, signal: interrupted.signal })),
      }
    } finally {
      off()
      context.progress?.('')
    }
  })
  const { compared, faults } = findings
  const result = Object.assign({ topic, snapshotId }, findings)
  await context.output.write(options.json === true ? `${JSON.stringify(result)}\n` : textOf(findings, snapshotId))
  if (faults > 0) {
    throw new Failure(
      `the table of ${topic} differs from its log in ${plural(faults, 'row')}; see "Verifying a table" in docs/operations/iceberg.md`,
    )
  }
  if (options.json === true) return
  context.say(
    compared === 0
      ? 'no row could be compared with a record'
      : `${plural(compared, 'row')} compared, and no difference found`,
  )
}

/** Accepts a table's name too. A topic that is named like a table comes first. */
async function topicOf(cluster: Cluster, name: string): Promise<string> {
  const namespace = [ICEBERG_NAMESPACE, ICEBERG_DELETED_NAMESPACE].find((namespace) => name.startsWith(`${namespace}.`))
  if (namespace === undefined) return name
  const { topics, tables } = await describeIceberg(cluster)
  const known = [...topics.map((topic) => topic.name), ...tables.map(({ topic }) => topic)]
  if (known.includes(name)) return name
  if (namespace === ICEBERG_DELETED_NAMESPACE)
    throw new Failure(`the topic of ${name} is deleted, so there is no log to compare it with`)
  const topic = name.slice(namespace.length + 1)
  return known.includes(topic) ? topic : name
}

function textOf(findings: Findings, snapshotId: string | null): string {
  const { rows, compared, notCompared, problems, faults } = findings
  const reasons: readonly (readonly [number, string, string])[] = [
    [
      findings.comparedInPart,
      'row',
      'in some fields: their bytes are the same, but they were written with an earlier mode or schema',
    ],
    [notCompared.expired, 'row', 'whose records the topic has deleted'],
    [notCompared.compacted, 'row', 'whose records compaction has removed'],
    [notCompared.lost, 'row', 'whose records the topic had lost when it took the table over'],
    [notCompared.dropped, 'record', 'whose rows chronik.iceberg.retention.ms has dropped'],
    [notCompared.erased, 'record', 'whose rows "chronik iceberg rewrite" has erased'],
    [notCompared.gaps, 'offset', 'in gaps: the topic deleted them before a writer read them'],
    [notCompared.pending, 'offset', 'that the table does not cover yet'],
  ]
  const lines = [
    ['snapshot', snapshotId ?? 'none'],
    ['rows', rows],
    ['compared', compared],
    ...(['missing', 'duplicated', 'unexpected', 'different'] as const).map((kind) => [kind, findings[kind]]),
    ...reasons
      .filter(([count]) => count > 0)
      .map(([count, noun, why]) => ['not compared', `${plural(count, noun)} ${why}`]),
  ].map(([name, value]) => `${String(name).padEnd(14)}${value}`)
  const more = faults > problems.length ? [`and ${faults - problems.length} more`] : []
  return `${[...lines, ...(faults > 0 ? [''] : []), ...problems, ...more].join('\n')}\n`
}
