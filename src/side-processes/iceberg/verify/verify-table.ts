// `chronik iceberg verify`: compares the current snapshot of a topic's table with the topic's log, value by value, up
// to the table's checkpoint. The writer may keep running meanwhile. Rows in lost partitions are only counted.

import { messageOfError } from '#foundation/base/error-text.ts'
import { Failure } from '#foundation/base/failure.ts'
import { describeIceberg } from '#clients/client/admin/iceberg.ts'
import { throwIfError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { findOffsets, type TopicPartition } from '#clients/client/partition-offsets.ts'
import { type ObjectStore, ObjectStoreError } from '#foundation/objects/object-store.ts'
import { hasValueColumns } from '../convert/base-schema.ts'
import { expectedRows } from '../convert/compare-rows.ts'
import type { RowDigest } from '../convert/converter.ts'
import { storedBody } from '../convert/stored-body.ts'
import { loadErasedOffsets } from '../rewrite/erased-offsets.ts'
import type { DataFileRef } from '../table/data-file.ts'
import { isLostPartition } from '../table/lineage.ts'
import type { IcebergSchema } from '../table/schema.ts'
import { IcebergTableError } from '../table/table-error.ts'
import { IcebergTable } from '../table/table.ts'
import { requireCatalogOf, TableContexts } from '../writer/table-contexts.ts'
import { tableGapsOf } from '../writer/table-gaps.ts'
import type { WriterOptions } from '../writer/writer-types.ts'
import { comparePartition } from './compare-partition.ts'
import { Findings } from './findings.ts'
import { readLogChunks } from './log-chunks.ts'
import { RowCursor } from './row-cursor.ts'

export interface VerifyOptions extends Pick<
  WriterOptions,
  'cluster' | 'converter' | 'registry' | 'openWarehouse' | 'externalCatalog'
> {
  readonly topic: string
  /** Called with the number of rows read so far. */
  readonly onProgress: (rows: number) => void
  readonly signal: AbortSignal
}

export interface TableVerification {
  /** As text, because it has 63 bits. Null if the table has no snapshot. */
  readonly snapshotId: string | null
  readonly findings: Findings
}

/** Throws Failure if the table can't be read or belongs to another log, and the client's errors. */
export async function verifyTable(options: VerifyOptions): Promise<TableVerification> {
  let missing: { readonly error: unknown; readonly url: string } | undefined
  // Note which file is missing, so that our message can name it. The store's error has only the text of the OS or of
  // S3.
  const openWarehouse: VerifyOptions['openWarehouse'] = async (address) => {
    const store = await options.openWarehouse(address)
    return {
      put: (name, body) => store.put(name, body),
      delete: (names) => store.delete(names),
      list: (prefix, after) => store.list(prefix, after),
      get: (name, range) =>
        store.get(name, range).catch((error: unknown) => {
          if (error instanceof ObjectStoreError && error.code === 'not-found')
            missing = { error, url: `${address}/${name}` }
          throw error
        }),
    }
  }
  try {
    return await compareTable(options, await openTable({ ...options, openWarehouse }))
  } catch (error) {
    if (missing !== undefined && (error === missing.error || (error as Error).cause === missing.error)) {
      throw new Failure(
        `cannot read the table of ${options.topic}: its file ${missing.url} is missing. Restore the file, or run ` +
          `"chronik iceberg drop ${options.topic}" to rebuild the table from the records that the topic still has`,
        { cause: error },
      )
    }
    if (!(error instanceof IcebergTableError || error instanceof ObjectStoreError)) throw error
    throw new Failure(`cannot read the table of ${options.topic}: ${error.message}`, { cause: error })
  }
}

async function openTable(options: VerifyOptions) {
  const { cluster, topic, externalCatalog } = options
  const { topicId, partitions } = await lookUpTopic(cluster, topic)
  const { clusterId, tables, topics } = await describeIceberg(cluster, { topicId })
  const [state] = tables
  const notYet = new Failure(`no writer has committed to the table of ${topic} yet; "chronik iceberg status" says why`)
  if (state === undefined) {
    throw topics.length > 0
      ? notYet
      : new Failure(`${topic} has no Iceberg table; the topic config chronik.iceberg.mode=raw or schema creates one`)
  }
  requireCatalogOf(state, externalCatalog)
  const context = await new TableContexts(options).of(state)
  const table = await IcebergTable.load(context)
  if (table === undefined) throw notYet
  if (table.checkpoint.clusterId !== clusterId || table.checkpoint.topicId !== topicId) {
    throw new Failure(
      `the table was written from another cluster, or from an earlier topic named ${topic}, so its offsets mean other records`,
    )
  }
  // A table has no value columns either if none of its records could be decoded.
  const hasTriedToDecode = topics[0]?.mode === 'schema' && tableGapsOf(table.properties).undecodableRecords > 0
  const mode = hasValueColumns(table.schema) || hasTriedToDecode ? 'schema' : 'raw'
  return { table, store: context.warehouse.store, topicId, partitionCount: partitions.length, mode } as const
}

async function lookUpTopic(cluster: Cluster, name: string) {
  const [topic] = (await cluster.refresh([name])).topics
  throwIfError(topic!.errorCode, name)
  return topic!
}

async function compareTable(
  options: VerifyOptions,
  opened: Awaited<ReturnType<typeof openTable>>,
): Promise<TableVerification> {
  const { cluster, topic, converter, registry, signal } = options
  const { table, store, topicId, partitionCount, mode } = opened
  const { schema, checkpoint } = table
  const { files, hasDeleteFiles } = await table.dataFiles()
  if (hasDeleteFiles)
    throw new Failure(
      `another engine has deleted rows from the table of ${topic}, so it can't be compared with the log`,
    )
  const findings = new Findings()
  const nextOffsetOf = (partition: number): number => checkpoint.partitions.get(partition)?.nextOffset ?? 0
  const partitions = Array.from({ length: partitionCount }, (_, partition) => ({ topic, partition }))
  findings.notCompared.gaps = tableGapsOf(table.properties).missedOffsets
  findings.notCompared.pending = await countPendingOffsets(cluster, partitions, nextOffsetOf)

  const request = { topic, schema, registry, mode }
  const mayBeDropped = ({ day }: RowDigest): boolean => day !== null && day < (table.droppedBeforeDay ?? -Infinity)
  const isErased = await loadErasedOffsets(table)
  const rows = new RowCursor(readStoredRows(options, { schema, files, store }), findings)
  const compare = (partition: number): Promise<void> => {
    const log = readLogChunks(cluster, { topic, topicId, partition, end: nextOffsetOf(partition) }, (run) =>
      expectedRows(converter, { ...request, runs: [run] }, signal),
    )
    return comparePartition({ partition, log, rows, findings, mayBeDropped, isErased })
  }
  try {
    for (
      let row;
      (row = await rows.peek()) !== undefined && isLostPartition(row.partition);
      findings.notCompared.lost++
    ) {
      await rows.takeBefore(row.partition, Infinity)
    }
    // Rows of a partition that the topic lacks are compared with an empty log.
    for (let partition = 0; ;) {
      const ofNextRow = (await rows.peek())?.partition
      const next = Math.min(ofNextRow ?? Infinity, partition < partitionCount ? partition : Infinity)
      if (next === Infinity) break
      await compare(next)
      if (next === partition) partition++
    }
  } finally {
    await rows.close()
  }
  return { snapshotId: table.snapshotId?.toString() ?? null, findings }
}

export async function* readStoredRows(
  { converter, topic, signal, onProgress }: VerifyOptions,
  {
    schema,
    files,
    store,
  }: { readonly schema: IcebergSchema; readonly files: readonly DataFileRef[]; readonly store: ObjectStore },
): AsyncGenerator<readonly RowDigest[]> {
  // All files are downloaded before the first row comes, and that must be interruptible too.
  let latest: string | undefined
  const get: ObjectStore['get'] = (name, range) => {
    signal.throwIfAborted()
    latest = name
    return store.get(name, range)
  }
  let count = 0
  try {
    for await (const some of converter.readRows({
      schema,
      files: files.map(({ name, bytes }) => storedBody({ get }, name, bytes)),
    })) {
      signal.throwIfAborted()
      onProgress((count += some.length))
      yield some
    }
  } catch (error) {
    if (error instanceof Failure || error instanceof ObjectStoreError) throw error
    // DuckDB's errors have no class, and name only the file's copy in the scratch directory.
    const where = latest === undefined ? '' : `, at or after its file ${latest}`
    throw new Failure(`cannot read the table of ${topic}${where}: ${messageOfError(error)}`, { cause: error })
  }
}

async function countPendingOffsets(
  cluster: Cluster,
  partitions: readonly TopicPartition[],
  nextOffsetOf: (partition: number) => number,
): Promise<number> {
  const find = (at: 'beginning' | 'end') =>
    findOffsets(
      cluster,
      partitions.map((partition) => ({ ...partition, at })),
      cluster.requestTimeoutMs,
      'read_committed',
    )
  const [starts, ends] = await Promise.all([find('beginning'), find('end')])
  return ends.reduce(
    (sum, { partition, offset }, i) => sum + Math.max(0, offset - Math.max(starts[i]!.offset, nextOffsetOf(partition))),
    0,
  )
}
