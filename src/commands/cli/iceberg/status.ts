// `chronik iceberg status`: a row for each table, then every problem with its remedy.
// A gap is a range of offsets that were deleted before the table's writer read them.

import { Failure, usageError } from '#foundation/base/failure.ts'
import { parsePositiveNumber } from '#foundation/base/parse-options.ts'
import {
  AdminClient,
  type AdminCliContext,
  type AdminConnectionOptions,
  type IcebergStatus,
} from '#commands/cli-common/connect/admin-client.ts'
import { plural, timeLeftText } from '#commands/cli-common/terminal/amounts.ts'
import { suggestedCommand } from '#commands/cli-common/terminal/suggestion.ts'
import { textTable } from '#commands/cli-common/terminal/text-table.ts'
import { awaitCatchUp } from './catch-up.ts'

export type TableStatus = IcebergStatus['tables'][number]

export interface IcebergStatusOptions extends AdminConnectionOptions {
  readonly json?: boolean
  readonly strict?: boolean
  readonly wait?: string
}

interface StatusProblem {
  readonly topic: string
  /** An error means that the table is stopped, is blocked, or has no writer. */
  readonly severity: 'error' | 'warning'
  readonly kind: string
  readonly message: string
  readonly remedy: string
}

export async function icebergStatusAction(
  context: AdminCliContext,
  names: readonly string[],
  options: IcebergStatusOptions,
): Promise<void> {
  const waitMs = options.wait === undefined ? undefined : parsePositiveNumber(options.wait, '--wait') * 1000
  if (waitMs !== undefined && names.length === 0) throw usageError('--wait: name the topics to wait for')
  const client = await AdminClient.open(context, options)
  const topics = await topicsOf(client, names)
  const late = waitMs === undefined ? [] : await awaitCatchUp(context, client, topics, waitMs)
  const status = await client.icebergStatus(topics.length === 1 ? topics[0] : undefined)
  const tables = status.tables.filter((table) => topics.length === 0 || topics.some((name) => table.topic === name))
  const unknown = topics.find((name) => !tables.some((table) => table.topic === name))
  if (unknown !== undefined) throw noTableFailure(context, options, unknown)
  const problems = tables.flatMap(problemsOf)
  const paragraphs = [
    tables.length === 0 ? NO_TABLES : tablesText(tables, context.env.clock.nowMs()),
    ...tables.flatMap((table) => {
      // Another topic may have taken the name.
      const name = table.state === 'topic-deleted' ? qualifiedName(table) : table.topic
      return problemsOf(table).map(({ severity, message, remedy }) => `${severity}: ${name}: ${message}\n  ${remedy}\n`)
    }),
    ...tables.flatMap((table) =>
      table.notes.map(({ message, remedy }) => `note: ${qualifiedName(table)}: ${message}\n  ${remedy}\n`),
    ),
    `warehouse  ${status.warehouse ?? NO_WAREHOUSE}\nwriters    ${status.writers.join(', ') || 'none'}\n`,
  ]
  await context.output.write(
    options.json === true ? `${JSON.stringify({ ...status, tables, problems })}\n` : paragraphs.join('\n'),
  )
  const failed = problems.filter(({ severity }) => severity === 'error')
  if (failed.length > 0) {
    throw new Failure(`${plural(failed.length, 'table')} ${failed.length === 1 ? 'needs' : 'need'} attention`)
  }
  if (late.length > 0) throw new Failure(`not caught up: ${late.join(', ')}`)
  if (options.strict === true && problems.length > 0)
    throw new Failure(`${plural(problems.length, 'warning')}, and --strict is given`)
}

/** Replaces the names of tables by those of their topics. A topic that is named like a table comes first. */
async function topicsOf(client: AdminClient, names: readonly string[]): Promise<readonly string[]> {
  if (!names.some((name) => name.includes('.'))) return names
  const { tables } = await client.icebergStatus()
  return names.map((name) =>
    tables.some(({ topic }) => topic === name)
      ? name
      : (tables.find((table) => qualifiedName(table) === name)?.topic ?? name),
  )
}

const NO_TABLES =
  'There are no Iceberg tables that you may describe. To create one, set the topic config chronik.iceberg.mode to raw or schema.\n'
/** A node does not show the warehouse to a user who may describe neither the cluster nor a table. */
const NO_WAREHOUSE = 'none, or hidden from you; the nodes need the config chronik.iceberg.warehouse'

export const qualifiedName = ({ namespace, name }: TableStatus): string => `${namespace}.${name}`

export function noTableFailure(context: AdminCliContext, options: AdminConnectionOptions, name: string): Failure {
  return new Failure(
    `${name} has no Iceberg table, or no ACL lets you describe it. ${suggestedCommand(context, options, 'iceberg status')} lists ` +
      'the tables, and the topic config chronik.iceberg.mode=raw or schema creates one',
  )
}

function tablesText(tables: readonly TableStatus[], nowMs: number): string {
  return textTable(
    ['table', 'mode', 'state', 'lag', 'last commit', 'undecodable', 'gaps'],
    tables.map((table) => [
      qualifiedName(table),
      table.mode,
      table.state,
      table.lag ?? '-',
      table.committedAtMs === null ? 'never' : `${timeLeftText(Math.max(0, nowMs - table.committedAtMs) / 1000)} ago`,
      table.undecodableRecords,
      table.gapCount,
    ]),
  )
}

function problemsOf(table: TableStatus): StatusProblem[] {
  const { topic, problem, gapCount, gaps, undecodableRecords } = table
  const problems: StatusProblem[] = problem === null ? [] : [{ topic, severity: 'error', ...problem }]
  if (gapCount > 0) {
    const lines = gaps.map(({ partition, from, to }) => `\n    partition ${partition}, offsets ${from} to ${to - 1}`)
    const earlier = gapCount > gaps.length ? `\n    and ${plural(gapCount - gaps.length, 'earlier gap')}` : ''
    const missed = plural(table.missedOffsets, 'offset')
    const message = `the table lacks ${missed}:${lines.join('')}${earlier}`
    problems.push({ topic, severity: 'warning', kind: 'gap', message, remedy: table.gapRemedy ?? '' })
  }
  if (undecodableRecords > 0) {
    problems.push({
      topic,
      severity: 'warning',
      kind: 'undecodable',
      message: `${plural(undecodableRecords, 'record')} could not be decoded, or only in part, so the table keeps their bytes`,
      remedy:
        'To see why, select _kafka_error and _kafka_value from the rows in which _kafka_error is not null. ' +
        (table.state === 'topic-deleted'
          ? 'The values of a deleted topic cannot be decoded again.'
          : `Plain JSON needs a JSON Schema in the subject ${topic}-value. ` +
            `After you fix the cause, "chronik iceberg rewrite ${topic}" decodes them again.`),
    })
  }
  return [...problems, ...table.warnings.map((warning): StatusProblem => ({ topic, severity: 'warning', ...warning }))]
}
