// `chronik iceberg rewrite`: replaces the data files of a topic's Iceberg table. It either decodes the raw values in
// `_kafka_value` again, as after a schema was fixed, or erases the rows of some keys. `--purge` also deletes the older
// snapshots and files that still have the erased rows. The table is shared: its writer may keep appending meanwhile.

import type { Command } from 'commander'
import { Failure, usageError } from '#foundation/base/failure.ts'
import {
  ICEBERG_DELETED_NAMESPACE,
  ICEBERG_NAMESPACE,
  type IcebergTableState,
} from '#foundation/base/features/iceberg-table.ts'
import { describeIceberg } from '#clients/client/admin/iceberg.ts'
import { DiskError } from '#foundation/env/disk.ts'
import type { Logger } from '#foundation/env/env.ts'
import { hasValueColumns } from '#side-processes/iceberg/convert/base-schema.ts'
import { KEY_FIELDS_SOURCE, parseOrigin } from '#side-processes/iceberg/convert/columns/column-origin.ts'
import { type RowChange, UnusableTableError } from '#side-processes/iceberg/convert/converter.ts'
import { partitionWithPendingKey } from '#side-processes/iceberg/rewrite/pending-keys.ts'
import { purgeTable } from '#side-processes/iceberg/rewrite/purge.ts'
import { SharedTable } from '#side-processes/iceberg/rewrite/shared-table.ts'
import { TableRewrite } from '#side-processes/iceberg/rewrite/table-rewrite.ts'
import { deletedTableNameOf } from '#side-processes/iceberg/table/deleted-name.ts'
import { IcebergTableError } from '#side-processes/iceberg/table/table-error.ts'
import { CachedSchemas, SchemaLookUpError } from '#side-processes/iceberg/writer/cached-schemas.ts'
import { ClaimLost, requireCatalogOf } from '#side-processes/iceberg/writer/table-contexts.ts'
import { tableGapsOf } from '#side-processes/iceberg/writer/table-gaps.ts'
import { ObjectStoreError } from '#foundation/objects/object-store.ts'
import { plural } from '#commands/cli-common/terminal/amounts.ts'
import { confirm } from '#commands/cli-common/terminal/confirm.ts'
import type { IcebergCliContext } from './context.ts'
import { checkErasure, type ErasedKeyOptions, erasedKeysOf } from './erased-keys.ts'
import { decodingText, erasureText, type RewriteReport, whereErasedRowsRemain } from './rewrite-report.ts'
import { type TableAccess, type TableAccessOptions, withTableAccess } from './table-access.ts'

export interface IcebergRewriteOptions extends TableAccessOptions, ErasedKeyOptions {
  readonly purge?: boolean
  readonly yes?: boolean
}

type Target = Awaited<ReturnType<typeof findTable>>

interface Job extends Target {
  readonly access: TableAccess
  readonly keys: ReadonlyMap<string, string> | undefined
  readonly options: IcebergRewriteOptions
  readonly signal: AbortSignal
}

const EXPECTED_ERRORS = [IcebergTableError, ObjectStoreError, SchemaLookUpError, UnusableTableError, DiskError]
const RESUME = 'The table is intact, and has the files that were rewritten so far. Repeat the command to finish.'

export async function icebergRewriteAction(
  context: IcebergCliContext,
  name: string,
  options: IcebergRewriteOptions,
  command: Command,
): Promise<void> {
  const keys = await erasedKeysOf(options, async (path) => Buffer.from(await context.readFile(path)).toString())
  const purges = options.purge === true
  if (purges && keys === undefined) throw usageError('--purge needs --erase-key or --erase-keys')
  if (purges && options.catalog !== undefined) {
    throw usageError(
      '--purge: Chronik deletes no data files in an external catalog; use an engine to expire snapshots there',
    )
  }
  const report = await withTableAccess(context, options, 'alter', async (access) => {
    const target = await findTable(access, name)
    if (keys !== undefined && options.yes !== true) {
      const purge = purges ? ', and delete all its older snapshots, which fails the queries that are reading them' : ''
      const question = `Erase every row of ${plural(keys.size, 'key')} from ${target.name}${purge}?`
      await confirm(context, { question, command, nothing: 'nothing was erased' })
    }
    const interrupted = new AbortController()
    const off = context.onStop(() => interrupted.abort(new Failure(`the rewrite was interrupted. ${RESUME}`)))
    try {
      return await rewrite(context, { ...target, access, keys, options, signal: interrupted.signal })
    } catch (error) {
      if (error instanceof ClaimLost) {
        throw new Failure(`${target.name} has been dropped, or the controller's version can't rewrite tables`, {
          cause: error,
        })
      }
      // Another cluster continues this table, as after a restore or a failover.
      if (error instanceof IcebergTableError && error.code === 'taken-over') {
        throw new Failure(`cannot rewrite ${target.name}: ${error.message}; run the command there`, { cause: error })
      }
      if (!EXPECTED_ERRORS.some((type) => error instanceof type)) throw error
      throw new Failure(`cannot rewrite ${target.name}: ${(error as Error).message}\n${RESUME}`, { cause: error })
    } finally {
      off()
      context.progress?.('')
    }
  })
  const text = keys === undefined ? decodingText(report) : erasureText(report)
  await context.output.write(options.json === true ? `${JSON.stringify(report)}\n` : text)
  if (report.pendingPartition === null) return
  throw new Failure(
    `the erasure is incomplete: partition ${report.pendingPartition} has records of these keys that the table has ` +
      `not read yet. Wait with "chronik iceberg status ${name} --wait 300", and repeat the command`,
  )
}

/** A topic's name means its current table, and never that of a deleted topic. */
async function findTable({ cluster, externalCatalog }: TableAccess, tableName: string) {
  const { clusterId, tables, topics } = await describeIceberg(cluster)
  const deleted = tables.find((table) => `${ICEBERG_DELETED_NAMESPACE}.${deletedTableNameOf(table)}` === tableName)
  const candidates = tables.filter(({ topic }) => topic === tableName || `${ICEBERG_NAMESPACE}.${topic}` === tableName)
  const names = [...new Set([...candidates, ...(deleted ? [deleted] : [])].map(({ topic }) => topic))]
  const live = names.length === 0 ? [] : (await cluster.refresh(names)).topics
  const liveOf = (topicId: string) => live.find((table) => table.topicId === topicId)
  const current = candidates.filter(({ topicId }) => liveOf(topicId) !== undefined)
  const state = current.find(({ topic }) => topic === tableName) ?? current[0] ?? deleted
  if (state === undefined || state.committedAtMs < 0) {
    throw new Failure(
      `${tableName} has no Iceberg table that you may describe; "chronik iceberg status" lists the tables, also those of deleted topics`,
    )
  }
  requireCatalogOf(state, externalCatalog)
  const partitionCount = liveOf(state.topicId)?.partitions.length
  const nameOf = (table: IcebergTableState): string =>
    liveOf(table.topicId) === undefined
      ? `${ICEBERG_DELETED_NAMESPACE}.${deletedTableNameOf(table)}`
      : `${ICEBERG_NAMESPACE}.${table.topic}`
  return {
    state,
    clusterId,
    name: nameOf(state),
    otherTables: tables.filter((table) => table !== state && table.topic === state.topic).map(nameOf),
    /** Undefined if the mode is off, or the topic is deleted. */
    topic: topics.find(({ topicId }) => topicId === state.topicId),
    /** Undefined if the topic is deleted. */
    partitionCount,
  }
}

async function rewrite(context: IcebergCliContext, job: Job): Promise<RewriteReport> {
  const { access, state, clusterId, signal, keys } = job
  const shared = await SharedTable.open({ ...access, state, clusterId, signal })
  if (keys !== undefined) {
    const { fields } = await shared.withCurrent(({ schema }) => Promise.resolve(schema))
    checkErasure(job.options, {
      name: job.name,
      hasKeySchemas: fields.some(({ doc }) => parseOrigin(doc)?.source === KEY_FIELDS_SOURCE),
      expiresSnapshots: job.topic !== undefined || state.catalog !== null,
    })
  }
  const change: RowChange =
    keys === undefined
      ? await decodingOf(shared, job, { warn: (text) => context.say(`warning: ${text}`) })
      : { kind: 'erase', keys: new Set(keys.keys()) }
  const rewriting = new TableRewrite(shared, {
    converter: access.converter,
    change,
    onProgress: ({ readFiles }) => context.progress?.(`${plural(readFiles, 'file')} read`),
  })
  // The checkpoint has the next Kafka offset that the table needs from each partition.
  const { checkpoint } = await rewriting.run()
  let hasSaid = false
  // Deleting files needs the warehouse lease, which keeps a clone of the cluster from changing the tables.
  const onWait = (): void => {
    if (!hasSaid)
      context.say(
        'waiting for the next renewal of the warehouse lease: a minute, or up to five if no writer runs or it has just started',
      )
    hasSaid = true
  }
  const purge = job.options.purge === true ? await purgeTable(shared, onWait) : null
  const table = await shared.withCurrent((current) => Promise.resolve(current))
  const unread = Array.from({ length: job.topic === undefined ? 0 : (job.partitionCount ?? 0) }, (_, partition) => ({
    topic: state.topic,
    topicId: state.topicId,
    partition,
    start: checkpoint.partitions.get(partition)?.nextOffset ?? 0,
  }))
  const pending = change.kind === 'erase' ? await partitionWithPendingKey(access.cluster, unread, change.keys) : null
  const { erasedKeys, ...counts } = rewriting.counts
  return {
    table: job.name,
    otherTables: job.otherTables,
    ...counts,
    isDecoded: change.kind === 'decode' && change.mode === 'schema',
    // The gap list is the table's account of undecodable and missed records.
    undecodableRecords: tableGapsOf(table.properties).undecodableRecords,
    keysWithoutRows: [...(keys ?? [])].filter(([hex]) => !erasedKeys.has(hex)).map(([, text]) => text),
    hasTopic: job.partitionCount !== undefined,
    pendingPartition: pending ?? null,
    erasure: whereErasedRowsRemain(table, { topic: job.topic, hasWriter: await shared.hasWriter() }),
    purge,
  }
}

/**
 * Chooses how to decode the rows. A deleted topic's values stay undecoded, because its subject may now belong to
 * another topic.
 */
async function decodingOf(
  shared: SharedTable,
  { access, state, topic, partitionCount }: Job,
  log: Pick<Logger, 'warn'>,
): Promise<RowChange> {
  const hadSchemas = await shared.withCurrent(({ schema }) => Promise.resolve(hasValueColumns(schema)))
  const mode = topic?.mode ?? (hadSchemas && partitionCount !== undefined ? 'schema' : 'raw')
  return {
    kind: 'decode',
    topic: state.topic,
    mode,
    registry: new CachedSchemas(access.registry, { clock: access.cluster.env.clock, log }),
  }
}
